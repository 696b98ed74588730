"""Every RPC and HTTP route that clients can reach answers a real request, on a cluster with TLS and sign-in.

The list is server reflection plus `rights.toml`, which nodes/security/access/tests/access/protocol.rs holds equal to
the routers. A call counts only when it succeeds. To add one, make it in the scenario of its service.
test_access_matrix.py then repeats that request as every role."""


import pytest
from api_client import Api
from api_scenarios import CITY, UNSUPPORTED_ROUTES, UNSUPPORTED_RPCS, offered, run_scenarios
from sign_in_methods import provider, secure  # noqa: F401

# This cluster has no channel, so that its notices wait. test_console_tasks.py sets one up and tries it.
CHANNELS = {"/hearth.v1.Cluster/SetChannel", "/hearth.v1.Cluster/TestChannel"}
# Nor does an answer come back. test_check_in.py makes these calls.
CHANNELS |= {"POST /v1/channels/{name}", "GET /check-in/{token}", "POST /check-in/{token}"}


def test_every_rpc_and_route_succeeds(secure):  # noqa: F811
    api = Api(secure)
    failures = run_scenarios(api)
    missing = offered(api) - api.succeeded - UNSUPPORTED_RPCS - {*UNSUPPORTED_ROUTES, *CHANNELS}
    missing -= {f"/hearth.v1.City/{rpc}" for rpc in CITY}
    if failures or missing:
        pytest.fail("\n".join([*failures, "No successful call of:", *sorted(missing)]), pytrace=False)

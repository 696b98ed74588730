"""Slow uploads, wrong files and greedy subscribers keep nobody else out."""

import http.client
import json
import ssl
from contextlib import ExitStack

import pytest
from api_client import Api
from launcher import until
from secure_cluster import secure_cluster, token_of
from sensor_events import WITHIN_S, event, now_us

SECRET = "dummy0token0of0the0platform"
LARGE = b" " * 100_000


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("crowding"), flags=("--bare",)) as secure:
        secure.done("source", "add", "platform", "--secret", SECRET)
        yield secure


def request(site, stack, method, path, token, length=0):
    """Sends the head of a request on a connection that stays open."""
    context = ssl.create_default_context(cadata=site.authority)
    connection = http.client.HTTPSConnection(site.cluster.http[0], context=context, timeout=20)
    stack.callback(connection.close)
    connection.putrequest(method, path)
    connection.putheader("authorization", f"Bearer {token}")
    connection.putheader("content-length", length)
    connection.endheaders()
    return connection


def sos(device):
    return event(device, "sos", now_us(), value=1)


def has_case(site, device):
    return any(device in case.devices for case in Api(site)("Alerts/List").alerts)


def test_an_sos_and_the_desk_get_in_while_uploads_hold_every_place(site):
    owner = token_of(site.owner)

    def gets_in_while_full():
        """An upload that stalls loses its place after five seconds, so a slow machine may need another round."""
        with ExitStack() as stack:
            for _ in range(40):
                request(site, stack, "POST", "/v1/events", owner, 8_000_000).send(LARGE)
            assert site.get("/v1/events", owner, sos("direct"))[0] == 200
            assert site.get("/v1/sources/platform", SECRET, sos("pushed"))[0] == 200
            for body in (b"{}", b"{}" + LARGE):
                assert site.get("/v1/rpc/Alerts/List", owner, body)[0] == 200
            return site.get("/v1/events", owner, LARGE)[0] == 503

    until(gets_in_while_full, "all places were taken", WITHIN_S)
    assert has_case(site, "direct") and has_case(site, "pushed")


def test_a_wrong_secret_is_refused_before_the_body_comes(site):
    with ExitStack() as stack:
        assert request(site, stack, "POST", "/v1/sources/platform", "wrong", 500_000).getresponse().status == 401


def test_a_list_of_numbers_gives_few_dead_letters_and_an_alarm_in_it_counts(site):
    status, text = site.get("/v1/sources/platform", SECRET, [*range(20_000), sos("buried")])
    assert (status, json.loads(text)["events"], json.loads(text)["not_understood"]) == (200, 1, 101)
    assert has_case(site, "buried")


def test_one_account_gets_its_share_of_live_streams_and_no_more(site):
    other = token_of(site.person("officer", "duty_officer"))
    with ExitStack() as stack:
        def opened(token):
            answer = request(site, stack, "GET", "/v1/live", token).getresponse()
            return stack.enter_context(answer).status

        assert [opened(token_of(site.owner)) for _ in range(65)] == [200] * 64 + [429]
        assert opened(other) == 200
    with ExitStack() as stack:
        until(lambda: opened(token_of(site.owner)) == 200, "closed streams are given back", WITHIN_S)

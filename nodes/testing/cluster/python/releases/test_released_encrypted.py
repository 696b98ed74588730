"""An encrypted cluster with accounts, written by release 5e8836c, opens from its folder and from its backup.

Only the command line verifies the node's certificate here: other clients would refuse the authority after ten years.
"""

import json
import ssl
import time
from contextlib import closing, contextmanager
from http.client import HTTPSConnection

import pytest
from adbc_driver_flightsql import DatabaseOptions, dbapi
from conftest import free_base_port, hearth
from node import Node
from released_data import check_tables, moved, unpacked, with_addresses
from released_site import ANSWERS, CREDENTIALS, KIT, from_folder, opened_site, sign_in
from secure_cluster import authority_file, token_of

pytestmark = pytest.mark.always


def from_backup(folder):
    unpacked(KIT / "backup.tar.zst", folder)
    old, config = folder / "node1", folder / "new/node1/node.toml"
    config.parent.mkdir(parents=True)
    text, moves = moved((old / "node.toml").read_text("utf-8"), folder / "new", free_base_port(1))
    config.write_text(with_addresses(text, moves), "utf-8")
    assert "key" in hearth("cluster", "verify", folder / "backup").stderr
    done = hearth("cluster", "restore", folder / "backup", "--config", config, "--keys", old / "cluster.pem",
                  "--new-cluster-id", "restored")
    assert done.returncode == 0, done.stderr
    return Node(config)


def portrait_status(site, resident, login):
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with closing(HTTPSConnection(site.cluster.http[0], context=context, timeout=20)) as connection:
        connection.request("GET", f"/v1/portrait/{resident}", headers={"Authorization": f"Bearer {token_of(login)}"})
        return connection.getresponse().status


def signed_in(site, name):
    login, done = sign_in(site, name)
    assert done.returncode == 0, done.stderr
    return login


@contextmanager
def cursor_of(site, login):
    options = {DatabaseOptions.TLS_SKIP_VERIFY.value: "true",
               DatabaseOptions.AUTHORIZATION_HEADER.value: f"Bearer {token_of(login)}",
               "adbc.flight.sql.rpc.call_header.hearth-read": "linearizable"}
    address = f"grpc+tls://{site.cluster.flight[0]}"
    with dbapi.connect(address, db_kwargs=options, autocommit=True) as connection, connection.cursor() as cursor:
        yield cursor


@pytest.fixture(scope="module", params=[from_folder, from_backup])
def site(request, tmp_path_factory):
    with opened_site(tmp_path_factory.mktemp("encrypted"), request.param) as opened:
        yield opened


def test_every_table_has_its_rows(site):
    with cursor_of(site, site.owner) as cursor:
        check_tables(cursor, ANSWERS)


def test_people_keep_their_passwords_and_rights(site):
    caseworker = signed_in(site, "caseworker")
    assert portrait_status(site, ANSWERS["inside"], caseworker) == 200
    assert portrait_status(site, ANSWERS["outside"], caseworker) == 409
    assert portrait_status(site, ANSWERS["outside"], site.owner) == 200
    assert "may not" in site.run("account", "set", "new", "--role", "owner", login=caseworker).stderr
    with cursor_of(site, signed_in(site, "analyst")) as cursor:
        cursor.execute("SELECT disab_type FROM resident")
        assert cursor.fetchall() == [(None,)] * ANSWERS["residents_inside"]
    assert "locked" in sign_in(site, "locked")[1].stderr
    assert "password" in sign_in(site, "removed")[1].stderr
    assert "password" in sign_in(site, "analyst", CREDENTIALS["passwords"]["caseworker"])[1].stderr


def test_tokens_keep_their_scope_and_expiry(site):
    with_token = ("--ca", authority_file(site), "--token")
    score = ("score", "subsidy_triage", ANSWERS["inside"], *with_token)
    assert "nobody here has this token" in site.run(*score, CREDENTIALS["revoked_token"]).stderr
    scored = site.run(*score, CREDENTIALS["token"])
    if time.time() < CREDENTIALS["token_expires_s"]:
        assert scored.returncode == 0, scored.stderr
        assert "may not" in site.run("audit", "show", ANSWERS["decisions"][0], *with_token, CREDENTIALS["token"]).stderr
    else:
        # A token lasts a year at most. Only a node that still knows it can name its account and its end.
        assert "of crm ended at 2027-12-28" in scored.stderr


def test_the_audit_log_continues_its_chain(site):
    auditor = signed_in(site, "auditor")
    assert "a neighbour called" in site.done("audit", "who-saw", ANSWERS["emergency"], login=auditor)
    with cursor_of(site, site.owner) as cursor:
        cursor.execute("SELECT count(*), max(seq), bool_and(previous_hash = before) "
                       "FROM (SELECT *, lag(hash) OVER (ORDER BY seq) AS before FROM access_log)")
        entries, last, is_chained = cursor.fetchone()
    assert is_chained
    assert entries == last > ANSWERS["tables"]["access_log"]["rows"]


def test_decisions_replay_with_the_encrypted_model_packages(site):
    site.done("audit", "verify", "--only", "--head", ANSWERS["ledger_head"])
    for decision in ANSWERS["decisions"]:
        assert json.loads(site.done("audit", "replay", decision))["identical"]


def test_the_ledger_export_verifies():
    done = hearth("audit", "verify", KIT / "ledger.ndjson", "--head", ANSWERS["ledger_head"])
    assert done.returncode == 0, done.stderr

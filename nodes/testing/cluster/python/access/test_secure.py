"""A cluster that is encrypted and asks who calls: by the clients that people have, and what each of them may see."""

import json
import queue
import urllib.error
import urllib.request
from pathlib import Path

import adbc_driver_flightsql.dbapi as flightsql
import grpc
import pytest
import tritonclient.grpc as triton
from conftest import Dev
from launcher import until
from node import Node
from secure_cluster import PASSWORD, TLS_ROOTS, Secure, authority_file, secure_cluster, token_of
from tensors import entities

PEOPLE = 3_000


@pytest.fixture(scope="module")
def secure(tmp_path_factory: pytest.TempPathFactory):
    with secure_cluster(tmp_path_factory.mktemp("secure"), people=PEOPLE, days=1) as secure:
        yield secure


@pytest.fixture(scope="module")
def communities(secure: Secure) -> list[str]:
    rows = secure.sql("""SELECT community, count(*) AS n FROM resident JOIN household USING (household_id)
        JOIN dwelling USING (dwelling_id) JOIN building USING (building_id) JOIN grid USING (grid_id)
        GROUP BY ALL ORDER BY n DESC, community""")
    assert len(rows) > 1
    return [str(row["community"]) for row in rows]


def test_nobody_comes_in_without_a_name(secure: Secure) -> None:
    assert secure.get("/readyz")[0] == 200
    assert secure.get("/v1/alerts")[0] == 401
    refused = secure.run("status", "--addr", secure.cluster.grpc[0], "--ca", secure.folder / "authority.pem",
                         login=secure.folder / "nobody.toml")
    assert refused.returncode != 0
    with pytest.raises(flightsql.Error, match="(?i)unauthenticated|who calls"):
        with flightsql.connect(f"grpc+tls://{secure.cluster.flight[0]}",
                               db_kwargs={TLS_ROOTS: secure.authority}) as connection, connection.cursor() as cursor:
            cursor.execute("SELECT count(*) FROM resident")


def test_plain_text_is_told_what_to_do(secure: Secure) -> None:
    with pytest.raises(urllib.error.HTTPError) as refused:
        urllib.request.urlopen(f"http://{secure.cluster.http[0]}/readyz", timeout=20)
    assert "https://" in refused.value.read().decode()


def test_an_analyst_sees_their_part_of_the_district_in_sql(secure: Secure, communities: list[str]) -> None:
    own = communities[0]
    login = secure.person("analyst.one", f"analyst@{own}")
    of_home = """SELECT count(*) AS n FROM resident JOIN household USING (household_id) JOIN dwelling USING (dwelling_id)
        JOIN building USING (building_id) JOIN grid USING (grid_id) {}"""
    wanted = secure.sql(of_home.format(f"WHERE community = '{own}'"))[0]["n"]
    assert wanted and wanted < PEOPLE * 2
    assert secure.sql("SELECT count(*) AS n FROM resident", login)[0]["n"] == wanted
    assert secure.sql("SELECT count(*) AS n FROM hearth.civil.resident", login)[0]["n"] == wanted
    # Health is more delicate than an analyst's columns.
    assert not any(row.get("falls_12m") is not None for row in secure.sql("FROM health_summary", login))
    assert secure.run("sql", "EXPLAIN SELECT * FROM resident", login=login).returncode != 0
    sizes = secure.run("sql", "SELECT estimated_size FROM duckdb_tables() WHERE table_name = 'resident'", login=login)
    assert str(secure.sql("SELECT count(*) AS n FROM resident")[0]["n"]) not in sizes.stdout


def test_the_same_rights_hold_for_adbc(secure: Secure, communities: list[str]) -> None:
    secure.person("analyst.two", f"analyst@{communities[-1]}")
    options = {TLS_ROOTS: secure.authority, "username": "analyst.two", "password": PASSWORD}
    with flightsql.connect(f"grpc+tls://{secure.cluster.flight[0]}", db_kwargs=options, autocommit=True) as connection:
        with connection.cursor() as cursor:
            cursor.execute("SELECT DISTINCT community FROM grid")
            assert [row[0] for row in cursor.fetchall()] == [communities[-1]]
            cursor.execute("SELECT count(*) FROM resident WHERE resident_key = ?", ("nobody",))
            assert cursor.fetchone() == (0,)


def test_a_planner_gets_figures_and_finds_nobody(secure: Secure) -> None:
    login = secure.person("planner", "planner")
    refused = secure.run("sql", "SELECT * FROM resident", login=login)
    assert refused.returncode != 0 and "report" in refused.stderr
    status, page = secure.get("/v1/reports/elder-pyramid?format=csv&language=en", token_of(login))
    assert status == 200, page
    assert secure.get("/v1/reports/alone-unguarded?format=csv", token_of(login))[0] in (400, 403)
    assert "10" in secure.done("report", "render", "elder-pyramid", "--as", "csv", "--out", "-", login=login)


def test_a_portrait_is_noted_before_it_is_seen(secure: Secure, communities: list[str]) -> None:
    login = secure.person("caseworker", f"caseworker@{communities[0]}")
    place = """SELECT resident_key FROM resident JOIN household USING (household_id) JOIN dwelling USING (dwelling_id)
        JOIN building USING (building_id) JOIN grid USING (grid_id) WHERE community {} '{}' ORDER BY 1 LIMIT 1"""
    near = secure.sql(place.format("=", communities[0]))[0]["resident_key"]
    far = secure.sql(place.format("<>", communities[0]))[0]["resident_key"]
    assert secure.get(f"/v1/portrait/{near}", token_of(login))[0] == 200
    refused = secure.get(f"/v1/portrait/{far}", token_of(login))
    assert refused[0] != 200 and "emergency" in refused[1]
    # Who is not there and who is kept from them are refused in the same words.
    unknown = secure.get("/v1/portrait/nobody", token_of(login))
    assert unknown[1].replace("nobody", "") .replace("sees ", "") == refused[1].replace("nobody", "").replace(
        str(far), "").replace("sees ", "") or unknown[0] == refused[0]
    secure.done("account", "break-glass", far, "she fell and does not answer", login=login)
    assert secure.get(f"/v1/portrait/{far}", token_of(login))[0] == 200
    seen = json.loads(secure.done("audit", "who-saw", far, "--format", "json"))
    assert any(row["who"] == "caseworker" and "fell" in str(row["reason"]) for row in seen), seen
    assert "emergency" in secure.done("account", "list")


def test_a_token_does_what_it_is_for_until_it_is_revoked(secure: Secure) -> None:
    secure.done("account", "set", "scorer", "--program", "--role", "service")
    token = secure.done("account", "token", "scorer", "--label", "night shift", "--right", "score").strip()
    client = triton.InferenceServerClient(secure.cluster.grpc[0], ssl=True, root_certificates=str(authority_file(secure)))
    headers = {"authorization": f"Bearer {token}"}
    assert client.is_model_ready("fall_risk", headers=headers)
    assert secure.get("/v1/alerts", token)[0] == 403
    entry = token.split("_")[1]
    secure.done("account", "end", entry)
    with pytest.raises(triton.InferenceServerException) as refused:
        client.get_model_metadata("fall_risk", headers=headers)
    assert refused.value.status() == str(grpc.StatusCode.UNAUTHENTICATED)


def test_who_did_it_is_who_signed_in(secure: Secure) -> None:
    login = secure.person("duty.manager", "duty_manager")
    rules = secure.done("rules", "show", login=login)
    file = secure.folder / "rules.toml"
    file.write_text(rules, "utf-8")
    secure.run("rules", "push", file, "--actor", "somebody else", login=login)
    history = secure.done("rules", "history", login=login)
    assert "somebody else" not in history


def test_a_lost_password_is_set_at_the_data_folder_and_that_is_seen(secure: Secure) -> None:
    secure.person("forgetful", "owner")
    own = secure.folder / "again"
    own.write_text("nine boats wait for the tide", "utf-8")
    config = secure.cluster.nodes[0]["config"]
    secure.done("account", "reset", "forgetful", "--config", config, "--password-file", own)
    assert "forgetful" in secure.done("account", "list")
    login = secure.folder / "forgetful.toml"
    assert secure.run("status", login=login).returncode != 0, "its sign-ins have ended"
    secure.done("login", secure.cluster.grpc[0], "--ca", authority_file(secure), "--name", "forgetful",
                "--password-file", own, login=login)


def test_a_stolen_backup_shows_nobody(secure: Secure) -> None:
    name = str(secure.sql("SELECT resident_key FROM resident ORDER BY 1 LIMIT 1")[0]["resident_key"]).encode()
    assert secure.run("cluster", "backup", "--out", secure.folder / "b0").returncode != 0
    keys, out = secure.folder / "cluster.pem", secure.folder / "b1"
    secure.done("cluster", "backup", "--out", out, "--keys", keys)
    files = [file for file in out.rglob("*") if file.is_file()]
    assert files and not any(name in file.read_bytes() for file in files)
    assert secure.run("cluster", "verify", out).returncode != 0
    secure.done("cluster", "verify", out, "--keys", keys)


def test_what_analysts_keep_shows_its_reader_their_own_part(secure: Secure, communities: list[str]) -> None:
    own, other = secure.person("ana", f"analyst@{communities[0]}"), secure.person("plato", "planner")
    count = "SELECT count(*) AS n FROM resident"
    secure.done("sql", f"CREATE VIEW own.everybody AS {count}")
    secure.done("sql", "CREATE PRIVATE VIEW own.mine AS SELECT 1")
    assert secure.sql("FROM own.everybody", own) == secure.sql(count, own) != secure.sql(count)
    elders = "SELECT sum(people) AS n FROM planning.elder_pyramid"
    assert secure.sql(elders, own) == secure.sql(f"{elders}(region := '{communities[0]}')")
    for each in secure.sql("SELECT name FROM planning.catalogue WHERE family IS NULL", own):
        secure.done("sql", f"SELECT count(*) FROM {each['name']}", login=own)
    for login, query, said in [
        (own, "FROM own.mine", "there is no view"), (own, "DROP VIEW own.everybody", "is owner's"),
        (other, "FROM own.everybody", "not ask about people"), (other, "FROM planning.evacuation", "not ask about people"),
        (other, "CREATE VIEW own.a AS SELECT 1", "not ask about people"),
    ]:
        assert said in secure.run("sql", query, login=login).stderr, query


def test_who_is_forgotten_has_no_name_now_and_none_in_the_past(secure: Secure) -> None:
    (key,), = [row.values() for row in secure.sql("""SELECT resident_key FROM resident
        SEMI JOIN (FROM relation WHERE phone_mask IS NOT NULL) USING (resident_key) ORDER BY 1 DESC LIMIT 1""")]
    (then,), = [row.values() for row in secure.sql("SELECT now()::TIMESTAMP::VARCHAR")]
    known = f"""SELECT count(name_mask) + count(id_mask) + count(phone_mask) AS n, count(sex) > 0 AS stays
        FROM resident JOIN relation USING (resident_key) WHERE resident_key = '{key}'"""
    questions = (known, f"{known} AS OF TIMESTAMP '{then}'")
    named = secure.sql("SELECT count(name_mask) AS n FROM resident")[0]["n"]
    assert all(secure.sql(question)[0]["n"] for question in questions)
    words = ("forget", key, "--reason", "request 7")
    assert "say --yes" in secure.run(*words).stderr
    assert "may not" in secure.run(*words, "--yes", login=secure.person("carla", "caseworker")).stderr
    assert "forgot 1 person" in secure.done(*words, "--yes")
    # The departments send everything again.
    secure.done("load", secure.folder / "district")
    for question in questions:
        assert secure.sql(question) == [{"n": 0, "stays": True}]
    assert secure.sql(f"SELECT count(name_mask) + 1 AS n FROM resident AS OF TIMESTAMP '{then}'")[0]["n"] == named
    assert secure.sql("SELECT resident_key, actor FROM forgotten") == [{"resident_key": key, "actor": "owner"}]
    assert secure.sql(f"SELECT name_mask FROM portrait('{key}')") == [{}]


def test_scores_and_applications_of_a_street_are_its_own(secure: Secure, communities: list[str]) -> None:
    def old_in(community: str) -> str:
        return str(secure.sql(f"""SELECT resident_key FROM resident JOIN household USING (household_id)
            JOIN dwelling USING (dwelling_id) JOIN building USING (building_id) JOIN grid USING (grid_id)
            WHERE community = '{community}' AND status = 'living' AND birth_ym < '1940' ORDER BY 1""")[0]["resident_key"])

    near, far = map(old_in, communities[:2])
    doctor, clerk = secure.person("dora", f"doctor@{communities[0]}"), secure.person("clara", f"caseworker@{communities[0]}")
    secure.done("policy", "push", secure.folder / "district/policies/p18.toml")
    secure.done("policy", "approve", "p18", login=secure.person("polly", "policy_officer"))
    secure.done("claim", "open", "a-far", "--resident", far, "--policy", "p18")
    secure.done("claim", "open", "a-near", "--resident", near, "--policy", "p18", login=clerk)
    secure.done("score", "fall_risk", near, login=doctor)
    listed = secure.done("claim", "list", login=clerk)
    assert "a-near" in listed and "a-far" not in listed
    matched = [set(secure.done("policy", "match", "--policy", "p18", "--format", "csv", login=login).split()[1:])
               for login in (clerk, None)]
    assert matched[0] == matched[1] & {row["resident_key"] for row in secure.sql(
        "SELECT resident_key FROM resident", secure.person("anna", f"analyst@{communities[0]}"))} != set()
    for login, *words in [
        (doctor, "score", "fall_risk", far), (doctor, "score", "fall_risk", "nobody"),
        (clerk, "policy", "match", "--resident", far), (clerk, "claim", "open", "a-2", "--resident", far, "--policy", "p18"),
        (clerk, "claim", "open", "a-far", "--resident", near, "--policy", "p18"),
    ]:
        refusal = "is not known to lie there" if words[0] == "claim" else "about nobody who lives in"
        assert refusal in secure.run(*words, login=login).stderr, words
    saw = secure.done("audit", "who-saw", near)
    assert "dora" in saw and "clara" in saw


def test_whom_a_query_or_a_report_names_is_written_down(secure: Secure, communities: list[str]) -> None:
    analyst = secure.person("quentin", f"analyst@{communities[0]}")

    def named(action: str) -> list[dict[str, object]]:
        query = f"SELECT unnest(people) AS key FROM access_log WHERE who = 'quentin' AND action = '{action}' ORDER BY 1"
        return until(lambda: secure.sql(query), "the entry is recorded", 20)

    shown = secure.sql("SELECT resident_key AS key FROM resident ORDER BY 1 LIMIT 2", analyst)
    assert named("query") == shown
    secure.done("report", "render", "alone-unguarded", "--as", "csv", "--out", "-", login=analyst)
    everybody = secure.sql("SELECT resident_key AS key FROM planning.alone_unguarded ORDER BY 1", analyst)
    assert named("report") == everybody != []


def test_models_and_features_are_asked_about_ones_own_street_and_it_is_written_down(secure: Secure, communities: list[str]) -> None:
    def old_in(community: str) -> list[str]:
        return [str(row["resident_key"]) for row in secure.sql(
            f"SELECT resident_key FROM v_portrait_head WHERE community = '{community}' AND age > 70 AND status = 'living' ORDER BY 1 DESC")]

    def saw(resident: str) -> set[tuple[str, str]]:
        rows = json.loads(secure.done("audit", "who-saw", resident, "--format", "json"))
        return {(row["who"], row["action"]) for row in rows
                if row["action"] in ("score", "features", "decision") and row["who"] != "dora"}

    def scores(token: str, *keys: str) -> int:
        return len(client.infer("fall_risk", [entities(keys)], headers={"authorization": f"Bearer {token}"}).as_numpy("score"))

    def features(token: str, key: str) -> int:
        return secure.get("/get-online-features", token, {"features": ["fall_risk:age"], "entities": {"resident_key": [key]}})[0]

    (one, two, three, four, *_), (far, *_) = map(old_in, communities[:2])
    person = token_of(secure.person("sam", f"data_scientist@{communities[0]}"))
    secure.done("account", "set", "street-app", "--program", "--role", f"service@{communities[0]}")
    program = secure.done("account", "token", "street-app", "--label", "all", "--right", "score", "--right", "read_features").strip()
    client = triton.InferenceServerClient(secure.cluster.grpc[0], ssl=True, root_certificates=str(authority_file(secure)))
    for token in (person, program):
        for keys in ([far], [one, far], ["nobody"]):
            with pytest.raises(triton.InferenceServerException, match="about nobody who lives in"):
                scores(token, *keys)
        assert features(token, far) == 403
    in_one_row = entities([one] * 4096 + [far])
    in_one_row.set_shape([1, 4097])
    with pytest.raises(triton.InferenceServerException, match="4096 rows"):
        client.infer("fall_risk", [in_one_row], headers={"authorization": f"Bearer {program}"})
    assert saw(one) == saw(far) == set()
    assert (scores(person, one, two), features(person, two)) == (2, 200)
    assert saw(two) == {("sam", "score"), ("sam", "features")}
    assert all(scores(program, three) for _ in range(50))
    until(lambda: saw(three) == {("street-app", "score")}, "what a program asked is written down", 10)
    assert secure.sql("SELECT count(*) AS n FROM access_log WHERE who = 'street-app'")[0]["n"] < 25

    # A stream's answers are made long after it was let in.
    answers: queue.Queue[object] = queue.Queue()
    client.start_stream(lambda result, error: answers.put(error), headers={"authorization": f"Bearer {person}"})
    for key in (far, four):
        client.async_stream_infer("fall_risk", [entities([key])])
    assert "about nobody" in str(answers.get(timeout=20)) and answers.get(timeout=20) is None
    client.stop_stream()
    assert saw(four) == {("sam", "score")}

    doctor = secure.person("dana", f"doctor@{communities[0]}")
    near, hidden = (json.loads(secure.done("score", "fall_risk", key, "--record", "--format", "json"))["decision_id"] for key in (one, far))
    secure.done("audit", "show", near, login=doctor)
    assert "no decision" in secure.run("audit", "show", hidden, login=doctor).stderr and ("dana", "decision") in saw(one)


def test_what_a_program_was_told_last_is_written_down_when_its_node_stops(tmp_path: Path) -> None:
    dev = Dev(tmp_path, "--secure", nodes=1)
    try:
        own = Secure(dev.ready(), tmp_path)
        own.done("simulate", "--people", 50, "--days", 0, "--out", tmp_path / "district")
        own.done("load", tmp_path / "district")
        own.done("account", "set", "app", "--program", "--role", "service")
        token = own.done("account", "token", "app", "--label", "a", "--right", "read_features").strip()
        key = own.sql("SELECT min(resident_key) AS key FROM resident")[0]["key"]
        assert own.get("/get-online-features", token, {"features": ["fall_risk:age"], "entities": {"resident_key": [key]}})[0] == 200
    finally:
        dev.stop()
    node = Node(Path(own.cluster.nodes[0]["config"]))
    node.start()
    try:
        until(lambda: "app" in own.run("audit", "who-saw", key).stdout, "it is there after a start", 30)
    finally:
        node.stop()

"""A data scientist scores tables and files, and says what became of the scores."""

import csv
import json
from datetime import date
from decimal import Decimal

import adbc_driver_flightsql.dbapi as flightsql
import pyarrow as pa
import pyarrow.parquet as parquet
import pytest
from launcher import until
from pytest import approx
from secure_cluster import PASSWORD, TLS_ROOTS, secure_cluster, token_of
from small_models import package, weighted_sum

FRAIL = """name = "frail"
entity = "resident"
version = 1
request = [{ name = "visits", default = 0 }]
feature = [{ name = "age", column = "resident.birth_ym", transform = "years_since" },
           { name = "speed", kind = "gait_speed", aggregate = "last" },
           { name = "over", expression = "age - 60 + request.visits" }]"""
FOR_THE_OLD = '[applies]\nage = { from = 60 }\n[[bands]]\nname = "high"\nmin_score = 0.3\n'
HOME = """name = "home"
entity = "dwelling"
version = 1
feature = [{ name = "gas", kind = "gas", aggregate = "last", default = 1 }]"""


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    folder = tmp_path_factory.mktemp("predict")
    with secure_cluster(folder, people=3_000, flags=("--bare",)) as secure:
        secure.sam = secure.person("sam", "data_scientist")
        for name, version, path in [
            ("frail", 1, package(folder, FRAIL, [0, -0.1, 0.01], more=FOR_THE_OLD)),
            ("frail", 2, package(folder, FRAIL, [0, 0, 0.02], version=2)),
            ("home", 1, package(folder, HOME, [0.25])),
            ("home", 2, package(folder, HOME, [0.5], version=2)),
            ("bare", 1, weighted_sum(folder / "bare.onnx", [0.1, 0.01])),
        ]:
            secure.done("model", "push", path, login=secure.sam)
            secure.done("model", "approve", name, version)
            if version == 1:
                secure.done("model", "activate", name, version)
        yield secure


@pytest.fixture(scope="module")
def elders(secure):
    """One living elder of each community."""
    return secure.sql("""SELECT community, min(resident_key) AS key FROM v_portrait_head
        WHERE age > 70 AND status = 'living' AND community IS NOT NULL GROUP BY 1 ORDER BY 1""")


def served(secure, model, key, *more):
    return json.loads(secure.done("score", model, key, *more, "--format", "json", login=secure.sam))["score"]


def test_a_table_is_scored_as_calls_are_and_the_others_get_a_reason(secure, elders):
    rows = secure.sql("SELECT resident_key, score, error FROM predict('frail', resident)", secure.sam)
    assert len(rows) == secure.sql("SELECT count(*) AS n FROM resident")[0]["n"]
    assert all(("score" in row) != ("it is for age from 60" in row.get("error", "")) for row in rows)
    key = elders[0]["key"]
    assert [row["score"] for row in rows if row["resident_key"] == key] == [served(secure, "frail", key)]
    for row in secure.sql("FROM predict('frail', (VALUES ('nobody'), (NULL)))", secure.sam):
        assert "score" not in row and "is no resident" in row["error"]


def test_overrides_reach_expressions_and_change_nothing(secure, elders):
    key = elders[0]["key"]
    actual = served(secure, "frail", key)
    rows = secure.sql(f"""WITH asked(who, AGE, visits) AS (VALUES ('{key}', 95, 0), ('{key}', NULL, NULL),
        ('{key}', 70, 5), ('{key}', 8, 0)) SELECT p.* FROM predict('frail', asked) AS p""", secure.sam)
    assert [row.get("score") for row in rows] == [approx(0.35), actual, approx(0.15), None]
    assert [rows[0][it] for it in ("band", "version", "overridden", "defaulted")] == ["high", "1", "age", "speed"]
    assert served(secure, "frail", key) == actual
    for call, score in [
        ("'frail@2', (SELECT 80 AS age)", 0.4), ("'frail', (SELECT 'a' AS id, 80 AS age, 1 AS speed, 50 AS over)", 0.4),
        ("'bare', (SELECT 7 AS id, 2, 3)", 0.23), ("'bare', (SELECT [2, 3] AS x)", 0.23),
        (f"'frail', features_at('frail', (SELECT '{key}' AS resident_key, now()))", actual),
    ]:
        assert secure.sql(f"SELECT score FROM predict({call})", secure.sam) == [{"score": approx(score)}], call


@pytest.mark.parametrize(("query", "said"), [
    ("FROM predict('frial', resident)", "frial"), ("FROM predict('frail')", "a model and a table"),
    ("FROM predict('frail', (FROM resident)", "bracket"), ("SELECT hearth_predict('', [], [])", "internal"),
    ("FROM predict('bare', (SELECT 1, 2, 3))", "exactly 2 columns"),
    ("FROM predict('frail', resident) AS OF TIMESTAMP '2026-01-01'", "features_at"),
])
def test_a_wrong_call_is_refused(secure, query, said):
    assert said in secure.run("sql", query, login=secure.sam).stderr


def test_a_caller_scores_their_own_region_and_it_is_logged(secure, elders):
    near, far = elders[0]["key"], elders[1]["key"]
    local = secure.person("lu", f"data_scientist@{elders[0]['community']}")
    options = {TLS_ROOTS: secure.authority, "username": "lu", "password": PASSWORD}
    with (flightsql.connect(f"grpc+tls://{secure.cluster.flight[0]}", db_kwargs=options, autocommit=True) as link,
          link.cursor() as cursor):
        cursor.adbc_ingest("mine", pa.table({"who": [near, far, "nobody"]}), temporary=True)
        cursor.execute("SELECT score, error FROM predict('frail', (SELECT who, ?::INT AS age FROM mine))", (90,))
        own, hidden, unknown = cursor.fetchall()
    assert own == (approx(0.3), None) and hidden == unknown and hidden[0] is None
    saw = [{row["who"] for row in json.loads(secure.done("audit", "who-saw", key, "--format", "json"))}
           for key in (near, far)]
    assert "lu" in saw[0] - saw[1]
    secure.done("sql", "CREATE VIEW own.keys AS SELECT resident_key FROM resident")
    secure.done("sql", "CREATE VIEW own.scored AS SELECT count(score) AS n FROM predict('frail', own.keys)")
    assert 0 < secure.sql("FROM own.scored", local)[0]["n"] < secure.sql("FROM own.scored")[0]["n"]
    file = secure.folder / "two.csv"
    file.write_text(f"entity,observed\n{near},1\n{far},1\n")
    scored = csv.DictReader(secure.done("score", "frail", "--file", file, "--out", "-", login=local).splitlines())
    assert [bool(row["score"]) for row in scored] == [True, False]
    assert "whole district" in secure.run("audit", "outcome", "--model", "frail", "--file", file, login=local).stderr


def test_an_analyst_scores_what_they_supply_and_learns_nothing_of_a_person(secure, elders):
    ana, key = secure.person("ana", "analyst"), elders[0]["key"]
    given = "90 AS age, 0 AS speed, 30 AS over"
    for columns in (given, f"'{key}' AS id, {given}"):
        assert secure.sql(f"SELECT score FROM predict('frail', (SELECT {columns}))", ana) == [{"score": approx(0.3)}]
    keys = f"(SELECT unnest(['{key}', 'nobody']) AS key, 90 AS age)"
    known, unknown = secure.sql(f"SELECT * EXCLUDE (key, age) FROM predict('frail', {keys})", ana)
    assert known == unknown and "hidden" in known.pop("error") and not any(known.values())
    assert "may not" in secure.run("score", "frail", key, login=ana).stderr


def test_a_file_from_an_office_is_scored(secure, elders, tmp_path):
    key, file, out = elders[0]["key"], tmp_path / "名单.csv", tmp_path / "out.csv"
    file.write_text(f"老人名单\r\n姓名;Resident Key;Age;speed\r\n王;{key};90;0,5\r\n李;nobody;;\r\n"
                    f"张;{key};old;\r\n赵; {key} ;N/A;\r\n", "gb18030")
    ended = secure.run("score", "frail", "--file", file, "--out", out, login=secure.sam)
    assert "scored 2 of 4 rows (key: Resident Key; read: Age, speed; copied: 姓名)" in ended.stderr
    rows = list(csv.DictReader(out.read_text("utf-8").splitlines()))
    assert [(row["姓名"], row["score"] and float(row["score"])) for row in rows] == [
        ("王", approx(0.25)), ("李", ""), ("张", ""), ("赵", served(secure, "frail", key))]
    assert rows[2]["error"] == 'age: "old" is not a number'


def test_a_large_parquet_file_keeps_its_order_and_types(secure, tmp_path):
    count, file, out = 10_000, tmp_path / "in.parquet", tmp_path / "out.parquet"
    table = pa.table({"age": [60 + at % 40 for at in range(count)], "day": [date(2026, 1, 2)] * count,
                      "fee": [Decimal("1.50")] * count, "tags": [["a"]] * count})
    for given in (table, table.slice(0, 0)):
        parquet.write_table(given, file)
        secure.done("score", "frail", "--version", 2, "--file", file, "--out", out, login=secure.sam)
        scored = parquet.read_table(out)
        assert scored.select(table.column_names).to_pylist() == given.to_pylist()
        assert scored["score"].to_pylist() == approx([at % 40 * 0.02 for at in range(len(given))])


@pytest.mark.parametrize(
    ("model", "version", "folder"), [("fall_detect", 4, "fall_detect_4"), ("satisfaction", 1, "satisfaction")]
)
def test_sequences_and_texts_in_a_file_get_their_golden_scores(secure, zoo, model, version, folder, tmp_path):
    secure.done("model", "push", zoo / folder, login=secure.sam)
    secure.done("model", "approve", model, version)
    out = tmp_path / "out.parquet"
    secure.done("score", f"{model}@{version}", "--file", zoo / folder / "golden.csv", "--out", out, login=secure.sam)
    scored = parquet.read_table(out).to_pydict()
    assert scored["score_1"] == approx([float(it) for it in scored["score"]], abs=1e-4)


def test_a_file_that_fails_leaves_the_output_as_it_was(secure, elders, tmp_path):
    file, out = tmp_path / "in.csv", tmp_path / "out.csv"
    out.write_text("yesterday")
    for model, text, said in [
        ("bare", "a,b\n" + "1,2\n" * 5_000 + "1,2,3\n", "line 5002"), ("bare", "1,2\n3,4\n", "begins with data"),
        ("frail", f"{elders[0]['key']}\n{elders[1]['key']}\n", "begins with data"),
        ("frail", "name\nWang\n", "no row has a score"), ("frail", "PAR1 cut off", "not a readable Parquet"),
    ]:
        file.write_text(text)
        ended = secure.run("score", model, "--file", file, "--out", out, login=secure.sam)
        assert ended.returncode != 0 and said in ended.stderr
        assert out.read_text() == "yesterday" and set(tmp_path.iterdir()) == {file, out}


def test_an_outcome_finds_whatever_score_was_served(secure):
    def outcome(key, *more):
        words = ("audit", "outcome", "--entity", key, "--model", "home", "--observed", 1, *more)
        return json.loads(secure.done(*words, login=secure.sam))["score"]

    one, two, three = (row["dwelling_id"] for row in secure.sql("FROM dwelling ORDER BY 1 LIMIT 3"))
    assert served(secure, "home", one, "--version", 2) == outcome(one) == 0.5
    assert served(secure, "home", one) == outcome(one) == 0.25
    asked = {"inputs": [{"name": "entity", "shape": [1, 1], "datatype": "BYTES", "data": [two]}]}
    assert secure.get("/v2/models/home/versions/2/infer", token_of(secure.sam), asked)[0] == 200
    secure.sql(f"FROM predict('home@2', (FROM (VALUES ('{three}', NULL), ('{three}', 0)) AS t(home, gas)))")
    assert [outcome(key, "--version", 2) for key in (one, two, three)] == [0.5] * 3


def test_outcomes_from_a_file_count_once(secure, tmp_path):
    keys = [row["resident_key"] for row in secure.sql("FROM predict('frail', resident) WHERE score > 0 LIMIT 600")]
    file = tmp_path / "falls.csv"
    text = "resident_key;observed;when\n" + "".join(f"{key};{'有无'[at % 2]};2026/3/1\n" for at, key in enumerate(keys))
    words = ("audit", "outcome", "--file", file, "--model", "frail")
    count = "SELECT count(*) AS n, sum(observed) AS fell FROM decision_outcome WHERE model = 'frail'"
    file.write_text(f"{text}{keys[0]};perhaps;\n", "utf-8-sig")
    assert "line 602" in secure.run(*words, login=secure.sam).stderr and secure.sql(count) == [{"n": 0}]
    file.write_text(f"{text}nobody;1;\n{keys[0]};;\n", "utf-8-sig")
    for _ in range(2):
        ended = secure.run(*words, login=secure.sam)
        assert ended.returncode != 0 and "line 602: no score" in ended.stderr
        assert json.loads(ended.stdout) == {"recorded": 600, "refused": 1, "empty": 1}
        until(lambda: secure.sql(count) == [{"n": 600, "fell": 300}], "the warehouse has them", 20)
        served(secure, "frail", keys[0], "--version", 2)
    assert secure.sql("SELECT sum(outcomes) AS n FROM model_calibration WHERE model = 'frail'") == [{"n": 600}]


def test_a_canary_answers_for_its_own_rows_of_a_table(secure):
    query = "SELECT dwelling_id, version, score FROM predict('home', (FROM dwelling ORDER BY 1 LIMIT 300))"
    secure.done("model", "canary", "home", 2, "--share", 50)
    try:
        split = {row["dwelling_id"]: (row["version"], row["score"]) for row in secure.sql(query)}
        assert {version for version, _ in split.values()} == {"1", "2"}
        for key in sorted(split)[::40]:
            assert split[key][1] == served(secure, "home", key)
    finally:
        secure.done("model", "canary", "home", 2, "--share", 0)

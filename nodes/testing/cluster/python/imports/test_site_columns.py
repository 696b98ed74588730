"""A site declares its own columns and tables, fills them, and uses them like built-in ones."""

import json
import shutil
from datetime import UTC, date, datetime
from pathlib import Path

import adbc_driver_flightsql.dbapi as flightsql
import pytest
from api_client import EAST, POLICY, Api, load_district
from command_results import done
from conftest import Dev
from lakes import Nodes
from launcher import until
from node import Node
from secure_cluster import secure_cluster
from site_tables import VIEW, connect, rows, written

DECLARATIONS = """
column resident.veteran --title 是否退役军人 --type boolean --class personal
column resident.pension_yuan --title 优抚金 --type number --class sensitive
column household.stove --title 取暖方式 --type text --class personal
table veterans --title 优抚对象 --class sensitive
column veterans.enlisted --title 入伍日期 --heading 入伍时间 --type date --class sensitive
column veterans.medals --title 立功次数 --type integer --class sensitive
table gifts --title 慰问 --key festival --class personal
column gifts.remark --title 慰问情况 --type text --class personal
column gifts.given --title 送达时间 --type timestamp --class personal
table sim_cards --about device --class internal
table prices --about nothing --key item --class open
column prices.number --type integer --class open
"""
FILES = {
    "resident": "居民编号,性别,是否退役军人,优抚金\nr00,男,是,\"1,200.5\"\nr01,女,否,\nr02,女,,\nr03,男,是,80",
    "household": "household_id,取暖方式\nh00,煤炉\nh03,zq'gone",
    "veterans": "居民编号,入伍时间,立功次数\nr00,1953年3月1日,0\nr03,,",
    "gifts": "resident_key,festival,慰问情况,送达时间\nr00,春节,女儿 13912345678,\n"
             "r00,重阳,米,2025-10-29 09:30\nr03,春节,zq'gone,",
    "sim_cards": "device_id,as_of\nd00,2026-01-01\nd03,2026-01-01",
    "prices": "item,number\n米,60",
}
REPORT = """id = "pensions"
title = { zh = "优抚金", en = "Pensions" }
domain = "population"
question = { zh = "共多少？", en = "How much?" }
sql = "SELECT sum(pension_yuan) AS yuan FROM resident JOIN veterans USING (resident_key)"
columns = [{ name = "yuan", title = { zh = "元", en = "Yuan" } }]
"""


def columns(office):
    with connect(office) as sql, sql.cursor() as cursor:
        cursor.execute("FROM resident")
        names = cursor.fetch_arrow_table().column_names
        assert names == sql.adbc_get_table_schema("resident").names
        return names


def send(api, feed, deleted=False, **row):
    line = {"time": datetime.now(UTC).isoformat(), "deleted": deleted, "row": row}
    return api("Feeds/AppendRows", feed=feed, lines=[json.dumps(line)])


def fill(run, folder, tables=tuple(FILES)):
    for table in tables:
        for words in map(str.split, DECLARATIONS.strip().splitlines()):
            if words[1].partition(".")[0] == table:
                run("site", *words)
        spec = f'feed = "{table}"\nversion = 1\ndepartment = "退役军人局"\ntable = "{table}"'
        run("feed", "push", written(folder, "feed.toml", spec))
        run("feed", "load", table, written(folder, "rows.csv", FILES[table]), "--day", "2026-01-01")


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    """r00 to r02 live in the east, r03 and r04 in the west."""
    with secure_cluster(tmp_path_factory.mktemp("site")) as secure:
        api = secure.api = Api(secure)
        load_district(api, 3, 2)
        secure.manager = api.account("manager", "feed_manager")
        secure.analyst = api.account("analyst", f"analyst@{EAST}").login
        assert "veteran" not in columns(secure)
        fill(lambda *words: secure.done(*words, login=secure.manager.login), secure.folder)
        yield secure


def test_sql_shows_them_by_type_class_and_region(office):
    assert "veteran" in columns(office)
    query = "SELECT sex, veteran, pension_yuan FROM civil.resident WHERE resident_key < 'r04' ORDER BY resident_key"
    assert rows(office, query) == [("M", True, 1200.5), ("F", False, None), ("F", None, None), ("M", True, 80)]
    assert rows(office, query, office.analyst) == [("M", True, None), ("F", False, None), ("F", None, None)]
    query = "SELECT resident_key, enlisted, medals FROM veterans ORDER BY 1"
    assert rows(office, query) == [("r00", date(1953, 3, 1), 0), ("r03", None, None)]
    with pytest.raises(Exception, match=r"needs veterans\.resident_key, above your class"):
        rows(office, query, office.analyst)
    assert rows(office, query.removesuffix(" ORDER BY 1"), office.analyst) == [(None, None, None)]
    assert set(rows(office, "SELECT field, number FROM resident_value", office.analyst)) == {(None, None)}
    gifts = rows(office, "SELECT resident_key, remark FROM gifts ORDER BY 2", office.analyst)
    assert gifts == [("r00", "女儿 13*******78"), ("r00", "米")]
    assert rows(office, "SELECT people FROM access_log WHERE who = 'analyst' AND tables = ['gifts']") == [(["r00"],)]
    assert rows(office, "SELECT device_id, item, number FROM sim_cards, prices", office.analyst) == [("d00", "米", 60)]
    assert rows(office, "SELECT max(given)::TEXT FROM gifts") == [("2025-10-29 01:30:00",)]
    for login in (None, office.analyst):
        listed = rows(office, "SELECT table_name, column_name, data_type FROM information_schema.columns", login)
        assert {("resident", "veteran", "BOOLEAN"), ("veterans", "medals", "BIGINT")} <= {*listed}
        assert ("veterans",) in rows(office, "SHOW TABLES", login)
        assert ("enlisted", "DATE") in [row[:2] for row in rows(office, "DESCRIBE veterans", login)]
    assert "resident_value" in str(rows(office, "EXPLAIN FROM veterans"))


def test_portraits_and_saved_reports_show_them(office):
    worker = office.api.account("worker", f"caseworker@{EAST}").login
    assert "入伍日期：1953-03-01" in office.done("portrait", "--as", "text", "r00")
    sheet = office.done("portrait", "--as", "text", "r00", login=worker)
    assert all(text in sheet for text in ("是否退役军人：是", "煤炉", "重阳: 米", "优抚对象：不予显示"))
    assert "1953" not in sheet and "重阳: 2025-10-29T09:30:00+08:00" in sheet
    assert "优抚对象：不予显示" in office.done("portrait", "--as", "text", "r01", login=worker), "not in it"
    shown = str(rows(office, "SELECT site FROM portrait('r00')", office.analyst))
    assert "煤炉" in shown and "1200" not in shown
    office.done("report", "push", written(office.folder, "report.toml", REPORT))
    render = ("report", "render", "own.pensions", "--as", "csv", "--out", office.folder / "report.csv")
    office.done(*render)
    assert "1280.5" in render[-1].read_text("utf-8")
    assert "resident.pension_yuan" in office.run(*render, login=office.analyst).stderr


def test_features_and_policies_follow_a_change(office):
    api = office.api
    for wrong, error in (("resident.vetran", "not declared"), ("household.stove", "another table")):
        file = written(office.folder, "view.toml", VIEW.replace("resident.veteran", wrong))
        assert error in office.run("view", "push", file).stderr
    api("Views/Push", text=VIEW)
    policy = POLICY.replace("年龄 >= 80", "退役军人").replace('"出生" = 1946-06-30', '"退役军人" = true')
    policy = policy.replace('"出生" = 1990-01-01', '"退役军人" = false')
    digest = api("Subsidies/PushPolicy", text=policy + '[facts."退役军人"]\ntype = "yes_no"\nask = ["veterans"]').digest
    api.account("officer", "policy_officer")("Subsidies/ChangePolicy", action="approve", policy_id="old_age",
                                             digest=digest)
    service = api.account("crm", "service", program=True)

    def online(feature, status=200):
        asked = {"features": [f"own:{feature}"], "entities": {"resident_key": ["r04"]}}
        return service.http("POST /get-online-features", asked, status=status)[0]

    def entitled():
        return office.run("policy", "match", "--policy", "old_age").stdout

    until(lambda: "r00" in entitled(), "everybody is matched", 30)
    assert "r01" not in entitled() and "r04" not in entitled()
    [(before,)] = rows(office, "SELECT max(recv_ts)::VARCHAR FROM register_history")
    assert send(office.manager, "resident", resident_key="r04", 是否退役军人="是").applied == 1
    assert "r04" in entitled() and online("veteran")["results"][-1]["values"] == [1]
    assert "resident.pension_yuan" in str(online("pension", 403))
    asked = f"(VALUES ('r00', now()), ('r04', now()), ('r04', '{before}Z'))"
    features = rows(office, f"SELECT veteran, pension, listed, years > 70, coal FROM features_at('own', {asked})")
    assert features == [(1, 1200.5, 1, True, 1), (1, 0, 0, False, 0), (-1, 0, 0, False, 0)]
    assert rows(office, f"SELECT count(*) FROM resident WHERE veteran AS OF '{before}'") == [(2,)]
    office.done("verify-parity")
    assert send(office.manager, "resident", deleted=True, resident_key="r04").withdrawn == 1
    assert "r04" not in entitled()

    office.done("site", "column", "gifts.served", "--title", "退役军人", "--type", "boolean", "--class", "personal")
    for festival, served, deleted, is_entitled in (
        ("八一", True, False, True), ("元旦", False, False, False),
        ("元旦", None, True, True), ("八一", None, True, False),
    ):
        send(office.manager, "gifts", deleted, resident_key="r04", festival=festival, served=served)
        assert ("r04" in entitled()) == is_entitled, "the rows of a table with a key must agree"


def test_what_would_break_or_disclose_is_refused(office):
    for words, error in (
        ("column resident.pension_yuan --type number --class open", "above your class"),
        ("column resident.veteran --type text --class personal", "has values"),
        ("column prices.resident_key --type text --class personal", "--about resident"),
        ("drop gifts", "has values"),
        ("column resident.age --type integer --class personal", "uses the name age"),
        ("table alert --class personal", "built-in"),
        ("column resident.x1 --type colour --class personal", "boolean"),
    ):
        assert error in office.run("site", *words.split(), login=office.manager.login).stderr, words
    with pytest.raises(flightsql.Error, match="hearth feed load"):
        office.api.load(resident=[{"resident_key": "r01", "pension_yuan": 1}])
    for medals in ("many", 10**17):
        assert "medals" in send(office.manager, "veterans", resident_key="r01", medals=medals).rejected[0].reason
    street = office.api.account("street", f"department@{EAST}", feeds=["veterans"])
    assert send(street, "veterans", resident_key="r04", medals=1).rejected
    assert send(street, "veterans", resident_key="r02", medals=1).applied == 1
    assert send(street, "veterans", deleted=True, resident_key="r02").withdrawn == 1
    assert rows(office, "FROM veterans WHERE resident_key = 'r02'") == []


def test_an_import_fills_them_and_is_undone(office):
    def run(*words):
        ended = office.run(*words, login=office.manager.login)
        assert ended.returncode == 0, ended.stdout + ended.stderr
        return ended.stdout + ended.stderr

    person = "徐金秀,11010519491231002X"
    roster = written(office.folder, "老年人花名册.csv", f"姓名,身份证号,性别,是否归侨\n{person},女,是")
    assert "--title '是否归侨' --type boolean" in run("import", roster, "--check")
    run("site", "column", "resident.returnee", "--title", "是否归侨", "--type", "boolean", "--class", "personal")
    run("import", roster, written(office.folder, "优抚对象.csv", f"姓名,身份证号,入伍时间\n{person},1968.3.1"))
    query = "SELECT returnee, enlisted FROM resident JOIN veterans USING (resident_key) WHERE birth_ym = '1949-12'"
    assert rows(office, query) == [(True, date(1968, 3, 1))]
    wrong = written(office.folder, "wrong.csv", "居民编号,立功次数\nr00,9")
    run("feed", "load", "veterans", wrong, "--day", "2026-02-01")
    for each in office.api("Imports/List").imports[:2]:
        run("import", "undo", each.id)
    assert rows(office, "SELECT count(*), sum(medals) FROM veterans") == [(2, 0)]
    run("site", "drop", "resident.returnee")
    assert "returnee" not in columns(office)
    again = ("site", "column", "resident.returnee", "--type", "boolean", "--class")
    assert "history is kept" in office.run(*again, "open", login=office.manager.login).stderr
    run(*again, "personal")
    run("site", "drop", "resident.returnee")


def test_a_snapshot_withdraws_the_records_that_it_lacks(office):
    for table, text, query, left in (
        ("gifts", "resident_key,festival\nr00,重阳\nr03,春节", "SELECT remark FROM gifts", ["zq'gone", "米"]),
        ("resident", "居民编号,优抚金\nr01,5\nr02,\nr03,6", "SELECT sum(pension_yuan) FROM resident", [11]),
    ):
        before, file = sorted(rows(office, query)), written(office.folder, "all.csv", text)
        office.done("feed", "load", table, file, "--day", "2026-03-01", "--snapshot", login=office.manager.login)
        assert sorted(value for (value,) in rows(office, query)) == left
        office.done("import", "undo", office.api("Imports/List").imports[0].id)
        assert sorted(rows(office, query)) == before


def test_privacy_requests_reach_them(office):
    login = office.api.account("dpo", "privacy_officer").login
    copy = json.loads(office.done("person", "export", "r03", "--format", "json", login=login))["tables"]
    assert all("gone" in str(copy[table]) for table in ("resident_value", "household_value"))
    query = "SELECT remark FROM gifts UNION ALL SELECT stove FROM household"
    assert rows(office, query).count(("zq'gone",)) == 2
    office.done("person", "restrict", "r03", "--yes", login=login)
    assert ("zq'gone",) not in rows(office, query)
    office.done("site", "column", "prices.donor", "--type", "text", "--class", "personal")
    assert "search them yourself: prices" in office.done("person", "erase", "r03", "--yes", login=login)
    assert send(office.manager, "gifts", resident_key="r03", festival="春节", remark="zq'gone").applied == 0
    for table in ("resident_value", "household_value", "register_history", "row_provenance"):
        assert rows(office, f"FROM {table} t WHERE regexp_matches(t::VARCHAR, 'gone|r03')") == [], table


def test_a_rebuilt_warehouse_and_a_restored_node_have_them(tmp_path):
    dev = Dev(tmp_path / "nodes", nodes=1)
    try:
        node = Node(Path(dev.ready().nodes[0]["config"]))
    finally:
        dev.stop()
    cluster = Nodes([node])

    def start_without(pattern, *command):
        cluster.stop()
        for old in set(node.config.parent.glob(pattern)) - {node.config}:
            shutil.rmtree(old) if old.is_dir() else old.unlink()
        if command:
            done(cluster.run(*command))
        cluster.start()
        assert cluster.rows("SELECT sum(pension_yuan) FROM resident") == [(1280.5,)]

    try:
        cluster.start()
        fill(lambda *words: done(cluster.run(*words)), tmp_path, ["resident"])
        start_without("hearth.duckdb*")
        done(cluster.run("cluster", "backup", "--out", tmp_path / "backup"))
        restore = ("cluster", "restore", tmp_path / "backup", "--config", node.config, "--new-cluster-id", "anew")
        start_without("*", *restore)
        assert "resident.veteran" in done(cluster.run("site", "list"))
    finally:
        cluster.stop()

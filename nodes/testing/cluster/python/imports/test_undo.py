"""An undo takes back only what nobody has confirmed, says so first, and leaves nothing behind."""

import json
import random
import re
from datetime import UTC, date, datetime, timedelta

import adbc_driver_flightsql.dbapi as flightsql
import pyarrow
import pytest
from adbc_driver_flightsql import DatabaseOptions
from api_client import EAST, Api
from office_lists import name, number, upload
from paying_office import key
from secure_cluster import TLS_ROOTS, secure_cluster

NOVEMBER, DECEMBER, JANUARY = "2024-11-30", "2024-12-31", "2025-01-31"
MARITAL, EDUCATION = ("married", "widowed", "divorced"), ("primary", "middle", "high")


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("undo"), nodes=1, flags=("--bare",)) as secure:
        api = Api(secure)
        upload(api, "区划.csv", ["code,name", "990201,临江区", f"{EAST[:9]},东湖街道", f"{EAST},银河社区"])
        yield api


def who(at):
    return f"{name(at)},{number(at)}"


def roster(api, day, people, headings="", cells="", **options):
    lines = (f"{who(at)},东湖街道银河社区桂语苑{at + 1}幢101室{cells}" for at in people)
    return upload(api, "花名册.csv", [f"姓名,身份证号,住址{headings}", *lines], day=day, **options)


def identity(api, at):
    person, *contacts = api("People/Reveal", key=key(api, at)).people
    return [person.bank_account, person.bank, *person.phones, *(it.phones[0] for it in contacts)]


def resident(api, at, columns):
    """The values that are not empty."""
    query = f"SELECT {columns} FROM resident LEFT JOIN household USING (household_id)"
    return list(api.secure.sql(f"{query} WHERE resident_key = '{key(api, at)}'")[0].values())


def ingest(api, table, **row):
    options = {TLS_ROOTS: api.secure.authority, DatabaseOptions.AUTHORIZATION_HEADER.value: f"Bearer {api.token}"}
    address = f"grpc+tls://{api.secure.cluster.flight[0]}"
    with flightsql.connect(address, db_kwargs=options, autocommit=True) as sql, sql.cursor() as cursor:
        cursor.adbc_ingest(table, pyarrow.Table.from_pylist([row]), mode="append")


def test_what_a_later_roster_confirms_outlasts_the_undo_and_the_preview_names_the_rest(api):
    headings = ",联系电话,银行账号,开户行,紧急联系人,紧急联系人电话"
    new = ",19911112222,10000000000000001,示例银行,朱英,19700000002"
    roster(api, NOVEMBER, [1, 2], headings, ",19900003078,,,朱英,19700000001")
    december = roster(api, DECEMBER, [1, 2, 3], headings, new)
    january = roster(api, JANUARY, [1], headings, new)
    confirmed = ["10000000000000001", "示例银行", "19911112222", "19700000002"]

    checked = json.loads(api.secure.done("import", "undo", december.id, "--check", "--format", "json"))
    assert {(it["consequence"], it["key"]) for it in checked["consequences"]} == {
        ("account_changes", key(api, 2)), ("phone_changes", key(api, 2)), ("removed", key(api, 3))}
    assert {it["table"]: it["removed"] for it in checked["tables"]}["resident"] == 1
    assert identity(api, 2) == confirmed

    assert "account_changes: 1 person" in api.secure.run("import", "undo", december.id).stderr
    former = ["", "", "19900003078", "19700000001"]
    assert [identity(api, 1), identity(api, 2)] == [confirmed, former]
    api("Imports/Undo", id=january.id)
    assert identity(api, 1) == former


def test_an_unchanged_roster_keeps_a_corrected_account_also_after_an_undo(api):
    first = roster(api, NOVEMBER, [10], ",银行账号", ",10000000000000001")
    api("People/SetIdentity", key=key(api, 10), bank_account="20000000000000009", bank="另一银行")
    roster(api, DECEMBER, [10], ",银行账号", ",10000000000000001")
    assert identity(api, 10) == ["20000000000000009", "另一银行"]
    api("Imports/Undo", id=first.id)
    assert identity(api, 10) == ["20000000000000009", "另一银行"]
    roster(api, JANUARY, [10], ",银行账号", ",30000000000000003")
    assert identity(api, 10) == ["30000000000000003", ""]


def test_an_end_that_two_lists_state_outlasts_the_undo_of_the_first(api):
    def assisted(day, people, **options):
        lines = [f"{who(at)},1,低保" for at in people]
        return upload(api, "低保对象名单.csv", ["户主姓名,身份证号,保障人数,救助类别", *lines], day=day, **options)

    def stop(day):
        lines = ["户主姓名,身份证号,救助类别,停发原因,停发月份", f"{who(20)},低保,收入超标,2024-12"]
        return upload(api, "低保停发名单.csv", lines, day=day)

    roster(api, NOVEMBER, range(20, 24))
    assisted(NOVEMBER, range(20, 24))
    for ends, at, ended in ((stop, 20, ["none"]), (lambda day: assisted(day, [22, 23], snapshot=True), 21, [])):
        december, january = ends(DECEMBER), ends(JANUARY)
        api("Imports/Undo", id=december.id)
        assert resident(api, at, "assist_class") == ended
        api("Imports/Undo", id=january.id)
        assert resident(api, at, "assist_class") == resident(api, 22, "assist_class") != ended


def test_an_undone_import_leaves_no_feed(api):
    roster(api, NOVEMBER, [30])
    before = api.secure.sql("SELECT feed FROM feed_status ORDER BY 1")
    for _ in range(2):
        deaths = upload(api, "火化名单.csv", ["姓名,身份证号,死亡日期", f"{who(30)},2024-12-05"])
        assert api.secure.sql("SELECT feed FROM feed_status ORDER BY 1") != before
        api("Imports/Undo", id=deaths.id)
        assert api.secure.sql("SELECT feed FROM feed_status ORDER BY 1") == before


def test_a_flight_load_keeps_absent_columns_and_corrections(api):
    ingest(api, "resident", resident_key="loaded", status="deceased", marital="married")
    ingest(api, "resident", resident_key="loaded", marital="widowed")
    query = "SELECT status, marital, as_of IS NOT NULL AS dated FROM resident WHERE resident_key = 'loaded'"
    assert api.secure.sql(query) == [{"status": "deceased", "marital": "widowed", "dated": True}]
    api("People/Correct", resident_key="loaded", values={"resident.marital": "divorced"}, reason="上门核实")
    ingest(api, "resident", resident_key="loaded", marital="widowed")
    assert api.secure.sql(query)[0]["marital"] == "divorced"


@pytest.mark.parametrize("seed", [1, 2])
def test_a_random_history_ends_as_the_one_without_its_undone_lists(api, tmp_path, seed):
    """Of two twins, only the first is in the lists that are undone."""
    def send(interface, at, day, values):
        marital, education, account = values
        if interface == "import":
            return roster(api, str(day), [at], ",婚姻状况,文化程度,银行账号", f",{marital},{education},{account}").id
        if interface == "feed load":
            file = tmp_path / "rows.csv"
            file.write_text(f"resident_key,marital,edu\n{key(api, at)},{marital},{education}\n", "utf-8")
            return int(re.search(r"import (\d+)", api.secure.done("feed", "load", "survey", file, "--day", day))[1])
        if interface == "flight":
            as_of = datetime(day.year, day.month, day.day, tzinfo=UTC)
            return ingest(api, "resident", resident_key=key(api, at), edu=education, as_of=as_of)
        change = {"resident.living": "alone" if marital == "widowed" else "couple"}
        return api("People/Correct", resident_key=key(api, at), values=change, reason="上门核实").correction_id

    chance, twins, waiting = random.Random(seed), (40 + 2 * seed, 41 + 2 * seed), []
    api("Feeds/Push", spec='feed = "survey"\nversion = 1\ndepartment = "调查队"\ntable = "resident"')
    roster(api, NOVEMBER, twins, ",文化程度", ",primary")
    interfaces = chance.sample(["import"] * 5 + ["feed load"] * 3 + ["flight"] * 2, 10)
    interfaces.insert(chance.randrange(10), "correction")
    for step, interface in enumerate(interfaces):
        day = date(2025, 1, 1) + timedelta(2 * step)
        values = chance.choice(MARITAL), chance.choice(EDUCATION), f"1000000000000000{chance.randrange(3)}"
        receipt = send(interface, twins[0], day, values)
        if receipt and chance.random() < 0.5:
            waiting.insert(chance.randint(0, len(waiting)), receipt)
        else:
            send(interface, twins[1], day, values)
        if waiting and chance.random() < 0.3:
            api("Imports/Undo", id=waiting.pop())
    for receipt in waiting:
        api("Imports/Undo", id=receipt)
    first, second = (resident(api, at, "marital, edu, living") + identity(api, at) for at in twins)
    assert first == second

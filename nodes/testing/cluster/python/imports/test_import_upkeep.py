"""A bureau keeps its registers current: monthly lists, wrong files, doubtful rows and duplicates."""

import json
import re
from concurrent.futures import ThreadPoolExecutor

import adbc_driver_flightsql.dbapi as flightsql
import grpc
import pytest
from adbc_driver_flightsql import DatabaseOptions
from api_client import EAST, WEST, Api
from office_lists import name, number, upload
from secure_cluster import TLS_ROOTS, secure_cluster

IN_EAST, IN_WEST = list(range(20)), list(range(100, 110))
EVERYBODY = IN_EAST + IN_WEST
MAY, JUNE, JULY = "2025-05-31", "2025-06-30", "2025-07-31"
REGISTERS = ("resident", "household", "dwelling", "building", "address", "relation", "death_case", "health_summary")


def roster(people, phone=1990000):
    def address(at):
        return f"{'东湖街道银河社区' if at < 100 else '西山街道金桂社区'}桂语苑{at // 10 + 1}幢1单元{at % 10 + 101}室"

    return ["姓名,身份证号,住址,联系电话", *(f"{name(at)},{number(at)},{address(at)},{phone}{at:04}" for at in people)]


def disabled(people):
    return ["姓名,残疾证号,残疾类别,残疾等级", *(f"{name(at)},{number(at)}42,肢体,二级" for at in people)]


def column(api, query):
    options = {TLS_ROOTS: api.secure.authority, DatabaseOptions.AUTHORIZATION_HEADER.value: f"Bearer {api.token}",
               f"{DatabaseOptions.RPC_CALL_HEADER_PREFIX.value}hearth-read": "linearizable"}
    address = f"grpc+tls://{api.secure.cluster.flight[0]}"
    with flightsql.connect(address, db_kwargs=options, autocommit=True) as sql, sql.cursor() as cursor:
        cursor.execute(query)
        return [value for (value,) in cursor.fetchall()]


def everything(api):
    each = (f"SELECT t::VARCHAR FROM {table} t" for table in REGISTERS)
    return sorted(column(api, " UNION ALL ".join(each)))


def count(api, rows):
    return column(api, f"SELECT count(*) FROM {rows}")[0]


def found(api, words):
    return [person.resident_key for person in api("People/Find", words=words).people]


@pytest.fixture(scope="module")
def owner(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("upkeep"), nodes=3, flags=("--bare",)) as secure:
        api = Api(secure)
        api.manager = api.account("ma", "feed_manager")
        regions = ["990201,临江区", f"{EAST[:9]},东湖街道", f"{WEST[:9]},西山街道",
                   f"{EAST},银河社区", f"{WEST},金桂社区"]
        upload(api.manager, "区划.csv", ["code,name", *regions])
        yield api


@pytest.fixture
def manager(owner):
    """Each test starts from May's roster. Undoing all that it did must leave nothing."""
    first = upload(owner.manager, "花名册.csv", roster(EVERYBODY), day=MAY).id
    yield owner.manager
    for receipt in owner("Imports/List").imports:
        if receipt.id >= first:
            assert owner.manager("Imports/Undo", id=receipt.id).state == "undone"
    assert not everything(owner) and not owner("Imports/ListMatches").matches
    assert [plan.name for plan in owner("Imports/ListPlans").plans] == ["divisions"]


def test_a_wrong_file_is_checked_imported_and_undone(owner, manager):
    before, wrong = everything(owner), roster([*IN_EAST, 50], phone=1980000)
    checked = upload(manager, "花名册.csv", wrong, day=JULY, check=True)
    assert everything(owner) == before
    receipt = upload(manager, "花名册.csv", wrong, day=JULY)
    assert receipt.tables == checked.tables and found(owner, "19800000003")
    owner.secure.done("import", "undo", receipt.id, login=manager.login)
    assert everything(owner) == before
    assert found(owner, "19900000003") and not found(owner, "19800000003")
    assert not any(table.superseded for table in upload(manager, "花名册.csv", roster(IN_EAST), day=JUNE).tables)


def test_the_later_file_of_a_day_wins_also_with_other_columns(owner, manager):
    for phone in ("19800000001", "19700000001", "19600000001"):
        upload(manager, "花名册.csv", roster([1]), day=MAY)
        assert found(owner, "19900000001")
        headings, line = roster([1], phone=phone[:7])
        receipt = upload(manager, "走访.csv", [f"{headings},民族", f"{line},汉族"], day=MAY)
        assert not any(table.superseded for table in receipt.tables)
        assert found(owner, phone) and not found(owner, "19900000001")
    assert column(owner, "SELECT DISTINCT missing FROM feed_status") == [0]


def test_an_undo_leaves_what_later_files_have(owner, manager):
    wrong = upload(manager, "花名册.csv", roster([50, 60]), day=JUNE)
    upload(manager, "花名册.csv", roster([50]), day=JUNE)
    assert manager("Imports/Undo", id=wrong.id).changed_since
    assert found(owner, number(50)) and not found(owner, number(60))
    assert count(owner, "v_population WHERE community IS NOT NULL") == count(owner, "address") == 31


def test_a_replaced_contact_leaves_the_vault_until_the_undo(owner, manager):
    def contact(day, cells):
        headings, line = roster([1])
        return upload(manager, "花名册.csv", [f"{headings},紧急联系人,紧急联系人电话", f"{line},{cells}"], day=day)

    contact(JUNE, "朱英,19700000001")
    reveal = ("person", "reveal", *column(owner, "SELECT other_key FROM relation"))
    replaced = contact(JULY, "朱强,19700000002")
    assert "朱英" not in owner.secure.run(*reveal).stdout
    manager("Imports/Undo", id=replaced.id)
    assert "朱英" in owner.secure.done(*reveal)
    upload(manager, "摸底.csv", ["姓名,身份证号,家属,家属电话", f"{name(1)},{number(1)},朱明,19700000003"], day=JULY)
    assert column(owner, "SELECT right(phone_mask, 4) FROM relation") == ["0003"], "another plan replaces it too"


def test_a_snapshot_ends_the_absent_of_its_own_street(owner, manager):
    receipt = upload(manager, "花名册.csv", roster(IN_EAST[1:]), day=JUNE, snapshot=True)
    assert [record.key for record in receipt.absent] == found(owner, number(0))
    assert count(owner, "v_population WHERE lives_here") == 29
    (cut,) = upload(manager, "花名册.csv", roster(IN_EAST[:12]), day=JULY).lists
    assert (cut.absent, cut.ended, cut.needs_confirmation) == (8, 0, True)
    assert count(owner, "v_population WHERE lives_here") == 30, "the first is back"
    upload(manager, "花名册.csv", roster(IN_EAST[:12]), day=JULY, confirm=True)
    assert count(owner, "v_population WHERE lives_here") == 22


def test_a_household_leaves_the_assistance_list(owner, manager):
    for day, people in [(MAY, [1, 2, 3]), (JUNE, [1, 2])]:
        lines = ["户主姓名,身份证号,保障人数", *(f"{name(at)},{number(at)},1" for at in people)]
        upload(manager, "低保名单.csv", lines, day=day, snapshot=True)
        assert count(owner, "household WHERE assist_class = 'dibao'") == len(people)
    assert count(owner, "v_population WHERE lives_here AND community IS NOT NULL") == 30


def test_a_department_imports_its_own_list_only(owner, manager):
    federation = owner.account("canlian", "department", program=True)
    with pytest.raises(grpc.RpcError, match="--department canlian"):
        upload(federation, "残联.csv", disabled([1]))
    approval = upload(manager, "残联.csv", disabled([]), department="canlian", snapshot=True)
    upload(federation, "残联.csv", disabled([1, 2, 3]), day=MAY)
    receipt = upload(federation, "残联.csv", disabled([1, 2]), day=JUNE)
    assert [(record.key, record.name_mask) for record in receipt.absent] == [("", "")]
    assert count(owner, "resident WHERE disab_level = 2") == 2
    assert owner("Feeds/List", feed="disability.resident").feeds[0].department == "canlian"
    with pytest.raises(grpc.RpcError, match="not among the feeds"):
        upload(federation, "花名册.csv", roster([1]), department="canlian")
    with pytest.raises(grpc.RpcError, match="does not own phone"):
        upload(federation, "残联.csv", map(",".join, zip(disabled([1]), ["联系电话", "19800000001"], strict=True)),
               answers=["plan=disability"])
    with pytest.raises(grpc.RpcError, match="no import"):
        federation("Imports/Undo", id=approval.id)
    federation("Imports/Undo", id=receipt.id)
    assert count(owner, "resident WHERE disab_level = 2") == 3


def test_a_street_clerk_changes_nobody_elsewhere(owner, manager):
    clerk = owner.account("dong", f"feed_manager@{EAST[:9]}", program=True)
    lines = roster([*IN_EAST, 50, 100, 150, 101], phone=1980000)
    lines[-1] = lines[-1].replace("西山街道金桂社区", "东湖街道银河社区")
    receipt = upload(clerk, "花名册.csv", lines, day=JUNE, snapshot=True, confirm=True)
    assert (receipt.lists[0].rejected, receipt.lists[0].absent) == (3, 0)
    assert count(owner, f"v_population WHERE lives_here AND community = '{WEST}'") == 10
    assert found(owner, "19800000050") and found(owner, "19900000101") and count(owner, "dwelling") == 31
    assert [each.id for each in clerk("Imports/List").imports] == [receipt.id]
    with pytest.raises(grpc.RpcError, match="no import"):
        clerk("Imports/Undo", id=receipt.id - 1)
    with pytest.raises(grpc.RpcError, match="no resident"):
        clerk("Imports/Merge", duplicate=found(owner, number(1))[0], survivor=found(owner, number(100))[0])
    deaths = ["逝者姓名,身份证号,死亡日期", f"{name(100)},{number(100)},2025-06-02"]
    devices = ["IMEI,设备类型,安装地址", "g1,烟感,西山街道金桂社区桂语苑11幢1单元101室"]
    for file, lines in [("火化.csv", deaths), ("残联.csv", disabled([100])), ("设备.csv", devices)]:
        assert upload(clerk, file, lines).lists[0].rejected == 1, file
    assert clerk("Imports/Merge", duplicate=found(owner, number(1))[0], survivor=found(owner, number(2))[0]).tables


def test_a_doubtful_death_waits_for_a_decision(owner, manager):
    deaths = ["逝者姓名,身份证号,死亡日期", f"欧阳春花,{number(4)},2025-06-02"]
    assert upload(manager, "火化名单.csv", deaths).lists[0].held == 1 and not count(owner, "death_case")
    (match,) = manager("Imports/ListMatches").matches
    assert "桂语苑1幢" in match.candidates[0].summary
    assert not re.search(f"春花|{number(4)}", match.summary + match.candidates[0].summary)
    accepted = manager("Imports/DecideMatch", id=match.id, action="accept")
    assert count(owner, "v_population WHERE NOT is_alive") == 1
    assert upload(manager, "火化名单.csv", deaths, check=True).lists[0].held == 0
    manager("Imports/Undo", id=accepted.id)
    assert not count(owner, "v_population WHERE NOT is_alive")
    manager("Imports/DecideMatch", id=match.id, action="drop")
    assert upload(manager, "火化名单.csv", deaths).lists[0].rejected == 1


def test_a_merge_holds_next_month_and_can_be_undone(owner, manager):
    twice = [line.replace(name(60), name(5)) for line in disabled([60])]
    upload(manager, "残联.csv", twice, day=MAY)
    before, (duplicate,), (survivor,) = everything(owner), found(owner, number(60)), found(owner, number(5))
    merge = manager("Imports/Merge", duplicate=duplicate, survivor=survivor)
    assert count(owner, f"resident WHERE resident_key = '{survivor}' AND disab_level = 2") == 1
    assert found(owner, number(60)) == [survivor]
    again = upload(manager, "残联.csv", twice, day=JUNE, check=True)
    assert not again.lists[0].held and not any(table.added for table in again.tables)
    manager("Imports/Undo", id=merge.id)
    assert everything(owner) == before


def test_imports_on_three_nodes_at_once_add_a_person_once(owner, manager, tmp_path):
    def send(node):
        file, (headings, line) = tmp_path / f"花名册{node}.csv", roster([70])
        # Each has another check digit, and so would get a key of its own.
        file.write_text(f"{headings}\n{line.replace(number(70), number(70)[:17] + str(node))}", "utf-8")
        words = ("import", file, "--addr", owner.secure.cluster.grpc[node], "--format", "json")
        return json.loads(owner.secure.done(*words, login=manager.login))["id"]

    with ThreadPoolExecutor() as pool:
        assert len(set(pool.map(send, range(3)))) == 3
    assert count(owner, "resident") == 31


def test_a_feed_load_is_undone_and_can_be_a_snapshot(owner, manager, tmp_path):
    def load(day, people, drugs, *flags):
        file = tmp_path / "health.csv"
        file.write_text("resident_key,drugs_n\n" + "".join(f"r{at},{drugs}\n" for at in range(people)), "utf-8")
        return owner.secure.run("feed", "load", "health", file, "--day", day, *flags, login=manager.login).stdout

    manager("Feeds/Push", spec='feed = "health"\nversion = 1\ndepartment = "卫健局"\ntable = "health_summary"')
    load(MAY, 10, 1)
    manager("Imports/Undo", id=int(re.search(r"import (\d+)", load(JULY, 12, 9))[1]))
    assert "5 absent, 0 withdrawn" in load(JUNE, 5, 2, "--snapshot")
    assert "5 absent, 5 withdrawn" in load(JUNE, 5, 2, "--snapshot", "--yes")
    assert count(owner, "health_summary") == count(owner, "health_summary WHERE drugs_n = 2") == 5


def test_no_undo_brings_back_an_erased_person(owner, manager):
    upload(manager, "花名册.csv", roster([80, 81]), day=JUNE)
    (duplicate,), (survivor,) = found(owner, number(80)), found(owner, number(81))
    merge = manager("Imports/Merge", duplicate=duplicate, survivor=survivor)
    owner("Privacy/Erase", resident_key=survivor, reason="asked for it")
    manager("Imports/Undo", id=merge.id)
    assert count(owner, "resident") == 30 and not count(owner, f"register_history WHERE key = '{duplicate}'")
    assert upload(manager, "花名册.csv", roster([80, 81]), day=JULY).lists[0].rejected == 2

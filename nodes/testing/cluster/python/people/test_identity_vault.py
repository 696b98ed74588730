"""An officer finds and calls the people behind an alarm, and no file holds their names or numbers."""

import json
import shutil

import grpc
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from api_client import EAST, POLICY, WEST, Api, load_district, sos
from command_results import done
from conftest import Dev, hearth
from launcher import until
from node import Node
from personal_traces import reading, tables_with, unpacked
from plain_http import call
from secure_cluster import secure_cluster

NAME, NUMBER, PHONE, CARD = "徐金秀", "11010519491231002X", "19900009028", "6222020200112233445"
SON, SONS_PHONE, ADDRESS = "徐建国", "19900001234", "桂语苑7幢3单元101室"
CLEAR = [NAME, NUMBER, PHONE, CARD, SON, SONS_PHONE]
ENTRY = ("--name", "徐 金秀", "--document", NUMBER.lower(), "--phone", f"+86 {PHONE}", "--bank-account", CARD)


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    """r00 lives with a spouse, and a third member has died. r01 has the same mask, and shares a neighbour."""
    with secure_cluster(tmp_path_factory.mktemp("vault"), flags=("--bare",)) as secure:
        api = Api(secure)
        load_district(api, 3, 1)
        api.load(
            address=[{"dwelling_id": "w00", "text": ADDRESS}, {"dwelling_id": "w01", "text": "桂语苑3幢7单元101室"}],
            resident=[{"resident_key": key, "name_mask": name, "household_id": "h00", "status": status}
                      for key, name, status in (("spouse", "沈水根", "living"), ("widow", "高*", "dead"))],
            relation=[{"resident_key": key, "other_key": "next", "kind": "neighbour"} for key in ("r01", "r02")])
        api.clerk = api.account("clerk", f"feed_manager@{EAST}", program=True)
        api.officer = api.account("officer", f"duty_officer@{EAST}")
        secure.done("person", "set", "r00", *ENTRY, login=api.clerk.login)
        api.clerk("People/SetIdentity", key="son00", name=SON, phones=[SONS_PHONE])
        for key, name in (("r01", "徐金花"), ("r02", "欧阳春兰"), ("son02", "欧阳明"), ("next", "马丽")):
            api.clerk("People/SetIdentity", key=key, name=name)
        for table, key, row in (
            ("resident", "gone", {"resident_key": "gone", "sex": "F"}),
            *(("relation", key, {"resident_key": "r02", "other_key": key, "kind": "child", "consent": True})
              for key in ("former", "former02")),
        ):
            api("Feeds/Push", spec=f'feed = "{key}"\nversion = 1\ndepartment = "civil"\ntable = "{table}"')
            api("People/SetIdentity", key=key, name="来美珍")
            for day in (1, 2):
                line = json.dumps({"time": f"2026-01-0{day}", "row": row, "deleted": day == 2})
                assert api("Feeds/AppendRows", feed=key, lines=[line]).withdrawn == day - 1
        yield api


def found(api, words):
    return [person.resident_key for person in api("People/Find", words=words).people]


def refused(api, rpc, why, **request):
    with pytest.raises(grpc.RpcError, match=why):
        api(f"People/{rpc}", **request)


def test_an_officer_sees_where_to_go_and_whom_to_call(office):
    officer, secure = office.officer, office.secure
    office("Events/Append", events=[sos("d00")])
    (case,) = officer.http("GET /v1/alerts")[0]
    assert (case["address"], [it["name"] for it in case["people"]]) == (ADDRESS, ["徐**", "沈**"])
    digest = office("Subsidies/PushPolicy", text=POLICY).digest
    office.account("head", "policy_officer", program=True)(
        "Subsidies/ChangePolicy", action="approve", policy_id="old_age", digest=digest)
    commands = [("alert", "list"), ("portrait", NAME), ("portrait", PHONE, "--as", "text")]
    texts = [secure.done(*words, login=officer.login) for words in commands]
    for text in [*texts, secure.done("policy", "match", "--policy", "old_age")]:
        assert ADDRESS in text and "沈**" in text and "高*" not in text and NAME not in text

    own, son = officer.http("POST /v1/people/{key}/reveal", key="r00")[0]["people"]
    assert (own["name"], own["phones"], own["document"], own["bank_account"]) == (NAME, [PHONE], "", "")
    assert own["hidden"] == ["bank_account", "birth", "document"]
    assert (son["name"], son["phones"], son["relation"]) == (SON, [SONS_PHONE], "child")
    assert officer("People/GetPortrait", resident_key="r00").contacts[0].telephone == "199****1234"
    logged = secure.sql("SELECT who, people FROM access_log WHERE action = 'reveal'")
    assert logged == [{"who": "officer", "people": ["r00", "son00"]}]

    for words in (NAME, "110105491231002", f"{NUMBER}42", "199-0000-9028", SONS_PHONE, "徐 7幢 101", "桂语苑 徐金秀"):
        assert found(officer, words) == ["r00"], words
    assert found(officer, "徐 桂语苑七幢三单元一零一") == ["r00"]
    assert {"r00", "spouse"} <= {*found(officer, "桂语苑7-3-101")} <= {"r00", "spouse", "widow"}
    assert (found(officer, "徐"), found(officer, "徐金凤")) == (["r00", "r01"], [])
    refused(officer, "Reveal", "sees nobody", key=NUMBER)
    assert not tables_with(secure.sql, "|".join(CLEAR))


def test_the_case_and_the_portrait_reveal_at_a_press(office, browser):
    office("Events/Append", events=[sos("d00")])
    browser.sign_in(office.secure, "officer", at="/desk")
    for open_page in (lambda: browser.click(ADDRESS, within="紧急呼叫"), lambda: browser.go(f"/people?q={NUMBER}")):
        open_page()
        browser.gone(NAME)
        browser.see("沈**", "199****1234")
        browser.click("显示姓名电话")
        browser.one(f'a[href="tel:{SONS_PHONE}"]')
        browser.see(NAME)


def test_each_role_gets_what_its_work_needs(office):
    cashier = office.account("cashier", "cashier", program=True)
    (row,) = json.loads(office.secure.done("person", "reveal", "r00", "--format", "json", login=cashier.login))
    assert (row["name"], row["bank_account"], row["birth"]) == (NAME, CARD, "1949-12-31") and PHONE not in str(row)
    refused(cashier, "SetIdentity", "may not", key="r00", bank_account="6222020200119999999")
    refused(office.clerk, "Reveal", "may not", key="r00")
    refused(office.clerk, "SetIdentity", "not known to lie", key="r03", name="王五")
    refused(office.clerk, "SetIdentity", "check digit", key="r01", document=NUMBER[:-1] + "1")
    refused(office.clerk, "SetIdentity", "somebody else", key="r01", document=NUMBER)

    west = office.account("west", f"duty_manager@{WEST}", program=True)
    shift = '[[shifts]]\nname = "day"\npeople = ["li.wang", "son00", "r03", "former", "gone"]'
    west("Alerts/SetRoster", toml=f'level = 2\nregion = "{WEST}"\nversion = 1\n{shift}')
    assert not west("People/SetIdentity", key="li.wang", phones=["19900005555"]).warnings
    assert west("People/Reveal", key="li.wang").people[0].phones == ["19900005555"]
    refused(west, "SetIdentity", "run_feeds", key="r03", name="王五")
    refused(west, "SetIdentity", "run_feeds", key="li.wang", bank_account=CARD)
    refused(west, "SetIdentity", "run_feeds", key="gone", name="王五")
    for key in ("r00", "son00", "former", "gone"):
        refused(west, "Reveal", "sees nobody", key=key)
    assert found(west, NUMBER) == []


def test_a_persons_rights_reach_the_vault(office):
    assert "欧阳春兰" in office.secure.done("person", "export", "r02")
    office("Privacy/Restrict", resident_key="r02", reason="request")
    assert found(office.officer, "欧阳春兰") == []
    refused(office.officer, "Reveal", "restricted", key="r02")
    office("Events/Append", events=[sos("d02")])
    assert len(office.officer("People/Reveal", key="r02").people) == 3

    assert office("Privacy/Erase", resident_key="r02", reason="request").lines[0].table == "identity_vault"
    for key in ("r02", "son02", "former02"):
        refused(office, "Reveal", "nobody has", key=key)
    refused(office, "SetIdentity", "erased", key="r02", name="欧阳春兰")
    assert office("People/Reveal", key="next").people[0].name == "马丽"
    index = office("People/Forget", keys=["r01"], reason="request").log_index
    assert not office("People/Reveal", key="r01").people
    until(lambda: office("Cluster/Status").snapshot_index >= index, "the snapshot with the keys is replaced", 60)


def test_an_erased_person_without_a_number_does_not_return_at_another_address(office, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)  # The rejected rows are written here.

    def imported(room):
        lines = ["姓名,性别,出生日期,住址", f"俞根法,男,1938-05-06,银河社区湖畔新村2幢{room}室"]
        (tmp_path / "老年人花名册.csv").write_text("\n".join(lines), "utf-8")
        ended = office.secure.run("import", tmp_path / "老年人花名册.csv")
        return found(office, "俞根法"), ended.stdout + ended.stderr

    keys, output = imported(101)
    assert keys, output
    office("Privacy/Erase", resident_key=keys[0], reason="request")
    keys, output = imported(502)
    assert not keys and "erased on request" in output, output


def content(path):
    if path.suffix == ".parquet":
        return str(pq.ParquetFile(path).read().to_pydict()).encode()
    return unpacked(path.read_bytes()) if path.name == "state" else pa.input_stream(path).read()


def test_no_file_of_an_unencrypted_node_has_an_identifier(office, tmp_path):
    """The backup is restored without `cluster.pem`, so that the log and the snapshot can be searched."""
    office("Events/Append", events=[reading("d00", "old", 70)])
    keys, folder = next(office.secure.folder.rglob("cluster.pem")), tmp_path / "plain"
    office.secure.done("cluster", "backup", "--out", tmp_path / "backup", "--keys", keys)
    dev = Dev(folder, "--bare", nodes=1)
    dev.ready()
    dev.stop()
    node = Node(next(folder.rglob("node.toml")))
    for old in set(node.config.parent.iterdir()) - {node.config}:
        shutil.rmtree(old) if old.is_dir() else old.unlink()
    done(hearth("cluster", "restore", tmp_path / "backup", "--config", node.config, "--keys", keys,
                "--new-cluster-id", "plain"))

    def run(*words):
        return hearth(*words, address=node.grpc)

    def load(*rows):
        lines = [json.dumps({"time": "2026-01-05", "row": row}) for row in rows]
        (tmp_path / "rows.ndjson").write_text("\n".join(lines))
        return run("feed", "load", "roster", tmp_path / "rows.ndjson")

    node.start()
    try:
        node.wait_ready()
        assert SONS_PHONE in done(run("person", "reveal", "r00"))
        assert "no cluster.pem" in run("person", "set", "r00", *ENTRY).stderr
        (tmp_path / "feed.toml").write_text('feed = "roster"\nversion = 1\ndepartment = "civil"\ntable = "resident"')
        done(run("feed", "push", tmp_path / "feed.toml"))
        row = {"resident_key": "new", "name_mask": NAME, "id_mask": NUMBER}
        assert "2 rejected" in load(row, row | {"电话": PHONE, "卡": CARD}, row | {"sex": f"问{SON}"}).stdout
        assert "is no key" in load({"resident_key": "330121310414965", "sex": "M"}).stderr
        letters = done(run("events", "dead-letters", "--format", "csv"))
        assert letters.count("roster") == 3 and "330121310414965" not in letters
        done(run("lake", "seal"))
        done(run("cluster", "backup", "--out", folder / "backup"))
        (folder / "metrics").write_bytes(call(node.http, "/metrics")[2])
    finally:
        node.stop()
    assert list(folder.rglob("*.parquet"))
    files = {path: content(path) for path in folder.rglob("*") if path.is_file()}
    assert sum(b"11**************2X" in data for data in files.values()) >= 3
    for text in {*CLEAR, json.dumps(NAME)[1:-1]}:
        assert not [path for path, data in files.items() if text.encode() in data], text

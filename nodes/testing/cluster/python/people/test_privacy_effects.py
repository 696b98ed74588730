"""What a privacy request or a legal hold means for allowances, rosters, evacuations and other people."""

import time

import pytest
from api_client import POLICY, Api
from payout_steps import LAYOUT, NOW, file, refused, step
from secure_cluster import secure_cluster

NUMBERS = {"钱桂香": "990121193003121001", "孙木兰": "990121193103121025", "周秋菊": "990121193203121049",
           "吴春梅": "990121193303121062", "郑冬雪": "990121193403121086"}
ROSTER = "姓名,性别,身份证号,村社,住址,紧急联系人,紧急联系人电话\n" + "".join(
    f"{name},女,{number},东一社区,示例区东街道东一社区柳岸苑1幢1单元{at}01室,{name[0]}小东,1990000200{at}\n"
    for at, (name, number) in enumerate(NUMBERS.items(), 1))


def roster(office, text, *flags):
    (office.folder / "roster.csv").write_text(text, "utf-8")
    ran = office.run("import", office.folder / "roster.csv", *flags)
    return ran.stdout + ran.stderr


def grant(office, key):
    office.api("Subsidies/StepClaim", action="open", claim_id=key, resident=key, policy_id="old_age")
    office.second("Subsidies/StepClaim", action="grant", claim_id=key, reason="checked")


@pytest.fixture
def office(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)  # Rejected rows are written here.
    with secure_cluster(tmp_path, flags=("--bare",)) as secure:
        api = secure.api = Api(secure)
        (tmp_path / "regions.csv").write_text(
            "行政区划代码,名称\n990201,示例区\n990201001,东街道\n990201001001,东一社区", "utf-8")
        secure.done("import", tmp_path / "regions.csv")
        roster(secure, ROSTER)
        secure.keys = [api("People/Find", words=it).people[0].resident_key for it in NUMBERS.values()]
        secure.second = api.account("second", "owner")
        digest = api("Subsidies/PushPolicy", text=POLICY).digest
        secure.second("Subsidies/ChangePolicy", action="approve", policy_id="old_age", digest=digest)
        yield secure


def test_the_forgotten_the_rejected_and_the_restricted_stay_and_the_erased_stay_away(office):
    api, (forgotten, rejected, restricted, erased, _) = office.api, office.keys
    grant(office, forgotten)
    grant(office, rejected)
    contact = office.sql(f"SELECT other_key FROM relation WHERE resident_key = '{restricted}'")[0]["other_key"]
    api("People/Forget", keys=[forgotten], reason="request")
    for key in (erased, contact):
        api("Privacy/Erase", resident_key=key, reason="request")
    later = (ROSTER.replace("孙小东,", "孙小东,one,cell,too many,").replace(NUMBERS["吴春梅"], "")
             .replace("19900002003", "19900007777").replace("101室", "102室").rpartition("郑冬雪")[0])
    output = roster(office, later, "--snapshot", "--yes")
    assert output.count("rejected:") == 2 and "left out contact" in output, output
    assert not any(api("People/Find", words=it).people for it in ("钱桂香", "吴春梅", "周小东"))
    assert [it.state for it in api("Subsidies/ListClaims").claims] == ["granted"] * 2

    query = "FROM planning.evacuation ORDER BY room_no"
    before = office.sql(query)
    assert [(it["resident_key"], it["room_no"]) for it in before] == [
        (forgotten, "102"), (rejected, "201"), (restricted, "301")]
    api("Privacy/Restrict", resident_key=restricted, reason="request")
    assert office.sql(query) == before and restricted not in str(office.sql("FROM resident"))
    assert restricted in api.account("night", "duty_officer").http("GET /v1/reports/evacuation")[0]


def test_an_erased_recipient_blocks_nobody_and_stays_owed(office):
    api, (erased, other, *_) = office.api, office.keys
    for at, key in enumerate((erased, other)):
        api("People/SetIdentity", key=key, bank_account=f"622202020011000000{at}", bank="工商银行")
        grant(office, key)
    step(api, "draft", "b1", month=NOW)
    step(office.second, "approve", "b1", over_budget="no budget yet")
    assert "cannot be paid" in office.done("person", "erase", erased, "--dry-run")
    api("Privacy/Erase", resident_key=erased, reason="request")
    sealed = step(api, "seal", "b1", form=LAYOUT)
    assert sealed.batch.lines == 1 and f"{erased} is left out" in sealed.warnings[0]
    assert b"6222020200110000001" in file(api, "b1")
    for who in (api, office.second):
        step(who, "payee", resident=erased, payee=other)
    step(api, "draft", "b2", month=NOW)
    step(office.second, "approve", "b2", over_budget="no budget yet")
    assert step(api, "seal", "b2", form=LAYOUT).batch.fen == 10_000


def test_a_name_in_a_file_name_is_masked_in_the_plan(office, tmp_path):
    file = tmp_path / "花名册徐金秀.csv"
    file.write_text("姓名,身份证号\n徐金秀,99010119300101002X", "utf-8")
    for _ in range(2):
        office.done("import", file)
        assert office.done("import", "plans").count("花名册徐**") == 1


def test_a_legal_hold_stops_every_way_of_destroying(office):
    api, (held, free, *_) = office.api, office.keys
    paper = {"document_name": "钱桂香收入.txt", "reason": "tidying"}
    for key in (held, free):
        grant(office, key)
        api("Subsidies/StepClaim", action="attach", claim_id=key, document=b"disputed", **paper)
    contact = office.sql(f"SELECT other_key FROM relation WHERE resident_key = '{held}'")[0]["other_key"]
    [hold] = api("Privacy/PlaceHold", resident_key=held, reason="order 7").holds
    refused("legal hold", api, "Subsidies/StepClaim", action="detach", claim_id=held, **paper)
    refused("legal hold", api, "Imports/Undo", id=api("Imports/List").imports[0].id, accept_uncovered=True)
    refused("legal hold", api, "People/Forget", keys=[held], reason="request")
    refused("legal hold", api, "People/SetIdentity", key=held, name="", document="")
    refused("legal hold", api, "Privacy/Erase", resident_key=contact, reason="request")
    refused("legal hold", api, "Kinds/SetSampleRetention", seconds=600)
    api("Subsidies/StepClaim", action="detach", claim_id=free, **paper)
    roster(office, ROSTER.replace("钱小东,19900002001", "钱小西,19900008888"))
    assert "钱小东" in office.done("person", "export", contact)

    api("Privacy/ReleaseHold", id=hold.id, reason="over")
    api("Privacy/PlaceHold", kind="payments", reason="inspection")
    refused("legal hold", api, "Privacy/Erase", resident_key=held, reason="request")
    api("Privacy/Erase", resident_key=office.keys[2], reason="request")
    assert api("Subsidies/ReadDocument", claim_id=held, name=paper["document_name"])[0].data == b"disputed"


def test_an_erasure_blanks_what_other_peoples_tasks_and_visits_say_of_the_person(office):
    wife, husband = office.keys[:2]
    office.api("FieldWork/RecordVisit", visit_id="v1", resident_key=husband, happened_us=time.time_ns() // 1000,
               finding="needs_help", note=f"老伴 {wife} 失智")
    office.api.load(tag=[{"resident_key": husband, "tag_code": "carer", "ver": 1, "reason": f"照顾 {wife}"}])
    (task,) = office.api("Tasks/List", list="open", role="all", about=husband).tasks
    assert wife in task.note
    office.done("person", "erase", wife, "--reason", "request", "--yes")
    assert office.api("Tasks/Get", task_id=task.task_id).note == "[erased]"
    for table in ("task", "visit", "tag", "register_history"):
        rows = office.sql(f"FROM {table}")
        assert husband in str(rows) and wife not in str(rows), table

"""Two cashiers pay two months with files that a bank can pay, and an auditor checks them."""

import csv
import hashlib
import io

import openpyxl
import pytest
from api_client import POLICY, Api, load_district
from payout_steps import LAYOUT, NEXT, NOW, file, refused, step
from secure_cluster import secure_cluster

PEOPLE = {
    "r00": ["刘𬎆", "11010519491231002X", "6222020200110000001", "工商银行,城东支行"],
    "r01": ["阿依古丽·买买提", "440524188001010014", "0012345678901234567", "农商银行"],
    "home": ["夕阳红养老院", "91350100M000100Y43", "1202020200110000003", "建设银行"],
}


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("bank"), flags=("--bare",)) as secure:
        api = secure.api = Api(secure)
        load_district(api, 5, 1)
        secure.login = secure.person("wang", "cashier")
        secure.li, secure.wang = api.account("li", "cashier"), Api(secure, secure.login)
        secure.officer, secure.auditor = api.account("zhao", "subsidy_officer"), api.account("sun", "auditor")
        pushed = api("Subsidies/PushPolicy", text=POLICY)
        author = api.account("qian", "policy_officer")
        author("Subsidies/ChangePolicy", action="approve", policy_id="old_age", digest=pushed.digest)
        for key, (name, document, account, bank) in PEOPLE.items():
            api("People/SetIdentity", key=key, name=name, document=document, bank_account=account, bank=bank)
        for key in ("r00", "r01", "r02", "r03"):
            grant(secure, key)
        for year in {NOW[:4], NEXT[:4]}:
            step(secure.li, "fund", policy_id="old_age", year=int(year), to_fen=500_000)
        yield secure


def decide(office, action, key, **more):
    return office.officer("Subsidies/StepClaim", action=action, claim_id=f"c-{key}", reason="已核对", **more)


def grant(office, key):
    office.officer("Subsidies/StepClaim", action="open", claim_id=f"c-{key}", resident=key, policy_id="old_age")
    decide(office, "grant", key)


def review(who, batch):
    first, *rest = who("Subsidies/ReviewBatch", batch_id=batch)
    return first, {it.resident: (it.fen, *it.exceptions, *it.changes) for part in rest for it in part.lines}


def first_month(office):
    li, wang = office.li, office.wang
    assert "also set the budget" in str(step(li, "draft", "b1", month=NOW).warnings)
    seen, lines = review(wang, "b1")
    assert lines["r00"] == (10_000, "new") and lines["r02"] == (10_000, "no_account", "new")
    step(li, "hold", resident="r03", policy_id="old_age", month=NEXT)
    refused("changed since that review", step, wang, "approve", "b1", seen=seen.digest)
    refused("another person", step, li, "approve", "b1")
    assert step(wang, "approve", "b1", seen=review(wang, "b1")[0].digest).batch.lines == 3

    refused("nobody has", step, li, "payee", resident="r02", payee="hone")
    for _ in range(2):
        assert step(li, "payee", resident="r02", payee="home").warnings
    refused("lacks a payee's 户名", step, li, "seal", "b1", form=LAYOUT)
    assert "proposed" in office.done("payout", "list", "--payees", login=office.login)
    office.done("payout", "payee", "r02", "--to", "home", "--reason", "集中供养", login=office.login)
    refused("approve again", step, li, "seal", "b1", form=LAYOUT)
    refused("changed after your review", step, wang, "approve", "b1")
    assert "account_changed" in review(wang, "b1")[1]["r02"]
    approved = step(wang, "approve", "b1")
    assert "other_payee" in str(approved.warnings) and "other_payee" not in str(approved.notes)
    refused("no column for another payee", step, li, "seal", "b1",
            form='columns = [{ title = "a", holds = "reference" }, { title = "b", holds = "fen" }]')
    (sha256,) = {step(li, "seal", "b1", form=LAYOUT).batch.sha256 for _ in range(2)}
    refused("cannot be sealed in this form", step, li, "seal", "b1")
    sent = file(li, "b1")
    _, *rows, total = csv.reader(io.StringIO(sent.decode("gb18030")))
    assert [row[1:5] for row in rows] == list(PEOPLE.values()) and hashlib.sha256(sent).hexdigest() == sha256
    assert total == ["合计", "3", "", "", "", "300.00", ""]
    assert not step(li, "send", "b1").warnings
    return sent


def answer_and_close(office, path):
    rows = [["代发结果"], ["流水号", "金额", "状态", "原因"], *([f"b1-00000{n}", 100.0, "成功", ""] for n in (1, 2, 3))]
    for total in (400, 300):
        book = openpyxl.Workbook()
        for row in [*rows, ["合计", total]]:
            book.active.append(row)
        book.save(path)
        said = office.run("payout", "answer", "b1", path, login=office.login).stderr
        assert ("3 lines taken" if total == 300 else "not the sum") in said
    text = "\n".join(",".join(map(str, row)) for row in rows).encode("gb18030")
    refused("the bank's statement: the first line has no column", step, office.li, "reconcile", "b1",
            release_file=path.read_bytes(), statement="流水号,金额\nb1-000001,100")
    step(office.li, "reconcile", "b1", release_file=path.read_bytes(), statement_file=text)
    assert step(office.li, "close", "b1").batch.state == "closed"


def recover(office):
    li, wang = office.li, office.wang
    decide(office, "stop", "r02", month=NOW)
    decision = decide(office, "recover", "r02", amount_fen=10_000).decision_id
    months = {"policy_id": "old_age", "month": NOW, "to_month": NOW}
    step(li, "propose", recovery_id="typed-again", resident="r02", **months)
    step(li, "take_up", recovery_id="typed-again", fen=4_000)
    offset = {"word": "offset", "turn": 1, "month": NEXT, "fen": 3_050}
    refused("cannot be offset", step, li, "collect", recovery_id=decision, **offset)
    step(li, "propose", recovery_id="own", resident="r00", **months)
    step(li, "take_up", recovery_id="own", fen=5_000)
    refused("another resident", step, li, "collect", recovery_id="own", resident="r02", **offset)
    refused("another policy", step, wang, "write_off", recovery_id="own", policy_id="heating")
    for same in ({}, {}, {"resident": "r00", "policy_id": "old_age"}):
        step(li, "collect", recovery_id="own", **offset, **same)
    debts = li("Subsidies/ListBatches", recoveries=True).recoveries
    assert {it.recovery_id: it.left_fen for it in debts} == {decision: 10_000, "own": 6_950}
    refused("another person", step, li, "write_off", recovery_id="own")
    step(wang, "write_off", recovery_id="own")


def test_two_months_from_the_draft_to_the_audit(office, tmp_path):
    li, wang, auditor = office.li, office.wang, office.auditor
    sent = first_month(office)
    answer_and_close(office, tmp_path / "answer.xlsx")

    step(li, "draft", "b2", month=NEXT)
    step(wang, "approve", "b2")
    recover(office)
    office.api("People/SetIdentity", key="r01", bank_account="6222020200119999999", bank="中国银行")
    xlsx = LAYOUT.replace('"gb18030"', '"xlsx"').replace("totals_first = false", "totals_first = true")
    refused("approve again", step, li, "seal", "b2", form=xlsx)
    changes = {"r00": (6_950, "offset"), "r01": (10_000, "account_changed"), "r02": (0, "absent")}
    assert review(wang, "b2")[1] == changes
    step(wang, "approve", "b2")
    assert step(li, "seal", "b2", form=xlsx).batch.sha256 == hashlib.sha256(file(wang, "b2")).hexdigest()
    total, _, first, second = openpyxl.load_workbook(io.BytesIO(file(li, "b2"))).active.values
    assert (total[5], first[1:6], second[3]) == (169.5, (*PEOPLE["r00"], 69.5), "6222020200119999999")

    grant(office, "r04")
    step(li, "release", resident="r03", policy_id="old_age")
    step(li, "draft", "urgent", month=NOW)
    step(wang, "approve", "urgent")
    step(li, "seal", "urgent")
    assert file(auditor, "urgent").decode().split() == [
        "流水号,人员编号,政策,月份,金额", *(f"urgent-00000{n},r0{n + 2},old_age,{NOW},100.00" for n in (1, 2))]
    decide(office, "hold", "r04", month=NEXT)
    assert "lines [2]" in step(li, "send", "urgent").warnings[0]

    assert file(li, "b1") == sent and review(auditor, "b2")[1] == changes
    shown = office.done("payout", "review", "b1", login=office.login)
    assert "****4567" in shown and PEOPLE["r01"][0] not in shown
    refused("the right pay", file, auditor, "b1")
    assert len(auditor("Subsidies/ListBatches").batches) == 3
    assert auditor("Subsidies/ListClaims", resident="r00").claims
    assert auditor("Subsidies/CheckDecision", decision_id="c-r00/1").same
    assert "100元" in auditor("Subsidies/GetPaper", decision_id="c-r00/1").text
    refused("may not", review, office.officer, "b1")
    refused("may not", step, auditor, "send", "b2")
    office.wait_recorded()
    assert ("li", "export", "b1") in {
        (it.name, it.action, it.object) for it in auditor("Access/ReadAccessLog", resident_key="r01").entries}
    assert [it["state"] for it in office.sql("FROM payout_payee ORDER BY log_index")] == ["proposed", "confirmed"]
    stored = [it for folder in tmp_path.parent.glob("bank[0-9]") for it in folder.rglob("blobs/*") if it.is_file()]
    assert stored and not any(PEOPLE["r00"][2].encode() in it.read_bytes() for it in stored)


def test_a_dead_guardian_is_not_paid_and_a_file_that_never_left_is_drafted_anew(office):
    li, wang = office.li, office.wang
    refused("no valid document", office.api, "People/SetIdentity", key="home", document="91350100M000100Y44")
    office.api.load(resident=[{"resident_key": "late", "birth_ym": "1935-03", "status": "deceased"}])
    for who in (li, wang):
        step(who, "vouch", "urgent", word="returned")
        step(who, "payee", resident="r03", payee="late")
    step(li, "draft", "anew", month=NOW)
    (line,) = review(wang, "anew")[1].values()
    assert {10_000, "payee_dead", "retry", "payee_changed"} <= set(line)
    step(wang, "approve", "anew")
    refused("a payee has died", step, li, "seal", "anew")
    for who in (li, wang):
        step(who, "payee", resident="r03", payee="r03")
    review(wang, "anew")
    step(wang, "approve", "anew")
    assert step(li, "seal", "anew").batch.fen == 10_000


def test_an_imported_list_brings_the_bank_and_a_new_account_does_not_inherit_it(office, tmp_path):
    name, number = PEOPLE["r00"][:2]
    path = tmp_path / "居民花名册.csv"
    path.write_text(f"姓名,身份证号,性别,银行账号,开户行\n{name},{number},女,6222020200110000009,邮储银行\n", "utf-8")
    office.done("import", path)
    assert office.li("People/Reveal", key="r00").people[0].bank == "邮储银行"
    assert office.officer("People/Reveal", key="r00").people[0].bank == ""
    office.done("person", "set", "r00", "--bank-account", "6222020200110000010")
    assert office.li("People/Reveal", key="r00").people[0].bank == ""

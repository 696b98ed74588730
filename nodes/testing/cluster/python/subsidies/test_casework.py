"""A caseworker and two officers take applications from the counter to the grant, singly and in bulk."""

import base64
import json
import os
from datetime import datetime, timedelta, timezone
from types import SimpleNamespace

import grpc
import pytest
from api_client import EAST, POLICY, WEST, Api, load_district
from launcher import until
from secure_cluster import secure_cluster

TODAY = datetime.now(timezone(timedelta(hours=8))).date()
NOW = f"{TODAY:%Y-%m}"
NEXT = f"{TODAY.replace(day=28) + timedelta(days=4):%Y-%m}"
CARE = """
id = "care"
name = { zh = "护理补贴", en = "Care allowance" }
for = "person"
engine = 1
life = { starts = "month_applied", ends = "month_after_event", pays = "month" }
procedure.ceiling = "1000元"
facts."护理费" = { type = "元", each_month = true }
case = [{ on = "2026-06", given = { "护理费" = "300元" }, gives = "300元" }]
[[version]]
from = 2020-01-01
known_from = 2020-01-01
basis = { document = "区民〔2019〕32号" }
amount = { give = "护理费", clause = "1" }
"""


def ago(days):
    return str(TODAY - timedelta(days=days))


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    """r00 to r04 live in EAST and r05 in WEST. `young` lives with r00, and `wife` with r01."""
    with secure_cluster(tmp_path_factory.mktemp("casework"), flags=("--bare",)) as secure:
        api = Api(secure)
        load_district(api, 5, 1)
        api.load(resident=[{"resident_key": key, "name_mask": "李*", "birth_ym": born, "household_id": home,
                            "hukou_code12": EAST, "status": "living"}
                           for key, born, home in (("young", "1996-01", "h00"), ("wife", "1938-01", "h01"))])
        yield SimpleNamespace(api=api, clerk=api.account("clerk", f"caseworker@{EAST}"),
                              li=api.account("li", "subsidy_officer"), wang=api.account("wang", "subsidy_officer"),
                              author=api.account("author", "policy_officer", program=True))


def enact(office, name, keys="", text=POLICY):
    digest = office.author("Subsidies/PushPolicy", text=keys + text.replace("old_age", name)).digest
    office.api("Subsidies/ChangePolicy", policy_id=name, digest=digest, action="approve")


def step(who, action, claim, **request):
    return who("Subsidies/StepClaim", action=action, claim_id=claim, **{"reason": "已核对", **request})


def refused(words):
    return pytest.raises(grpc.RpcError, match=words)


def cli(who, *words):
    return json.loads(who.secure.done("claim", *words, "--format", "json", login=who.login))


def listed(who, state, policy):
    return [claim.claim_id for claim in who("Subsidies/ListClaims", state=state, policy_id=policy).claims]


def web(who, call, status=200, **request):
    return who.http("POST /v1/subsidies/{call}", json.dumps(request), status=status, call=call)[0]


def test_a_paper_form_goes_through_every_step_and_is_paid_from_its_own_day(office):
    clerk, li, wang = office.clerk, office.li, office.wang
    enact(office, "steps", """procedure.steps = ["受理", "初审", "入户调查", "公示", "审批"]
          procedure.review_months = 12\nprocedure.proof_of_life_months = 1""")
    for day in (ago(-2), ago(400)):
        with refused("the day of an application"):
            step(clerk, "open", "s1", resident="r00", policy_id="steps", day=day)
    assert cli(clerk, "open", "s1", "--resident", "r00", "--policy", "steps", "--day", ago(40))[0]["applied"] == ago(40)
    with refused("waits for the step accept"):
        step(li, "grant", "s1")
    with refused("asks for 受理 next"):
        step(clerk, "post", "s1")
    for action in ("accept", "check", "visit", "post"):
        step(clerk, action, "s1", day=ago(30))
    step(clerk, "challenge", "s1", reason="已在外地领取", day=ago(25))
    assert listed(li, "challenged", "steps") == ["s1"]
    with refused("third party"):
        step(li, "grant", "s1")
    with refused("PERMISSION_DENIED"):
        step(clerk, "dismiss", "s1")
    assert li("Subsidies/GetClaim", claim_id="s1").has_open_challenge
    claim = step(li, "sustain", "s1")
    assert (claim.waits_for, claim.next_step) == ("the step check (初审)", "check")
    assert (claim.due_kind, claim.due.removesuffix(", provisionally")) == ("decision", f"decide by {claim.due_day}")
    cli(clerk, "do", "初审", "s1", "--day", ago(8), "--reason", "已核对")
    for action in ("visit", "post"):
        step(clerk, action, "s1", day=ago(8))
    assert step(li, "grant", "s1").state == "waiting"
    assert step(wang, "confirm", "s1").from_month == ago(40)[:7]
    months = cli(li, "months", "s1")
    assert len(months) > 1 and {month["owed"] for month in months} == {"100.00"}
    assert "months" in clerk("Subsidies/GetClaim", claim_id="s1").hidden

    assert (listed(clerk, "proof_of_life", "steps"), listed(li, "review", "steps")) == (["s1"], [])
    assert step(clerk, "proof_of_life", "s1").proof_of_life_due == NEXT
    step(clerk, "challenge", "s1")
    step(li, "sustain", "s1")
    assert (listed(clerk, "proof_of_life", "steps"), listed(li, "review", "steps")) == ([], ["s1"])
    assert step(li, "review", "s1").review_due == f"{TODAY.year + 1}-{TODAY:%m}"


def test_a_posting_is_masked_and_lasts_through_its_last_day(office):
    enact(office, "posted", 'procedure.steps = ["公示"]')
    office.api("People/SetIdentity", key="r02", name="欧阳桂兰")
    for resident in ("r02", "r05"):
        for action in ("open", "post"):
            step(office.li, action, f"p{resident}", resident=resident, policy_id="posted", day=ago(7))
    text = office.api.secure.done("claim", "posting", login=office.clerk.login)
    assert text.count("每月100元") == 1 and "欧*" in text and "桂" not in text and "r02" not in text
    with refused("the end of its posting"):
        step(office.wang, "grant", "pr02")


def test_no_command_lets_one_officer_overrule_the_policy(office):
    li, wang = office.li, office.wang
    enact(office, "eyes")
    step(office.clerk, "open", "e1", resident="young", policy_id="eyes")
    seen = step(li, "grant", "e1", amount_fen=5_000).proposal_number
    claim = step(li, "grant", "e1", amount_fen=9_999_900, actor="wang")
    assert (claim.state, claim.amount_fen) == ("waiting", 0) and "99999元" in claim.proposal
    assert listed(wang, "proposed", "eyes") == ["e1"]
    with refused("another person"):
        step(li, "confirm", "e1", actor="wang")
    with refused("was replaced"):
        step(wang, "confirm", "e1", proposal_number=seen)
    assert not step(wang, "reject", "e1").proposal
    step(li, "grant", "e1", amount_fen=5_000)
    assert cli(wang, "do", "confirm", "e1")[0]["ground"] == "manual"
    assert step(li, "stop", "e1", month=NOW).state == "stopped"
    assert step(li, "annul", "e1").state == "stopped"
    step(wang, "reject", "e1")
    step(li, "object", "e1")
    assert step(li, "answer", "e1", right=True).state == "stopped"
    assert step(wang, "answer", "e1", right=True).amount_fen == 5_000

    step(li, "open", "e2", resident="r00", policy_id="eyes")
    assert step(li, "refuse", "e2").state == "waiting"
    claim = step(li, "grant", "e2", amount_fen=10_000)
    assert (claim.state, claim.proposal) == ("granted", "")
    for month, fen in ((NOW, 10_001), (NOW, 1), (NEXT, 20_000), ("2090-01", 20_000)):
        changed = step(li, "change", "e2", month=month, amount_fen=fen)
        assert month in changed.proposal and changed.decision_id == claim.decision_id


def test_a_declared_fact_does_not_lift_a_grant_over_the_ceiling(office):
    enact(office, "care", text=CARE)
    step(office.clerk, "open", "c1", resident="r00", policy_id="care", facts=["护理费=1000元"])
    assert NEXT in step(office.li, "grant", "c1", amount_fen=100_000).proposal
    assert step(office.li, "grant", "c1").amount_fen == 100_000
    assert step(office.li, "add", "c1", facts=["护理费=1000.01元"]).ground == "raise_waits"
    assert step(office.li, "recalculate", "c1").proposal_number
    assert office.li("Subsidies/GetClaim", claim_id="c1").claim.amount_fen == 100_000
    assert step(office.wang, "confirm", "c1").amount_fen == 100_001


def test_everybody_entitled_is_granted_once_and_a_household_as_one(office):
    li = office.li
    enact(office, "homes", text=POLICY.replace('"person"', '"household"'))
    office.api.load(subsidy=[{"grant_id": "g", "resident_key": "r03", "policy_id": "homes", "state": "paid"}])
    for action in ("open", "grant", "stop"):
        step(li, action, "fraud", resident="r02", policy_id="homes", month=NOW)
    words = ("grant-all", "--policy", "homes", "--reason", "免申即享")
    planned = cli(li, *words, "--dry-run")
    assert not listed(li, "granted", "homes")
    assert cli(li, *words) == planned
    assert listed(li, "granted", "homes") == [f"homes.r0{at}" for at in (0, 1, 4, 5)]
    assert {row["outcome"] for row in cli(li, *words)} == {"skipped"}


def test_a_street_grants_in_bulk_only_to_its_own_people(office):
    enact(office, "street")
    west = office.api.account("west", f"subsidy_officer@{WEST}", program=True)
    for table in ({}, {"table": "人员编号,金额\nr00,100\n".encode(), "month": NEXT}):
        west("Subsidies/GrantMany", policy_id="street", reason="免申即享", **table)
    assert listed(office.li, "", "street") == ["street.r05"]


def test_recipients_are_taken_over_without_paying_a_month_twice(office, tmp_path):
    enact(office, "former", text=POLICY.replace("arrears_months = 0", "arrears_months = 6"))
    office.api("People/SetIdentity", key="r00", name="王秀英", document="11010519491231002X")
    office.api("People/SetIdentity", key="r03", name="王建国", document="440524188001010014")
    table = tmp_path / "名册.csv"
    table.write_text("""高龄津贴发放名册
姓名,身份证号,人员编号,金额（元）,起始月份,状态
王 秀英,11010519491231002x,,100.00,2019-01,正常
,,r01,150,2019-01,正常
,,r02,100,2019-01,停发
赵建国,440524188001010014,,100,2019-01,正常
,,nobody,100,2019-01,正常
合计,,,550,,
""", "gb18030")

    def take_over(who):
        rows = cli(who, "take-over", table, "--policy", "former", "--month", NEXT, "--reason", "系统切换")
        return [row["outcome"] for row in rows]

    assert take_over(office.li) == ["granted", "proposed", "skipped", "skipped", "skipped"]
    assert take_over(office.li)[:2] == ["skipped", "proposed"]
    with refused("another system has paid"):
        step(office.li, "grant", "former.r01")
    assert take_over(office.wang)[:2] == ["skipped", "granted"]
    claims = web(office.li, "ListClaims", policy_id="former")["claims"]
    assert [(claim["from_month"], claim["confirmed_by"]) for claim in claims] == [(NEXT, ""), (NEXT, "wang")]


def test_a_document_is_encrypted_backed_up_and_erased_with_its_person(office, tmp_path):
    api, clerk, li = office.api, office.clerk, office.li
    enact(office, "papers")
    scan = tmp_path / "身份证.jpg"
    scan.write_bytes(os.urandom(1_200_000))

    def blobs():
        return set(api.secure.folder.rglob("blobs/*"))

    before, words = blobs(), ("open", "d1", "--resident", "r04", "--policy", "papers", "--paper")
    assert api.secure.run("claim", *words, "/no/such/身份证.jpg", login=clerk.login).returncode == 2
    for _ in range(2):
        cli(clerk, *words, scan, "--paper", "户口簿")
    (blob,) = blobs() - before
    assert scan.read_bytes()[:32] not in blob.read_bytes()
    api.secure.done("claim", "document", "d1", scan.name, "--out", tmp_path / "copy", login=li.login)
    assert (tmp_path / "copy").read_bytes() == scan.read_bytes()
    with refused("5 MiB"):
        step(clerk, "attach", "d1", document_name="large", document=bytes((5 << 20) + 1))

    upload = {"action": "attach", "document_name": "证明", "document": base64.b64encode(b"<p>").decode()}
    web(clerk, "StepClaim", claim_id="d1", **upload)
    assert web(li, "ReadDocument", claim_id="d1", name="证明") == "<p>"
    web(clerk, "ReadDocument", 403, claim_id="d1", name="证明")
    web(clerk, "StepClaim", 403, action="open", claim_id="d2", resident="r05", policy_id="papers")
    web(clerk, "StepClaim", 400, claim="d1")
    web(li, "Nothing", 404)
    step(li, "detach", "d1", document_name="证明")
    api.secure.done("cluster", "backup", "--open", "--out", tmp_path / "backup")
    assert list((tmp_path / "backup").rglob(f"{blob.name}*"))

    receipt = api("Privacy/Erase", resident_key="r04", reason="本人申请")
    assert [line.rows for line in receipt.lines if line.table == "claim_document"] == [1]
    assert not li("Subsidies/GetClaim", claim_id="d1").documents
    until(lambda: blobs() == before, "the files are deleted", 30)

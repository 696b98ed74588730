"""A subsidy officer declares facts, works off the queue, and prints letters that are true."""

import json
import re
from datetime import datetime, timedelta, timezone

import grpc
import pytest
from api_client import EAST, POLICY, WEST, Api, load_district
from launcher import until
from secure_cluster import secure_cluster

NOW = datetime.now(timezone(timedelta(hours=8)))
LONG_AGO = NOW.replace(year=2020, day=1)
TIERS = POLICY.replace("arrears_months = 0", "arrears_months = 4").replace(
    'give = "100元"', 'by = "年龄", rows = [[80, 89, "100元"], [90, "500元"]]')
DIBAO = """
id = "dibao"
name = { zh = "最低生活保障金" }
for = "household"
engine = 1
life = { arrears_months = 5 }
facts = { "工资" = { type = "元/月", each_member = true }, "有车" = { type = "yes_no" } }
case = [
  { on = "2026-06", members = [{ "工资" = "700元" }], given = { "有车" = false }, gives = "400元" },
  { on = "2026-06", members = [{ "工资" = "1100元" }], given = { "有车" = true }, gives = "0元" },
]
[[version]]
from = 2020-01-01
known_from = 2020-01-01
basis = { document = "区民〔2019〕31号" }
let = { "差额" = "1100元/月 * count() - sum(工资) / 7 * 7" }
need = [
  { if = "差额 > 0元/月", unless = "上月金额 > 0元/月 and 已渐退月数 < 2", clause = "1", say = "收入低于标准" },
  { if = "not 有车", clause = "1", say = "没有汽车" },
]
amount = { give = "if(差额 > 0元/月, 差额, 上月金额)", clause = "2" }
"""
HEATING = POLICY.replace("old_age", "heating").replace("高龄津贴", "采暖补贴").replace('"person"', '"household"')
RHYTHMS = {"year": "每年可以领100元", "once": "一次性领100元", "quarter_in_advance": "每季度第一个月"}


def month(offset, form="{}-{:02}"):
    year, number = divmod(NOW.year * 12 + NOW.month - 1 + offset, 12)
    return form.format(year, number + 1)


def zh(offset):
    return month(offset, "{}年{}月")


def person(key, household, born="1935-03", **more):
    return {"resident_key": key, "name_mask": "李*兰", "household_id": household, "birth_ym": born,
            "hukou_code12": EAST, "status": "living", "src_dept": "police", "as_of": LONG_AGO, **more}


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("letters")) as secure:
        api = secure.api = Api(secure)
        load_district(api, 3, 1)
        api.load(household=[{"household_id": key, "dwelling_id": "w00", "income_pc": 3000.0, "as_of": LONG_AGO}
                            for key in ("old", "poor")],
                 resident=[person("ninety", "old", month(-90 * 12 - 1)), person("late", "old"), person("away", "old"),
                           person("wife", "poor", "1970-01"), person("husband", "poor", "1971-01")])
        secure.officer = api.account("wang", "subsidy_officer", title="王芳")
        secure.head = api.account("head", "owner")
        others = [POLICY.replace("old_age", pays).replace('pays = "month"', f'pays = "{pays}"') for pays in RHYTHMS]
        for text in (TIERS, DIBAO, HEATING, *others):
            pushed = api("Subsidies/PushPolicy", text=text)
            secure.head("Subsidies/ChangePolicy", action="approve", policy_id=pushed.policy_id, digest=pushed.digest)
        yield secure


def step(office, action, claim, **more):
    return office.officer("Subsidies/StepClaim", action=action, claim_id=claim, **more)


def letter(office, action, claim, **more):
    decision = step(office, action, claim, reason="已核对", **more).decision_id
    assert office.officer("Subsidies/CheckDecision", decision_id=decision).same
    text = office.officer("Subsidies/GetPaper", decision_id=decision).text
    assert not re.search("[A-Za-z]|：。", text.replace(decision, "")), text
    return text


def granted(office, claim, resident, policy):
    step(office, "open", claim, resident=resident, policy_id=policy)
    return letter(office, "grant", claim)


def test_a_letter_has_each_amount_with_its_months_however_old_it_is(office):
    text = granted(office, "tiers", "ninety", "old_age")
    for line in (f"{zh(-4)}至{zh(-2)}：每月100元", f"{zh(-1)}起：每月500元", f"{zh(-4)}至{zh(-1)}，共补发800元",
                 f"{zh(-4)}的情况计算：\n年龄89岁，这一档是100元", "年龄90岁，这一档是500元",
                 f"文号：〔{NOW.year}〕", "人民政府申请行政复议"):
        assert line in text
    step(office, "stop", "tiers", month=month(-4), reason="重复申请")
    keys = {"name": "entity", "datatype": "BYTES", "shape": [50, 1], "contents": {"bytes_contents": [b"r00"] * 50}}
    for _ in range(83):  # The ledger keeps 4,096 entries in memory.
        office.api("ModelInfer", model_name="subsidy_triage", inputs=[keys],
                   parameters={"record": {"bool_param": True}, "purpose": {"string_param": "review"}})
    assert office.officer("Subsidies/GetPaper", decision_id="tiers/1").text == text
    auditor = office.api.account("auditor", "auditor").login
    office.done("audit", "replay", "tiers/1", login=auditor)
    assert json.loads(office.done("audit", "show", "tiers/1", login=auditor))["what"]["benefit"]["amount_fen"] == 50_000


def test_wages_are_declared_by_member_and_month_and_the_grant_phases_out(office):
    step(office, "open", "poor", resident="wife", policy_id="dibao", facts=["有车=否", "工资@wife=700元"])
    for fact, cause in {"有东=否": "有车", "工资=1元": "husband, wife", "工资@r00=1元": "husband, wife"}.items():
        with pytest.raises(grpc.RpcError, match="INVALID_ARGUMENT") as refused:
            step(office, "add", "poor", facts=[fact])
        assert cause in refused.value.details()
    (waiting,) = office.officer("Subsidies/ListClaims", resident="wife").claims
    assert [each.partition("：")[0] for each in waiting.missing] == ["工资@husband"]
    step(office, "add", "poor", facts=["工资@husband=300.50元", f"工资@husband:{month(-4)}..{month(-2)}=5000元"])
    text = letter(office, "grant", "poor")
    for line in (f"{zh(-5)}至{zh(-3)}：每月1199.50元", f"{zh(-2)}：不发", "共补发4798元", "1100元/月 × 2人 = 2200元/月",
                 "全家合计（工资）", "÷ 7 = 约142.93元/月", "2200元/月 - 1000.5元/月 = 1199.5元/月"):
        assert line in text


def test_the_report_counts_what_was_paid_and_the_family_is_asked_to_repay(office):
    granted(office, "late", "late", "old_age")
    office.api("Subsidies/StepPayout", action="draft", batch_id="b1", month=month(0))
    office.head("Subsidies/StepPayout", action="approve", batch_id="b1", over_budget="no budget yet")
    for action in ("seal", "send"):
        office.api("Subsidies/StepPayout", action=action, batch_id="b1")
    lines = [line.split(",") for line in office.done("payout", "file", "b1").splitlines()[1:]]
    results = [f"{it[0]},{it[4]},{'失败,销户' if it[3] == month(0) else '成功,'}" for it in lines]
    office.api("Subsidies/StepPayout", action="answer", batch_id="b1",
               answer="\n".join(["流水号,金额,状态,原因", *results]))
    office.wait_recorded()
    report = office.api.http("GET /v1/reports/{id}?format=csv&language=zh", id="subsidy-match")[0]
    assert "高龄津贴,已批准,5,1,2500.00,2000.00,1" in report
    died = datetime.fromisoformat(f"{month(-3)}-15").date()
    office.api.load(resident=[person("late", "old", status="deceased", death_date=died, as_of=NOW)])
    text = letter(office, "recover", "late", amount_fen=100_000)
    assert "李*兰的家属：" in text and f"{zh(-2)}至{zh(-1)}：每月退回500元" in text and f"{zh(-3)}15日去世" in text


def test_a_household_counts_once_in_forecasts_and_statements(office):
    office.done("payout", "fund", "dibao", "--year", NOW.year, "--to", 20_000, "--reason", "年度预算")
    office.wait_recorded()
    report = office.api.http("GET /v1/reports/{id}?format=csv&policy=dibao", id="subsidy-budget")[0]
    assert "最低生活保障金,1,0,1199.50,12,14394.00,14394.00,14394.00,20000.00,5606.00" in report
    assert office.officer("Subsidies/GetPaper", household_id="old", year=NOW.year).text.count("采暖补贴") == 1
    granted(office, "warm", "ninety", "heating")
    assert "采暖补贴" not in office.officer("Subsidies/GetPaper", household_id="old", year=NOW.year).text
    office.wait_recorded()
    report = office.api.http("GET /v1/reports/{id}?format=csv&policy=heating", id="subsidy-budget")[0]
    assert "采暖补贴,1,4," in report


def test_nothing_that_the_registers_contradict_is_taken_silently(office):
    office.api.load(resident=[person("child", "other", month(-100))])
    for _ in range(2):
        opened = step(office, "open", "child", resident="child", policy_id="old_age", facts=["出生=1930-01-01"])
    assert "the declared 出生 does not count" in opened.look
    with pytest.raises(grpc.RpcError, match="exists without"):
        step(office, "open", "child", resident="child", policy_id="old_age", facts=["出生=1931-01-01"])
    assert "李*兰的监护人：" in letter(office, "refuse", "child")
    assert "died on" in step(office, "open", "too-late", resident="late", policy_id="year").look


def test_somebody_who_moved_away_is_told_when_payment_ended(office):
    office.api.load(resident=[person("moved", "other")])
    assert "出生  1935年3月  " in granted(office, "moved", "moved", "old_age")
    left = datetime.fromisoformat(f"{month(-2)}-05T12:00+08:00")
    office.api.load(resident=[person("moved", "other", status="moved_out", as_of=left)])
    until(lambda: office.officer("Subsidies/GetClaim", claim_id="moved").claim.state == "ended", "the grant ends", 30)
    text = letter(office, "stop", "moved", month=month(1))
    assert f"{zh(-1)}起不再发放" in text and f"{zh(-2)}5日起已迁出" in text


def test_a_street_prints_its_own_letters_as_one_file(office, tmp_path):
    for pays, sentence in RHYTHMS.items():
        assert sentence in granted(office, pays, "r03", pays)
    granted(office, "east", "r00", "year")
    office.api("People/SetIdentity", key="r03", name="王𠮷英")
    west, out = office.api.account("west", f"subsidy_officer@{WEST}"), tmp_path / "letters.pdf"
    office.done("claim", "letters", "--month", month(0), "--full-names", "--out", out, login=west.login)
    name = "王𠮷英".encode("utf-16-be").hex().upper().encode()
    assert out.read_bytes().count(name) == 3 and b"/Count 3" in out.read_bytes()
    audited = office.api("Access/ReadAccessLog", name="west", resident_key="r03").entries
    assert "reveal" in str(audited)
    (part,) = west("Subsidies/PrintLetters", month=month(0), skip=1, limit=1)
    assert part.left_out == 1 and b"once/1" in part.data and name not in part.data
    with pytest.raises(grpc.RpcError, match="PERMISSION_DENIED"):
        west("Subsidies/GetPaper", decision_id="east/1")
    with pytest.raises(grpc.RpcError, match="NOT_FOUND"):
        west("Subsidies/PrintLetters", month=month(-1))


def test_the_queue_goes_by_deadline_and_says_what_its_model_is(office):
    step(office, "open", "a-needy", resident="r01", policy_id="once")
    step(office, "open", "b-early", resident="away", policy_id="once", day=f"{month(-2)}-10")

    def scored():
        claims = office.officer("Subsidies/ListClaims", state="waiting", policy_id="once").claims
        return all(each.score > 0 for each in claims) and claims

    early, needy = until(scored, "both applicants have a score", 30)
    assert early.claim_id == "b-early" and early.score < needy.score
    assert re.search("need comes from the model .* simulated", office.run("claim", "list").stderr)
    parts = office.api("Scores/Score", model="subsidy_triage", entity="away", explain=True).contributions
    assert {each.contribution for each in parts if each.status == "default"} == {0}
    assert next(each.contribution for each in parts if each.feature == "income_pc") < 0


def test_check_refuses_what_push_refuses(office, tmp_path):
    file = tmp_path / "policy.toml"
    for text in (re.sub(".*1990-01-01.*", "", POLICY), POLICY.replace("old_age", "高龄")):
        file.write_text(text, "utf-8")
        assert office.run("policy", "check", file).returncode == office.run("policy", "push", file).returncode == 3

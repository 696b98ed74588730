"""An officer and two cashiers pay households while the registers report the past late and out of order."""

import csv
import io
from datetime import datetime, timedelta, timezone

import grpc
import pytest
from api_client import Api
from secure_cluster import secure_cluster

POLICY = """
name = { zh = "最低生活保障金" }
for = "household"
engine = 1
procedure.ceiling = "2500元"
life = { starts = "month_met", arrears_months = 3 }
case = [
  { on = "2020-06", given = { "人均月收入" = "700元" }, members = [{}, {}], gives = "800元" },
  { on = "2020-06", given = { "人均月收入" = "1100元" }, members = [{}], gives = "0元" },
]
[[version]]
from = 2020-01-01
known_from = 2020-01-01
basis = { document = "区民〔2019〕31号" }
need = [{ if = "人均月收入 < 1100元/月", clause = "1", say = "人均月收入低于1100元" }]
amount = { give = "(1100元/月 - 人均月收入) * count()", clause = "2" }
"""
FLAT = """
name = { zh = "补贴" }
for = "person"
engine = 1
case = [{ on = "2020-06", gives = "200元" }]
[[version]]
from = 2020-01-01
known_from = 2020-01-01
basis = { document = "区民〔2019〕32号" }
amount = { give = "200元", clause = "1" }
"""
TODAY = datetime.now(timezone(timedelta(hours=8)))


def month(offset):
    year, number = divmod(TODAY.year * 12 + TODAY.month - 1 + offset, 12)
    return f"{year}-{number + 1:02}"


class Office:
    def __init__(self, secure):
        self.secure, api = secure, Api(secure)
        self.officer = api.account("wang", "subsidy_officer")
        self.cashiers = [api.account(name, "cashier").login for name in ("li", "zhao")]
        self.admin, self.author = api, api.account("author", "policy_officer")
        self.enact("dibao", POLICY)
        for table in ("household", "resident"):
            feed = secure.folder / "feed.toml"
            feed.write_text(f'feed = "{table}"\nversion = 1\ndepartment = "民政局"\ntable = "{table}"\n', "utf-8")
            secure.done("feed", "push", feed)

    def enact(self, name, text):
        digest = self.author("Subsidies/PushPolicy", text=f'id = "{name}"\n{text}').digest
        self.admin("Subsidies/ChangePolicy", action="approve", policy_id=name, digest=digest)

    def claim(self, claim):
        return self.officer("Subsidies/GetClaim", claim_id=claim).claim

    def load(self, table, *lines):
        rows = self.secure.folder / "rows.csv"
        rows.write_text("\n".join(lines), "utf-8")
        self.secure.done("feed", "load", table, rows)

    def household(self, name, since, *members):
        self.load("household", "household_id,size,income_pc,as_of", f"{name},{len(members)},700,{since}")
        people = (f"{key},{1950 + at}-01,{name},living,{since}" for at, key in enumerate(members))
        self.load("resident", "resident_key,birth_ym,household_id,status,as_of", *people)

    def step(self, action, claim, **fields):
        return self.officer("Subsidies/StepClaim", action=action, claim_id=claim, reason="已核对", **fields)

    def grant(self, claim, resident, policy="dibao"):
        self.step("open", claim, resident=resident, policy_id=policy)
        self.step("grant", claim)

    def draft(self, batch):
        self.secure.done("payout", "draft", batch, "--month", month(0), login=self.cashiers[0])

    def seal(self, batch):
        """Yuan by recipient and by the month's distance from this one."""
        self.secure.done("payout", "do", "approve", batch, "--over-budget", "试行", login=self.cashiers[1])
        self.secure.done("payout", "do", "seal", batch, login=self.cashiers[0])
        _, *lines = csv.reader(io.StringIO(self.secure.done("payout", "file", batch, login=self.cashiers[0])))
        offsets = {month(offset): offset for offset in range(-3, 1)}
        return sorted((line[1], offsets[line[3]], float(line[4])) for line in lines)

    def pay(self, batch):
        self.draft(batch)
        return self.seal(batch)


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("owed"), flags=("--bare",)) as secure:
        yield Office(secure)


def test_a_household_is_paid_once_by_each_months_facts_and_outlives_its_applicant(office):
    office.household("h1", "2020-01-01", "f1", "f2", "f3")
    office.load("household", "household_id,income_pc,as_of", f"h1,800,{month(-1)}-05")
    office.load("household", "household_id,income_pc,as_of", f"h1,600,{month(-2)}-05")
    office.grant("a1", "f1")
    second = office.secure.run("claim", "open", "a2", "--resident", "f3", "--policy", "dibao")
    assert "same household has application a1" in second.stderr

    office.draft("b1")
    office.load("resident", "resident_key,status,death_date,as_of", f"f1,deceased,{month(-2)}-10,{TODAY:%F}")
    assert office.seal("b1") == [("f1", -3, 1200), ("f1", -2, 1500)]

    (waiting,) = office.officer("Subsidies/ListClaims", state="look").claims
    assert (waiting.resident, waiting.amount_fen) == ("f2", 90_000) and "600.00" in waiting.look
    office.step("recalculate", "a1")
    assert office.pay("b2") == [("f2", -1, 600), ("f2", 0, 600)]

    # A slip that is corrected before the next draft costs nothing.
    for income in (75, 750):
        office.load("household", "household_id,income_pc,as_of", f"h1,{income},{month(-1)}-05")
    assert office.pay("b3") == [("f2", -1, 100), ("f2", 0, 100)]


def test_months_before_the_first_row_are_paid_only_once_their_facts_are_known(office):
    office.household("h2", f"{month(-1)}-05", "g1")
    office.grant("c1", "g1")
    assert office.pay("b4") == [("g1", -1, 400), ("g1", 0, 400)]
    office.step("add", "c1", facts=[f"人均月收入:{month(-2)}=1000元"])
    assert office.pay("b5") == [("g1", -2, 100)]


def test_who_splits_off_leaves_the_grant_with_the_household(office):
    office.household("h3", "2020-01-01", "s1", "s2")
    office.grant("d1", "s1")
    office.household("h4", f"{month(-1)}-05", "s1")
    office.load("household", "household_id,size,as_of", f"h3,1,{month(-1)}-05")
    office.step("recalculate", "d1")
    office.grant("d2", "s1")
    apart = [(resident, offset, 400) for resident in ("s1", "s2") for offset in (-1, 0)]
    assert office.pay("b6") == [("s1", -3, 800), ("s1", -2, 800), *apart]


def test_a_correction_of_one_monthly_list_leaves_the_later_ones_alone(office):
    office.household("h5", "2020-01-01", "m1")
    for offset, income in ((-3, 700), (-2, 700), (-1, 700), (0, 700), (-3, 500)):
        office.load("household", "household_id,income_pc,as_of", f"h5,{income},{month(offset)}-01")
    office.grant("e1", "m1")
    assert office.pay("b7") == [("m1", -3, 600), ("m1", -2, 400), ("m1", -1, 400), ("m1", 0, 400)]


def test_a_register_does_not_raise_a_grant_above_the_ceiling(office):
    office.household("h6", f"{month(0)}-01", "n1", "n2", "n3")
    office.grant("f1", "n1")
    office.load("household", "household_id,income_pc,as_of", f"h6,70,{month(0)}-01")
    assert office.pay("b8") == [("n1", 0, 1200)]
    assert "ceiling" in office.claim("f1").look and "ceiling" in office.step("recalculate", "f1").proposal
    office.admin("Subsidies/StepClaim", action="confirm", claim_id="f1")
    assert office.pay("b9") == [("n1", 0, 1890)]


def test_nothing_more_goes_to_an_applicant_whose_death_is_reported_after_the_seal(office):
    office.household("h11", f"{month(-1)}-01", "t1", "t2")
    office.grant("k1", "t1")
    assert office.pay("b10") == [("t1", -1, 800), ("t1", 0, 800)]
    office.step("stop", "k1", month=month(1))
    office.load("resident", "resident_key,status,as_of", f"t1,deceased,{month(-1)}-10")
    office.load("household", "household_id,income_pc,as_of", f"h11,100,{month(0)}-01")
    assert office.pay("b11") == [("t2", 0, 200)]
    office.enact("late", "life.arrears_months = 3" + FLAT)
    with pytest.raises(grpc.RpcError, match="before the application"):
        office.grant("k2", "t1", "late")


def test_a_household_that_can_no_longer_be_counted_is_listed(office):
    office.household("h7", "2020-01-01", "o1", "o2")
    office.grant("g1", "o1")
    office.household("h8", f"{month(0)}-01", "o2")
    assert office.claim("g1").look == f"since {month(0)} the policy's amount is unknown"


def test_an_excluded_benefit_is_not_income(office):
    office.enact("hardship", FLAT)
    office.enact("nursing", 'not_with = ["hardship"]\ncounts_as_income = true' + FLAT)
    office.household("h9", "2020-01-01", "p1")
    office.grant("i1", "p1", "nursing")
    office.grant("i2", "p1")
    assert office.claim("i2").amount_fen == 20_000
    office.grant("i3", "p1", "hardship")
    assert [office.claim(it).amount_fen for it in ("i1", "i2", "i3")] == [0, 40_000, 20_000]


def test_a_yearly_amount_does_not_raise_a_monthly_grant(office):
    office.enact("heating", FLAT)
    office.household("h10", "2020-01-01", "q1")
    office.grant("j1", "q1", "heating")
    office.enact("heating", 'life.pays = "year"' + FLAT.replace("200元", "2400元"))
    claim = office.claim("j1")
    assert claim.amount_fen == 20_000 and "unknown" in claim.look


def test_a_trial_counts_a_household_once_and_its_grant_reaches_every_member(office):
    office.household("h12", "2020-01-01", "u1", "u2", "u3")
    office.load("household", "household_id,income_pc,as_of", "h12,10,2020-01-01")
    text = POLICY.replace("< 1100元", "< 20元").replace("700元", "0元").replace("800元", "2200元")
    text = text.replace("2500元", "9000元")
    proposal = office.secure.folder / "poorest.toml"
    proposal.write_text('id = "poorest"' + text, "utf-8")
    assert " 3270.00 yuan" in office.secure.done("policy", "try", proposal, "--month", month(0))
    office.enact("poorest", text)
    office.grant("l1", "u2", "poorest")
    rows = csv.DictReader(io.StringIO(office.secure.done("policy", "take-up", "--format", "csv")))
    assert [(it["entitled"], it["reached"]) for it in rows if it["policy"] == "poorest"] == [("3", "3")]

//! A subsidy from the policy's text to the money, through the log alone.

mod settings;
mod time_zone;

use claims::{Application, ClaimStep, Grant, Said, State as ClaimState};
use payouts::{BankLine, BatchState, Cause, Done, Form, Meal, PayoutStep, Word};
use schema::table::{Cell, encode_row};
use schema::{At, Change, civil};
use state::{Command, Level, Reply, State};

const POLICY: &str = r#"
id = "old_age"
name = { zh = "高龄津贴" }
for = "person"
engine = 1
life = { ends = "month_after_event" }
[[version]]
from = 2020-01-01
known_from = 2020-01-01
basis = { document = "1号" }
need = [
  { if = "户籍区 == 本区", clause = "1", say = "户籍在本区" },
  { if = "年龄 >= 80", clause = "2", say = "年满80周岁" },
]
amount = { by = "年龄", rows = [[80, 89, "50元"], [90, "100元"]], clause = "3" }
[[case]]
on = "2026-06"
given = { "出生" = 1946-06-30, "户籍区" = "本区" }
gives = "50元"
[[case]]
on = "2026-06"
given = { "出生" = 1946-07-01, "户籍区" = "外区" }
gives = "0元"
[[case]]
on = "2026-06"
given = { "出生" = 1930-07-01, "户籍区" = "本区" }
gives = "100元"
"#;
/// 2026-06-15, noon in the district.
const JUNE_US: i64 = 1_781_496_000_000_000;
const DAY_US: i64 = 86_400_000_000;

struct Office {
    state: State,
    changes: Vec<Change>,
}

impl Office {
    /// A district with one resident of 85, in June.
    fn new() -> Self {
        Self::at(Level::NEWEST)
    }

    /// The same where the nodes agree on no more than this.
    fn at(level: Level) -> Self {
        let mut office = Self { state: State::new(), changes: Vec::new() };
        office.says(JUNE_US, &Command::Found(level));
        office.row("region", &[("code12", "990101001001")]);
        office.row(
            "resident",
            &[("resident_key", "r1"), ("birth_ym", "1941-05"), ("hukou_code12", "990101001001")],
        );
        office
    }

    fn says(&mut self, time_us: i64, command: &Command) -> Reply {
        let at = At { index: self.state.applied() + 1, term: 1, time_us };
        let said = self.state.apply(at, &[command.encode()]).unwrap();
        self.changes.extend(self.state.take_changes());
        Reply::decode(&said[0]).unwrap()
    }

    fn row(&mut self, table: &str, cells: &[(&str, &str)]) {
        let table = civil::table(table).unwrap();
        let mut row = vec![Cell::Null; table.columns.len()];
        for (name, value) in cells {
            row[table.position(name).unwrap()] = match value.split_once(' ') {
                Some(("day", day)) => Cell::Date(day.parse().unwrap()),
                Some(("yuan", yuan)) => Cell::Real(yuan.parse().unwrap()),
                Some(("number", number)) => Cell::Int(number.parse().unwrap()),
                _ => Cell::text(*value),
            };
        }
        let rows = vec![encode_row(&row).unwrap()];
        let now = self.state.clock_us();
        let reply = self.says(now, &Command::UpsertRows { table: table.name.to_owned(), rows });
        assert_eq!(reply, Reply::Upserted { rows: 1 });
    }

    fn in_force(&mut self) {
        let push = Command::PushPolicy { text: POLICY.to_owned(), author: "li".to_owned() };
        let Reply::Policy(text) = self.says(JUNE_US, &push) else { panic!("it is refused") };
        let approve = |actor: &str| Command::ApprovePolicy {
            policy: "old_age".to_owned(),
            digest: text.digest.clone(),
            actor: actor.to_owned(),
        };
        assert!(matches!(self.says(JUNE_US, &approve("li")), Reply::Refused(_)));
        assert!(matches!(self.says(JUNE_US, &approve("wang")), Reply::Policy(_)));
    }

    /// Texts that nobody refuses.
    fn put_into_force(&mut self, texts: &[&str]) {
        for text in texts {
            let push = Command::PushPolicy { text: (*text).to_owned(), author: "li".to_owned() };
            let Reply::Policy(text) = self.says(JUNE_US, &push) else { panic!("it is refused") };
            let (policy, digest, actor) = (text.policy_id, text.digest, "wang".to_owned());
            let approve = Command::ApprovePolicy { policy, digest, actor };
            assert!(matches!(self.says(JUNE_US, &approve), Reply::Policy(_)));
        }
    }

    /// An application of `r1`, granted at once.
    fn grants(&mut self, claim: &str, policy: &str) {
        let [claim, resident, policy] = [claim, "r1", policy].map(str::to_owned);
        let (channel, by) = ("found".to_owned(), "li".to_owned());
        let open = Application {
            claim: claim.clone(),
            resident,
            policy,
            channel,
            by,
            ..Application::default()
        };
        self.claim(JUNE_US, ClaimStep::Open(open));
        let said = Said { claim, ..said("wang") };
        self.claim(JUNE_US, ClaimStep::Grant(said, Grant::default()));
    }

    fn claim(&mut self, time_us: i64, step: ClaimStep) -> claims::Claim {
        match self.says(time_us, &Command::StepClaim(Box::new(step))) {
            Reply::Claim(claim) => *claim,
            other => panic!("{other:?}"),
        }
    }

    fn granted(&mut self) {
        self.in_force();
        let open = Application {
            claim: "a1".to_owned(),
            resident: "r1".to_owned(),
            policy: "old_age".to_owned(),
            channel: "found".to_owned(),
            by: "li".to_owned(),
            ..Application::default()
        };
        self.claim(JUNE_US, ClaimStep::Open(open));
        let claim = self.claim(JUNE_US, ClaimStep::Grant(said("wang"), Grant::default()));
        assert_eq!(claim.state, ClaimState::Granted);
    }

    fn payout(&mut self, time_us: i64, step: PayoutStep) -> Done {
        match self.says(time_us, &Command::StepPayout(Box::new(step))) {
            Reply::Payout(done) => *done,
            other => panic!("{other:?}"),
        }
    }

    /// A batch of a month on its way to the bank; how many lines it has.
    fn sent(&mut self, time_us: i64, id: &str, month: &str) -> u32 {
        let (batch, actor) = (id.to_owned(), "li".to_owned());
        let month = month.parse().unwrap();
        let draft = Command::StepPayout(Box::new(PayoutStep::Draft { batch, month, actor }));
        let drafted = match self.says(time_us, &draft) {
            Reply::Payout(done) => match *done {
                Done::Batch(drafted) => drafted,
                other => panic!("{other:?}"),
            },
            Reply::Refused(refusal) if refusal.to_string().starts_with("nothing is due") => {
                return 0;
            }
            other => panic!("{other:?}"),
        };
        let (batch, actor) = (id.to_owned(), "li".to_owned());
        let by = "wang".to_owned();
        let over_budget = "no budget in this test".to_owned();
        let approve = PayoutStep::Approve { batch: batch.clone(), actor: by, over_budget };
        self.payout(time_us, approve);
        let form = Form::default();
        self.payout(time_us, PayoutStep::Seal { batch: batch.clone(), actor: actor.clone(), form });
        self.payout(time_us, PayoutStep::Send { batch, actor });
        drafted.lines
    }

    fn answered(&mut self, time_us: i64, id: &str, fen: i64) {
        let line = BankLine { line: 1, fen, word: Word::Paid, code: String::new() };
        let step = PayoutStep::Answer { batch: id.to_owned(), lines: vec![line] };
        let done = self.payout(time_us, step);
        assert!(matches!(&done, Done::Answered(said) if said.odd.is_empty()), "{done:?}");
    }

    fn rows_of(&self, name: &str) -> usize {
        let rows = |change: &Change| match change {
            Change::Append { table, rows } if table.name == name => rows.len(),
            _ => 0,
        };
        self.changes.iter().map(rows).sum()
    }
}

fn said(by: &str) -> Said {
    Said { claim: "a1".to_owned(), by: by.to_owned(), reason: "checked".to_owned() }
}

#[test]
fn a_policy_finds_somebody_and_the_bank_pays_once() {
    let mut office = Office::new();
    office.granted();
    assert_eq!(office.rows_of("entitlement"), 1, "the policy found somebody");
    assert_eq!(office.rows_of("benefit_decision"), 1);
    assert_eq!(office.sent(JUNE_US, "b1", "2026-06"), 1);
    office.answered(JUNE_US, "b1", 5_000);
    assert_eq!(office.sent(JUNE_US, "b2", "2026-06"), 0, "June is paid");
    let batch = office.state.subsidies().payouts.batch("b1").unwrap();
    assert_eq!((batch.state, batch.paid.fen), (BatchState::Answered, 5_000));
}

#[test]
fn a_snapshot_holds_all_of_it_and_both_go_on_alike() {
    let mut office = Office::new();
    office.granted();
    office.sent(JUNE_US, "b1", "2026-06");
    let bytes = office.state.to_bytes().unwrap();
    let mut again =
        Office { state: State::from_reader(&mut bytes.as_slice()).unwrap(), changes: Vec::new() };
    assert!(again.state.to_bytes().unwrap() == bytes);
    for each in [&mut office, &mut again] {
        each.answered(JUNE_US, "b1", 5_000);
        each.row("resident", &[("resident_key", "r2"), ("birth_ym", "1930-01")]);
        each.row("region", &[("code12", "990101001002")]);
        each.sent(JUNE_US + 20 * DAY_US, "b2", "2026-07");
    }
    assert_eq!(office.state.hash(), again.state.hash());
    assert!(office.state.to_bytes().unwrap() == again.state.to_bytes().unwrap());
}

#[test]
fn a_death_that_is_heard_of_late_ends_payments_and_proposes_a_recovery() {
    let mut office = Office::new();
    office.granted();
    for (month, late) in [("2026-06", 0), ("2026-07", 30), ("2026-08", 60)] {
        let (id, now) = (format!("b-{month}"), JUNE_US + late * DAY_US);
        assert_eq!(office.sent(now, &id, month), 1, "{month}");
        office.answered(now, &id, 5_000);
    }
    // 2026-06-20 in days since 1970: June is still paid.
    let dead = [("resident_key", "r1"), ("birth_ym", "1941-05"), ("death_date", "day 20624")];
    office.row("resident", &dead);
    assert_eq!(office.sent(JUNE_US + 90 * DAY_US, "b-2026-09", "2026-09"), 0);
    let claims = &office.state.subsidies().claims;
    let claim = claims.get("a1").unwrap();
    assert_eq!(claim.state, ClaimState::Ended);
    assert_eq!(office.state.answers().overpaid_fen(&claim.id), 10_000, "July and August");
    let wanted = ClaimStep::Recover(said("wang"), 10_001);
    let refused = office.says(JUNE_US + 90 * DAY_US, &Command::StepClaim(Box::new(wanted)));
    assert!(matches!(refused, Reply::Refused(_)));
}

#[test]
fn what_comes_back_is_in_the_next_batch_and_nothing_follows_a_death() {
    let mut office = Office::new();
    office.granted();
    assert_eq!(office.sent(JUNE_US, "b1", "2026-06"), 1);
    let line = BankLine { line: 1, fen: 5_000, word: Word::Returned, code: "closed".to_owned() };
    office.payout(JUNE_US, PayoutStep::Answer { batch: "b1".to_owned(), lines: vec![line] });
    let july = JUNE_US + 30 * DAY_US;
    assert_eq!(office.sent(july, "b2", "2026-07"), 2, "June again, and July");
    for (at, fen) in [(1, 5_000), (2, 5_000)] {
        let line = BankLine { line: at, fen, word: Word::Returned, code: "closed".to_owned() };
        office.payout(july, PayoutStep::Answer { batch: "b2".to_owned(), lines: vec![line] });
    }
    // 2026-06-20: what is due for June belongs to the heirs.
    office.row(
        "resident",
        &[("resident_key", "r1"), ("birth_ym", "1941-05"), ("death_date", "day 20624")],
    );
    assert_eq!(office.sent(july, "b3", "2026-07"), 1, "June alone");
    // The register lost the day, and still says that the person has died.
    office.row("resident", &[("resident_key", "r1"), ("status", "死亡")]);
    assert_eq!(office.state.subsidies().claims.get("a1").unwrap().state, ClaimState::Ended);
}

#[test]
fn a_meal_is_decided_by_what_the_register_knows() {
    let mut office = Office::new();
    office.row("resident", &[("resident_key", "dead"), ("death_date", "day 20000")]);
    let mut eats = |id: &str, resident: &str| {
        let meal = Meal {
            id: id.to_owned(),
            canteen: "c1".to_owned(),
            resident: resident.to_owned(),
            time_us: JUNE_US,
            price_fen: 1_500,
            offline: false,
        };
        match office.says(JUNE_US, &Command::DecideMeal(Box::new(meal))) {
            Reply::Meal(outcome) => *outcome,
            other => panic!("{other:?}"),
        }
    };
    let first = eats("m1", "r1");
    assert_eq!((first.pays_fen + first.subsidy_fen, first.cause.clone()), (1_500, None));
    assert_eq!(eats("m1", "r1"), first, "said twice");
    assert!(matches!(eats("m2", "r1").cause, Some(Cause::Double { .. })));
    assert!(matches!(eats("m3", "dead").cause, Some(Cause::Deceased { .. })));
    assert_eq!(eats("m4", "nobody").cause, Some(Cause::NoSuchPerson));
}

/// Another policy with the same needs: 60 yuan, or what the old-age allowance gives.
fn care() -> String {
    let care = POLICY.replace("id = \"old_age\"", "id = \"care\"\nhigher_of = \"old_age\"");
    let rows = "{ by = \"年龄\", rows = [[80, 89, \"50元\"], [90, \"100元\"]], clause = \"3\" }";
    let care = care.replace(rows, "{ give = \"60元\", clause = \"3\" }");
    let care = care.replace("高龄津贴", "护理补贴");
    care.replace("gives = \"50元\"", "gives = \"60元\"")
        .replace("gives = \"100元\"", "gives = \"60元\"")
}

#[test]
fn of_two_policies_the_bank_pays_the_higher_one() {
    for level in [Level::DIGESTS, Level::NEWEST] {
        let mut office = Office::at(level);
        office.put_into_force(&[POLICY, &care()]);
        office.grants("a1", "old_age");
        office.grants("a2", "care");
        assert_eq!(office.sent(JUNE_US, "b1", "2026-06"), 1, "{level:?}");
        let file: String = office.state.subsidies().payouts.file("b1").unwrap().collect();
        assert!(file.contains(",care,2026-06,60.00\r\n"), "{file}");
        let claims = &office.state.subsidies().claims;
        let together = office.state.subsidies().entitlements.together();
        let month = policies::Month::parse("2026-06").unwrap();
        let outdone = claims.is_outdone(claims.get("a1").unwrap(), month, &together);
        assert!(outdone);
        // What both levels stored opens again, and goes on as it was.
        let bytes = office.state.to_bytes().unwrap();
        let again = State::from_reader(&mut bytes.as_slice()).unwrap();
        assert!(again.to_bytes().unwrap() == bytes);
    }
}

/// Income for others, and six times as much from 90 on.
const PENSION: &str = r#"
id = "pension"
name = { zh = "养老补助" }
for = "person"
engine = 1
counts_as_income = true
[[version]]
from = 2020-01-01
known_from = 2020-01-01
basis = { document = "2号" }
need = [{ if = "年龄 >= 80", clause = "1", say = "年满80周岁" }]
amount = { by = "年龄", rows = [[80, 89, "100元"], [90, "600元"]], clause = "2" }
[[case]]
on = "2026-06"
given = { "出生" = 1946-06-30 }
gives = "100元"
[[case]]
on = "2026-06"
given = { "出生" = 1946-07-01 }
gives = "0元"
[[case]]
on = "2026-06"
given = { "出生" = 1930-07-01 }
gives = "600元"
"#;
const RELIEF: &str = r#"
id = "relief"
name = { zh = "困难补助" }
for = "person"
engine = 1
[[version]]
from = 2020-01-01
known_from = 2020-01-01
basis = { document = "3号" }
need = [{ if = "人均月收入 < 1000元/月", clause = "1", say = "人均月收入低于1000元" }]
amount = { give = "200元", clause = "2" }
[[case]]
on = "2026-06"
given = { "人均月收入" = "999.99元" }
gives = "200元"
[[case]]
on = "2026-06"
given = { "人均月收入" = "1000元" }
gives = "0元"
"#;

#[test]
fn what_one_policy_pays_more_is_income_in_the_same_list() {
    let mut office = Office::new();
    let home = [("household_id", "h1"), ("size", "number 1"), ("income_pc", "yuan 850")];
    office.row("household", &[&home[..], &[("src_dept", "civil_affairs")]].concat());
    // 90 years in July.
    let person = [("resident_key", "r1"), ("birth_ym", "1936-07"), ("household_id", "h1")];
    office.row("resident", &person);
    office.put_into_force(&[RELIEF, PENSION]);
    office.grants("b-pension", "pension");
    office.grants("a-relief", "relief");
    let claims = |office: &Office| office.state.subsidies().claims.clone();
    let decision = claims(&office).get("a-relief").unwrap().decision.clone();
    let (record, _) = office.state.ledger().benefit(&decision).unwrap();
    assert!(
        record.answer.contains("950元/月") && record.answer.contains("其中养老补助"),
        "{record:?}"
    );
    let today = policies::Date::at(JUNE_US, &schema::Zone::DEFAULT);
    let again = claims(&office).again(&record, today, &office.state.answers()).unwrap();
    assert!(again.is_same);
    office.sent(JUNE_US, "b-06", "2026-06");
    assert_eq!(claims(&office).get("a-relief").unwrap().look, None);
    office.sent(JUNE_US + 30 * DAY_US, "b-07", "2026-07");
    let look = claims(&office).get("a-relief").unwrap().look.unwrap();
    assert_eq!((look.since.to_string(), look.gives_fen), ("2026-07".to_owned(), 0));

    let circle = RELIEF.replace("engine = 1", "engine = 1\ncounts_as_income = true");
    let asks = PENSION.replace("年龄 >= 80\"", "年龄 >= 80 且 人均月收入 < 9000元/月\"");
    let asks = asks.replace("given = { ", "given = { \"人均月收入\" = \"1元\", ");
    office.put_into_force(&[&circle]);
    let push = Command::PushPolicy { text: asks, author: "li".to_owned() };
    let Reply::Refused(refused) = office.says(JUNE_US + 30 * DAY_US, &push) else { panic!() };
    let want = "line 6: a circle: what each of these policies pays depends on the next one: \
                pension → relief → pension";
    assert!(refused.to_string().contains(want), "{refused}");
}

#[test]
fn what_the_bank_sends_back_after_a_batch_was_closed_is_in_the_next_one() {
    let mut office = Office::new();
    office.granted();
    assert_eq!(office.sent(JUNE_US, "b1", "2026-06"), 1);
    office.answered(JUNE_US, "b1", 5_000);
    let tally = office.state.subsidies().payouts.batch("b1").unwrap().paid;
    let (batch, actor) = ("b1".to_owned(), "li".to_owned());
    let (release, statement, differences) = (tally, tally, Vec::new());
    let reconcile = PayoutStep::Reconcile {
        batch: batch.clone(),
        actor: actor.clone(),
        release,
        statement,
        differences,
    };
    office.payout(JUNE_US, reconcile);
    office.payout(JUNE_US, PayoutStep::Close { batch, actor });
    let september = JUNE_US + 90 * DAY_US;
    for (month, later) in [("2026-07", 30), ("2026-08", 60)] {
        assert_eq!(office.sent(JUNE_US + later * DAY_US, &format!("b-{month}"), month), 1);
        office.answered(JUNE_US + later * DAY_US, &format!("b-{month}"), 5_000);
    }
    let line = BankLine { line: 1, fen: 5_000, word: Word::Returned, code: "closed".to_owned() };
    for _ in 0..2 {
        let lines = vec![line.clone()];
        office.payout(september, PayoutStep::Answer { batch: "b1".to_owned(), lines });
    }
    assert_eq!(office.sent(september, "b-2026-09", "2026-09"), 2, "June again, and September");
    assert_eq!(office.sent(september, "b-again", "2026-09"), 0);
}

#[test]
fn a_waiting_claim_is_matched_again_when_the_register_changes() {
    let mut office = Office::new();
    office.in_force();
    office.row("resident", &[("resident_key", "r1"), ("birth_ym", "1941-05")]);
    let [claim, resident, policy, channel, by] =
        ["a1", "r1", "old_age", "found", "li"].map(str::to_owned);
    let open = Application { claim, resident, policy, channel, by, ..Application::default() };
    office.claim(JUNE_US, ClaimStep::Open(open));
    assert_eq!(office.state.rows().text("subsidy", "a1", "match"), Some("partial"));
    office.row(
        "resident",
        &[("resident_key", "r1"), ("birth_ym", "1941-05"), ("hukou_code12", "990101001001")],
    );
    assert_eq!(office.state.rows().text("subsidy", "a1", "match"), Some("full"));
}

#[test]
fn a_move_or_a_funeral_ends_reduced_meals_once_all_nodes_agree() {
    let moved = [("resident_key", "r1"), ("hukou_code12", "990101001001"), ("status", "moved")];
    let buried = [("case_id", "c"), ("resident_key", "r1"), ("died", "day 20600")];
    for (table, row, cause) in
        [("resident", moved, "out_of_area"), ("death_case", buried, "deceased")]
    {
        for (level, cause) in [(Level::PRIVACY, None), (Level::NEWEST, Some(cause))] {
            let mut office = Office::at(level);
            office.row(table, &row);
            let [id, canteen, resident] = ["m", "c1", "r1"].map(str::to_owned);
            let meal =
                Meal { id, canteen, resident, time_us: JUNE_US, price_fen: 1_500, offline: false };
            let reply = office.says(JUNE_US, &Command::DecideMeal(Box::new(meal)));
            let Reply::Meal(outcome) = reply else { panic!("{reply:?}") };
            assert_eq!(outcome.cause.as_ref().map(Cause::as_str), cause);
        }
    }
}

//! A simulated district that is too large for one entry of the log: what concerns everybody is worked off over
//! several of them, and a node that was restored in between ends as the others do.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    reason = "a test may stop at once"
)]

use claims::{Application, ClaimStep, Grant, Said};
use entitlements::Matched;
use payouts::{BatchState, Done, PayoutStep};
use policies::Date;
use schema::At;
use schema::table::encode_row;
use simulate::{District, Plan};
use state::{Command, Level, Reply, State};

const ROWS_AT_ONCE: usize = 1_000;
/// What policies read.
const TABLES: [&str; 6] =
    ["region", "household", "resident", "health_summary", "assessment", "subsidy"];
const DAY_US: i64 = 86_400_000_000;

struct Office {
    state: State,
    now_us: i64,
}

impl Office {
    fn says(&mut self, command: &Command) -> Reply {
        let at = At { index: self.state.applied() + 1, term: 1, time_us: self.now_us };
        let bytes = [command.encode()];
        let said = self.state.apply(at, &bytes).unwrap();
        self.state.take_changes();
        Reply::decode(&said[0]).unwrap()
    }

    fn load(people: u32) -> (Self, District) {
        let plan = Plan { people, days: 0, ..Plan::default() };
        let district = District::generate(&plan).unwrap();
        let (state, now_us) = (State::new(), plan.start_us);
        let mut office = Self { state, now_us };
        office.says(&Command::Found(Level::NEWEST));
        for name in TABLES {
            let rows: Vec<Vec<u8>> =
                district.rows(name).unwrap().iter().map(|row| encode_row(row).unwrap()).collect();
            for rows in rows.chunks(ROWS_AT_ONCE) {
                office.says(&Command::UpsertRows { table: name.to_owned(), rows: rows.to_vec() });
            }
        }
        (office, district)
    }

    /// Whether the log has something to do that nobody has to wait for.
    fn is_busy(&self) -> bool {
        self.state.next_timer_us().is_some_and(|timer_us| timer_us <= self.state.clock_us())
    }

    /// Lets the leader tick until nothing is left.
    fn work_off(&mut self) {
        for _ in 0..100_000 {
            if !self.is_busy() {
                return;
            }
            self.says(&Command::Tick);
        }
        panic!("it does not end");
    }

    fn put_into_force(&mut self, text: String) -> String {
        let push = Command::PushPolicy { text, author: "author".to_owned() };
        let Reply::Policy(text) = self.says(&push) else { panic!("it is refused") };
        let (policy, digest, actor) = (text.policy_id, text.digest, "approver".to_owned());
        self.says(&Command::ApprovePolicy { policy: policy.clone(), digest, actor });
        policy
    }

    /// Grants a policy to whoever matches it; how many these are.
    fn grant_all(&mut self, policy: &str) -> usize {
        let entitlements = &self.state.subsidies().entitlements;
        let rows = self.state.rows();
        let page = entitlements.who((policy, Matched::Full), "", usize::MAX, rows).unwrap();
        let mut granted = 0;
        for resident in page.residents {
            let claim = format!("{policy}-{resident}");
            let open = Application {
                claim: claim.clone(),
                resident,
                policy: policy.to_owned(),
                channel: "found".to_owned(),
                by: "li".to_owned(),
                ..Application::default()
            };
            self.says(&Command::StepClaim(Box::new(ClaimStep::Open(open))));
            let said = Said { claim, by: "wang".to_owned(), reason: "checked".to_owned() };
            let grant = Command::StepClaim(Box::new(ClaimStep::Grant(said, Grant::default())));
            granted += usize::from(matches!(self.says(&grant), Reply::Claim(_)));
        }
        granted
    }

    fn payout(&mut self, step: PayoutStep) -> Done {
        match self.says(&Command::StepPayout(Box::new(step))) {
            Reply::Payout(done) => *done,
            other => panic!("{other:?}"),
        }
    }

    fn draft(&mut self, month: &str) -> Done {
        let (batch, month, actor) = (format!("b-{month}"), month.parse().unwrap(), "li".to_owned());
        self.payout(PayoutStep::Draft { batch, month, actor })
    }

    /// Another node that opened a snapshot of this one.
    fn restored(&self) -> Self {
        let bytes = self.state.to_bytes().unwrap();
        let state = State::from_reader(&mut bytes.as_slice()).unwrap();
        assert!(state.to_bytes().unwrap() == bytes);
        Self { state, now_us: self.now_us }
    }

    fn is_as(&self, other: &Self) -> bool {
        self.state.hash() == other.state.hash()
            && self.state.subsidies().entitlements == other.state.subsidies().entitlements
            && self.state.to_bytes().unwrap() == other.state.to_bytes().unwrap()
    }
}

#[test]
fn a_large_district_is_worked_off_in_steps_and_a_restored_node_ends_alike() {
    let (mut office, district) = Office::load(6_000);
    let texts: Vec<(String, String)> = district.policies().take(8).collect();
    let ids: Vec<String> = texts.into_iter().map(|(_, text)| office.put_into_force(text)).collect();
    assert!(office.is_busy(), "more people than one entry matches");
    let counts = |office: &Office, policy: &str| {
        office.state.subsidies().entitlements.counts().get(policy).copied()
    };
    let [first, .., last] = ids.as_slice() else { panic!() };
    assert_eq!(counts(&office, last), None, "nobody sees a part of it");
    let mut other = office.restored();
    for each in [&mut office, &mut other] {
        each.work_off();
    }
    assert!(counts(&office, last).is_some() && office.is_as(&other));
    assert!(counts(&office, first).unwrap().0 > 500);

    let granted: usize = ids.iter().map(|policy| office.grant_all(policy)).sum();
    assert!(granted > 1_000, "{granted}");
    let month = Date::at(office.now_us, &schema::Zone::DEFAULT).month().plus(1);
    // The next month's list: everybody is looked at.
    office.now_us += 25 * DAY_US;
    assert_eq!(office.draft(&month.plus(-1).to_string()), Done::UnderWay);
    let first = format!("b-{}", month.plus(-1));
    let mut other = office.restored();
    for each in [&mut office, &mut other] {
        assert!(each.state.subsidies().payouts.batch(&first).is_none());
        each.work_off();
        let Done::Batch(batch) = each.draft(&month.plus(-1).to_string()) else { panic!() };
        assert!(batch.lines as usize > granted / 2, "{batch:?}");
        while each.draft(&month.to_string()) == Done::UnderWay {}
    }
    assert!(office.is_as(&other));
    let batch = office.state.subsidies().payouts.batch(&format!("b-{month}")).unwrap();
    assert_eq!(batch.state, BatchState::Drafted);
}

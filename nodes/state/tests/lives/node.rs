//! The state machine with a log and a snapshot, so that it can be killed.

use claims::{ClaimStep, Said};
use payouts::{Done, PayoutStep};
use policies::Date;
use registers::{FeedRow, FeedSpec, ToldRow};
use schema::table::{Cell, encode_row};
use schema::{At, Refusal, civil};
use state::{Command, Level, Reply, State};

/// A prime, so that snapshots fall into every phase of the work.
const ENTRIES_A_SNAPSHOT: usize = 53;

pub(super) struct Node {
    pub(super) state: State,
    pub(super) today: Date,
    snapshot: Vec<u8>,
    log: Vec<(At, Vec<u8>)>,
}

fn time_us(day: Date) -> i64 {
    i64::from(day.days()) * 86_400_000_000
}

impl Node {
    pub(super) fn open(snapshot: Vec<u8>) -> Self {
        let state = State::from_reader(&mut snapshot.as_slice()).unwrap();
        Self { today: Date::at(state.clock_us(), state.zone()), state, snapshot, log: Vec::new() }
    }

    pub(super) fn new(level: Level, today: Date) -> Self {
        let mut node = Self { today, ..Self::open(State::new().to_bytes().unwrap()) };
        node.apply(&Command::Found(level)).unwrap();
        for table in ["resident", "household"] {
            let spec =
                format!("feed = '{table}'\nversion = 1\ndepartment = '民政局'\ntable = '{table}'");
            node.apply(&Command::DeclareFeed(toml::from_str::<FeedSpec>(&spec).unwrap().into()))
                .unwrap();
        }
        node
    }

    pub(super) fn apply(&mut self, command: &Command) -> Result<Reply, Refusal> {
        if self.log.len() == ENTRIES_A_SNAPSHOT {
            (self.snapshot, self.log) = (self.state.to_bytes().unwrap(), Vec::new());
        }
        let at = At { index: self.state.applied() + 1, term: 9, time_us: time_us(self.today) };
        let bytes = command.encode();
        let replies = self.state.apply(at, &[&bytes]).unwrap();
        self.log.push((at, bytes));
        self.state.take_changes();
        match Reply::decode(&replies[0]).unwrap() {
            Reply::Refused(refusal) => Err(refusal),
            reply => Ok(reply),
        }
    }

    /// Ticks as a leader does, until no work is left.
    pub(super) fn settle(&mut self) {
        let is_idle = (0..1_000).any(|_| {
            self.apply(&Command::Tick).unwrap();
            self.state.next_timer_us().is_none_or(|due| due > self.state.clock_us())
        });
        assert!(is_idle, "the work does not end");
    }

    pub(super) fn kill(&mut self) {
        let mut state = State::from_reader(&mut self.snapshot.as_slice()).unwrap();
        for (at, bytes) in &self.log {
            state.apply(*at, &[bytes]).unwrap();
        }
        assert!(
            state.to_bytes().unwrap() == self.state.to_bytes().unwrap(),
            "the restarted node differs"
        );
        self.state = state;
    }

    /// A department reports some columns of a row.
    pub(super) fn report(
        &mut self,
        (feed, key): (&str, usize),
        as_of: Date,
        cells: &[(&str, Cell)],
    ) {
        let table = civil::table(feed).unwrap();
        let (mut row, mut said) = (vec![Cell::Null; table.columns.len()], 1);
        row[0] = Cell::text(key.to_string());
        for (name, cell) in cells {
            let at = table.position(name).unwrap();
            row[at] = cell.clone();
            said |= 1 << at;
        }
        let row = FeedRow {
            seq: self.state.applied(),
            time_us: time_us(as_of),
            row: encode_row(&row).unwrap(),
        };
        let rows = vec![ToldRow { row, said, gone: false }];
        self.apply(&Command::TellRows {
            feed: feed.to_owned(),
            rows,
            rejected: 0,
            letters: Vec::new(),
        })
        .unwrap();
    }

    pub(super) fn enact(&mut self, text: String) {
        let pushed = self.apply(&Command::PushPolicy { text, author: "li".to_owned() });
        let Ok(Reply::Policy(text)) = pushed else { panic!("{pushed:?}") };
        let (policy, digest, actor) = (text.policy_id, text.digest, "wang".to_owned());
        self.apply(&Command::ApprovePolicy { policy, digest, actor }).unwrap();
    }

    /// Takes a step, with a second person if it needs one.
    pub(super) fn decide(
        &mut self,
        claim: &str,
        step: impl Fn(Said) -> ClaimStep,
    ) -> Result<(), Refusal> {
        for by in ["wang", "zhao"] {
            let said =
                Said { claim: claim.to_owned(), by: by.to_owned(), reason: "已核对".to_owned() };
            self.apply(&Command::StepClaim(Box::new(step(said))))?;
            let claims = &self.state.subsidies().claims;
            if claims.dossier(claim).open_proposal(claims.get(claim).unwrap()).is_none() {
                break;
            }
        }
        Ok(())
    }

    pub(super) fn pay(&mut self, step: PayoutStep) -> Result<(), Refusal> {
        let command = Command::StepPayout(Box::new(step));
        for _ in 0..1_000 {
            if self.apply(&command)? != Reply::Payout(Box::new(Done::UnderWay)) {
                return Ok(());
            }
        }
        panic!("{command:?} does not end");
    }
}

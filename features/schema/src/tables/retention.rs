//! The kinds of data that have a retention period, their tables, and what a deletion spares.

use serde::{Deserialize, Serialize};

use crate::calendar::DAY_US;
use crate::derived::CASE_RETENTION_US;
use crate::personal::{ACCOUNTS_YEARS, Residence};

/// Stored in the log: new kinds go to the end.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, derive_more::Display,
)]
#[display("{}", self.names().0)]
pub enum DataKind {
    Readings,
    Scores,
    Cases,
    Registers,
    Decisions,
    Payments,
    AuditLog,
    QueryLog,
    DeadLetters,
    /// Since level 18.
    Tasks,
}

impl DataKind {
    pub const ALL: [Self; 10] = [
        Self::Readings,
        Self::Scores,
        Self::Cases,
        Self::Registers,
        Self::Decisions,
        Self::Payments,
        Self::AuditLog,
        Self::QueryLog,
        Self::DeadLetters,
        Self::Tasks,
    ];

    /// Its name in commands, and in Chinese.
    pub fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::Readings => ("readings", "设备读数"),
            Self::Scores => ("scores", "评分"),
            Self::Cases => ("cases", "预警案件"),
            Self::Registers => ("register-history", "台账历史"),
            Self::Decisions => ("decisions", "决定记录"),
            Self::Payments => ("payments", "补贴和支付记录"),
            Self::AuditLog => ("audit-log", "审计日志"),
            Self::QueryLog => ("query-log", "查询日志"),
            Self::DeadLetters => ("dead-letters", "拒收数据"),
            Self::Tasks => ("tasks", "已结束的任务"),
        }
    }

    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.names().0 == name)
    }

    /// The shortest period in days, and the reason for it.
    pub fn minimum(self) -> (u32, &'static str) {
        match self {
            Self::Readings | Self::Cases | Self::Registers => {
                ((CASE_RETENTION_US / DAY_US) as u32, "the longest feature window reads that far")
            }
            Self::Tasks => (days_of_years(1), "a closed task keeps its rule from opening it again"),
            Self::Decisions => (days_of_years(3), "个人信息保护法, art. 56"),
            // The period begins at the end of the accounting year.
            Self::Payments => {
                (days_of_years(u32::from(ACCOUNTS_YEARS) + 1), "会计档案管理办法, art. 14")
            }
            Self::AuditLog => (184, "网络安全法 demands six months"),
            Self::Scores | Self::QueryLog | Self::DeadLetters => (1, "data is deleted by the day"),
        }
    }

    pub fn tables(self) -> impl Iterator<Item = &'static Aging> {
        AGING.iter().filter(move |aging| aging.kind == self)
    }
}

/// The most days that so many years can have.
pub fn days_of_years(years: u32) -> u32 {
    years.saturating_mul(365).saturating_add(years.div_ceil(4))
}

/// How the rows of a table expire.
#[derive(Clone, Copy, Debug)]
pub struct Aging {
    pub kind: DataKind,
    pub table: &'static str,
    /// The column that dates a row.
    pub time: &'static str,
    /// The column that [`Sweep::open`] has keys of.
    pub open: Option<&'static str>,
    pub spares: &'static [Spare],
}

/// Old rows that stay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Spare {
    /// The newest row for each value of these columns.
    Newest(&'static [&'static str]),
    /// The same among the old rows: it was still in force at the cutoff.
    InForce(&'static [&'static str]),
    /// The case in this column has a step after the cutoff.
    RecentCase(&'static str),
    /// The decision is about a benefit, or has a review or an outcome after the cutoff.
    LiveDecision,
    /// An SQL condition, with `$before` and `$through`.
    Where(&'static str),
}

const fn aging(
    kind: DataKind,
    (table, time): (&'static str, &'static str),
    open: Option<&'static str>,
    spares: &'static [Spare],
) -> Aging {
    Aging { kind, table, time, open, spares }
}

const CASE: Option<&str> = Some("alert_id");
const DECISION: Option<&str> = Some("decision_id");
const HOME: Option<&str> = Some("dwelling_id");
const PERSON: Option<&str> = Some("resident_key");
const RECENT_CASE: &[Spare] = &[Spare::RecentCase("alert_id")];
const LIVE_DECISION: &[Spare] = &[Spare::LiveDecision];
const NEWEST_OF_GRANT: &[Spare] = &[Spare::Newest(&["resident_key", "policy_id"])];
const CASE_VERSIONS: &[Spare] =
    &[Spare::Where("register NOT IN ('alert', 'case_row')"), Spare::RecentCase("key")];
/// Erasure and the features of residents need who lived where and wore what. The others are cases or records of
/// public money.
const REGISTER_VERSIONS: &[Spare] = &[
    Spare::Where(
        "register IN ('resident', 'household', 'population_row', 'attribution_row', 'alert', 'case_row', \
         'claim_row', 'subsidy', 'payment_leg', 'recon')",
    ),
    Spare::InForce(&["register", "key"]),
];
const PROVENANCE: &[Spare] = &[
    Spare::Where("table_name IN ('subsidy', 'payment_leg', 'recon')"),
    Spare::InForce(&["table_name", "row_key", "feed", "columns"]),
];
const RECENT_SILENCE: &[Spare] = &[Spare::Where(
    "silence_id IN (SELECT silence_id FROM hearth.civil.silence \
     WHERE greatest(ts, until_ts) >= $before AND log_index <= $through)",
)];
const BATCH_WITH_LINES: &[Spare] = &[Spare::Where(
    "batch_id IN (SELECT batch_id FROM hearth.civil.payout WHERE log_index <= $through)",
)];

/// In the order of deletion. The versions of cases in `register_history` go with their cases.
#[rustfmt::skip]
pub const AGING: &[Aging] = &[
    aging(DataKind::Readings, ("sensor_event", "ts"), HOME, &[]),
    aging(DataKind::Readings, ("sample_packet", "recv_ts"), HOME, &[]),
    aging(DataKind::Readings, ("event_record", "ts"), None, &[]),
    aging(DataKind::Readings, ("event_correction", "ts"), HOME, &[]),
    aging(DataKind::Readings, ("check_in_sample", "recv_ts"), HOME, &[]),
    aging(DataKind::Scores, ("score", "ts"), None, &[Spare::Newest(&["model", "entity"])]),
    aging(DataKind::Scores, ("risk_score", "ts"), None, &[Spare::Newest(&["model", "resident_key"])]),
    aging(DataKind::Scores, ("served_score", "ts"), None, &[]),
    aging(DataKind::Cases, ("alert", "closed_ts"), CASE, RECENT_CASE),
    aging(DataKind::Cases, ("notice", "ts"), CASE, RECENT_CASE),
    aging(DataKind::Cases, ("check_in", "ts"), CASE, RECENT_CASE),
    aging(DataKind::Cases, ("alarm_result", "recv_ts"), CASE, RECENT_CASE),
    aging(DataKind::Cases, ("register_history", "recv_ts"), Some("key"), CASE_VERSIONS),
    aging(DataKind::Cases, ("alert_history", "ts"), CASE, RECENT_CASE),
    aging(DataKind::Cases, ("silence", "ts"), None, RECENT_SILENCE),
    aging(DataKind::Registers, ("register_history", "recv_ts"), None, REGISTER_VERSIONS),
    aging(DataKind::Registers, ("row_provenance", "recv_ts"), None, PROVENANCE),
    aging(DataKind::Registers, ("supervision_event", "ts"), None, &[Spare::Newest(&["org_id", "kind"])]),
    aging(DataKind::Decisions, ("decision_review", "recorded_ts"), DECISION, LIVE_DECISION),
    aging(DataKind::Decisions, ("decision_outcome", "recorded_ts"), DECISION, LIVE_DECISION),
    aging(DataKind::Decisions, ("decision", "decided_ts"), DECISION, LIVE_DECISION),
    aging(DataKind::Payments, ("benefit_claim", "ts"), PERSON, &[]),
    aging(DataKind::Payments, ("benefit_decision", "recorded_ts"), Some("entity"), &[]),
    aging(DataKind::Payments, ("entitlement", "ts"), PERSON, NEWEST_OF_GRANT),
    aging(DataKind::Payments, ("payout", "ts"), PERSON, &[]),
    aging(DataKind::Payments, ("payout_batch", "ts"), None, BATCH_WITH_LINES),
    aging(DataKind::Payments, ("payout_hold", "ts"), PERSON, NEWEST_OF_GRANT),
    aging(DataKind::Payments, ("payout_payee", "ts"), PERSON, NEWEST_OF_GRANT),
    aging(DataKind::Payments, ("posting", "ts"), Some("owner"), &[]),
    aging(DataKind::Payments, ("recovery", "ts"), PERSON, &[]),
    aging(DataKind::Payments, ("canteen_meal", "recv_ts"), PERSON, &[]),
    aging(DataKind::AuditLog, ("access_log", "ts"), None, &[]),
    aging(DataKind::AuditLog, ("audit_log", "ts"), None, &[]),
    aging(DataKind::QueryLog, ("query_log", "ts"), None, &[]),
    aging(DataKind::DeadLetters, ("dead_letter", "last_ts"), None, &[]),
    aging(DataKind::Tasks, ("task", "closed_ts"), None, &[]),
];

/// A person on legal hold, with every household and home that they had.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldPerson {
    pub key: String,
    pub residence: Residence,
}

/// One deletion. The state keeps it for nodes and backups that still have the rows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sweep {
    pub kind: DataKind,
    /// The cutoff.
    pub before_us: i64,
    /// Rows of later entries stay.
    pub log_index: u64,
    pub held: Vec<HeldPerson>,
    /// The keys that open matters rest on, each with the time from which its rows stay.
    pub open: std::collections::BTreeMap<String, i64>,
}

impl Sweep {
    /// Whether it deletes every row that an earlier sweep did, so that nobody has to repeat that one.
    pub fn covers(&self, earlier: &Self) -> bool {
        let was_spared = |(key, since_us): (&String, &i64)| {
            *since_us >= earlier.before_us || earlier.open.get(key).is_some_and(|it| it <= since_us)
        };
        self.kind == earlier.kind
            && self.before_us >= earlier.before_us
            && self.held.iter().all(|person| earlier.held.contains(person))
            && self.open.iter().all(was_spared)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::civil;
    use crate::table::{ColumnType, Mode};

    /// Settings and proofs: small, and needed to understand or verify the rest.
    const KEPT_FOR_EVER: &str = "roster linkage_policy model_history model_assignment view_activation \
        policy_text saved_query report_edition \
        time_zone lake_file forgotten erased_entry";

    #[test]
    fn every_history_table_belongs_to_one_kind_or_is_kept_for_ever() {
        for table in civil::TABLES.iter().filter(|table| table.mode == Mode::History) {
            let kinds = AGING.iter().filter(|it| it.table == table.name);
            let kinds = kinds.filter(|it| it.spares != CASE_VERSIONS).count();
            let kept = KEPT_FOR_EVER.split_whitespace().filter(|it| *it == table.name).count();
            assert_eq!(kinds + kept, 1, "{}", table.name);
        }
        for aging in AGING {
            let table = civil::table(aging.table).unwrap();
            assert_eq!(table.columns[table.position(aging.time).unwrap()].kind, ColumnType::Time);
            assert!(aging.open.is_none_or(|column| table.position(column).is_some()));
        }
    }

    #[test]
    fn a_sweep_covers_an_earlier_one_unless_it_spares_what_that_deleted() {
        let sweep = |before_us, open: &[(&str, i64)]| Sweep {
            kind: DataKind::Cases,
            before_us,
            log_index: 0,
            held: Vec::new(),
            open: open.iter().map(|(key, since)| ((*key).to_owned(), *since)).collect(),
        };
        let first = sweep(10, &[("a", 5)]);
        assert!(sweep(20, &[]).covers(&first) && sweep(20, &[("a", 5), ("b", 10)]).covers(&first));
        assert!(!sweep(9, &[]).covers(&first) && !sweep(20, &[("b", 9)]).covers(&first));
        let held = vec![HeldPerson { key: "r1".to_owned(), residence: Residence::default() }];
        assert!(!Sweep { held, ..sweep(20, &[]) }.covers(&first));
    }
}

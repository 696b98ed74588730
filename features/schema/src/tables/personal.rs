//! Which rows of each table are about a person, and what an erasure does to them.
//!
//! Export, receipt and erasure all follow [`RULES`], in the state and in the warehouse.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::Selection;
use crate::table::{Cell, Table};

/// The residents that one entry of the audit log names. A longer answer has several entries.
pub const AUDITED_PEOPLE_MAX: usize = 10_000;

/// Replaces a text that named an erased person.
pub const ERASED: &str = "[erased]";
/// The last log index of something that has not ended.
pub const OPEN_END: u64 = i64::MAX.unsigned_abs();

/// Words of `resident.status` for who has died, and for who has moved away.
pub const DEAD: [&str; 7] = ["deceased", "dead", "died", "死亡", "已故", "去世", "亡故"];
pub const LEFT: [&str; 7] = ["moved", "moved_away", "moved_out", "left", "迁出", "已迁出", "搬离"];

/// How a person's rows are found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Link {
    /// One of these columns holds the key.
    Person(&'static [&'static str]),
    /// Rows of the households that had no other member.
    OwnHousehold,
    SharedHousehold,
    /// This column names a dwelling or one of its devices, while the person lived there alone.
    OwnHome(&'static str),
    /// Readings of the person's body, and those of their own home that are not of another's body.
    OwnReadings,
    /// Readings of a shared home that are of no known person's body.
    SharedHome,
    /// Corrected readings that this link found in `sensor_event` when they came.
    OldReadings(&'static Self),
    /// History that names the person as a device's wearer.
    Wearing,
    /// History of the devices in a home that the person had alone.
    OwnDevices,
    /// Rows of any dwelling in which the person lived.
    Dwelling,
    /// Rows of the cases that were filed under the person.
    Case,
    /// `entity` is the person, one of their rows or their own home.
    Entity,
    /// The same for ledger entries, which are about a benefit or not.
    Decision {
        benefit: bool,
    },
    /// History of register rows, which are erased or not.
    Versions {
        erased: bool,
    },
    Provenance {
        erased: bool,
    },
    /// One of these texts contains the key.
    Mention(&'static [&'static str]),
    /// An SQL condition with `$key`.
    Where(&'static str),
}

/// What an erasure does to rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    Erase,
    /// These columns lose their text.
    Blank(&'static [&'static str]),
    /// The row of a device stays, without its wearer and its [`DEVICE_TEXTS`].
    Unlink,
    /// The ledger entry is replaced by a row of `erased_entry`.
    Digest,
    /// Why the rows stay, and for how many years after the year of the newest.
    Keep(KeepReason, Option<u8>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeepReason {
    PublicMoney,
    AboutOthers,
    Dwelling,
    ProofOfRequest,
    AuditLog,
    Staff,
    SavedQuery,
}

const OWN: Link = Link::Person(&["resident_key"]);
/// For how many years records of public money are kept.
pub const ACCOUNTS_YEARS: u8 = 30;
const ACCOUNTS: Fate = Fate::Keep(KeepReason::PublicMoney, Some(ACCOUNTS_YEARS));
const SHARED: Fate = Fate::Keep(KeepReason::AboutOthers, None);
const PROPERTY: Fate = Fate::Keep(KeepReason::Dwelling, None);
const PROOF: Fate = Fate::Keep(KeepReason::ProofOfRequest, None);
const AUDIT: Fate = Fate::Keep(KeepReason::AuditLog, None);
const STAFF: Fate = Fate::Keep(KeepReason::Staff, None);
const BENEFIT: Link = Link::Decision { benefit: true };
const NO_BENEFIT: Link = Link::Decision { benefit: false };

const fn mention(
    table: &'static str,
    columns: &'static [&'static str],
) -> (&'static str, Link, Fate) {
    (table, Link::Mention(columns), Fate::Blank(columns))
}

/// In the order of erasure: rows that are found through others come first.
pub const RULES: &[(&str, Link, Fate)] = &[
    ("resident", OWN, Fate::Erase),
    ("relation", Link::Person(&["resident_key", "other_key"]), Fate::Erase),
    ("health_summary", OWN, Fate::Erase),
    ("assessment", OWN, Fate::Erase),
    ("service_record", OWN, Fate::Erase),
    ("meal", OWN, Fate::Erase),
    ("visit", OWN, Fate::Erase),
    ("absence", OWN, Fate::Erase),
    ("former_home", OWN, Fate::Erase),
    ("listed_amount", OWN, Fate::Erase),
    ("task", OWN, Fate::Erase),
    ("rescue_note", OWN, Fate::Erase),
    ("check_in", OWN, Fate::Erase),
    ("check_in_sample", OWN, Fate::Erase),
    ("monitoring_pause", Link::OwnHome("dwelling_id"), Fate::Erase),
    ("tag", OWN, Fate::Erase),
    ("death_case", OWN, Fate::Erase),
    ("household", Link::OwnHousehold, Fate::Erase),
    ("hardship", Link::OwnHousehold, Fate::Erase),
    ("resident_value", OWN, Fate::Erase),
    ("household_value", Link::OwnHousehold, Fate::Erase),
    ("register_history", Link::Versions { erased: true }, Fate::Erase),
    ("row_provenance", Link::Provenance { erased: true }, Fate::Erase),
    ("sensor_event", Link::OwnReadings, Fate::Erase),
    ("event_correction", Link::OldReadings(&Link::OwnReadings), Fate::Erase),
    ("event_record", OWN, Fate::Erase),
    ("event_correction", OWN, Fate::Erase),
    ("sample_packet", Link::OwnReadings, Fate::Erase),
    ("feat_window", OWN, Fate::Erase),
    ("risk_score", OWN, Fate::Erase),
    ("score", Link::Entity, Fate::Erase),
    ("served_score", Link::Entity, Fate::Erase),
    ("entitlement", OWN, Fate::Erase),
    ("restriction", OWN, Fate::Erase),
    ("double_payment", OWN, Fate::Erase),
    ("alert", OWN, Fate::Erase),
    ("alert_history", Link::Case, Fate::Erase),
    ("alarm_result", Link::Case, Fate::Erase),
    ("alarm_result", Link::OwnHome("dwelling_id"), Fate::Erase),
    ("notice", Link::Case, Fate::Erase),
    ("notice", Link::Person(&["person"]), Fate::Erase),
    ("decision_review", NO_BENEFIT, Fate::Digest),
    ("decision_outcome", NO_BENEFIT, Fate::Digest),
    ("decision", NO_BENEFIT, Fate::Digest),
    ("device", Link::Person(&[crate::civil::WEARER]), Fate::Unlink),
    ("register_history", Link::Wearing, Fate::Unlink),
    ("register_history", Link::OwnDevices, Fate::Blank(&DEVICE_TEXTS)),
    ("silence", Link::OwnHome("key"), Fate::Blank(&["reason"])),
    mention("silence", &["reason"]),
    mention("alert", &CASE_TEXTS),
    mention("alert_history", &["actor", "reason"]),
    mention("notice", &["reason"]),
    mention("event_correction", &["reason"]),
    mention("check_in", &["actor"]),
    mention("task", &["note", "answer"]),
    mention("visit", &["finding"]),
    mention("service_record", &["comment"]),
    mention("tag", &["reason"]),
    mention("rescue_note", &["key_holder", "advice", "medical"]),
    mention("dead_letter", &["source", "reason", "payload"]),
    mention("query_log", &["sql"]),
    ("subsidy", OWN, ACCOUNTS),
    ("benefit_claim", OWN, ACCOUNTS),
    ("payout", OWN, ACCOUNTS),
    ("payout_hold", OWN, ACCOUNTS),
    ("payout_payee", Link::Person(&["resident_key", "payee_key"]), ACCOUNTS),
    ("recovery", OWN, ACCOUNTS),
    ("canteen_meal", OWN, ACCOUNTS),
    ("benefit_decision", Link::Person(&["entity"]), ACCOUNTS),
    ("payout_batch", Link::Mention(&["reason"]), ACCOUNTS),
    ("posting", Link::Person(&["owner"]), ACCOUNTS),
    ("payment_leg", Link::Person(&["payer_key"]), ACCOUNTS),
    (
        "recon",
        Link::Where(
            "txn_id IN (SELECT txn_id FROM hearth.civil.payment_leg WHERE payer_key = $key)",
        ),
        ACCOUNTS,
    ),
    ("decision", BENEFIT, ACCOUNTS),
    ("decision_review", BENEFIT, ACCOUNTS),
    ("decision_outcome", BENEFIT, ACCOUNTS),
    ("register_history", Link::Versions { erased: false }, ACCOUNTS),
    ("row_provenance", Link::Provenance { erased: false }, ACCOUNTS),
    ("household", Link::SharedHousehold, SHARED),
    ("hardship", Link::SharedHousehold, SHARED),
    ("sensor_event", Link::SharedHome, SHARED),
    ("event_correction", Link::OldReadings(&Link::SharedHome), SHARED),
    ("sample_packet", Link::SharedHome, SHARED),
    ("dwelling", Link::Dwelling, PROPERTY),
    ("address", Link::Dwelling, PROPERTY),
    ("device", Link::Dwelling, PROPERTY),
    ("site_value", Link::Dwelling, PROPERTY),
    ("household_value", Link::SharedHousehold, SHARED),
    ("grid", Link::Person(&["leader_key"]), STAFF),
    ("roster", Link::Where("list_contains(list_concat(people, substitutes), $key)"), STAFF),
    ("saved_query", Link::Mention(&["text"]), Fate::Keep(KeepReason::SavedQuery, None)),
    ("access_log", Link::Where("list_contains(people, $key) OR object = $key"), AUDIT),
    ("audit_log", Link::Person(&["object"]), AUDIT),
    ("forgotten", OWN, PROOF),
    ("erasure", OWN, PROOF),
];

/// The texts in which other people's rows can name somebody, by table.
pub fn mentioning_texts() -> impl Iterator<Item = (&'static str, &'static [&'static str])> {
    RULES.iter().filter_map(|rule| match *rule {
        (table, Link::Mention(columns), Fate::Blank(_)) => Some((table, columns)),
        _ => None,
    })
}

/// The free texts of records that are kept. An erasure blanks those that a person wrote, in the rows that [`RULES`]
/// finds. A ledger entry leaves its digest first.
pub const KEPT_TEXTS: &[(&str, &str)] = &[
    ("benefit_claim", "reason"),
    ("benefit_claim", "papers"),
    ("benefit_decision", "reason"),
    ("payout_batch", "reason"),
    ("payout_hold", "reason"),
    ("payout_payee", "reason"),
    ("posting", "reason"),
    ("recovery", "reason"),
    ("decision_review", "reason"),
];

/// The free texts of register rows, which are erased with their rows. A device stays, and loses its [`DEVICE_TEXTS`].
pub const ROW_TEXTS: &[(&str, &str)] = &[
    ("visit", "finding"),
    ("service_record", "comment"),
    ("tag", "reason"),
    ("rescue_note", "key_holder"),
    ("rescue_note", "advice"),
    ("rescue_note", "medical"),
    ("device", DEVICE_TEXTS[0]),
    ("device", DEVICE_TEXTS[1]),
    // Codes, for which a sender may use other words. Alarms depend on them, so they are only masked.
    ("device", "kind"),
    ("device", "health"),
];

/// The columns that an erasure empties in the devices that the person wore or had alone.
pub const DEVICE_TEXTS: [&str; 2] = ["model", "room"];

/// Which texts an erasure blanks in rows that stay. It depends on the level, and each includes those before it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ErasedTexts {
    #[default]
    None,
    /// [`KEPT_TEXTS`].
    OfRecords,
    /// [`DEVICE_TEXTS`].
    OfDevices,
}

/// Passes a row's [`ROW_TEXTS`] through `mask`, and returns whether that changed any.
pub fn mask_row_texts(table: &Table, row: &mut [Cell], mut mask: impl FnMut(&mut String)) -> bool {
    let mut has_changed = false;
    for at in ROW_TEXTS.iter().filter(|it| it.0 == table.name).filter_map(|it| table.position(it.1))
    {
        if let Some(Cell::Text(text)) = row.get_mut(at) {
            let before = text.clone();
            mask(text);
            has_changed |= *text != before;
        }
    }
    has_changed
}

/// The columns of `alert` in which another person's case can name somebody.
pub const CASE_TEXTS: [&str; 3] = ["assignee", "outcome", "reference"];

/// The log entries during which somebody lived in a dwelling.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Stay {
    pub dwelling: String,
    pub first_index: u64,
    pub last_index: u64,
}

/// Households and stays.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Residence {
    pub households: Vec<String>,
    pub stays: Vec<Stay>,
}

/// Asks what a person's records have added to the features of their other keys, such as a canteen.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SharedRecordsQuery {
    /// The person and their merged duplicates.
    pub residents: BTreeSet<String>,
    pub selections: Vec<Selection>,
    /// The warehouse must have recorded this entry.
    pub read_index: u64,
}

/// The answer. It has no values, since it goes into the log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedRecords {
    /// For the kind of every selection that was asked for, the number of records under each key.
    pub counts: BTreeMap<String, BTreeMap<String, i32>>,
    pub read_index: u64,
}

/// The erasure of one person. The state keeps it for nodes that have yet to carry it out.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erasure {
    pub key: String,
    pub actor: String,
    pub reason: String,
    /// What the person shared with nobody.
    pub own: Residence,
    /// Set when it is applied. So is the time, unless a restore repeats an erasure.
    pub log_index: u64,
    pub time_us: i64,
    /// Only in the command: the state does not keep it.
    #[serde(skip)]
    pub shared_records: Option<SharedRecords>,
}

impl Erasure {
    /// Its row of `erasure`.
    pub fn to_row(&self) -> Vec<Cell> {
        let texts = [&self.key, &self.actor, &self.reason].map(Cell::text);
        texts
            .into_iter()
            .chain([Cell::Time(self.time_us), Cell::Int(self.log_index as i64)])
            .collect()
    }

    /// The stays that had not ended, which a repeated erasure continues.
    pub fn open_stays(&self) -> Vec<Stay> {
        self.own.stays.iter().filter(|stay| stay.last_index == self.log_index).cloned().collect()
    }
}

/// Whether a text contains a key as a whole word.
pub fn mentions(text: &str, key: &str) -> bool {
    let is_word = |sign: char| sign.is_ascii_alphanumeric() || "_-".contains(sign);
    text.match_indices(key).any(|(at, _)| {
        !text[..at].ends_with(is_word) && !text[at + key.len()..].starts_with(is_word)
    })
}

/// [`mentions`] in SQL.
pub fn mentions_sql(expression: &str, key: &str) -> String {
    let key = crate::sql::literal(key);
    format!(r"regexp_matches({expression}, '(^|[^\w-])' || regexp_escape({key}) || '($|[^\w-])')")
}

/// Replaces a text that contains a key.
pub fn blank_mention(text: &mut String, key: &str) {
    if mentions(text, key) {
        ERASED.clone_into(text);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::civil;

    const ABOUT_NO_RESIDENT: &str = "region building policy policy_text case_event supervision_event organisation \
        organisation_place region_outline region_path region_successor \
        org_month cemetery model_registry report_catalog metric_def linkage_policy time_zone
        model_version model_history model_assignment model_tag model_alias view_activation \
        model_validation model_shadow feature_view report_edition lake_file site_table event_kind erased_entry list_coverage";

    #[test]
    fn every_table_says_what_an_erasure_does_to_it() {
        for table in civil::TABLES {
            let has_rule = RULES.iter().any(|(name, ..)| *name == table.name);
            let is_exempt = ABOUT_NO_RESIDENT.split_whitespace().any(|name| name == table.name);
            assert_ne!(has_rule, is_exempt, "{}", table.name);
            assert!(has_rule || table.position("resident_key").is_none(), "{}", table.name);
        }
    }

    #[test]
    fn no_record_of_money_keeps_a_reason() {
        for (name, ..) in RULES.iter().filter(|rule| rule.2 == ACCOUNTS) {
            let has_reason = civil::table(name).unwrap().position("reason").is_some();
            assert_eq!(KEPT_TEXTS.contains(&(name, "reason")), has_reason, "{name}");
        }
    }

    #[test]
    fn a_key_within_a_longer_key_is_no_mention() {
        assert!(mentions("r12 and r1.", "r1") && mentions("告知r1的女儿", "r1"));
        assert!(!mentions("r12, xr1, r1-b", "r1"));
    }
}

//! The tables of the schema `civil`: a district's registers, what the cluster keeps current, and
//! what it writes down for good.

use crate::table::{Column, ColumnType, Mode, Table};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

macro_rules! tables {
    ($($mode:ident $name:ident [$key:literal] { $($column:ident $kind:ident),* $(,)? })*) => {
        /// Every table, in the order in which they are documented.
        pub const TABLES: &[Table] = &[$(Table {
            name: stringify!($name),
            mode: Mode::$mode,
            key: $key,
            columns: &[$(Column { name: stringify!($column), kind: ColumnType::$kind }),*],
        }),*];

        /// The place of a table in [`TABLES`]. Each row of a load asks for it several times.
        pub fn position(name: &str) -> Option<usize> {
            #[expect(non_camel_case_types, reason = "named as the tables")]
            enum Place { $($name),* }
            match name {
                $(stringify!($name) => Some(Place::$name as usize),)*
                _ => None,
            }
        }
    };
}

/// The table of that name.
pub fn table(name: &str) -> Option<&'static Table> {
    TABLES.get(position(name)?)
}

/// Tables that gained columns at their end after a release: how many they had before, and the level that added them.
pub(crate) const ORIGINAL_WIDTHS: [(&str, usize, u32); 4] = [
    ("service_record", 11, 8),
    ("device", 10, 17),
    ("served_score", 6, 19),
    ("decision_outcome", 15, 19),
];

/// The column of `device` that names its wearer or sleeper. Called `resident_key`, it would make that name ambiguous
/// in every existing query that joins devices to residents.
pub const WEARER: &str = "wearer_key";
/// The wearer, and their first and last day.
pub const WEARING: [&str; 3] = [WEARER, "worn_from", "worn_to"];

/// Kinds of device that measure one person, so that they need a wearer in a shared home.
pub const PERSONAL_DEVICES: [&str; 6] =
    ["wear", "bed", "resp", "respiration", "heart_rate", "steps"];

/// A table travels as its name.
impl Serialize for Table {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name)
    }
}

impl<'de> Deserialize<'de> for &'static Table {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let name = <&str>::deserialize(deserializer)?;
        table(name).ok_or_else(|| D::Error::custom(format!("there is no table {name}")))
    }
}

// Every register row says which department it came from (`src_dept`) and when it held (`as_of`).
tables! {
    Reference region [1] { code12 Text, parent Text, level1_5 Int, name Text, type Text, lon Real, lat Real, valid_from Date, valid_to Date, src_dept Text, as_of Time }
    Reference grid [1] { grid_id Text, community Text, leader_key Text, households Int, area_m2 Real, src_dept Text, as_of Time }
    Reference building [1] { building_id Text, grid_id Text, addr_code Text, year_built Int, storeys Int, lift Bool, gas_pipe_year Int, lon Real, lat Real, src_dept Text, as_of Time }
    Reference dwelling [1] { dwelling_id Text, building_id Text, unit_no Text, room_no Text, floor Int, area_m2 Real, tenure Text, adapted_flag Bool, src_dept Text, as_of Time }
    Reference household [1] { household_id Text, dwelling_id Text, size Int, type Text, income_pc Real, rigid_exp_12m Real, asset_flag Bool, assist_class Text, src_dept Text, as_of Time }
    Reference resident [1] { resident_key Text, id_mask Text, name_mask Text, sex Text, birth_ym Text, ethnic_code Text, hukou_code12 Text, household_id Text, living Text, marital Text, edu Text, disab_type Text, disab_level Int, bereaved_only_child Bool, party Bool, status Text, death_date Date, src_dept Text, as_of Time }
    Reference relation [3] { resident_key Text, other_key Text, kind Text, phone_mask Text, consent Bool, distance_km Real, src_dept Text, as_of Time }
    Reference health_summary [1] { resident_key Text, chronic_codes Texts, drugs_n Int, bmi Real, vision Int, hearing Int, cognition_score Int, dep_score Int, falls_12m Int, gait_aid Bool, vertigo Bool, updated Time, src_dept Text, as_of Time }
    Reference assessment [1] { assess_id Text, resident_key Text, scale Text, items Ints, total Int, level1_5 Int, assessor Text, date Date, valid_to Date, src_dept Text, as_of Time }
    Reference device [1] { device_id Text, dwelling_id Text, kind Text, model Text, installed Time, last_seen Time, battery Real, health Text, src_dept Text, as_of Time, wearer_key Text, room Text, worn_from Date, worn_to Date }
    History sensor_event [2] { source Text, event_id Text, device_id Text, dwelling_id Text, ts Time, kind Text, value Real, unit Text, quality Text, recv_ts Time, boot_id Int, seq Int, log_index Int }
    Current feat_window [2] { resident_key Text, window Text, end_ts Time, dwelling_id Text, door_n Int, motion_n Int, max_gap_h Real, night_out_n Int, resp_mean Real, resp_sd Real, apnoea_idx Real, gas_max Real, gas_alarm_n Int, smoke_n Int, gait_speed Real, gait_delta28 Real, meal_n Int, z_inactivity Real, missing_share Real }
    Current alert [1] { alert_id Text, dwelling_id Text, resident_key Text, region Text, kind Text, severity Text, level Int, raised_ts Time, evidence Texts, model Text, model_ver Text, condition Text, state Text, L1_ts Time, L2_ts Time, L3_ts Time, due_ts Time, closed_ts Time, outcome Text, decision_id Text, log_index Int, turn Int, event_ts Time, opened_ts Time, ack_ts Time, dispatch_ts Time, arrive_ts Time, feedback_ts Time, verify_ts Time, missed Texts, escalations Int, reopened Int, assignee Text, closed_as Text, reference Text, merged_into Text, suppressed_by Text, silent_until Time }
    Reference subsidy [1] { grant_id Text, resident_key Text, policy_id Text, policy_ver Int, amount_fen Int, period Text, state Text, match Text, missing Texts, reviewer Text, paid_ts Time, src_dept Text, as_of Time }
    Reference policy [2] { policy_id Text, ver Int, name Text, rule_json Text, from Date, to Date, budget_fen Int, src_dept Text, as_of Time }
    Reference service_record [1] { rec_id Text, resident_key Text, org_id Text, kind Text, ts Time, minutes Int, price_fen Int, subsidy_fen Int, score1_5 Int, src_dept Text, as_of Time, wait_minutes Int, comment Text }
    Reference meal [1] { meal_id Text, resident_key Text, canteen_id Text, ts Time, price_fen Int, subsidy_fen Int, delivered Bool, src_dept Text, as_of Time }
    Reference visit [1] { visit_id Text, resident_key Text, tier Text, due Date, done_ts Time, worker Text, finding Text, next_due Date, src_dept Text, as_of Time }
    Reference case_event [2] { case_id Text, seq Int, stage Text, ts Time, grid_id Text, unit Text, actor Text, cat Text, deadline Time, src_dept Text, as_of Time }
    History supervision_event [2] { org_id Text, check_id Text, kind Text, ts Time, result Text, due Date, next_due Date, score Real, inspector Text, finding Text, src_dept Text, as_of Time, log_index Int }
    History row_provenance [4] { table_name Text, row_key Text, feed Text, seq Int, columns Texts, src_dept Text, source_ts Time, recv_ts Time, log_index Int, withdrawn Bool }
    Current dead_letter [1] { slot Int, door Text, source Text, reason Text, payload Text, bytes Int, times Int, first_ts Time, last_ts Time, log_index Int }
    Reference organisation [1] { org_id Text, kind Text, name Text, street Text, founded Date, grade Text, capacity Int, status Text, src_dept Text, as_of Time }
    Reference org_month [2] { org_id Text, ym Text, events Int, people Int, reports Int, annual_check Text, funds_fen Int, vol_hours Real, activity_idx Real, rank Int, dormant_p Real, src_dept Text, as_of Time }
    Reference tag [3] { resident_key Text, tag_code Text, ver Int, source Text, value Text, score Real, from Date, to Date, reason Text, src_dept Text, as_of Time }
    History risk_score [4] { resident_key Text, model Text, ver Text, ts Time, p Real, band Text, reasons Reasons, calib_id Text, feature_hash Text, model_sha256 Text, log_index Int, coverage Real }
    Reference hardship [2] { household_id Text, ym Text, idx Real, dept_flags Int, overlap_n Int, reasons Texts, verified_state Text, src_dept Text, as_of Time }
    Reference death_case [1] { case_id Text, resident_key Text, died Date, cremated Date, disposal_form Text, cemetery_id Text, steps Int, satisfaction Int, src_dept Text, as_of Time }
    Reference cemetery [1] { cem_id Text, lon Real, lat Real, graves_total Int, graves_left Int, niches_left Int, sold_12m Int, area_m2 Real, src_dept Text, as_of Time }
    Reference payment_leg [2] { party Text, txn_id Text, payer_key Text, period Text, amount_fen Int, ts Time, src_dept Text, as_of Time }
    Reference recon [2] { period Text, txn_id Text, state Text, diff_fen Int, src_dept Text, as_of Time }
    Reference model_registry [2] { model Text, version Text, owner Text, purpose Text, pia_id Text, card Text, src_dept Text, as_of Time }
    History audit_log [1] { audit_id Int, ts Time, who Text, role Text, purpose Text, action Text, object Text, rows Int, hash Text, log_index Int }
    Reference report_catalog [1] { report_id Text, title Text, domain Text, owner Text, schedule Text, version Int, src_dept Text, as_of Time }
    Reference metric_def [2] { metric_id Text, ver Int, name Text, formula Text, unit Text, owner Text, src_dept Text, as_of Time }
    History decision [1] { decision_id Text, seq Int, entity Text, model Text, version Text, model_sha256 Text, package_sha256 Text, view Text, view_fingerprint Text, as_of Time, read_index Int, score Real, band Text, base Real, link Text, contributions Text, features Text, caller Text, purpose Text, policy Text, effect Text, outcome Text, human_reviewer Text, decided_ts Time, term Int, previous_hash Text, hash Text, log_index Int }
    History decision_review [2] { decision_id Text, seq Int, decision_seq Int, decision_hash Text, entity Text, reviewer Text, verdict Text, reason Text, recorded_ts Time, term Int, previous_hash Text, hash Text, log_index Int }
    History decision_outcome [2] { decision_id Text, seq Int, entity Text, model Text, version Text, score Real, scored_ts Time, observed Real, observed_ts Time, source Text, recorded_ts Time, term Int, previous_hash Text, hash Text, log_index Int, request_id Text, row_index Int }
    History alert_history [2] { alert_id Text, seq Int, from_state Text, to_state Text, actor Text, ts Time, reason Text, log_index Int, actor_role Text, event_ts Time }
    History notice [2] { notice_id Text, seq Int, alert_id Text, step Int, level Int, person Text, role Text, what Text, state Text, attempts Int, ts Time, next_ts Time, provider_id Text, reason Text, log_index Int }
    History roster [4] { level Int, region Text, version Int, shift Int, name Text, bands Texts, days Ints, people Texts, substitutes Texts, absent Texts, actor Text, ts Time, log_index Int }
    History silence [2] { silence_id Text, seq Int, what Text, scope Text, key Text, kinds Texts, mode Text, actor Text, reason Text, from_ts Time, until_ts Time, hazards_until_ts Time, cases Int, ts Time, log_index Int }
    History linkage_policy [2] { version Int, policy Int, utc_offset_min Int, kinds Texts, severities Texts, bands Texts, tell_at_once Ints, ack_s Ints, dispatch_s Ints, arrive_s Ints, feedback_s Ints, verify_s Ints, actor Text, ts Time, log_index Int }
    Current model_version [2] { model Text, version Text, state Text, format Text, entity Text, view Text, model_sha256 Text, author Text, approver Text, registered_ts Time, changed_ts Time, log_index Int, reason Text, share Int, killed Bool }
    History model_history [2] { model Text, seq Int, version Text, action Text, from_state Text, to_state Text, actor Text, ts Time, reason Text, share Int, forced Bool, log_index Int }
    Current model_validation [3] { model Text, version Text, node Int, outcome Text, reason Text, checked_by Text, golden_rows Int, took_ms Int, row_us Real, ts Time }
    Current model_shadow [2] { model Text, version Text, against Text, rows Int, mean_difference Real, max_difference Real, band_changes Int, errors Int, dropped Int, shadow_us Real, active_us Real }
    Current feature_view [2] { view Text, version Int, entity Text, fingerprint Text, features Texts, state Text, author Text, models Texts, pushed_ts Time, log_index Int }
    History register_history [4] { register Text, key Text, log_index Int, seq Int, events_before Int, recv_ts Time, cells Text }
    History query_log [1] { query_id Int, ts Time, who Text, sql Text, rows Int, elapsed_us Int, status Text }
    History benefit_claim [2] { claim_id Text, seq Int, resident_key Text, policy_id Text, channel Text, step Text, from_state Text, to_state Text, actor Text, reason Text, facts Texts, papers Texts, decision_id Text, ts Time, log_index Int }
    History benefit_decision [2] { decision_id Text, seq Int, claim_id Text, entity Text, policy_id Text, policy_sha256 Text, month Text, inputs Text, answer Text, effect Text, amount_fen Int, from_month Text, until_month Text, actor Text, reason Text, recorded_ts Time, term Int, previous_hash Text, hash Text, log_index Int }
    History payout [3] { batch_id Text, line Int, state Text, policy_id Text, resident_key Text, month Text, part Text, attempt Int, fen Int, claim Text, code Text, ts Time, log_index Int }
    History payout_batch [2] { batch_id Text, seq Int, state Text, month Text, lines Int, fen Int, paid_lines Int, paid_fen Int, returned_lines Int, returned_fen Int, left_out Int, sha256 Text, actor Text, reason Text, ts Time, log_index Int }
    History payout_hold [4] { policy_id Text, resident_key Text, log_index Int, state Text, until_month Text, actor Text, reason Text, ts Time }
    History posting [3] { entry Int, account Text, owner Text, fen Int, balance_fen Int, what Text, batch_id Text, actor Text, reason Text, ts Time, log_index Int }
    History recovery [2] { claim_id Text, seq Int, state Text, policy_id Text, resident_key Text, from_month Text, to_month Text, fen Int, left_fen Int, moved_fen Int, moved_by Text, actor Text, reason Text, ts Time, log_index Int }
    History canteen_meal [1] { meal_id Text, canteen_id Text, resident_key Text, day Date, meal_time Text, ts Time, price_fen Int, subsidy_fen Int, cause Text, other_canteen Text, death_known_ts Time, offline Bool, look Bool, recv_ts Time, log_index Int }
    History entitlement [3] { resident_key Text, policy_id Text, log_index Int, was Text, match Text, ts Time }
    History policy_text [2] { policy_id Text, seq Int, digest Text, name Text, state Text, actor Text, reason Text, text Text, ts Time, log_index Int }
    History access_log [1] { seq Int, ts Time, who Text, role Text, purpose Text, came_from Text, action Text, object Text, detail Text, tables Texts, people Texts, region Text, rows Int, reason Text, previous_hash Text, hash Text, log_index Int }
    History forgotten [1] { resident_key Text, actor Text, reason Text, ts Time, log_index Int }
    History saved_query [1] { seq Int, name Text, version Int, step Text, kind Text, text Text, shared Bool, schedule Text, actor Text, ts Time, log_index Int }
    History report_edition [2] { report Text, known_at Time, version Int, ts Time, log_index Int }
    History lake_file [1] { path Text, month Text, from_ts Time, until_ts Time, first_index Int, last_index Int, rows Int, bytes Int, sha256 Text, ts Time, log_index Int }
    History sample_packet [1] { seq Int, source Text, event_id Text, device_id Text, dwelling_id Text, ts Time, interval_us Int, samples Int, x Ints, y Ints, z Ints, recv_ts Time, log_index Int }
    Current event_kind [1] { kind Text, unit Text, min Real, max Real, actor Text }
    History served_score [4] { model Text, version Text, entity Text, ts Time, score Real, log_index Int, request_id Text, row_index Int, features Text, request_values Text }
    History score [2] { log_index Int, seq Int, model Text, version Text, entity Text, entity_kind Text, region Text, ts Time, score Real, band Text, reasons Reasons, read_index Int, coverage Real }
    Current restriction [1] { resident_key Text, actor Text, reason Text, ts Time, log_index Int }
    Current erasure [1] { resident_key Text, actor Text, reason Text, ts Time, log_index Int }
    History erased_entry [1] { seq Int, erasure_index Int, content_sha256 Text, recorded_ts Time, previous_hash Text, hash Text, log_index Int }
    Reference address [1] { dwelling_id Text, text Text, community Text, estate Text, building Text, unit Text, room Text, village_group Text, number Text, src_dept Text, as_of Time }
    Reference organisation_place [1] { org_id Text, address Text, lon Real, lat Real, src_dept Text, as_of Time }
    Reference region_outline [1] { code12 Text, geojson Text, src_dept Text, as_of Time }
    Reference region_successor [1] { code12 Text, successor Text, src_dept Text, as_of Time }
    Current site_table [1] { table_name Text, declaration Text, actor Text, ts Time, log_index Int }
    Reference resident_value [4] { resident_key Text, about Text, field Text, item Text, number Real, text Text, day Date, src_dept Text, as_of Time }
    Reference household_value [4] { household_id Text, about Text, field Text, item Text, number Real, text Text, day Date, src_dept Text, as_of Time }
    Reference site_value [4] { row_key Text, about Text, field Text, item Text, number Real, text Text, day Date, src_dept Text, as_of Time }
    History time_zone [2] { log_index Int, since Time, name Text, utc_offset_min Int, ts Time }
    Current region_path [1] { code12 Text, current Text, street Text, district Text, scopes Texts }
    History payout_payee [5] { resident_key Text, policy_id Text, log_index Int, state Text, payee_key Text, actor Text, reason Text, ts Time }
    Current double_payment [3] { resident_key Text, policy_id Text, period Text, amount_fen Int, finding Text, other_district Text, person_hash Text }
    Reference absence [1] { absence_id Text, resident_key Text, reason Text, from_ts Time, until_ts Time, actor Text, src_dept Text, as_of Time }
    Current monitoring_pause [1] { dwelling_id Text, paused Bool, cause Text, ts Time, paused_s Int, log_index Int }
    History model_assignment [1] { seq Int, purpose Text, model Text, from_ts Time, actor Text, reason Text, log_index Int }
    Current task [1] { task_id Text, state Text, kind Text, entity Text, entity_kind Text, resident_key Text, region Text, action Text, role Text, assignee Text, urgency Real, opened_ts Time, due Date, retry_on Date, attempts Int, model Text, version Text, score Real, band Text, scored_ts Time, reasons Reasons, signs Int, alert_id Text, visit_id Text, note Text, opened_by Text, outcome Text, answer Text, closed_by Text, closed_ts Time }
    Reference rescue_note [1] { resident_key Text, key_holder Text, advice Text, medical Text, check_in Bool, src_dept Text, as_of Time }
    History check_in [2] { alert_id Text, seq Int, resident_key Text, dwelling_id Text, kind Text, model Text, version Text, event_ts Time, asked_ts Time, ts Time, result Text, late Bool, actor Text, via Text, log_index Int }
    History check_in_sample [3] { alert_id Text, device_id Text, ts Time, resident_key Text, dwelling_id Text, offsets_us Ints, x Ints, y Ints, z Ints, recv_ts Time, log_index Int }
    Reference former_home [2] { resident_key Text, dwelling_id Text, moved_on Date, src_dept Text, as_of Time }
    Reference list_coverage [5] { table_name Text, month Text, region Text, benefit Text, list Text, covered Bool, stray_rows Int, left_out Int, src_dept Text, as_of Time }
    Reference listed_amount [2] { resident_key Text, benefit Text, month Text, amount_fen Int, src_dept Text, as_of Time }
    History alarm_result [2] { log_index Int, seq Int, source Text, event_id Text, device_id Text, dwelling_id Text, kind Text, ts Time, recv_ts Time, result Text, alert_id Text, held_by Text, doubt Text }
    Current model_tag [3] { model Text, version Text, tag Text, value Text }
    Current model_alias [2] { model Text, alias Text, version Text }
    History view_activation [1] { seq Int, view Text, version Int, actor Text, reason Text, ts Time, log_index Int }
    History event_record [2] { source Text, event_id Text, kind Text, ts Time, fields Text, keys Text, resident_key Text, recv_ts Time, log_index Int }
    History event_correction [3] { source Text, event_id Text, event_index Int, withdrawn Bool, actor Text, reason Text, recv_ts Time, kind Text, ts Time, event_recv_ts Time, device_id Text, dwelling_id Text, value Real, unit Text, quality Text, boot_id Int, seq Int, fields Text, keys Text, resident_key Text, log_index Int }
}

/// Positions in the table `score`.
pub const SCORE_MODEL: usize = 2;
pub const SCORE_ENTITY: usize = 4;

/// The columns that say who somebody is, by their tables. Of whoever is forgotten they are empty, in each row whose
/// first two cells of the key have the person. No policy and no rule reads one of them.
pub const IDENTIFIERS: [(&str, &[&str]); 2] =
    [("resident", &["id_mask", "name_mask"]), ("relation", &["phone_mask"])];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_unique_and_keys_exist() {
        for (at, each) in TABLES.iter().enumerate() {
            assert!(each.key >= 1 && each.key <= each.columns.len(), "{}", each.name);
            assert!(TABLES[..at].iter().all(|other| other.name != each.name), "{}", each.name);
            for (at, column) in each.columns.iter().enumerate() {
                assert!(each.columns[..at].iter().all(|other| other.name != column.name));
            }
            if each.mode == Mode::Reference {
                assert!(each.position("src_dept").is_some(), "{}", each.name);
            }
        }
    }
}

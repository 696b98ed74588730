//! What a restriction or an erasure does to one person.

use super::texts;
use proto::hearth::ReceiptLine;
use replica::Replica;
use replica::masking::Masker;
use schema::Text;
use schema::identity::TextKind;
use schema::personal::{DEVICE_TEXTS, Fate, KeepReason, Link, OPEN_END, Residence};
use schema::site::NOTHING;
use state::State;
use state::city::Stage;
use tonic::{Code, Status};
use warehouse::{Subject, Warehouse};

/// A message about a list of keys.
type ListText = fn(String) -> Text;

/// A line for each rule that finds rows. `None` if the key occurs at most in texts and logs, as a mistyped one
/// does. Blocks.
pub(super) fn lines(
    warehouse: &Warehouse,
    subject: &Subject,
    has_entry: bool,
    kept: &[super::export::Kept],
) -> Result<Option<Vec<ReceiptLine>>, Status> {
    let (mut lines, mut is_known) = (Vec::new(), has_entry);
    if has_entry {
        let why = texts::erasure_destroys_key();
        let [table, outcome] = [super::export::VAULT, "erased"].map(str::to_owned);
        lines.push(ReceiptLine {
            table,
            rows: 1,
            outcome,
            why: why.encode(),
            until: String::new(),
        });
    }
    for (table, outcome, rows) in kept.iter().filter(|(.., rows)| !rows.is_empty()) {
        let [table, outcome] = [*table, *outcome].map(str::to_owned);
        lines.push(ReceiptLine {
            table,
            rows: rows.len() as u64,
            outcome,
            ..ReceiptLine::default()
        });
    }
    for selection in subject.selections() {
        let (rows, year) = warehouse.count_selection(&selection)?;
        if rows == 0 {
            continue;
        }
        is_known |= !matches!(selection.link, Link::Mention(_) | Link::Where(_));
        let (outcome, why, years) = match selection.fate {
            Fate::Erase => ("erased", Text::default(), None),
            Fate::Blank(_) => ("blanked", texts::erasure_blanks_texts(), None),
            Fate::Unlink => ("blanked", texts::erasure_unlinks_device(), None),
            Fate::Digest => ("digest", texts::erasure_keeps_digest(), None),
            Fate::Keep(reason, years) => ("kept", why_kept(reason), years),
        };
        let until =
            year.zip(years).map(|(year, years)| format!("{}-12-31", year + i64::from(years)));
        let [table, outcome, why] =
            [selection.table.name, outcome, &why.encode()].map(str::to_owned);
        lines.push(ReceiptLine { table, rows, outcome, why, until: until.unwrap_or_default() });
    }
    Ok(is_known.then_some(lines))
}

fn why_kept(reason: KeepReason) -> Text {
    match reason {
        KeepReason::PublicMoney => texts::kept_as_public_money(),
        KeepReason::AboutOthers => texts::kept_about_others(),
        KeepReason::Dwelling => texts::kept_for_dwelling(),
        KeepReason::ProofOfRequest => texts::kept_as_proof(),
        KeepReason::AuditLog => texts::kept_in_audit_log(),
        KeepReason::Staff => texts::kept_as_staff(),
        KeepReason::SavedQuery => texts::kept_in_saved_query(),
    }
}

/// For the confirmation only, so that a wrong key is noticed. A receipt is filed, and must not describe anybody.
pub(super) fn describe(state: &State, key: &str) -> Option<String> {
    let person = portrait::person(&portrait::head(state, key)?);
    let (home, age) = (person.home.unwrap_or_default(), person.age.map(texts::person_aged));
    let [building, room] = if home.address.is_empty() {
        [home.building_id, home.room]
    } else {
        [home.address, String::new()]
    };
    let place = [home.community, building, room].map(Text::from);
    let parts = [person.name.into(), age.unwrap_or_default()].into_iter().chain(place);
    Some(texts::person_described(Text::join(parts.filter(|it| !it.is_empty()), ", ")).encode())
}

pub(super) fn order(replica: &Replica, actor: &str, reason: &str) -> String {
    let reason = Masker::new(replica).text(TextKind::Prose, reason);
    let now_us = replica::clock::now_us();
    let local = replica.machine().read().zone().text(now_us).replace('T', " ");
    let local = format!("{local:.16}");
    let time = schema::utc::text(now_us);
    if actor.is_empty() {
        return texts::privacy_ordered_without_actor(time, reason, local).encode();
    }
    texts::privacy_ordered(actor, time, reason, local).encode()
}

pub(super) fn of_restriction(state: &State, key: &str, lift: bool) -> Result<Vec<String>, Status> {
    if state.erasures().get(key).is_some() {
        return Err(proto::status(Code::FailedPrecondition, texts::person_is_erased(key)));
    }
    let all: &[Text] = match (lift, state.is_restricted(key)) {
        (true, false) => &[texts::restriction_absent()],
        (true, true) => &[texts::restriction_lifted()],
        (false, _) => &[
            texts::restriction_keeps_data(),
            texts::restriction_keeps_rules(),
            texts::restriction_stops_models(),
            texts::restriction_hides_from_lists(),
            texts::restriction_hides_tasks(),
            texts::restriction_keeps_payments(),
        ],
    };
    Ok(all.iter().map(Text::encode).collect())
}

pub(super) fn of_erasure(state: &State, key: &str, own: &Residence) -> Vec<String> {
    let mut all = vec![texts::erasure_is_final(), texts::erasure_stops_scores()];
    let mut add = |message: ListText, keys: Vec<&str>| {
        if !keys.is_empty() {
            all.push(message(keys.join(", ")));
        }
    };
    let cases = |outlasts: bool| {
        let open = state.cases().alerts.iter().filter(|it| it.resident_key == key && it.is_open());
        open.filter(|it| it.outlasts_erasure(state.homes()) == outlasts)
            .map(|it| it.alert_id.as_str())
            .collect()
    };
    add(texts::erasure_deletes_cases, cases(false));
    add(texts::erasure_keeps_cases, cases(true));
    of_payments(state, key, &mut add);
    let household = state.rows().text("resident", key, "household_id").unwrap_or_default();
    let members =
        state.homes().residents_of_household(household).into_iter().filter(|it| *it != key);
    let claims =
        members.flat_map(|it| state.subsidies().claims.of(it)).filter(|claim| claim.is_live());
    add(texts::erasure_changes_grants, claims.map(|it| it.id.as_str()).collect());
    let relatives = state.rows().residents_of_relative(key);
    add(texts::erasure_removes_contact, relatives.iter().map(String::as_str).collect());
    let homes = own.stays.iter().filter(|stay| stay.last_index == OPEN_END);
    add(
        texts::erasure_keeps_devices,
        homes.flat_map(|stay| state.homes().devices_of_dwelling(&stay.dwelling)).collect(),
    );
    add(texts::erasure_removes_wearer, state.homes().devices_naming(key));
    add(texts::erasure_keeps_device_texts, shared_devices_with_texts(state, key));
    let handovers = state.city().transfers.all.values();
    let handovers = handovers.filter(|it| it.resident == key && it.stage == Stage::Completed);
    add(texts::erasure_spares_districts, handovers.map(|it| it.peer.as_str()).collect());
    let unlinked = state.rows().site().tables.iter().filter(|table| {
        table.about == NOTHING && table.columns.iter().any(|it| it.class >= schema::Class::Personal)
    });
    add(texts::erasure_spares_tables, unlinked.map(|table| table.name.as_str()).collect());
    all.extend([
        texts::erasure_blanks_reasons(),
        texts::erasure_spares_backups(),
        texts::erasure_leaves_bytes(),
    ]);
    all.iter().map(Text::encode).collect()
}

fn shared_devices_with_texts<'a>(state: &'a State, key: &str) -> Vec<&'a str> {
    let homes = state.homes();
    let home = homes.dwelling_of_resident(key);
    let shared = home.filter(|it| homes.residents_of_dwelling(it).len() > 1);
    let keeps_texts = |id: &&str| {
        let text = |column| state.rows().text("device", id, column);
        text(schema::civil::WEARER) != Some(key)
            && DEVICE_TEXTS.into_iter().any(|it| text(it).is_some())
    };
    shared.into_iter().flat_map(|it| homes.devices_of_dwelling(it)).filter(keeps_texts).collect()
}

fn of_payments(state: &State, key: &str, add: &mut dyn FnMut(ListText, Vec<&str>)) {
    let claims = state.subsidies().claims.of(key).filter(|claim| claim.is_live());
    add(texts::erasure_keeps_claims, claims.map(|it| it.id.as_str()).collect());
    let payouts = &state.subsidies().payouts;
    let granted =
        state.subsidies().claims.of(key).filter(|it| it.first_month().is_some() || it.is_live());
    add(
        texts::erasure_destroys_account,
        granted
            .filter(|it| payouts.payees.of(key, &it.policy) == key)
            .map(|it| it.id.as_str())
            .collect(),
    );
    let ever = state.subsidies().claims.ever_of(key).filter(|it| it.first_month().is_some());
    add(texts::erasure_keeps_bank_files, ever.map(|it| it.id.as_str()).collect());
    let wards = payouts.payees.all().filter(|it| it.0.key == key && it.0.resident != key);
    add(texts::erasure_removes_payee, wards.map(|it| it.0.resident.as_str()).collect());
    add(
        texts::erasure_keeps_recoveries,
        payouts.claims_of(key).filter(|it| it.left > 0).map(|it| it.id.as_str()).collect(),
    );
}

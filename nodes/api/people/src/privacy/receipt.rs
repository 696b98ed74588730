//! What a restriction or an erasure does to one person.

use proto::hearth::ReceiptLine;
use replica::Replica;
use replica::masking::Masker;
use schema::identity::TextKind;
use schema::personal::{DEVICE_TEXTS, Fate, Link, OPEN_END, Residence};
use schema::site::NOTHING;
use state::State;
use state::city::Stage;
use tonic::Status;
use warehouse::{Subject, Warehouse};

pub(super) const LAKE_PENDING: &str = "NOT FINISHED: queries no longer return the readings, but files of the lake \
    are still being replaced. The node's log names any obstacle. Erase again later to confirm.";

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
        let why = "the key is destroyed, as are those of present and former contacts whom nobody else has";
        let [table, outcome, why] = [super::export::VAULT, "erased", why].map(str::to_owned);
        lines.push(ReceiptLine { table, rows: 1, outcome, why, until: String::new() });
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
            Fate::Erase => ("erased", "", None),
            Fate::Blank(_) => ("blanked", "the texts go; the rest is not about the person", None),
            Fate::Unlink => ("blanked", "the device stays, without its wearer", None),
            Fate::Digest => ("digest", "only a digest stays, so that the ledger verifies", None),
            Fate::Keep(why, years) => ("kept", why, years),
        };
        let until =
            year.zip(years).map(|(year, years)| format!("{}-12-31", year + i64::from(years)));
        let [table, outcome, why] = [selection.table.name, outcome, why].map(str::to_owned);
        lines.push(ReceiptLine { table, rows, outcome, why, until: until.unwrap_or_default() });
    }
    Ok(is_known.then_some(lines))
}

/// For the confirmation only, so that a wrong key is noticed. A receipt is filed, and must not describe anybody.
pub(super) fn describe(state: &State, key: &str) -> Option<String> {
    let person = portrait::person(&portrait::head(state, key)?);
    let (home, age) =
        (person.home.unwrap_or_default(), person.age.map(|age| format!("aged {age}")));
    let [building, room] = if home.address.is_empty() {
        [home.building_id, home.room]
    } else {
        [home.address, String::new()]
    };
    let parts = [person.name, age.unwrap_or_default(), home.community, building, room];
    Some(format!(
        "This is {}.",
        parts.into_iter().filter(|it| !it.is_empty()).collect::<Vec<_>>().join(", ")
    ))
}

pub(super) fn order(replica: &Replica, actor: &str, reason: &str) -> String {
    let reason = Masker::new(replica).text(TextKind::Prose, reason);
    format!("Ordered by {actor} at {}: {reason}.", schema::utc::text(replica::clock::now_us()))
}

pub(super) fn of_restriction(state: &State, key: &str, lift: bool) -> Result<Vec<String>, Status> {
    if state.erasures().get(key).is_some() {
        return Err(Status::failed_precondition(format!("{key} is erased")));
    }
    let texts: &[&str] = match (lift, state.is_restricted(key)) {
        (true, false) => &["The person is not restricted, so nothing changes."],
        (true, true) => &["The person is scored, matched, found, reported and trained on again."],
        (false, _) => &[
            "The data stays stored, but is not scored, searched, reported or trained on.",
            "Alarms by rules (SOS, gas, smoke, inactivity) still open cases and notify people.",
            "Alarms by models stop. That includes fall detection by the devices that they wear, and by all if they live alone.",
            "The person is missing from lists made by SQL, including those for visits, but stays on evacuation lists and rolls.",
            "Their open tasks are hidden, also requests for help: answer those first.",
            "Payments that were granted continue. New entitlements are not looked for, but the person can apply.",
        ],
    };
    Ok(texts.iter().copied().map(str::to_owned).collect())
}

pub(super) fn of_erasure(state: &State, key: &str, own: &Residence) -> Vec<String> {
    let mut texts = vec![
        "This cannot be undone. Register rows that are sent for this key later are refused.".to_owned(),
        "The person is no longer scored or matched, meals lose their discount, and relatives are not notified of alarms.".to_owned(),
    ];
    let mut add = |what: &str, keys: Vec<&str>| {
        if !keys.is_empty() {
            texts.push(format!("{what}: {}.", keys.join(", ")));
        }
    };
    let cases = |outlasts: bool| {
        let open = state.cases().alerts.iter().filter(|it| it.resident_key == key && it.is_open());
        open.filter(|it| it.outlasts_erasure(state.homes()) == outlasts)
            .map(|it| it.alert_id.as_str())
            .collect()
    };
    add("These open cases are deleted, and nobody will attend to them", cases(false));
    add("These cases of the home stay open, without the person and their texts", cases(true));
    of_payments(state, key, &mut add);
    let household = state.rows().text("resident", key, "household_id").unwrap_or_default();
    let members =
        state.homes().residents_of_household(household).into_iter().filter(|it| *it != key);
    let claims =
        members.flat_map(|it| state.subsidies().claims.of(it)).filter(|claim| claim.is_live());
    add(
        "Review these grants of housemates, whose amounts will no longer count the person or their income",
        claims.map(|it| it.id.as_str()).collect(),
    );
    let relatives = state.rows().residents_of_relative(key);
    add(
        "These residents lose the person as a contact for alarms",
        relatives.iter().map(String::as_str).collect(),
    );
    let homes = own.stays.iter().filter(|stay| stay.last_index == OPEN_END);
    add(
        "These devices still raise alarms and store new readings; take them down, then erase again",
        homes.flat_map(|stay| state.homes().devices_of_dwelling(&stay.dwelling)).collect(),
    );
    add(
        "These devices lose their wearer, and new readings may count as a housemate's; collect or reassign them",
        state.homes().devices_naming(key),
    );
    add(
        "These devices of a shared home keep their room and model; check that neither names the person",
        shared_devices_with_texts(state, key),
    );
    let handovers = state.city().transfers.all.values();
    let handovers = handovers.filter(|it| it.resident == key && it.stage == Stage::Completed);
    add(
        "NOT ERASED: the person moved from or to these districts; ask them to erase their records too",
        handovers.map(|it| it.peer.as_str()).collect(),
    );
    let unlinked = state.rows().site().tables.iter().filter(|table| {
        table.about == NOTHING && table.columns.iter().any(|it| it.class >= schema::Class::Personal)
    });
    add(
        "NOT ERASED: these site tables have personal columns but no link to residents; search them yourself",
        unlinked.map(|table| table.name.as_str()).collect(),
    );
    texts.extend([
        "Records of money lose the reasons that staff wrote. The audit log keeps its own, masked.",
        "Older backups still have the data: save `hearth person erasures` and give it to a restore.",
        "Bytes that no query reaches stay in the log and the warehouse's file until overwritten.",
    ].map(str::to_owned));
    texts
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

fn of_payments(state: &State, key: &str, add: &mut dyn FnMut(&str, Vec<&str>)) {
    let claims = state.subsidies().claims.of(key).filter(|claim| claim.is_live());
    add(
        "These applications and payments run on until an officer ends them, even after a death",
        claims.map(|it| it.id.as_str()).collect(),
    );
    let payouts = &state.subsidies().payouts;
    let granted =
        state.subsidies().claims.of(key).filter(|it| it.first_month().is_some() || it.is_live());
    add(
        "The bank account is destroyed, so what is or becomes owed under these cannot be paid by a bank file with accounts; it is left out of each batch and stays owed. Pay it first, or name a payee",
        granted
            .filter(|it| payouts.extension.payees.of(key, &it.policy) == key)
            .map(|it| it.id.as_str())
            .collect(),
    );
    let ever = state.subsidies().claims.ever_of(key).filter(|it| it.first_month().is_some());
    add(
        "Sealed bank files are accounting records, and keep the name, number and account under which these were paid",
        ever.map(|it| it.id.as_str()).collect(),
    );
    let wards = payouts.extension.payees.all().filter(|it| it.0.key == key && it.0.resident != key);
    add(
        "These residents are paid to the person's bank account, and need another payee",
        wards.map(|it| it.0.resident.as_str()).collect(),
    );
    add(
        "These recoveries stay open, without a name or an address to write to",
        payouts.claims_of(key).filter(|it| it.left > 0).map(|it| it.id.as_str()).collect(),
    );
}

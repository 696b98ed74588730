//! Plans and receipts, for people and as JSON.

use crate::terminal::harmless::on_a_line;
use crate::terminal::hidden::shown;
use crate::terminal::output::{Format, print_rows, print_table, time_text};
use crate::terminal::zone::day_text;
use proto::hearth::{ImportPlan, ImportReceipt, ImportedList};
use recognition::{Plan, Target};
use serde_json::{Value, json};

/// More of the absent are in the JSON.
const ABSENT_SHOWN: usize = 50;
/// For each kind of consequence.
const PEOPLE_SHOWN: usize = 20;
const CONSEQUENCE_HEADINGS: [&str; 9] = [
    "consequence",
    "key",
    "name",
    "policy",
    "yuan_before",
    "yuan_after",
    "born",
    "community",
    "line",
];

fn kind(plan: &Plan) -> &str {
    plan.table.as_deref().unwrap_or(plan.kind.name())
}

fn counted(count: u64, one: &str, many: &str) -> String {
    format!("{count} {}", if count == 1 { one } else { many })
}

/// The plans of an upload, each with its notes, and then the other notes. Sheets that are read alike share a plan.
pub(super) fn planned(plans: &[ImportPlan], notes: &[String]) {
    let mut notes: Vec<&String> = notes.iter().collect();
    let plans = plans.iter().filter_map(|it| Some((it, Plan::from_toml(&it.toml).ok()?)));
    let plans: Vec<(&ImportPlan, Plan)> = plans.collect();
    for alike in plans.chunk_by(|(_, a), (_, b)| a.name == b.name && a.columns == b.columns) {
        for (table, _) in alike {
            let origin = if table.kept { "kept" } else { "new" };
            let rows = counted(table.rows, "row", "rows");
            println!("{}: {rows}, by a {origin} plan", on_a_line(&table.source));
        }
        plan(&alike[0].1, Format::Table);
        for (table, _) in alike {
            let prefix = format!("{}:", table.source);
            for note in notes.extract_if(.., |note| note.starts_with(&prefix)) {
                eprintln!("{}", on_a_line(note));
            }
        }
        println!();
    }
    for note in notes {
        eprintln!("{}", on_a_line(note));
    }
}

pub(super) fn plan(plan: &Plan, format: Format) {
    if format == Format::Json {
        println!("{}", json!(plan));
        return;
    }
    if format == Format::Table {
        let snapshot = if plan.snapshot { ", a snapshot" } else { "" };
        let datum = plan.datum.as_ref().map_or_default(|datum| format!(", in {datum}"));
        let line =
            format!("plan {}: {} of {}{snapshot}{datum}", plan.name, kind(plan), plan.department);
        println!("{}", on_a_line(&line));
        let settings = [("a row is identified by", &plan.key), ("it covers", &plan.covers)];
        for (what, values) in settings.iter().filter(|it| !it.1.is_empty()) {
            println!("{what} {}", on_a_line(&values.join(", ")));
        }
    }
    let columns = plan.columns.iter().map(|column| {
        let target = match &column.target {
            Target::Ignored => "(ignored)".to_owned(),
            Target::Unknown => "(unknown: left out)".to_owned(),
            target => {
                column.unit.iter().fold(target.to_string(), |it, unit| format!("{it}, in {unit}"))
            }
        };
        let words = column
            .words
            .iter()
            .fold(target, |all, (word, means)| format!("{all}, {word} = {means}"));
        vec![json!(column.heading), json!(words)]
    });
    let constants = plan.constants.iter();
    let constants = constants
        .map(|it| vec![json!("(default)"), json!(format!("{} = {}", it.target, it.value))]);
    print_rows(format, &["column", "becomes"], &columns.chain(constants).collect::<Vec<_>>());
}

pub(super) fn plan_list(plans: &[ImportPlan], format: Format) -> anyhow::Result<()> {
    let plans: Result<Vec<_>, _> = plans.iter().map(|it| Plan::from_toml(&it.toml)).collect();
    print_table!(format, for plan in plans?.into_iter() => {
        name,
        kind: kind(&plan),
        title, department, snapshot, version,
    });
    Ok(())
}

pub(super) fn plans_json(plans: &[ImportPlan]) -> Value {
    let plans = plans.iter().map(|table| {
        let questions = table.questions.iter();
        let questions = questions
            .map(|it| json!({ "key": it.subject, "text": it.text, "choices": it.choices }));
        json!({
            "source": table.source,
            "rows": table.rows,
            "kept": table.kept,
            "plan": Plan::from_toml(&table.toml).ok(),
            "questions": questions.collect::<Value>(),
        })
    });
    plans.collect()
}

fn cells(array: Value) -> Vec<Value> {
    if let Value::Array(cells) = array { cells } else { vec![array] }
}

pub(super) fn receipts(receipts: &[ImportReceipt], format: Format) {
    let rows = receipts.iter().map(|it| {
        let rows: u64 = it.lists.iter().map(|list| list.rows).sum();
        let mut plans: Vec<&str> = it.lists.iter().map(|list| list.plan.as_str()).collect();
        plans.dedup();
        let (started, plans) = (time_text(it.started_us), plans.join(" "));
        cells(json!([it.id, it.kind, it.state, it.actor, started, rows, it.can_undo, plans]))
    });
    let headings = ["id", "kind", "state", "actor", "started", "rows", "can_undo", "plans"];
    print_rows(format, &headings, &rows.collect::<Vec<_>>());
}

/// A table of a receipt.
struct Section {
    name: &'static str,
    headings: &'static [&'static str],
    rows: Vec<Vec<Value>>,
}

fn sections(receipt: &ImportReceipt) -> [Section; 6] {
    let lists = receipt.lists.iter().map(|it| {
        let day = (it.as_of_us != 0).then(|| day_text(it.as_of_us));
        let mut row = cells(json!([it.source, it.plan, it.department, day]));
        row.extend([it.rows, it.rejected, it.held, it.absent, it.ended].map(Value::from));
        row
    });
    let tables = receipt.tables.iter().map(|it| {
        cells(json!([it.table, it.added, it.changed, it.unchanged, it.removed, it.superseded]))
    });
    let absent = receipt.absent.iter().map(|it| {
        let name = shown(&it.hidden, "name_mask", it.name_mask.as_str());
        vec![json!(it.plan), shown(&it.hidden, "key", it.key.as_str()), name]
    });
    let yuan = |fen: Option<i64>| json!(fen.map(|it| it as f64 / 100.0));
    let consequences = receipt.consequences.iter().map(|it| {
        let text = |field, value: &str| shown(&it.hidden, field, value);
        let who = [json!(it.kind), text("key", &it.key), text("name_mask", &it.name_mask)];
        let money = [text("policy_id", &it.policy_id), yuan(it.before_fen), yuan(it.after_fen)];
        let line = json!((it.line > 0).then(|| format!("{}:{}", it.source, it.line)));
        [who, money, [text("birth_ym", &it.birth_ym), text("community", &it.community), line]]
            .concat()
    });
    let totals = receipt
        .consequence_totals
        .iter()
        .map(|it| cells(json!([it.kind, it.people, yuan(Some(it.fen).filter(|fen| *fen != 0))])));
    let words = receipt.new_words.iter().map(|it| cells(json!([it.subject, it.choices.join(" ")])));
    [
        Section {
            name: "lists",
            headings: &[
                "source",
                "plan",
                "department",
                "as_of",
                "rows",
                "rejected",
                "held",
                "absent",
                "ended",
            ],
            rows: lists.collect(),
        },
        Section {
            name: "tables",
            headings: &["table", "added", "changed", "unchanged", "removed", "superseded"],
            rows: tables.collect(),
        },
        Section {
            name: "absent",
            headings: &["absent_from", "key", "name"],
            rows: absent.collect(),
        },
        Section {
            name: "consequences",
            headings: &CONSEQUENCE_HEADINGS,
            rows: consequences.collect(),
        },
        Section {
            name: "consequence_totals",
            headings: &["consequence", "people", "yuan_a_month"],
            rows: totals.collect(),
        },
        Section { name: "new_words", headings: &["new_word", "can_mean"], rows: words.collect() },
    ]
}

pub(super) fn receipt_json(receipt: &ImportReceipt) -> Value {
    let mut all = json!({
        "id": receipt.id,
        "kind": receipt.kind,
        "state": receipt.state,
        "actor": receipt.actor,
        "started": time_text(receipt.started_us),
        "log_index": receipt.log_index,
        "can_undo": receipt.can_undo,
        "changed_since": receipt.changed_since,
        "needs_confirmation": receipt.lists.iter().any(|list| list.needs_confirmation),
    });
    for Section { name, headings, rows } in sections(receipt) {
        let object = |row: Vec<Value>| headings.iter().copied().zip(row).collect::<Value>();
        all[name] = rows.into_iter().map(object).collect();
    }
    all
}

impl Section {
    fn print(&self, format: Format) {
        if !self.rows.is_empty() {
            print_rows(format, self.headings, &self.rows);
            if format == Format::Table {
                println!();
            }
        }
    }
}

pub(super) fn consequences(receipt: &ImportReceipt, format: Format) {
    let [_, _, _, mut people, sums, _] = sections(receipt);
    if format == Format::Table {
        let kinds = people.rows.chunk_by(|one, next| one[0] == next[0]);
        people.rows = kinds.flat_map(|it| it.iter().take(PEOPLE_SHOWN).cloned()).collect();
    }
    people.print(format);
    sums.print(format);
    if receipt.consequence_totals.iter().any(|it| it.is_rounded) {
        eprintln!("the numbers of people whose money changes are rounded down to tens");
    }
    if people.rows.len() < receipt.consequences.len() {
        println!("more people are affected: --check --format json names up to 1,000 of each kind");
    }
}

pub(super) fn receipt(receipt: &ImportReceipt, format: Format) {
    let [lists, tables, mut absent, _, _, words] = sections(receipt);
    match format {
        Format::Json => println!("{}", receipt_json(receipt)),
        Format::Csv | Format::RawCsv => {
            print_rows(format, lists.headings, &lists.rows);
            eprintln!("{}", summary(receipt));
        }
        Format::Table => {
            absent.rows.truncate(ABSENT_SHOWN);
            for section in [lists, tables, absent] {
                section.print(format);
            }
            consequences(receipt, format);
            words.print(format);
            if receipt.absent.len() > ABSENT_SHOWN {
                println!("more are absent: --check --format json names up to 1,000");
            }
            if receipt.kind == "files" && (receipt.state == "done" || receipt.id == 0) {
                println!("{}", totals(receipt));
            }
            println!("{}", summary(receipt));
        }
    }
}

/// What an undo is about to do. It goes to standard error, since the receipt follows.
pub(super) fn undo_preview(checked: &ImportReceipt) {
    let id = checked.id;
    eprintln!(
        "Undoing import {id}{}",
        if checked.tables.is_empty() { " changes no row." } else { ":" }
    );
    for it in &checked.tables {
        eprintln!(
            "  {}: {} removed, {} changed, {} brought back",
            it.table, it.removed, it.changed, it.added
        );
    }
    for it in &checked.consequence_totals {
        eprintln!("  {}: {}", it.kind, counted(it.people, "person", "people"));
    }
    if !checked.consequence_totals.is_empty() {
        eprintln!("  With --check, it names them.");
    }
}

/// The receipt in a clerk's words.
fn totals(receipt: &ImportReceipt) -> String {
    const NOUNS: [(&str, &str, &str); 6] = [
        ("resident", "person", "people"),
        ("dwelling", "home", "homes"),
        ("death_case", "death", "deaths"),
        ("device", "device", "devices"),
        ("organisation", "organisation", "organisations"),
        ("region", "region", "regions"),
    ];
    let added = NOUNS.iter().filter_map(|(name, one, many)| {
        let table = receipt.tables.iter().find(|it| it.table == *name && it.added > 0)?;
        Some(counted(table.added, one, many))
    });
    let added = added.collect::<Vec<_>>().join(", ");
    let added = if added.is_empty() { added } else { format!("new: {added}; ") };
    let sum = |count: fn(&ImportedList) -> u64| receipt.lists.iter().map(count).sum::<u64>();
    let rows = counted(sum(|it| it.rows), "row", "rows");
    let (rejected, held) = (sum(|it| it.rejected), sum(|it| it.held));
    let advice = if receipt.tables.iter().any(|table| table.superseded > 0) {
        "\nsuperseded rows keep the values of a later day (a list without a date counts for the day of its \
         import): undo that import, or give this one a later --day"
    } else {
        ""
    };
    format!("{added}{rows} read, {rejected} rejected, {held} to review{advice}")
}

fn summary(receipt: &ImportReceipt) -> String {
    let ImportReceipt { id, state, changed_since, .. } = receipt;
    if *id == 0 || state == "checked" {
        return "checked: nothing was changed".to_owned();
    }
    let mut parts = vec![format!("import {id} is {state}")];
    if receipt.can_undo {
        parts.push(format!("`hearth import undo {id}` reverts it"));
    }
    if state == "done" && receipt.lists.iter().any(|list| list.held > 0) {
        parts.push("`hearth import review` lists the rows that are held".to_owned());
    }
    if *changed_since > 0 {
        parts.push(format!("{changed_since} rows keep what was changed later"));
    }
    parts.join("; ")
}

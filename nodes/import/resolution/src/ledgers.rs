//! Service orders, monthly reports and applications: what their rows name in words, and which months they are of.

use crate::World;
use crate::batch::{Batch, Record};
use crate::entry::Entry;
use crate::list::{Line, code};
use crate::texts;
use recognition::{Field, Standing, Target};
use schema::Text;
use schema::Zone;
use schema::calendar::Day;
use schema::table::Cell;

pub(crate) fn complete(
    world: &World<'_>,
    entry: &mut Entry<'_>,
    warnings: &mut Vec<Text>,
) -> Result<(), Text> {
    let line = entry.line;
    let Some(table) = line.list.register().filter(|_| line.list.plan.table.is_some()) else {
        return Ok(());
    };
    let (record, name) =
        (Record::among(&mut entry.records, table.name), line.field(Field::Organisation));
    if !name.is_empty() && !world.has_row("organisation", record.text("org_id")) {
        match world.regions.organisation_named(name) {
            Some(key) => record.set("org_id", Cell::text(key)),
            None if table.name == "org_month" => record.set("org_id", Cell::text(name)),
            None => warnings.push(texts::provider_left_out(name)),
        }
    }
    match table.name {
        "org_month" if !line.list.has_column("ym") => {
            let month = line.list.table.month_end();
            record.set(
                "ym",
                Cell::text(month.as_ref().and_then(|it| it.get(..7)).unwrap_or_default()),
            );
        }
        "subsidy" => {
            complete_application(world, line, record)?;
            let (policies, stated) = (world.cluster.policies(), record.text("policy_id"));
            if !policies.is_empty()
                && !stated.is_empty()
                && policies.iter().all(|it| it.0 != stated)
            {
                warnings.push(texts::listed_policy_unknown(stated));
            }
        }
        _ => {}
    }
    Ok(())
}

/// The one policy that a cell names or, without a cell, the title.
fn named_policy<'w>(world: &'w World<'_>, line: Line<'_>, stated: &str) -> Option<&'w str> {
    let table = line.list.table;
    let mut named = world.cluster.policies().iter().filter(|(_, name)| {
        if stated.is_empty() {
            table.title.contains(name) || table.file.contains(name)
        } else {
            name == stated
        }
    });
    named.next().filter(|first| named.all(|it| it.0 == first.0)).map(|it| it.0.as_str())
}

fn complete_application(
    world: &World<'_>,
    line: Line<'_>,
    record: &mut Record,
) -> Result<(), Text> {
    if let Some(id) = named_policy(world, line, record.text("policy_id")) {
        record.set("policy_id", Cell::text(id));
    }
    // Any state that the register does not know counts as a grant, so a refusal must not be stored in words.
    let (word, target) = (record.text("state"), Target::column("subsidy", "state"));
    if let Some(at) = line.list.plan.position(&target)
        && !word.is_empty()
        && code("subsidy", "state", word).is_none()
    {
        let is_payment = record.get("paid_ts").is_some();
        let state = match Standing::of(&line.list.plan.columns[at].heading, word) {
            Some(standing) if standing.goes_on() => "granted",
            Some(_) if !is_payment => "closed",
            Some(Standing::Denied) => "unpaid",
            _ => return Err(line.ask(at, &target.meanings())),
        };
        record.set("state", Cell::text(state));
    }
    Ok(())
}

/// Names the benefit and the month of the amount that a list of assistance or disability states.
pub(crate) fn complete_amount(world: &World<'_>, line: Line<'_>, records: &mut Vec<Record>) {
    let class = records.iter().find_map(|it| it.get("assist_class")?.as_text());
    let benefit = named_policy(world, line, "").or(class).unwrap_or("*").to_owned();
    let today = world.cluster.local_day();
    let month = month_text(line.list.day().map_or(today, |it| it.min(today)));
    let record = Record::among(records, "listed_amount");
    record.set("benefit", Cell::Text(benefit));
    record.set("month", Cell::Text(month));
}

fn month_text(day: i64) -> String {
    let day = Day::of_days(day);
    format!("{:04}-{:02}", day.year(), day.month())
}

/// The columns of which the first that is filled dates a row. There are none if figures do not count its table by month.
pub fn period_columns(table: &str) -> &'static [&'static str] {
    match table {
        "service_record" | "meal" => &["ts"],
        "visit" => &["done_ts"],
        "subsidy" => &["paid_ts", "period"],
        "payment_leg" => &["period"],
        "org_month" | "hardship" => &["ym"],
        "death_case" => &["died", "cremated"],
        _ => &[],
    }
}

/// The month in which figures count a row of a register, its policy and its provider. `cell` gives a column's value.
pub fn period_of<'a>(
    table: &str,
    cell: &dyn Fn(&str) -> Option<&'a Cell>,
    zone: &Zone,
) -> Option<[String; 3]> {
    let text = |column| cell(column).and_then(Cell::as_text);
    let is_payment = cell("paid_ts").is_some() || matches!(text("state"), Some("paid" | "unpaid"));
    if table == "subsidy" && !is_payment {
        return None;
    }
    let month = match period_columns(table).iter().find_map(|it| cell(it))? {
        Cell::Time(at_us) => month_text(zone.day(*at_us)),
        Cell::Date(day) => month_text((*day).into()),
        Cell::Text(month) => month.clone(),
        _ => return None,
    };
    let [policy, provider] = [text("policy_id"), text("org_id").or(text("canteen_id"))];
    Some([month, policy.unwrap_or_default().to_owned(), provider.unwrap_or_default().to_owned()])
}

pub(crate) fn count(line: Line<'_>, record: &Record, community: &str, batch: &mut Batch<'_>) {
    let Some([month, policy, provider]) =
        period_of(record.table, &|it| record.get(it), line.list.zone)
    else {
        return;
    };
    let key = [month, community.to_owned(), policy, provider];
    *batch.of(line).records.entry(key).or_default() += 1;
}

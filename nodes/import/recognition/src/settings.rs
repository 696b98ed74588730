//! The parts of a plan that are about the whole list: what identifies a row, its unit, and what it covers.

use crate::answers::Answers;
use crate::conversion::is_money_unit;
use crate::{Plan, SourceTable, Target};

/// An answer has at most ten years.
const MONTHS_MAX: usize = 120;

fn items(answer: &str) -> impl Iterator<Item = &str> {
    answer.split([',', '，', '+', ' ']).filter(|it| !it.is_empty())
}

/// A column of the plan's register, by its name or by its heading.
fn key_column(plan: &Plan, item: &str) -> Result<String, String> {
    let table =
        plan.table.as_deref().and_then(schema::civil::table).filter(|_| !plan.key.is_empty());
    let table = table.ok_or(
        "only a list of payments, services, meals, visits or assessments has a key to choose",
    )?;
    let name = match plan.columns.iter().find(|it| it.heading == item).map(|it| &it.target) {
        Some(Target::Column { column, .. }) => column,
        Some(Target::Field(crate::Field::Name | crate::Field::Number)) => "resident_key",
        Some(Target::Field(crate::Field::Organisation)) => "org_id",
        _ => item,
    };
    table.position(name).map(|_| name.to_owned()).ok_or_else(|| {
        format!(
            "the key has {item:.64}, which is neither a column of {} nor read as one",
            table.name
        )
    })
}

/// Sets them from the answers, or else from the list's earlier plan or the file. `plan.key` has the default.
pub(crate) fn apply(
    plan: &mut Plan,
    table: &SourceTable,
    answers: &Answers<'_>,
    earlier: Option<&Plan>,
) -> Result<(), String> {
    if let Some(answer) = answers.get(table, "key") {
        plan.key = items(answer).map(|it| key_column(plan, it)).collect::<Result<_, _>>()?;
    } else if let Some(earlier) = earlier.filter(|it| !it.key.is_empty()) {
        plan.key.clone_from(&earlier.key);
    }
    plan.unit = match answers.get(table, "unit") {
        Some(unit) if is_money_unit(unit) => Some(unit.to_owned()),
        Some(_) => return Err("the unit is 元, 千元 or 万元, for incomes also with /年".to_owned()),
        None => earlier.and_then(|it| it.unit.clone()),
    };
    let answered = answers.get(table, "unit").map(str::to_owned);
    let unit = answered.or_else(|| table.unit.clone()).or_else(|| plan.unit.clone());
    for column in &mut plan.columns {
        let plain = column.conversion();
        column.unit.clone_from(&unit);
        if column.conversion() == plain {
            column.unit = None;
        }
    }
    plan.covers = match answers.get(table, "covers") {
        Some(answer) => items(answer).filter(|it| *it != "rows").map(str::to_owned).collect(),
        None => earlier.map_or_default(|it| it.covers.clone()),
    };
    let caption = format!("{} {}", table.title, table.file);
    let is_settled = answers.get(table, "registration").is_some()
        || (caption.contains("户籍") && plan.may_give_registration(&caption))
        || earlier.is_some_and(|it| !it.is_registration_open && it.may_give_registration(""));
    let is_still_open = earlier.is_some_and(|it| it.is_registration_open);
    plan.is_registration_open = !is_settled && (is_still_open || plan.may_give_registration(""));
    let ends = match answers.get(table, "months") {
        Some(answer) => items(answer).map(formats::month_end_in).collect::<Option<Vec<_>>>(),
        None => Some(table.month_ends()),
    };
    let ends = ends.filter(|it| it.len() <= MONTHS_MAX);
    let ends =
        ends.ok_or_else(|| format!("write up to {MONTHS_MAX} months like 2026-10,2026-11"))?;
    plan.months = ends.iter().filter_map(|it| it.get(..7)).map(str::to_owned).collect();
    plan.is_part_of_month = answers.get(table, "months").is_none()
        && [&table.title, &table.sheet, &table.file]
            .into_iter()
            .any(|it| formats::names_part_of_month(it));
    Ok(())
}

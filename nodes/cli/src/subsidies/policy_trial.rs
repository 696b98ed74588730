//! What a trial of a policy found, as a page of text.

use crate::args::Remote;
use crate::terminal::output::{Format, print_rows};
use schema::money::yuan;
use serde_json::{Value, json};

/// Cliffs that are listed.
const CLIFFS_SHOWN: usize = 10;

fn fen(of: &Value, name: &str) -> i64 {
    of.get(name).and_then(Value::as_i64).unwrap_or(0)
}

fn cost(of: Option<&Value>) -> String {
    let Some(of) = of else { return String::new() };
    let (least, most) = (fen(of, "least_fen"), fen(of, "most_fen"));
    let open = match fen(of, "endless") {
        0 => String::new(),
        people => format!(", and {people} people whose amount nobody can tell"),
    };
    if least == most {
        return format!("{} yuan{open}", yuan(least));
    }
    format!("{} to {} yuan, as facts are missing{open}", yuan(least), yuan(most))
}

pub(crate) fn print(result: &str, remote: &Remote) -> anyhow::Result<()> {
    let found: Value = serde_json::from_str(result)?;
    if remote.format == Format::Json {
        println!("{}", serde_json::to_string_pretty(&found)?);
        return Ok(());
    }
    let text = |name: &str| found.get(name).map_or_default(plain);
    println!("{}, {} people", text("month"), text("people"));
    if found.get("hidden").is_some() {
        let few = reports::SMALLEST_GROUP;
        println!(
            "not shown: fewer than {few} people gain or lose, which needs the data class sensitive"
        );
        return Ok(());
    }
    println!("costs now   {}", cost(found.get("now")));
    println!("costs then  {}", cost(found.get("then")));
    for (name, word) in [("gain", "gain"), ("lose", "lose")] {
        let of = found.get(name).cloned().unwrap_or_default();
        println!("{} people {word} {} yuan a month", fen(&of, "people"), yuan(fen(&of, "fen")));
    }
    println!("of {} people too much is missing to say", text("open"));
    if let Some(cliffs) = found.get("cliffs").filter(|cliffs| !cliffs.is_null()) {
        println!(
            "{} people would lose more than ten times what one more yuan brings",
            fen(cliffs, "people")
        );
        for cliff in
            cliffs.get("deepest").and_then(Value::as_array).into_iter().flatten().take(CLIFFS_SHOWN)
        {
            let resident = cliff.get("resident").map_or_default(plain);
            println!("  {resident}  {} yuan", yuan(fen(cliff, "fen")));
        }
        if cliffs.get("hidden").is_some() {
            println!("  who they are is not shown: that needs the data class sensitive");
        }
        let named = cliffs.get("deepest").and_then(Value::as_array).map_or(0, Vec::len);
        if named > CLIFFS_SHOWN {
            let more = fen(cliffs, "people") - CLIFFS_SHOWN as i64;
            println!("  and {more} more: --format json names the first {named}");
        }
    }
    println!();
    let mut rows = Vec::new();
    for (by, groups) in found.get("by").and_then(Value::as_object).into_iter().flatten() {
        for group in groups.as_array().into_iter().flatten() {
            rows.push(row(by, group));
        }
    }
    print_rows(
        remote.format,
        &["by", "group", "people", "gain", "gain_yuan", "lose", "lose_yuan"],
        &rows,
    );
    Ok(())
}

/// A count is hidden if it is under ten, or if it would reveal such a count.
fn row(by: &str, group: &Value) -> Vec<Value> {
    let hidden = || json!("hidden");
    let part = |name: &str| match group.get(name).filter(|of| !of.is_null()) {
        Some(of) => [json!(fen(of, "people")), json!(yuan(fen(of, "fen")))],
        None => [hidden(), json!("")],
    };
    let people =
        group.get("people").filter(|people| !people.is_null()).cloned().unwrap_or_else(hidden);
    let name = group.get("name").cloned().unwrap_or_default();
    let [gain, gain_yuan] = part("gain");
    let [lose, lose_yuan] = part("lose");
    vec![json!(by), name, people, gain, gain_yuan, lose, lose_yuan]
}

fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

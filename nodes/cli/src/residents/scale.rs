//! `hearth scale`.

use crate::analytics::sql::failure;
use crate::ingestion::refused_lines::RefusedLines;
use crate::terminal::output::{Failure, Format, csv, print_rows, print_table, time_text};
use anyhow::Context as _;
use clap::{Args, Subcommand};
use formats::cell::cell_of;
use formats::cell_text;
use formats::{LineError, Opening, Sheet};
use schema::dictionary::Language;
use schema::dictionary::column_of;
use schema::scales::{Answers, Outcome, Question, Scale};
use schema::table::{Cell, Table};
use schema::{civil, scales};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

/// What a table says of an assessment beside its answers; the rest of the register follows from those.
const TOLD: [&str; 4] = ["assess_id", "resident_key", "assessor", "date"];

#[derive(Debug, Args)]
pub(crate) struct ScaleArgs {
    #[command(subcommand)]
    command: ScaleCommand,
    /// How lists are printed
    #[arg(long, value_enum, default_value_t, global = true)]
    format: Format,
    /// The language of titles
    #[arg(long, default_value = "zh", value_parser = ["zh", "en"], global = true)]
    lang: String,
}

#[derive(Debug, Subcommand)]
enum ScaleCommand {
    /// Lists the scales and their target groups
    List,
    /// Prints a scale's blank questionnaire with its sources
    Show { id: String },
    /// Scores answers and prints the points, level, recommended actions and unanswered questions; or converts a table
    /// of answers into assessment rows
    Score {
        id: String,
        /// QUESTION=ANSWER, by the question's id or title; or a table with one column per question, plus any answers
        /// that apply to all its rows
        #[arg(required = true)]
        answers: Vec<String>,
        /// The file for rows of the register `assessment`: .csv, or .parquet
        #[arg(long)]
        out: Option<PathBuf>,
    },
}

/// What a column of somebody's table becomes.
#[derive(Clone, Copy, Debug)]
enum Becomes {
    /// The answer to the question at that place.
    Answer(usize),
    /// The cell of the register's row.
    Cell(usize),
    Nothing,
}

/// How each row of a table is read.
struct Reading {
    register: &'static Table,
    columns: Vec<Becomes>,
    /// Answers that hold for everybody.
    common: Answers<'static>,
}

pub(crate) fn run(args: &ScaleArgs) -> anyhow::Result<()> {
    let language = if args.lang == "en" { Language::En } else { Language::Zh };
    match &args.command {
        ScaleCommand::List => {
            print_table!(args.format, for scale in scales::all().iter() => {
                scale: scale.id,
                register,
                title: scale.name.of(language),
                questions: scale.questions().count(),
                for: scale.whom.of(language),
            });
        }
        ScaleCommand::Show { id } => print!("{}", scales::find(id)?.sheet(language)),
        ScaleCommand::Score { id, answers, out } => {
            let scale = scales::find(id)?;
            let (common, files) = given(scale, answers)?;
            match (files.as_slice(), out) {
                ([], None) => print_outcome(&common.outcome(), language, args.format),
                ([file], Some(out)) => score_table(scale, common, (file, out))?,
                ([], Some(_)) => {
                    return Err(Failure::usage("--out is for a table: name its file").into());
                }
                ([_], None) => {
                    return Err(Failure::usage("name the file that is written with --out").into());
                }
                _ => return Err(Failure::usage("give one table, or QUESTION=ANSWER").into()),
            }
        }
    }
    Ok(())
}

/// The answers that were typed, and the files.
fn given(
    scale: &'static Scale,
    typed: &[String],
) -> anyhow::Result<(Answers<'static>, Vec<PathBuf>)> {
    let (mut answers, mut files) = (scale.answers(), Vec::new());
    for each in typed {
        match each.split_once('=') {
            Some((question, answer)) => answers.give(question, answer)?,
            None => files.push(PathBuf::from(each)),
        }
    }
    Ok((answers, files))
}

fn print_outcome(outcome: &Outcome<'_>, language: Language, format: Format) {
    let (least, most) = outcome.points;
    let ids = |question: &&Question| json!(question.id);
    if format == Format::Json {
        let levels = outcome.bands.iter().map(|band| {
            json!({ "level": band.name.of(language), "then": band.then.of(language),
                    "ability": band.ability })
        });
        let shown = json!({
            "least": least, "most": most, "levels": levels.collect::<Vec<_>>(),
            "deciding": outcome.deciding.iter().map(ids).collect::<Vec<_>>(),
            "missing": outcome.missing.iter().map(ids).collect::<Vec<_>>(),
        });
        println!("{shown}");
        return;
    }
    let points = if least == most { least.to_string() } else { format!("{least} to {most}") };
    let mut rows = vec![vec![json!("points"), json!(points)]];
    let what = if outcome.bands.len() == 1 { "level" } else { "possible" };
    for band in &outcome.bands {
        let level = format!("{}: {}", band.name.of(language), band.then.of(language));
        rows.push(vec![json!(what), json!(level)]);
    }
    for (what, open) in [("still decides", &outcome.deciding), ("missing", &outcome.missing)] {
        let titles: Vec<&str> = open.iter().map(|question| question.name.of(language)).collect();
        if !titles.is_empty() {
            rows.push(vec![json!(what), json!(titles.join(", "))]);
        }
    }
    print_rows(format, &["of", "found"], &rows);
}

/// Scores each row of a table and writes those that the register can keep. The others are told by their lines.
fn score_table(
    scale: &'static Scale,
    common: Answers<'static>,
    (file, out): (&Path, &Path),
) -> anyhow::Result<()> {
    let register = civil::table("assessment").context("there is no register assessment")?;
    let becomes = |heading: &str| {
        let told =
            || column_of(register, heading).filter(|at| TOLD.contains(&register.columns[*at].name));
        match scale.place_of(heading) {
            Some(at) => Becomes::Answer(at),
            None => told().map_or(Becomes::Nothing, Becomes::Cell),
        }
    };
    let is_heading = |text: &str| !matches!(becomes(text), Becomes::Nothing);
    let mut sheet =
        Sheet::open(file, &Opening { encoding: None, sheet: None, is_heading: &is_heading })?;
    let columns = sheet.headings().iter().map(|heading| becomes(heading)).collect();
    let left = sheet.headings().iter().filter(|heading| !is_heading(heading));
    let left: Vec<&str> = left.map(String::as_str).collect();
    if !left.is_empty() {
        eprintln!("{}: left out: {}", file.display(), left.join(", "));
    }
    let reading = Reading { register, columns, common };
    let (mut rows, mut refused, mut all) = (Vec::new(), RefusedLines::default(), 0);
    for row in sheet.by_ref() {
        all += 1;
        let scored = row.and_then(|(line, cells)| {
            reading.row(scale, &cells).map_err(|reason| LineError::new(line, reason))
        });
        match scored {
            Ok(row) => rows.push(row),
            Err(error) => refused.add(file, &error),
        }
    }
    for note in sheet.notes() {
        eprintln!("{}: {note}", file.display());
    }
    if !rows.is_empty() || all == 0 {
        write(out, register, &rows)?;
        println!("{}: {} of {all} assessments", out.display(), rows.len());
    }
    Ok(refused.judge(file, all, "assessments were")?)
}

impl Reading {
    /// A row of the register.
    fn row(&self, scale: &'static Scale, cells: &[String]) -> Result<Vec<Cell>, String> {
        let mut answers = scale.answers();
        let mut row = vec![Cell::Null; self.register.columns.len()];
        for (becomes, text) in self.columns.iter().zip(cells) {
            match becomes {
                Becomes::Answer(at) => {
                    answers.give_at(*at, text).map_err(|error| error.to_string())?;
                }
                Becomes::Cell(at) => {
                    row[*at] = cell_of(self.register, *at, &json!(text), &schema::Zone::UTC)
                        .map_err(|said| said.to_string())?;
                }
                Becomes::Nothing => {}
            }
        }
        let answers = answers.or(&self.common);
        answers.record(self.register, row).map_err(|error| error.to_string())
    }
}

fn write(out: &Path, register: &'static Table, rows: &[Vec<Cell>]) -> anyhow::Result<()> {
    if out.extension().is_some_and(|extension| extension == "parquet") {
        return Ok(warehouse::write_parquet(out, register, rows).map_err(|error| failure(&error))?);
    }
    let headings: Vec<&str> = register.columns.iter().map(|column| column.name).collect();
    let written = |cell: &Cell| match cell {
        Cell::Time(us) => time_text(*us),
        other => cell_text(other),
    };
    let rows: Vec<Vec<Value>> = rows.iter().map(|row| row.iter().map(written).collect()).collect();
    std::fs::write(out, csv(&headings, &rows))
        .map_err(|error| Failure::refused(format!("{}: {error}", out.display())).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_in_either_language_becomes_rows_of_the_register() {
        let folder = tempfile::tempdir().unwrap();
        let (file, out) = (folder.path().join("frail.csv"), folder.path().join("scored.csv"));
        let table = "居民编号,评估日期,近四周多数时间疲乏,resistance,ambulation,illnesses\n\
                     r1,2026-11-30,是,yes,0,1\nr2,2026-11-30,否,,0,0\nr3,2026-11-30,7,0,0,0\n";
        std::fs::write(&file, table).unwrap();
        let scale = scales::find("frail").unwrap();
        let (common, files) = given(scale, &["weight_loss=no".to_owned()]).unwrap();
        assert!(files.is_empty());
        let refusal = score_table(scale, common, (&file, &out)).unwrap_err().to_string();
        assert!(refusal.contains("1 of 3 assessments were taken; refused: line 3"), "{refusal}");
        let written = std::fs::read_to_string(&out).unwrap();
        let lines: Vec<&str> = written.lines().collect();
        assert_eq!(lines.len(), 2, "{written}");
        assert!(lines[0].starts_with("assess_id,resident_key,scale,items,total,level1_5"));
        assert!(
            lines[1].starts_with("frail:r1:2026-11-30,r1,FRAIL,\"[1,1,0,1,0]\",3,,"),
            "{written}"
        );
    }
}

//! Every report of the catalogue, and reports that overlap, as those see them who get figures only.

use super::*;
use crate::{Kind, ParameterKind, Value, find};
use std::collections::BTreeSet;
use std::io::Cursor;

/// 2026-11-21.
const ASKED_US: i64 = 20_778 * 86_400_000_000;
const FIGURES: Audience = Audience::Figures(Fewest(10));

/// An answer with a group of three people between two of a hundred, and numbers that nothing else has.
fn small(report: &Report) -> Answer {
    let marks = report.marks().unwrap();
    let mut names: Vec<&String> = marks.select.keys().collect();
    names.extend(report.columns.iter().map(|column| &column.name));
    let cell = |row: usize, name: &str| {
        let is_few = row == 1;
        if let Some(at) = marks.by.iter().position(|each| each == name) {
            // In one dimension the groups differ, in the others they are all the same.
            return Value::Text(if at == 0 { format!("g{row}") } else { "x".to_owned() });
        }
        if marks.people.contains_key(name) {
            let is_whole = marks.people[name].is_empty() || marks.adds_up.contains_key(name);
            return Value::Int(match (is_few, is_whole) {
                (true, true) => 3,
                (true, false) => 1,
                (false, true) => 104,
                (false, false) => 52,
            });
        }
        if marks.sums.contains_key(name) {
            let is_part = marks.shares.values().any(|share| share.part == name);
            return Value::Int(match (is_few, is_part) {
                (true, _) => 7_717,
                (false, true) => 100_000,
                (false, false) => 250_000,
            });
        }
        if marks.is_group(name) {
            return Value::Text("beside".to_owned());
        }
        Value::Real(if is_few { 0.771_7 } else { 0.5 })
    };
    Answer {
        columns: names.iter().map(|name| ((*name).clone(), Kind::Real)).collect(),
        rows: (0..3).map(|row| names.iter().map(|name| cell(row, name)).collect()).collect(),
        facts: vec![Value::Int(3)],
        log_index: 7,
        asked_us: ASKED_US,
    }
}

fn write(report: &Report, answer: &Answer, language: Language, output: Output) -> Vec<u8> {
    let binding =
        report.bind_for(FIGURES, &BTreeMap::new(), ASKED_US, &schema::Zone::DEFAULT).unwrap();
    render(report, &binding, answer, FIGURES, language, output).unwrap().bytes
}

/// The texts of a workbook's first sheet.
fn sheet(bytes: Vec<u8>) -> String {
    use calamine::Reader as _;
    let mut workbook: calamine::Xlsx<_> =
        calamine::open_workbook_from_rs(Cursor::new(bytes)).unwrap();
    let range = workbook.worksheet_range_at(0).unwrap().unwrap();
    let cells: Vec<String> = range.rows().flatten().map(ToString::to_string).collect();
    cells.join("\n")
}

#[test]
fn every_report_says_what_its_figures_are() {
    for report in catalogue() {
        assert!(
            report.figures.is_some(),
            "{}: the table [figures] says what its columns count, or that it lists people one by one",
            report.id
        );
    }
    assert!(open_to(FIGURES).count() >= 21);
    assert_eq!(open_to(Audience::All).count(), catalogue().len());
}

#[test]
fn no_report_tells_of_three_people_in_any_form() {
    for report in open_to(FIGURES) {
        let answer = small(report);
        for (language, few, said) in [
            (Language::En, "fewer than 10", "Cells not shown: "),
            (Language::Zh, "不足10", "未公布的单元格："),
        ] {
            let text =
                |output| String::from_utf8(write(report, &answer, language, output)).unwrap();
            let pages = [
                text(Output::Html),
                text(Output::Markdown),
                text(Output::Csv),
                sheet(write(report, &answer, language, Output::Xlsx)),
            ];
            for page in pages {
                assert!(page.contains(few) && page.contains(said), "{}: {page}", report.id);
                assert!(!page.contains("7717") && !page.contains("7,717"), "{}: {page}", report.id);
                assert!(!page.contains("77.") && !page.contains("0.77"), "{}: {page}", report.id);
            }
            let csv = text(Output::Csv);
            let mut cells = csv.lines().flat_map(|line| line.split(','));
            assert!(cells.all(|cell| !["0", "1", "3"].contains(&cell)), "{csv}");
        }
    }
}

#[test]
fn the_pyramid_as_planners_get_it() {
    let report = find("elder-pyramid").unwrap();
    let row = |band: &str, men: i64, women: i64, alone: i64| {
        let people = men + women;
        let share = Value::Real(alone as f64 / people as f64);
        let numbers = [men, women, people, alone].map(Value::Int);
        [Value::Text(band.to_owned())].into_iter().chain(numbers).chain([share]).collect::<Vec<_>>()
    };
    let columns = ["age_band", "men", "women", "people", "alone", "alone_share"];
    let answer = Answer {
        columns: columns.map(|name| (name.to_owned(), Kind::Int)).to_vec(),
        rows: vec![row("100+", 1, 4, 2), row("95–99", 14, 33, 21), row("90–94", 87, 124, 64)],
        facts: Vec::new(),
        log_index: 7,
        asked_us: ASKED_US,
    };
    let csv = String::from_utf8(write(report, &answer, Language::En, Output::Csv)).unwrap();
    let lines: Vec<&str> = csv.trim_start_matches('\u{feff}').lines().collect();
    assert_eq!(lines[0], "Age,Men,Women,People,Living alone,Share alone");
    assert_eq!(lines[1], "90–94,80,120,210,60,0.2857");
    assert_eq!(lines[2], "95–99,10,30,40,20,0.5");
    assert_eq!(lines[3], format!("100+{}", ",fewer than 10 people".repeat(5)));
    assert!(lines[4].starts_with("\"Cells not shown: 5. "), "{}", lines[4]);
    let page = String::from_utf8(write(report, &answer, Language::Zh, Output::Markdown)).unwrap();
    assert!(page.contains("| 合计 | 100 | 160 | 260 | 80 |  |"), "{page}");
}

#[test]
fn groups_that_are_all_too_small_are_not_said_to_be_empty() {
    let report = find("alert-response").unwrap();
    let mut answer = small(report);
    let row = answer.rows[1].clone();
    let at = |name: &str| answer.columns.iter().position(|(each, _)| each == name).unwrap();
    let (month, street) = (at("month"), at("street"));
    // More combinations than a table is filled up to, and three homes in each that is there.
    answer.rows = (0..1_100)
        .map(|number| {
            let mut row = row.clone();
            row[month] = Value::Text(format!("m{}", number % 40));
            row[street] = Value::Text(format!("s{}", number / 40));
            row
        })
        .collect();
    for output in [Output::Html, Output::Markdown, Output::Csv] {
        let page = String::from_utf8(write(report, &answer, Language::En, output)).unwrap();
        assert!(page.contains("A group without any number has no row"), "{page}");
        assert!(!page.contains("Nothing matches") && !page.contains("m39"), "{page}");
    }
}

#[test]
fn lists_and_reports_without_marks_are_refused_with_those_that_are_open() {
    let said = find("alone-unguarded").unwrap().check_audience(FIGURES).unwrap_err().to_string();
    assert!(said.starts_with("report `alone-unguarded` lists people one by one: "), "{said}");
    assert!(said.contains("elder-pyramid, hazard-funnel") && !said.contains('\n'), "{said}");
    assert!(find("device-health").unwrap().check_audience(FIGURES).is_err());
    let report = Report { figures: None, ..find("elder-pyramid").unwrap().clone() };
    let binding = report.bind(&BTreeMap::new(), ASKED_US, &schema::Zone::DEFAULT).unwrap();
    let answer = small(find("elder-pyramid").unwrap());
    let refused = render(&report, &binding, &answer, FIGURES, Language::En, Output::Csv);
    assert!(refused.unwrap_err().to_string().contains("does not say what its figures count"));
}

#[test]
fn what_was_asked_as_for_everybody_is_refused() {
    let report = find("hazard-funnel").unwrap();
    let binding = report.bind(&BTreeMap::new(), ASKED_US, &schema::Zone::DEFAULT).unwrap();
    let ask = |binding: &Binding, answer: &Answer| {
        let file = render(report, binding, answer, FIGURES, Language::En, Output::Csv);
        file.map(|file| file.name).map_err(|error| error.to_string())
    };
    let mut answer = small(report);
    assert!(ask(&binding, &answer).unwrap_err().contains("who gets figures only cannot ask for"));
    let binding =
        report.bind_for(FIGURES, &BTreeMap::new(), ASKED_US, &schema::Zone::DEFAULT).unwrap();
    let name = format!("hazard-funnel-{}-{}-7.csv", binding.shown[1].1, binding.shown[2].1);
    assert_eq!(ask(&binding, &answer).as_deref(), Ok(&*name));
    answer.columns[0].0 = "other".to_owned();
    assert!(ask(&binding, &answer).unwrap_err().contains("ask it by the statement for figures"));
    assert_ne!(report.sql_for(FIGURES), report.sql_for(Audience::All));
    assert!(report.sql_for(FIGURES).contains("AS \"homes\""));
    assert!(Fewest::new(4).is_err() && Fewest::new(5) == Ok(Fewest(5)));
}

/// Somebody in a made-up district: community, age, man, alone.
type Person = (usize, i64, bool, bool);

/// What a reader knows of a group of people: who is in it, and the least and most that it can be.
type Known = (BTreeSet<usize>, i64, i64);

fn known(people: &[Person], communities: &BTreeSet<usize>, min_age: i64) -> Vec<Known> {
    let bands: BTreeSet<i64> = people.iter().map(|person| person.1 / 5 * 5).collect();
    let of = |band: i64, is: &dyn Fn(&Person) -> bool| {
        let here = people.iter().enumerate().filter(|(_, person)| {
            communities.contains(&person.0) && person.1 >= min_age && person.1 / 5 * 5 == band
        });
        here.filter(|(_, person)| is(person)).map(|(at, _)| at).collect::<BTreeSet<usize>>()
    };
    let kinds: [&dyn Fn(&Person) -> bool; 4] =
        [&|person| person.2, &|person| !person.2, &|_| true, &|person| person.3];
    let mut groups: Vec<[BTreeSet<usize>; 4]> =
        bands.iter().map(|band| kinds.map(|is| of(*band, is))).collect();
    groups.retain(|groups| !groups[2].is_empty());
    let row = |(at, groups): (usize, &[BTreeSet<usize>; 4])| {
        let numbers = groups.iter().map(|group| Value::Int(group.len() as i64));
        let band = Value::Text(format!("{at:03}"));
        [band].into_iter().chain(numbers).chain([Value::Real(0.5)]).collect()
    };
    let columns = ["age_band", "men", "women", "people", "alone", "alone_share"];
    let answer = Answer {
        columns: columns.map(|name| (name.to_owned(), Kind::Int)).to_vec(),
        rows: groups.iter().enumerate().map(row).collect(),
        facts: Vec::new(),
        log_index: 7,
        asked_us: ASKED_US,
    };
    let csv = write(find("elder-pyramid").unwrap(), &answer, Language::En, Output::Csv);
    let csv = String::from_utf8(csv).unwrap();
    let lines = csv.lines().skip(1).zip(groups);
    let cells = lines.flat_map(|(line, groups)| {
        let cells: Vec<&str> = line.split(',').skip(1).take(4).collect();
        let told = cells.into_iter().map(|cell| match cell {
            "fewer than 10 people" => (0, 9),
            "hidden" => (10, i64::MAX / 2),
            number => number.parse().map(|least: i64| (least, least + 9)).unwrap(),
        });
        let told: Vec<(i64, i64)> = told.collect();
        groups.into_iter().zip(told).map(|(group, (least, most))| (group, least, most))
    });
    cells.collect()
}

#[test]
fn what_two_overlapping_reports_differ_by_stays_open() {
    let mut compared = 0;
    for seed in 1..=3_i64 {
        let person = |at: i64| {
            let dice = |limit: i64| (at * 7_919 + seed * 104_729 + at * at * 31) / 7 % limit;
            (dice(6) as usize, 60 + dice(41) * dice(5) / 5, dice(3) == 0, dice(4) == 0)
        };
        let people: Vec<Person> = (0..900).map(person).collect();
        // The district, its two streets and six communities, from two ages: all that may be asked.
        let mut regions =
            vec![(0..6).collect::<BTreeSet<usize>>(), (0..3).collect(), (3..6).collect()];
        regions.extend((0..6).map(|community| BTreeSet::from([community])));
        let reports = regions.iter().flat_map(|region| [60, 65].map(|age| (region, age)));
        let known: Vec<Known> =
            reports.flat_map(|(region, age)| known(&people, region, age)).collect();
        for (all, least, most) in &known {
            for (some, from, to) in &known {
                let is_few = all.len() > some.len() && all.len() - some.len() < 10;
                if is_few && some.is_subset(all) {
                    let open = most - from + 1 - (least - to).max(0);
                    assert!(open >= 10, "seed {seed}: {least}–{most} less {from}–{to}");
                    compared += 1;
                }
            }
        }
    }
    assert!(compared > 100, "{compared}");
}

#[test]
fn no_day_time_or_region_is_free() {
    for report in open_to(FIGURES) {
        for parameter in &report.parameters {
            let allowed = report.marks().unwrap().allowed.get(&parameter.name);
            if matches!(allowed, Some(Closed::Steps(closed::Steps::Any))) {
                continue;
            }
            let free = match parameter.kind {
                ParameterKind::Date => "2026-02-11",
                ParameterKind::Time => "2026-02-11 10:20",
                ParameterKind::Region => "3301060010",
                ParameterKind::Period => "2026-0",
                ParameterKind::Int => "61",
                ParameterKind::Text => "f",
                ParameterKind::Keys => "r1,r2",
            };
            let given = BTreeMap::from([(parameter.name.clone(), free.to_owned())]);
            let refused = report
                .bind_for(FIGURES, &given, ASKED_US, &schema::Zone::DEFAULT)
                .unwrap_err()
                .to_string();
            assert!(refused.contains("who gets figures only"), "{refused}");
        }
    }
}

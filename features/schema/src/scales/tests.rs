use std::collections::BTreeSet;

use super::*;
use crate::civil;
use crate::dictionary::Language;
use crate::table::Cell;

/// The answers of a scale, written as `question=answer`.
fn answered(id: &str, said: &str) -> Answers<'static> {
    let mut answers = find(id).unwrap().answers();
    for each in said.split_whitespace() {
        let (question, answer) = each.split_once('=').unwrap();
        answers.give(question, answer).unwrap();
    }
    answers
}

/// Points and the one level; everything is answered.
fn scored(id: &str, said: &str) -> (u16, &'static str) {
    let answers = answered(id, said);
    let outcome = answers.outcome();
    assert_eq!((outcome.points.0, outcome.missing.len()), (outcome.points.1, 0), "{id} {said}");
    assert_eq!(outcome.bands.len(), 1, "{id} {said}");
    (outcome.points.0, &outcome.bands[0].name.en)
}

/// Numbers that are the same each time.
struct Dice(u64);

impl Dice {
    fn below(&mut self, end: usize) -> usize {
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % end
    }

    /// Answers every open question.
    fn complete<'a>(&mut self, mut answers: Answers<'a>) -> Answers<'a> {
        for (question, choice) in answers.scale.questions().zip(&mut answers.chosen) {
            let any = &question.choices[self.below(question.choices.len())];
            choice.get_or_insert(any);
        }
        answers
    }
}

/// Answers with that many points, and where there are such, none that moves the level by itself.
fn with_points(scale: &Scale, wanted: u16) -> Option<Answers<'_>> {
    fn choose<'a>(questions: &[&'a Question], wanted: u16) -> Option<Vec<&'a Choice>> {
        let Some((first, others)) = questions.split_first() else {
            return (wanted == 0).then(Vec::new);
        };
        let mut choices: Vec<&Choice> =
            first.choices.iter().filter(|choice| choice.points <= wanted).collect();
        choices.sort_by_key(|choice| {
            (choice.at_least > 0 || choice.is_worse, std::cmp::Reverse(choice.points))
        });
        choices.into_iter().find_map(|choice| {
            let mut chosen = choose(others, wanted - choice.points)?;
            chosen.insert(0, choice);
            Some(chosen)
        })
    }
    let questions: Vec<&Question> = scale.questions().collect();
    let chosen = choose(&questions, wanted)?.into_iter().map(Some).collect();
    Some(Answers { scale, chosen })
}

#[test]
fn every_file_is_a_scale_whose_levels_leave_no_gap() {
    for text in TEXTS {
        toml::from_str::<Scale>(text).unwrap();
    }
    assert_eq!(all().len(), TEXTS.len());
    let register = civil::table("assessment").unwrap();
    let mut names = BTreeSet::new();
    for scale in all() {
        let Scale { id, register: name, .. } = scale;
        assert!(names.insert(plain(id)) && (plain(id) == plain(name) || names.insert(plain(name))));
        for total in scale.range() {
            let holds = |band: &&Band| (band.points.0..=band.points.1).contains(&total);
            assert_eq!(scale.bands.iter().filter(holds).count(), 1, "{id} {total}");
        }
        assert!(scale.bands.iter().all(|band| scale.range().contains(&band.points.1)), "{id}");
        let mut titles = BTreeSet::new();
        for question in scale.questions() {
            let Words { zh, en } = &question.name;
            let own: BTreeSet<String> = [&question.id, zh, en].map(|each| letters(each)).into();
            for title in own {
                let column = crate::dictionary::column_of(register, &title);
                assert_eq!(column, None, "{id} {title} is a column of the register");
                assert!(titles.insert(title.clone()), "{id} {title} twice");
            }
            for choice in &question.choices {
                assert!(choice.at_least < scale.bands.len(), "{id} {}", question.id);
            }
        }
    }
}

/// The published limits, with the last total of a level and the first of the next.
#[test]
fn levels_change_where_they_are_published_to() {
    let edges: [(&str, &[u16]); 8] = [
        ("ability", &[0, 29, 30, 45, 46, 65, 66, 89, 90]),
        ("steadi", &[0, 3, 4, 14]),
        ("frail", &[0, 1, 2, 3, 5]),
        ("tug", &[1, 11, 12, 300]),
        ("ad8", &[0, 1, 2, 8]),
        ("gds15", &[0, 4, 5, 8, 9, 11, 12, 15]),
        ("barthel", &[0, 40, 45, 60, 65, 95, 100]),
        ("morse", &[0, 20, 25, 50, 55, 125]),
    ];
    let levels: [&[usize]; 8] = [
        &[4, 4, 3, 3, 2, 2, 1, 1, 0],
        &[0, 0, 1, 1],
        &[0, 1, 1, 2, 2],
        &[0, 0, 1, 1],
        &[0, 0, 1, 1],
        &[0, 0, 1, 1, 2, 2, 3, 3],
        &[3, 3, 2, 2, 1, 1, 0],
        &[0, 0, 1, 1, 2, 2],
    ];
    for ((id, totals), levels) in edges.into_iter().zip(levels) {
        let scale = find(id).unwrap();
        for (total, level) in totals.iter().zip(levels) {
            let answers = with_points(scale, *total).unwrap_or_else(|| panic!("{id} {total}"));
            let outcome = answers.outcome();
            assert_eq!(outcome.points, (*total, *total), "{id}");
            assert_eq!(outcome.bands, [&scale.bands[*level]], "{id} {total}");
        }
    }
}

#[test]
fn nothing_known_is_everything_possible() {
    for scale in all() {
        let outcome = scale.answers().outcome();
        let range = scale.range();
        assert_eq!(outcome.points, (*range.start(), *range.end()), "{}", scale.id);
        assert_eq!(outcome.bands, scale.bands.iter().collect::<Vec<_>>(), "{}", scale.id);
        assert_eq!(outcome.missing.len(), scale.questions().count(), "{}", scale.id);
        assert_eq!(outcome.deciding, outcome.missing, "{}", scale.id);
    }
}

/// Every completion lies in what an outcome calls possible.
#[test]
fn what_is_possible_holds_every_completion() {
    let mut dice = Dice(7);
    for scale in all() {
        for _ in 0..40 {
            let mut partly = dice.complete(scale.answers());
            let open = 1 + dice.below(partly.chosen.len());
            for _ in 0..open {
                let at = dice.below(partly.chosen.len());
                partly.chosen[at] = None;
            }
            let outcome = partly.outcome();
            for _ in 0..40 {
                let whole = dice.complete(partly.clone()).outcome();
                assert!((outcome.points.0..=outcome.points.1).contains(&whole.points.0));
                assert!(outcome.bands.contains(&whole.bands[0]), "{} {partly:?}", scale.id);
            }
        }
    }
}

/// Of a short scale every way to answer it is tried: an outcome names the levels that are reached and no other,
/// and a question decides where another answer to it alone gives another level.
#[test]
fn what_decides_is_what_can_change_the_level() {
    fn completions<'a>(answers: &Answers<'a>) -> Vec<Answers<'a>> {
        let Some(at) = answers.chosen.iter().position(Option::is_none) else {
            return vec![answers.clone()];
        };
        let question = answers.scale.questions().nth(at).unwrap();
        let with = |choice| {
            let mut answers = answers.clone();
            answers.chosen[at] = Some(choice);
            completions(&answers)
        };
        question.choices.iter().flat_map(with).collect()
    }
    let mut dice = Dice(11);
    for id in ["frail", "morse", "ad8", "steadi"] {
        let scale = find(id).unwrap();
        for _ in 0..30 {
            let mut partly = dice.complete(scale.answers());
            for _ in 0..4 {
                let at = dice.below(partly.chosen.len());
                partly.chosen[at] = None;
            }
            let outcome = partly.outcome();
            let level = |answers: &Answers<'static>| answers.outcome().bands[0].points;
            let all = completions(&partly);
            let reached: BTreeSet<_> = all.iter().map(level).collect();
            let named: BTreeSet<_> = outcome.bands.iter().map(|band| band.points).collect();
            assert_eq!(reached, named, "{id} {partly:?}");
            for question in &outcome.missing {
                let at = scale.place_of(&question.id).unwrap();
                let changes = all.iter().any(|whole| {
                    let mut other = whole.clone();
                    question.choices.iter().any(|choice| {
                        other.chosen[at] = Some(choice);
                        level(&other) != level(whole)
                    })
                });
                assert_eq!(outcome.deciding.contains(question), changes, "{id} {}", question.id);
            }
        }
    }
}

/// Examples of others, and the sums that the publications name.
#[test]
fn published_examples_come_out_as_published() {
    // HL7, US Behavioral Health Profiles, barthel-index-functional-status-example-1: independent in all, 100.
    let barthel = "eating=10 bed_to_chair=15 grooming=5 toilet=10 bathing=5 walking=15 stairs=10 dressing=10 \
                   bowels=10 bladder=10";
    assert_eq!(scored("barthel", barthel), (100, "independent"));
    // The answers that count in the source of the items, and the most that it names: 15.
    let gds = "content=no dropped=yes empty=yes bored=yes good_mood=no afraid=yes happy=no helpless=yes \
               stays_home=yes memory=yes glad_to_live=no worthless=yes energy=no hopeless=yes others_better=yes";
    assert_eq!(scored("gds15", gds), (15, "signs of severe depression"));
    // The most that instruct.uwo.ca names: 125.
    let morse = "fallen=yes second_diagnosis=yes aid=30 drip=yes gait=20 overrates=yes";
    assert_eq!(scored("morse", morse), (125, "high risk"));
    // The CDC's sheet: 12 seconds and more are a risk.
    assert_eq!(scored("tug", "seconds=11.9"), (11, "not at risk"));
    assert_eq!(scored("tug", "seconds=12"), (12, "at risk"));
    // Galvin 2005: two changes are enough.
    let ad8 = "judgment=no interest=no repeats=yes learning=no month=no money=no appointments=yes daily_thinking=no";
    assert_eq!(scored("ad8", ad8), (2, "thinking may be impaired"));
    let frail = "fatigue=yes resistance=yes ambulation=no illnesses=no weight_loss=yes";
    assert_eq!(scored("frail", frail), (3, "frail"));
}

#[test]
fn one_key_question_is_a_risk_whatever_the_total() {
    let others = "fallen=no aid=no furniture=no worried=no pushes_up=no kerb=no rushes=no numb_feet=no \
                  dizzying_medicine=no calming_medicine=no sad=no";
    assert_eq!(scored("steadi", &format!("{others} unsteady=no")), (0, "not at risk"));
    assert_eq!(scored("steadi", &format!("{others} unsteady=yes")), (1, "at risk"));
    let early = answered("steadi", "fallen=yes");
    let outcome = early.outcome();
    assert_eq!((outcome.points, outcome.bands.len()), ((2, 14), 1));
    assert!(outcome.deciding.is_empty());
}

#[test]
fn the_national_standard_moves_a_level_once_and_coma_decides_alone() {
    let scale = find("ability").unwrap();
    let reasons = ["coma", "dementia", "mental_disorder", "incidents"];
    let level = |total: u16, yes: &[&str]| {
        let mut answers = with_points(scale, total).unwrap();
        for reason in reasons {
            answers.chosen[scale.place_of(reason).unwrap()] = None;
            answers.give(reason, if yes.contains(&reason) { "是" } else { "否" }).unwrap();
        }
        answers.outcome().bands[0].ability.unwrap()
    };
    assert_eq!(scale.questions().filter(|question| question.has_points()).count(), 26);
    assert_eq!((level(90, &[]), level(90, &["dementia"])), (1, 2));
    assert_eq!(level(50, &["dementia", "mental_disorder", "incidents"]), 4);
    assert_eq!((level(10, &["incidents"]), level(90, &["coma"])), (5, 5));
    assert_eq!(scale.place_of("穿脱上衣"), scale.place_of("upper_clothes"));
    let coma = answered("ability", "昏迷=是");
    assert_eq!(coma.outcome().bands, [&scale.bands[4]]);
    // With all points known, only the reasons are open.
    let mut answers = with_points(scale, 70).unwrap();
    for reason in reasons {
        answers.chosen[scale.place_of(reason).unwrap()] = None;
    }
    let outcome = answers.outcome();
    assert_eq!((outcome.points, outcome.bands.len()), ((70, 70), 3));
    assert_eq!(outcome.deciding.iter().map(|each| &each.id).collect::<Vec<_>>(), reasons);
}

#[test]
fn an_answer_that_cannot_be_is_refused_by_name() {
    let refused = |id: &str, question: &str, said: &str| {
        find(id).unwrap().answers().give(question, said).unwrap_err().to_string()
    };
    assert_eq!(refused("barthel", "洗澡", "10"), "bathing \"10\": write 0 or 5");
    assert_eq!(refused("barthel", "eating", "2.5"), "eating \"2.5\": write 0, 5 or 10");
    assert_eq!(refused("ability", "stairs", "4"), "stairs \"4\": write 0, 1, 2 or 3");
    assert_eq!(refused("steadi", "fallen", "1"), "fallen \"1\": write yes or no, or 2 or 0");
    // 1 could be a yes, or the point for a no.
    assert_eq!(refused("gds15", "content", "1"), "content \"1\": write yes or no");
    assert_eq!(refused("tug", "seconds", "-3"), "seconds \"-3\": write 1 to 300 seconds");
    assert_eq!(
        refused("frail", "fatige", "1"),
        "frail does not ask for \"fatige\": did you mean fatigue?"
    );
    let mut answers = answered("frail", "fatigue=yes resistance=?");
    assert_eq!(answers.outcome().missing.len(), 4);
    assert_eq!(
        answers.give("近四周多数时间疲乏", "no"),
        Err(ScaleError::Twice("fatigue".to_owned()))
    );
    assert!(find("barthl").unwrap_err().to_string().ends_with("did you mean barthel?"));
    assert_eq!(find("gb/t 42195-2022").unwrap().id, "ability");
}

#[test]
fn an_assessment_fits_the_register() {
    let register = civil::table("assessment").unwrap();
    let at = |name: &str| register.position(name).unwrap();
    let mut known = vec![Cell::Null; register.columns.len()];
    known[at("resident_key")] = Cell::text("r1");
    let steadi = find("steadi").unwrap();
    let whole = Dice(3).complete(steadi.answers());
    assert_eq!(whole.record(register, known.clone()), Err(ScaleError::NoRecord { column: "date" }));
    known[at("date")] = Cell::Date(20_000);
    let row = whole.record(register, known.clone()).unwrap();
    register.check(&row).unwrap();
    assert_eq!(row[at("assess_id")], Cell::text("steadi:r1:2024-10-04"));
    assert_eq!(row[at("total")], Cell::Int(whole.outcome().points.0.into()));
    assert_eq!((&row[at("level1_5")], &row[at("valid_to")]), (&Cell::Null, &Cell::Date(20_365)));
    assert!(matches!(&row[at("items")], Cell::Ints(items) if items.len() == 12));
    let said =
        answered("steadi", "fallen=no").record(register, known.clone()).unwrap_err().to_string();
    assert!(
        said.starts_with("0 to 12 points are possible; still needed: aid, unsteady,"),
        "{said}"
    );
    // A key question settles the level, not the points that the register keeps.
    assert!(answered("steadi", "fallen=yes").record(register, known.clone()).is_err());
    let row = answered("ability", "coma=yes").record(register, known).unwrap();
    register.check(&row).unwrap();
    assert_eq!((&row[at("total")], &row[at("level1_5")]), (&Cell::Null, &Cell::Int(5)));
}

#[test]
fn a_sheet_fits_on_a_page_and_shows_what_is_unconfirmed() {
    for scale in all() {
        for language in [Language::Zh, Language::En] {
            let sheet = scale.sheet(language);
            assert!(sheet.lines().count() <= 60, "{} {}", scale.id, sheet.lines().count());
            let name = |words: &Words| {
                if language == Language::Zh { words.zh.clone() } else { words.en.clone() }
            };
            assert!(scale.questions().all(|question| sheet.contains(&name(&question.name))));
            assert!(scale.bands.iter().all(|band| sheet.contains(&name(&band.then))));
            assert!(sheet.contains(&scale.source.bands) && sheet.contains(&scale.source.wording));
        }
    }
    assert!(find("ability").unwrap().sheet(Language::En).contains("levels read in: unconfirmed"));
}

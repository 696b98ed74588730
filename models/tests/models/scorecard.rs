use models::{Family, LinfaModel, Model, Settings, Table, Target, fit};

/// Age, an aid, noise and a constant. The odds of a fall double with 20 years, and are e times as high with an aid.
fn people() -> Table {
    let (mut rows, mut labels) = (Vec::new(), Vec::new());
    for (age, aid) in (60_u8..100).flat_map(|age| [(age, 0_u8), (age, 1)]) {
        let logit = -2.0 + 2_f32.ln() * f32::from(age - 60) / 20.0 + f32::from(aid);
        for at in 0_u8..200 {
            rows.extend([f32::from(age), f32::from(aid), f32::from(at % 2), 7.0]);
            labels.push(
                u8::from((f32::from(at) + 0.5) / 200.0 < 1.0 / (1.0 + (-logit).exp())).to_string(),
            );
        }
    }
    let names = ["age", "aid", "noise", "constant"].map(str::to_owned).to_vec();
    Table::new(names, rows, Target::of_labels(&labels).unwrap()).unwrap()
}

fn with_bands(name: &str, edges: &[f32]) -> Result<LinfaModel, String> {
    let settings =
        Settings { bands: vec![(name.to_owned(), edges.to_vec())], ..Settings::default() };
    fit(Family::Scorecard, &people(), &settings).map_err(|error| error.to_string())
}

#[test]
fn who_adds_up_the_sheet_has_the_models_score() {
    let model = with_bands("age", &[10.0, 70.0, 80.0, 90.0, 200.0]).unwrap();
    let model = LinfaModel::from_bytes(&model.to_bytes().unwrap()).unwrap();
    let card = model.scorecard().unwrap();
    let items: Vec<_> =
        card.items.iter().map(|item| (item.feature, item.points.as_slice())).collect();
    assert_eq!(items, [(0, &[0, 2, 3, 5][..]), (1, &[0, 5])]);
    let sheet = card.sheet(model.feature_names());
    assert!(sheet.contains("| `age` | below 70 | 0 |\n|  | 70 to below 80 | 2 |"), "{sheet}");
    // An edge belongs to the band that it begins.
    for (age, aid, total) in [(69.99, 0.0, 0), (70.0, 0.0, 2), (85.0, 1.0, 8), (130.0, 1.0, 10)] {
        let score = model.score(&[age, aid, 1.0, 7.0], 1).unwrap()[0];
        assert!(
            sheet.contains(&format!("| {total} | {:.0} % |", 100.0 * score)),
            "{score} {sheet}"
        );
    }
    let (score, truth) =
        (card.probability(8), 1.0 / (1.0 + (1.0 - 2_f64.ln() * 24.5 / 20.0).exp()));
    assert!((score - truth).abs() < 0.03, "{score} {truth}");
}

#[test]
fn bands_begin_at_round_numbers_unless_they_are_said() {
    let model = fit(Family::Scorecard, &people(), &Settings::default()).unwrap();
    assert_eq!(model.scorecard().unwrap().items[0].edges, [65.0, 75.0, 85.0, 90.0]);
    assert!(with_bands("age", &[80.0, 70.0]).unwrap_err().contains("rising"));
    assert!(with_bands("years", &[70.0]).unwrap_err().contains("years, which is no feature"));
}

#[test]
fn a_code_in_the_middle_can_have_the_points() {
    let rows = (0_u16..3_000).flat_map(|at| [f32::from(at % 3), f32::from(at % 7)]).collect();
    let labels: Vec<String> =
        (0..3_000).map(|at| u8::from(at % 3 == 1 || at % 10 == 0).to_string()).collect();
    let table = Table::new(
        vec!["code".to_owned(), "noise".to_owned()],
        rows,
        Target::of_labels(&labels).unwrap(),
    );
    let model = fit(Family::Scorecard, &table.unwrap(), &Settings::default()).unwrap();
    let items = &model.scorecard().unwrap().items;
    assert_eq!((items.len(), items[0].points.as_slice()), (1, &[0, 5, 0][..]));
}

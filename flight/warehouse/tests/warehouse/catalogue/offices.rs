//! What offices know beside homes and people: how often somebody is to be seen, incomes, contacts, organisations and
//! their months, meals, graves, contributions. With limits on both sides of each border.

use schema::table::Cell;

use super::district::{DAY_US, Dice, District, HOMES, HOUR_US, PEOPLE, TODAY, midnight};

const STREETS: [&str; 3] = ["330106001000", "330106002000", ""];
const SOCIAL: usize = 14;
const INSTITUTIONS: usize = 8;
const CANTEENS: usize = 4;
const CEMETERIES: usize = 5;

fn t(text: &str) -> Cell {
    Cell::text(text)
}

fn date(days: i32) -> Cell {
    Cell::Date(TODAY + days)
}

/// Nothing, or one of the numbers.
fn maybe(dice: &mut Dice, numbers: &[i64]) -> Cell {
    if dice.below(5) == 0 { Cell::Null } else { Cell::Int(dice.of(numbers)) }
}

fn truth(dice: &mut Dice) -> Cell {
    dice.of(&[Cell::Null, Cell::Bool(false), Cell::Bool(true)])
}

impl District {
    pub(super) fn add_offices(&mut self, dice: &mut Dice) {
        self.say_more_of_people(dice);
        self.say_more_of_care(dice);
        self.add_health(dice);
        self.add_contacts(dice);
        self.add_organisations(dice);
        self.add_months(dice);
        self.add_checks(dice);
        self.add_meals(dice);
        self.add_cemeteries(dice);
        self.add_funerals(dice);
        self.add_need(dice);
        self.add_entitlements(dice);
        self.add_contributions(dice);
    }

    fn say_more_of_people(&mut self, dice: &mut Dice) {
        for row in self.rows_mut("resident") {
            row.extend([
                ("disab_level", maybe(dice, &[0, 2])),
                ("disab_type", dice.word(&["", "视力", "听力"])),
                ("marital", dice.word(&["", "married", "widowed"])),
                ("ethnic_code", dice.word(&["", "01", "01", "01", "03"])),
                ("bereaved_only_child", truth(dice)),
            ]);
        }
        for row in self.rows_mut("household") {
            let real = |dice: &mut Dice, all: &[f64]| match dice.below(6) {
                0 => Cell::Null,
                _ => Cell::Real(dice.of(all)),
            };
            row.extend([
                ("income_pc", real(dice, &[200.0, 1_159.0, 1_160.0, 1_800.0, 5_499.5, 5_500.0])),
                ("rigid_exp_12m", real(dice, &[0.0, 1_200.0, 18_000.0, 90_000.0])),
                ("asset_flag", truth(dice)),
                ("assist_class", dice.word(&["", "none", "none", "dibao"])),
                ("as_of", dice.time(&[TODAY - 60, TODAY - 1])),
            ]);
        }
        for row in self.rows_mut("grid") {
            row.extend([
                ("households", maybe(dice, &[299, 300, 500, 501])),
                ("leader_key", dice.word(&["", "l1", "l2"])),
            ]);
        }
    }

    fn say_more_of_care(&mut self, dice: &mut Dice) {
        const DUE: [i32; 9] = [-40, -29, -28, -8, -7, -1, 0, 1, 20];
        for row in self.rows_mut("visit") {
            row.extend([
                ("tier", dice.word(&["", "daily", "weekly", "monthly", "quarterly"])),
                ("finding", dice.word(&["", "well", "needs_help", "not_at_home"])),
                ("worker", dice.word(&["", "w1", "w2", "w3"])),
                ("due", if dice.below(9) == 0 { Cell::Null } else { date(dice.of(&DUE)) }),
            ]);
        }
        for row in self.rows_mut("service_record") {
            row.extend([
                ("org_id", dice.key("i", INSTITUTIONS + 1)),
                ("kind", dice.word(&["", "nursing", "haircut"])),
                ("minutes", maybe(dice, &[0, 30, 600])),
                ("score1_5", maybe(dice, &[1, 2, 3, 5])),
            ]);
        }
        for row in self.rows_mut("death_case") {
            row.extend([
                ("disposal_form", dice.word(&["", "grave", "grave", "niche", "sea"])),
                ("satisfaction", maybe(dice, &[1, 2, 5])),
            ]);
        }
    }

    fn add_health(&mut self, dice: &mut Dice) {
        for at in (0..PEOPLE).filter(|at| at % 3 > 0) {
            let health = [
                ("resident_key", t(&format!("r{at}"))),
                ("falls_12m", maybe(dice, &[0, 0, 0, 1])),
                ("cognition_score", maybe(dice, &[17, 18, 28])),
                ("gait_aid", dice.of(&[Cell::Null, Cell::Bool(false), Cell::Bool(true)])),
                ("vision", maybe(dice, &[0, 0, 2, 3])),
                ("hearing", maybe(dice, &[0, 0, 1, 2])),
            ];
            self.add("health_summary", health);
        }
    }

    fn add_contacts(&mut self, dice: &mut Dice) {
        for at in 0..2 * PEOPLE {
            let contact = [
                ("resident_key", t(&format!("r{}", at % PEOPLE))),
                ("other_key", t(&format!("r{}", (at * 7 + at / PEOPLE) % (PEOPLE + 50)))),
                ("kind", dice.word(&["child", "neighbour", "grid_worker"])),
                (
                    "phone_mask",
                    if dice.below(9) == 0 { Cell::Null } else { t(&format!("1**{at}")) },
                ),
                ("consent", dice.of(&[Cell::Null, Cell::Bool(false), Cell::Bool(true)])),
                ("distance_km", dice.of(&[Cell::Null, Cell::Real(0.0), Cell::Real(2.5)])),
            ];
            self.add("relation", contact);
        }
    }

    fn add_organisations(&mut self, dice: &mut Dice) {
        for (prefix, kind, count) in [
            ("s", "social", SOCIAL),
            ("i", "institution", INSTITUTIONS),
            ("k", "canteen", CANTEENS),
            ("m", "cemetery", CEMETERIES),
            ("f", "funeral", 1),
        ] {
            for at in 0..count {
                let organisation = [
                    ("org_id", t(&format!("{prefix}{at}"))),
                    ("kind", t(kind)),
                    ("name", t(&format!("Number {at}"))),
                    ("street", dice.word(&STREETS)),
                    ("capacity", maybe(dice, &[1, 2, 40])),
                    (
                        "status",
                        dice.word(&["", "active", "active", "active", "suspended", "closed"]),
                    ),
                ];
                self.add("organisation", organisation);
            }
        }
    }

    /// 26 months up to this one, which is not full yet.
    fn add_months(&mut self, dice: &mut Dice) {
        for at in 0..SOCIAL {
            let first = dice.of(&[0, 0, 0, 12, 20, 26]);
            let last_event = dice.of(&[0, 18, 19, 25, 25]);
            for month in first..26 {
                let (year, of_year) = (2024 + (month + 1) / 12, (month + 1) % 12 + 1);
                let busy = month <= last_event;
                let mut some =
                    |limit: usize| Cell::Int(if busy { dice.below(limit) as i64 } else { 0 });
                let cells = [
                    ("org_id", t(&format!("s{at}"))),
                    ("ym", t(&format!("{year}-{of_year:02}"))),
                    ("events", some(4)),
                    ("people", some(90)),
                    ("reports", some(3)),
                    ("funds_fen", some(9_000)),
                    ("vol_hours", Cell::Real(dice.below(20) as f64 / 4.0)),
                    (
                        "annual_check",
                        if of_year == 6 { dice.word(&["passed", "missed"]) } else { Cell::Null },
                    ),
                ];
                self.add("org_month", cells);
            }
        }
    }

    fn add_checks(&mut self, dice: &mut Dice) {
        for at in 0..20 {
            let check = [
                ("org_id", dice.key("i", INSTITUTIONS - 2)),
                ("check_id", t(&format!("c{at:02}"))),
                ("ts", Cell::Time(midnight(TODAY + 1) - (at + 1) * 9 * DAY_US + at % 3 * HOUR_US)),
                ("next_due", dice.of(&[Cell::Null, date(-1), date(0), date(30)])),
                ("finding", dice.word(&["", "", "no fire door"])),
                ("log_index", Cell::Int(at)),
            ];
            self.add("supervision_event", check);
        }
    }

    fn add_meals(&mut self, dice: &mut Dice) {
        for at in 0..500 {
            let meal = [
                ("meal_id", t(&format!("m{at}"))),
                ("resident_key", dice.key("r", PEOPLE)),
                ("canteen_id", dice.key("k", CANTEENS)),
                (
                    "ts",
                    dice.time(&[TODAY - 91, TODAY - 90, TODAY - 33, TODAY - 31, TODAY - 1, TODAY]),
                ),
                ("delivered", truth(dice)),
            ];
            self.add("meal", meal);
        }
    }

    fn add_cemeteries(&mut self, dice: &mut Dice) {
        for at in 0..CEMETERIES {
            let cemetery = [
                ("cem_id", t(&format!("m{at}"))),
                ("graves_total", maybe(dice, &[0, 5_000])),
                ("graves_left", Cell::Int(dice.of(&[0, 10, 700, 4_000]))),
                ("niches_left", maybe(dice, &[0, 100])),
                ("sold_12m", maybe(dice, &[0, 9, 130])),
                ("as_of", Cell::Time(midnight(TODAY))),
            ];
            self.add("cemetery", cemetery);
        }
    }

    /// Three steps of each funeral, or fewer.
    fn add_funerals(&mut self, dice: &mut Dice) {
        let cases: Vec<_> =
            self.rows("death_case").iter().map(|row| row["case_id"].clone()).collect();
        for case in cases {
            for seq in 0..dice.below(4) {
                let step = [
                    ("case_id", case.clone()),
                    ("seq", Cell::Int(seq as i64 + 1)),
                    ("stage", t(["consultation", "ceremony", "memorial"][seq])),
                    ("ts", dice.time(&[TODAY - 30 + 10 * seq as i32])),
                    ("unit", dice.word(&["f0", "i1"])),
                    ("deadline", dice.of(&[Cell::Null, Cell::Time(midnight(TODAY - 15))])),
                ];
                self.add("case_event", step);
            }
        }
    }

    fn add_need(&mut self, dice: &mut Dice) {
        for at in 0..HOMES {
            let told = [
                ("household_id", t(&format!("h{at}"))),
                ("ym", dice.word(&["2026-01", "2026-03", "2026-04"])),
                ("overlap_n", Cell::Int(dice.below(4) as i64)),
            ];
            if at % 2 == 0 {
                self.add("hardship", told);
            }
        }
        for row in self.rows_mut("policy") {
            let asks_for_aid = row["policy_id"] == t("p1");
            let rule = r#"{"column":"household.assist_class","is":["dibao"]}"#;
            row.insert("rule_json", if asks_for_aid { t(rule) } else { Cell::Null });
        }
    }

    fn add_entitlements(&mut self, dice: &mut Dice) {
        for at in 0..400 {
            let change = [
                ("resident_key", dice.key("r", PEOPLE + 5)),
                ("policy_id", dice.word(&["p1", "p2", "elsewhere"])),
                ("log_index", Cell::Int(at)),
                ("match", dice.word(&["full", "full", "partial", "none"])),
                ("ts", Cell::Time(midnight(TODAY) + at)),
            ];
            self.add("entitlement", change);
        }
        for at in 0..150 {
            let claim = [
                ("claim_id", t(&format!("a{}", at / 2))),
                ("seq", Cell::Int(at % 2)),
                ("resident_key", t(&format!("r{}", at / 2 * 3 % 200))),
                ("policy_id", t(if at / 2 % 2 == 0 { "p1" } else { "p2" })),
                ("to_state", dice.word(&["waiting", "granted", "held", "refused", "stopped"])),
                ("ts", dice.time(&[TODAY - 400, TODAY - 365, TODAY - 5])),
                ("log_index", Cell::Int(at)),
            ];
            self.add("benefit_claim", claim);
        }
    }

    /// Three books of two months, in which some records are missing, double, late or of another amount.
    fn add_contributions(&mut self, dice: &mut Dice) {
        for at in 0..120 {
            for (party, behind) in [("hr", 0), ("tax", 1), ("finance", 2)] {
                let fault = dice.below(20);
                if fault == 0 {
                    continue;
                }
                let days = behind + if fault == 1 { dice.of(&[4, 5, 6, 12]) } else { 0 };
                let month = if at % 4 == 0 { 1 } else { 2 };
                for copy in 0..=usize::from(fault == 2) {
                    let record = [
                        ("party", t(party)),
                        ("txn_id", t(&format!("x{at}-{copy}"))),
                        ("payer_key", t(&format!("r{at}"))),
                        ("period", t(&format!("2026-{month:02}"))),
                        ("amount_fen", Cell::Int(10_000 + at + i64::from(fault == 3) * 900)),
                        ("ts", Cell::Time(midnight(TODAY - 20 + days) + at * HOUR_US / 60)),
                    ];
                    self.add("payment_leg", record);
                }
            }
        }
        // A month that not all have told yet.
        let early = [
            ("party", t("tax")),
            ("txn_id", t("early")),
            ("payer_key", t("r1")),
            ("period", t("2026-03")),
            ("amount_fen", Cell::Int(5)),
            ("ts", Cell::Time(midnight(TODAY))),
        ];
        self.add("payment_leg", early);
    }
}

//! Several detectors in a home, repeated alarms and their cases: the expected values, online and in SQL.

use cases::{Action, CaseStep};
use features::FeatureView;
use schema::calendar::MINUTE_US;
use schema::table::Cell;
use schema::{Event, Severity};
use state::Command;

use crate::street::{CLOCK_US, Street};
use crate::{Said, compare, later, said};

/// The homes `a` and `b`, each with one resident of the same key. `radar`, `stove` and `heater` are in `a`.
struct Homes {
    street: Street,
    view: FeatureView,
    checked: Vec<Said>,
}

impl Homes {
    fn new(entity: &str, features: &str) -> Self {
        let text = format!("name = 'v'\nentity = '{entity}'\nversion = 1\nfeature = [{features}]");
        let view = FeatureView::parse(&text).unwrap();
        let mut homes = Self { street: Street::new(1), view, checked: Vec::new() };
        homes.apply(0, Command::PushView { text, author: "li".to_owned() });
        for key in ["a", "b"] {
            homes.put("dwelling", &[("dwelling_id", key)]);
            homes.put("household", &[("household_id", key), ("dwelling_id", key)]);
            homes.put("resident", &[("resident_key", key), ("household_id", key)]);
        }
        for device in ["radar", "stove", "heater"] {
            homes.put("device", &[("device_id", device), ("dwelling_id", "a")]);
        }
        homes
    }

    /// At that minute, or just after the previous entry.
    fn apply(&mut self, minute: i64, command: Command) {
        let clock_us = (CLOCK_US + minute * MINUTE_US).max(self.street.state.clock_us() + 1);
        self.street.apply(clock_us, &[command]);
    }

    fn put(&mut self, table: &str, cells: &[(&str, &str)]) {
        let cells: Vec<_> = cells.iter().map(|(name, text)| (*name, Cell::text(*text))).collect();
        self.apply(0, later::row(table, &cells));
    }

    fn send(&mut self, minute: i64, device: &str, kind: &str, value: f64) {
        let event = Event {
            event_id: self.street.state.applied().to_string(),
            device_id: device.to_owned(),
            kind: kind.to_owned(),
            event_time_us: CLOCK_US + minute * MINUTE_US,
            value,
            source: "gateway".to_owned(),
            ..Event::default()
        };
        self.apply(minute, Command::IngestEvents { events: vec![event] });
    }

    /// A model finds that `a` has fallen.
    fn detect(&mut self, minute: i64) {
        let read_index = self.street.state.applied();
        let score = serde_json::json!({
            "resident_key": "a", "model": "detector", "version": "1", "model_sha256": "", "score": 0.9,
            "band": "high", "reasons": [], "feature_hash": minute.to_string(), "read_index": read_index,
            "scored_us": CLOCK_US + minute * MINUTE_US, "alert": { "kind": "fall", "severity": Severity::Major },
        });
        let scores = vec![serde_json::from_value(score).unwrap()];
        self.apply(
            minute,
            Command::RecordScores { residents: vec!["a".to_owned()], read_index, scores },
        );
    }

    fn close(&mut self, outcome: &str) {
        let alerts = self.street.state.cases().alerts.iter();
        let open = alerts.filter(|it| it.kind == "fall" && it.is_open());
        let ids: Vec<_> = open.map(|it| it.alert_id.clone()).collect();
        assert!(!ids.is_empty(), "no case to close as {outcome}");
        for id in ids {
            for action in [Action::Ack, Action::Dispatch, Action::Feedback, Action::Close] {
                let step =
                    CaseStep { outcome: outcome.to_owned(), ..CaseStep::new(&id, action, "li") };
                self.apply(0, Command::StepCase(Box::new(step)));
            }
            assert_eq!(self.street.state.cases().alerts.get(&id).unwrap().closed_as, outcome);
        }
    }

    #[track_caller]
    fn check(&mut self, key: &str, values: &[i8]) {
        let online = said(&self.street, &self.view, key, 0);
        assert_eq!(online.row.values, values.iter().copied().map(f32::from).collect::<Vec<_>>());
        self.checked.push(online);
    }
}

#[tokio::test]
async fn one_detector_never_hides_another_and_takes_no_reading_to_its_next_home() {
    let mut homes = Homes::new(
        "dwelling",
        "{ name = 'most', kind = 'gas', aggregate = 'last_max', window = '1h', default = -1 },
         { name = 'least', kind = 'gas', aggregate = 'last_min', default = -1 }",
    );
    homes.send(2, "stove", "gas", 30.0);
    homes.send(3, "heater", "gas", 0.0);
    homes.send(1, "stove", "gas", 50.0);
    homes.check("a", &[30, 0]);
    homes.send(4, "stove", "gas", 20.0);
    homes.put("device", &[("device_id", "stove"), ("dwelling_id", "b")]);
    homes.check("b", &[-1, -1]);
    homes.send(5, "stove", "gas", 40.0);
    homes.check("a", &[20, 0]);
    homes.check("b", &[40, 40]);
    homes.send(80, "heater", "gas", 1.0);
    homes.check("a", &[1, 1]);
    homes.check("b", &[-1, 40]);
    compare(&homes.street, &homes.view, &homes.checked).await;
}

#[tokio::test]
async fn a_fall_counts_once_whoever_reports_it_until_it_is_dismissed() {
    let mut homes = Homes::new(
        "resident",
        "{ name = 'alarms', kind = 'fall', aggregate = 'episodes', window = '90d', default = -1 },
         { name = 'falls', kind = 'fall', aggregate = 'incidents', window = '90d', default = -1 }",
    );
    homes.detect(1);
    homes.check("a", &[-1, 1]);
    for (minute, value) in [(2, 1.0), (12, 1.0), (27, 1.0), (50, 0.0)] {
        homes.send(minute, "radar", "fall", value);
    }
    homes.check("a", &[1, 1]);
    homes.close("handled");
    homes.send(100, "radar", "fall", 1.0);
    homes.send(160, "radar", "fall", 1.0);
    homes.check("a", &[3, 3]);
    homes.close("false_alarm");
    homes.check("a", &[3, 1]);
    for (minute, outcome) in [(200, "duplicate"), (300, "test")] {
        homes.detect(minute);
        homes.check("a", &[3, 2]);
        homes.close(outcome);
        homes.check("a", &[3, 1]);
    }
    // A real fall right after a drill.
    homes.send(400, "radar", "fall", 1.0);
    homes.close("test");
    homes.detect(405);
    homes.check("a", &[4, 2]);
    // Too old to open a case.
    homes.send(-50_000, "radar", "fall", 1.0);
    homes.check("a", &[5, 3]);
    homes.check("b", &[-1, -1]);
    compare(&homes.street, &homes.view, &homes.checked).await;
}

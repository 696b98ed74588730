//! Samples through the log: windows, memory limits, snapshots and levels.

use crate::{Command, Level, Reply, State};
use features::{Asked, FeatureRows, FeatureView, HistoryMark, Payload, Status};
use proptest::prelude::*;
use schema::{At, Event, Kinds};

const SECOND_US: i64 = 1_000_000;
const NOW_US: i64 = 1_800_000_000 * SECOND_US;
const START_US: i64 = NOW_US - 3_600 * SECOND_US;
const WRIST: &str =
    "kind = 'acceleration', aggregate = 'sequence', samples = 5, rate_hz = 20, stride_s = 0.5";

fn view_text(feature: &str) -> String {
    format!("name = 'v'\nentity = 'device'\nversion = 1\nfeature = [{{ name = 'f', {feature} }}]")
}

fn push(feature: &str) -> Command {
    Command::PushView { text: view_text(feature), author: "test".into() }
}

/// Samples at 10 Hz from the tenth of a second `first` on, with these values on the x axis.
fn packet(first: i64, xs: impl IntoIterator<Item = i64>) -> Command {
    let values: Vec<f32> = xs.into_iter().flat_map(|x| [x as f32, 0.0, 1.0]).collect();
    let mut event = Event {
        event_id: format!("{first}-{}", values.len()),
        device_id: "watch".into(),
        kind: "acceleration".into(),
        source: "test".into(),
        event_time_us: START_US + first * 100_000,
        interval_us: 100_000,
        values,
        ..Event::default()
    };
    event.settle(NOW_US, &Kinds::default()).unwrap();
    Command::IngestEvents { events: vec![event] }
}

struct Node {
    state: State,
    view: FeatureView,
}

impl Node {
    fn new() -> Self {
        let mut node =
            Self { state: State::new(), view: FeatureView::parse(&view_text(WRIST)).unwrap() };
        node.apply(0, &Command::Found(Level::NEWEST));
        assert_eq!(node.apply(0, &push(WRIST)), Reply::Done);
        node
    }

    fn apply(&mut self, after_s: i64, command: &Command) -> Reply {
        let at =
            At { index: self.state.applied() + 1, term: 1, time_us: NOW_US + after_s * SECOND_US };
        let replies = self.state.apply(at, &[command.encode()]).unwrap();
        self.state.take_changes();
        Reply::decode(&replies[0]).unwrap()
    }

    /// The x axis of every window since an index, by its end in tenths of a second.
    fn windows(&self, after_index: u64) -> Vec<(i64, Vec<f32>)> {
        let store = self.state.features();
        let asked = Asked { key: "watch", as_of_us: 0, rows: &(), request: &[], keys: &[] };
        let (ends, mut rows) =
            (store.window_ends(&self.view, "watch", after_index), FeatureRows::default());
        for end_us in &ends {
            assert!(store.read_window_into(&self.view, &asked, *end_us, &mut rows));
        }
        let window = |(row, end_us)| ((end_us - START_US) / 100_000, x_axis(&rows.payloads[&row]));
        ends.into_iter().enumerate().map(window).collect()
    }

    fn newest(&self) -> Option<Vec<f32>> {
        let vector = self.state.features().read(&self.view, "watch", 0, &());
        assert_ne!(vector.statuses[0], Status::Partial);
        vector.payloads.get(&0).map(x_axis)
    }
}

fn x_axis(payload: &Payload) -> Vec<f32> {
    let Payload::Sequence(values) = payload else { panic!("{payload:?}") };
    values.iter().step_by(3).copied().collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]
    #[test]
    fn every_window_is_seen_whatever_the_size_and_order_of_packets(
        (size, firsts) in (1..70_usize).prop_flat_map(|size| (Just(size), Just((0..63_i64).step_by(size).collect::<Vec<_>>()).prop_shuffle())),
    ) {
        let (mut node, mut seen) = (Node::new(), Vec::new());
        for first in firsts {
            let before = node.state.applied();
            node.apply(0, &packet(first, (first..63).take(size)));
            seen.extend(node.windows(before));
        }
        let ramp = |end: i64| (end, (-4..=0).map(|back| (end as f32 + back as f32 / 2.0).max(0.0)).collect());
        let wanted: Vec<(i64, Vec<f32>)> = (0..63).step_by(5).chain([62]).map(ramp).collect();
        prop_assert_eq!(&node.windows(0), &wanted);
        prop_assert!(wanted.iter().all(|window| seen.contains(window)));
        prop_assert!(node.windows(node.state.applied()).is_empty());
    }
}

#[test]
fn a_gap_starts_a_recording_and_a_later_packet_replaces_what_it_overlaps() {
    let mut node = Node::new();
    node.apply(0, &packet(1, [9, 9]));
    node.apply(0, &packet(13, [2, 4]));
    assert_eq!(node.windows(0), [(2, vec![9.0; 5]), (14, vec![2.0, 2.0, 2.0, 3.0, 4.0])]);
    node.apply(0, &packet(14, [6, 8]));
    assert_eq!(node.apply(0, &packet(13, [2, 4])), Reply::Ingested { accepted: 0, duplicates: 1 });
    assert_eq!(node.newest(), Some(vec![2.0, 4.0, 6.0, 7.0, 8.0]));
}

#[test]
fn a_wrong_timestamp_hides_newer_samples_for_five_minutes_only() {
    let mut node = Node::new();
    node.apply(0, &packet(9_000_000, [1]));
    node.apply(301, &packet(39_010, [2]));
    assert_eq!(node.newest(), Some(vec![2.0; 5]));
}

#[test]
fn replays_and_cancels_are_kept_from_their_level_on_and_expire_with_the_samples() {
    for (level, is_kept) in [(Level::CITY, false), (Level::NEWEST, true)] {
        let mut node = Node { state: State::new(), ..Node::new() };
        node.apply(0, &Command::Found(level));
        node.apply(0, &Command::SetSampleRetention { seconds: 60 });
        let Command::IngestEvents { mut events } = packet(0, [1, 30]) else { unreachable!() };
        let cancel = Event {
            event_id: "well".into(),
            device_id: "watch".into(),
            kind: "fall".into(),
            event_time_us: NOW_US,
            ..Event::default()
        };
        events[0].attributes.insert("replay".into(), "1".into());
        events.push(cancel);
        node.apply(0, &Command::IngestEvents { events });
        node.state = State::from_reader(&mut &node.state.to_bytes().unwrap()[..]).unwrap();
        let stream = node.state.features().sample_stream("watch").unwrap();
        assert_eq!(stream.delivery(START_US).unwrap().mark, is_kept.then_some(HistoryMark::Replay));
        assert_eq!(stream.cancels().len(), usize::from(is_kept));
        assert!(stream.reaches(30.0, START_US, NOW_US) && !stream.reaches(2.0, 0, START_US));
        node.apply(90, &Command::Tick);
        assert!(node.state.features().sample_stream("watch").unwrap().cancels().is_empty());
    }
}

#[test]
fn samples_age_alike_on_a_node_that_was_restored() {
    let mut node = Node::new();
    node.apply(0, &Command::SetSampleRetention { seconds: 600 });
    for first in 0..50 {
        node.apply(0, &packet(first, [first]));
    }
    let state = State::from_reader(&mut &node.state.to_bytes().unwrap()[..]).unwrap();
    let mut restored = Node { state, view: node.view.clone() };
    assert_eq!(restored.state.features().keys_with_samples(&node.view, 0), ["watch"]);
    let newest = Some(vec![47.0, 47.5, 48.0, 48.5, 49.0]);
    for (after_s, windows, newest) in [(299, 11, &newest), (301, 0, &newest), (661, 0, &None)] {
        node.apply(after_s, &Command::Tick);
        restored.apply(after_s, &Command::Tick);
        assert_eq!((restored.windows(0).len(), &restored.newest()), (windows, newest));
        let has_missed =
            |index| node.state.features().has_missed_windows(&node.view, "watch", index);
        assert_eq!([has_missed(0), has_missed(node.state.applied())], [after_s == 301, false]);
        assert_eq!(node.state.to_bytes().unwrap(), restored.state.to_bytes().unwrap());
    }
    assert_eq!(node.state.features().samples().bytes(), 0);
}

#[test]
fn a_flood_from_a_stuck_clock_takes_bounded_memory() {
    let (mut node, samples) = (Node::new(), vec![[1_000_000; 3]; 30_000]);
    node.apply(0, &packet(0, [0]));
    let buffer = node.state.features_past_the_log().samples_mut();
    for _ in 0..110 {
        buffer.add_acceleration(0, START_US, 10_000, &samples);
    }
    assert!(buffer.bytes() <= 34 << 20, "{}", buffer.bytes());
    assert_eq!(node.newest(), Some(vec![1.0; 5]));
}

#[test]
fn stacked_channels_end_at_the_newest_sample_of_any() {
    let stacked =
        "channels = ['heart_rate', 'battery'], aggregate = 'sequence', samples = 3, rate_hz = 1";
    let text = view_text(stacked).replace("'v'", "'stacked'");
    let mut node = Node::new();
    node.view = FeatureView::parse(&text).unwrap();
    assert_eq!(FeatureView::parse(&node.view.to_toml().unwrap()).unwrap(), node.view);
    assert_eq!(node.apply(0, &Command::PushView { text, author: "test".into() }), Reply::Done);
    for (kind, second, value) in [
        ("heart_rate", 0, 60.0),
        ("heart_rate", 2, 80.0),
        ("battery", 2, 90.0),
        ("battery", 3, 96.0),
        ("battery", 20, 98.0),
        ("heart_rate", 30, 70.0),
    ] {
        let mut event = Event {
            event_id: format!("{kind}-{second}"),
            device_id: "watch".into(),
            kind: kind.into(),
            source: "test".into(),
            event_time_us: START_US + second * SECOND_US,
            value,
            ..Event::default()
        };
        event.settle(NOW_US, &Kinds::default()).unwrap();
        node.apply(0, &Command::IngestEvents { events: vec![event] });
    }
    let store = node.state.features();
    let ends = [0, 2, 3, 20, 30].map(|second| START_US + second * SECOND_US);
    assert_eq!(store.window_ends(&node.view, "watch", 0), ends);
    let window = |end_us: i64| {
        let mut rows = FeatureRows::default();
        let asked = Asked { key: "watch", as_of_us: 0, rows: &(), request: &[], keys: &[] };
        assert!(store.read_window_into(&node.view, &asked, end_us, &mut rows));
        rows.payloads.get(&0).map(Payload::to_cell)
    };
    assert_eq!(window(ends[0]), None);
    assert_eq!(window(ends[2]).unwrap(), "70 90 80 90 80 96");
    assert_eq!(window(ends[3]).unwrap(), "80 98 80 98 80 98");
    assert_eq!(window(ends[4]).unwrap(), "70 98 70 98 70 98");
}

#[test]
fn a_wrong_sequence_is_refused_with_its_cause() {
    let mut node = Node::new();
    assert_eq!(FeatureView::parse(&node.view.to_toml().unwrap()).unwrap(), node.view);
    for (from, to, cause) in [
        ("samples = 5", "samples = 5, seconds = 1", "either seconds or samples"),
        ("samples = 5", "samples = 0", "1 to 6000"),
        ("samples = 5", "seconds = 200", "0.01 to 120"),
        ("samples = 5", "samples = 5, window = '1h'", "takes only"),
        ("rate_hz = 20", "rate_hz = nan", "rate_hz above 0"),
        ("0.5", "0", "stride_s is 0"),
        ("'sequence'", "'last'", "need aggregate"),
        ("kind = 'acceleration'", "channels = []", "2 to 32 kinds"),
        ("kind = 'acceleration'", "channels = ['acceleration', 'fall']", "takes no others"),
        ("'acceleration'", "'acceleraton'", "nearest known kind is \"acceleration\""),
    ] {
        let Reply::Refused(why) = node.apply(0, &push(&WRIST.replace(from, to))) else {
            panic!("{to}")
        };
        assert!(why.to_string().contains(cause), "{why}");
    }
}

#[test]
fn events_keep_their_samples_in_the_log() {
    let decoded = Command::decode(&packet(0, [1]).encode()).unwrap();
    assert!(matches!(decoded, Command::IngestEvents { events } if !events[0].values.is_empty()));
}

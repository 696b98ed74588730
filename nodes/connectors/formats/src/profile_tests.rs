use super::*;
use crate::Receipt;
use schema::Event;
use schema::marks::{self, Delivery};

const NOW_US: i64 = 1_798_900_001_000_000;

fn read(mapping: &Mapping, topic: &str, message: &str) -> Result<Vec<Event>, String> {
    let receipt = Receipt { at_us: NOW_US, delivery: Some(Delivery::First), ..Receipt::default() };
    let outcomes = mapping.message(topic, message, receipt).map_err(|it| it.to_string())?;
    let settled = outcomes.into_iter().map(|outcome| {
        let mut event = outcome.map_err(|it| it.reason.to_string())?;
        event.settle(NOW_US, &Kinds::default()).map_err(|it| it.to_string())?;
        Ok(event)
    });
    settled.collect()
}

fn summary(event: &Event) -> String {
    let test = if event.attributes.contains_key(marks::SELF_TEST) { " test" } else { "" };
    format!("{} {} {}{test}", event.device_id, event.kind, (event.value * 100.0).round() / 100.0)
}

fn block(keys: &str) -> Mapping {
    let head =
        "format = 'message'\nsource = 's'\n[[event]]\ndevice_id = 'd'\nevent_time = 'received'";
    Mapping::parse(&format!("{head}\n{keys}")).unwrap()
}

#[test]
fn every_profile_reads_its_examples() {
    assert_eq!(senders().count(), PROFILES.len());
    for (name, sender) in senders() {
        let mapping = Mapping::of_source(
            text(name).unwrap(),
            name,
            &sender.example_properties,
            &Kinds::default(),
        );
        let mapping = mapping.unwrap_or_else(|error| panic!("{name}: {error}"));
        assert!(sender.examples.len() >= 3, "{name}");
        for Example { topic, message, events } in sender.examples {
            let found = read(&mapping, &topic, &message)
                .unwrap_or_else(|error| panic!("{name} {topic} {message}: {error}"));
            assert_eq!(
                found.iter().map(summary).collect::<Vec<_>>(),
                events,
                "{name} {topic} {message}"
            );
            assert!(
                found.iter().all(|it| (it.event_time_us - NOW_US).abs() < 5_000_000),
                "{found:?}"
            );
            // A damaged message may be refused, but must not end the node.
            for (at, letter) in message.char_indices() {
                for other in ["", "99999999999999999999", "-"] {
                    drop(read(
                        &mapping,
                        &topic,
                        &[&message[..at], other, &message[at + letter.len_utf8()..]].concat(),
                    ));
                }
            }
        }
    }
}

#[test]
fn a_field_without_a_value_raises_nothing_and_clears_nothing() {
    for kind in ["sos", "smoke", "fall", "gas", "gas.alarm"] {
        for map in [
            "",
            ", map = { on = 1 }",
            ", map = { on = 1 }, otherwise = 0",
            ", map = { off = 0 }, otherwise = 1",
        ] {
            let mapping = block(&format!("kind = '{kind}'\nvalue = {{ pointer = '/v'{map} }}"));
            for value in ["null", r#""""#, r#"" ""#, r#""unknown""#] {
                let events = read(&mapping, "t", &format!(r#"{{"v":{value}}}"#)).unwrap();
                assert_eq!(
                    events.iter().map(summary).collect::<Vec<_>>(),
                    ["d heartbeat 1"],
                    "{kind}{map} {value}"
                );
            }
            assert!(read(&mapping, "t", "{}").unwrap_err().contains("none of the mapped"));
        }
    }
}

#[test]
fn a_yes_or_no_of_gas_is_an_alarm_and_a_number_stays_a_measurement() {
    for (map, message, event) in [
        ("", "true", "d gas.alarm 1"),
        (", map = { true = 1, false = 0 }", "false", "d gas.alarm 0"),
        (", map = { true = 20, false = 0 }", "true", "d gas 20"),
        ("", "1", "d gas 1"),
    ] {
        let mapping =
            block(&format!("kind = 'gas'\nunit = '%LEL'\nvalue = {{ pointer = ''{map} }}"));
        assert_eq!(summary(&read(&mapping, "t", message).unwrap()[0]), event);
    }
}

#[test]
fn a_frame_gives_its_fields_or_says_what_it_lacks() {
    let field = |keys: &str, frame: &str| {
        let mapping = block(&format!("kind = 'pressure'\nvalue = {{ pointer = '', {keys} }}"));
        read(&mapping, "t", frame).map(|it| it[0].value.to_string())
    };
    for (keys, value) in [
        ("byte = 0", "255"),
        ("byte = 0, type = 'i16'", "-236"),
        ("byte = 0, type = 'u16le'", "5375"),
        ("byte = 1, mask = 0x10", "1"),
        ("byte = 2, type = 'f32'", "1.5"),
    ] {
        assert_eq!(field(&format!("frame = 'hex', {keys}"), "FF14 3fc00000").unwrap(), value);
        assert_eq!(field(&format!("frame = 'base64', {keys}"), "/xQ/wAAA").unwrap(), value);
    }
    assert!(field("frame = 'hex', byte = 2", "ff14").unwrap_err().contains("has 2 bytes"));
    assert!(field("frame = 'hex', byte = 0", "ff1").unwrap_err().contains("not hexadecimal"));
}

#[test]
fn a_flat_list_of_samples_ends_at_its_receipt_and_is_thinned_to_100_hz() {
    let axes = [0, 1, 2].map(|at| format!("{{ pointer = '/*/{at}', scale = 0.001 }}")).join(", ");
    let mapping = block(&format!(
        "kind = 'acceleration'\nunit = 'g'\neach = ''\nsamples = {{ rate_hz = 200, axes = [{axes}] }}"
    ));
    let events = read(&mapping, "t", &format!("{:?}", [0, 0, 1_000].repeat(201))).unwrap();
    assert_eq!(events.iter().map(summary).collect::<Vec<_>>(), ["d acceleration 9.81"]);
    assert_eq!(
        (events[0].interval_us, events[0].values.len(), NOW_US - events[0].event_time_us),
        (10_000, 303, 1_000_000)
    );
}

fn profile(name: &str, properties: &[String]) -> Mapping {
    Mapping::of_source(text(name).unwrap(), name, properties, &Kinds::default()).unwrap()
}

#[test]
fn a_number_whose_name_ends_like_an_alarm_raises_none() {
    for mapping in ["esphome", "home-assistant"].map(|name| profile(name, &[])) {
        for object in ["bme680_gas", "rain_fall", "k5_smoke"] {
            assert!(read(&mapping, &format!("a/sensor/{object}/state"), "45").is_err(), "{object}");
        }
    }
}

#[test]
fn the_id_of_a_push_tells_a_retry_from_a_new_press_whatever_the_clocks_say() {
    let mapping = profile("onenet", &["k=sos".to_owned()]);
    let event_id = |id: &str, later_ms: i64| {
        let msg = serde_json::json!({"deviceName": "d", "data": {"params": {"k": {"value": 1, "time": 1_000}}}});
        let push = serde_json::json!({"msg": msg.to_string(), "id": id, "time": NOW_US / 1_000 + later_ms});
        read(&mapping, "", &push.to_string()).unwrap().remove(0).event_id
    };
    assert_eq!(event_id("1", 0), event_id("1", 5_000));
    assert_ne!(event_id("1", 0), event_id("2", 0));
}

#[test]
fn a_counter_identifies_no_message_that_has_no_clock() {
    let mapping = Mapping::parse(
        "format = 'message'\nsource = 's'\nmessage_id.pointer = '/id'\n[[event]]\ndevice_id = 'd'\n\
         kind = 'sos'\nevent_time = 'received'",
    );
    let mapping = mapping.unwrap();
    for (id, delivery) in [("7", Delivery::Again), ("1798900001000", Delivery::Identified)] {
        let events = read(&mapping, "t", &format!(r#"{{"id":{id}}}"#)).unwrap();
        assert_eq!(events[0].attributes[marks::DELIVERY], delivery.as_str());
    }
}

//! No alarm of a mapped message ends as a heartbeat, or as nothing but a dead letter.

use crate::profiles::text;
use crate::{Mapping, Receipt, Register};
use schema::{Kinds, marks};

/// Each device is registered as what it is called.
#[derive(Debug)]
struct ByName;

impl Register for ByName {
    fn kind_of(&self, device: &str) -> Option<String> {
        Some(device.to_owned())
    }
}

fn profile(name: &str, properties: &[&str]) -> Mapping {
    let properties: Vec<_> = properties.iter().map(|it| (*it).to_owned()).collect();
    Mapping::of_source(text(name).unwrap(), name, &properties, &Kinds::default()).unwrap()
}

/// Each event with its value or its fault's fields, and `refused` for each dead letter. `?` marks a doubt, which
/// makes a fault ring.
fn read(mapping: &Mapping, topic: &str, message: &str) -> String {
    let receipt = Receipt { at_us: 1, register: Some(&ByName), ..Receipt::default() };
    let all = mapping.message(topic, message, receipt).unwrap().into_iter().map(|outcome| {
        let Ok(event) = outcome else { return "refused".to_owned() };
        let fields = event.attributes.get(marks::FAULT).cloned();
        let value = fields.unwrap_or_else(|| event.value.to_string());
        let doubt = if event.attributes.contains_key(marks::DOUBT) { "?" } else { "" };
        format!("{} {} {value}{doubt}", event.device_id, event.kind)
    });
    all.collect::<Vec<_>>().join("; ")
}

#[test]
fn an_alarm_field_that_is_not_read_is_a_fault_and_not_understood() {
    let zigbee = profile("zigbee2mqtt", &[]);
    for (message, field) in [
        (r#"{"gas_value":40,"linkquality":9}"#, "gas_value"),
        (r#"{"kitchenSmokeAlarm3":true}"#, "kitchenSmokeAlarm3?"),
        (r#"{"fire":{"state":"ON"}}"#, "fire/state = ON?"),
        (r#"{"smoke_state":"fire"}"#, "smoke_state = fire?"),
        (r#"{"event":"sos"}"#, "event = sos?"),
        (r#"{"烟雾报警":1}"#, "烟雾报警?"),
        (r#"{"alarm":true}"#, "alarm"),
    ] {
        assert_eq!(read(&zigbee, "z/d", message), format!("d fault.alarm {field}; refused"));
    }
    let found = read(&zigbee, "z/d", r#"{"smoke":false,"smoke_alarm_3":true}"#);
    assert_eq!(found, "d smoke 0; d fault.alarm smoke_alarm_3?; refused");
    let found = read(&profile("esphome", &[]), "d/binary_sensor/panic_button/state", "ON");
    assert_eq!(found, "d fault.alarm d/binary_sensor/panic_button/state = ON?; refused");
    let list = r#"{"msg":[{"at":1,"ds_id":"v","value":50,"dev_id":1},{"at":1,"ds_id":"sos","value":1,"dev_id":2}]}"#;
    let found = read(&profile("onenet", &["v=battery"]), "", list);
    assert_eq!(found, "1 battery 50; 2 fault.alarm msg/1/value = sos?; refused");
}

#[test]
fn an_alarm_that_traccar_names_and_no_property_does_is_a_fault() {
    let traccar = profile("traccar", &[]);
    let position = r#""position":{"attributes":{"alarm":"lowBattery,general","batteryLevel":9}}"#;
    let found = read(&traccar, "", &format!(r#"{{{position},"device":{{"uniqueId":"d"}}}}"#));
    let fault = "d fault.alarm position/attributes/alarm = general";
    assert_eq!(found, format!("d battery.alarm 1; d battery 9; {fault}; refused"));
    let event =
        format!(r#"{{"event":{{"type":"deviceMoving"}},{position},"device":{{"uniqueId":"d"}}}}"#);
    assert_eq!(read(&traccar, "", &event), "d heartbeat 1");
}

#[test]
fn settings_quiet_states_and_the_levels_beside_an_alarm_are_no_faults() {
    let zigbee = profile("zigbee2mqtt", &["door_alarm=heartbeat"]);
    for rest in [
        r#""alarm_volume":"high","alarm_switch":true,"fall_detection":"ON","alarm_time":1"#,
        r#""smoke_density":1,"smoke_value":40,"type":"smoke""#,
        r#""fire_alarm":false,"sos_state":"normal","gas_value":0,"alarm_state":"prealarm""#,
        r#""door_alarm":true,"action":"fall""#,
    ] {
        assert_eq!(read(&zigbee, "z/d", &format!(r#"{{"smoke":false,{rest}}}"#)), "d smoke 0");
    }
    assert_eq!(read(&zigbee, "z/d", r#"{"smoke":true,"fire_alarm":true}"#), "d smoke 1");
}

#[test]
fn an_alarm_value_that_cannot_be_read_is_the_alarm_or_a_fault() {
    let zigbee = profile("zigbee2mqtt", &[]);
    assert_eq!(read(&zigbee, "z/d", r#"{"smoke":"ALARM"}"#), "d smoke 1?");
    assert_eq!(read(&zigbee, "z/d", r#"{"smoke":"x7"}"#), "refused; d fault.alarm smoke");
    let found = read(&zigbee, "z/d", r#"{"fall_status":"lying"}"#);
    assert_eq!(found, "refused; d fault.alarm fall_status = lying");
}

#[test]
fn the_register_decides_what_a_contact_a_press_and_a_plain_alarm_are() {
    let zigbee = profile("zigbee2mqtt", &[]);
    for (device, message, event) in [
        ("contact", r#"{"contact":false}"#, "contact 1"),
        ("door", r#"{"contact":false}"#, "door 1"),
        ("sos", r#"{"action":"single"}"#, "sos 1"),
        ("sos", r#"{"action":"emergency"}"#, "sos 1"),
        ("sos", r#"{"action":"off"}"#, "heartbeat 1"),
        ("light", r#"{"action":"single"}"#, "heartbeat 1"),
        ("co", r#"{"alarm":true}"#, "co.alarm 1"),
        ("water", r#"{"alarm_status":"alarm"}"#, "water.alarm 1"),
    ] {
        assert_eq!(read(&zigbee, &format!("z/{device}"), message), format!("{device} {event}"));
    }
    let found = read(&profile("esphome", &[]), "contact/binary_sensor/door/state", "ON");
    assert_eq!(found, "contact contact 1");
}

#[test]
fn volts_are_no_per_cent_unless_the_mapping_says_so() {
    let battery =
        |properties, value| read(&profile("esphome", properties), "d/sensor/battery/state", value);
    for value in ["3.98", "12.6", "3600"] {
        assert_eq!(battery(&[], value), "d heartbeat 1");
    }
    assert_eq!(battery(&[], "3"), "d battery 3");
    assert_eq!(battery(&[r#"battery={ kind = "battery", unit = "%" }"#], "3.5"), "d battery 3.5");
}

#[test]
fn an_alarm_that_can_never_be_on_is_refused() {
    for (name, meaning, is_refused) in [
        ("huawei", r#"{ kind = "sos", map = { pressed = 0 } }"#, true),
        ("huawei", r#"{ kind = "smoke", scale = 0 }"#, true),
        ("zigbee2mqtt", r#"{ kind = "sos", map = { 1 = 0, 0 = 0 } }"#, true),
        ("zigbee2mqtt", r#"{ kind = "fall", map = { true = 0, false = "" } }"#, false),
        ("huawei", r#"{ kind = "sos", map = { 1 = 0, 0 = 1 } }"#, false),
    ] {
        let checked = profile(name, &[&format!("k={meaning}")]).check_alarms();
        assert_eq!(checked.is_err(), is_refused, "{meaning}");
    }
    for (name, sender) in crate::profiles::senders() {
        let properties: Vec<_> = sender.example_properties.iter().map(String::as_str).collect();
        assert_eq!(profile(name, &properties).check_alarms(), Ok(()));
    }
}

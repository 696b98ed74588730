//! What garbage does to the readers of events, mappings and requests: nothing, but refusals in one line each.

use crate::inference::Request;
use crate::payload::{Message, Reader};
use crate::{Mapping, events, model_config};
use fuzz::{Said, Target, at_the_door, blocks, files, text};
use std::io::Cursor;

const NOW_US: i64 = 1_790_000_000_000_000;
/// Lines that mappings are tried on: of cells and of JSON.
const LINES: &str = "time,device,kind,value\n2026-11-30 08:00:05,a,gas,\"12,5\"\n1796000000\tb\tON\t1\n\
    2026-11-30T08:00:05.123+08:00 M003 ON\n{\"t\": 1796000000, \"id\": \"a\", \"v\": {\"x\": [1, true]}}\n\n#\n\u{feff}x;y\n";

/// One short line, as the doors make of it.
fn must_be_told(said: &str) {
    fuzz::must_be_told(&at_the_door(said));
}

fn mapping(input: &[u8]) -> Said {
    let mapping = Mapping::parse(text(input)?).map_err(|error| error.to_string())?;
    if mapping.is_for_messages() {
        let reader = Reader::new("b", Some(mapping));
        return LINES.lines().try_for_each(|line| message(&reader, line.as_bytes()).or(Ok(())));
    }
    let read = || crate::Reader::new(Cursor::new(LINES), "a.csv", &mapping).take(40);
    for (first, again) in read().zip(read()) {
        assert_eq!(format!("{first:?}"), format!("{again:?}"));
        first.map_or_else(|error| must_be_told(&error.to_string()), drop);
    }
    Ok(())
}

/// Whatever the payload is, each event of it is read or told alone, and is the same when it comes again.
fn message(reader: &Reader, payload: &[u8]) -> Said {
    let attributes = [("id".to_owned(), "7".to_owned()), ("source".to_owned(), "g".to_owned())];
    for attributes in [&[][..], &attributes] {
        let message = Message {
            topic: "hz/南星/d1",
            payload,
            receipt: crate::Receipt {
                at_us: NOW_US,
                is_retained: false,
                ..crate::Receipt::default()
            },
            attributes,
        };
        let all = reader.read(message, &schema::Kinds::default()).map_err(|it| it.to_string())?;
        assert_eq!(
            format!("{all:?}"),
            format!("{:?}", reader.read(message, &schema::Kinds::default()).unwrap())
        );
        for read in all {
            if let Err((reason, _)) = read {
                must_be_told(&reason);
            }
        }
    }
    Ok(())
}

fn payload(input: &[u8]) -> Said {
    message(&Reader::new("b", None), input)
}

fn body(input: &[u8]) -> Said {
    assert!(events::texts(input).map(<[u8]>::len).sum::<usize>() <= input.len());
    if let Some(mut event) = crate::envelope::salvage(input, |_| None) {
        crate::envelope::repair(&mut event, NOW_US, NOW_US);
        assert!(!event.event_id.is_empty() && event.event_time_us > 0);
    }
    let line = |(reason, _): (String, String)| must_be_told(&reason);
    events::lines(input).for_each(|read| read.map_or_else(line, drop));
    if let Ok(all) = events::cloud_events(input, usize::MAX) {
        for read in all {
            read.map_or_else(line, drop);
        }
    }
    if let Ok(event) = events::cloud_event(input) {
        // What is stored is JSON that is read again.
        let again = serde_json::to_string(&event).unwrap();
        assert!(event.value.is_nan() || events::event(&again).as_ref() == Ok(&event), "{again}");
    }
    events::ndjson(input).map(drop)
}

/// The first byte says how much of the body is JSON: all of it, or up to the last brace.
fn inference(input: &[u8]) -> Said {
    let end = input.iter().rposition(|byte| *byte == b'}').map_or(0, |at| at + 1);
    let plain = Request::read(input, None);
    let split = Request::read(input, Some(end));
    for request in [&plain, &split] {
        match request {
            Ok(request) => assert!(!request.inputs.is_empty()),
            Err(said) => must_be_told(said),
        }
    }
    plain.or(split).map(drop)
}

fn config(input: &[u8]) -> Said {
    model_config::version("m", text(input)?, 4_096, "model.onnx").map(drop)
}

#[test]
fn a_mapping_is_read_or_refused_and_reads_any_line() {
    let message = "format = 'message'\ntopic = '{city}/{street}/{device}'\nsource = 'mqtt'\n[[event]]\n\
        device_id = { template = '{street}-{device}' }\nkind = { pointer = '/k', map = { M = 'motion' }, other = 'door' }\n\
        event_time = 'received'\nvalue = { pointer = '/v/x/0', scale = 0.1 }\n";
    let shipped = files("nodes/connectors/formats/mappings", ".toml");
    let shown = blocks("docs/reference/mapping-files.md", "toml");
    Target::new("a mapping", |input| mapping(input).map_err(at_the_door))
        .taking(shipped)
        .seeing(shown)
        .seeing([message])
        .run();
}

#[test]
fn a_payload_is_read_or_refused() {
    let event = r#"{"event_id":"l1","device_id":"d","kind":"gas","event_time_us":1780000000000000,"value":5,"attributes":{"a":"b"}}"#;
    let senml = r#"[{"bn":"urn:dev:d1:","bt":1780000000,"n":"gas","u":"%LEL","v":5},{"n":"motion","t":-5.5,"vb":true}]"#;
    let cloud = format!(
        r#"{{"specversion":"1.0","id":"7","source":"g","time":"2026-11-30T08:00:00Z","data":{event}}}"#
    );
    let examples =
        [event.to_owned(), format!("{event}\n{event}\n"), senml.to_owned(), cloud.clone()];
    Target::new("a payload", |input| payload(input).map_err(at_the_door))
        .taking(examples)
        .seeing([format!("[{cloud},{event}]")])
        .run();
    let lines = format!("{event}\r\n\n{event}");
    Target::new("a body of events", |input| body(input).map_err(at_the_door))
        .taking([lines])
        .seeing([cloud, senml.to_owned()])
        .run();
}

#[test]
fn an_inference_request_is_read_or_refused() {
    let plain = r#"{"id":"1","inputs":[{"name":"x","datatype":"FP32","shape":[2,2],"data":[[1,2.5],[null,-4e2]]},
        {"name":"b","datatype":"BYTES","shape":[1],"data":["王"]}],"outputs":[{"name":"score","parameters":{"binary_data":true}}]}"#;
    let binary = b"{\"inputs\":[{\"name\":\"x\",\"datatype\":\"INT64\",\"shape\":[1],\"parameters\":{\"binary_data_size\":8}}]}\x07\0\0\0\0\0\0\0";
    Target::new("an inference request", |input| inference(input).map_err(at_the_door))
        .taking([plain.as_bytes(), binary])
        .run();
    let configs = [
        r#"{"name": "m", "backend": "onnxruntime", "max_batch_size": 8, "input": []}"#,
        r#"{"versionPolicy": {"specific": {"versions": ["3"]}}, "instance_group": null}"#,
    ];
    Target::new("a model configuration", |input| config(input).map_err(at_the_door))
        .taking(configs)
        .run();
}

fn samples(input: &[u8]) -> Said {
    let (mut event, kinds) =
        (events::event(text(input)?).map_err(at_the_door)?, schema::Kinds::default());
    event.settle(NOW_US, &kinds).map_err(|error| error.to_string())?;
    let settled = event.clone();
    event.settle(NOW_US, &kinds).unwrap();
    assert_eq!(event, settled, "a unit is converted once");
    Ok(())
}

#[test]
fn an_event_with_samples_is_read_or_refused() {
    let example = r#"{"event_id":"1","source":"g","device_id":"d","kind":"acceleration","unit":"g",
        "event_time_us":1767225600000000,"interval_us":40000,"values":[[0.1,-2,1e-3],[0,0,1]]}"#;
    Target::new("an event with samples", samples).taking([example]).run();
}

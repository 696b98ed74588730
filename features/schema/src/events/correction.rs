//! Corrections of stored events. The table of the event keeps its newest version, and [`TABLE`] the others.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::table::Cell;
use crate::{At, Event, category, effective_time_us};

pub const TABLE: &str = "event_correction";
/// In one request.
pub const CORRECTIONS_MAX: usize = 1_000;
pub const REASON_BYTES_MAX: usize = 1_024;

crate::messages! {
    correction_count(most):
        "a request corrects 1 to {most} events, each once",
        zh: "一次请求可更正 1 至 {most} 个事件，且不能重复";
    correction_needs_reason(most):
        "say who corrects and why: the reason has 1 to {most} bytes",
        zh: "请注明更正人和原因：原因须为 1 至 {most} 字节";
    correction_unclear(event):
        "event {event}: either withdraw it, or say what changes",
        zh: "事件 {event}：请撤回该事件，或注明要更改的内容，二者只能选一";
    correction_not_found(event, source):
        "source {source} has no stored event {event}",
        zh: "发送方 {source} 没有已存储的事件 {event}";
    correction_of_withdrawn(event):
        "event {event} is withdrawn: send the right one under a new id",
        zh: "事件 {event} 已撤回：请用新的编号发送正确的事件";
    correction_invalid(event, why): "event {event}: {why}", zh: "事件 {event}：{why}";
    correction_has_no_field(event, field):
        "event {event} has no field {field}",
        zh: "事件 {event} 没有字段 {field}";
    correction_outdated():
        "an event was corrected or a person erased meanwhile: ask again",
        zh: "其间有事件被更正或有人员信息被删除：请重试";
    correction_is_ahead(event):
        "event {event} is dated ahead: a reading can be corrected once its old and new times have passed",
        zh: "事件 {event} 的时间在将来：新旧时间都过去之后才能更正读数";
    correction_of_sequence(kind):
        "readings of {kind} cannot be corrected, since they are kept as samples for sequences",
        zh: "{kind} 的读数作为序列采样保存，不能更正";
    correction_makes_alarm(event):
        "event {event} would become an alarm, and rules do not see corrections: withdraw it, and send the alarm under a new id",
        zh: "事件 {event} 将变成报警，而规则不处理更正：请撤回该事件，并用新的编号发送报警";
    correction_changes_owner(event):
        "event {event} would count for another home or other people than it did: it can only be withdrawn",
        zh: "事件 {event} 将计入与原来不同的住房或人员：只能撤回";
    correction_beside_move(event):
        "event {event} cannot be corrected: its log entry also changes a home or a wearer, and the order of its readings says whose they are",
        zh: "事件 {event} 不能更正：同一条日志还更改了住房或佩戴者，读数的归属取决于其顺序";
    correction_after_retention(feature, view):
        "feature {feature} of view {view} cannot be computed again, since it reaches back further than retention keeps events: retire the view first",
        zh: "视图 {view} 的特征 {feature} 回溯的时间超过事件的保存期限，无法重新计算：请先停用该视图";
    correction_backlog():
        "too many features wait to be computed again: ask again later",
        zh: "等待重新计算的特征过多：请稍后再试";
    correction_pending(progress):
        "the corrections are stored, and their features are still being computed ({progress}): repeat the request to wait for them",
        zh: "更正已保存，相关特征仍在重新计算（{progress}）：重复该请求即可继续等待";
}

/// An event as SQL has it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct StoredEvent {
    pub source: String,
    pub event_id: String,
    pub kind: String,
    pub event_time_us: i64,
    pub received_us: i64,
    pub log_index: u64,
    /// Its row of `sensor_event`. A record has none.
    pub reading: Option<StoredReading>,
    /// Its row of `event_record`, as JSON.
    pub fields: Option<String>,
    pub keys: Option<String>,
    pub resident_key: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct StoredReading {
    pub device_id: String,
    pub dwelling_id: Option<String>,
    pub value: f64,
    pub unit: String,
    pub quality: String,
    pub boot_id: u32,
    pub seq: u64,
    /// Whom it counts for, in the order of their keys.
    pub residents: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Correction {
    pub stored: StoredEvent,
    /// Settled, with the same source, id and kind. Without it the event is withdrawn.
    pub replacement: Option<Event>,
}

/// They apply together or not at all.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Corrections {
    pub events: Vec<Correction>,
    /// The stored events were read at this log index or a later one.
    pub read_index: u64,
    pub actor: String,
    pub reason: String,
}

impl StoredEvent {
    /// The time at which it counts.
    pub fn counted_us(&self) -> i64 {
        match self.reading {
            Some(_) => effective_time_us(self.event_time_us, self.received_us).0,
            None => self.event_time_us.min(self.received_us),
        }
    }

    pub fn values(&self) -> Map<String, Value> {
        self.fields.as_deref().and_then(|it| serde_json::from_str(it).ok()).unwrap_or_default()
    }

    /// The event that a sender would send for it.
    pub fn to_event(&self) -> Event {
        let StoredReading { device_id, value, unit, boot_id, seq, .. } =
            self.reading.clone().unwrap_or_default();
        let text = |value: Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let values = self.values().into_iter();
        let own = values.filter(|it| self.reading.is_none() || it.0 == category::ATTRIBUTE);
        Event {
            source: self.source.clone(),
            event_id: self.event_id.clone(),
            kind: self.kind.clone(),
            event_time_us: self.event_time_us,
            device_id,
            value,
            unit,
            boot_id,
            seq,
            attributes: own.map(|(name, value)| (name, text(value))).collect(),
            ..Event::default()
        }
    }
}

impl Corrections {
    /// The row of [`TABLE`] for one of them.
    pub fn to_row(&self, at: At, Correction { stored, replacement }: &Correction) -> Vec<Cell> {
        let text = |text: Option<&String>| text.map_or(Cell::Null, Cell::text);
        let reading = stored.reading.as_ref();
        vec![
            Cell::text(&stored.source),
            Cell::text(&stored.event_id),
            Cell::Int(stored.log_index as i64),
            Cell::Bool(replacement.is_none()),
            Cell::text(&self.actor),
            Cell::text(&self.reason),
            Cell::Time(at.time_us),
            Cell::text(&stored.kind),
            Cell::Time(stored.event_time_us),
            Cell::Time(stored.received_us),
            text(reading.map(|it| &it.device_id)),
            text(reading.and_then(|it| it.dwelling_id.as_ref())),
            reading.map_or(Cell::Null, |it| Cell::Real(it.value)),
            text(reading.map(|it| &it.unit)),
            text(reading.map(|it| &it.quality)),
            reading.map_or(Cell::Null, |it| Cell::Int(it.boot_id.into())),
            reading.map_or(Cell::Null, |it| Cell::Int(it.seq as i64)),
            text(stored.fields.as_ref()),
            text(stored.keys.as_ref()),
            text(stored.resident_key.as_ref()),
            Cell::Int(at.index as i64),
        ]
    }
}

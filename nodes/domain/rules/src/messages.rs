//! Why a rule fires, and why a finding was wrong.

use schema::text::shared::{chinese_duration, chinese_label};

fn event(kind: &str) -> &str {
    chinese_label("sensor_event", "kind", kind)
}

pub(crate) fn events(kinds: &str) -> String {
    let name = |kind| if kind == crate::PRESENCE { "有人在家" } else { event(kind) };
    kinds.split(", ").map(name).collect::<Vec<_>>().join("、")
}

fn group(name: &str) -> String {
    match name.split_once(':') {
        Some(("building", id)) => format!("楼栋{id}"),
        Some(("gateway", id)) => format!("网关{id}"),
        None if name == "district" => "全区".to_owned(),
        _ => name.to_owned(),
    }
}

// Rules over readings.
schema::messages! {
    reading_at_or_over(kind, limit): "{kind} at or over {limit}", zh: ("{}读数达到或高于{limit}", event(kind));
    reading_at_or_under(kind, limit): "{kind} at or under {limit}", zh: ("{}读数达到或低于{limit}", event(kind));
    readings_within(count, reading, seconds): "{count} readings of {reading} within {seconds} s",
        zh: ("{}内{reading}共{count}次", chinese_duration(seconds));
    one_reading(reading, seconds): "1 readings of {reading} within {seconds} s", zh: "{reading}", screen: "{reading}";
    /// A button's or a detector's own signal, which has no quantity.
    one_signal(kind, seconds): "1 readings of {kind} at or over 1 within {seconds} s",
        zh: ("收到{}信号", event(kind)), screen: "{kind} signal received";
    readings_out_of(count, of, reading): "{count} of {of} readings of {reading}", zh: "{of}次中有{count}次{reading}";
    reading_lasts(reading, seconds): "{reading} for {seconds} s", zh: ("{reading}持续{}", chinese_duration(seconds));
    reading_changes(reading, slope): "{reading}, changing {slope} a minute", zh: "{reading}，每分钟变化{slope}";
    readings_together(count, kinds, seconds): "{count} of {kinds} within {seconds} s",
        zh: ("{}内{}中有{count}项同时出现", chinese_duration(seconds), events(kinds));
    own_device_alarm(kind): "the device's own alarm: {kind}", zh: ("设备自身报警：{}", event(kind));
}

// Stillness, doors and nights.
schema::messages! {
    no_movement_since(time, local, span): "no movement since {time} ({local} local time), for {span}",
        zh: "自当地时间{local}起无活动已{span}";
    no_door_since(time, local, span): "no door since {time} ({local} local time), for {span}",
        zh: "自当地时间{local}起未开门已{span}";
    usual_stillness(from, to, span): "the longest usual silence between {from} and {to} o'clock is {span}",
        zh: "{from}至{to}时平常最长静止{span}";
    usual_time_between_doors(span): "the longest time between two doors is {span}", zh: "平常两次开门最长间隔{span}";
    span_in_hours(hours, minutes): "{hours} h {minutes} min", zh: "{hours}小时{minutes}分";
    span_in_minutes(minutes): "{minutes} min", zh: "{minutes}分钟";
    span_unknown(): "not known", zh: "未知";
    door_was_last(): "the last was the door, so that somebody may be out", zh: "最后是开门，可能外出";
    breath_seen_until(time): "breath was seen until {time}", zh: "{time}前仍有呼吸";
    out_of_bed_since(time): "out of bed since {time}", zh: "自{time}起离床";
    gone_since_door(time, local, minutes):
        "the front door was used at {time} ({local} local time); in {minutes} min nobody was seen indoors",
        zh: "当地时间{local}开过入户门，此后{minutes}分钟室内无人活动";
    door_used_often(uses, usual): "the front door was used {uses} times in an hour; {usual} are usual at night",
        zh: "一小时内开入户门{uses}次，平常夜间为{usual}次";
    night_mean(reading): "the mean of {reading}", zh: "{reading}的均值";
    night_count(reading): "the number of {reading}", zh: "{reading}的次数";
    night_longest(reading): "the longest time of {reading}", zh: "{reading}的最长时间";
    night_unusual(measure, value, nights, usual, limit):
        "{measure} of the night was {value}; of {nights} nights before it was {usual}, the limit is {limit}",
        zh: "当夜{measure}为{value}；此前{nights}夜为{usual}，界限为{limit}";
}

// Devices.
schema::messages! {
    battery_level(device, percent): "the battery of {device} is at {percent} %", zh: "{device}电量{percent}%";
    battery_days_left(days): "{days} days are left", zh: "还可用{days}天";
    device_last_heard(device, time): "{device} was last heard at {time}", zh: "{device}最后一次上报于{time}";
    device_worn_out(device, time): "{device} was to be replaced by {time}", zh: "{device}应于{time}前更换";
    devices_silent_together(silent, all, name): "{silent} of {all} devices of {name} that should have spoken are silent",
        zh: ("{}应上报的{all}台设备中有{silent}台失联", group(name));
    homes_silent_together(silent, all, name):
        "{silent} of {all} homes of {name} fell silent together and cannot be monitored",
        zh: "{all}户中有{silent}户同时失联，无法监测";
    sensor_changes_often(kind, changes, seconds): "the {kind} sensor changed {changes} times within {seconds} s",
        zh: ("{}传感器{}内变动{changes}次", event(kind), chinese_duration(seconds));
    sensor_stuck(kind): "its {kind} is stuck at one value", zh: ("{}读数一直不变", event(kind));
    sensor_always_on(kind): "its {kind} has been on for over a day, so it cannot report a new alarm",
        zh: ("{}已持续报警一天以上，无法报告新的警情", event(kind));
    sensor_never_read(kind): "it reports, but has never sent a reading of {kind}",
        zh: ("设备在线，但从未上报{}读数", event(kind));
    samples_faulty(fault): "its samples {fault}, so it detects no fall",
        zh: "加速度数据不变或单位有误，无法发现跌倒";
    samples_unread(): "no model reads its samples, so it detects no fall", zh: "没有模型读取它的加速度数据，无法发现跌倒";
    alarm_field_unread(fields): "an alarm field is not understood: {fields}", zh: "有报警字段无法识别，请核实：{fields}";
    device_clock_behind(hours):
        "its clock is {hours} hours behind, or its events wait for so long: until that is mended only its critical \
         alarms wake anybody",
        zh: "设备时钟慢了{hours}小时，或其事件滞留了这么久：修复之前只有危急报警才会通知";
    critical_alarm_unheard(time):
        "call the home: a critical alarm of this device came after {time} and woke nobody, as its clock was not \
         known yet",
        zh: "请致电住户：{time}之后该设备有过危急报警，因当时不知其时钟有误而未通知任何人";
}

// Corrections.
schema::messages! {
    event_came_late(id, time, fact): "event {id} of {time} came late: {fact}", zh: "{time}的事件{id}迟到，{fact}";
    was_back_in_bed(): "back in bed by then", zh: "当时已回到床上";
    bed_was_empty(): "the bed was empty", zh: "当时床上无人";
    somebody_moved(): "somebody moved", zh: "当时有人活动";
    somebody_was_in(): "somebody was in", zh: "当时有人在家";
    device_was_heard(device): "{device} was not silent", zh: "{device}并未失联";
    rule_was_not_met(rule): "it was not {rule}", zh: "并未满足：{rule}";
    sensor_flaps(kind): "the {kind} sensor flaps: a fault of its own", zh: ("{}传感器反复跳变，属设备故障", event(kind));
    device_taken_away(device): "{device} was taken away", zh: "{device}已拆除";
    stillness_while_away(): "everybody who lives here is recorded as away", zh: "全家已登记离家";
}

//! Why a source's mapping, or one of its messages, cannot be read.

use schema::text::shared::chinese_label;
use schema::{EventError, Text};

/// Why an event was refused. The English is the error's own.
pub fn event_refused(error: &EventError) -> Text {
    let why = error.to_string();
    match error {
        EventError::Empty { field } => event_field_empty(why, field),
        EventError::Kind(it) => event_kind_unknown(why, &it.kind, &it.nearest),
        EventError::Retired { kind } => schema::kinds::kind_retired(kind),
        EventError::NoValue { kind } => event_without_value(why, kind.as_str()),
        EventError::Unit { kind, unit } => {
            event_unit_unknown(why, kind.as_str(), unit, kind.measure().known())
        }
        EventError::Impossible { kind, got, .. } => {
            event_value_impossible(why, kind.as_str(), *got)
        }
        EventError::Range { .. } => event_value_too_large(why),
        EventError::TooOld { .. } => event_too_old(why),
        EventError::TooNew { .. } => event_too_new(why),
        _ => why.into(),
    }
}

fn event(kind: &str) -> &str {
    chinese_label("sensor_event", "kind", kind)
}

schema::messages! {
    event_field_empty(why, field): "{why}", zh: "消息缺少 {field} 字段";
    event_kind_unknown(why, kind, nearest): "{why}", zh: "没有“{kind}”这种类型，最接近的是“{nearest}”";
    event_without_value(why, kind): "{why}", zh: ("{}缺少有效读数", event(kind));
    event_unit_unknown(why, kind, unit, known): "{why}", zh: ("{}不能以“{unit}”为单位，可用：{known}", event(kind));
    event_value_impossible(why, kind, value): "{why}", zh: ("{}的读数不可能是 {value}", event(kind));
    event_value_too_large(why): "{why}", zh: "读数须在正负十亿之间";
    event_too_old(why): "{why}", zh: "事件时间早于 1990 年，请核对设备时钟和时间单位（应为微秒）";
    event_too_new(why): "{why}", zh: "事件时间在十年以后，请核对设备时钟和时间单位（应为微秒）";
    message_without_device(): "device_id: the message names no device", zh: "消息里没有设备编号";
    message_value_unread(why): "value: {why}", zh: "读数无法识别：{why}";
    source_kind(path, kind, nearest):
        "{path}: kind {kind:?} is unknown: the nearest known kind is {nearest:?}; list the site's own kinds in declared_kinds",
        zh: "没有“{kind}”这种类型。请写类型的代码，例如燃气报警写 gas.alarm，燃气浓度写 gas";
    source_properties(path): "{path}: name at least one that the product reports, such as smoke_state=smoke",
        zh: "请至少填写一个产品属性，例如 smoke_state=smoke";
    source_property_form(property): "property {property:?}: write NAME=KIND",
        zh: "“{property}”应写成 属性名=类型，例如 smoke_state=smoke";
    mapping_not_toml(cause): "the mapping is not TOML: {cause}", zh: "映射文件{cause}";
    mapping_unknown_key(why, path, key): "{why}",
        zh: ("映射文件中不能有 {} 这一项，请核对拼写", format!("{path}.{key}").trim_start_matches('.'));
    mapping_wrong_type(why, path): "{why}", zh: "映射文件中 {path} 的值类型不对";
    mapping_key_missing(why, path): "{why}", zh: "映射文件缺少 {path}，请补上";
    mapping_place_ambiguous(why, path): "{why}",
        zh: "映射文件中的 {path} 须有且只有 column、pointer、level、constant、template 之一";
    mapping_brace_open(why, path): "{why}", zh: "映射文件中 {path} 的模板里，花括号须成对";
    mapping_text_scaled(why, path): "{why}", zh: "映射文件中的 {path} 是文字，不能使用 scale 和 offset";
    mapping_key_invalid(path, reason): "{path}: {reason}", zh: "映射文件中的 {path} 有误：{reason}";
    message_not_json(): "it is not valid JSON", zh: "消息不是有效的 JSON";
    topic_has_no_properties(topic): "{topic} has none of the mapped properties", zh: "消息里没有已配置的属性";
    message_has_other_properties(names): "it has none of the mapped properties, only {names}",
        zh: "消息里没有已配置的属性，只有 {names}";
    message_not_mapped(why): "no block of the mapping takes the message: {why}", zh: "{why}";
    payload_not_text(): "the payload is not UTF-8", zh: "消息不是 UTF-8 文本";
    payload_empty(): "the payload is empty", zh: "消息是空的";
    feed_money_without_unit(heading, column):
        "{heading} has no unit of money: write {column} = \"元\" or \"分\" under [units] of the feed file",
        zh: "“{heading}”未注明金额单位：请在报送声明的 [units] 中写明元或分";
}

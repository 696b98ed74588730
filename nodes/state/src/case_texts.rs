//! The reasons of cases that come from scores, from faults of a source and from doubts about an alarm.

use schema::Text;
use schema::marks::doubts;
use schema::text::shared::chinese_label;

schema::messages! {
    score_in_band(score, band): "score {score}, band {band}", zh: ("评分 {score}{}", chinese_band(band));
    score_without_band(score): "score {score}", zh: "评分 {score}";
    score_of_entity(entity, key, score): "{entity} {key}: {score}", zh: "{score}";
    alarm_by_own_clock(time, hours): "{time} by its own clock, which is {hours} hours behind",
        zh: "设备时钟为{time}，慢了{hours}小时";
    case_device_withdrawn(device, health): "{device} is withdrawn: {health}",
        zh: ("{device}已停用：{}", chinese_label("device", "health", health));
    source_sent_old_alarms(): "it sent alarms that are over a week old, without replay",
        zh: "该来源发来一周以前的报警，未标记为历史数据";
    source_sent_flood(): "it sent a flood of doubtful alarms", zh: "该来源发来大量存疑报警";
    source_sent_unreadable(): "it sent a message that cannot be read, which is among the dead letters",
        zh: "发来无法识别的消息，可能是报警，请查看“拒收的消息”";

    doubt_id_reused(): "its id was used before", zh: "事件编号曾被使用";
    doubt_restart(): "it is the first reading after a restart", zh: "设备重启后的首个读数";
    doubt_unchanged(): "it repeats the device's last state", zh: "与设备上次状态相同";
    doubt_clock_stopped(): "the device's clock has stopped", zh: "设备时钟已停止";
    doubt_late(hours, minutes): "it came {hours} h {minutes} min late", zh: "迟到{hours}小时{minutes}分";
    doubt_self_test(): "the device reported a self-test before it", zh: "设备此前报告过自检";
    doubt_invalid_field(field): "no valid {field}", zh: ("{}缺失或无效", chinese_field(field));
    doubt_unknown_field(): "it has an unknown field", zh: "含有未知字段";
    doubt_other_region(): "its sender works in another region", zh: "发送方属于其他辖区";
    doubt_retained(): "it is a retained message, which may be old", zh: "这是服务器保留的消息，可能已过时";
    doubt_danger(): "it may report a danger", zh: "可能是险情报警";
}

/// The doubts in an event's mark `hearth.doubt`. What a sender has put there is shown as it is.
pub(crate) fn marked_doubts(mark: &str) -> Text {
    if mark == doubts::RETAINED {
        return doubt_retained();
    }
    let doubt = |code: &str| match code {
        doubts::UNKNOWN_FIELD => doubt_unknown_field(),
        doubts::OTHER_REGION => doubt_other_region(),
        doubts::DANGER => doubt_danger(),
        _ => code
            .strip_prefix(doubts::INVALID_FIELD)
            .map_or_else(|| code.into(), doubt_invalid_field),
    };
    Text::join(mark.split(", ").map(doubt), ", ")
}

fn chinese_field(field: &str) -> &str {
    match field {
        "event_time_us" => "时间",
        "event_id" => "事件编号",
        "device_id" => "设备编号",
        "source" => "来源",
        "kind" => "类型",
        "value" | "values" => "数值",
        "unit" => "单位",
        "attributes" => "附加属性",
        _ => field,
    }
}

/// The bands of the shipped models that open cases. A site's own is shown by its name.
fn chinese_band(band: &str) -> String {
    let word = match band {
        "" => return String::new(),
        "unknown" => "数据不足",
        "low" => "低",
        "medium" => "中",
        "suspected" => "疑似",
        "high" => "高",
        "very_high" => "极高",
        "out_of_bed" => "离床",
        "slower" => "变慢",
        _ => band,
    };
    format!("（{word}）")
}

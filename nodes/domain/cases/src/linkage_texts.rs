//! Why a linkage or a roster is refused.

use schema::text::shared::chinese_duration;

fn label(key: &str) -> &str {
    match key {
        "fall" => "“模型发现的跌倒”",
        "stillness" => "“长时间无活动、夜间外出和徘徊”",
        "bands" => "时段",
        "policies" => "联动规则",
        "same_hazard" => "同一险情的分组",
        "ack_s" => "“确认时限”",
        "dispatch_s" => "“派人时限”",
        "arrive_s" => "“到场时限”",
        "feedback_s" => "“反馈时限”",
        "verify_s" => "“核实时限”",
        "a band's name" => "时段名称",
        "a shift's name" => "班次名称",
        "a kind" => "预警类型",
        "a kind of device" => "设备类型",
        "a fallback recipient" => "兜底接收人",
        "a person" => "人员",
        "region" => "区域",
        _ => key,
    }
}

schema::messages! {
    linkage_policy_refused(number, why): "policy {number}: {why}", zh: "第 {number} 条联动规则：{why}";
    roster_refused(level, region, why): "the roster of level {level} {region}: {why}",
        zh: "与第 {level} 级值班表 {region} 冲突：{why}";
    linkage_utc_offset(minutes): "utc_offset_min is {minutes}: at most 840 either way",
        zh: "时区偏移须为 -840 至 840 分钟，现为 {minutes}";
    linkage_too_many(what, limit, count): "{what} may have {limit} entries, it has {count}",
        zh: ("{}最多 {limit} 项，现有 {count} 项", label(what));
    linkage_bands_same(name): "two bands are called {name:?}", zh: "有两个时段都叫“{name}”";
    linkage_attempts(max): "delivering.attempts_max must be 1 to {max}", zh: "“最多尝试次数”须为 1 至 {max}";
    linkage_pauses(): "delivering: pause_s must be 1 or more, pause_max_s no less, give_up_s 1 second to 31 days",
        zh: "“首次间隔”至少 1 秒，“最长间隔”不能比它短，“多久后放弃”须为 1 秒至 31 天";
    linkage_reminder(): "reminder_s must be 60 or more", zh: "“三级催办间隔”至少 1 分钟";
    linkage_list_too_long(max): "a list may have {max} entries", zh: "每个列表最多 {max} 项";
    linkage_level_unknown(level): "tell_at_once names level {level}: there are 1, 2, 3",
        zh: "“立即通知”的级别须为 1、2 或 3，现为 {level}";
    linkage_deadline(name): "{name} must be 1 second to 31 days", zh: ("{}须为 1 秒至 31 天", label(name));
    linkage_band_unknown(name): "band {name:?} is not among the linkage's bands",
        zh: "联动设置中没有“{name}”这个时段";
    linkage_name(what, max, name): "{what} must have 1 to {max} bytes of plain text: {name:?}",
        zh: ("{}不能为空或含换行，最多 {max} 字节（一个汉字占 3 字节），现为“{name}”", label(what));
    linkage_days(): "days are 1 (Monday) to 7 (Sunday)", zh: "星期须为 1（周一）至 7（周日）";
    roster_level_unknown(level): "level is {level}: there are 1, 2, 3", zh: "级别须为 1、2 或 3，现为 {level}";
    roster_too_long(shifts, absences): "a roster may have {shifts} shifts and {absences} absences",
        zh: "一张值班表最多 {shifts} 个班次、{absences} 条请假";
    roster_shift_too_large(name, max): "shift {name:?}: at most {max} people and as many substitutes",
        zh: "班次“{name}”的值班人和替班人各最多 {max} 人";
    roster_absence_reversed(person): "the absence of {person:?} ends before it begins",
        zh: "{person} 请假的结束时间须晚于开始时间";
    rosters_too_many(max): "there are {max} rosters already", zh: "值班表已达 {max} 张的上限";
    check_in_waits(name, most_s): "check_in.{name}: resident_s and family_s must add up to between 1 and {most_s}",
        zh: ("{}：“等待本人答复”和“等待家属答复”合计须为 1 至 {most_s} 秒", label(name));
    check_in_again(max): "check_in.again_s must be 1 to {max}",
        zh: ("再次询问的间隔须为 1 秒至 {}", chinese_duration(max));
    check_in_call_limits(): "check_in.call_limits: each allows 1 or more calls within up to 31 days",
        zh: "每条呼叫次数限制须至少允许 1 次，时间范围须为 1 秒至 31 天";
    check_in_lists(max): "check_in.call_limits and device_kinds may have {max} entries",
        zh: "呼叫次数限制和用于询问的设备类型各最多 {max} 项";
}

//! Why a rule set is refused. The Chinese names fields as the console's form does.

use schema::text::shared::{chinese_duration, chinese_label};

fn label(key: &str) -> &str {
    match key {
        "alerts" => "读数超限",
        "together" => "多个传感器同时",
        "flapping" => "反复跳变的传感器",
        "inactivity" => "长时间无活动",
        "nights" => "与往常不同的夜晚",
        "outings" => "外出未归",
        "devices" => "设备在线与电量",
        "wandering" => "发现夜间徘徊",
        "bed_exit" => "夜间离床未归时预警",
        "threshold" | "level" => "阈值",
        "clear" => "解除值",
        "least" => "且至少高出",
        "within_s" => "时间范围",
        "keep_s" => "恢复后保持多久才解除",
        "quiet_s" => "稳定多久后解除",
        "away_s" => "离家多久",
        "ring_s" => "先只询问本人，多久后报警",
        "bed_exit.out_s" => "离床多久",
        "bed_word_s" => "床垫读数有效期",
        "paging_age_s" => "迟到多久不再预警",
        "outage.grace_s" => "恢复后的宽限",
        "maintenance.silence_max_s" => "最长静默",
        "maintenance.hazard_max_s" => "险情最长静默",
        "maintenance.hazard_pause_s" => "间隔多久算两次",
        "for_s, for_cap_s, keep_s and paging_age_s" => "各项时长",
        _ if key.starts_with("device_alerts.") => "设备预警的级别",
        _ => key,
    }
}

/// Files count rules from 0, people from 1.
fn place(family: &str, at: &str, name: &str) -> String {
    let number = at.parse::<usize>().map_or(0, |at| at.saturating_add(1));
    let name = match family {
        "devices" => chinese_label("device", "kind", name),
        "flapping" => chinese_label("sensor_event", "kind", name),
        _ => chinese_label("alert", "kind", name),
    };
    let name = if name.is_empty() { String::new() } else { format!("（{name}）") };
    format!("“{}”第 {number} 条{name}", label(family))
}

schema::messages! {
    rule_refused(family, at, name, why): "{family}[{at}] ({name}): {why}", zh: ("{}：{why}", place(family, at, name));
    rule_part_refused(part, why): "{part}: {why}", zh: ("“{}”：{why}", label(part));
    rule_kind_unknown(why): "{why}", zh: "请从列表中选择“监测项”";
    rule_movement_kinds(kinds): "kinds are some of {kinds}",
        zh: ("“哪些算活动”须从以下各项中选择：{}", crate::messages::events(kinds));
    rules_too_many(rules, classes): "a set may have {rules} rules and {classes} device classes",
        zh: "最多 {rules} 条规则、{classes} 种设备类型";
    rules_too_many_inactivity(max): "a set may have {max} inactivity rules", zh: "“长时间无活动”最多 {max} 条规则";
    rules_too_many_nights(max): "a set may have {max} rules over nights", zh: "“与往常不同的夜晚”最多 {max} 条规则";
    rules_too_many_outings(max): "a set may have {max} rules over outings", zh: "“外出未归”最多 {max} 条规则";
    rules_movement_differs(): "inactivity: rules over more than doors must have the same kinds",
        zh: "“长时间无活动”各条规则的“哪些算活动”须相同，只看开门的规则除外";
    rule_device_class(): "class must be a device.kind that no other entry has",
        zh: "请选择“设备类型”，且不能与其他条目重复";
    rule_device_heartbeat(): "heartbeat_s must be from 1 to 604800 and missed from 2 to 100",
        zh: "“上报间隔”须为 1 秒至 7 天，“缺几次算离线”须为 2 至 100";
    rule_device_life(): "life_years must be from 0 to 100 and low_days from 0 to 365",
        zh: "“使用年限”须为 0 至 100，“预计几天内耗尽也算低”须为 0 至 365";
    rule_offline_level(): "offline.level must be 1, 2 or 3", zh: "离线时“立即通知”的级别须为 1、2 或 3";
    rule_battery_percents(): "battery_low and battery_critical are percents, low above critical",
        zh: "“电量低”和“电量将尽”须为 0 至 100，且“电量低”不能小于“电量将尽”";
    rule_night_hours(): "hours: night_from_h and night_to_h are hours from 0 to 23",
        zh: "夜间的“几点开始”和“几点结束”须为 0 至 23";
    rule_utc_offset(): "hours.utc_offset_min must be from -840 to 840", zh: "时区偏移须为 -840 至 840 分钟";
    rule_outage_share(): "outage: percent must be over 0 to 100 and at_least 2 or more",
        zh: "“失联设备比例”须大于 0 且不超过 100，“且至少几台”不能小于 2";
    rule_withdrawn_words(max): "withdrawn: up to {max} words of device.health",
        zh: "“表示设备已拆除的状态”最多 {max} 个，且不能为空";
    rule_too_many_hazards(max): "maintenance.hazards may have {max} kinds of alerts", zh: "“哪些算险情”最多 {max} 种";
    rule_span(name, max, seconds): "{name} must be from 1 to {max} seconds, it is {seconds}",
        zh: ("“{}”须为 1 秒至 {}，现为 {seconds} 秒", label(name), chinese_duration(max));
    rule_level(level): "level must be 1, 2 or 3, it is {level}", zh: "“立即通知”的级别须为 1、2 或 3，现为 {level}";
    rule_number_too_large(name): "{name} must be between -1e9 and 1e9", zh: ("“{}”须在正负十亿之间", label(name));
    rule_without_alert(): "alert is empty: name the kind of alert", zh: "请选择“预警类型”";
    rule_count(max): "count must be from 1 to {max}, of at most {max}",
        zh: "“达到次数”须为 1 至 {max}，“改为按连续几次读数”不能超过 {max}";
    rule_count_never_met(count, of): "count {count} of {of} never happens",
        zh: "“达到次数”（{count}）不能大于“改为按连续几次读数”（{of}）";
    rule_modes_exclusive(): "of, for_s and slope_per_min exclude each other",
        zh: "“改为按连续几次读数”“改为按持续时间”“改为按每分钟变化量”只能用一项";
    rule_cap_too_short(): "for_cap_s is shorter than for_s: the cap is for silence",
        zh: "“多久未解除也预警”不能短于“改为按持续时间”";
    rule_slope(): "slope_per_min must be above 0; with below = true it is a fall",
        zh: "“改为按每分钟变化量”须大于 0；要监测下降，请勾选“读数不高于阈值才算”";
    rule_clear_beyond_threshold(): "clear lies on the wrong side of the threshold",
        zh: "“解除值”不能高于“阈值”（勾选“读数不高于阈值才算”时不能低于）。请一并修改“解除值”，或将其留空";
    rule_parts(max): "it needs 2 to {max} parts, and need at most as many",
        zh: "须有 2 至 {max} 个条件，且“需满足几项”不能多于条件数";
    rule_only_presence(): "one part at least must be something else than presence",
        zh: "至少要有一个“有人活动”以外的条件";
    rule_changes(changes): "changes must be from 2 to 64, they are {changes}",
        zh: "“跳变次数”须为 2 至 64，现为 {changes}";
    rule_night_limit(): "give above_sd (to 10) or above_percentile (to 100), and a least of 0 or more",
        zh: "“高出几个标准差”（至多 10）和“或高于第几百分位”（至多 100）须填且只填一项，“且至少高出”不能小于 0";
    rule_nights_kept(max): "nights must be from 3 to {max}, known from 3 to nights, readings 1 or more",
        zh: "“参照最近几晚”须为 3 至 {max}，“至少已有几晚”须在 3 与它之间，“每晚至少几个读数”不能小于 1";
    rule_outing_in_bed(): "when is always, day or night: nobody leaves by the door in bed",
        zh: "外出规则的“适用时间”不能按是否在床来定";
    rule_outing_ring(): "ring_s must be away_s or more, and a critical rule never asks",
        zh: "“先只询问本人，多久后报警”不能短于“离家多久”；危急规则不询问，须将其留空";
    rule_outing_habit(): "habit_times goes from 0 to 10, and needs when = \"night\"",
        zh: "“且超过平时夜间外出的几倍”须为 0 至 10，且“适用时间”须为夜间";
    rule_wandering_ranges(): "count goes from 2 to 64, habit_times from 0 to 10, known_days from 0 to 28",
        zh: "“一小时内开门次数”须为 2 至 64，倍数须为 0 至 10，“至少已监测几天”须为 0 至 28";
    rule_inactivity_limits(): "limits go from 0.01 to 336 hours, habit_times and night_times from 0 to 10",
        zh: "各项小时数须为 0.01 至 336，各项倍数须为 0 至 10";
    rule_night_times(): "night_times is below habit_times: whoever is woken should know more",
        zh: "“夜间须超过平时的几倍”不能小于“且超过平时的几倍”";
    rule_inactivity_ranges(): "known_days go from 1 to 28, deaf_beats from 0 to 100, deaf_grace_h from 0 to 24",
        zh: "“新装期天数”须为 1 至 28，“丢几次心跳后不判断”须为 0 至 100，“恢复后宽限小时数”须为 0 至 24";
    rule_devices_same(word, other, code):
        "devices: {word:?} and {other:?} are both {code:?}: say what holds for class = {code:?}",
        zh: "“{word}”和“{other}”是同一种设备类型（{code}），请只保留一条";
    rules_version_not_higher(current, version):
        "rules of version {current} are in force, these are of version {version}: give them a higher one",
        zh: "现行规则已是第 {current} 版，不能保存为第 {version} 版。请刷新后再修改";
}

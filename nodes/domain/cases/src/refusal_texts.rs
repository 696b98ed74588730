//! Why a step in a case, a silence, a roster, a handover, an evacuation or a task is refused.

use crate::labels::{actions, kinds};
use schema::text::shared::{chinese_duration, chinese_label};

// Steps in cases.
schema::messages! {
    other_action_required(action, id, work, why, possible):
        "cannot {action} alert {id} in state {work}: {why}; possible now: {possible}",
        zh: ("现在是“{}”，不能{}；可以：{}", chinese_label("alert", "state", work), actions(action), actions(possible));
    action_not_possible(action, id, work, why): "cannot {action} alert {id} in state {work}: {why}",
        zh: ("现在是“{}”，不能{}", chinese_label("alert", "state", work), actions(action));
    case_changed(id): "alert {id} has changed since you saw it: look at it again",
        zh: "这条预警已有变化，本次操作未记录。请看清后再处置。",
        screen: "This case has changed, so nothing was recorded. Look at it again.";
    case_with_colleague(id): "a colleague has acted on alert {id} since you saw it: look at it again",
        zh: "同事已先处置了这条预警，本次操作未记录。请看清后再处置。",
        screen: "A colleague has acted on this case meanwhile, so nothing was recorded. Look at it again.";
    case_graver(id): "alert {id} has become graver since you saw it: look at it again",
        zh: "这条预警已变得更严重，本次操作未记录。请看清后再处置。",
        screen: "This case has become graver, so nothing was recorded. Look at it again.";
    case_alarmed_again(id): "alert {id} has had a new alarm since you saw it: look at it again",
        zh: "这里刚刚再次报警，本次操作未记录。请先确认受理。",
        screen: "A new alarm has come meanwhile, so nothing was recorded. Take it first.";
    new_alarm_unacknowledged(id):
        "alert {id} has a new alarm that nobody has acknowledged: look at it, and ack it first",
        zh: "这里再次报警，尚无人确认。请先确认受理。",
        screen: "A new alarm has come that nobody has taken. Take it first.";
    revision_required(id):
        "alert {id} is with a colleague and has a new alarm: look at it, and name its revision (--revision) to ack it",
        zh: "这条预警由同事承办，且再次报警。请查看后再确认受理。";
    outcome_required(): "closing needs an outcome: handled, false_alarm, test, duplicate or your own words",
        zh: "办结需要填写结果";
    assignee_required(): "say who has it in hand from now on: assignee (--to)", zh: "请填写转给谁";
    assignee_without_consent(person, id):
        "{person} may not hear of alert {id}: no resident whom it is about consents to that",
        zh: "{person}不能接手：居民未同意告知此人";
    step_time_out_of_range(): "happened_us must lie between the raising of the alert and now",
        zh: "时间须在预警触发之后、现在之前。";
    alert_not_found(id): "no alert {id:?}", zh: "没有预警“{id}”";
    alert_not_listed(id) as alert_not_found: "no alert {id:?}: list them with `hearth alert list`",
        zh: "没有预警“{id}”";
    alert_outside_area(id, area) as alert_not_found: "no alert {id:?} in {area}", zh: "没有预警“{id}”";
    merge_target_unknown(id) as alert_not_found: "no alert {id:?} to merge into: name one with `into`",
        zh: "没有预警“{id}”";
    merge_into_closed(id): "alert {id} is closed: merge into an open one", zh: "{id}已办结，请并入未办结的预警";
    merge_into_self(): "an alert cannot be merged into itself", zh: "不能并入本条自己";
    merge_into_upkeep(id): "alert {id} is upkeep and wakes nobody: merge it into this one",
        zh: "{id}属于设备维护，不会叫醒任何人。请把它并入本条。";
    merge_with_drill(): "a drill is never merged with a real case", zh: "演练不能与真实预警并案";
}

// Silences, rosters and the linkage.
schema::messages! {
    silence_too_long(id, limit, asked): "alert {id} may be silenced for {limit} seconds, not {asked}",
        zh: ("本条最多静默{}", chinese_duration(limit));
    silence_partly_used(id, limit, ago, left, asked):
        "alert {id} may be silenced for {limit} seconds from the first time on, {ago} seconds ago: \
         for {left} more, not {asked}",
        zh: ("本条最多静默{}，还剩{}", chinese_duration(limit), chinese_duration(left));
    hazard_silence_too_long(hazards, limit, asked): "{hazards} may be silenced for {limit} seconds, not {asked}",
        zh: ("{}最多静默{}", kinds(hazards), chinese_duration(limit));
    hazard_silence_partly_used(hazards, limit, ago, left, asked, pause):
        "{hazards} may be silenced for {limit} seconds, began to be {ago} seconds ago, and may be for {left} more, \
         not {asked}; after {pause} seconds without a silence that begins anew",
        zh: ("{}最多静默{}，还剩{}", kinds(hazards), chinese_duration(limit), chinese_duration(left));
    silence_duration(least, most, asked): "a silence lasts {least} to {most} seconds, this one {asked}",
        zh: ("静默时长须在{}至{}之间。", chinese_duration(least), chinese_duration(most));
    silence_place_unknown(scope, key): "no {scope} {key:?} is known", zh: "没有找到“{key}”，请核对编号。";
    linkage_outdated(known, given):
        "linkage of version {known} is in force, this is of version {given}: give it a higher one",
        zh: "联动设置已更新到版本 {known}，请在新版本上修改。";
    roster_outdated(level, region, known, given):
        "the roster of level {level} in {region:?} is of version {known}, this is of version {given}: \
         give it a higher one",
        zh: "值班表已更新到版本 {known}，请在新版本上修改。";
}

// Tasks.
schema::messages! {
    task_of_another_role(): "this is the work of another role", zh: "这是其他岗位的任务";
    task_needs_visit(): "a routine visit is closed by recording the visit", zh: "例行探访须记录走访后办结。";
    follow_up_needs_answer(): "a follow-up is closed with a note of what became of the problem",
        zh: "请写明问题的解决情况。";
    task_rule_twice(): "another rule has this kind", zh: "代码与另一条规则重复";
    task_rule_kind(): "kind has 1 to 64 letters, digits or underscores", zh: "代码须为 1 至 64 个字母、数字或下划线";
    task_rule_texts(): "title, title_zh, why and why_zh have 1 to 600 bytes each",
        zh: "中英文的名称和理由都须填写，每项最多 600 字节";
    task_rule_source(): "give exactly one of model, cases and finding", zh: "模型、预警类型和走访发现只能选一种";
    task_rule_selection(): "a model needs bands or min_score", zh: "请选择档次或最低分";
    task_rule_count(): "give a count of 2 to 64, and within_days from that to 366",
        zh: "次数须为 2 至 64，统计天数不少于次数、不超过 366";
    task_rule_role(): "its role must have the right work_on_cases", zh: "该角色没有办理任务的权限";
}

schema::messages! {
    id_reused(): "this id was used for something else, which is stored: send this with a new id",
        zh: "上一次提交已经保存，本次内容不同，未保存。请再提交一次。";
    task_closed(): "this task is closed already", zh: "这项任务已经办结。";
    task_needs_answer(): "a request for help is closed with a note of what was done",
        zh: "请写明办理情况，再办结求助。";
    task_taken(): "a colleague has taken this task: release it first", zh: "已有同事认领这项任务，请先退回。";
    task_rules_finding(): "exactly one task rule must take the finding needs_help",
        zh: "必须有且只有一条规则处理“需要帮助”。";
    device_homeless(): "this device is registered in no home", zh: "这台设备没有关联住址。";
    handover_too_large(cases_max): "a handover has at most {cases_max} cases", zh: "一次最多交接 {cases_max} 条预警。";
    handover_to_self(): "hand over to somebody else", zh: "不能交班给自己。";
    handover_accepted(account): "{account} has accepted this handover already", zh: "{account} 已经接班。";
    handover_accepted_by_self(): "somebody else has to accept your handover", zh: "须由另一人接班。";
    handover_for_another(account): "this handover is for {account}", zh: "这次交班指定由 {account} 接班。";
    too_many_silences(count): "there are {count} silences already: end some first", zh: "静默已达上限，请先结束一些。";
    too_many_silences_at_place(scope, key, count) as too_many_silences:
        "{scope} {key} has {count} silences already: end some first",
        zh: "静默已达上限，请先结束一些。";
    callee_required(): "say whom you called, without square brackets", zh: "请填写打给谁，不要用方括号。";
    evacuation_ended(): "this evacuation has ended", zh: "这次转移已经结束。";
    not_on_roll(): "this person is not on the roll", zh: "此人不在转移名单上。";
    building_count(buildings_max): "pick 1 to {buildings_max} buildings", zh: "请选择 1 至 {buildings_max} 个楼栋。";
    building_in_evacuation(building): "building {building} is in an open evacuation already",
        zh: "楼栋 {building} 已在另一次未结束的转移中。";
    task_not_found(): "there is no such task", zh: "没有这项任务，或不在您的辖区。";
    task_rules_version(version): "version {version} of the task rules is in force: give a higher one",
        zh: "任务规则已更新到版本 {version}，请在新版本上修改。";
    visit_after_death(): "this person is recorded as dead: if they are alive, correct their record first",
        zh: "此人已登记去世。如本人健在，请先更正登记信息。";
    task_rule_invalid(kind, fault): "task rule {kind}: {fault}", zh: "任务规则 {kind}：{fault}";
}

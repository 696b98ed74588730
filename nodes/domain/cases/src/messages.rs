//! The lines of a case's history, and why a notice was not delivered. Every field appears in the English, which is
//! where an erasure looks for a person's key. The other wordings mark a key with `labels::key`, and a role that
//! follows it in the same way.

use crate::labels::{self, Step, key, keys};
use schema::personal::ERASED;
use schema::text::shared::{chinese_duration, chinese_label};

// What people do.
schema::messages! {
    case_step(action, note, outcome, to, reference): ("{}", Step { action, note, outcome, to, reference }.english()),
        zh: ("{}", Step { action, note, outcome, to, reference }.chinese()),
        screen: ("{}", Step { action, note, outcome, to, reference }.screen());
    case_step_told(step, told): "{step}; told {told}", zh: "{step} · 通知{told}", screen: "{step} · told {told}";
    call_logged(note, to, outcome): "call: {note} [to {to}] [outcome {outcome}]",
        zh: ("{}", Step { action: "call", note, outcome, to, reference: "" }.chinese()),
        screen: ("{}", Step { action: "call", note, outcome, to, reference: "" }.screen());
    case_handed_over(from, to): "handover: from {from} to {to}",
        zh: ("交接班 · {} → {}", key(from), key(to)), screen: ("Handover · {} → {}", key(from), key(to));
    duplicate_merged(id): "merge: {id} is a duplicate of this",
        zh: "并案 · {id}与本条重复", screen: "Merge · {id} is a duplicate of this";
    case_merged_into(id): "merge: into {id}", zh: "并案 · 并入{id}", screen: "Merge · into {id}";
    drill_started(actor): "a drill, started by {actor}", zh: ("演练，由{}发起", key(actor));
}

// Who is told.
schema::messages! {
    person_in_role(person, role): "{person} ({role})",
        zh: ("{}\u{2068}（{}）\u{2069}", labels::person(person), labels::role(role)),
        screen: ("{}\u{2068} ({role})\u{2069}", key(person));
    person_not_told(person): "{person} not told, the outbox is full", zh: "{person}未能通知，待发通知已满";
    level_recipients(level, people): "level {level}: {people}", zh: "第{level}级：{people}";
    recipients_told(recipients): "told {recipients}", zh: "通知{recipients}";
    recipients_told_again(recipients): "told again {recipients}", zh: "再次通知{recipients}";
    recipients_told_because(why, recipients): "{why}: told {recipients}", zh: "{why}，通知{recipients}";
    nobody_on_duty(recipient): "nobody is on duty, fall-back recipient {recipient}",
        zh: ("无人值班，通知兜底联系人{}", labels::person(recipient));
    roster_empty(place): "nobody on the roster of {place}",
        zh: ("{}的值班表上无人", if place == "everywhere" { "全区" } else { place });
    absent_without_substitute(person): "{person} is absent and nobody stands in",
        zh: ("{}请假且无人替班", key(person));
    substitute_on_duty(substitute, person): "{substitute} stands in for {person}",
        zh: ("{}替班，代{}", key(substitute), key(person));
    step_overdue(step, due): "no {step} by {due}", zh: ("到 {due} 仍未{}", chinese_label("alert", "missed", step));
    level_unreachable(level): "level {level} cannot be reached", zh: "第{level}级无法联系";
    told_of_closing(id): "told that {id} is closed", zh: "已告知{id}办结";
    told_of_own_closing(): "told that it is closed", zh: "已告知办结";
    reached_late(person, what): "{person} was reached late, by a notice ({what}) that was taken back",
        zh: ("{}迟收到一条已撤回的通知", key(person)),
        screen: ("{} was reached late, by a notice ({what}) that was taken back", key(person));
    told_no_more(people): "consent was withdrawn, told no more: {people}",
        zh: ("居民已撤回同意，不再通知：{}", keys(people)),
        screen: ("consent was withdrawn, told no more: {}", keys(people));
    notice_receipt(person, channel, status): "receipt: {person} by {channel}: {status}",
        zh: ("回执：{}，{channel}，{}", key(person), labels::receipt(status)),
        screen: ("receipt: {} by {channel}: {status}", key(person));
}

// What happens to a case.
schema::messages! {
    new_alarm(kind): "new alarm: {kind}", zh: ("再次报警：{}", labels::kinds(kind));
    fired_again(reason): "fired again: {reason}", zh: "再次报警：{reason}";
    finding_added(kind, reason): "{kind}: {reason}", zh: ("{}：{reason}", labels::kinds(kind));
    finding_about(subject, reason): "found of {subject}: {reason}", zh: "{subject}：{reason}";
    finding_corrected(why): "corrected: {why}", zh: "更正：{why}";
    severity_raised(severity): "{severity} from now on",
        zh: ("升为{}", chinese_label("alert", "severity", severity));
    kind_replaced(kind, before): "{kind} from now on, no longer {before}",
        zh: ("由{}改为{}", labels::kinds(before), labels::kinds(kind));
    case_person_away(): "this person is recorded as away", zh: "本人已登记离家";
    case_occupants_away(): "everybody who lives here is recorded as away", zh: "全家已登记离家";
    case_occupant_away(): "somebody who lives here is recorded as away", zh: "有住户已登记离家";
    case_suppressed(by): "suppressed: explained by {by}", zh: "不通知，已由{by}说明";
    case_explained(by): "nobody is told: explained by {by}", zh: "不通知，已由{by}说明";
    case_in_silence(silence): "nobody is told: silence {silence}", zh: "不通知，处于静默{silence}";
    case_still_in_silence(silence): "still nobody is told: silence {silence}", zh: "仍不通知，处于静默{silence}";
    suppression_lifted(): "no longer suppressed", zh: "不再静默";
    case_silence_ended(): "the silence ended", zh: "静默结束";
    closed_as_test(silence): "close: it was the test of {silence}", zh: "办结：属于静默{silence}的测试";
    closed_with_silence(silence): "close: over before {silence} was", zh: "办结：在静默{silence}结束前已解除";
    over_with_outage(): "over with the outage", zh: "已随停电断网结束而解除";
    case_released(holder): "released: {holder} has lost access", zh: ("{}已无权处置，退回待办", key(holder));
    closed_for_later_case(id): "a restore has kept the later case {id}", zh: "数据恢复时保留了较晚的预警{id}";
    kept_by_restore(reason): "kept by a restore: {reason}", zh: "数据恢复时保留：{reason}";
    case_resident_erased(): "a resident was erased", zh: "一位居民的信息已删除";
    case_line_erased(): ("{}", ERASED), zh: "[已删除]";
}

// Check-ins.
schema::messages! {
    check_in_asked(people): "check-in: asked {people}", zh: "平安确认：询问{people}";
    check_in_ended(result): "check-in: {result}", zh: ("平安确认：{}", labels::check_in_result(result));
    check_in_answered(result, person, way): "check-in: {result}, from {person} by {way}",
        zh: ("平安确认：{}（{}，经{}）", labels::check_in_result(result), key(person), labels::way(way)),
        screen: ("check-in: {result}, from {} by {way}", key(person));
    check_in_answered_late(result, person, way): "check-in: late answer {result}, from {person} by {way}",
        zh: ("平安确认：迟到的答复，{}（{}，经{}）", labels::check_in_result(result), key(person), labels::way(way)),
        screen: ("check-in: late answer {result}, from {} by {way}", key(person));
    closed_by_check_in(): "closed by the check-in", zh: "经平安确认办结";
    family_asked_already(): "the family was asked already", zh: "已询问过家属";
    still_since_check_in(id): "nobody has moved since the check-in of {id}", zh: "{id}的平安确认之后仍无活动";
    help_at_check_in(id): "help was asked for at the check-in of {id}", zh: "在{id}的平安确认中答复需要帮助";
}

// Why a notice was given up.
schema::messages! {
    notice_outbox_full(): "the outbox is full", zh: "待发通知已满";
    notice_displaced(): "the outbox is full, and a graver notice came", zh: "待发通知已满，让位于更严重的通知";
    notice_expired(seconds): "not delivered within {seconds} s", zh: ("{}内未能送达", chinese_duration(seconds));
    notice_case_closed(): "the alert is closed", zh: "预警已办结";
    notice_case_restored(): "closed by a restore", zh: "预警已因数据恢复而办结";
    notice_case_graver(): "the case became graver", zh: "预警已变得更严重";
    notice_case_merged(): "merged", zh: "已并案";
    notice_case_silenced(): "silenced", zh: "已静默";
    notice_case_suppressed(): "suppressed", zh: "已由其他预警说明";
    notice_check_in_ended(): "the check-in has ended", zh: "平安确认已结束";
    notice_without_consent(): "consent was withdrawn", zh: "居民已撤回同意";
    notice_reminded(): "a reminder takes its place", zh: "已改发催办";
    notice_renewed(): "told anew", zh: "已重新通知";
}

//! The words for codes in a case's history.

use crate::outcomes::OUTCOMES;
use schema::text::shared::chinese_label;

/// A code, its Chinese and its English.
type Labels = [[&'static str; 3]];

const ACTIONS: &Labels = &[
    ["ack", "确认受理", "Take"],
    ["dispatch", "派人", "Send somebody"],
    ["depart", "已出发", "On the way"],
    ["arrive", "已到场", "Arrived"],
    ["feedback", "反馈结果", "Report back"],
    ["verify", "核实", "Verify"],
    ["close", "办结", "Close"],
    ["reopen", "重开", "Reopen"],
    ["silence", "静默", "Silence"],
    ["reassign", "转派", "Reassign"],
    ["escalate", "上报", "Escalate"],
    ["inform", "抄报", "Inform next level"],
    ["merge", "并案", "Merge"],
    ["call", "通话", "Call"],
];

const CALL_RESULTS: &Labels = &[
    ["reached", "已接通", "Reached"],
    ["no_answer", "未接通", "No answer"],
    ["busy", "占线", "Busy"],
    ["wrong_number", "号码有误", "Wrong number"],
];

/// A step of a person as the fields of its message.
pub(crate) struct Step<'a> {
    pub(crate) action: &'a str,
    pub(crate) note: &'a str,
    pub(crate) outcome: &'a str,
    pub(crate) to: &'a str,
    pub(crate) reference: &'a str,
}

impl Step<'_> {
    pub(crate) fn english(&self) -> String {
        let mut text = format!("{}: {}", self.action, self.note);
        for (name, value) in
            [("outcome", self.outcome), ("to", self.to), ("reference", self.reference)]
        {
            if !value.is_empty() {
                text = format!("{text} [{name} {value}]");
            }
        }
        text.trim_end_matches([' ', ':']).to_owned()
    }

    pub(crate) fn chinese(&self) -> String {
        let (is_call, to) = (self.action == "call", key(self.to));
        let to = if is_call { ["对象 ", &to, ""] } else { ["", &to, "（承办人）"] };
        dotted(&[
            ["", find(ACTIONS, self.action)[1], ""],
            ["", &unmarked(self.note), ""],
            ["结果 ", self.outcome_labels()[1], ""],
            to,
            ["附件编号 ", &unmarked(self.reference), ""],
        ])
    }

    pub(crate) fn screen(&self) -> String {
        dotted(&[
            ["", find(ACTIONS, self.action)[2], ""],
            ["", &unmarked(self.note), ""],
            ["outcome ", self.outcome_labels()[2], ""],
            ["to ", &key(self.to), ""],
            ["reference ", &unmarked(self.reference), ""],
        ])
    }

    fn outcome_labels(&self) -> [&str; 3] {
        find(if self.action == "call" { CALL_RESULTS } else { &OUTCOMES }, self.outcome)
    }
}

/// A person's key between Unicode isolates. They are invisible, and tell the console where to put a name.
pub(crate) fn key(key: &str) -> String {
    if key.is_empty() { String::new() } else { format!("\u{2068}{}\u{2069}", unmarked(key)) }
}

pub(crate) fn keys(list: &str) -> String {
    list.split(", ").map(key).collect::<Vec<_>>().join(", ")
}

/// Text that was pasted from a messenger may have isolates of its own.
fn unmarked(typed: &str) -> String {
    typed.replace(['\u{2068}', '\u{2069}'], "")
}

/// Each value that is not empty, between its prefix and its suffix.
fn dotted(parts: &[[&str; 3]]) -> String {
    let given = parts.iter().filter(|[_, value, _]| !value.is_empty());
    given.map(|it| it.concat()).collect::<Vec<_>>().join(" · ")
}

fn find<'a>(labels: &Labels, code: &'a str) -> [&'a str; 3] {
    labels.iter().copied().find(|it| it[0] == code).unwrap_or([code; 3])
}

/// One action, or a list of them.
pub(crate) fn actions(codes: &str) -> String {
    codes.split(", ").map(|it| find(ACTIONS, it)[1]).collect::<Vec<_>>().join("、")
}

/// A kind of case or of event, or a list of them. A case that a model opens may have the model's name.
pub(crate) fn kinds(codes: &str) -> String {
    let kind = |code| match code {
        "fall_risk" | "fall_risk_card" => "跌倒风险",
        "fall_detect" => "跌倒识别",
        "home_hazard" => "居家险情",
        "bed_exit" => "离床识别",
        "gait_factor" => "步速变化",
        _ => chinese_label("sensor_event", "kind", chinese_label("alert", "kind", code)),
    };
    codes.split(", ").map(kind).collect::<Vec<_>>().join("、")
}

pub(crate) fn role(code: &str) -> &str {
    match code {
        "resident" => "本人",
        "fallback" => "兜底联系人",
        _ => chinese_label("alert_history", "actor_role", chinese_label("relation", "kind", code)),
    }
}

/// The built-in fall-back recipient has a Chinese name.
pub(crate) fn person(name: &str) -> String {
    key(if name == "centre" { role(name) } else { name })
}

pub(crate) fn check_in_result(code: &str) -> &str {
    if code == "well" { "答复平安" } else { chinese_label("check_in", "result", code) }
}

pub(crate) fn way(code: &str) -> &str {
    match code {
        "device" => "设备",
        "link" => "链接",
        _ => code,
    }
}

pub(crate) fn receipt(code: &str) -> &str {
    match code {
        "received" => "手机已收到",
        "failed" => "运营商未能送达",
        "picked_up" => "已接听",
        "no_answer" => "未接听",
        _ => code,
    }
}

//! A notice in Chinese. Names are masked by default, because the text passes through other people's servers.

use crate::links::Link;
use crate::reveal::Revealed;

use cases::{CheckInResult, Notice, RESIDENT, hears_the_minimum};
use replica::occupants::{self, Whereabouts};
use schema::calendar::{DAY_US, HOUR_US, MINUTE_US};
use schema::event::OLD_POSITION_US;
use schema::identity::{Occupant, scrub};
use state::State;
use state::positions::Position;

/// A care home has more residents than a message has room for.
pub(crate) const RESIDENTS_MAX: usize = 8;
const FIELD_CHARACTERS_MAX: usize = 120;
pub(crate) const QUESTION: &str = "您还好吗？请确认平安；如无答复，我们将联系您的家人和值班人员。";
/// What a test notice says, and its kind.
pub(crate) const TEST: &str = "test";

/// What the recipient may know of a case.
#[derive(Debug, Default)]
pub(crate) struct Content {
    pub(crate) kind: String,
    pub(crate) step: String,
    /// It is no first alarm, and must not read like one.
    pub(crate) is_sequel: bool,
    pub(crate) address: Option<String>,
    pub(crate) residents: Vec<String>,
    /// The most important comes first, since channels cut it off.
    pub(crate) lines: String,
    pub(crate) link: Link,
}

impl Content {
    /// The whole text, which ends with the link.
    pub(crate) fn text(&self) -> String {
        self.text_within(usize::MAX, |_| 1)
    }

    /// The text within a limit, by the size of each character. The link stays if it takes at most half.
    pub(crate) fn text_within(&self, most: usize, size: fn(char) -> usize) -> String {
        let link = format!("\n{}", self.link.url);
        let needed: usize = link.chars().map(size).sum();
        let keeps_link = !self.link.url.is_empty() && needed <= most / 2;
        let mut left = if keeps_link { most - needed } else { most };
        let fits = |sign: &char| left.checked_sub(size(*sign)).inspect(|it| left = *it).is_some();
        self.lines.chars().take_while(fits).chain(link.chars().filter(|_| keeps_link)).collect()
    }

    /// A test notice has invented people and an invented place, so that every variable is filled as for an alarm.
    pub(crate) fn of(state: &State, notice: &Notice, revealed: &[Revealed], link: Link) -> Self {
        let is_test = notice.what == TEST;
        let is_staff = !hears_the_minimum(&notice.role, notice.level);
        let position = state.desk().positions.get(&notice.alert_id).filter(|_| is_staff);
        let home = state.rows().homes().door_of(&notice.dwelling_id).filter(|_| is_staff);
        let home = if is_test { Some("测试小区1栋101室".to_owned()) } else { home };
        let (address, other_place) = places(state, notice, position, home);
        let (mut living, left_out) =
            occupants::of_case(state, &notice.alert_id, &notice.dwelling_id, &notice.resident_key);
        living.retain(|occupant| is_staff || occupant.resident_key == notice.resident_key);
        let described =
            living.iter().map(|it| describe(it, revealed) + whereabouts(state, notice, it));
        let mut residents: Vec<String> = described.collect();
        let (kind, step) = if is_test {
            residents = vec!["测** 80岁".to_owned()];
            ("测试".to_owned(), "测试通知，无需处置".to_owned())
        } else {
            (chinese("alert", "kind", &notice.kind), chinese("notice", "what", &notice.what))
        };
        let severity = chinese("alert", "severity", notice.severity.as_str());
        let mut lines = vec![format!("{kind}预警（{severity}）：{step}")];
        let alert = state.cases().alerts.get(&notice.alert_id).filter(|_| is_staff);
        let is_personal = alert.is_some_and(|alert| occupants::is_personal(state, alert));
        let (label, others) = match residents.split_first() {
            Some((person, others)) if is_personal => {
                lines.push(format!("当事人：{person}"));
                ("同住", others)
            }
            _ => ("住户", residents.as_slice()),
        };
        if is_staff {
            lines.push(format!("地址：{}", address.as_deref().unwrap_or("未登记")));
        }
        lines.extend(other_place);
        let rooms = alert.map_or_default(|alert| occupants::rooms(state, alert));
        if !rooms.is_empty() {
            lines.push(format!("房间：{}", rooms.join("、")));
        }
        if others.len() > RESIDENTS_MAX {
            let count = others.len() as u64 + left_out;
            lines.push(format!("{label}：{}等{count}人", others[..RESIDENTS_MAX].join("、")));
        } else if !others.is_empty() {
            lines.push(format!("{label}：{}", others.join("、")));
        }
        let had_residents = !state.homes().residents_of_dwelling(&notice.dwelling_id).is_empty();
        if is_staff && had_residents && residents.is_empty() && left_out == 0 {
            lines.push("登记的住户已去世或迁出".to_owned());
        }
        lines.push(format!("时间：{}", time(state, alarm_us(state, notice))));
        lines.extend(about_check_in(state, notice).map(str::to_owned));
        if cases::doubt_in(&notice.reason).is_some() {
            lines.push("报警迟到或上报的数据有误，请核实".to_owned());
        }
        if is_staff {
            lines.extend(revealed.iter().filter_map(number_to_call));
            if !notice.devices.is_empty() {
                lines.push(format!("设备：{}", notice.devices.join("、")));
            }
            if notice.due_us > 0 {
                lines.push(format!("时限：{}", time(state, notice.due_us)));
            }
            lines.push(format!("通知：{}", scrub(&notice.person)));
            lines.push(format!("编号：{}", notice.alert_id));
        }
        let lines = lines.iter().map(|line| inert(line)).collect::<Vec<_>>().join("\n");
        Self { kind, step, is_sequel: notice.what != "raised", address, residents, lines, link }
    }
}

/// Where to go, and a line about the other place. An old position does not take the place of the home.
fn places(
    state: &State,
    notice: &Notice,
    position: Option<&Position>,
    home: Option<String>,
) -> (Option<String>, Option<String>) {
    let Some(position) = position else { return (home, None) };
    let fix = format!("定位 {:.5},{:.5}", position.latitude, position.longitude);
    let age_us = alarm_us(state, notice) - position.at_us;
    let age = match age_us {
        ..OLD_POSITION_US => return (Some(fix), home.map(|home| format!("住址：{home}"))),
        OLD_POSITION_US..HOUR_US => format!("{}分钟", age_us / MINUTE_US),
        HOUR_US..DAY_US => format!("{}小时", age_us / HOUR_US),
        DAY_US.. => format!("{}天", age_us / DAY_US),
    };
    let old = format!("{age}前的{fix}");
    if home.is_some() { (home, Some(old)) } else { (Some(old), None) }
}

/// A case that was reopened is about its new alarm.
fn alarm_us(state: &State, notice: &Notice) -> i64 {
    let reopened = state.cases().alerts.get(&notice.alert_id).filter(|it| it.reopened > 0);
    reopened.map_or(notice.raised_us, |it| it.opened_us)
}

pub(crate) fn time(state: &State, at_us: i64) -> String {
    state.zone().text(at_us).replace('T', " ").chars().take(16).collect()
}

/// The question of a prompt, or what came of the check-in.
fn about_check_in(state: &State, notice: &Notice) -> Option<&'static str> {
    if notice.is_prompt() {
        let to_family = "尚未得到本人答复，请联系老人，并点击链接告知情况。";
        return Some(if notice.role == RESIDENT { QUESTION } else { to_family });
    }
    let alert = state.cases().alerts.get(&notice.alert_id)?;
    let result = state.cases().casework.check_ins.get(&notice.alert_id).and_then(|it| it.result);
    if notice.what == "closed" {
        return matches!(result?, CheckInResult::Well | CheckInResult::Moved)
            .then_some("已确认平安");
    }
    let is_late_help = alert.has_late_help();
    // Nobody was asked about what has reopened a case.
    match result.filter(|_| alert.reopened == 0) {
        Some(CheckInResult::Unanswered) if !is_late_help => Some("已询问，无人应答"),
        result => {
            (is_late_help || result == Some(CheckInResult::Help)).then_some("已询问，答复需要帮助")
        }
    }
}

fn whereabouts(state: &State, notice: &Notice, occupant: &Occupant) -> &'static str {
    match Whereabouts::of(state, &occupant.resident_key, &notice.dwelling_id) {
        Some(Whereabouts::Hospital | Whereabouts::Away) => "（已登记离家）",
        Some(Whereabouts::Moved) => "（现住别处）",
        // A notice is no way for a family to learn of a death.
        Some(Whereabouts::Deceased) | None => "",
    }
}

fn number_to_call(person: &Revealed) -> Option<String> {
    let relation = person
        .relation
        .as_ref()
        .map_or_else(|| "住户".to_owned(), |it| chinese("relation", "kind", it));
    Some(format!("电话：{} {}（{relation}）", person.phone.as_ref()?, person.name))
}

fn describe(occupant: &Occupant, revealed: &[Revealed]) -> String {
    let full = revealed.iter().filter(|it| it.key == occupant.resident_key).map(|it| &it.name);
    let name = full.chain([&occupant.name]).find(|it| !it.is_empty());
    let name = name.map_or("姓名未登记", String::as_str);
    occupant.age.map_or_else(|| name.to_owned(), |age| format!("{name} {age}岁"))
}

pub(crate) fn chinese(table: &str, column: &str, value: &str) -> String {
    let code = schema::dictionary::column(table, column)
        .and_then(|it| it.codes.iter().find(|code| code.value == value));
    code.map_or(value, |code| &code.words.zh).to_owned()
}

/// One bounded line that cannot mention anybody or hold a tag: chats read `<at>`, `<a>` and `@` even in plain text.
pub(crate) fn inert(line: &str) -> String {
    let replace = |letter: char| match letter {
        '<' => '＜',
        '>' => '＞',
        '@' => '＠',
        '[' => '［',
        ']' => '］',
        _ if letter.is_control() || letter.is_whitespace() => ' ',
        _ => letter,
    };
    line.chars().take(FIELD_CHARACTERS_MAX).map(replace).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_text_is_cut_before_its_link() {
        let link = Link { url: "https://h/#/desk/a1".to_owned(), ..Link::default() };
        let content = Content { lines: "警".repeat(100), link, ..Content::default() };
        assert_eq!(content.text_within(50, |_| 1), "警".repeat(30) + "\nhttps://h/#/desk/a1");
        assert_eq!(
            content.text_within(51, char::len_utf8),
            "警".repeat(10) + "\nhttps://h/#/desk/a1"
        );
        assert_eq!(content.text_within(30, |_| 1), "警".repeat(30));
    }
}

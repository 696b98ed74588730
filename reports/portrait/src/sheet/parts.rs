//! The parts of a sheet, each with as many lines as there is room for.

use super::{Line, Part, day, moment, rounded};
use proto::hearth::{Happening, Person, PersonPortrait, PersonRisk};
use reports::{Language, term};
use schema::dictionary;

const ACTIONS_MAX: usize = 8;
const CASES_MAX: usize = 5;
const CONTACTS_MAX: usize = 5;
const RISKS_MAX: usize = 4;
const REASONS_MAX: usize = 3;
const BENEFITS_MAX: usize = 8;
const DEVICES_MAX: usize = 6;
const SITE_MAX: usize = 12;
const CARE_MAX: usize = 3;
const TIMELINE_MAX: usize = 10;

/// A portrait in a language.
#[derive(Clone, Copy, Debug)]
pub(super) struct Said<'a> {
    pub(super) of: &'a PersonPortrait,
    pub(super) language: Language,
    pub(super) zone: &'a schema::Zone,
}

fn line(word: impl Into<String>, text: impl Into<String>) -> Line {
    Line { word: word.into(), text: text.into(), is_urgent: false }
}

impl Said<'_> {
    fn say(self, zh: &'static str, en: &'static str) -> &'static str {
        match self.language {
            Language::Zh => zh,
            Language::En => en,
        }
    }

    /// What a code of a column is called.
    fn word(self, table: &str, column: &str, value: &str) -> String {
        let known = dictionary::column(table, column);
        let code = known.and_then(|known| known.codes.iter().find(|code| code.value == value));
        match (code, self.language) {
            (Some(code), Language::Zh) => code.words.zh.clone(),
            (Some(code), Language::En) => code.words.en.clone(),
            (None, language) => term(value, language).to_owned(),
        }
    }

    pub(super) fn absences(self) -> Part {
        let lines = self.of.absences.iter().map(|it| {
            let span = [it.from_us, it.until_us].map(|at_us| moment(self.zone, at_us));
            line(self.word("absence", "reason", &it.reason), span.join(self.say(" 至 ", " to ")))
        });
        Part { heading: self.say("离家", "Away from home").to_owned(), lines: lines.collect() }
    }

    fn is_hidden(self, field: &str) -> bool {
        self.of.hidden.iter().any(|hidden| hidden == field)
    }

    fn not_shown(self) -> &'static str {
        self.say("不予显示", "not shown")
    }

    /// Says what the reader's class hides, so that a missing part is not read as "none".
    pub(super) fn hidden(self) -> Part {
        let parts = [
            ("health", "健康状况、探访发现", "health, findings of visits"),
            ("abilities", "能力评估", "ability"),
            ("disability", "残疾情况", "disability"),
            ("aid", "救助类别", "class of assistance"),
            ("risks", "风险评分", "risks"),
            ("tags", "标签", "tags"),
        ];
        let hidden = parts.into_iter().filter(|(field, ..)| self.is_hidden(field));
        let all = self.joined(hidden.map(|(_, zh, en)| self.say(zh, en).to_owned()));
        let lines = Vec::from_iter((!all.is_empty()).then(|| line("", all)));
        self.part(self.say("按您的权限不予显示", "Not shown to your role"), 1, lines)
    }

    pub(super) fn site(self) -> Part {
        let lines = self.of.site.iter().map(|each| {
            let values = each.values.join(self.comma());
            let shown = match values.as_str() {
                _ if each.above_class => self.not_shown(),
                "true" => self.say("是", "yes"),
                "false" => self.say("否", "no"),
                other => other,
            };
            line("", format!("{}{}{shown}", each.title, self.say("：", ": ")))
        });
        self.part(self.say("其他登记", "Other records"), SITE_MAX, lines.collect())
    }

    fn comma(self) -> &'static str {
        self.say("，", ", ")
    }

    fn joined(self, words: impl IntoIterator<Item = String>) -> String {
        let words: Vec<String> = words.into_iter().filter(|word| !word.is_empty()).collect();
        words.join(self.comma())
    }

    /// The first lines, and how many more there are.
    fn part(self, heading: &str, max: usize, lines: Vec<Line>) -> Part {
        self.cut_part(0, heading, max, lines)
    }

    /// How many items the portrait itself lacks of one of its lists.
    fn left_out(self, list: &str) -> usize {
        self.of.left_out.get(list).map_or(0, |count| *count as usize)
    }

    /// [`Self::part`] for lines that lack `left_out` items already.
    fn cut_part(self, left_out: usize, heading: &str, max: usize, lines: Vec<Line>) -> Part {
        let more = left_out + lines.len().saturating_sub(max);
        let mut lines: Vec<Line> = lines.into_iter().take(max).collect();
        if more > 0 {
            let said = match self.language {
                Language::Zh => format!("另有 {more} 项"),
                Language::En => format!("and {more} more"),
            };
            lines.push(line("", said));
        }
        Part { heading: heading.to_owned(), lines }
    }

    pub(super) fn who(self, person: &Person) -> String {
        let age = person.age.map(|age| match self.language {
            Language::Zh => format!("{age}岁"),
            Language::En => format!("{age} years"),
        });
        let of = self.of;
        let coded = |column, value: &str| {
            if value.is_empty() { String::new() } else { self.word("resident", column, value) }
        };
        let born = match (of.born.as_str(), self.language) {
            ("", _) => String::new(),
            (born, Language::Zh) => format!("{born} 出生"),
            (born, Language::En) => format!("born {born}"),
        };
        let disability = if of.disability_level > 0 {
            let (kind, level) = (coded("disab_type", &of.disability), of.disability_level);
            match self.language {
                Language::Zh => format!("{kind}残疾{level}级"),
                Language::En => format!("disability: {kind} {level}"),
            }
        } else {
            String::new()
        };
        let aid = if matches!(of.aid.as_str(), "" | "none") {
            String::new()
        } else {
            self.word("household", "assist_class", &of.aid)
        };
        let died = if of.died.is_empty() {
            String::new()
        } else {
            format!("{} {}", self.say("已故", "died"), of.died)
        };
        let words = [
            coded("sex", &person.sex),
            age.unwrap_or_default(),
            born,
            coded("living", &person.living),
            coded("marital", &of.marital),
            disability,
            aid,
            died,
        ];
        self.joined(words)
    }

    pub(super) fn home(self, person: &Person) -> String {
        let Some(home) = &person.home else {
            return self.say("住址未登记", "no home is registered").to_owned();
        };
        let numbered = |text: &str, zh: &str, en: &str| match (text, self.language) {
            ("", _) => String::new(),
            (text, Language::Zh) => format!("{text}{zh}"),
            (text, Language::En) => format!("{en} {text}"),
        };
        let lift = match home.lift {
            Some(true) => self.say("有电梯", "lift"),
            Some(false) if home.floor.unwrap_or_default() > 3 => self.say("无电梯", "no lift"),
            _ => "",
        };
        let floor = home.floor.map_or_default(|floor| floor.to_string());
        let parts = [
            numbered(&home.building_id, "", "building"),
            numbered(&home.unit, "单元", "unit"),
            numbered(&home.room, "室", "room"),
        ];
        let unless_in_address =
            |name: &str| if home.address.contains(name) { String::new() } else { name.to_owned() };
        let others = crate::occupants_text(&home.housemates, home.housemates_left_out);
        let words = [
            unless_in_address(&home.street),
            unless_in_address(&home.community),
            if home.address.is_empty() { self.joined(parts) } else { home.address.clone() },
            numbered(&floor, "层", "floor"),
            lift.to_owned(),
            if others.is_empty() {
                others
            } else {
                format!("{} {others}", self.say("同住", "with"))
            },
        ];
        self.joined(words)
    }

    pub(super) fn actions(self) -> Part {
        let lines = self.of.actions.iter().map(|each| {
            let (word, text) = match each.action.as_str() {
                "visit" => (self.say("探访", "visit"), self.word("visit", "tier", &each.what)),
                "task" => {
                    let (zh, en) = each.name.split_once(" (").unwrap_or_default();
                    let title = if self.language == Language::Zh {
                        zh
                    } else {
                        en.strip_suffix(')').unwrap_or(en)
                    };
                    (self.say("任务", "task"), title.to_owned())
                }
                "apply" => (self.say("可申请", "may apply"), each.name.clone()),
                "subsidy" => (self.say("待办补贴", "open grant"), each.name.clone()),
                _ => {
                    let (kind, health) = each.what.split_once(": ").unwrap_or((&each.what, ""));
                    let parts =
                        [self.word("device", "kind", kind), self.word("device", "health", health)];
                    (self.say("设备", "device"), parts.join(" "))
                }
            };
            let is_late = each.action != "device"
                && each
                    .due_us
                    .is_some_and(|due| day(self.zone, due) < day(self.zone, self.of.known_at_us));
            let due = each.due_us.filter(|_| each.action != "device").map(|due| {
                let late = if is_late { self.say(" 逾期", " overdue") } else { "" };
                format!("{}{late}", day(self.zone, due))
            });
            let text = if text.is_empty() { each.what.clone() } else { text };
            let text = if text.is_empty() && each.action != "visit" {
                self.not_shown().to_owned()
            } else {
                text
            };
            Line { is_urgent: is_late, ..line(word, self.joined([text, due.unwrap_or_default()])) }
        });
        self.cut_part(
            self.left_out("actions"),
            self.say("下一步", "What to do next"),
            ACTIONS_MAX,
            lines.collect(),
        )
    }

    pub(super) fn cases(self) -> Part {
        let lines = self.of.cases.iter().map(|each| {
            let kind = self.word("alert", "kind", &each.kind);
            let state = self.word("alert", "state", &each.state);
            Line {
                is_urgent: each.severity == "critical",
                ..line(
                    self.word("alert", "severity", &each.severity),
                    self.joined([kind, state, moment(self.zone, each.raised_us)]),
                )
            }
        });
        self.cut_part(
            self.left_out("cases"),
            self.say("未办结预警", "Open alerts"),
            CASES_MAX,
            lines.collect(),
        )
    }

    pub(super) fn contacts(self) -> Part {
        let lines = self.of.contacts.iter().map(|each| {
            let far = each.distance_km.map_or_default(|km| format!("{km} km"));
            let consent = if each.consent {
                String::new()
            } else {
                self.say("未同意告知", "has not agreed to be told").to_owned()
            };
            let telephone =
                if each.telephone.is_empty() { each.key.clone() } else { each.telephone.clone() };
            line(self.word("relation", "kind", &each.kind), self.joined([telephone, far, consent]))
        });
        self.cut_part(
            self.left_out("contacts"),
            self.say("联系人", "Whom to call"),
            CONTACTS_MAX,
            lines.collect(),
        )
    }

    pub(super) fn health(self) -> Part {
        let mut lines: Vec<Line> = Vec::new();
        for each in &self.of.abilities {
            let level =
                each.level.map(|level| self.word("assessment", "level1_5", &level.to_string()));
            let total = each.total.map(|total| format!("{total} {}", self.say("分", "points")));
            let said = [level.unwrap_or_default(), total.unwrap_or_default(), each.day.clone()];
            lines.push(line(self.say("能力评估", "ability"), self.joined(said)));
        }
        let Some(health) = &self.of.health else {
            return self.part(self.say("能力与健康", "Ability and health"), 8, lines);
        };
        let illnesses = health.illnesses.iter().map(|code| term(code, self.language).to_owned());
        let illnesses = self.joined(illnesses);
        let mut add = |zh, en, text: String| {
            if !text.is_empty() {
                lines.push(line(self.say(zh, en), text));
            }
        };
        add("慢性病", "illnesses", illnesses);
        let number = |value: Option<i64>| value.map_or_default(|value| value.to_string());
        add("用药", "medicines", number(health.drugs));
        add("一年内跌倒", "falls in a year", number(health.falls_12m));
        let walking = [
            (health.gait_aid, self.say("行走需辅助器具", "walks with an aid")),
            (health.vertigo, self.say("眩晕", "dizzy")),
        ];
        let walking = walking.into_iter().filter(|(is, _)| *is == Some(true));
        add("行动", "walking", self.joined(walking.map(|(_, word)| word.to_owned())));
        add("认知得分", "cognition", number(health.cognition));
        add("登记于", "as of", health.updated.clone());
        self.part(self.say("能力与健康", "Ability and health"), 8, lines)
    }

    pub(super) fn risks(self) -> Part {
        let lines = self.of.risks.iter().map(|each| self.risk(each)).collect();
        self.part(self.say("风险评分", "Risks"), RISKS_MAX, lines)
    }

    fn risk(self, each: &PersonRisk) -> Line {
        let reasons = each.reasons.iter().take(REASONS_MAX).map(|reason| {
            let words = match self.language {
                Language::Zh => &reason.zh,
                Language::En => &reason.en,
            };
            let words = if words.is_empty() { &reason.feature } else { words };
            if reason.complete {
                words.clone()
            } else {
                format!("{words} ({})", rounded(reason.value))
            }
        });
        let lacks = match (each.not_measured.len(), self.language) {
            (0, _) => String::new(),
            (lacks, Language::Zh) => format!("{lacks} 项未测"),
            (lacks, Language::En) => format!("{lacks} not measured"),
        };
        let coverage = each
            .coverage
            .map(|share| format!("{} {:.0}%", self.say("数据完整度", "coverage"), share * 100.0));
        let band = self.word("risk_score", "band", &each.band);
        let score = format!("{band} {}", rounded(each.score));
        let text =
            self.joined(std::iter::once(score).chain(coverage).chain(reasons).chain([lacks]));
        let is_urgent = matches!(each.band.as_str(), "high" | "very_high");
        Line { is_urgent, ..line(term(&each.model, self.language), text) }
    }

    pub(super) fn tags(self) -> Part {
        let words = self.of.tags.iter().map(|each| {
            let word = term(&each.code, self.language);
            if matches!(each.value.as_str(), "" | "yes") {
                word.to_owned()
            } else {
                format!("{word} {}", each.value)
            }
        });
        let all = self.joined(words);
        let lines = if all.is_empty() { Vec::new() } else { vec![line("", all)] };
        self.cut_part(self.left_out("tags"), self.say("标签", "Tags"), 1, lines)
    }

    pub(super) fn benefits(self) -> Part {
        let lines = self.of.benefits.iter().map(|each| {
            let yuan = schema::money::yuan(each.amount_fen);
            let amount = match self.language {
                _ if self.is_hidden("benefits.amount_fen") => self.not_shown().to_owned(),
                _ if each.amount_fen == 0 => String::new(),
                Language::Zh => format!("{yuan}元"),
                Language::En => format!("{yuan} yuan"),
            };
            let name = if each.name.is_empty() { &each.policy_id } else { &each.name };
            let state = self.word("subsidy", "state", &each.state);
            line(each.period.clone(), self.joined([name.clone(), amount, state]))
        });
        self.cut_part(
            self.left_out("benefits"),
            self.say("补贴", "Benefits"),
            BENEFITS_MAX,
            lines.collect(),
        )
    }

    pub(super) fn care(self) -> Part {
        let kinds = [
            (&self.of.visits, self.say("探访", "visit")),
            (&self.of.services, self.say("服务", "service")),
            (&self.of.meals, self.say("用餐", "meal")),
        ];
        let older = kinds.iter().map(|(all, _)| all.len().saturating_sub(CARE_MAX));
        let lacking = ["visits", "services", "meals"].map(|list| self.left_out(list));
        let left_out: usize = older.chain(lacking).sum();
        let lines = kinds.into_iter().flat_map(|(all, word)| {
            all.iter().take(CARE_MAX).map(move |each| {
                line(
                    word,
                    self.joined([day(self.zone, each.at_us), self.what(each), each.by.clone()]),
                )
            })
        });
        self.cut_part(
            left_out,
            self.say("探访、服务、用餐", "Visits, services, meals"),
            3 * CARE_MAX,
            lines.collect(),
        )
    }

    fn what(self, each: &Happening) -> String {
        match each.kind.as_str() {
            "visit" => self.word("visit", "finding", &each.what),
            "service" => self.word("service_record", "kind", &each.what),
            "alert" => self.word("alert", "kind", &each.what),
            _ => each.what.clone(),
        }
    }

    pub(super) fn devices(self) -> Part {
        let lines = self.of.devices.iter().map(|each| {
            let seen = each.seen_us.map_or_default(|at_us| moment(self.zone, at_us));
            let battery =
                each.battery.map(|battery| format!("{} {battery}%", self.say("电量", "battery")));
            let health = self.word("device", "health", &each.state);
            let text = self.joined([health, battery.unwrap_or_default(), seen]);
            let is_urgent = each.state != "ok";
            Line { is_urgent, ..line(self.word("device", "kind", &each.kind), text) }
        });
        self.cut_part(
            self.left_out("devices"),
            self.say("设备", "Devices"),
            DEVICES_MAX,
            lines.collect(),
        )
    }

    /// What is paid on one day is one line.
    pub(super) fn timeline(self) -> Part {
        let mut lines: Vec<(Line, usize)> = Vec::new();
        for each in &self.of.timeline {
            let kind = self.word("v_timeline", "kind", &each.kind);
            let is_paid = each.kind == "subsidy";
            if let Some((last, count)) = lines.last_mut()
                && is_paid
                && *count > 0
                && last.word == day(self.zone, each.at_us)
            {
                *count += 1;
                last.text = match self.language {
                    Language::Zh => format!("{kind} {count} 项"),
                    Language::En => format!("{kind}: {count} of them"),
                };
                continue;
            }
            let text = self.joined([kind, self.what(each)]);
            lines.push((line(day(self.zone, each.at_us), text), usize::from(is_paid)));
        }
        let lines = lines.into_iter().map(|(line, _)| line).collect();
        self.cut_part(
            self.left_out("timeline"),
            self.say("近期经过", "What happened lately"),
            TIMELINE_MAX,
            lines,
        )
    }

    pub(super) fn foot(self, person: &Person) -> String {
        let (of, asked) = (&self.of.source_newest, moment(self.zone, self.of.known_at_us));
        let (key, index) = (&person.resident_key, self.of.log_index);
        match self.language {
            Language::Zh => format!("编号 {key} · 查询 {asked} · 登记截至 {of} · 日志序号 {index}"),
            Language::En => {
                format!("key {key} · asked {asked} · registers as of {of} · log index {index}")
            }
        }
    }
}

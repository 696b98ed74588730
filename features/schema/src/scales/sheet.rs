//! A scale as a sheet to print and fill in by hand: one page of text.

use super::{Band, Kind, Question, Scale};
use crate::dictionary::Language;
use unicode_width::UnicodeWidthStr as _;

/// Columns of a question before its answers, of a level's points, and of its name.
const QUESTION_WIDTH: usize = 46;
const POINTS_WIDTH: usize = 9;
const LEVEL_WIDTH: usize = 32;

impl Scale {
    pub fn sheet(&self, language: Language) -> String {
        let say = |zh, en| language.pick(zh, en);
        let mut lines = vec![
            format!("{} · {} ({})", self.name.of(language), self.register, self.id),
            format!("{}: {}", say("适用", "for"), self.whom.of(language)),
        ];
        lines.extend(self.note.iter().map(|note| note.of(language).to_owned()));
        let (name, day, by) = (say("姓名", "name"), say("日期", "date"), say("评估人", "assessor"));
        lines.push(format!("{name} ________________  {day} ____________  {by} ____________"));
        lines.push(String::new());
        for group in &self.groups {
            let heading = [&group.name, &group.hint].into_iter().flatten();
            let heading: Vec<&str> = heading.map(|words| words.of(language)).collect();
            if !heading.is_empty() {
                lines.push(heading.join(": "));
            }
            lines.extend(group.questions.iter().flat_map(|question| question.lines(language)));
        }
        let range = self.range();
        let total = format!("{} ({}–{})", say("总分", "total"), range.start(), range.end());
        lines.push(format!("{}____", padded(&total, QUESTION_WIDTH)));
        lines.push(String::new());
        lines.extend(self.bands.iter().map(|band| band.line(language)));
        lines.push(String::new());
        lines.extend(self.validity.iter().map(|validity| {
            let holds = say("有效天数", "holds for days");
            format!("{holds}: {} ({})", validity.days, validity.read)
        }));
        let source = &self.source;
        lines.push(format!("{}: {}", say("出处", "by"), source.work));
        lines.push(format!("{}: {}", say("正式文本", "official text"), source.wording));
        lines.push(format!("{}: {}", say("条目依据", "items read in"), source.items));
        lines.push(format!("{}: {}", say("分级依据", "levels read in"), source.bands));
        lines.join("\n") + "\n"
    }
}

impl Question {
    /// The question with its answers; a long hint stands below it.
    fn lines(&self, language: Language) -> Vec<String> {
        let name = format!("  {}", self.name.of(language));
        let hint = self.hint.as_ref().map(|hint| hint.of(language));
        let beside = hint.map(|hint| format!("{name} {hint}"));
        let beside = beside.filter(|line| line.width() < QUESTION_WIDTH);
        let below = hint.filter(|_| beside.is_none()).map(|hint| format!("      {hint}"));
        let line = padded(&beside.unwrap_or(name), QUESTION_WIDTH);
        let answers = padded(&self.answers(language), 18);
        std::iter::once(format!("{line}{answers}____")).chain(below).collect()
    }

    fn answers(&self, language: Language) -> String {
        let (yes, no) = (language.pick("是", "yes"), language.pick("否", "no"));
        let points: Vec<String> =
            self.choices.iter().map(|choice| choice.points.to_string()).collect();
        match (self.kind, points.as_slice()) {
            (Kind::Seconds, _) => language.pick("秒", "seconds").to_owned(),
            (Kind::YesNo, [for_no, for_yes]) if self.has_points() => {
                format!("{yes} {for_yes} / {no} {for_no}")
            }
            (Kind::YesNo, _) => format!("{yes} / {no}"),
            (Kind::Points, _) => points.join(" "),
        }
    }
}

impl Band {
    fn line(&self, language: Language) -> String {
        let (least, most) = self.points;
        let points = if least == most { least.to_string() } else { format!("{least}–{most}") };
        let (points, name) =
            (padded(&points, POINTS_WIDTH), padded(self.name.of(language), LEVEL_WIDTH));
        format!("  {points}{name}{}", self.then.of(language))
    }
}

/// At least one space follows.
fn padded(text: &str, wide: usize) -> String {
    format!("{text}{}", " ".repeat(wide.saturating_sub(text.width()).max(1)))
}

//! The letter about a decision, made of its entry in the ledger: it cannot say anything else than the rule.
//!
//! First what was decided, then why, by which data, what to do, who decided, and how to object. Sentences are
//! short: many who read them are old.

use crate::assessor::{Answer, Beside, Outcome, Reason};
use crate::calendar::Calendar;
use crate::claim::Effect;
use crate::deadlines::{Deadlines, Term};
use crate::desk::MACHINE;
use crate::paper::{Paper, yuan};
use ledger::BenefitRecord;
use policies::{Date, Month};

/// Who writes, and who answers the telephone.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Office {
    pub name: String,
    pub telephone: String,
}

/// A letter that is to be written.
#[derive(Clone, Copy, Debug)]
pub struct Letter<'a> {
    pub to: &'a str,
    /// The policy's name in Chinese.
    pub policy: &'a str,
    pub record: &'a BenefitRecord,
    /// The day of the decision, and that of a delivery which is proved.
    pub decided: Date,
    pub delivered: Option<Date>,
    pub office: &'a Office,
}

/// `2027年3月5日`.
fn day(date: Date) -> String {
    format!("{}{}日", month(date.month()), date.day())
}

/// `2027年3月`.
pub(crate) fn month(month: Month) -> String {
    format!("{}年{}月", month.year(), month.number())
}

impl Letter<'_> {
    pub fn write(&self, deadlines: &Deadlines, calendar: &Calendar) -> Paper {
        let mut paper = Paper::new(&format!("{}决定书", self.policy));
        paper.say(format!("{}：", self.to));
        let answer: Option<Answer> = serde_json::from_str(&self.record.answer).ok();
        let beside = answer.as_ref().map_or(&[][..], |answer| &answer.beside);
        self.decision(beside, &mut paper);
        self.reasons(answer.as_ref(), &mut paper);
        paper.heading("您要做什么");
        for said in self.advice() {
            paper.say(said);
        }
        paper.say("信息有错，请告诉我们。");
        paper.heading("谁作的决定");
        if self.record.actor == MACHINE {
            paper.say("金额按政策自动提高。");
        } else {
            paper.say(format!("决定人：{}。", self.record.actor));
        }
        paper.say(format!("决定日期：{}。", day(self.decided)));
        paper.heading("不同意怎么办");
        self.objection(deadlines, calendar, &mut paper);
        paper.say(format!("电话：{}。", self.office.telephone));
        paper.say(&self.office.name);
        paper
    }

    fn effect(&self) -> Option<Effect> {
        Effect::parse(&self.record.effect)
    }

    /// What was decided, with the amount. `beside` has what else the person is given where only the highest of it
    /// all is paid.
    fn decision(&self, beside: &[Beside], paper: &mut Paper) {
        let gives = matches!(self.effect(), Some(Effect::Grant | Effect::Raise | Effect::Change));
        let highest = beside.iter().max_by_key(|other| (other.fen, other.comes_first));
        let paid = highest.filter(|other| gives && other.outdoes(self.record.amount_fen));
        if let Some(other) = paid {
            paper.say(format!("您符合{}。", self.policy));
            paper.say(format!("您还有{}，每月{}。", other.policy, yuan(other.fen)));
            paper.say("两项只发高的一项。");
            paper.say(format!("现在发{}。", other.policy));
            paper.say(format!("它停发以后，改发{}。", self.policy));
            return;
        }
        let (policy, sum) = (self.policy, yuan(self.record.amount_fen));
        let from = Month::parse(&self.record.from_month).map(month);
        let until = Month::parse(&self.record.until_month).map(month);
        let begins = from.as_ref().map(|from| format!("从{from}开始。"));
        let ends = until.as_ref().map(|until| format!("到{until}为止。"));
        let (first, more): (String, Vec<Option<String>>) = match self.effect() {
            Some(Effect::Grant) => (format!("您每月可以领{sum}。"), vec![begins, ends]),
            Some(Effect::Raise | Effect::Change) => {
                (format!("您以后每月领{sum}。"), vec![begins, ends])
            }
            Some(Effect::Refuse) => (format!("这次不能发给您{policy}。"), Vec::new()),
            Some(Effect::Stop) => {
                let from = from.map(|from| format!("{from}起不再发放。"));
                (format!("您的{policy}停发了。"), vec![from])
            }
            Some(Effect::Hold) => {
                let until = until.map(|until| format!("最晚到{until}。"));
                (format!("您的{policy}暂缓发放。"), vec![until, Some("您的资格没有变。".into())])
            }
            Some(Effect::Resume) => {
                (format!("您的{policy}恢复发放。"), vec![Some("暂缓的钱一起补发。".into())])
            }
            Some(Effect::Annul) => {
                let more = ["停发的决定作废。", "停发期间的钱会补发。"];
                (format!("您的{policy}恢复发放。"), more.map(|said| Some(said.into())).into())
            }
            Some(Effect::Overturn) => {
                ("您的异议成立。".into(), vec![Some("原来的决定作废。".into())])
            }
            Some(Effect::Uphold) => {
                ("您的异议没有成立。".into(), vec![Some("原来的决定不变。".into())])
            }
            Some(Effect::Recover) => (format!("有{sum}多发了，需要退回。"), Vec::new()),
            Some(Effect::Death) | None => (format!("您的{policy}有变化。"), Vec::new()),
        };
        paper.say(first);
        more.into_iter().flatten().for_each(|said| paper.say(said));
        let Some(other) = highest else { return };
        if gives {
            paper.say(format!("您还有{}，每月{}。", other.policy, yuan(other.fen)));
            paper.say("两项只发高的一项。");
            paper.say(format!("{}不再另发。", other.policy));
        } else if self.effect() == Some(Effect::Stop) {
            paper.say(format!("改发{}，每月{}。", other.policy, yuan(other.fen)));
        }
    }

    /// Why: what the person wrote who decided, then the policy's own sentences, and the data.
    fn reasons(&self, answer: Option<&Answer>, paper: &mut Paper) {
        paper.heading("为什么");
        if !self.record.reason.is_empty() && self.record.actor != MACHINE {
            paper.say(format!("理由：{}", self.record.reason));
        }
        let Some(answer) = answer else { return };
        // Who is refused reads first what is missing.
        let (holds, fails): (Vec<&Reason>, Vec<&Reason>) =
            answer.reasons.iter().partition(|reason| reason.holds);
        for reason in fails {
            let by =
                if reason.by.is_empty() { String::new() } else { format!("，差{}", reason.by) };
            paper.say(format!("不符合：{}{by}{}。", reason.say, clause(&reason.clause)));
        }
        for reason in holds {
            paper.say(format!("符合：{}{}。", reason.say, clause(&reason.clause)));
        }
        if let Outcome::Partial(missing) = &answer.outcome {
            for each in missing {
                paper.say(format!("还缺：{}。", each.fact));
            }
        }
        paper.say(format!("依据：{}。", answer.document));
        if answer.data.is_empty() {
            return;
        }
        paper.heading("我们看了这些信息");
        for datum in &answer.data {
            let since = Date::parse(&datum.day).map(day).unwrap_or_default();
            paper.row(&[&datum.fact, &datum.value, &datum.source, &since]);
        }
    }

    fn advice(&self) -> &'static [&'static str] {
        match self.effect() {
            Some(Effect::Refuse | Effect::Stop) => &["情况变了，可以再申请。"],
            Some(Effect::Recover) => &["请打电话，商量怎么退。"],
            Some(Effect::Hold) => &["请打电话，问还缺什么。"],
            _ => &["您不用做什么。"],
        }
    }

    /// Time runs from the proved delivery. Before it, the letter says what holds if it arrives at once.
    fn objection(&self, deadlines: &Deadlines, calendar: &Calendar, paper: &mut Paper) {
        let policy = &self.record.policy_id;
        let days = deadlines.days(Term::Objection, policy);
        paper.say("您可以申请行政复议。");
        paper.say(format!("收到信后，有{days}天时间。"));
        let since = self.delivered.unwrap_or(self.decided);
        let last = deadlines.of(Term::Objection, policy, since, calendar);
        if self.delivered.is_none() {
            paper.say(format!("如果{}收到，", day(since)));
        }
        paper.say(format!("最晚是{}。", day(last.day)));
        if last.is_provisional {
            paper.say("这一天可能随放假安排调整。");
        }
    }
}

fn clause(clause: &str) -> String {
    if clause.is_empty() { String::new() } else { format!("（第{clause}条）") }
}

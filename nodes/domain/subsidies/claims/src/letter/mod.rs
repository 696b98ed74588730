//! The letter about a decision, made of its entry in the ledger: it cannot say anything else than the rule.
//!
//! First what was decided, then why, by which data, what to do, who decided, and how to object. Sentences are
//! short: many who read them are old.

pub(crate) mod award;

use crate::assessor::{Answer, Beside, Outcome, Reason};
use crate::calendar::Calendar;
use crate::claim::{Claim, Effect};
use crate::deadlines::Term;
use crate::desk::MACHINE;
use crate::owed::Recovered;
use crate::paper::Paper;
use award::{Award, amount, span};
use ledger::BenefitRecord;
use policies::{Date, Ground, Month, Workings, cite};
use schema::money::chinese_yuan;
use std::collections::BTreeMap;

/// Who writes, and who answers the telephone.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Office {
    pub name: String,
    pub telephone: String,
    /// Who reviews its decisions (行政复议机关).
    pub authority: String,
}

impl Office {
    pub(crate) fn sign(&self, paper: &mut Paper) {
        if !self.telephone.trim().is_empty() {
            paper.say(format!("电话：{}。", self.telephone));
        }
        paper.say(&self.name);
    }
}

/// A letter that is to be written.
#[derive(Clone, Copy, Debug)]
pub struct Letter<'a> {
    pub to: &'a str,
    /// The name of the beneficiary, if the letter goes to somebody else.
    pub about: Option<&'a str>,
    /// The day of the beneficiary's death.
    pub died: Option<Date>,
    /// The policy's name in Chinese.
    pub policy: &'a str,
    pub record: &'a BenefitRecord,
    /// The record's place in the ledger, which makes the document number.
    pub seq: u64,
    pub decided: Date,
    pub claim: &'a Claim,
    /// Of all decisions about the claim.
    pub recovered: &'a [Recovered],
    /// The record's own month comes last.
    pub workings: &'a [(Month, Workings)],
    /// One for each reason of the record that fails. Where they are unknown, the recorded words are shown.
    pub grounds: &'a [Ground],
    /// The Chinese names of policies, by their ids.
    pub names: &'a BTreeMap<String, String>,
    pub office: &'a Office,
}

/// `2027年3月5日`.
pub(crate) fn day(date: Date) -> String {
    format!("{}{}日", month(date.month()), date.day())
}

/// `2027年3月`.
pub(crate) fn month(month: Month) -> String {
    format!("{}年{}月", month.year(), month.number())
}

/// The Chinese for the few values and names of facts that the policy language has itself.
fn title(word: &str) -> &str {
    match word {
        "yes" => "是",
        "no" => "否",
        "household members" => "家庭成员",
        other => other,
    }
}

impl Letter<'_> {
    /// Whether the beneficiary had died by the day of the decision.
    fn is_posthumous(&self) -> bool {
        self.died.is_some_and(|day| day <= self.decided)
    }

    pub fn number(&self) -> String {
        let (year, id) = (self.decided.month().year(), &self.record.decision_id);
        // Entries that no backup had leave their places to others, so the ids that restores skipped are added.
        let own: u32 = id.rsplit('/').next().and_then(|it| it.parse().ok()).unwrap_or(0);
        let number = self.seq + u64::from(own - own % ledger::IDS_SKIPPED);
        format!("文号：〔{year}〕{number}号（决定编号：{id}）")
    }

    pub fn write(&self, calendar: &Calendar) -> Paper {
        let mut paper = Paper::new(&format!("{}决定书", self.policy));
        paper.say(self.number());
        paper.say(format!("{}：", self.to));
        let answer: Option<Answer> = serde_json::from_str(&self.record.answer).ok();
        let beside = answer.as_ref().map_or(&[][..], |answer| &answer.beside);
        self.decision(beside, &mut paper);
        if let Some(answer) = answer.as_ref().filter(|_| self.gives()) {
            self.calculation(&answer.outcome, &mut paper);
        }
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
        self.objection(calendar, &mut paper);
        self.office.sign(&mut paper);
        paper
    }

    fn effect(&self) -> Option<Effect> {
        Effect::parse(&self.record.effect)
    }

    fn gives(&self) -> bool {
        matches!(self.effect(), Some(Effect::Grant | Effect::Raise | Effect::Change))
    }

    /// What was decided, with the amounts. `beside` has what else the person is given where only the highest of it
    /// all is paid.
    fn decision(&self, beside: &[Beside], paper: &mut Paper) {
        let (policy, whom) = (self.policy, self.about.unwrap_or("您"));
        let Some(other) = beside.iter().max_by_key(|other| (other.fen, other.comes_first)) else {
            return self.outcome(whom, paper);
        };
        let is_outdone = self.gives() && other.outdoes(self.record.amount_fen);
        if is_outdone {
            paper.say(format!("{whom}符合{policy}。"));
        } else {
            self.outcome(whom, paper);
        }
        let (name, sum) = (&other.policy, amount(self.claim.rhythm, other.fen));
        if self.gives() {
            paper.say(format!("{whom}还有{name}，{sum}。"));
            paper.say("两项只发高的一项。");
        }
        if is_outdone {
            paper.say(format!("现在发{name}。"));
            paper.say(format!("它停发以后，改发{policy}。"));
        } else if self.gives() {
            paper.say(format!("{name}不再另发。"));
            paper.say("同一个月已经领过的，只补差额。");
        } else if self.effect() == Some(Effect::Stop) {
            paper.say(format!("改发{name}，{sum}。"));
        }
    }

    fn outcome(&self, whom: &str, paper: &mut Paper) {
        let Self { policy, record, .. } = *self;
        let from = Month::parse(&record.from_month);
        let award = |from| {
            Award::of(
                self.claim,
                &record.decision_id,
                [from, self.decided.month()],
                self.is_posthumous(),
            )
        };
        if let Some(award) = from.filter(|_| self.gives()).and_then(award) {
            return award.write(whom, policy, paper);
        }
        let (first, more): (String, Vec<String>) = match self.effect() {
            Some(Effect::Refuse) => (format!("这次不能发给{whom}{policy}。"), Vec::new()),
            Some(Effect::Stop) => {
                let earlier =
                    self.claim.acts.iter().take_while(|it| it.decision != record.decision_id);
                let ends =
                    earlier.filter(|it| it.is_loss()).filter_map(|it| Some(it.last?.plus(1)));
                let from =
                    ends.chain(from).min().map(|from| format!("{}起不再发放。", month(from)));
                (format!("{whom}的{policy}停发了。"), Vec::from_iter(from))
            }
            Some(Effect::Hold) => {
                let until =
                    Month::parse(&record.until_month).map(|it| format!("最晚到{}。", month(it)));
                let more = until.into_iter().chain([format!("{whom}的资格没有变。")]);
                (format!("{whom}的{policy}暂缓发放。"), more.collect())
            }
            Some(Effect::Resume) => {
                (format!("{whom}的{policy}恢复发放。"), vec!["暂缓的钱一起补发。".into()])
            }
            Some(Effect::Annul) => {
                let more = ["停发的决定作废。", "停发期间的钱会补发。"];
                (format!("{whom}的{policy}恢复发放。"), more.map(String::from).into())
            }
            Some(Effect::Overturn) => ("您的异议成立。".into(), vec!["原来的决定作废。".into()]),
            Some(Effect::Uphold) => ("您的异议没有成立。".into(), vec!["原来的决定不变。".into()]),
            Some(Effect::Recover) => (
                format!("有{}多发了，需要退回。", chinese_yuan(record.amount_fen)),
                self.repayments(),
            ),
            _ => (format!("{whom}的{policy}有变化。"), Vec::new()),
        };
        for sentence in std::iter::once(first).chain(more) {
            paper.say(sentence);
        }
    }

    /// The months of a recovery, with equal ones in one line.
    fn repayments(&self) -> Vec<String> {
        let own: Vec<_> =
            self.recovered.iter().filter(|it| it.decision == self.record.decision_id).collect();
        let runs = own.chunk_by(|a, b| a.fen == b.fen && a.month.plus(1) == b.month);
        runs.map(|run| {
            let months = span(run[0].month, run.last().map(|it| it.month));
            format!(
                "{months}：{}退回{}。",
                if run.len() > 1 { "每月" } else { "" },
                chinese_yuan(run[0].fen)
            )
        })
        .collect()
    }

    fn calculation(&self, outcome: &Outcome, paper: &mut Paper) {
        paper.heading("金额怎么算");
        let asked = Month::parse(&self.record.month).map_or_default(month);
        let without_amount = usize::from(!matches!(outcome, Outcome::Full { .. }));
        for (of, workings) in &self.workings[..self.workings.len().saturating_sub(without_amount)] {
            paper.say(format!("按政策和{}的情况计算：", month(*of)));
            for step in &workings.steps {
                paper.say(format!("{step}。"));
            }
        }
        let by_policy = match outcome {
            Outcome::Full { fen } => Some(*fen),
            Outcome::None => {
                paper.say(format!("按政策，{asked}没有应发的金额。"));
                Some(0)
            }
            Outcome::Partial(_) => None,
        };
        if by_policy != Some(self.record.amount_fen) {
            paper.say(format!(
                "{}由决定人另行核定，理由见下。",
                chinese_yuan(self.record.amount_fen)
            ));
        }
    }

    fn ground(&self, ground: &Ground) -> String {
        match ground {
            Ground::Need(words) => words.clone(),
            Ground::OtherHelp(other) => {
                format!("不能和{}同时领", self.names.get(other).unwrap_or(other))
            }
            Ground::Amount(sum) => format!("算出的金额是{sum}"),
            Ground::Gone(date) => match self.died.filter(|died| *died <= self.decided) {
                Some(died) => format!("据登记，已于{}去世", day(died)),
                None => format!("据登记，{}起已迁出或不在册", day(*date)),
            },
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
        let is_gone = self.grounds.iter().any(|it| matches!(it, Ground::Gone(_)));
        let undecided = self.workings.last().map_or(&[][..], |it| &it.1.undecided);
        let holds = holds.iter().filter(|it| !is_gone && !undecided.contains(&it.say));
        for (at, reason) in fails.into_iter().enumerate() {
            let by =
                if reason.by.is_empty() { String::new() } else { format!("，差{}", reason.by) };
            paper.say(format!(
                "不符合：{}{by}{}。",
                self.grounds.get(at).map_or_else(|| reason.say.clone(), |it| self.ground(it)),
                cite(&reason.clause)
            ));
        }
        for reason in holds {
            paper.say(format!("符合：{}{}。", reason.say, cite(&reason.clause)));
        }
        if let Outcome::Partial(missing) = &answer.outcome {
            for each in missing {
                paper.say(format!("还缺：{}。", title(&each.fact)));
            }
        }
        paper.say(format!("依据：{}。", answer.document));
        if answer.data.is_empty() {
            return;
        }
        paper.heading("我们看了这些信息");
        for datum in &answer.data {
            let since = Date::parse(&datum.day).map_or_default(day);
            let value = match Date::parse(&datum.value) {
                // A register has only the month, whose last day stands in for the birthday.
                Some(date) if datum.fact == "出生" && date == date.month().last() => {
                    month(date.month())
                }
                Some(date) => day(date),
                None => title(&datum.value).to_owned(),
            };
            paper.row(&[&datum.fact, &value, &datum.source, &since]);
        }
    }

    fn advice(&self) -> &'static [&'static str] {
        match self.effect() {
            Some(Effect::Refuse | Effect::Stop) if self.died.is_none() => {
                &["情况变了，可以再申请。"]
            }
            Some(Effect::Recover) => &["请联系我们，商量怎么退。"],
            _ if self.gives() && self.is_posthumous() => &["请联系我们，确定由谁领取。"],
            Some(Effect::Hold) => &["请联系我们，问还缺什么。"],
            _ => &["您不用做什么。"],
        }
    }

    /// Time runs from the proved delivery. Before it, the letter says what holds if it arrives at once.
    fn objection(&self, calendar: &Calendar, paper: &mut Paper) {
        let days = Term::Objection.days();
        // Administrative Reconsideration Law (2023), article 20: the right, the authority and the period.
        paper.say(format!("您可以向{}申请行政复议。", self.office.authority));
        paper.say(format!("收到信后，有{days}天时间。"));
        let delivered =
            self.claim.delivered.filter(|_| self.claim.decision == self.record.decision_id);
        let since = delivered.unwrap_or(self.decided);
        let last = Term::Objection.deadline(since, calendar);
        if delivered.is_none() {
            paper.say(format!("如果{}收到，", day(since)));
        }
        paper.say(format!("最晚是{}。", day(last.day)));
        if last.is_provisional {
            paper.say("这一天可能随放假安排调整。");
        }
        // Administrative Litigation Law, article 46.
        paper.say("也可以在收到信后六个月内，向人民法院起诉。");
    }
}

//! The amounts that one decision set, month by month. Later decisions do not change them.

use super::month;
use crate::claim::{Act, Claim, Rate, Rhythm};
use crate::paper::Paper;
use policies::Month;
use schema::money::chinese_yuan;

pub(super) struct Award<'a> {
    claim: &'a Claim,
    /// The acts before the decision.
    earlier: &'a [Act],
    rates: Vec<Rate>,
    /// The end of the grant, as it was known then.
    last: Option<Month>,
    decided: Month,
}

/// `每月100元`.
pub(crate) fn amount(rhythm: Rhythm, fen: i64) -> String {
    format!("{}{}", how_often(rhythm), chinese_yuan(fen))
}

fn how_often(rhythm: Rhythm) -> &'static str {
    match rhythm {
        Rhythm::Month | Rhythm::Quarter | Rhythm::QuarterInAdvance => "每月",
        Rhythm::Year => "每年",
        Rhythm::Once => "一次性",
    }
}

pub(super) fn span(first: Month, last: Option<Month>) -> String {
    match last {
        None => format!("{}起", month(first)),
        Some(last) if last == first => month(first),
        Some(last) => format!("{}至{}", month(first), month(last)),
    }
}

fn rate_in<'a>(mut rates: impl DoubleEndedIterator<Item = &'a Rate>, month: Month) -> i64 {
    rates.rfind(|rate| rate.from <= month).map_or(0, |rate| rate.fen)
}

impl<'a> Award<'a> {
    /// `from` is the first month in the decision's record.
    pub(super) fn of(
        claim: &'a Claim,
        decision: &str,
        [from, decided]: [Month; 2],
        is_dead: bool,
    ) -> Option<Self> {
        let at = claim.acts.iter().position(|act| act.decision == decision)?;
        let act = &claim.acts[at];
        let standing =
            claim.acts[..=at].iter().filter(|it| it.annulled.is_none_or(|on| on > act.listed));
        // A death before the grant is entered right after it.
        let death =
            claim.acts.get(at + 1).filter(|it| is_dead && it.is_loss() && it.listed == act.listed);
        let death = death.filter(|it| it.last >= Some(from));
        let mut last = standing.chain(death).filter_map(|it| it.last).min();
        let mut rates = act.rates.clone();
        rates.retain(|rate| from <= rate.from && last.is_none_or(|last| rate.from <= last));
        if let &[.., _, Rate { from, fen: 0 }] = rates.as_slice() {
            last = Some(from.plus(-1));
            rates.pop();
        }
        Some(Self { claim, earlier: &claim.acts[..at], rates, last, decided })
    }

    /// `whom` is `您`, or the name of the beneficiary if the letter goes to somebody else.
    pub(super) fn write(&self, whom: &str, policy: &str, paper: &mut Paper) {
        let rhythm = self.claim.rhythm;
        let is_first = self.earlier.iter().all(|act| act.rates.is_empty());
        let runs = self.last.is_none_or(|last| self.decided <= last);
        match *self.rates.as_slice() {
            [Rate { from, fen }] if rhythm == Rhythm::Once => {
                paper.say(format!("{whom}可以一次性领{}。", chinese_yuan(fen)));
                paper.say(format!("这笔钱计在{}。", month(from)));
                return;
            }
            [Rate { from, fen: fen @ 1.. }] if runs => {
                let (often, sum) = (how_often(rhythm), chinese_yuan(fen));
                let (later, may) = if is_first { ("", "可以") } else { ("以后", "") };
                paper.say(format!("{whom}{later}{often}{may}领{sum}。"));
                paper.say(format!("从{}开始。", month(from)));
                if let Some(last) = self.last {
                    paper.say(format!("到{}为止。", month(last)));
                }
            }
            _ => {
                paper.say(format!(
                    "{whom}的{policy}{}如下。",
                    if is_first { "核定" } else { "调整" }
                ));
                for (at, rate) in self.rates.iter().enumerate() {
                    let last = self.rates.get(at + 1).map(|next| next.from.plus(-1)).or(self.last);
                    let sum =
                        if rate.fen == 0 { "不发".to_owned() } else { amount(rhythm, rate.fen) };
                    paper.say(format!("{}：{sum}。", span(rate.from, last)));
                }
                if let Some(last) = self.last {
                    paper.say(format!("{}，本决定不再发放。", span(last.plus(1), None)));
                }
            }
        }
        match (rhythm, self.claim.first_month()) {
            (Rhythm::Quarter, _) => paper.say("每季度最后一个月一起发。"),
            (Rhythm::QuarterInAdvance, _) => paper.say("每季度第一个月一起发。"),
            (Rhythm::Year, Some(first)) => paper.say(format!("每年{}月发一次。", first.number())),
            _ => {}
        }
        self.write_past(paper);
    }

    /// What the decision adds to the months before its own, and what it takes from them.
    fn write_past(&self, paper: &mut Paper) {
        let Some(first) = self.rates.first() else { return };
        let months = first.from.up_to(self.decided.plus(-1)).filter(|month| {
            self.claim.list_of(*month).is_some() && self.last.is_none_or(|last| *month <= last)
        });
        let before = |month| rate_in(self.earlier.iter().flat_map(|act| &act.rates), month);
        let changes: Vec<_> =
            months.map(|it| (it, rate_in(self.rates.iter(), it) - before(it))).collect();
        for (sign, verb) in [(1, "补发"), (-1, "核减")] {
            let part: Vec<_> = changes.iter().filter(|(_, fen)| fen.signum() == sign).collect();
            if let Some((first, last)) = part.first().zip(part.last()) {
                let sum = chinese_yuan(part.iter().map(|(_, fen)| fen.abs()).sum());
                paper.say(format!("{}，共{verb}{sum}。", span(first.0, Some(last.0))));
            }
        }
        // A month that was cut may have been paid in full before.
        let was_cut =
            |month| self.earlier.iter().any(|act| rate_in(act.rates.iter(), month) > before(month));
        if changes.iter().any(|&(month, fen)| fen > 0 && was_cut(month)) {
            paper.say("其中已经领过、没有退回的，不再重复发。");
        }
    }
}

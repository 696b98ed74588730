//! One sheet for a household: what each member was granted and paid in a year, and what they could have.

use crate::claim::Rhythm;
use crate::letter::{Office, award::amount};
use crate::paper::Paper;
use policies::Month;
use schema::money::chinese_yuan;

/// What somebody was paid for a month.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Paid {
    /// The policy's name in Chinese.
    pub policy: String,
    pub month: Month,
    pub fen: i64,
}

/// What somebody is entitled to and did not ask for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Could {
    pub policy: String,
    pub rhythm: Rhythm,
    pub fen: i64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Member {
    pub name: String,
    pub paid: Vec<Paid>,
    pub could: Vec<Could>,
}

/// The yearly statement of a household.
pub fn statement(household: &str, year: i32, members: &[Member], office: &Office) -> Paper {
    let mut paper = Paper::new(&format!("{year}年家庭补贴清单"));
    paper.say(household);
    let sum = |paid: &[Paid]| paid.iter().map(|each| each.fen).sum::<i64>();
    let total: i64 = members.iter().map(|member| sum(&member.paid)).sum();
    paper.say(format!("全家一共领了{}。", chinese_yuan(total)));
    for member in members {
        paper.heading(&member.name);
        if member.paid.is_empty() {
            paper.say("这一年没有领补贴。");
        }
        for run in runs(&member.paid) {
            let [first, .., last] = run.as_slice() else {
                let [one] = run.as_slice() else { continue };
                paper.row(&[
                    &one.policy,
                    &format!("{}月", one.month.number()),
                    &chinese_yuan(one.fen),
                ]);
                continue;
            };
            let span = format!("{}月至{}月", first.month.number(), last.month.number());
            let each = format!("每月{}", chinese_yuan(first.fen));
            let all = run.iter().map(|each| each.fen).sum();
            paper.row(&[&first.policy, &span, &each, &format!("共{}", chinese_yuan(all))]);
        }
        if !member.could.is_empty() {
            paper.say("还可以申请：");
        }
        for could in &member.could {
            paper.row(&[&could.policy, &amount(could.rhythm, could.fen)]);
        }
    }
    paper.heading("有问题");
    paper.say("少了什么，请告诉我们。");
    office.sign(&mut paper);
    paper
}

/// Months of one policy that follow each other with the same amount.
fn runs(paid: &[Paid]) -> Vec<Vec<&Paid>> {
    let mut sorted: Vec<&Paid> = paid.iter().collect();
    sorted.sort_by(|a, b| (&a.policy, a.month).cmp(&(&b.policy, b.month)));
    let mut runs: Vec<Vec<&Paid>> = Vec::new();
    for each in sorted {
        let follows = |last: &&Paid| {
            last.policy == each.policy && last.fen == each.fen && last.month.plus(1) == each.month
        };
        match runs.last_mut().filter(|run| run.last().is_some_and(follows)) {
            Some(run) => run.push(each),
            None => runs.push(vec![each]),
        }
    }
    runs
}

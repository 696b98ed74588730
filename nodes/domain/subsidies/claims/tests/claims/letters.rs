//! What people read: a letter for each decision, and a statement for a household.

use crate::district::{District, OLD_AGE, month, said};
use claims::{Calendar, ClaimStep, Could, Grant, Letter, Member, Office, Paid, Paper, statement};
use policies::{Date, Ground, Workings};

fn office() -> Office {
    Office {
        name: "本区民政局".to_owned(),
        telephone: "12349".to_owned(),
        authority: "本区人民政府".to_owned(),
    }
}

/// The letter about the newest decision.
fn letter(district: &District) -> Paper {
    letter_of(district, "c1", "高龄津贴")
}

pub(crate) fn letter_of(district: &District, claim: &str, policy: &str) -> Paper {
    letter_with(district, claim, policy, &[])
}

fn letter_with(district: &District, claim: &str, policy: &str, grounds: &[Ground]) -> Paper {
    let claim = district.claims.get(claim).unwrap();
    let letter = Letter {
        to: "王奶奶",
        about: None,
        died: None,
        policy,
        record: &district.ledger.benefit(&claim.decision).unwrap().0,
        seq: 7,
        decided: claim.decided.unwrap(),
        claim,
        recovered: &[],
        workings: &[(
            claim.decided.unwrap().month(),
            Workings { steps: vec!["金额：100元".to_owned()], undecided: Vec::new() },
        )],
        grounds,
        names: &std::collections::BTreeMap::new(),
        office: &office(),
    };
    letter.write(Calendar::shipped())
}

#[test]
fn a_letter_says_the_decision_first_and_then_why() {
    let mut district = District::with("1946-03-31", OLD_AGE);
    district.granted("2026-03-05");
    let text = letter(&district).text();
    let want = "高龄津贴决定书
文号：〔2026〕7号（决定编号：c1/1）
王奶奶：
您每月可以领100元。
从2026年3月开始。

金额怎么算
按政策和2026年3月的情况计算：
金额：100元。

为什么
理由：条件符合
符合：户籍在本区（第2条）。
符合：年满80周岁（第2条）。
依据：区民〔2019〕12号。

我们看了这些信息
出生  1946年3月  公安  
户籍区  本区  公安  

您要做什么
您不用做什么。
信息有错，请告诉我们。

谁作的决定
决定人：wang。
决定日期：2026年3月5日。

不同意怎么办
您可以向本区人民政府申请行政复议。
收到信后，有60天时间。
如果2026年3月5日收到，
最晚是2026年5月6日。
也可以在收到信后六个月内，向人民法院起诉。
电话：12349。
本区民政局
";
    let trimmed = |text: &str| text.lines().map(str::trim_end).collect::<Vec<_>>().join("\n");
    assert_eq!(trimmed(&text), trimmed(want));
}

#[test]
fn every_kind_of_decision_has_short_sentences() {
    let mut district = District::with("1946-05-31", OLD_AGE);
    district.on("2026-03-05").step(&District::application("c1")).unwrap();
    let june = month("2026-06");
    let steps = [
        (ClaimStep::Refuse(said("wang", "不到80岁")), "这次不能发给您高龄津贴。"),
        (ClaimStep::Answer(said("liu", "生日是对的"), true), "您的异议成立。"),
        (
            ClaimStep::Grant(
                said("wang", "特殊困难"),
                Grant { fen: Some(8_050), until: Some(june) },
            ),
            "您每月可以领80.50元。",
        ),
        (ClaimStep::Hold(said("wang", "核对账户"), june), "您的高龄津贴暂缓发放。"),
        (ClaimStep::Resume(said("wang", "已核对")), "您的高龄津贴恢复发放。"),
        (ClaimStep::Change(said("wang", "困难加重"), june, 9_000), "您以后每月领90元。"),
        (ClaimStep::Stop(said("wang", "迁出"), june), "您的高龄津贴停发了。"),
        (ClaimStep::Annul(said("liu", "没有迁出")), "您的高龄津贴恢复发放。"),
        (ClaimStep::Answer(said("liu", "金额是对的"), false), "您的异议没有成立。"),
    ];
    for (step, first) in steps {
        if matches!(step, ClaimStep::Answer(..)) {
            district.step(&ClaimStep::Object(said("r1", "不对"))).unwrap();
        }
        district.step(&step).unwrap();
        let text = letter(&district).text();
        assert_eq!(text.lines().nth(3), Some(first), "{text}");
        for sentence in text.split(['。', '\n', '：', '，']) {
            assert!(sentence.chars().count() <= 25, "{sentence}");
        }
    }
}

#[test]
fn a_refusal_says_what_fails_and_the_last_day_counts_from_the_delivery() {
    let mut district = District::with("1946-05-31", OLD_AGE);
    district.on("2026-03-05").step(&District::application("c1")).unwrap();
    let reason = "不到80岁\n决定人：<b>没有人</b>";
    district.step(&ClaimStep::Refuse(said("wang", reason))).unwrap();
    district
        .on("2026-08-05")
        .step(&ClaimStep::Deliver(said("chen", ""), Date::parse("2026-08-05").unwrap()))
        .unwrap();
    let paper = letter(&district);
    let text = paper.text();
    assert!(text.contains("不符合：年满80周岁，差1岁（第2条）。\n符合：户籍在本区"), "{text}");
    for (ground, sentence) in [
        (Ground::OtherHelp("低保".to_owned()), "不符合：不能和低保同时领"),
        (Ground::Amount("0元".to_owned()), "不符合：算出的金额是0元"),
        (Ground::Gone(Date::parse("2026-01-09").unwrap()), "2026年1月9日起已迁出或不在册"),
        (Ground::Need("not together with a child".to_owned()), "不符合：not together with a child"),
    ] {
        let text = letter_with(&district, "c1", "高龄津贴", &[ground]).text();
        assert!(text.contains(sentence), "{text}");
    }
    assert!(text.contains("有60天时间。\n最晚是2026年10月8日。"), "{text}");
    assert!(text.contains("理由：不到80岁 决定人：<b>没有人</b>\n"), "{text}");
    assert!(paper.html().contains("&lt;b&gt;没有人&lt;/b&gt;") && !paper.html().contains("<b>"));
}

#[test]
fn a_household_reads_what_it_got_and_what_it_could_have() {
    let paid = (2..=10).map(|of| Paid {
        policy: "高龄津贴".to_owned(),
        month: month(&format!("2026-{of:02}")),
        fen: if of < 8 { 10_000 } else { 20_000 },
    });
    let once = Paid { policy: "取暖补贴".to_owned(), month: month("2026-01"), fen: 30_050 };
    let could =
        vec![Could {
            policy: "护理补贴".to_owned(), rhythm: claims::Rhythm::Month, fen: 15_000
        }];
    let members = [
        Member { name: "王<奶奶>".to_owned(), paid: paid.chain([once]).collect(), could },
        Member { name: "王爷爷".to_owned(), ..Member::default() },
    ];
    let paper = statement("幸福路1号", 2026, &members, &office());
    let want = "2026年家庭补贴清单
幸福路1号
全家一共领了1500.50元。

王<奶奶>
取暖补贴  1月  300.50元
高龄津贴  2月至7月  每月100元  共600元
高龄津贴  8月至10月  每月200元  共600元
还可以申请：
护理补贴  每月150元

王爷爷
这一年没有领补贴。

有问题
少了什么，请告诉我们。
电话：12349。
本区民政局
";
    assert_eq!(paper.text(), want);
    assert!(paper.html().contains("<h2>王&lt;奶奶&gt;</h2>"));
}

//! Invented comments on services, put together from a few phrases. All shares are assumptions.

use schema::table::Cell;

use crate::cells::text;
use crate::dice::Dice;

/// By stars, 1 to 5: how many people comment, and how many of their phrases are complaints.
const COMMENTS: [f64; 5] = [0.5, 0.4, 0.25, 0.15, 0.2];
const COMPLAINS: [f64; 5] = [0.97, 0.92, 0.7, 0.1, 0.02];
/// A longer wait is often the subject of a complaint.
const LONG_WAIT_MINUTES: i64 = 20;

const PRAISE: [&str; 16] = [
    "很满意",
    "非常满意",
    "态度很好",
    "服务很周到",
    "做得很仔细",
    "准时上门",
    "来得很快",
    "很有耐心",
    "又干净又舒服",
    "价格实惠",
    "师傅很专业",
    "很热情",
    "谢谢你们",
    "下次还找这家",
    "挺不错的",
    "非常好",
];
const COMPLAINTS: [&str; 16] = [
    "不满意",
    "很不满意",
    "态度很差",
    "服务太差了",
    "做得很马虎",
    "没做完就走了",
    "很不耐烦",
    "不干净",
    "太贵了",
    "一点也不专业",
    "很失望",
    "我要投诉",
    "再也不找这家了",
    "态度不好",
    "非常糟糕",
    "差评",
];
const WAITING: [&str; 4] = ["等了很久", "又迟到了", "太慢了", "等了半天才来"];
const NEUTRAL: [&str; 4] = ["还行", "一般", "和上次一样", "家属代填"];

/// The comment of somebody whose experience was worth `stars`, whether or not they gave the mark.
pub(super) fn comment(stars: u8, wait_minutes: i64, dice: &mut Dice) -> Cell {
    let grade = usize::from(stars - 1);
    if !dice.chance(COMMENTS[grade]) {
        return Cell::Null;
    }
    let mut phrases = Vec::new();
    for _ in 0..dice.whole(1, 4) {
        let choices: &[&str] = if dice.chance(0.15) {
            &NEUTRAL
        } else if !dice.chance(COMPLAINS[grade]) {
            &PRAISE
        } else if wait_minutes > LONG_WAIT_MINUTES && dice.chance(0.5) {
            &WAITING
        } else {
            &COMPLAINTS
        };
        phrases.push(dice.pick(choices, ""));
    }
    phrases.dedup();
    text(phrases.join("，"))
}

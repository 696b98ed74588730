//! Rows of a table that are no records.

use super::texts;
use schema::Text;

/// Nothing is called so.
const TOTALS: [&str; 5] = ["合计", "总计", "小计", "总和", "共计"];
/// Something may be called so, and is then a full record.
const TOTALS_OR_NAMES: [&str; 5] = ["total", "subtotal", "sub total", "grand total", "sum"];
/// How the lines begin that people write under a table.
const REMARKS: [&str; 22] = [
    "注",
    "备注",
    "说明",
    "填表",
    "制表",
    "填报",
    "审核",
    "复核",
    "经办",
    "分管",
    "主管",
    "打印",
    "导出",
    "单位负责人",
    "负责人",
    "数据来源",
    "来源",
    "联系",
    "note",
    "source",
    "remark",
    "prepared by",
];
/// Units as they stand alone below a heading.
const UNITS: [&str; 28] = [
    "元",
    "万元",
    "人",
    "人次",
    "户",
    "张",
    "个",
    "间",
    "家",
    "岁",
    "年",
    "月",
    "日",
    "天",
    "小时",
    "分钟",
    "平方米",
    "㎡",
    "m2",
    "m²",
    "%",
    "‰",
    "℃",
    "°c",
    "kg",
    "cm",
    "ppm",
    "%lel",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Passed {
    Total,
    Remark,
    Units,
    Headings,
}

impl Passed {
    pub(super) fn note(self, lines: Text) -> Text {
        match self {
            Self::Total => texts::totals_left_out(lines),
            Self::Remark => texts::footers_left_out(lines),
            Self::Units => texts::units_left_out(lines),
            Self::Headings => texts::repeated_headings_left_out(lines),
        }
    }

    /// By the cells of the row, one a heading, and by the first filled one of the file's own row.
    pub(super) fn of(
        first: &str,
        cells: &[String],
        headings: &[String],
        is_below_headings: bool,
    ) -> Option<Self> {
        let filled = || cells.iter().filter(|cell| !cell.is_empty());
        if headings.len() > 1 && cells == headings {
            return Some(Self::Headings);
        }
        // Merged cells have the word in each of them.
        let is_full = filled().filter(|cell| *cell != first).count() + 1 >= headings.len();
        let word: String = first.chars().filter(|letter| !letter.is_whitespace()).collect();
        let word = word.split([':', '：']).next().unwrap_or_default();
        let is_total = TOTALS.contains(&word)
            || !is_full
                && (TOTALS.iter().any(|total| word.ends_with(total))
                    || TOTALS_OR_NAMES
                        .iter()
                        .any(|total| first.trim_end_matches(':').eq_ignore_ascii_case(total)));
        if is_total {
            return Some(Self::Total);
        }
        let is_alone = headings.len() > 2 && filled().all(|cell| cell == first);
        let begins = |word: &&str| {
            first.to_lowercase().strip_prefix(*word).is_some_and(|rest| rest.contains([':', '：']))
        };
        let is_footer = filled().count() <= 1 && crate::database::is_footer(first);
        // 填表人：小周 beside 审核人：老沈, where a name may have a cell of its own.
        let is_label = |cell: &&String| !cell.is_ascii() && cell.contains([':', '：']);
        let is_signed =
            || headings.len() > 2 && 2 * filled().filter(is_label).count() >= filled().count();
        let is_remark = first.contains([':', '：']) && (is_alone || is_signed());
        if is_footer || (is_remark && REMARKS.iter().any(begins)) {
            return Some(Self::Remark);
        }
        let is_unit = |cell: &String| {
            let text = cell.trim_matches(['(', ')', '（', '）', '[', ']']).to_lowercase();
            text.starts_with("单位") || UNITS.contains(&text.as_str())
        };
        let is_units = is_below_headings && filled().count() > 0 && filled().all(is_unit);
        is_units.then_some(Self::Units)
    }
}

"""What a report says, in English and in Chinese."""

from __future__ import annotations

import unicodedata
from typing import Any

from ..errors import HearthError

LANGUAGES = {"en": 0, "zh": 1}

WORDS: dict[str, tuple[str, ...]] = {
    "title": ("How good is the model?", "模型效果报告"),
    "people": (
        "{people:,} people, {cases:,} of them cases ({rate:.1%})",
        "共 {people:,} 人，其中发生 {cases:,} 人（{rate:.1%}）",
    ),
    "area": ("AUC", "AUC（区分度）"),
    "interval": ("95%: {low:.3f} to {high:.3f}", "95% 区间：{low:.3f} 至 {high:.3f}"),
    "no_interval": ("no interval", "无法给出区间"),
    "area_means": (
        "how often a case has a higher score than somebody else; .5 is chance",
        "发生者得分高于未发生者的概率；0.5 等于随机",
    ),
    "brier": ("Brier score", "Brier 评分"),
    "brier_means": (
        "mean squared error of the probability; {base:.3f} without a model",
        "概率的均方误差；不用模型时为 {base:.3f}",
    ),
    "slope": ("Calibration slope", "校准斜率"),
    "slope_means": (
        "1 is right; below 1 the scores are too extreme",
        "1 为理想；小于 1 表示预测过于极端",
    ),
    "intercept": ("Calibration intercept", "校准截距"),
    "intercept_means": (
        "0 is right; below 0 the scores are too high",
        "0 为理想；小于 0 表示预测整体偏高",
    ),
    "reached": ("{capacity:,} visits reach", "上门 {capacity:,} 人可覆盖"),
    "reached_share": ("{reached:.1%} of cases", "发生者的 {reached:.1%}"),
    "reached_means": ("visits without a model reach {random:.1%}", "随机上门只能覆盖 {random:.1%}"),
    "leaking": ("LEAKING", "疑似泄漏"),
    "leaking_why": (
        "An AUC of {area:.3f} is better than the best possible one, {ceiling:.3f}. "
        "The model knows something that nobody can know beforehand.",
        "AUC 为 {area:.3f}，超过理论上限 {ceiling:.3f}：模型用到了事先不可能知道的信息。",
    ),
    "suspects": (
        "Columns that alone tell the label best: {columns}.",
        "单独即可预测结果的列：{columns}。",
    ),
    "no_rows": ("Give rows= to see which column tells the label.", "提供 rows= 即可查出是哪一列。"),
    "no skill": ("NO SKILL", "无预测能力"),
    "no_skill_why": (
        "The interval of the AUC does not lie above .5: chance may do as well.",
        "AUC 的区间没有高于 0.5：与随机排序无法区分。",
    ),
    "reliability": ("Predicted and observed", "预测与实际"),
    "reliability_note": (
        "Each point is a tenth of the people, with its 95% interval. "
        "On the dashed line the scores are right.",
        "每点代表十分之一的人及其 95% 区间；落在虚线上表示预测准确。",
    ),
    "score_axis": ("predicted (mean score)", "平均预测概率"),
    "rate_axis": ("observed (share of cases)", "实际发生率"),
    "gain": ("Whom a visiting team reaches", "上门走访的覆盖效果"),
    "gain_note": (
        "People are visited from the highest score on. The dashed line is a visit by chance, "
        "the dotted one a model that knows all.",
        "按得分从高到低上门。虚线为随机上门，点线为完全准确的模型。",
    ),
    "visited_axis": ("share of people visited", "已上门人数占比"),
    "cases_axis": ("share of cases reached", "已覆盖发生者占比"),
    "groups": ("By group", "分组比较"),
    "group": ("Group", "组别"),
    "count": ("People", "人数"),
    "rate": ("Observed", "实际发生率"),
    "score": ("Predicted", "平均预测"),
    "vain": ("False positives", "误报率"),
    "missed": ("False negatives", "漏报率"),
    "groups_note": (
        "With {capacity:,} visits to the highest scores. False positives: share visited of those "
        "who are no case. False negatives: share of the cases without a visit. Where observed "
        "and predicted lie apart, the scores are wrong for that group.",
        "上门 {capacity:,} 人时：误报率为未发生者中被上门的比例，漏报率为发生者中未被上门的比例。"
        "平均预测与实际发生率相差较大，说明该组预测不准。",
    ),
    "left_out": (
        "Groups of fewer than {least} people are left out: {groups:,}.",
        "已略去 {groups:,} 个不足 {least} 人的组。",
    ),
    "unknown": ("not known", "未知"),
    "ranking": (
        "The scores order the cases and are no probabilities, so they have no calibration.",
        "得分只用于排序，不是概率，因此不评估校准。",
    ),
    "mean_score": ("Mean score", "平均得分"),
    "outcomes": ("{count:,} outcomes from {least} to {most}", "共 {count:,} 个结果，范围 {least} 至 {most}"),
    "absolute": ("Mean absolute error", "平均绝对误差"),
    "absolute_means": ("in the outcome's unit; {base} without a model", "单位与结果相同；不用模型时为 {base}"),
    "squared": ("Root mean square error", "均方根误差"),
    "squared_means": ("large errors weigh more; {base} without a model", "大误差权重更高；不用模型时为 {base}"),
    "bias": ("Mean error", "平均偏差"),
    "bias_means": ("0 is right; above 0 the scores are too high", "0 为理想；大于 0 表示预测整体偏高"),
    "r2": ("R²", "R²"),
    "r2_means": ("1 is perfect; 0 is as good as always predicting the mean", "1 为理想；0 等于总是预测平均值"),
    "rank": ("Rank correlation", "秩相关系数"),
    "rank_means": ("1 if the order is right, -1 if it is reversed", "1 表示排序完全正确，-1 表示完全相反"),
    "no_fit_why": ("Always predicting the mean does as well.", "总是预测平均值也能达到同样效果。"),
    "other scale": ("ANOTHER SCALE", "尺度不符"),
    "other_scale_why": (
        "The order of the scores follows the outcomes, but their values do not predict them.",
        "得分的排序与结果相关，但其数值不能预测结果。",
    ),
    "scatter_note": ("Each point is an outcome. On the dashed line the score is right.", "每点代表一个结果；落在虚线上表示预测准确。"),
    "predicted": ("predicted", "预测值"),
    "observed": ("observed", "实际值"),
    "outcome_count": ("Outcomes", "结果数"),
    "mean_outcome": ("Observed", "实际平均"),
}
# In place of the above, where what is scored is not a person.
OF_THINGS: dict[str, tuple[str, ...]] = {
    "people": ("{people:,} outcomes, {cases:,} of them cases ({rate:.1%})", "共 {people:,} 个结果，其中发生 {cases:,} 个（{rate:.1%}）"),
    "area_means": ("how often a case has a higher score than another; .5 is chance", WORDS["area_means"][1]),
    "reached": ("{capacity:,} checks reach", "检查 {capacity:,} 个可覆盖"),
    "reached_means": ("checks without a model reach {random:.1%}", "随机检查只能覆盖 {random:.1%}"),
    "reliability_note": tuple(it.replace("people", "outcomes").replace("的人", "的结果") for it in WORDS["reliability_note"]),
    "gain": ("What checks reach", "检查的覆盖效果"),
    "gain_note": (
        "Checks begin with the highest score. The dashed line is chance, the dotted one a model that knows all.",
        "按得分从高到低检查。虚线为随机检查，点线为完全准确的模型。",
    ),
    "visited_axis": ("share checked", "已检查占比"),
}


class Words:
    """Texts of one language, by key."""

    def __init__(self, language: str, of_people: bool = True) -> None:
        if language not in LANGUAGES:
            raise HearthError(f"language={language!r} is none of {', '.join(LANGUAGES)}")
        self.language, self._words = language, WORDS if of_people else {**WORDS, **OF_THINGS}

    def __call__(self, key: str, **values: Any) -> str:
        return self._words[key][LANGUAGES[self.language]].format(**values)


def padded(text: str, width: int) -> str:
    """Filled up to a width in a terminal, where a Chinese character takes two places."""
    taken = sum(2 if unicodedata.east_asian_width(each) in "WF" else 1 for each in text)
    return text + " " * (width - taken)

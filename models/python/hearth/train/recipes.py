"""What each of the bureau's models about people learns: from whom, what came true, and what is believable."""

from __future__ import annotations

from dataclasses import dataclass, field

# What the view says of an examination that nobody made.
UNEXAMINED = -1


@dataclass(frozen=True)
class Recipe:
    """`rows` is a query of a resident's key, a time and what came true; the features are those of `view` at that
    time. `view_text` is a view that the cluster may not have yet.

    single, ceiling  the best AUC that is believable of one feature, and of all
    examined         features that are not there for everybody: a part of the rows is learnt without them too
    applies          for whom the model is, as in manifest.toml
    """

    view: str
    rows: str
    cases: str
    purpose: str
    single: float
    ceiling: float
    manifest: str = ""
    view_text: str = ""
    examined: tuple[str, ...] = ()
    applies: str = ""
    reasons: dict[str, tuple[str, str]] = field(default_factory=dict)
    limits: str = ""
    outcomes_min: int = 100
    caveat: str = ""

    def words(self, applies: str) -> str:
        """More of manifest.toml."""
        lines = [f'[reasons.{name}]\nzh = "{zh}"\nen = "{en}"' for name, (zh, en) in self.reasons.items()]
        # Said in so many words: none of the rows may be without an examination.
        lines += [f"[demands.{name}]\ndefault = {UNEXAMINED}" for name in self.examined]
        return "\n\n".join(filter(None, [self.manifest.strip(), applies, *lines]))


AGE, WOMAN, ALONE = ("年龄", "age"), ("性别为女性", "being a woman"), ("独居", "lives alone")

# A task's outcome is a worker's judgement, whereas the model predicts a fall.
FALL_ROWS = "SELECT entity AS key, ts AS fell_from, observed AS fell FROM v_outcome WHERE source = 'examination'"

FALL_RISK = Recipe(
    view="fall_risk",
    rows=FALL_ROWS,
    cases="people who fell within a year",
    purpose="Order home visits and offer help to people likely to fall within twelve months. No diagnosis; no ground "
    "for refusing or cutting a benefit.",
    # The best of published models is .79 (JMIR 2026, 10.2196/84844), of a single sign .68.
    single=0.75,
    ceiling=0.8,
    manifest="""
priority = "safety"
missing = "flag"
max_age_s = 34560000

[[bands]]
name = "low"
min_score = 0.0

[[bands]]
name = "medium"
min_score = 0.2

[[bands]]
name = "high"
min_score = 0.4""",
    examined=(
        "falls_12m", "gait_aid", "vertigo", "drugs_n", "vision", "hearing", "cognition_score", "dep_score",
    ),
    applies="[applies]\nage = { from = 60 }",
    reasons={
        "age": AGE,
        "female": WOMAN,
        "falls_12m": ("过去十二个月内跌倒过", "falls in the last twelve months"),
        "gait_aid": ("行走需要辅助器具", "walks with an aid"),
        "vertigo": ("有头晕或眩晕", "dizziness or vertigo"),
        "drugs_n": ("同时服用的药物种数", "number of medicines taken"),
        "vision": ("视力下降", "poor eyesight"),
        "hearing": ("听力下降", "poor hearing"),
        "cognition_score": ("认知评估得分", "result of the cognition test"),
        "dep_score": ("抑郁量表得分", "result of the depression scale"),
        "assessed_ability": ("老年人能力评估等级", "assessed level of ability"),
        "lives_alone": ALONE,
        "door_n_1d": ("最近一天的开门次数", "door openings in the last day"),
        "motion_n_1d": ("最近一天的室内活动次数", "movements at home in the last day"),
        "motion_n_7d": ("最近七天的室内活动次数", "movements at home in the last seven days"),
        "gait_speed_mean_7d": ("最近七天的平均步速", "mean walking speed over the last seven days"),
    },
    limits="Falls are mostly unforeseen: many who fall have a low score, which is no all-clear. Who died or was not "
    "examined within the year is not among the rows.",
)

NEED_VIEW = """name = "need"
entity = "resident"
version = 1
feature = [
    { name = "income_pc", column = "resident.household_id>household.income_pc", default = 3000 },
    { name = "rigid_exp_12m", column = "resident.household_id>household.rigid_exp_12m", default = 10000 },
    { name = "household_size", column = "resident.household_id>household.size", default = 2 },
    { name = "asset_flag", column = "resident.household_id>household.asset_flag", transform = "is_true" },
    { name = "age", column = "resident.birth_ym", transform = "years_since", default = 70 },
    { name = "female", column = "resident.sex", transform = "equals:F" },
    { name = "lives_alone", column = "resident.living", transform = "equals:alone" },
]
"""

SUBSIDY_TRIAGE = Recipe(
    view="need",
    view_text=NEED_VIEW,
    # One of a household: the others have its answer.
    rows="""
SELECT min(resident_key), now()::TIMESTAMP AS reviewed, any_value(assist_class) IN ('dibao', 'tekun') AS granted
FROM resident JOIN household USING (household_id)
WHERE resident_key IN (SELECT resident_key FROM v_population WHERE lives_here) AND assist_class IS NOT NULL
GROUP BY household_id""",
    cases="households whose need a review has confirmed",
    purpose="Order applications for review, the most pressing first. Every application is decided by a person; a low "
    "score never refuses, cuts or delays beyond the legal term.",
    # Income is what is reviewed, so that it may tell nearly all.
    single=0.995,
    ceiling=0.99,
    outcomes_min=40,
    caveat="The class of assistance follows from income and assets by rule. A high AUC shows that the model has "
    "learnt this rule, not that it foresees need.",
    manifest="""
missing = "flag"
effect = "benefit"

[coverage]
all_of = ["income_pc"]
keep_bands = ["first"]

[[bands]]
name = "in_turn"
min_score = 0.0

[[bands]]
name = "soon"
min_score = 0.1

[[bands]]
name = "first"
min_score = 0.5""",
    reasons={
        "income_pc": ("家庭人均月收入", "monthly income per head"),
        "rigid_exp_12m": ("过去十二个月的刚性支出", "unavoidable expenses of the last twelve months"),
        "household_size": ("家庭人口数", "size of the household"),
        "asset_flag": ("财产核对提示", "a note from the asset check"),
        "age": AGE,
        "lives_alone": ALONE,
    },
    limits="It has learnt what reviewers confirmed, with their errors. Who never asked for help counts as one without "
    "need: the scores are too low where people do not ask.",
)

CARE_VIEW = """name = "satisfaction"
entity = "resident"
version = 1
feature = [
    { name = "age", column = "resident.birth_ym", transform = "years_since", default = 70 },
    { name = "female", column = "resident.sex", transform = "equals:F" },
    { name = "lives_alone", column = "resident.living", transform = "equals:alone" },
    { name = "stars_mean", rows = "service_record", of = "score1_5", aggregate = "mean", window = "365d", default = 4 },
    { name = "stars_last", rows = "service_record", of = "score1_5", aggregate = "last", default = 4 },
    { name = "stars_n", rows = "service_record", of = "score1_5", aggregate = "count", window = "365d" },
]
"""

# The newest service of each person, and what was known a moment before it.
SATISFACTION = Recipe(
    view="satisfaction",
    view_text=CARE_VIEW,
    rows="""
SELECT resident_key, max(ts) - INTERVAL 1 SECOND AS served, coalesce(arg_max_null(score1_5, ts), 0) AS stars
FROM service_record WHERE resident_key IS NOT NULL GROUP BY resident_key""",
    cases="marks of three stars or fewer",
    purpose="Ask first those whose next service is likely to disappoint them. No judgement of a person or of a worker.",
    single=0.9,
    ceiling=0.9,
    outcomes_min=40,
    reasons={
        "age": AGE,
        "lives_alone": ALONE,
        "stars_mean": ("过去一年的平均评分", "mean mark of the last year"),
        "stars_last": ("最近一次评分", "the last mark"),
    },
    limits="Whoever gives no mark is known by others of their age and sex alone, who do.",
)

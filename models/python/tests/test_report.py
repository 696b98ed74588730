"""The figures of a report beside scikit-learn's, and what the page says."""

import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import numpy as np
import pandas
import pytest
import skl2onnx
from data import oracle
from sklearn.calibration import calibration_curve
from sklearn.linear_model import LogisticRegression
from sklearn.metrics import brier_score_loss, roc_auc_score, roc_curve
from sklearn.model_selection import cross_val_predict

import hearth
from hearth import HearthError, measures
from hearth.form import OPSET
from hearth.table import Table

DRAW = np.random.default_rng(4)
COUNT = 700
LOGITS = DRAW.normal(-1, 1, COUNT)
# Rounded, so that many are equal.
SCORES = np.round(1 / (1 + np.exp(-LOGITS)), 2)
TRUTH = (DRAW.random(COUNT) < 1 / (1 + np.exp(-1.4 * LOGITS))).astype(float)


def made(scores=SCORES, labels=TRUTH, **settings):
    return hearth.report(scores, labels, out=None, **settings)


def refused(*words, **settings):
    with pytest.raises(HearthError) as caught:
        made(*words, **settings)
    assert "\n" not in str(caught.value)
    return str(caught.value)


def test_area_and_brier_score_are_those_of_scikit_learn():
    figures = made().figures
    assert figures.area.value == pytest.approx(roc_auc_score(TRUTH, SCORES), abs=1e-12)
    assert figures.brier == pytest.approx(brier_score_loss(TRUTH, SCORES), abs=1e-12)


def test_the_interval_is_that_of_all_pairs():
    cases, others = SCORES[TRUTH == 1], SCORES[TRUTH == 0]
    wins = (cases[:, None] > others) + 0.5 * (cases[:, None] == others)
    variance = wins.mean(axis=1).var(ddof=1) / len(cases) + wins.mean(axis=0).var(ddof=1) / len(others)
    area = measures.area(SCORES, TRUTH)
    assert area.high - area.low == pytest.approx(2 * 1.959964 * np.sqrt(variance), abs=1e-12)
    apart = measures.area(np.array([0.1, 0.2, 0.8, 0.9]), np.array([0, 0, 1, 1]))
    assert (apart.value, apart.low, apart.has_skill) == (1, None, True)
    assert not measures.area(np.full(9, 0.5), np.arange(9) % 2).has_skill


def test_the_interval_holds_the_truth_as_often_as_it_says():
    # Two normal distributions, one standard deviation apart: the area is the normal share below 1/sqrt(2).
    truth, held = np.repeat([0.0, 1.0], [60, 40]), 0
    for _ in range(1_000):
        area = measures.area(DRAW.normal(size=100) + truth, truth)
        held += area.low <= 0.76025 <= area.high
    assert 920 <= held <= 970


def test_calibration_is_the_line_through_the_logits():
    logits = np.log(SCORES / (1 - SCORES))
    line = LogisticRegression(C=np.inf, tol=1e-10).fit(logits[:, None], TRUTH)
    calibration = made().figures.calibration
    assert calibration.slope == pytest.approx(line.coef_[0, 0], abs=1e-4)
    # At a slope of 1, as many cases are expected as there are.
    expected = 1 / (1 + np.exp(-logits - calibration.intercept))
    assert expected.sum() == pytest.approx(TRUTH.sum(), abs=1e-6)
    assert measures.calibration(np.full(9, 0.5), np.arange(9) % 2) is None
    assert measures.calibration(TRUTH, TRUTH) is None


def test_reliability_has_the_bins_of_scikit_learn():
    bins = made().figures.reliability
    rates, scores = calibration_curve(TRUTH, SCORES, n_bins=10, strategy="quantile")
    np.testing.assert_allclose([(each.rate, each.score) for each in bins], np.stack([rates, scores], 1))
    assert sum(each.people for each in bins) == COUNT
    # 1 of 10, by the formula of Wilson as it stands in Agresti and Coull 1998.
    assert measures.wilson(1, 10) == pytest.approx((0.0179, 0.4042), abs=1e-4)


def test_the_gain_is_the_roc_curve_by_people_visited():
    wrong, right, _ = roc_curve(TRUTH, SCORES, drop_intermediate=False)
    people, cases = made().figures.gain
    np.testing.assert_allclose(cases, right, atol=1e-12)
    np.testing.assert_allclose(people, (right * TRUTH.sum() + wrong * (1 - TRUTH).sum()) / COUNT, atol=1e-12)
    for capacity in (1, 33, 350, COUNT):
        figures = made(capacity=capacity).figures
        assert figures.reached == pytest.approx(np.interp(capacity / COUNT, people, cases), abs=1e-12)
        assert measures.visits(SCORES, capacity).sum() == pytest.approx(capacity)


def test_groups_add_up_and_small_ones_are_left_out():
    streets = np.where(np.arange(COUNT) < 9, "lane", np.where(np.arange(COUNT) % 3 == 0, "north", "south"))
    told = made(groups={"street": streets, "floor": np.arange(COUNT) % 12}, capacity=100)
    north, south = told.figures.groups["street"]
    inside = streets == "north"
    assert (north.name, north.people, north.rate) == ("north", inside.sum(), TRUTH[inside].mean())
    assert north.area == pytest.approx(roc_auc_score(TRUTH[inside], SCORES[inside]))
    assert [each.name for each in told.figures.groups["floor"]] == [str(floor) for floor in range(12)]
    missed = sum(each.missed * each.rate * each.people for each in told.figures.groups["floor"])
    assert 1 - missed / TRUTH.sum() == pytest.approx(told.figures.reached)
    vain = sum(each.vain * (1 - each.rate) * each.people for each in told.figures.groups["floor"])
    assert vain + told.figures.reached * TRUTH.sum() == pytest.approx(100)
    assert "fewer than 10 people are left out: 1." in repr(told) and "lane" not in told.html() and south.people > 400


def test_a_model_that_knows_too_much_is_told_with_its_column():
    rows = oracle("HMDA.csv", index_col="rownames")
    denied = rows.pop("deny")
    numbers = pandas.get_dummies(rows, drop_first=True).astype(float)
    model = LogisticRegression(max_iter=3_000)
    scores = cross_val_predict(model, numbers, denied, cv=5, method="predict_proba")[:, 1]
    rows["letter"] = [f"letter {at}" for at in range(len(rows))]
    told = made(scores, denied, rows=rows.assign(answer=denied == "yes"), positive="yes", ceiling=0.7)
    assert told.figures.suspects[0] == ("answer", 1.0) and "LEAKING" in repr(told) and "answer" in told.html()
    table, truth = Table.of(rows), (denied == "yes").to_numpy(float)
    alone = {name: measures.alone(column, truth) for name, column in zip(table.names, table.columns)}
    assert alone["letter"] < 0.52 < 0.55 < alone["insurance"]
    assert "LEAKING" not in repr(made(scores, denied, positive="yes", ceiling=0.9))


def test_chance_is_told_as_no_skill():
    told = made(DRAW.random(COUNT))
    assert not told.figures.area.has_skill and "NO SKILL" in repr(told)
    assert "NO SKILL" not in repr(made())


def test_the_page_stands_alone_and_says_what_it_is_given(tmp_path):
    out = tmp_path / "page.html"
    name = "<b>东 & west</b>"
    hearth.report(SCORES, TRUTH, groups={name: np.arange(COUNT) % 2}, title=name, language="zh", out=out)
    page = out.read_text(encoding="utf-8")
    assert name not in page and page.count("&lt;b&gt;东 &amp; west&lt;/b&gt;") == 3
    assert "src=" not in page and "href=" not in page and "url(" not in page
    pictures = [each.split("</svg>")[0] + "</svg>" for each in page.split("<svg")[1:]]
    assert len(pictures) == 2
    for picture in pictures:
        assert ElementTree.fromstring(f"<svg{picture}").tag == "{http://www.w3.org/2000/svg}svg"
    assert "校准斜率" in page and "Calibration" not in page


def test_models_score_their_own_rows():
    rows = pandas.DataFrame({"x": LOGITS, "y": DRAW.normal(size=COUNT)})
    labels = np.where(TRUTH == 1, "fell", "well")
    model = LogisticRegression().fit(rows, labels)
    told = made(model, labels, rows=rows, positive="fell")
    assert told.figures.area.value == pytest.approx(roc_auc_score(TRUTH, model.predict_proba(rows)[:, 0]))
    file = skl2onnx.to_onnx(model, rows.to_numpy(np.float32)[:1], options={"zipmap": False}, target_opset=OPSET)
    other = made(file, labels, rows=rows, positive="well")
    assert other.figures.area.value == pytest.approx(told.figures.area.value, abs=1e-5)
    assert "needs rows=" in refused(model, labels)


def test_what_cannot_be_measured_is_told():
    assert "without gaps" in refused(np.where(SCORES > 0.5, np.nan, SCORES))
    assert "positive='well'" in refused(labels=np.where(TRUTH == 1, "fell", "well"))
    assert "all alike" in refused(labels=np.zeros(COUNT))
    assert "1 labels are missing" in refused(labels=[None, *TRUTH[1:]])
    assert "700 scores, and 699 labels" in refused(labels=TRUTH[1:])
    assert "capacity=0" in refused(capacity=0) and "none of en, zh" in refused(language="fr")
    assert "699 values of group" in refused(groups=SCORES[1:])


def run(folder, *words):
    command = [sys.executable, "-W", "error", "-m", "hearth.report", *words]
    where = {"PYTHONPATH": str(Path(__file__).parents[1]), "PYTHONIOENCODING": "utf-8"}
    return subprocess.run(command, cwd=folder, env=where, capture_output=True, text=True, encoding="utf-8")


def test_the_package_turns_off_the_telemetry_of_onnx_runtime(tmp_path):
    environment = {"PYTHONPATH": str(Path(__file__).parents[1]), "HOME": str(tmp_path)}
    subprocess.run([sys.executable, "-c", "import hearth, onnxruntime"], env=environment, check=True)
    assert list(tmp_path.rglob("*")) == []


def test_the_command_reads_a_file_and_writes_the_page(tmp_path):
    frame = pandas.DataFrame({"score": SCORES, "fell": TRUTH, "street": np.where(SCORES > 0.3, "007", "")})
    frame.to_csv(tmp_path / "people.csv", index=False)
    done = run(tmp_path, "people.csv", "--label", "fell", "--score", "score", "--group", "street")
    assert done.returncode == 0 and done.stderr == "", done.stderr
    assert f"{roc_auc_score(TRUTH, SCORES):.3f}" in done.stdout and "007" in done.stdout
    assert (tmp_path / "report.html").exists()
    wrong = run(tmp_path, "people.csv", "--label", "fall", "--score", "score")
    assert (wrong.returncode, wrong.stderr) == (1, "error: people.csv has no column fall, only score, fell, street\n")


def test_scores_that_are_no_probabilities_get_an_auc_and_no_calibration():
    plain, stretched = (hearth.report(each, TRUTH, out=None) for each in (SCORES, SCORES * 9))
    assert stretched.figures.area == plain.figures.area
    assert "Brier" in plain.html() and "Brier" not in stretched.html() and "no probabilities" in repr(stretched)


def test_a_regression_has_the_errors_that_scikit_learn_gives():
    from scipy.stats import spearmanr
    from sklearn import metrics

    days = 200 * SCORES + np.random.default_rng(0).normal(0, 9, COUNT)
    made = hearth.report(200 * SCORES, days, groups={"odd": np.arange(COUNT) % 2}, out=None)
    found = made.figures
    assert found.mean_absolute_error == pytest.approx(metrics.mean_absolute_error(days, 200 * SCORES))
    assert found.r2 == pytest.approx(metrics.r2_score(days, 200 * SCORES))
    assert found.rank_correlation == pytest.approx(spearmanr(days, SCORES).statistic)
    assert made.html().count("<circle") == COUNT and "NO SKILL" not in repr(made)
    assert "ANOTHER SCALE" in repr(hearth.report(-SCORES, days, out=None))
    assert "NO SKILL" in repr(hearth.report(np.full(COUNT, 3.0), days, out=None))
    assert "needs cases" in refused(labels=days, capacity=5)

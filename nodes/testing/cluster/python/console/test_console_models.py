"""The screen Models: a version from its upload to its rollback, and what is watched of it."""

import pytest
from browser import TELEPHONE, rpc
from launcher import until
from relay import relay
from small_models import event, package, send, view_text, weighted_sum

MODEL = "console_age"
VIEW = f"""
name = "{MODEL}"
version = 1
entity = "resident"
[[feature]]
name = "age"
column = "resident.birth_ym"
transform = "years_since"
default = 85
"""
MANIFEST = """
intended_use = "Orders visits by age."
bands = [{ name = "low", min_score = 0.0 }, { name = "high", min_score = 0.4 }]
reasons.age = { zh = "年龄", en = "age" }
demands.age = { default = 85, range = [0, 120] }
applies.age = { from = 60 }
gates = { max_mean_difference = 0.01, max_error_rate = 0.0 }
"""
CARD = """# Age alone

It is **only a test**. <img src=x onerror=alert(1)> See [the paper](javascript:alert).

| group | AUC |
|---|---|
| women | 0.61 |

- first limit
- second limit
"""


def make(folder, version, weight):
    made = package(folder, VIEW, [weight], version, MANIFEST)
    (made / "card.md").write_text(CARD)
    (made / "background.csv").write_text("age\n" + "".join(f"{80 + row % 20}\n" for row in range(400)))
    return made


def versions(office, name=MODEL):
    return {it["version"]: it for it in rpc(office, "Models/List", {"name": name, "detail": True})["models"]}


def take(browser, step, version, reason, **fields):
    browser.click(step, version and f"版本 {version}")
    browser.fill("理由", reason)
    for label, value in fields.items():
        browser.fill(label, value)
    browser.click(step, double=True)


@pytest.fixture(scope="module")
def residents(office, tmp_path_factory):
    """Version 1 is active, and outcomes are known of these residents."""
    office.done("model", "push", make(tmp_path_factory.mktemp("model"), 1, 0.005))
    office.done("model", "approve", MODEL, 1)
    office.done("model", "activate", MODEL, 1)
    scored = f"SELECT DISTINCT entity FROM score WHERE model = '{MODEL}' ORDER BY entity DESC LIMIT 120"
    until(lambda: len(office.sql(scored)) == 120, "the full pass", 60)
    keys = [row["entity"] for row in office.sql(scored)]
    for key in keys:
        rpc(office, "Scores/Score", {"model": MODEL, "entity": key})
    outcomes = [
        {"entity": key, "model": MODEL, "observed": int(at % 3 == 0), "source": "test", "outcome_id": key}
        for at, key in enumerate(keys)
    ]
    assert not any(rpc(office, "Scores/RecordOutcomes", {"outcomes": outcomes})["errors"])
    yield keys
    office.done("model", "kill", MODEL)


def test_a_version_is_uploaded_compared_promoted_and_rolled_back(office, browser, residents, tmp_path):
    browser.sign_in(office, "model.author", "data_scientist", at="/models")
    browser.see("跌倒风险", MODEL)
    browser.check("models-list")
    files = sorted(make(tmp_path, 2, 0.008).iterdir())
    browser.click("上传模型")
    browser.fill("模型包的文件", [file for file in files if file.name != "manifest.toml"])
    browser.click("上传并校验")
    browser.see("manifest.toml is missing")
    browser.fill("模型包的文件", [file for file in files if file.name == "manifest.toml"])
    browser.check("models-upload", expected=["400"])
    browser.click("上传并校验")
    browser.click("查看此版本")
    browser.see("待批准", "<img src=x onerror=alert(1)>", "the paper (javascript:alert)", "Orders visits by age.")
    assert browser.text(".models-card strong, .models-card td, .models-card li").split("\n") == [
        "only a test",
        "women",
        "0.61",
        "first limit",
        "second limit",
    ]
    assert not browser.script("document.querySelector('.models-card :is(img, a)')")
    assert "紧急停用" not in browser.text()
    assert versions(office)["2"]["author"] == "model.author"

    browser.sign_in(office, "model.officer", "model_officer", at=f"/models/{MODEL}/2")
    take(browser, "批准", 2, "看过模型说明")
    browser.see("已完成：批准")
    browser.check("models-card")
    assert "回滚" not in browser.text(".actions")
    take(browser, "影子运行", 2, "先对比")
    browser.see("影子运行 100%")
    for key in residents[:20]:
        rpc(office, "Scores/Score", {"model": MODEL, "entity": key})
    browser.click("影子对比与门槛")
    browser.see("版本 2 与版本 1 的对比", "未达到 ≤ 0.01", "待前项达到后判定")
    browser.check("models-comparison")

    take(browser, "灰度发布", 2, "有意调高评分", 比例="25")
    browser.see("max_mean_difference", css="[role=dialog] [role=alert]")
    assert versions(office)["2"]["state"] == "shadow" and "--force" not in browser.text()
    browser.check("models-gate", expected=["Models/Change"])
    browser.click("即使未达到门槛")
    browser.click("灰度发布")
    browser.see("灰度 25%")
    browser.click("回滚")
    browser.see("结束版本 2 的灰度（25%）。在用版本 1 不变")
    browser.fill("理由", "灰度有误")
    browser.check("models-rollback")
    browser.click("回滚")
    browser.gone("灰度 25%")
    assert [versions(office)[it]["state"] for it in "12"] == ["active", "approved"]
    browser.click("正式启用", "版本 2")
    browser.fill("理由", "灰度正常")
    browser.click("即使未达到门槛")
    browser.click("正式启用")
    browser.see("已完成：正式启用")
    assert versions(office)["2"]["state"] == "active"
    take(browser, "回滚", "", "误报太多")
    browser.see("已完成：回滚")
    take(browser, "紧急停用", "", "等待核查")
    browser.see("此模型已紧急停用", "等待核查")
    assert versions(office)["1"]["killed"] == "by model.officer: 等待核查"
    take(browser, "恢复使用", "", "核查无误")
    browser.gone("此模型已紧急停用")
    browser.click("变更记录")
    browser.see("越过门槛", "误报太多")
    browser.check("models-history")
    found = versions(office)
    assert (found["1"]["state"], found["2"]["state"], found["1"]["killed"]) == ("active", "approved", "")
    steps = [
        (it["action"], it["reason"], it["forced"])
        for it in found["2"]["history"]
        if it["actor"] == "model.officer" and it["action"] != "displaced"
    ]
    assert steps == [
        ("approve", "看过模型说明", False),
        ("shadow", "先对比", False),
        ("canary", "有意调高评分", True),
        ("canary", "灰度有误", False),
        ("activate", "灰度正常", True),
        ("rollback", "误报太多", False),
        ("kill", "等待核查", False),
        ("revive", "核查无误", False),
    ]


def test_drift_calibration_and_groups_are_charts_with_tables(office, browser, residents):
    browser.sign_in(office, "model.officer", "model_officer", at=f"/models/{MODEL}")
    browser.click("漂移、校准与分组")
    watch = rpc(office, "Scores/GetWatch", {"model": MODEL})
    # The reference has only people of 80 and over.
    browser.see("明显变化", "年龄", css="[aria-label=漂移]")
    browser.see("性别 · 女", str(round(watch["brier"], 4)))
    assert (
        watch["outcomes"] == len(residents) and browser.script("document.querySelectorAll('.chart canvas').length") == 3
    )
    browser.check("models-monitoring")
    browser.click("深色")
    browser.script("document.querySelector('main').scrollTo(0, 1e4)")
    browser.check("models-groups-dark")
    browser.click("实际结果")
    browser.see(f"调用方已报送 {len(residents)} 条实际结果")
    browser.check("models-outcomes-dark")


def test_live_scores_catch_up_after_an_interruption(office, browser, residents, request):
    def rescore(key, born):
        change = {"resident_key": key, "values": {"resident.birth_ym": born}, "reason": "test"}
        undo = {"correction_id": rpc(office, "People/Correct", change)["correction_id"]}
        request.addfinalizer(lambda: rpc(office, "People/UndoCorrection", undo))

    with relay(office) as network:
        browser.sign_in(network.secure, "model.author", "data_scientist", language="en", at=f"/models/{MODEL}/1/live")
        browser.see("Receiving")
        rescore(residents[-1], "1921-01")
        browser.see(residents[-1], "High")
        browser.check("models-live-en")
        network.cut()
        browser.see("Interrupted")
        rescore(residents[-2], "1922-01")
        stored = f"SELECT 1 FROM score WHERE model = '{MODEL}' AND entity = '{residents[-2]}' AND score > 0.51"
        until(lambda: office.sql(stored), "a score is stored during the interruption", 60)
        network.is_up = True
        browser.see("Receiving", residents[-2])
        assert browser.text("[aria-label='The latest scores']").count(residents[-1]) == 1
    browser.sign_in(office, "model.officer", "model_officer", language="en", at=f"/models/{MODEL}/1/live")
    browser.see("Receiving")
    rescore(residents[-3], "1923-01")
    browser.see("High", css="[aria-label='The latest scores']")
    assert residents[-3] not in browser.text()
    browser.check("models-live-officer-en")


def test_a_bare_model_is_uploaded_and_a_shipped_card_is_read_on_a_telephone(office, browser, tmp_path):
    browser.sign_in(office, "model.author", "data_scientist", language="en", at="/models/fall_risk")
    browser.see("Odds ratios", "Deandrea")
    assert "|" not in browser.text(".models-card") and "**" not in browser.text(".models-card")
    browser.check("models-shipped-en")
    browser.resize(TELEPHONE)
    browser.check("models-shipped-telephone-en")
    browser.go("/models?upload=1")
    browser.fill("The package's files", weighted_sum(tmp_path / "bare.onnx", [1.0, 2.0]))
    browser.fill("Name of the model", "console_bare")
    browser.click("Upload and validate")
    browser.see("Awaits approval", "card.md")
    browser.check("models-bare-en")
    assert versions(office, "console_bare")["1"]["state"] == "validated"


def test_the_approver_sees_a_backtest_and_accepts_a_missing_comparison(office, browser, tmp_path):
    view = view_text("console_damp", "device", "damp: kind = 'humidity', aggregate = 'max', window = '1h'")
    folder = package(tmp_path, view, [0.01], 1, "alert = { min_score = 0.98, kind = 'damp', severity = 'minor' }")
    (folder / "signature.toml").write_text("not_compared = 'no example'")
    send(office, [event("console-cellar", "humidity", 99, hours * 3_600) for hours in (5, 10, 40, 60)])
    office.done("model", "push", folder)
    browser.sign_in(office, "model.backtester", "model_officer", at="/models/console_damp/1/backtest")
    browser.see("未与原模型比对")
    browser.fill("最近天数", "2")
    browser.click("开始回测")
    browser.see("0.98 · 所设", "1.5")
    browser.check("models-backtest")
    browser.click("批准", "版本 1")
    browser.fill("理由", "看过回测")
    browser.click("我知道此版本转换后")
    browser.click("批准")
    until(lambda: versions(office, "console_damp")["1"]["state"] == "approved", "it is approved", 30)
    office.done("model", "retire", "console_damp", 1)

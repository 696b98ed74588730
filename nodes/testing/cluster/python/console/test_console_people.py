"""The portrait in Chromium: finding a resident, reading and correcting their record, and their privacy rights."""

import json
import re
from datetime import date, datetime, timedelta

import pytest
from api_client import Api, sos
from browser import DESK, TELEPHONE

NAME, NUMBER, PHONE, SONS_PHONE = "佘秀英", "11010519491231002X", "19900007001", "19900007002"
ADDRESS = "画像测试苑9幢2单元603室"
KEYS = {"portrait-1": "living", "portrait-dead": "deceased", "portrait-moved": "moved", "portrait-private": "living"}


@pytest.fixture(scope="module")
def api(office):
    """Four residents of one surname in a building of their own, of whom one has died and one has left.

    A stranger belongs to no region."""
    api = Api(office)
    (grid,) = office.sql("SELECT grid_id, community FROM grid ORDER BY grid_id LIMIT 1")
    api.community = grid["community"]
    api.load(
        building=[{"building_id": "portrait-b", "grid_id": grid["grid_id"], "lift": False}],
        dwelling=[{"dwelling_id": f"w-{key}", "building_id": "portrait-b", "floor": 6} for key in KEYS],
        address=[{"dwelling_id": "w-portrait-1", "text": ADDRESS}],
        household=[{"household_id": f"h-{key}", "dwelling_id": f"w-{key}", "size": 1} for key in KEYS],
        resident=[{"resident_key": key, "name_mask": "佘**", "sex": "F", "birth_ym": "1949-12", "living": "alone",
                   "household_id": f"h-{key}", "hukou_code12": api.community, "status": status}
                  for key, status in KEYS.items()],
        relation=[{"resident_key": "portrait-1", "other_key": "portrait-son", "kind": "child", "consent": True}],
        device=[{"device_id": "portrait-door", "dwelling_id": "w-portrait-1", "kind": "door"}],
        health_summary=[{"resident_key": "portrait-1", "chronic_codes": ["I10"], "falls_12m": 2, "gait_aid": True}],
        visit=[{"visit_id": "portrait-due", "resident_key": "portrait-1", "tier": "weekly",
                "due": date.today() - timedelta(3)}])
    api.load(visit=[{"visit_id": f"portrait-{at}", "resident_key": "portrait-1", "finding": "well",
                     "done_ts": datetime(2025, 1, 1 + at, 4)} for at in range(12)])
    api.load(resident=[{"resident_key": "portrait-stranger", "name_mask": "麴**", "status": "living"}],
             health_summary=[{"resident_key": "portrait-stranger", "chronic_codes": ["G40"]}])
    api("People/SetIdentity", key="portrait-1", name=NAME, document=NUMBER, phones=[PHONE])
    api("People/SetIdentity", key="portrait-son", name="佘建国", phones=[SONS_PHONE])
    api("Events/Append", events=[{**sos("portrait-door"), "kind": "door"}])
    office.wait_recorded()
    return api


def search(browser, words):
    browser.go("/people")
    browser.fill("姓名、身份证号", words)
    browser.click("查找", within="姓名、身份证号")


def test_a_caseworker_finds_reads_corrects_and_prints(api, office, browser):
    browser.sign_in(office, "portrait-worker", f"caseworker@{api.community}", at="/people")
    search(browser, "佘")
    browser.see("已故", "已迁出", ADDRESS, css="tbody")
    browser.check("people-search")
    browser.click("佘**", within="已故")
    browser.see("请勿再安排探访")
    assert "申请补贴" not in browser.text()
    search(browser, NAME)
    browser.gone("请勿再安排探访")
    browser.see("请核对年龄和住址", ADDRESS)
    for words in (NUMBER, SONS_PHONE, "画像测试苑9幢"):
        search(browser, words)
        browser.see(f"{ADDRESS} · 6层 · 无电梯")

    browser.see("探访逾期", "门磁 1 次", "按您的权限不予显示", "199****7002")
    assert "高血压" not in browser.text() and NAME not in browser.text()
    browser.one('a[href="#/field/visit/portrait-1"]')
    browser.one('a[href="#/subsidies/apply?resident=portrait-1"]')
    browser.click("显示更多（还有 3 条）")
    browser.see("2025-01-01")
    browser.click("显示姓名电话")
    browser.see(NAME, PHONE, SONS_PHONE)
    browser.check("people-portrait")
    assert office.sql("SELECT people FROM access_log WHERE action = 'reveal' AND who = 'portrait-worker'") == [
        {"people": ["portrait-1", "portrait-son"]}]

    def living():
        return api("People/GetPortrait", resident_key="portrait-1").person.living

    browser.click("更正信息")
    browser.fill("居住", "与子女同住")
    browser.fill("更正原因", "儿子搬回同住")
    browser.see("独居 → 与子女同住")
    browser.check("people-correct")
    browser.click("保存更正", double=True)
    browser.see("已更正")
    assert living() == "with_children"
    browser.click("撤销")
    browser.until(lambda: living() == "alone", "the correction is undone")

    browser.fill("谁的电话", "子女")
    browser.fill("新号码", "没有")
    browser.click("保存联系方式")
    browser.see("未能执行")
    browser.fill("新号码", "19900007003，19900007004")
    browser.click("保存联系方式")
    browser.see("联系方式已保存")
    assert api("People/Reveal", key="portrait-son").people[0].phones == ["19900007003", "19900007004"]

    browser.click("打印单页")
    sheet = "document.querySelector('iframe')?.contentDocument.body?.innerText ?? ''"
    browser.until(lambda: ADDRESS in browser.script(sheet), "the sheet is shown")
    assert browser.download("下载 PDF").read_bytes().startswith(b"%PDF")
    browser.check("people-sheet", expected=["People/SetIdentity"])


def test_an_officer_breaks_the_glass_for_somebody_outside_their_community(api, office, browser):
    browser.resize(TELEPHONE)
    browser.sign_in(office, "portrait-night", f"duty_officer@{api.community}", at="/people")
    search(browser, "portrait-stranger")
    browser.click("按编号 portrait-stranger 打开")
    browser.see("不在您的辖区")
    browser.click("紧急查看")
    browser.fill("紧急事由", "在街上昏倒")
    browser.check("people-emergency-telephone", expected=["People/GetPortrait"])
    browser.click("确认紧急查看")
    browser.see("麴**", "癫痫", "住址未登记", "钥匙保管人")
    browser.check("people-portrait-telephone")
    browser.resize(DESK)
    assert {"reason": "在街上昏倒"} in office.sql("SELECT reason FROM access_log WHERE who = 'portrait-night'")


def test_a_doctor_reads_the_reasons_and_the_trend_of_a_risk(api, office, browser):
    (key,) = (it["resident_key"] for it in office.sql("""
        SELECT resident_key FROM risk_score JOIN resident USING (resident_key) JOIN health_summary USING (resident_key)
        WHERE model = 'fall_risk' AND status = 'living' AND falls_12m > 0 AND resident_key NOT LIKE '%-%'
        ORDER BY p DESC LIMIT 1"""))
    (risk,) = (it for it in api("People/GetPortrait", resident_key=key).risks if it.model == "fall_risk")
    browser.sign_in(office, "portrait-doctor", "doctor", at=f"/people/{key}", language="en")
    browser.see("Fall risk", risk.reasons[0].en, css=".people-risk")
    browser.one(".people-risk canvas")
    assert "Correct" not in browser.text(".tabs") and "Emergency access" not in browser.text()
    browser.check("people-portrait-en")


def test_a_privacy_officer_exports_restricts_and_erases(api, office, browser):
    key = "portrait-private"

    def order(request):
        browser.fill("请求类型", request)
        browser.fill("依据", "申请 2026-17")
        browser.click("先看后果")
        browser.see("尚未执行", "此人是：佘**")
        assert not re.search(r"[a-z]+ [a-z]+ [a-z]+", browser.text("main")), "every consequence is in Chinese"

    def is_found():
        return bool(api("People/Find", words=key).people)

    browser.sign_in(office, "portrait-privacy", "privacy_officer", at=f"/people/{key}")
    browser.click("个人信息权利")
    browser.click("查看副本内容")
    (row,) = json.loads(browser.download("下载数据文件").read_text("utf-8"))["tables"]["resident"]
    assert (row["resident_key"], row["living"]) == (key, "alone")
    assert "living: 独居" in browser.download("下载阅读版").read_text("utf-8")

    order("限制处理")
    browser.see("转移名单")
    assert is_found()
    browser.click("执行限制处理")
    browser.see("已完成：限制处理", "已限制处理")
    assert not is_found()
    search(browser, key)
    browser.click(f"按编号 {key} 打开")
    order("解除限制")
    browser.click("执行解除限制")
    browser.click("返回")
    assert is_found()

    order("删除")
    browser.see("删除不能撤销", "保留")
    browser.check("people-erase")
    assert is_found()
    browser.click("执行删除")
    browser.click("确认")
    assert "申请 2026-17" in browser.download("下载回执").read_text("utf-8")
    browser.gone("佘**")
    assert key in [it.resident_key for it in api("Privacy/ListErasures").people]
    browser.check("people-erased", expected=["People/GetPortrait"])


def test_an_officer_records_an_absence_that_a_case_shows(api, office, browser):
    browser.sign_in(office, "absence-officer", f"duty_officer@{api.community}", at="/people/portrait-1")
    browser.click("情况变化")
    browser.click("住院")
    browser.fill("从现在起的天数", "21")
    browser.check("people-absence-form")
    browser.click("确认")
    browser.see("离家中", "住院")
    browser.check("people-absence")
    api("Events/Append", events=[sos("portrait-door")])
    case = api("People/GetPortrait", resident_key="portrait-1").cases[0].alert_id
    browser.go(f"/desk/{case}")
    browser.see("离家中", "已登记离家")
    browser.check("desk-absence")
    browser.click("已返家")
    browser.gone("离家中")
    for action in ("ack", "feedback", "close"):
        api("Alerts/Act", alert_id=case, action=action, outcome="test" if action == "feedback" else "")

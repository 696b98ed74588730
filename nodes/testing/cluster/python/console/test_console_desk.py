"""The alarm desk in Chromium. Each test keeps one promise to whoever sits in front of it at night.

The tests need to know the whole queue, so they have a node of their own, and each begins with no open case."""

import json
import os
import re
import signal
import time

import pytest
from api_client import EAST, Api, load_district, sos
from browser import DESK, TELEPHONE, rpc
from conftest import REPOSITORY
from secure_cluster import secure_cluster
from selenium.webdriver import ActionChains, Keys

HOMES, FLOOD = 135, 105
ADDRESS, NAME, SON, SONS_PHONE = "桂语苑7幢3单元101室", "徐金秀", "徐建国", "19900001234"


class Cases:
    """The cases as a colleague sees them through the API."""

    def __init__(self, api):
        self.api, self.secure, self.unused = api, api.secure, (f"d{at:02}" for at in range(1, HOMES))

    def raised(self, kind, count=1, devices=()):
        """New cases, by default each in a home that has had none."""
        devices = devices or [next(self.unused) for _ in range(count)]
        value = 2 if kind == "water" else 1
        self.api("Events/Append", events=[{**sos(device), "kind": kind, "value": value} for device in devices])
        by_device = {device: each.alert_id for each in self.open() for device in each.devices}
        return [by_device[device] for device in devices]

    def open(self):
        return [each for each in self.api("Alerts/List", limit=1000).alerts if each.work != "closed"]

    def get(self, alert):
        return self.api("Alerts/List", alert_id=alert).alerts[0]

    def act(self, alert, action, **fields):
        return self.api("Alerts/Act", alert_id=alert, action=action, **fields)

    def close(self, alert):
        for action, fields in (("ack", {}), ("feedback", {"outcome": "test"}), ("close", {})):
            if action in (seen := self.get(alert)).possible:
                self.act(alert, action, revision=seen.revision, **fields)


@pytest.fixture(scope="module")
def cases(tmp_path_factory, browser):
    with secure_cluster(tmp_path_factory.mktemp("desk"), flags=("--bare",)) as secure:
        api = Api(secure)
        load_district(api, HOMES, 1)
        api.load(address=[{"dwelling_id": "w00", "text": ADDRESS}],
                 device=[{"device_id": "gas00", "dwelling_id": "w00", "kind": "gas"}])
        api("People/SetIdentity", key="r00", name=NAME)
        api("People/SetIdentity", key="son00", name=SON, phones=[SONS_PHONE])
        api("Alerts/SetRoster",
            toml=f'level = 2\nregion = "{EAST}"\nversion = 1\n[[shifts]]\nname = "all"\npeople = ["ma"]')
        api.account("wang", f"duty_officer@{EAST}")
        browser.listen()
        yield Cases(api)
        browser.driver.get("about:blank")


@pytest.fixture
def desk(cases, browser):
    """The desk of the duty officer Wang, in Chinese."""
    for alert in cases.open():
        cases.close(alert.alert_id)
    browser.resize(DESK)
    if not browser.origin or browser.text(".account") != "wang" or "值班台" not in browser.text(".sidebar"):
        browser.sign_in(cases.secure, "wang", at="/desk")
    browser.go("/desk")
    leave(browser)
    browser.see("没有未办结的预警")
    return browser


def leave(browser):
    """The pointer and the keyboard leave the list."""
    ActionChains(browser.driver, duration=0).move_to_element(browser.one(".brand")).perform()
    browser.script("document.activeElement.blur()")


def row(browser, alert):
    return browser.one(f'.desk-row[data-alert="{alert}"]')


def listed(browser):
    return browser.script("[...document.querySelectorAll('.desk-row[data-alert]')].map((it) => it.dataset.alert)")


def reaches(browser, cases, alert, work):
    browser.until(lambda: cases.get(alert).work == work, f"{alert} is {work}")


def test_an_officer_works_a_gas_alarm_from_the_bar_to_its_close(desk, cases):
    desk.check("desk-empty")
    now_us = time.time_ns() // 1000
    readings = [(minutes, "gas", 0.2) for minutes in range(300, 10, -10)] + [(40, "door", 1), (0, "gas", 24)]
    cases.api("Events/Append", events=[
        {**sos("gas00"), "event_id": f"g{at}", "kind": kind, "value": value,
         "event_time_us": now_us - minutes * 60_000_000}
        for at, (minutes, kind, value) in enumerate(readings)])
    desk.click("燃气泄漏")
    (alert,) = (each.alert_id for each in cases.open())
    row(desk, alert).click()
    desk.see(ADDRESS, "徐**", "人已送达", "无人受理已", css=".desk-head")
    desk.see("燃气 最高 24 %LEL", "门磁 1 次", "通知第1级", "199****1234")
    assert NAME not in desk.text()
    desk.check("desk-case")

    desk.click("确认受理", double=True)
    desk.see("否则退回“待确认”并继续升级")
    desk.click("显示姓名电话")
    desk.one(f'a[href="tel:{SONS_PHONE}"]')
    desk.see(NAME, SON)
    desk.click("未接", within=SON)
    desk.see("未接", css="[aria-label=通话记录]")
    desk.fill("打给谁", "燃气公司")
    note = "<i>二十分钟</i>到 health centre (closed), wang (child) son00（请假）2027-01-08T10:00:00Z"
    desk.fill("通话内容", note)
    desk.click("记录通话")
    desk.see("<i>二十分钟</i>到", css="[aria-label=通话记录]")
    son = desk.one("[aria-label=通话记录] tbody tr:first-child td:nth-child(2)").text
    assert "子女" in son
    desk.see(f"结果 未接通 · 对象 {son}", f"通话 · {note} · ", "son00 (子女)", css=".desk-history")
    assert "\u2068" not in desk.text()
    desk.check("desk-calls")

    desk.click("派人")
    desk.click("ma (值班")
    desk.check("desk-dispatch")
    desk.click("提交")
    desk.click("已到场", within="处置说明")
    desk.click("反馈结果")
    desk.fill("结果", "已更换管道", within="处置结果")
    desk.fill("照片或报告编号", "photo-17")
    desk.click("提交")
    reaches(desk, cases, alert, "feedback")
    desk.click("办结", within="处置说明")
    desk.see("传感器仍在报警")
    assert cases.get(alert).work == "feedback", "closing what still fires asks once more"
    desk.click("提交")
    reaches(desk, cases, alert, "closed")

    closed = cases.get(alert)
    assert (closed.assignee, closed.outcome, closed.reference) == ("ma", "pipe_replaced", "photo-17")
    assert [(call.actor, call.whom, call.result) for call in closed.calls] == [
        ("wang", "son00", "no_answer"), ("wang", "燃气公司", "reached")]
    assert [step.to for step in closed.history if step.reason == "ack"] == ["l1_ack"]
    assert cases.secure.sql("SELECT who FROM access_log WHERE action = 'reveal'") == [{"who": "wang"}]
    desk.click("最近办结")
    row(desk, alert)
    desk.click("重开")
    reaches(desk, cases, alert, "l1_notified")


def test_a_shared_home_is_revealed_at_once_and_a_missed_deadline_is_overdue_and_in_chinese(desk, cases):
    api, neighbour = cases.api, "c-ya2rfw7k3m5n6p4q"
    api.load(dwelling=[{"dwelling_id": "shared", "building_id": f"b{EAST}"}],
             household=[{"household_id": "shared", "dwelling_id": "shared", "size": 2}],
             resident=[{"resident_key": key, "name_mask": "李**", "birth_ym": born, "household_id": "shared",
                        "status": "living"} for key, born in (("mother", "1931-03"), ("daughter", "1962-03"))],
             device=[{"device_id": "shared", "dwelling_id": "shared", "kind": "sos"}],
             relation=[{"resident_key": "mother", "other_key": neighbour, "kind": "neighbour", "consent": True}])
    names = {"mother": "李花珍", "daughter": "李荣芳", neighbour: "来水根"}
    for key, name in names.items():
        api("People/SetIdentity", key=key, name=name)
    linkage = json.loads(api("Alerts/GetLinkage").json)
    deadlines = {f"{step}_s": [600] * 3 for step in ("ack", "arrive", "feedback", "verify")} | {"dispatch_s": [1] * 3}
    hurried = {"kinds": ["fall"], "deadlines": deadlines}
    api("Alerts/SetLinkage", toml=json.dumps({**linkage, "version": 1, "policies": [hurried, *linkage["policies"]]}))

    (alert,) = cases.raised("fall", devices=["shared"])
    row(desk, alert).click()
    desk.click("显示姓名电话")
    desk.see("住户", *names.values())
    assert desk.text(".alarm-text").count("李**") == 2, "nobody is known to wear it"
    cases.act(alert, "ack")
    desk.see("仍未派人", "邻居", css=".desk-history")
    desk.see("1\n已超时", "已超时，已等")
    api("Alerts/SetLinkage", toml=json.dumps({**linkage, "version": 2}))
    assert not re.search(r"\dT\d|no dispatch|c-ya2", desk.text(".desk-case"))
    desk.check("desk-overdue")


def test_no_row_moves_under_the_pointer_when_a_critical_case_arrives(desk, cases):
    (minor,) = cases.raised("water")
    aimed_at = row(desk, minor)
    ActionChains(desk.driver, duration=0).move_to_element(aimed_at).perform()
    before = aimed_at.rect
    (unseen,) = cases.raised("sos")
    desk.one(f'.alarm-bar [data-alert="{unseen}"]')
    desk.see("1 条新预警")
    assert aimed_at.rect == before and listed(desk) == [minor]
    ActionChains(desk.driver).click().perform()
    desk.click("确认受理")
    reaches(desk, cases, minor, "l1_ack")
    assert cases.get(unseen).work == "l1_notified"
    desk.until(lambda: listed(desk) == [unseen, minor], "the gravest is on top once the pointer has left")

    desk.click("我的")
    desk.see("显示 1 条，筛选隐藏 1 条")
    assert listed(desk) == [minor]


def test_a_button_that_has_just_come_under_the_pointer_takes_no_click(desk, cases):
    (alert,) = cases.raised("sos")
    row(desk, alert).click()
    desk.one("[data-action=ack]")
    # A colleague takes the case, and the click that was meant for that button falls on its successor at once.
    desk.script("""new MutationObserver((_, observer) => {
        const next = document.querySelector("[data-action=dispatch]");
        if (!next) return;
        observer.disconnect();
        next.dispatchEvent(new MouseEvent("click", {bubbles: true, detail: 1}));
    }).observe(document.body, {childList: true, subtree: true})""")
    cases.act(alert, "ack")
    desk.see("按钮刚刚变动")
    assert "派谁去" not in desk.text()
    desk.click("派人")
    desk.see("派谁去")


def test_text_from_outside_stays_text(desk, cases):
    (alert,) = cases.raised("water", devices=["<b id=markup>bold</b>"])
    desk.sign_in(cases.secure, "centre-1", "duty_officer", at=f"/desk/{alert}", language="en")
    desk.see("<b id=markup>", "The registers know nobody here", css=".desk-case")
    assert desk.script("document.querySelector('#markup')") is None
    desk.check("desk-case-en")
    desk.click("Intake")
    desk.see("<b id=markup>", "Events a second", "(leader)")
    desk.check("desk-intake-en")


def test_a_critical_case_is_heard_and_in_sight_on_every_screen_until_it_is_taken(desk, cases):
    desk.see("通知发不出去", css=".alarm-warning")
    desk.click("居民画像")
    desk.see("静音 5 分钟")
    notified = desk.script("notified.length")
    (alert,) = cases.raised("sos")
    desk.rings("1 险情")
    assert desk.script("notified")[notified:] == ["危急 · 紧急呼叫"]

    desk.script("document.querySelector('main').classList.add('wall')")
    assert "紧急呼叫" in desk.text(".alarm-bar") and not re.search("楼栋|静音", desk.text(".alarm-bar"))
    desk.script("document.querySelector('main').classList.remove('wall')")

    desk.click("静音 5 分钟")
    desk.see("已静音")
    tones = desk.script("tones")
    (second,) = cases.raised("sos")
    desk.until(lambda: desk.script("tones") == tones + 4, "a new case is heard in spite of the mute")
    desk.reload()
    desk.one(f'.alarm-bar [data-alert="{second}"]').click()
    desk.click("已静音")
    desk.click("确认受理")
    desk.one(f'.alarm-bar [data-alert="{alert}"]').click()
    desk.see("待确认", css=".desk-head")
    desk.click("确认受理")
    desk.see("没有待确认的险情 · 未办结 2 条")
    desk.until(lambda: desk.driver.title.startswith("(2) "), "the title is calm")


def test_a_fall_rings_leads_every_list_and_is_settled_by_telephone_while_upkeep_stands_apart(desk, cases):
    api, home = cases.api, next(cases.unused)[1:]
    api.load(device=[{"device_id": kind, "dwelling_id": f"w{home}", "kind": kind, "room": "阁楼"}
                     for kind in ("smoke", "water")])
    desk.click("未办结")
    tones = desk.script("tones")
    (battery,), (leak,) = cases.raised("battery", devices=["smoke"]), cases.raised("water", devices=["water"])
    desk.see("1\n设备维护", "没有待确认的险情 · 未办结 1 条")
    assert desk.script("tones") == tones and cases.get(battery).severity == "major"
    (fall,), (later,) = cases.raised("fall", devices=[f"d{home}"]), cases.raised("fall")
    cases.act(fall, "escalate")
    desk.rings("2 险情")
    order = [fall, later, leak, battery]
    assert listed(desk) == order[:3]
    desk.check("desk-danger")

    def ids(found):
        return [each["alert_id"] if isinstance(each, dict) else each.alert_id for each in found]

    def by_http(query):
        return cases.secure.get(f"/v1/alerts?{query}", api.token)

    asked = {"states": ["l1_notified"], "by_urgency": True, "limit": 3}
    first = api("Alerts/List", **asked)
    assert ids([*first.alerts, *api("Alerts/List", **asked, page=first.next_page).alerts]) == order
    assert ids(json.loads(by_http(f"after={fall}&category=danger,upkeep")[1])) == [later, battery]
    assert by_http("category=urgent")[0] == 400
    for flags, expected in (((), order), (("--category", "upkeep"), [battery])):
        assert ids(json.loads(cases.secure.done("alert", "list", *flags, "--format", "json"))) == expected
    assert ids(api("People/GetPortrait", resident_key=f"r{home}").cases) == [fall, leak, battery]

    row(desk, fall).click()
    desk.click("确认受理")
    desk.click("反馈结果")
    desk.fill("结果", "已电话处置", within="处置结果")
    desk.fill("谁做了什么", "儿子已扶起")
    desk.check("desk-by-telephone")
    desk.click("提交")
    desk.see("儿子已扶起", "属实，已电话处置", css=".desk-history")
    cases.act(fall, "close")
    real = f"SELECT closed_as, outcome FROM v_alert_steps JOIN v_hazard USING (alert_id) WHERE alert_id = '{fall}'"
    assert cases.secure.sql(real) == [{"closed_as": "handled", "outcome": "settled_by_telephone"}]
    desk.click("设备维护")
    assert "阁楼" in row(desk, battery).text and listed(desk) == [battery]
    desk.check("desk-upkeep")


def test_the_desk_rings_while_its_node_is_frozen(desk, cases):
    desk.click("未办结")
    pid = cases.secure.cluster.nodes[0]["pid"]
    os.kill(pid, signal.SIGSTOP)
    try:
        desk.rings("收不到预警")
    finally:
        os.kill(pid, signal.SIGCONT)
    desk.until(lambda: desk.driver.title.startswith("值班台"), "the title is calm")


def test_the_desk_warns_before_its_session_ends_and_rings_afterwards(desk, cases):
    desk.sign_in(cases.secure, "late", "duty_officer", at="/desk")
    desk.click("未办结")
    desk.see("静音 5 分钟")
    assert "即将到期" not in desk.text() and desk.script("tones") == 0
    # The shortest session lasts an hour, so the node's clock is put forward as the page reads it.
    desk.script("""JSON.parse = ((parse) => (text) => parse(text,
        (key, value) => key === "time_us" ? value + (24 * 60 - 10) * 60e6 : value))(JSON.parse)""")
    desk.see("登录即将到期", "重新登录", css=".alarm-warning")
    desk.until(lambda: "即将到期" in desk.driver.title and desk.script("tones") == 4, "the warning is heard once")
    desk.check("desk-expiring")
    desk.go("/people/r00")
    desk.see(ADDRESS)
    cases.secure.done("account", "lock", "late")
    desk.rings("登录已结束")
    assert not re.search(f"{ADDRESS}|徐", desk.text() + desk.driver.title)
    desk.check("desk-ended", expected=["401"])


def test_half_a_note_survives_a_change_of_its_case_and_a_reload(desk, cases):
    (alert,) = cases.raised("water")
    row(desk, alert).click()
    desk.fill("处置说明", "the daughter is")
    cases.act(alert, "ack")
    desk.one("[data-action=dispatch]")
    desk.press(" on her way")
    desk.reload()
    assert desk.one(".desk-note input").get_attribute("value") == "the daughter is on her way"
    desk.click("上报")
    desk.see("上报 · the daughter is on her way", css=".desk-history")
    assert cases.get(alert).turn == 2 and desk.one(".desk-note input").get_attribute("value") == ""


def test_a_case_is_silenced_with_a_time_and_a_reason_and_merged(desk, cases):
    (alert,) = cases.raised("sos")
    cases.raised("water", devices=cases.get(alert).devices[:])
    (twin,) = {each.alert_id for each in cases.open()} - {alert}
    row(desk, alert).click()
    desk.click("静默", within="处置说明")
    desk.click("提交")
    assert desk.script("document.activeElement.name") == "seconds", "the browser asks for what is missing"
    desk.fill("时长", "8 小时")
    desk.fill("原因", "师傅在测试按钮")
    desk.click("提交")
    desk.see("本条最多静默2小时")
    desk.check("desk-refused", expected=["Alerts/Act"])
    desk.fill("时长", "30 分钟")
    desk.click("提交")
    desk.see("没有待确认的险情", "静默至")
    silent = cases.get(alert)
    assert 1_700 < silent.silent_until_us / 1e6 - time.time() <= 1_800 and "师傅在测试按钮" in silent.history[-1].reason
    desk.click("结束静默")
    desk.one(f'.alarm-bar [data-alert="{alert}"]')

    row(desk, twin).click()
    desk.see("漏水", css=".desk-head")
    desk.click("并案")
    desk.click("同户")
    desk.click("提交")
    desk.until(lambda: cases.get(twin).merged_into == alert, "the two are one")


def test_a_home_is_silenced_for_a_test(desk, cases):
    desk.click("检修静默")
    desk.fill("按居民查找", NAME)
    desk.click(ADDRESS)
    desk.fill("用途", "测试")
    desk.see("要静默险情，请选择它的类型")
    desk.fill("预警类型", "紧急呼叫")
    desk.fill("原因", "年度检测")
    desk.click("开始静默")
    desk.see("住房 w00", "年度检测", css="tbody")
    (alert,) = cases.raised("sos", devices=["d00"])
    assert cases.get(alert).suppressed_by
    desk.see("没有待确认的险情 · 未办结 1 条")
    desk.check("desk-silences")
    desk.click("提前结束")
    desk.see("没有生效中的静默")
    assert cases.get(alert).closed_as == "test"


def test_a_shift_is_handed_over(desk, cases):
    mine, others = cases.raised("water", 2)
    row(desk, mine).click()
    desk.click("确认受理")
    desk.see("1\n我的")
    desk.click("交接班")
    desk.fill("交班说明", "家属八点回电")
    desk.fill("接班人账号", "wang")
    desk.click("提交交班")
    desk.see("不能交班给自己")
    desk.fill("接班人账号", "")
    desk.click("提交交班", double=True)
    desk.see("待接班", "预警仍由您承办")
    desk.sign_in(cases.secure, "li", f"duty_officer@{EAST}", at="/desk")
    desk.click("交接班（1 待接）")
    desk.see("家属八点回电", "1 条预警，其中 1 条未办结")
    desk.check("desk-handover")
    desk.click("确认接班")
    desk.until(lambda: cases.get(mine).assignee == "li", "the case has passed on")
    assert len(cases.api("Alerts/ListHandovers").handovers) == 1

    desk.fill("转给谁", "ma")
    desk.click("全部转派（1 条）")
    desk.see("成功 1 条，失败 0 条")
    assert (cases.get(mine).assignee, cases.get(others).assignee) == ("ma", "")


def test_a_doctor_reads_a_case_on_a_telephone_and_is_offered_no_step(desk, cases):
    (alert,) = cases.raised("fall")
    desk.resize(TELEPHONE)
    desk.sign_in(cases.secure, "doctor", "doctor", at="/desk")
    row(desk, alert)
    desk.check("desk-queue-telephone")
    row(desk, alert).click()
    desk.see("跌倒", "经过", "返回队列")
    assert not desk.text("[data-action]") and "记录通话" not in desk.text()
    desk.check("desk-case-telephone")


def test_the_desk_has_the_words_of_the_dictionary(cases):
    source = (REPOSITORY / "nodes/console/src/screens/desk/words.ts").read_text("utf-8")
    own = {(code, zh, en.lower()) for code, zh, en in re.findall(r'([\w.]+)"?: t\("(.*?)", "(.*?)"\)', source)}
    columns = ["alert.kind", "alert.severity", "alert.state", "sensor_event.kind"]
    listed_there = rpc(cases.secure, "Feeds/ListCodes", {"columns": columns})["columns"]
    assert own == {(it["code"], it["title_zh"], it["title"]) for column in listed_there for it in column["codes"]}


def test_a_flood_is_folded_can_be_reached_case_by_case_and_is_taken_with_one_note(desk, cases):
    flood = cases.raised("sos", FLOOD)
    desk.see(f"紧急呼叫 × {FLOOD}")
    assert listed(desk) == []
    desk.one(".desk-flood").send_keys(Keys.ENTER)
    desk.see("全部受理（100 条）")
    assert 10 < len(listed(desk)) < 40, "only a window of the rows is in the page"
    desk.press(Keys.END)
    assert row(desk, max(flood)) == desk.driver.switch_to.active_element

    cases.act(min(flood), "ack")
    desk.fill("统一说明", "小区停电后误报")
    desk.click("全部受理")
    desk.see("成功 99 条，失败 1 条")
    desk.see("未记录 同事已先受理了这条预警", css="tbody tr:first-child")
    desk.check("desk-flood", expected=["Alerts/Act"])
    assert sum(each.work == "l1_notified" for each in cases.open()) == FLOOD - 100, "nothing unseen is taken"
    desk.click("另有 5 条")
    desk.click("全部受理（5 条）")
    desk.see("成功 5 条，失败 0 条", "没有待确认的险情")
    assert "小区停电后误报" in cases.get(flood[1]).history[-1].reason

    desk.fill("筛选", cases.get(flood[100]).dwelling_id)
    desk.until(lambda: listed(desk) == [flood[100]], "one case is found by its home")
    desk.see(f"显示 1 条，筛选隐藏 {FLOOD - 1} 条")

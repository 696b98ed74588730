"""The desk and a worker's telephone in Chromium, while things happen between looking and pressing."""

import time

import pytest
from api_client import EAST, Api, load_district, sos
from browser import TELEPHONE
from relay import relay
from secure_cluster import secure_cluster
from selenium.webdriver import Keys

HOMES, LAPTOP = 30, (1280, 720)
ADDRESS = "浙江省杭州市样例区东门街道柳岸社区桂语江南苑东区17幢3单元1102室"
LOSE_NEXT_ANSWER = """(() => {
  const fetch = window.fetch;
  window.fetch = async (url, init) => {
    const answer = await fetch(url, init);
    if (!String(url).endsWith("LogCall")) return answer;
    window.fetch = fetch;
    throw new TypeError("the answer was lost");
  };
})()"""
# Whether the last character of an element's text is drawn inside it, and inside the window.
END_IS_SHOWN = """((box) => {
  const text = box.querySelector("bdi").firstChild, range = document.createRange();
  range.setStart(text, text.length - 1);
  range.setEnd(text, text.length);
  const { x, y, width, height } = range.getBoundingClientRect();
  return box.contains(document.elementFromPoint(x + width / 2, y + height / 2));
})(document.querySelector(arguments[0]))"""


@pytest.fixture(scope="module")
def api(tmp_path_factory, browser):
    with secure_cluster(tmp_path_factory.mktemp("night"), flags=("--bare",)) as secure:
        api = Api(secure)
        load_district(api, HOMES, 0)
        api.load(device=[{"device_id": f"gas{at:02}", "dwelling_id": f"w{at:02}", "kind": "gas"} for at in range(6)],
                 address=[{"dwelling_id": "w20", "text": ADDRESS}],
                 resident=[{"resident_key": f"husband{at}", "name_mask": "徐**", "birth_ym": "1930-01",
                            "household_id": f"h{at}", "status": "living"} for at in (20, 21)])
        api.account("wang", f"duty_officer@{EAST}")
        api.li = api.account("li", f"duty_officer@{EAST}", title="李强")
        browser.listen()
        yield api
        browser.driver.get("about:blank")


@pytest.fixture
def desk(api, browser):
    for case in api("Alerts/List").alerts:
        for action in ("ack", "feedback", "close"):
            if action in case.possible:
                case = act(api, case, action, revision=case.revision, outcome="test" * (action == "feedback"))
    browser.resize(LAPTOP)
    return browser.sign_in(api.secure, "wang", at="/desk")


def case_of(api, device):
    return next(it for it in api("Alerts/List").alerts if device in it.devices)


def press(api, device):
    api("Events/Append", events=[sos(device)])
    return case_of(api, device)


def act(who, case, action, **fields):
    return who("Alerts/Act", alert_id=case.alert_id, action=action, **fields)


def begin_to_close_all(desk, count):
    desk.click(f"全部办结（{count} 条）")
    desk.fill("结果", "误报")
    desk.fill("核实情况", "物业已核实")


def test_a_leak_leaves_a_flood_of_traces_while_it_is_being_closed(api, desk):
    now_us = time.time_ns() // 1000
    api("Events/Append", events=[
        sos(f"gas{at:02}") | {"kind": "gas", "value": 3.2, "event_time_us": now_us - minutes * 60_000_000}
        for minutes in range(12, -1, -1) for at in range(6)])
    desk.one(".desk-flood").send_keys(Keys.ENTER)
    begin_to_close_all(desk, 6)
    api("Events/Append", events=[sos("gas02") | {"kind": "gas", "value": 35}])
    desk.see("其中 1 条刚刚", css="[role=dialog]")
    desk.check("night-close-all")
    desk.click("确认")
    desk.see("成功 5 条，失败 1 条", "已变得更严重")
    desk.rings("1 险情")
    desk.check("night-leak")
    leak = case_of(api, "gas02")
    assert (leak.kind, leak.work) == ("gas_leak", "l1_notified") and "另有" not in desk.text()


def test_close_all_passes_over_a_new_alarm_and_a_colleagues_case(api, desk):
    devices = [f"d{at:02}" for at in range(6, 12)]
    cases = [press(api, it) for it in devices]
    desk.see("紧急呼叫 × 6")
    desk.one(".desk-flood").send_keys(Keys.ENTER)
    desk.click("全部受理（6 条）")
    desk.see("成功 6 条")
    begin_to_close_all(desk, 6)
    press(api, devices[0])
    act(api.li, cases[1], "reassign", assignee="li")
    desk.see("其中 2 条刚刚", css="[role=dialog]")
    desk.click("确认")
    desk.see("成功 4 条，失败 2 条", "再次报警")
    desk.rings("1 险情")
    desk.check("night-flood")
    assert [case_of(api, it).work for it in devices] == ["l1_ack"] * 2 + ["closed"] * 4
    assert "全部受理" not in desk.text() and "全部办结" not in desk.text()
    desk.click("更新列表")
    desk.click("全部受理（1 条）")
    desk.see("没有待确认的险情")


def test_a_report_that_was_begun_before_a_new_alarm_is_refused(api, desk):
    case = press(api, "d12")
    desk.go(f"/desk/{case.alert_id}")
    desk.click("确认受理")
    desk.click("反馈结果")
    desk.fill("结果", "误报", within="处置结果")
    press(api, "d12")
    desk.see("受理后再次报警")
    desk.click("提交")
    desk.see("本次操作未记录")
    desk.rings("1 险情")
    desk.check("night-new-alarm", expected=["Alerts/Act"])
    desk.click("确认受理")
    desk.see("没有待确认的险情")
    desk.click("反馈结果")
    desk.click("提交")
    desk.until(lambda: case_of(api, "d12").outcome == "false_alarm", "the kept report is sent")


def test_the_call_after_a_lost_answer_is_logged_too(api, desk):
    desk.go(f"/desk/{press(api, 'd13').alert_id}")
    desk.fill("打给谁", "物业")
    desk.script(LOSE_NEXT_ANSWER)
    desk.click("记录通话")
    desk.see("服务器没有响应")
    desk.fill("打给谁", "消防 119")
    desk.click("记录通话")
    desk.see("物业", "消防 119", css="[aria-label=通话记录]")


def test_a_mistyped_helper_is_questioned_and_their_case_is_handed_over(api, desk):
    case = press(api, "d14")
    desk.go(f"/desk/{case.alert_id}")
    desk.click("确认受理")
    desk.click("派人")
    desk.fill("承办人", "zhaoo")
    desk.click("提交")
    desk.see("都没有“zhaoo”")
    desk.check("night-unknown-helper", expected=["Alerts/Act"])
    desk.click("外部人员")
    desk.click("提交")
    desk.see("系统中没有“zhaoo”", "1\n我的")
    desk.click("交接班")
    desk.fill("接班人", "李强")
    desk.fill("交班说明", "已派人")
    desk.click("提交交班")
    desk.see("1 条预警，其中 1 条未办结")
    desk.sign_in(api.secure, "li", at="/desk/handover")
    desk.click("确认接班")
    desk.see("已接班")
    desk.go("/desk")
    desk.see("1\n我的")


def test_after_a_death_the_case_keeps_her_and_asks_for_no_other(api, desk):
    case = press(api, "d21")
    for action in ("ack", "dispatch", "feedback", "close"):
        act(api.li, case, action, outcome="found_dead" * (action == "feedback"), note="邻居开的门")
    desk.go(f"/desk/{case.alert_id}")
    desk.click("登记去世")
    desk.click("王**")
    desk.click("确认")
    desk.click("完成")
    desk.reload()
    desk.see("王**", "（已去世）", "徐**", "发现已去世", css=".desk-head")
    desk.see("邻居开的门", css=".desk-history")
    assert "登记去世" not in desk.text()
    desk.check("night-death")


@pytest.mark.parametrize(("language", "away"), [("zh", "住院中"), ("en", "in hospital")])
def test_the_door_and_whoever_is_at_home_are_in_sight(api, desk, language, away):
    api("People/RecordChange", change="hospital", resident_key="husband20")
    press(api, "d20")
    desk.sign_in(api.secure, "wang", language=language, at="/desk")
    desk.see(away, css=".alarm-people")
    assert desk.text(".alarm-people").startswith("王**")
    for name, size in (("laptop", LAPTOP), ("telephone", TELEPHONE)):
        desk.resize(size)
        desk.one(".desk-row")
        desk.check(f"night-door-{name}-{language}")
        assert [desk.script(END_IS_SHOWN, f"{it} .desk-door") for it in (".alarm-bar", ".desk-row")] == [True, True]


def test_a_worker_notes_an_attempt_and_goes_on_quietly_without_a_network(api, desk):
    for key in ("r25", "r26"):
        api("People/RecordChange", change="hospital", resident_key=key)
        api("People/RecordChange", change="return", resident_key=key)
    absent, visited = (api("Tasks/List", list="open", about=key).tasks[0].task_id for key in ("r25", "r26"))
    api.account("zhao", f"caseworker@{EAST}", title="赵敏")("Tasks/Step", task_id=absent, step="take")
    with relay(api.secure) as network:
        desk.sign_in(network.secure, "chen", f"caseworker@{EAST}", at=f"/tasks/{absent}")
        desk.resize(TELEPHONE)
        desk.click("退回")
        desk.see("由 赵敏 认领", css="[role=dialog]")
        desk.click("确认")
        desk.see("认领", css=".panel .heading")
        desk.fill("做了什么", "敲门无人，邻居说去女儿家")
        desk.click("明天再试")
        desk.see("今天还有")
        desk.click("积压")
        desk.see("敲门无人，邻居说去女儿家", css=".field-work-row")
        desk.check("night-backlog")

        desk.go("/tasks")
        desk.one(f"a[href$='/tasks/{visited}']")
        loaded = "performance.getEntriesByType('resource').map((it) => it.name).join()"
        desk.until(lambda: "/field-" in desk.script(loaded), "the forms are loaded")
        network.cut()
        desk.see("没有网络")
        # A desk rings ten seconds after it has lost its node.
        desk.script("Date.now = ((now) => () => now() + 60000)(Date.now)")
        desk.script("new Promise((done) => setTimeout(done, 2500))")
        assert desk.script("tones") == 0 and "收不到预警" not in desk.driver.title
        desk.check("night-offline", expected=["net::ERR_"])
        desk.click("出院后走访")
        desk.click("情况良好")
        desk.click("保存并做评估")
        desk.see("1 条待发")
        network.is_up = True
        desk.until(lambda: api("Tasks/Get", task_id=visited).state == "closed", "the visit has arrived")

"""The desk during a check-in, after a new alarm on a taken case, and when a flood is closed together."""

import threading
from http.server import ThreadingHTTPServer

import pytest
from api_client import EAST, Api, load_district, sos
from browser import DESK
from notice_receivers import HOOK_KEY, Gateways
from secure_cluster import secure_cluster
from selenium.webdriver import Keys

POLICY = """version = 1
    [check_in]
    webhook = true
    stillness = { resident_s = 900, family_s = 0 }"""


@pytest.fixture(scope="module")
def api(tmp_path_factory, browser):
    folder = tmp_path_factory.mktemp("desk")
    (folder / "hook").write_text(HOOK_KEY)
    with ThreadingHTTPServer(("127.0.0.1", 0), Gateways) as platform:
        platform.sent = []
        threading.Thread(target=platform.serve_forever, daemon=True).start()
        hook = ("--webhook", f"http://127.0.0.1:{platform.server_port}/hook", "--webhook-secret", str(folder / "hook"))
        with secure_cluster(folder, flags=("--bare", *hook)) as secure:
            api = Api(secure)
            load_district(api, 8, 0)
            api.load(device=[{"device_id": "watch", "dwelling_id": "w00", "kind": "wear"}])
            api("Alerts/SetLinkage", toml=POLICY)
            api.account("wang", f"duty_officer@{EAST}")
            browser.listen()
            browser.resize(DESK)
            browser.sign_in(secure, "wang", at="/desk")
            yield api
            browser.driver.get("about:blank")
        platform.shutdown()


def test_a_case_is_quiet_while_it_asks_and_shows_the_key_a_late_answer_and_a_new_alarm(api, browser):
    browser.go("/people/r00")
    browser.click("修改救援须知")
    browser.fill("钥匙保管人", "对门张阿姨")
    browser.fill("平安确认", "同意")
    browser.click("确认")
    browser.see("对门张阿姨")

    api("Events/Append", events=[sos("d00") | {"kind": "inactivity.alarm"}])
    (case,) = api("Alerts/List").alerts
    browser.go(f"/desk/{case.alert_id}")
    browser.see("询问本人中", "正在询问本人", "对门张阿姨", "平安确认：询问", "没有待确认的险情")
    browser.check("desk-check-in")

    api("Alerts/Act", alert_id=case.alert_id, action="ack")
    api("Events/Append", events=[sos("watch") | {"kind": "heartbeat", "attributes": {"check_in": "well"}}])
    browser.see("迟到的答复：答复平安", "没有待确认的险情")
    api("Events/Append", events=[sos("watch") | {"kind": "heartbeat", "attributes": {"check_in": "help"}}])
    browser.see("受理后再次报警")
    browser.gone("没有待确认的险情")
    browser.check("desk-new-alarm")
    browser.click("确认受理")
    browser.see("没有待确认的险情")


def test_a_flood_is_closed_together_except_what_a_colleague_has_or_somebody_was_sent_to(api, browser):
    api("Events/Append", events=[sos(f"d0{at}") | {"kind": "fall"} for at in range(1, 8)])
    sent, taken, *_ = (it.alert_id for it in api("Alerts/List").alerts if it.kind == "fall")
    for case, action in ((taken, "ack"), (sent, "ack"), (sent, "dispatch")):
        api("Alerts/Act", alert_id=case, action=action)
    browser.go("/desk")
    browser.see("跌倒 × 7")
    browser.one(".desk-flood").send_keys(Keys.ENTER)
    browser.click("全部办结（5 条）")
    browser.fill("结果", "误报")
    browser.fill("核实情况", "手表固件故障")
    browser.click("确认")
    browser.see("成功 5 条，失败 0 条")
    ends = {it.alert_id: it.closed_as for it in api("Alerts/List").alerts if it.kind == "fall"}
    assert (ends.pop(sent), ends.pop(taken), set(ends.values())) == ("", "", {"false_alarm"})

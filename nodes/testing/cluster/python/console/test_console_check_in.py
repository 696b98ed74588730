"""The desk during a check-in, after a new alarm on a taken case, and when a flood is closed together."""

import json
from datetime import datetime, timedelta, timezone

import pytest
from api_client import EAST, Api, load_district, sos
from browser import DESK
from launcher import until
from notice_receivers import webhook_flags
from secure_cluster import secure_cluster
from selenium.webdriver import Keys
from small_models import activate, event, stillness_model

POLICY = """version = 1
    [check_in]
    webhook = true
    stillness = { resident_s = 900, family_s = 0 }"""


@pytest.fixture(scope="module")
def api(tmp_path_factory, browser):
    folder = tmp_path_factory.mktemp("desk")
    with webhook_flags(folder) as hook, secure_cluster(folder, flags=("--bare", *hook)) as secure:
        api = Api(secure)
        load_district(api, 11, 0)
        api.load(device=[{"device_id": "watch", "dwelling_id": "w00", "kind": "wear"}])
        activate(secure, stillness_model(folder, "still"), api.account("sam", "data_scientist").login)
        api("Alerts/SetLinkage", toml=POLICY)
        api.account("wang", f"duty_officer@{EAST}")
        browser.listen()
        browser.resize(DESK)
        browser.sign_in(secure, "wang", at="/desk")
        yield api
        browser.driver.get("about:blank")


def case_in(api, home):
    """A rule waits a minute for what may follow a late event."""
    return until(lambda: [it for it in api("Alerts/List").alerts if it.dwelling_id == home], f"a case in {home}", 90)[0]


def test_a_case_is_quiet_while_it_asks_and_shows_the_key_a_late_answer_and_a_new_alarm(api, browser):
    browser.go("/people/r00")
    browser.click("修改救援须知")
    browser.fill("钥匙保管人", "对门张阿姨")
    browser.fill("平安确认", "同意")
    browser.click("确认")
    browser.see("对门张阿姨")

    api("Events/Append", events=[event("d00", "humidity", 40)])
    case = case_in(api, "w00")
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


def test_the_desk_reads_in_chinese_of_a_night_at_the_door_and_of_a_withdrawn_prompt(api, browser):
    hour, rules = datetime.now(timezone(timedelta(hours=8))).hour, json.loads(api("Rules/Get").text)
    rules["hours"] |= {"night_from_h": (hour - 1) % 24, "night_to_h": (hour + 2) % 24}
    rules["wandering"]["known_days"] = 0
    rules["outings"] = [{"alert": "gone_at_night", "away_s": 600, "when": "night", "severity": "major", "level": 1}]
    api("Rules/Push", text=json.dumps(rules | {"version": 2}), accept_uncovered=True)
    api.load(rescue_note=[{"resident_key": key, "check_in": True} for key in ("r08", "r10")])

    api("Events/Append", events=[event("d08", "door", 1, ago_s) for ago_s in (240, 180, 120, 60)])
    browser.go(f"/desk/{case_in(api, 'w08').alert_id}")
    browser.see("夜间徘徊", "询问本人中", "一小时内开入户门4次，平常夜间为0次")
    browser.check("desk-wandering")

    api("Events/Append", events=[event("d09", "motion", 1, 700), event("d09", "door", 1, 598)])
    browser.go(f"/desk/{case_in(api, 'w09').alert_id}")
    browser.see("夜间外出未归", "开过入户门，此后10分钟室内无人活动")
    browser.check("desk-gone-at-night")

    api("Alerts/SetLinkage", toml=POLICY.replace("version = 1", "version = 2").replace("true", "false"))
    api("Events/Append", events=[event("d10", "humidity", 40)])
    browser.go(f"/desk/{case_in(api, 'w10').alert_id}")
    browser.see("已撤回", "无法询问")
    assert not any(word in browser.text(".desk-case") for word in ("withdrawn", "unreachable"))
    browser.check("desk-withdrawn")

"""A feed manager connects a platform by the form, and the desk shows where its alarm was raised."""

import json
import re
import time

from api_client import Api, load_district
from browser import chromium
from launcher import until
from secure_cluster import secure_cluster

ALARM = {"event": {"type": "alarm", "attributes": {"alarm": "general"}}, "device": {"uniqueId": "d00"},
         "position": {"valid": True, "latitude": 31.23456, "longitude": 121.4, "accuracy": 12}}


def test_a_sender_is_tried_and_connected_and_its_alarm_shows_its_position(tmp_path):
    with secure_cluster(tmp_path, flags=("--bare",)) as secure, chromium(tmp_path) as browser:
        load_district(api := Api(secure), 2, 0)
        browser.sign_in(secure, "manager", "feed_manager", at="/data/sources")
        browser.click("接入平台")
        browser.fill("接入代码", "watches")
        browser.fill("平台", "Traccar")
        browser.fill("接入方式", "平台推送（HTTP）")
        browser.fill("粘贴一条消息", json.dumps(ALARM))
        browser.click("试读")
        browser.see("无法读取：", "会产生预警：设备故障")
        browser.fill("产品的属性", "general＝呼叫")
        browser.click("试读")
        browser.see("没有“呼叫”这种类型")
        browser.click("关闭")
        browser.fill("产品的属性", "general＝sos")
        browser.click("试读")
        browser.see("会产生预警：紧急呼叫")
        browser.check("sources-form", expected=["400 (Bad Request)"])
        browser.fill("令牌（Token）", "a_token_of_our_own_making")
        browser.click("更多设置")
        browser.fill("选项（每行一个", "rate_per_s=100")
        browser.click("确认")
        browser.see("请填到平台的推送设置里")
        browser.check("sources-address")
        path = re.search(r"/v1/sources/watches\?token=\w+", browser.text())[0]
        assert [secure.get(path, None, message)[0] for message in (ALARM, b"{broken")] == [200, 200]
        browser.go("/data/sources/watches")
        browser.see("正常", "消息里没有设备编号")
        browser.check("sources-one")
        browser.click("修改")
        browser.click("更多设置")
        browser.fill("选项（每行一个", " ")
        browser.click("确认")
        browser.see("已在所有节点生效")
        # The first save's message can still be on the screen.
        until(lambda: api("Sources/Get", name="watches").settings.options == [], "the option is deleted", 10)
        [case] = [it for it in api("Alerts/List").alerts if it.kind == "sos"]
        browser.sign_in(secure, "night", "duty_officer", at=f"/desk/{case.alert_id}")
        browser.see("定位 31.23456, 121.40000 ±12 m")
        browser.check("sources-position")
        fixed = time.strftime("%FT%TZ", time.gmtime(time.time() - 7.5 * 86400))
        old = ALARM | {"device": {"uniqueId": "d01"}, "position": ALARM["position"] | {"fixTime": fixed}}
        assert secure.get(path, None, old)[0] == 200
        [case] = [it for it in api("Alerts/List").alerts if "d01" in it.devices]
        browser.go(f"/desk/{case.alert_id}")
        browser.see("7 天的位置，不是当前位置")

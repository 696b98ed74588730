"""The console asks before a change uncovers a danger, and shows it until it is covered or acknowledged."""

import json

from browser import TELEPHONE, rpc
from secure_cluster import secure_cluster


def test_a_loss_is_confirmed_shown_on_the_desk_and_acknowledged(tmp_path, browser):
    def uncovered():
        return {it["danger"]: it["acknowledged_by"] for it in rpc(site, "Cluster/GetProtection")["uncovered"]}

    with secure_cluster(tmp_path, flags=("--bare",)) as site:
        browser.sign_in(site, "li", "duty_manager", at="/admin/rules")
        browser.click("求助 ≥")
        browser.fill("阈值", "2")
        browser.fill("修改说明", "按两次才报警")
        browser.click("保存并生效")
        browser.see("此修改会使险情失去防护", "紧急呼叫", "求助", css="[role=dialog]")
        browser.check("protection-question")
        browser.click("取消")
        browser.see("没有做任何修改")
        assert not uncovered()
        browser.click("保存并生效")
        browser.click("仍然修改")
        browser.see("失去防护的险情：紧急呼叫")

        site.done("source", "add", "telecom", "--profile", "ctwing", "--property", "g=gas.alarm")
        browser.sign_in(site, "zhao", "feed_manager", at="/data/sources/telecom", language="en")
        browser.click("Remove")
        browser.click("Confirm")
        browser.see("Gas leak", "Nothing of it arrives from: telecom")
        browser.check("protection-source")
        browser.click("Change it anyway")
        browser.see("Uncovered dangers: Gas leak, Emergency call")

        browser.sign_in(site, "wu", "duty_officer", at="/desk")
        browser.see("失去防护的险情：燃气泄漏、紧急呼叫")
        browser.check("protection-desk")
        browser.click("查看缺失的防护")
        browser.see("telecom", css="[role=dialog]")
        assert "接受此风险" not in browser.text()

        browser.sign_in(site, "li", at="/desk")
        browser.resize(TELEPHONE)
        browser.click("查看缺失的防护")
        browser.check("protection-telephone")
        browser.click("接受此风险", within="燃气泄漏")
        browser.click("确认")
        browser.see("失去防护的险情：紧急呼叫")
        assert uncovered() == {"gas_leak": "li", "sos": ""}
        built_in = json.loads(site.done("rules", "show", "--built-in", "--format", "json"))
        rpc(site, "Rules/Push", {"text": json.dumps(built_in | {"version": 9})})
        browser.gone("失去防护")

"""The screen Administration. It changes rules and stops a node, so it has a cluster of its own."""

import json
import os
import signal
from datetime import datetime, timedelta, timezone

import pytest
from api_client import EAST, WEST, Api, load_district
from browser import DESK, TELEPHONE, raise_alarms, rpc
from launcher import until
from notice_receivers import webhook_receiver
from secure_cluster import secure_cluster, token_of
from sign_in_methods import App

STREET = EAST[:9]
FIRST_PASSWORD = "nine red kites fly south"

# Replaces fields in the answers of one call, and remembers the last request of each.
ALTER = """((call, fields, fetch) => {
  window.requests = {};
  window.fetch = async (url, init) => {
    if (init?.body) window.requests[url.split("/").pop()] = JSON.parse(init.body);
    const answer = await fetch(url, init);
    return url.endsWith(call) ? Response.json({ ...(await answer.json()), ...fields }) : answer;
  };
})(arguments[0], arguments[1], window.fetch)"""


@pytest.fixture(scope="module")
def receiver():
    with webhook_receiver() as server:
        yield server


@pytest.fixture(scope="module")
def bureau(tmp_path_factory, receiver):
    secret = tmp_path_factory.mktemp("key") / "secret"
    secret.write_text("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", "utf-8")
    flags = ("--bare", "--webhook", receiver.url, "--webhook-secret", secret)
    with secure_cluster(tmp_path_factory.mktemp("bureau"), nodes=3, flags=flags) as secure:
        owner = Api(secure)
        load_district(owner, 3, 2)
        names = {f"{STREET}000": "东门街道", f"{WEST[:9]}000": "西门街道", EAST: "桂语社区"}
        owner.load(region=[{"code12": code, "name": name} for code, name in names.items()])
        yield secure


def account(bureau, name):
    return next(iter(rpc(bureau, "Access/ListAccounts", {"name": name})["accounts"]), None)


def test_accounts_are_made_limited_locked_and_given_tokens(bureau, browser):
    browser.sign_in(bureau, "sec", "security", at="/admin")
    assert browser.text(".tabs a").split("\n") == ["账号"]
    browser.click("新建账号")
    browser.see("须由持有它的管理员")
    offered = browser.text("[role=dialog] select")
    assert "值班员" in offered and "补贴审核员" not in offered
    browser.fill("账号名", "owner")
    browser.fill("姓名或名称", "王丽<i>")
    browser.fill("角色", "社区工作者")
    browser.fill("区域", "东门街道")
    browser.fill("有效期至", "2099-01-31")
    browser.click("创建账号")
    browser.see("已有同名账号")
    browser.fill("账号名", "wang.li")
    browser.click("再加一个区域")
    browser.click("创建账号")
    browser.see("请为每个角色选择区域")
    browser.one(".admin-items .admin-items > li:last-child button").click()
    browser.check("admin-account-new")
    browser.click("创建账号", double=True)
    browser.see("王丽<i> wang.li", "未设密码")
    grant = {"role": "caseworker", "regions": [STREET], "until": "2099-01-31"}
    assert account(bureau, "wang.li")["roles"] == [grant]

    for label in ("初始密码", "再输一次"):
        browser.fill(label, "short")
    browser.click("设置密码")
    browser.see("个字符，现在只有 5 个")
    browser.fill("初始密码", FIRST_PASSWORD)
    browser.fill("再输一次", FIRST_PASSWORD)
    assert FIRST_PASSWORD not in browser.script("JSON.stringify([sessionStorage, localStorage])")
    browser.click("设置密码")
    browser.see("待本人改密码")
    browser.fill("姓名或名称", "王丽")
    browser.click("保存")
    browser.see("王丽 wang.li")
    assert account(bureau, "wang.li")["roles"] == [grant]
    rpc(bureau, "Access/SignIn", {"name": "wang.li", "password": FIRST_PASSWORD})
    browser.reload()
    browser.see("结束登录")
    browser.check("admin-account", expected=["Access/StepAccount"])
    browser.click("结束登录")
    browser.click("确认")
    browser.see("没有登录，也没有令牌")
    browser.click("锁定")
    browser.click("确认")
    browser.see("解锁")
    assert [account(bureau, "wang.li")[key] for key in ("state", "passes")] == ["locked", []]
    browser.click("解锁")
    browser.see("待本人改密码")

    browser.one(".tabs a").click()
    browser.see("社区工作者 东门街道，至 2099-01-31")
    browser.check("admin-accounts")
    browser.click("新建账号")
    browser.fill("账号名", "grafana")
    browser.fill("类型", "程序")
    browser.fill("角色", "监控系统")
    browser.click("创建账号")
    browser.click("签发令牌")
    browser.fill("用途", "大屏")
    browser.click("查看系统状态")
    browser.click("签发")
    token = browser.one("[role=dialog] pre").text
    browser.check("admin-token")
    assert bureau.get("/v1/status", token)[0] == 200
    browser.click("关闭")
    browser.click("吊销", "大屏")
    browser.click("确认")
    browser.see("程序需要令牌")
    assert bureau.get("/v1/status", token)[0] == 401
    browser.click("删除账号")
    browser.click("确认")
    browser.see("个账号")
    assert account(bureau, "grafana") is None


def test_a_second_factor_is_reset(bureau, browser):
    login = bureau.person("lost.phone", "planner")
    secret = rpc(bureau, "Access/StepAccount", {"action": "totp_enrol"}, login)["totp_secret"]
    rpc(bureau, "Access/StepAccount", {"action": "totp_confirm", "code": App(secret).code()}, login)
    assert account(bureau, "lost.phone")["totp"]
    browser.sign_in(bureau, "sec", "security", language="en", at="/admin/accounts/lost.phone")
    browser.click("Reset the second factor")
    browser.click("Confirm")
    browser.see("The second factor is reset")
    assert not account(bureau, "lost.phone")["totp"]

    # No call switches the four-eyes rule on, so the proposal is put into the answer, and the node knows none.
    proposal = {
        "number": 7,
        "kind": "proposal",
        "by": "owner",
        "at_us": 1,
        "what": "set_account",
        "account": "li",
        "roles": [{"role": "cashier", "regions": [STREET], "until": ""}],
        "detail": "",
    }
    browser.script(ALTER, "Access/ListAccounts", {"waiting": [proposal]})
    browser.click("Lock")
    browser.click("Confirm")
    browser.see("Unlock")
    browser.go("/admin/accounts")
    browser.see("cashier 东门街道", css="[aria-label=Proposals]")
    browser.check("admin-proposals-en")
    browser.click("Agree")
    browser.click("Confirm")
    browser.see("no proposal 7 waits")
    assert browser.script("window.requests.StepAccount") == {"action": "agree", "id": "7"}


def test_an_auditor_sees_who_saw_a_resident_and_reviews_an_emergency(bureau, browser):
    stranger = bureau.person("far.away", f"caseworker@{WEST}")
    rpc(bureau, "Access/BreakGlass", {"resident_key": "r01", "reason": "倒在街上<script>"}, stranger)
    rpc(bureau, "People/GetPortrait", {"resident_key": "r01"}, stranger)
    browser.sign_in(bureau, "audit", "auditor", at="/admin")
    browser.see("设置账号和角色")
    browser.see("far.away · 社区工作者", "原始记录", css=".admin-detail")
    assert "caseworker in" not in browser.text() and "good for setting" not in browser.text()
    assert "caseworker in" in browser.script("document.body.textContent"), "the original is behind its disclosure"
    browser.check("admin-audit")
    browser.fill("居民编号", "王秀英")
    browser.click("查询")
    browser.see("不能用姓名或身份证号")
    browser.fill("居民编号", "r01")
    browser.click("只看确定涉及的")
    browser.click("查询")
    browser.see("谁看过 r01", "far.away 社区工作者", "查看居民画像", "倒在街上<script>")
    assert "设置账号和角色" not in browser.text()
    browser.fill("结束日期", "2020-01-01")
    browser.click("查询")
    browser.see("没有符合条件的记录")
    browser.click("紧急查看复核")
    browser.see("far.away 紧急查看了居民", "倒在街上<script>")
    browser.fill("复核结论", "属实")
    browser.check("admin-emergencies")
    browser.click("完成复核")
    browser.see("没有待复核的紧急查看")
    assert rpc(bureau, "Access/ListAccounts")["waiting"] == []


def test_deadlines_and_a_roster_decide_who_is_notified(bureau, browser, receiver):
    before = json.loads(rpc(bureau, "Alerts/GetLinkage")["json"])
    before |= {
        "version": 1,
        "utc_offset_min": 420,
        "policies": [{**before["policies"][0], "kinds": ["sos", "lift_trapped"]}],
    }
    rpc(bureau, "Alerts/SetLinkage", {"toml": json.dumps(before)})
    browser.sign_in(bureau, "duty", "duty_manager", at="/admin/deadlines")
    browser.click("添加时段")
    browser.fill("时段名称", "夜班")
    browser.fill("开始", "22:00")
    browser.fill("结束", "06:00")
    browser.click("lift_trapped")
    browser.click("二级：社区网格")
    browser.click("单独设定时限")
    browser.fill("一级", "1.5", "确认时限")
    browser.reload()
    browser.see("新增 夜班 22:00–06:00", "90 秒")
    browser.click("保存并生效", double=True)
    browser.see("三级联动（版本 2）", "duty", css="main")
    browser.click("lift_trapped")
    browser.check("admin-deadlines")
    after = json.loads(rpc(bureau, "Alerts/GetLinkage")["json"])
    [policy] = after["policies"]
    assert (policy["kinds"], policy["tell_at_once"], policy["deadlines"]["ack_s"]) == (
        ["sos", "lift_trapped"],
        [1, 2, 3],
        [90, 300, 300],
    )
    assert after == before | {
        "version": 2,
        "policies": [policy],
        "bands": [{"name": "夜班", "from": "22:00", "until": "06:00", "days": []}],
    }

    today = datetime.now(timezone(timedelta(hours=8))).date()
    browser.click("值班表")
    browser.click("新建值班表")
    browser.fill("负责区域", "东门街道")
    browser.click("开始排班")
    browser.click("添加班次")
    browser.fill("班次名称", "常班")
    browser.fill("值班人", "张三，李四")
    browser.fill("替班人", "王五")
    browser.click("添加请假")
    browser.fill("请假人", "李四")
    browser.click("保存并生效")
    browser.see("有一项没有填写")
    browser.fill("请假开始", f"{today}T00:00")
    browser.fill("请假结束", f"{today + timedelta(2)}T00:00")
    browser.see("李四 请假", "替班：王五", css=".admin-week")
    browser.click("保存并生效")
    browser.see("短信和邮件发到哪里")
    browser.check("admin-roster")
    browser.fill("人员", "王五")
    browser.fill("手机号", "13800138000")
    browser.click("保存联系方式")
    browser.see("已保存联系方式")
    [roster] = rpc(bureau, "Alerts/ListRosters")["rosters"]
    assert (roster["level"], roster["region"], roster["on_duty"]) == (2, STREET, ["张三", "王五"])
    assert json.loads(roster["json"])["absences"][0]["from"] == f"{today - timedelta(1)}T16:00:00Z"
    browser.click("值班表")
    browser.see("东门街道", "张三、王五")
    browser.check("admin-rosters")

    receiver.status = 503
    raise_alarms(bureau, "sos", "d00")
    browser.click("通知渠道")
    browser.see("王五", "发送失败")
    browser.check("admin-channels")
    receiver.status = 200


def test_night_rules_quiet_hours_and_the_task_of_minor_signs_are_edited_and_nothing_else_changes(browser, tmp_path):
    def save(*changes):
        browser.see(*changes)
        browser.click("保存并生效")
        browser.gone(changes[0])

    with secure_cluster(tmp_path, flags=("--bare",)) as site:
        def in_force(call, field):
            return json.loads(rpc(site, call)[field])

        rules = in_force("Rules/Get", "text")
        browser.resize(DESK)
        browser.sign_in(site, "duty", "duty_manager", at="/admin/rules")
        browser.click("30 分钟后询问，2 小时后报警")
        browser.fill("多久后报警", "3")
        browser.fill("一小时内开门次数", "5")
        browser.fill("修改说明", "放宽")
        browser.script("document.querySelector('[data-open=true]').scrollIntoView()")
        browser.check("admin-rules-night")
        save("2 小时 → 3 小时", "一小时内开门次数：4 → 5")
        rules["outings"][0]["ring_s"], rules["wandering"]["count"] = 10_800, 5
        assert in_force("Rules/Get", "text") == rules | {"version": 2}

        browser.reload()
        browser.click("夜间外出未归")
        for label in ("多久后报警", "平时夜间外出的几倍"):
            browser.fill(label, "")
        browser.click("发现夜间徘徊")
        browser.fill("修改说明", "不再询问")
        save("3 小时 → （无）")
        del rules["outings"][0]["ring_s"], rules["outings"][0]["habit_times"], rules["wandering"]
        assert in_force("Rules/Get", "text") == rules | {"version": 3}

        linkage = in_force("Alerts/GetLinkage", "json")
        browser.go("/admin/deadlines")
        browser.click("免打扰时段")
        browser.check("admin-check-in")
        save("22:00 / 07:00")
        linkage["check_in"]["stillness"]["quiet"] = ["22:00", "07:00"]
        assert in_force("Alerts/GetLinkage", "json") == linkage | {"version": 1}

        tasks = in_force("Tasks/GetRules", "json")
        browser.click("任务规则")
        browser.click("居家情况查看")
        browser.fill("办结后几天内不再生成", "7")
        browser.click("更多设置")
        browser.see("传感器发现不紧急的情况")
        browser.check("admin-task-rules-signs")
        save("14 → 7")
        next(it for it in tasks["rules"] if it["kind"] == "home_signs")["rest_days"] = 7
        assert in_force("Tasks/GetRules", "json") == tasks | {"version": tasks["version"] + 1}
        browser.driver.get("about:blank")


def test_a_rule_is_tried_changed_and_taken_back_without_losing_other_changes(bureau, browser):
    def in_force():
        return json.loads(rpc(bureau, "Rules/Get")["text"])

    first = in_force() | {"version": 2}
    first["outings"].append({"alert": "own_kind", "away_s": 1801, "when": "night", "severity": "major", "level": 1})
    rpc(bureau, "Rules/Push", {"text": json.dumps(first), "note": "from a file"})
    raise_alarms(bureau, "gas", "d01", value=12)
    bureau.wait_recorded()
    browser.sign_in(bureau, "duty", "duty_manager", at="/admin/rules")
    browser.until(lambda: "其他险情报警设备 每" in browser.script("document.body.textContent"), "*danger has a name")
    browser.click("≥ 20 %LEL")
    browser.fill("阈值", "10.05")
    browser.see("阈值：20 → 10.05")
    browser.fill("修改说明", "更灵敏")
    browser.check("admin-rules")
    browser.click("试算")
    browser.see("燃气泄漏", "+1", css="[role=dialog]")
    browser.check("admin-rules-trial")
    browser.click("关闭")
    browser.click("保存并生效", double=True)
    browser.see("预警规则（版本 3）")
    changed = [rule | {"threshold": 10.05} if rule["threshold"] == 20 else rule for rule in first["alerts"]]
    assert in_force() == first | {"version": 3, "alerts": changed}

    browser.click("版本 2")
    browser.click("把表单换成此版本")
    browser.see("阈值：10.05 → 20")
    browser.fill("修改说明", "误报太多")
    colleagues = in_force() | {"version": 4, "score_interval_s": 120}
    rpc(bureau, "Rules/Push", {"text": json.dumps(colleagues)})
    browser.click("保存并生效")
    browser.see("已有新版本生效", "未能执行")
    assert in_force() == colleagues
    browser.click("放弃修改")
    browser.click("版本 4")
    browser.see("两次评分的最短间隔：1 分钟 → 2 分钟")
    browser.check("admin-rules-history", expected=["Rules/Push"])
    browser.click("关闭")

    # What a newer node might answer: a key that the form does not know, and one of another type.
    newer = colleagues | {"future": {"a": [1]}, "major": "as critical"}
    browser.script(ALTER, "Rules/Get", {"text": json.dumps(newer)})
    browser.click("试算")
    browser.click("关闭")
    browser.see("将原样保留")
    browser.fill("确认时限", "2", "危急案件的时限")
    browser.fill("修改说明", "放宽")
    browser.click("保存并生效")
    browser.see("未能执行")
    sent = json.loads(browser.script("window.requests.Push.text"))
    assert sent == newer | {"version": 5, "critical": newer["critical"] | {"ack_s": 120}}
    browser.click("深色")
    browser.resize(TELEPHONE)
    browser.check("admin-rules-telephone", expected=["Rules/Push"])


def test_an_operator_tests_a_channel_and_looks_after_nodes_and_backups(bureau, browser, receiver, tmp_path):
    def status():
        return json.loads(bureau.get("/v1/rpc/Cluster/Status", token_of(bureau.owner), {})[1])

    browser.sign_in(bureau, "ops", "operator", language="en", at="/admin/channels")
    receiver.status = 503
    browser.click("Test")
    browser.click("Send a test notice")
    browser.see("Not delivered", "503")
    receiver.status = 200
    browser.click("Send a test notice")
    browser.see("The test notice was accepted")

    browser.click("Backups")
    browser.see("No backup has been taken")
    bureau.done("cluster", "backup", "--out", tmp_path / "backup", "--keys", next(bureau.folder.rglob("cluster.pem")))
    browser.reload()
    browser.see("The last backup was", "Agreed")
    browser.check("admin-backups-en")

    browser.click("Nodes")
    browser.see("3 of 3 nodes up")
    browser.click("Write a snapshot")
    browser.click("Confirm")
    browser.see("The snapshot is written")
    assert status()["snapshot_index"] > 0
    leader = 2 if status()["leader_id"] == 1 else 1
    browser.click("Make it the leader", f"Node {leader}")
    browser.click("Confirm")
    until(lambda: status()["leader_id"] == leader, "the leader has changed", 30)
    os.kill(bureau.cluster.nodes[2]["pid"], signal.SIGKILL)
    browser.see("2 of 3 nodes up", "Node 3 does not answer.", "start it")
    browser.check("admin-nodes-en")

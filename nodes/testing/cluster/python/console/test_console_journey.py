"""A bureau's first day in the console, by mouse and in Chinese: from an empty cluster to a bank file and a report.

Only the accounts and one gas reading come through the API, which otherwise just confirms what the screens did."""

import csv
import json

import pytest
from browser import raise_alarms, rpc
from bureau_files import BUREAU
from console_widgets import step, table
from secure_cluster import secure_cluster

pytestmark = pytest.mark.skipif(not BUREAU.exists(), reason=f"{BUREAU} is missing; set HEARTH_DATA")

STREET = "北干街道"
PAYEE_COLUMNS = ("姓名", "身份证号", "银行账号", "开户行")


@pytest.fixture
def bureau(tmp_path, browser):
    with secure_cluster(tmp_path / "cluster") as secure:
        yield secure
        browser.driver.get("about:blank")


def payee(elder):
    """The bureau's files have no bank accounts, so one more list brings this one."""
    return elder["name"], elder["number"], "6200000000000001234", "炉边银行"


def open_screen(browser, title):
    browser.use(".sidebar a", title, "", lambda link: link.click())
    browser.see(title, css="h1")


def import_the_lists(bureau, browser, elder, tmp_path):
    accounts = tmp_path / "银行账号花名册.csv"
    accounts.write_text("\n".join(map(",".join, [PAYEE_COLUMNS, payee(elder)])), "gb18030")
    browser.sign_in(bureau, "shen", "owner")
    browser.see("还没有居民数据")
    browser.click("导入数据")
    browser.see("从这里开始")
    browser.check("journey-start")
    browser.fill("选择表格文件", [*sorted(it for it in BUREAU.resolve().iterdir() if it.suffix != ".json"), accounts])
    browser.see("检查完毕", "新增居民\n601", "退回\n0", "紧急联系人电话 → 联系人1电话")
    browser.see("可在下面修改：", "“是否退役军人”", "已略过表后的备注：第 605 行", "户籍地暂记为不详")
    browser.fill("所在村社是否就是户籍地", "是，以所在村社为户籍地")
    browser.click("重新检查")
    browser.see("检查完毕", "户籍地不详的人，以所在村社为户籍地")
    browser.gone("已登记的居民会被修改")
    browser.check("journey-checked")
    browser.click("确认导入")
    browser.see("导入完成")
    browser.check("journey-imported")
    browser.click("在驾驶舱查看全区情况")
    browser.see(STREET)
    browser.check("journey-overview")


def answer_a_gas_alarm(bureau, browser, elder):
    browser.sign_in(bureau, "wang", "duty_officer")
    raise_alarms(bureau, "gas", elder["devices"][0], value=30)
    browser.click("燃气泄漏")
    browser.one(".desk-row[data-alert]").click()
    browser.see("桂语苑7幢3单元101室", css=".desk-head")
    browser.click("确认受理")
    browser.click("显示姓名电话")
    browser.one(f'a[href="tel:{elder["contact_phone"]}"]')
    browser.see(elder["name"], elder["contact"])
    browser.check("journey-desk")


def enact_the_allowance(bureau, browser):
    browser.sign_in(bureau, "li", "policy_officer")
    open_screen(browser, "补贴")
    browser.see("还没有政策")
    step(browser, "设置本区", 本区的区划代码="330109")
    browser.click("起草政策")
    browser.click("高龄津贴")
    browser.click("提交待批")
    browser.see("请另一位政策管理员批准")
    browser.sign_in(bureau, "zhao", "policy_officer")
    open_screen(browser, "补贴")
    browser.click("高龄津贴")
    browser.see("年满80周岁")
    browser.check("journey-policy")
    step(browser, "批准施行")
    browser.see("施行中")


def grant_it(bureau, browser, elder):
    browser.sign_in(bureau, "chen", "subsidy_officer")
    open_screen(browser, "补贴")
    browser.click("新申请")
    browser.fill("申请人", elder["number"])
    browser.click("桂语苑7幢3单元101室")
    # The policy's version of 2027 needs both facts, so its amount is known only after the grant.
    browser.click("申报其他情况")
    browser.fill("异地已领", "否")
    browser.fill("人均月收入", "3000")
    browser.click("提交申请")
    browser.see("申请编号")
    browser.click("批准")
    browser.see("按政策本月 ¥", "按政策批准后共应发 ¥", css="[role=dialog]")
    browser.check("journey-grant")
    browser.click("取消")
    step(browser, "批准", 理由="年龄和户籍已核对")
    browser.see("发放中", "各月金额")
    browser.check("journey-granted")
    (claim,) = rpc(bureau, "Subsidies/ListClaims")["claims"]
    return rpc(bureau, "Subsidies/GetClaim", {"claim_id": claim["claim_id"]})["months"]


def pay_it(bureau, browser):
    browser.sign_in(bureau, "sun", "cashier")
    browser.click("先设置年度预算")
    step(browser, "设置预算", 全年预算总额="500,000", 理由="年初预算")
    browser.click("发放批次")
    step(browser, "新建批次")
    browser.see("请另一位出纳审核")
    browser.sign_in(bureau, "zhou", "cashier")
    browser.click("-1", within="待审核")
    browser.see("****1234", "没有异常")
    step(browser, "审核通过")
    step(browser, "生成银行文件")
    file = browser.download("下载银行文件")
    browser.check("journey-batch")
    return list(csv.DictReader(file.read_text("gb18030").splitlines()))


def test_from_an_empty_cluster_to_an_alarm_a_bank_file_and_a_report(bureau, browser, tmp_path):
    elder = json.loads((BUREAU / "truth.json").read_text("utf-8"))[0]
    import_the_lists(bureau, browser, elder, tmp_path)
    answer_a_gas_alarm(bureau, browser, elder)
    enact_the_allowance(bureau, browser)
    months = grant_it(bureau, browser, elder)

    *lines, total = pay_it(bureau, browser)
    assert {(it["户名"], it["身份证号"], it["账号"], it["开户行"]) for it in lines} == {payee(elder)}
    assert [round(100 * float(it["金额"])) for it in lines] == [it["due_fen"] for it in months]
    assert float(total["金额"]) >= 100 * len(lines)

    browser.sign_in(bureau, "chen")
    open_screen(browser, "报表")
    browser.fill("搜索报表", "应享尽享")
    browser.click("补贴应享尽享（按政策、街道）")
    browser.click("数据表")
    browser.see(STREET, css="tbody")
    browser.check("journey-report")
    paid = {row["街道"]: int(row["已领"]) + int(row["已领但条件待核"]) for row in table(browser)}
    assert {street: count for street, count in paid.items() if count} == {STREET: 1}

"""Subsidies in the console: a caseworker, two officers, two policy officers and two cashiers each do their part."""

import csv
import io

import pytest
from api_client import Api
from browser import DESK, TELEPHONE, rpc
from console_widgets import step
from launcher import until

POSSIBLE = "[role=group][aria-label=现在可以办理]"
REFUSED = ("status of 400", "status of 404", "status of 409")
POLICY = """
id = "{id}"
name = {{ zh = "{name}", en = "{id}" }}
for = "person"
engine = 1
{procedure}
facts."已参保" = {{ type = "yes_no", ask = ["resident"] }}
[[version]]
from = 2026-01-01
known_from = 2025-12-20
basis = {{ document = "区民〔2025〕1号" }}
need = [{{ if = "年龄 >= 80{insured}", clause = "2", say = "年满80周岁" }}]
amount = {{ give = "61元", clause = "3" }}
[[case]]
on = "2026-06"
given = {{ "出生" = 1930-01-01, "已参保" = true }}
gives = "61元"
[[case]]
on = "2026-06"
given = {{ "出生" = 1960-01-01 }}
gives = "0元"
"""


def enact(office, policy_id, name, procedure="", insured=""):
    """Puts a policy for people over 80 into force, and returns those who match it, fully or in part."""
    author = office.folder / "drafter.toml"
    text = POLICY.format(id=policy_id, name=name, procedure=procedure, insured=insured)
    if not author.exists():
        office.person("drafter", "policy_officer")
    rpc(office, "Subsidies/PushPolicy", {"text": text}, author)
    rpc(office, "Subsidies/ChangePolicy", {"policy_id": policy_id, "action": "approve"})
    found = rpc(office, "Subsidies/Match", {"policy_id": policy_id, "state": "partial" if insured else "full"})
    return [match["resident"] for match in found["matches"]]


def claims(office, policy_id):
    return rpc(office, "Subsidies/ListClaims", {"policy_id": policy_id})["claims"]


def offers(browser, *titles):
    browser.until(lambda: set(browser.text(f"{POSSIBLE} > .btn").split()) == set(titles), f"only {titles} are offered")


def prints(browser, *words):
    text = "document.querySelector('iframe')?.contentDocument.body?.innerText ?? ''"
    browser.until(lambda: all(it in browser.script(text) for it in words), f"the paper says {words}")


def rewrite(browser, old, new):
    browser.script("arguments[0].value = arguments[0].value.replace(arguments[1], arguments[2]),"
                   "arguments[0].dispatchEvent(new Event('input', {bubbles: true}))", browser.one("textarea"), old, new)


@pytest.fixture(scope="module")
def elders(office):
    return enact(office, "console_elders", "敬老金")


def test_an_application_goes_through_its_procedure_to_a_second_person_and_a_letter(office, browser, tmp_path):
    procedure = 'procedure.steps = ["受理", "入户调查", "审批"]'
    resident = enact(office, "console_care", "照护补助", procedure, " 且 已参保")[0]
    scan, empty = tmp_path / "户口簿.jpg", tmp_path / "空白.jpg"
    scan.write_bytes(bytes(range(256)) * 40)
    empty.touch()

    browser.sign_in(office, "counter", "caseworker", at="/subsidies")
    browser.see("待办")
    assert browser.text(".tabs a").split() == ["申请办理", "新申请", "公示与文书"]
    browser.click("新申请")
    browser.fill("申请人", resident)
    browser.one(".list-group button").click()
    browser.fill("补贴项目", "照护补助")
    browser.fill("已参保", "是")
    browser.fill("申请材料", [scan, empty])
    browser.click("提交申请")
    browser.see("“空白.jpg”是空文件")
    assert claims(office, "console_care") == []
    browser.click("移除", within="空白.jpg")
    browser.check("subsidies-apply")
    browser.click("提交申请", double=True)
    offers(browser, "受理", "补充申报", "登记群众异议")
    step(browser, "受理")
    step(browser, "入户调查", 核实的情况="独居，行动不便")
    offers(browser, "补充申报", "登记群众异议")
    browser.check("subsidies-claim-caseworker")
    (claim,) = claims(office, "console_care")
    assert (claim["resident"], claim["facts"], claim["waits_for"]) == (resident, ["已参保=是"], "")

    browser.sign_in(office, "examiner", "subsidy_officer", at="/subsidies/claims?policy=console_care")
    browser.see("可以审批")
    browser.check("subsidies-queue")
    browser.click(claim["name_mask"], within="照护补助")
    assert browser.download("下载", within="户口簿.jpg").read_bytes() == scan.read_bytes()
    browser.click("批准")
    browser.see("按政策本月 ¥61.00", css="[role=dialog]")
    browser.check("subsidies-grant")
    browser.click("取消")
    step(browser, "批准", 金额="150", 理由="<b>特别困难</b> (见材料)")
    browser.see("examiner 提出：批准，150元", "政策金额为 61元", "理由：<b>特别困难</b> (见材料)")
    offers(browser, "撤回意见", "补充申报", "登记群众异议")
    assert claims(office, "console_care")[0]["state"] == "waiting"

    browser.sign_in(office, "second", "caseworker", "subsidy_officer", at="/subsidies/claims?list=proposed")
    browser.click(claim["name_mask"], within="照护补助")
    browser.see("要查看金额并审批")
    browser.fill("工作身份", "补贴审核")
    browser.see("复审同意")
    browser.check("subsidies-proposal")
    step(browser, "复审同意")
    browser.see("发放中", "¥150.00", "人工核定")
    browser.check("subsidies-claim")
    browser.click("决定书")
    browser.fill("联系电话", "0571-12345")
    browser.click("更新决定书")
    prints(browser, "150元", "0571-12345")
    browser.check("subsidies-letter")
    browser.click("返回申请")
    step(browser, "登记送达")
    step(browser, "暂停发放", 理由="住院期间")
    browser.see("恢复发放")
    browser.resize(TELEPHONE)
    browser.check("subsidies-claim-telephone")
    browser.resize(DESK)
    (claim,) = claims(office, "console_care")
    assert [claim[it] for it in ("state", "confirmed_by", "amount_fen")] == ["held", "second", 15000]


def test_a_posted_application_is_challenged_and_cannot_be_granted_yet(office, browser):
    resident = enact(office, "console_posted", "慰问金", 'procedure.steps = ["公示", "审批"]')[1]
    opening = {"claim_id": "公示/1", "action": "open", "resident": resident, "policy_id": "console_posted"}
    rpc(office, "Subsidies/StepClaim", opening)
    browser.sign_in(office, "examiner", "subsidy_officer", at="/subsidies/claims?policy=console_posted")
    browser.click(claims(office, "console_posted")[0]["name_mask"], within="慰问金")
    step(browser, "公示", within="慰问金")
    step(browser, "登记群众异议", 异议内容="已搬去外地")
    browser.see("（待答复）：已搬去外地")
    step(browser, "异议不成立", 理由="上门核实仍在本区")
    browser.see("公示期满")
    offers(browser, "不予批准", "补充申报", "登记群众异议")
    browser.click("公示与文书")
    browser.click("生成公示名单")
    prints(browser, "慰问金", "61元")
    browser.check("subsidies-posting")
    assert claims(office, "console_posted")[0]["waits_for"].startswith("the end of its posting")


def test_all_who_are_entitled_are_granted_and_two_cashiers_pay_them(office, browser, elders, tmp_path):
    browser.sign_in(office, "examiner", "subsidy_officer", at="/subsidies/grant-all")
    browser.fill("补贴项目", "敬老金")
    browser.fill("理由", "免申即享")
    browser.click("先试算")
    browser.see("尚未办理", f"{len(elders)} 人", f"本月 ¥{61 * len(elders):,}.00")
    browser.check("subsidies-grant-all")
    assert claims(office, "console_elders") == []
    step(browser, "正式办理")
    browser.see("办理结果")
    granted = claims(office, "console_elders")
    assert sorted(it["resident"] for it in granted if it["state"] == "granted") == sorted(elders)
    browser.click("公示与文书")
    assert browser.download("下载决定书").read_bytes().startswith(b"%PDF")

    rpc(office, "People/SetIdentity", {"key": elders[0], "bank_account": "6200000000000001234", "bank": "炉边银行"})
    browser.sign_in(office, "drafting-cashier", "cashier", at="/subsidies")
    browser.click("资金")
    step(browser, "设置预算", 补贴项目="敬老金", 全年预算总额="100", 理由="年初预算")
    browser.see("¥100.00")
    browser.check("subsidies-funds")
    browser.click("发放批次")
    step(browser, "新建批次")
    browser.click("无银行账号")
    step(browser, "剔除此类全部", 理由="账号待补")
    browser.see("没有异常", "敬老金 1 笔")
    emptied = browser.script("location.hash").split("?")[0].rsplit("/", 1)[1]
    rpc(office, "Subsidies/StepPayout", {"action": "cancel", "batch_id": emptied, "reason": "重新制单"})
    browser.click("发放批次")
    step(browser, "新建批次")
    browser.see("请另一位出纳审核", "预算余额只有 ¥100.00")
    offers(browser, "作废")
    browser.one("input[type=search]").send_keys(elders[0] + "\n")
    browser.until(lambda: browser.text("tbody").count("敬老金") == 1, "one line")
    step(browser, "剔除", within="敬老金", 理由="账号待核")
    path = browser.script("location.hash").removeprefix("#").split("?")[0]
    batch_id = path.rsplit("/", 1)[1]

    def batch():
        return rpc(office, "Subsidies/ListBatches", {"batch_id": batch_id})["batches"][0]

    browser.sign_in(office, "approving-cashier", "cashier", at="/subsidies/batches")
    browser.see("待审核")
    browser.check("subsidies-batches")
    browser.click(batch_id)
    browser.see("新增", "审核通过")
    browser.check("subsidies-batch")
    browser.click("审核通过")
    browser.click("确认")
    browser.see("年的预算还差", css="[role=dialog]")
    browser.check("subsidies-approve", REFUSED)
    browser.fill("超预算的理由", "追加预算已批复")
    browser.click("确认")
    browser.gone("超预算的理由")
    step(browser, "生成银行文件", 文件格式="人员编号、项目")
    lines = list(csv.DictReader(io.StringIO(browser.download("下载银行文件").read_text("utf-8-sig"))))
    assert sorted(it["人员编号"] for it in lines if it["政策"] == "console_elders") == sorted(elders[1:])
    step(browser, "登记已送银行")

    answer = tmp_path / "回盘.csv"
    rows = [f"{it['流水号']},{it['金额']},{'退票,账号已销户' if it is lines[0] else '成功,'}" for it in lines]
    wrong = f"{lines[-1]['流水号']},0.01,成功,"
    answer.write_text("\n".join(["流水号,金额,状态,原因", *rows[:-1], wrong]), "gb18030")
    step(browser, "导入回盘", 银行回盘文件=answer)
    browser.see("不符 1 笔", "回盘金额 ¥0.01")
    browser.check("subsidies-answer")
    assert [batch()[it] for it in ("state", "paid", "returned", "unknown")] == ["sent", len(lines) - 2, 1, 1]
    answer.write_text("\n".join(["流水号,金额,状态,原因", *rows]), "gb18030")
    step(browser, "导入回盘", 银行回盘文件=answer)
    step(browser, "对账", 财政拨付清单=answer, 银行对账单=answer)
    browser.click("结账", within="发放批次")
    until(lambda: batch()["state"] == "closed", "the batch is closed", 30)
    assert [batch()[it] for it in ("drafted_by", "approved_by")] == ["drafting-cashier", "approving-cashier"]
    assert [batch()[it] for it in ("paid", "returned")] == [len(lines) - 1, 1]


def test_a_cashier_decides_about_a_month_that_a_list_has_paid(office, browser):
    resident = enact(office, "console_listed", "节日慰问")[0]
    claim = {"claim_id": "listed", "resident": resident, "policy_id": "console_listed"}
    rpc(office, "Subsidies/StepClaim", claim | {"action": "open"})
    month = rpc(office, "Subsidies/GetClaim", {"claim_id": "listed"})["if_granted"][-1]["month"]
    browser.sign_in(office, "examiner", "subsidy_officer", at="/subsidies/claims/listed")
    step(browser, "批准", 理由="已核对")
    Api(office).load(subsidy=[{"grant_id": "listed", "resident_key": resident, "policy_id": "console_listed",
                               "period": month, "state": "paid", "amount_fen": 6100}])
    rpc(office, "Subsidies/StepPayout", {"action": "draft", "batch_id": "listed", "month": month})
    browser.sign_in(office, "approving-cashier", "cashier", at="/subsidies/batches/listed?mark=console_listed")
    browser.see("决定之前不会列入银行文件")
    browser.check("subsidies-listed")
    step(browser, "决定", within="待决定", 如何处理="已另行发放", 理由="街道已发")
    browser.gone("决定之前不会列入银行文件")
    assert rpc(office, "Subsidies/GetClaim", {"claim_id": "listed"})["months"][-1]["paid_fen"] == 6100
    rpc(office, "Subsidies/StepPayout", {"action": "cancel", "batch_id": "listed", "reason": "测试"})


def test_a_policy_is_drafted_approved_by_a_second_person_and_a_change_is_tried(office, browser, elders):
    browser.sign_in(office, "drafter", "policy_officer", at="/subsidies")
    step(browser, "录入节假日", 年度="2098", 依据的通知="测试通知", 放假日期="2098年10月1日 至 2098-10-07")
    browser.see("2098")
    browser.check("subsidies-policies")
    browser.click("起草政策")
    browser.click("重度残疾人护理补贴", within="从范本")
    rewrite(browser, '["一级", "300元"]', '["一级", "320元"]')
    browser.click("提交待批")
    browser.see("样例与计算结果不符")
    rewrite(browser, 'gives = "300元"', 'gives = "320元"')
    browser.click("提交待批")
    browser.see("请另一位政策管理员批准", "残疾等级 一级：320元")
    offers(browser, "修改并测算", "撤销")
    browser.check("subsidies-policy", REFUSED)

    browser.click("起草与测算")
    browser.click("敬老金")
    rewrite(browser, 'give = "61元"', 'give = "71元"')
    browser.click("开始测算")
    count = len(elders)
    browser.see(f"{count} 人多得，每月共多 ¥{10 * count:,}.00", "没有人少得")
    browser.see(f"¥{61 * count:,}.00", f"¥{71 * count:,}.00")
    browser.click("性别")
    browser.see("女", css="tbody")
    browser.check("subsidies-trial")

    browser.sign_in(office, "approver", "policy_officer", language="en", at="/subsidies/policies")
    browser.click("重度残疾人护理补贴", within="To be approved")
    browser.click("Approve")
    browser.click("Confirm")
    browser.see("In force", "Accept → Check → Home visit → Decision")
    browser.check("subsidies-policy-en")
    (policy,) = rpc(office, "Subsidies/ListPolicies", {"policy_id": "disability_allowance"})["policies"]
    assert (policy["state"], policy["author"], policy["approver"]) == ("in_force", "drafter", "approver")
    assert '"320元"' in policy["text"]
    assert '"71元"' not in rpc(office, "Subsidies/ListPolicies", {"policy_id": "console_elders"})["policies"][0]["text"]

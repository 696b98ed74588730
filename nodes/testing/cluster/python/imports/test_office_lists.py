"""What a bureau's lists say reaches the money, the models and the figures. Each test has people of its own."""

import csv
import io
import zipfile
from datetime import UTC, datetime, timedelta
from functools import partial

import grpc
import pytest
from api_client import sos
from launcher import until
from office_lists import number, upload
from paying_office import OFFSET, account, key, month, paying_office, roster, take_over, who

LAYOUT = """columns = [{ title = "流水号", holds = "reference" }, { title = "户名", holds = "name" },
    { title = "账号", holds = "account" }, { title = "金额", holds = "yuan" }]"""
CARE = """
id = "care"
name.zh = "护理补贴"
for = "person"
engine = 1
case = [{ on = "2026-06", given = { "残疾等级" = "一级" }, gives = "300元" },
        { on = "2026-06", given = { "残疾等级" = "二级" }, gives = "0元" }]
[[version]]
from = 2020-01-01
known_from = 2020-01-01
basis.document = "区民〔2019〕31号"
need = [{ if = "残疾等级 == 一级", clause = "1", say = "持有一级残疾证" }]
amount = { give = "300元", clause = "2" }
"""


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with paying_office(tmp_path_factory.mktemp("lists")) as api:
        yield api


def send(api, batch):
    """Returns the lines of the bank's file."""
    api("Subsidies/StepPayout", action="draft", batch_id=batch, month=month())
    api.second("Subsidies/StepPayout", action="approve", batch_id=batch, over_budget="no budget yet")
    api("Subsidies/StepPayout", action="seal", batch_id=batch, form=LAYOUT)
    api("Subsidies/StepPayout", action="send", batch_id=batch)
    return list(csv.DictReader(api("Subsidies/ReadBatchFile", batch_id=batch)[0].data.decode().splitlines()))


def yuan(lines, at):
    return sum(float(it["金额"]) for it in lines if it["账号"] == account(at))


def measure_status(api, measure, until=0):
    query = f"SELECT {measure}_status AS it FROM metrics('{measure}', until := '{month(until)}')"
    return api.secure.sql(query)[0]["it"]


def reply(api, batch, rows):
    return api("Subsidies/StepPayout", action="answer", batch_id=batch,
               answer="\n".join(["收款账号,户名,交易金额,处理结果,失败原因", *rows]))


def test_payment_ends_on_the_rows_own_date_and_one_wrong_death_is_reversed(api):
    take_over(api, range(5), ago=4)
    upload(api, "迁出名单.csv", ["姓名,身份证号,迁出日期", f"{who(0)},{month(3)}-10"])
    upload(api, "高龄津贴停发名单.csv", ["姓名,身份证号,停发原因,停发月份", f"{who(1)},病故,{month(1)}"])
    upload(api, "死亡核查表.csv", ["姓名,身份证号,核查结果,死亡日期", f"{who(2)},健在,",
                                   *(f"{who(at)},已死亡,{month(4)}-05" for at in (3, 4))])
    api.secure.done("person", "reinstate", key(api, 3), "--reason", "上门见到本人")
    lines = send(api, "ends")
    assert [yuan(lines, at) for at in range(5)] == [200, 300, 500, 500, 100]
    upload(api, "死亡核查表.csv", ["姓名,身份证号,核查结果,死亡日期", f"{who(3)},已死亡,{month(1)}-05"])
    assert api.secure.sql(f"FROM v_population WHERE resident_key = '{key(api, 3)}' AND is_alive") == []


def test_an_undone_typo_is_not_paid_and_a_month_in_the_title_dates_a_list(api):
    def income(ago, amount):
        lines = ["户主姓名,身份证号,保障人口,人均收入", f"{who(5)},1,{amount}"]
        return upload(api, f"{month(ago).replace('-', '年')}月低保名册.csv", lines).id

    income(3, 700)
    income(5, 500)
    take_over(api, [5], ago=2, policy="dibao")
    typo = income(2, 70)
    assert api("Subsidies/StepPayout", action="draft", batch_id="typo", month=month()).batch.fen == 309_000
    api("Subsidies/StepPayout", action="cancel", batch_id="typo", reason="录入错误")
    api("Imports/Undo", id=typo)
    assert yuan(send(api, "undone"), 5) == 1_200


def test_assistance_is_unknown_before_its_first_list_and_for_a_class_without_one(api):
    asked = [("dibao_people", 1), ("dibao_people", 7), ("tekun_people", 1)]
    assert [measure_status(api, *it) for it in asked] == ["ok", "no_history", "missing"]


def test_merged_people_with_grants_are_paid_once_for_each_month(api):
    take_over(api, [6], ago=1)
    send(api, "first")
    take_over(api, [7], ago=2)
    api("Imports/Merge", duplicate=key(api, 6), survivor=key(api, 7))
    assert [(it["账号"], it["金额"]) for it in send(api, "merged")] == [(account(7), "100.00")]


def test_a_reply_by_account_closes_one_and_the_sons_account_has_his_name(api):
    take_over(api, [8, 9], ago=1)
    rows = [f"{it['账号']},{it['户名']},{it['金额']}," + ("失败,账户已销户" if it["账号"] == account(8) else "成功,")
            for it in send(api, "bank")]
    with pytest.raises(grpc.RpcError, match="fit 2 lines of the batch, and 1 of"):
        reply(api, "bank", rows[:1])
    assert reply(api, "bank", rows[::-1]).batch.state == "answered"
    upload(api, "花名册.csv", roster([8]))
    take_over(api, [10])
    assert [it["账号"] for it in send(api, "closed")] == [account(10)]
    upload(api, "账户.csv", ["姓名,身份证号,开户人,银行账号", f"{who(8)},沈建国,{account(99)}"])
    assert [(it["户名"], it["账号"]) for it in send(api, "son")] == [("沈建国", account(99))] * 2


def test_a_held_row_is_explained_in_chinese_and_the_answers_are_remembered(api):
    lines = ["姓名,身份证号,年审标记", f"{who(11)},甲", f"{who(12)},乙"]
    responses = api("Imports/Import", file="特困名单.csv", data="\n".join(lines).encode())
    workbook = zipfile.ZipFile(io.BytesIO(b"".join(it.rejected_workbook for it in responses)))
    assert "“年审标记”一列未被读取" in workbook.read("xl/sharedStrings.xml").decode()
    upload(api, "特困名单.csv", lines, answers=["年审标记=state", "年审标记:甲=正常", "年审标记:乙=停发"])
    upload(api, "特困名单.csv", [lines[0], f"{who(11)},乙", f"{who(13)},甲"])
    assisted = api.secure.sql("SELECT resident_key FROM resident JOIN household USING (household_id) "
                              "WHERE assist_class = 'tekun'")
    assert assisted == [{"resident_key": key(api, 13)}]
    assert [measure_status(api, "tekun_people", ago) for ago in (0, 1)] == ["ok", "no_history"]


def test_three_models_score_what_was_imported(api):
    upload(api, "社会组织名录.csv", ["社会组织名称,统一社会信用代码", "春晖服务中心,52990121MJ0000002X"])
    upload(api, "服务工单.csv", ["工单编号,姓名,身份证号,服务机构,服务项目,服务开始时间,服务金额,满意度",
                                 f"GD1,{who(14)},春晖服务中心,助洁,{month(1)}-02 09:00,35,不满意"])
    upload(api, f"{month(1)}活动月报.csv", ["社会组织名称,活动次数,服务人次,活动经费", "春晖服务中心,3,90,2000"])
    upload(api, "高龄津贴申请台账.csv", ["姓名,身份证号,申请日期,审批结果", f"{who(14)},{month(1)}-03,待审批"])
    assert api.secure.sql("SELECT policy_id, state FROM subsidy") == [{"policy_id": "old_age", "state": "review"}]
    scored = """SELECT DISTINCT model FROM score
                WHERE entity IN ('GD1', '52990121MJ0000002X', (SELECT grant_id FROM subsidy))"""
    wanted = {"satisfaction", "activity", "subsidy_approval"}
    until(lambda: {it["model"] for it in api.secure.sql(scored)} >= wanted, "all three have scored", 30)


def test_figures_say_what_they_rest_on(api):
    status = partial(measure_status, api)
    assert [status("widowed_elders"), status("elder_share")] == ["missing", "missing"]
    assert [status("elders", 8), status("elders", 12)] == ["ok", "no_history"]
    upload(api, "婚姻.csv", ["姓名,身份证号,婚姻状况", *(f"{who(at)},已婚" for at in range(15, 20))])
    assert status("widowed_elders") == "filled_20"
    warnings = "SELECT state FROM planning.warnings(report := 'site-choice') WHERE input = 'building_coordinates'"
    assert api.secure.sql(warnings) == [{"state": "missing"}]
    upload(api, "坐标.csv", ["地址,经度,纬度", "银河社区桂语苑16幢,120.26,30.18"], answers=["datum=wgs84"])
    assert api.secure.sql(warnings) == [{"state": "incomplete"}]
    page = api.secure.done("report", "render", "site-plan", "--as", "html", "--language", "en", "--out", "-")
    assert "Grey dots: homes" in page and 'r="2"' in page
    assert api("Reports/Query", report_id="site-plan").homes == [120.26, 30.18]
    projected = "SELECT max(aged_60) AS it FROM planning.population_projection(census := '{}', until_year := 2070)"
    # Everybody on these lists is over 80, so the coming years are unknown until a census has all ages below that.
    censuses = ("", "55-59:1000", "55-59:1000,60-79:0")
    without, with_gap, with_census = (api.secure.sql(projected.format(it))[0]["it"] for it in censuses)
    assert without == with_gap < 20 and 900 < with_census < 1_020


def test_a_closed_months_payments_outlast_the_next_register_but_not_an_undo(api):
    def register(ago):
        return upload(api, "补贴发放.csv", ["补贴记录编号,身份证号,政策编号,所属月份,金额,发放状态",
                                            f"g1,{number(15)},heating,{month(ago)},100,已发放"]).id

    register(3)
    api("Imports/Undo", id=register(2))
    register(1)
    upload(api, "补贴发放.csv", ["补贴记录编号,身份证号,政策编号,金额,发放日期",
                                 f"g2,{number(15)},meals,50,{month(9)}-01",
                                 f"g3,{number(16)},meals,50,{month(1)}-01"])
    assert measure_status(api, "benefits_paid", 9) == "partial", "a list of last payments lacks earlier ones"
    paid = api.secure.sql("SELECT period FROM v_payment WHERE policy_id = 'heating' ORDER BY 1")
    assert [it["period"] for it in paid] == [month(3), month(1)]
    with api.connect() as connection, connection.cursor() as cursor:
        cursor.execute(f"FROM metrics('benefits_paid', until := '{month(3)}')")
        table = cursor.fetch_arrow_table()
    assert table["benefits_paid"].to_pylist() == [10_000]
    assert table.schema.metadata[b"hearth.units"] == b"benefits_paid: fen"


def test_a_take_over_and_a_banks_reply_remember_their_answers(api):
    def outcomes(at, **more):
        table = f"姓名,身份证号,年审标记\n{who(at)},甲".encode()
        request = {"policy_id": "old_age", "table": table, "month": month(), "reason": "接管"}
        return [it.outcome for it in api("Subsidies/GrantMany", **request, **more).outcomes]

    def answer(batch, lines, returned="", **more):
        rows = [f"{it['流水号']},{it['金额']},S,{returned}" for it in lines]
        text = "\n".join(["流水号,AMT,RC,退汇日期", *rows])
        return api("Subsidies/StepPayout", action="answer", batch_id=batch, answer=text, **more).batch.state

    upload(api, "花名册.csv", roster(range(30, 33)))
    words = ["年审标记=state", "年审标记:甲=正常"]
    assert outcomes(30, answers=words, dry_run=True) + outcomes(30) == ["granted", "skipped"]
    assert outcomes(30, answers=words) == ["granted"]
    lines, columns = send(api, "coded"), ["AMT=amount", "RC=state", "RC:S=成功"]
    for more, why in [({"answers": [*columns, "AMT:1=2"]}, "column of states"), ({"answers": ["X=state"]}, "column X"),
                      ({"answers": columns, "returned": "2026-12-01"}, "退汇日期 is not read")]:
        with pytest.raises(grpc.RpcError, match=why):
            answer("coded", lines, **more)
    assert answer("coded", lines, answers=columns) == "answered"
    assert outcomes(31) == ["granted"] and answer("again", send(api, "again")) == "answered"
    for heading, cell in (("状态", "失败"), ("冲正标志", "Y"), ("实际入账", 0)):
        with pytest.raises(grpc.RpcError, match=f"{heading} is not read"):
            api("Subsidies/StepPayout", action="answer", batch_id="again",
                answer=f"流水号,AMT,RC,{heading}\nagain-000001,100,S,{cell}")
    assert outcomes(32, answers=["年审标记=unknown"]) == ["skipped"]


def test_a_feed_has_the_imports_words_and_questions(api, tmp_path):
    def load(feed, *lines, answers=()):
        (tmp_path / "rows.csv").write_text("\n".join(lines), "utf-8")
        flags = (f"--answer={it}" for it in answers)
        return api.secure.run("feed", "load", feed, tmp_path / "rows.csv", "--day", f"{month(1)}-01", *flags)

    for table in ("resident", "household"):
        api("Feeds/Push", spec=f'feed = "{table}"\nversion = 1\ndepartment = "公安"\ntable = "{table}"')
    assert "is read as income_pc" in load("household", "household_id,家庭年人均收入（元）", "fed,8400").stderr
    assert api.secure.sql("SELECT income_pc FROM household WHERE household_id = 'fed'") == [{"income_pc": 700}]
    assert "[units]" in load("household", "household_id,进项(万元)", "fed,1", answers=["进项(万元)=income_pc"]).stderr
    rows = ("居民编号,性别,比对情形", "fed1,女,", "fed2,女,已故")
    stored = "SELECT status FROM resident WHERE resident_key = '{}'"
    held = load("resident", *rows).stderr
    assert "--answer '比对情形=CHOICE'" in held
    assert [api.secure.sql(stored.format(it)) for it in ("fed1", "fed2")] == [[{}], []], held
    assert load("resident", *rows, answers=["比对情形=status", "比对情形:乙=moved"]).returncode == 0
    load("resident", rows[0], "fed3,女,乙")
    assert [api.secure.sql(stored.format(it))[0]["status"] for it in ("fed2", "fed3")] == ["deceased", "moved"]


def test_a_later_visit_settles_a_missed_one_and_the_list_has_its_day(api):
    resident, met = key(api, 16), datetime.now(UTC) - timedelta(40)
    weekly = {"resident_key": resident, "tier": "weekly", "due": met.date() - timedelta(7)}
    api.load(visit=[{"visit_id": "made", "done_ts": met, **weekly}, {"visit_id": "missed", "done_ts": None, **weekly}])
    (due,) = (it for it in api("FieldWork/ListVisits").visits if it.person.resident_key == resident)
    assert due.last_seen == f"{met + timedelta(hours=OFFSET):%F}"
    assert "missed" not in str(api.secure.sql(f"SELECT actions FROM portrait('{resident}')"))
    assert api.secure.sql("FROM v_next_actions WHERE id = 'missed'") == []


def test_an_export_has_the_readings_of_a_merged_duplicate(api):
    duplicate, survivor = key(api, 18), key(api, 19)
    api.load(device=[{"device_id": "watch-18", "kind": "wearable", "wearer_key": duplicate}])
    api("Events/Append", events=[sos("watch-18") | {"kind": "heart_rate", "value": 71}])
    api("Imports/Merge", duplicate=duplicate, survivor=survivor)
    parts = api("Privacy/Export", resident_key=survivor)
    exported = [row for it in parts if it.table == "sensor_event" for row in it.rows]
    assert len(exported) == 1 and "watch-18" in exported[0]


def test_a_letter_names_the_list_that_each_fact_came_from(api):
    pushed = api("Subsidies/PushPolicy", text=CARE)
    api.second("Subsidies/ChangePolicy", policy_id=pushed.policy_id, digest=pushed.digest, action="approve")
    upload(api, "花名册.csv", roster([77]), day=f"{month(3)}-01", answers=["registration=community"])
    disabled = ["姓名,残疾证号,残疾类别,残疾等级", f"{who(77)}41,肢体,一级"]
    (listed,) = upload(api, "持证残疾人名单.csv", disabled, day=f"{month(2)}-20").lists
    (later,) = upload(api, "花名册.csv", roster([77]), day=f"{month(1)}-07").lists
    api("Subsidies/StepClaim", action="open", claim_id="sources", resident=key(api, 77), policy_id=pushed.policy_id)
    decision = api.second("Subsidies/StepClaim", action="grant", claim_id="sources", reason="已核对").decision_id
    text = api("Subsidies/GetPaper", decision_id=decision).text
    (line,) = [it for it in text.splitlines() if it.strip().startswith("残疾等级")]
    assert listed.department != later.department and listed.department in line and "20日" in line, text

"""The console's reports: the catalogue, exports, schedules, charts of one's own, SQL and sites."""

import csv
import json
from datetime import datetime, timedelta

import openpyxl
from api_client import Api
from browser import DESK, TELEPHONE, rpc
from console_widgets import table
from selenium.webdriver import ActionChains, Keys


def login(office, name):
    return office.folder / f"{name}.toml"


def page_text(browser):
    return browser.script("document.querySelector('iframe')?.contentDocument.body?.innerText") or ""


def rows_of(file):
    return list(csv.reader(file.read_text("utf-8-sig").splitlines()))


def test_an_analyst_finds_a_report_drills_down_exports_and_schedules_it(office, browser):
    browser.sign_in(office, "report-analyst", "analyst", at="/reports").see("养老服务")
    browser.check("reports-catalogue")
    browser.fill("搜索报表", "没有这样的报表")
    browser.see("没有找到报表")
    browser.fill("搜索报表", "独居")
    browser.click("养老服务")
    browser.fill("主题", "独居老年人")
    browser.until(lambda: browser.text(".reports-card h2") == "独居老年人", "one family is left")
    browser.click("分地区")
    browser.until(lambda: "独居老年人：分地区" in page_text(browser), "the page is shown")
    browser.one(".reports-drill a")
    browser.check("reports-report")

    browser.click("数据表")
    street = browser.until(lambda: table(browser), "rows")[0]["地区"]
    browser.click(street, within=street)
    browser.until(lambda: (rows := table(browser)) and rows[0]["地区"] != street, "the street's communities")
    region = browser.script("new URLSearchParams(location.hash.split('?')[1]).get('region')")
    browser.fill("截止日期", "2026-06-30")
    browser.click("查询", within="统计周期")
    browser.until(lambda: "until=2026-06-30" in browser.script("location.hash"), "the address has the day")
    expected = office.sql("SELECT region_name, elders_alone FROM planning.living_alone_places("
                          f"region := '{region}', level := 'community', until := '2026-06-30')")
    expected = [(row["region_name"], str(row["elders_alone"])) for row in expected]
    assert expected
    shown = [(name.partition(" (")[0], count) for name, count in expected]
    browser.until(lambda: [(row["地区"], row["独居老年人（人）"]) for row in table(browser)] == shown, shown)
    browser.check("reports-table")

    exported = browser.download("导出 CSV")
    assert street in exported.name and "2026-06-30" in exported.name
    head, *rows = rows_of(exported)
    assert head[0] == "区划代码" and [tuple(row[1:3]) for row in rows] == expected
    sheet = openpyxl.load_workbook(browser.download("导出 Excel")).worksheets[0]
    assert (sheet["B2"].value, str(sheet["C2"].value)) == expected[0]
    assert browser.download("导出 PDF").read_bytes().startswith(b"%PDF")
    family = rpc(office, "Reports/Search", {"family": "living_alone"})["reports"]
    sheets = openpyxl.load_workbook(browser.download("导出整套工作簿")).sheetnames
    assert sum(name[0].isdigit() for name in sheets) == len(family) > 1

    browser.click("定时生成")
    browser.see("固定日期")
    browser.fill("频率", "每周一")
    browser.check("reports-schedule")
    browser.click("保存", double=True)
    browser.see("已保存")
    analyst = login(office, "report-analyst")
    [made] = rpc(office, "Reports/ListSchedules", login=analyst)["schedules"]
    assert (made["report_id"], made["schedule"]) == ("living-alone-places", "mon 07:00")
    assert made["parameters"] == {"region": region, "level": "community", "until": "2026-06-30"}

    # The form's times are whole minutes, which is too long to wait for.
    now = datetime.fromisoformat(office.sql("SELECT local_time(now())::VARCHAR AS now")[0]["now"])
    again = {name: made[name] for name in ("schedule_id", "report_id", "parameters")}
    rpc(office, "Reports/SetSchedule", {**again, "schedule": f"daily {now + timedelta(seconds=5):%T}"}, analyst)
    wanted = {"schedule_id": made["schedule_id"]}
    [edition] = browser.until(lambda: rpc(office, "Reports/ListEditions", wanted, analyst)["editions"], "an edition")
    browser.go("/reports/my/schedules")
    browser.click("查看各期")
    browser.see("的各期")
    browser.check("reports-schedules")
    minute = edition["parameters"]["known_at"][:16].replace("T", " ")
    browser.click(minute, within="的各期")
    browser.until(lambda: minute in page_text(browser), "the edition is shown")
    browser.driver.back()
    browser.click("删除")
    browser.click("确认")
    browser.see("还没有定时报表")
    assert rpc(office, "Reports/ListSchedules", login=analyst)["schedules"] == []


def test_a_planner_is_offered_only_what_protected_figures_allow(office, browser):
    browser.sign_in(office, "report-planner", "planner", language="en", at="/reports/elder-pyramid?-view=table")
    browser.see("rounded down to tens")
    months = browser.script("[...document.querySelector('[name=on_day]').options].map((it) => it.value)")
    assert months[1] < office.sql("SELECT strftime(local_day(), '%Y-%m') AS month")[0]["month"]
    browser.fill(browser.script("document.querySelector('[name=min_age]').labels[0].innerText"), "80")
    browser.click("Run")
    browser.until(lambda: "min_age=80" in browser.script("location.hash"), "the address has the age")
    browser.see("hidden", css="table")
    assert "SQL" not in browser.text() and "As known at" not in browser.text()
    browser.resize(TELEPHONE)
    browser.check("reports-planner-telephone")
    browser.resize(DESK)
    browser.go("/reports/elder-pyramid?min_age=62")
    browser.see("Not accepted", "60, 65")
    browser.go("/reports/no-such-report")
    browser.see("Not found")


def test_a_chart_of_ones_own_is_pinned_to_a_page(office, browser):
    browser.sign_in(office, "chart-officer", "duty_officer", at="/reports/tools/chart").see("先选一个指标")
    browser.fill("按名称筛选", "独居")
    browser.fill("指标", "独居老年人")
    browser.fill("分组", "年龄段")
    browser.fill("再细分", "性别")
    browser.see("独居老年人：按年龄段、性别")
    browser.one("main canvas")
    browser.check("reports-chart")
    browser.click("查看数字")
    [row] = office.sql("SELECT elders_alone FROM metrics('elders_alone', filter := 'age_band=80-84;sex=F')")
    shown = {(each["年龄段"], each["性别"]): each["独居老年人（人）"] for each in table(browser)}
    assert shown["80–84岁", "女"] == str(row["elders_alone"])

    for title in ("<i>独居</i>", "趋势"):
        browser.click("固定到看板")
        browser.fill("图表标题", title)
        browser.fill("看板名称", "例会")
        browser.click("固定", double=True)
        browser.gone("图表标题")
        browser.fill("分组", "时间")

    def pinned():
        pages = rpc(office, "Reports/ListPages", login=login(office, "chart-officer"))["pages"]
        return [(page["name"], chart["title"]) for page in pages for chart in json.loads(page["content"])["charts"]]

    assert pinned() == [("例会", "<i>独居</i>"), ("例会", "趋势")]
    browser.sign_in(office, "chart-officer", at="/reports/my/pages")
    browser.until(lambda: browser.script("document.querySelectorAll('main canvas').length") == 2, "both charts")
    browser.see("<i>独居</i>")
    browser.check("reports-pages")
    browser.click("前移")
    browser.until(lambda: browser.text("main h2").startswith("趋势"), "the order changes")
    browser.click("移除", within="<i>独居</i>")
    browser.click("确认")
    browser.gone("<i>独居</i>")
    assert pinned() == [("例会", "趋势")]


def test_the_sql_editor_runs_cancels_and_exports(office, browser):
    browser.sign_in(office, "sql-analyst", "analyst", at="/reports/tools/sql")
    browser.fill("查找表或列", "出生年月")
    browser.click("resident")
    browser.fill("SQL 语句", "SELECT '=1+1' AS formula, NULL AS nothing, min(")
    browser.click("birth_ym")
    browser.press(") AS oldest FROM resident")
    browser.one("textarea").send_keys(Keys.CONTROL, Keys.ENTER)
    oldest = office.sql("SELECT min(birth_ym) AS oldest FROM resident")[0]["oldest"]
    rows = browser.until(lambda: table(browser), "a result")
    assert rows == [{"formula": "=1+1", "nothing": "NULL", "oldest": oldest}]
    browser.check("reports-sql")
    assert rows_of(browser.download("导出 CSV")) == [["formula", "nothing", "oldest"], ["'=1+1", "", oldest]]

    browser.fill("SQL 语句", "SELECT sum(hash(range)) FROM range(100000000000)")
    browser.click("运行")
    browser.click("取消")
    browser.see("已取消")
    browser.fill("SQL 语句", "FROM range(10001)")
    browser.click("运行")
    browser.see("只返回了前 10,000 行")
    browser.fill("SQL 语句", "SELECT disab_type FROM resident LIMIT 1")
    browser.click("运行")
    browser.see("结果中为空值：resident.disab_type")
    browser.fill("SQL 语句", "SELECT sex，birth_ym FROM resident")
    browser.click("运行")
    browser.see("全角标点")
    browser.fill("SQL 语句", "SELECT colour FROM resident")
    browser.click("运行")
    browser.see("没有名为 colour 的列", css="main [role=alert]")
    assert table(browser) == []
    browser.reload()
    assert browser.one("textarea").get_attribute("value") == "SELECT colour FROM resident"


def test_a_planner_tries_candidate_sites_on_the_map(office, browser):
    [middle] = office.sql("SELECT median(lon) AS lon, median(lat) AS lat FROM building")
    Api(office).load(organisation=[{"org_id": "map-canteen", "kind": "canteen", "name": "东门食堂", "capacity": 30}],
                     organisation_place=[{"org_id": "map-canteen", **middle}])
    browser.sign_in(office, "site-planner", "planner", at="/reports/tools/sites")
    browser.fill("步行可达", "20000")
    browser.fill("需要服务的比例", "100")
    browser.click("更多条件")
    browser.fill("已有站点", "老年食堂")
    browser.fill("预算", "450000")
    browser.click("计算方案")
    browser.until(lambda: "budget_yuan" in browser.script("location.hash") and table(browser), "a plan")
    for name, cost in (("公园", "400000"), ("学校", "550000")):
        ActionChains(browser.driver).move_to_element(browser.one("main canvas")).click().perform()
        browser.fill("名称", f"{name}:东")
        browser.fill("可服务人数", "80")
        browser.fill("造价", cost)
        browser.click("添加")
        browser.see("名称中不能有")
        browser.fill("名称", name)
        browser.click("添加")
        browser.see(name, css="table")
    plan = {row["站点"]: row for row in table(browser)}
    candidates = browser.script("new URLSearchParams(location.hash.split('?')[1]).get('candidates')")
    lon, lat = map(float, candidates.split(":")[1:3])
    assert abs(lon - middle["lon"]) < 0.1 and abs(lat - middle["lat"]) < 0.1
    assert [(plan[name]["方案"], plan[name]["服务人数"]) for name in ("东门食堂", "公园", "学校")] == [
        ("已有", "30"), ("新建", "80"), ("未入选", "0")]
    served = sum(int(row["服务人数"]) for row in plan.values())
    browser.see("是估计值", f"服务人数合计\n≈{served}", "可达老人下限")
    browser.check("reports-sites")
    browser.click("报表目录")
    browser.click("站点规划")
    browser.see("公园", "学校", css="table")
    browser.until(lambda: browser.script("document.querySelector('[href*=site-coverage][href*=candidates]') !== null"),
                  "the coverage gets the new site")
    browser.click("移除", within="公园")
    browser.gone("公园")
    browser.click("完整报表")
    browser.until(lambda: "学校" in page_text(browser), "the report has the same candidates")

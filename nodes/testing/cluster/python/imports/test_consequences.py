"""What `import --check` announces is what the import then does to people and to their money."""

import json
from collections import Counter

import pytest
from api_client import EAST, WEST
from office_lists import number, upload
from paying_office import key, month, paying_office, roster, take_over, who


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with paying_office(tmp_path_factory.mktemp("consequences")) as api:
        upload(api, "低保名册.csv", incomes({5: 700, 6: 600, 7: 500}), day=f"{month(6)}-01")
        upload(api, "设备.csv", ["IMEI,设备类型,姓名,身份证号", f"860000000000001,紧急按钮,{who(1)}"],
               day=f"{month(6)}-01")
        take_over(api, range(4), ago=4)
        take_over(api, [5, 6, 7], ago=4, policy="dibao")
        yield api


def incomes(of):
    return ["户主姓名,身份证号,保障人口,人均收入", *(f"{who(at)},1,{yuan}" for at, yuan in of.items())]


def review(api):
    """The lines of a draft for this month, which is cancelled again."""
    api.drafts = getattr(api, "drafts", 0) + 1
    batch = f"draft-{api.drafts}"
    api("Subsidies/StepPayout", action="draft", batch_id=batch, month=month())
    lines = [line for it in api("Subsidies/ReviewBatch", batch_id=batch) for line in it.lines]
    api("Subsidies/StepPayout", action="cancel", batch_id=batch, reason="only a look")
    return lines


def due_this_month(api):
    """By the policy: a cut is still paid until a clerk decides it."""
    due = Counter()
    for line in review(api):
        due[line.resident, line.policy_id] += line.policy_fen * (line.month == month())
    return due


def living_here(api):
    return {it["resident_key"] for it in api.secure.sql("FROM v_population WHERE lives_here")}


@pytest.mark.parametrize(("file", "lines", "expected"), [
    ("死亡名单.csv", ["姓名,身份证号,死亡日期", f"{who(0)},{month(2)}-05"], {"dies": 1, "money_stops": 1}),
    ("迁出名单.csv", ["姓名,身份证号,迁出日期", f"{who(1)},{month(2)}-05"],
     {"leaves": 1, "money_stops": 1, "loses_monitoring": 1}),
    ("低保名册.csv", incomes({5: 800, 6: 1200, 7: 500}), {"money_changes": 1, "money_stops": 1}),
    ("低保名册.csv", incomes({6: 900}), {"money_starts": 1}),
])
def test_the_check_announces_what_the_import_does(api, file, lines, expected):
    due, here = due_this_month(api), living_here(api)
    checked = upload(api, file, lines, check=True, day=f"{month(1)}-01")
    assert {it.kind: it.people for it in checked.consequence_totals} == expected
    assert (due_this_month(api), living_here(api)) == (due, here)
    upload(api, file, lines, day=f"{month(1)}-01")
    after = due_this_month(api)
    announced = {(it.key, it.policy_id): (it.before_fen, it.after_fen) for it in checked.consequences if it.policy_id}
    assert announced == {it: (due[it], after[it]) for it in {*due, *after} if due[it] != after[it]}
    assert {it.key for it in checked.consequences if it.kind in ("dies", "leaves")} == here - living_here(api)
    assert {(it.line > 1, it.community, len(it.birth_ym)) for it in checked.consequences} == {(True, "银河社区", 7)}


def test_a_feed_manager_sees_changes_of_money_in_tens(api):
    manager = api.account("keeper", "feed_manager")
    for people, expected in ((range(2, 4), []), (range(2, 16), [("money_stops", 10, 0, True)])):
        rows = ["姓名,身份证号,迁出日期", *(f"{who(at)},{month(2)}-05" for at in people)]
        checked = upload(manager, "迁出名单.csv", rows, check=True)
        money = [it for it in checked.consequence_totals if it.kind.startswith("money")]
        assert [(it.kind, it.people, it.fen, it.is_rounded) for it in money] == expected
        assert {it.kind for it in checked.consequences} == {"leaves"}


def test_a_list_with_another_amount_marks_the_line_before_approval(api):
    def marked():
        return [line.resident for line in review(api) if "list_differs" in line.exceptions]

    for stated, expected in ((450, [key(api, 7)]), (600, [])):
        upload(api, "低保名册.csv", ["户主姓名,身份证号,保障人口,人均收入,月保障金", f"{who(7)},1,500,{stated}"])
        assert marked() == expected


def test_a_new_word_is_asked_about_once(api):
    def visits(ago, **options):
        lines = ["身份证号,探访时间,探访结果", *(f"{number(at)},{month(ago)}-03,{word}"
                                                 for at, word in ((8, "正常"), (9, "敲门无人应答")))]
        return upload(api, "探访记录.csv", lines, **options)

    assert [it.subject for it in visits(2).new_words] == ["探访记录.csv:探访结果:敲门无人应答"]
    assert visits(2, answers=["探访结果:敲门无人应答=not_at_home"]).new_words == []
    assert visits(1).new_words == []
    assert api.secure.sql("SELECT count(*) AS n, count(*) FILTER (met) AS met FROM v_visit") == [{"n": 4, "met": 2}]


def test_an_ordinary_ledger_of_applications_gets_the_policys_conditions_and_names_what_is_missing(api):
    lines = ["姓名,身份证号,补贴类型,申请日期,审批状态", f"{who(10)},old_age,{month()}-01,待审核",
             f"{who(11)},dibao,{month()}-01,待审核"]
    answers = api("Imports/Import", file="申请台账.csv", data="\n".join(lines).encode())
    found = api.secure.sql('SELECT policy_id, "match" FROM subsidy ORDER BY 1')
    assert [it["match"] == "full" for it in found] == [False, True]
    assert "1 applications lack 人均月收入" in str(answers)


def test_a_stop_ends_what_the_same_months_list_of_recipients_says(api):
    title = f"{month().replace('-', '年')}月低保"
    upload(api, f"{title}名册.csv", incomes({12: 900}))
    upload(api, f"{title}停保名单.csv", ["户主姓名,身份证号,家庭人口,停保原因", f"{who(12)},1,停发"])
    assert api.secure.sql("SELECT assist_class FROM household JOIN resident USING (household_id) "
                          f"WHERE resident_key = '{key(api, 12)}'") == [{"assist_class": "none"}]


@pytest.mark.parametrize(("file", "headings", "cells"), [
    ("未死亡人员名单.csv", "", ""), ("未纳入低保人员名单.csv", ",家庭人口", ",1"),
    ("失独家庭名单.csv", ",子女姓名,死亡时间", f",郑小明,{month(1)}-01"),
    ("残疾证到期未换证名单.csv", ",残疾类别,残疾等级", ",肢体,一级"),
    ("高龄津贴退票名单.csv", ",补贴项目,所属月份,金额,发放时间", f",old_age,{month(1)},100,{month(1)}-10"),
    ("助餐记录.csv", ",食堂名称,餐次,菜品", ",银河食堂,午餐,套餐"),
])
def test_a_list_that_may_mean_something_else_is_asked_about(api, file, headings, cells):
    answers = api("Imports/Import", file=file, data=f"姓名,身份证号{headings}\n{who(13)}{cells}".encode())
    assert not answers[-1].HasField("receipt") and "which kind of list" in str(answers)


@pytest.mark.parametrize(("file", "headings", "cells"), [
    ("低保名册.csv", "保障人口,人均收入(元/季)", "1,1800"),
    (f"{month(1)}服务工单.csv", "服务项目,服务日期,是否完成", f"助洁,{month(1)}-02,否"),
    ("迁出名单.csv", "迁出日期,迁往地", f"{month(1)}-02,临江区"),
])
def test_a_row_that_an_unread_cell_puts_in_doubt_stays_out(api, file, headings, cells):
    assert [it.rejected for it in upload(api, file, [f"姓名,身份证号,{headings}", f"{who(13)},{cells}"]).lists] == [1]


def test_lists_of_one_street_or_half_a_month_leave_the_figure_partial(api):
    def status_after(measure, file, headings, rows, **options):
        upload(api, f"{file}.csv", [f"姓名,身份证号,{headings}", *(f"{who(at)},{it}" for at, it in rows)], **options)
        return api.secure.sql(f"SELECT {measure}_status AS it FROM metrics('{measure}', until := '{last}')")[0]["it"]

    def orders(day):
        return "服务项目,服务日期", [(at, f"助洁,{day}") for at in (15, 21)]

    last, title, before = month(3), f"{month(3).replace('-', '年')}月", f"{month(4)}-01"
    upload(api, "区划.csv", ["code,name", f"{WEST[:9]},西山街道", f"{WEST},西山社区"])
    upload(api, "花名册.csv", [it.replace(EAST, WEST) for it in roster([20, 21])], day=f"{month(8)}-01")
    assert status_after("deaths", f"{title}东湖街道死亡名单", "死亡日期", [(14, f"{last}-05")]) == "partial"
    assert status_after("deaths", f"{title}西山街道死亡名单", "死亡日期", [(20, f"{last}-05")]) == "ok"
    status_after("services", "服务工单", *orders(before))
    assert status_after("services", f"{title}上半月服务工单", *orders(f"{last}-05")) == "partial"
    assert status_after("services", f"{title}下半月服务工单", *orders(f"{last}-20"), answers=[f"months={last}"]) == "ok"
    upload(api, "低保名册.csv", incomes({5: 800}), day=before)  # Settles the rows that another test left out.
    assert status_after("tekun_people", "东湖街道特困人员名单", "家庭人口", [(16, 1)], day=before) == "partial"
    assert status_after("tekun_people", "西山街道特困人员名单", "家庭人口", [(21, 1)], day=before) == "ok"
    status_after("deaths", f"{month(1).replace('-', '年')}月东湖街道死亡名单", "死亡日期", [(13, f"{month(1)}-05")])
    (row,) = api.secure.sql(f"FROM metrics('deaths', until := '{month(1)}', compare := 'previous')")
    assert (row["deaths_status"], row["deaths_previous"], row.get("deaths_change")) == ("partial", 1, None)


def test_nobody_counts_as_living_with_others_if_the_roster_does_not_say(api):
    rows = api.secure.sql("FROM metrics('residents', by := 'lives_alone')")
    assert [row.get("lives_alone") for row in rows if row["residents"]] == [None]


def load(api, tmp_path, feed, table, lines, *options):
    """Declares the feed and runs `feed load`. Returns what it printed."""
    (tmp_path / "feed.toml").write_text(f'feed = "{feed}"\nversion = 1\ndepartment = "民政"\ntable = "{table}"')
    if feed not in api.secure.done("feed", "list"):
        api.secure.done("feed", "push", tmp_path / "feed.toml")
    (tmp_path / "rows.csv").write_text("\n".join(lines))
    done = api.secure.run("feed", "load", feed, tmp_path / "rows.csv", "--day", f"{month()}-01", *options)
    return done.stdout + done.stderr


def test_the_check_of_a_feed_load_announces_what_the_load_does(api, tmp_path):
    lines, due = ["resident_key,status", f"{key(api, 3)},deceased"], due_this_month(api)
    checked = load(api, tmp_path, "life", "resident", lines, "--check", "--format", "json")
    rows = [row for it in checked.splitlines() if '"consequence":' in it for row in json.loads(it)]
    assert {it["consequence"]: it["people"] for it in rows if "people" in it} == {"dies": 1, "money_stops": 1}, checked
    assert key(api, 3) in living_here(api) and due_this_month(api) == due
    load(api, tmp_path, "life", "resident", lines)
    assert key(api, 3) not in living_here(api)
    assert [it["yuan_before"] * 100 for it in rows if it.get("policy")] == [due[key(api, 3), "old_age"]]


def test_the_check_of_a_snapshot_load_names_who_would_lose_a_device(api, tmp_path):
    homes = api.secure.sql("SELECT dwelling_id FROM resident JOIN household USING (household_id) "
                           f"WHERE resident_key IN ('{key(api, 17)}', '{key(api, 18)}') ORDER BY 1")
    lines = ["device_id,dwelling_id,kind", *(f"gas-{at},{homes[min(at, 1)]['dwelling_id']},gas" for at in range(3))]
    load(api, tmp_path, "detectors", "device", lines)
    checked = load(api, tmp_path, "detectors", "device", lines[:2], "--check", "--snapshot")
    assert "loses_monitoring" in checked and "absent: gas-1" in checked and "--yes" in checked, checked
    assert api.secure.sql("SELECT count(*) AS n FROM device WHERE kind = 'gas'") == [{"n": 3}]


def test_a_month_with_rejected_rows_is_partial_until_its_file_is_corrected(api, tmp_path):
    def statuses(rows, *options):
        """Of the last two months, after a load of (id, months ago, minutes). Each id is done in both streets."""
        lines = [f"{id}{at},{key(api, at)},clean,{month(ago)}-{day},{minutes}"
                 for id, ago, day, minutes in rows for at in (15, 21)]
        load(api, tmp_path, "orders", "service_record", ["rec_id,resident_key,kind,ts,minutes", *lines], *options)
        query = "SELECT services_status AS it FROM metrics('services', until := '{}')"
        return [api.secure.sql(query.format(month(ago)))[0]["it"] for ago in (2, 1)]

    upload(api, "区划.csv", ["code,name", f"{WEST[:9]},西山街道", f"{WEST},西山社区"])
    upload(api, "花名册.csv", [it.replace(EAST, WEST) for it in roster([20, 21])], day=f"{month(8)}-01")
    # Clears the mark of a row that another test left out.
    upload(api, f"{month(1)}服务工单.csv", ["姓名,身份证号,服务项目,服务日期", f"{who(13)},助洁,{month(1)}-27"])
    assert statuses([("a", 2, 25, 30), ("b", 1, 25, 30)]) == ["ok", "ok"]
    assert statuses([("c", 2, 25, "半小时"), ("d", 1, 25, 30)]) == ["partial", "ok"]
    assert statuses([("e", 2, 25, 30), ("f", 1, 25, 30)]) == ["partial", "ok"], "another file of the same name and size"
    assert statuses([("c", 2, 25, 30), ("d", 1, 25, 30)]) == ["ok", "ok"]
    assert statuses([("g", 2, 25, "半小时")]) == ["partial", "ok"], "no row was taken"
    assert statuses([("g", 2, 25, 30)]) == ["ok", "ok"]
    assert statuses([("h", 1, 25, 30), ("i", 1, 99, 30)]) == ["ok", "partial"], "a row without a date"
    assert statuses([("h", 1, 25, 30), ("i", 1, 25, 30)], "--snapshot", "--yes") == ["missing", "ok"]


def test_a_feed_load_names_a_new_word_until_it_is_answered(api, tmp_path):
    lines = ["visit_id,resident_key,done_ts,finding", f"v1,{key(api, 8)},{month(5)}-03,大门紧锁"]
    assert "--answer 'finding:大门紧锁=WORD'" in load(api, tmp_path, "visits", "visit", lines)
    for answer in (["--answer", "finding:大门紧锁=not_at_home"], []):
        assert "unknown word" not in load(api, tmp_path, "visits", "visit", lines, *answer)
    assert api.secure.sql("SELECT met FROM v_visit WHERE visit_id = 'v1'") == [{"met": False}]


def test_a_feed_load_knows_a_policy_by_its_text(api, tmp_path):
    lines = ["grant_id,resident_key,policy_id", f"g1,{key(api, 9)},old_age", f"g2,{key(api, 9)},other"]
    said = load(api, tmp_path, "grants", "subsidy", lines, "--check")
    assert [it for it in ("old_age", "other") if f'unknown policy in policy_id: "{it}"' in said] == ["other"], said

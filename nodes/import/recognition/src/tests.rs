//! Lists as offices write them. `{id}` stands for a valid citizen number.

use super::*;
use rust_xlsxwriter::{Format, Workbook};
use schema::site::Site;

const ID: &str = "11010519491231002X";

fn tables(file: &str, text: &str) -> Vec<SourceTable> {
    let text = text.replace("{id}", ID).replace("{other}", "110105491231003");
    read(file, text.as_bytes(), &Site::default()).unwrap().tables
}

fn answered(
    tables: &[SourceTable],
    stored: &[Plan],
    answers: &[(&str, &str)],
) -> Result<Recognised, PlanError> {
    let answers = answers.iter().map(|(key, it)| ((*key).to_owned(), (*it).to_owned())).collect();
    let options = Options { answers, ..Options::default() };
    Ok(recognise(tables, stored, &Site::default(), &options)?.pop().unwrap())
}

/// The first question, or the plan's name, targets and constants.
fn outcome(tables: &[SourceTable], stored: &[Plan]) -> String {
    let found = answered(tables, stored, &[]).unwrap();
    if let Some(question) = found.questions.first() {
        return format!("{}? {}", question.key, question.choices.join(" "));
    }
    let Some(plan) = found.plan else { return "none".to_owned() };
    assert_eq!(Plan::from_toml(&plan.to_toml()).unwrap(), plan);
    let targets = plan.columns.iter().map(|column| column.target.to_string());
    let all: Vec<String> =
        targets.chain(plan.constants.iter().map(|it| it.value.clone())).collect();
    format!("{}: {}", plan.name, all.join(" "))
}

/// The file's name, its text, and the outcome.
fn examples() -> impl Iterator<Item = (&'static str, &'static str, &'static str)> {
    include_str!("examples.txt").split("\n\n").map(|example| {
        let (file, rest) = example.split_once('\n').unwrap();
        let (text, expected) = rest.split_once("=> ").unwrap();
        (file, text, expected.trim())
    })
}

#[test]
fn lists_are_recognised_and_only_the_ambiguous_raise_questions() {
    let wrong = examples().filter_map(|(file, text, expected)| {
        let found = outcome(&tables(file, text), &[]);
        (found != expected).then(|| format!("{text}=> {found}"))
    });
    let wrong: Vec<String> = wrong.collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

#[test]
fn a_stored_plan_keeps_its_answers_and_wrong_answers_are_refused() {
    let november = tables("11月.csv", "姓名,甲,乙\n王芳,{id},{other}\n");
    let plan = answered(&november, &[], &[("11月.csv:number", "乙")]).unwrap().plan.unwrap();
    let december = tables("12月.csv", "乙,甲,姓名\n{other},{id},王芳\n");
    assert_eq!(outcome(&december, &[plan]), "roster: number unknown name");
    for wrong in [("丙", "phone"), ("甲", "fone"), ("甲", "device.kind"), ("kind", "devices")] {
        assert!(answered(&november, &[], &[("乙", "number"), wrong]).is_err(), "{wrong:?}");
    }
}

#[test]
fn the_plan_of_the_dead_is_not_used_for_the_living() {
    let list = |file: &str| tables(file, "姓名,身份证号\n王芳,{id}\n");
    let stored =
        ["死亡名单.csv", "低保.csv"].map(|it| answered(&list(it), &[], &[]).unwrap().plan.unwrap());
    assert_eq!(outcome(&list("名单.csv"), &stored), "roster: name number");
    assert_eq!(outcome(&list("12月死亡名单.csv"), &stored), "deaths: name number");
    assert_eq!(outcome(&list("特困.csv"), &stored), "assistance-2: name number 特困");
    let complete = stored.map(|plan| Plan { snapshot: true, ..plan });
    assert_eq!(outcome(&list("新增低保.csv"), &complete), "assistance-2: name number 低保");
}

#[test]
fn a_heading_and_a_word_are_translated_once_for_all_lists() {
    let first = tables("低保.csv", "姓名,身份证号,动态\n王芳,{id},A\n");
    let plan =
        answered(&first, &[], &[("动态", "state"), ("动态:A", "在保")]).unwrap().plan.unwrap();
    let other = tables("特困.csv", "动态,姓名,身份证号,性别\nA,王芳,{id},女\n");
    let stored = [Plan::from_toml(&plan.to_toml()).unwrap()];
    assert_eq!(answered(&other, &stored, &[]).unwrap().plan.unwrap().columns[0], plan.columns[2]);
    assert!(answered(&first, &[], &[("动态:A", "在保")]).is_err(), "the column is not read");
}

#[test]
fn urban_and_rural_lists_are_two_snapshots() {
    let list = |file: &str| tables(file, "姓名,身份证号\n王芳,{id}\n");
    let urban = answered(&list("城市低保.csv"), &[], &[]).unwrap().plan.unwrap();
    assert_eq!(outcome(&list("农村低保.csv"), &[urban]), "assistance-2: name number 低保");
}

#[test]
fn only_records_are_rows() {
    let top = "花名册,,,\n填报单位（盖章）：,河东街道,填报日期：2026年11月30日,\n序号,姓名,身份证号,人均月收入\n";
    let text = format!(
        "{top}1,2,3,4\n例,张三,,\n1,王芳,{{id}},\"1,200\"\n{top}2,李明,,\n3,,,\n合计：2人,,,\n填表人：,小周,审核人：,老沈\n"
    );
    let table = tables("a.csv", &text).remove(0);
    let rows: Vec<_> = table.rows.iter().map(|row| (row.line, row.cells[3].as_str())).collect();
    assert_eq!(rows, [(6, "1200"), (10, "")]);
    assert_eq!((table.title.as_str(), table.rejected.len()), ("花名册", 0));
    assert_eq!(table.day.as_deref(), Some("2026-11-30"));
    assert_eq!(table.department.as_deref(), Some("河东街道"));
    let foreign = tables("a.csv", "姓名;人均月收入\n王芳;1.200\n李明;1.200,5\n").remove(0);
    assert_eq!([0, 1].map(|at| foreign.rows[at].cells[1].as_str()), ["1200", "1200.5"]);
}

#[test]
fn a_record_never_becomes_the_headings() {
    assert_eq!(tables("a.csv", "王芳,{id},女\n李明,{other},男\n"), []);
}

#[test]
fn rejected_rows_come_back_as_a_part_of_their_list() {
    let (mut book, plain) = (Workbook::new(), Format::new());
    let sheet = book.add_worksheet().set_name("河东街道").unwrap();
    sheet.merge_range(0, 0, 1, 0, "姓名", &plain).unwrap();
    sheet.merge_range(0, 1, 1, 1, "身份证号", &plain).unwrap();
    sheet.merge_range(0, 2, 0, 3, "联系人", &plain).unwrap();
    sheet.write_row(1, 2, ["姓名", "电话"]).unwrap();
    let cells = ["王芳", ID, "=1+1", "057182000001"];
    sheet.write_row_with_format(2, 0, cells, &Format::new().set_font_strikethrough()).unwrap();
    let site = Site::default();
    let first = read("特困20261130.xlsx", &book.save_to_buffer().unwrap(), &site).unwrap().tables;
    let stored = [Plan { snapshot: true, ..answered(&first, &[], &[]).unwrap().plan.unwrap() }];
    let again = read("b.xlsx", &rejected_workbook(&first).unwrap(), &site).unwrap().tables;
    assert!(again[0].rows[0].cells[0].contains("struck through"));
    assert_eq!(again[0].rows[0].cells[2..], cells);
    assert_eq!(
        (again[0].sheet.as_str(), again[0].day.as_deref()),
        ("河东街道", Some("2026-11-30"))
    );
    let expected = "assistance: ignore ignore name number contact1.name contact1.phone 特困";
    assert_eq!(outcome(&again, &stored), expected);
    assert!(!answered(&again, &stored, &[]).unwrap().plan.unwrap().snapshot);
}

#[test]
fn templates_are_recognised_as_what_they_are() {
    let lists = ListKind::WORDS.iter().filter(|name| **name != "table");
    for name in lists.chain(&["assessment", "visit", "meal", "health_summary", "region_successor"])
    {
        let bytes = template(name, &Site::default()).unwrap();
        let found = outcome(&read("a.xlsx", &bytes, &Site::default()).unwrap().tables, &[]);
        assert!(
            found.starts_with(&format!("{name}:")) && !found.contains("unknown"),
            "{name} {found}"
        );
    }
}

#[test]
fn headings_state_units_and_flags() {
    for (heading, target, cell, value) in [
        ("金额", "subsidy.amount_fen", "19.99", "1999"),
        ("金额（万元）", "subsidy.amount_fen", "2", "2000000"),
        ("金额（万）", "subsidy.amount_fen", "2", "2000000"),
        ("金额万元", "subsidy.amount_fen", "2", "2000000"),
        ("金额（十万元）", "subsidy.amount_fen", "2", "20000000"),
        ("金额（百元）", "subsidy.amount_fen", "2", "20000"),
        ("金额（美元）", "subsidy.amount_fen", "2", "2 (in 美元, which cannot be converted)"),
        ("年人均收入（百元）", "household.income_pc", "84", "700.00"),
        ("amount_fen", "subsidy.amount_fen", "2", "2"),
        ("服务时长(小时)", "service_record.minutes", "1.5", "90"),
        ("人均收入（元/年）", "household.income_pc", "8400", "700.00"),
        ("家庭年人均收入", "household.income_pc", "8400元", "700.00"),
        ("是否独居", "resident.living", "是", "alone"),
        ("是否死亡", "resident.status", "否", ""),
    ] {
        let column = PlannedColumn::new(heading, target.parse().unwrap());
        assert_eq!(column.conversion().apply(cell), value, "{heading}");
    }
}

#[test]
fn a_unit_above_the_table_holds_for_money_without_its_own() {
    for (remark, heading, cell, value) in [
        ("单位：万元", "活动经费", "1.5", "1500000"),
        ("单位：分", "活动经费", "5000", "5000"),
        ("单位：亿元", "活动经费", "0.01", "100000000"),
        ("填报单位：元通街道", "活动经费", "1.5", "150"),
        ("（单位：万元、人）", "活动经费（元）", "1.5", "150"),
        ("单位：万元", "本月活动次数", "3", "3"),
    ] {
        let text =
            format!("活动月报,,\n{remark},,\n社会组织名称,服务人次,{heading}\n春晖,1,{cell}\n");
        let plan = answered(&tables("a.csv", &text), &[], &[]).unwrap().plan.unwrap();
        assert!(plan.columns[2].target.is_read(), "{heading}");
        assert_eq!(plan.columns[2].conversion().apply(cell), value, "{remark} {heading}");
    }
    for (unit, heading, value) in [
        ("元/年", "人均收入", "0.10"),
        ("万元/年", "人均收入", "1000.00"),
        ("元/年", "月人均收入", "1.2"),
    ] {
        let list = tables(
            "低保.csv",
            &format!("单位：{unit},,\n姓名,身份证号,家庭{heading}\n王芳,{{id}},1.2\n"),
        );
        let plan = answered(&list, &[], &[]).unwrap().plan.unwrap();
        assert_eq!(plan.columns[2].conversion().apply("1.2"), value, "{unit} {heading}");
    }
}

#[test]
fn a_plan_gets_a_new_version_when_an_answer_changes_it() {
    let list = |month: u8| {
        tables(&format!("2026年{month}月低保.csv"), "姓名,身份证号,状态\n王芳,{id},A\n")
    };
    let mut stored = Vec::new();
    for (month, answers, version) in
        [(1, &[][..], 1), (2, &[], 1), (3, &[("状态:A", "在保")], 2), (4, &[], 2)]
    {
        let plan = answered(&list(month), &stored, answers).unwrap().plan.unwrap();
        assert_eq!((plan.version, &plan.months[0]), (version, &format!("2026-0{month}")));
        stored = vec![Plan::from_toml(&plan.to_toml()).unwrap()];
    }
}

fn any_list(input: &[u8]) -> fuzz::Said {
    let tables = read("a.csv", input, &Site::default()).map_err(|_| "no table")?.tables;
    let found = recognise(&tables, &[], &Site::default(), &Options::default()).unwrap();
    for (table, plan) in tables.iter().zip(found).filter_map(|(it, found)| Some((it, found.plan?)))
    {
        assert!(table.rows.iter().all(|row| row.cells.len() == plan.columns.len()));
        for (at, column) in plan.columns.iter().enumerate().filter(|it| it.1.target.is_read()) {
            assert_eq!(plan.position(&column.target), Some(at));
        }
    }
    Ok(())
}

#[test]
fn garbage_is_planned_or_refused() {
    let texts = examples().map(|(_, text, _)| text.replace("{id}", ID).into_bytes());
    fuzz::Target::new("a list", any_list).taking(texts).with_inputs(100).run();
}

//! A later row corrects or ends the earlier one, and an unknown word is a question.

use super::columns::office;
use super::{Store, counts};
use schema::table::Cell;

fn numbers(store: &Store, table: &'static str, column: &str) -> Vec<i64> {
    let all = store.all(table);
    let mut all: Vec<_> =
        all.iter().filter_map(|it| Some(it.get(column)?.as_number()? as i64)).collect();
    all.sort_unstable();
    all
}

#[test]
fn a_resent_payment_is_corrected_and_a_second_one_is_added() {
    let list = |rows: &str| format!("补贴发放 身份证号,补贴类型,所属月份,金额,发放时间 {rows}");
    let mut store = office();
    for (rows, expected) in [
        ("@4,高龄津贴,2026-10,1000,2026-10-15", &[100_000][..]),
        ("@4,高龄津贴,2026-10,100,2026-10-15", &[10_000]),
        ("@4,高龄津贴,2026-10,100,2026-10-16", &[10_000]),
        ("@4,高龄津贴,2026-10,50,2026-11-02", &[5_000, 10_000]),
        (
            "@4,高龄津贴,2026-10,1000,2026-10-15 @4,高龄津贴,2026-10,100,2026-10-16",
            &[5_000, 10_000, 100_000],
        ),
    ] {
        assert_eq!(store.import(&list(rows)).rejected, []);
        assert_eq!(numbers(&store, "subsidy", "amount_fen"), expected, "{rows}");
    }
}

#[test]
fn providers_share_numbers_and_a_cancelled_order_goes() {
    let list = |row: &str| {
        format!("服务工单 工单号,身份证号,服务机构,服务项目,服务日期,服务金额,工单状态 {row}")
    };
    let (first, second) = ("1,@4,春晖服务社,助洁,2026-10-01,", "1,@3,秋实服务社,助洁,2026-10-01,");
    let mut store = office();
    store.import_all(&[&list(&format!("{first}60,已完成")), &list(&format!("{second}90,已完成"))]);
    assert_eq!(numbers(&store, "service_record", "price_fen"), [6_000, 9_000]);
    store.import(&list(&format!("{second}80,已完成")));
    assert_eq!(numbers(&store, "service_record", "price_fen"), [6_000, 8_000]);
    store.import(&list(&format!("{second}80,已取消")));
    assert_eq!(numbers(&store, "service_record", "price_fen"), [6_000]);
}

#[test]
fn a_cancelled_certificate_ends_unless_another_has_replaced_it() {
    let list = |level, state| {
        format!("残疾人 身份证号,残疾类别,残疾等级,证件状态 @4,肢体,{level},{state}")
    };
    let mut store = office();
    for (level, state, held) in [("一级", "正常", 1), ("二级", "注销", 1), ("一级", "注销", 0)]
    {
        assert_eq!(counts(&store.import(&list(level, state))), [1, 0, 0]);
        assert_eq!(numbers(&store, "resident", "disab_level"), [held]);
    }
}

#[test]
fn nobody_dies_of_free_text_or_in_the_place_of_a_housemate() {
    for reason in ["家庭成员死亡，收入超标", "领取死亡抚恤金", "死亡"] {
        let mut store = office();
        let list = format!(
            "低保停保名单 户主姓名,身份证号,停保原因,停保日期 徐金秀,@1,{reason},2026-11-01"
        );
        assert_eq!(counts(&store.import(&list)), [0, 0, 1], "{reason}");
        assert_eq!(store.text("resident", &store.key("徐金秀"), "status"), "");
    }
    let mut store = office();
    store.import("低保停保名单 户主姓名,身份证号,停保原因,停保日期 孙阿花,@4,死亡,2026-11-01");
    let day = Cell::Date(schema::calendar::Day::new(2026, 10, 31).days() as i32);
    assert!(store.all("resident").iter().any(|it| it.get("death_date") == Some(&day)));
    assert_eq!(counts(&store.import("死亡核查 姓名,身份证号,核查结果 孙阿花,@4,健在")), [0, 0, 1]);
}

#[test]
fn a_word_outside_a_closed_list_is_asked_about() {
    for (list, heading, word) in [
        (
            "探访记录 身份证号,探访时间,探访结果 @3,2026-10-01,正常 @4,2026-10-01,",
            "探访结果",
            "敲门无人应答",
        ),
        (
            "补贴发放 身份证号,金额,发放时间,发放状态 @3,100,2026-10-15,已发放 @4,100,2026-10-15,",
            "发放状态",
            "发放失败",
        ),
        (
            "补贴发放 身份证号,金额,发放时间,发放状态 @3,100,2026-10-15,已发放 @4,100,2026-10-15,",
            "发放状态",
            "FAIL",
        ),
        (
            "养老机构名录 机构名称,床位数,机构类型 北干敬老院,35,敬老院 松鹤,25,",
            "机构类型",
            "老年公寓",
        ),
        ("救助对象 姓名,身份证号,救助类别 俞根法,@3,低保 孙阿花,@4,", "救助类别", "城镇低保转出"),
        ("残疾人 身份证号,残疾等级 @3,一级 @4,", "残疾等级", "一级复评中"),
    ] {
        let resolved = office().import(&format!("{list}{word}"));
        assert_eq!((counts(&resolved), resolved.asked), ([1, 0, 1], 1), "{word}");
        assert_eq!(
            resolved.new_words.into_keys().collect::<Vec<_>>(),
            [(heading.to_owned(), word.to_owned())]
        );
    }
}

#[test]
fn a_listed_amount_is_kept_and_an_unread_one_holds_its_row() {
    let mut store = office();
    store.import("低保名单 姓名,身份证号,月保障金,保障标准 孙阿花,@4,500,1100");
    assert_eq!(numbers(&store, "listed_amount", "amount_fen"), [50_000]);
    for list in [
        "低保名单 姓名,身份证号,现保障金额 俞根法,@3, 孙阿花,@4,400",
        "补贴发放 身份证号,所属月份,补贴金额,实发金额 @3,2026-10,100,100 @4,2026-10,100,400",
    ] {
        assert_eq!(counts(&store.import(list)), [1, 0, 1], "{list}");
    }
}

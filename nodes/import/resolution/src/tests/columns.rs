//! What a list says is stored or reported.

use super::{ASSISTANCE, Store, counts, district};
use crate::Decision;

const PROVIDERS: &str = "社会组织名录 社会组织名称,统一社会信用代码 春晖服务社,A1 秋实服务社,A2";

pub(super) fn office() -> Store {
    let mut store = district();
    store.policies.push(("old_age".to_owned(), "高龄津贴".to_owned()));
    store.import_all(&[ASSISTANCE, PROVIDERS]);
    store
}

/// Each list has its name, its headings, and two rows that differ in every cell.
const LISTS: [&str; 11] = [
    "户口注销 身份证号,注销原因,注销日期 @4,死亡,2026-10-02 @3,迁出,2026-11-02",
    "迁出名单 身份证号,迁出日期,迁往地 @4,2026-10-02,上海市 @3,2026-11-02,北干街道银河社区",
    "花名册 姓名,身份证号,住址,电话,居住状况,户籍地址,开户人,银行账号,迁出日期
        张水明,@5,银河社区桂语苑1-101,19900000001,独居,北干街道银河社区,张建国,9900001000000001231,2026-09-10
        李凤英,@6,银河社区桂语苑2-101,19900000002,夫妻同住,上海市徐汇区,李建国,9900001000000014562,2026-10-10",
    "低保名单 姓名,身份证号,保障人数,人均年收入,保障状态 孙阿花,@4,1,6000,在保 俞根法,@3,2,7200,已停保",
    "低保停保名单 户主姓名,身份证号,停保原因,停保日期 徐金秀,@1,收入超标,2026-10-01 孙阿花,@4,死亡,2026-11-01",
    "残疾人 姓名,身份证号,残疾类别,残疾等级,证件状态 孙阿花,@4,肢体,二级,有效 俞根法,@3,视力,三级,注销",
    "死亡核查 姓名,身份证号,核查结果,死亡日期 孙阿花,@4,已死亡,2026-10-01 俞根法,@3,健在,2026-10-02",
    "服务工单 工单号,身份证号,服务机构,服务项目,服务日期,服务金额,满意度,工单状态
        1,@4,春晖服务社,助洁,2026-10-01,35,满意,已完成 2,@3,秋实服务社,助浴,2026-10-02,50,不满意,已取消",
    "活动月报 社会组织名称,统计月份,活动次数,活动经费 春晖服务社,2026-10,1,100 秋实服务社,2026-11,2,200",
    "申请台账 身份证号,申请事项,申请日期,审批结果,核定金额 @4,高龄津贴,2026-10-01,通过,100 @3,护理补贴,2026-11-01,未获批准,0",
    "坐标 地址,经度(高德),纬度(高德) 银河社区桂语苑7幢,120.1,30.1 戴村镇东风村8组19号,120.2,30.2",
];

#[test]
fn changing_any_read_cell_changes_what_is_stored_or_is_reported() {
    let office = office();
    for list in LISTS {
        let [name, headings, first, second] = list.split_whitespace().collect::<Vec<_>>()[..]
        else {
            panic!("{list}")
        };
        let outcome = |cells: &[&str]| {
            let resolved = office.clone().import(&format!("{name} {headings} {}", cells.join(",")));
            (resolved.taken, format!("{resolved:?}"), resolved.identities)
        };
        let cells: Vec<&str> = first.split(',').collect();
        let before = outcome(&cells);
        assert_eq!(before.0, 1, "{name}: {}", before.1);
        for (at, other) in second.split(',').enumerate() {
            let changed = [&cells[..at], &[other], &cells[at + 1..]].concat();
            assert_ne!(outcome(&changed), before, "{name}: {other} is dropped");
        }
    }
}

#[test]
fn an_unread_state_date_or_amount_holds_back_only_its_rows() {
    for (name, heading, harmless, doubtful) in [
        ("花名册", "备注", "老伴已去世", "去年病故"),
        ("低保名单", "动态管理", "续保", "已清退"),
        ("低保名单", "年审标记", "", "X"),
        ("低保名单", "出库日", "", "2026-03-01"),
        ("低保名单", "全家收入合计", "", "9000"),
        ("死亡名单", "入户走访", "已火化", "人还活着"),
        ("死亡名单", "村级反馈", "属实", "身份证被冒用"),
        ("低保名单", "起始享受时间", "2027年2月", "2027年3月"),
        ("迁出名单", "走的那天", "", "2026-03-01"),
    ] {
        let resolved = district().import(&format!(
            "{name} 姓名,身份证号,{heading} 俞根法,@3,{harmless} 孙阿花,@4,{doubtful}"
        ));
        assert_eq!(counts(&resolved), [1, 0, 1], "{heading}");
        assert!(resolved.rejected[0].source == 1 && resolved.rejected[0].reason.contains(heading));
    }
    let clean = "低保名单 姓名,身份证号,人均收入,月保障金,纳入日期,健康状态,是否残疾 孙阿花,@4,600,500,2020-01-01,一般,否";
    assert_eq!(counts(&district().import(clean)), [1, 0, 0]);
}

#[test]
fn an_ended_row_ends_only_its_own_class_and_its_whole_family() {
    let ledger = "户主姓名,成员姓名,身份证号,保障状态 徐金秀,徐金秀,@1,已停保 ,来美珍,@2,";
    for (list, class) in [
        (format!("低保台账 {ledger}"), "none"),
        (format!("特困台账 {ledger}"), "dibao"),
        (format!("低保台账 {ledger}在保"), "dibao"),
        ("低保停保名单 姓名,身份证号,原因 徐金秀,@1,死亡".to_owned(), "dibao"),
        ("低保停保名单 姓名,身份证号,原因 徐金秀,@1,就业".to_owned(), "dibao"),
    ] {
        let mut store = office();
        store.import(&list);
        assert_eq!(store.household("来美珍", "assist_class"), class, "{list}");
    }
}

#[test]
fn rows_that_differ_only_in_an_unread_cell_stay_apart() {
    let mut store = district();
    for _ in 0..2 {
        for weeks in [["一", "二"], ["三", "四"]] {
            let rows = weeks.map(|it| format!("@4,助洁,60,第{it}周")).join(" ");
            store.import(&format!("服务记录 身份证号,服务类型,服务时长,周次 {rows}"));
        }
        assert_eq!(store.all("service_record").len(), 4);
    }
}

#[test]
fn a_new_number_under_the_same_name_and_home_waits_for_a_review() {
    let list = "花名册 姓名,身份证号,住址 孙阿花,@8,戴村镇东风村8组19号";
    for (is_same, people, birth) in [(true, 4, "1938-08"), (false, 5, "1934-04")] {
        let mut store = district();
        let (key, review) = (store.key("孙阿花"), store.import(list).reviews.remove(0));
        store.decisions.insert(
            review.id,
            if is_same { Decision::Same(key.clone()) } else { Decision::Different },
        );
        assert_eq!(counts(&store.import(list)), [1, 0, 0]);
        assert_eq!(
            (store.all("resident").len(), store.text("resident", &key, "birth_ym").as_str()),
            (people, birth)
        );
    }
}

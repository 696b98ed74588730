mod columns;
mod corrections;
mod store;
mod wearers;

use crate::{Decision, Resolved};
use schema::table::Cell;
use store::Store;

const DIVISIONS: &str = "区划 区划代码,名称 330109,萧山区 330109002,北干街道 330109002009,银河社区
    330109002010,高田社区 330109002201,东风村委会 330109102,戴村镇 330109102201,东风村委会";
const ROSTER: &str = "花名册 姓名,身份证号,住址,紧急联系人,紧急联系人电话
    徐金秀,@1,北干街道银河社区桂语苑7幢3单元101室,朱英,19900009028
    来美珍,@2,银河社区桂语苑7-3-101,朱英,19900009028
    俞根法,@3,北干街道高田社区桂语苑7幢3单元101室,,
    孙阿花,@4,戴村镇东风村8组19号,,";
const ASSISTANCE: &str = "低保名单 户主姓名,户主身份证号,成员姓名,身份证号,保障人数,救助类别
    徐金秀,@1,徐金秀,@1,2,低保 ,,来美珍,@2,,";
const DEVICES: &str =
    "设备清单 IMEI,设备类型,用户姓名,安装地址 g1,烟感,俞根法,高田社区桂语苑七栋三单元101";

fn district() -> Store {
    let mut store = Store::default();
    store.import_all(&[ROSTER, DIVISIONS]);
    store
}

/// The numbers of taken, held and rejected rows.
fn counts(resolved: &Resolved) -> [usize; 3] {
    [resolved.taken, resolved.reviews.len(), resolved.rejected.len()]
}

#[test]
fn separate_imports_meet_in_any_order_and_a_repeat_changes_nothing() {
    for order in 0..24 {
        let (mut store, mut lists) =
            (Store::default(), vec![DIVISIONS, ROSTER, ASSISTANCE, DEVICES]);
        for at in [order % 4, order / 4 % 3, order / 12, 0] {
            assert_eq!(store.import(lists.remove(at)).rejected, [], "order {order}");
        }
        assert_eq!(
            ["resident", "household", "dwelling", "building"].map(|it| store.all(it).len()),
            [4, 3, 3, 3]
        );
        assert_eq!(store.home("徐金秀"), store.home("来美珍"));
        assert_eq!(store.household("来美珍", "assist_class"), "dibao");
        assert_eq!(store.text("device", "g1", "dwelling_id"), store.home("俞根法"));
        let building = store.text("dwelling", &store.home("孙阿花"), "building_id");
        assert_eq!(store.text("building", &building, "grid_id"), "330109102201");
        let before = store.clone();
        let again = store.import_all(&[DEVICES, ASSISTANCE, ROSTER, DIVISIONS]);
        assert!(again.iter().all(|it| it.identities.is_empty()));
        // A repeat only confirms who has stated the values.
        for (key, identity) in &mut store.identities {
            identity.provenance = before.identities[key].provenance.clone();
        }
        assert_eq!(store, before);
    }
}

#[test]
fn a_home_is_never_guessed() {
    let mut store = district();
    let devices = store.import(
        "设备清单 IMEI,设备类型,用户姓名,安装地址 g1,烟感,俞根法,桂语苑7-3-101 g2,烟感,,桂语苑7-3-101
        g3,烟感,来美珍,桂语苑7幢101 g4,烟感,来美珍,银河社区桂语苑7-3-102 g1,烟感,孙阿花,东风村8组19号",
    );
    assert_eq!(devices.rejected.iter().map(|it| it.source).collect::<Vec<_>>(), [1, 3, 4]);
    assert!(devices.mentioned["device"].contains("g2"));
    assert_eq!(
        ["g1", "g3"].map(|it| store.text("device", it, "dwelling_id")),
        ["俞根法", "来美珍"].map(|it| store.home(it))
    );
    for _ in 0..2 {
        store.import("花名册 姓名,身份证号,住址 张水明,@5,戴村镇东风村 李凤英,@6,戴村镇东风村 王志荣,@7,桂语苑7-3-101 孙阿花,@4,东风村");
        assert_eq!(store.all("dwelling").len(), 6);
    }
}

#[test]
fn columns_and_misspelled_communities_find_the_same_home() {
    let mut store = district();
    let home = store.home("徐金秀");
    store.import("花名册 姓名,身份证号,村居,小区,楼栋,单元,门牌号 张水明,@5,银河,桂语苑,7,3,101 来美珍,@2,银和,桂语苑,7,3,101");
    store.import("设备清单 IMEI,设备类型,用户姓名,安装地址 g1,烟感,徐金秀,银和社区桂语苑7-3-101");
    assert_eq!(
        [store.home("张水明"), store.home("来美珍"), store.text("device", "g1", "dwelling_id")],
        [home.as_str(); 3]
    );
    store.import("花名册 姓名,身份证号,住址 李凤英,@6,银河社区桂雨苑7-3-101 徐金秀,@1,银河社区挂语苑7-3-101 王志荣,@7,银河社区桂花苑7-3-101");
    assert_eq!(
        ["李凤英", "徐金秀", "王志荣"].map(|it| store.home(it) == home),
        [true, true, false]
    );
}

#[test]
fn a_death_needs_a_sure_match_or_a_review() {
    let mut store = district();
    let funerals = "火化名单 火化证号,逝者姓名,身份证号,死亡日期
        1,徐金秀,?1,2026/10/3 2,欧阳锋,@2,2026/10/3 3,俞根法,,2026/10/3 4,张水明,@5,2026/10/3";
    let resolved = store.import(funerals);
    assert_eq!((counts(&resolved), store.all("death_case").len()), ([1, 2, 1], 1));
    assert!(resolved.mentioned["resident"].contains(&store.key("来美珍")));
    store.decisions.insert(resolved.reviews[0].id.clone(), Decision::Different);
    store.decisions.insert(resolved.reviews[1].id.clone(), Decision::Same(store.key("俞根法")));
    assert_eq!(counts(&store.import(funerals)), [2, 0, 2]);
    // The next year's numbers begin at 1 again.
    store.import(
        "火化名单 火化证号,逝者姓名,身份证号,死亡日期 1,孙阿花,@4,2027/1/3 2,来美珍,@2,2072/1/3",
    );
    assert_eq!(store.text("death_case", "1", "resident_key"), store.key("徐金秀"));
    assert_eq!(["resident", "death_case"].map(|it| store.all(it).len()), [4, 3]);
}

#[test]
fn contradicting_lines_name_each_other() {
    let mut store = district();
    for _ in 0..2 {
        let resolved = store.import(
            "花名册 姓名,身份证号,住址 张水明,@5,银河社区桂语苑1-101 欧阳锋,@5,银河社区桂语苑1-101
            张水明,@5,银河社区桂语苑2-101 张水鸣,?5,桂语苑1幢101室",
        );
        assert_eq!(counts(&resolved), [2, 0, 2]);
        assert!(resolved.rejected.iter().all(|it| it.reason.contains("line 2")));
        assert!(resolved.warnings.iter().any(|it| it.source == 0 && it.reason.contains("line 3")));
        assert_eq!(["resident", "dwelling"].map(|it| store.all(it).len()), [5, 4]);
    }
}

#[test]
fn a_key_outlasts_a_missing_a_mistyped_and_a_corrected_number() {
    let mut store = district();
    for number in ["", "", "?5", "@5", "?5", ""] {
        let list = format!(
            "花名册 姓名,性别,出生日期,身份证号,住址 张水明,男,1935-05-15,{number},银河社区桂语苑1-101"
        );
        assert_eq!((store.import(&list).taken, store.all("resident").len()), (1, 5), "{number}");
    }
    assert!(store.identities[&store.key("张水明")].document.starts_with("990"));
}

#[test]
fn the_dead_the_erased_and_the_merged_do_not_return() {
    let mut store = district();
    store.import(
        "花名册 姓名,身份证号,住址,生存状态 徐金秀,@1,,死亡 孙阿华,@6,银河社区桂语苑1-101,在世",
    );
    let [erased, merged] = ["俞根法", "孙阿华"].map(|it| store.key(it));
    store.merges.insert(merged.clone(), store.key("孙阿花"));
    store.erased.insert(erased.clone());
    for key in [erased, merged] {
        store.identities.remove(&key);
        store.rows.remove(&("resident".to_owned(), key.into_bytes()));
    }
    let resolved = store.import("花名册 姓名,身份证号,住址,生存状态 徐金秀,@1,,在世 孙阿华,@6,东风村,在世 俞根法,@3,,在世 俞根法,?3,,在世");
    assert_eq!((counts(&resolved), store.all("resident").len()), ([2, 0, 2], 3));
    assert_eq!(store.text("resident", &store.key("徐金秀"), "status"), "deceased");
}

#[test]
fn assistance_follows_its_family_and_reaches_nobody_else() {
    let mut store = district();
    let assisted = |store: &Store| {
        ["徐金秀", "来美珍", "俞根法", "孙阿花"]
            .map(|it| store.household(it, "assist_class") == "dibao")
    };
    store.import(ASSISTANCE);
    let former = store.home("徐金秀");
    store.import(
        "花名册 姓名,身份证号,住址 孙阿花,@4,银河社区桂语苑7-3-101 徐金秀,@1,高田社区桂语苑7-3-101 来美珍,@2,高田社区桂语苑7-3-101",
    );
    assert_eq!([store.home("孙阿花"), store.home("徐金秀")], [former, store.home("俞根法")]);
    assert_eq!(assisted(&store), [true, true, false, false]);
    store.import("低保名单 姓名,身份证号,保障人数,救助类别 来美珍,@2,1,低保");
    assert_eq!(assisted(&store), [false, true, false, false]);
    assert_eq!(store.home("徐金秀"), store.home("来美珍"));
}

#[test]
fn a_contact_is_replaced_and_a_withdrawn_consent_holds() {
    let mut store = district();
    let (key, consent) = (
        store.key("徐金秀"),
        schema::civil::table("relation").unwrap().position("consent").unwrap(),
    );
    let mut relations = store.rows.iter_mut().filter(|it| it.0.0 == "relation");
    relations.find(|it| it.1[0].as_text() == Some(&key)).unwrap().1[consent] = Cell::Bool(false);
    store.import(&ROSTER.replace("19900009028", "19900001111"));
    let mut notified = store.all("relation");
    notified.retain(|it| it.get("consent") == Some(&Cell::Bool(true)));
    assert_eq!(
        notified.iter().map(|it| it.text("resident_key")).collect::<Vec<_>>(),
        [store.key("来美珍")]
    );
    assert_eq!(store.identities[notified[0].text("other_key")].phones, ["19900001111"]);
}

#[test]
fn organisations_and_other_registers_get_stable_keys() {
    let mut store = district();
    for _ in 0..2 {
        let resolved = store.import_all(&[
            "养老机构名录 机构名称,床位数,地址,经度(百度),纬度(百度) 银河养老院,80,北干街道金城路1号,120.27,30.19",
            "能力评估 姓名,身份证号,能力等级,评估日期 徐金秀,@1,完全失能,2026-10-01 徐金秀,@1,轻度失能,2025-10-01",
        ]);
        assert!(resolved.iter().all(|it| it.rejected.is_empty()), "{resolved:?}");
        assert_eq!(["organisation", "assessment"].map(|it| store.all(it).len()), [1, 2]);
    }
    assert_eq!(store.all("organisation")[0].text("street"), "330109002000");
    assert_eq!(store.all("assessment")[0].text("resident_key"), store.key("徐金秀"));
    let longitude = store.all("organisation_place")[0].get("lon").unwrap().as_number().unwrap();
    assert!((120.255..120.262).contains(&longitude), "{longitude}");
}

#[test]
fn deaths_may_come_before_the_roster() {
    let mut store = Store::default();
    store.import("火化名单 火化证号,逝者姓名,身份证号,死亡日期 1,徐金秀,@1,2026/10/3");
    store.import(ROSTER);
    assert_eq!(store.text("death_case", "1", "resident_key"), store.key("徐金秀"));
    assert_eq!(["resident", "household"].map(|it| store.all(it).len()), [4, 3]);
}

#[test]
fn a_no_replaces_a_yes() {
    let mut store = district();
    for (first, second, living, class) in [
        ("是", "是", "alone", "dibao"),
        ("否", "是", "other", "dibao"),
        ("否", "否", "other", "none"),
    ] {
        store.import(&format!(
            "花名册 姓名,身份证号,是否独居,是否低保 徐金秀,@1,{first},{first} 来美珍,@2,否,{second}"
        ));
        assert_eq!(
            ["徐金秀", "来美珍"].map(|it| store.text("resident", &store.key(it), "living")),
            [living, ""]
        );
        assert_eq!(store.household("徐金秀", "assist_class"), class);
    }
}

#[test]
fn cells_are_read_as_clerks_write_them() {
    let mut store = district();
    store.import_all(&[
        "残疾人 姓名,身份证号,残疾类别及等级,手机,座机 徐金秀,@1,肢体贰级,19900000001,057182001234",
        "困难群众 姓名,身份证号,家庭人口,人均收入,待遇 孙阿花,@4,1人,350元,城镇低保",
        &DEVICES.replace("烟感", "NB独立式烟感"),
    ]);
    assert!(store.all("resident").iter().any(|it| it.get("disab_level") == Some(&Cell::Int(2))));
    assert_eq!(store.identities[&store.key("徐金秀")].phones.len(), 2);
    assert_eq!(store.household("孙阿花", "assist_class"), "dibao");
    assert_eq!(store.text("device", "g1", "kind"), "smoke");
}

use super::{Store, district};

const HOME: &str = "银河社区桂语苑7-3-101";

fn wearer(store: &Store, device: &str) -> String {
    let identity = store.identities.get(&store.text("device", device, "wearer_key"));
    identity.map(|it| it.name.clone()).unwrap_or_default()
}

#[test]
fn a_list_below_the_level_of_wearers_says_what_it_leaves_out() {
    let list = format!("设备清单 IMEI,设备类型,用户姓名,安装地址 w,手环,来美珍,{HOME}");
    let mut store = district();
    store.level = Some(16);
    let early = store.import(&list);
    assert!(early.warnings[0].reason.contains("upgraded"));
    let devices = early.tables.iter().find(|it| it.table.name == "device").unwrap();
    assert!(!devices.table.has_added_cells(&devices.rows[0].cells));
    assert_eq!(devices.rows[0].columns >> devices.table.original_width(), 0);
    store.level = Some(17);
    store.import(&list);
    assert_eq!(wearer(&store, "w"), "来美珍");
}

use super::{Store, district};

const HOME: &str = "银河社区桂语苑7-3-101";

fn wearer(store: &Store, device: &str) -> String {
    let identity = store.identities.get(&store.text("device", device, "wearer_key"));
    identity.map_or_default(|it| it.name.clone())
}

#[test]
fn a_list_of_devices_names_their_wearers() {
    let mut store = district();
    store.import(&format!("设备清单 IMEI,设备类型,用户姓名,安装地址 w,手环,来美珍,{HOME}"));
    assert_eq!(wearer(&store, "w"), "来美珍");
}

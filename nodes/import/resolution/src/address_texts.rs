//! Why an address that staff have typed is refused.

schema::messages! {
    address_names_no_home(): "the address does not name one home: give the community, the building and the door",
        zh: "这个地址不能确定到一户，请写明社区、楼幢和门牌。";
    address_names_no_community():
        "the address names no single known community: add the street and the community, or record that the person left the district",
        zh: "地址里没有本区的社区。请写明街道和社区，或登记为迁出本区。";
    address_needs_correction(): "the address names another door: correct its text too",
        zh: "住址中写的是另一个门牌，请一并更正住址。";
    address_contradicts_door(): "the address names another door than the unit and the room",
        zh: "住址与单元、室号不一致，请核对。";
}

//! Why a change to a person, a home or a device is refused.

schema::messages! {
    device_not_found(): "there is no such device", zh: "没有这台设备，或不在您的辖区。";
    device_exists(): "a device with this number is registered already", zh: "这个设备编号已经登记。";
    device_incomplete(): "a device needs its kind, and a resident in whose home it is", zh: "请选择设备类型和住户。";
    resident_homeless(): "this resident has no home in the district", zh: "这位居民没有本区住址。";
    correction_is_move():
        "this is another home: record a move (`hearth person move`), which asks who moves and what goes along",
        zh: "这是另一处住址。请用“情况变化”登记搬家，并说明谁搬、带走哪些设备。",
        screen: "This is another home. Record a move with “Something changed”.";
    move_takes_other_device(device): "device {device} is not in this home, or belongs to somebody who stays",
        zh: "设备 {device} 不在这一户，或属于留下的人。";
    move_leaves_rest(housemates, devices):
        "say who and what goes along, or that the rest stays: {housemates} housemates and {devices} devices are not named",
        zh: "还有 {housemates} 位同住人、{devices} 台设备没有说明去留。";
    death_day_before_birth(): "the day of death is before the birth", zh: "去世日期早于出生日期。";
    other_death_day(): "another day of death is recorded: correct the record",
        zh: "已登记了另一个去世日期，请用“更正信息”修改。";
    person_is_dead(): "this person is recorded as dead", zh: "此人已登记去世。";
    person_has_left(): "this person has left the district: record a move to their address",
        zh: "此人已迁出本区。回来了请登记搬家。";
    person_not_away(): "this person is not recorded as away", zh: "此人没有登记离家。";
    move_to_own_home(): "this is their home already: correct the record",
        zh: "此人已住在这里。要改居住情况，请用“更正信息”。";
}

//! Why a row is rejected, held or taken with a warning.

use schema::dictionary;

/// The Chinese for a field, a table or `TABLE.COLUMN`.
fn title(name: &str) -> &str {
    let of_column = || name.split_once('.').and_then(|(table, it)| dictionary::column(table, it));
    let words = || of_column().map(|it| &it.words).or_else(|| dictionary::table(name));
    match name {
        "death" => "死亡",
        "departure" => "迁出",
        "name" => "姓名",
        "address" => "住址",
        "birth" => "出生日期",
        "sex" => "性别",
        "phone" | "phone2" => "电话",
        "bank_account" | "bank account" => "银行账号",
        "organisation" => "机构",
        _ => words().map_or("内容", |it| &it.zh),
    }
}

schema::messages! {
    other_row_differs(line, what): "{line} gives another {what}: check which is right",
        zh: ("{line}的{}与此行不同，请核对", title(what));
    other_row_taken(line, what): "{line} has the same number or key with another {what}, and was taken instead",
        zh: "与{line}编号相同而内容不同，已采用{line}";
    divisions_missing(): "all rows: no home has a community until the divisions are imported",
        zh: "尚未导入行政区划，这些住址暂不属于任何村社";
    registration_unknown():
        "all rows: the place of registration (户籍) stays unknown, and policies cannot decide on it; \
        --answer registration=community takes the community for it, and =unknown does not",
        zh: "户籍地暂记为不详，按户籍判断的政策无法得出结果。请回答“所在村社是否就是户籍地”",
        screen: "The place of registration stays unknown, and policies cannot decide on it. Say whether it is the community";
    registration_assumed():
        "all rows: the community counts as the place of registration (户籍) where none is known; \
        --answer registration=unknown turns that off",
        zh: "户籍地不详的人，以所在村社为户籍地。如不应如此，请在“修改读法”中更改",
        screen: "Where no place of registration is known, the community counts. See “Change how it is read”";
    estate_taken_for(listed, known): "{listed} is taken for {known}", zh: "“{listed}”按“{known}”处理";
    row_resembles_person(): "the row resembles a known person, but not enough to be sure",
        zh: "与已登记的人相似，但不能确定";
    row_of_erased_person(): "this person's data was erased on request, and is not imported again",
        zh: "此人的信息已依申请删除，不再导入";
    namesake_needs_number(erased): "{erased}; a namesake needs a valid number",
        zh: "{erased}；同名的其他人须有有效的身份证号";
    number_of_other_person(): "a review found that the number belongs to somebody else: correct it",
        zh: "经核对，此身份证号属于他人，请更正";
    number_under_other_name(): "the number is known under another name", zh: "此身份证号已登记为另一个姓名";
    row_like_erased_person(): "has an erased person's name and birthday or home: tell the privacy officer",
        zh: "姓名及生日或住址与一位信息已删除的人相同：请告知个人信息保护负责人";
    added_without_number(fault): "added without a valid number{fault}", zh: "已新增，但没有有效的身份证号{fault}";
    added_without_roster(): "added, although no roster has this person", zh: "花名册中没有此人，已新增";
    row_matches_nobody(fault):
        "matches no known person{fault}: import the roster first and this list again, or correct name and number",
        zh: "找不到此人{fault}：请先导入花名册，或核对姓名和身份证号";
    new_person_needs_name(fault): "a new person needs a full name or a valid number{fault}",
        zh: "新增人员须有完整姓名或有效的身份证号{fault}";
    new_person_needs_birth(fault): "a new person needs a valid number or a day of birth{fault}",
        zh: "新增人员须有有效的身份证号或出生日期{fault}";
    row_repeats_person(line): "the same person as {line}", zh: "与{line}是同一人";
    later_roster_has_person(): "a later roster has this person, so this one only fills gaps",
        zh: "更新的花名册已有此人，此行只补空缺";
    name_respelled(): "the person is known under another spelling of the name",
        zh: "此人已登记的姓名写法不同。若是花名册，此行会改掉其姓名、电话和住址",
        screen: "The person is known under another spelling. A roster's row replaces their name, telephone and address";
    closed_account_left_out(): "left out an account that the bank has reported closed", zh: "该账户已销户，未导入";
    recorded_account_stays(): "left out bank_account, since what staff have recorded later stays in force",
        zh: "未采用银行账号，以工作人员此后的登记为准";
    row_replaces_account(): "replaces the person's bank account", zh: "将替换此人的银行账号";
    number_fault(fault): " ({fault})", zh: "（{fault}）";
    number_rounded(): "Excel has rounded the number: make its column text",
        zh: "号码被 Excel 四舍五入了，请把该列设为文本";
    state_contradicts_date(): "the row's state and its date contradict each other", zh: "状态与日期互相矛盾";
    end_day_invalid(): "write the day of the end as 2026-11-22", zh: "停发日期请写作 2026-11-22";
    row_state_empty(heading): "{heading} is empty, so nobody knows whether this was done",
        zh: "“{heading}”为空，无法确定是否已完成：请补填";
    row_without_result(): "the row has neither a result nor a date", zh: "既无核查结果，也无日期";
    row_denies_record():
        "the row denies a death or a departure that is recorded: reverse it with `hearth person reinstate`",
        zh: "此行否认了已登记的死亡或迁出：请在居民档案中撤销该登记";
    row_left_out(word): "left out the row, which says {word}", zh: "此行写的是“{word}”，未导入";
    levels_numbered_differently(column, level):
        "{column} {level}: the list numbers its levels differently; write them in words",
        zh: "等级“{level}”的编号方式与系统不同，请用文字填写";
    value_left_out(reason): "left out {reason}", zh: "此项已略去。{reason}";
    word_not_understood(heading, word, meanings):
        "{heading} says {word}, which is not understood: add --answer '{heading}:{word}=WORD' with one of {meanings}",
        zh: "“{heading}”一列的“{word}”无法识别：请改用常见写法，或为它添加用词对照";
    line_of_table(number, table): "line {number} of {table}", zh: "{table} 第 {number} 行";
    line_of_list(number): "line {number}", zh: "第 {number} 行";
    identifier_too_long(bytes): "a name or a number has at most {bytes} bytes", zh: "姓名或号码过长，最多 {bytes} 字节";
    name_has_digits(): "the name has digits: check whether the cells are in the right columns",
        zh: "姓名中有数字，请检查是否错列";
    destination_in_district(): "the destination is a known street: a roster moves people within the district",
        zh: "迁往地在本区内，不算迁出；请在花名册中更新住址";
    certificate_of_other_person(): "the disability certificate belongs to another citizen number",
        zh: "残疾证号与身份证号不是同一人";
    certificate_differs(column): "{column} differs from the certificate's number; the column was taken",
        zh: "残疾类别或等级与证号不一致，以表中所填为准";
    departure_day_invalid(): "write the day of departure as 2026-11-22", zh: "迁出日期请写作 2026-11-22";
    row_day_in_future(what): "the day of {what} is in the future", zh: ("{}日期晚于今天", title(what));
    row_day_before_birth(what): "the day of {what} is before the birth", zh: ("{}日期早于出生日期", title(what));
    number_overrules_row(): "birth or sex differs from the citizen number, which was taken",
        zh: "出生日期或性别与身份证号不一致，以身份证号为准";
    field_unreadable(field): "left out {field}, which cannot be read", zh: ("{}无法识别，已略去", title(field));
    row_reference_unknown(table): "the row names no known {table}: import that first",
        zh: ("找不到此行所指的{}，请先导入", title(table));
    home_values_left_out(table): "left out the values of {table}, since the person has no home",
        zh: ("此人没有住址，{}的信息已略去", title(table));
    grid_left_out(): "left out the grid, since the community is unknown", zh: "村社无法识别，网格已略去";
    contacts_left_out(): "left out the contacts, since the row names no known person",
        zh: "找不到此行所指的人，联系人已略去";
    row_lacks_key(column): "the row gives no {column}", zh: ("此行缺少{}", title(column));
    registered_elsewhere_assumed():
        "the registered address is in no known region, so the person counts as registered elsewhere",
        zh: "户籍地址不在已知区划内，按外区户籍计";
    registered_address_unknown(): "the registered address is in no known region", zh: "户籍地址不在已知区划内";
    person_stays_dead(): "the person is known to have died, and stays dead", zh: "此人已登记死亡，状态不变";
    cremation_before_death(): "the cremation is before the death", zh: "火化日期早于死亡日期";
    ended_benefit_left_out(): "left out an ended benefit, since another row has the person",
        zh: "此人另有在保记录，已停的这一行未导入";
    benefit_ended_already(): "the benefit has ended, and the row changes nothing", zh: "待遇已停，此行不改变任何记录";
    row_names_no_member():
        "the row names a household, and does not say which member died or left: record that with `hearth person`, or in a list of deaths",
        zh: "此行只写了户主，未说明是哪位成员死亡或迁出：请单独登记，或导入死亡名单";
    stop_needs_clerk(): "its reason is neither a death nor a move: a clerk decides it with `hearth claim do stop`",
        zh: "停发原因不是死亡或迁出，请经办人在该申请上办理停发";
    stop_in_future(): "the end is in the future: import the row once it has come",
        zh: "停保日期晚于今天，请到期后再导入";
    members_not_listed(): "others in the household are not listed: add them, or the number of people",
        zh: "同户其他成员不在名单中：请补上他们，或填写保障人数";
    contact_left_out(number): "left out contact {number}, whose name is too long or whose data was erased",
        zh: "联系人{number}的姓名过长，或其信息已删除，已略去";
    contact_without_phone(number): "contact {number} has no valid telephone number", zh: "联系人{number}没有有效的电话";
    contact_consent_stays_withdrawn(number):
        "consent for contact {number} was withdrawn; only a row of `relation` gives it again",
        zh: "通知联系人{number}的同意已撤回，名单不能恢复它";
    building_not_identified(): "the address names no single known building", zh: "地址对应不到唯一的已登记楼幢";
    several_homes_fit(): "several homes fit: add the street and the community, or the user's name",
        zh: "有多处住址都符合，请补上镇街、村社或用户姓名";
    no_home_at_address(): "no known home has this address: import the roster first, or correct the address",
        zh: "找不到此住址：请先导入花名册，或核对地址";
    device_address_missing(): "give the address, or the number or telephone of a user whose home is known",
        zh: "请填写安装地址，或已登记用户的身份证号、电话";
    user_lives_elsewhere(): "the named user is not known to live at this address", zh: "所填用户并未登记在此住址";
    listed_address_too_long(characters): "an address has at most {characters} characters",
        zh: "地址过长，最多 {characters} 个字";
    home_stays_without_community():
        "the community is unknown and the rest of the address is the same, so the home stays",
        zh: "村社无法识别，其余地址相同，住址不变";
    home_stays_misspelled(): "the estate seems misspelled, so the home stays", zh: "小区名疑似写错，住址不变";
    known_home_stays(): "the address differs from the person's known home, which stays",
        zh: "与已登记的住址不同，住址不变";
    home_without_community(): "the address names no single known community, so the home belongs to none",
        zh: "从地址看不出是哪个村社";
    home_not_identified(): "the address does not identify one home, so nobody is known to share it",
        zh: "地址不够详细，无法判断与谁同住";
    leaves_assisted_household(): "the person leaves an assisted household: import the assistance list again",
        zh: "此人离开了受助家庭，请重新导入救助名册";
    members_live_apart(): "the members live in different homes, each of which counts as a household",
        zh: "成员住址不同，按多户计";
    housemates_not_listed(): "others in the home are not listed, and become a household of their own",
        zh: "同住的其他人不在名单中，另立一户";
    provider_left_out(name): "left out the unknown provider {name}: import the organisations, and then this list again",
        zh: "找不到服务机构“{name}”：请先导入机构名录，再导入本表";
    listed_policy_unknown(policy): "no policy has the id or name {policy}", zh: "没有编号或名称为“{policy}”的政策";
    recorded_move_stays(): "staff have recorded a move from this address, which stays in force",
        zh: "工作人员已登记此人搬离该地址，以登记为准";
    recorded_handover_stays(device): "staff have moved device {device} or handed it on since, which stays in force",
        zh: "设备 {device} 此后已由工作人员转移或换人，以登记为准";
    row_repeats_record(): "an earlier row is the same, and both are one record", zh: "与前面某一行完全相同，只计一条";
    row_replaces_payment():
        "it replaces an earlier payment of this person, benefit and month; for a further payment, give the rows ids",
        zh: "此行替换了同一人、同一补贴、同一月份的原发放记录；如为另一笔发放，请为各行填写编号";
    region_code_invalid(): "a region's code has 2, 4, 6, 9 or 12 digits", zh: "区划代码应为 2、4、6、9 或 12 位";
    datum_invalid(): "write the datum as WGS 84, GCJ-02 or BD-09", zh: "坐标系请写作 WGS 84、GCJ-02 或 BD-09";
    degrees_invalid(): "write longitude and latitude in degrees, as 120.26 and 30.18",
        zh: "经纬度请写成度数，如 120.26 和 30.18";
    parent_region_invalid(): "the parent is no other region", zh: "上级区划无法识别，或与本区划相同";
    region_without_name(): "the region has no name", zh: "没有区划名称";
    outline_without_region(): "the outline names no single region: give its code, or import the divisions first",
        zh: "边界对应不到区划：请填写代码，或先导入行政区划";
    listed_street_unknown(): "the street is unknown: import the divisions, and then this list again",
        zh: "镇街无法识别：请先导入行政区划";
    organisation_without_name(): "the organisation has no name", zh: "没有机构名称";
    wearer_left_out(reason): "the device has no wearer, since {reason}", zh: "设备未登记佩戴人，因为{reason}";
    wearing_ends_before_start(): "the wearer's last day is before the first", zh: "佩戴的结束日期早于开始日期";
    wearer_not_in_home():
        "nobody in its home has this name and number: correct them, or import the roster and then this list again",
        zh: "该住址没有此姓名和身份证号的人：请更正，或先导入花名册";
    several_wearers_fit(): "several people in its home fit the name: add the citizen number",
        zh: "该住址有多人同名：请补上身份证号";
}

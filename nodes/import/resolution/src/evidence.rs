//! What a reviewer reads about a doubtful match. It names the fields that agree, without their values.

use linkage::compare::Agreement;
use schema::Text;

/// For each field of [`linkage::Candidate::agreements`], and each level.
const BY_FIELD: [[fn() -> Text; 4]; 5] = [
    [same_name, name_sounds_alike, similar_name, different_name],
    [same_birthday, similar_birthday, same_birth_year, different_birth_year],
    [same_sex, different_sex, different_sex, different_sex],
    [same_rest_of_number, number_differs_once, number_differs_twice, different_number],
    [same_home_or_phone, same_community, other_home_in_community, lives_elsewhere],
];

pub(crate) fn of(agreements: [Option<Agreement>; 5]) -> Text {
    let known = BY_FIELD.iter().zip(agreements).filter_map(|(all, it)| Some(all[it? as usize]()));
    Text::join(known, ", ")
}

/// None if the evidence is stored as a sentence.
pub fn evidence_parts(evidence: &Text) -> &[Text] {
    match evidence.fields() {
        [_separator, parts @ ..] => parts,
        [] if evidence.name().is_some() => std::slice::from_ref(evidence),
        [] => &[],
    }
}

/// Whether a part speaks for the match. The names of those messages begin alike.
pub fn is_agreement(part: &Text) -> bool {
    part.name().is_some_and(|name| name.starts_with("same_"))
}

schema::messages! {
    same_number(): "same number", zh: "身份证号相同";
    same_name(): "same name", zh: "姓名相同";
    name_sounds_alike(): "name sounds the same", zh: "姓名同音";
    similar_name(): "similar name", zh: "姓名相近";
    different_name(): "different name", zh: "姓名不同";
    same_birthday(): "same birthday", zh: "生日相同";
    similar_birthday(): "similar birthday", zh: "生日相近";
    same_birth_year(): "same year of birth", zh: "同年出生";
    different_birth_year(): "different year of birth", zh: "出生年份不同";
    same_sex(): "same sex", zh: "性别相同";
    different_sex(): "different sex", zh: "性别不同";
    same_rest_of_number(): "rest of the number equal", zh: "证号其余部分相同";
    number_differs_once(): "number has one difference", zh: "证号差一处";
    number_differs_twice(): "number has two differences", zh: "证号差两处";
    different_number(): "different number", zh: "证号不同";
    same_home_or_phone(): "same home or telephone", zh: "住址或电话相同";
    same_home_or_account(): "same home or account", zh: "住址或账号相同";
    same_community(): "same community", zh: "同一村社";
    other_home_in_community(): "other home in the community", zh: "同村社、不同住址";
    lives_elsewhere(): "lives elsewhere", zh: "住在别处";
    like_forgotten_person(): "a forgotten person of this age or home", zh: "与一位信息已删除的人年龄或住址相同";
}

//! Texts of policies that ask for everything that registers know.

/// A text with a need a condition and the cases that a push wants.
fn text(id: &str, head: &str, needs: &[&str], amount: &str, cases: &[(&str, &str)]) -> String {
    let needs = needs.iter().zip(1..).map(|(need, clause)| {
        format!("  {{ if = \"{need}\", clause = \"{clause}\", say = \"第{clause}条\" }},\n")
    });
    let needs: String = needs.collect();
    let cases = cases.iter().map(|(given, gives)| {
        format!("[[case]]\non = \"2026-06\"\n{given}\ngives = \"{gives}\"\n")
    });
    let cases: String = cases.collect();
    format!(
        "id = \"{id}\"\nname = {{ zh = \"{id}补贴\" }}\nfor = \"person\"\nengine = 1\n{head}\n\
         [[version]]\nfrom = 2020-01-01\nknown_from = 2020-01-01\nbasis = {{ document = \"1号\" }}\n\
         need = [\n{needs}]\namount = {amount}\n{cases}"
    )
}

/// By birthdays, and by where somebody is registered.
pub(crate) fn old_age() -> String {
    text(
        "old_age",
        "",
        &["户籍区 == 本区", "年龄 >= 80"],
        "{ by = \"年龄\", rows = [[80, 89, \"50元\"], [90, \"100元\"]], clause = \"3\" }",
        &[
            ("given = { \"出生\" = 1946-06-30, \"户籍区\" = \"本区\" }", "50元"),
            ("given = { \"出生\" = 1946-07-01, \"户籍区\" = \"外区\" }", "0元"),
            ("given = { \"出生\" = 1930-07-01, \"户籍区\" = \"本区\" }", "100元"),
        ],
    )
}

/// By the household, the newest assessment, and what else somebody is given.
pub(crate) fn care() -> String {
    text(
        "care",
        "not_with = [\"hardship\"]",
        &["救助类别 == 低保 或 救助类别 == 特困 或 救助类别 == 低保边缘", "能力等级 >= 3"],
        "{ give = \"300元\", clause = \"3\" }",
        &[
            ("given = { \"救助类别\" = \"低保\", \"能力等级\" = 3 }", "300元"),
            ("given = { \"救助类别\" = \"无\", \"能力等级\" = 2 }", "0元"),
        ],
    )
}

pub(crate) fn hardship() -> String {
    text(
        "hardship",
        "",
        &["救助类别 == 特困"],
        "{ give = \"1740元\", clause = \"2\" }",
        &[
            ("given = { \"救助类别\" = \"特困\" }", "1740元"),
            ("given = { \"救助类别\" = \"低保\" }", "0元"),
        ],
    )
}

/// By words and numbers of the resident's own row.
pub(crate) fn disabled() -> String {
    text(
        "disabled",
        "",
        &["残疾等级 == 一级 或 残疾等级 == 二级 或 失独", "居住状况 != 与子女同住"],
        "{ give = \"250元\", clause = \"3\" }",
        &[
            (
                "given = { \"残疾等级\" = \"二级\", \"失独\" = false, \"居住状况\" = \"独居\" }",
                "250元",
            ),
            (
                "given = { \"残疾等级\" = \"三级\", \"失独\" = false, \"居住状况\" = \"与子女同住\" }",
                "0元",
            ),
        ],
    )
}

/// By an amount a person, and by who else lives there.
pub(crate) fn family() -> String {
    text(
        "family",
        "[facts]\n\"成员出生\" = { type = \"date\", each_member = true, ask = [\"household_book\"] }",
        &["人均月收入 < 2000元/月", "count(age(成员出生) >= 60) >= 2"],
        "{ give = \"20元\", clause = \"3\" }",
        &[
            (
                "given = { \"人均月收入\" = \"1999.99元\" }\nmembers = [{ \"成员出生\" = 1950-01-01 }, { \"成员出生\" = 1951-01-01 }]",
                "20元",
            ),
            (
                "given = { \"人均月收入\" = \"2000元\" }\nmembers = [{ \"成员出生\" = 1950-01-01 }, { \"成员出生\" = 1991-01-01 }]",
                "0元",
            ),
        ],
    )
}

/// By the number of somebody's illnesses.
pub(crate) fn illness() -> String {
    text(
        "illness",
        "[facts]\n\"慢性病数\" = { type = \"number\", ask = [\"health_commission\"] }",
        &["慢性病数 >= 3"],
        "{ give = \"30元\", clause = \"2\" }",
        &[("given = { \"慢性病数\" = 3 }", "30元"), ("given = { \"慢性病数\" = 2 }", "0元")],
    )
}

pub(crate) fn all() -> [String; 6] {
    [old_age(), care(), hardship(), disabled(), family(), illness()]
}

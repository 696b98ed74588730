//! Why a written value is refused or left out.

crate::messages! {
    code_unknown(column, word, codes): "{column} {word:?}: write one of {codes}",
        zh: "“{word}”无法识别：请添加用词对照，或改为以下之一：{codes}";
    key_is_citizen_number(column):
        "{column} is a citizen number, which is no key: `hearth import` makes pseudonymous keys",
        zh: "编号不能是身份证号：请把这一列设为“身份证号”";
    citizen_number_form(): "a citizen number has 18 characters or 15 digits", zh: "身份证号应为 18 位或 15 位";
    citizen_number_birth(): "the citizen number has no valid day of birth", zh: "身份证号中的出生日期无效";
    citizen_number_check_digit(): "the check digit of the citizen number is wrong", zh: "身份证号校验位不对";
    column_can_be_kept(heading, table, kind): (
        "to keep {heading}: hearth site column {table}.NAME --title '{}' --type {kind} --class personal",
        heading.replace('\'', r"'\''")
    ), zh: "“{heading}”一列可以保留为本区自己的一项";
}

//! The usual mistakes in a statement, in Chinese. `DuckDB` gives only a sentence, so its wording stands for a code.

use schema::Text;

schema::messages! {
    sql_syntax(why, word): "{why}", zh: "语句有语法错误，位置在“{word}”附近。";
    sql_incomplete(why): "{why}", zh: "语句没有写完，请检查括号和引号是否成对。";
    sql_unknown_table(why, name, hint): "{why}", zh: "没有名为 {name} 的表。{hint}";
    sql_unknown_function(why, name, hint): "{why}", zh: "没有名为 {name} 的函数。{hint}";
    sql_unknown_column(why, name, hint): "{why}", zh: "没有名为 {name} 的列。{hint}";
    sql_similar_names(names): "{names}", zh: "相近的有：{names}";
    sql_ambiguous_column(why, name): "{why}", zh: "多张表都有 {name} 列，请写成 表名.{name}。";
    sql_ungrouped_column(why, name): "{why}", zh: "{name} 列须写进 GROUP BY，或放在 sum、max 等汇总函数中。";
    sql_argument_types(why, call): "{why}", zh: "参数的个数或类型不对：{call}。可用 CAST 转换类型。";
    sql_conversion(why): "{why}", zh: "有的值不能转换为所需的类型。改用 TRY_CAST 可使其为空值。";
}

/// The English stays as it is. So does an error of any other kind.
pub(crate) fn translated(why: &str) -> Text {
    let between = |start: &str, end: &str| Some(why.split_once(start)?.1.split_once(end)?.0);
    let similar = ["Did you mean", "Candidate bindings"].iter().find_map(|it| why.split_once(it));
    let hint = similar.map_or_default(|(_, names)| {
        sql_similar_names(names.split('"').skip(1).step_by(2).collect::<Vec<_>>().join("、"))
    });
    let unknown_column = between("Binder Error: Referenced column \"", "\" not found")
        .or_else(|| between("does not have a column named \"", "\""));
    if let Some(word) = between("syntax error at or near \"", "\"") {
        sql_syntax(why, word)
    } else if why.contains("syntax error at end of input") || why.contains("Error: unterminated") {
        sql_incomplete(why)
    } else if let Some(name) = between("Table with name ", " does not exist") {
        sql_unknown_table(why, name, hint)
    } else if let Some(name) = between("Function with name ", " does not exist") {
        sql_unknown_function(why, name, hint)
    } else if let Some(name) = unknown_column {
        sql_unknown_column(why, name, hint)
    } else if let Some(name) = between("Ambiguous reference to column name \"", "\"") {
        sql_ambiguous_column(why, name)
    } else if let Some(name) = between("column \"", "\" must appear in the GROUP BY") {
        sql_ungrouped_column(why, name)
    } else if let Some(call) = between("the given name and argument types '", "'") {
        sql_argument_types(why, call)
    } else if why.starts_with("Conversion Error") {
        sql_conversion(why)
    } else {
        why.into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use schema::text::Language;

    #[test]
    fn a_usual_mistake_is_named_in_chinese_and_keeps_its_english() {
        for (why, chinese) in [
            ("Parser Error: syntax error at or near \"selec\" (character 1)", "“selec”附近"),
            ("Parser Error: syntax error at end of input", "没有写完"),
            (
                "Catalog Error: Table with name u does not exist! Did you mean \"t\"?",
                "u 的表。相近的有：t",
            ),
            ("Catalog Error: Scalar Function with name foo does not exist!", "foo 的函数。"),
            ("Binder Error: Table \"t\" does not have a column named \"sx\"", "sx 的列。"),
            (
                "Binder Error: Ambiguous reference to column name \"sex\" (use: \"t.sex\")",
                "表名.sex",
            ),
            ("Binder Error: column \"sex\" must appear in the GROUP BY clause", "sex 列须写进"),
            ("the given name and argument types 'lower(INTEGER)'. You might", "：lower(INTEGER)。"),
            ("Conversion Error: a value cannot be read", "不能转换"),
            ("IO Error: anything else", "IO Error: anything else"),
        ] {
            let text = translated(why);
            assert_eq!(text, why);
            assert!(text.render(Language::Chinese).contains(chinese), "{why}");
        }
    }
}

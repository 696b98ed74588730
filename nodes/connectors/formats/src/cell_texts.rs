//! Why a value is no cell.

schema::messages! {
    value_refused(column, json, advice): "{column} {json}: {advice}", zh: ("“{}”{advice}", json.trim_matches('"'));
    write_yes_or_no(): "write yes or no", zh: "应为是或否";
    write_whole_number(): "write a whole number", zh: "应为整数";
    write_number(): "write a number", zh: "应为数字";
    write_text(): "write it as text, in quotes", zh: "应为带引号的文字";
    write_time(): "write 2026-11-22 or 2026-11-22 08:05, from 1900 to 2200, or microseconds since 1970",
        zh: "应为日期或时间，如 2026-11-22 08:05";
    write_day(): "write 2026-11-22", zh: "应为日期，如 2026-11-22";
    write_month(): "write year and month, as 1936-11", zh: "应为年月，如 1936-11";
    write_texts(): "write a list of texts, with semicolons between them", zh: "应为用分号隔开的文字";
    write_whole_numbers(): "write whole numbers, with semicolons between them", zh: "应为用分号隔开的整数";
    write_vector(): "write a list of finite numbers, such as [0.5, -1]", zh: "应为有限数值的列表，如 [0.5, -1]";
    write_in_range(min, max): "write {min} to {max}; if the source counts otherwise, its other rows do too",
        zh: "应在 {min} 到 {max} 之间；如果原表的计法不同，其他各行也须更正";
    value_cannot_be_sent(): "it cannot be sent", zh: "不能报送";
    value_is_formula_error(): "a spreadsheet's error is no value; correct or empty the cell",
        zh: "是公式出错的结果，请更正或清空该单元格";
    value_is_rounded(): "Excel has rounded this number; make the column text there and export it again",
        zh: "被 Excel 四舍五入了，请把该列设为文本后重新导出";
    key_is_identifier(column): "{column} is the key, and cannot hold a citizen, telephone or account number",
        zh: "编号一列（{column}）不能填身份证号、电话或账号";
}

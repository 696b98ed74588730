//! What the reader of a table has left out, guessed or refused.

schema::messages! {
    around_headings_left_out(lines): "what stands around the headings is left out: {lines}",
        zh: "已略过表头周围的内容：{lines}";
    unheaded_columns_left_out(numbers): "columns without a heading are left out: {numbers}",
        zh: "已略过没有表头的列：{numbers}";
    hidden_rows_read(lines): "hidden or filtered rows are read too: {lines}", zh: "隐藏或被筛掉的行也会导入：{lines}";
    hidden_columns_read(headings): "hidden columns are read too: {headings}", zh: "隐藏的列也会导入：{headings}";
    formula_errors_shown(lines): "cells show errors of formulas: {lines}", zh: "有单元格的公式出错：{lines}";
    cell_flawed(cell, heading, flaw): "cell \"{cell}\" ({heading}) {flaw}", zh: "单元格 {cell}（{heading}）{flaw}";
    row_cells_moved(cells, headings): "the row has {cells} cells, the header {headings}",
        zh: "此行有 {cells} 格，而表头有 {headings} 列";
    twin_columns_differ(heading): "two columns {heading} differ", zh: "两个“{heading}”列的内容不同";
    file_ends_in_row(cells, headings):
        "the file ends in the middle of this row: it has {cells} cells, the header {headings}",
        zh: "文件在此行中途结束：只有 {cells} 格，而表头有 {headings} 列";
    one_line(number): "line {number}", zh: "第 {number} 行";
    some_lines(numbers): "lines {numbers}", zh: "第 {numbers} 行";
    many_lines(numbers, more): "lines {numbers} and {more} more", zh: "第 {numbers} 行及另外 {more} 行";
    totals_left_out(lines): "totals are left out: {lines}", zh: "已略过合计：{lines}";
    footers_left_out(lines): "remarks below the table are left out: {lines}", zh: "已略过表后的备注：{lines}";
    units_left_out(lines): "units below the headings are left out: {lines}", zh: "已略过表头下的单位：{lines}";
    repeated_headings_left_out(lines): "headings that come again are left out: {lines}",
        zh: "已略过重复的表头：{lines}";
    cell_struck(): "is struck through: delete it, or remove the strikethrough",
        zh: "带有删除线：请删去它，或去掉删除线";
    cell_without_result(): "is a formula without a result: open the file in a spreadsheet and save it",
        zh: "是没有结果的公式：请用 Excel 打开文件并保存";
    cell_merged(): "is merged with a cell of another column: give each column its own value",
        zh: "与其他列合并了：请为每一列单独填写";
    read_as_gb18030(): "it is read as GB18030, as a Chinese Excel writes: check a name in it",
        zh: "按中文 Excel 的编码（GB18030）读取，请抽查姓名有无乱码";
    read_in_own_encoding(own, given): "it is read as {own}, which it is written in, not as {given}",
        zh: "按文件本身的编码 {own} 读取，而非 {given}";
    hiding_unreadable(): "whether rows or columns are hidden could not be read", zh: "无法得知哪些行或列被隐藏";
    xls_without_formats(): "an .xls is read without formats: hidden and struck rows count too",
        zh: ".xls 文件不读取格式：隐藏的行和带删除线的行也会导入";
    sheet_chosen(sheet, others): "sheet {sheet} is read; these have its headings too: {others}",
        zh: "读取的是工作表“{sheet}”；这些表也有相同的表头：{others}";
    hidden_sheet_read(sheet): "sheet {sheet} is read, although it is hidden", zh: "工作表“{sheet}”虽被隐藏，仍已读取";
    file_damaged(file, reason): "{file}: {reason}", zh: "{file} 无法读取：请用 Excel 打开，另存为 .xlsx 后再试";
    file_is_no_table(file, what, instead): "{file} is {what}: {instead}",
        zh: "{file} 不是能读取的表格：请先解压或去掉密码，再把表格另存为 .xlsx";
    file_empty(file): "{file} has nothing in it", zh: "{file} 中没有内容";
    file_is_no_geojson(file): "{file}: it is no GeoJSON Feature or FeatureCollection in UTF-8",
        zh: "{file} 不是地图边界文件";
    file_has_twin_columns(file, heading, line):
        "{file} has two columns {heading}, and they differ at line {line}: rename or remove one",
        zh: "{file} 有两个“{heading}”列，第 {line} 行的内容不同：请改名或删去一列";
    file_lacks_sheet(file, sheet, known): "{file} has no sheet {sheet}; it has {known}",
        zh: "{file} 中没有工作表“{sheet}”，只有：{known}";
    file_not_calculated(file, cell):
        "{file}: formulas have no results, the first in {cell}: open it in a spreadsheet and save it",
        zh: "{file} 中的公式没有结果（最早在 {cell}）：请用 Excel 打开并保存";
    file_over_limit(file, reason): "{file} {reason}", zh: "{file} 过大：请拆分，或删去多余的列和工作表";
    sheet_hidden(): "it is hidden", zh: "已被隐藏";
    sheet_empty(): "it is empty", zh: "没有内容";
}

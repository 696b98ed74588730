//! The notes, questions and errors of reading and planning a table.

schema::messages! {
    table_skipped(table, reason): "{table} is skipped: {reason}", zh: "{table} 已跳过：{reason}";
    no_table(): "it is no table", zh: "不是表格";
    no_headings(): "it has no row of headings", zh: "没有表头";
    rows_without_record(count, line): "rows without a record are left out: {count}, the first on line {line}",
        zh: "已略过 {count} 行非数据行（如合计、落款），最早在第 {line} 行";
    own_day_counts(day, other): "the list's own day {day} counts, not {other} in the file's name",
        zh: "以表内日期 {day} 为准，而非文件名中的 {other}";
    title_says(word): "its title says {word}", zh: "标题中有“{word}”";
    heading_says(word): "a heading says {word}", zh: "表头中有“{word}”";
    dates_of_other_person(heading): "its dates may be about the person in {heading}",
        zh: "表中日期可能属于“{heading}”所指的人";
    payment_columns_missing(): "a list of payments needs the columns 补贴项目, 所属月份 and 发放时间",
        zh: "发放名单须有“补贴项目”“所属月份”“发放时间”三列";
    most_rows_undated(): "most rows have no date", zh: "多数行没有日期";
    most_columns_unread(): "most of its columns are not read", zh: "多数列无法识别";
    kind_lacks_column(kind, target): "{kind} needs --answer HEADING={target}", zh: "缺少必需的列",
        screen: "a column that it needs is missing";
    headings_unknown(headings):
        "no known list has the headings {headings}: name its kind with --kind, or see `hearth site table --help`",
        zh: "不认识这些表头（{headings}）", screen: "no known list has the headings {headings}";
    several_kinds_fit(): "several fit", zh: "有几种都像";
    which_kind(why): "which kind of list is it ({why})?", zh: "这是哪一种名单？（{why}）";
    which_column(target): "which column has the person's own {target}?", zh: "哪一列是本人的 {target}？";
    which_value(target): "which {target} do its rows have?", zh: "名单上的人属于哪种 {target}？";
    which_datum(): "which datum do its coordinates have (GPS: wgs84; 高德, 腾讯: gcj02; 百度: bd09)?",
        zh: "表中的经纬度来自哪里？", screen: "Where do its coordinates come from?";
    column_mapped_twice(table, kind, target): "{table}: a list of the kind {kind} has only one {target}",
        zh: "{table}：有两列被指定为同一项内容，请只留一列。";
    column_not_in_kind(table, kind, target): "{table}: a list of the kind {kind} has no {target}",
        zh: "{table}：这种名单没有所选的内容。";
    column_required(table, kind, targets): "{table}: the kind {kind} needs {targets}: add --answer HEADING=TARGET",
        zh: "{table}：这种名单缺少必需的列（{targets}）。请改用模板中的表头。",
        screen: "{table}: this kind needs {targets}. Use the template's headings.";
    unread_column_matters(heading, targets):
        "the column {heading} is not read, and could change this row: add --answer '{heading}=CHOICE' with \
        {targets} or ignore",
        zh: "“{heading}”一列未被读取，但可能影响此行：请指明它的含义，或选择不导入";
    answer_without_column(heading): "the table has no column {heading}", zh: "表中没有“{heading}”这一列。";
    earlier_answers_apply(answers): "earlier answers apply: {answers}", zh: "已沿用此前的说明：{answers}";
    amount_not_in_yuan(heading): "{heading} is not in yuan: convert the column",
        zh: "“{heading}”的单位不是元，请先换算。";
    payment_state_unknown(word): "{word} is no known state: write 正常 or 停发",
        zh: "不认识状态“{word}”，请写“正常”或“停发”。";
    answer_invalid(choices):
        "write HEADING:WORD=WORD for the column of states, or HEADING=CHOICE with one of {choices}",
        zh: "只有状态一列的用词可以另作说明；请先指明哪一列是状态。";
}

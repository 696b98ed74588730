//! The errors, notes and questions of an import.

schema::messages! {
    row_note(source, line, kind, text): "{source}: line {line}: {kind}: {text}", zh: "{source} 第 {line} 行：{text}";
    list_note(source, text): "{source}: {text}", zh: "{source}：{text}";
    import_note(kind, text): "{kind}: {text}", zh: "{text}";
    rows_alike(count, line): "{count} rows are like line {line}", zh: "与第 {line} 行同类的共 {count} 行";
    more_rejected(count): "rejected: {count} more; --show-refused 0 lists them",
        zh: "另有 {count} 行被退回，见退回清单", screen: "{count} more rows are rejected: see the workbook";
    more_warnings(count): "warning: {count} more; --show-refused 0 lists them", zh: "另有 {count} 条提示未列出",
        screen: "{count} more warnings are not listed";
    further_notes_left_out(): "further notes are left out", zh: "其余提示未列出";
    money_not_shown(): "whose money changes is not shown: that needs the data class sensitive",
        zh: "您无权查看敏感数据，因此不显示待遇的变化";
    absent_stay(count): "{count} of the earlier list are absent, and stay; --snapshot ends them",
        zh: "上次名单中有 {count} 条本次没有，仍保留；若这是完整名单，请选“完整名单”",
        screen: "{count} of the earlier list are absent, and stay unless this list is marked as complete";
    applications_lack_fact(count, fact): "{count} applications lack {fact}; import the list again once it is there",
        zh: "{count} 份申请缺少“{fact}”；补齐后请重新导入此表";
    applications_lack_policy(count, policy):
        "{count} applications lack an approved text of the policy {policy}; import the list again once it is there",
        zh: "{count} 份申请所属的政策（{policy}）尚无生效文本；生效后请重新导入此表";
    imports_running(): "other imports are running: try again later", zh: "有其他导入正在进行，请稍后再试。";
    import_interrupted(cause, id): "{cause}; import {id} was interrupted: repeat it, or run `hearth import undo {id}`",
        zh: "第 {id} 次导入中断。请重新导入，或在导入记录中撤销。",
        screen: "Import {id} was interrupted ({cause}). Repeat or undo it.";
    import_memory(needed, spare):
        "this import needs about {needed} MiB of memory, and the node can spare {spare}: split it, or give the nodes \
        more memory",
        zh: "这次导入约需 {needed} MiB 内存，超出了服务器的余量。请把文件拆小后再导入";
    import_too_large(mib, files, name_bytes):
        "an import has at most {mib} MiB in {files} files, whose names have at most {name_bytes} bytes",
        zh: "一次最多导入 {files} 个文件，合计 {mib} MiB，文件名最长 {name_bytes} 字节";
    table_not_planned(table, notes): "{table}: {notes}",
        zh: ("{table}：{notes}{}已跳过", if notes.is_empty() { "" } else { "，" }),
        screen: "{table} is skipped: {notes}";
    nothing_to_import(skipped): "there is nothing to import. {skipped}",
        zh: "没有可导入的表。请为下面的表选择名单类型，或改用模板。",
        screen: "There is nothing to import. Choose each sheet's kind, or use a template.";
    vault_unprotected_note(warning): "{warning}",
        zh: "本集群没有 cluster.pem，拿到节点目录或备份的人都能解密姓名和证件号码";
    too_many_sheets(sheets): "an import has at most {sheets} sheets", zh: "一次最多导入 {sheets} 张表";
    feed_not_allowed(list, account):
        "list {list} is not among the feeds of {account}: a feed manager imports it, or its headings alone, once with \
        --department {account}",
        zh: "您的账号还不能报送这份名单。请数据接入管理员先导入一次，并把报送部门填为 {account}。";
    column_not_owned(list, column):
        "list {list} does not own {column}: leave it out, or have a feed manager import this file",
        zh: "这份名单多了一项内容（{column}）。请删去该列，或请数据接入管理员导入。";
    list_date_invalid(table, day): "{table}: {day} is no recent day: give one like --day 2026-11-30",
        zh: "{table}：“{day}”不能作为数据日期，请填写今天或更早的日期。", screen: "{table}: {day} is no recent day.";
    list_dated_later(day): "it is dated {day}, and is taken as of today", zh: "表内日期 {day} 晚于今天，按今天计";
    row_outside_area(refusal, area): "{refusal}", zh: "无法确认此行属于您的管辖范围（{area}）";
    list_outside_area(refusal, area): "{refusal}", zh: "这份名单有很多行无法确认属于您的管辖范围（{area}）";
    month_stays_partial(): "it has only a part of its month, which stays partial; import the last part with --months",
        zh: "此表只含该月的一部分，该月仍记为不完整；导入最后一部分时请注明月份";
    recorded_values_stay(columns): "left out {columns}, since what staff have recorded later stays in force",
        zh: "未采用 {columns}，以工作人员此后的登记为准";
    which_meaning(word, heading): "what does {word} mean in the column {heading}?",
        zh: "“{heading}”一列的“{word}”是什么意思？";
    absent_elsewhere_stay(count): "{count} of the list are in places that these files do not cover, and stay",
        zh: "有 {count} 条不在这些文件涉及的地区，仍保留";
    which_registration(): "is a person's community also their place of registration (户籍)?",
        zh: "所在村社是否就是户籍地？";
    row_dropped_by_reviewer(): "a reviewer has dropped this row", zh: "此行经核对已被丢弃";
    review_list_full(): "the match is doubtful, and the review list is full",
        zh: "不能确定是谁，而待核对的行已满：请先处理它们";
    doubtful_row(person, reason): "{person}: {reason}", zh: "{person}：{reason}";
    match_not_waiting(id): "no match {id} waits for review", zh: "此行已不在待核对之列，可能已由他人处理。";
}

//! The notes in responses about subsidies, and the errors that arise in the handlers.

schema::messages! {
    payee_erased(): "the payee is erased or forgotten, and has no bank account", zh: "收款人的账号已依申请删除";
    name_another_payee(): "the money stays owed: name a payee with `hearth payout payee`, or stop the grant",
        zh: "款项记为欠付，请指定代领人或停发";
    payee_account_closed(): "the bank has reported the account closed", zh: "账户已销户";
    enter_another_account(): "the money stays owed: enter another with `hearth person set --bank-account`",
        zh: "登记新账户后补发";
    every_line_unpayable(reason, advice): "in every line {reason}; {advice}",
        zh: "本批每一笔都不能发放：{reason}。{advice}。";
    payee_left_out(resident, reason, advice): "{resident} is left out: {reason}; {advice}",
        zh: "{resident} 未列入本批：{reason}。{advice}。";
    batch_not_sealable(batch, state, advice): "batch {batch} is {state}: {advice}",
        zh: "批次 {batch} 现在是“{state}”，不能按此格式生成银行文件。";
    batch_changed(batch): "batch {batch} has changed since that review: review it again",
        zh: "批次明细刚有变化，请刷新页面后重新核对。";
    batch_keeps_changing(batch): "batch {batch} keeps changing: try again", zh: "批次明细一直在变化，请重试。";
    payee_detail_missing(title): "the vault lacks a payee's {title} (use `hearth person set`, or withdraw the line)",
        zh: "有收款人缺少{title}。请导入含此项的名单，或剔除这些明细",
        screen: "A payee's {title} is not known. Import it, or take the line out";
    payee_died(): "a payee has died (name another with `hearth payout payee`)", zh: "有代领人已故";
    layout_lacks_payee(): "the layout has no column for another payee", zh: "此文件格式没有代领人一列";
    payee_changed_after_approval(): "a payee or an account changed after the approval (approve again)",
        zh: "审核后收款人或账号有变，须重新审核";
    listed_month_released_late(): "a listed month was released after the approval (approve again)",
        zh: "审核之后才决定发放名单显示已发的月份，请重新审核";
    batch_lines_invalid(faults, lines, command, count): "{faults}: lines [{lines}] of `{command}`, {count} in all",
        zh: "{faults}。共 {count} 笔，序号：{lines}。", screen: "{faults}: lines {lines}, {count} in all.";
    bank_character_unknown(sign): "GB18030 lacks the character {sign}",
        zh: "GB18030 编码没有字符 {sign}，请换一种文件格式。";
    payee_changed_after_review(): "a payee or an account changed after your review (review it again)",
        zh: "您查看之后收款人或账号有变更，请重新查看";
    budget_set_by_drafter(policy): "who drafted the batch also set the budget of {policy}",
        zh: "制单人同时设置了“{policy}”的预算。";
    lines_unsupported(count, batch):
        "lines that the policy does not support: {count}; see `hearth payout review {batch}`",
        zh: "有 {count} 笔不符合政策。";
    lines_marked(mark, count, batch): "lines marked {mark}: {count}; see `hearth payout review {batch}`",
        zh: "有 {count} 笔带有标记 {mark}。";
    bank_layout_invalid(what, why): "form of the {what}: {why}", zh: "格式定义{why}";
    batch_not_reviewable(cause): "the batch cannot be reviewed: {cause}", zh: "无法核对此批次：{cause}";
    batch_full(): "the batch is full: draft another for the rest", zh: "此批次已满，其余部分请另建一个批次。";
    lines_cut_since_seal(lines, count):
        "stopped, held or lowered since the seal: lines [{lines}], {count} in all; ask the bank to return them",
        zh: "封存后有 {count} 笔被停发、暂停或调减（序号 {lines}），请联系银行退回。";
    batch_without_review(batch, state): "batch {batch} is {state}, and has no review",
        zh: "批次 {batch} {state}，没有保存明细。";
    reply_incomplete(count): "a reply without references and accounts must have all {count} lines",
        zh: "回盘没有流水号和账号时，须包含全部 {count} 笔。";
    reply_line_ambiguous(line, in_batch, in_reply):
        "line {line}: its account, name and amount fit {in_batch} lines of the batch, and {in_reply} of the reply: correct it, or add the column 流水号 of the bank's file",
        zh: "第 {line} 行：按账号、户名和金额，本批有 {in_batch} 笔，回盘有 {in_reply} 笔。请核对，或补上流水号一列";
    reply_reason_contradicts(line, reason): "line {line} of the batch is called paid, but its reason says {reason}",
        zh: "本批第 {line} 笔的状态是成功，原因却写着“{reason}”，请核对。";
    reply_quote_open(): "a quote does not end", zh: "引号没有结束";
    recipient_unknown(): "no resident is known by this number or key", zh: "找不到此身份证号或人员编号";
    recipient_inconsistent(): "its name, number and key are not those of one resident",
        zh: "姓名、身份证号和人员编号不属于同一人";
    subsidy_month_required(): "this needs a month, such as 2027-03", zh: "请填写月份，如 2027-03。";
    subsidy_month_invalid(text): "{text:?} is no month: write 2027-03", zh: "“{text}”不是月份，请写成 2027-03";
    subsidy_day_invalid(text): "{text:?} is no day: write 2027-03-31", zh: "“{text}”不是日期，请写成 2027-03-31";
    objection_open(day, reason): "{day} (open): {reason}", zh: "{day}（待答复）：{reason}";
    objection_right(day, reason): "{day} (right): {reason}", zh: "{day}（成立）：{reason}";
    objection_not_right(day, reason): "{day} (not right): {reason}", zh: "{day}（不成立）：{reason}";
    decide_by(day): "decide by {day}", zh: "{day} 前审批";
    send_letter_by(day): "send the letter by {day}", zh: "{day} 前送达决定书";
    answer_objection_by(day): "answer the objection by {day}", zh: "{day} 前答复申诉";
    objections_by(day): "objections by {day}", zh: "{day} 前可申诉";
    deadline_provisional(deadline): "{deadline}, provisionally", zh: "{deadline}（暂定）";
    policy_gives_yuan(amount): "the policy gives {amount} yuan", zh: "政策金额为 {amount} 元";
    raise_above_ceiling(gives): "{gives}: a raise exceeds the ceiling", zh: "{gives}：调增后超过限额";
    excluded_by_benefit(gives): "{gives}: another benefit excludes it", zh: "{gives}：与其他补贴互斥";
    household_has_other_grant(gives): "{gives}: the household has another grant", zh: "{gives}：本户已另有一份";
    policy_differs_since(month, cause): "since {month} {cause}", zh: "自 {month} 起，{cause}";
    applicant_died(day): "the applicant died on {day}", zh: "申请人已于 {day} 死亡";
    applicant_moved_away(day): "the applicant moved away on {day}", zh: "申请人已于 {day} 迁出";
    declared_fact_overruled(fact, source): "the declared {fact} does not count: {source} has another value",
        zh: "申报的{fact}与{source}的数据不同，以后者为准";
    document_size_invalid(limit, size): "a document has 1 byte to {limit} MiB, not {size} bytes",
        zh: "材料不能是空文件，也不能超过 {limit} MiB。";
    nothing_posted(): "no such application is posted today: the step `post` begins a posting",
        zh: "今天没有正在公示的申请。请先在申请中办理“公示”。", screen: "No such application is posted today.";
    posting_too_long(max): "a posting has at most {max} lines: name a region or a policy",
        zh: "一份公示最多 {max} 人，请选择区域或补贴项目。";
    no_decisions(month): "no such decisions were made in {month}", zh: "{month} 没有此类决定。";
    household_empty(household): "nobody is registered in household {household:?}",
        zh: "户 {household} 没有登记的成员。";
    no_listed_line(): "no such line waits for a decision", zh: "没有等待决定的明细。";
    every_line_listed():
        "in every line a list says that the month is paid; decide with `hearth payout one paid_elsewhere` or `pay_anyway`",
        zh: "名单显示每一笔的月份都已发放。请逐笔选择“已另行发放”或“仍然发放”。",
        screen: "A list says of every line that its month is paid. Choose “Paid elsewhere” or “Pay anyway”.";
    listed_lines_wait(count):
        "{count} lines wait for the next batch, since a list says that the month is paid; decide with `hearth payout one paid_elsewhere` or `pay_anyway`",
        zh: "有 {count} 笔未列入文件：名单显示该月已发放。它们会列入下一批，等待决定。",
        screen: "{count} lines are not in the file, since a list says that their month is paid. They come with the next batch, to be decided.";
    reconciliation_file_invalid(file, cause): "cannot reconcile with the {file}: {cause}", zh: "{file}有误：{cause}";
    finance_release(): "finance office's release", zh: "财政拨付清单";
    bank_statement(): "bank's statement", zh: "银行对账单";
    reconciliation_differs(count, first, class):
        "{count} differences, the first of them {first} ({class}): name the case of who looks after them",
        zh: "有 {count} 处差异，第一处是 {first}。请填写跟进差异的事项编号。";
    payout_step_proposed(): "proposed: it holds once a second person gives the same command",
        zh: "已登记，待另一人作同样的操作后生效。";
    batch_being_computed(): "the batch is being computed: ask again", zh: "批次仍在计算，请稍后再试。";
    policy_matching(): "everybody is being matched with it", zh: "正在与全区居民比对";
    need_model(model, version, training):
        "need comes from the model {model} {version}, which decides nothing. {training}",
        zh: "同一天到期的申请按模型估计的困难程度排序，模型不作任何决定。{training}";
    approval_model(model, version, training):
        "approval comes from the model {model} {version}, which decides nothing. {training}",
        zh: "“获批可能”由模型估计，仅供参考。{training}";
    trained_on_simulation(data): "It was trained on {data}.", zh: "该模型用模拟数据训练，未用真实案例。";
    trained_on_data(data): "It was trained on {data}.", zh: "训练数据：{data}。";
    training_in_card(model): "Its card says what it was trained on: hearth model show {model}",
        zh: "训练数据见模型卡。", screen: "Its card says what it was trained on.";
    recipient_column_missing(): "it needs a column 身份证号 or 人员编号", zh: "缺少“身份证号”或“人员编号”一列";
    recipients_title_says_stopped(title):
        "its title {title:?} speaks of stopped payments: add a column 状态, or correct the title",
        zh: "标题“{title}”提到停发。请补上“状态”一列，或更正标题";
    recipients_not_read(cause): "the table is not read: {cause}", zh: "此表未读取：{cause}";
    recipient_sheet_not_read(sheet, cause): "{sheet} is not read: {cause}", zh: "“{sheet}”未读取：{cause}";
    no_recipients(notes): "there are no recipients. {notes}", zh: "表中没有可办理的人员。{notes}";
    recipient_columns_not_read(columns): "columns that are not read: {columns}", zh: "未读取的列：{columns}";
    recipient_repeated(): "the table has this person more than once", zh: "此人在表中出现了不止一次";
    recipient_amount_invalid(text): "{text:?} is no amount: write 721.50", zh: "“{text}”不是金额，请写成 721.50";
    recipient_not_active(state): "its state is {state:?}, not 正常", zh: "状态是“{state}”，不是“正常”";
    district_not_set(): "the district is not set, so 户籍区 is unknown for everybody: run `hearth settings district CODE`",
        zh: "尚未设置本区的区划代码，无法判断户籍是否在本区。",
        screen: "The district is not set, so nobody's 户籍区 is known.";
    holidays_missing(year): "deadlines in {year} are provisional: run `hearth settings holidays FILE`",
        zh: "尚无 {year} 年的节假日安排，该年的办理期限为暂定。",
        screen: "Deadlines in {year} are provisional until its holidays are loaded.";
    time_zone_overridden(offset, file):
        "utc_offset_min = {offset} in the {file} overrides the time zone: remove the key to follow it",
        zh: "配置（{file}）中的 utc_offset_min = {offset} 覆盖了本区时区，删去此项即可跟随本区时区。";
}

//! Why a step on a batch or a budget is refused, and what is wrong with a line of a bank's reply.

use schema::money::screen_yuan;

schema::messages! {
    batch_state(word): "{word}", zh: ("{}", state_in_chinese(word));
    reply_line(line, cause): "line {line}: {cause}", zh: "第 {line} 行：{cause}";
    bank_column_missing(column):
        "the first line has no column {column:?}: add --answer HEADING=amount or HEADING=state, or give a --form",
        zh: "文件中没有“{column}”这一列。请核对文件，或选择其他回盘格式。";
    reply_total_differs(sum): "the total is not the sum of the lines, which is {sum} yuan",
        zh: "合计与明细之和（{sum} 元）不符";
    reply_reference_unknown(reference, batch): "{reference:?} is no line of batch {batch}",
        zh: "“{reference}”不是批次 {batch} 的流水号";
    reply_state_unknown(state): "the mapping has no state {state:?}: add --answer HEADING:WORD=成功, 失败 or 处理中",
        zh: "不认识状态“{state}”";
    reply_amount_invalid(amount): "{amount:?} is no amount", zh: "“{amount}”不是金额";
    reply_line_unknown(): "the batch has no such line", zh: "批次中没有这一笔";
    reply_amount_differs(answered, sent): "{answered} fen, and {sent} were sent",
        zh: ("回盘金额 {}，发出金额 {}", screen_yuan(answered), screen_yuan(sent)),
        screen: ("{} in the answer, but {} was sent", screen_yuan(answered), screen_yuan(sent));
    reply_line_returned_before(): "it was returned before: an older answer, or a wrong one",
        zh: "此前已退票，这份回盘较旧或有误";
    reply_payee_unknown(): "it is not known whom it paid", zh: "无法确定这一笔发给了谁";
    nothing_to_draft(month): "nothing is due in {month} that is not paid or on its way",
        zh: "{month} 没有待发的款项：应发的都已发放，或已在其他批次中。";
    batch_id_taken(batch, month, drafter): "batch {batch} is of {month} and {drafter}",
        zh: "批次号 {batch} 已由 {drafter} 用于 {month}，请换一个。";
    payout_reason_invalid(max): "a reason has 1 to {max} bytes",
        zh: "请填写理由，最多 {max} 字节（一个汉字占 3 字节）。";
    batch_id_invalid(batch): "a batch's id has 1 to 24 letters of a-z, A-Z, 0-9 and -, and begins with no -: {batch:?}",
        zh: "批次号为 1 至 24 个英文字母、数字或 -，不能以 - 开头。";
    batch_not_found(batch): "there is no batch {batch:?}", zh: "没有批次 {batch}。";
    budget_changed(policy, year, fen, expected): "the budget of {policy} for {year} is {fen} fen, not {expected}",
        zh: ("预算刚被他人改为 {}，请重新核对。", screen_yuan(fen)),
        screen: ("Somebody has just set this budget to {}.", screen_yuan(fen));
    budget_spent(fen): "{fen} fen of what would be taken away are spent already",
        zh: ("其中 {} 已经支出，预算不能再减。", screen_yuan(fen)), screen: ("{} of that is spent already.", screen_yuan(fen));
    batch_step_out_of_turn(batch, state, wanted): "batch {batch} is {state}: it cannot be {wanted}",
        zh: "批次 {batch} 现在是“{state}”，不能办理此步骤。";
    batch_empty(batch): "batch {batch} has no lines: cancel it", zh: "此批次没有明细，请作废。";
    budget_short(policy, year, fen): "the budget of {policy} for {year} is short of {fen} fen",
        zh: ("{year} 年的预算还差 {}。请追加预算，或填写超预算的理由。", screen_yuan(fen)),
        screen: ("The budget of {policy} for {year} is short of {}.", screen_yuan(fen));
    batch_approved_by_drafter(drafter, batch): "{drafter} drafted batch {batch}: another person has to approve it",
        zh: "此批次由 {drafter} 制单，须由另一人审核。";
    batch_just_changed(batch): "batch {batch} has just changed: try again", zh: "批次刚有变化，请重试。";
    payouts_held(advice): "payouts wait since a restore: {advice}",
        zh: "数据已从备份恢复，发放暂停。请向银行核实已收到的批次，再运行 hearth payout confirm-restore。";
}

fn state_in_chinese(word: &str) -> &str {
    match word {
        "drafted" => "待审核",
        "approved" => "已审核",
        "sealed" => "待送银行",
        "sent" => "待银行回盘",
        "answered" => "已回盘",
        "reconciled" => "已对账",
        "closed" => "已结账",
        "cancelled" => "已作废",
        other => other,
    }
}

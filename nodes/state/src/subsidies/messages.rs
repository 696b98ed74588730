//! Why the state machine refuses a step on subsidies.

schema::messages! {
    recovery_exceeds_payment(amount): "{amount} yuan too much were paid, not more",
        zh: "多发的只有 {amount} 元，不能追回更多。";
    applicant_restricted(resident): "{resident} is restricted, and has to apply in person",
        zh: "此人的信息已限制处理，须本人申请。";
    grant_in_register(): "the register `subsidy` has this grant: take it over",
        zh: "补贴名册中已有此项，请按名单转入。";
    document_about_stranger(): "a document is about the applicant or a member of the household",
        zh: "材料须是申请人或其家庭成员的。";
    due_with_next_list(month): "what was decided after its list was drawn up comes with {month}",
        zh: "名单生成之后的决定随 {month} 发放。";
    batch_being_drafted(batch): "batch {batch} is being drafted: one comes after the other",
        zh: "批次 {batch} 正在制单，请稍后再建。";
    draft_month_too_late(last): "{last} is the last month that can be drafted now", zh: "现在最多只能为 {last} 制单。";
    district_change_unconfirmed(old, new):
        "the district is {old}, and {new} changes who is entitled: confirm with --replace",
        zh: "本区现为 {old}，改为 {new} 会改变享受补贴的人员，请确认后再改。";
    district_code_invalid(): "a district's code has six digits, as in 330109 or 330109000000",
        zh: "区划代码为六位数字，如 330109 或 330109000000。";
    district_code_unknown(code): "the table region has no district {code}", zh: "区划表中没有 {code}。";
}

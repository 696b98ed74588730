//! Why a step on an application is refused or waits, and what a proposal says.

use schema::money::screen_yuan;

schema::messages! {
    claim_state(word): "{word}", zh: ("{}", state_in_chinese(word));
    claim_not_found(claim): "no application {claim:?}", zh: "没有申请 {claim}。";
    claim_day_invalid(days, day): "the day of an application is today or up to {days} days ago, not {day}",
        zh: "申请日期须为今天或此前 {days} 天之内。";
    claim_exists(resident, claim, state): "{resident} has application {claim} for it, {state}",
        zh: "已有此项申请（{state}）。";
    waits_for_challenge(): "the answer to a third party's objection", zh: "答复群众异议";
    waits_for_step(step, title): "the step {step} ({title})", zh: "{title}", screen: "the step “{step}”";
    waits_for_posting(last): "the end of its posting on {last}", zh: "公示期满（{last}）";
    day_out_of_range(first, last): "the day must be between {first} and {last}",
        zh: "日期须在 {first} 至 {last} 之间。";
    claim_step_out_of_turn(claim, step, state): "application {claim} takes no {step}: it is {state}",
        zh: "此申请现在是“{state}”，不能办理此步骤。";
    review_needs_decision(claim): "the policy gives another amount for {claim}: change, recalculate or stop it first",
        zh: "政策金额与现有金额不同，请先调整、重算或停发。";
    claim_without_proposal(claim): "application {claim} has no proposal", zh: "此申请没有待复审的意见，请刷新页面。";
    claim_step_out_of_order(next, step): "the policy asks for {next} next, not for {step}",
        zh: "按政策，下一步是{next}，不是{step}。";
    claim_step_too_early(step, day): "{step} cannot be earlier than the step of {day}",
        zh: "{step}的日期不能早于上一步（{day}）。";
    no_open_challenge(claim): "application {claim} has no open objection by a third party",
        zh: "此申请没有待答复的群众异议。";
    document_name_invalid(): "the name of a document has no slash or control character",
        zh: "材料名称不能含斜杠或控制字符。";
    document_name_taken(): "another document has this name: rename the file, or detach that one",
        zh: "已有同名材料，请改名后再上传。";
    claim_has_proposal(claim): "application {claim} has a proposal: confirm or reject it first",
        zh: "此申请有待复审的意见，请先同意或退回。";
    proposal_replaced(proposal): "the proposal was replaced by {proposal}", zh: "此意见已被修改，请重新查看。";
    second_confirmer_required(proposer): "{proposer} proposed this: another person has to confirm it",
        zh: "此意见由 {proposer} 提出，须由另一人复审。";
    proposal_outdated(concern, advice): "the case has changed since the proposal ({concern}): {advice}",
        zh: "提出意见后情况有变（{concern}）。请退回后重新提出。";
    policy_amount_unknown_for(month): "the policy's amount for {month} is unknown", zh: "{month} 的政策金额算不出";
    claim_is_take_over(claim): "another system has paid {claim}: confirm or repeat its take-over",
        zh: "此申请由其他系统转入，请复审其转入，或重新转入。";
    claim_waits(claim, obstacle): "application {claim} waits for {obstacle}", zh: "此申请还须等待：{obstacle}。";
    taken_over_without(obstacle): "it is taken over without {obstacle}", zh: "转入时未经{obstacle}";
    taken_over_with_arrears(from): "it is taken over with arrears from {from}", zh: "转入并自 {from} 起补发";
    policy_wants_two_people(): "the policy wants two people", zh: "政策要求两人办理";
    policy_gives(amount): "the policy gives {amount}", zh: "政策金额为 {amount}";
    challenge_was_right(): "a third party's objection was right", zh: "群众异议成立";
    policy_amount_unknown(): "the policy's amount is unknown", zh: "政策金额算不出";
    policy_ceiling(amount): "the ceiling is {amount}", zh: "限额为 {amount}";
    both_concerns(one, other): "{one} and {other}", zh: "{one}，{other}";
    amount_departs(amount, month, concern): "{amount} for {month}, but {concern}",
        zh: "{month} 的金额为 {amount}，而{concern}";
    claim_proposal(number, by, step, concern, reason):
        ("{}", format!("#{number} by {by}: {step} ({concern}) {reason}").trim_end()),
        zh: "{by} 提出：{step}。\n须复审的原因：{concern}。\n理由：{reason}",
        screen: "{by} proposes: {step}.\nWhy it waits: {concern}.\nReason: {reason}";
    amount_by_policy(): "the policy's amount", zh: "按政策金额";
    proposed_grant(amount): "grant {amount}", zh: "批准，{amount}";
    proposed_from(step, month): "{step} from {month}", zh: "{step}，自 {month} 起";
    proposed_until(step, month): "{step} until {month}", zh: "{step}，至 {month} 止";
    proposed_change(amount, month): "change to {amount} from {month}", zh: "自 {month} 起调整为 {amount}";
    proposed_refusal(): "refuse", zh: "不予批准";
    proposed_overturn(): "overturn", zh: "申诉成立";
    proposed_annulment(): "annul", zh: "撤销停发";
    proposed_recalculation(): "recalculate", zh: "按政策重算";
    before_grant(first, consequence): "the grant begins with {first}: {consequence}",
        zh: "此补贴自 {first} 起发放，所填月份不能更早。", screen: "The grant begins with {first}: {consequence}";
    claim_decided(claim, state): "application {claim} was decided already: it is {state}",
        zh: "此申请已有决定：{state}。";
    second_person_required(policy, actor): "{policy} wants two people: {actor} had a hand in it before",
        zh: "此政策要求两人办理，{actor} 已经手过此申请。";
    ask_for_fact(fact, offices): "{fact} (ask {offices})", zh: ("{fact}（可问{}）", offices.replace(" or ", "或"));
    facts_missing(claim, month, facts):
        "application {claim}, {month}: it cannot be decided while facts are missing: {facts}",
        zh: "缺少信息，暂不能决定：{facts}。";
    not_eligible(claim, month, reasons):
        "application {claim}, {month}: the policy gives nothing ({reasons}); who grants it all the same names an amount",
        zh: "不符合政策（{reasons}）。确需批准的，请填写金额。";
    nothing_to_deliver(claim): "application {claim} has no decision to deliver", zh: "此申请还没有决定，无从送达。";
    delivery_day_invalid(decision, decided, day):
        "decision {decision} was made on {decided}: {day} is no day of its delivery",
        zh: "送达日期须在决定之日（{decided}）至今天之间。";
    nothing_to_object_to(claim): "application {claim} has no decision to object to", zh: "此申请还没有决定，无从申诉。";
    objection_exists(claim): "application {claim} has an open objection already", zh: "此申请已有待答复的申诉。";
    no_open_objection(claim): "application {claim} has no open objection", zh: "此申请没有待答复的申诉。";
    grant_start_invalid(earliest, latest, from): "a grant begins between {earliest} and {latest}, not in {from}",
        zh: "起始月份须在 {earliest} 至 {latest} 之间。";
    paid_by_other_claim(resident, other, claim):
        "{resident} is paid by application {other}, not by {claim}: change that one",
        zh: "此人已按申请 {other} 发放，请在那份申请中调整。";
    nothing_due(resident, first): "{resident} has died or moved away: nothing is due from {first} on",
        zh: "申请人已死亡或迁出，自 {first} 起没有应发金额。";
    departed_before_claim(resident, day, applied):
        "{resident} died or moved away on {day}, before the application of {applied}",
        zh: "申请人于 {day} 死亡或迁出，早于申请日期 {applied}。";
    benefits_exclusive(policy, others): "{policy} is not paid together with {others}: stop that grant first",
        zh: "此补贴不能与 {others} 同时享受，请先停发那一项。";
    amount_unknown(claim):
        "application {claim} lacks facts for the policy's amount: add them, or decide `change` or `stop`",
        zh: "缺少信息，算不出政策金额。请补充申报，或调整金额、停发。";
    amounts_unchanged(claim): "application {claim} has the policy's amounts already", zh: "现有金额已与政策一致。";
    claim_not_granted(claim): "application {claim} is not granted", zh: "此申请尚未批准。";
    claim_not_of_household(claim): "application {claim} is not the grant of a household",
        zh: "此补贴不按户发放，不能更换申请人。";
    applicant_unchanged(resident, claim): "{resident} is the applicant of {claim} already", zh: "此人已是申请人。";
    applicant_not_member(resident, household, month): "{resident} is not a member of household {household} in {month}",
        zh: "此人在 {month} 不是本户成员。";
    applicant_has_grant(resident, policy, month): "{resident} has another grant of {policy} for {month}",
        zh: "此人在 {month} 已另有一份此项补贴。";
    claim_lacks_fact(claim, name, value): "application {claim} exists without {name}={value}: add the fact to it",
        zh: "此申请已存在，但没有申报{name}。请在申请中补充申报。";
    claim_id_taken(claim, resident, policy): "application {claim:?} is of {resident} for {policy}",
        zh: "申请编号 {claim} 已用于另一份申请。";
    household_has_claim(resident, claim, state):
        "{resident} of the same household has application {claim} for it, {state}",
        zh: "同一户已有此项申请（{state}）。";
    claim_not_running(step, claim, state): "cannot {step} application {claim}: it is {state}",
        zh: "此申请现在是“{state}”，不能办理此步骤。";
    claim_held(claim): "application {claim} is held already: resume it first", zh: "此补贴已暂停发放，请先恢复。";
    hold_end_invalid(first, last, until): "a hold ends between {first} and {last}, not in {until}",
        zh: "暂停的最后一个月须在 {first} 至 {last} 之间。";
    claim_not_held(claim): "application {claim} is not held", zh: "此补贴没有暂停。";
    objection_unanswered(claim): "application {claim} has an open objection: answer it first",
        zh: "此申请有待答复的申诉，请先答复。";
    recovery_too_large(fen, claim, open): "{fen} fen cannot be recovered for {claim}: {open} fen are open",
        zh: ("最多可追回 {}。", screen_yuan(open)), screen: ("At most {} can be recovered.", screen_yuan(open));
    nothing_to_annul(claim): "application {claim} has no stop that could be annulled", zh: "此申请没有可撤销的停发。";
    nothing_declared(): "add needs a fact or a paper", zh: "请至少填写一项情况或材料。";
    claim_reason_required(step): "{step} needs a reason in plain words", zh: "请填写理由。";
    claim_amount_invalid(least, most, fen): "an amount is {least} to {most} fen, not {fen}",
        zh: ("金额须在 {} 至 {} 之间。", screen_yuan(least), screen_yuan(most));
    holiday_day_invalid(text): "{text:?} is no day: write 2026-10-01", zh: "“{text}”不是日期，请写成 2026-10-01。";
    holiday_in_other_year(day, year): "{day} stands in the list of {year}", zh: "{day} 不在 {year} 年之内。";
    holidays_invalid(year, cause): "year {year}: {cause}", zh: "{year} 年：{cause}。";
    holidays_incomplete(): "give a year from 2000 to 2099 with all of its holidays",
        zh: "年度须在 2000 至 2099 之间，并列出全年的放假日期";
    holiday_notice_too_long(max): "the notice has over {max} characters", zh: "依据的通知最多 {max} 字";
    holiday_range_invalid(): "write a holiday as [first day, last day]", zh: "每个假期须写出第一天和最后一天";
    holiday_reversed(first): "the holiday from {first} ends before it begins", zh: "{first} 开始的假期，结束早于开始";
    holiday_is_working_day(day): "{day} is both in off and in work", zh: "{day} 既是放假日又是调休上班日";
    working_day_not_weekend(day): "{day} in work is no Saturday or Sunday", zh: "调休上班日 {day} 不是周六或周日";
}

fn state_in_chinese(word: &str) -> &str {
    match word {
        "waiting" => "待审批",
        "granted" => "发放中",
        "held" => "暂停发放",
        "refused" => "不予批准",
        "stopped" => "已停发",
        "ended" => "已终止",
        other => other,
    }
}

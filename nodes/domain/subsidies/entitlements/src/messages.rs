//! Why a policy's text is refused, and warnings about one that is accepted.

schema::messages! {
    policy_invalid(faults): "the text has faults: {faults}", zh: "文本有误：{faults}";
    policy_unreadable(faults): "the text cannot be read: {faults}", zh: "文本有误：{faults}";
    policy_cases_fail(cases): "cases fail: {cases}", zh: "样例与计算结果不符，请同时修改样例（[[case]]）：{cases}";
    policy_cases_missing(cases): "cases are missing: {cases}",
        zh: "每个条件都须有符合与不符合的样例（[[case]]）：{cases}";
    policy_case_differs(month, want, got): "{month} wants {want}, got {got}", zh: "{month} 应为 {want}，算得 {got}";
    in_policy_version(from, what): "from {from}: {what}", zh: "{from} 起的版本：{what}";
    policy_id_invalid(max): "the id of a policy has 1 to {max} letters, digits, dots, - or _",
        zh: "政策编号为 1 至 {max} 个英文字母、数字、点、- 或 _。";
    more_policy_faults(count): "and {count} more", zh: "另有 {count} 处";
    policy_text_waiting(policy, digest): "{policy} {digest}: this text waits already",
        zh: "此文本已提交，正在等待批准。";
    policy_text_in_force(policy, digest): "{policy} {digest}: this text is in force", zh: "此文本与现行文本完全相同。";
    excluded_policy_unknown(policy): "not_with: no policy {policy:?} is known here", zh: "互斥的政策 {policy} 尚未录入";
    compared_policy_unknown(policy): "higher_of: no policy {policy:?} is known here",
        zh: "就高比较的政策 {policy} 尚未录入";
    policy_text_not_waiting(policy, digest, state): "{policy} {digest} does not wait: it is {state}",
        zh: "此文本已不在等待批准，请刷新页面。";
    policy_approved_by_author(author): "{author} wrote the text: somebody else has to approve it",
        zh: "此文本由 {author} 起草，须由另一人批准。";
    policy_text_retired(policy, digest, state): "{policy} {digest} is {state} already",
        zh: "此文本已被替换或撤销，请刷新页面。";
}

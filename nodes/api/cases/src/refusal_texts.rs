//! Why a request about cases, field work or tasks is refused before it reaches the log.

schema::messages! {
    actor_required(): "say who acts: actor is empty", zh: "请填写处置人";
    assignee_unknown(name): "no account, roster or contact has the name \"{name}\"",
        zh: "账号、值班表和联系人中都没有“{name}”。请核对姓名；确是外部人员的，请勾选后再提交。",
        screen: "No account, roster or contact has the name “{name}”. Check it, or tick the box if it is somebody \
                 from outside.";
    assignee_ambiguous(): "several people have this name: give the account", zh: "有多人叫这个名字，请填写账号。";
    alert_cursor_unknown(id, field) as alert_not_found: "no alert {id:?}: begin again with an empty `{field}`",
        zh: "没有预警“{id}”";
    roster_account_removed(names): "the account of {names} was removed: take them off the roster",
        zh: "{names} 的账号已删除，请从值班表中去掉。";
    answers_of_departed(): "this person has died or moved away", zh: "此人已死亡或迁出";
    task_rule_case_kind(kind): "no case has the kind {kind}", zh: "没有“{kind}”这种预警类型";
    task_rule_model(name): "no model {name} is active", zh: "模型 {name} 未启用";
    task_rule_bands(bands): "the bands of its model are {bands}", zh: "该模型的档次只有 {bands}";
    organisation_not_found(): "there is no such organisation", zh: "没有这个机构。";
    handover_account_unknown(account) as account_not_found: "there is no account \"{account}\"",
        zh: "没有账号 {account}。";
    handover_without_right(account): "{account} may not work on cases, and so could not accept",
        zh: "{account} 不能处置预警，无法接班。";
    time_out_of_range(days): "happened_us must lie within the last {days} days: check the clock",
        zh: "时间须在最近 {days} 天之内，请检查手机的时钟。";
}

//! Why a call, a password or a change of accounts is refused.

schema::messages! {
    account_name_invalid(what, name, bytes_max):
        "{what} {name:?}: write 1 to {bytes_max} of a-z, 0-9 and . _ - @, beginning with a letter or digit",
        zh: "“{name}”不能用作账号或角色名：请用 1 至 {bytes_max} 个小写字母、数字或 . _ - @，以字母或数字开头。";
    account_name_reserved(what, name): "{what} {name:?} stands for machines: take another name",
        zh: "“{name}”是系统保留的名称，请换一个。";
    other_purpose(why): "{why}: say so in the header hearth-purpose",
        zh: "此事须用另一个工作身份办理，请在页面上方切换。",
        screen: "This is for another of your purposes. Change “Working as” at the top.";
    exhibition_mode(): "this session is in exhibition mode: sign in again to leave it",
        zh: "展示模式下不能办理，请重新登录。";
    district_wide(why): "this is about the whole district, and {why}", zh: "此事涉及全区，而您的账号只管部分区域。";
    call_not_allowed(account, rights): "{account} may not make this call: it takes one of the rights {rights}",
        zh: "您的角色不能办理此事。如确有需要，请联系安全管理员。";
    role_required(account, right, roles): "{account} may not {right}: that takes one of the roles {roles}",
        zh: "您的角色不能办理此事。如确有需要，请联系安全管理员。";
    unknown_token(): "nobody here has this token: sign in again, or ask for another one",
        zh: "登录已失效，请重新登录。";
    session_ended(account): "the sign-in or token of {account} has ended", zh: "登录已失效，请重新登录。";
    outside_regions_without_glass(account, resident, area) as outside_regions:
        "{account} sees nobody {resident:?} in {area}: in an emergency, break the glass and say why",
        zh: "您的辖区内没有这位居民。";
    outside_regions(account, resident, area): "{account} sees nobody {resident:?} in {area}",
        zh: "您的辖区内没有这位居民。";
    role_exceeds_grantor(role, account, grantor):
        "the role {role} of {account} allows more than {grantor} holds: ask an administrator who holds it",
        zh: "{account} 的角色（{role}）超出了您自己的权限。请由持有该角色的管理员（如所有者）办理。";
    right_required(right, place, account): "this takes the right {right} for {place}, which {account} lacks",
        zh: "超出了您的权限或您管理的区域。";
    outlasts_grantor(grantor, right): "this would outlast {grantor}'s own right {right}: give it an earlier end",
        zh: "有效期不能晚于您自己权限的到期日，请提前。";
    password_too_short(least, letters):
        "a password has {least} letters or more, this one has {letters}: several words are easy to keep in mind",
        zh: "密码至少 {least} 个字符，现在只有 {letters} 个。可以用几个词连成一句话。";
    password_too_simple(wanted, kinds):
        "a password has {wanted} of small letters, capitals, digits and signs, this one has {kinds}",
        zh: "密码须含小写字母、大写字母、数字、符号中的 {wanted} 种。";
    password_too_common(): "this password is one of the first that others try: take another",
        zh: "这个密码太常见，请换一个。";
    account_not_found(account): "no account {account:?}", zh: "没有账号 {account}。";
    account_name_used(account): "there was an account {account}: what it did stays with its name, so take another",
        zh: "账号 {account} 曾经存在，其操作记录仍用此名，请换一个。";
    role_in_use(account, role): "{account} has role {role}: take it away first",
        zh: "{account} 还持有角色 {role}，请先收回。";
    own_emergency(): "nobody looks at their own emergency: ask somebody else who audits",
        zh: "不能复核自己的紧急查阅，请由其他审计人员办理。";
    own_proposal(account): "{account} proposed it: somebody else who administers has to agree",
        zh: "这是 {account} 提出的，须由另一位管理员同意。";
    account_locked_by_failures(failures, account):
        "{failures} sign-ins of {account} failed in a row: somebody who administers accounts unlocks it",
        zh: "{account} 已连续 {failures} 次登录失败，请管理员解锁。";
    sign_in_delayed(failures, account, seconds):
        "{failures} sign-ins of {account} failed from here: try again in {seconds} s",
        zh: "{account} 已在此处登录失败 {failures} 次，请 {seconds} 秒后再试。";
    one_time_code_required(account):
        "{account} has to show a second factor: give the one-time code, or append it to the password",
        zh: "{account} 须提供第二因素：请填写动态口令，或将其接在密码之后。";
    account_locked(account, by): "{account} was locked by {by}: ask them", zh: "{account} 已被 {by} 锁定，请联系对方。";
}

//! Why a step of a model or a view is refused.

schema::messages! {
    model_gate_closed(cause, advice): "{cause}; {advice}, or use --force with a --reason",
        zh: "此版本未达到门槛，没有执行。请等它达到门槛，或勾选“即使未达到门槛也执行”。（{cause}）",
        screen: "{cause}. Wait until the version passes, or tick “Override the gates”.";
    view_version_unknown(view, version):
        "view {view} has no version {version} in force: list them with `hearth view list`",
        zh: "特征视图 {view} 没有有效的版本 {version}。";
    view_needs_second_person(view, version, author):
        "version {version} of view {view} was pushed by {author}; another person must activate it",
        zh: "特征视图 {view} 的版本 {version} 由 {author} 提交，须由另一人启用。";
}

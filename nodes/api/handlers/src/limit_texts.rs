//! Why a request is over a limit of this node.

schema::messages! {
    body_too_large(needed_mib, budget_mib):
        "this body would take about {needed_mib} MiB of memory, and a call may take {budget_mib} MiB: send it in parts",
        zh: "这次提交约需 {needed_mib} MiB 内存，超出了服务器的余量，请分批提交";
    subscription_share_used(count):
        "this account has {count} subscriptions on this node, which is its share: close some, or use another node",
        zh: "这个账号在这台服务器上已打开 {count} 个实时连接，请先关闭一些页面";
}

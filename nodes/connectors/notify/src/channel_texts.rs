//! Why a notice was not delivered, or a channel's settings are refused.

schema::messages! {
    no_channel_reaches(): "no channel reaches this person: see hearth person set, and outbox.channels",
        zh: "无法通知此人：未登记电话，或未配置相应的通知渠道";
    robot_refused(service, code, meaning): "{service} error {code}: {meaning}",
        zh: ("{}拒绝了消息（错误 {code}），请核对机器人地址", chinese_service(service));
    robot_result_missing(): "the robot's response has no result code", zh: "对方的应答不是群机器人的格式，请核对机器人地址";
    recipient_without_mobile(): "the vault gives no mobile number", zh: "此人未登记手机号";
    receiver_answered(receiver, status): "{receiver} answered {status}", zh: "对方系统没有接收：{status}";
    receiver_unreachable(error): "{error}", zh: "连不上对方系统：{error}";
}

fn chinese_service(service: &str) -> &str {
    match service {
        "WeCom" => "企业微信",
        "DingTalk" => "钉钉",
        "Feishu" => "飞书",
        _ => service,
    }
}

schema::messages! {
    channel_url(): "the URL must be https://host/path, or http to this machine",
        zh: "地址须以 https:// 开头；只有本机地址可以用 http://。";
    channel_name_taken(): "the node's configuration has a channel of this name", zh: "节点配置中已有同名渠道。";
}

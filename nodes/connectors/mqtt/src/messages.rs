//! Why a connection to a broker ended.

schema::messages! {
    broker_unreachable(cause): "the broker cannot be reached: {cause}", zh: "连不上服务器：{cause}";
    broker_refused(cause): "the broker refused the connection: {cause}", zh: "服务器拒绝连接：{cause}";
}

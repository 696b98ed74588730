//! Why a source's settings are refused, and why it fails.

schema::messages! {
    source_exists(name): "source {name} exists: update it, or choose another name",
        zh: "已有名为 {name} 的数据源，请修改它或换一个代码";
    source_secret_again(): "with another address, transport or authority, give the secret again",
        zh: "更改服务器或证书时，请重新填写密码";
    source_too_large(bytes_max): "the settings of a source have at most {bytes_max} bytes",
        zh: "数据源的设置最多 {bytes_max} 字节";
    source_transport(allowed): "this sender's transport is {allowed}", zh: "这个平台的接入方式只能是 {allowed}";
    source_needs_profile(): "properties need a profile or a mapping", zh: "填写产品属性前，请先选择平台";
    source_profile_and_mapping(): "give a profile or a mapping, not both", zh: "平台和自定义映射只能选一种";
    source_mapping_format(): "the mapping needs format = \"message\"", zh: "映射须写明 format = \"message\"";
    source_name_taken(): "the node's configuration has a source of this name", zh: "节点配置中已有同名数据源";
    source_http_has_address(): "an HTTP source has no address, topics or authority",
        zh: "HTTP 数据源不用填写服务器、主题和证书";
    source_needs_address(transport): "give the address of the {transport} broker as host:port",
        zh: "请填写 {transport} 服务器的地址，写成 主机:端口";
    source_secret_form(): "the secret of a broker is user:password", zh: "密码请写成 用户名:密码";
    source_needs_kafka(): "this program was built without Kafka: build it with `make connectors`",
        zh: "此程序不含 Kafka 功能，请联系运维人员";
    source_option(option, keys): "option {option:?}: write KEY=VALUE with one of {keys}",
        zh: "选项“{option}”应写成 名称=值，名称可以是：{keys}";
    preview_too_long(bytes_max): "a pasted message has at most {bytes_max} bytes",
        zh: "粘贴的消息最多 {bytes_max} 字节";
    preview_too_many_events(events_max): "a pasted message makes at most {events_max} events",
        zh: "粘贴的消息最多产生 {events_max} 条事件";
    source_not_understood(name): "its last messages were refused or not understood: see `hearth source show {name}`",
        zh: "最近的消息都被拒收或无法读取",
        screen: "Its last messages were refused or not understood";
    message_too_long(bytes): "the message has {bytes} bytes: raise message_bytes, or send less",
        zh: "消息有 {bytes} 字节，超过了 message_bytes 的限制";
    message_without_event(): "there is no event in it", zh: "消息里没有事件";
}

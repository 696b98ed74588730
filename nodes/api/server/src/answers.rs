//! The routes by which answers come back: providers' callbacks, and the page behind the link of a check-in.

use axum::Router;
use axum::body::Bytes;
use axum::extract::{Path, Query, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Redirect, Response};
use axum::routing::{get, post};
use handlers::http::refuse;
use notify::{Answer, Notifier, Target};
use serde_json::json;
use std::collections::BTreeMap;
use std::sync::Arc;

type Shared = State<Arc<Notifier>>;

const EXPIRED: &str = "<p>此链接无效或已过期。情况紧急请拨打 120。</p>";
const FORM: &str = r#"<form method="post"><button name="answer" value="well">已确认，平安无事</button>
<button name="answer" value="help" class="help">需要帮助</button></form><p>联系不上老人时，请按“需要帮助”。</p>"#;
const STYLE: &str = "body{font:22px/1.5 sans-serif;max-width:24em;margin:1em auto;padding:0 1em}\
    button{display:block;width:100%;margin:1em 0;padding:.8em;font:inherit;color:#fff;background:#146c43;\
    border:0;border-radius:.4em}.help{background:#b02a37}";

pub(crate) fn routes() -> Router<Arc<Notifier>> {
    Router::new()
        .route("/v1/channels/{name}", post(callback))
        .route("/check-in/{token}", get(ask).post(answer))
}

async fn callback(
    State(notifier): Shared,
    Path(name): Path<String>,
    Query(query): Query<BTreeMap<String, String>>,
    body: Bytes,
) -> Response {
    let token = query.get("token").map_or("", String::as_str);
    match notify::receive_reports(&notifier, (&name, token), &body).await {
        // Aliyun wants a numeric `code`.
        Ok(reports) => axum::Json(json!({ "code": 0, "reports": reports })).into_response(),
        Err(status) => refuse(&status),
    }
}

/// It changes nothing, because messengers open links to preview them.
async fn ask(State(notifier): Shared, Path(token): Path<String>) -> Response {
    let asked = match notify::target(&notifier, &token) {
        Some(Target::Page(asked)) => asked,
        Some(Target::Console(url)) => return Redirect::to(&url).into_response(),
        Some(Target::Test) => return page(StatusCode::OK, "<p>这是测试通知的链接，无需处置。</p>"),
        None => return page(StatusCode::NOT_FOUND, EXPIRED),
    };
    let state = match (asked.is_checking_in, asked.is_open) {
        (true, _) => "请确认老人是否平安。",
        (false, true) => "已转值班人员处理，您的答复会显示给他们。",
        (false, false) => "此预警已结束。如仍需帮助，请告诉我们。",
    };
    // A site names its own kinds.
    let kind = asked.kind.replace(['<', '&'], " ");
    page(StatusCode::OK, &format!("<p>{} {kind}预警</p><p>{state}</p>{FORM}", asked.time))
}

async fn answer(State(notifier): Shared, Path(token): Path<String>, body: Bytes) -> Response {
    let word = body.strip_prefix(b"answer=").and_then(|it| std::str::from_utf8(it).ok());
    let Some(answer) = word.and_then(|it| Answer::parse(it.trim_end())) else {
        return page(StatusCode::BAD_REQUEST, FORM);
    };
    match notify::answer_link(&notifier, &token, answer).await {
        Ok(true) if answer == Answer::Well => page(StatusCode::OK, "<p>已收到，谢谢。</p>"),
        Ok(true) => page(StatusCode::OK, "<p>已通知值班人员。情况紧急请同时拨打 120。</p>"),
        Ok(false) => page(StatusCode::NOT_FOUND, EXPIRED),
        Err(_) => page(
            StatusCode::SERVICE_UNAVAILABLE,
            &format!("<p>未能提交，请再试一次。情况紧急请拨打 120。</p>{FORM}"),
        ),
    }
}

fn page(status: StatusCode, content: &str) -> Response {
    let headers = [
        (header::CONTENT_TYPE, "text/html; charset=utf-8"),
        (header::CACHE_CONTROL, "no-store"),
        (header::REFERRER_POLICY, "no-referrer"),
        (
            header::CONTENT_SECURITY_POLICY,
            "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'",
        ),
    ];
    let html = format!(
        r#"<!doctype html><html lang="zh-CN"><meta charset="utf-8"><meta name="viewport" content="width=device-width,initial-scale=1">
<title>平安确认</title><style>{STYLE}</style><h1>平安确认</h1>{content}</html>"#
    );
    (status, headers, html).into_response()
}

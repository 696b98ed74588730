//! Signing in and out with a browser.

mod session;
mod totp;

use crate::guard::{SIGN_IN_COOKIE, cookie, find, sign_in, sign_in_with_code, step};
use crate::{AccountsApi, code_flow};
use access::{AccessStep, Asked, Caller};
use axum::Router;
use axum::extract::connect_info::ConnectInfo;
use axum::extract::{Form, RawQuery, State};
use axum::http::header::{LOCATION, SET_COOKIE};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{AppendHeaders, IntoResponse, Response};
use axum::routing::{get, post};
use handlers::http::refuse;
use handlers::limits::connections::CameFrom;
use reports::escape;
use serde::Deserialize;
use std::sync::Arc;
use tonic::{Code, Status};

const CHOOSE_PASSWORD: &str = "请设置新密码。Please choose a new password.";
const SESSION_ENDED: &str = "登录已结束，重新登录之前收不到预警。Your session has ended, and no alarms show until you sign in again.";

/// Marks a browser at which somebody has signed out. It lasts 400 days, the most that browsers allow.
const SIGNED_OUT_COOKIE: &str = "hearth_signed_out";

#[derive(Deserialize)]
struct Typed {
    name: String,
    password: String,
    #[serde(default)]
    code: String,
    #[serde(default)]
    new_password: String,
    #[serde(default)]
    repeated: String,
}

/// For everybody, signed in or not.
pub fn routes() -> Router<Arc<AccountsApi>> {
    Router::new()
        .route("/sign-in", get(ask).post(sign_in_here))
        .route("/sign-in/provider", get(code_flow::go))
        .route("/sign-in/back", get(code_flow::come_back))
        .route("/sign-in/session", get(session::describe))
        .route("/sign-in/standby", post(session::standby))
        .route("/sign-in/exhibition", post(session::begin_exhibition))
        .route("/sign-in/totp", get(totp::show).post(totp::submit))
        .route("/sign-out", post(sign_out))
}

/// Whose session the browser's cookie is. A page of another member sends it as a bearer token.
async fn session(
    api: &AccountsApi,
    headers: &HeaderMap,
    from: &CameFrom,
) -> Result<Caller, Status> {
    let sent = || {
        let header = headers.get(header::AUTHORIZATION).filter(|_| headers.contains_key("origin"));
        Some(header?.to_str().ok()?.strip_prefix("Bearer ")?.to_owned())
    };
    bearer(api, &cookie(headers, SIGN_IN_COOKIE).or_else(sent).unwrap_or_default(), from).await
}

/// Whether a session has ended in this browser, so that another person may be sitting at it.
pub(super) async fn has_ended_session(
    api: &AccountsApi,
    headers: &HeaderMap,
    from: &CameFrom,
) -> bool {
    cookie(headers, SIGNED_OUT_COOKIE).is_some()
        || (cookie(headers, SIGN_IN_COOKIE).is_some() && session(api, headers, from).await.is_err())
}

async fn bearer(api: &AccountsApi, token: &str, from: &CameFrom) -> Result<Caller, Status> {
    let from = from.0.end.address.map(|address| address.ip());
    find(api, token, Asked { from, ..Asked::default() }).await
}

/// The page that somebody has to complete before their session has any rights.
fn required_page(caller: &Caller) -> Option<&'static str> {
    let enrol = caller.must_enrol().then_some(totp::PATH);
    enrol.or(caller.must_change_password().then_some("/sign-in?change"))
}

fn redirect(to: &'static str) -> Response {
    (StatusCode::SEE_OTHER, [(LOCATION, to)]).into_response()
}

async fn ask(
    State(api): State<Arc<AccountsApi>>,
    ConnectInfo(from): ConnectInfo<CameFrom>,
    RawQuery(query): RawQuery,
    headers: HeaderMap,
) -> Response {
    match query.as_deref() {
        Some("change") => {
            let caller = session(&api, &headers, &from).await;
            form(&api, CHOOSE_PASSWORD, &caller.map_or_default(|it| it.name), "")
        }
        Some("ended") => page(&api, SESSION_ENDED, ""),
        _ => page(&api, "", ""),
    }
}

async fn sign_in_here(
    State(api): State<Arc<AccountsApi>>,
    ConnectInfo(from): ConnectInfo<CameFrom>,
    Form(typed): Form<Typed>,
) -> Response {
    if api.is_open {
        return redirect("/");
    }
    submit(&api, &typed, &from).await.unwrap_or_else(|status| {
        let said = match typed.new_password.as_str() {
            "" => format!("登录未成功。{}", in_both_languages(&status)),
            _ => format!("{CHOOSE_PASSWORD} ({})", in_both_languages(&status)),
        };
        (StatusCode::UNAUTHORIZED, form(&api, &said, &typed.name, "")).into_response()
    })
}

/// These pages come before a language is chosen.
fn in_both_languages(status: &Status) -> String {
    let (chinese, english) =
        (proto::text_of(status).render(proto::Language::Chinese), status.message());
    if chinese == english { chinese } else { chinese + english }
}

/// Signs in, after changing the password if a new one was typed.
async fn submit(api: &AccountsApi, typed: &Typed, from: &CameFrom) -> Result<Response, Status> {
    let (Typed { name, password, code, new_password, repeated }, end) = (typed, &from.0.end);
    if new_password != repeated {
        return Err(Status::invalid_argument("两次输入不一致 the two entries differ"));
    }
    if !new_password.is_empty() && new_password == password {
        return Err(Status::invalid_argument("不能与原密码相同 it must differ from the old one"));
    }
    let settings = api.replica.machine().read().access().settings().clone();
    if !new_password.is_empty() {
        // Before the one-time code is used up.
        settings
            .takes_password(name.trim(), new_password)
            .map_err(authorization::status::from_refusal)?;
    }
    let mut token = sign_in_with_code(api, (name.trim(), password), code, "", end).await?;
    if !new_password.is_empty() {
        let caller = bearer(api, &token, from).await?;
        let hash = api.guard.passwords.hash(&settings, &caller.name, new_password).await?;
        step(api, AccessStep::SetPassword(caller.by(), caller.name.clone(), hash)).await?;
        token = match sign_in(api, (&caller.name, new_password), "", end).await {
            Ok(token) => token,
            Err(status) => {
                let said = format!(
                    "密码已修改，请重新登录。The password is changed: sign in again. ({})",
                    status.message()
                );
                return Ok((StatusCode::UNAUTHORIZED, page(api, &said, "")).into_response());
            }
        };
    }
    let required = required_page(&bearer(api, &token, from).await?);
    let mut response = signed_in(&token, from);
    if let Some(required) = required {
        response.headers_mut().insert(LOCATION, HeaderValue::from_static(required));
    }
    Ok(response)
}

/// To the cockpit, with a sign-in.
pub(super) fn signed_in(token: &str, from: &CameFrom) -> Response {
    let secure = if from.0.is_encrypted { "; Secure" } else { "" };
    let cookie = format!("{SIGN_IN_COOKIE}={token}; Path=/; HttpOnly; SameSite=Strict{secure}");
    (StatusCode::SEE_OTHER, [(LOCATION, "/".to_owned()), (SET_COOKIE, cookie)]).into_response()
}

/// Ends the sign-in itself: a copy of the cookie is worth nothing then.
async fn sign_out(
    State(api): State<Arc<AccountsApi>>,
    ConnectInfo(from): ConnectInfo<CameFrom>,
    headers: HeaderMap,
) -> Response {
    let ended = async {
        let caller = session(&api, &headers, &from).await?;
        step(&api, AccessStep::End(caller.by(), caller.pass().unwrap_or_default().to_owned())).await
    };
    // The browser forgets the session even if the cluster cannot end it now.
    let cookie = format!("{SIGN_IN_COOKIE}=; Path=/; HttpOnly; SameSite=Strict; Max-Age=0");
    let response = match ended.await {
        Err(status) if status.code() != Code::Unauthenticated && !api.is_open => refuse(&status),
        _ => redirect("/sign-in"),
    };
    let mark =
        format!("{SIGNED_OUT_COOKIE}=1; Path=/sign-in; HttpOnly; SameSite=Lax; Max-Age=34560000");
    let mark = api.guard.provider.is_some().then_some((SET_COOKIE, mark));
    ([(SET_COOKIE, cookie)], AppendHeaders(mark), response).into_response()
}

/// Where people sign in: with why that failed, or with an ID token to take along to a tool.
pub(super) fn page(api: &AccountsApi, said: &str, id_token: &str) -> Response {
    form(api, said, "", id_token)
}

/// The same with a name filled in.
fn form(api: &AccountsApi, said: &str, name: &str, id_token: &str) -> Response {
    let shows = match (&api.guard.provider, id_token) {
        (None, _) => "password",
        (Some(_), "") => "password provider",
        (Some(_), _) => "token",
    };
    let open = if said.starts_with(CHOOSE_PASSWORD) { "open" } else { "" };
    let settings = api.replica.machine().read().access().settings().clone();
    let (letters, kinds) = (settings.password_letters, settings.password_kinds);
    let rule = if kinds > 1 {
        format!(
            "至少 {letters} 个字符，含 {kinds} 类。At least {letters} characters of {kinds} kinds."
        )
    } else {
        format!(
            "至少 {letters} 个字符，可以是一句话。At least {letters} characters, such as a sentence."
        )
    };
    // A brace in a name must not be taken for a place to fill.
    let name = format!("value=\"{}\"", escape(name).replace('{', "&#123;"));
    let token = escape(id_token);
    let markup = [("{open}", open), ("{rule}", &rule), ("data-name", &name), ("{token}", &token)];
    render(shows, said, &markup)
}

/// `shows` names the visible parts of the template, and `markup` fills their places.
fn render(shows: &str, said: &str, markup: &[(&str, &str)]) -> Response {
    let headers = [
        (header::CONTENT_TYPE, "text/html; charset=utf-8"),
        (header::CACHE_CONTROL, "no-store"),
        (header::X_FRAME_OPTIONS, "DENY"),
        (header::CONTENT_SECURITY_POLICY, "default-src 'none'; style-src 'self'; img-src 'self'"),
    ];
    let page = console::SIGN_IN_PAGE.replace("{shows}", shows);
    let page = markup.iter().fold(page, |page, (place, text)| page.replace(place, text));
    // What others wrote goes in last, so that nothing in it is taken for a place to fill.
    (headers, page.replace("{said}", &escape(said))).into_response()
}

//! `/v1/session`: logins of browsers. A cookie names the session.

use axum::extract::{FromRequest, Request, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{AppendHeaders, IntoResponse, Response};
use highwater_common::json::api::Session;
use serde::Deserialize;

use super::caller::{Caller, check_for_login};
use super::cookie::Cookie;
use super::error::HttpError;
use super::extract::{Json, Sorted};
use super::login::{HttpLogin, Secret};
use super::{Port, browser};

/// Handles `GET /v1/session`: describes the caller and its login.
pub(super) async fn describe(caller: Caller) -> Json<Sorted<Session>> {
    let has_groups_claim = caller.server.config().sso.as_ref().is_some_and(|sso| sso.groups_claim.is_some());
    let groups = has_groups_claim.then_some(&caller.session.token_groups);
    Json(Sorted(Session {
        user: caller.name().to_owned(),
        logged_in: caller.login.is_some(),
        may_change: caller.may_change(),
        name: caller.session.name.clone(),
        token_groups: groups.map(|groups| groups.names.iter().cloned().collect()),
        has_all_groups: groups.map(|groups| !groups.is_incomplete),
        csrf: caller.browser.as_ref().map(|session| session.csrf()),
    }))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct LoginForm {
    user: Option<String>,
    password: Option<String>,
    token: Option<String>,
}

/// Handles `POST /v1/session`: logs in with a password or a token, and starts a browser session.
pub(super) async fn create(State(port): State<Port>, request: Request) -> Result<Response, HttpError> {
    let server = port.server()?;
    let (parts, body) = request.into_parts();
    browser::check(server.config(), &parts)?;
    if !server.config().identifies_clients() {
        return Err(HttpError::invalid("this node has no logins, because none of its Kafka listeners has"));
    }
    let address = check_for_login(server, &parts)?;
    let headers = parts.headers.clone();
    let secret = match Json::from_request(Request::from_parts(parts, body), &port).await?.0 {
        LoginForm { user: Some(user), password: Some(password), token: None } => {
            Secret::Password { user: user.trim().to_owned(), password: password.into() }
        }
        LoginForm { user: None, password: None, token: Some(token) } => Secret::Token(token.trim().to_owned().into()),
        _ => return Err(HttpError::invalid("send user and password, or token")),
    };
    let login = HttpLogin::check(&port, address, secret).await?;
    let (session, cookies) = port.sessions.start(server, &headers, login, None).await?;
    Ok((AppendHeaders(cookies), describe(Caller::of_browser(&port, address, session)?).await).into_response())
}

/// Handles `DELETE /v1/session`: logs out, and deletes the session cookies.
pub(super) async fn delete(caller: Caller, headers: HeaderMap) -> Result<impl IntoResponse, HttpError> {
    if let Some(session) = &caller.browser {
        caller.port.sessions.end(&caller.server, &session.secret).await?;
    }

    // Behind a load balancer, the browser may also have sessions that single nodes know.
    let server = &caller.server;
    let mut cookies = vec![Cookie::ClusterSession.delete(server, &headers)];
    for cookie in server.image().brokers.keys().map(|node_id| Cookie::NodeSession(*node_id)) {
        if cookie.read(server, &headers).is_some() {
            cookies.push(cookie.delete(server, &headers));
        }
    }
    Ok((StatusCode::NO_CONTENT, AppendHeaders(cookies)))
}

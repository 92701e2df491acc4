//! The browser comes back from the identity provider with a code, which the node exchanges for an ID token.

use axum::http::request::Parts;
use axum::response::{AppendHeaders, IntoResponse, Redirect, Response};
use highwater_common::sso::{CodeError, code_in};
use highwater_features::server::Server;
use highwater_kafka::server::handshake::attempt_login;
use highwater_kafka::server::login::report_sign_on;
use subtle::ConstantTimeEq;

use super::attempt::SignOnAttempt;
use super::{CALLBACK, ConsoleSignOn, superseded};
use crate::http::Port;
use crate::http::browser_sessions::RefreshToken;
use crate::http::caller::check_for_login;
use crate::http::cookie::Cookie;
use crate::http::error::HttpError;
use crate::http::extract::Query;
use crate::http::limits::{HTTP_SESSION_TIME, REFRESH_TOKEN_BYTES};
use crate::http::login::HttpLogin;

/// Starts a session, and sends the browser to the page that it came from.
pub(super) async fn finish(port: &Port, request: &Parts) -> Result<Response, HttpError> {
    let server = port.server()?;
    let console = ConsoleSignOn::of(server)?;
    let address = check_for_login(server, request)?;
    let query = Query::of(request)?;

    let attempt = own_attempt(server, request, &query);
    let code = match (code_in(|name| query.get(name), console.settings.issuer()), &attempt) {
        (Ok(code), _) => Ok(code),
        // A provider may list the scope for refresh tokens, and not let this client have it.
        (Err(CodeError::Scope(_)), Ok(attempt)) if attempt.is_renewable => {
            let again = SignOnAttempt::new(server, &format!("#{}", attempt.page), false)?;
            return console.redirect(server, request, &again).await;
        }
        (Err(CodeError::Scope(why) | CodeError::Other(why)), _) => Err(why),
    };
    let check = async {
        let attempt = attempt?;
        let (login, refresh) = log_in(server, console, &attempt, code?).await?;
        Ok::<_, String>((login, refresh, attempt.page))
    };
    let Some(outcome) = attempt_login(&port.entrance, address.ip(), check).await else {
        return Err(HttpError::busy("too many logins are in progress, or the identity provider is slow: try again"));
    };
    report_sign_on(server, address, outcome.as_ref().map(|(login, ..)| (login.user.as_str(), login.name.as_deref())));

    let mut target = console.address("/console/");
    let (login, refresh, page) =
        outcome.map_err(|why| HttpError::needs_login(format!("{why}. Begin again at {target}")))?;
    target.set_fragment(Some(&page));
    let (session, mut cookies) = port.sessions.start(server, &request.headers, login, refresh).await?;
    if server.security().provider().discover(console.settings).await.is_ok_and(|provider| provider.is_dex()) {
        superseded::keep_older(&port.sessions, server, &session.login.user).await;
    }
    cookies.push(Cookie::SignOn.delete(server, &request.headers));
    Ok((AppendHeaders(cookies), Redirect::to(target.as_str())).into_response())
}

/// Checks that this browser has begun the login. Otherwise another site could log it in as somebody else.
fn own_attempt(server: &Server, request: &Parts, query: &Query) -> Result<SignOnAttempt, String> {
    let cookie = Cookie::SignOn.read(server, &request.headers).unwrap_or_default();
    let attempt =
        SignOnAttempt::verify(server, &cookie).ok_or("this browser has begun no login, or it has taken too long")?;
    let state = query.get("state").unwrap_or_default();
    if !bool::from(state.as_bytes().ct_eq(attempt.secrets.state.as_bytes())) {
        return Err("state is not that of the last login that this browser has begun".to_owned());
    }
    Ok(attempt)
}

async fn log_in(
    server: &Server,
    console: ConsoleSignOn<'_>,
    attempt: &SignOnAttempt,
    code: &str,
) -> Result<(HttpLogin, Option<RefreshToken>), String> {
    let ConsoleSignOn { settings, client, .. } = console;
    let provider = server.security().provider().discover(settings).await?;
    let secret = tokio::task::block_in_place(|| client.secret())?;
    let tokens =
        provider.client(&client.id, secret).exchange_code(code, console.address(CALLBACK), &attempt.secrets).await?;
    let (login, token_lifetime) = console.login_of(server, &tokens, Some(&attempt.secrets.nonce)).await?;

    let refresh_token = tokens.refresh_token.filter(|token| token.len() <= REFRESH_TOKEN_BYTES);
    let (Some(token), Some(renewal_time)) = (refresh_token, client.renewal_time) else {
        if client.renewal_time.is_some() {
            tracing::info!(
                user = login.user,
                "a session cannot be renewed, because the identity provider sent no refresh token: allow those for its client, \
                 or set sso.prompt=consent"
            );
        }
        return Ok((login.for_at_most(server, client.session_time.unwrap_or(token_lifetime)), None));
    };
    let lifetime = client.session_time.unwrap_or(HTTP_SESSION_TIME);
    let login = login.for_at_most(server, token_lifetime.min(renewal_time).min(lifetime));
    Ok((login, Some(RefreshToken { token, lifetime })))
}

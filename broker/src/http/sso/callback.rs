//! The browser comes back from the identity provider with a code, which the node exchanges for an ID token.

use axum::http::request::Parts;
use axum::response::{AppendHeaders, IntoResponse, Redirect, Response};
use subtle::ConstantTimeEq;

use super::attempt::SignOnAttempt;
use super::{CALLBACK, ConsoleSignOn};
use crate::http::Port;
use crate::http::caller::check_for_login;
use crate::http::cookie::Cookie;
use crate::http::error::HttpError;
use crate::http::extract::Query;
use crate::http::login::{HttpLogin, password_stamp};
use crate::security::token_groups;
use crate::server::handshake::attempt_login;
use crate::server::login::report_sign_on;
use crate::shell::Shell;

/// Starts a session, and sends the browser to the page that it came from.
pub(super) async fn finish(port: &Port, request: &Parts) -> Result<Response, HttpError> {
    let shell = port.shell()?;
    let console = ConsoleSignOn::of(shell)?;
    let address = check_for_login(shell, request)?;
    let query = Query::of(request)?;

    let check = async {
        let attempt = own_attempt(shell, request, &query)?;
        let login = log_in(port, shell, console, &attempt, &query).await?;
        Ok::<_, String>((login, attempt.page))
    };
    let Some(outcome) = attempt_login(&port.entrance, address.ip(), check).await else {
        return Err(HttpError::busy("too many logins are in progress, or the identity provider is slow: try again"));
    };
    report_sign_on(shell, address, outcome.as_ref().map(|(login, _)| &login.user));

    let mut target = console.address("/console/");
    let (login, page) = outcome.map_err(|why| HttpError::needs_login(format!("{why}. Begin again at {target}")))?;
    target.set_fragment(Some(&page));
    let (_, mut cookies) = port.sessions.start(shell, &request.headers, login).await?;
    cookies.push(Cookie::SignOn.delete(shell, &request.headers));
    Ok((AppendHeaders(cookies), Redirect::to(target.as_str())).into_response())
}

/// Checks that this browser has begun the login. Otherwise another site could log it in as somebody else.
fn own_attempt(shell: &Shell, request: &Parts, query: &Query) -> Result<SignOnAttempt, String> {
    let cookie = Cookie::SignOn.read(shell, &request.headers).unwrap_or_default();
    let attempt =
        SignOnAttempt::verify(shell, &cookie).ok_or("this browser has begun no login, or it has taken too long")?;
    let state = query.get("state").unwrap_or_default();
    if !bool::from(state.as_bytes().ct_eq(attempt.secrets.state.as_bytes())) {
        return Err("state is not that of the last login that this browser has begun".to_owned());
    }
    Ok(attempt)
}

async fn log_in(
    port: &Port,
    shell: &Shell,
    console: ConsoleSignOn<'_>,
    attempt: &SignOnAttempt,
    query: &Query,
) -> Result<HttpLogin, String> {
    let ConsoleSignOn { settings, client, .. } = console;
    let code = code_of(query, settings.issuer())?;
    let provider = port.discovery.get(settings, &shell.config.https_proxy).await.map_err(|error| error.message)?;
    let secret = tokio::task::block_in_place(|| client.secret())?;
    let tokens =
        provider.client(&client.id, secret).exchange_code(code, console.address(CALLBACK), &attempt.secrets).await?;

    let id_token = tokens.id_token.ok_or("the identity provider sent no ID token")?;
    let checker = shell.tokens.get(&settings.tokens).expect("the settings are those of a listener");
    let (token, claims) = checker.check_id_token(&id_token, &client.id, &attempt.secrets.nonce, &shell.clocks).await?;

    let login = HttpLogin {
        stamp: password_stamp(shell, &token.user),
        user: token.user,
        token_groups: token_groups(Some(settings), &settings.tokens, &claims),
        ends_ms: None,
    };
    Ok(login.for_at_most(shell, client.session_time.unwrap_or(token.lifetime)))
}

fn code_of<'a>(query: &'a Query, issuer: &str) -> Result<&'a str, String> {
    // RFC 9207.
    if let Some(sender) = query.get("iss")
        && sender != issuer
    {
        return Err(format!("the answer comes from {sender:.200}, not from the issuer {issuer}"));
    }
    if let Some(error) = query.get("error") {
        let description = query.get("error_description").unwrap_or("no reason");
        return Err(format!("the identity provider answered {error:.100} ({description:.500})"));
    }
    query.get("code").ok_or_else(|| "the identity provider sent no code".to_owned())
}

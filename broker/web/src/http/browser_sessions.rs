//! Where the logins of browsers are kept: in the controller, so that they hold on every node. While the controller cannot store one,
//! this node keeps it alone, because people need the console most when the cluster is in trouble.

use std::sync::Arc;
use std::time::Duration;

use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures_util::future::join_all;
use highwater_client::internal::{Target, call};
use highwater_core::controller::logins::{LoginUpdate, Renewal, StoredLogin};
use highwater_core::controller::{Request, requests};
use highwater_core::rejection::Rejection;
use highwater_core::typed_request::TypedRequest;
use highwater_features::server::Server;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::AlterUserGroupsRequest;
use highwater_protocol::user_group::TokenGroups;
use subtle::ConstantTimeEq;
use tokio::sync::{Notify, Semaphore};
use tokio::time::{Instant, sleep, timeout};

use super::cookie::Cookie;
use super::error::HttpError;
use super::limits::{
    HTTP_SESSION_TIME, RENEWAL_CHECK, RENEWAL_WAIT, SESSION_ARRIVAL_CHECK, SESSION_ARRIVAL_WAIT, SESSION_END_CHECK,
    SESSION_STORE_WAIT, SESSION_WRITES,
};
use super::login::{HttpLogin, valid_stamps};
use super::session_secret::SessionSecret;
use super::sso::renew;

const CSRF_TOKEN: HeaderName = HeaderName::from_static("x-csrf-token");

/// The login of one browser.
pub(super) struct BrowserSession {
    pub(super) secret: SessionSecret,
    pub(super) login: HttpLogin,
}

/// The identity provider's refresh token, with which a session is renewed after its login expires.
pub(super) struct RefreshToken {
    pub(super) token: String,
    /// How long the session lasts at most.
    pub(super) lifetime: Duration,
}

/// Why an update of a session's renewal state was not stored.
pub(super) enum NotUpdated {
    /// The session has ended, or a concurrent update was stored first.
    Outdated,
    NoController,
}

/// Starts, looks up, renews and ends the sessions of browsers.
pub(super) struct BrowserSessions {
    /// Limits the concurrent session writes, so that logins do not flood the controller.
    writes: Semaphore,
    logouts: Notify,
}

impl BrowserSession {
    /// Returns the CSRF token that a page has to send with each change. Pages of other origins cannot read it.
    pub(super) fn csrf(&self) -> String {
        URL_SAFE_NO_PAD.encode(self.secret.derive(b"csrf"))
    }
}

impl Default for BrowserSessions {
    fn default() -> Self {
        Self { writes: Semaphore::new(SESSION_WRITES), logouts: Notify::new() }
    }
}

impl BrowserSessions {
    /// Returns the session that the cookie of a request names.
    pub(super) async fn of_request(
        self: &Arc<Self>,
        server: &Arc<Server>,
        request: &Parts,
    ) -> Result<Option<Arc<BrowserSession>>, HttpError> {
        let secret = if let Some(cookie) = Cookie::ClusterSession.read(server, &request.headers) {
            wait_for_arrival(server, &cookie).await
        } else if let Some(cookie) = Cookie::NodeSession(server.config().node_id).read(server, &request.headers) {
            SessionSecret(cookie)
        } else {
            return Ok(None);
        };
        let session = self.current(server, secret).await?;

        let token = request.headers.get(CSRF_TOKEN).map_or(&[][..], |token| token.as_bytes());
        if !request.method.is_safe() && !bool::from(token.ct_eq(session.csrf().as_bytes())) {
            return Err(HttpError::forbidden(
                "X-CSRF-Token is missing, or is that of another session: reload the page",
            ));
        }
        Ok(Some(Arc::new(session)))
    }

    /// Starts a session, and returns it with the headers for its cookie. If the user has too many, the oldest one ends.
    pub(super) async fn start(
        &self,
        server: &Arc<Server>,
        request: &HeaderMap,
        login: HttpLogin,
        refresh: Option<RefreshToken>,
    ) -> Result<(Arc<BrowserSession>, Vec<(HeaderName, String)>), HttpError> {
        let login = login.for_at_most(server, HTTP_SESSION_TIME);
        let secret = SessionSecret::random();
        let lifetime = refresh.as_ref().map_or(login.time_left(server), |refresh| refresh.lifetime);
        let renewal = refresh.map(|refresh| Renewal {
            sealed_token: secret.seal(&refresh.token),
            last_ms: server.cluster().clocks().end_after(lifetime),
            ..Renewal::default()
        });
        let stored = StoredLogin {
            id: secret.id(),
            user: login.user.clone(),
            password_check: secret.derive(&login.stamp),
            ends_ms: login.ends_ms.expect("its time was just limited"),
            token_groups: login.token_groups.names.iter().cloned().collect(),
            has_all_groups: !login.token_groups.is_incomplete,
            name: login.name.clone(),
            renewal,
        };

        let mut cookies = Vec::new();
        let can_store = server.node().controller_node().is_some();
        if can_store && matches!(self.store(server, requests::StartLogin(stored.clone())).await, Some(Ok(()))) {
            let value = format!("{}.{}", secret.0, server.image().position.index);
            cookies.push(Cookie::ClusterSession.set(server, request, &value, lifetime));
        } else {
            keep_here(server, stored)?;
            cookies.push(Cookie::NodeSession(server.config().node_id).set(server, request, &secret.0, lifetime));
            // That cookie would be read first.
            if Cookie::ClusterSession.read(server, request).is_some() {
                cookies.push(Cookie::ClusterSession.delete(server, request));
            }
        }
        Ok((Arc::new(BrowserSession { secret, login }), cookies))
    }

    /// Ends a session on every node that knows it.
    pub(super) async fn end(&self, server: &Arc<Server>, secret: &SessionSecret) -> Result<(), HttpError> {
        self.end_by_id(server, &secret.id()).await
    }

    /// Ends a session by its id, on every node that knows it. Unlike [`Self::end`], it works for the session of another
    /// browser.
    pub(super) async fn end_by_id(&self, server: &Arc<Server>, id: &[u8]) -> Result<(), HttpError> {
        let is_shared = server.image().logins.get(id).is_some();
        if is_shared && self.store(server, requests::EndLogin(id.to_vec())).await.is_none() {
            let message = "the controller did not confirm the logout: try again once a majority of the nodes runs, or delete the cookie";
            return Err(HttpError::new(ErrorCode::RequestTimedOut, message));
        }
        server.security().own_logins().lock().remove(id);
        self.logouts.notify_waiters();

        if is_shared {
            // A node that does not answer in time learns of it later.
            let _ = timeout(SESSION_ARRIVAL_WAIT, wait_for_other_nodes(server)).await;
        }
        Ok(())
    }

    /// Completes when the session is logged out: at once for a logout on this node, and shortly after one on another
    /// node.
    pub(super) async fn ended(&self, server: &Server, session: &BrowserSession) {
        let id = session.secret.id();
        loop {
            let logout = self.logouts.notified();
            if find(server, &id).is_none() {
                return;
            }
            let _ = timeout(SESSION_END_CHECK, logout).await;
        }
    }

    /// Returns the session of a cookie, and first renews it if that is due.
    pub(super) async fn current(
        self: &Arc<Self>,
        server: &Arc<Server>,
        secret: SessionSecret,
    ) -> Result<BrowserSession, HttpError> {
        let ended = || HttpError::needs_login("the session has ended: log in again");
        let deadline = Instant::now() + RENEWAL_WAIT;
        loop {
            let stored = find(server, &secret.id()).ok_or_else(ended)?;
            let mut stamps = valid_stamps(server, &stored.user).into_iter();
            let stamp = stamps.find(|stamp| secret.derive(stamp) == stored.password_check).ok_or_else(ended)?;
            let has_passed = |time_ms| server.cluster().clocks().time_until(time_ms).is_zero();
            if has_passed(stored.last_ms()) {
                return Err(ended());
            }
            if !has_passed(stored.ends_ms) {
                return Ok(BrowserSession { secret, login: login_of(stored, stamp) });
            }

            if Instant::now() >= deadline {
                return Err(HttpError::busy("the identity provider is slow to renew the session: try again"));
            }
            if stored.renewal.as_ref().is_some_and(|renewal| renewal.claimed_until_ms <= server.clock().earliest().0) {
                // A task of its own: a browser that gives up must not lose the new refresh token.
                let renewal = tokio::spawn(renew(Arc::clone(self), Arc::clone(server), secret.clone(), stored));
                renewal.await.map_err(|_| ended())??;
            } else {
                sleep(RENEWAL_CHECK).await;
            }
        }
    }

    /// Stores an update of a session's renewal state in the controller, or on this node if only this node has the
    /// session.
    pub(super) async fn update(&self, server: &Arc<Server>, update: LoginUpdate) -> Result<(), NotUpdated> {
        if server.image().logins.get(&update.id).is_none() {
            return if server.security().own_logins().lock().update(&update) {
                Ok(())
            } else {
                Err(NotUpdated::Outdated)
            };
        }
        match self.store(server, requests::UpdateLogin(update)).await {
            Some(Ok(())) => Ok(()),
            Some(Err(_)) => Err(NotUpdated::Outdated),
            None => Err(NotUpdated::NoController),
        }
    }

    /// Sends a session change to the controller. Returns the reply, or `None` after a failure or a timeout.
    async fn store<R: TypedRequest<Request>>(&self, server: &Arc<Server>, request: R) -> Option<R::Reply> {
        let reply = async {
            let _turn = self.writes.acquire().await;
            let reply = server
                .cluster()
                .act(|actions| server.cluster().ask_controller(request, 2 * SESSION_STORE_WAIT, actions));
            reply.await
        };
        timeout(SESSION_STORE_WAIT, reply).await.ok()?.ok()
    }
}

fn find(server: &Server, id: &[u8]) -> Option<StoredLogin> {
    server.image().logins.get(id).cloned().or_else(|| server.security().own_logins().lock().get(id).cloned())
}

fn login_of(stored: StoredLogin, stamp: Vec<u8>) -> HttpLogin {
    HttpLogin {
        user: stored.user,
        name: stored.name,
        token_groups: TokenGroups::new(stored.token_groups, !stored.has_all_groups),
        stamp,
        password_use: None,
        ends_ms: Some(stored.ends_ms),
    }
}

fn keep_here(server: &Server, login: StoredLogin) -> Result<(), HttpError> {
    let mut own = server.security().own_logins().lock();
    for id in own
        .displaced_by(&login, server.clock().earliest())
        .map_err(|Rejection { code, message: why }| HttpError::new(code, why))?
    {
        own.remove(&id);
    }
    own.insert(login);
    Ok(())
}

/// Waits briefly until this node's metadata image has reached the log index in a session cookie, and returns the
/// cookie's secret. A browser's next request may reach a node before the controller's log entry with its login does.
async fn wait_for_arrival(server: &Server, cookie: &str) -> SessionSecret {
    let (secret, index) = cookie.split_once('.').unwrap_or((cookie, ""));
    if let Ok(index) = index.parse::<i64>() {
        let deadline = Instant::now() + SESSION_ARRIVAL_WAIT;
        while server.image().position.index < index && Instant::now() < deadline {
            sleep(SESSION_ARRIVAL_CHECK).await;
        }
    }
    SessionSecret(secret.to_owned())
}

/// Waits until the other live nodes have applied all that the controller has committed. It sends each an empty change,
/// which a node answers only then.
async fn wait_for_other_nodes(server: &Server) {
    let Ok(client) = server.cluster().own_client().await else { return };
    let mut others: Vec<i32> = server.image().brokers.keys().copied().collect();
    others.retain(|node_id| *node_id != server.config().node_id && server.node().is_alive(*node_id));

    let ask = |node_id| call(&client, Target::Broker(node_id), 0, |_| AlterUserGroupsRequest::default());
    join_all(others.into_iter().map(ask)).await;
}

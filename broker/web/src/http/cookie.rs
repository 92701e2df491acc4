//! The cookies of this cluster. Browsers share cookies between the ports of a host, so their names have the cluster's id.

use std::time::Duration;

use axum::http::header::{COOKIE, HOST, SET_COOKIE};
use axum::http::{HeaderMap, HeaderName};
use highwater_common::sso::Url;
use highwater_features::server::Server;

use super::extract::header;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cookie {
    /// The cookie of a session that is stored in the controller, and valid on all nodes.
    ClusterSession,
    /// The cookie of a session that only the node with this id knows.
    NodeSession(i32),
    /// The cookie with the state of a single sign-on, while the browser is at the identity provider.
    SignOn,
}

impl Cookie {
    /// Returns this cookie's value in a request.
    pub(super) fn read(self, server: &Server, headers: &HeaderMap) -> Option<String> {
        let start = format!("{}=", self.name(server));
        for line in headers.get_all(COOKIE) {
            // The cookies of other programs on this host may contain anything.
            let line = String::from_utf8_lossy(line.as_bytes());
            if let Some(value) = line.split(';').find_map(|cookie| cookie.trim().strip_prefix(&start)) {
                return Some(value.to_owned());
            }
        }
        None
    }

    /// Returns the `Set-Cookie` header that sets this cookie for `time`.
    pub(super) fn set(self, server: &Server, request: &HeaderMap, value: &str, time: Duration) -> (HeaderName, String) {
        let name = self.name(server);
        let seconds = time.as_secs();
        // The provider is another site, and the browser comes back from there.
        let same_site = if self == Self::SignOn { "Lax" } else { "Strict" };
        let secure = if is_https(server, request) { "; Secure" } else { "" };
        (SET_COOKIE, format!("{name}={value}; Path=/; Max-Age={seconds}; HttpOnly; SameSite={same_site}{secure}"))
    }

    /// Returns the `Set-Cookie` header that deletes this cookie.
    pub(super) fn delete(self, server: &Server, request: &HeaderMap) -> (HeaderName, String) {
        self.set(server, request, "", Duration::ZERO)
    }

    fn name(self, server: &Server) -> String {
        let cluster = format!("highwater-{:08x}", server.node().identity().cluster_id.as_fields().0);
        match self {
            Self::ClusterSession => cluster,
            Self::NodeSession(node_id) => format!("{cluster}-{node_id}"),
            Self::SignOn => format!("{cluster}-sso"),
        }
    }
}

/// Whether the browser uses TLS: to this node, or to the proxy at `sso.url`.
fn is_https(server: &Server, request: &HeaderMap) -> bool {
    let is_of_request =
        |url: &Url| header(request, &HOST).is_some_and(|host| host.eq_ignore_ascii_case(url.authority()));
    let public_url = server.config().sso.as_ref().and_then(|sso| sso.client.as_ref()?.url.as_ref());
    server.config().tls.is_some() || public_url.is_some_and(|url| url.scheme() == "https" && is_of_request(url))
}

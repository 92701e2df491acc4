//! Who sends a request, and a client that acts for this caller. No caller gets more than the Kafka listeners would give it.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::header::{AUTHORIZATION, HOST};
use axum::http::request::Parts;
use axum::http::{Uri, Version};
use highwater_client::Client;
use highwater_client::internal::explain_denial;
use highwater_features::record_schemas::{Decoder, SchemaIds};
use highwater_features::server::Server;
use highwater_kafka::server::delegated::{Delegate, Delegation};
use highwater_protocol::acl::{Operation, ResourceType};
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::ResponseError;
use highwater_services::base::activity::ActiveClient;
use highwater_services::config::HttpOpen;
use highwater_services::security::access::{Requester, Resource};
use highwater_services::security::{Access, Session};

use super::browser_sessions::BrowserSession;
use super::connection::{Administrator, Remote};
use super::error::HttpError;
use super::extract::header;
use super::login::{HttpLogin, Secret, login_listeners};
use super::memory::RequestMemory;
use super::{Port, browser};

/// The client id of all HTTP callers, in quotas and in the audit log.
pub(super) const CLIENT_ID: &str = "http";
/// The error message for a caller that tries to change something under `http.open=read`.
pub(super) const ONLY_READS: &str =
    "callers on other hosts may only read: start the node with http.open=all (HIGHWATER_HTTP__OPEN=all)";
/// Headers that show that a request came through a proxy. The peer address is then the proxy's, and says nothing about
/// the caller.
const PROXY_HEADERS: [&str; 2] = ["via", "x-envoy-external-address"];
/// Substrings of the names of further headers that proxies add, as in `X-Forwarded-Proto` and `CF-Connecting-IP`.
const PROXY_HEADER_PARTS: [&str; 4] = ["forwarded", "real-ip", "client-ip", "connecting-ip"];

/// A caller that may use the HTTP port with the method of its request.
#[derive(Clone)]
pub(crate) struct Caller {
    pub(crate) server: Arc<Server>,
    pub(super) port: Port,
    pub(super) session: Arc<Session>,
    pub(super) memory: Arc<RequestMemory>,
    address: SocketAddr,
    pub(super) login: Option<HttpLogin>,
    pub(super) browser: Option<Arc<BrowserSession>>,
    may_change: bool,
}

impl FromRequestParts<Port> for Caller {
    type Rejection = HttpError;

    async fn from_request_parts(request: &mut Parts, port: &Port) -> Result<Self, HttpError> {
        Self::admit(request, port, request.method.is_safe()).await
    }
}

impl Caller {
    /// Authenticates the sender of a request, and charges the request's memory to that user. Unless the request
    /// `only_reads`, the sender has to be allowed to make changes.
    pub(super) async fn admit(request: &Parts, port: &Port, only_reads: bool) -> Result<Self, HttpError> {
        Ok(Self::identify(request, port, only_reads).await?.sender_of(request))
    }

    /// Authenticates the sender of a request to the schema registry, where a node's TLS certificate also counts as a
    /// login.
    pub(super) async fn admit_to_registry(request: &Parts, port: &Port) -> Result<Self, HttpError> {
        if request.headers.contains_key(AUTHORIZATION) {
            return Self::admit(request, port, true).await;
        }
        let Some(Administrator { principal }) = request.extensions.get() else {
            return Self::admit(request, port, true).await;
        };

        browser::check(port.server()?.config(), request)?;
        let address = remote(request).address;
        let session = Arc::new(Session::certified(address.ip(), principal.clone(), true));
        let caller = Self { session, ..Self::new(port, address, None)? };
        Ok(caller.sender_of(request))
    }

    /// Charges the memory and threads that a request uses to this user's fair share.
    pub(super) fn sender_of(self, request: &Parts) -> Self {
        let memory: &Arc<RequestMemory> = request.extensions.get().expect("the request was admitted");
        memory.set_caller_id(memory.caller_id().with_user(self.name()));
        Self { memory: Arc::clone(memory), ..self }
    }

    /// Authenticates a caller like [`Self::admit`], for a request that does not use the callers' memory budget.
    pub(super) async fn identify(request: &Parts, port: &Port, only_reads: bool) -> Result<Self, HttpError> {
        let server = port.server()?;
        if !server.config().identifies_clients() {
            let caller = Self::anonymous(port, request, only_reads)?;
            browser::check(server.config(), request)?;
            return Ok(caller);
        }

        browser::check(server.config(), request)?;
        let address = check_for_login(server, request)?;
        if let Some(header) = request.headers.get(AUTHORIZATION) {
            let login = HttpLogin::check(port, address, Secret::parse(header.as_bytes())?).await?;
            return Self::new(port, address, Some(login));
        }
        match port.sessions.of_request(server, request).await? {
            Some(session) => Self::of_browser(port, address, session),
            None => {
                Err(HttpError::needs_login("log in as a user of the cluster; `highwater user create NAME` creates one"))
            }
        }
    }
}

/// Checks that a request may carry credentials: the node accepts passwords or tokens, and TLS is used if the node has
/// it. Returns the caller's address.
pub(super) fn check_for_login(server: &Server, request: &Parts) -> Result<SocketAddr, HttpError> {
    let Remote { address, is_tls, .. } = remote(request);
    if login_listeners(server).next().is_none() {
        return Err(HttpError::forbidden(
            "this node knows its clients by their certificates, which the HTTP port does not accept: add a SASL listener \
             without ssl.client.auth=required, and log in with a password",
        ));
    }
    if server.config().tls.is_some() && !is_tls {
        let host = header(&request.headers, &HOST).unwrap_or("HOST:PORT");
        return Err(HttpError::forbidden(format!("this node accepts logins only over TLS: use https://{host}")));
    }
    Ok(address)
}

pub(super) fn remote(request: &Parts) -> Remote {
    *request.extensions.get::<Remote>().expect("the connection adds it to each request")
}

fn is_proxied(request: &Parts) -> bool {
    let mut names = request.headers.keys().map(|name| name.as_str());
    // By default, nginx adds no header, but speaks HTTP/1.0, which browsers and libraries no longer do.
    remote(request).has_proxy
        || request.version == Version::HTTP_10
        || names.any(|name| PROXY_HEADERS.contains(&name) || PROXY_HEADER_PARTS.iter().any(|part| name.contains(part)))
}

impl Caller {
    pub(super) fn new(port: &Port, address: SocketAddr, login: Option<HttpLogin>) -> Result<Self, HttpError> {
        let mut session = Session::anonymous(address.ip());
        if let Some(login) = &login {
            session.principal = format!("User:{}", login.user);
            session.name.clone_from(&login.name);
            session.token_groups = login.token_groups.clone();
        }
        let server = Arc::clone(port.server()?);
        let port = port.clone();
        let session = Arc::new(session);
        let memory = RequestMemory::new(&port.memory, &Uri::default());
        Ok(Self { server, port, session, memory, address, login, browser: None, may_change: true })
    }

    pub(super) fn of_browser(
        port: &Port,
        address: SocketAddr,
        session: Arc<BrowserSession>,
    ) -> Result<Self, HttpError> {
        let caller = Self::new(port, address, Some(session.login.clone()))?;
        Ok(Self { browser: Some(session), ..caller })
    }

    /// Admits a caller to a node without logins.
    fn anonymous(port: &Port, request: &Parts, only_reads: bool) -> Result<Self, HttpError> {
        let address = remote(request).address;
        let is_local = address.ip().to_canonical().is_loopback() && !is_proxied(request);
        let trusts_local = port.access.trusts_local;
        let is_trusted = port.is_registry || (is_local && trusts_local);
        let open = if is_trusted { HttpOpen::All } else { port.access.open };
        match open {
            HttpOpen::All => Self::new(port, address, None),
            HttpOpen::Read if only_reads => Ok(Self { may_change: false, ..Self::new(port, address, None)? }),
            HttpOpen::Read | HttpOpen::None if !trusts_local => Err(HttpError::forbidden(
                "this node has no logins, and http.trust.local=false: callers may do only what http.open allows \
                 (HIGHWATER_HTTP__OPEN=read or HIGHWATER_HTTP__OPEN=all)",
            )),
            HttpOpen::Read => Err(HttpError::forbidden(ONLY_READS)),
            HttpOpen::None => Err(HttpError::forbidden(
                "this node has no logins, so it serves only callers on its own host, not those outside its container or \
                 behind a proxy: start it with HIGHWATER_HTTP__OPEN=read or HIGHWATER_HTTP__OPEN=all (http.open), or with \
                 --tls and users",
            )),
        }
    }

    /// Returns the name of the user, or `ANONYMOUS`.
    pub(crate) fn name(&self) -> &str {
        self.session.user()
    }

    /// Whether the HTTP port lets the caller change things. ACLs may still deny that.
    pub(crate) fn may_change(&self) -> bool {
        self.may_change
    }

    /// Returns a new client that acts for the caller on every node. It connects to other nodes when it needs them.
    pub(crate) async fn client(&self) -> Result<Client, HttpError> {
        let delegate = Delegate { server: Arc::clone(&self.server), stopping: self.port.stopping.clone() };
        let caller = Delegation {
            principal: self.session.principal.clone(),
            name: self.session.name.clone(),
            address: self.address,
            token_groups: self.session.token_groups.clone(),
        };
        Ok(delegate.client(self.port.peers.clone(), caller, CLIENT_ID).await?)
    }

    /// Returns the entry under which `highwater top` shows the caller. What goes through [`Self::client`] is counted
    /// there already.
    pub(super) fn active_client(&self) -> Arc<ActiveClient> {
        self.server.telemetry().metrics().activity.client(self.name(), CLIENT_ID, self.address.ip())
    }

    /// Returns a decoder for these schemas, looked up with the caller's permissions. Any error is temporary.
    pub(super) async fn decoder(&self, ids: SchemaIds) -> Result<Decoder, HttpError> {
        Ok(Decoder::new(self.server.schema_sources(), &self.session, CLIENT_ID, ids).await?)
    }

    /// Whether ACLs allow the caller this operation, without writing to the audit log. Use it for resources that the
    /// caller did not name, as in a listing.
    pub(crate) fn allows(&self, operation: Operation, kind: ResourceType, name: &str) -> bool {
        self.server.security().authorizer().decide(&self.server.image(), &self.session, operation, kind, name)
            == Access::Allowed
    }

    /// Checks ACLs for an operation that does not go through [`Self::client`]. The audit log gets the same lines as for
    /// a Kafka request with `key`.
    pub(crate) fn require(&self, key: ApiKey, operation: Operation, resource: Resource<'_>) -> Result<(), HttpError> {
        let server = &self.server;
        let requester = Requester { session: &self.session, client_id: CLIENT_ID, key };
        let checked = requester.require(
            server.security().authorizer(),
            server.security().audit(),
            &server.image(),
            operation,
            resource,
        );
        checked.map_err(|code| {
            let topic = if let Resource::Topic(name) = resource { name } else { "" };
            let errors = [ResponseError { code: code.number(), topic, ..ResponseError::default() }];
            let client = self.active_client();
            let activity = &server.telemetry().metrics().activity;
            activity.count_request(&client);
            activity.count_errors(Some(&*client), key, &errors, &server.image());
            HttpError::new(code, explain_denial(self.name(), operation, resource.kind(), resource.name()))
        })
    }

    /// Completes when a stream has to end: the login is over, or the node stops. Until then, the stream counts as a
    /// connection of the caller's password.
    pub(crate) async fn ended(&self) {
        let password_use = self.login.as_ref().and_then(|login| login.password_use.clone());
        let _counted = password_use.map(|used| self.server.security().password_uses().open(used));

        let logged_out = async {
            match &self.browser {
                Some(session) => self.port.sessions.ended(&self.server, session).await,
                None => std::future::pending().await,
            }
        };
        let invalid = async {
            let Some(mut login) = self.login.clone() else { return std::future::pending().await };
            let mut changes = self.server.cluster().notifiers().security.subscribe();
            loop {
                while login.is_valid(&self.server) {
                    // The sender is part of the server, so only a change or the time ends this wait.
                    drop(tokio::time::timeout(login.time_left(&self.server), changes.changed()).await);
                }
                let Some(session) = &self.browser else { return };
                match self.port.sessions.current(&self.server, session.secret.clone()).await {
                    // The stream has the rights of the earlier groups.
                    Ok(renewed) if renewed.login.token_groups == login.token_groups => login = renewed.login,
                    _ => return,
                }
            }
        };
        let mut stopping = self.port.stopping.clone();
        tokio::select! {
            () = logged_out => {}
            () = invalid => {}
            _ = stopping.wait_for(|is_stopping| *is_stopping) => {}
        }
    }

    /// Says why [`Self::ended`] has completed.
    pub(crate) fn why_ended(&self) -> HttpError {
        if *self.port.stopping.borrow() {
            return HttpError::new(ErrorCode::BrokerNotAvailable, "the node is stopping");
        }
        HttpError::needs_login("the login has ended: log in again")
    }
}

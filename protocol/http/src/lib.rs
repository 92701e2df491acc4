//! HTTP requests that nodes and commands send: to the endpoints of subscriptions, identity providers, registries,
//! catalogs and buckets.
//!
//! The client follows no redirect. With an [`AddressCheck`], it uses no [`Proxy`], and connects only to an address that it has just
//! checked. Nothing here knows what the bytes mean, and no error contains a secret.

mod authorities;
mod client;
mod connector;
mod limits;
mod network;
mod proxy;
mod server_url;
mod user_agent;

pub use crate::authorities::Authorities;
pub use crate::client::{HttpClient, HttpResponse, read_body};
pub use crate::connector::{AddressCheck, Dial, RequestError, allowed_addresses};
pub use crate::network::{Network, Socket, SystemNetwork};
pub use crate::proxy::Proxy;
pub use crate::server_url::{ServerUrl, UrlLogin};

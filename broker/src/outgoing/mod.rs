//! HTTP requests that a node sends: records to the endpoints of subscriptions, questions to identity providers, and
//! requests to the bucket.
//!
//! The client follows no redirect and uses no proxy. With a [`Guard`], it connects only to an address that it has just
//! checked.

mod addresses;
mod client;
mod connector;
mod guard;
mod network;
#[cfg(test)]
mod tests;

pub(crate) use self::client::{HttpClient, HttpResponse, read_body};
pub(crate) use self::connector::{Authorities, RequestError};
pub(crate) use self::guard::{Guard, OwnPorts};
pub(crate) use self::network::SystemNetwork;

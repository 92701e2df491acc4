//! A client for Highwater's schema registry and any other with Confluent's REST API. It needs the feature `registry`.
//!
//! [`Registry`] has one method for each request. [`Codec`] turns records into JSON and back, and caches their schemas.
//! Neither runs the rules of a rule set.

pub(crate) mod builder;
mod cache;
pub(crate) mod codec;
mod error;
mod objects;
mod options;
pub(crate) mod pace;
pub(crate) mod requests;
mod servers;

pub use builder::RegistryBuilder;
pub use codec::{Codec, Decoded, Encoder};
pub use error::{RegistryError, RegistryErrorKind};
pub use highwater_schema::Format;
pub use highwater_schema::frame::Part;
pub use objects::{Config, ContextId, Definition, Reference, SubjectVersion, Verdict, context_of, in_context};
pub use options::{Deletion, ExistingVersions, Inherited, SoftDeleted};
pub use requests::Registry;

//! The bucket of nodes and of the archive: where it is, the clients of S3 and Azure, and a folder in their place.
//!
//! Nothing here knows what the objects mean, and no error contains a secret.

pub mod azure;
mod failure;
pub mod folder;
pub mod limits;
mod objects;
pub mod s3;
mod transport;
pub mod url;
mod variables;

pub use crate::failure::{Failure, FailureKind};
pub use crate::objects::Objects;
pub use crate::variables::Variables;

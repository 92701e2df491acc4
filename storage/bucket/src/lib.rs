//! The bucket of nodes and of the archive: where it is, the client of S3, and a folder in its place.
//!
//! Nothing here knows what the objects mean, and no error contains a secret.

pub mod folder;
pub mod limits;
pub mod s3;
pub mod url;

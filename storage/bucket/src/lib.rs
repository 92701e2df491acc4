//! The bucket of nodes and of the archive: where it is, and the client of S3.
//!
//! Nothing here knows what the objects mean, and no error contains a secret.

pub mod limits;
pub mod s3;
pub mod url;

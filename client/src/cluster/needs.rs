//! Adds to a denial which user needs which permission.

use highwater_protocol::acl::Operation;

use super::Client;
use crate::denial::{Denial, denied_type};
use crate::error::{Error, Kind, Result};

/// Adds to an authorization error which permission the request needs.
pub(crate) trait Needs {
    /// If the broker denied something, the error says that the client needs `operation` on the topic or group `name`.
    fn needs(self, client: &Client, operation: Operation, name: &str) -> Self;
}

impl Needs for Error {
    fn needs(self, client: &Client, operation: Operation, name: &str) -> Self {
        if self.kind() != Kind::Denied {
            return self;
        }
        let Some(resource_type) = self.code().and_then(denied_type) else { return self };

        let denial = Denial { user: client.user().map(str::to_owned), resource_type, name: name.to_owned() };
        self.with_denial(denial).needing(operation)
    }
}

impl<T> Needs for Result<T> {
    fn needs(self, client: &Client, operation: Operation, name: &str) -> Self {
        self.map_err(|error| error.needs(client, operation, name))
    }
}

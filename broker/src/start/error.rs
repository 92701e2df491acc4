//! Why a node fails to start.

use highwater_node::NodeError;

/// Why a node failed to start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The data directory cannot be locked.
    #[error("{0}")]
    Directory(std::io::Error),
    /// An address cannot be listened on.
    #[error("cannot listen on {address}: {source}; choose another address with {setting}")]
    Listen {
        /// The flag or setting that gave the address.
        setting: &'static str,
        /// The address.
        address: String,
        /// The cause.
        source: std::io::Error,
    },
    /// Two listeners have the same port.
    #[error("{0} and {1} have the same port: give each listener its own")]
    SamePort(String, String),
    /// The certificate of a listener cannot be used.
    #[error("{0}")]
    Tls(String),
    /// The keys that sign tokens cannot be used.
    #[error("{0}")]
    Tokens(String),
    /// The node failed to open its data.
    #[error(transparent)]
    Node(#[from] NodeError),
    /// A thread cannot be started.
    #[error("cannot start a thread: {0}")]
    Thread(std::io::Error),
}

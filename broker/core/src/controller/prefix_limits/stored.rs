//! The limits of a prefix in the controller's log.

use highwater_protocol::limit::Amount;
use prost::Message;

use crate::config::Settings;
use crate::config::topic::DiskLimit;

/// All limits of one prefix. Fields may be added, but never changed or removed.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct PrefixLimits {
    /// The prefix of the topic and subject names that the limits apply to.
    #[prost(string, tag = "1")]
    pub prefix: String,
    /// The checked values, by the names of the limits. A change without any removes the prefix.
    #[prost(btree_map = "string, string", tag = "2")]
    pub values: Settings,
    /// The bytes of the schemas that were permanently deleted under a limit. The controller's log still contains them.
    #[prost(uint64, tag = "3")]
    pub(in crate::controller) removed_schema_bytes: u64,
}

impl PrefixLimits {
    /// Returns the limit of an amount, if there is one.
    pub fn amount(&self, amount: Amount) -> Option<u64> {
        self.values.get(amount.name())?.parse().ok()
    }

    /// Returns the limit of the bytes on the disks, if there is one.
    pub fn disk(&self) -> Option<DiskLimit> {
        let bytes = self.amount(Amount::Disk)?;
        Some(DiskLimit { prefix: self.prefix.clone(), bytes })
    }
}

//! The names of the limits of a prefix, in AlterLimits and DescribeLimits. Any other name is that of a topic setting.

/// The name of the prefix limit on the replication factor.
pub const REPLICAS: &str = "replicas";

/// A resource of which all names with a prefix share a limited total.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Amount {
    /// Bytes of all replicas.
    Disk,
    /// The number of partitions.
    Partitions,
    /// Bytes of schemas.
    Schemas,
}

impl Amount {
    /// All kinds of amount.
    pub const ALL: [Self; 3] = [Self::Disk, Self::Partitions, Self::Schemas];

    /// Returns the name of this amount's limit.
    pub fn name(self) -> &'static str {
        match self {
            Self::Disk => "disk",
            Self::Partitions => "partitions",
            Self::Schemas => "schemas",
        }
    }

    /// Finds an amount by the name of its limit.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|amount| amount.name() == name)
    }
}

/// How close an amount is to its limit.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Fullness {
    /// Less than 80 % are used.
    Low,
    /// At least 80 % of the limit is used.
    Near,
    /// At least 98 % of the limit is used, so the next request may not fit.
    Full,
}

impl Fullness {
    /// Compares an amount with its limit.
    pub fn of(used: u64, limit: u64) -> Self {
        match u128::from(used) * 100 {
            percent if percent >= u128::from(limit) * 98 => Self::Full,
            percent if percent >= u128::from(limit) * 80 => Self::Near,
            _ => Self::Low,
        }
    }
}

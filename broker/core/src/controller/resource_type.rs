//! The types of resources that have settings.

use crate::config::table::{self, Table};

/// The type of resource that a setting belongs to.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ResourceType {
    /// A topic.
    Topic,
    /// A broker, or all brokers if the name is empty.
    Broker,
    /// A client metrics subscription.
    ClientMetrics,
    /// A group.
    Group,
}

impl ResourceType {
    /// Returns the settings that a resource of this type can have.
    pub fn table(self) -> &'static Table {
        match self {
            Self::Topic => &table::TOPIC,
            Self::Broker => &table::BROKER,
            Self::Group => &table::GROUP,
            Self::ClientMetrics => &table::CLIENT_METRICS,
        }
    }

    /// Returns the type's number in Kafka's protocol.
    pub fn number(self) -> i8 {
        match self {
            Self::Topic => 2,
            Self::Broker => 4,
            Self::ClientMetrics => 16,
            Self::Group => 32,
        }
    }

    /// Finds a type by its number.
    pub fn from_number(number: i8) -> Option<Self> {
        [Self::Topic, Self::Broker, Self::ClientMetrics, Self::Group].into_iter().find(|kind| kind.number() == number)
    }
}

//! The numbers and names that nodes and clients share about push subscriptions.

/// What an AlterSubscriptions request does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SubscriptionOperation {
    /// Creates a subscription from the settings of the request.
    Create = 0,
    /// Changes the settings that the request names, and makes the client the owner.
    Alter = 1,
    /// Stops delivery.
    Pause = 2,
    /// Continues delivery.
    Resume = 3,
    /// Deletes the subscription, and then its group.
    Delete = 4,
}

impl SubscriptionOperation {
    /// Returns the operation's number in a request.
    pub fn number(self) -> i8 {
        self as i8
    }

    /// Finds an operation by its number.
    pub fn from_number(number: i8) -> Option<Self> {
        let all = [Self::Create, Self::Alter, Self::Pause, Self::Resume, Self::Delete];
        all.into_iter().find(|operation| operation.number() == number)
    }
}

/// What the leader of a partition does for a subscription.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
#[non_exhaustive]
pub enum DeliveryState {
    /// The leader sends records as they come.
    #[default]
    Delivering,
    /// The subscription is paused, and the leader's requests have ended.
    Paused,
    /// No leader has reported: the topics do not exist, or their partitions have no leader.
    Unknown,
    /// A request has failed, or the endpoint is unavailable. The leader waits, and tries again.
    BackingOff,
    /// A record has no attempts left, and the subscription may neither drop it nor make it a dead letter.
    Blocked,
    /// The leader sends nothing until somebody acts: the owner lacks a permission, or `push.allow` does not list the
    /// endpoint.
    Stopped,
}

impl DeliveryState {
    /// Returns the state's name in a response, such as `backing_off`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Delivering => "delivering",
            Self::Paused => "paused",
            Self::Unknown => "unknown",
            Self::BackingOff => "backing_off",
            Self::Blocked => "blocked",
            Self::Stopped => "stopped",
        }
    }

    /// Finds a state by its name.
    pub fn from_name(name: &str) -> Option<Self> {
        let all = [Self::Delivering, Self::Paused, Self::Unknown, Self::BackingOff, Self::Blocked, Self::Stopped];
        all.into_iter().find(|state| state.name() == name)
    }
}

/// The value of the setting `secret` that asks the cluster for a new one.
pub const NEW_SECRET: &str = "new";

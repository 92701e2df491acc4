//! Why a group rebalances, as DescribeRebalances reports it.

/// What started or prolonged a rebalance.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum CauseKind {
    /// A cause that this release does not know.
    Unknown = 0,
    /// A member joined the group.
    Joined = 1,
    /// A member left the group, or an operator removed it.
    Left = 2,
    /// A member sent no heartbeat within its session timeout.
    SessionTimeout = 3,
    /// A member did not rejoin, or did not give up its partitions, within its rebalance timeout.
    RebalanceTimeout = 4,
    /// A member changed its topics, or the assignor that it asks the coordinator for.
    SubscriptionChanged = 5,
    /// A member of a classic group joined again with the same topics. Members do so after they have given up partitions
    /// in a cooperative rebalance, and when they notice new partitions.
    Rejoined = 6,
    /// A subscribed topic was created or deleted, or got more partitions.
    TopicsChanged = 7,
    /// The coordinator removed a member because the group was above its maximum size.
    GroupFull = 8,
}

impl CauseKind {
    const KNOWN: [Self; 8] = [
        Self::Joined,
        Self::Left,
        Self::SessionTimeout,
        Self::RebalanceTimeout,
        Self::SubscriptionChanged,
        Self::Rejoined,
        Self::TopicsChanged,
        Self::GroupFull,
    ];

    /// Returns the number that stands for the cause in a response.
    pub fn number(self) -> i8 {
        self as i8
    }

    /// Returns the cause that a number in a response stands for.
    pub fn from_number(number: i8) -> Self {
        Self::KNOWN.into_iter().find(|kind| kind.number() == number).unwrap_or(Self::Unknown)
    }

    /// Returns the name of the cause in tables, JSON and the log.
    pub fn name(self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::Joined => "joined",
            Self::Left => "left",
            Self::SessionTimeout => "session_timeout",
            Self::RebalanceTimeout => "rebalance_timeout",
            Self::SubscriptionChanged => "subscription_changed",
            Self::Rejoined => "rejoined",
            Self::TopicsChanged => "topics_changed",
            Self::GroupFull => "group_full",
        }
    }

    /// Whether a member that does this repeatedly is at fault. Joins do not count, because each follows a departure or
    /// is a normal step of a rebalance.
    pub fn is_disruption(self) -> bool {
        matches!(self, Self::Left | Self::SessionTimeout | Self::RebalanceTimeout | Self::SubscriptionChanged)
    }
}

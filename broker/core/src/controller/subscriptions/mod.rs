//! Push subscriptions, as the controller keeps them.

use uuid::Uuid;

/// A push subscription. Its name is also the id of its share group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Subscription {
    /// The name.
    pub name: String,
    /// A subscription that is created again gets a new id.
    pub id: Uuid,
    /// Whether delivery is paused. Only then may its group be reset.
    pub is_paused: bool,
    /// The names of its topics, which need not exist.
    pub topics: Vec<String>,
}

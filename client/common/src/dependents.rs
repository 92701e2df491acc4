//! Finds the subscriptions and dead-letter queues that run with a user's permissions, before that user is deleted.

use std::collections::BTreeSet;

use highwater_client::internal::{self, Target};
use highwater_client::{Client, ErrorCode, Kind};
use highwater_protocol::message::DescribeSubscriptionsRequest;
use highwater_protocol::message::describe_subscriptions_response::DescribedDependent;

use crate::wording;

/// A subscription or a dead-letter queue that depends on a user.
pub struct Dependent {
    pub kind: DependentKind,
    /// The name of the subscription, or the id of the group that has the dead-letter queue.
    pub name: String,
    /// The user's principal, such as `User:billing`.
    pub owner: String,
}

/// The kinds of work that nodes do on behalf of a user.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DependentKind {
    Subscription,
    DeadLetterQueue,
}

impl Dependent {
    /// Says what the deletion of the owner does, and how to prevent that.
    pub fn warning(&self) -> String {
        let name = &self.name;
        let user = self.owner.strip_prefix("User:").unwrap_or(&self.owner);
        match self.kind {
            DependentKind::Subscription => format!(
                "deleting {user} pauses subscription {name}: to keep it running, first take it over as another user, with \
                 `highwater subscription alter {name} --url URL`"
            ),
            DependentKind::DeadLetterQueue => format!(
                "the dead-letter queue of group {name} needs the ACLs of {user}: before you remove them, repeat \
                 `highwater group alter --dead-letter` as another user"
            ),
        }
    }
}

/// Returns the warnings for deleting these users.
pub async fn warnings(client: &Client, users: &[String]) -> Vec<String> {
    match of_users(client, users).await {
        Ok(dependents) => dependents.iter().map(Dependent::warning).collect(),
        Err(warning) => vec![warning],
    }
}

/// Returns what depends on these users, also in groups that the client may not describe. If that is unknown, the error
/// is a warning that says so.
pub async fn of_users(client: &Client, users: &[String]) -> Result<Vec<Dependent>, String> {
    let request = |_: i16| DescribeSubscriptionsRequest {
        names: Some(Vec::new()),
        include_partitions: false,
        include_dependents: true,
    };
    let response = match internal::call(client, Target::Any, 0, request).await {
        Ok(response) => response,
        // Apache Kafka does no work on behalf of a user.
        Err(error) if error.kind() == Kind::Protocol => return Ok(Vec::new()),
        Err(error) => return Err(unknown(&wording::client_error(&error))),
    };
    let code = ErrorCode::from_number(response.error_code);
    if !code.is_none() {
        return Err(unknown(&code.to_string()));
    }
    if !response.lists_dependents {
        return Err(unknown("the node runs an older release"));
    }

    let principals: BTreeSet<String> = users.iter().map(|user| format!("User:{user}")).collect();
    let mut dependents = Vec::new();
    for DescribedDependent { owner, group, is_subscription } in response.dependents {
        if principals.contains(&owner) {
            let kind = if is_subscription { DependentKind::Subscription } else { DependentKind::DeadLetterQueue };
            dependents.push(Dependent { kind, name: group, owner });
        }
    }
    Ok(dependents)
}

fn unknown(why: &str) -> String {
    format!(
        "deleting a user pauses the subscriptions that it owns, and these cannot be listed ({why}): check the owners \
         with `highwater subscription describe`"
    )
}

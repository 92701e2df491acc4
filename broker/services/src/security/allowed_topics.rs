//! Remembers what a client may do with its topics. A decision reads the rules of all groups for a topic, which is too slow for each Produce.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use highwater_core::controller::security::Security;
use highwater_protocol::acl::Operation;
use parking_lot::Mutex;

use super::limits::REMEMBERED_TOPICS;

/// A cache of one session's ACL decisions for topics. A clone starts empty, and comparisons ignore the content.
#[derive(Debug, Default)]
pub struct AllowedTopics(Mutex<Decisions>);

#[derive(Debug, Default)]
struct Decisions {
    /// The ACLs and group members that the cached decisions are based on. It is compared by address: while this pointer
    /// exists, each change allocates a new value. Comparing their epoch would not work, because a trial run of a
    /// restore raises it in a copy.
    decided_by: Weak<Security>,
    operations: BTreeMap<String, Vec<Operation>>,
}

impl AllowedTopics {
    pub(super) fn contains(&self, security: &Arc<Security>, operation: Operation, topic: &str) -> bool {
        let decisions = self.0.lock();
        decisions.are_of(security)
            && decisions.operations.get(topic).is_some_and(|allowed| allowed.contains(&operation))
    }

    pub(super) fn insert(&self, security: &Arc<Security>, operation: Operation, topic: &str) {
        let mut decisions = self.0.lock();
        if !decisions.are_of(security) {
            *decisions = Decisions { decided_by: Arc::downgrade(security), operations: BTreeMap::new() };
        }
        if decisions.operations.len() >= REMEMBERED_TOPICS {
            decisions.operations.pop_last();
        }
        decisions.operations.entry(topic.to_owned()).or_default().push(operation);
    }
}

impl Decisions {
    fn are_of(&self, security: &Arc<Security>) -> bool {
        std::ptr::eq(self.decided_by.as_ptr(), Arc::as_ptr(security))
    }
}

impl Clone for AllowedTopics {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl PartialEq for AllowedTopics {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for AllowedTopics {}

//! Passes each command to the module of its subject, which decides it.

use super::change::Change;
use super::deciding::Deciding;
use super::limits::PRODUCER_ID_BLOCK;
use super::reply::Fenced;
use super::requests::{self, Decide};
use super::{
    bucket, configs, create_partitions, creation, deletion, features, fencing, logins, membership_reported, mirrors,
    page_cache_loss, prefix_limits, reassignment, recovery, registration, registry, replace_replica, restore, security,
    subscriptions, unregistration,
};

impl Decide for requests::RegisterBroker {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        registration::register(at.image, &self.0, at.avoided)
    }
}

impl Decide for requests::Fence {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        (fencing::changes(at.image, self.node_id, self.directory_id), Fenced)
    }
}

impl Decide for requests::MembershipReported {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        (membership_reported::changes(at.image, self.topic_id, self.partition, &self.voters), ())
    }
}

impl Decide for requests::CreateTopics {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        let placement = at.placement().within_memory(at.free_memory);
        creation::create(at.image, &self.request, &self.ids, &self.fixed, placement)
    }
}

impl Decide for requests::CreateOffsetsTopic {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        creation::create_coordinator_topic(at.image, &creation::OFFSETS, self.id, &self.fixed, at.placement())
    }
}

impl Decide for requests::DeleteTopics {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        deletion::delete(at.image, &self.0, at.wall)
    }
}

impl Decide for requests::CreatePartitions {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        create_partitions::create(at.image, &self.0, at.placement().within_memory(at.free_memory))
    }
}

impl Decide for requests::AlterConfigs {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        let Self(request, fixed) = self;
        configs::alter(at.image, &request, &fixed, at.free_bytes())
    }
}

impl Decide for requests::IncrementalAlterConfigs {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        let Self(request, fixed) = self;
        configs::incremental_alter(at.image, &request, &fixed, at.free_bytes())
    }
}

impl Decide for requests::AllocateProducerIds {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        let first = at.image.next_producer_id;
        (vec![Change::next_producer_id(first + PRODUCER_ID_BLOCK)], first)
    }
}

impl Decide for requests::AlterPartitionReassignments {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        reassignment::alter(at.image, &self.0, at.free_memory)
    }
}

impl Decide for requests::UnregisterBroker {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        unregistration::unregister(at.image, &self.0)
    }
}

impl Decide for requests::UpdateFeatures {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        features::update(at.image, &self.0)
    }
}

impl Decide for requests::ReplaceReplica {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        (replace_replica::changes(at.image, self.topic_id, self.partition, self.raft_id), Ok(()))
    }
}

impl Decide for requests::WithdrawReplica {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        (page_cache_loss::changes(at.image, self.topic_id, self.partition, self.end), ())
    }
}

impl Decide for requests::RecoverPartition {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        recovery::recover(at.image, self.topic_id, self.partition, self.raft_id)
    }
}

impl Decide for requests::CreateAcls {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        security::acl_edits::create(at.image, &self.0, at.free_bytes())
    }
}

impl Decide for requests::DeleteAcls {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        security::acl_edits::delete(at.image, &self.0, at.free_bytes())
    }
}

impl Decide for requests::AlterCredentials {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        security::credential_edits::alter(at.image, &self.0, at.free_bytes())
    }
}

impl Decide for requests::CreateSecret {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        (security::create_secret(at.image, &self.0), ())
    }
}

impl Decide for requests::AlterQuotas {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        security::quota_edits::alter(at.image, &self.0, at.free_bytes())
    }
}

impl Decide for requests::CreateTransactionsTopic {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        creation::create_coordinator_topic(at.image, &creation::TRANSACTIONS, self.id, &self.fixed, at.placement())
    }
}

impl Decide for requests::Operate {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        match self.0.changes(at.image) {
            Ok(changes) => (changes, Ok(())),
            Err(rejection) => (Vec::new(), Err(rejection)),
        }
    }
}

impl Decide for requests::RecoverEmpty {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        recovery::recover_empty(at.image, self.topic_id, self.partition, self.raft_id)
    }
}

impl Decide for requests::PutSubscription {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        subscriptions::put(at.image, &self.0)
    }
}

impl Decide for requests::DeleteSubscription {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        subscriptions::delete(at.image, &self.name, self.id)
    }
}

impl Decide for requests::EditRegistry {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        registry::decide(at.image, &self.0)
    }
}

impl Decide for requests::EditBucket {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        bucket::decide(at.image, self.0)
    }
}

impl Decide for requests::Restore {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        let Self(step, fixed) = self;
        restore::decide(at.image, *step, &fixed, at.avoided, at.wall)
    }
}

impl Decide for requests::ImportUsers {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        security::import::import(at.image, &self.0, at.free_bytes())
    }
}

impl Decide for requests::EditMirror {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        let Self(edit, fixed) = self;
        mirrors::decide(at.image, *edit, &fixed, at.avoided)
    }
}

impl Decide for requests::AlterLimits {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        prefix_limits::alter(at.image, &self.0)
    }
}

impl Decide for requests::AlterUserGroups {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        security::user_group_edits::alter(at.image, &self.0, at.free_bytes())
    }
}

impl Decide for requests::StartLogin {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        logins::start(at.image, self.0, at.earliest)
    }
}

impl Decide for requests::EndLogin {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        (logins::end(at.image, self.0), ())
    }
}

impl Decide for requests::UpdateLogin {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        logins::update(at.image, self.0)
    }
}

impl Decide for requests::StartRotation {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        security::rotation_edits::start(at.image, &self.0, at.wall, at.earliest, at.free_bytes())
    }
}

impl Decide for requests::FinishRotation {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        security::rotation_edits::finish(at.image, self.0)
    }
}

impl Decide for requests::ExpireRotations {
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply) {
        (security::rotation_edits::expire(at.image, at.earliest), ())
    }
}

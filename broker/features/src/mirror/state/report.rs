//! Says what a mirror would copy and what would not work, and changes nothing. It reads the source as the mirror's passes do.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use highwater_client::internal::{Target, call};
use highwater_client::{Client, Topic};
use highwater_common::units::human_size;
use highwater_core::controller::mirrors::Mirror;
use highwater_protocol::acl::Operation;
use highwater_protocol::capacity::{MAX_ACLS, MAX_QUOTAS, MAX_REPLICAS_PER_BROKER};
use highwater_protocol::limit::Amount;
use highwater_protocol::message::MetadataRequest;
use highwater_protocol::message::alter_mirrors_response::PlannedTopic;
use highwater_protocol::mirror::Severity;
use highwater_services::prefix_limits;

use super::pass::Pass;
use super::sizes;
use super::topics::LEAVE_OUT;
use crate::mirror::findings::{Finding, FindingKind};
use crate::mirror::service::Mirrors;
use crate::mirror::source::Source;

/// What a mirror would copy. A count is missing if it is unknown, or if the mirror does not copy such things.
#[derive(Default)]
pub struct Report {
    pub findings: Vec<Finding>,
    pub topics: Vec<PlannedTopic>,
    pub groups: Option<usize>,
    pub acls: Option<usize>,
    pub quotas: Option<usize>,
    pub schemas: Option<usize>,
    /// How many bytes of records fit on the disks of this cluster, with all their replicas.
    pub free_bytes: Option<i64>,
}

/// The partitions and bytes that a mirror's new topics would add to a name prefix that has limits.
#[derive(Default)]
struct PrefixNeed {
    partitions: u64,
    bytes: u64,
}

/// Reports what a mirror would copy and what would not work, without changing anything. Fails only if the source's
/// topics cannot be listed.
pub async fn dry_run(mirrors: &Arc<Mirrors>, mirror: &Mirror, source: &Source) -> Result<Report, String> {
    let pass = Pass::new(mirrors, mirror, source);
    let client = source.client().await?;
    let topics = pass.list_topics(&client).await?;
    let mut report = Report::default();

    pass.needed("the settings of topics", pass.plan_topics(&client, &topics).await);
    pass.needed("the permissions on topics", pass.check_reading(&client, &topics).await);
    // If the ACLs cannot be read, the pass has noted why. It may have a failure, which `needed` reports.
    let acls = pass.read_acls(&client, &topics).await.unwrap_or(None);
    pass.needed("ACLs", Ok(()));
    report.acls = acls.map(|read| read.acls.len());
    report.groups = pass.needed("groups", pass.count_groups(&client, &topics).await);
    report.schemas = pass.needed("schemas", pass.check_schemas(&topics).await).flatten();

    let quotas = pass.optional("quotas", pass.read_quotas(&client).await).flatten();
    report.quotas = quotas.map(|quotas| quotas.len());
    pass.optional("users, subscriptions or mirrors", pass.check_left_out(&client).await);
    pass.optional("the settings of brokers", pass.check_broker(&client).await.map_err(|error| error.to_string()));
    report.topics = pass.measure(&client, &topics).await;
    report.free_bytes = pass.optional("the free space of this cluster", sizes::free_bytes(mirrors).await);

    pass.check_space(&report);
    pass.check_counts(&report, &topics);
    pass.check_prefixes(&report.topics).await;
    pass.check_subscriptions(&topics);
    if topics.is_empty() && pass.check_complete(&[]).is_ok() {
        let message = "no topic would be copied now: --topics takes regular expressions for the whole name, as in 'orders.*', and the \
                       mirror's login sees only topics that it may DESCRIBE";
        pass.note(Severity::Warning, FindingKind::Topic, "", message);
    }
    Ok(Report { findings: pass.findings(), ..report })
}

impl Pass<'_> {
    /// Returns the result of a dry run's step that a mirror cannot do without. A failure is recorded as a blocking
    /// finding.
    fn needed<T>(&self, what: &str, result: Result<T, String>) -> Option<T> {
        self.read(Severity::Blocking, what, result)
    }

    pub(super) fn optional<T>(&self, what: &str, result: Result<T, String>) -> Option<T> {
        self.read(Severity::Warning, what, result)
    }

    fn read<T>(&self, severity: Severity, what: &str, result: Result<T, String>) -> Option<T> {
        // The failure is taken in any case, so that the next step does not report it.
        let failure = self.take_failure();
        if let Some(why) = result.as_ref().err().or(failure.as_ref()) {
            self.note(severity, FindingKind::Source, "", &format!("failed to read {what}: {why}"));
        }
        result.ok()
    }

    async fn check_reading(&self, client: &Client, topics: &[Topic]) -> Result<(), String> {
        const WITH_RIGHTS: i16 = 8;
        let request = |version| MetadataRequest {
            topics: None,
            include_topic_authorized_operations: version >= WITH_RIGHTS,
            ..MetadataRequest::default()
        };
        let response = call(client, Target::Any, i16::MAX, request).await.map_err(|error| error.to_string())?;
        let names: BTreeSet<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
        for topic in &response.topics {
            let name = topic.name.as_deref().unwrap_or_default();
            let rights = topic.topic_authorized_operations;
            // A negative number means that the source does not say.
            if names.contains(name) && rights >= 0 && rights & (1 << Operation::Read.number()) == 0 {
                self.note_right(Severity::Blocking, name, &format!("READ on topic {name}"), LEAVE_OUT);
            }
        }
        Ok(())
    }

    /// Counts the groups that have offsets in these topics.
    async fn count_groups(&self, client: &Client, topics: &[Topic]) -> Result<usize, String> {
        let names: BTreeSet<&String> = topics.iter().map(|topic| &topic.name).collect();
        let mut groups = self.read_groups(client).await?;
        groups.retain(|group| group.offsets.iter().any(|offset| names.contains(&offset.topic)));
        Ok(groups.len())
    }

    /// Records a blocking finding for each running local subscription that would push the copied records of these
    /// topics. A former active site may still have such subscriptions.
    fn check_subscriptions(&self, topics: &[Topic]) {
        let names: BTreeSet<&String> = topics.iter().map(|topic| &topic.name).collect();
        for subscription in self.mirrors.cluster.image().subscriptions().filter(|subscription| !subscription.is_paused)
        {
            if let Some(topic) = subscription.topics.iter().find(|topic| names.contains(topic)) {
                let message = format!(
                    "subscription {} would push all copied records of {topic}: pause or delete it here",
                    subscription.name
                );
                self.note(Severity::Blocking, FindingKind::Subscription, &subscription.name, &message);
            }
        }
    }

    /// Checks that the replicas, ACLs and quotas that the mirror would copy fit into this cluster's limits.
    fn check_counts(&self, report: &Report, topics: &[Topic]) {
        let image = self.mirrors.cluster.image();
        let nodes = image.brokers.len();
        let new_partitions: usize = topics.iter().map(|topic| topic.partitions.len()).sum();
        let partitions_here = image.topics().flat_map(|topic| &topic.partitions);
        let replicas_here: usize = partitions_here.map(|partition| partition.nodes().count()).sum();
        let replicas = new_partitions * sizes::replicas(self.mirrors).min(nodes) + replicas_here;

        for (what, count, limit, advice) in [
            ("replicas", replicas, MAX_REPLICAS_PER_BROKER * nodes, "add nodes, or use fewer --topics"),
            ("ACLs", report.acls.unwrap_or(0), MAX_ACLS, "use --no-acls"),
            ("quotas", report.quotas.unwrap_or(0), MAX_QUOTAS, "use --no-quotas"),
        ] {
            if count > limit {
                let message = format!("this cluster would have {count} {what}, and the limit is {limit}: {advice}");
                self.note(Severity::Blocking, FindingKind::Limit, what, &message);
            }
        }
    }

    /// Warns if the planned topics would exceed the partition or disk limits of their name prefixes. The mirror would
    /// then copy what fits, and wait with the rest.
    async fn check_prefixes(&self, topics: &[PlannedTopic]) {
        let image = self.mirrors.cluster.image();
        let replicas = sizes::replicas(self.mirrors).min(image.brokers.len()) as u64;
        let mut needs: BTreeMap<&str, PrefixNeed> = BTreeMap::new();
        for topic in topics.iter().filter(|topic| image.topic(&topic.name).is_none()) {
            let bytes = u64::try_from(topic.bytes).unwrap_or(0).saturating_mul(replicas);
            for limits in image.limits.of_topic(&topic.name) {
                let need = needs.entry(&limits.prefix).or_default();
                need.partitions += u64::try_from(topic.partitions).unwrap_or(0);
                need.bytes = need.bytes.saturating_add(bytes);
            }
        }

        let mut disks = Vec::new();
        for limits in image.limits.iter() {
            let Some(need) = needs.get(limits.prefix.as_str()) else { continue };
            let partitions = image.partitions_with_prefix(&limits.prefix) + need.partitions;
            if let Some(limit) = limits.amount(Amount::Partitions)
                && partitions > limit
            {
                self.note_prefix(
                    FindingKind::Limit,
                    &limits.prefix,
                    &format!("{partitions} partitions"),
                    &limit.to_string(),
                );
            }
            if !self.source.settings.is_tiered {
                disks.extend(limits.disk());
            }
        }

        for (limit, used) in disks.iter().zip(prefix_limits::measure(&self.mirrors.cluster, &disks).await) {
            let bytes = used.stored_bytes.saturating_add(needs[limit.prefix.as_str()].bytes);
            if bytes > limit.bytes {
                let size = |bytes: u64| human_size(i64::try_from(bytes).unwrap_or(i64::MAX));
                let total = format!("about {} on the disks", size(bytes));
                self.note_prefix(FindingKind::Space, &limit.prefix, &total, &size(limit.bytes));
            }
        }
    }

    fn note_prefix(&self, kind: FindingKind, prefix: &str, total: &str, limit: &str) {
        let advice = "raise it with `highwater limit set`, or use fewer --topics";
        let message = format!("the prefix \"{prefix}\" would have {total}, and its limit is {limit}: {advice}");
        self.note(Severity::Warning, kind, prefix, &message);
    }

    fn check_space(&self, report: &Report) {
        let is_tiered = self.source.settings.is_tiered;
        if is_tiered && self.mirrors.buckets.current().is_none() {
            let message = "--tier needs a bucket, and this cluster has none that works: start all nodes with --bucket";
            self.note(Severity::Blocking, FindingKind::Space, "", message);
        }

        let bytes = report.topics.iter().fold(0, |sum: i64, topic| sum.saturating_add(topic.bytes.max(0)));
        if !is_tiered
            && let Some(free) = report.free_bytes
            && bytes > free
        {
            let message = format!(
                "the topics have about {}, and this cluster has room for {}: add disks, or use --tier, --from or fewer --topics",
                human_size(bytes),
                human_size(free)
            );
            self.note(Severity::Warning, FindingKind::Space, "", &message);
        }
    }
}

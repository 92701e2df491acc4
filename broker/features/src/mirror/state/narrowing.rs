//! Narrows the ACLs of a source to the topics of its mirror, their groups and their transactional ids.
//!
//! ALLOWs and DENYs are cut to the same set of resources. So within that set, each decision is the source's, and outside it the
//! source decides nothing: it can neither open nor close what other teams have here.

use std::collections::BTreeSet;

use highwater_client::{Client, Error, Kind, Topic};
use highwater_core::controller::image::Image;
use highwater_protocol::acl::{Acl, Operation, Permission, ResourceType};
use highwater_protocol::capacity::MAX_ACLS;
use highwater_protocol::mirror::Severity;
use highwater_protocol::user_group::GROUP;

use super::access::{Unreadable, described};
use super::groups::POSITION_SUFFIX;
use super::pass::{Pass, concurrently, is_unsupported};
use super::reach::{Reach, prefix_of};
use crate::mirror::findings::FindingKind;

impl Pass<'_> {
    /// Restricts the source's ACLs (`all`) to the mirrored topics and their groups and transactional ids. `listed` has
    /// the source's topics that are copied, or are about to be.
    pub(super) async fn narrow(
        &self,
        client: &Client,
        listed: &[Topic],
        all: Vec<Acl>,
    ) -> Result<Vec<Acl>, Unreadable> {
        let reach = self.reach(client, listed, &all).await;
        let mut narrowed = BTreeSet::new();
        for acl in all {
            if reach.covers(&acl) {
                narrowed.insert(acl);
                continue;
            }

            narrowed.extend(reach.parts_of(&acl));
            self.note_narrowed(&acl, reach.touches(&acl));
            if narrowed.len() > MAX_ACLS {
                let message = format!(
                    "the narrowed ACLs are more than {MAX_ACLS}: replace `*` by prefixes on the source, or use --no-acls"
                );
                self.note(Severity::Blocking, FindingKind::Acl, "", &message);
                return Err(Unreadable);
            }
        }
        Ok(Vec::from_iter(narrowed))
    }

    fn note_narrowed(&self, acl: &Acl, has_parts: bool) {
        let result = if has_parts { "is copied only for" } else { "is not copied, because it is not about" };
        let message = format!(
            "{} {result} the mirrored topics and their clients: add what is needed with `highwater acl`",
            described(acl)
        );
        // No client of the mirrored topics misses a right on another topic.
        let may_be_missed =
            acl.permission == Permission::Allow && (has_parts || acl.resource_type != ResourceType::Topic);
        let severity = if may_be_missed { Severity::Warning } else { Severity::Info };
        self.note(severity, FindingKind::Acl, &acl.principal, &message);
    }

    async fn reach(&self, client: &Client, listed: &[Topic], all: &[Acl]) -> Reach {
        let image = self.mirrors.cluster.image();
        let settings = &self.source.settings;
        let foreign = self.foreign_resources(&image, all);
        let free = || all.iter().filter(|acl| !foreign.touches(acl));

        let mut reach = Reach::default();
        let copied = image.topics().map(|topic| &topic.name).filter(|name| self.own_topic(&image, name).is_some());
        for name in copied.chain(listed.iter().map(|topic| &topic.name)) {
            reach.add_name(ResourceType::Topic, name);
        }
        for acl in free().filter(|acl| acl.resource_type == ResourceType::Topic) {
            match prefix_of(acl) {
                Some(prefix) if settings.topics.matches_all_with(prefix) => reach.add(acl),
                None if settings.wants_topic(&acl.resource_name) => reach.add(acl),
                _ => {}
            }
        }

        // Only topics are in reach so far.
        let on_topics = all.iter().filter(|acl| acl.permission == Permission::Allow && reach.touches(acl));
        let users: BTreeSet<&str> = on_topics.map(|acl| acl.principal.as_str()).collect();
        let names_groups = !settings.groups.matches_all();
        for acl in free().filter(|acl| acl.permission == Permission::Allow) {
            let uses_topics = users.contains(acl.principal.as_str());
            let belongs = match (acl.resource_type, prefix_of(acl)) {
                (ResourceType::Group, Some(prefix)) => names_groups && settings.groups.matches_all_with(prefix),
                (ResourceType::Group, None) => {
                    (names_groups || uses_topics) && settings.wants_group(&acl.resource_name)
                }
                (ResourceType::TransactionalId, _) => uses_topics,
                _ => false,
            };
            if belongs {
                reach.add(acl);
            }
        }

        for kind in [ResourceType::Group, ResourceType::TransactionalId] {
            if all.iter().any(|acl| acl.resource_type == kind && !reach.covers(acl)) {
                let mut names = self.names_in_use(client, &reach, listed, kind).await;
                names.extend(self.found_earlier(&image, all, kind));
                for name in names {
                    if !foreign.has_name(kind, &name) {
                        reach.add_name(kind, &name);
                    }
                }
            }
        }
        reach
    }

    /// Returns the resources in this cluster that belong to other teams than the mirror's: their topics, and whatever
    /// local ACLs allow them to use.
    fn foreign_resources(&self, image: &Image, all: &[Acl]) -> Reach {
        // The source may name any user, so it does not decide alone who belongs to its team.
        let others = self.users_of_other_topics(image);
        let mut team: BTreeSet<&String> = all.iter().map(|acl| &acl.principal).collect();
        team.retain(|principal| !others.contains(*principal));

        let mut foreign = self.other_topics(image);
        for acl in self.local_uses(image).iter().filter(|acl| !team.contains(&acl.principal)) {
            foreign.add(acl);
        }
        foreign
    }

    /// Returns the principals that may use a topic here that is not the mirror's.
    pub(super) fn users_of_other_topics(&self, image: &Image) -> BTreeSet<String> {
        let topics = self.other_topics(image);
        let uses = self.local_uses(image).into_iter().filter(|acl| topics.touches(acl));
        let mut principals: BTreeSet<String> = uses.map(|acl| acl.principal).collect();
        for (group, members) in image.security.user_groups.iter() {
            if principals.contains(&format!("{GROUP}{group}")) {
                principals.extend(members.cloned());
            }
        }
        principals
    }

    fn other_topics(&self, image: &Image) -> Reach {
        let mut topics = Reach::default();
        for topic in image.topics().filter(|topic| self.own_topic(image, &topic.name).is_none()) {
            topics.add_name(ResourceType::Topic, &topic.name);
        }
        topics
    }

    /// Returns the local ALLOW rules for reading or writing that the mirror has not added. A permission to describe, as
    /// monitoring tools have, does not make a principal an owner.
    fn local_uses(&self, image: &Image) -> Vec<Acl> {
        let copied: BTreeSet<&Acl> = image.mirrors.added_acls(&self.mirror.name).collect();
        let uses = [Operation::Read, Operation::Write, Operation::All];
        let allowed = image.security.acls.iter().filter(|acl| acl.permission == Permission::Allow);
        allowed.filter(|acl| uses.contains(&acl.operation) && !copied.contains(acl)).collect()
    }

    /// Returns the source's group ids or transactional ids, depending on `kind`, that use the mirrored topics.
    async fn names_in_use(&self, client: &Client, reach: &Reach, listed: &[Topic], kind: ResourceType) -> Vec<String> {
        let found = match kind {
            ResourceType::Group => self.groups_in_use(client, reach).await,
            _ => transactional_ids_in_use(client, listed).await.map_err(|error| error.to_string()),
        };
        found.unwrap_or_else(|why| {
            self.fail(why);
            Vec::new()
        })
    }

    /// Returns the group ids or transactional ids to which earlier sync passes have narrowed ACLs. They are kept
    /// because their clients may have moved to this cluster, and the source forgets idle ids.
    fn found_earlier(&self, image: &Image, all: &[Acl], kind: ResourceType) -> Vec<String> {
        let of_source: BTreeSet<&Acl> = all.iter().collect();
        let copied = image.mirrors.added_acls(&self.mirror.name);
        let narrowed =
            copied.filter(|acl| acl.resource_type == kind && prefix_of(acl).is_none() && !of_source.contains(acl));
        narrowed.map(|acl| acl.resource_name.clone()).collect()
    }

    async fn groups_in_use(&self, client: &Client, reach: &Reach) -> Result<Vec<String>, String> {
        let mut groups = self.read_groups(client).await?;
        groups.retain(|group| group.offsets.iter().any(|offset| reach.has_name(ResourceType::Topic, &offset.topic)));
        // A subscription needs the rights on its own name.
        Ok(groups.iter().map(|group| group.id.strip_suffix(POSITION_SUFFIX).unwrap_or(&group.id).to_owned()).collect())
    }
}

/// Returns the transactional ids whose producers have written to these topics. The list is empty if the source does not
/// report them.
async fn transactional_ids_in_use(client: &Client, topics: &[Topic]) -> Result<Vec<String>, Error> {
    let admin = client.admin();
    let mut transactions = match admin.list_transactions().await {
        Ok(transactions) if !transactions.is_empty() => transactions,
        Err(error) if !is_unsupported(&error) && error.kind() != Kind::Denied => return Err(error),
        _ => return Ok(Vec::new()),
    };

    let mut producer_ids = BTreeSet::new();
    for producers in concurrently(topics.iter().map(|topic| admin.describe_producers(&topic.name)).collect()).await {
        producer_ids.extend(producers?.iter().map(|producer| producer.producer_id));
    }
    transactions.retain(|transaction| producer_ids.contains(&transaction.producer_id));
    Ok(transactions.into_iter().map(|transaction| transaction.id).collect())
}

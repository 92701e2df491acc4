//! The table `user_groups` of a file. Its list of members is the whole list, so a name that leaves the file loses its rights.

use std::collections::BTreeSet;

use highwater_client::admin::{Admin, MembershipChange, UserGroups};
use highwater_protocol::capacity::MAX_GROUP_MEMBERS;

use super::Prune;
use super::change::{Action, ClusterChange, Step};
use super::document::{Entry, Mistake, quoted};
use super::export::key;
use super::ownership::Ownership;
use super::plan::Plan;
use crate::failure::Failure;
use crate::{acl, user_group};

/// Parses the TOML table of one user group, and returns its name and its members.
pub(super) fn parse(entry: &Entry<'_>) -> Result<(String, BTreeSet<String>), Mistake> {
    let name = user_group::name(&entry.key).map_err(|why| entry.mistake(why))?;
    let [Some(list)] = entry.fields(["members"])? else {
        return Err(entry.mistake("name its members, as in members = [\"ann\", \"bob\"]"));
    };

    let mut members = BTreeSet::new();
    for element in list.elements() {
        members.insert(user_group::member(&element.name()?).map_err(|why| element.mistake(why))?);
    }
    Ok((name, members))
}

/// Adds one change to a plan for each member that differs.
pub(super) fn compare(wanted: &UserGroups, existing: &UserGroups, ownership: &Ownership, plan: &mut Plan) {
    let mut total: usize = existing.values().map(BTreeSet::len).sum();
    for (group, member) in missing(wanted, existing) {
        let step = Step::AddMember(MembershipChange::add(group, member));
        plan.changes.push(change(Action::Create, group, member, step));
        total += 1;
    }
    if total > MAX_GROUP_MEMBERS {
        let text = format!("the groups of users would have {total} members, and the limit is {MAX_GROUP_MEMBERS}");
        plan.mistakes.push(Mistake { at: None, text });
    }

    for (group, member) in missing(existing, wanted) {
        if wanted.contains_key(group) || ownership.prunes(Prune::UserGroups, group) {
            let step = Step::RemoveMember(MembershipChange::remove(group, member));
            plan.changes.push(change(Action::Delete, group, member, step));
        }
    }
}

/// Exports the cluster's user groups as TOML tables, one for each group.
pub(super) async fn tables(admin: &Admin) -> Result<Vec<String>, Failure> {
    let mut tables = Vec::new();
    for (group, members) in acl::user_groups(admin).await? {
        let names: Vec<String> = members.iter().map(|member| quoted(shortest(member))).collect();
        tables.push(format!("[user_groups.{}]\nmembers = [{}]\n", key(&group), names.join(", ")));
    }
    Ok(tables)
}

/// Returns a principal without its `User:` prefix, unless the name would then mean something else.
fn shortest(principal: &str) -> &str {
    let name = acl::user(principal);
    if user_group::member(name).is_ok_and(|read| read == principal) { name } else { principal }
}

/// Returns the members that `others` lack, each with its group.
fn missing<'a>(groups: &'a UserGroups, others: &UserGroups) -> impl Iterator<Item = (&'a String, &'a String)> {
    let all = groups.iter().flat_map(|(group, members)| members.iter().map(move |member| (group, member)));
    all.filter(|(group, member)| !others.get(*group).is_some_and(|members| members.contains(*member)))
}

fn change(action: Action, group: &str, member: &str, step: Step) -> ClusterChange {
    let name = format!("{} of Group:{group}", acl::user(member));
    ClusterChange { action, kind: "member", name, details: Vec::new(), step }
}

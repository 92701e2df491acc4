//! `highwater export`: prints what a cluster has, as a file for `highwater apply`.

use std::collections::BTreeMap;

use highwater_client::ErrorCode;
use highwater_client::admin::{Acl, AclFilter, Admin, ConfigEntry, ConfigResource, Permission, Quota, WILDCARD};
use highwater_common::{quota_limits, silence};

use super::document::quoted;
use super::file::{WantedCluster, as_in_a_file};
use super::settings;
use super::sources::Sources;
use super::{limits, replicas, requests, schemas, subscriptions, user_groups};
use crate::connect::Connect;
use crate::failure::Failure;
use crate::registry::RegistryFlags;
use crate::{acl, output, quota};

/// Arguments of `export`.
#[derive(clap::Args, Clone, Debug)]
pub struct ExportArguments {
    #[command(flatten)]
    connect: Connect,
    #[command(flatten)]
    registry: RegistryFlags,
}

/// Runs `export`. It prints all or nothing, because a part of a file may be applied with `--prune`.
pub(crate) async fn run(arguments: ExportArguments) -> Result<(), Failure> {
    let client = arguments.connect.client().await?;
    let admin = client.admin();
    let mut tables = vec![format!("[settings]\n{}", describe_settings(&admin, ConfigResource::Cluster).await?)];
    let cluster = admin.describe_cluster().await?;
    let silent = silence::silent_brokers(&client, &cluster).await;
    for id in silent.keys() {
        eprintln!("node {id} is down: its own settings are left out");
    }
    for id in cluster.brokers.iter().map(|broker| broker.id).filter(|id| !silent.contains_key(id)) {
        let own = describe_settings(&admin, ConfigResource::Broker(id)).await?;
        if !own.is_empty() {
            tables.push(format!("[brokers.{id}.settings]\n{own}"));
        }
    }
    let moves = admin.reassignments().await?;
    let topics: Vec<_> = admin.list_topics().await?.into_iter().filter(|topic| !topic.is_internal).collect();
    let names: Vec<String> = topics.iter().map(|topic| topic.name.clone()).collect();
    let of_topics = requests::topic_settings(&admin, &names, |name, entries| {
        lines(&ConfigResource::Topic(name.to_owned()), &entries, "settings.")
    })
    .await?;
    for topic in topics {
        let name = key(&topic.name);
        let partitions = topic.partitions.len();
        let replicas = replicas::targets(&topic, &moves).iter().map(Vec::len).max().unwrap_or(1);
        let own = of_topics[&topic.name].clone()?;
        tables.push(format!("[topics.{name}]\npartitions = {partitions}\nreplicas = {replicas}\n{own}"));
    }
    for group in admin.list_configured_groups().await.or_else(without_groups)? {
        let own = own_lines(&settings::with_source("group", &admin.describe_group_configs(&group).await?), "");
        if !own.is_empty() {
            tables.push(format!("[groups.{}.settings]\n{own}", key(&group)));
        }
    }
    for subscription in subscriptions::existing(&admin).await? {
        if subscription.is_paused {
            let name = &subscription.name;
            eprintln!(
                "highwater: subscription {name} is paused, but `apply` would start it in a cluster that lacks it"
            );
        }
        tables.push(format!("[subscriptions.{}]\n{}", key(&subscription.name), subscriptions::lines(&subscription)));
    }
    for user in admin.list_users().await? {
        tables
            .push(format!("[users.{}]\n# To create this user, add password_env or password_file.\n", key(&user.name)));
    }
    tables.extend(user_groups::tables(&admin).await?);
    let acls = match admin.list_acls(&AclFilter::default()).await {
        Err(error) if error.code() == Some(ErrorCode::SecurityDisabled) => Vec::new(),
        acls => acls?,
    };
    tables.extend(acls.iter().filter_map(acl_table));
    tables.extend(admin.list_quotas().await?.iter().filter_map(quota_table));
    tables.extend(limits::existing(&admin).await?.iter().map(|(prefix, values)| limits::table(prefix, values)));
    match schemas::tables(&arguments.registry, &arguments.connect).await {
        Ok(schemas) => tables.extend(schemas),
        Err(failure) if arguments.registry.has_url() => return Err(failure),
        // No file deletes schemas, so one without them is harmless.
        Err(failure) => eprintln!("schemas are left out: {failure}"),
    }
    output::write(tables.join("\n").as_bytes())
}

async fn describe_settings(admin: &Admin, resource: ConfigResource) -> Result<String, Failure> {
    Ok(lines(&resource, &admin.describe_configs(&resource, None, false).await?, ""))
}

fn lines(resource: &ConfigResource, entries: &[ConfigEntry], prefix: &str) -> String {
    own_lines(&settings::own(resource, entries), prefix)
}

fn own_lines(own: &BTreeMap<String, String>, prefix: &str) -> String {
    own.iter().map(|(name, value)| format!("{prefix}{} = {}\n", quoted(name), quoted(value))).collect()
}

/// Turns a protocol error from listing the groups that have settings into a warning and an empty list, because older
/// releases of Apache Kafka cannot list them. Other errors are returned.
fn without_groups(error: highwater_client::Error) -> highwater_client::Result<Vec<String>> {
    if error.kind() != highwater_client::Kind::Protocol {
        return Err(error);
    }
    eprintln!("the settings of groups are left out: {error}");
    Ok(Vec::new())
}

fn acl_table(acl: &Acl) -> Option<String> {
    let permission = if acl.permission == Permission::Allow { "allow" } else { "deny" };
    let name = acl::user(&acl.principal);
    let user = if acl::check_user(name).is_ok() { quoted(name) } else { quoted(&acl.principal) };
    let on = quoted(&acl::Resource::from(acl).to_string());
    let host = if acl.host == WILDCARD { String::new() } else { format!("host = {}\n", quoted(&acl.host)) };
    let operation = quoted(&acl::operation_name(acl.operation));
    let table = format!("[[acls]]\nuser = {user}\n{permission} = {operation}\non = {on}\n{host}");
    if_read_back(table, |read| read.acls.contains_key(&as_in_a_file(acl)))
}

fn quota_table(Quota { entity, limits }: &Quota) -> Option<String> {
    let mut lines = String::new();
    for (own, kafkas) in quota_limits::LIMITS {
        if let Some(limit) = limits.get(kafkas) {
            lines += &format!("{own} = {limit}\n");
        }
    }
    let table = format!("[quotas.{}]\n{lines}", quoted(&quota::entity_text(entity)));
    if_read_back(table, |read| read.quotas.contains_key(entity))
}

/// Returns the exported TOML `table` if it parses back to the same thing, and otherwise warns and returns `None`.
/// Kafka's tools can create things that a file cannot express, such as an ACL for a name that ends in a literal `*`.
fn if_read_back(table: String, is_same: impl Fn(&WantedCluster) -> bool) -> Option<String> {
    let mut sources = Sources::default();
    sources.add("export".into(), table.clone());
    if WantedCluster::parse(&sources, &[]).is_ok_and(|read| is_same(&read)) {
        return Some(table);
    }
    eprintln!(
        "left out, because it would mean something else in a file: {}",
        output::escaped(&table.replace('\n', " "))
    );
    None
}

/// Returns a name as a key, in quotes if it needs them.
pub(super) fn key(name: &str) -> String {
    let is_bare =
        !name.is_empty() && name.chars().all(|character| character.is_ascii_alphanumeric() || "-_".contains(character));
    if is_bare { name.to_owned() } else { quoted(name) }
}

//! `highwater quota`: limits what users, clients and addresses may use of each broker.

use std::collections::BTreeMap;

use highwater_client::admin::QuotaEntity;
use highwater_common::json::status::QuotaStatus;
use highwater_common::quota_limits;
use serde_json::json;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

/// Types of entities, each with the name that Kafka gives it.
const TYPES: [(&str, &str); 3] = [("user", "user"), ("client", "client-id"), ("address", "ip")];

/// Commands for quotas.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum QuotaCommand {
    /// List all quotas.
    List(ListArguments),
    /// Set limits, as in `quota set user:orders produce=10MiB`.
    Set(SetArguments),
    /// Remove limits.
    Delete(DeleteArguments),
}

/// Arguments of `quota list`.
#[derive(clap::Args, Clone, Debug)]
pub struct ListArguments {
    #[command(flatten)]
    connect: Connect,
    /// Print JSON, one object per quota.
    #[arg(long)]
    json: bool,
}

/// Arguments of `quota set`.
#[derive(clap::Args, Clone, Debug)]
pub struct SetArguments {
    #[command(flatten)]
    connect: Connect,
    /// A user, client id, both joined by a comma, or address, as in user:orders, user:orders,client:*, or address:10.0.0.7. The
    /// name * stands for all that have no quota of their own.
    #[arg(value_parser = entity)]
    entity: QuotaEntity,
    /// Limits for each node: produce and consume in bytes per second, requests in percent of a core, partitions (created or
    /// deleted) and connections per second.
    #[arg(required = true, value_name = "LIMIT=VALUE", value_parser = quota_limits::parse)]
    limits: Vec<(String, f64)>,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// Arguments of `quota delete`.
#[derive(clap::Args, Clone, Debug)]
pub struct DeleteArguments {
    #[command(flatten)]
    connect: Connect,
    /// The user, client id or address, as in `quota set`.
    #[arg(value_parser = entity)]
    entity: QuotaEntity,
    /// The limits to remove. By default all of them.
    #[arg(value_name = "LIMIT", value_parser = quota_limits::kafkas_name)]
    limits: Vec<String>,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// Parses `user:orders`.
fn part(text: &str) -> Option<(String, Option<String>)> {
    let (kind, name) = text.split_once(':')?;
    let (_, kind) = TYPES.iter().find(|(own, _)| *own == kind)?;
    Some(((*kind).to_owned(), (name != "*").then(|| name.to_owned())))
}

pub(crate) fn entity(text: &str) -> Result<QuotaEntity, String> {
    // Names may contain commas, as those in certificates do.
    let mut parts: Vec<String> = Vec::new();
    for piece in text.split(',') {
        match parts.last_mut() {
            Some(last) if part(piece).is_none() => last.extend([",", piece]),
            _ => parts.push(piece.to_owned()),
        }
    }
    let entity: Option<QuotaEntity> = parts.iter().map(|text| part(text)).collect();
    let mut entity = entity.filter(|entity| entity.len() == parts.len()).ok_or_else(|| {
        format!(
            "{text} is not a user, client or address: write user:NAME, client:ID, user:NAME,client:ID or address:IP"
        )
    })?;
    // Brokers report an address in its shortest spelling.
    if let Some(Some(address)) = entity.get_mut("ip")
        && let Some(parsed) = highwater_protocol::acl_host::parse_address(address)
    {
        *address = parsed.to_canonical().to_string();
    }
    Ok(entity)
}

pub(crate) fn entity_text(entity: &QuotaEntity) -> String {
    let mut parts = Vec::new();
    // The user comes first.
    for (kind, name) in entity.iter().rev() {
        let known = TYPES.iter().find(|(_, kafkas)| kafkas == kind);
        let kind = known.map_or(kind.as_str(), |(own, _)| *own);
        parts.push(format!("{kind}:{}", name.as_deref().unwrap_or("*")));
    }
    parts.join(",")
}

/// Runs a command.
pub(crate) async fn run(command: QuotaCommand) -> Result<(), Failure> {
    match command {
        QuotaCommand::List(arguments) => list(arguments).await,
        QuotaCommand::Set(SetArguments { connect, entity, limits, json }) => {
            let limits = limits.into_iter().map(|(name, value)| (name, Some(value))).collect();
            alter(&connect, &entity, &limits, json).await
        }
        QuotaCommand::Delete(DeleteArguments { connect, entity, limits, json }) => {
            let removed = existing(&connect, &entity, &limits).await?;
            alter(&connect, &entity, &removed.into_iter().map(|name| (name, None)).collect(), json).await
        }
    }
}

/// Returns the named limits of an entity, or all if none is named. All of them must exist.
async fn existing(connect: &Connect, entity: &QuotaEntity, named: &[String]) -> Result<Vec<String>, Failure> {
    let missing = |what: &str| Failure::NotFound(format!("{} has no {what}", entity_text(entity)));
    let quotas = connect.client().await?.admin().list_quotas().await?;
    let quota = quotas.into_iter().find(|quota| quota.entity == *entity).ok_or_else(|| missing("quota"))?;

    if named.is_empty() {
        return Ok(quota.limits.into_keys().collect());
    }
    if let Some(name) = named.iter().find(|name| !quota.limits.contains_key(*name)) {
        return Err(missing(name));
    }
    Ok(named.to_vec())
}

async fn alter(
    connect: &Connect,
    entity: &QuotaEntity,
    limits: &BTreeMap<String, Option<f64>>,
    is_json: bool,
) -> Result<(), Failure> {
    connect.client().await?.admin().alter_quota(entity, limits).await?;
    let object = json!({ "entity": entity, "limits": limits, "result": "changed" });
    output::changed(is_json, &object, &format!("changed the quota of {}", output::escaped(&entity_text(entity))))
}

async fn list(arguments: ListArguments) -> Result<(), Failure> {
    let quotas = arguments.connect.client().await?.admin().list_quotas().await?;
    if arguments.json {
        return quotas.iter().try_for_each(|quota| output::object(&QuotaStatus::from(quota)));
    }

    let mut rows = Vec::new();
    for quota in &quotas {
        let mut row = vec![entity_text(&quota.entity)];
        for (_, kafkas) in quota_limits::LIMITS {
            row.push(quota.limits.get(kafkas).map_or("-".to_owned(), ToString::to_string));
        }
        rows.push(row);
    }
    let names = ["ENTITY", "PRODUCE B/S", "CONSUME B/S", "REQUESTS %", "PARTITIONS /S", "CONNECTIONS /S"];
    output::table(&names, &rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entities_are_parsed() {
        let both = entity("user:orders,client:*").expect("an entity");
        assert_eq!(entity_text(&both), "user:orders,client:*");
        assert_eq!(both["client-id"], None);
        let certified = entity("user:CN=orders,OU=shop,client:a,b").expect("an entity");
        assert_eq!(entity_text(&certified), "user:CN=orders,OU=shop,client:a,b");
        assert!(entity("orders").is_err() && entity("topic:orders").is_err());
    }
}

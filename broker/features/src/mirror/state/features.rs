//! Finds what the clients of a source may rely on, and would miss here.

use highwater_client::Client;
use highwater_client::admin::{ConfigEntry, ConfigResource};
use highwater_client::internal::{self, Target, call};
use highwater_core::config::declared::security::SASL_ENABLED_MECHANISMS;
use highwater_core::config::describe::BrokerSettings;
use highwater_core::config::{Value, table};
use highwater_core::controller::holdings::Holding;
use highwater_protocol::api::ApiKey;
use highwater_protocol::message::ApiVersionsRequest;
use highwater_protocol::mirror::Severity;

use super::groups::subscriptions;
use super::pass::Pass;
use crate::mirror::findings::{Finding, FindingKind};

/// The first version of Fetch that returns records in message format 2.
const OLDEST_FETCH: i16 = 4;
/// The broker settings that name a Java plug-in class, each with a description of what the class does.
const PLUG_INS: [(&str, &str); 6] = [
    ("alter.config.policy.class.name", "checks settings"),
    ("authorizer.class.name", "decides on permissions, perhaps by more than ACLs"),
    ("client.quota.callback.class", "chooses quotas"),
    ("create.topic.policy.class.name", "checks new topics"),
    ("principal.builder.class", "names principals"),
    ("sasl.server.callback.handler.class", "checks logins"),
];
/// The name prefixes of the broker settings that clients notice. Settings that begin with `log.` are the defaults of
/// topics that are created later.
const NOTICED: [&str; 13] = [
    "auto.create.topics.enable",
    "compression.type",
    "connections.max.",
    "group.",
    "log.cleanup.policy",
    "log.message.timestamp.",
    "log.retention.",
    "message.max.bytes",
    "num.partitions",
    "offset.metadata.max.bytes",
    "offsets.retention.minutes",
    "socket.request.max.bytes",
    "transaction.max.timeout.ms",
];

impl Pass<'_> {
    /// Records findings about resources of the source that a mirror does not copy, such as users, group settings and
    /// subscriptions.
    pub(super) async fn check_left_out(&self, client: &Client) -> Result<(), String> {
        for holding in Holding::all() {
            match holding {
                Holding::Users => self.check_users(client).await?,
                Holding::UserGroups => self.check_members(client).await,
                Holding::GroupSettings => self.check_group_settings(client).await,
                Holding::Subscriptions => self.check_source_subscriptions(client).await?,
                Holding::Mirrors => self.check_source_mirrors(client).await,
                Holding::Limits => self.check_source_limits(client).await,
                // They belong to each cluster. A dry run names those that clients would notice.
                Holding::ClusterSettings => {}
                // These are carried. The pass that does so names each one that it cannot.
                Holding::Acls | Holding::Quotas | Holding::Schemas | Holding::Topics | Holding::Offsets => {}
            }
        }
        Ok(())
    }

    async fn check_source_subscriptions(&self, client: &Client) -> Result<(), String> {
        let Some(names) = subscriptions(client).await.map_err(|error| error.to_string())? else { return Ok(()) };
        self.check_registry_is_copied(Severity::Info, "each node of the source is a schema registry");
        for name in names {
            let message = format!(
                "subscription {name} is not copied, or each record would be pushed twice: create it here when you stop it on the source, \
                 with --start mirrored"
            );
            self.note_left_out(
                Holding::Subscriptions,
                Finding::new(Severity::Info, FindingKind::Subscription, &name, &message),
            );
        }
        Ok(())
    }

    async fn check_group_settings(&self, client: &Client) {
        // Most sources do not have this request.
        let configured = client.admin().list_configured_groups().await.unwrap_or_default();
        for id in configured.iter().filter(|id| self.source.settings.wants_group(id)) {
            let message =
                format!("group {id} has settings, which are not copied: set them here with `highwater group alter`");
            self.note_left_out(Holding::GroupSettings, Finding::new(Severity::Info, FindingKind::Group, id, &message));
        }
    }

    async fn check_source_limits(&self, client: &Client) {
        // Only Highwater has this request.
        let mut limits = client.admin().list_limits(None).await.unwrap_or_default();
        limits.dedup_by(|one, other| one.prefix == other.prefix);
        let image = self.mirrors.cluster.image();
        for prefix in limits.iter().map(|limit| &limit.prefix).filter(|prefix| image.limits.get(prefix).is_none()) {
            let message = format!(
                "the limits of the prefix \"{prefix}\" are not copied: set them here with `highwater limit set`"
            );
            self.note_left_out(Holding::Limits, Finding::new(Severity::Info, FindingKind::Feature, prefix, &message));
        }
    }

    async fn check_source_mirrors(&self, client: &Client) {
        // Only Highwater has this request.
        let mirrors = client.admin().describe_mirrors().await.unwrap_or_default();
        for mirror in mirrors.iter().filter(|mirror| mirror.topics.iter().any(|topic| !topic.is_promoted())) {
            let name = &mirror.name;
            let message =
                format!("mirror {name} of the source is not copied: after a promotion, its topics get no more records");
            self.note_left_out(Holding::Mirrors, Finding::new(Severity::Info, FindingKind::Feature, name, &message));
        }
    }

    /// Checks the API versions and settings of one source broker for features that clients would miss here.
    pub(super) async fn check_broker(&self, client: &Client) -> Result<(), highwater_client::Error> {
        let request = |_| ApiVersionsRequest {
            client_software_name: "highwater".to_owned(),
            client_software_version: env!("CARGO_PKG_VERSION").to_owned(),
            ..ApiVersionsRequest::default()
        };
        let versions = call(client, Target::Any, i16::MAX, request).await?.api_keys;
        if versions.iter().any(|api| api.api_key == ApiKey::Fetch.number() && api.min_version < OLDEST_FETCH) {
            let message = "the source serves clients for Kafka 0.10 and older, and Highwater does not. Its API does not say whether any \
                           connect: look for Produce below version 3 and Fetch below 4 in its metric RequestsPerSec";
            self.note(Severity::Info, FindingKind::Feature, "old clients", message);
        }

        let (metadata, _) = internal::metadata(client, Some(&[])).await?;
        let Some(broker) = metadata.brokers.first() else { return Ok(()) };
        self.check_service(&broker.host);
        let entries = client.admin().describe_configs(&ConfigResource::Broker(broker.id), None, false).await?;
        self.check_logins(&entries);
        let image = self.mirrors.cluster.image();
        let ours = image.broker_settings(self.mirrors.config.node_id, self.mirrors.cluster.node().static_config());
        for (severity, kind, name, message) in compare_settings(&entries, &ours) {
            self.note(severity, kind, name, &message);
        }
        Ok(())
    }
}

/// Returns the findings about the settings of a broker of the source, compared with `ours`.
fn compare_settings<'a>(
    entries: &'a [ConfigEntry],
    ours: &BrokerSettings<'_>,
) -> Vec<(Severity, FindingKind, &'a str, String)> {
    let mut findings = Vec::new();
    for ConfigEntry { name, value, .. } in entries.iter().filter(|entry| !entry.is_default) {
        let value = value.as_deref().unwrap_or_default();
        if let Some(message) = missing_feature(name, value) {
            findings.push((Severity::Warning, FindingKind::Feature, name.as_str(), message));
        }

        let Some(definition) = table::BROKER.find(name) else { continue };
        let is_noticed = definition.has_effect() && NOTICED.iter().any(|start| name.starts_with(start));
        if !is_noticed {
            continue;
        }

        let our_value = ours.describe(definition).swap_remove(0).value.unwrap_or_default();
        if our_value != definition.canonical(value) {
            let here = if our_value.is_empty() { "not set" } else { &our_value };
            let message =
                format!("{name} is {value} on the source and {here} here: the settings of brokers are not copied");
            findings.push((Severity::Info, FindingKind::Setting, name.as_str(), message));
        }
    }
    findings
}

/// Returns a warning if this setting of a source broker enables a feature that Highwater lacks.
fn missing_feature(name: &str, value: &str) -> Option<String> {
    // Only the end of the name counts, because a listener may have its own setting, as in
    // listener.name.outside.sasl.enabled.mechanisms.
    let is_foreign = !value.is_empty() && !value.starts_with("org.apache.kafka.") && !value.starts_with("kafka.");
    if is_foreign && let Some((_, purpose)) = PLUG_INS.iter().find(|(setting, _)| name.ends_with(setting)) {
        return Some(format!("{value} {purpose} on the source, and Highwater runs no Java classes"));
    }

    let message = if name.ends_with(SASL_ENABLED_MECHANISMS.name()) && value.contains("GSSAPI") {
        "the source accepts Kerberos, and Highwater does not: give those clients a password, a certificate or a token"
    } else if name.ends_with("delegation.token.secret.key") || name.ends_with("delegation.token.master.key") {
        "the source issues delegation tokens, and Highwater does not: give those clients a password or a certificate"
    } else if name.ends_with("transaction.two.phase.commit.enable") && bool::parse(value.trim()) == Ok(true) {
        "the source allows two-phase commit, and Highwater does not: such producers will fail here"
    } else {
        return None;
    };
    Some(message.to_owned())
}

#[cfg(test)]
mod tests {
    use super::super::settings::tests::entry;
    use super::*;

    #[test]
    fn settings_of_a_broker_tell_what_its_clients_would_miss() {
        for (line, finding) in [
            ("broker listener.name.outside.sasl.enabled.mechanisms=PLAIN,GSSAPI", "Kerberos"),
            ("default sasl.enabled.mechanisms=GSSAPI", ""),
            ("broker authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", ""),
            ("broker authorizer.class.name=org.apache.ranger.Authorizer", "more than ACLs"),
            ("broker delegation.token.secret.key=", "delegation tokens"),
            ("broker transaction.two.phase.commit.enable=true", "two-phase"),
            ("broker num.partitions=12", "is 12 on the source and 1 here"),
            ("broker num.partitions=1", ""),
            ("broker num.io.threads=16", ""),
        ] {
            let found: String = compare_settings(&[entry(line)], &BrokerSettings::at_start(&Default::default()))
                .into_iter()
                .map(|(.., message)| message)
                .collect();
            assert!(found.contains(finding) && found.is_empty() == finding.is_empty(), "{line}: {found}");
        }
    }
}

//! Highwater's own keys: the settings of a node that Kafka does not have, and that only its start reads. Most have a
//! syntax of their own, such as addresses, which the neighbouring modules parse.

use highwater_core::config::ConfigDef;
use highwater_core::config::declared::security::SECURITY_ENFORCE;

use super::HttpOpen;

highwater_core::choice! {
    /// The format of log lines.
    pub enum LogFormat {
        Text = "text",
        Json = "json",
    }
}

highwater_core::choice! {
    /// Who may read `/metrics`.
    pub enum MetricsAccess {
        Open = "open",
        Closed = "closed",
    }
}

highwater_core::settings! {
    /// The nodes of the cluster ([below](#the-nodes-of-a-cluster)).
    CLUSTER_NODES: String = "cluster.nodes".flag("--nodes");

    /// Topics to create at startup if they do not exist: `NAME:PARTITIONS:REPLICAS[:CLEANUP_POLICY]`.
    CLUSTER_TOPICS: String = "cluster.topics";

    /// The id of the node. If it is not set, the node takes it from `cluster.nodes`, or else is node 1.
    NODE_ID: Option<i32> = "node.id".flag("--id");

    /// The data directory. Kafka's name for it is `log.dirs`.
    NODE_DIR: String = "node.dir".default("highwater-data").flag("--dir");

    /// A list of fallback data directories. If `node.dir` has no data, the node uses the first directory in this list
    /// that is a mounted volume. Highwater's container image lists the data directories of Kafka's images here, so a
    /// volume that you mounted for Kafka is still used.
    NODE_VOLUMES: Option<String> = "node.volumes";

    /// The address for Kafka clients; port 0 picks a free port.
    NODE_KAFKA: String = "node.kafka".default("127.0.0.1:9092").flag("--kafka");

    /// The address for [HTTP](../build/http.md), health checks and metrics; port 0 picks a free port.
    NODE_HTTP: String = "node.http".default("127.0.0.1:8080").flag("--http");

    /// A second address that serves only the [schema registry](../build/schemas.md#authentication-and-permissions),
    /// such as `0.0.0.0:8081`.
    NODE_REGISTRY: Option<String> = "node.registry".flag("--registry");

    /// The address for connections from other nodes (the peer port). If it is not set, the node takes it from
    /// `cluster.nodes`. A node without `cluster.nodes` does not open this port.
    NODE_PEER: Option<String> = "node.peer".flag("--peer");

    /// The address that the node advertises to clients, if it is not that of `node.kafka`.
    NODE_ADVERTISE: Option<String> = "node.advertise".flag("--advertise");

    /// HOST:PORT for clients outside the nodes' network ([below](#listeners)).
    NODE_EXTERNAL: Option<String> = "node.external".flag("--external");

    /// The rack or zone of the node. Kafka's name for it is `broker.rack`.
    NODE_RACK: Option<String> = "node.rack";

    /// The listeners that expect the [PROXY protocol](../operate/load-balancer.md). The list may include `http` and
    /// `registry`.
    PROXY_LISTENERS: Option<String> = "proxy.listeners";

    /// The addresses or ranges of the load balancers that send the PROXY protocol.
    PROXY_ADDRESSES: Option<String> = "proxy.addresses";

    /// Where the [audit log](../operate/audit-log.md) goes: `log`, or `file:PATH`.
    AUDIT_TO: String = "audit.to".default("log");

    /// More events for the audit log: `+login`, `+access`.
    AUDIT_EVENTS: Vec<String> = "audit.events".any_case();

    /// What remote callers may do [over HTTP](../build/http-access.md) on a node without authentication.
    HTTP_OPEN: HttpOpen = "http.open".default("none").any_case();

    /// With `false`, HTTP callers on the node's own host get no more access than remote callers. Set it to `false` if a
    /// [reverse proxy](../build/http-access.md#behind-a-proxy) runs on that host.
    HTTP_TRUST_LOCAL: bool = "http.trust.local".default("true");

    /// `closed` serves [`/metrics`](../operate/monitoring.md) only to callers with DESCRIBE on the cluster. With
    /// `open`, a secured node shows aggregated series without a login.
    HTTP_METRICS: MetricsAccess = "http.metrics".default("open").any_case();

    /// Additional host names that callers may use for the HTTP port of a node without authentication, or `*`.
    HTTP_HOSTS: Vec<String> = "http.hosts".any_case();

    /// CORS: the origins whose web pages may call the HTTP API, or `*`.
    HTTP_CORS_ORIGINS: Vec<String> = "http.cors.origins".any_case();

    /// The addresses that [push subscriptions (webhooks) may send records to](../build/push.md#where-requests-may-go).
    /// `highwater dev` adds the loopback address.
    PUSH_ALLOW: Option<String> = "push.allow".flag("--push-allow");

    /// The brokers and registries that [mirrors](../operate/mirror.md) may connect to, in the [format of
    /// `push.allow`](../build/push.md#where-requests-may-go). The list must also cover the addresses that the mirrored
    /// cluster advertises. `highwater dev` adds the loopback address.
    MIRROR_ALLOW: Option<String> = "mirror.allow".flag("--mirror-allow");

    /// The brokers that a mirror may send the node's [AWS IAM tokens](../operate/mirror.md#authenticate-with-a-token)
    /// to. `mirror.allow` must also allow these brokers.
    MIRROR_IAM_HOSTS: Option<String> = "mirror.iam.hosts";

    /// The URL of a [proxy](../operate/proxy.md). The node uses it to reach the identity provider and the bucket, and
    /// to get workload identity tokens.
    HTTPS_PROXY: Option<String> = "https.proxy";

    /// A file with CAs to trust for subscription endpoints, in addition to the system's CAs. The node reloads it every
    /// minute.
    PUSH_CA_FILE: Option<String> = "push.ca.file";

    /// A directory with `ca.crt`, `tls.crt` and `tls.key`. Setting it turns on [TLS, authentication and
    /// ACLs](../operate/security.md).
    TLS_DIR: String = "tls.dir".flag("--tls");

    /// The name of an administrator with a password. The node creates this user if it does not exist. Variable:
    /// `HIGHWATER_ADMIN`.
    SECURITY_ADMIN: Option<String> = "security.admin";

    /// The administrator's password. Variable: `HIGHWATER_ADMIN_PASSWORD`, or `HIGHWATER_ADMIN_PASSWORD_FILE` for a
    /// file.
    SECURITY_ADMIN_PASSWORD: Option<String> = "security.admin.password".password();

    /// The token claim that lists the user's [groups](../operate/user-groups.md#groups-from-tokens).
    SSO_GROUPS_CLAIM: Option<String> = "sso.groups.claim";

    /// The identity provider that the `sso.*` settings apply to, if the listeners trust several.
    SSO_ISSUER: Option<String> = "sso.issuer";

    /// The client id of this cluster at the identity provider. Setting it turns on [single
    /// sign-on](../operate/single-sign-on.md).
    SSO_CLIENT_ID: Option<String> = "sso.client.id";

    /// A file with the client secret. The node reads it at each login, so a new secret needs no restart.
    SSO_CLIENT_SECRET_FILE: Option<String> = "sso.client.secret.file";

    /// The client id that `highwater login` uses, if it is not `sso.client.id`.
    SSO_DEVICE_CLIENT_ID: Option<String> = "sso.device.client.id";

    /// The `prompt` parameter of a login. Some providers issue a refresh token only with `consent`.
    SSO_PROMPT: Option<String> = "sso.prompt";

    /// The longest time for which a browser session goes on without asking the identity provider. With 0, sessions are
    /// not renewed.
    SSO_RENEWAL_MS: i64 = "sso.renewal.ms".default("300000").between(1000, 43_200_000).or(0);

    /// The scopes that a login asks for beside `openid`, separated by commas or spaces.
    SSO_SCOPES: String = "sso.scopes".default("profile,email");

    /// The length of a console session. If it is not set, a session lasts 12 hours, or ends with its ID token if the
    /// provider sends no refresh token.
    SSO_SESSION_MS: Option<i64> = "sso.session.ms".between(1000, 43_200_000);

    /// The URL at which browsers reach the HTTP port, without `/console`.
    SSO_URL: Option<String> = "sso.url";

    /// `cluster health` [warns about a disk](../operate/monitoring.md#disk-space) when more than this share of its
    /// space is in use. 100 turns this warning off.
    DISK_WARNING_PERCENT: i32 = "disk.warning.percent".default("90").between(1, 100);

    /// `cluster health` warns about a disk that will be full within this time at the recent rate. 0 turns this warning
    /// off.
    DISK_WARNING_MS: i64 = "disk.warning.ms".default("21600000").at_least(0);

    /// The format of log lines.
    LOG_FORMAT: LogFormat = "log.format".default("text").any_case().flag("--json");

    /// `error`, `warn`, `info`, `debug`, `trace`, `off`, or a filter as in `RUST_LOG`: `info,highwater_node=debug`.
    LOG_LEVEL: String = "log.level".default("info");

    /// Users to create, as in Bitnami's image.
    KAFKA_CLIENT_USERS: Option<String> = "KAFKA_CLIENT_USERS";

    /// The passwords of those users, as in Bitnami's image.
    KAFKA_CLIENT_PASSWORDS: Option<String> = "KAFKA_CLIENT_PASSWORDS".password();

    /// One more user to create, as in Bitnami's image.
    KAFKA_INTER_BROKER_USER: Option<String> = "KAFKA_INTER_BROKER_USER";

    /// The password of that user, as in Bitnami's image.
    KAFKA_INTER_BROKER_PASSWORD: Option<String> = "KAFKA_INTER_BROKER_PASSWORD".password();
}

/// Returns all keys. `security.enforce` may be written as one, but is a broker setting, so that clients can see it.
pub fn all() -> impl Iterator<Item = &'static ConfigDef> + Clone {
    ALL.iter().copied().chain([SECURITY_ENFORCE.definition()])
}

/// Finds a key by its name.
pub(super) fn find(name: &str) -> Option<&'static ConfigDef> {
    all().find(|key| key.name == name)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// The command line does not depend on the broker, so it has a list of the names.
    #[test]
    fn the_command_line_knows_every_key() {
        let declared: BTreeSet<&str> = all().map(|key| key.name).collect();
        assert_eq!(declared, highwater_common::node_keys::KEYS.iter().copied().collect());
    }
}

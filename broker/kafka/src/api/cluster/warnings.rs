//! What a node reports about itself to `cluster health`: states in which it works, but not as its operator expects.
//!
//! Each warning is one sentence that names the node and the fix. It is computed when it is asked for, so it ends with
//! its cause.

use std::collections::BTreeMap;

use highwater_common::wording;
use highwater_features::server::Server;
use highwater_protocol::records::batch::RecordsError;
use highwater_protocol::user_group::TOKEN_GROUP;
use highwater_services::base::inodes::Inodes;
use highwater_text::terminal::escaped;

use super::{capacity_warnings, owner_warnings};

/// Maximum number of groups that the warnings of one kind name.
const WARNED_GROUPS: usize = 20;
/// Maximum number of partitions that the warnings of one kind name.
const WARNED_PARTITIONS: usize = 20;

/// Returns all warnings of this node.
pub(crate) fn current(server: &Server) -> Vec<String> {
    let config = server.config();
    let mut warnings = unenforced(server);

    if !server.image().security.acls.is_empty() {
        warnings.extend(config.security.open_listeners(&config.listeners).map(|listener| {
            format!(
                "does not enforce the ACLs at its listener {}, because super.users contains User:ANONYMOUS: remove that, or \
                 let clients of the listener log in",
                listener.name
            )
        }));
    }

    warnings.extend(server.security().certificates().unusable().map(|reason| {
        format!(
            "keeps its old certificate, and would not start with the new files ({reason}): repair them, and it reads them again"
        )
    }));
    warnings.extend(server.security().certificates().missing_hosts().map(|(listener, host)| {
        format!(
            "advertises {host} at its listener {listener}, and clients reject its certificate, which lacks that name: give it one \
             that has it, as with `highwater certificates DIR --renew --host {host}`"
        )
    }));
    if server.node().is_demoted(config.node_id) {
        warnings.push(
            "leaves its leaderships to other nodes because of a slow disk or a broken link, as far as it has working links with \
             them: it gets them back once it has \
             been well for a while"
                .to_owned(),
        );
    }
    warnings.extend(other_cluster(server));
    warnings.extend(lonely_list(server));
    warnings.extend(wrong_clock(server));
    warnings.extend(overridden_bucket(server));
    warnings.extend(server.telemetry().metrics().disk_load.warning());
    warnings.extend(Inodes::warning(&config.dir));
    warnings.extend(config.journal_dir.as_deref().and_then(Inodes::warning));
    warnings.extend(unwritten_dead_letters(server));
    warnings.extend(retention_losses(server));
    warnings.extend(kept_tombstones(server));
    warnings.extend(waiting_producers(server));
    warnings.extend(capacity_warnings::current(server));

    let own = warnings.iter().map(|warning| format!("node {} {warning}", config.node_id));
    own.chain(owner_warnings::current(server)).chain(findings(server)).collect()
}

fn wrong_clock(server: &Server) -> Option<String> {
    let clock = server.clock();
    if clock.dispute_ms > 0 {
        let lead_ms = clock.dispute_ms + clock.skew_ms;
        let lag_ms = -clock.skew_ms;
        let relation = if lead_ms > lag_ms { "ahead of" } else { "behind" };
        return Some(format!(
            "has a clock that is {} s {relation} another node's, and no majority says which is right, so it keeps records longer, and \
             logins may end early: check the time service of all hosts",
            lead_ms.max(lag_ms) / 1000
        ));
    }

    let skew_ms = clock.skew_ms;
    if skew_ms == 0 {
        return None;
    }
    let seconds = skew_ms.unsigned_abs() / 1000;
    let direction = if skew_ms > 0 { "ahead of" } else { "behind" };
    Some(format!(
        "has a clock that is {seconds} s {direction} those of most nodes, and uses their time: check the time service of its host"
    ))
}

fn other_cluster(server: &Server) -> Option<String> {
    if let Some(reason) = server.node().why_second_cluster() {
        return Some(format!("serves no clients, {reason}"));
    }

    // A node that has been repaired and has joined this cluster is still remembered for some seconds.
    let mut foreign_nodes = server.node().foreign_nodes().into_iter();
    let (node_id, cluster_id) = foreign_nodes.find(|(node_id, _)| !server.node().is_alive(*node_id))?;
    Some(format!(
        "is in contact with node {node_id} of another cluster, {cluster_id}: first find out which cluster has your \
         data, and delete no files. If the two are unrelated, correct the address in --nodes, or undo the `highwater \
         cluster add` with `highwater cluster remove`. If this one was formed by accident on new disks, stop its \
         nodes, and recover the other one. If node {node_id} should join this one, keep its data directory, and start \
         it with a new one and a node of this cluster in --nodes"
    ))
}

/// Returns a warning if `cluster.nodes` lists too few other nodes for this node to find its cluster again after it
/// loses its disk.
fn lonely_list(server: &Server) -> Option<String> {
    let image = server.image();
    let own_id = server.config().node_id;
    let listed = server.config().nodes.iter().map(|node| node.node_id);
    let others: Vec<i32> = listed.filter(|node_id| *node_id != own_id && image.brokers.contains_key(node_id)).collect();
    let lack = match others[..] {
        [] if image.brokers.len() > 1 => "no other node",
        // The lowest listed node forms a cluster once the other one is empty, too.
        [other] if image.brokers.len() > 2 && own_id < other => "only one other node",
        _ => return None,
    };

    let addresses = server.node().node_addresses();
    let members = addresses.iter().filter(|(node_id, _)| image.brokers.contains_key(node_id));
    let list: Vec<String> = members.map(|(node_id, address)| format!("{node_id}={address}")).collect();
    Some(format!(
        "lists {lack} of its cluster, so with a new disk it may form a second cluster or not find this one: restart it with \
         `--nodes {}`",
        list.join(",")
    ))
}

fn overridden_bucket(server: &Server) -> Option<String> {
    let own = server.data().buckets().own_url()?;
    let in_force = server.data().buckets().choice().url;
    if own.trim_end_matches('/') == in_force.trim_end_matches('/') {
        return None;
    }
    Some(format!(
        "was started with the bucket {own}, but the cluster's setting {in_force} wins: give the node that one, or switch to its own \
         with `highwater cluster config --unset remote.bucket`"
    ))
}

/// Returns warnings about resources that a restore or a mirror promotion did not copy, if this node leads the
/// controller.
fn findings(server: &Server) -> Vec<String> {
    if server.node().controller().serving().is_none() {
        return Vec::new();
    }
    let image = server.image();
    let mut findings: Vec<String> = image.open_findings().map(|finding| escaped(&finding.message)).collect();
    if let Some(last) = findings.last_mut() {
        last.push_str(". Once you have dealt with all such findings, run `highwater cluster dismiss`");
    }
    findings
}

/// Returns a warning for each group whose dead letters cannot be written, up to a maximum number.
fn unwritten_dead_letters(server: &Server) -> Vec<String> {
    let unwritten = server.data().queues().unwritten_dead_letters.lock();
    let by_group: BTreeMap<&str, &str> =
        unwritten.iter().map(|(id, (_, reason))| (id.group.as_str(), reason.as_str())).collect();
    let warning =
        |(group, reason)| format!("cannot write the dead letters of group {group}, and keeps their records: {reason}");
    by_group.into_iter().take(WARNED_GROUPS).map(warning).collect()
}

/// Returns a warning for each queue that recently lost unfinished records to retention, up to a maximum number.
fn retention_losses(server: &Server) -> Vec<String> {
    let image = server.image();
    let mut warnings = Vec::new();
    for ((group, topic_id), records) in server.node().retention_losses(server.clock().now) {
        let Some(topic) = image.topic_by_id(topic_id) else { continue };
        warnings.push(format!(
            "reports that retention or a trim deleted up to {} of topic {} that group {} had not finished: raise the \
             retention, or add workers. This warning ends a day after the last loss",
            wording::count(records, "record"),
            topic.name,
            escaped(&group)
        ));
    }
    warnings.truncate(WARNED_GROUPS);
    warnings
}

/// Returns a warning for each partition with a batch that compaction cannot read, up to a maximum number.
fn kept_tombstones(server: &Server) -> Vec<String> {
    let mut warnings = Vec::new();
    for (partition, unread) in server.node().unread_batches().into_iter().take(WARNED_PARTITIONS) {
        let key = partition.key();
        let advice = match unread.error {
            RecordsError::TooLarge(_) => format!(
                "raise the limit with `highwater topic alter {} --set max.decompressed.message.bytes=BYTES`",
                key.topic
            ),
            RecordsError::NoMemory(_) => "the node tries again by itself, and may need more memory".to_owned(),
            _ => "its producer has encoded it wrongly, so copy the records that you need to a new topic, or leave it as it is"
                .to_owned(),
        };
        warnings.push(format!(
            "keeps the tombstones of {key} from offset {} on, so that no deleted value returns, because compaction cannot read \
             the batch there ({}): {advice}",
            unread.base_offset.0, unread.error
        ));
    }
    warnings
}

/// Returns a warning for each partition in which new producers have to wait, up to a maximum number.
fn waiting_producers(server: &Server) -> Vec<String> {
    let warning = |partition| {
        format!(
            "lets new producers of {partition} wait, because it has too many idempotent producers: reuse producers, add \
             partitions, or set enable.idempotence=false in those that send only once"
        )
    };
    server.node().partitions_at_producer_limit().into_iter().take(WARNED_PARTITIONS).map(warning).collect()
}

/// Logs, once at startup, the security settings that the cluster has stored but this node does not enforce.
pub fn log_unenforced(server: &Server) {
    for warning in unenforced(server) {
        tracing::warn!("this node {warning}");
    }
}

/// Finds the stored security settings that are not enforced, as after a start without `--tls` or the right config file.
fn unenforced(server: &Server) -> Vec<String> {
    let config = server.config();
    let image = server.image();
    let mut warnings = Vec::new();

    if !config.security.has_acls && !image.security.acls.is_empty() {
        warnings.push(
            "does not enforce the ACLs of the cluster, so every client may do everything: start it with --tls DIR, or with \
             authorizer.class.name",
        );
    }

    let has_tokens =
        config.listeners.iter().filter_map(|listener| listener.login.as_ref()).any(|login| login.tokens.is_some());
    let reads_groups = config.sso.as_ref().is_some_and(|sso| sso.groups_claim.is_some());
    if has_tokens && !reads_groups && image.security.acls.groups().any(|group| group.starts_with(TOKEN_GROUP)) {
        warnings.push(
            "reads no groups from tokens, although ACLs name some, so their DENYs apply to every token and their ALLOWs to none: \
             set sso.groups.claim",
        );
    }

    let has_users = image.security.credentials.users().next().is_some();
    if has_users && config.listeners.iter().all(|listener| listener.login.is_none()) {
        warnings.push(
            "asks no client for a password, although the cluster has users: start it with --tls DIR or a SASL listener, or \
             delete the users with `highwater user delete`",
        );
    }

    if config.has_ignored_peer_login() {
        warnings.push(
            "accepts every connection on its port for other nodes, because nodes do not log in to each other with \
             SASL_PLAINTEXT: use SSL or SASL_SSL between nodes, or PLAINTEXT on a private network",
        );
    }
    warnings.into_iter().map(str::to_owned).collect()
}

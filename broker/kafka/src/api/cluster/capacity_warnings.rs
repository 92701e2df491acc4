//! The warnings about what all clients of a node share. Each begins before anybody is rejected.

use highwater_core::memory::{MemoryPressure, MemoryUse, StateKind};
use highwater_features::server::Server;
use highwater_protocol::capacity::MAX_REPLICAS_PER_BROKER;
use highwater_services::base::memory::{self, MemoryUser};

/// Returns this node's current warnings about capacity, such as memory and connections. Each is a sentence that lacks
/// its subject, the node's name.
pub(super) fn current(server: &Server) -> Vec<String> {
    let mut warnings = Vec::new();
    warnings.extend(short_memory(server).or_else(|| closed_connections(server)).or_else(|| exceeded_request(server)));
    warnings.extend(refused_job());
    warnings.extend(StateKind::ALL.into_iter().filter_map(|kind| large_state(server, kind)));
    warnings.extend(many_segments(server));

    let (connections, limit) = server.limits().budget().connection_use(server.limits().max_connections());
    if is_near(connections, limit.count) {
        let advice = format!("close unused clients, or raise {}", limit.source);
        warnings.push(format!("has {connections} connections, and rejects new ones at {}: {advice}", limit.count));
    }
    if let Some((tails, limit)) = server.limits().budget().pools.use_of("tails")
        && is_near(tails, limit)
    {
        warnings.push(format!("has {tails} tails over HTTP, and rejects new ones at {limit}: use other nodes, too"));
    }
    let replicas = server.node().partitions().len();
    if is_near(replicas, MAX_REPLICAS_PER_BROKER) {
        warnings.push(format!(
            "has {replicas} replicas, and the limit is {MAX_REPLICAS_PER_BROKER}: add a node, or delete unused topics"
        ));
    }
    warnings
}

/// Returns a warning if the node's segments use nearly all of their memory budget. The threshold is a little below the
/// limit, so that the warning does not flap while retention frees memory and new segments take it again.
fn many_segments(server: &Server) -> Option<String> {
    let used = server.node().segment_use();
    if used.bytes < used.max_bytes - used.max_bytes / 16 {
        return None;
    }
    let rolls = if used.is_full() { "roll" } else { "will soon roll" };
    Some(format!(
        "has {} segments, which use {} MiB of the {} MiB of memory that they may have, so its partitions {rolls} by size only and \
         keep records longer: raise segment.ms or lower the retention of topics with many segments, or give the node more memory",
        server.node().store().segment_memory().segments,
        used.bytes >> 20,
        used.max_bytes >> 20
    ))
}

fn is_near(used: usize, limit: usize) -> bool {
    used > 0 && used >= limit - limit / 4
}

fn short_memory(server: &Server) -> Option<String> {
    let own = memory::current();
    let container = memory::of_container();
    let do_others_use_more = container.used_bytes > 2 * own.used_bytes;
    if do_others_use_more && container.is_full() {
        return shared_container(own, container);
    }

    let consequence = if own.is_full() {
        "it rejects new connections and partitions, except for a few"
    } else if own.free_for_state() == 0 {
        "it rejects new partitions, and will soon reject new connections"
    } else if own.is_short() {
        "it shrinks its caches and buffers, and will soon reject new partitions and connections"
    } else {
        return promised_memory().or_else(|| shared_container(own, container));
    };

    Some(format!(
        "uses {} MiB of its {} MiB of memory, so {consequence}; {}",
        container.used_bytes >> 20,
        container.limit_bytes >> 20,
        server.memory_users().breakdown().explanation()
    ))
}

/// Warns if memory is short only when the reservations of partly received requests are counted.
fn promised_memory() -> Option<String> {
    let promised = memory::with_reservations();
    if !promised.is_short() {
        return None;
    }
    let used_bytes = memory::current().used_bytes;
    Some(format!(
        "uses {} MiB of its {} MiB of memory and has reserved {} MiB more, so large requests will soon wait for those \
         that are still arriving: {}, or give the node more memory",
        used_bytes >> 20,
        promised.limit_bytes >> 20,
        promised.used_bytes.saturating_sub(used_bytes) >> 20,
        MemoryUser::Requests.advice()
    ))
}

/// Warns if the node uses little memory itself, but other processes use up its container's limit.
fn shared_container(own: MemoryUse, container: MemoryUse) -> Option<String> {
    container.is_full().then(|| {
        format!(
            "may be killed, because other processes or files in memory use {} MiB of its container's {} MiB of memory: give the \
             container more memory, or move them elsewhere",
            container.used_bytes.saturating_sub(own.used_bytes) >> 20,
            container.limit_bytes >> 20
        )
    })
}

fn closed_connections(server: &Server) -> Option<String> {
    server.limits().budget().has_closed_for_memory().then(|| {
        "has recently closed connections to free memory for requests and responses: give it more memory, or look for slow clients \
         in its log. If queued.max.request.bytes is set, raise it"
            .to_owned()
    })
}

fn exceeded_request(server: &Server) -> Option<String> {
    let requested_bytes = memory::requested_bytes()?;
    let used_bytes = memory::current().used_bytes;
    is_near(used_bytes, requested_bytes).then(|| {
        format!(
            "uses {} MiB of memory, and Kubernetes may evict it above the {} MiB that its pod requests; {} by raising \
             resources.requests.memory",
            used_bytes >> 20,
            requested_bytes >> 20,
            server.memory_users().breakdown().explanation()
        )
    })
}

fn refused_job() -> Option<String> {
    let refusal = memory::last_refusal()?;
    Some(format!(
        "has recently turned down a request or batch that needs {} MiB of memory while it could spare {} MiB: give it more memory, \
         or let clients send smaller ones",
        refusal.needed_bytes.div_ceil(1 << 20),
        refusal.free_bytes >> 20
    ))
}

fn large_state(server: &Server, kind: StateKind) -> Option<String> {
    let used = server.node().state_use(kind);
    let consequence = match (kind, used.pressure) {
        (_, MemoryPressure::Enough) if !is_near(used.bytes, used.max_bytes) => return None,
        (_, MemoryPressure::Enough) | (StateKind::Transactions, MemoryPressure::Short) => "new ones may have to wait",
        (StateKind::Producers, MemoryPressure::Short) => "idle ones are forgotten early",
        (StateKind::Transactions, MemoryPressure::Full) => "new ids wait",
        (StateKind::Producers, MemoryPressure::Full) | (StateKind::Groups, MemoryPressure::Short) => "new ones wait",
        (StateKind::Groups, MemoryPressure::Full) => "new groups, members and offsets wait",
    };

    // The budget of a small kind of state shrinks when something else fills the node.
    let breakdown = server.memory_users().breakdown();
    let remedy = match breakdown.largest() {
        MemoryUser::State(largest) if largest == kind => {
            format!(": {}, or give the node more memory", MemoryUser::State(kind).advice())
        }
        _ => format!("; {}", breakdown.explanation()),
    };
    Some(format!(
        "uses {} MiB of its {} MiB of memory for {}, so {consequence}{remedy}",
        used.bytes >> 20,
        used.max_bytes >> 20,
        kind.name()
    ))
}

//! An empty node with a short list waits for an existing cluster to connect.

use std::path::Path;
use std::sync::Arc;

use highwater_node::limits::CALLER_WAIT_MS;
use highwater_node::{Caller, Formation, NodeOptions};
use highwater_protocol::ids::Monotonic;
use highwater_storage::disk::Disk;
use highwater_storage::disk::sim::SimDisk;
use uuid::Uuid;

use crate::bench::options;

const NOW: Monotonic = Monotonic(5);

/// Returns a node that lists the nodes from 1 to `listed`.
fn empty_node(node_id: i32, listed: i32) -> Formation {
    let disk = SimDisk::new();
    disk.create_dir(Path::new("/data")).expect("creates");
    let nodes = (1..=listed).map(|node_id| (node_id, format!("host{node_id}:9093"))).collect();
    let options = NodeOptions { node_id, nodes, ..options(&disk, 0) };
    Formation::open(Arc::new(disk), &options, &mut || node_id.unsigned_abs().into()).expect("opens").expect("is empty")
}

fn waiting(listed: i32) -> Formation {
    let mut formation = empty_node(1, listed);
    formation.wait_for_callers();
    formation.tick(NOW);
    formation
}

fn caller(claimed_address: Option<&str>) -> Caller {
    Caller {
        node_id: 3,
        cluster_id: Uuid::from_u128(9),
        address: claimed_address.map(|_| "host3:9093".to_owned()),
        claimed_address: claimed_address.map(str::to_owned),
        ..Caller::default()
    }
}

/// Nodes 1 and 2 of a grown cluster lost their disks, listed only each other, and formed a second cluster beside node 3.
#[test]
fn two_empty_nodes_form_a_cluster_only_if_no_other_one_claims_them() {
    let empty = empty_node(2, 2).introduction();
    for is_claimed in [false, true] {
        let mut first = waiting(2);
        assert!(!first.receive_response(empty.clone(), NOW, &mut || 7).expect("hears"), "it waits for callers");
        if is_claimed {
            first.receive_caller(caller(Some("host1:9093")));
            assert_eq!(first.others().collect::<Vec<_>>(), [2, 3]);
        }
        first.tick(NOW.after_ms(CALLER_WAIT_MS));
        assert_eq!(first.receive_response(empty.clone(), NOW, &mut || 7).expect("hears"), !is_claimed);
    }
}

#[test]
fn a_caller_that_means_another_address_only_delays_a_single_node() {
    // Release 0.4 does not say which address it means.
    for (claimed_address, is_alone_later) in [(Some("elsewhere:9093"), true), (None, false)] {
        let mut single = waiting(1);
        single.receive_caller(caller(claimed_address));
        single.tick(NOW.after_ms(CALLER_WAIT_MS));
        assert!(!single.is_alone() && single.others().next().is_none());
        single.tick(NOW.after_ms(2 * CALLER_WAIT_MS));
        assert_eq!(single.is_alone(), is_alone_later);
    }
}

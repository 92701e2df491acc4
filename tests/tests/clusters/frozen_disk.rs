//! A node whose writes to segments hang leaves its partitions to the others.

use std::time::Duration;

use bytes::BytesMut;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::size::{Size, skips};
use highwater_tests::wire::Wire;
use highwater_tests::{calls, wait};

const DEADLINE: Duration = Duration::from_secs(60);

fn batch(value: &str) -> BytesMut {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.push(&Record { value: calls::text(value), ..Record::default() });
    builder.build().expect("a batch")
}

/// The node went on sending heartbeats, so it stayed the leader while all producers waited.
#[test]
fn another_node_leads_while_a_disk_is_frozen() {
    if skips(Size::Full, "root and loop devices") {
        return;
    }
    let settings = &[("log.free.space.floor.bytes", "67108864")];
    let cluster = Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: Some(512 << 20), settings });
    cluster.operate(&["topic", "create", "t", "-p", "1"]);
    cluster.wait_until_healthy(DEADLINE);
    let connect = |node| Wire::connect(cluster.kafka(node)).expect("connects");
    let is_stored = |node, value| {
        calls::produce(&mut connect(node), "t", 0, -1, batch(value)).is_ok_and(|answer| answer.error_code == 0)
    };
    let frozen = cluster.leaders("t")[0];
    assert!(is_stored(frozen, "before"));

    // A small batch would wait in memory for the flush. This one is written at once.
    let (mut waiting, large) = (connect(frozen), batch(&"x".repeat(900_000)));
    cluster.disk(frozen).while_frozen(|| {
        waiting.send(&calls::produce_request("t", 0, -1, large), calls::PRODUCE).expect("sends");
        let mut others = (0..3).filter(|node| *node != frozen).cycle();
        wait::until("another node leads", DEADLINE, || others.next().is_some_and(|node| is_stored(node, "during")));
    });
    assert!(cluster.process(frozen).wait_for_log("this node is stuck", DEADLINE).is_some());

    cluster.wait_until_healthy(DEADLINE);
    let records = calls::read_all(&mut connect(cluster.leaders("t")[0]), "t", 0, 0).expect("reads");
    for value in ["before", "during"] {
        assert!(records.iter().any(|record| record.value == calls::text(value)), "{value} is lost: {records:?}");
    }
}

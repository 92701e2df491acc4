//! Connections whose socket buffers a node has capped for lack of memory.

use std::process::Command;
use std::time::Duration;

use highwater_protocol::message::ProduceRequest;
use highwater_tests::wire::Wire;
use highwater_tests::{calls, wait};

use crate::small_memory::{self, LIMIT_BYTES, TOO_FEW_BYTES};

/// The size at which a node caps a buffer on the loopback.
const BASE_BYTES: u64 = 128 << 10;
const WITHIN: Duration = Duration::from_secs(60);

/// Returns the size of the receive buffer at the node's end of a connection.
fn receive_buffer_bytes(wire: &mut Wire) -> u64 {
    let node = wire.stream().peer_addr().expect("is connected");
    let client = wire.stream().local_addr().expect("is connected");
    let filter = format!("sport = :{} and dport = :{}", node.port(), client.port());
    let output = Command::new("ss").args(["-Htmn", "state", "established", &filter]).output().expect("ss runs");

    // It prints `skmem:(r0,rb131072,t0,...)`.
    let text = String::from_utf8_lossy(&output.stdout);
    let size = text.split(',').find_map(|field| field.strip_prefix("rb"));
    size.expect("the connection is open").parse().expect("a number")
}

/// Sends a request several times, and waits for each response.
fn produce(wire: &mut Wire, request: &[u8], times: usize) {
    for _ in 0..times {
        wire.send_bytes(request).expect("sends");
        wire.receive::<ProduceRequest>(calls::PRODUCE).expect("answers");
    }
}

/// The node only removed the cap. But Linux grows a receive buffer only when more bytes arrive in one round trip than
/// ever before, so a distant producer sent 3 MiB/s instead of 28 until it reconnected.
#[test]
#[ignore = "needs root"]
fn a_capped_receive_buffer_gets_its_size_back() {
    let node = small_memory::start();
    let mut wire = node.connect();
    let large_request = small_memory::produce_frame(900_000);
    wait::until("the kernel has grown the buffer", WITHIN, || {
        produce(&mut wire, &large_request, 8);
        receive_buffer_bytes(&mut wire) >= 2 * BASE_BYTES
    });
    let tuned_bytes = receive_buffer_bytes(&mut wire);

    small_memory::set_limit(&node, TOO_FEW_BYTES);
    wait::until("the node has capped the buffer", WITHIN, || receive_buffer_bytes(&mut wire) <= BASE_BYTES);

    // Such small requests give the kernel no reason to grow the buffer.
    small_memory::set_limit(&node, LIMIT_BYTES);
    let small_request = small_memory::produce_frame(8000);
    // An unprivileged node may get only half of the host's largest size, and the share limits the size, too.
    let expected_bytes = (tuned_bytes / 16 * 15).min(2 << 20);
    wait::until("the buffer has its size back", WITHIN, || {
        produce(&mut wire, &small_request, 20);
        receive_buffer_bytes(&mut wire) >= expected_bytes
    });
}

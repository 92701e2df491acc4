//! Addresses on the loopback that no other test on this host uses.

use std::collections::VecDeque;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::{LazyLock, Mutex};
use std::time::Duration;

use crate::wait;

const MOST_NODES: u8 = 8;
/// The last byte of an address that is in no block.
const OUTSIDE_BLOCKS: u8 = 254;
const BLOCK_DEADLINE: Duration = Duration::from_secs(600);

/// The first addresses of the blocks that no cluster of this process has. A block that was given back is taken last, since the
/// clients of its old cluster may still be running.
static FREE_BLOCKS: LazyLock<Mutex<VecDeque<u8>>> =
    LazyLock::new(|| Mutex::new((1..=u8::MAX - MOST_NODES).step_by(MOST_NODES.into()).collect()));

/// A block of addresses that no other cluster on this host has. Dropping it gives it back.
pub(crate) struct Addresses {
    first: u8,
}

impl Addresses {
    pub(crate) fn reserve() -> Self {
        // A host with many cores runs more tests at a time than there are blocks.
        let take = || FREE_BLOCKS.lock().expect("no panic").pop_front();
        Self { first: wait::until_some("another cluster of this process ends", BLOCK_DEADLINE, take) }
    }

    pub(crate) fn of(&self, node: usize) -> IpAddr {
        assert!(node < MOST_NODES.into(), "a cluster has at most {MOST_NODES} nodes");
        own_host(self.first + node as u8)
    }
}

impl Drop for Addresses {
    fn drop(&mut self) {
        FREE_BLOCKS.lock().expect("no panic").push_back(self.first);
    }
}

/// Returns an address where nobody listens until the caller does. A free port of 127.0.0.1 would not do: the kernel can give it
/// to the next socket that asks for any port.
pub fn unused_address() -> SocketAddr {
    // A listener on 0.0.0.0 takes its port on every address. So these are below the kernel's ports, and those of the Python tests.
    static NEXT_PORT: AtomicU16 = AtomicU16::new(15000);
    SocketAddr::new(own_host(OUTSIDE_BLOCKS), NEXT_PORT.fetch_add(1, Ordering::Relaxed))
}

/// Returns an address that the id of this process makes unique.
fn own_host(last_byte: u8) -> IpAddr {
    let [_, _, high, low] = std::process::id().to_be_bytes();
    // Other programs use 127.0.
    Ipv4Addr::new(127, high | 0x80, low, last_byte).into()
}

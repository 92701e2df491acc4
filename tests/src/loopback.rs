//! Ports of 127.0.0.1 that no other test on this host uses. macOS has no other IPv4 address on its loopback.

use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpStream, UdpSocket};
use std::ops::Range;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{LazyLock, Mutex};
use std::time::Duration;

/// The kernel gives none of these to a socket that asks for any port. They are also below those of the Python tests and of Kafka.
const PORTS: Range<u16> = 11_000..19_000;
/// How far apart two processes with consecutive ids begin their search for free ports.
const PORTS_BETWEEN_PROCESSES: usize = 1013;
const PROBE_DEADLINE: Duration = Duration::from_secs(1);

/// A TCP port that no other test gets until this is dropped, also while nobody listens there.
pub struct ReservedPort {
    number: u16,
    /// Holds the UDP port with the same number. The kernel allows only one such socket, whichever user asks, and closes it when
    /// the process dies. It does not keep a node from binding the TCP port.
    _claim: UdpSocket,
}

impl ReservedPort {
    /// Reserves the next free port. A port that was given back comes last, since its old clients may still be running.
    pub fn take() -> Self {
        static NEXT: LazyLock<AtomicUsize> =
            LazyLock::new(|| AtomicUsize::new(std::process::id() as usize * PORTS_BETWEEN_PROCESSES));

        for _ in PORTS {
            let position = NEXT.fetch_add(1, Ordering::Relaxed) % PORTS.len();
            if let Some(port) = Self::claim(PORTS.start + position as u16) {
                return port;
            }
        }
        panic!("all ports in {PORTS:?} are in use");
    }

    fn claim(number: u16) -> Option<Self> {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, number));
        let claim = match UdpSocket::bind(address) {
            Ok(claim) => claim,
            Err(error) if error.kind() == ErrorKind::AddrInUse => return None,
            Err(error) => panic!("cannot reserve {address}: {error}"),
        };

        // Another program may listen there, or a node that a killed test has left.
        let probe = TcpStream::connect_timeout(&address, PROBE_DEADLINE);
        let is_free = probe.is_err_and(|error| error.kind() == ErrorKind::ConnectionRefused);
        is_free.then_some(Self { number, _claim: claim })
    }

    /// Returns the number of the port.
    pub fn number(&self) -> u16 {
        self.number
    }

    /// Returns the port as an address on 127.0.0.1.
    pub fn address(&self) -> SocketAddr {
        SocketAddr::from((Ipv4Addr::LOCALHOST, self.number))
    }
}

/// Returns an address where nobody listens until the caller does. It stays reserved until this process ends.
pub fn unused_address() -> SocketAddr {
    static KEPT: Mutex<Vec<ReservedPort>> = Mutex::new(Vec::new());

    let port = ReservedPort::take();
    let address = port.address();
    KEPT.lock().expect("no panic").push(port);
    address
}

/// Returns an address of the loopback other than 127.0.0.1. macOS has only ::1, which Linux lacks if IPv6 is off.
pub fn second_host() -> IpAddr {
    let hosts: [IpAddr; 2] = [Ipv4Addr::new(127, 0, 0, 2).into(), Ipv6Addr::LOCALHOST.into()];
    hosts.into_iter().find(|host| UdpSocket::bind((*host, 0)).is_ok()).expect("the loopback has a second address")
}

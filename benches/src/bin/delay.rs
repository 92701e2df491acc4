//! A network with a delay, for a host whose kernel cannot add one: a TCP proxy, and a measurement of the round trip through it.
//!
//! Each direction of a connection has two threads. One reads and notes the time, and the other writes when the delay has passed. So
//! the delay does not limit the throughput, and waking the second thread adds nothing to it.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::num::NonZero;
use std::process::ExitCode;
use std::sync::mpsc::{Receiver, sync_channel};
use std::thread;
use std::time::{Duration, Instant};

use clap::Parser;
use highwater_benches::platform::set_tcp_congestion;
use highwater_benches::{Failure, report};
use serde_json::{Value, json};

const READ_BYTES: usize = 64 << 10;
/// A direction holds this many reads. Then its sender has to wait.
const DELAYED_READS: usize = 256;
/// About the length of a message with one record.
const MESSAGE_BYTES: usize = 1200;

#[derive(Parser)]
enum Command {
    /// Forward connections until killed; print a line when ready.
    Proxy {
        address: SocketAddr,
        target: SocketAddr,
        /// Delay each direction by this much.
        #[arg(long)]
        microseconds: u64,
        /// Limit each connection to this many Mbit/s, as a cloud limits each flow.
        #[arg(long)]
        mbit: Option<NonZero<u64>>,
    },
    /// Send messages to a proxy and echo them at its target; print a JSON line with the median.
    RoundTrip {
        proxy: SocketAddr,
        target: SocketAddr,
        #[arg(long, default_value_t = 300, value_parser = clap::value_parser!(u32).range(1..))]
        messages: u32,
    },
}

/// What the proxy does to each direction of a connection.
#[derive(Clone, Copy)]
struct Link {
    delay: Duration,
    mbit: Option<NonZero<u64>>,
}

fn main() -> ExitCode {
    report(match Command::parse() {
        Command::Proxy { address, target, microseconds, mbit } => {
            proxy(address, target, Link { delay: Duration::from_micros(microseconds), mbit })
        }
        Command::RoundTrip { proxy, target, messages } => round_trip(proxy, target, messages),
    })
}

fn proxy(address: SocketAddr, target: SocketAddr, link: Link) -> Result<Value, Failure> {
    // By default, the kernel may end a sleep 50 µs late. New threads inherit this setting.
    std::fs::write("/proc/self/timerslack_ns", "1")?;
    let listener = TcpListener::bind(address)?;
    println!("ready");

    loop {
        let client = tune(listener.accept()?.0)?;
        // The target may not have started yet. The client sees a closed connection, and tries again.
        let Ok(server) = TcpStream::connect(target) else { continue };
        let server = tune(server)?;
        forward(client.try_clone()?, server.try_clone()?, link);
        forward(server, client, link);
    }
}

fn tune(stream: TcpStream) -> Result<TcpStream, Failure> {
    stream.set_nodelay(true)?;
    // BBR would pace the packets, and add a delay of its own.
    let _ = set_tcp_congestion(&stream, "reno");
    Ok(stream)
}

/// Starts the two threads of one direction.
fn forward(mut from: TcpStream, to: TcpStream, link: Link) {
    let (sender, receiver) = sync_channel(DELAYED_READS);
    thread::spawn(move || write_when_due(&receiver, to));
    thread::spawn(move || {
        let mut buffer = vec![0; READ_BYTES];
        let mut sent_at = Instant::now();
        while let Ok(length @ 1..) = from.read(&mut buffer) {
            let sending_ns = link.mbit.map_or(0, |mbit| length as u64 * 8000 / mbit);
            sent_at = sent_at.max(Instant::now()) + Duration::from_nanos(sending_ns);
            if sender.send((sent_at + link.delay, buffer[..length].to_vec())).is_err() {
                break;
            }
        }
    });
}

fn write_when_due(reads: &Receiver<(Instant, Vec<u8>)>, mut to: TcpStream) {
    for (due, bytes) in reads {
        thread::sleep(due.saturating_duration_since(Instant::now()));
        if to.write_all(&bytes).is_err() {
            break;
        }
    }
    // This fails if the other end has closed the connection already.
    let _ = to.shutdown(Shutdown::Write);
}

fn round_trip(proxy: SocketAddr, target: SocketAddr, messages: u32) -> Result<Value, Failure> {
    let listener = TcpListener::bind(target)?;
    let mut client = tune(TcpStream::connect(proxy)?)?;
    let server = tune(listener.accept()?.0)?;
    thread::spawn(move || echo(server));

    let mut message = [0; MESSAGE_BYTES];
    let mut times = Vec::new();
    for _ in 0..messages {
        let sent = Instant::now();
        client.write_all(&message)?;
        client.read_exact(&mut message)?;
        times.push(sent.elapsed());
    }

    times.sort_unstable();
    Ok(json!({"round_trip_ms": times[times.len() / 2].as_secs_f64() * 1000.0}))
}

fn echo(mut stream: TcpStream) -> std::io::Result<()> {
    let mut message = [0; MESSAGE_BYTES];
    loop {
        stream.read_exact(&mut message)?;
        stream.write_all(&message)?;
    }
}

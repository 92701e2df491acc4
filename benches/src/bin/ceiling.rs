//! The limit of the host: a server that does only what no broker can avoid, and a load for it.
//!
//! The server appends the bytes of all requests to one file without looking at them, sends them on to its followers, and answers once
//! a majority has them. With `--flush`, a thread calls fdatasync for all that has arrived meanwhile. Reads are one `sendfile` each. There
//! is no protocol, checksum, index or election.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{Read, Write};
use std::net::SocketAddr;
use std::os::fd::AsFd;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::Thread;
use std::time::{Duration, Instant};

use clap::Parser;
use highwater_benches::platform::{sendfile, set_tcp_congestion};
use highwater_benches::{Failure, Greeting, block_on, report};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt, Interest};
use tokio::net::{TcpSocket, TcpStream};
use tokio::sync::watch;

/// The server reads whole requests up to this many bytes at once, but at least one and at most `READ_REQUESTS`.
const READ_BYTES: usize = 256 << 10;
const READ_REQUESTS: usize = 64;
/// About the length of a Fetch request.
const FETCH_BYTES: usize = 96;

#[derive(Parser)]
enum Command {
    /// Serve until killed; print a line when ready.
    Serve {
        address: SocketAddr,
        file: PathBuf,
        /// Answer after fdatasync.
        #[arg(long)]
        flush: bool,
        /// Replicate to these two servers.
        #[arg(long, num_args = 2)]
        followers: Vec<SocketAddr>,
    },
    /// Append batches over one connection; print a JSON line.
    Produce(Load),
    /// Read what was appended, again and again; print a JSON line.
    Fetch(Load),
}

#[derive(clap::Args)]
struct Load {
    address: SocketAddr,
    /// Bytes of records in each request or response.
    #[arg(long)]
    bytes: usize,
    /// Requests in flight.
    #[arg(long)]
    depth: usize,
    #[arg(long)]
    seconds: f64,
}

fn main() -> ExitCode {
    report(match Command::parse() {
        Command::Serve { address, file, flush, followers } => block_on(serve(address, file, flush, followers)),
        Command::Produce(load) => load.run(Greeting::appends(load.bytes)),
        Command::Fetch(load) => {
            load.run(Greeting { reads: true, request_bytes: FETCH_BYTES, response_bytes: load.bytes })
        }
    })
}

impl Load {
    /// Works as `highwater bench` does: one blocking thread sends a request for each response.
    fn run(&self, greeting: Greeting) -> Result<Value, Failure> {
        let mut stream = std::net::TcpStream::connect(self.address)?;
        stream.set_nodelay(true)?;
        let _ = set_tcp_congestion(&stream, "reno");
        stream.write_all(&greeting.to_bytes())?;
        let mut responses = std::io::BufReader::with_capacity(64 << 10, &stream);
        let (request, mut response) = (vec![b'x'; greeting.request_bytes], vec![0; greeting.response_bytes]);
        let (begun, mut sent, mut answered) = (Instant::now(), 0, 0);
        loop {
            if sent - answered < self.depth && begun.elapsed() < Duration::from_secs_f64(self.seconds) {
                (&stream).write_all(&request)?;
                sent += 1;
            } else if answered < sent {
                responses.read_exact(&mut response)?;
                answered += 1;
            } else {
                let bytes = answered * self.bytes;
                return Ok(
                    json!({"bytes": bytes, "mb_per_second": bytes as f64 / 1e6 / begun.elapsed().as_secs_f64()}),
                );
            }
        }
    }
}

struct Log {
    file: File,
    end: AtomicU64,
    /// The file is synced up to here.
    synced: watch::Sender<u64>,
}

async fn serve(address: SocketAddr, path: PathBuf, flush: bool, followers: Vec<SocketAddr>) -> Result<Value, Failure> {
    let file = File::options().read(true).write(true).create_new(true).open(path)?;
    let log = Arc::new(Log { file, end: AtomicU64::new(0), synced: watch::Sender::new(0) });
    let flushed = Arc::clone(&log);
    let flusher = flush.then(|| std::thread::spawn(move || flush_forever(&flushed)).thread().clone());
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    let listener = socket.listen(1024)?;
    println!("ready");
    loop {
        let (stream, _) = listener.accept().await?;
        // A connection ends with an error when its client closes it. The client reports all other errors.
        tokio::spawn(serve_connection(stream, Arc::clone(&log), flusher.clone(), followers.clone()));
    }
}

fn flush_forever(log: &Log) {
    loop {
        let end = log.end.load(Ordering::Acquire);
        if end == *log.synced.borrow() {
            std::thread::park();
        } else if let Err(error) = log.file.sync_data() {
            eprintln!("fdatasync failed: {error}");
            std::process::exit(1);
        } else {
            log.synced.send_replace(end);
        }
    }
}

fn tune(stream: TcpStream) -> Result<TcpStream, Failure> {
    stream.set_nodelay(true)?;
    let _ = set_tcp_congestion(&stream, "cubic");
    Ok(stream)
}

async fn serve_connection(
    stream: TcpStream,
    log: Arc<Log>,
    flusher: Option<Thread>,
    addresses: Vec<SocketAddr>,
) -> Result<(), Failure> {
    let (mut stream, mut first) = (tune(stream)?, [0; Greeting::BYTES]);
    stream.read_exact(&mut first).await?;
    let greeting = Greeting::from_bytes(first);
    if greeting.reads {
        return serve_reads(stream, &log, greeting).await;
    }
    let mut followers = Vec::new();
    for address in addresses {
        let mut follower = tune(TcpStream::connect(address).await?)?;
        follower.write_all(&first).await?;
        followers.push(follower);
    }
    serve_appends(stream, &log, flusher, followers, greeting.request_bytes).await
}

async fn serve_reads(stream: TcpStream, log: &Log, greeting: Greeting) -> Result<(), Failure> {
    let (mut stream, mut request, mut at) = (tokio::io::BufReader::new(stream), vec![0; greeting.request_bytes], 0);
    let length = greeting.response_bytes as u64;
    while length <= log.end.load(Ordering::Acquire) {
        stream.read_exact(&mut request).await?;
        if at + length > log.end.load(Ordering::Acquire) {
            at = 0;
        }
        let (socket, end) = (stream.get_ref(), at + length);
        while let left @ 1.. = usize::try_from(end - at)? {
            let send = || Ok(sendfile(socket.as_fd(), &log.file, Some(&mut at), left)?);
            socket.async_io(Interest::WRITABLE, send).await?;
        }
    }
    Err("the file is shorter than one response".into())
}

async fn serve_appends(
    mut stream: TcpStream,
    log: &Log,
    flusher: Option<Thread>,
    mut followers: Vec<TcpStream>,
    length: usize,
) -> Result<(), Failure> {
    let mut buffer = vec![0; length * (READ_BYTES / length).clamp(1, READ_REQUESTS)];
    let mut ack = [0; Greeting::ACK_BYTES];
    ack[3] = u8::try_from(Greeting::ACK_BYTES - 4)?;
    let mut synced = log.synced.subscribe();
    // The end of each write in the file, and its number of requests.
    let mut unsynced = VecDeque::new();
    let (mut start, mut filled, mut stored, mut answered, mut ack_bytes) = (0, 0, 0, 0, [0; 2]);
    loop {
        tokio::select! {
            biased;
            _ = synced.changed(), if !unsynced.is_empty() => {
                let synced = *synced.borrow_and_update();
                while let Some((_, count)) = unsynced.pop_front_if(|(end, _)| *end <= synced) {
                    stored += count;
                }
            }
            read = read_acks(followers.first()) => ack_bytes[0] += read?,
            read = read_acks(followers.get(1)) => ack_bytes[1] += read?,
            read = stream.read(&mut buffer[filled..]) => {
                filled += Some(read?).filter(|read| *read > 0).ok_or("closed")?;
                let count = (filled - start) / length;
                if count == 0 {
                    continue;
                }
                let whole = &buffer[start..start + count * length];
                for follower in &mut followers {
                    follower.write_all(whole).await?;
                }
                let position = log.end.load(Ordering::Acquire);
                let end = position + whole.len() as u64;
                log.file.write_all_at(whole, position)?;
                log.end.store(end, Ordering::Release);
                match &flusher {
                    Some(flusher) => {
                        unsynced.push_back((end, count));
                        flusher.unpark();
                    }
                    None => stored += count,
                }
                start += whole.len();
                if start == filled {
                    (start, filled) = (0, 0);
                }
            }
        }
        let mut copies = [stored, ack_bytes[0] / ack.len(), ack_bytes[1] / ack.len()];
        copies.sort_unstable();
        let committed = if followers.is_empty() { stored } else { copies[1] };
        stream.write_all(&ack.repeat(committed - answered)).await?;
        answered = committed;
    }
}

/// Returns how many bytes a follower has answered with. Waits forever if there is no such follower.
async fn read_acks(follower: Option<&TcpStream>) -> Result<usize, Failure> {
    let Some(follower) = follower else { return std::future::pending().await };
    let read = || Ok(rustix::io::read(follower, &mut [0; 4096])?);
    Some(follower.async_io(Interest::READABLE, read).await?).filter(|read| *read > 0).ok_or_else(|| "closed".into())
}

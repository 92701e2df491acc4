//! Clients that log in by SCRAM, so many a second, and one that has logged in already and must not notice:
//! `logins HOST:PORT USER PASSWORD [--rate N] [--seconds N]`.
//!
//! Each login has a new connection. The key is derived from the password only once, so the broker has the work. Times count from the
//! moment when a login or request was due, so that a broker that stalls hides nothing. Prints one JSON line. For example:
//!
//! ```text
//! cargo build --release --workspace --bins
//! HIGHWATER_ADMIN=bench HIGHWATER_ADMIN_PASSWORD=secret target/release/highwater serve --dir /tmp/logins \
//!     -D listeners=SASL_PLAINTEXT://127.0.0.1:9092 &
//! target/release/logins 127.0.0.1:9092 bench secret --rate 1000 --seconds 30
//! ```

use std::io;
use std::net::SocketAddr;
use std::process::ExitCode;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use hdrhistogram::Histogram;
use highwater_benches::{Failure, report};
use highwater_protocol::message::MetadataRequest;
use highwater_tests::sasl::{self, Scram};
use highwater_tests::wire::Wire;

const SCRAM: Scram = Scram::Sha512;
/// Logins that may be in progress. A broker allows 64 from one address.
const WORKERS: usize = 48;
/// Requests a second of the client that has logged in.
const REQUESTS: u32 = 1000;
const METADATA: i16 = 12;
/// How long that client is measured alone.
const ALONE: Duration = Duration::from_secs(3);

fn main() -> ExitCode {
    report(Load::from_arguments().and_then(|load| load.run()))
}

struct Load {
    address: SocketAddr,
    user: String,
    password: String,
    rate: u32,
    time: Duration,
}

impl Load {
    fn from_arguments() -> Result<Self, Failure> {
        let usage = "usage: logins HOST:PORT USER PASSWORD [--rate N] [--seconds N]";
        let mut arguments = std::env::args().skip(1);
        let mut next = || arguments.next();
        let (address, user, password) = (next().ok_or(usage)?, next().ok_or(usage)?, next().ok_or(usage)?);
        let mut load = Self { address: address.parse()?, user, password, rate: 1000, time: Duration::from_secs(10) };
        while let Some(name) = next() {
            let value = next().ok_or(usage)?.parse()?;
            match name.as_str() {
                "--rate" => load.rate = value,
                "--seconds" => load.time = Duration::from_secs(value.into()),
                _ => return Err(format!("{name} is not known; {usage}").into()),
            }
        }
        Ok(load)
    }

    fn run(&self) -> Result<String, Failure> {
        let mut key = Vec::new();
        let mut wire = Wire::connect(self.address)?;
        let answer = sasl::log_in_with_key(&mut wire, SCRAM, &self.user, |challenge| {
            key = SCRAM.client_key(&self.password, challenge)?;
            Ok(key.clone())
        })?;
        check(answer.error_code)?;
        let mut requests = |time| {
            let begun = Instant::now();
            repeat(begun, time, REQUESTS, &AtomicU32::new(0), || {
                wire.call(&MetadataRequest::default(), METADATA).map(drop)
            })
        };
        let alone = requests(ALONE)?;
        let (begun, count) = (Instant::now(), AtomicU32::new(0));
        let log_in = || {
            let mut wire = Wire::connect(self.address)?;
            check(sasl::log_in_with_key(&mut wire, SCRAM, &self.user, |_| Ok(key.clone()))?.error_code)
        };
        let (logins, beside) = std::thread::scope(|scope| {
            let workers: Vec<_> =
                (0..WORKERS).map(|_| scope.spawn(|| repeat(begun, self.time, self.rate, &count, log_in))).collect();
            let beside = requests(self.time);
            let mut logins = histogram();
            for worker in workers {
                logins.add(worker.join().expect("no panic")?).expect("the same kind");
            }
            Ok::<_, io::Error>((logins, beside?))
        })?;
        let a_second = logins.len() as f64 / begun.elapsed().as_secs_f64();
        Ok(format!(
            r#"{{"logins":{},"logins_per_second":{a_second:.0},"login_ms":{},"request_ms_alone":{},"request_ms":{}}}"#,
            logins.len(),
            quantiles(&logins),
            quantiles(&alone),
            quantiles(&beside)
        ))
    }
}

fn check(code: i16) -> io::Result<()> {
    if code == 0 { Ok(()) } else { Err(io::Error::other(format!("the login failed with code {code}"))) }
}

/// Does something so many times a second, together with others that share `count`. Returns the microseconds that each took, from
/// when it was due.
fn repeat(
    begun: Instant,
    time: Duration,
    rate: u32,
    count: &AtomicU32,
    mut act: impl FnMut() -> io::Result<()>,
) -> io::Result<Histogram<u64>> {
    let mut took = histogram();
    loop {
        let due = Duration::from_secs(1) * count.fetch_add(1, Ordering::Relaxed) / rate;
        if due >= time {
            return Ok(took);
        }
        std::thread::sleep((begun + due).saturating_duration_since(Instant::now()));
        act()?;
        took.saturating_record(u64::try_from((begun.elapsed() - due).as_micros()).unwrap_or(u64::MAX));
    }
}

fn histogram() -> Histogram<u64> {
    Histogram::new_with_bounds(1, 60_000_000, 3).expect("the bounds are in order")
}

fn quantiles(took: &Histogram<u64>) -> String {
    let ms = |us: u64| us as f64 / 1000.0;
    let [half, most, nearly_all] = [0.5, 0.99, 0.999].map(|quantile| ms(took.value_at_quantile(quantile)));
    format!(r#"{{"p50":{half:.2},"p99":{most:.2},"p99.9":{nearly_all:.2},"max":{:.2}}}"#, ms(took.max()))
}

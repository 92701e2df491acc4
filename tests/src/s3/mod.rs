//! An S3 server in memory, which records its requests and misbehaves as a test says.
//!
//! ```text
//! let s3 = S3::start();
//! let settings = s3.settings(&[("remote.backup.ms", "1000")]);      // fit `Start` and `Setup`; nodes get the keys, too
//! s3.set(|call| if call.is_block_read() { Fault::Hold } else { Fault::None });
//! s3.heal();                                                        // no more faults, and held requests go on
//! assert_eq!(s3.count(|call| call.key == key && call.range == Some(0..100)), 1);
//! ```
//!
//! Keys are those of a node: without the bucket's name and its prefix. The server checks checksums, but no signatures.

mod minio;
mod objects;
mod wire;

use std::io;
use std::net::{SocketAddr, TcpListener};
use std::ops::Range;
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::time::Duration;

use self::minio::Minio;
use self::objects::Objects;
use self::wire::S3Request;
use crate::http_server::{self, Connection};
use crate::process::any_port;

/// `remote.bucket`. The server has no other bucket.
pub const URL: &str = "s3://logs/prod";
/// The variables with which a node starts if it has a `remote.endpoint`.
pub const KEYS: [(&str, &str); 2] = [("AWS_ACCESS_KEY_ID", "test-key"), ("AWS_SECRET_ACCESS_KEY", "test-secret")];
const NAME: &str = "logs";
const PREFIX: &str = "prod/";
const DEADLINE: Duration = Duration::from_secs(60);

/// A kind of request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Operation {
    Get,
    Head,
    Put,
    /// The start of an upload in parts.
    Begin,
    Part,
    Complete,
    Abort,
    Copy,
    List,
    /// Of several objects.
    Delete,
    DeleteOne,
}

/// A request that the server has got.
#[derive(Clone, Debug)]
pub struct Call {
    pub operation: Operation,
    /// Of a copy, the target. Of a listing, the prefix. Of a deletion, the first key.
    pub key: String,
    /// The bytes that a read asks for.
    pub range: Option<Range<u64>>,
    /// Whether a listing asks only for the next level of folders.
    pub has_delimiter: bool,
    /// The length of the body.
    pub bytes: usize,
}

impl Call {
    /// Whether it belongs to a node's test of the bucket.
    pub fn is_test(&self) -> bool {
        self.key.contains("/test-")
    }

    /// Whether it reads a part of an object, apart from the test object.
    pub fn is_block_read(&self) -> bool {
        self.range.is_some() && !self.is_test()
    }
}

/// What the server does with a request. A node tries three times if the answer is lost, or is 500 or 503.
#[derive(Clone, Copy, Debug)]
pub enum Fault {
    /// Serves it.
    None,
    /// Serves it after this time, or after [`S3::release`].
    Delay(Duration),
    /// Serves it after [`S3::release`]. A node gives up after 20 s.
    Hold,
    /// Does nothing, and answers with a status and S3's code, as in `Fail(503, "SlowDown")`. The status may be 200.
    Fail(u16, &'static str),
    /// Does what it asks, and closes the connection without an answer.
    Lose,
    /// Serves a read as if the object ended one byte before the end of that read.
    Short,
    /// Serves a read with one bit flipped in the middle.
    Flip,
}

/// A server on the loopback.
pub struct S3 {
    address: SocketAddr,
    shared: Arc<Shared>,
    _minio: Option<Minio>,
}

struct Shared {
    state: Mutex<State>,
    released: Condvar,
    minio: Option<SocketAddr>,
}

struct State {
    faults: Box<dyn FnMut(&Call) -> Fault + Send>,
    calls: Vec<Call>,
    releases: u64,
    objects: Objects,
}

impl S3 {
    /// Starts a server with an empty bucket.
    pub fn start() -> Self {
        Self::listen(None)
    }

    /// Starts one that passes its requests on to MinIO. It has no objects of its own, so it can neither show nor damage any.
    pub fn start_before_minio() -> Self {
        Self::listen(Some(Minio::start()))
    }

    fn listen(minio: Option<Minio>) -> Self {
        let socket = TcpListener::bind(any_port()).expect("a free port");
        let state =
            State { faults: Box::new(|_| Fault::None), calls: Vec::new(), releases: 0, objects: Objects::default() };
        let shared = Arc::new(Shared {
            state: Mutex::new(state),
            released: Condvar::new(),
            minio: minio.as_ref().map(|minio| minio.address),
        });

        let server = Arc::clone(&shared);
        let address = http_server::serve(socket, None, move |connection| server.serve(connection));
        Self { address, shared, _minio: minio }
    }

    /// Returns `remote.endpoint`.
    pub fn endpoint(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Returns the settings of a node that uses this bucket, and then `others`.
    pub fn settings(&self, others: &[(&'static str, &'static str)]) -> &'static [(&'static str, &'static str)] {
        let endpoint: &str = self.endpoint().leak();
        [&[("remote.bucket", URL), ("remote.endpoint", endpoint)], others].concat().leak()
    }

    /// Chooses the fault of each later request. `faults` must not call this server.
    pub fn set(&self, faults: impl FnMut(&Call) -> Fault + Send + 'static) {
        self.shared.lock().faults = Box::new(faults);
    }

    /// Lets the requests go on that are held or delayed now.
    pub fn release(&self) {
        self.shared.lock().releases += 1;
        self.shared.released.notify_all();
    }

    /// Ends all faults.
    pub fn heal(&self) {
        self.set(|_| Fault::None);
        self.release();
    }

    /// Returns all requests so far, also those without an answer.
    pub fn calls(&self) -> Vec<Call> {
        self.shared.lock().calls.clone()
    }

    /// Counts some of these requests.
    pub fn count(&self, is_counted: impl Fn(&Call) -> bool) -> usize {
        self.shared.lock().calls.iter().filter(|call| is_counted(call)).count()
    }

    /// Returns the keys of all objects, in order.
    pub fn keys(&self) -> Vec<String> {
        self.shared.lock().objects.complete.keys().cloned().collect()
    }

    /// Returns the bytes of an object.
    pub fn object(&self, key: &str) -> Option<Vec<u8>> {
        self.shared.lock().objects.complete.get(key).cloned()
    }

    /// Creates or replaces an object.
    pub fn put(&self, key: &str, bytes: Vec<u8>) {
        self.shared.lock().objects.complete.insert(key.to_owned(), bytes);
    }

    /// Deletes an object.
    pub fn delete(&self, key: &str) {
        self.shared.lock().objects.complete.remove(key);
    }

    /// Counts the uploads that are neither complete nor aborted.
    pub fn open_uploads(&self) -> usize {
        self.shared.lock().objects.uploads.len()
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no panic")
    }

    fn serve(&self, mut connection: Connection) -> io::Result<()> {
        loop {
            let request = S3Request::new(connection.read_request()?);
            let Some(answer) = self.answer(&request) else { return Ok(()) };
            connection.send_bytes(&answer)?;
        }
    }

    fn answer(&self, request: &S3Request) -> Option<Vec<u8>> {
        let mut state = self.lock();
        state.calls.push(request.call.clone());
        let fault = (state.faults)(&request.call);
        let delay = match fault {
            Fault::Fail(status, code) => return Some(request.encode(&wire::error(status, code))),
            Fault::Delay(delay) => delay,
            Fault::Hold => Duration::from_secs(3600),
            _ => Duration::ZERO,
        };
        let releases = state.releases;
        let waited = self.released.wait_timeout_while(state, delay, |state| state.releases == releases);

        let answer = if let Some(minio) = self.minio {
            drop(waited);
            minio::pass_on(&request.http, minio).ok()?
        } else {
            let (mut state, _) = waited.expect("no panic");
            request.encode(&state.objects.serve(request, fault))
        };
        (!matches!(fault, Fault::Lose)).then_some(answer)
    }
}

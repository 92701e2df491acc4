//! An HTTP endpoint for push subscriptions, which records its requests and answers as a test says.

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, TcpListener};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use rustls::ServerConfig;
use serde_json::Value;

use crate::certificates::Certificates;
use crate::http_server::{self, Connection, Request, Response};
use crate::process::any_port;
use crate::wait;

const DEADLINE: Duration = Duration::from_secs(60);

/// A request that the endpoint has got.
#[derive(Clone, Debug)]
pub struct Call {
    /// When it was complete.
    pub at: Instant,
    /// The path with the query.
    pub path: String,
    /// The headers, with names in lower case.
    pub headers: BTreeMap<String, String>,
    /// The body.
    pub body: Vec<u8>,
    /// The status of the answer, or 0.
    pub status: u16,
}

impl Call {
    fn new(request: Request) -> Self {
        let method = request.method();
        assert!(method == "POST" || method == "GET" && request.body.is_empty(), "{}", request.line);

        let path = request.target().to_owned();
        Self { at: Instant::now(), path, headers: request.headers, body: request.body, status: 0 }
    }

    /// Returns the records of a body in the format `json`.
    pub fn records(&self) -> Vec<Value> {
        let mut body: Value = serde_json::from_slice(&self.body).expect("the body is JSON");
        serde_json::from_value(body["records"].take()).expect("it has records")
    }

    /// Returns the values of its records, which have to be text.
    pub fn values(&self) -> Vec<String> {
        self.records().iter().map(|record| record["value_text"].as_str().expect("text").to_owned()).collect()
    }

    /// Whether one of its records has this value.
    pub fn has(&self, value: &str) -> bool {
        self.values().iter().any(|own| own == value)
    }

    /// Returns the number of the attempt, from 1.
    pub fn attempt(&self) -> u32 {
        self.headers["highwater-attempt"].parse().expect("a number")
    }
}

/// What the endpoint does with a request.
#[derive(Clone, Debug)]
pub enum Reply {
    /// Sends a status without a body.
    Status(u16),
    /// Sends a status and a line with a header.
    Header(u16, String),
    /// Sends 200 and a body.
    Body(String),
    /// Sends nothing, and waits until the other side closes the connection.
    Silent,
    /// Closes the connection.
    Close,
}

impl Reply {
    fn response(&self) -> Option<Response> {
        match self {
            Self::Status(status) => Some(Response::new(*status, "")),
            Self::Header(status, line) => Some(Response::new(*status, "").with_header(line)),
            Self::Body(body) => Some(Response::new(200, body.as_str())),
            Self::Silent | Self::Close => None,
        }
    }
}

type Handler = Box<dyn FnMut(&Call) -> Reply + Send>;

/// An endpoint on the loopback.
pub struct Endpoint {
    address: SocketAddr,
    state: Arc<Mutex<EndpointState>>,
}

struct EndpointState {
    handler: Handler,
    calls: Vec<Call>,
}

impl Endpoint {
    /// Starts an endpoint without TLS.
    pub fn start(handler: impl FnMut(&Call) -> Reply + Send + 'static) -> Self {
        Self::serve(TcpListener::bind(any_port()).expect("a free port"), None, Box::new(handler))
    }

    /// Starts an endpoint that answers 200 on a socket.
    pub fn start_on(socket: TcpListener) -> Self {
        Self::serve(socket, None, Box::new(|_| Reply::Status(200)))
    }

    /// Starts an endpoint that answers 200, with the certificate of `localhost`.
    pub fn start_with_tls(certificates: &Certificates) -> Self {
        let socket = TcpListener::bind(any_port()).expect("a free port");
        Self::serve(socket, Some(certificates.server_config("localhost")), Box::new(|_| Reply::Status(200)))
    }

    /// Returns its address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns a URL of it, without TLS.
    pub fn url(&self) -> String {
        format!("http://{}/hook", self.address)
    }

    /// Changes how it answers.
    pub fn set(&self, handler: impl FnMut(&Call) -> Reply + Send + 'static) {
        self.state.lock().expect("no panic").handler = Box::new(handler);
    }

    /// Returns all requests so far.
    pub fn calls(&self) -> Vec<Call> {
        self.state.lock().expect("no panic").calls.clone()
    }

    /// Returns the requests since the last call of this function, and forgets them.
    pub fn take_calls(&self) -> Vec<Call> {
        std::mem::take(&mut self.state.lock().expect("no panic").calls)
    }

    /// Waits for at least so many requests in all, and returns them.
    pub fn wait_for_calls(&self, count: usize) -> Vec<Call> {
        let has_enough = || self.state.lock().expect("no panic").calls.len() >= count;
        wait::until(&format!("the endpoint gets {count} requests"), DEADLINE, has_enough);
        self.calls()
    }

    /// Returns the values in all requests that it has answered with 200.
    pub fn accepted(&self) -> Vec<String> {
        self.calls().iter().filter(|call| call.status == 200).flat_map(Call::values).collect()
    }

    /// Waits until it has accepted at least so many values, and returns them.
    pub fn wait_for_accepted(&self, count: usize) -> Vec<String> {
        let enough = || Some(self.accepted()).filter(|values| values.len() >= count);
        wait::until_some(&format!("the endpoint accepts {count} records"), DEADLINE, enough)
    }

    fn serve(socket: TcpListener, tls: Option<Arc<ServerConfig>>, handler: Handler) -> Self {
        let state = Arc::new(Mutex::new(EndpointState { handler, calls: Vec::new() }));
        let shared = Arc::clone(&state);
        let address = http_server::serve(socket, tls, move |connection| answer(connection, &shared));
        Self { address, state }
    }
}

fn answer(mut connection: Connection, state: &Mutex<EndpointState>) -> io::Result<()> {
    loop {
        let mut call = Call::new(connection.read_request()?);

        let mut state = state.lock().expect("no panic");
        let reply = (state.handler)(&call);
        let response = reply.response();
        call.status = response.as_ref().map_or(0, |response| response.status);
        state.calls.push(call);
        drop(state);

        match response {
            Some(response) => connection.send(&response)?,
            None if matches!(reply, Reply::Silent) => return connection.wait_for_close(),
            None => return Ok(()),
        }
    }
}

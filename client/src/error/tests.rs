//! The sources of errors.

use std::error::Error as StdError;
use std::io;
use std::net::Ipv4Addr;
use std::panic::{RefUnwindSafe, UnwindSafe};

use bytes::BytesMut;
use highwater_protocol::message::MetadataResponse;
use tokio::net::TcpSocket;

use super::{Error, Kind};
use crate::connection::{broken, decode};
use crate::{Client, Tls};

/// Returns the first error of type `E` in the chain of sources.
fn find_source<E: StdError + 'static>(error: &Error) -> Option<&E> {
    std::iter::successors(error.source(), |&source| source.source()).find_map(|source| source.downcast_ref())
}

#[test]
fn an_error_can_be_shared_between_threads_and_across_panics() {
    fn check<E: StdError + Clone + Send + Sync + Unpin + UnwindSafe + RefUnwindSafe + 'static>() {}
    check::<Error>();
}

#[tokio::test]
async fn a_refused_connection_keeps_its_io_error() {
    // A socket that does not listen reserves the port, and refuses connections.
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.bind((Ipv4Addr::LOCALHOST, 0).into()).expect("a port");
    let address = socket.local_addr().expect("an address").to_string();

    let builder = Client::builder(&address).wait_for_broker(std::time::Duration::ZERO);
    let error = builder.connect().await.expect_err("nobody listens");

    let source = find_source::<io::Error>(&error).expect("an I/O error");
    assert_eq!(source.kind(), io::ErrorKind::ConnectionRefused);
    assert_eq!(error.to_string(), format!("cannot connect to {address}: {source}"));
    assert!(find_source::<io::Error>(&error.clone()).is_some());
}

#[test]
fn an_explained_tls_failure_keeps_its_tls_error() {
    let alert = rustls::Error::AlertReceived(rustls::AlertDescription::UnknownCA);
    let explained = crate::tls::explain(io::Error::new(io::ErrorKind::InvalidData, alert.clone()));
    let error = broken("broker", explained);

    let expected = "the connection to broker broke: it does not trust the CA of this client's certificate";
    assert_eq!(error.to_string(), expected);
    assert_eq!(find_source::<rustls::Error>(&error), Some(&alert));
}

#[test]
fn a_missing_ca_file_keeps_its_io_error() {
    let error = Tls::directory("no/such/directory").check().expect_err("the files are missing");

    assert_eq!(error.kind(), Kind::Config);
    assert_eq!(find_source::<io::Error>(&error).map(io::Error::kind), Some(io::ErrorKind::NotFound));
}

#[test]
fn an_invalid_response_keeps_its_decoding_error() {
    let error = decode::<MetadataResponse>(BytesMut::new(), 1, "broker").expect_err("the response is empty");

    let source = error.source().expect("a decoding error");
    assert_eq!(error.to_string(), format!("broker: invalid Metadata response: {source}"));
}

#[test]
fn a_timeout_keeps_the_error_of_the_last_attempt() {
    let last = Error::new(Kind::Disconnected, "the connection broke");
    let error = Error::with_cause(Kind::TimedOut, "no answer", Some(&last));

    assert_eq!(error.to_string(), "no answer: the connection broke");
    assert_eq!(find_source::<Error>(&error).map(Error::kind), Some(Kind::Disconnected));
    assert!(last.source().is_none());
}

//! Runs the examples of the client together. `client_transactions.rs` has the one for exactly once.

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::Receiver;
use std::time::Duration;

use highwater_client::admin::ConfigChange;
use highwater_client::{Client, Record};
use highwater_tests::node::TestNode;
use highwater_tests::process::lines;
use highwater_tests::{programs, wait};
use rustix::process::{Pid, Signal, kill_process};

const DEADLINE: Duration = Duration::from_secs(60);

/// Is killed when it is dropped.
struct Example {
    child: Child,
    lines: Receiver<String>,
}

impl Example {
    fn start(program: &Path, arguments: &[&str]) -> Self {
        let child = Command::new(program).args(arguments).stdout(Stdio::piped()).spawn();
        let mut child = child.expect("starts");
        Self { lines: lines(child.stdout.take().expect("is piped")), child }
    }

    fn line(&self) -> String {
        self.lines.recv_timeout(DEADLINE).expect("prints a line")
    }

    fn stop(mut self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).expect("runs");
        assert!(wait::until_some("it ends", DEADLINE, || self.child.try_wait().expect("is a child")).success());
    }
}

impl Drop for Example {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

#[tokio::test]
#[ignore = "needs a build of SQLite"]
async fn orders_from_the_web_reach_the_worker_and_the_database_once() {
    let web = programs::example("web", &["json"]);
    let worker = programs::example("worker", &["json"]);
    let database = programs::example("database", &["database-example"]);
    let dir = tempfile::tempdir().expect("a directory");
    let node = TestNode::start(&[]);
    let bootstrap = node.bootstrap();
    let client = Client::builder(&bootstrap).connect().await.expect("connects");
    let from_start = ConfigChange::Set("share.auto.offset.reset".to_owned(), "earliest".to_owned());
    client.admin().alter_group_configs("receipts", &[from_start], false).await.expect("is valid");
    client.producer().build().send(Record::new("orders").value("no JSON")).await.expect("is written");

    let web = Example::start(&web, &[&bootstrap, "127.0.0.1:0"]);
    let address = web.line();
    let worker = Example::start(&worker, &[&bootstrap]);
    let file = dir.path().join("totals.db").display().to_string();
    for (cents, total, signal) in [(100, 100, None), (20, 120, Some(Signal::INT)), (3, 123, Some(Signal::TERM))] {
        let mut post = std::net::TcpStream::connect(&address).expect("listens");
        let request = format!("POST /orders/ann/{cents} HTTP/1.0\r\n\r\n");
        std::io::Write::write_all(&mut post, request.as_bytes()).expect("is open");
        assert!(std::io::read_to_string(post).expect("answers").contains("201 Created"));

        assert_eq!(worker.line(), format!("ann has paid {cents} cents"));
        let database = Example::start(&database, &[&bootstrap, &file]);
        assert_eq!(database.line(), format!("ann: {total}"));
        if let Some(signal) = signal {
            database.stop(signal);
        }
    }
    web.stop(Signal::TERM);
    worker.stop(Signal::TERM);
}

//! An order service in two halves: `web` accepts orders, and each `worker` charges its share of them.

mod order;
mod payment;
mod web;
mod worker;

use std::error::Error;
use std::net::SocketAddr;
use std::process::ExitCode;
use std::time::Duration;

use clap::Parser;
use highwater_client::Client;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};

const ORDERS: &str = "orders";
const RECEIPTS: &str = "receipts";
const DEAD_LETTERS: &str = "dead-letters";

#[derive(Parser)]
struct Arguments {
    /// Connect to these brokers.
    #[arg(short, long, env = "HIGHWATER_BOOTSTRAP", default_value = "127.0.0.1:9092", global = true)]
    bootstrap: String,
    #[command(subcommand)]
    half: Half,
}

#[derive(clap::Subcommand)]
enum Half {
    /// Accept orders over HTTP.
    Web {
        /// Listen at this address.
        #[arg(long, default_value = "127.0.0.1:8080")]
        listen: SocketAddr,
        /// Reject orders while this many bytes wait for the brokers.
        #[arg(long, default_value_t = 1 << 20)]
        buffer_bytes: usize,
    },
    /// Charge orders.
    Worker {
        /// A name that no other worker has. Keep it across restarts.
        name: String,
    },
}

#[tokio::main]
async fn main() -> ExitCode {
    tracing_subscriber::fmt().with_writer(std::io::stderr).with_ansi(false).init();
    match run(Arguments::parse()).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("orders: {error}");
            ExitCode::FAILURE
        }
    }
}

async fn run(arguments: Arguments) -> Result<(), Box<dyn Error>> {
    let builder = Client::builder(arguments.bootstrap).client_id("orders").create_topics(false);
    let client = builder.wait_for_broker(Duration::from_secs(30)).connect().await?;
    // A missing topic is an error now, and not with the first order.
    client.metadata(Some(&[ORDERS, RECEIPTS, DEAD_LETTERS])).await?;
    let stop = stop_signal()?;
    match arguments.half {
        Half::Web { listen, buffer_bytes } => {
            let listener =
                TcpListener::bind(listen).await.map_err(|error| format!("cannot listen on {listen}: {error}"))?;
            println!("listening on {}", listener.local_addr()?);
            Ok(web::run(&client, listener, buffer_bytes, stop).await?)
        }
        Half::Worker { name } => {
            println!("starting worker {name}");
            Ok(worker::run(&client, &name, stop).await?)
        }
    }
}

/// Returns a future that is ready after Ctrl-C or SIGTERM.
fn stop_signal() -> std::io::Result<impl Future<Output = ()>> {
    let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    Ok(async move {
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
        }
    })
}

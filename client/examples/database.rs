//! Adds up the orders of each customer in SQLite. It counts each order once, however often it is killed, because one
//! transaction stores the totals together with the offsets:
//!
//! ```text
//! cargo run -p highwater-client --features database-example --example database -- localhost:9092 totals.db
//! ```
//!
//! It needs no group, so run only one for each database.

mod stop;

use std::time::Duration;

use highwater_client::{Client, ConsumerRecord, Isolation, StartFrom};
use rusqlite::Connection;

const TABLES: &str = "CREATE TABLE IF NOT EXISTS totals (customer TEXT PRIMARY KEY, cents INTEGER);
    CREATE TABLE IF NOT EXISTS offsets (number INTEGER PRIMARY KEY, next INTEGER)";
const ADD: &str = "INSERT INTO totals VALUES (?1, ?2) ON CONFLICT DO UPDATE SET cents = cents + ?2 RETURNING cents";

#[derive(serde::Deserialize)]
struct Order {
    customer: String,
    cents: u32,
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [bootstrap, file] = arguments.as_slice() else { return Err("usage: database BOOTSTRAP FILE".into()) };
    let mut database = Connection::open(file)?;
    database.execute_batch(TABLES)?;

    let client = Client::builder(bootstrap).connect().await?;
    let mut orders =
        client.consumer().topic("orders").isolation(Isolation::ReadCommitted).start_from(StartFrom::Earliest);
    for (partition, next) in stored_offsets(&database)? {
        orders = orders.start_partition_from("orders", partition, StartFrom::Offset(next));
    }
    let mut consumer = orders.build().await?;

    let mut stop = std::pin::pin!(stop::signal()?);
    loop {
        let polled = tokio::select! {
            () = &mut stop => return Ok(()),
            polled = consumer.poll(500, Duration::MAX) => polled,
        };
        match polled {
            Ok(records) => tokio::task::block_in_place(|| store(&mut database, &records))?,
            // The consumer retries by itself.
            Err(error) => eprintln!("{error}"),
        }
    }
}

fn stored_offsets(database: &Connection) -> rusqlite::Result<Vec<(i32, i64)>> {
    database.prepare("SELECT number, next FROM offsets")?.query_map((), |row| row.try_into())?.collect()
}

fn store(database: &mut Connection, records: &[ConsumerRecord]) -> rusqlite::Result<()> {
    let transaction = database.transaction()?;
    let mut report = String::new();
    for record in records {
        match record.json::<Order>() {
            Ok(Order { customer, cents }) => {
                let total: i64 = transaction.query_row(ADD, (&customer, cents), |row| row.get(0))?;
                report += &format!("{customer}: {total}\n");
            }
            Err(error) => eprintln!("skipping a record: {error}"),
        }
        transaction.execute("REPLACE INTO offsets VALUES (?1, ?2)", (record.partition, record.offset + 1))?;
    }
    transaction.commit()?;
    print!("{report}");
    Ok(())
}

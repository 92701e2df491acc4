//! Measures how fast JSON records become Parquet on one thread, and how much memory that takes.
//!
//!     cargo run --release -p highwater-archive --example write_speed -- MEGABYTES DAYS

use std::time::Instant;

use highwater_archive::files::Writer;
use highwater_archive::rows::{Format, Proposal, Record};
use highwater_protocol::random::Random;

/// As in the program.
#[cfg(target_os = "linux")]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() {
    let numbers: Vec<u64> = std::env::args().skip(1).filter_map(|word| word.parse().ok()).collect();
    let [megabytes, days @ (1..)] = numbers[..] else { return eprintln!("usage: write_speed MEGABYTES DAYS") };

    let mut random = Random(1);
    let values: Vec<_> = (0..50_000).map(|_| event(&mut random)).collect();
    let columns =
        Proposal::of(&values[..1_000].iter().map(String::as_bytes).collect::<Vec<_>>()).columns_with_headroom();
    println!("{} columns, {} bytes a value", columns.len(), values[0].len());
    let format = Format::Json(columns);
    let schema = format.first_schema().expect("a proposal is valid");
    let mut writer = Writer::new(&format, &schema, 1_000).expect("the table is new");

    let (start, mut written, mut sizes) = (Instant::now(), 0, Vec::new());
    for (offset, value) in (0..).zip(values.iter().cycle()) {
        let timestamp = 1_500_076_800_000 + random.below(days * 86_400_000) as i64;
        let (partition, key) = (random.below(1_000) as i32, Some(&value.as_bytes()[7..23]));
        writer.push(&Record { partition, offset, timestamp, key, value: Some(value.as_bytes()), headers: &[] }, None);
        written += value.len() as u64;

        let is_last = written >= megabytes * 1_000_000;
        if is_last {
            writer.flush();
        }
        sizes.extend(std::iter::from_fn(|| writer.take_file()).map(|file| file.bytes.len()));
        if is_last {
            break;
        }
    }

    let speed = written as f64 / 1e6 / start.elapsed().as_secs_f64();
    println!("{speed:.0} MB/s; {} files with {} MB", sizes.len(), sizes.iter().sum::<usize>() / 1_000_000);
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    println!("{}", status.lines().find(|line| line.starts_with("VmHWM")).unwrap_or_default());
}

fn event(random: &mut Random) -> String {
    let (id, user, page, cents) = (random.draw(), random.below(100_000), random.below(5_000), random.below(100_000));
    let kind = ["view", "click", "cart", "order"][random.index(4)];
    let at = format!("2026-03-01T{:02}:{:02}:{:02}.{:03}Z", id % 24, id / 24 % 60, user % 60, page % 1_000);
    format!(
        r#"{{"id":"{id:016x}","type":"{kind}","at":"{at}","user":{{"id":{user},"country":"DE","is_new":false}},"url":"https://shop.example/products/{page}?from=search","price":{}.{:02},"tags":["sale","summer"]}}"#,
        cents / 100,
        cents % 100
    )
}

//! The file system of a Mac takes names that differ only in case for the same.

use std::collections::BTreeSet;

use highwater_client::{Client, Record};
use highwater_tests::process::{Process, Start, any_port};

#[tokio::test]
async fn the_folders_of_topics_differ_in_more_than_case() -> Result<(), Box<dyn std::error::Error>> {
    let dir = tempfile::tempdir()?;
    let node = Process::start(&Start { dir: dir.path(), settings: &[], kafka: any_port() });
    let producer = Client::builder(node.kafka().to_string()).connect().await?.producer().build();
    for topic in ["orders", "Orders"] {
        assert_eq!(producer.send(Record::new(topic).partition(0)).await?.offset, 0);
    }

    let mut names = BTreeSet::new();
    for entry in std::fs::read_dir(dir.path().join("logs"))? {
        assert!(names.insert(entry?.file_name().to_ascii_lowercase()), "{names:?}");
    }
    assert!(names.len() > 2, "{names:?}");
    Ok(())
}

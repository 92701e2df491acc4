//! Prints the last line of `cargo test --workspace`. Cargo counts a skipped test as passed, so this says how many there were.

use std::collections::BTreeSet;
use std::io::ErrorKind;

fn main() {
    let path = test_size::list_of_skipped_tests();
    let list = match std::fs::read_to_string(&path) {
        Ok(list) => list,
        Err(error) if error.kind() == ErrorKind::NotFound => return println!("No test was skipped."),
        Err(error) => panic!("cannot read {}: {error}", path.display()),
    };
    std::fs::remove_file(&path).expect("the list of skipped tests can be removed");

    // A test may print the same line several times.
    let (skipped, shortened): (BTreeSet<&str>, BTreeSet<&str>) =
        list.lines().partition(|line| line.starts_with("skipped"));
    let in_ci = skipped.iter().filter(|line| line.ends_with("tests/run runs it")).count();
    println!(
        "Skipped, but counted above as passed: {}. tests/run runs {in_ci} of them, tests/long all. Shortened: {}.",
        skipped.len(),
        shortened.len()
    );
}

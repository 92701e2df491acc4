//! Prints the last line of `cargo test --workspace`. Cargo counts a skipped test as passed, so this says how many there were.

use std::io::ErrorKind;

fn main() {
    let path = test_size::list_of_skipped_tests();
    let list = match std::fs::read_to_string(&path) {
        Ok(list) => list,
        Err(error) if error.kind() == ErrorKind::NotFound => return println!("No test was skipped."),
        Err(error) => panic!("cannot read {}: {error}", path.display()),
    };
    std::fs::remove_file(&path).expect("the list of skipped tests can be removed");

    let skipped = list.lines().count();
    let long = list.lines().filter(|line| line.ends_with("tests/long runs it")).count();
    println!(
        "Skipped, but counted above as passed: {skipped}. tests/run runs {} of them, tests/long all.",
        skipped - long
    );
}

//! How many rounds, seeds or records a test has. `tests/run` and `tests/long` ask for more with `TEST_SIZE`.

/// How much a run tests.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Size {
    /// `cargo test`.
    Small,
    /// `tests/run`.
    Full,
    /// `tests/long`: as often as an hour allows.
    Long,
}

/// Returns the size of this run.
pub fn size() -> Size {
    match std::env::var("TEST_SIZE").as_deref() {
        Err(_) => Size::Small,
        Ok("full") => Size::Full,
        Ok("long") => Size::Long,
        Ok(other) => panic!("TEST_SIZE is full or long, not {other:?}"),
    }
}

/// Returns how much a test does: `long` in `tests/long`, and `short` otherwise.
pub fn scaled<T>(short: T, long: T) -> T {
    if size() == Size::Long { long } else { short }
}

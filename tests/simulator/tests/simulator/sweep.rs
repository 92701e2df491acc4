//! A few draws of the sweep. `highwater-sim --sweep` runs more of them.

use highwater_simulator::sweep::{Draw, broken_laws};

fn check(seed: u64) {
    let draw = Draw::of(seed);
    let broken = broken_laws(&draw);
    assert!(broken.is_empty(), "{broken:?} in {draw:?}");
}

#[test]
fn the_first_draws_keep_the_laws() {
    (1..=5).for_each(check);
}

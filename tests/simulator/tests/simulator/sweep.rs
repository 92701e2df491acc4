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

/// A killed node led a third of 434 partitions, and a round trip took 37 ms. Some of their elections had to be repeated, and each
/// repeat cost more than a second.
#[test]
fn all_partitions_of_a_killed_node_recover_in_time() {
    check(33);
}

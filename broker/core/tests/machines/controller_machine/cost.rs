//! A change costs its own size. Each one used to copy the whole image, and each new ACL was compared with all others.

use highwater_core::controller::image::ResourceType;

use super::TestController;

const CREATIONS: [(&str, &str); 5] = [
    ("create", "t.# set:retention.ms=5"),
    ("acl", "allow User:u# read topic:t.# + allow User:u# read topic:shared + allow User:all read group:g#..."),
    ("credential", "u# 256"),
    ("quota", "user=u# producer_byte_rate=1"),
    ("incremental-alter", "group:g# set:consumer.heartbeat.interval.ms=6000"),
];
const OTHERS: [(&str, &str); 3] = [
    ("incremental-alter", "topic:t.# set:retention.ms=6"),
    ("delete-acls", "topic:shared principal=User:u# + all principal=User:u#"),
    ("delete", "t.#"),
];

/// Returns how often each change allocates beside this many things of each kind, together with finding what it has changed.
fn allocations(existing: usize) -> Vec<u64> {
    let mut bench = TestController::large();
    for (command, part) in CREATIONS {
        bench.run_for_each(command, part, 0..existing);
    }
    let measure = |(command, part): (&str, &str)| {
        // Brokers hold the last image while the next one is made.
        let before = bench.image();
        let counted = allocation_counter::measure(|| {
            bench.run_for_each(command, part, existing..existing + 1);
            let image = bench.image();
            assert!(image.topics_changed_since(&before).len() <= 1);
            assert!(image.settings_changed_since(&before, ResourceType::Topic).len() <= 1);
        });
        assert_ne!(before, bench.image(), "{command} {part}");
        counted.count_total
    };
    CREATIONS.into_iter().chain(OTHERS).map(measure).collect()
}

#[test]
fn a_change_costs_about_the_same_in_a_large_cluster() {
    let (small, large) = (allocations(20), allocations(2000));
    assert!(small.iter().zip(&large).all(|(small, large)| *large <= 3 * small), "{small:?} and {large:?}");
}

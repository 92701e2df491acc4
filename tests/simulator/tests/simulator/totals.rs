//! What a long simulation must have tried.

use highwater_simulator::nemesis::Fault;
use highwater_simulator::totals::Totals;
use highwater_simulator::world::Report;

/// Twenty seeds failed because none of those with four nodes allowed a removal.
#[test]
fn only_a_fault_that_was_possible_is_missed() {
    let mut totals = Totals::default();
    totals.add(1, &Report { virtual_seconds: 36_000, possible_faults: vec![Fault::Drain], ..Report::default() });
    totals.add(2, &Report { virtual_seconds: 60, possible_faults: vec![Fault::Remove], ..Report::default() });
    let complaints = totals.complaints().concat();
    assert!(complaints.contains("Drain") && !complaints.contains("Remove"), "{complaints}");
}

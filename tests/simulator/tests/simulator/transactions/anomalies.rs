//! The judge of random runs finds each anomaly in a history that has it.

use highwater_simulator::history::{Ending, History, Transaction, Write};

use super::*;

/// A transfer whose two records were acknowledged at these offsets, and that moves its group from 40 to 50.
fn transfer(name: &str, offsets: [i64; 2], ending: Ending) -> Transaction {
    let write = |amount, offset| Write {
        place: PartitionId::default(),
        value: format!("{name}:{amount}"),
        offset: Some(offset),
    };
    let mut transfer = Transaction::new(name.to_owned(), vec![write(5, offsets[0]), write(-5, offsets[1])], 40);
    (transfer.ending, transfer.offset_if_committed) = (ending, 50);
    transfer
}

/// Polls a whole log. An empty value is an offset that the poll passes over.
fn poll(history: &mut History, log: &[&str]) -> Verdict {
    let found =
        (0..).zip(log).filter(|(_, value)| !value.is_empty()).map(|(offset, value)| (offset, (*value).to_owned()));
    history.poll(PartitionId::default(), 0..log.len() as i64, &found.collect())?;
    history.verify(&[(PartitionId::default(), 0)].into())
}

#[test]
fn each_anomaly_of_one_transaction_is_found() {
    let cases: [(Ending, &[&str], i64, &str); 13] = [
        (Ending::Committed, &["a:5", "a:-5"], 50, "none"),
        (Ending::Aborted, &["", ""], 40, "none"),
        (Ending::Unknown, &["a:5", "a:-5"], 50, "none"),
        (Ending::Unknown, &["", ""], 40, "none"),
        (Ending::Aborted, &["a:5", "a:-5"], 40, "aborted read"),
        (Ending::Unknown, &["a:5", ""], 50, "torn transaction"),
        (Ending::Committed, &["", ""], 50, "lost write"),
        (Ending::Committed, &[], 50, "lost write"),
        (Ending::Committed, &["a:5", "a:-5", "a:5"], 50, "duplicate"),
        (Ending::Committed, &["a:-5", "a:5"], 50, "reordered"),
        (Ending::Committed, &["a:5", "a:-5", "b:7"], 50, "the bank's balance is 7"),
        (Ending::Unknown, &["a:5", "a:-5"], 40, "offsets torn off"),
        (Ending::Unknown, &["", ""], 50, "offsets torn off"),
    ];
    for (ending, log, fetched, expected) in cases {
        let mut history = History::default();
        history.add("p", transfer("a", [0, 1], ending));
        history.fetched("p", fetched);
        let found = poll(&mut history, log).map_or_else(|violation| violation.0, |()| "none".to_owned());
        assert!(found.starts_with(expected), "{ending:?} with {log:?} at {fetched}: {found}");
    }
}

#[test]
fn a_poll_that_skips_a_value_is_found() {
    let mut history = History::default();
    poll(&mut history, &["", "b"]).unwrap();
    assert!(poll(&mut history, &["a", "b"]).unwrap_err().0.starts_with("polls differ"));
}

#[test]
fn transactions_may_interleave_but_not_read_from_each_other() {
    for is_circular in [false, true] {
        let (mut a, mut b) = (transfer("a", [0, 2], Ending::Committed), transfer("b", [1, 3], Ending::Committed));
        a.reads.push("b:5".to_owned());
        b.reads.extend(is_circular.then(|| "a:5".to_owned()));
        let mut history = History::default();
        history.add("p", a);
        history.add("q", b);
        let found = poll(&mut history, &["a:5", "b:5", "a:-5", "b:-5"]).err();
        assert_eq!(found.map(|violation| violation.0.starts_with("circular flow")), is_circular.then_some(true));
        assert_eq!(history.counts().interleaved, 2);
    }
}

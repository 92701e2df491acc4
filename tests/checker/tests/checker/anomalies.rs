//! For every anomaly a small history that shows it and nothing else, beside those that look odd and are right.

use highwater_checker::check;
use highwater_checker::history::{Action, Moment, Operation, Outcome, Read};
use highwater_checker::value::{Partition, Value};
use highwater_checker::verdict::Anomaly;

const HERE: Partition = Partition { topic: 0, index: 1 };
const ELSEWHERE: Partition = Partition { topic: 1, index: 1 };
/// The clients that send, and that read.
const ANNA: u32 = 1;
const BRUNO: u32 = 2;
const READER: u32 = 9;

fn value(client: u32, sequence: u64) -> Value {
    Value { run: 7, client, epoch: 0, sequence, partition: HERE }
}

fn operation(time: (Moment, Moment), action: Action) -> Operation {
    Operation { invoked: time.0, completed: time.1, action }
}

fn send(time: (Moment, Moment), value: Value, outcome: Outcome<Option<i64>>) -> Operation {
    operation(time, Action::Produce { value, outcome })
}

/// An acknowledged send.
fn written(time: (Moment, Moment), value: Value, offset: i64) -> Operation {
    send(time, value, Outcome::Acknowledged(Some(offset)))
}

/// A poll late in the history.
fn read(records: &[(i64, Value)]) -> Operation {
    let reads = records.iter().map(|&(offset, value)| Read { offset, value: Some(value) }).collect();
    operation((100, 101), Action::Poll { client: READER, partition: HERE, reads })
}

fn commit(time: (Moment, Moment), offset: i64, outcome: Outcome<()>) -> Operation {
    operation(time, Action::Commit { group: 0, partition: HERE, offset, outcome })
}

fn committed(time: (Moment, Moment), offset: Option<i64>) -> Operation {
    operation(time, Action::Committed { group: 0, partition: HERE, offset })
}

/// Anna's records 0, 1 and 2, each sent when the one before was acknowledged.
fn three() -> (Vec<Operation>, [Value; 3]) {
    let values = [0, 1, 2].map(|sequence| value(ANNA, sequence));
    let [first, second, third] = values;
    (vec![written((1, 2), first, 0), written((3, 4), second, 1), written((5, 6), third, 2)], values)
}

#[track_caller]
fn shows(history: &[Operation], expected: &[Anomaly]) {
    let verdict = check(history);
    assert_eq!(verdict.anomalies(), expected, "{verdict}");
}

/// As [`shows`], with Anna's three records in front.
#[track_caller]
fn three_and(more: impl FnOnce([Value; 3]) -> Vec<Operation>, expected: &[Anomaly]) {
    let (mut history, values) = three();
    history.extend(more(values));
    shows(&history, expected);
}

#[test]
fn a_clean_history() {
    three_and(|[a, b, c]| vec![read(&[(0, a), (1, b)]), read(&[(2, c)])], &[]);
    shows(&[], &[]);
}

#[test]
fn inconsistent_offsets() {
    let other = value(BRUNO, 0);
    let more = |[a, b, c]: [Value; 3]| vec![send((1, 9), other, Outcome::Unknown), read(&[(0, a), (1, b), (2, c)])];
    three_and(more, &[]);
    let more = |[a, b, c]: [Value; 3]| {
        let another = operation(
            (102, 103),
            Action::Poll { client: BRUNO, partition: HERE, reads: vec![Read { offset: 1, value: Some(other) }] },
        );
        vec![send((1, 9), other, Outcome::Unknown), read(&[(0, a), (1, b), (2, c)]), another]
    };
    // It was sent at once with the first, so that only the offset itself is wrong.
    three_and(more, &[Anomaly::InconsistentOffsets]);
}

#[test]
fn duplicate() {
    three_and(|[a, b, c]| vec![read(&[(0, a), (1, b), (2, c), (3, b)])], &[Anomaly::Duplicate]);
}

#[test]
fn lost_write() {
    let skipped = [Anomaly::LostWrite, Anomaly::IntPollSkip];
    three_and(|[a, _, c]| vec![read(&[(0, a), (2, c)])], &skipped);
    // Nobody passes over it where reading begins behind it.
    three_and(|[_, b, c]| vec![read(&[(1, b), (2, c)])], &[Anomaly::LostWrite]);
    // What was given up is not lost.
    let trim = operation((90, 91), Action::Trim { partition: HERE, start: 1 });
    three_and(|[_, b, c]| vec![trim, read(&[(1, b), (2, c)])], &[]);
    // A repetition that the broker knows, but no longer where it is.
    let known = send((7, 8), value(ANNA, 3), Outcome::Acknowledged(None));
    three_and(|[a, b, c]| vec![known, read(&[(0, a), (1, b), (2, c)])], &[Anomaly::LostWrite]);
}

#[test]
fn unseen() {
    three_and(|[a, b, _]| vec![read(&[(0, a), (1, b)])], &[Anomaly::Unseen]);
    three_and(|_| vec![], &[Anomaly::Unseen]);
}

#[test]
fn a_refused_record_that_is_read() {
    let refused = value(ANNA, 3);
    let sent = send((7, 8), refused, Outcome::Refused);
    three_and(|[a, b, c]| vec![sent.clone(), read(&[(0, a), (1, b), (2, c)])], &[]);
    three_and(|[a, b, c]| vec![sent, read(&[(0, a), (1, b), (2, c), (3, refused)])], &[Anomaly::RefusedRead]);
}

#[test]
fn a_record_without_an_answer_may_be_there_or_not() {
    let unknown = value(ANNA, 3);
    let sent = send((7, 8), unknown, Outcome::Unknown);
    three_and(|[a, b, c]| vec![sent.clone(), read(&[(0, a), (1, b), (2, c)])], &[]);
    three_and(|[a, b, c]| vec![sent, read(&[(0, a), (1, b), (2, c), (3, unknown)])], &[]);
}

#[test]
fn wrong_topic_bytes() {
    let foreign = Value { partition: ELSEWHERE, ..value(ANNA, 3) };
    let sent = written((7, 8), foreign, 0);
    let there =
        Action::Poll { client: READER, partition: ELSEWHERE, reads: vec![Read { offset: 0, value: Some(foreign) }] };
    let more =
        |[a, b, c]: [Value; 3]| vec![sent, operation((9, 10), there), read(&[(0, a), (1, b), (2, c), (3, foreign)])];
    three_and(more, &[Anomaly::WrongTopicBytes]);
    let mut bytes = value(ANNA, 0).encode(100);
    assert_eq!(Read::new(0, &bytes).value, Some(value(ANNA, 0)));
    bytes[99] ^= 1;
    let damaged = operation(
        (9, 10),
        Action::Poll { client: READER, partition: HERE, reads: vec![Read::new(0, &bytes), Read::new(1, b"")] },
    );
    let verdict = check(&[damaged]);
    assert_eq!((verdict.anomalies(), verdict.count(Anomaly::WrongTopicBytes)), (vec![Anomaly::WrongTopicBytes], 2));
}

/// Somebody else has read what one client was not given.
fn another_reads_all([a, b, c]: [Value; 3]) -> Operation {
    let reads = [a, b, c].iter().zip(0..).map(|(value, offset)| Read { offset, value: Some(*value) }).collect();
    operation((102, 103), Action::Poll { client: BRUNO, partition: HERE, reads })
}

#[test]
fn poll_skip() {
    let skipping = |all: [Value; 3]| vec![read(&[(0, all[0])]), read(&[(2, all[2])]), another_reads_all(all)];
    three_and(skipping, &[Anomaly::PollSkip]);
    let seek = operation((100, 101), Action::Seek { client: READER, partition: HERE });
    let seeking = |all: [Value; 3]| vec![read(&[(0, all[0])]), seek, read(&[(2, all[2])]), another_reads_all(all)];
    three_and(seeking, &[]);
    three_and(|all| vec![read(&[(0, all[0]), (2, all[2])]), another_reads_all(all)], &[Anomaly::IntPollSkip]);
}

#[test]
fn an_offset_without_a_record_is_no_skip() {
    let (first, second) = (value(ANNA, 0), value(ANNA, 1));
    shows(&[written((1, 2), first, 0), written((3, 4), second, 2), read(&[(0, first), (2, second)])], &[]);
}

#[test]
fn nonmonotonic_poll() {
    three_and(|[a, b, c]| vec![read(&[(0, a), (1, b)]), read(&[(1, b), (2, c)])], &[Anomaly::NonmonotonicPoll]);
    three_and(|[a, b, c]| vec![read(&[(0, a), (1, b), (2, c), (1, b)])], &[Anomaly::IntNonmonotonicPoll]);
}

#[test]
fn nonmonotonic_send() {
    let (first, second) = (value(ANNA, 0), value(ANNA, 1));
    let reads = read(&[(0, second), (1, first)]);
    // Both were on the way at once.
    shows(&[written((1, 5), first, 1), written((2, 5), second, 0), reads], &[Anomaly::NonmonotonicSend]);
    let second = Value { epoch: 1, ..first };
    let reads = read(&[(0, second), (1, first)]);
    shows(&[written((1, 5), first, 1), written((2, 5), second, 0), reads], &[]);
}

#[test]
fn realtime_append_order() {
    let (first, second) = (value(ANNA, 0), value(BRUNO, 0));
    let reads = read(&[(0, second), (1, first)]);
    shows(&[written((1, 2), first, 1), written((3, 4), second, 0), reads.clone()], &[Anomaly::RealtimeAppendOrder]);
    shows(&[written((1, 3), first, 1), written((3, 4), second, 0), reads], &[]);
}

#[test]
fn stale_list_offsets() {
    let end = |time, offset| operation(time, Action::ListEnd { partition: HERE, offset });
    let all = |[a, b, c]: [Value; 3]| read(&[(0, a), (1, b), (2, c)]);
    three_and(|values| vec![all(values), end((3, 9), 1), end((4, 9), 3), end((102, 103), 3)], &[]);
    three_and(|values| vec![all(values), end((5, 7), 1)], &[Anomaly::StaleListOffsets]);
    // What was read is there, whoever sent it; and what was said to be there.
    three_and(|values| vec![all(values), end((102, 103), 2)], &[Anomaly::StaleListOffsets]);
    three_and(|values| vec![all(values), end((5, 6), 9), end((7, 8), 8)], &[Anomaly::StaleListOffsets]);
}

#[test]
fn a_committed_offset_that_goes_back() {
    let done = Outcome::Acknowledged(());
    let history = [commit((1, 2), 10, done), commit((3, 6), 20, done), commit((7, 9), 30, Outcome::Unknown)];
    let asked = |answer: Operation, expected: &[Anomaly]| shows(&[&history[..], &[answer]].concat(), expected);
    let stale = &[Anomaly::StaleCommittedOffset];
    asked(committed((1, 2), None), &[]);
    asked(committed((4, 5), Some(10)), &[]);
    asked(committed((4, 5), Some(20)), &[]);
    asked(committed((7, 8), Some(10)), stale);
    asked(committed((7, 8), None), stale);
    asked(committed((7, 8), Some(15)), stale);
    asked(committed((5, 6), Some(30)), stale);
    // It may have been committed, or will be.
    asked(committed((10, 11), Some(20)), &[]);
    asked(committed((10, 11), Some(30)), &[]);
    // Committing an old offset anew makes it the last.
    let back = [&history[..], &[commit((10, 11), 10, done), committed((12, 13), Some(10))]].concat();
    shows(&back, &[]);
    let refused = [&history[..], &[commit((10, 11), 40, Outcome::Refused), committed((12, 13), Some(40))]].concat();
    shows(&refused, stale);
}

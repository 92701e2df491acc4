//! What a comparison found, and the page that says it.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::{Path, PathBuf};

use highwater_protocol::api::ApiKey;

use crate::accepted::{self, Accepted, Reason};
use crate::compare::{Difference, differences};
use crate::side::{Answer, CaseName};
use crate::transcript::Answers;

/// What a comparison found.
#[derive(Default)]
pub struct Report {
    counts: Counts,
    /// The accepted differences that a case has shown, by their position in the list.
    covered: BTreeSet<usize>,
    /// What is neither the same nor accepted.
    pub open: Vec<String>,
}

#[derive(Default)]
struct Counts {
    cases: usize,
    by_design: usize,
    open: usize,
}

impl Report {
    /// Holds Highwater's answers against Kafka's.
    pub fn new(kafka: &Answers, ours: &[(CaseName, Answer)]) -> Self {
        let mut report = Self::default();
        for (case, answer) in ours {
            match kafka.get(case) {
                Some(kafkas) => report.add(case, &differences(kafkas, answer)),
                None => report.open.push(format!("{}: Kafka was not asked", shown(case))),
            }
        }
        let asked: BTreeSet<&CaseName> = ours.iter().map(|(case, _)| case).collect();
        for case in kafka.keys().filter(|case| !asked.contains(case)) {
            report.open.push(format!("{}: only Kafka was asked", shown(case)));
        }
        for (number, accepted) in accepted::all().enumerate() {
            if !report.covered.contains(&number) {
                report.open.push(format!(
                    "stale: no case shows the accepted difference {:?} {} {}: {} -> {}",
                    accepted.key, accepted.cases, accepted.path, accepted.kafka, accepted.ours
                ));
            }
        }
        report
    }

    fn add(&mut self, case: &CaseName, differences: &[Difference]) {
        let mut is_open = false;
        for difference in differences {
            match accepted::all().position(|accepted| accepted.covers(case, difference)) {
                Some(number) => {
                    self.covered.insert(number);
                }
                None => {
                    is_open = true;
                    let Difference { path, kafka, ours } = difference;
                    self.open.push(format!("{}: {path}\n    kafka {kafka}\n    ours  {ours}", shown(case)));
                }
            }
        }
        self.counts.cases += 1;
        self.counts.open += usize::from(is_open);
        self.counts.by_design += usize::from(!is_open && !differences.is_empty());
    }

    /// All cases.
    pub fn cases(&self) -> usize {
        self.counts.cases
    }

    /// The page.
    pub fn page(&self) -> String {
        let mut page = INTRODUCTION.to_owned();
        for (reason, heading) in SECTIONS {
            writeln!(page, "\n### {heading}\n\n| requests and fields | difference |\n|---|---|").expect("writes");
            for row in rows(reason) {
                writeln!(page, "| {} | {} |", row.places.join(", "), row.words).expect("writes");
            }
        }

        let Counts { cases, by_design, open } = self.counts;
        let same = cases - by_design - open;
        writeln!(page, "\n{METHOD}\n| cases | same | different as listed | open |\n|---|---|---|---|").expect("writes");
        writeln!(page, "| {cases} | {same} | {by_design} | {open} |").expect("writes");
        page
    }
}

/// The accepted differences that have the same explanation.
struct Row {
    words: &'static str,
    places: Vec<String>,
}

fn rows(reason: Reason) -> Vec<Row> {
    let mut rows: Vec<Row> = Vec::new();
    for accepted in accepted::all().filter(|accepted| accepted.reason == reason) {
        let place = place(accepted);
        match rows.iter_mut().find(|row| row.words == accepted.words) {
            Some(row) if row.places.contains(&place) => {}
            Some(row) => row.places.push(place),
            None => rows.push(Row { words: accepted.words, places: vec![place] }),
        }
    }
    rows
}

/// Names the request of a difference, and its versions, field and error codes as far as it has particular ones.
fn place(accepted: &Accepted) -> String {
    let Accepted { path, kafka, ours, .. } = *accepted;
    let mut place = accepted.key.map_or("any", ApiKey::name).to_owned();

    match (*accepted.versions.start(), *accepted.versions.end()) {
        (i16::MIN, i16::MAX) => {}
        (first, i16::MAX) => write!(place, " v{first} and up").expect("writes"),
        (first, last) if first == last => write!(place, " v{first}").expect("writes"),
        (first, last) => write!(place, " v{first} to v{last}").expect("writes"),
    }

    let names_field = !path.is_empty() && !path.ends_with('*');
    if names_field || path.contains("configs[") {
        write!(place, " `{path}`").expect("writes");
    }
    if path.ends_with("error_code") && !kafka.contains('*') && !ours.contains('*') {
        write!(place, " ({ours} instead of {kafka})").expect("writes");
    }
    place
}

fn shown(case: &CaseName) -> String {
    let name = ApiKey::from_number(case.key).map_or("", ApiKey::name);
    format!("{name} v{} {}", case.version, case.name)
}

/// Where the page lies.
pub fn page_path() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/reference/compatibility.md")
}

const INTRODUCTION: &str = "\
# Compatibility with Apache Kafka 4.4

Kafka's clients and tools work with Highwater unchanged. This page first lists the differences that you are most likely to notice. It then
lists the differences in individual responses.

## Ten differences that users notice

1. **`acks=all` waits for the disk.** Kafka acknowledges a write once it is in the page cache. Highwater acknowledges it once it is on disk.
   To get Kafka's behavior for a topic, set `flush.mode=os` on the topic.
2. **A partition needs a majority of its replicas.** Kafka can keep a partition available with a single in-sync replica. In Highwater, a
   partition with three replicas survives the loss of one replica, and a partition with two replicas survives no loss.
   `min.insync.replicas` can make a write wait for more replicas than a majority, but never for fewer. An unclean leader election is a
   manual [recovery step](../operate/recovery.md).
3. **Topics get three replicas by default.** Kafka's default is one replica. In a Highwater cluster with fewer than three nodes, a topic gets
   one replica on each node.
4. **Highwater has no streams groups and no two-phase commit.** Kafka Streams applications work if they use the classic group protocol.
5. **Highwater has no ZooKeeper, no KRaft and no separate controller process.** A Highwater node cannot join a Kafka cluster or read a Kafka
   data directory. To copy the data of a running Kafka cluster, use a [mirror](../operate/move-from-kafka.md).
6. **Java plug-ins and Kerberos do not work.** If the configuration names a custom Java class for policies, quotas or authentication, the
   node [does not start](../operate/security.md#settings-written-for-kafka). [Tiered storage](../operate/tiering.md) needs a plug-in in Kafka,
   but is built into Highwater.
7. **Highwater has no JMX.** Each node serves [metrics](metrics.md) for Prometheus. Metrics that kafka_exporter also provides have the same
   names as in kafka_exporter.
8. **Many of Kafka's settings have no effect.** Highwater accepts and stores them, but does not use them.
   [Configuration](configuration.md#kafkas-settings) lists the settings that do have an effect. To change listeners, TLS settings or
   authentication settings, you must restart the node.
9. **Topics have additional settings**, such as `flush.mode` and `delete.protection`. Kafka rejects these settings, so
   [exclude them](../operate/cluster.md#racks-and-mirrors) when you mirror topics from Highwater to Kafka.
10. **During a leader election, metadata shows no leader for the partition.** Kafka keeps showing the old leader. If you use the Go client
    sarama, [increase its metadata retries](../build/transactions.md#differences-from-apache-kafka). While there is no leader, a Highwater
    node reports the last leader epoch that it has seen. If the node has seen no leader epoch since it started, it reports 0.

## Differences in individual responses

Highwater serves old request versions that Kafka 3.9 served and Kafka 4.0 removed. There are two exceptions:

- Highwater does not serve Produce v0 to v2 or Fetch v0 to v3, which use the old message formats.
- Highwater does not serve OffsetCommit v0 or OffsetFetch v0, which store offsets in ZooKeeper.

The lag monitor Burrow 1.2 cannot read the records in `__consumer_offsets`, either from Highwater or from Kafka 4.4. To monitor consumer lag,
use Highwater's [metrics](metrics.md).

Highwater adds the record header `highwater.ended` to each transaction marker. Kafka's markers have no such header. Consumers ignore it.

In the tables below, the first column names the request and the response fields that differ. It uses this notation:

- `any` means that the difference is not limited to one type of request.
- In a field name, `*` stands for any text, and `#2` marks the second entry with the same name in a list.
- `(A instead of B)` means that Highwater returns the error code A where Kafka returns B. The code 0 means success.

`tests/agreement/src/accepted.rs` names the test cases that show each difference.
";

/// A reason that is missing here would be missing on the page.
const SECTIONS: [(Reason, &str); 5] = [
    (Reason::Design, "By design"),
    (Reason::Absent, "Concepts that Highwater does not have"),
    (Reason::NotYet, "Not built yet"),
    (Reason::OldVersion, "Older versions"),
    (Reason::Defect, "Defects in Kafka"),
];

const METHOD: &str = "\
## How the answers are compared

The test in `tests/agreement` generates this page, so do not edit the page by hand. The test sends the same requests to Apache Kafka 4.4.0
(one node, default settings) and to Highwater. It compares the decoded responses field by field, and checks whether each broker keeps the
connection open. Any difference that is not listed above fails the test.

Ids, timestamps, the wording of error messages and the order of lists vary between runs or brokers, so the test
[does not compare them exactly](../internals/other-software.md#answers-of-apache-kafka).

The test runs each broker as a single node and never restarts it. It therefore cannot find differences that involve earlier leader epochs,
leader changes or lagging replicas.

The table below counts the test cases. A case is one request in one version. An open case has a difference that this page does not list.
";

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

Kafka's clients and tools work with Highwater unchanged. This page lists what differs: first what you may notice, then each answer.

## Ten differences that users notice

1. **`acks=all` waits for the disk.** Kafka answers from the page cache. For that, set `flush.mode=os` on a topic.
2. **A partition needs a majority of its replicas**, not one that is in sync. Three replicas survive the loss of one, and two survive
   none. `min.insync.replicas` can only ask for more, and an unclean election is a [step of recovery](../operate/recovery.md).
3. **Topics get three replicas by default**, or one on each node of a smaller cluster. In Kafka they get one.
4. **Streams groups and two-phase commit are missing.** Kafka Streams works with classic groups.
   [Tiered storage](../operate/tiering.md) is built in, and takes no plug-ins.
5. **There is no ZooKeeper, no KRaft and no separate controller.** A node cannot join a cluster of Kafka or read its data directory.
   A [mirror](../operate/move-from-kafka.md) copies a running one.
6. **Java plug-ins and Kerberos do not work.** A node [does not start](../operate/security.md#settings-written-for-kafka) with a class
   for policies, quotas or logins that it would have to run.
7. **There is no JMX.** Each node serves [metrics](metrics.md) for Prometheus, under the names of kafka_exporter where it has one.
8. **Many of Kafka's settings are stored and have no effect.** [Configuration](configuration.md#kafkas-settings) lists the others.
   Listeners, and the settings of TLS and logins, change only with a restart.
9. **Topics have more settings**, such as `flush.mode` and `delete.protection`. Kafka rejects them, so
   [exclude them](../operate/cluster.md#racks-and-mirrors) when you mirror there.
10. **During an election, a partition has no leader**, where Kafka names the old one. Give sarama
    [more retries](../build/transactions.md#differences-from-apache-kafka). The partition's leader epoch is the last one that the node
    has heard of since it started, or 0.

## Differences of single answers

Highwater serves the versions of a request that Kafka 3.9 served, also those that Kafka 4.0 removed, except Produce 0 to 2 and Fetch 0 to 3,
which carry the old message formats, and OffsetCommit 0 and OffsetFetch 0, which keep offsets in ZooKeeper.

Burrow 1.2 cannot read the records of `__consumer_offsets`, just as with Kafka 4.4. Take the lag of groups from the [metrics](metrics.md).

In the names of fields, `*` stands for any text. `tests/agreement/src/accepted.rs` has the cases that show each difference, and both answers.

A transaction marker has the record header `highwater.ended`, which those of Kafka lack. Consumers ignore it.
";

/// A reason that is missing here would be missing on the page.
const SECTIONS: [(Reason, &str); 5] = [
    (Reason::Design, "By design"),
    (Reason::Absent, "Concepts that Highwater does not have"),
    (Reason::NotYet, "Not built yet"),
    (Reason::OldVersion, "Older versions"),
    (Reason::Defect, "Defects of Kafka"),
];

const METHOD: &str = "\
## How the answers are compared

`tests/agreement` generates this page; do not edit it. The test sends the same requests to Apache Kafka 4.4.0 (one node, default
settings) and to Highwater. It compares the decoded responses field by field, and whether the connection stays open. A case is one
request in one version. Any difference that is not listed above fails the test.

Ids, times, texts and order are [compared loosely](../internals/other-software.md#answers-of-apache-kafka).

One node that is never restarted cannot show differences in ended epochs, moved leaders and replicas that fall behind.
";

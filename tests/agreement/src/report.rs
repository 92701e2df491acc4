//! What a comparison found, and the page that says it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::path::{Path, PathBuf};

use highwater_protocol::api::ApiKey;

use crate::accepted;
use crate::compare::{Difference, differences};
use crate::side::{Answer, CaseName};
use crate::transcript::Answers;

/// What a comparison found.
#[derive(Default)]
pub struct Report {
    /// Cases of each key: all, and those that differ by design.
    keys: BTreeMap<i16, Counts>,
    /// Cases that each accepted difference covers.
    covered: BTreeMap<usize, BTreeSet<CaseName>>,
    /// What is neither the same nor accepted.
    pub open: Vec<String>,
}

#[derive(Default)]
struct Counts {
    cases: usize,
    by_design: usize,
    open: usize,
    versions: BTreeSet<i16>,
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
            if !report.covered.contains_key(&number) {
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
                    self.covered.entry(number).or_default().insert(case.clone());
                }
                None => {
                    is_open = true;
                    let Difference { path, kafka, ours } = difference;
                    self.open.push(format!("{}: {path}\n    kafka {kafka}\n    ours  {ours}", shown(case)));
                }
            }
        }
        let counts = self.keys.entry(case.key).or_default();
        counts.cases += 1;
        counts.open += usize::from(is_open);
        counts.by_design += usize::from(!is_open && !differences.is_empty());
        counts.versions.insert(case.version);
    }

    /// All cases.
    pub fn cases(&self) -> usize {
        self.keys.values().map(|counts| counts.cases).sum()
    }

    /// The page.
    pub fn page(&self) -> String {
        let sum = |of: fn(&Counts) -> usize| self.keys.values().map(of).sum::<usize>();
        let (cases, by_design, open) = (self.cases(), sum(|counts| counts.by_design), sum(|counts| counts.open));
        let same = cases - by_design - open;
        let mut page = INTRODUCTION.to_owned();
        write!(page, "\n| cases | same | different by design | open |\n|---|---|---|---|\n").expect("writes");
        writeln!(page, "| {cases} | {same} | {by_design} | {open} |").expect("writes");
        write!(
            page,
            "\n## Keys and versions\n\n| key | versions | cases | same | different by design |\n|---|---|---|---|---|\n"
        )
        .expect("writes");
        for (key, counts) in &self.keys {
            let name = ApiKey::from_number(*key).map_or("", ApiKey::name);
            let (first, last) = (counts.versions.first().unwrap_or(&0), counts.versions.last().unwrap_or(&0));
            let same = counts.cases - counts.by_design - counts.open;
            writeln!(page, "| {key} {name} | {first} to {last} | {} | {same} | {} |", counts.cases, counts.by_design)
                .expect("writes");
        }
        write!(page, "\n## Accepted differences\n\n{REASONS}\n| key | versions | where | Kafka | Highwater | cases | reason |\n|---|---|---|---|---|---|---|\n")
            .expect("writes");
        for (number, accepted) in accepted::all().enumerate() {
            let key = accepted.key.map_or("all", ApiKey::name);
            let versions = match (*accepted.versions.start(), *accepted.versions.end()) {
                (i16::MIN, i16::MAX) => "all".to_owned(),
                (first, i16::MAX) => format!("{first} and up"),
                (first, last) if first == last => first.to_string(),
                (first, last) => format!("{first} to {last}"),
            };
            let place = match (accepted.cases, accepted.path) {
                ("*", "") => "the answer".to_owned(),
                ("*", path) => format!("`{path}`"),
                (cases, "") => format!("cases `{cases}`"),
                (cases, path) => format!("`{path}` in cases `{cases}`"),
            };
            let count = self.covered.get(&number).map_or(0, BTreeSet::len);
            let (kafka, ours) = (value(accepted.kafka), value(accepted.ours));
            let (reason, words) = (accepted.reason.words(), accepted.words);
            writeln!(page, "| {key} | {versions} | {place} | {kafka} | {ours} | {count} | {reason}: {words} |")
                .expect("writes");
        }
        page
    }
}

fn value(pattern: &str) -> String {
    match pattern {
        "*" => "any".to_owned(),
        "{*" => "an answer".to_owned(),
        pattern => format!("`{}`", pattern.replace('|', "\\|")),
    }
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
9. **Topics have two more settings**, `flush.mode` and `delete.protection`. Kafka rejects them, so
   [exclude them](../operate/cluster.md#racks-and-mirrors) when you mirror there.
10. **During an election, a partition has no leader**, where Kafka names the old one. Give sarama
    [more retries](../build/transactions.md#differences-from-apache-kafka).

## How the answers are compared

`tests/agreement` generates this page; do not edit it. The test sends the same requests to Apache Kafka 4.4.0 (one node, default
settings) and to Highwater. It compares the decoded responses field by field, and whether the connection stays open. A case is one
request in one version. Any difference that is not listed below fails the test.

Some things differ from run to run or from server to server, so the test does not compare them exactly:

- **Ids**: topic ids, producer ids, session ids and leader epochs are numbered in the order in which they appear. The test checks that
  the same id comes back. The same goes for the epochs of share groups.
- **Times and hosts**: a time within two minutes of the clock counts as `now`. Hosts, ports, the cluster id, the log directory, disk
  sizes and throttle times must be present or missing in both responses.
- **Texts**: error messages and documentation must be present where Kafka has some. Their words may differ, and Highwater may have a
  message where Kafka has none.
- **Order**: Kafka lists topics, partitions and settings in the order of its hash maps.
- **Not compared at all**: listeners, the node id, the settings that the test gives to Kafka, topics of other scenarios, and internal
  topics unless a request names them.

One node that is never restarted cannot show differences in ended epochs, moved leaders and replicas that fall behind.
";

const REASONS: &str = "\
- **older version**: Kafka 4.0 removed it. Highwater serves every version that Kafka 3.9 served.
- **absent on purpose**: Highwater does not have this concept, for example the in-sync replica set or KRaft.
- **by design**: a promise of Highwater, a limit that protects it, or a decision about a more useful answer.
- **Kafka's defect**: Kafka's handler fails (UNKNOWN_SERVER_ERROR), never answers, or breaks Kafka's own rules.
- **not built yet**: Highwater does not advertise it.
";

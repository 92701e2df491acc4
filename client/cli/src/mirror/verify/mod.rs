//! `mirror verify`: reads both clusters as a consumer of committed records does, and compares what it gets. It trusts nothing that
//! the mirror has recorded, except where a promoted partition ended.

mod comparison;
mod partition;
mod reader;
mod report;

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt, stream};
use highwater_client::Client;
use highwater_client::admin::{Mirror, MirroredTopic};
use highwater_client::internal::with_cached_leaders;
use highwater_common::mirror::FindingKind;
use highwater_common::units;

use self::comparison::Side;
use self::partition::{Expectation, Verdict};
use self::reader::RangeReader;
use super::source::SourceFlags;
use super::{Target, findings};
use crate::failure::Failure;
use crate::output;
use crate::progress::Progress;

/// The most partitions that share a pair of consumers.
const PARTITIONS_PER_JOB: usize = 100;
/// The most topics whose settings one request asks for.
const TOPICS_PER_REQUEST: usize = 100;

/// Arguments of `mirror verify`.
#[derive(clap::Args, Clone, Debug)]
#[command(
    after_help = "This command connects to the source itself, with the mirror's address, CA and user unless you name others. \
                        The cluster never reveals a password or a key, so give those again."
)]
pub struct VerifyArguments {
    #[command(flatten)]
    pub(super) target: Target,
    /// Names of topics (default: all).
    #[arg(value_name = "TOPIC")]
    topics: Vec<String>,
    /// Compare this many partitions at a time.
    #[arg(long, value_name = "NUMBER", default_value = "8", value_parser = units::number::<u8>(1))]
    parallel: u8,
    #[command(flatten)]
    source: SourceFlags,
}

/// The result for a partition, or why it could not be compared.
struct PartitionOutcome<'a> {
    topic: &'a str,
    partition: i32,
    verdict: Result<Verdict, String>,
}

/// Partitions that one pair of consumers compares, one after another.
type Job<'a> = Vec<(&'a MirroredTopic, i32)>;

struct Verifier {
    here: Client,
    source: Client,
    /// The number of partitions of each topic at the source.
    source_partitions: BTreeMap<String, i32>,
    compacted: BTreeSet<String>,
    begins_at_time: bool,
    progress: Progress,
}

/// Runs `mirror verify`.
pub(super) async fn run(arguments: VerifyArguments) -> Result<(), Failure> {
    let here = with_cached_leaders(arguments.target.client().await?);
    let mut mirror = here.admin().describe_mirror(&arguments.target.name).await?;
    choose_topics(&mut mirror, &arguments)?;
    let source = with_cached_leaders(arguments.source.connect(&mirror).await?);

    // With these two lists, the clients learn all leaders at once.
    here.admin().list_topics().await?;
    let topics = source.admin().list_topics().await.map_err(|error| Failure::from(error).about("the source"))?;
    let source_partitions = topics.into_iter().map(|topic| (topic.name, count(&topic.partitions))).collect();
    let compacted = compacted(&[&here, &source], &mirror.topics).await;

    let (progress, line) = Progress::start("records", None);
    let begins_at_time = mirror.setting("from").is_some();
    let verifier = Verifier { here, source, source_partitions, compacted, begins_at_time, progress };
    let parallel = usize::from(arguments.parallel);
    let jobs = stream::iter(verifier.jobs(&mirror.topics, parallel)).map(|job| verifier.run(job));
    let mut outcomes = jobs.buffer_unordered(parallel).concat().await;
    line.end();

    outcomes.sort_by_key(|outcome| (outcome.topic, outcome.partition));
    // These name the topics that the mirror lacks altogether.
    mirror.findings.retain(|finding| FindingKind::of(finding) == FindingKind::Topic && arguments.topics.is_empty());
    findings::warn(&mirror.findings);
    report::print(&outcomes, arguments.target.json)
}

fn count<T>(partitions: &[T]) -> i32 {
    i32::try_from(partitions.len()).expect("the index of a partition has 32 bits")
}

fn choose_topics(mirror: &mut Mirror, VerifyArguments { target, topics, .. }: &VerifyArguments) -> Result<(), Failure> {
    let subject = target.subject(&[]);
    for name in topics {
        if mirror.topics.binary_search_by(|topic| topic.name.cmp(name)).is_err() {
            return Err(Failure::NotFound(format!("{subject} has no topic {}", output::escaped(name))));
        }
    }
    if mirror.topics.is_empty() {
        return Err(Failure::NotFound(format!("{subject} has no topics, so there is nothing to compare")));
    }
    let chosen: BTreeSet<&String> = topics.iter().collect();
    mirror.topics.retain(|topic| chosen.is_empty() || chosen.contains(&topic.name));
    Ok(())
}

/// Returns the topics that are compacted on either side. One whose settings cannot be read gets the stricter comparison.
async fn compacted(clients: &[&Client], topics: &[MirroredTopic]) -> BTreeSet<String> {
    let names: Vec<String> = topics.iter().map(|topic| topic.name.clone()).collect();
    let mut compacted = BTreeSet::new();
    for client in clients {
        for names in names.chunks(TOPICS_PER_REQUEST) {
            let described = client.admin().describe_topic_configs(names).await.unwrap_or_default();
            for (name, settings) in names.iter().zip(described) {
                let policy = settings.into_iter().flatten().find(|setting| setting.name == "cleanup.policy");
                if policy.and_then(|policy| policy.value).is_some_and(|policy| policy.contains("compact")) {
                    compacted.insert(name.clone());
                }
            }
        }
    }
    compacted
}

impl Verifier {
    /// Distributes the partitions of either cluster round-robin over jobs. The partitions of a topic go to different
    /// jobs, because one topic may have most of the records.
    fn jobs<'a>(&self, topics: &'a [MirroredTopic], parallel: usize) -> Vec<Job<'a>> {
        let mut partitions = Vec::new();
        for topic in topics {
            let total = count(&topic.partitions).max(self.count_at_source(topic));
            partitions.extend((0..total).map(|partition| (topic, partition)));
        }
        let jobs = partitions.len().div_ceil(PARTITIONS_PER_JOB).max(parallel).min(partitions.len());
        (0..jobs).map(|first| partitions[first..].iter().step_by(jobs).copied().collect()).collect()
    }

    fn count_at_source(&self, topic: &MirroredTopic) -> i32 {
        self.source_partitions.get(&topic.name).copied().unwrap_or(0)
    }

    async fn run<'a>(&'a self, job: Job<'a>) -> Vec<PartitionOutcome<'a>> {
        let mut ours = Vec::new();
        let mut theirs = Vec::new();
        for &(topic, partition) in &job {
            if partition < count(&topic.partitions) {
                ours.push((topic.name.as_str(), partition));
            }
            if partition < self.count_at_source(topic) {
                theirs.push((topic.name.as_str(), partition));
            }
        }

        // In this order, our ends cannot be ahead of the source's.
        let mut here = RangeReader::new(&self.here, Side::Here, ours).await;
        let mut source = RangeReader::new(&self.source, Side::Source, theirs).await;

        let mut outcomes = Vec::new();
        for (topic, partition) in job {
            let verdict = self.verify(topic, partition, &mut source, &mut here).await;
            if verdict.is_err() {
                here.abandon((&topic.name, partition));
                source.abandon((&topic.name, partition));
            }
            outcomes.push(PartitionOutcome { topic: &topic.name, partition, verdict });
        }
        outcomes
    }

    async fn verify<'a>(
        &self,
        topic: &'a MirroredTopic,
        partition: i32,
        source: &mut RangeReader<'a>,
        here: &mut RangeReader<'a>,
    ) -> Result<Verdict, String> {
        if !self.source_partitions.contains_key(&topic.name) {
            return Err("the source lacks the topic, or hides it from this user".to_owned());
        }
        let place = (topic.name.as_str(), partition);
        let mirrored = usize::try_from(partition).ok().and_then(|at| topic.partitions.get(at));
        let expected = Expectation {
            place,
            is_compacted: self.compacted.contains(&topic.name),
            promoted_at: topic.is_promoted().then(|| mirrored.and_then(|mirrored| mirrored.copied_end).unwrap_or(0)),
            may_start_later: self.begins_at_time || topic.is_promoted(),
            here: here.first_log(place)?,
            source: source.first_log(place)?,
        };
        partition::verify(&expected, source, here, &self.progress).await
    }
}

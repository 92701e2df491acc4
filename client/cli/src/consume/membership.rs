//! `consume --group`: prints the records of assigned partitions, commits their offsets, and leaves the group at a signal.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use highwater_client::admin::{Admin, Operation};
use highwater_client::internal::ConsumerAheadExt;
use highwater_client::{
    Client, Consumer, ConsumerBuilder, ConsumerRecord, ErrorCode, GroupProtocol, OffsetAndMetadata, StartFrom,
    TopicPartition,
};
use highwater_common::position::Position;
use tokio::time::Instant;

use super::outlet::Outlet;
use super::stop::Stop;
use super::{ConsumeArguments, Gaps, Limits, Printer, warn_of_open_transaction};
use crate::failure::Failure;
use crate::output;

/// How long a member with `--exit` waits for partitions. A crashed member keeps its partitions until its session
/// expires, which takes 45 s by default.
const ASSIGNMENT_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a poll may wait while printed records are still in the pipe. It is short, because a rebalance redelivers
/// the records that the next program read during that time.
const PIPE_CHECK_INTERVAL: Duration = Duration::from_millis(5);

/// Arguments that make `consume` a member of a group.
#[derive(clap::Args, Clone, Debug)]
pub(super) struct Membership {
    /// Join this consumer group, and commit the records that the next program has read.
    #[arg(short, long, value_name = "GROUP", conflicts_with_all = super::conditions::FLAGS)]
    pub(super) group: Option<String>,
    /// Join with this group protocol.
    #[arg(long, value_enum, default_value_t, ignore_case = true, requires = "group")]
    protocol: Protocol,
    /// Join as a static member with this id, which keeps its partitions through a restart.
    #[arg(long, value_name = "ID", requires = "group")]
    instance_id: Option<String>,
    /// Read all topics whose whole names match; a group also reads matching topics that are created later.
    #[arg(long)]
    pub(super) regex: bool,
}

#[derive(clap::ValueEnum, Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Protocol {
    /// A member assigns the partitions.
    #[default]
    Classic,
    /// The node assigns the partitions (KIP-848).
    Consumer,
}

impl From<Protocol> for GroupProtocol {
    fn from(protocol: Protocol) -> Self {
        match protocol {
            Protocol::Classic => Self::Classic,
            Protocol::Consumer => Self::Consumer,
        }
    }
}

/// Prints records as a member of the group.
pub(super) async fn run(
    group: &str,
    client: &Client,
    arguments: &ConsumeArguments,
    printer: Printer,
    deadline: Option<Instant>,
) -> Result<(), Failure> {
    let limits = Limits::new(arguments, deadline);
    if limits.records == 0 {
        return Ok(());
    }
    if !arguments.membership.regex {
        check_topics(client, arguments).await?;
    }
    // The coordinator's own error would be about assignors.
    if client.admin().describe_share_group(group).await.is_ok() {
        return Err(Failure::error(format!(
            "{group} is a share group or a subscription: read a share group with --share in place of --group, or choose another name"
        )));
    }

    let admin = client.admin().isolation(arguments.isolation()?);
    let stop = Stop::new()?;
    let mut consumer = consumer(group, client, arguments).await?;
    let backlog = arguments.exit.then(|| Backlog {
        client: client.clone(),
        admin,
        ends: BTreeMap::new(),
        unassigned_since: Instant::now(),
    });
    let mut reader = GroupReader { printer, limits, stop, backlog, outlet: Outlet::new(), gaps: Gaps::default() };
    let read = reader.read(&mut consumer).await;
    let has_printed_all = reader.stop_fetching(&mut consumer).await && read.is_ok();
    let drained = reader.drain(&consumer).await;

    // Records that were not printed or not taken are not committed, so that the group reads them again.
    let GroupReader { printer, limits, mut stop, outlet, gaps, .. } = reader;
    let left = if has_printed_all && outlet.is_empty() { consumer.close().await } else { consumer.leave().await };
    outlet.close(&mut stop).await;
    warn_if_lost(left)?;
    gaps.check(read.and(drained))?;
    printer.check_all_decoded()?;

    if arguments.requires_all_records() && limits.records > 0 && limits.is_time_over() {
        return Err(limits.missing_records(&printer));
    }
    Ok(())
}

/// Fails if a topic cannot be described. Without `--exit`, a topic that does not exist yet is only reported.
async fn check_topics(client: &Client, arguments: &ConsumeArguments) -> Result<(), Failure> {
    for topic in &arguments.topics.all() {
        match client.admin().describe_topic(topic).await {
            Ok(_) => {}
            Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) && !arguments.exit => {
                eprintln!("highwater: topic {topic} does not exist yet; waiting for it");
            }
            Err(error) => return Err(error.needing(Operation::Read).into()),
        }
    }
    Ok(())
}

/// Takes the result of leaving the group, and turns an error about lost partitions into a warning. A rebalance just
/// before the end is not a failure, because the group redelivers the last records.
fn warn_if_lost(left: highwater_client::Result<()>) -> Result<(), Failure> {
    match left {
        Err(error) if error.kind() == highwater_client::Kind::Lost => eprintln!("highwater: {error}"),
        left => left?,
    }
    Ok(())
}

async fn consumer(group: &str, client: &Client, arguments: &ConsumeArguments) -> Result<Consumer, Failure> {
    let membership = &arguments.membership;
    let start = match (arguments.range().begin, arguments.range().end) {
        (Position::Earliest, None) => StartFrom::Earliest,
        (Position::Latest, None) => StartFrom::Latest,
        _ => {
            let why = "a group continues at its committed offsets: with --group, --offset can only be start or end";
            return Err(Failure::Usage(why.to_owned()));
        }
    };

    let mut builder = client.consumer().protocol(membership.protocol.into()).start_from(start);
    if membership.regex {
        builder = builder.pattern(arguments.topics.all().join("|"));
    } else {
        for topic in &arguments.topics.all() {
            builder = builder.topic(topic);
        }
    }

    let builder = arguments.connect.consumer(builder, |builder| with_flags(builder, group, membership, start))?;
    Ok(builder.isolation(arguments.isolation()?).build().await?)
}

/// Applies the group flags to a consumer builder. A flag overrides the properties file only if it differs from its
/// default.
fn with_flags(mut builder: ConsumerBuilder, group: &str, membership: &Membership, start: StartFrom) -> ConsumerBuilder {
    if let Some(id) = &membership.instance_id {
        builder = builder.instance_id(id);
    }
    if membership.protocol != Protocol::default() {
        builder = builder.protocol(membership.protocol.into());
    }
    if matches!(start, StartFrom::Latest) {
        builder = builder.start_from(start);
    }
    builder.group(group)
}

struct GroupReader {
    printer: Printer,
    limits: Limits,
    stop: Stop,
    /// With `--exit`, the records to read before it ends.
    backlog: Option<Backlog>,
    outlet: Outlet<Receipt>,
    gaps: Gaps,
}

/// The offset to commit once the next program in the pipeline has read a record.
struct Receipt {
    topic: Arc<str>,
    partition: i32,
    next: OffsetAndMetadata,
}

/// The records that a member with `--exit` must read: each partition up to the end offset that it had when it was first
/// assigned.
struct Backlog {
    client: Client,
    /// An admin client with the same isolation level as the consumer.
    admin: Admin,
    ends: BTreeMap<TopicPartition, i64>,
    /// When this member last had a partition, or started.
    unassigned_since: Instant,
}

impl Backlog {
    /// Whether every assigned partition was read up to its recorded end offset. A member without partitions waits for
    /// an assignment only until a timeout, because other members may have them all.
    async fn is_read(&mut self, consumer: &Consumer) -> Result<bool, Failure> {
        let assigned = consumer.assignment();
        if assigned.is_empty() {
            let is_over = self.unassigned_since.elapsed() >= ASSIGNMENT_TIMEOUT;
            if is_over {
                eprintln!(
                    "no partition was assigned within {ASSIGNMENT_TIMEOUT:?}: other members of the group have them all, \
                     one has stopped and its session has not expired yet, or an open transaction has offsets of the group \
                     (see `highwater txn list --state open`)"
                );
            }
            return Ok(is_over);
        }
        self.unassigned_since = Instant::now();

        self.add_ends(&assigned).await?;
        Ok(assigned.iter().all(|partition| self.is_at_end(consumer, partition)))
    }

    /// Looks up the ends of the partitions that this member has for the first time.
    async fn add_ends(&mut self, assigned: &[TopicPartition]) -> Result<(), Failure> {
        let mut new = Vec::new();
        let mut queries = Vec::new();
        for partition in assigned {
            if !self.ends.contains_key(partition) {
                new.push(partition.clone());
                queries.push((partition.topic.clone(), partition.partition, StartFrom::Latest));
            }
        }
        if new.is_empty() {
            return Ok(());
        }

        // In this order, only an open transaction puts an end below its high watermark.
        let high_watermarks = self.client.admin().list_offsets(&queries).await?;
        let ends = self.admin.list_offsets(&queries).await?;
        for ((partition, end), high_watermark) in new.into_iter().zip(ends).zip(high_watermarks) {
            if end.offset < high_watermark.offset {
                warn_of_open_transaction(&partition.topic, partition.partition, end.offset);
            }
            self.ends.insert(partition, end.offset);
        }
        Ok(())
    }

    fn is_at_end(&self, consumer: &Consumer, partition: &TopicPartition) -> bool {
        let Some(position) = consumer.position(&partition.topic, partition.partition) else { return false };
        self.ends.get(partition).is_some_and(|end| position >= *end)
    }
}

impl GroupReader {
    /// Prints until a limit is reached, the backlog is read, or a signal arrives.
    async fn read(&mut self, consumer: &mut Consumer) -> Result<(), Failure> {
        while self.limits.records > 0 {
            if self.outlet.is_written() {
                self.poll(consumer).await?;
            }
            if !self.outlet.is_written() {
                self.outlet.write().await?;
                self.limits.records_arrived();
            }
            self.mark_taken(consumer)?;

            // Checked between polls, which are short: to cancel a poll would lose the records that it has taken.
            if self.stop.is_requested() || self.limits.is_time_over() {
                break;
            }
            if output::is_closed() {
                return Err(Failure::OutputClosed);
            }
            if let Some(backlog) = &mut self.backlog
                && backlog.is_read(consumer).await?
            {
                break;
            }
        }
        Ok(())
    }

    /// Adds the next records to the outlet.
    async fn poll(&mut self, consumer: &mut Consumer) -> Result<(), Failure> {
        let (max_records, wait) = self.limits.next_poll();
        let polled = if self.outlet.is_empty() {
            consumer.poll(max_records, wait).await
        } else {
            consumer.poll_ahead(max_records, wait.min(PIPE_CHECK_INTERVAL)).await
        };

        match polled {
            Ok(records) => self.print(records).await,
            Err(error) if consumer.is_ended() => Err(error.into()),
            // The end of that partition will never be reached.
            Err(error) if self.backlog.is_some() && error.kind() == highwater_client::Kind::Corrupt => {
                Err(error.into())
            }
            // The member stays in its group. If it starts over in a new topic, old receipts must not count there.
            Err(error) => {
                self.gaps.report(&error);
                self.drain(consumer).await
            }
        }
    }

    async fn print(&mut self, records: Vec<ConsumerRecord>) -> Result<(), Failure> {
        if !records.is_empty() {
            self.limits.records_arrived();
        }

        for record in records {
            let next = OffsetAndMetadata::after(&record);
            let receipt = Receipt { topic: Arc::clone(&record.topic), partition: record.partition, next };
            self.outlet.print(&mut self.printer, record, receipt).await?;
            self.limits.records = self.limits.records.saturating_sub(1);
        }
        Ok(())
    }

    /// Pauses all partitions, so that the consumer passes no more gaps, and reports those that it has passed since the
    /// last poll. Returns false if a partition that was assigned meanwhile has returned a record, which is not printed.
    async fn stop_fetching(&mut self, consumer: &mut Consumer) -> bool {
        for assigned in consumer.assignment() {
            let _revoked = consumer.pause(&assigned.topic, assigned.partition);
        }

        while !consumer.is_ended() {
            match consumer.poll_ahead(1, Duration::ZERO).await {
                Ok(records) => return records.is_empty(),
                Err(error) => self.gaps.report(&error),
            }
        }
        true
    }

    /// Waits until the next program has taken all printed records. After a signal, it waits only for a moment.
    async fn drain(&mut self, consumer: &Consumer) -> Result<(), Failure> {
        while !self.outlet.is_empty() && !self.stop.is_overdue() {
            let advanced = self.outlet.advance().await;
            self.mark_taken(consumer)?;
            advanced?;
        }
        Ok(())
    }

    /// Lets the consumer commit the records that the next program has taken.
    fn mark_taken(&mut self, consumer: &Consumer) -> Result<(), Failure> {
        let receipts = self.outlet.taken()?;
        let mut offsets = BTreeMap::new();
        for run in receipts.chunk_by(|one, next| one.partition == next.partition && one.topic == next.topic) {
            let last = &run[run.len() - 1];
            offsets.insert(TopicPartition::new(&*last.topic, last.partition), last.next.clone());
        }

        // Without progress, `max.poll.interval.ms` passes, and other members take over from a program that hangs.
        if !offsets.is_empty() {
            consumer.mark_processed(&offsets);
        }
        Ok(())
    }
}

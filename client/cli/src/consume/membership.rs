//! `consume --group`: prints the records of assigned partitions, commits their offsets, and leaves the group at a signal.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_client::admin::{Admin, Operation};
use highwater_client::{
    Client, Consumer, ConsumerBuilder, ConsumerRecord, ErrorCode, GroupProtocol, StartFrom, TopicPartition,
};
use highwater_common::position::Position;
use tokio::time::Instant;

use super::{ConsumeArguments, Limits, Printer};
use crate::failure::Failure;
use crate::output;
use crate::signals::StopSignals;

/// How long a member with `--exit` waits for partitions. A group takes some seconds to form.
const ASSIGNMENT_TIMEOUT: Duration = Duration::from_secs(15);

/// Arguments that make `consume` a member of a group.
#[derive(clap::Args, Clone, Debug)]
pub(super) struct Membership {
    /// Join this consumer group, and commit the offsets of printed records.
    #[arg(short, long, value_name = "GROUP")]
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
    let signals = StopSignals::new()?;
    let mut consumer = consumer(group, client, arguments).await?;
    let backlog = arguments.exit.then(|| Backlog { admin, ends: BTreeMap::new(), unassigned_since: Instant::now() });
    let mut reader = GroupReader { printer, limits, signals, backlog };
    match reader.read(&mut consumer).await {
        Ok(()) => warn_if_lost(consumer.close().await)?,
        Err(failure) => {
            // Records that could not be printed are not committed, so that the group reads them again.
            warn_if_lost(consumer.leave().await)?;
            return Err(failure);
        }
    }

    if arguments.requires_all_records() && reader.limits.records > 0 && reader.limits.is_time_over() {
        return Err(reader.limits.missing_records(&reader.printer));
    }
    Ok(())
}

/// Fails if a topic cannot be described. Without `--exit`, it need not exist yet.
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

/// A rebalance just before the end is no failure: the group delivers the last records again.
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

/// Applies the flags that win over a file of properties. Their defaults do not.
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
    signals: StopSignals,
    /// With `--exit`, the records to read before it ends.
    backlog: Option<Backlog>,
}

/// Where each partition ended when this member got it.
struct Backlog {
    admin: Admin,
    ends: BTreeMap<TopicPartition, i64>,
    /// When this member last had a partition, or started.
    unassigned_since: Instant,
}

impl Backlog {
    /// Whether all of it was read. A member without partitions waits for some, but not for ever: other members may have them all.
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

        let ends = self.admin.list_offsets(&queries).await?;
        for (partition, end) in new.into_iter().zip(ends) {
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
            let (max_records, wait) = self.limits.next_poll();
            match consumer.poll(max_records, wait).await {
                Ok(records) => self.print(records).await?,
                Err(error) if consumer.is_ended() => return Err(error.into()),
                // The member stays in its group.
                Err(error) => eprintln!("highwater: {error}"),
            }

            // Checked between polls, which are short: to cancel a poll would lose the records that it has taken.
            if self.signals.have_arrived() || self.limits.is_time_over() {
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

    async fn print(&mut self, records: Vec<ConsumerRecord>) -> Result<(), Failure> {
        if !records.is_empty() {
            self.limits.records_arrived();
        }

        let mut out = Vec::new();
        for record in records {
            self.printer.print(record, &mut out).await?;
            self.limits.records = self.limits.records.saturating_sub(1);
        }
        output::write(&out)
    }
}

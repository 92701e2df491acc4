//! `consume --share`: prints records as a worker of a share group, and accepts each once the next program has it.

use std::time::Duration;

use highwater_client::admin::{Admin, ConfigChange, FORMATS, OffsetQuery, Operation, ShareGroupOffset};
use highwater_client::internal::ShareConsumerExt;
use highwater_client::{Client, ErrorCode, Isolation, ShareConsumer, ShareRecord, StartFrom, TopicPartition};
use highwater_common::position::{OffsetRange, Position, check_not_deleted, reset_offsets};
use highwater_common::subscription;
use tokio::time::Instant;

use super::outlet::Outlet;
use super::stop::Stop;
use super::{ConsumeArguments, Gaps, Limits, Printer, warn_of_open_transaction};
use crate::failure::Failure;
use crate::kinds::SettingSource;
use crate::{acl, output};

/// The setting that says where a group begins in a topic.
const START_SETTING: &str = "share.auto.offset.reset";
/// The setting that says whether a group gets the records of aborted transactions.
const ISOLATION_SETTING: &str = "share.isolation.level";
/// The feature level from which the cluster gives Highwater's own defaults to a share group that Highwater's client
/// creates.
const OWN_DEFAULTS_LEVEL: i16 = 17;
/// How long `--exit` waits for records while the lag is not known.
const UNKNOWN_LAG_WAIT: Duration = Duration::from_secs(5);
/// The shortest and the longest time between two renewals of locks. Each also reports the records that were taken.
const SHORTEST_RENEWAL: Duration = Duration::from_millis(200);
const LONGEST_RENEWAL: Duration = Duration::from_secs(1);

/// Prints records as a member of the share group.
pub(super) async fn run(
    group: &str,
    client: &Client,
    arguments: &ConsumeArguments,
    printer: Printer,
    deadline: Option<Instant>,
) -> Result<(), Failure> {
    let start = check_arguments(arguments)?;
    let limits = Limits::new(arguments, deadline);
    if limits.records == 0 {
        return Ok(());
    }
    let admin = client.admin();
    let topics = arguments.topics.all();
    check_group(&admin, group).await?;
    if let Some(isolation) = arguments.requested_isolation()? {
        check_isolation(&admin, group, isolation).await?;
    }
    for topic in &topics {
        admin.describe_topic(topic).await.map_err(|error| error.needing(Operation::Read))?;
    }

    let mut builder = client.share_consumer(group);
    for topic in &topics {
        builder = builder.topic(topic);
    }
    let builder = arguments.connect.share_consumer(builder)?;
    isolate_new_group(&admin, group).await?;
    begin_new_topics(&admin, group, &topics, start).await?;
    // This has to come before the first fetch, which moves a queue past the deleted records.
    let gaps = find_gaps(&admin, group, &topics).await?;
    let stop = Stop::new()?;
    let consumer = builder.build().await?;
    let mut worker = Worker { consumer, printer, limits, stop, outlet: Outlet::new() };
    let backlog = arguments.exit.then_some(ShareBacklog { client, group, topics: &topics });
    let worked = worker.work(backlog).await;

    let Worker { mut consumer, printer, limits, mut stop, outlet } = worker;
    for delivery in outlet.untaken() {
        consumer.give_back(delivery);
    }
    let closed = consumer.close().await;
    outlet.close(&mut stop).await;
    gaps.check(worked)?;
    closed?;
    printer.check_all_decoded()?;

    if arguments.requires_all_records() && limits.records > 0 && limits.is_time_over() {
        return Err(limits.missing_records(&printer));
    }
    Ok(())
}

/// Rejects an `--offset` range with an end, which a share group does not support. Returns the start position, if the
/// arguments give one.
fn check_arguments(arguments: &ConsumeArguments) -> Result<Option<Position>, Failure> {
    match arguments.offset {
        None => Ok(arguments.from_beginning.then_some(Position::Earliest)),
        Some(OffsetRange { begin, end: None }) => Ok(Some(begin)),
        Some(_) => {
            Err(Failure::Usage("with --share, --offset cannot have an end: stop with --num or --exit".to_owned()))
        }
    }
}

async fn check_group(admin: &Admin, group: &str) -> Result<(), Failure> {
    match admin.describe_subscription(group).await {
        Ok(_) => return Err(Failure::Usage(format!("{group} is a push subscription: name another group"))),
        Err(error) if subscription::is_absent(&error) => {}
        Err(error) => return Err(error.needing(Operation::Read).into()),
    }
    match admin.describe_group(group).await {
        Ok(description) if description.is_share_group() => Ok(()),
        Ok(_) => {
            Err(Failure::Usage(format!("{group} is a consumer group: join it with --group, or name another group")))
        }
        // The group is new, or its members read topics that this worker may not see.
        Err(error)
            if matches!(error.code(), Some(ErrorCode::GroupIdNotFound | ErrorCode::TopicAuthorizationFailed)) =>
        {
            Ok(())
        }
        Err(error) => Err(error.needing(Operation::Read).into()),
    }
}

/// Fails unless the group has the isolation that the arguments ask for. All its members have the same.
async fn check_isolation(admin: &Admin, group: &str, requested: Isolation) -> Result<(), Failure> {
    let settings = admin.describe_group_configs(group).await?;
    let is_new = is_new_group(admin, group).await;

    // A group that this command creates gets our default, which a listing shows only once the group exists.
    let setting = settings.iter().find(|entry| entry.name == ISOLATION_SETTING);
    let setting = setting.filter(|entry| !is_new || SettingSource::of(entry) == SettingSource::Group);
    let in_force: Option<Isolation> = setting.and_then(|entry| entry.value.as_deref()).map(str::parse).transpose()?;
    if requested == in_force.unwrap_or_default() {
        return Ok(());
    }

    let level = match requested {
        Isolation::ReadUncommitted => "read_uncommitted",
        Isolation::ReadCommitted => "read_committed",
    };
    Err(Failure::Usage(format!(
        "all members of a share group have the same isolation: \
         run `highwater group alter {} --set {ISOLATION_SETTING}={level}`",
        acl::quoted(group)
    )))
}

async fn is_new_group(admin: &Admin, group: &str) -> bool {
    let described = admin.describe_group(group).await;
    described.is_err_and(|error| error.code() == Some(ErrorCode::GroupIdNotFound))
}

/// Makes a group that does not exist yet leave out aborted records, if the cluster would not do that by default.
async fn isolate_new_group(admin: &Admin, group: &str) -> Result<(), Failure> {
    let features = admin.describe_features().await?;
    let has_own_defaults = features.get(FORMATS).is_some_and(|feature| feature.level >= OWN_DEFAULTS_LEVEL);
    if has_own_defaults || !is_new_group(admin, group).await || has_own_setting(admin, group, ISOLATION_SETTING).await {
        return Ok(());
    }

    let change = ConfigChange::Set(ISOLATION_SETTING.to_owned(), "read_committed".to_owned());
    admin.alter_group_configs(group, &[change], false).await.map_err(|error| {
        Failure::from(error).about(format!(
            "on this cluster, the new group {group} would get aborted records unless this command sets \
             {ISOLATION_SETTING}=read_committed"
        ))
    })
}

/// Sets where the group begins in the topics that it has not read yet: at `start`, or else as its own setting says, or else
/// at the first record, as every other `consume` does.
async fn begin_new_topics(
    admin: &Admin,
    group: &str,
    topics: &[String],
    start: Option<Position>,
) -> Result<(), Failure> {
    let new = new_topics(admin, group, topics).await?;
    if new.is_empty() {
        if start.is_some() {
            eprintln!("highwater: {group} continues where it is: `highwater group reset` moves it");
        }
        return Ok(());
    }
    // A worker that may not see the settings begins at the first record, which skips nothing.
    if start.is_none() && has_own_setting(admin, group, START_SETTING).await {
        return Ok(());
    }

    let begin = start.unwrap_or(Position::Earliest);
    let mut offsets = Vec::new();
    for topic in &new {
        for commit in reset_offsets(admin, topic, None, begin).await? {
            check_not_deleted(begin, commit.offset, topic, commit.partition, "--offset").map_err(Failure::Error)?;
            offsets.push(commit);
        }
    }
    match admin.alter_share_group_offsets(group, &offsets).await {
        Err(error) if error.code() == Some(ErrorCode::NonEmptyGroup) => {}
        result => return Ok(result?),
    }
    // Another worker may have started at the same time, and set them.
    let new = new_topics(admin, group, topics).await?.join(", ");
    if !new.is_empty() {
        let text = format!("{group} has members, so only its setting {START_SETTING} says where it begins in {new}");
        if start.is_some() {
            return Err(Failure::error(format!("{text}: stop them, or leave out --offset")));
        }
        eprintln!("highwater: {text}");
    }
    Ok(())
}

async fn new_topics(admin: &Admin, group: &str, topics: &[String]) -> Result<Vec<String>, Failure> {
    let offsets = queues_of(admin, group).await?;

    let mut new = Vec::new();
    for topic in topics {
        let has_begun = offsets.iter().any(|offset| offset.topic == *topic && offset.start.is_some());
        if !has_begun {
            new.push(topic.clone());
        }
    }
    Ok(new)
}

/// Reports the partitions in which retention or a trim has deleted records that the group had not finished.
async fn find_gaps(admin: &Admin, group: &str, topics: &[String]) -> Result<Gaps, Failure> {
    let mut queues = queues_of(admin, group).await?;
    // A queue without a lag may have no leader, and the other partitions should not wait for one.
    queues.retain(|queue| topics.contains(&queue.topic) && queue.lag.is_some());
    let lookups: Vec<_> =
        queues.iter().map(|queue| OffsetQuery::new(&queue.topic, queue.partition, StartFrom::Earliest)).collect();

    let mut gaps = Gaps::default();
    for (queue, log_start) in queues.iter().zip(admin.list_offsets_each(&lookups).await?) {
        if let (Some(start), Ok(log_start)) = (queue.start, log_start)
            && start < log_start.offset
        {
            gaps.add(format!(
                "offsets {start} to {} of {}-{} were deleted before {group} had finished them",
                log_start.offset - 1,
                queue.topic,
                queue.partition
            ));
        }
    }
    Ok(gaps)
}

/// Returns the queues of a share group. A group that does not exist yet has none.
async fn queues_of(admin: &Admin, group: &str) -> Result<Vec<ShareGroupOffset>, Failure> {
    match admin.share_group_offsets(group).await {
        Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => Ok(Vec::new()),
        queues => Ok(queues?),
    }
}

/// Whether a setting is set for the group. A worker that may not see the settings assumes that it is not.
async fn has_own_setting(admin: &Admin, group: &str, name: &str) -> bool {
    let settings = admin.describe_group_configs(group).await.unwrap_or_default();
    settings.iter().any(|entry| entry.name == name && SettingSource::of(entry) == SettingSource::Group)
}

/// With `--exit`, the records that the group has not finished.
struct ShareBacklog<'a> {
    client: &'a Client,
    group: &'a str,
    topics: &'a [String],
}

impl ShareBacklog<'_> {
    /// Whether all records are finished, apart from those behind an open transaction. If so, it names the transactions.
    async fn is_done(&self, idle: Duration) -> Result<bool, Failure> {
        let admin = self.client.admin();
        let mut queues = admin.share_group_offsets(self.group).await?;
        queues.retain(|queue| self.topics.contains(&queue.topic));
        let is_listed = |topic: &String| queues.iter().any(|queue| queue.topic == *topic);
        let is_known = self.topics.iter().all(is_listed) && queues.iter().all(|queue| queue.lag.is_some());
        if !is_known && idle < UNKNOWN_LAG_WAIT {
            return Ok(false);
        }

        // The records of a worker that has crashed are no lag while they back off.
        let depths = admin.queue_depths(self.group).await?;
        let mut blocked = Vec::new();
        for queue in &queues {
            let lag = queue.lag.unwrap_or(0);
            let depth = depths.get(&TopicPartition::new(&queue.topic, queue.partition)).copied().flatten().unwrap_or(0);
            if lag == 0 && depth == 0 {
                continue;
            }

            let Some(offset) = self.blocking_transaction(queue).await else { return Ok(false) };
            // New records also raise the depth above the earlier lag.
            if depth > lag && self.has_waiting_records(queue).await {
                return Ok(false);
            }
            blocked.push((queue, offset));
        }

        if !blocked.is_empty() && self.reads_uncommitted().await {
            return Ok(false);
        }
        for (queue, offset) in blocked {
            warn_of_open_transaction(&queue.topic, queue.partition, offset);
        }
        Ok(true)
    }

    /// Returns the first offset of an open transaction, if the queue has come to it and the partition's leader answers.
    async fn blocking_transaction(&self, queue: &ShareGroupOffset) -> Option<i64> {
        let start = queue.start?;
        let query = [(queue.topic.clone(), queue.partition, StartFrom::Latest)];

        // In this order, only an open transaction puts the last stable offset below the high watermark.
        let high_watermark = self.client.admin().list_offsets(&query).await.ok()?.pop()?.offset;
        let committed = self.client.admin().isolation(Isolation::ReadCommitted);
        let stable = committed.list_offsets(&query).await.ok()?.pop()?.offset;
        (stable <= start && stable < high_watermark).then_some(stable)
    }

    /// Whether the queue may have records that are backing off or delayed.
    async fn has_waiting_records(&self, queue: &ShareGroupOffset) -> bool {
        match self.client.admin().delayed_records(self.group).await {
            Ok(delayed) => delayed.contains_key(&TopicPartition::new(&queue.topic, queue.partition)),
            Err(_) => true,
        }
    }

    /// Whether the group gets the records of open transactions. A worker that may not see the settings assumes not.
    async fn reads_uncommitted(&self) -> bool {
        let settings = self.client.admin().describe_group_configs(self.group).await.unwrap_or_default();
        let setting = settings.iter().find(|entry| entry.name == ISOLATION_SETTING);
        setting.is_some_and(|entry| entry.value.as_deref() == Some("read_uncommitted"))
    }
}

struct Worker {
    consumer: ShareConsumer,
    printer: Printer,
    limits: Limits,
    stop: Stop,
    outlet: Outlet<ShareRecord>,
}

impl Worker {
    /// Prints until a limit is reached, the backlog is done, or a signal arrives.
    async fn work(&mut self, backlog: Option<ShareBacklog<'_>>) -> Result<(), Failure> {
        let mut idle_since = Instant::now();
        while self.limits.records > 0 {
            let (max_records, wait) = self.limits.next_poll();
            let records = match self.consumer.poll(max_records, wait).await {
                // The queue goes on past a batch that cannot be read.
                Err(error) if error.kind() == highwater_client::Kind::Corrupt => {
                    eprintln!("highwater: {error}");
                    Vec::new()
                }
                polled => polled?,
            };
            if !records.is_empty() {
                let printed = self.print(&records).await;
                let drained = self.drain().await;
                self.commit().await;
                printed.and(drained)?;
                self.limits.records_arrived();
                idle_since = Instant::now();
            } else if let Some(backlog) = &backlog
                && backlog.is_done(idle_since.elapsed()).await?
            {
                break;
            }

            if self.stop.is_requested() || self.limits.is_time_over() {
                break;
            }
            if output::is_closed() {
                return Err(Failure::OutputClosed);
            }
        }
        Ok(())
    }

    /// Queues records for output, up to the first one that does not fit the format or whose schema cannot be fetched.
    /// That record and the rest are given back to the share group, since no program has tried to process them.
    async fn print(&mut self, records: &[ShareRecord]) -> Result<(), Failure> {
        for (index, delivery) in records.iter().enumerate() {
            let printed = self.outlet.print(&mut self.printer, delivery.record.clone(), delivery.clone()).await;
            if printed.is_err() {
                for unprinted in &records[index..] {
                    self.consumer.give_back(unprinted);
                }
                return printed;
            }
            self.limits.records -= 1;
        }
        Ok(())
    }

    /// Accepts records as the next program takes them, until it has all. After a signal, it waits only for a moment.
    /// Renews the locks of the others meanwhile: a slow program may take longer than they last.
    async fn drain(&mut self) -> Result<(), Failure> {
        let mut renewal = self.next_renewal();
        let mut has_accepted = false;
        while !self.outlet.is_empty() && !self.stop.is_overdue() {
            if renewal <= Instant::now() {
                self.renew(std::mem::take(&mut has_accepted)).await;
                renewal = self.next_renewal();
            }

            let advanced = self.outlet.advance().await;
            for delivery in self.outlet.taken()? {
                self.consumer.accept(&delivery);
                has_accepted = true;
            }
            advanced?;
        }
        Ok(())
    }

    fn next_renewal(&self) -> Instant {
        let left = self.outlet.untaken().filter_map(|delivery| self.consumer.lock_time_left(delivery)).min();
        Instant::now() + left.map_or(LONGEST_RENEWAL, |left| left / 3).clamp(SHORTEST_RENEWAL, LONGEST_RENEWAL)
    }

    /// Renews the locks of the printed records, after storing the acceptances so far.
    async fn renew(&mut self, has_accepted: bool) {
        if has_accepted {
            self.commit().await;
        }
        for delivery in self.outlet.untaken() {
            self.consumer.renew(delivery);
        }
        self.consumer.give_back_buffered();
        // If this fails, so does the acceptance, which is reported.
        self.consumer.commit().await;
    }

    async fn commit(&mut self) {
        for error in self.consumer.commit().await.into_values().filter_map(Result::err) {
            eprintln!("highwater: the group may get printed records again: {error}");
        }
    }
}

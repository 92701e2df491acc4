//! Produce (key 0), versions 3 to 13: appends one batch to each partition. Version 10 added the current leader to the
//! response, version 13 replaced topic names by ids. Versions 0 to 2 are advertised, because librdkafka requires that,
//! but rejected.
//!
//! Most batches need microseconds on their way to the replica. A few have to be decompressed, have their schemas
//! validated, or wait for other nodes, which must not block a thread that serves sockets.
//!
//! So a batch passes through the types of [`stages`], and each step has a quick form that may leave the batch where it
//! is. If all batches of a request reach the last stage at once, [`handle`] submits them. Otherwise [`submit_slowly`]
//! finishes the remaining steps, and the connection's next request waits for it.
//!
//! Invariant: the batches of a connection reach their replicas in the order in which they arrived.

mod error;
mod options;
mod response;
mod stages;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::BytesMut;
use highwater_core::controller::security::quotas::QuotaKey;
use highwater_core::data::{DataMachine, Request, Shortage};
use highwater_features::server::Server;
use highwater_node::Replica;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::ProduceRequest;
use highwater_services::base::actions::Actions;
use highwater_services::base::by_topic::by_topic;
use highwater_services::base::traffic::Volume;
use highwater_services::prefix_limits::RESERVATION_WAIT;
use tokio::time::Instant;

use self::error::{ProduceError, Rejected};
use self::options::ProduceOptions;
use self::response::{Partitions, Submitted, answer, first_error};
use self::stages::{PartitionName, ReadyBatch, Reserved, Stage, Validated};
use super::schemas::Validator;
use crate::api::request::{Answer, RequestContext};

/// The state of a produce request after its batches were taken out of it. All lists of its batches are in the order of
/// `partitions`.
struct Submission {
    partitions: Partitions,
    options: ProduceOptions,
    /// How long the response waits for commits.
    timeout: Duration,
    throttle_time_ms: i32,
    /// Whether the request has `acks=0`.
    is_unanswered: bool,
}

/// A batch that has passed through validation, and may have to wait until its replica's replication backlog is sent.
enum Waiting {
    Validated(Validated),
    Reserved(Reserved),
}

pub(crate) fn handle(context: &RequestContext, request: ProduceRequest, actions: &mut Actions) -> Answer {
    let image = context.server.image();
    let rights = context.rights(&image);
    let options = ProduceOptions::of(&rights, &request);
    let throttle_time_ms = context.charge(QuotaKey::ProducerByteRate, record_bytes(&request) as f64);

    let named = request.topic_data.into_iter().flat_map(|topic| {
        let name = topic.name;
        let id = topic.topic_id;
        topic.partition_data.into_iter().map(move |partition| (name.clone(), id, partition.index, partition.records))
    });
    let mut partitions = by_topic(named);

    // The batches are in `ready` up to the first one that needs slow work. From then on, all are in `unfinished`.
    let mut ready = Vec::with_capacity(partitions.iter().map(|(_, _, batches)| batches.len()).sum());
    let mut unfinished = Vec::new();
    for (name, id, batches) in &mut partitions {
        for (partition, records) in batches {
            let target = PartitionName { name, id: *id, partition: *partition };
            match Stage::reached_at_once(&rights, &target, records.take().unwrap_or_default(), &options) {
                Ok(Stage::Reserved(batch)) if unfinished.is_empty() && !batch.replica().has_backlog() => {
                    ready.push(Ok(batch));
                }
                Err(rejected) if unfinished.is_empty() && !rejected.has_backlog() => ready.push(Err(rejected)),
                stage => {
                    unfinished.extend(ready.drain(..).map(|batch| batch.map(Stage::Reserved)));
                    unfinished.push(stage);
                }
            }
        }
    }

    let timeout = Duration::from_millis(u64::try_from(request.timeout_ms).unwrap_or(0));
    let submission = Submission { partitions, options, timeout, throttle_time_ms, is_unanswered: request.acks == 0 };
    if !unfinished.is_empty() {
        return Answer::Preparing(Box::pin(submit_slowly(context.clone(), submission, unfinished)));
    }
    submit(context, submission, ready, actions)
}

/// Returns the size of all batches of a request.
fn record_bytes(request: &ProduceRequest) -> usize {
    let partitions = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
    partitions.flat_map(|partition| &partition.records).map(BytesMut::len).sum()
}

/// Finishes the checks of all batches, waits for backlogs and for disk reservations, and then submits the batches.
async fn submit_slowly(
    context: RequestContext,
    mut submission: Submission,
    stages: Vec<Result<Stage, Rejected>>,
) -> Answer {
    let server = &context.server;

    // Each batch queues for a thread on its own, so that a request with many of them does not starve other producers.
    let mut validator = Validator::new(&context);
    let mut waiting = Vec::with_capacity(stages.len());
    for stage in stages {
        waiting.push(match stage {
            Ok(stage) => finish_checks(&context, &submission.options, &mut validator, stage).await,
            Err(rejected) => Err(rejected),
        });
    }

    let waits_since = Instant::now();
    let deadline = waits_since + Duration::from_millis(submission.options.timeout_ms);
    for batch in &mut waiting {
        if let Err(error) = wait_for_backlog(server, batch, deadline).await {
            *batch = Err(error.into());
        }
    }

    let deadline = Instant::now() + RESERVATION_WAIT;
    let mut ready = Vec::with_capacity(waiting.len());
    for batch in waiting {
        ready.push(match batch {
            Ok(Waiting::Validated(batch)) => Ok(batch.reserve(server, deadline).await),
            Ok(Waiting::Reserved(batch)) => Ok(batch),
            Err(rejected) => Err(rejected),
        });
    }
    submission.timeout = submission.timeout.saturating_sub(waits_since.elapsed());

    submission.options.clock = server.clock();
    server.cluster().act(|actions| submit(&context, submission, ready, actions))
}

/// Prepares a batch and validates its schemas, as far as that is still to be done.
async fn finish_checks(
    context: &RequestContext,
    options: &ProduceOptions,
    validator: &mut Validator<'_>,
    stage: Stage,
) -> Result<Waiting, Rejected> {
    let prepared = match stage {
        Stage::Checked(batch) => batch.prepare(context, options).await?,
        Stage::Prepared(batch) => batch,
        Stage::Validated(batch) => return Ok(Waiting::Validated(batch)),
        Stage::Reserved(batch) => return Ok(Waiting::Reserved(batch)),
    };
    prepared.validate(validator).await.map(Waiting::Validated)
}

/// Applies backpressure: waits until the partition's earlier records have been sent to a majority of its replicas. At
/// the deadline, a non-idempotent batch is dropped with an error, while an idempotent one is still appended.
async fn wait_for_backlog(
    server: &Server,
    batch: &Result<Waiting, Rejected>,
    deadline: Instant,
) -> Result<(), ProduceError> {
    // A late batch with sequence numbers is still appended, or the next one could overtake it. Its retries add nothing
    // to the log.
    let (replica, may_be_dropped) = match batch {
        Ok(Waiting::Validated(batch) | Waiting::Reserved(Reserved { batch, .. })) => {
            (&batch.target.replica, !batch.records.header.is_idempotent())
        }
        Err(Rejected::Shortage(replica, _)) => (replica, false),
        Err(Rejected::Error(_)) => return Ok(()),
    };
    if !replica.has_backlog() {
        return Ok(());
    }

    let ended = server.cluster().act(|actions| replica.when_backlog_ends(actions));

    let is_late = tokio::time::timeout_at(deadline, ended).await.is_err();
    if is_late && may_be_dropped {
        let message = "the records are not written, because earlier ones still wait for most replicas".to_owned();
        return Err(ProduceError::plain(ErrorCode::RequestTimedOut, message));
    }
    Ok(())
}

/// Submits each batch to its replica, and returns the answer that waits for their replies.
fn submit(
    context: &RequestContext,
    submission: Submission,
    batches: Vec<Result<Reserved, Rejected>>,
    actions: &mut Actions,
) -> Answer {
    let Submission { partitions, options, timeout, throttle_time_ms, is_unanswered } = submission;
    let submitted = batches.into_iter().map(|batch| match batch {
        Ok(batch) => Ok(submit_batch(&context.server, &options, batch, actions)),
        Err(Rejected::Shortage(replica, shortage)) => Ok(submit_shortage(&replica, &options, shortage, actions)),
        Err(Rejected::Error(error)) => Err(error),
    });
    let submitted = submitted.collect();

    if is_unanswered {
        return Answer::ErrorOnly(Box::pin(first_error(context.clone(), partitions, submitted)));
    }
    context.respond_later(answer(context.clone(), partitions, submitted, timeout, throttle_time_ms))
}

/// Submits a batch to its replica, if the disk still has space for it.
fn submit_batch(server: &Server, options: &ProduceOptions, reserved: Reserved, actions: &mut Actions) -> Submitted {
    let Reserved { batch: Validated { target, records, objection }, reservations } = reserved;
    let ReadyBatch { bytes, header, bad_timestamps } = records;
    let replica = &target.replica;

    // Other batches may have taken the free space since this one was checked.
    let mut write = None;
    if replica.serving().is_some() {
        match server.node().admit_records(replica.key(), bytes.len() as u64) {
            Ok(admitted) => write = Some(admitted),
            Err(reason) => return submit_shortage(replica, options, Shortage::Disk(reason), actions),
        }
    }

    let records = header.count.unsigned_abs().into();
    let key = replica.key();
    let volume = Volume { topic_id: key.topic_id, partition: key.partition, bytes: bytes.len() as u64, records };
    server.telemetry().metrics().records_in.fetch_add(records, Ordering::Relaxed);

    let request = Request::Produce {
        batch: bytes,
        header,
        acks: target.acks,
        bad_timestamps,
        objection,
        has_dead_letters: options.has_dead_letters,
        transaction: target.transaction,
    };
    let reply = actions.submit_batch(replica, request, options.clock);
    drop(write);
    Submitted { reply, volume, _reservations: reservations }
}

/// Submits the rejection of a batch for lack of disk space or memory to the replica's state machine. Otherwise the
/// machine would see the producer's next batch as a gap in its sequence numbers.
fn submit_shortage(
    replica: &Arc<Replica<DataMachine>>,
    options: &ProduceOptions,
    shortage: Shortage,
    actions: &mut Actions,
) -> Submitted {
    let reply = actions.submit_batch(replica, Request::RejectBatch(shortage), options.clock);
    Submitted { reply, volume: Volume::default(), _reservations: Vec::new() }
}

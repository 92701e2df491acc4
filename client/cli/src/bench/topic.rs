//! Creates and deletes the topics of benchmarks.

use highwater_client::ErrorCode;
use highwater_client::admin::NewTopic;
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::connect::Connect;
use crate::failure::Failure;

/// One day: the records of a benchmark that are not deleted expire.
const RETENTION_MS: &str = "86400000";

/// Creates a topic if it is missing, and returns whether it is new.
pub(super) async fn create(connect: &Connect, name: &str, partitions: i32, replication: i16) -> Result<bool, Failure> {
    let admin = connect.client().await?.admin();
    let topic = NewTopic::new(name).partitions(partitions).replication(replication);
    match admin.create_topic(topic.config("retention.ms", RETENTION_MS), false).await {
        Err(error) if error.code() == Some(ErrorCode::TopicAlreadyExists) => Ok(false),
        created => Ok(created.map(|()| true)?),
    }
}

/// Runs a benchmark until it ends or a signal interrupts it, and deletes its topic. Another signal stops waiting for that.
pub(super) async fn delete_after(
    connect: &Connect,
    name: &str,
    benchmark: impl Future<Output = Result<(), Failure>>,
) -> Result<(), Failure> {
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;

    let measured = tokio::select! {
        measured = benchmark => measured,
        failure = interrupted(&mut interrupt, &mut terminate) => Err(failure),
    };

    let delete =
        async { connect.client().await?.admin().delete_topic_without_backup(name).await.map_err(Failure::from) };
    tokio::select! {
        deleted = delete => deleted.and(measured),
        failure = interrupted(&mut interrupt, &mut terminate) => Err(failure),
    }
}

/// Waits for the next of two signals.
async fn interrupted(interrupt: &mut Signal, terminate: &mut Signal) -> Failure {
    tokio::select! {
        _ = interrupt.recv() => Failure::Interrupted(2),
        _ = terminate.recv() => Failure::Interrupted(15),
    }
}

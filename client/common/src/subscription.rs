//! Push subscriptions: their state and their settings as people read and write them, and replaying their records.

use std::time::Duration;

use highwater_client::admin::{Admin, CommittedOffset, DeliveryState, Subscription};
use highwater_client::{Error, ErrorCode, Isolation, Kind};
use tokio::time::{Instant, sleep};

use crate::position::{Position, instant, reset_offsets};
use crate::{units, wording};

/// The setting of a subscription that names the topic of its dead letters.
pub const SUBSCRIPTION_TOPIC_SETTING: &str = "dead_letter";
/// What the names of the settings for fixed headers begin with.
pub const HEADERS: &str = "headers.";
/// The setting that takes the place of `url` if the endpoint's address is a credential.
pub const SECRET_URL: &str = "secret_url";
/// How long the coordinator may take to learn of a pause, and the controller to take the request to resume.
const RETRY_TIME: Duration = Duration::from_secs(10);
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// Why a replay failed.
#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    /// The subscription runs, or is paused, as it was before.
    #[error(transparent)]
    Failed(#[from] Error),
    /// The subscription ran before, and is paused now.
    #[error("{}, and the subscription is still paused: {cause}", if *.is_reset { "the offsets are set" } else { "the offsets are not set" })]
    StillPaused { is_reset: bool, cause: Error },
}

/// Returns whether an error means that there is no such subscription, or that the cluster has none at all.
pub fn is_absent(error: &Error) -> bool {
    error.kind() == Kind::Protocol
        || matches!(error.code(), Some(ErrorCode::ResourceNotFound | ErrorCode::UnsupportedVersion))
}

/// Returns the state of the partition that is worst off.
pub fn state(subscription: &Subscription) -> DeliveryState {
    if subscription.is_paused {
        return DeliveryState::Paused;
    }
    if subscription.partitions.is_empty() {
        return DeliveryState::Unknown;
    }
    // A leader may not know yet that the subscription was resumed.
    let states = subscription.partitions.iter().map(|delivery| delivery.state);
    states.filter(|state| *state != DeliveryState::Paused).max().unwrap_or_default()
}

/// Says what is wrong and what to do, if a subscription is stopped or blocked.
pub fn advice(subscription: &Subscription) -> Option<String> {
    let name = &subscription.name;
    let state = state(subscription);
    let blocks = subscription.setting("exhausted") == Some("block");
    let has_dead_letter_topic = subscription.setting(SUBSCRIPTION_TOPIC_SETTING).is_some_and(|topic| !topic.is_empty());
    let advice = match state {
        DeliveryState::Stopped => "It resumes automatically once that is fixed",
        DeliveryState::Blocked if has_dead_letter_topic && !blocks => {
            "It continues by itself once its dead letters can be written"
        }
        DeliveryState::Blocked => {
            "A record has no attempts left: repair the endpoint, or let the record pass with `highwater subscription alter --dead-letter`"
        }
        _ => return None,
    };
    let partitions: Vec<_> = subscription.partitions.iter().filter(|delivery| delivery.state == state).collect();
    let error = partitions.iter().find_map(|delivery| delivery.last_error.as_ref());
    let error = error.map(|error| format!(": {}", error.trim_end_matches('.'))).unwrap_or_default();
    let partitions = wording::count(partitions.len(), "partition");
    Some(format!("subscription {name} is {} in {partitions}{error}. {advice}", state.name()))
}

/// Converts the value of a setting. Times and sizes may have a unit, as in `30s` or `1MiB`. The cluster checks the rest.
pub fn setting(name: &str, value: &str) -> Result<String, String> {
    let name = name.trim().to_ascii_lowercase();
    // The spaces around a text are part of it.
    if name.starts_with("filter.") || name.starts_with(HEADERS) {
        return Ok(value.to_owned());
    }
    let value = value.trim();
    let has_unit = units::has_unit(value);
    let converted = match name.rsplit_once('_') {
        Some((_, "ms")) if has_unit => units::span(value).map(|span| span.as_millis().to_string()),
        Some((_, "bytes")) if has_unit => units::size(value).map(|size| size.to_string()),
        _ => Ok(value.to_owned()),
    };
    converted.map_err(|why| format!("{name}: {why}"))
}

/// Parses where a replay begins: a time ago such as `2h`, a position of the command line, or a date.
pub fn replay_position(text: &str, now_ms: i64) -> Result<Position, String> {
    let text = text.trim();
    let word = if text.starts_with(char::is_alphabetic) { text.to_lowercase() } else { text.to_owned() };
    if let Ok(position) = Position::parse_argument(&word, now_ms) {
        return Ok(position);
    }
    if let Ok(time_ago) = instant(&format!("-{text}"), now_ms) {
        return Ok(Position::Time(time_ago));
    }
    if let Ok(time) = instant(text, now_ms) {
        return Ok(Position::Time(time));
    }
    Err(format!(
        "{text} is no position: write a time ago such as 2h, a time such as 2026-11-24T12:00:00Z, start or end"
    ))
}

/// Returns where a replay from a position begins, in all partitions of all topics of a subscription.
pub async fn replay_offsets(
    admin: &Admin,
    subscription: &Subscription,
    from: Position,
) -> Result<Vec<CommittedOffset>, Error> {
    // With an end beyond an open transaction, its records would be skipped.
    let isolation = subscription.setting("isolation").map_or(Ok(Isolation::ReadCommitted), str::parse)?;
    let admin = admin.clone().isolation(isolation);
    let mut offsets = Vec::new();
    for topic in subscription.topics() {
        match reset_offsets(&admin, topic, None, from).await {
            // It was deleted. If it is created again, it begins at its first record.
            Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => {}
            of_topic => offsets.extend(of_topic?),
        }
    }
    Ok(offsets)
}

/// Rejects a replay from an offset that is beyond the end of any partition. Such a number was probably meant as a
/// timestamp, and would skip all records.
pub fn check_replay(from: Position, offsets: &[CommittedOffset]) -> Result<(), String> {
    let Position::Offset(number) = from else { return Ok(()) };
    match offsets.iter().find(|commit| commit.offset < number) {
        Some(CommittedOffset { topic, partition, offset }) => Err(format!(
            "{number} is read as an offset, and partition {partition} of {topic} ends at {offset}: write a time as @{number} \
             or 2026-11-24T12:00:00Z, or write end to skip all records"
        )),
        None => Ok(()),
    }
}

/// Pauses a subscription, sets its offsets, and resumes it, also if that fails. One that was paused stays so.
///
/// The work continues if the future is dropped, so that a closed connection does not leave the subscription paused.
pub async fn replay(admin: &Admin, name: &str, offsets: &[CommittedOffset]) -> Result<(), ReplayError> {
    let admin = admin.clone();
    let name = name.to_owned();
    let offsets = offsets.to_vec();
    let work = tokio::spawn(async move { pause_and_reset(&admin, &name, &offsets).await });
    work.await.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
}

async fn pause_and_reset(admin: &Admin, name: &str, offsets: &[CommittedOffset]) -> Result<(), ReplayError> {
    if admin.describe_subscription(name).await?.is_paused {
        return Ok(set_offsets(admin, name, offsets).await?);
    }

    let reset = match admin.pause_subscription(name).await {
        Ok(()) => set_offsets(admin, name, offsets).await,
        // A request without an answer may have paused it.
        Err(error) if error.is_retriable() => Err(error),
        Err(error) => return Err(error.into()),
    };
    match retry(|| admin.resume_subscription(name)).await {
        Ok(()) => Ok(reset?),
        Err(cause) => Err(ReplayError::StillPaused { is_reset: reset.is_ok(), cause }),
    }
}

async fn set_offsets(admin: &Admin, name: &str, offsets: &[CommittedOffset]) -> Result<(), Error> {
    retry(|| admin.alter_share_group_offsets(name, offsets)).await
}

async fn retry<F: Future<Output = Result<(), Error>>>(request: impl Fn() -> F) -> Result<(), Error> {
    let deadline = Instant::now() + RETRY_TIME;
    loop {
        let Err(error) = request().await else { return Ok(()) };
        let may_pass = error.is_retriable() || error.code() == Some(ErrorCode::NonEmptyGroup);
        if !may_pass || Instant::now() >= deadline {
            return Err(error);
        }
        sleep(RETRY_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_times_and_sizes_have_units() {
        for (name, value, expected) in [
            ("timeout_ms", " 30s ", "30000"),
            ("Batch.Max_Bytes", "1MiB", "1048576"),
            ("start", "2h", "2h"),
            ("filter.key", " 7d", " 7d"),
            ("headers.x_ms", "7d", "7d"),
        ] {
            assert_eq!(setting(name, value).as_deref(), Ok(expected), "{name}");
        }
        assert!(setting("timeout_ms", "1GiB").is_err_and(|why| why.starts_with("timeout_ms: 1GiB")));
    }

    #[test]
    fn a_replay_begins_at_a_time_or_an_end() {
        const NOW: i64 = 1_800_000_000_000;
        let (two_hours_ago, november) = (Position::Time(NOW - 7_200_000), Position::Time(1_793_491_200_000));
        for (text, expected) in [
            ("2h", two_hours_ago),
            ("-2h", two_hours_ago),
            ("@-2h", two_hours_ago),
            ("2026-11-01", november),
            ("2026-11-01T00:00:00Z", november),
            (" Earliest", Position::Earliest),
            ("-10", Position::BeforeEnd(10)),
        ] {
            assert_eq!(replay_position(text, NOW), Ok(expected), "{text}");
        }
        assert!(["", "2M", "@-2M", "1:2"].iter().all(|text| replay_position(text, NOW).is_err()));
    }

    /// Somebody pastes a record's timestamp after `--from`. As an offset, it would skip the whole backlog.
    #[test]
    fn a_replay_from_beyond_the_end_is_rejected() {
        let end = [CommittedOffset { topic: "t".to_owned(), partition: 0, offset: 5 }];
        let check = |text| check_replay(replay_position(text, 0).expect("a position"), &end);
        assert!(check("1798291827555").is_err_and(|why| why.contains("@1798291827555")));
        assert_eq!(["5", "end", "@1798291827555"].map(check), [Ok(()), Ok(()), Ok(())]);
    }
}

//! The dead letters of a share group or a subscription.

use std::collections::BTreeMap;

use highwater_client::admin::{ConfigChange, ResourceType};
use highwater_common::dead_letters::{
    COPY_SETTING, DeadLetter, DeadLetterError, DeadLetters, GROUP_TOPIC_SETTING, Selection, prepare_group_topic,
    progress_group,
};
use highwater_common::json::console::{Letter, LetterList, Resent, UnsentLetter};
use highwater_common::json::http::{Encoding, Format};
use highwater_features::record_schemas::limits::DECODING_BYTES;
use highwater_features::record_schemas::{Decoder, SchemaIds};
use highwater_protocol::error_code::ErrorCode;
use serde::Deserialize;
use tokio::time::{Instant, timeout_at};

use super::limits::{LETTER_PREVIEW_BYTES, LETTER_READ_TIME, LETTERS, RESEND_TIME};
use super::{Answer, Caller, Changed, DONE, HttpError, Json, Query, allowed, answer, required};
use crate::http::records::stored;

impl From<DeadLetterError> for HttpError {
    fn from(error: DeadLetterError) -> Self {
        match error {
            DeadLetterError::Client(error) => error.into(),
            DeadLetterError::NotFound(message) => Self::new(ErrorCode::ResourceNotFound, message),
            DeadLetterError::Rejected(message) => Self::new(ErrorCode::PolicyViolation, message),
            DeadLetterError::TimedOut(message) => Self::new(ErrorCode::RequestTimedOut, message),
        }
    }
}

/// Returns the oldest dead letters of a group that still wait to be resent. With the parameter `all`, it returns the
/// oldest of all its dead letters.
pub(super) async fn list(caller: Caller, query: Query) -> Answer<LetterList> {
    let group = required(&query, "group")?;
    let source = match DeadLetters::find(&caller.client().await?, group, None).await {
        Err(DeadLetterError::NotFound(_)) => return answer(LetterList::default()),
        Err(DeadLetterError::Rejected(reason)) => {
            return answer(LetterList { missing: vec![reason], ..LetterList::default() });
        }
        found => found?,
    };
    let mut reader =
        source.read(if query.get("all").is_some() { &Selection::All } else { &Selection::Waiting }).await?;

    let deadline = Instant::now() + LETTER_READ_TIME;
    let mut letters = Vec::new();
    let mut missing = reader.merged.clone();
    let mut json_bytes = 0;
    while letters.len() <= LETTERS && json_bytes < DECODING_BYTES {
        let Ok(step) = timeout_at(deadline, reader.next()).await else {
            missing.push("the dead letters were not read to their end in time".to_owned());
            break;
        };
        let Some(mut step) = step? else { break };
        step.truncate(LETTERS + 1 - letters.len());
        let (described, bytes) = describe_all(&caller, step, DECODING_BYTES - json_bytes).await?;
        letters.extend(described);
        json_bytes += bytes;
    }

    let has_more = letters.len() > LETTERS || json_bytes >= DECODING_BYTES;
    letters.truncate(LETTERS);
    answer(LetterList {
        topic: source.topic.clone(),
        letters,
        has_more,
        allowed_on_progress: allowed::operations(&caller, ResourceType::Group, &progress_group(group)),
        missing,
    })
}

/// Converts dead letters for the console until their decoded JSON reaches the given byte limit. Also returns the bytes
/// of JSON written.
async fn describe_all(
    caller: &Caller,
    letters: Vec<DeadLetter>,
    max_bytes: usize,
) -> Result<(Vec<Letter>, usize), HttpError> {
    // The ids of a copy belong to the context of its original's topic.
    let mut ids = SchemaIds::default();
    for letter in &letters {
        ids.add(&letter.topic, &stored(letter.record.clone()));
    }
    let mut decoder = caller.decoder(ids).await?;

    let work = move || {
        let mut described = Vec::new();
        for letter in letters {
            if decoder.json_bytes() >= max_bytes {
                break;
            }
            described.push(describe(letter, &mut decoder));
        }
        (described, decoder.json_bytes())
    };
    caller.port.records.run_decoding(caller.memory.caller_id(), false, work).await
}

fn describe(letter: DeadLetter, decoder: &mut Decoder) -> Letter {
    let id = letter.id().to_string();
    let topic = letter.record.topic.clone();
    let partition = letter.record.partition;
    let format = Format { encoding: Encoding::SchemaText, preview: LETTER_PREVIEW_BYTES };
    let record = format.json(&topic, partition, &decoder.decode(&letter.topic, stored(letter.record)));
    Letter {
        id,
        topic: letter.topic,
        partition: letter.partition,
        offset: letter.offset.into(),
        attempts: letter.delivery_count,
        reason: letter.reason,
        is_copy: letter.is_copy,
        is_kept: letter.is_kept,
        record: serde_json::from_slice(&record).expect("a record is written as JSON"),
    }
}

#[derive(Deserialize)]
pub(super) struct Resend {
    group: String,
    /// The dead letters to resend, or `None` for all that are waiting.
    letter: Option<String>,
    may_copy: bool,
}

/// Resends dead letters. Returns how many had each outcome, and the reasons for the first ones that were not sent.
pub(super) async fn resend(caller: Caller, Json(Resend { group, letter, may_copy }): Json<Resend>) -> Answer<Resent> {
    // Copies get their timestamps from the host's clock, and retention might delete them at once.
    if may_copy && caller.server.clock().skew_ms != 0 {
        let message = "the clock of this node is wrong: use the console of another node";
        return Err(HttpError::new(ErrorCode::BrokerNotAvailable, message));
    }

    let chosen = letter.map(|letter| letter.parse()).transpose().map_err(HttpError::invalid)?;
    let selection = chosen.map_or(Selection::Waiting, |range| Selection::Chosen(vec![range]));
    let source = DeadLetters::find(&caller.client().await?, &group, None).await?;
    let mut resender = source.resend(&selection, may_copy).await?;

    let deadline = Instant::now() + RESEND_TIME;
    let mut counts = BTreeMap::<_, u64>::new();
    let mut unsent = Vec::new();
    // The caller has to learn what was sent before an error.
    let stopped = loop {
        let step = match resender.next().await {
            Ok(Some(step)) => step,
            Ok(None) => break resender.merged().first().cloned(),
            Err(error) => break Some(error.to_string()),
        };
        for (letter, outcome) in step {
            *counts.entry(outcome.name()).or_default() += 1;
            if unsent.len() < LETTERS
                && let Some(reason) = outcome.reason()
            {
                unsent.push(UnsentLetter { id: letter.id().to_string(), reason: reason.to_owned() });
            }
        }
        if Instant::now() >= deadline {
            break Some(format!("one request sends letters for {} s: repeat it for the rest", RESEND_TIME.as_secs()));
        }
    };
    answer(Resent { counts, unsent, stopped })
}

#[derive(Deserialize)]
pub(super) struct DeadLetterTopicBody {
    group: String,
    topic: String,
}

/// Turns the dead letters of a share group on.
pub(super) async fn turn_on(
    caller: Caller,
    Json(DeadLetterTopicBody { group, topic }): Json<DeadLetterTopicBody>,
) -> Changed {
    let admin = caller.client().await?.admin();
    let changes = [
        ConfigChange::Set(GROUP_TOPIC_SETTING.to_owned(), topic.clone()),
        ConfigChange::Set(COPY_SETTING.to_owned(), "true".to_owned()),
    ];
    // A name that the group cannot have creates no topic.
    admin.alter_group_configs(&group, &changes, true).await?;
    prepare_group_topic(&admin, &group, &topic, false).await?;
    admin.alter_group_configs(&group, &changes, false).await?;
    DONE
}

//! Builds the causes of rebalances from members and their requests.

use std::collections::BTreeSet;

use highwater_protocol::message::describe_rebalances_response::DescribedCause;
use highwater_protocol::message::join_group_request::JoinGroupRequestProtocol;
use highwater_protocol::rebalance::CauseKind;

use super::limits::{CAUSE_NAME_BYTES, CAUSE_TEXT_BYTES};
use crate::group::embedded;

/// The member that causes a rebalance.
pub(in crate::group) struct Actor<'a> {
    pub(in crate::group) member_id: &'a str,
    pub(in crate::group) instance_id: Option<&'a str>,
    pub(in crate::group) client_id: &'a str,
    pub(in crate::group) client_host: &'a str,
    pub(in crate::group) rebalance_timeout_ms: i32,
}

impl Actor<'_> {
    /// Returns a cause that names this member, with the `reason` that its client has sent. The history sets its time.
    pub(in crate::group) fn cause(&self, kind: CauseKind, reason: Option<&str>) -> DescribedCause {
        DescribedCause {
            kind: kind.number(),
            time_ms: 0,
            member_id: cut(self.member_id, CAUSE_NAME_BYTES),
            instance_id: cut(self.instance_id.unwrap_or_default(), CAUSE_NAME_BYTES),
            client_id: cut(self.client_id, CAUSE_NAME_BYTES),
            client_host: cut(self.client_host.trim_start_matches('/'), CAUSE_NAME_BYTES),
            rebalance_timeout_ms: self.rebalance_timeout_ms,
            reason: cut(reason.unwrap_or_default(), CAUSE_TEXT_BYTES),
        }
    }
}

/// Returns the cause of a rebalance that no member has caused.
pub(super) fn topics_changed() -> DescribedCause {
    DescribedCause { kind: CauseKind::TopicsChanged.number(), ..DescribedCause::default() }
}

/// Returns the topics that a classic member subscribes to, or `None` if its metadata is not that of a consumer.
pub(in crate::group) fn topics_of(protocols: &[JoinGroupRequestProtocol]) -> Option<BTreeSet<String>> {
    let topics = embedded::read_subscribed_topics(&protocols.first()?.metadata).ok()?;
    Some(topics.into_iter().collect())
}

/// Returns the beginning of a text, with at most `max_bytes`.
pub(super) fn cut(text: &str, max_bytes: usize) -> String {
    text[..text.floor_char_boundary(max_bytes)].to_owned()
}

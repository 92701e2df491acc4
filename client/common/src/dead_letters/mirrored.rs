//! The letters that a mirror copies from its source. They belong to the source: once they are changed here, the mirror
//! no longer copies the position of their group.

use std::collections::BTreeMap;

use highwater_client::admin::{Admin, FailedRecords};
use highwater_client::{Error, Kind};

use super::kept::KeptLetters;
use super::{DeadLetterError, DeadLetters};

/// The mirrored topics that are not promoted yet, each with the name of its mirror.
#[derive(Debug, Default)]
pub(crate) struct MirroredTopics(BTreeMap<String, String>);

impl MirroredTopics {
    /// Fetches the mirrored topics from the cluster. The result is empty for Apache Kafka, and for a client that may
    /// not see mirrors.
    pub(crate) async fn describe(admin: &Admin) -> Result<Self, Error> {
        let mirrors = match admin.describe_mirrors().await {
            Err(error) if matches!(error.kind(), Kind::Protocol | Kind::Denied) => Vec::new(),
            mirrors => mirrors?,
        };

        let mut topics = BTreeMap::new();
        for mirror in &mirrors {
            for topic in mirror.topics.iter().filter(|topic| !topic.is_promoted()) {
                topics.insert(topic.name.clone(), mirror.name.clone());
            }
        }
        Ok(Self(topics))
    }

    /// Returns the mirror that copies these failed records. A queue that workers have used here has a leader epoch, and
    /// is no longer copied.
    pub(crate) fn mirror_of(&self, range: &FailedRecords) -> Option<&String> {
        self.0.get(&range.topic).filter(|_| range.leader_epoch.is_none())
    }
}

impl DeadLetters {
    /// Checks that no mirror copies the kept letters, nor with `includes_topic` the dead-letter topic.
    pub(super) async fn check_not_mirrored(
        &self,
        kept: &KeptLetters,
        includes_topic: bool,
    ) -> Result<(), DeadLetterError> {
        let mirrored = MirroredTopics::describe(&self.client.admin()).await?;
        let topic = self.topic.as_ref().filter(|_| includes_topic);
        let of_topic = topic.and_then(|topic| mirrored.0.get(topic));
        let of_kept = kept.ranges.iter().find_map(|range| mirrored.mirror_of(range));

        let Some(mirror) = of_topic.or(of_kept) else { return Ok(()) };
        Err(DeadLetterError::Rejected(format!(
            "mirror {mirror} copies these dead letters: resend or discard them in its source cluster, or promote it first"
        )))
    }
}

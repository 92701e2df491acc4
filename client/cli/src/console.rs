//! What the console shares with the commands, so that both accept the same input and do the same with it.

use highwater_client::admin::{Admin, CommittedOffset};

use crate::offsets::OffsetSpec;
use crate::partitions::Partitions;
use crate::{group, now_ms, quota, user};

/// Returns the offsets that `group reset` would set in a topic. `partitions` and `to` are written as for its flags.
pub async fn reset_offsets(
    admin: &Admin,
    topic: &str,
    partitions: Option<&str>,
    to: &str,
) -> Result<Vec<CommittedOffset>, String> {
    let (partitions, to) = (partitions.map(Partitions::parse).transpose()?, OffsetSpec::parse(to, now_ms())?);
    group::new_offsets(admin, topic, partitions.as_ref(), to).await.map_err(|failure| failure.to_string())
}

/// Parses the value of a quota's limit, such as `10MiB`.
pub fn quota_limit(name: &str, value: &str) -> Result<f64, String> {
    quota::limit(&format!("{name}={value}")).map(|(_, value)| value)
}

/// Checks the name of a new user.
pub fn check_user_name(name: &str) -> Result<(), String> {
    user::new_user(name).map(drop).map_err(|why| format!("user name {name:?}: {why}"))
}

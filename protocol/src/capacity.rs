//! How much a Highwater cluster stores. The controller refuses more, and loads whatever is stored already. Clients can check
//! a whole plan against these before its first change.

/// Most ACLs of a cluster.
pub const MAX_ACLS: usize = 200_000;
/// Most users with a password.
pub const MAX_USERS: usize = 100_000;
/// Most users in one ImportUsers request.
pub const MAX_IMPORTED_USERS: usize = 1000;
/// Most users who keep an old password beside their new one.
pub const MAX_ROTATIONS: usize = 10_000;
/// Longest time for which one request keeps an old password valid.
pub const MAX_OVERLAP_DAYS: i64 = 90;
/// Most members of all groups of users together.
pub const MAX_GROUP_MEMBERS: usize = 100_000;
/// Most members in one AlterUserGroups request.
pub const MAX_ALTERED_MEMBERS: usize = 1000;
/// Most users, client ids, pairs of both and addresses that have quotas.
pub const MAX_QUOTAS: usize = 100_000;
/// Length limit of the names in an ACL or a quota, of a user's name, and of the name of a group with settings.
pub const NAME_BYTES: usize = 1024;
/// Limit of replicas per broker, on average. Any client can create topics through a metadata request.
pub const MAX_REPLICAS_PER_BROKER: usize = 50_000;

/// Checks that a name is within the length limit. The error describes the name as `what`, and does not repeat the name
/// itself.
pub fn check_length(what: &str, name: &str) -> Result<(), String> {
    if name.len() <= NAME_BYTES {
        return Ok(());
    }
    Err(format!("{what} has {} bytes, and the limit is {NAME_BYTES}: choose a shorter one", name.len()))
}

//! AlterUserGroups, and the members that a restore or a mirror adds.

use highwater_protocol::capacity::{MAX_ALTERED_MEMBERS, MAX_GROUP_MEMBERS};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::AlterUserGroupsRequest;
use highwater_protocol::user_group::{check_member, check_name};

use super::stored::MemberChange;
use crate::controller::change::{Change, Kind};
use crate::controller::errors::rejected;
use crate::controller::image::Image;
use crate::controller::item_budget::ItemBudget;
use crate::rejection::Rejection;

/// AlterUserGroups.
pub(in crate::controller) fn alter(
    image: &Image,
    request: &AlterUserGroupsRequest,
    free_bytes: usize,
) -> (Vec<Change>, Result<(), Rejection>) {
    match requested(request).and_then(|members| changes(image, members, free_bytes)) {
        Ok(_) if request.validate_only => (Vec::new(), Ok(())),
        Ok(changes) => (changes, Ok(())),
        Err(rejection) => (Vec::new(), rejected(rejection)),
    }
}

/// Checks the members of a request, a mirror or a backup. Makes all changes or none, because one group may deny what
/// another allows.
pub(in crate::controller) fn changes(
    image: &Image,
    members: Vec<MemberChange>,
    free_bytes: usize,
) -> Result<Vec<Change>, Rejection> {
    let mut groups = image.security.user_groups.clone();
    let mut changes = Vec::new();
    for member in members {
        check_name(&member.group).map_err(invalid)?;
        check_member(&member.principal).map_err(invalid)?;
        match (groups.contains(&member.group, &member.principal), member.is_removed) {
            (true, false) | (false, true) => continue,
            (false, false) => ItemBudget::new(groups.member_count, MAX_GROUP_MEMBERS, "members of groups")
                .within_memory(free_bytes)
                .take()?,
            (true, true) => {}
        }
        groups.fold(member.clone());
        changes.push(Kind::GroupMember(member).into());
    }
    Ok(changes)
}

fn requested(request: &AlterUserGroupsRequest) -> Result<Vec<MemberChange>, Rejection> {
    let count = request.members.len();
    if count > MAX_ALTERED_MEMBERS {
        return Err(invalid(format!(
            "the request has {count} members, and the limit is {MAX_ALTERED_MEMBERS}: send several"
        )));
    }
    let members = request.members.iter().map(|member| MemberChange {
        group: member.group.clone(),
        principal: member.principal.clone(),
        is_removed: member.is_removed,
        source: String::new(),
    });
    Ok(members.collect())
}

fn invalid(message: String) -> Rejection {
    Rejection::new(ErrorCode::InvalidRequest, message)
}

//! Members of classic groups: JoinGroup (key 11), SyncGroup (14), Heartbeat (12), LeaveGroup (13).

use highwater_core::group::{Join, requests};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::leave_group_request::MemberIdentity;
use highwater_protocol::message::{
    HeartbeatRequest, HeartbeatResponse, JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest, LeaveGroupResponse,
    SyncGroupRequest, SyncGroupResponse,
};
use highwater_services::base::actions::Actions;

use super::{check_group, coordinator_reply, submit};
use crate::api::request::{Answer, RequestContext};

/// First version in which the protocol may be null.
const NULLABLE_PROTOCOL: i16 = 7;
/// First version in which SyncGroup must name the protocol.
const NAMES_PROTOCOL: i16 = 5;
/// First version with several members per LeaveGroup.
const MANY_LEAVE: i16 = 3;
/// Maximum length in bytes of the client's name at the beginning of a member id.
const MAX_PREFIX_BYTES: usize = 249;

pub(crate) fn join(context: &RequestContext, request: JoinGroupRequest, actions: &mut Actions) -> Answer {
    let group = request.group_id.clone();
    let member = request.member_id.clone();
    let client_id = context.client_id.clone().unwrap_or_default();
    let name = request.group_instance_id.as_ref().unwrap_or(&client_id);
    let new_member_id = format!("{}-{}", prefix(name), context.server.node().random_id());
    let join = Join { request, version: context.version, client_id, client_host: context.client_host(), new_member_id };
    let waiting = check_group(context, Operation::Read, &group)
        .and_then(|()| submit(context, &group, requests::Join(join), actions));
    let version = context.version;
    context.respond_later(async move {
        let mut response = match coordinator_reply(waiting).await {
            Ok(response) => response,
            Err(code) => JoinGroupResponse {
                error_code: code.number(),
                member_id: member,
                protocol_name: None,
                protocol_type: None,
                ..JoinGroupResponse::default()
            },
        };
        if version < NULLABLE_PROTOCOL {
            response.protocol_name.get_or_insert_default();
        }
        response
    })
}

/// Truncates a client's name for use as the prefix of a member id. The name may be as long as the protocol allows for a
/// string, and the member id must stay within that limit too.
fn prefix(name: &str) -> &str {
    &name[..name.floor_char_boundary(MAX_PREFIX_BYTES)]
}

pub(crate) fn sync(context: &RequestContext, request: SyncGroupRequest, actions: &mut Actions) -> Answer {
    let group = request.group_id.clone();
    let is_partial = request.protocol_type.is_none() || request.protocol_name.is_none();
    let is_whole = if context.version >= NAMES_PROTOCOL && is_partial {
        Err(ErrorCode::InconsistentGroupProtocol)
    } else {
        Ok(())
    };
    let may_sync = check_group(context, Operation::Read, &group);
    let waiting = is_whole.and(may_sync).and_then(|()| submit(context, &group, requests::Sync(request), actions));
    context.respond_later(async move {
        match coordinator_reply(waiting).await {
            Ok(response) => response,
            Err(code) => SyncGroupResponse {
                error_code: code.number(),
                protocol_type: None,
                protocol_name: None,
                ..SyncGroupResponse::default()
            },
        }
    })
}

pub(crate) fn heartbeat(context: &RequestContext, request: HeartbeatRequest, actions: &mut Actions) -> Answer {
    let group = request.group_id.clone();
    let waiting = check_group(context, Operation::Read, &group)
        .and_then(|()| submit(context, &group, requests::Heartbeat(request), actions));
    context.respond_later(async move {
        match coordinator_reply(waiting).await {
            Ok(response) => response,
            Err(code) => HeartbeatResponse { error_code: code.number(), ..HeartbeatResponse::default() },
        }
    })
}

pub(crate) fn leave(context: &RequestContext, mut request: LeaveGroupRequest, actions: &mut Actions) -> Answer {
    let group = request.group_id.clone();
    let version = context.version;
    if version < MANY_LEAVE {
        let member_id = std::mem::take(&mut request.member_id);
        request.members = vec![MemberIdentity { member_id, ..MemberIdentity::default() }];
    }
    let waiting = check_group(context, Operation::Read, &group)
        .and_then(|()| submit(context, &group, requests::Leave(request), actions));
    context.respond_later(async move {
        let mut response = match coordinator_reply(waiting).await {
            Ok(response) => response,
            Err(code) => LeaveGroupResponse { error_code: code.number(), ..LeaveGroupResponse::default() },
        };
        if version < MANY_LEAVE
            && let Some(member) = std::mem::take(&mut response.members).first()
        {
            response.error_code = member.error_code;
        }
        response
    })
}

//! AlterMirrors (key 32011): creates, alters, pauses, resumes, promotes or deletes one mirror, or has it copy topics again.

use std::sync::Arc;

use highwater_core::controller::mirrors::{Action, CONFLICT, Edit, Mirror, Pause, not_found, own_topic};
use highwater_core::rejection::Rejection;
use highwater_features::mirror::promotion::Attempt;
use highwater_features::mirror::settings::without_secrets;
use highwater_features::mirror::{self, Source};
use highwater_features::server::Server;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::{AlterMirrorsRequest, AlterMirrorsResponse};
use highwater_protocol::mirror::MirrorOperation;
use highwater_services::base::actions::Actions;
use highwater_services::base::limits::{CONTROLLER_CHECK, CONTROLLER_WAIT};
use tokio::time::Instant;

use super::{require, settings};
use crate::api::request::changes::{Change, ChangeRequest, change};
use crate::api::request::{Answer, RequestContext};

pub(crate) fn handle(context: &RequestContext, request: AlterMirrorsRequest, _: &mut Actions) -> Answer {
    if let Err(denial) = require(context, Operation::Alter) {
        return context.respond(&failed(denial, AlterMirrorsResponse::default()));
    }
    let server = Arc::clone(&context.server);
    let is_promotion = request.operation == MirrorOperation::Promote.number();
    let response = async move {
        let deadline = Instant::now() + CONTROLLER_WAIT;
        loop {
            let mut response = AlterMirrorsResponse::default();
            match operate(&server, &request, &mut response).await {
                Ok(()) => return response,
                // Another change came first. All checks begin again with its result.
                Err(Rejection { code: CONFLICT, .. }) if Instant::now() < deadline => {
                    tokio::time::sleep(CONTROLLER_CHECK).await
                }
                Err(Rejection { code: CONFLICT, message: why }) => {
                    return failed(Rejection::new(ErrorCode::OperationNotAttempted, why), response);
                }
                Err(rejection) => return failed(rejection, response),
            }
        }
    };
    // A promotion must end when its client hangs up, and a connection does not notice that during an exclusive request.
    if is_promotion { context.respond_later(response) } else { context.respond_exclusively(response) }
}

fn failed(Rejection { code, message }: Rejection, response: AlterMirrorsResponse) -> AlterMirrorsResponse {
    AlterMirrorsResponse { error_code: code.number(), error_message: Some(format!("{message:.4000}")), ..response }
}

async fn operate(
    server: &Arc<Server>,
    request: &AlterMirrorsRequest,
    response: &mut AlterMirrorsResponse,
) -> Result<(), Rejection> {
    use MirrorOperation::{Alter, Create, Delete, Pause, Promote, Resume, Resync};

    let operation = operation(request).map_err(|why| Rejection::new(ErrorCode::InvalidRequest, why))?;
    if operation == Create {
        return settings::create(server, request, response).await;
    }

    let mirror = &stored(server, &request.name)?;
    response.source_cluster_id.clone_from(&mirror.source_cluster_id);
    let topics = &request.topics[..];
    let is_dry_run = request.validate_only;
    let mut attempt = Attempt { mirrors: server.mirrors(), mirror, topics, is_dry_run, ends: &mut response.ends };
    match operation {
        Create | Alter => settings::alter(server, request, mirror, response).await,
        Pause => pause(server, request, mirror, true).await,
        Resume => resume(server, request, mirror).await,
        Promote if request.force => attempt.forced().await,
        Promote => attempt.planned().await,
        Delete if request.force => {
            attempt.forced().await?;
            if is_dry_run { Ok(()) } else { apply(server, request, mirror, Action::Delete(())).await }
        }
        Delete => apply(server, request, mirror, Action::Delete(())).await,
        Resync => resync(server, request, mirror).await,
    }
}

/// Returns the operation of an AlterMirrors request. Fails if it is unknown, or if the request's topics and settings do
/// not suit it.
fn operation(request: &AlterMirrorsRequest) -> Result<MirrorOperation, String> {
    use MirrorOperation::{Alter, Create, Delete, Resync};

    let Some(operation) = MirrorOperation::from_number(request.operation) else {
        return Err(format!("unknown operation {}: upgrade the nodes", request.operation));
    };

    let takes_topics = !matches!(operation, Create | Alter | Delete);
    if !takes_topics && !request.topics.is_empty() {
        return Err(format!("{} takes no list of topics", operation.name()));
    }
    let takes_settings = matches!(operation, Create | Alter);
    if !takes_settings && !request.settings.is_empty() {
        return Err(format!("{} takes no settings", operation.name()));
    }
    if operation == Resync && request.topics.is_empty() {
        return Err("name the topics to copy again".to_owned());
    }
    Ok(operation)
}

fn stored(server: &Server, name: &str) -> Result<Arc<Mirror>, Rejection> {
    server.image().mirrors.get(name).cloned().ok_or_else(|| not_found(name))
}

async fn apply(
    server: &Arc<Server>,
    request: &AlterMirrorsRequest,
    mirror: &Mirror,
    action: Action,
) -> Result<(), Rejection> {
    if request.validate_only {
        return Edit::new(mirror, action).check(&server.image(), server.node().static_config());
    }
    mirror::edit(server.mirrors(), mirror, action).await?;
    Ok(())
}

async fn pause(
    server: &Arc<Server>,
    request: &AlterMirrorsRequest,
    mirror: &Mirror,
    is_paused: bool,
) -> Result<(), Rejection> {
    apply(server, request, mirror, Action::Pause(Pause { topics: request.topics.clone(), is_paused })).await
}

async fn resume(server: &Arc<Server>, request: &AlterMirrorsRequest, mirror: &Mirror) -> Result<(), Rejection> {
    if mirror.is_paused && !request.topics.is_empty() {
        let message = format!("the whole mirror {} is paused: resume it without naming topics", mirror.name);
        return Err(Rejection::new(ErrorCode::InvalidRequest, message));
    }
    pause(server, request, mirror, false).await?;
    if mirror.is_paused {
        return Ok(());
    }
    // With a new revision, the leaders try their failed partitions again.
    apply(server, request, mirror, Action::Put(Mirror { revision: mirror.revision + 1, ..mirror.clone() })).await
}

/// Deletes mirrored topics in this cluster and creates them again, so that the mirror copies them from the source like
/// any topic that is missing here.
async fn resync(server: &Arc<Server>, request: &AlterMirrorsRequest, mirror: &Mirror) -> Result<(), Rejection> {
    let source = Source::new(server.mirrors(), mirror).map_err(nothing_deleted)?;
    if mirror.is_paused {
        let why = format!("mirror {} is paused, and would not copy it again: resume it first", mirror.name);
        return Err(nothing_deleted(why));
    }
    for name in &request.topics {
        if !own_topic(&server.image(), mirror, name)?.is_copied() {
            return Err(nothing_deleted(format!("topic {name} was promoted, and may have records of its own")));
        }
        if !source.settings.wants_topic(name) {
            return Err(nothing_deleted(format!("the mirror no longer selects topic {name}")));
        }
    }

    // Otherwise the records here may be the only ones left.
    let names: Vec<&str> = request.topics.iter().map(String::as_str).collect();
    let described = source.client().await.map_err(nothing_deleted)?.metadata(Some(&names)).await;
    described.map_err(|error| nothing_deleted(format!("the source cannot provide the records again: {error}")))?;
    if request.validate_only {
        return Ok(());
    }

    let admin = server.cluster().own_client().await.map_err(nothing_deleted)?.admin();
    for result in admin.delete_topics(&request.topics).await.map_err(deletion_failed)? {
        result.map_err(deletion_failed)?;
    }

    // Until they are back, `status` would not miss them.
    if !highwater_features::registry::catch_up(server.cluster()).await {
        return Err(not_created_yet("the controller does not answer".to_owned()));
    }
    mirror::state::copy_topics(server.mirrors(), mirror, &source, &request.topics).await.map_err(not_created_yet)
}

fn nothing_deleted(why: String) -> Rejection {
    Rejection::new(ErrorCode::PolicyViolation, format!("nothing was deleted, because {why}"))
}

fn deletion_failed(error: highwater_client::Error) -> Rejection {
    Rejection::new(error.code().unwrap_or(ErrorCode::NotController), error.to_string())
}

fn not_created_yet(why: String) -> Rejection {
    let message = format!("the topics are deleted, and the mirror creates them again when it can: {why}");
    Rejection::new(ErrorCode::PolicyViolation, message)
}

impl ChangeRequest for AlterMirrorsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        if self.validate_only {
            return Vec::new();
        }

        let Some(operation) = MirrorOperation::from_number(self.operation) else {
            return Vec::new();
        };
        let mut words = vec![operation.name().to_owned()];
        if self.force {
            words.push("--force".to_owned());
        }
        words.extend(self.topics.iter().cloned());
        // A long entry is cut, so the client properties come last.
        let (properties, own): (Vec<_>, Vec<_>) = self.settings.iter().partition(|setting| setting.name.contains('.'));
        words.extend(own.into_iter().chain(properties).map(without_secrets));
        vec![change(format!("mirror:{}", self.name), words.join(" "), response.map(|response| response.error_code))]
    }
}

//! RestoreBackup (key 32009, only Highwater has it), version 0: lists the backups in the cluster's bucket, restores a cluster or a
//! topic, cancels a restore, takes the bucket over, or makes, verifies or deletes backups.

use std::sync::Arc;

use highwater_client::internal::{RestoreOperation, explain_denial};
use highwater_core::controller::restore::Step;
use highwater_core::rejection::Rejection;
use highwater_features::backup::{Restore, back_up_before_trim, make_step};
use highwater_node::peer::backups::TaskKind;
use highwater_node::tiering::RestorePoint;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::delete_topics_request::DeleteTopicState;
use highwater_protocol::message::{DeleteTopicsRequest, RestoreBackupRequest, RestoreBackupResponse};
use highwater_services::base::actions::Actions;
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::security::access::Resource;

use crate::api::request::changes::{Change, ChangeRequest, change, topic_resource};
use crate::api::request::deletion::{self, Deletion, LastBackup};
use crate::api::request::rights::missing_right;
use crate::api::request::{Answer, RequestContext};

pub(crate) fn handle(context: &RequestContext, request: RestoreBackupRequest, actions: &mut Actions) -> Answer {
    if request.operation == RestoreOperation::BackUpTopic as i8 && !request.validate_only {
        return back_up_topic(context, request.topic);
    }
    if request.operation == RestoreOperation::DeleteTopic as i8 && !request.validate_only {
        return delete_topic(context, request.topic, actions);
    }

    let may_alter = context.rights(&context.server.image()).may(Operation::Alter, Resource::Cluster);
    if request.operation == RestoreOperation::List as i8 && !may_alter {
        let own_context = context.clone();
        return context.respond_exclusively(async move { look(&own_context, &request).await.unwrap_or_else(failed) });
    }

    // Even one topic needs this right: under its new name, other ACLs protect its records.
    let cluster = Resource::Cluster;
    if let Err(code) = context.require(Operation::Alter, cluster) {
        let message = explain_denial(context.session.user(), Operation::Alter, cluster.kind(), cluster.name());
        return context.respond(&failed(Rejection::new(code, message)));
    }
    let own_context = context.clone();
    context.respond_exclusively(async move { operate(&own_context, &request).await.unwrap_or_else(failed) })
}

/// Lists the backups for a client that has only the DESCRIBE permission on the cluster. Leaves out the topics that the
/// client may not describe.
async fn look(context: &RequestContext, request: &RestoreBackupRequest) -> Result<RestoreBackupResponse, Rejection> {
    /// Lets only one such read-only client list backups at a time, because a listing reads much of the bucket.
    static TURN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

    let cluster = Resource::Cluster;
    if let Err(code) = context.require(Operation::Describe, cluster) {
        return Err(Rejection::new(
            code,
            explain_denial(context.session.user(), Operation::Describe, cluster.kind(), cluster.name()),
        ));
    }
    let _turn = TURN.lock().await;
    let mut response = operate(context, request).await?;

    let image = context.server.image();
    let sees = |topic: &String| context.rights(&image).may(Operation::Describe, Resource::Topic(topic));
    response.topics.retain(|topic| sees(&topic.name));
    for history in response.backups.iter_mut().flat_map(|backup| &mut backup.histories) {
        history.topics.retain(sees);
    }
    for warning in response.warnings.iter_mut().filter(|warning| warning.kind == "not_listed") {
        warning.subjects.retain(sees);
    }
    Ok(response)
}

/// Handles the RestoreBackup operation that deletes a topic without a final backup. It needs the same permissions as
/// DeleteTopics.
fn delete_topic(context: &RequestContext, name: String, actions: &mut Actions) -> Answer {
    let topics = vec![DeleteTopicState { name: Some(name), ..Default::default() }];
    let request = DeleteTopicsRequest { topics, timeout_ms: CONTROLLER_WAIT.as_millis() as i32, ..Default::default() };
    let deletion = deletion::begin(context, request, LastBackup::Skip, actions);
    context.respond_later(async move {
        let mut response = match deletion {
            Deletion::Rejected(response) => response,
            Deletion::Submitted(response) | Deletion::BackingUp(response) => response.await,
        };
        let result = response.responses.pop().expect("each topic gets a result");
        RestoreBackupResponse {
            error_code: result.error_code,
            error_message: result.error_message,
            ..Default::default()
        }
    })
}

/// Handles the RestoreBackup operation that backs up a topic before records are deleted from it. Like DeleteRecords, it
/// needs the DELETE permission on the topic.
fn back_up_topic(context: &RequestContext, name: String) -> Answer {
    if let Err(code) = context.require(Operation::Delete, Resource::Topic(&name)) {
        return context.respond(&failed(Rejection::new(code, missing_right(Operation::Delete))));
    }
    let server = Arc::clone(&context.server);
    let sees_causes = context.rights(&server.image()).may(Operation::Describe, Resource::Cluster);
    context.respond_exclusively(async move {
        match back_up_before_trim(server.backups(), &name, sees_causes).await {
            Ok(report) => RestoreBackupResponse { topics: report.into_fields().0, ..Default::default() },
            Err(rejection) => failed(rejection),
        }
    })
}

fn failed(Rejection { code, message }: Rejection) -> RestoreBackupResponse {
    let error_message = Some(format!("{message:.4000}"));
    RestoreBackupResponse { error_code: code.number(), error_message, ..Default::default() }
}

async fn operate(context: &RequestContext, request: &RestoreBackupRequest) -> Result<RestoreBackupResponse, Rejection> {
    let operation = RestoreOperation::from_number(request.operation).ok_or_else(|| {
        Rejection::new(ErrorCode::InvalidRequest, format!("unknown operation {}: upgrade the nodes", request.operation))
    })?;
    if operation == RestoreOperation::Dismiss {
        if !request.validate_only {
            make_step(context.server.backups(), Step::dismiss_findings()).await?;
        }
        return Ok(RestoreBackupResponse::default());
    }
    let mut restore = Restore::new(context.server.backups(), &request.bucket, request.validate_only)?;
    restore.point = point_of(request)?;
    restore.skips_schemas = request.skips_schemas;
    let mut response = RestoreBackupResponse { bucket: restore.url().to_owned(), ..Default::default() };
    let report = match operation {
        RestoreOperation::List => {
            let (backups, report) = restore.list().await?;
            response.backups = backups;
            report
        }
        RestoreOperation::Cluster | RestoreOperation::EarlierCluster => {
            restore.cluster(request.cluster_id, &context.session).await?
        }
        RestoreOperation::Topic | RestoreOperation::EarlierTopic => {
            restore.topic(request.cluster_id, (&request.topic, request.topic_id), &request.new_name).await?
        }
        RestoreOperation::BackUpNow => restore.verify(TaskKind::BackUp).await?,
        RestoreOperation::Verify => restore.verify(TaskKind::Verify).await?,
        RestoreOperation::VerifyBytes => restore.verify(TaskKind::VerifyBytes).await?,
        RestoreOperation::TakeOver => restore.take_over().await?,
        RestoreOperation::Cancel => restore.cancel().await?,
        RestoreOperation::Dismiss => unreachable!("it was answered above"),
        RestoreOperation::DeleteTopic | RestoreOperation::BackUpTopic => {
            return Err(Rejection::new(ErrorCode::InvalidRequest, "this operation has no dry run".to_owned()));
        }
        RestoreOperation::Ends => {
            response.ends = restore.ends(&request.topic).await?;
            return Ok(response);
        }
        RestoreOperation::DeleteHistory => restore.delete_history(request.cluster_id, history_of(request)?).await?,
        RestoreOperation::Unpin => restore.unpin(request.cluster_id).await?,
        RestoreOperation::DeleteBackups => restore.erase((&request.topic, request.topic_id), request.time_ms).await?,
    };
    (response.topics, response.warnings) = report.into_fields();
    Ok(response)
}

fn point_of(request: &RestoreBackupRequest) -> Result<RestorePoint, Rejection> {
    let history = if request.history == -1 { None } else { Some(history_of(request)?) };
    Ok(RestorePoint { at_ms: (request.time_ms != -1).then_some(request.time_ms), history })
}

fn history_of(request: &RestoreBackupRequest) -> Result<u32, Rejection> {
    u32::try_from(request.history).map_err(|_| {
        let message = format!("there is no history {}: `highwater backup list` shows them", request.history);
        Rejection::new(ErrorCode::InvalidRequest, message)
    })
}

impl ChangeRequest for RestoreBackupRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        if self.validate_only {
            return Vec::new();
        }

        let source =
            if self.cluster_id.is_nil() { "this cluster".to_owned() } else { format!("cluster {}", self.cluster_id) };
        let (resource, detail) = match RestoreOperation::from_number(self.operation) {
            Some(RestoreOperation::Cluster | RestoreOperation::EarlierCluster) => {
                ("cluster".to_owned(), format!("restore {source}"))
            }
            Some(RestoreOperation::Topic | RestoreOperation::EarlierTopic) => {
                let restored = response.and_then(|response| response.topics.first()).map(|topic| &topic.name);
                let asked = if self.new_name.is_empty() { &self.topic } else { &self.new_name };
                (topic_resource(restored.unwrap_or(asked)), format!("restore topic {} of {source}", self.topic))
            }
            Some(RestoreOperation::TakeOver) => ("cluster".to_owned(), "take over the bucket".to_owned()),
            Some(RestoreOperation::Cancel) => ("cluster".to_owned(), "cancel the restore".to_owned()),
            Some(RestoreOperation::DeleteHistory) => {
                ("cluster".to_owned(), format!("delete history {} of {source}", self.history))
            }
            Some(RestoreOperation::Unpin) => ("cluster".to_owned(), format!("end the pins of {source}")),
            Some(RestoreOperation::DeleteBackups) => {
                (topic_resource(&self.topic), format!("delete the backups before {} ms", self.time_ms))
            }
            Some(RestoreOperation::Dismiss) => ("cluster".to_owned(), "dismiss the findings".to_owned()),
            Some(RestoreOperation::BackUpNow) => ("cluster".to_owned(), "back up".to_owned()),
            Some(RestoreOperation::Verify | RestoreOperation::VerifyBytes) => {
                ("cluster".to_owned(), "verify the backups".to_owned())
            }
            Some(RestoreOperation::DeleteTopic) => {
                (topic_resource(&self.topic), "delete without a last backup".to_owned())
            }
            Some(RestoreOperation::BackUpTopic) => match response.and_then(|response| response.topics.first()) {
                Some(topic) => {
                    (topic_resource(&self.topic), format!("back up, for `restore --at {}`", topic.saved_at_ms))
                }
                None => return Vec::new(),
            },
            Some(RestoreOperation::List | RestoreOperation::Ends) | None => {
                return Vec::new();
            }
        };
        vec![change(resource, detail, response.map(|response| response.error_code))]
    }
}

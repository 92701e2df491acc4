//! AlterSubscriptions (key 32006): creates, alters, pauses, resumes or deletes one subscription.

use std::sync::Arc;

use highwater_client::internal::explain_denial;
use highwater_core::controller::subscriptions::{
    self, CONFLICT, Edit, Edited, SECRET_BYTES, SECRET_URL, URL, is_public_setting, not_found, origin_of,
};
use highwater_core::controller::{Request, requests};
use highwater_core::typed_request::TypedRequest;
use highwater_features::server::Server;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_subscriptions_request::AlteredSetting;
use highwater_protocol::message::{AlterSubscriptionsRequest, AlterSubscriptionsResponse};
use highwater_protocol::subscription::SubscriptionOperation;
use highwater_services::base::actions::Actions;
use highwater_services::base::limits::{CONTROLLER_CHECK, CONTROLLER_WAIT};
use highwater_services::security::access::Resource;
use tokio::time::Instant;

use super::{Rejection, creation};
use crate::api::request::changes::{Change, ChangeRequest, change};
use crate::api::request::errors::controller_outcome;
use crate::api::request::{Answer, RequestContext};

pub(crate) fn handle(context: &RequestContext, request: AlterSubscriptionsRequest, _: &mut Actions) -> Answer {
    if let Err(denial) = require(context, Operation::AlterConfigs, Resource::Group(&request.name)) {
        return context.respond(&failed(denial));
    }

    let own_context = context.clone();
    context.respond_exclusively(async move {
        let deadline = Instant::now() + CONTROLLER_WAIT;
        loop {
            match operate(&own_context, &request).await {
                // Another change came first. All checks begin again with its result.
                Err(Rejection { code: CONFLICT, .. }) if Instant::now() < deadline => {
                    tokio::time::sleep(CONTROLLER_CHECK).await
                }
                response => return response.unwrap_or_else(failed),
            }
        }
    })
}

fn failed(Rejection { code, message }: Rejection) -> AlterSubscriptionsResponse {
    AlterSubscriptionsResponse {
        error_code: code.number(),
        error_message: Some(format!("{message:.2000}")),
        ..Default::default()
    }
}

async fn operate(
    context: &RequestContext,
    request: &AlterSubscriptionsRequest,
) -> Result<AlterSubscriptionsResponse, Rejection> {
    use SubscriptionOperation::{Alter, Create, Delete, Pause, Resume};

    let invalid = |message| Rejection::new(ErrorCode::InvalidRequest, message);
    let operation = SubscriptionOperation::from_number(request.operation)
        .ok_or_else(|| invalid(format!("unknown operation {}: upgrade the nodes", request.operation)))?;
    let image = context.server.image();
    let stored = || image.subscription(&request.name).ok_or_else(|| not_found(&request.name));

    let mut response = AlterSubscriptionsResponse::default();
    let change = match operation {
        Create | Alter => {
            let Edited { subscription, secret, changed } = edit(context, request, operation == Create).await?;
            response.secret = if request.validate_only { None } else { secret };
            response.changed = changed;
            requests::PutSubscription(Box::new(subscription)).erase()
        }
        _ if !request.settings.is_empty() => {
            return Err(invalid("only creating and altering take settings".to_owned()));
        }
        Pause | Resume => {
            subscriptions::check_level(&image)?;
            requests::PutSubscription(Box::new(stored()?.with_paused(operation == Pause))).erase()
        }
        Delete => requests::DeleteSubscription { name: request.name.clone(), id: stored()?.id }.erase(),
    };
    if !request.validate_only {
        ask_controller(&context.server, change).await?;
    }
    Ok(response)
}

/// Validates a change of a push subscription, and returns the subscription's next revision.
async fn edit(
    context: &RequestContext,
    request: &AlterSubscriptionsRequest,
    creates: bool,
) -> Result<Edited, Rejection> {
    let server = &context.server;
    let name = &request.name;
    context.require_as_owner(Operation::Read, Resource::Group(name))?;
    let image = server.image();
    subscriptions::check_level(&image)?;

    let mut key = [0; SECRET_BYTES];
    getrandom::fill(&mut key).expect("the operating system gives random numbers");
    let owner = context.as_owner();
    let edit = Edit { settings: &request.settings, owner, key, now_ms: server.clock().best_guess().0 };
    let old = image.subscription(name);
    let mut edited = match old {
        _ if creates => edit.create(&image, name, server.node().random_id())?,
        Some(old) => edit.alter(&image, old)?,
        None => return Err(not_found(name)),
    };

    // The client becomes the owner of all of it, whichever part it changes.
    let new = &mut edited.subscription;
    let settings = new.settings.as_ref().expect("the edit has parsed them");
    for topic in &new.topics {
        context.require_as_owner(Operation::Read, Resource::Topic(topic))?;
    }
    if let Some(topic) = &settings.dead_letter {
        context.require_as_owner(Operation::Write, Resource::Topic(topic))?;
    }
    if edited.changed.iter().any(|name| name == URL || name == SECRET_URL) {
        server
            .push()
            .endpoints()
            .check(&settings.url)
            .await
            .map_err(|why| Rejection::new(ErrorCode::PolicyViolation, why))?;
    }
    subscriptions::check(&image, new)?;

    creation::prepare(server, new, old, request.validate_only).await?;
    Ok(edited)
}

fn require(context: &RequestContext, operation: Operation, resource: Resource<'_>) -> Result<(), Rejection> {
    context.require(operation, resource).map_err(|code| {
        let message = explain_denial(context.session.user(), operation, resource.kind(), resource.name());
        Rejection::new(code, message)
    })
}

async fn ask_controller(
    server: &Arc<Server>,
    request: impl TypedRequest<Request, Reply = Result<(), Rejection>>,
) -> Result<(), Rejection> {
    let reply = server.cluster().act(|actions| server.cluster().ask_controller(request, CONTROLLER_WAIT, actions));
    controller_outcome(reply.await)
}

impl ChangeRequest for AlterSubscriptionsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        if self.validate_only {
            return Vec::new();
        }

        let verb = match SubscriptionOperation::from_number(self.operation) {
            Some(SubscriptionOperation::Create) => "create",
            Some(SubscriptionOperation::Alter) => "alter",
            Some(SubscriptionOperation::Pause) => "pause",
            Some(SubscriptionOperation::Resume) => "resume",
            Some(SubscriptionOperation::Delete) => "delete",
            None => return Vec::new(),
        };
        let words: Vec<String> =
            [verb.to_owned()].into_iter().chain(self.settings.iter().map(without_secrets)).collect();
        vec![change(
            format!("subscription:{}", self.name),
            words.join(" "),
            response.map(|response| response.error_code),
        )]
    }
}

fn without_secrets(AlteredSetting { name, value }: &AlteredSetting) -> String {
    let name = name.trim().to_ascii_lowercase();
    // A whole header, as in `Authorization: Bearer …`, may have been given as a name.
    let mut words = name.split(|character: char| !character.is_ascii_alphanumeric() && !"._-".contains(character));
    let shown = words.next().unwrap_or_default();
    match value {
        Some(url) if name == URL => format!("{URL}={}", origin_of(url)),
        Some(value) if is_public_setting(&name) => format!("{shown}={value}"),
        Some(_) => format!("{shown}=(hidden)"),
        None => shown.to_owned(),
    }
}

//! The steps that AlterConfigs and IncrementalAlterConfigs share: what this node decides, the test of a new bucket, and
//! the forwarding to the controller.

use std::sync::Arc;

use highwater_core::config::Settings;
use highwater_core::config::declared::tiering::REMOTE_BUCKET;
use highwater_core::controller::Request;
use highwater_core::controller::image::Image;
use highwater_core::rejection::Rejection;
use highwater_core::typed_request::TypedRequest;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::Message;
use highwater_services::base::actions::Actions;
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::bucket::Buckets;

use super::denial;
use crate::api::request::bucket::{BucketTest, NewSetting};
use crate::api::request::errors::controller_error_code;
use crate::api::request::rights::Rights;
use crate::api::request::{Answer, RequestContext};

/// A request that changes the settings of resources.
pub(crate) trait AlterRequest: Send + 'static {
    type Resource;
    type Response: Message + Send + 'static;

    fn resources(&mut self) -> &mut Vec<Self::Resource>;

    fn validates_only(&self) -> bool;

    fn name(resource: &Self::Resource) -> ResourceName;

    /// Returns the settings that the request changes, each with its new value, or `None` if it is removed.
    fn new_values(resource: &Self::Resource) -> Vec<(&str, Option<&str>)>;

    /// Does the local work for one resource of the request before it is forwarded to the controller.
    fn prepare(rights: &Rights<'_>, resource: &mut Self::Resource, validates_only: bool) -> Result<Next, Rejection>;

    fn for_controller(self, static_config: Arc<Settings>) -> impl TypedRequest<Request, Reply = Self::Response>;

    /// Returns the controller's response, if there is one, with these results added.
    fn response(reply: Option<Self::Response>, results: Vec<ResourceResult>) -> Self::Response;
}

/// What remains to do for one resource of a config change after the local checks.
pub(crate) enum Next {
    AskController,
    Respond,
}

pub(crate) struct ResourceName {
    pub(super) kind: i8,
    pub(super) name: String,
}

/// The result for one resource of a config change that this node has produced itself, without an answer from the
/// controller.
pub(crate) struct ResourceResult {
    pub(super) resource: ResourceName,
    pub(super) error_code: i16,
    pub(super) error_message: Option<String>,
}

impl ResourceResult {
    fn done(resource: ResourceName) -> Self {
        Self { resource, error_code: 0, error_message: None }
    }

    fn rejected(resource: ResourceName, rejection: Rejection) -> Self {
        Self { resource, error_code: rejection.code.number(), error_message: Some(rejection.message) }
    }
}

pub(crate) fn handle<R: AlterRequest>(context: &RequestContext, mut request: R, actions: &mut Actions) -> Answer {
    let image = context.server.image();
    let rights = context.rights(&image);
    let validates_only = request.validates_only();

    let mut results = Vec::new();
    request.resources().retain_mut(|resource| {
        let name = R::name(resource);
        let next = match denial(&rights, name.kind, &name.name) {
            Some(rejection) => Err(rejection),
            None => R::prepare(&rights, resource, validates_only),
        };
        match next {
            Ok(Next::AskController) => return true,
            Ok(Next::Respond) => results.push(ResourceResult::done(name)),
            Err(rejection) => results.push(ResourceResult::rejected(name, rejection)),
        }
        false
    });

    let test = bucket_test::<R>(context.server.data().buckets(), &image, request.resources());
    test.before(context, actions, move |context, rejected, actions| {
        for resource in rejected.take(request.resources()) {
            let rejection = Rejection::new(ErrorCode::InvalidConfig, rejected.cause.clone());
            results.push(ResourceResult::rejected(R::name(&resource), rejection));
        }
        forward(context, request, results, actions)
    })
}

fn bucket_test<R: AlterRequest>(buckets: &Buckets, image: &Image, resources: &[R::Resource]) -> BucketTest {
    let mut test = BucketTest::default();
    for (position, resource) in resources.iter().enumerate() {
        let ResourceName { kind, name: resource_name } = R::name(resource);
        for (name, value) in R::new_values(resource) {
            match value {
                Some(value) => {
                    let setting = NewSetting { resource_type: kind, resource: &resource_name, name, value };
                    test.add(buckets, image, position, &setting);
                }
                None if name == REMOTE_BUCKET.name() => test.add_unset(buckets, position, kind, &resource_name),
                None => {}
            }
        }
    }
    test
}

/// Forwards a config change to the controller, and responds once this node has applied the new image. `results` has the
/// results of the resources that were already handled locally and removed from the request.
fn forward<R: AlterRequest>(
    context: &RequestContext,
    mut request: R,
    results: Vec<ResourceResult>,
    actions: &mut Actions,
) -> Answer {
    // The level of the log can change while there is no controller.
    if request.resources().is_empty() {
        return context.respond(&R::response(None, results));
    }

    let forwarded: Vec<ResourceName> = request.resources().iter().map(R::name).collect();
    let server = Arc::clone(&context.server);
    let request = request.for_controller(Arc::clone(server.node().static_config()));
    let reply = server.cluster().ask_controller(request, CONTROLLER_WAIT, actions);
    context.respond_later(async move {
        match reply.await {
            Ok(reply) => {
                server.cluster().apply_image().await;
                R::response(Some(reply), results)
            }
            Err(refusal) => {
                let rejection = Rejection::new(controller_error_code(&refusal), refusal.to_string());
                let failed = forwarded.into_iter().map(|name| ResourceResult::rejected(name, rejection.clone()));
                R::response(None, failed.chain(results).collect())
            }
        }
    })
}

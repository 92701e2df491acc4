//! AlterLimits (key 32013) and DescribeLimits (32014), version 0: the limits for prefixes of names. Only Highwater has them.

use highwater_core::controller::image::Image;
use highwater_core::controller::prefix_limits::PrefixLimits;
use highwater_core::controller::requests;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::limit::Amount;
use highwater_protocol::message::describe_limits_response::DescribedLimit;
use highwater_protocol::message::{
    AlterLimitsRequest, AlterLimitsResponse, DescribeLimitsRequest, DescribeLimitsResponse,
};
use highwater_services::base::actions::Actions;
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::prefix_limits::{measure, used};
use highwater_services::security::access::Resource;

use crate::api::request::changes::{Change, ChangeRequest, change};
use crate::api::request::errors::controller_error_code;
use crate::api::request::rights::{Rights, missing_right};
use crate::api::request::{Answer, RequestContext};

/// Maximum number of topics that a response lists as violating one limit of a prefix.
const NAMED_TOPICS: usize = 10;

pub(crate) fn alter(context: &RequestContext, request: AlterLimitsRequest, actions: &mut Actions) -> Answer {
    if let Err(code) = context.require(Operation::Alter, Resource::Cluster) {
        return context.respond(&failed(code, missing_right(Operation::Alter)));
    }

    let server = context.server.clone();
    let reply = server.cluster().ask_controller(requests::AlterLimits(request), CONTROLLER_WAIT, actions);
    context.respond_later(async move {
        match reply.await {
            Ok(Ok(())) => {
                server.cluster().apply_image().await;
                AlterLimitsResponse::default()
            }
            Ok(Err(rejection)) => failed(rejection.code, rejection.message),
            Err(error) => {
                failed(controller_error_code(&error), "the controller did not confirm the change: repeat it".to_owned())
            }
        }
    })
}

pub(crate) fn describe(context: &RequestContext, request: DescribeLimitsRequest, _: &mut Actions) -> Answer {
    let image = context.server.image();
    let visible = visible_prefixes(context, &image, request.prefix.as_deref());
    let owned_context = context.clone();
    context.respond_later(async move {
        let of_disk: Vec<_> = visible.iter().filter_map(PrefixLimits::disk).collect();
        measure(owned_context.server.cluster(), &of_disk).await;

        let rights = owned_context.rights(&image);
        let mut response = DescribeLimitsResponse::default();
        for limits in &visible {
            response.limits.extend(limits.values.keys().map(|name| described(&rights, limits, name)));
            tokio::task::coop::consume_budget().await;
        }
        response
    })
}

/// Returns the prefix limits that the client may see: all with DESCRIBE on the cluster, or else those whose prefix it
/// may describe as a topic.
fn visible_prefixes(context: &RequestContext, image: &Image, only: Option<&str>) -> Vec<PrefixLimits> {
    let rights = context.rights(image);
    let sees_all = rights.may(Operation::Describe, Resource::Cluster);
    let named = image.limits.iter().filter(|limits| only.is_none_or(|prefix| prefix == limits.prefix));
    named
        .filter(|limits| sees_all || rights.may(Operation::Describe, Resource::Topic(&limits.prefix)))
        .cloned()
        .collect()
}

fn described(rights: &Rights<'_>, limits: &PrefixLimits, name: &str) -> DescribedLimit {
    let server = &rights.context.server;
    let image = rights.image;
    let mut limit = DescribedLimit {
        prefix: limits.prefix.clone(),
        name: name.to_owned(),
        value: limits.values[name].clone(),
        ..DescribedLimit::default()
    };

    if let Some(amount) = Amount::from_name(name) {
        limit.used = used(server.cluster(), image, limits, amount).map_or(-1, u64::cast_signed);
    } else {
        let topics = image.topics_with_prefix(&limits.prefix);
        let outside = topics.filter(|topic| !image.is_within(topic, limits, name, server.node().static_config()));
        let visible = outside.filter(|topic| rights.may(Operation::Describe, Resource::Topic(&topic.name)));
        limit.topics_outside = visible.take(NAMED_TOPICS).map(|topic| topic.name.clone()).collect();
    }
    limit
}

fn failed(code: ErrorCode, message: String) -> AlterLimitsResponse {
    AlterLimitsResponse { error_code: code.number(), error_message: Some(message), ..AlterLimitsResponse::default() }
}

impl ChangeRequest for AlterLimitsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        if self.validate_only {
            return Vec::new();
        }
        let mut details = Vec::new();
        for limit in &self.limits {
            details.push(match &limit.value {
                Some(value) => format!("set {}={value}", limit.name),
                None => format!("remove {}", limit.name),
            });
        }
        vec![change(format!("limit:{}", self.prefix), details.join(", "), response.map(|response| response.error_code))]
    }
}

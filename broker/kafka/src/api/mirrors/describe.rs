//! DescribeMirrors (key 32012): returns mirrors without their secrets, and how far the partitions are that this node leads.

use highwater_core::controller::image::Image;
use highwater_core::controller::mirrors::{Mirror, MirroredTopic, Phase, not_found};
use highwater_core::rejection::Rejection;
use highwater_features::mirror::findings::Finding;
use highwater_features::mirror::settings;
use highwater_features::server::Server;
use highwater_protocol::acl::Operation;
use highwater_protocol::message::describe_mirrors_response::{self as response, DescribedMirror, MirrorFinding};
use highwater_protocol::message::{DescribeMirrorsRequest, DescribeMirrorsResponse};
use highwater_services::base::actions::Actions;

use super::require;
use crate::api::request::{Answer, RequestContext};

pub(crate) fn handle(context: &RequestContext, request: DescribeMirrorsRequest, _: &mut Actions) -> Answer {
    if let Err(denial) = require(context, Operation::Describe) {
        return context.respond(&failed(denial));
    }
    context.respond_broad(move |context| {
        let image = context.server.image();
        let describe = |mirror: &Mirror| described(&context.server, &image, mirror, request.include_partitions);
        let mirrors = match &request.name {
            Some(name) => match image.mirrors.get(name) {
                Some(mirror) => vec![describe(mirror)],
                None => return failed(not_found(name)),
            },
            None => image.mirrors.iter().map(|mirror| describe(mirror)).collect(),
        };
        DescribeMirrorsResponse { mirrors, ..Default::default() }
    })
}

fn failed(Rejection { code, message }: Rejection) -> DescribeMirrorsResponse {
    DescribeMirrorsResponse { error_code: code.number(), error_message: Some(message), ..Default::default() }
}

fn described(server: &Server, image: &Image, mirror: &Mirror, has_partitions: bool) -> DescribedMirror {
    DescribedMirror {
        name: mirror.name.clone(),
        id: mirror.uuid(),
        source_cluster_id: mirror.source_cluster_id.clone(),
        is_paused: mirror.is_paused,
        settings: settings::describe(mirror),
        topics: image
            .mirrors
            .topics_of(&mirror.name)
            .map(|mirrored| described_topic(server, image, mirror, mirrored, has_partitions))
            .collect(),
        findings: server.mirrors().findings_of(mirror.uuid()).into_iter().map(finding).collect(),
    }
}

fn described_topic(
    server: &Server,
    image: &Image,
    mirror: &Mirror,
    topic: &MirroredTopic,
    has_partitions: bool,
) -> response::MirroredTopic {
    let phase = if mirror.is_paused && topic.is_copied() { Phase::Paused } else { topic.phase() };
    let partitions =
        if has_partitions && topic.is_copied() { server.mirrors().partitions_of(topic.uuid()) } else { Vec::new() };
    response::MirroredTopic {
        name: topic.name.clone(),
        state: phase.name().to_owned(),
        partition_count: image.topic(&topic.name).map_or(0, |local| local.partitions.len() as i32),
        copied_ends: topic.ends.clone(),
        partitions,
    }
}

fn finding(Finding { severity, kind, name, message, .. }: Finding) -> MirrorFinding {
    MirrorFinding { severity: severity.number(), kind: kind.name().to_owned(), name, message }
}

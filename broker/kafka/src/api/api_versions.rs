//! ApiVersions (key 18), versions 0 to 5: lists the supported keys and versions. Clients send it first.
//!
//! The response to an unknown version has version 0 and contains this key alone (KIP-511). Version 3 added the client's
//! software, version 5 the cluster and node that the client expects (KIP-1242).

use highwater_core::controller::features::FEATURES;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::api_versions_response::{ApiVersion, FinalizedFeatureKey, SupportedFeatureKey};
use highwater_protocol::message::{ApiVersionsRequest, ApiVersionsResponse};

use super::request::RequestContext;
use super::request::response::Response;

/// First version in which the client names its software.
const NAMES_SOFTWARE: i16 = 3;
/// First version in which a feature may start at level 0.
const KNOWS_LEVEL_0: i16 = 4;
/// First version in which the client may name the cluster and the node that it expects.
const NAMES_NODE: i16 = 5;

pub(super) fn response(
    context: &RequestContext,
    request: &ApiVersionsRequest,
    served_keys: impl Iterator<Item = ApiKey>,
) -> Response {
    if context.version >= NAMES_SOFTWARE {
        let name = &request.client_software_name;
        let version = &request.client_software_version;
        if !is_software(name) || !is_software(version) {
            return context.encode(&failed(ErrorCode::InvalidRequest), Vec::new());
        }
        context.server.telemetry().metrics().record_client_software(name, version);
    }
    // A delegated connection names the node's own library, not that of the HTTP caller.
    if !context.client.is_delegated
        && let Some(client) = &context.active_client
        && let Some(software) = software(request)
    {
        client.set_software(&software);
    }
    if let Some(code) = wrong_node(context, request) {
        return context.encode(&failed(code), Vec::new());
    }

    let image = context.server.image();
    let body = ApiVersionsResponse {
        api_keys: served_keys.map(advertised).collect(),
        supported_features: supported_features(context.version),
        finalized_features_epoch: image.features_epoch,
        finalized_features: image.features.iter().map(|(name, level)| finalized_feature(name, *level)).collect(),
        ..ApiVersionsResponse::default()
    };
    context.encode(&body, Vec::new())
}

/// Returns the name and version of the client's library, if the request has valid ones.
pub(super) fn software(request: &ApiVersionsRequest) -> Option<String> {
    let name = &request.client_software_name;
    let version = &request.client_software_version;
    (is_software(name) && is_software(version)).then(|| format!("{name} {version}"))
}

fn finalized_feature(name: &str, level: i16) -> FinalizedFeatureKey {
    FinalizedFeatureKey { name: name.to_owned(), max_version_level: level, min_version_level: level }
}

/// Returns the features of this release. Omits them below version 4: they start at level 0, which old Java clients
/// reject (KAFKA-17011).
fn supported_features(version: i16) -> Vec<SupportedFeatureKey> {
    if version < KNOWS_LEVEL_0 {
        return Vec::new();
    }

    let features = FEATURES.iter().map(|(name, levels)| SupportedFeatureKey {
        name: (*name).to_owned(),
        min_version: *levels.start(),
        max_version: *levels.end(),
    });
    features.collect()
}

/// Returns an error if the client expects another cluster or node. A request names both or neither.
fn wrong_node(context: &RequestContext, request: &ApiVersionsRequest) -> Option<ErrorCode> {
    if context.version < NAMES_NODE {
        return None;
    }
    match (&request.cluster_id, request.node_id) {
        (None, -1) => None,
        (None, _) | (Some(_), -1) => Some(ErrorCode::InvalidRequest),
        (Some(cluster), node) => {
            let server = &context.server;
            let is_here = *cluster == server.image().cluster_id.to_string() && node == server.node().identity().node_id;
            if is_here { None } else { Some(ErrorCode::RebootstrapRequired) }
        }
    }
}

/// Responds to an unknown version with version 0, which every client can read.
pub(crate) fn unsupported(context: &RequestContext) -> Response {
    let body = ApiVersionsResponse {
        api_keys: vec![advertised(ApiKey::ApiVersions)],
        ..failed(ErrorCode::UnsupportedVersion)
    };
    context.encode_version(&body, 0, Vec::new())
}

fn failed(code: ErrorCode) -> ApiVersionsResponse {
    ApiVersionsResponse { error_code: code.number(), ..ApiVersionsResponse::default() }
}

fn advertised(key: ApiKey) -> ApiVersion {
    let (min_version, max_version) = key.advertised();
    ApiVersion { api_key: key.number(), min_version, max_version }
}

/// Whether the text is a valid name or version of client software: letters, digits, '-' and '.', with a letter or digit
/// at both ends.
fn is_software(text: &str) -> bool {
    text.starts_with(|character: char| character.is_ascii_alphanumeric())
        && text.ends_with(|character: char| character.is_ascii_alphanumeric())
        && text.chars().all(|character| character.is_ascii_alphanumeric() || character == '-' || character == '.')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn software_names_are_checked() {
        for (text, good) in
            [("librdkafka", true), ("v2.16.1", true), ("a", true), ("", false), ("-a", false), ("a b", false)]
        {
            assert_eq!(is_software(text), good, "{text:?}");
        }
    }
}

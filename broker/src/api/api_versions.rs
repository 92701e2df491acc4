//! ApiVersions (key 18), versions 0 to 5: lists the supported keys and versions. Clients send it first.
//!
//! The response to an unknown version has version 0 and contains this key alone (KIP-511). Version 3 added the client's
//! software, version 5 the cluster and node that the client expects (KIP-1242).

use std::ops::RangeInclusive;

use highwater_core::controller::features::FEATURES;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::api_versions_response::{ApiVersion, FinalizedFeatureKey, SupportedFeatureKey};
use highwater_protocol::message::{ApiVersionsRequest, ApiVersionsResponse};

use super::request::RequestContext;
use super::request::response::Response;

/// First version in which a feature may start at level 0.
const KNOWS_LEVEL_0: i16 = 4;

pub(super) fn response(
    context: &RequestContext,
    request: &ApiVersionsRequest,
    served_keys: impl Iterator<Item = ApiKey>,
) -> Response {
    if context.version >= 3 {
        let name = &request.client_software_name;
        let version = &request.client_software_version;
        if !is_software(name) || !is_software(version) {
            return context.encode(&failed(ErrorCode::InvalidRequest), Vec::new());
        }
        context.shell.metrics.record_client_software(name, version);
    }
    if let Some(code) = wrong_node(context, request) {
        return context.encode(&failed(code), Vec::new());
    }
    let image = context.shell.image();
    let finalized = |(name, level): (&String, &i16)| FinalizedFeatureKey {
        name: name.clone(),
        max_version_level: *level,
        min_version_level: *level,
    };
    let body = ApiVersionsResponse {
        api_keys: served_keys.map(advertised).collect(),
        supported_features: supported_features(context.version),
        finalized_features_epoch: image.features_epoch,
        finalized_features: image.features.iter().map(finalized).collect(),
        ..ApiVersionsResponse::default()
    };
    context.encode(&body, Vec::new())
}

/// Returns the features of this release. Omits them below version 4: they start at level 0, which old Java clients
/// reject (KAFKA-17011).
fn supported_features(version: i16) -> Vec<SupportedFeatureKey> {
    if version < KNOWS_LEVEL_0 {
        return Vec::new();
    }
    let supported = |(name, levels): &(&str, RangeInclusive<i16>)| SupportedFeatureKey {
        name: (*name).to_owned(),
        min_version: *levels.start(),
        max_version: *levels.end(),
    };
    FEATURES.iter().map(supported).collect()
}

/// Returns an error if the client expects another cluster or node. A request names both or neither.
fn wrong_node(context: &RequestContext, request: &ApiVersionsRequest) -> Option<ErrorCode> {
    match (&request.cluster_id, request.node_id) {
        _ if context.version < 5 => None,
        (None, -1) => None,
        (None, _) | (Some(_), -1) => Some(ErrorCode::InvalidRequest),
        (Some(cluster), node) => {
            let shell = &context.shell;
            let is_here = *cluster == shell.image().cluster_id.to_string() && node == shell.node.identity().node_id;
            (!is_here).then_some(ErrorCode::RebootstrapRequired)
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

/// Letters, digits, '-' and '.', with a letter or digit at both ends.
fn is_software(text: &str) -> bool {
    let ends_well = |letter: Option<char>| letter.is_some_and(|letter| letter.is_ascii_alphanumeric());
    let is_legal = |letter: char| letter.is_ascii_alphanumeric() || letter == '-' || letter == '.';
    ends_well(text.chars().next()) && ends_well(text.chars().last()) && text.chars().all(is_legal)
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

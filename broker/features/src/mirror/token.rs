//! A mirror's login with a token, and where that token may go.

use std::sync::Arc;

use highwater_bucket::s3::{Credentials, User};
use highwater_client::ClientBuilder;
use highwater_client::internal::ClientBuilderExt;
use highwater_common::source_token::{SourceToken, authorities_in};
use highwater_core::config::declared::tiering::REMOTE_CREDENTIALS;
use highwater_core::config::tiering::BucketCredentials;
use highwater_core::controller::mirrors::Mirror;
use highwater_http::{Authorities, HttpClient, SystemNetwork};
use highwater_services::config::MIRROR_IAM_HOSTS;
use highwater_services::outgoing::Guard;

use super::settings::properties;
use crate::mirror::service::Mirrors;
use crate::mirror::service::SOURCE;

/// Adds the login, if the mirror has one with a token. Returns the guards that each connection to a broker has to pass.
pub(super) fn add_login(
    mirrors: &Mirrors,
    mirror: &Mirror,
    builder: ClientBuilder,
) -> Result<(ClientBuilder, Vec<Arc<Guard>>), String> {
    let mut guards = vec![Arc::clone(&mirrors.guard)];
    let Some(token) = SourceToken::of_properties(|name| property(mirror, name))? else { return Ok((builder, guards)) };

    let has_other_mechanism =
        property(mirror, "sasl.mechanism").is_some_and(|name| !name.eq_ignore_ascii_case("OAUTHBEARER"));
    if has_other_mechanism || builder.has_secret() {
        return Err("it has settings for a password and for a token: remove one of them".to_owned());
    }
    if let SourceToken::Iam { .. } = token {
        check_way_of_iam(mirrors, mirror, &builder)?;
        guards.push(Arc::clone(&mirrors.iam_guard));
    }

    let http = HttpClient::new(Arc::new(SystemNetwork), Some(mirrors.guard.clone()), authorities(mirror));
    let credentials = match mirrors.cluster.node().setting(REMOTE_CREDENTIALS) {
        BucketCredentials::Instance => Credentials::Instance,
        BucketCredentials::Environment => Credentials::Variables,
    };
    let login = token.into_login(http, credentials, User::Node, mirrors.config.https_proxy.clone())?;
    Ok((builder.sasl(login), guards))
}

/// Checks that a mirror may send AWS IAM tokens: over verified TLS, and only to listed hosts. Such a token has the
/// node's own permissions at every cluster of its region.
fn check_way_of_iam(mirrors: &Mirrors, mirror: &Mirror, builder: &ClientBuilder) -> Result<(), String> {
    let algorithm = property(mirror, "ssl.endpoint.identification.algorithm");
    if !builder.has_tls() || algorithm.is_some_and(|name| !name.eq_ignore_ascii_case("https")) {
        return Err("IAM needs TLS that checks the host's name: set source.security.protocol to sasl_ssl, and remove \
                    source.ssl.endpoint.identification.algorithm"
            .to_owned());
    }
    if mirrors.iam_guard.allowed.is_empty() {
        return Err(format!(
            "the nodes send tokens for IAM to no host: name the brokers in {MIRROR_IAM_HOSTS} on each node, and restart it"
        ));
    }
    Ok(())
}

/// Returns the CAs to trust for the source's identity provider, which include the source's own CA.
fn authorities(mirror: &Mirror) -> Authorities {
    property(mirror, "ssl.ca.pem").map(authorities_in).unwrap_or_default()
}

fn property(mirror: &Mirror, name: &str) -> Option<String> {
    properties(mirror, SOURCE).find(|(key, _)| *key == name).map(|(_, value)| value.to_owned())
}

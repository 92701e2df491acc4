//! The token with which a mirror, and `mirror verify`, log in to the source by OAUTHBEARER.

mod client_credentials;

use std::sync::Arc;

use highwater_bucket::s3::{Credentials, Signer, User};
use highwater_client::Sasl;
use highwater_http::{Authorities, HttpClient, Proxy};
use highwater_keystore::{KeyStore, Passwords};

pub use self::client_credentials::ClientCredentials;
use crate::sso::{ProviderHttp, secure_url};

/// The property with the URL of the identity provider's token endpoint. All the OAuth properties have librdkafka's
/// names.
pub const TOKEN_URL: &str = "sasl.oauthbearer.token.endpoint.url";
/// The property with the mirror's OAuth client id.
pub const CLIENT_ID: &str = "sasl.oauthbearer.client.id";
/// The property with the mirror's OAuth client secret.
pub const CLIENT_SECRET: &str = "sasl.oauthbearer.client.secret";
/// The property with the OAuth scope to request.
pub const SCOPE: &str = "sasl.oauthbearer.scope";
/// The region of a source in Amazon MSK that takes IAM.
pub const IAM_REGION: &str = "sasl.iam.region";
/// All properties for token authentication at a mirror's source. The Kafka client itself supports none of them.
pub const PROPERTIES: [&str; 5] = [TOKEN_URL, CLIENT_ID, CLIENT_SECRET, SCOPE, IAM_REGION];

/// Where tokens come from.
pub enum SourceToken {
    /// OAuth tokens from an identity provider.
    Oauth(Box<ClientCredentials>),
    /// IAM tokens for Amazon MSK, signed with this process's AWS credentials.
    Iam {
        /// The AWS region of the source.
        region: String,
    },
}

impl SourceToken {
    /// Reads [`PROPERTIES`]. Returns nothing if none is set.
    pub fn of_properties(property: impl Fn(&str) -> Option<String>) -> Result<Option<Self>, String> {
        let property = |name: &str| property(name).filter(|value| !value.trim().is_empty());
        let of_oauth = [TOKEN_URL, CLIENT_ID, CLIENT_SECRET, SCOPE].into_iter().find(|name| property(name).is_some());
        let given = match (of_oauth, property(IAM_REGION)) {
            (None, None) => return Ok(None),
            (None, Some(region)) => return Ok(Some(Self::Iam { region })),
            (Some(name), Some(_)) => return Err(format!("{name} and {IAM_REGION} are two ways to log in: remove one")),
            (Some(name), None) => name,
        };

        let needed = |name: &str| property(name).ok_or_else(|| format!("{given} is set, so set {name}, too"));
        let url = secure_url(needed(TOKEN_URL)?.trim()).map_err(|why| format!("{TOKEN_URL}: {why}"))?;
        let client = ClientCredentials::new(url, needed(CLIENT_ID)?, needed(CLIENT_SECRET)?, property(SCOPE));
        Ok(Some(Self::Oauth(Box::new(client))))
    }

    /// Converts this token source to a SASL configuration. `http` reaches the identity provider, `credentials` are the
    /// AWS credentials of `user`, and `proxy` is used to reach AWS STS.
    pub fn into_login(
        self,
        http: HttpClient,
        credentials: Credentials,
        user: User,
        proxy: Proxy,
    ) -> Result<Sasl, String> {
        match self {
            Self::Oauth(client) => {
                let shared = Arc::new((client, ProviderHttp(http)));
                Ok(Sasl::token(move || {
                    let shared = Arc::clone(&shared);
                    async move { shared.0.token(&shared.1).await }
                }))
            }
            Self::Iam { region } => {
                let variable = |name: &str| std::env::var(name).ok();
                let signer = Signer::new("kafka-cluster", Some(region), credentials, user, proxy, &variable);
                let signer = Arc::new(signer.map_err(|why| format!("cannot sign tokens for IAM: {why}"))?);
                Ok(Sasl::token(move || {
                    let signer = Arc::clone(&signer);
                    async move { signer.msk_token().await }
                }))
            }
        }
    }
}

/// Returns the CAs of the system, and those in this text.
pub fn authorities_in(pem: String) -> Authorities {
    Authorities::new(move || KeyStore::new(pem.clone().into_bytes()).certificates(&Passwords::default()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_comes_from_one_secure_place() {
        let client = [(CLIENT_ID, "mirror"), (CLIENT_SECRET, "hush")];
        for (more, reason) in [
            ((TOKEN_URL, "file:///etc/passwd"), "https://"),
            ((TOKEN_URL, "http://id.example/token"), "https://"),
            ((SCOPE, "kafka"), TOKEN_URL),
            ((IAM_REGION, "eu-central-1"), "two ways"),
        ] {
            let property = |name: &str| Some(client.iter().chain([&more]).find(|(own, _)| *own == name)?.1.to_owned());
            let error = SourceToken::of_properties(property).err().expect(reason);
            assert!(error.contains(reason) && !error.contains("hush"), "{error}");
        }
    }
}

//! The identity provider of single sign-on: its endpoints, and what its UserInfo adds to a token.

use std::collections::HashMap;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use highwater_common::sso::{Provider, display_name, lacks_claims};
use highwater_http::{HttpClient, Proxy};
use highwater_keystore::tokens::Claims;
use highwater_protocol::user_group::TokenGroups;
use parking_lot::Mutex;
use ring::digest::{SHA256, SHA384, SHA512, digest};
use tokio::time::{Instant, timeout};

use super::groups::token_groups;
use super::source;
use crate::config::{SsoSettings, TokenSettings};
use crate::security::limits::{DISCOVERY_RETRY, DISCOVERY_TIME, USER_INFO_TIME, USER_INFO_WAIT, USER_INFOS};

/// The groups and display name that the identity provider reports for the holder of a token.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TokenHolder {
    pub groups: TokenGroups,
    /// The user's display name. It decides nothing.
    pub name: Option<String>,
}

/// The token with which to ask UserInfo.
#[derive(Clone, Copy)]
pub enum AccessToken<'a> {
    None,
    /// An access token that the provider issued together with the checked token.
    OfSameLogin(&'a str),
    /// An access token that a client has supplied, and that may belong to another login.
    OfClient(&'a str),
}

/// A client for the identity provider, with caches of its answers.
pub struct IdentityProvider {
    proxy: Proxy,
    /// The cached OIDC discovery document. Anyone can begin a login, which must not cause a request to the provider
    /// each time.
    discovery: tokio::sync::Mutex<Option<Discovery>>,
    /// Cached token holders with their expiry, by a digest of the tokens. A command opens several connections with the
    /// same token.
    holders: Mutex<HashMap<Vec<u8>, (TokenHolder, Instant)>>,
}

/// The last OIDC discovery result of the identity provider.
struct Discovery {
    provider: Result<Arc<Provider>, String>,
    ends: Instant,
}

impl IdentityProvider {
    pub fn new(proxy: Proxy) -> Self {
        Self { proxy, discovery: Default::default(), holders: Mutex::default() }
    }

    pub async fn discover(&self, settings: &SsoSettings) -> Result<Arc<Provider>, String> {
        let mut kept = self.discovery.lock().await;
        if let Some(discovery) = kept.as_ref().filter(|discovery| Instant::now() < discovery.ends) {
            return discovery.provider.clone();
        }

        let http = HttpClient::through(self.proxy.clone(), source::authorities(&settings.tokens));
        let provider = Provider::discover(settings.issuer(), http).await.map(Arc::new);
        let time = if provider.is_ok() { DISCOVERY_TIME } else { DISCOVERY_RETRY };
        *kept = Some(Discovery { provider: provider.clone(), ends: Instant::now() + time });
        provider
    }

    /// Returns the groups and display name for a token that has passed the checks of `checked_by`. Claims that the
    /// token lacks are fetched from the provider's UserInfo endpoint; without that, missing groups stay unknown.
    pub async fn holder(
        &self,
        sso: Option<&SsoSettings>,
        checked_by: &TokenSettings,
        claims: &Claims,
        access_token: AccessToken<'_>,
    ) -> TokenHolder {
        let describe =
            |claims: &Claims| TokenHolder { groups: token_groups(sso, checked_by, claims), name: display_name(claims) };
        let (token, is_of_same_login) = match access_token {
            AccessToken::None => return describe(claims),
            AccessToken::OfSameLogin(token) => (token, true),
            AccessToken::OfClient(token) => (token, has_hash_of(claims, token)),
        };
        let Some(sso) = sso.filter(|sso| sso.client.is_some() && sso.tokens.issuer == checked_by.issuer) else {
            return describe(claims);
        };
        if !lacks_claims(claims, sso.groups_claim.as_deref()) {
            return describe(claims);
        }

        let key = digest(&SHA256, format!("{claims:?} {is_of_same_login} {token}").as_bytes()).as_ref().to_vec();
        if let Some((holder, _)) = self.holders.lock().get(&key).filter(|(_, until)| Instant::now() < *until) {
            return holder.clone();
        }
        let added = timeout(USER_INFO_WAIT, self.with_user_info(sso, claims, token)).await;
        let mut holder = match added.unwrap_or_else(|_| Err("no answer in time".to_owned())) {
            Ok(all_claims) => describe(&all_claims),
            Err(reason) => {
                tracing::info!(%reason, "failed to ask the identity provider for the name and the groups of a user");
                return describe(claims);
            }
        };
        // The provider may show another client fewer groups, which would be a way around a DENY.
        holder.groups.is_incomplete |= !is_of_same_login && describe(claims).groups.is_incomplete;
        self.remember(key, holder.clone());
        holder
    }

    /// Asks UserInfo for the groups of a login, whatever its ID token has.
    pub async fn current_groups(&self, sso: &SsoSettings, access_token: &str) -> Result<TokenGroups, String> {
        let claims = self.discover(sso).await?.user_info(access_token).await?;
        Ok(token_groups(Some(sso), &sso.tokens, &claims))
    }

    async fn with_user_info(&self, sso: &SsoSettings, claims: &Claims, token: &str) -> Result<Claims, String> {
        let mut all_claims = self.discover(sso).await?.user_info(token).await?;
        // OpenID Connect Core, section 5.3.2.
        if !all_claims.is_empty() && (!claims.contains_key("sub") || all_claims.get("sub") != claims.get("sub")) {
            return Err("UserInfo is about another user than the token".to_owned());
        }
        all_claims.extend(claims.clone());
        Ok(all_claims)
    }

    fn remember(&self, key: Vec<u8>, holder: TokenHolder) {
        let now = Instant::now();
        let mut holders = self.holders.lock();
        holders.retain(|_, (_, until)| now < *until);
        if holders.len() < USER_INFOS {
            holders.insert(key, (holder, now + USER_INFO_TIME));
        }
    }
}

/// Whether an ID token names this access token (OpenID Connect Core, section 3.1.3.6).
fn has_hash_of(claims: &Claims, access_token: &str) -> bool {
    [&SHA256, &SHA384, &SHA512].into_iter().any(|algorithm| {
        let hash = digest(algorithm, access_token.as_bytes());
        let half = URL_SAFE_NO_PAD.encode(&hash.as_ref()[..algorithm.output_len() / 2]);
        claims.get("at_hash").is_some_and(|claimed| *claimed == half)
    })
}

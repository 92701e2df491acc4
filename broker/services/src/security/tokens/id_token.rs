//! Checks the ID token of a single sign-on (OpenID Connect Core, section 3.1.3.7).

use highwater_keystore::tokens::{Claims, SignedToken};

use super::{Token, TokenChecker, differs};
use crate::base::clocks::Clocks;
use crate::config::TokenSettings;

impl TokenChecker {
    /// Checks an ID token, which has to be issued for the OIDC client `client_id`. `nonce` may be `None` only for a
    /// token from a session renewal.
    pub async fn check_id_token(
        &self,
        token: &str,
        client_id: &str,
        nonce: Option<&str>,
        clocks: &Clocks,
    ) -> Result<(Token, Claims), String> {
        let claims = self.0.verify(&SignedToken::parse(token)?).await?;
        let settings = TokenSettings { audiences: vec![client_id.to_owned()], ..self.0.settings.clone() };
        if !settings.has_expected_audience(&claims) {
            return Err(differs(&claims, "aud", "sso.client.id"));
        }
        if claims.get("azp").is_some_and(|caller_id| caller_id != client_id) {
            return Err(differs(&claims, "azp", "sso.client.id"));
        }
        if nonce.is_some_and(|nonce| claims.get("nonce").is_none_or(|claimed| claimed != nonce)) {
            return Err("nonce of the token is not that of this login".to_owned());
        }
        settings.check_email(&claims)?;

        Ok((settings.check_now(&claims, clocks)?, claims))
    }
}

impl TokenSettings {
    /// Rejects a token that names its user by an unverified email address. At some providers, people can give
    /// themselves the address of another user.
    pub fn check_email(&self, claims: &Claims) -> Result<(), String> {
        // Some providers send the flag as text.
        let is_unverified = claims.get("email_verified").is_some_and(|flag| flag == false || flag == "false");
        if self.user_claim == "email" && is_unverified {
            return Err("the identity provider has not verified the email address that names the user".to_owned());
        }
        Ok(())
    }
}

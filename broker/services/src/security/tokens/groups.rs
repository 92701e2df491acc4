//! Reads the groups of a user out of the claims of a token.

use highwater_common::sso::find_claim;
use highwater_keystore::tokens::Claims;
use highwater_protocol::user_group::TokenGroups;
use serde_json::Value;

use crate::config::{SsoSettings, TokenSettings};
use crate::security::limits::TOKEN_GROUP_BYTES;

/// Returns the groups in a token that has passed the checks of `checked_by`.
pub(super) fn token_groups(sso: Option<&SsoSettings>, checked_by: &TokenSettings, claims: &Claims) -> TokenGroups {
    // A node that lacks the setting must not be a way around a DENY.
    let Some(SsoSettings { tokens, groups_claim: Some(claim), .. }) = sso else { return TokenGroups::unknown() };
    match &checked_by.issuer {
        issuer if *issuer == tokens.issuer => read(claims, claim),
        Some(_) => TokenGroups::default(),
        None => TokenGroups::unknown(),
    }
}

fn read(claims: &Claims, claim: &str) -> TokenGroups {
    let values = match find_claim(claims, claim) {
        Some(Value::Array(values)) => values.as_slice(),
        Some(single) => std::slice::from_ref(single),
        None => return TokenGroups::unknown(),
    };

    let mut names = Vec::new();
    let mut bytes = 0;
    for name in values.iter().filter_map(Value::as_str) {
        bytes += name.len() + r#""","#.len();
        if bytes > TOKEN_GROUP_BYTES {
            break;
        }
        names.push(name.to_owned());
    }
    let is_incomplete = names.len() < values.len() || is_elsewhere(claims, claim);
    TokenGroups::new(names, is_incomplete)
}

/// Whether a token indicates that its list of groups was left out. Entra ID calls them `groups` here, even if it sends
/// them as roles.
fn is_elsewhere(claims: &Claims, claim: &str) -> bool {
    let is_distributed = |name| claims.get("_claim_names").is_some_and(|names| names.get(name).is_some());
    is_distributed(claim) || is_distributed("groups") || claims.get("hasgroups").is_some_and(|has| has != false)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_whole_list_of_texts_is_complete() {
        let long = "x".repeat(TOKEN_GROUP_BYTES);
        for (claim, claims, names, is_incomplete) in [
            ("groups", json!({ "groups": ["/a", "b"] }), "/a b", false),
            ("groups", json!({ "groups": "a" }), "a", false),
            ("groups", json!({ "groups": [] }), "", false),
            ("access.shop.eu.roles", json!({ "access": { "shop.eu": { "roles": ["a"] } } }), "a", false),
            ("https://shop.example/groups", json!({ "https://shop.example/groups": ["a"] }), "a", false),
            ("groups", json!({}), "", true),
            ("groups", json!({ "groups": null }), "", true),
            ("groups", json!({ "groups": ["a", 7] }), "a", true),
            ("groups", json!({ "groups": ["a", long, "b"] }), "a", true),
            ("groups", json!({ "groups": [], "hasgroups": true }), "", true),
            ("roles", json!({ "roles": ["a"], "_claim_names": { "groups": "src1" } }), "a", true),
        ] {
            let expected = TokenGroups::new(names.split_whitespace().map(str::to_owned), is_incomplete);
            assert_eq!(read(claims.as_object().expect("an object"), claim), expected, "{claim} {names}");
        }
    }
}

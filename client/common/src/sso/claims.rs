//! What the claims of a token say about its holder.

use serde_json::{Map, Value};

/// The claims that name a person, the best first. People can edit some of them, so they are only for display.
const NAME_CLAIMS: [&str; 4] = ["preferred_username", "email", "upn", "name"];
const NAME_CHARS: usize = 128;

/// Joins a token and the access token with which a node may ask for its missing claims. No JWT has this character.
pub const ACCESS_TOKEN_SEPARATOR: char = '~';

/// Finds a claim by its path. A name that contains dots, such as a URL, is first tried as a whole; otherwise the dots
/// separate the names of nested objects.
pub fn find_claim<'a>(claims: &'a Map<String, Value>, path: &str) -> Option<&'a Value> {
    if let Some(value) = claims.get(path) {
        return Some(value);
    }
    path.match_indices('.').find_map(|(dot, _)| find_claim(claims.get(&path[..dot])?.as_object()?, &path[dot + 1..]))
}

/// Returns the display name of a token's holder from its claims.
pub fn display_name(claims: &Map<String, Value>) -> Option<String> {
    let mut names = NAME_CLAIMS.iter().filter_map(|claim| claims.get(*claim)?.as_str()).map(str::trim);
    let name = names.find(|name| !name.is_empty())?;
    Some(name.chars().filter(|character| !character.is_control()).take(NAME_CHARS).collect())
}

/// Whether a token lacks the display name or the groups claim, so that it is worth querying the provider's UserInfo
/// endpoint.
pub fn lacks_claims(claims: &Map<String, Value>, groups_claim: Option<&str>) -> bool {
    display_name(claims).is_none() || groups_claim.is_some_and(|claim| find_claim(claims, claim).is_none())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_name_is_one_short_line() {
        let name = |claims: Value| display_name(claims.as_object().expect("an object"));
        assert_eq!(name(json!({ "preferred_username": " ", "email": "a@b", "name": "A" })).as_deref(), Some("a@b"));
        assert_eq!(name(json!({ "name": "A\r\nB" })).as_deref(), Some("AB"));
        assert_eq!(name(json!({ "name": "é".repeat(500) })), Some("é".repeat(NAME_CHARS)));
        assert_eq!(name(json!({ "sub": "orders", "name": 7 })), None);
    }
}

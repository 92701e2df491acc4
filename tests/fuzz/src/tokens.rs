//! A token, a space, and the keys of an identity provider.

use highwater_keystore::tokens::{KEYS, KeySet, SignedToken};

use crate::memory::bounded;

/// The list of keys before it is counted, and the numbers of RSA.
const CONSTANT: u64 = 1 << 20;
/// An error repeats little of what a stranger wrote.
const ERROR_BYTES: usize = 1024;

/// Takes one input.
pub fn run(bytes: &[u8]) {
    let (token, keys) = split(bytes);
    match bounded(bytes.len(), CONSTANT, || verify(&token, keys)) {
        Ok(()) => {
            let (header, rest) = token.split_once('.').expect("it has three parts");
            assert!(verify(&format!("{header}.e30{rest}"), keys).is_err(), "other claims with the same signature");
        }
        Err(reason) => assert!(reason.len() <= ERROR_BYTES && !reason.contains(char::is_control), "{reason:?}"),
    }
}

/// A good token for each kind of key.
pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let seeds: Vec<Vec<u8>> = include_str!("tokens.txt").lines().map(Vec::from).collect();
    for (token, keys) in seeds.iter().map(|seed| split(seed)) {
        assert_eq!(verify(&token, keys), Ok(()), "{token}");
    }
    seeds
}

fn split(bytes: &[u8]) -> (String, &[u8]) {
    let (token, keys) = bytes.split_at(bytes.iter().position(|byte| *byte == b' ').unwrap_or(bytes.len()));
    (String::from_utf8_lossy(token).into_owned(), keys)
}

fn verify(token: &str, keys: &[u8]) -> Result<(), String> {
    let (token, keys) = (SignedToken::parse(token), KeySet::parse(keys));
    let (token, keys) = (token?, keys?);
    assert!((1..=KEYS).contains(&keys.len()), "{} keys", keys.len());
    token.verify(&keys).map(drop)
}

//! Clients log in with tokens of an identity provider.

use std::time::{Duration, Instant};

use highwater_protocol::error_code::ErrorCode;
use highwater_tests::calls::serves;
use highwater_tests::certificates::Certificates;
use highwater_tests::identity_provider::{AUDIENCE, ISSUER, IdentityProvider, Reply, SigningKey, published};
use highwater_tests::login_node::{LoginNode, is_closed};
use highwater_tests::sasl;
use highwater_tests::size::scaled;
use highwater_tests::wait;
use serde_json::json;

const HOUR: Duration = Duration::from_secs(3600);
const DEADLINE: Duration = Duration::from_secs(20);

/// Starts a node that takes the provider's keys from this address.
fn start(keys: &str, settings: &[(&str, &str)]) -> LoginNode {
    let all = [
        ("sasl.enabled.mechanisms", "OAUTHBEARER,SCRAM-SHA-256,SCRAM-SHA-512"),
        ("sasl.oauthbearer.jwks.endpoint.url", keys),
        ("sasl.oauthbearer.expected.issuer", ISSUER),
        ("sasl.oauthbearer.expected.audience", AUDIENCE),
    ];
    LoginNode::start(&[&all, settings].concat())
}

fn is_good(node: &LoginNode, token: &str) -> bool {
    let mut wire = node.outside();
    let answer = sasl::log_in_with_token(&mut wire, token).expect("answers");
    assert_eq!(answer.error_code, 0);
    answer.auth_bytes.is_empty()
}

#[test]
fn a_session_ends_with_its_token_unless_the_client_logs_in_with_a_new_one() {
    let (key, dir) = (SigningKey::new("a"), tempfile::tempdir().expect("a directory"));
    let file = dir.path().join("keys.json");
    std::fs::write(&file, published(&[&key])).expect("writes");
    let node = start(&format!("file://{}", file.display()), &[]);
    let mut wires = [node.outside(), node.outside(), node.outside()];
    let begun = Instant::now();
    for wire in &mut wires {
        let answer = sasl::log_in_with_token(wire, &key.token("orders", Duration::from_secs(3))).expect("answers");
        assert!(answer.auth_bytes.is_empty() && (1..=3000).contains(&answer.session_lifetime_ms), "{answer:?}");
        assert!(serves(wire));
    }
    let [mut old, mut new, mut other] = wires;
    std::thread::sleep(Duration::from_millis(1100));
    let answer = sasl::log_in_with_token(&mut new, &key.token("orders", HOUR)).expect("answers");
    assert!(answer.session_lifetime_ms > 3_500_000, "{answer:?}");
    let answer = sasl::log_in_with_token(&mut other, &key.token("billing", HOUR)).expect("answers");
    assert_eq!(answer.error_code, ErrorCode::SaslAuthenticationFailed.number(), "the user is another one");
    assert!(is_closed(&mut other) && is_closed(&mut old));
    assert!(begun.elapsed() > Duration::from_secs(2), "{:?}", begun.elapsed());
    assert!(serves(&mut new));
}

/// The client learns only that its token is bad. The operator learns why.
#[test]
fn a_rejected_token_has_its_reason_in_the_audit_log() {
    let (key, dir) = (SigningKey::new("a"), tempfile::tempdir().expect("a directory"));
    let file = dir.path().join("keys.json");
    std::fs::write(&file, published(&[&key])).expect("writes");
    let node = start(&format!("file://{}", file.display()), &[]);
    let other_service = json!({ "sub": "orders", "iss": ISSUER, "aud": "shop", "iat": 1, "exp": 1u64 << 33 });
    let tokens = [
        ("x.y.z".to_owned(), "the token is not a signed JWT"),
        (SigningKey::new("b").token("orders", HOUR), "the key b of the token is not among those"),
        (SigningKey::new("a").token("orders", HOUR), "the signature of the token is wrong"),
        (key.sign(&other_service), "which is not in sasl.oauthbearer.expected.audience"),
    ];
    for (token, reason) in &tokens {
        let mut wire = node.outside();
        let answer = sasl::log_in_with_token(&mut wire, token).expect("answers");
        assert_eq!((answer.error_code, &answer.auth_bytes[..]), (0, &br#"{"status":"invalid_token"}"#[..]));
        let answer = sasl::authenticate(&mut wire, b"\x01").expect("answers");
        assert_eq!(answer.error_code, ErrorCode::SaslAuthenticationFailed.number());
        assert!(is_closed(&mut wire));
        let line = node.process.wait_for_log(reason, DEADLINE).expect("the log says why");
        assert!(!line.contains(token), "{line}");
    }
}

/// Providers change their keys, and fail in many ways. Clients with tokens of the old key must not notice.
#[test]
fn old_keys_stay_until_the_identity_provider_has_new_ones() {
    let certificates = Certificates::new(&["localhost".to_owned()]);
    let (old, new) = (SigningKey::new("old"), SigningKey::new("new"));
    let provider = IdentityProvider::start(&certificates, Reply::Keys(published(&[&old])));
    let often = [
        ("sasl.oauthbearer.jwks.endpoint.refresh.ms", "50"),
        ("ssl.truststore.location", &certificates.text("ca.crt")),
    ];
    let node = start(&provider.url(), &often);
    let (old_token, new_token) = (old.token("orders", HOUR), new.token("orders", HOUR));
    assert!(is_good(&node, &old_token) && !is_good(&node, &new_token));
    for (reply, reason) in [
        (Reply::Redirect, "it redirects"),
        (Reply::Endless, "length limit exceeded"),
        (Reply::Close, "cannot read the answer"),
        (Reply::Keys("{}".to_owned()), "this is no JWKS"),
        (Reply::Keys(r#"{"keys":[]}"#.to_owned()), "there is no RSA or EC key"),
    ] {
        provider.set(reply);
        node.logged(reason);
        assert!(is_good(&node, &old_token), "{reason}");
    }
    provider.set(Reply::Keys(published(&[&new])));
    wait::until("the new key is known", DEADLINE, || is_good(&node, &new_token));
    assert!(!is_good(&node, &old_token), "the old one was withdrawn");
    provider.set(Reply::Silent);
    provider.wait_for_requests(1);
    assert!(is_good(&node, &new_token), "logins do not wait for the provider");
}

/// Anyone can write a token with a key that does not exist.
#[test]
fn unknown_keys_do_not_flood_the_identity_provider() {
    let begun = Instant::now();
    let certificates = Certificates::new(&["localhost".to_owned()]);
    let key = SigningKey::new("a");
    let provider = IdentityProvider::start(&certificates, Reply::Keys(published(&[&key])));
    let node = start(&provider.url(), &[("ssl.truststore.location", &certificates.text("ca.crt"))]);
    assert!(is_good(&node, &key.token("orders", HOUR)));
    for _ in 0..scaled(2, 100) {
        std::thread::scope(|scope| {
            for number in 0..50 {
                let token = SigningKey::new(&format!("unknown-{number}")).token("orders", HOUR);
                let mut wire = node.outside();
                scope.spawn(move || {
                    assert!(!sasl::log_in_with_token(&mut wire, &token).expect("answers").auth_bytes.is_empty());
                });
            }
        });
    }
    let requests = provider.requests();
    assert!((1..=1 + begun.elapsed().as_secs() as usize).contains(&requests), "one request a second: {requests}");
    assert!(is_good(&node, &key.token("orders", HOUR)));
}

/// Tokens of a new key were rejected until a minute after the last reading, and Java's clients give up at the first rejection.
#[test]
fn the_first_token_of_a_new_key_is_good() {
    let (first, dir) = (SigningKey::new("a"), tempfile::tempdir().expect("a directory"));
    let file = dir.path().join("keys.json");
    std::fs::write(&file, published(&[&first])).expect("writes");
    let node = start(&format!("file://{}", file.display()), &[]);
    assert!(is_good(&node, &first.token("orders", HOUR)));
    // Providers for development create a new key of the same name at each start.
    for key in [SigningKey::new("b"), SigningKey::new("b")] {
        std::fs::write(&file, published(&[&key])).expect("writes");
        assert!(is_good(&node, &key.token("orders", HOUR)));
    }
}

/// The limit was 64 KiB, which users with many roles exceed.
#[test]
fn a_token_may_have_512_kib() {
    let (key, dir) = (SigningKey::new("a"), tempfile::tempdir().expect("a directory"));
    let file = dir.path().join("keys.json");
    std::fs::write(&file, published(&[&key])).expect("writes");
    let node = start(&format!("file://{}", file.display()), &[]);
    let token = |kib: usize| {
        let roles = "r".repeat(kib * 1024 * 3 / 4);
        key.sign(&json!({ "sub": "orders", "iss": ISSUER, "aud": AUDIENCE, "iat": 1, "exp": 1e30, "roles": roles }))
    };
    assert!(is_good(&node, &token(511)));
    assert!(!is_good(&node, &token(513)));
    node.logged("bytes, more than 524288");
}

//! The token of Amazon MSK: a presigned URL (SigV4) for the action `kafka-cluster:Connect`, in base64.
//!
//! `object_store` presigns only the URLs of objects.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jiff::Timestamp;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use ring::digest::{SHA256, digest};
use ring::hmac;

use super::Keys;

const ALGORITHM: &str = "AWS4-HMAC-SHA256";
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');

pub(super) fn token(keys: &Keys, region: &str, now: Timestamp) -> String {
    let host = format!("kafka.{region}.amazonaws.com");
    let time = now.strftime("%Y%m%dT%H%M%SZ").to_string();
    let scope = format!("{}/{region}/kafka-cluster/aws4_request", now.strftime("%Y%m%d"));
    let query = signed_query(keys, &time, &scope);

    let request = format!("GET\n/\n{query}\nhost:{host}\n\nhost\n{}", sha256(""));
    let to_sign = format!("{ALGORITHM}\n{time}\n{scope}\n{}", sha256(&request));
    // Each part of the scope derives a key from the last one, and the last key signs.
    let mut key = format!("AWS4{}", keys.secret).into_bytes();
    for text in scope.split('/').chain([to_sign.as_str()]) {
        key = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), text.as_bytes()).as_ref().to_vec();
    }

    // MSK demands the name of the program, outside the signature.
    let program = concat!("highwater%2F", env!("CARGO_PKG_VERSION"));
    URL_SAFE_NO_PAD.encode(format!("https://{host}/?{query}&X-Amz-Signature={}&User-Agent={program}", hex(&key)))
}

/// Builds the query string to sign. The signature needs the parameters sorted by name.
fn signed_query(keys: &Keys, time: &str, scope: &str) -> String {
    let credential = format!("{}/{scope}", keys.id);
    let parameters = [
        ("Action", Some("kafka-cluster:Connect")),
        ("X-Amz-Algorithm", Some(ALGORITHM)),
        ("X-Amz-Credential", Some(credential.as_str())),
        ("X-Amz-Date", Some(time)),
        ("X-Amz-Expires", Some("900")),
        ("X-Amz-Security-Token", keys.token.as_deref()),
        ("X-Amz-SignedHeaders", Some("host")),
    ];

    let mut pairs = Vec::new();
    for (name, value) in parameters {
        pairs.extend(value.map(|value| format!("{name}={}", utf8_percent_encode(value, RESERVED))));
    }
    pairs.join("&")
}

fn sha256(text: &str) -> String {
    hex(digest(&SHA256, text.as_bytes()).as_ref())
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// AWS's aws-msk-iam-sasl-signer-python 1.0.2 has made these signatures, from the same made-up keys and time.
    #[test]
    fn the_signature_is_that_of_the_signer_of_aws() {
        for (session, signature) in [
            (None, "5ffe2774caffb384988b11729ad557ebecdee6ddc0502a8102ae5e668bd0c54b"),
            (Some("made/up+session=token"), "e41206ef8d27291442cba8ce3dc0c248f0f896d5034837b17b585b4287007e39"),
        ] {
            let keys =
                Keys { id: "MADEUPKEYID".into(), secret: "made/up+secret".into(), token: session.map(Into::into) };
            let token = token(&keys, "eu-central-1", "2026-03-04T05:06:07Z".parse().expect("a time"));
            let url = String::from_utf8(URL_SAFE_NO_PAD.decode(token).expect("base64")).expect("text");
            assert!(
                url.starts_with("https://kafka.eu-central-1.amazonaws.com/?Action=kafka-cluster%3AConnect&"),
                "{url}"
            );
            assert!(url.contains(&format!("&X-Amz-Signature={signature}&User-Agent=highwater")), "{url}");
        }
    }
}

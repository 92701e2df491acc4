//! Finds the settings for a login with a token in the properties of a client, by the names of librdkafka or of Java.

use highwater_bucket::s3::{Credentials, User};
use highwater_client::Sasl;
use highwater_common::source_token::{
    CLIENT_ID, CLIENT_SECRET, IAM_REGION, SCOPE, SourceToken, TOKEN_URL, authorities_in,
};
use highwater_http::{HttpClient, Proxy};
use highwater_text::jaas;

use crate::failure::Failure;

type Properties = Vec<(String, String)>;

const JAAS: &str = "sasl.jaas.config";
/// For each OAuth property: Highwater's name, Java's property name, and the option name in Java's login module.
const JAVA_NAMES: [(&str, &str, &str); 3] = [
    (CLIENT_ID, "sasl.oauthbearer.client.credentials.client.id", "clientId"),
    (CLIENT_SECRET, "sasl.oauthbearer.client.credentials.client.secret", "clientSecret"),
    (SCOPE, SCOPE, "scope"),
];
/// Login module options that are unsupported and cannot be ignored, because they select another identity or send
/// extensions that the source may require.
const UNSUPPORTED_OPTIONS: [&str; 3] = ["awsRoleArn", "awsProfileName", "extension_"];

/// Returns the properties that a mirror stores for token authentication at its source. They are empty for other kinds
/// of authentication.
pub(super) fn properties(given: &[(String, String)], address: &str, asks_iam: bool) -> Result<Properties, Failure> {
    let property = |name: &str| given.iter().rfind(|(key, _)| key == name).map(|(_, value)| value.clone());
    let names_iam = given.iter().any(|(key, value)| {
        key.starts_with("sasl.") && (value.contains("software.amazon.msk.auth.iam") || value.trim() == "AWS_MSK_IAM")
    });
    let is_iam = asks_iam || names_iam || property(IAM_REGION).is_some();
    if !is_iam && property(TOKEN_URL).is_none() {
        return Ok(Vec::new());
    }

    let modules = property(JAAS).map(|text| jaas::parse_modules(&text)).transpose();
    let modules = modules.map_err(|why| Failure::Usage(format!("the source's {JAAS}: {why}")))?.unwrap_or_default();
    let jaas_text = property(JAAS).unwrap_or_default();
    let unsupported = UNSUPPORTED_OPTIONS.into_iter().find(|option| jaas_text.contains(option));
    if let Some(name) = unsupported.or(property("sasl.oauthbearer.extensions").map(|_| "sasl.oauthbearer.extensions")) {
        return Err(Failure::Usage(format!("a mirror cannot log in with {name}: give it a password at the source")));
    }

    let mut properties = Vec::from_iter(property(TOKEN_URL).map(|url| (TOKEN_URL.to_owned(), url)));
    for (name, in_java, option) in JAVA_NAMES {
        let of_module = modules.iter().find_map(|module| module.options.get(option)).map(ToString::to_string);
        let value = property(name).or_else(|| property(in_java)).or(of_module);
        properties.extend(value.map(|value| (name.to_owned(), value)));
    }
    if is_iam {
        let region = property(IAM_REGION).or_else(|| region_in(address)).ok_or_else(|| {
            Failure::Usage(format!(
                "the address of the source names no region of AWS: set {IAM_REGION} in --source-config"
            ))
        })?;
        properties.push((IAM_REGION.to_owned(), region));
    }
    Ok(properties)
}

/// Returns the SASL configuration with which this command authenticates at the source, or `None` if the properties do
/// not describe token authentication.
pub(super) fn login(properties: &[(String, String)], ca_pem: Option<String>) -> Result<Option<Sasl>, Failure> {
    let property = |name: &str| properties.iter().find(|(key, _)| key == name).map(|(_, value)| value.clone());
    let Some(token) = SourceToken::of_properties(property).map_err(Failure::Usage)? else { return Ok(None) };

    let http = HttpClient::through(Proxy::of_environment(), ca_pem.map(authorities_in).unwrap_or_default());
    token
        .into_login(http, Credentials::Variables, User::Command, Proxy::of_environment())
        .map(Some)
        .map_err(Failure::Usage)
}

/// Extracts the AWS region from an MSK address, which ends with `.kafka.REGION.amazonaws.com` or
/// `.kafka-serverless.REGION.amazonaws.com`.
fn region_in(address: &str) -> Option<String> {
    let address = address.to_ascii_lowercase();
    let (before, _) = address.split_once(".amazonaws.com")?;
    Some(before.rsplit('.').next()?.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(lines: &str) -> Result<String, Failure> {
        let given: Properties = lines
            .lines()
            .filter_map(|line| line.split_once('='))
            .map(|(key, value)| (key.into(), value.into()))
            .collect();
        let found = properties(&given, "b-1.shop.abc.c2.kafka.eu-west-1.amazonaws.com:9098", false)?;
        Ok(found.into_iter().map(|(_, value)| value).collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn files_of_java_and_librdkafka_give_the_same() {
        for login in [
            "sasl.oauthbearer.client.id=a\nsasl.oauthbearer.client.secret=b",
            "sasl.oauthbearer.client.credentials.client.id=a\nsasl.oauthbearer.client.credentials.client.secret=b",
            "sasl.jaas.config=x.OAuthBearerLoginModule required clientId=\"a\" clientSecret=\"b\";",
        ] {
            assert_eq!(read(&format!("{TOKEN_URL}=https://id\n{login}")).expect(login), "https://id a b");
        }
        assert_eq!(read("sasl.mechanism=AWS_MSK_IAM").expect("good"), "eu-west-1");
        assert_eq!(read("sasl.mechanism=PLAIN").expect("good"), "");
        let role = "sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required awsRoleArn=\"a\";";
        assert!(read(role).expect_err("is rejected").to_string().contains("awsRoleArn"));
    }
}

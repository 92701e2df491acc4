//! Finds the credentials for S3 in AWS's usual variables.

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as Key};

/// Returns the value of an environment variable.
pub(super) type Variables<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Variables, with the option of `object_store` that each sets.
type Options = &'static [(&'static str, Key)];

/// The sources in AWS's order: the variables that each needs, and those that it may have.
const SOURCES: [(Options, Options); 4] = [
    (
        &[("AWS_ACCESS_KEY_ID", Key::AccessKeyId), ("AWS_SECRET_ACCESS_KEY", Key::SecretAccessKey)],
        &[("AWS_SESSION_TOKEN", Key::Token)],
    ),
    (
        &[("AWS_WEB_IDENTITY_TOKEN_FILE", Key::WebIdentityTokenFile), ("AWS_ROLE_ARN", Key::RoleArn)],
        &[("AWS_ROLE_SESSION_NAME", Key::RoleSessionName), ("AWS_ENDPOINT_URL_STS", Key::StsEndpoint)],
    ),
    (&[("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", Key::ContainerCredentialsRelativeUri)], &[]),
    (
        &[
            ("AWS_CONTAINER_CREDENTIALS_FULL_URI", Key::ContainerCredentialsFullUri),
            ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", Key::ContainerAuthorizationTokenFile),
        ],
        &[],
    ),
];

/// Returns a builder with exactly one source. One without any would ask the metadata service of the host.
pub(super) fn builder(asks_instance: bool, variable: Variables<'_>) -> Result<AmazonS3Builder, String> {
    let mut builder = AmazonS3Builder::new();
    if asks_instance {
        return Ok(builder);
    }
    for (needed, optional) in SOURCES {
        let Some((set, _)) = needed.iter().find(|(name, _)| variable(name).is_some()) else { continue };
        if let Some((missing, _)) = needed.iter().find(|(name, _)| variable(name).is_none()) {
            return Err(format!("{set} is set, but {missing} is not: set it, and restart the node"));
        }
        for (name, key) in needed.iter().chain(optional) {
            let Some(value) = variable(name) else { continue };
            // `object_store` panics on a value that does not fit into a header.
            if value.contains(char::is_control) {
                return Err(format!("{name} has a line break or another control character in it"));
            }
            let has_break = |token: Vec<u8>| token.iter().any(u8::is_ascii_control);
            if *key == Key::ContainerAuthorizationTokenFile && std::fs::read(&value).is_ok_and(has_break) {
                return Err(format!("the file that {name} names has a line break: remove it, and restart the node"));
            }
            builder = builder.with_config(*key, value);
        }
        return Ok(builder);
    }
    Err("the node has no credentials for S3: start it with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or with \
         remote.credentials=instance for the role of an EC2 instance"
        .to_owned())
}

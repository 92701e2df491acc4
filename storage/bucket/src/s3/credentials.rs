//! Finds the credentials for S3 in AWS's usual variables.

use std::fmt;

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as Key};

use super::user::Words;
use crate::variables::Variables;

/// Where the credentials come from.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Credentials {
    /// Credentials from AWS's environment variables: for access keys, web identity or a container.
    Variables,
    /// Credentials from the host's instance metadata service.
    Instance,
    /// Access keys that a table catalog has issued.
    Keys(Keys),
}

/// The AWS keys that sign a request.
#[derive(Clone, PartialEq, Eq)]
pub struct Keys {
    pub id: String,
    pub secret: String,
    pub token: Option<String>,
}

impl fmt::Debug for Keys {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.debug_struct("Keys").finish_non_exhaustive()
    }
}

/// The names of environment variables, each with the option of `object_store` that it sets.
type Options = &'static [(&'static str, Key)];

/// A way to get credentials: the variables that it needs, and those that it may have.
struct Source {
    needed: Options,
    optional: Options,
}

/// The sources of credentials, in AWS's order of precedence.
const SOURCES: [Source; 4] = [
    Source {
        needed: &[("AWS_ACCESS_KEY_ID", Key::AccessKeyId), ("AWS_SECRET_ACCESS_KEY", Key::SecretAccessKey)],
        optional: &[("AWS_SESSION_TOKEN", Key::Token)],
    },
    Source {
        needed: &[("AWS_WEB_IDENTITY_TOKEN_FILE", Key::WebIdentityTokenFile), ("AWS_ROLE_ARN", Key::RoleArn)],
        optional: &[("AWS_ROLE_SESSION_NAME", Key::RoleSessionName), ("AWS_ENDPOINT_URL_STS", Key::StsEndpoint)],
    },
    Source {
        needed: &[("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", Key::ContainerCredentialsRelativeUri)],
        optional: &[],
    },
    Source {
        needed: &[
            ("AWS_CONTAINER_CREDENTIALS_FULL_URI", Key::ContainerCredentialsFullUri),
            ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", Key::ContainerAuthorizationTokenFile),
        ],
        optional: &[],
    },
];

/// Returns a client builder with exactly one source of credentials. A builder without any would ask the host's metadata
/// service, which only `Credentials::Instance` wants.
pub(super) fn builder(
    credentials: Credentials,
    variable: Variables<'_>,
    words: &Words,
) -> Result<AmazonS3Builder, String> {
    match credentials {
        Credentials::Variables => of_variables(variable, words),
        Credentials::Instance => Ok(AmazonS3Builder::new()),
        Credentials::Keys(Keys { id, secret, token }) => {
            if token.iter().chain([&id]).any(|value| value.contains(char::is_control)) {
                return Err("the keys for S3 have a line break or another control character in them".to_owned());
            }
            let builder = AmazonS3Builder::new().with_access_key_id(id).with_secret_access_key(secret);
            Ok(match token {
                Some(token) => builder.with_token(token),
                None => builder,
            })
        }
    }
}

fn of_variables(variable: Variables<'_>, words: &Words) -> Result<AmazonS3Builder, String> {
    let Words { user, start, restart, instance, .. } = words;
    let mut builder = AmazonS3Builder::new();
    for Source { needed, optional } in SOURCES {
        let Some((set, _)) = needed.iter().find(|(name, _)| variable(name).is_some()) else { continue };
        if let Some((missing, _)) = needed.iter().find(|(name, _)| variable(name).is_none()) {
            return Err(format!("{set} is set, but {missing} is not: set it, and {restart}"));
        }

        for (name, key) in needed.iter().chain(optional) {
            let Some(value) = variable(name) else { continue };
            // `object_store` panics on a value that does not fit into a header.
            if value.contains(char::is_control) {
                return Err(format!("{name} has a line break or another control character in it"));
            }
            if *key == Key::ContainerAuthorizationTokenFile
                && let Ok(token) = std::fs::read(&value)
                && token.iter().any(u8::is_ascii_control)
            {
                return Err(format!("the file that {name} names has a line break: remove it, and {restart}"));
            }
            builder = builder.with_config(*key, value);
        }
        return Ok(builder);
    }
    Err(format!(
        "{user} has no credentials for S3: {start} with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or with \
         {instance} for the role of an EC2 instance"
    ))
}

//! Where a table is, and how to log in there.

use std::fmt;
use std::path::PathBuf;

use highwater_bucket::s3::Credentials;
use highwater_bucket::url::{BucketUrl, SettingNames};

use crate::{Error, Result};

const SETTING_NAMES: SettingNames = SettingNames { bucket: "the location", endpoint: "--s3-endpoint", separator: ' ' };

#[derive(Clone, Debug)]
pub enum TableAddress {
    Folder(PathBuf),
    S3 { url: String, options: S3Options },
    Catalog(CatalogAddress),
}

/// Options for access to S3. AWS's environment variables fill in what is missing here.
#[derive(Clone, Debug, Default)]
pub struct S3Options {
    pub endpoint: Option<String>,
    pub region: Option<String>,
    /// Whether the credentials come from the metadata service of the host.
    pub asks_instance: bool,
}

/// A table of a REST catalog.
#[derive(Clone, Debug)]
pub struct CatalogAddress {
    pub url: String,
    /// `NAMESPACE.NAME`. A part with a dot in it stands in double quotes.
    pub table: String,
    pub warehouse: Option<String>,
    pub login: Login,
    pub options: S3Options,
}

#[derive(Clone)]
pub enum Login {
    None,
    Token(Secret),
    /// OAuth2 client credentials. Without `token_url`, the catalog issues the tokens.
    OAuth {
        client_id: String,
        secret: Secret,
        scope: Option<String>,
        token_url: Option<String>,
    },
    /// AWS's signature, for a service such as `glue` or `s3tables`.
    SigV4 {
        service: String,
        region: Option<String>,
    },
}

#[derive(Clone)]
pub enum Secret {
    Text(String),
    /// A file with the secret. It is read on each use, because another program may renew it.
    File(PathBuf),
}

impl Secret {
    pub(crate) fn read(&self) -> Result<String> {
        match self {
            Self::Text(text) => Ok(text.clone()),
            Self::File(path) => match highwater_text::file::read_secret(path) {
                Ok(text) if !text.is_empty() => Ok(text),
                // It may just be being replaced.
                Ok(_) => Err(Error::Unavailable(format!("{} is empty", path.display()))),
                Err(error) => Err(Error::Unavailable(format!("cannot read {}: {error}", path.display()))),
            },
        }
    }
}

impl TableAddress {
    /// Parses the path of a folder, `file:///PATH` or `s3://BUCKET/PREFIX`.
    pub fn parse(text: &str, options: S3Options) -> Result<Self> {
        let invalid = |why: &str| Error::Invalid(why.to_owned());
        let text = text.trim();
        let Some((scheme, rest)) = text.split_once("://") else {
            if text == "~" || text.starts_with("~/") {
                return Err(invalid("no shell has replaced the ~ in the table's location: write the whole path"));
            }
            if text.is_empty() || text.starts_with("s3:") || text.contains(char::is_control) {
                return Err(invalid("write the table's location as the path of a folder, or as s3://BUCKET/PREFIX"));
            }
            // Hadoop and Spark write `file:/path`.
            return Ok(Self::Folder(text.strip_prefix("file:").unwrap_or(text).into()));
        };

        let url = match scheme.to_ascii_lowercase().as_str() {
            "s3" | "s3a" | "s3n" => BucketUrl::parse_setting(&SETTING_NAMES, &format!("s3://{rest}")),
            _ => BucketUrl::parse_setting(&SETTING_NAMES, text),
        };
        Ok(match url.map_err(Error::Invalid)? {
            BucketUrl::Folder(path) => Self::Folder(path),
            BucketUrl::Azure { .. } => {
                return Err(Error::Invalid("an archive must be in S3 or a folder, not in Azure".into()));
            }
            BucketUrl::S3 { name, prefix } => {
                Self::S3 { url: format!("s3://{name}/{prefix}").trim_end_matches('/').to_owned(), options }
            }
        })
    }
}

impl S3Options {
    pub(crate) fn credentials(&self) -> Credentials {
        if self.asks_instance { Credentials::Instance } else { Credentials::Variables }
    }
}

impl fmt::Display for TableAddress {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Folder(path) => path.display().fmt(formatter),
            Self::S3 { url, .. } => url.fmt(formatter),
            Self::Catalog(catalog) => catalog.table.fmt(formatter),
        }
    }
}

/// Prints no secret.
impl fmt::Debug for Login {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::None => "None",
            Self::Token(_) => "Token",
            Self::OAuth { .. } => "OAuth",
            Self::SigV4 { .. } => "SigV4",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_is_taken_as_other_programs_write_it() {
        let parse = |text| TableAddress::parse(text, S3Options::default()).map(|address| address.to_string());
        for text in ["/lake/t", "/lake/t\r", "file:/lake/t", "file:///lake/t"] {
            assert_eq!(parse(text).as_deref(), Ok("/lake/t"), "{text}");
        }
        assert!(["~/t", "s3:/lake", " ", "a\nb"].into_iter().all(|text| parse(text).is_err()));
    }

    /// A URL may contain the name of a node's setting.
    #[test]
    fn an_error_names_the_flags_and_repeats_the_url_unchanged() {
        let error = TableAddress::parse("gs://remote.bucket/remote.endpoint", S3Options::default()).unwrap_err();
        assert_eq!(
            error.to_string(),
            "the location gs://remote.bucket/remote.endpoint: write s3://remote.bucket/remote.endpoint, and set \
             --s3-endpoint https://storage.googleapis.com"
        );
    }
}

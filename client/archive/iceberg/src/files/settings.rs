//! What a catalog or a table demands of new files. Each demand is met, or nothing is written.

use std::net::Ipv4Addr;

use highwater_bucket::s3::Encryption;
use highwater_bucket::url::NAME_IN_ENDPOINT;
use http::Uri;

use crate::format::metadata::Properties;
use crate::{Error, Result};

/// The name prefixes of the unsupported settings that control who can read a file.
const UNSUPPORTED: [&str; 7] = [
    "client.assume-role.arn",
    "encryption.key-id",
    "s3.access-grants.enabled",
    "s3.access-points.",
    "s3.acl",
    "s3.write.tags.",
    "write.location-provider.impl",
];
/// The settings that name a folder, and the one below the table that we write to.
const FOLDERS: [(&str, &str); 4] = [
    ("write.data.path", "data"),
    ("write.folder-storage.path", "data"),
    ("write.object-storage.path", "data"),
    ("write.metadata.path", "metadata"),
];

/// Fails if the catalog or the table has a storage setting that the archiver cannot follow. `location` is the table's
/// location, if it has one yet.
pub(crate) fn check(settings: &Properties, location: Option<&str>) -> Result<()> {
    for (full_name, value) in settings {
        let name = full_name.trim_start_matches("table-default.").trim_start_matches("table-override.");
        let is_off = ["", "false", "none", "private"].iter().any(|off| value.trim().eq_ignore_ascii_case(off));
        let is_met = match FOLDERS.iter().find(|(setting, _)| *setting == name) {
            Some((_, folder)) => {
                location.is_some_and(|location| value.trim_end_matches('/') == format!("{location}/{folder}"))
            }
            None if name == "s3.sse.type" => encryption(settings).is_some(),
            None => !UNSUPPORTED.iter().any(|start| name.starts_with(start)),
        };
        if !is_off && !is_met {
            return Err(Error::Invalid(format!(
                "the catalog or the table has the setting {full_name:?} = {value:?}, which the archiver cannot follow: choose a \
                 warehouse or a table without it"
            )));
        }
    }
    Ok(())
}

pub(super) fn encryption(settings: &Properties) -> Option<Encryption> {
    let kms_key = settings.get("s3.sse.key").filter(|key| !key.is_empty()).cloned();
    match settings.get("s3.sse.type")?.trim().to_ascii_lowercase().as_str() {
        "s3" => Some(Encryption { algorithm: "AES256", kms_key: None }),
        "kms" => Some(Encryption { algorithm: "aws:kms", kms_key }),
        "dsse-kms" => Some(Encryption { algorithm: "aws:kms:dsse", kms_key }),
        _ => None,
    }
}

/// Returns the URL of the server, with the bucket in its host if the catalog wants that and the host has a domain.
pub(super) fn endpoint(settings: &Properties) -> Option<String> {
    let url = settings.get("s3.endpoint").filter(|url| !url.is_empty())?;
    let wants_name_in_host =
        settings.get("s3.path-style-access").is_some_and(|value| value.eq_ignore_ascii_case("false"));
    let uri: Uri = url.parse().unwrap_or_default();
    let has_domain = uri.host().is_some_and(|host| host.contains('.') && host.parse::<Ipv4Addr>().is_err());
    Some(if wants_name_in_host && has_domain {
        url.replacen("://", &format!("://{NAME_IN_ENDPOINT}."), 1)
    } else {
        url.clone()
    })
}

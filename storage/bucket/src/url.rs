//! Where the bucket is: `remote.bucket`, `remote.region` and `remote.endpoint`.

use std::path::PathBuf;

use hyper::Uri;

/// The placeholder for the bucket's name in a virtual-hosted endpoint.
pub const NAME_IN_ENDPOINT: &str = "{bucket}";
/// The longest `remote.bucket`. S3 allows 1,024 bytes for the prefix and our keys together.
const URL_BYTES: usize = 700;

/// The value of `remote.bucket`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum BucketUrl {
    /// A bucket of an S3 server.
    S3 {
        /// The bucket's name.
        name: String,
        /// The key prefix within the bucket. Empty, or ends with `/`.
        prefix: String,
    },
    /// A container of Azure Blob Storage.
    Azure {
        /// The container's name.
        container: String,
        /// The key prefix within the container. Empty, or ends with `/`.
        prefix: String,
    },
    /// A folder, by its absolute path.
    Folder(PathBuf),
}

/// What the errors about a bucket's URL call the user's settings.
pub struct SettingNames {
    /// The name of the setting or flag that holds the bucket's URL.
    pub bucket: &'static str,
    /// The name of the setting or flag that holds the server's URL.
    pub endpoint: &'static str,
    /// What stands between the name of a setting and its value.
    pub separator: char,
}

impl BucketUrl {
    /// Parses `remote.bucket`. The error says what to write instead.
    pub fn parse(text: &str) -> Result<Self, String> {
        Self::parse_setting(
            &SettingNames { bucket: "remote.bucket", endpoint: "remote.endpoint", separator: '=' },
            text,
        )
    }

    /// Parses a bucket URL. Error messages use the setting names in `names`.
    pub fn parse_setting(names: &SettingNames, text: &str) -> Result<Self, String> {
        let SettingNames { bucket, endpoint, separator } = names;
        let text = text.trim();
        if text.len() > URL_BYTES {
            return Err(format!("{bucket} has {} bytes, and may have {URL_BYTES}", text.len()));
        }
        let (scheme, rest) = text.split_once("://").unwrap_or(("", text));
        if let Some(advice) = advice_for_azure(scheme, rest) {
            return Err(format!("{bucket} {}: {advice}", text.split('?').next().unwrap_or_default()));
        }
        if scheme != "file" && rest.split_once(':').is_some_and(|(_, rest)| rest.contains('@')) {
            return Err(format!("{bucket} must not contain keys: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"));
        }

        let parsed = match scheme.to_ascii_lowercase().as_str() {
            "s3" => name_and_prefix(rest, endpoint).map(|(name, prefix)| Self::S3 { name, prefix }),
            "az" | "azure" => {
                name_and_prefix(rest, endpoint).map(|(container, prefix)| Self::Azure { container, prefix })
            }
            "file" if rest.starts_with('/') => Ok(Self::Folder(PathBuf::from(rest).components().collect())),
            "file" => Err("a folder needs an absolute path: write file:///PATH, with three slashes".to_owned()),
            "s3a" | "s3n" => Err(format!("write s3://{rest}")),
            "http" | "https" => Err(format!("write s3://NAME/PREFIX; the URL of a server goes into {endpoint}")),
            "gs" => Err(format!("write s3://{rest}, and set {endpoint}{separator}https://storage.googleapis.com")),
            "" if rest.starts_with('/') => Err(format!("for a folder, write file://{rest}")),
            "" if let Some((_, name)) = rest.split_once(":s3:::") => Err(format!("write s3://{name}")),
            _ => Err("write s3://NAME/PREFIX or file:///PATH".to_owned()),
        };
        // The query of a signed URL is a secret.
        parsed.map_err(|why| format!("{bucket} {}: {why}", text.split('?').next().unwrap_or_default()))
    }
}

fn name_and_prefix(rest: &str, endpoint_setting: &str) -> Result<(String, String), String> {
    let (name, prefix) = rest.split_once('/').unwrap_or((rest, ""));
    if name.is_empty() || !is_alphanumeric_or(".-_", name) {
        return Err(format!(
            "the name of a bucket has only letters, digits, dots and hyphens; a server goes into {endpoint_setting}"
        ));
    }
    if name.contains(|character: char| character.is_ascii_uppercase()) {
        return Err(format!("the name of a bucket has no capitals: write {}", name.to_ascii_lowercase()));
    }

    let mut folders = String::new();
    for folder in prefix.split('/').filter(|folder| !folder.is_empty()) {
        if !is_alphanumeric_or(".-_=", folder) || folder == "." || folder == ".." {
            return Err("a prefix has only letters, digits and . - _ = between its slashes".to_owned());
        }
        folders.push_str(folder);
        folders.push('/');
    }
    Ok((name.to_owned(), folders))
}

/// Returns advice if a bucket URL names an Azure storage account, as URLs from the Azure portal and from Hadoop do. Our
/// URLs must not name one, because clients may change the bucket setting.
fn advice_for_azure(scheme: &str, rest: &str) -> Option<&'static str> {
    let is_hadoop = ["abfs", "abfss", "wasb", "wasbs"].iter().any(|known| scheme.eq_ignore_ascii_case(known));
    let has_account = rest.split('/').next().is_some_and(|host| host.ends_with(".core.windows.net"));
    (is_hadoop || has_account).then_some("write az://CONTAINER/PREFIX, and name the account in AZURE_STORAGE_ACCOUNT")
}

/// Validates `remote.region`. Uppercase letters are kept, because servers other than AWS compare the region
/// case-sensitively.
pub fn parse_region(text: &str) -> Result<String, String> {
    parse_region_setting("remote.region", text)
}

/// Checks a region. Error messages call it `setting`.
pub(crate) fn parse_region_setting(setting: &str, text: &str) -> Result<String, String> {
    let region = text.trim();
    if region.len() > 64 || !is_alphanumeric_or("-_", region) {
        return Err(format!("{setting} {region:.64} is not a region: write its code, as in eu-central-1"));
    }
    Ok(region.to_owned())
}

/// Returns the URL of a server, without `/` at its end. `setting` is where it comes from.
pub fn parse_endpoint(setting: &str, text: &str) -> Result<String, String> {
    let text = text.trim().trim_end_matches('/');
    if text.contains(['@', '?', '#']) {
        return Err(format!("{setting} must not contain keys or a query: write https://HOST:PORT"));
    }
    normalize_endpoint(text).ok_or_else(|| {
        format!("{setting} {text} is not the URL of a server: write https://HOST:PORT or http://HOST:PORT")
    })
}

fn normalize_endpoint(text: &str) -> Option<String> {
    let url: Uri = text.replace(NAME_IN_ENDPOINT, "bucket").parse().ok()?;
    let scheme = url.scheme_str()?;
    if !matches!(scheme, "http" | "https") || url.host()?.is_empty() {
        return None;
    }

    // Requests are signed with the host in small letters.
    let (_, rest) = text.split_once("://")?;
    let (server, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    Some(format!("{scheme}://{}{path}", server.to_ascii_lowercase()))
}

fn is_alphanumeric_or(others: &str, text: &str) -> bool {
    text.chars().all(|character| character.is_ascii_alphanumeric() || others.contains(character))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bucket_is_read_as_people_write_it() {
        let s3 = |prefix: &str| Ok(BucketUrl::S3 { name: "logs".to_owned(), prefix: prefix.to_owned() });
        assert_eq!(BucketUrl::parse(" S3://logs/ "), s3(""));
        assert_eq!(BucketUrl::parse("s3://logs//Prod/a/"), s3("Prod/a/"));
        let azure = BucketUrl::Azure { container: "logs".to_owned(), prefix: "a/".to_owned() };
        assert_eq!(BucketUrl::parse("AZ://logs/a"), Ok(azure));
        assert_eq!(BucketUrl::parse("file:///mnt/my logs/"), Ok(BucketUrl::Folder("/mnt/my logs".into())));
        for (text, advice) in [
            ("s3a://logs/a", "write s3://logs/a"),
            ("arn:aws:s3:::logs/a", "write s3://logs/a"),
            ("/mnt/logs", "write file:///mnt/logs"),
            ("file://logs", "three slashes"),
            ("logs", "write s3://NAME/PREFIX or file:///PATH"),
            ("s3://Logs", "write logs"),
            ("s3://minio:9000/logs", "remote.endpoint"),
            ("s3://logs/../a", "between its slashes"),
            ("https://logs.s3.amazonaws.com/a?X-Amz-Signature=hush", "remote.endpoint"),
            ("abfss://logs@shop.dfs.core.windows.net/a", "az://CONTAINER/PREFIX"),
            ("https://shop.blob.core.windows.net/logs?sig=hush", "AZURE_STORAGE_ACCOUNT"),
            ("s3://key:hu/hush@logs", "AWS_SECRET_ACCESS_KEY"),
        ] {
            let error = BucketUrl::parse(text).expect_err(text);
            assert!(error.contains(advice) && !error.contains("hush"), "{error}");
        }
    }

    #[test]
    fn an_endpoint_needs_its_scheme_and_has_no_keys() {
        let parse = |text| parse_endpoint("remote.endpoint", text);
        assert_eq!(parse(" HTTP://MinIO:9000/ ").as_deref(), Ok("http://minio:9000"));
        assert_eq!(parse("https://{bucket}.example").as_deref(), Ok("https://{bucket}.example"));
        for text in ["minio:9000", "s3://logs", "https://", "https://key:hush@minio"] {
            assert!(!parse(text).expect_err(text).contains("hush"));
        }
    }
}

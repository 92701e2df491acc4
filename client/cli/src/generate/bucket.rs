//! The options of `generate` for the bucket. No file gets the keys: each says where they are.

use highwater_bucket::url::{BucketUrl, parse_endpoint, parse_region};
use highwater_common::units;

use super::word;

/// The bucket of tiered storage and backups.
#[derive(clap::Args, Clone, Debug)]
pub(super) struct BucketArguments {
    /// Keep tiered records and backups in this bucket: s3://NAME/PREFIX, or file:///PATH for a folder that all nodes
    /// share. The output says where the keys go.
    #[arg(long, value_name = "URL", value_parser = url)]
    bucket: Option<String>,
    /// Name the region of the bucket.
    #[arg(long, requires = "bucket", value_parser = parse_region)]
    region: Option<String>,
    /// Use this S3 server instead of AWS, as in https://minio.example:9000.
    #[arg(long, value_name = "URL", requires = "bucket", value_parser = endpoint)]
    endpoint: Option<String>,
    /// Back up the cluster to the bucket this often, as in 5m.
    #[arg(long, value_name = "DURATION", requires = "bucket", value_parser = interval_ms)]
    backup_every: Option<u128>,
    /// Use the role of each EC2 instance instead of keys.
    #[arg(long, requires = "bucket")]
    instance_role: bool,
}

impl BucketArguments {
    /// Returns a line for each variable of a node. Each begins with a line break.
    pub(super) fn variables(&self, line: impl Fn(&str, &str) -> String) -> String {
        let settings = [
            ("BUCKET", self.bucket.clone()),
            ("REGION", self.region.clone()),
            ("ENDPOINT", self.endpoint.clone()),
            ("BACKUP_MS", self.backup_every.map(|ms| ms.to_string())),
            ("CREDENTIALS", self.instance_role.then(|| "instance".to_owned())),
        ];
        let lines = settings.into_iter().filter_map(|(name, value)| {
            Some(format!("\n{}", line(&format!("HIGHWATER_KAFKA__REMOTE_{name}"), &value?)))
        });
        lines.collect()
    }

    /// Returns the path, if the bucket is a folder.
    pub(super) fn folder(&self) -> Option<&str> {
        self.bucket.as_ref()?.strip_prefix("file://")
    }

    pub(super) fn needs_keys(&self) -> bool {
        self.bucket.is_some() && self.folder().is_none() && !self.instance_role
    }
}

fn url(text: &str) -> Result<String, String> {
    match BucketUrl::parse(text)? {
        BucketUrl::S3 { name, prefix } => Ok(format!("s3://{name}/{prefix}").trim_end_matches('/').to_owned()),
        BucketUrl::Azure { .. } => {
            Err("leave it out, and add HIGHWATER_KAFKA__REMOTE_BUCKET and Azure's variables to the printed file".into())
        }
        BucketUrl::Folder(path) if path.starts_with("/var/lib/highwater") => {
            Err("that is the data directory of each node: choose a folder that all nodes share".to_owned())
        }
        BucketUrl::Folder(path) => Ok(format!("file://{}", word("-._/", "a folder")(&path.to_string_lossy())?)),
    }
}

fn endpoint(text: &str) -> Result<String, String> {
    word("-._/:[]{}", "a server")(&parse_endpoint("the endpoint", text)?)
}

fn interval_ms(text: &str) -> Result<u128, String> {
    Some(units::span(text.trim())?.as_millis()).filter(|ms| *ms >= 1000).ok_or_else(|| "write at least 1s".to_owned())
}

//! The arguments that say where a table is, and how to log in there.

use std::path::PathBuf;

use highwater_iceberg::{CatalogAddress, Login, S3Options, Secret, TableAddress};

use crate::failure::Failure;
use crate::password;

const TOKEN_VARIABLE: &str = "HIGHWATER_CATALOG_TOKEN";
const SECRET_VARIABLE: &str = "HIGHWATER_CATALOG_SECRET";
const CATALOG: &str = "Catalog";
const S3: &str = "S3";

/// A table in a catalog, and access to S3.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct AddressFlags {
    /// Find the table in the Iceberg REST catalog at this URL.
    #[arg(long, value_name = "URL", requires = "table", help_heading = CATALOG)]
    catalog: Option<String>,
    /// Use this table of the catalog.
    #[arg(long, value_name = "NAMESPACE.NAME", requires = "catalog", help_heading = CATALOG)]
    table: Vec<String>,
    /// Use this warehouse of the catalog.
    #[arg(long, value_name = "NAME", requires = "catalog", help_heading = CATALOG)]
    warehouse: Option<String>,
    /// Log in to the catalog with the token in this file [default: the token in HIGHWATER_CATALOG_TOKEN].
    #[arg(long, value_name = "FILE", requires = "catalog", help_heading = CATALOG)]
    #[arg(conflicts_with_all = ["catalog_client_id", "catalog_sigv4"])]
    catalog_token_file: Option<PathBuf>,
    /// Log in to the catalog with OAuth2, as this client.
    #[arg(long, value_name = "ID", requires = "catalog", conflicts_with = "catalog_sigv4", help_heading = CATALOG)]
    catalog_client_id: Option<String>,
    /// Read the client's secret from this file [default: the secret in HIGHWATER_CATALOG_SECRET].
    #[arg(long, value_name = "FILE", requires = "catalog_client_id", help_heading = CATALOG)]
    catalog_secret_file: Option<PathBuf>,
    /// Ask for this OAuth2 scope.
    #[arg(long, value_name = "SCOPE", requires = "catalog_client_id", help_heading = CATALOG)]
    catalog_scope: Option<String>,
    /// Get OAuth2 tokens from this URL [default: from the catalog].
    #[arg(long, value_name = "URL", requires = "catalog_client_id", help_heading = CATALOG)]
    catalog_token_url: Option<String>,
    /// Sign requests to the catalog with the credentials for S3, for this AWS service: glue or s3tables.
    #[arg(long, value_name = "SERVICE", requires = "catalog", help_heading = CATALOG)]
    catalog_sigv4: Option<String>,
    /// Use this S3 server [default: AWS_ENDPOINT_URL, or AWS].
    #[arg(long, value_name = "URL", help_heading = S3)]
    s3_endpoint: Option<String>,
    /// Use this region [default: AWS_REGION, or us-east-1].
    #[arg(long, value_name = "REGION", help_heading = S3)]
    s3_region: Option<String>,
    /// Use the role of this EC2 instance, and not AWS_ACCESS_KEY_ID or the other variables of AWS.
    #[arg(long, help_heading = S3)]
    instance_credentials: bool,
}

impl AddressFlags {
    /// Returns the one table of an archiver.
    pub(crate) fn address(&self, location: Option<&str>) -> Result<Option<TableAddress>, Failure> {
        if self.table.len() > 1 {
            return Err(usage("an archiver writes one table: give --table once"));
        }
        Ok(self.addresses(location.as_slice())?.pop())
    }

    /// Returns the tables at folders or URLs, or those of the catalog.
    pub(crate) fn addresses(&self, locations: &[impl AsRef<str>]) -> Result<Vec<TableAddress>, Failure> {
        if !locations.is_empty() && self.catalog.is_some() {
            return Err(usage("name either a folder or s3:// URL, or --catalog and --table"));
        }
        let options = S3Options {
            endpoint: self.s3_endpoint.clone(),
            region: self.s3_region.clone(),
            asks_instance: self.instance_credentials,
        };

        let mut addresses = Vec::new();
        for location in locations {
            addresses.push(
                TableAddress::parse(location.as_ref(), options.clone()).map_err(|error| usage(&error.to_string()))?,
            );
        }
        if let Some(url) = &self.catalog {
            let login = self.login()?;
            for table in &self.table {
                addresses.push(TableAddress::Catalog(CatalogAddress {
                    url: url.clone(),
                    table: table.clone(),
                    warehouse: self.warehouse.clone(),
                    login: login.clone(),
                    options: options.clone(),
                }));
            }
        }

        let has_s3_flags = options.endpoint.is_some() || options.region.is_some() || options.asks_instance;
        if has_s3_flags && addresses.iter().all(|address| matches!(address, TableAddress::Folder(_))) {
            return Err(usage("--s3-endpoint, --s3-region and --instance-credentials need an s3:// URL or --catalog"));
        }
        Ok(addresses)
    }

    fn login(&self) -> Result<Login, Failure> {
        if let Some(service) = self.catalog_sigv4.clone() {
            return Ok(Login::SigV4 { service, region: self.s3_region.clone() });
        }
        let Some(client_id) = self.catalog_client_id.clone() else {
            return Ok(secret(self.catalog_token_file.as_ref(), TOKEN_VARIABLE)?.map_or(Login::None, Login::Token));
        };
        let Some(secret) = secret(self.catalog_secret_file.as_ref(), SECRET_VARIABLE)? else {
            return Err(usage(&format!("--catalog-client-id needs --catalog-secret-file or {SECRET_VARIABLE}")));
        };
        Ok(Login::OAuth {
            client_id,
            secret,
            scope: self.catalog_scope.clone(),
            token_url: self.catalog_token_url.clone(),
        })
    }
}

/// Reads a secret from `file`, or else from an environment variable. Secrets are never passed as arguments, which other
/// users of the host can see.
fn secret(file: Option<&PathBuf>, variable: &str) -> Result<Option<Secret>, Failure> {
    match file {
        Some(file) => {
            let text = password::read(file)?;
            // A pipe can be read only once.
            Ok(Some(if file.is_file() { Secret::File(file.clone()) } else { Secret::Text(text) }))
        }
        None => Ok(std::env::var(variable)
            .ok()
            .map(|text| password::line(&text))
            .filter(|text| !text.is_empty())
            .map(Secret::Text)),
    }
}

fn usage(text: &str) -> Failure {
    Failure::Usage(text.to_owned())
}

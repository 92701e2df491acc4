//! A container of Azure Blob Storage, through `object_store`.

mod account;
mod answers;

use std::sync::Arc;

use highwater_http::{Authorities, Proxy};
use object_store::RetryConfig;

use self::account::Account;
use self::answers::AzureDialect;
use crate::objects::{Fallback, Objects};
use crate::transport::Transport;
use crate::url::parse_endpoint;
use crate::variables::{Variables, unless_blank};

/// The location of objects in Azure Blob Storage. The storage account and its credentials come from environment
/// variables.
#[derive(Clone, Debug)]
pub struct AzureSettings {
    pub container: String,
    /// The prefix of all keys: empty, or ending with `/`.
    pub prefix: String,
    /// The URL of the storage account, if it is not the default. The credentials are sent to this URL.
    pub endpoint: Option<String>,
    /// The proxy for requests to the container, and for the tokens of a workload identity.
    pub proxy: Proxy,
}

/// Checks the settings and creates a client for the container, without sending a request.
pub fn open(settings: AzureSettings, variable: Variables<'_>) -> Result<Objects, String> {
    let AzureSettings { container, prefix, endpoint, proxy } = settings;
    let account = Account::of_variables(&|name| variable(name).and_then(unless_blank))?;
    let endpoint = match endpoint.and_then(unless_blank) {
        Some(url) => parse_endpoint("remote.endpoint", &url)?,
        None => account.endpoint.clone(),
    };

    let builder = account
        .builder()
        .with_container_name(container)
        .with_endpoint(endpoint)
        // The transport tries again by itself.
        .with_retry(RetryConfig { max_retries: 0, ..RetryConfig::default() })
        .with_http_connector(Transport::new(AzureDialect, proxy, Authorities::default()));
    // The error may quote a key.
    let client = builder.build().map_err(|_| account.advice_for_malformed_secret())?;
    Ok(Objects {
        client: Arc::new(client),
        with_checksums: Fallback::default(),
        single_deletes: Fallback::default(),
        prefix,
    })
}

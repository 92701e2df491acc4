//! Finds a storage account and its credentials in Azure's usual variables. Nothing here is `Debug`.

use object_store::azure::{AzureConfigKey, MicrosoftAzureBuilder};

use crate::url::parse_endpoint;
use crate::variables::Variables;

const CONNECTION_STRING: &str = "AZURE_STORAGE_CONNECTION_STRING";
const TOKEN_FILE: &str = "AZURE_FEDERATED_TOKEN_FILE";

pub(super) struct Account {
    name: String,
    /// The URL of the account's blob service.
    pub(super) endpoint: String,
    secret: Secret,
}

enum Secret {
    Key(String),
    SasToken(String),
    WorkloadIdentity { token_file: String, client_id: String, tenant_id: String, authority: Option<String> },
}

impl Account {
    /// Reads the account from environment variables. A connection string takes precedence, then a key, a SAS token, and
    /// a workload identity.
    pub(super) fn of_variables(variable: Variables<'_>) -> Result<Self, String> {
        if let Some(text) = variable(CONNECTION_STRING) {
            return Self::of_connection_string(&text);
        }

        let name = variable("AZURE_STORAGE_ACCOUNT").or_else(|| variable("AZURE_STORAGE_ACCOUNT_NAME"));
        let name = name.ok_or("the node knows no storage account of Azure: start it with AZURE_STORAGE_ACCOUNT")?;
        let name = checked_name(&name)?;
        Ok(Self { endpoint: format!("https://{name}.blob.core.windows.net"), name, secret: secret(variable)? })
    }

    fn of_connection_string(text: &str) -> Result<Self, String> {
        let part = |wanted: &str| {
            let mut pairs = text.trim_matches(['"', '\'']).split(';').filter_map(|pair| pair.split_once('='));
            pairs.find(|(key, _)| key.trim().eq_ignore_ascii_case(wanted)).map(|(_, value)| value.trim().to_owned())
        };
        let secret = match (part("AccountKey"), part("SharedAccessSignature")) {
            (Some(key), _) => Secret::Key(key),
            (None, Some(token)) => Secret::SasToken(token),
            (None, None) => return Err(format!("{CONNECTION_STRING} has no AccountKey or SharedAccessSignature")),
        };

        let endpoint = part("BlobEndpoint").map(|url| parse_endpoint("BlobEndpoint", &url)).transpose()?;
        let name = match (part("AccountName"), &secret, &endpoint) {
            (Some(name), ..) => checked_name(&name)?,
            // Only a key signs the name.
            (None, Secret::SasToken(_), Some(_)) => String::new(),
            _ => return Err(format!("{CONNECTION_STRING} has no AccountName")),
        };
        let suffix = part("EndpointSuffix").unwrap_or_else(|| "core.windows.net".to_owned());
        let endpoint = endpoint.unwrap_or_else(|| format!("https://{name}.blob.{suffix}"));
        Ok(Self { name, endpoint, secret })
    }

    /// Returns a client builder with exactly one source of credentials. A builder without any would ask the host's
    /// metadata service.
    pub(super) fn builder(&self) -> MicrosoftAzureBuilder {
        let builder = MicrosoftAzureBuilder::new().with_account(&self.name);
        match &self.secret {
            Secret::Key(key) => builder.with_access_key(key),
            Secret::SasToken(token) => builder.with_config(AzureConfigKey::SasKey, token.trim_start_matches('?')),
            Secret::WorkloadIdentity { token_file, client_id, tenant_id, authority } => {
                let authority = authority.as_deref().unwrap_or("https://login.microsoftonline.com");
                builder
                    .with_federated_token_file(token_file)
                    .with_client_id(client_id)
                    .with_tenant_id(tenant_id)
                    .with_authority_host(authority.trim_end_matches('/'))
            }
        }
    }

    pub(super) fn advice_for_malformed_secret(&self) -> &'static str {
        match self.secret {
            Secret::Key(_) => "the key of the storage account is not in base64: copy it again from its access keys",
            Secret::SasToken(_) => "the SAS token is no list of parameters: write it as sv=…&sig=…",
            Secret::WorkloadIdentity { .. } => {
                "the variables of the workload identity are wrong: check AZURE_AUTHORITY_HOST"
            }
        }
    }
}

fn secret(variable: Variables<'_>) -> Result<Secret, String> {
    if let Some(key) = variable("AZURE_STORAGE_KEY").or_else(|| variable("AZURE_STORAGE_ACCOUNT_KEY")) {
        return Ok(Secret::Key(key));
    }
    if let Some(token) = variable("AZURE_STORAGE_SAS_TOKEN") {
        // The portal shows it with and without the URL.
        return Ok(Secret::SasToken(token.rsplit('?').next().unwrap_or_default().to_owned()));
    }
    let Some(token_file) = variable(TOKEN_FILE) else {
        return Err("the node has no credentials for Azure: start it with AZURE_STORAGE_KEY or \
                    AZURE_STORAGE_SAS_TOKEN, or give its pod a workload identity"
            .to_owned());
    };

    let needed = |name| {
        variable(name).ok_or_else(|| format!("{TOKEN_FILE} is set, but {name} is not: set it, and restart the node"))
    };
    Ok(Secret::WorkloadIdentity {
        token_file,
        client_id: needed("AZURE_CLIENT_ID")?,
        tenant_id: needed("AZURE_TENANT_ID")?,
        authority: variable("AZURE_AUTHORITY_HOST"),
    })
}

/// Validates a storage account name. The error does not quote the value, which may be a key in the wrong variable.
fn checked_name(name: &str) -> Result<String, String> {
    if !(3..=24).contains(&name.len()) || !name.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return Err(
            "the name of a storage account has 3 to 24 letters and digits; its URL goes into remote.endpoint".into()
        );
    }
    Ok(name.to_ascii_lowercase())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn account(variables: &[(&str, &str)]) -> Result<Account, String> {
        Account::of_variables(&|name| Some(variables.iter().find(|(own, _)| *own == name)?.1.to_owned()))
    }

    #[test]
    fn an_account_is_read_in_the_forms_of_the_portal() {
        let name = ("AZURE_STORAGE_ACCOUNT", "Shop");
        let with_key =
            "DefaultEndpointsProtocol=https;AccountName=shop;AccountKey=aHVzaA==;EndpointSuffix=core.chinacloudapi.cn";
        let with_token = "BlobEndpoint=https://shop.blob.core.windows.net/;SharedAccessSignature=sv=1&sig=hush";
        for (variables, endpoint) in [
            (&[name, ("AZURE_STORAGE_KEY", "aHVzaA==")][..], "https://shop.blob.core.windows.net"),
            (&[name, ("AZURE_STORAGE_SAS_TOKEN", "https://a/b?sv=1&sig=hush")], "https://shop.blob.core.windows.net"),
            (&[(CONNECTION_STRING, with_key)], "https://shop.blob.core.chinacloudapi.cn"),
            (&[(CONNECTION_STRING, with_token)], "https://shop.blob.core.windows.net"),
        ] {
            let account = account(variables).expect(endpoint);
            assert_eq!(account.endpoint, endpoint);
            assert!(
                matches!(&account.secret, Secret::Key(key) if key == "aHVzaA==")
                    || matches!(&account.secret, Secret::SasToken(token) if token == "sv=1&sig=hush")
            );
        }
    }

    #[test]
    fn what_is_missing_is_named() {
        let name = ("AZURE_STORAGE_ACCOUNT", "shop");
        for (variables, advice) in [
            (&[][..], "AZURE_STORAGE_ACCOUNT"),
            (&[name], "AZURE_STORAGE_KEY"),
            (&[name, (TOKEN_FILE, "/token")], "AZURE_CLIENT_ID"),
            (&[("AZURE_STORAGE_ACCOUNT", "hush==")], "3 to 24"),
            (&[(CONNECTION_STRING, "AccountKey=hush")], "AccountName"),
        ] {
            let error = account(variables).err().expect(advice);
            assert!(error.contains(advice) && !error.contains("hush"), "{error}");
        }
    }
}

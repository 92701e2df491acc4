//! One table of a REST catalog.

use bytes::Bytes;
use http::{StatusCode, Uri};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::Version;
use super::login::{Session, checked_url, encode};
use crate::files::settings;
use crate::format::metadata::{DaySpec, Metadata, Properties};
use crate::format::update::{self, Update};
use crate::{CatalogAddress, Error, Files, Login, Result, S3Options, Schema};

/// The characters to percent-encode in a catalog setting that becomes part of a URL path. Catalogs send such settings
/// with slashes and escapes already in them, but not all of them escape these characters.
const NOT_IN_PATH: &AsciiSet = &CONTROLS.add(b' ').add(b'|').add(b'?').add(b'#').add(b'"').add(b'<').add(b'>');

pub(crate) struct Rest {
    session: Session,
    pub options: S3Options,
    /// The URL of all namespaces.
    namespaces: String,
    /// What stands between the parts of a namespace in a URL.
    separator: String,
    namespace: Vec<String>,
    name: String,
    /// The name as the user wrote it.
    label: String,
    /// The catalog's settings for all tables.
    config: Properties,
    /// Whether the client must choose the location of a new table. AWS Glue does not choose one, except in S3 Tables.
    needs_location: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct LoadedTable<'a> {
    #[serde(borrow)]
    metadata: &'a RawValue,
    /// The location of the table's metadata file, or `None` for a staged table.
    metadata_location: Option<String>,
    #[serde(default)]
    config: Value,
    #[serde(default)]
    storage_credentials: Value,
    #[serde(default)]
    read_restrictions: Value,
}

impl Rest {
    pub(super) async fn connect(address: &CatalogAddress) -> Result<Self> {
        let (namespace, name) = split_name(&address.table)?;
        let mut base = base_of(&address.url)?;
        let session = Session::new(address, &base)?;

        let query = address.warehouse.as_ref().map_or(String::new(), |name| format!("?warehouse={}", encode(name)));
        let config_url = format!("{base}/config{query}");
        let action = format!("read {config_url}");
        let body = session.send(&config_url, None).await?.success(&action)?;
        let json: Value = serde_json::from_slice(&body)
            .map_err(|_| Error::Invalid(format!("cannot {action}: it is no JSON; check the catalog's URL")))?;

        let mut config = texts(&json["defaults"]);
        config.extend(texts(&json["overrides"]));
        // The login goes to no other server than the user has named.
        if let Some(Ok(other)) = json["overrides"]["uri"].as_str().map(base_of)
            && origin(&other) == origin(&base)
        {
            base = other;
        }

        let namespaces = match setting_in_path(&config, "prefix") {
            Some(prefix) if !prefix.is_empty() => format!("{base}/{prefix}/namespaces"),
            _ => format!("{base}/namespaces"),
        };
        let is_glue = matches!(&address.login, Login::SigV4 { service, .. } if service == "glue");
        Ok(Self {
            session,
            options: address.options.clone(),
            namespaces,
            separator: setting_in_path(&config, "namespace-separator").unwrap_or("%1F".to_owned()),
            namespace,
            name,
            label: address.table.clone(),
            config,
            needs_location: is_glue && !query.contains("s3tablescatalog"),
        })
    }

    pub(super) async fn load(&self) -> Result<Option<Version>> {
        let answer = self.session.send(&self.table_url(), None).await?;
        if answer.status == StatusCode::NOT_FOUND && answer.is_json() {
            return Ok(None);
        }
        let body = answer.success(&format!("load the table {}", self.label))?;
        self.version(&body).map(Some)
    }

    /// Returns the settings of the table's files, with new keys if the catalog hands out any.
    pub(crate) async fn storage_config(&self) -> Result<Properties> {
        match self.load().await? {
            Some(version) => Ok(version.config),
            None => Err(Error::Invalid(format!("the table {} was dropped", self.label))),
        }
    }

    pub(super) async fn create(&self, schema: &Schema, spec: &DaySpec, properties: &Properties) -> Result<()> {
        settings::check(&self.config, None)?;
        let location = self.new_location().await?;
        for depth in 1..=self.namespace.len() {
            self.create_namespace(&self.namespace[..depth]).await?;
        }

        let mut body = json!({
            "name": self.name,
            "schema": schema.to_json(),
            "partition-spec": spec.to_json(),
            "stage-create": false,
            "properties": properties,
        });
        body["properties"]["format-version"] = "2".into();
        if let Some(location) = location {
            body["location"] = location.into();
        }

        let url = format!("{}/tables", self.namespace_url(&self.namespace));
        self.check_staged(&url, body.clone()).await?;
        self.post(&url, &body, &format!("create the table {}", self.label)).await.map(drop)
    }

    pub(super) async fn commit(&self, base: &Version, updates: &[Update]) -> Result<Option<Version>> {
        let mut body = update::to_request(&base.metadata, updates);
        body["identifier"] = json!({"namespace": self.namespace, "name": self.name});
        let answer = self.post(&self.table_url(), &body, &format!("commit to the table {}", self.label)).await?;
        answer.map(|body| self.version(&body)).transpose()
    }

    /// Asks which location and settings a table would get, and checks them. Not every catalog can tell without creating it.
    async fn check_staged(&self, url: &str, mut body: Value) -> Result<()> {
        body["stage-create"] = true.into();
        let answer = self.session.send(url, Some(&body)).await?;
        let Ok(staged) = self.version(&answer.body) else { return Ok(()) };
        staged.check_settings()?;
        Files::open(&staged.metadata.location, &self.options, None, &staged.config).map(drop)
    }

    /// Returns the location of a new table, if the catalog chooses none.
    async fn new_location(&self) -> Result<Option<String>> {
        if !self.needs_location {
            return Ok(None);
        }
        let database = self.namespace.join(".");
        let answer = self.session.send(&self.namespace_url(&self.namespace), None).await?;
        let mut json = Value::Null;
        if answer.status != StatusCode::NOT_FOUND {
            let body = answer.success(&format!("read the location of the database {database}"))?;
            json = serde_json::from_slice(&body).unwrap_or_default();
        }

        match ["location", "locationUri"].iter().find_map(|name| json["properties"][name].as_str()) {
            Some(parent) if !parent.is_empty() => Ok(Some(format!("{}/{}", parent.trim_end_matches('/'), self.name))),
            _ => Err(Error::Invalid(format!(
                "Glue chooses no location for the table {}: create the database {database} with a location in S3 (LocationUri), or \
                 give it one",
                self.label
            ))),
        }
    }

    /// Creates a namespace if it is missing. A user who may not see it may still have the right to create tables in it.
    async fn create_namespace(&self, parts: &[String]) -> Result<()> {
        let answer = self.session.send(&self.namespace_url(parts), None).await?;
        let action = format!("create the namespace {}", parts.join("."));
        if answer.status == StatusCode::NOT_FOUND {
            self.post(&self.namespaces, &json!({"namespace": parts, "properties": {}}), &action).await?;
        }
        Ok(())
    }

    /// Sends a POST request to the catalog and returns the response body, or `None` for a conflict (HTTP 409).
    async fn post(&self, url: &str, body: &Value, action: &str) -> Result<Option<Bytes>> {
        let answer = self.session.send(url, Some(body)).await?;
        if answer.status == StatusCode::CONFLICT {
            return Ok(None);
        }
        answer.success(action).map(Some)
    }

    fn version(&self, body: &[u8]) -> Result<Version> {
        let unusable = |why: String| Error::Invalid(format!("cannot use the table {}: {why}", self.label));
        let loaded: LoadedTable<'_> = serde_json::from_slice(body).map_err(|error| unusable(error.to_string()))?;
        let metadata = Metadata::parse(loaded.metadata.get().as_bytes()).map_err(unusable)?;

        let mut config = self.config.clone();
        config.extend(texts(&loaded.config));
        if let Some(credential) = credential_for(&metadata.location, &loaded.storage_credentials) {
            config.extend(texts(&credential["config"]));
        }

        let is_restricted = loaded.read_restrictions.as_object().is_some_and(|rules| !rules.is_empty())
            || config.get("scan-planning-mode").is_some_and(|mode| mode.eq_ignore_ascii_case("server"));
        Ok(Version {
            metadata,
            location: loaded.metadata_location.unwrap_or_default(),
            bytes: Bytes::new(),
            config,
            is_restricted,
        })
    }

    fn namespace_url(&self, parts: &[String]) -> String {
        let parts: Vec<_> = parts.iter().map(|part| encode(part)).collect();
        format!("{}/{}", self.namespaces, parts.join(&self.separator))
    }

    fn table_url(&self) -> String {
        format!("{}/tables/{}", self.namespace_url(&self.namespace), encode(&self.name))
    }
}

/// Returns the credential with the longest prefix of a table's location.
fn credential_for<'a>(location: &str, credentials: &'a Value) -> Option<&'a Value> {
    let folder = format!("{}/", location.trim_end_matches('/'));
    let mut fitting = Vec::new();
    for credential in credentials.as_array()? {
        if let Some(prefix) = credential["prefix"].as_str()
            && folder.starts_with(prefix)
        {
            fitting.push((prefix.len(), credential));
        }
    }
    let (_, credential) = fitting.into_iter().max_by_key(|(length, _)| *length)?;
    Some(credential)
}

/// Returns a catalog's URL up to `/v1`.
fn base_of(url: &str) -> Result<String> {
    let url = checked_url("the catalog's URL", url)?.trim_end_matches('/');
    Ok(format!("{}/v1", url.strip_suffix("/v1").unwrap_or(url)))
}

fn origin(url: &str) -> Option<String> {
    let uri: Uri = url.parse().ok()?;
    let scheme = uri.scheme_str()?;
    let port = uri.port_u16().unwrap_or(if scheme == "https" { 443 } else { 80 });
    Some(format!("{scheme}://{}:{port}", uri.host()?.to_ascii_lowercase()))
}

fn texts(object: &Value) -> Properties {
    let entries = object.as_object().into_iter().flatten();
    entries.filter_map(|(name, value)| Some((name.clone(), value.as_str()?.to_owned()))).collect()
}

/// Returns a setting of the catalog as a part of a URL's path.
fn setting_in_path(config: &Properties, name: &str) -> Option<String> {
    let text = config.get(name)?.trim_matches('/');
    Some(utf8_percent_encode(text, NOT_IN_PATH).to_string())
}

/// Returns the parts of the namespace, and the name of the table.
fn split_name(text: &str) -> Result<(Vec<String>, String)> {
    let mut namespace = Vec::new();
    let mut name = String::new();
    let mut quote = None;
    for character in text.trim().chars() {
        match (character, quote) {
            ('"' | '`', None) => quote = Some(character),
            ('.', None) => namespace.push(std::mem::take(&mut name)),
            _ if quote == Some(character) => quote = None,
            _ => name.push(character),
        }
    }

    let has_nameless_part = namespace.iter().chain([&name]).any(|part| ["", ".", ".."].contains(&part.as_str()));
    if quote.is_some() || namespace.is_empty() || has_nameless_part {
        return Err(Error::Invalid(format!(
            "{text} is not the name of a table: write NAMESPACE.NAME, and double quotes around a part with a dot"
        )));
    }
    Ok((namespace, name))
}

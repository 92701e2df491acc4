//! The requests of the REST API.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use highwater_http::ServerUrl;
use http::Method;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::error::{RegistryError, RegistryErrorKind, Result};
use super::objects::{Config, ContextId, Definition, SubjectVersion, Verdict, context_of, in_context};
use super::options::{Deletion, ExistingVersions, Inherited, SoftDeleted};
use super::pace::Urgency;
use super::servers::Servers;

/// The page size for listing subjects: the number of subjects to request at a time.
const PAGE: usize = 1000;
/// The maximum total size of the names in one listing of subjects.
const MAX_LIST_BYTES: usize = 256 << 20;

/// The subjects that a registry has listed.
#[derive(Debug)]
pub struct SubjectList {
    /// The names of the subjects, sorted.
    pub names: Vec<String>,
    /// Why the list may be incomplete, and what to do.
    pub warning: Option<String>,
}

/// A client of a schema registry. Clones share their connections.
///
/// Where a method takes a `scope`, that is a subject, a context as in `:.shop:`, or `None` for the URL's context.
#[derive(Clone, Debug)]
pub struct Registry {
    servers: Arc<Servers>,
    urgency: Urgency,
}

impl Registry {
    pub(super) fn new(servers: Servers) -> Self {
        Self { servers: Arc::new(servers), urgency: Urgency::Awaited }
    }

    /// Returns the URL that has answered last, without its login.
    pub fn url(&self) -> String {
        self.servers.url().to_string()
    }

    /// Returns the context that the URL names, such as `.shop`.
    pub fn context(&self) -> Option<String> {
        context_in(self.servers.url())
    }

    /// Returns the id of the Kafka cluster that the registry belongs to.
    pub async fn cluster_id(&self) -> Result<Option<String>> {
        let answer: serde_json::Value = self.get("/v1/metadata/id").await?;
        Ok(answer["scope"]["clusters"]["kafka-cluster"].as_str().map(str::to_owned))
    }

    /// Returns the names of the formats that the registry accepts.
    pub async fn formats(&self) -> Result<Vec<String>> {
        self.get("/schemas/types").await
    }

    /// Returns the names of all contexts. The default one is `.`.
    pub async fn contexts(&self) -> Result<Vec<String>> {
        match self.get::<Vec<String>>("/contexts").await {
            Err(error) if error.kind() == RegistryErrorKind::Unsupported => Ok(vec![".".to_owned()]),
            // Apicurio writes `:.:`.
            contexts => Ok(contexts?.iter().map(|name| name.trim_matches(':').to_owned()).collect()),
        }
    }

    /// Returns the sorted subjects of a context, by default of the URL's. Those of another one have it in their names.
    pub async fn subjects(&self, context: Option<&str>, deleted: SoftDeleted) -> Result<Vec<String>> {
        Ok(self.subject_list(context, deleted).await?.names)
    }

    /// Returns whether a context has any subject.
    pub(super) async fn has_subjects(&self, context: Option<&str>) -> Result<bool> {
        let query = context_query("&subjectPrefix", context);
        let names: Vec<String> = self.get(&format!("/subjects?deleted=true&limit=1{query}")).await?;
        Ok(!names.is_empty())
    }

    /// Returns the numbers of a subject's versions.
    pub async fn versions(&self, subject: &str, deleted: SoftDeleted) -> Result<Vec<i32>> {
        let with_deleted = deleted == SoftDeleted::Include;
        self.get(&format!("/subjects/{}/versions?deleted={with_deleted}", escaped(subject))).await
    }

    /// Returns a version, by default the latest.
    pub async fn version(&self, subject: &str, version: Option<i32>, deleted: SoftDeleted) -> Result<SubjectVersion> {
        let with_deleted = deleted == SoftDeleted::Include;
        let version = version.map_or_else(|| "latest".to_owned(), |number| number.to_string());
        let route = format!("/subjects/{}/versions/{version}?deleted={with_deleted}", escaped(subject));
        Ok(SubjectVersion { subject: subject.to_owned(), ..self.get(&route).await? })
    }

    /// Returns the schema with an id in a context, by default in the URL's.
    pub async fn schema(&self, context: Option<&str>, id: i32) -> Result<Definition> {
        let query = context_query("?subject", context);
        self.get(&format!("/schemas/ids/{id}{query}")).await
    }

    /// Returns a context and an id of the schema with a GUID: in the `preferred` context if it is there.
    pub async fn id_of_guid(&self, guid: &str, preferred: Option<&str>) -> Result<ContextId> {
        let ids: Vec<ContextId> = match self.get(&format!("/schemas/guids/{}/ids", escaped(guid))).await {
            // An older registry has no GUIDs.
            Err(error) if error.kind() == RegistryErrorKind::Unsupported => {
                self.formats().await?;
                Vec::new()
            }
            ids => ids?,
        };
        let preferred = preferred.map(str::to_owned).or_else(|| self.context()).unwrap_or_else(|| ".".to_owned());
        match ids.into_iter().min_by_key(|candidate| candidate.context != preferred) {
            Some(best) => Ok(best),
            None => Err(RegistryError::new(RegistryErrorKind::NotFound, format!("no schema has the GUID {guid}"))),
        }
    }

    /// Returns the live version of a subject that has this schema.
    pub async fn look_up(&self, subject: &str, schema: &Definition) -> Result<Option<SubjectVersion>> {
        let route = format!("/subjects/{}", escaped(subject));
        let version = if_found(self.send(Method::POST, &route, Some(schema)).await)?;
        Ok(version.map(|version| SubjectVersion { subject: subject.to_owned(), ..version }))
    }

    /// Adds a version to a subject, unless one has this schema. Returns that version.
    pub async fn register(&self, subject: &str, schema: &Definition) -> Result<SubjectVersion> {
        let route = format!("/subjects/{}/versions", escaped(subject));
        let answer: serde_json::Value = self.send(Method::POST, &route, Some(schema)).await?;
        if let Ok(version) = SubjectVersion::deserialize(&answer) {
            return Ok(SubjectVersion { subject: subject.to_owned(), ..version });
        }

        // Older registries answer only with the id.
        let Some(version) = self.look_up(subject, schema).await? else {
            let why = format!("{} has registered the schema, and does not find it under {subject}", self.url());
            return Err(RegistryError::new(RegistryErrorKind::Protocol, why));
        };
        Ok(version)
    }

    /// Adds a live version with its number, id and GUID. The subject's mode must be `IMPORT`.
    pub async fn import(&self, version: &SubjectVersion) -> Result<()> {
        #[derive(Serialize)]
        struct Request<'a> {
            id: i32,
            version: i32,
            #[serde(skip_serializing_if = "Option::is_none")]
            guid: Option<&'a str>,
            #[serde(flatten)]
            definition: &'a Definition,
        }
        #[derive(Deserialize)]
        struct Answer {
            id: i32,
            version: Option<i32>,
        }

        let SubjectVersion { subject, version, id, guid, definition, .. } = version;
        let request = Request { id: *id, version: *version, guid: guid.as_deref(), definition };
        let route = format!("/subjects/{}/versions", escaped(subject));
        let answer: Answer = self.send(Method::POST, &route, Some(&request)).await?;
        let stored = answer.version.unwrap_or(*version);
        if answer.id != *id || stored != *version {
            let why = format!("the registry has it as version {stored} with id {}, and not with id {id}", answer.id);
            return Err(RegistryError::new(RegistryErrorKind::Rejected, why));
        }
        Ok(())
    }

    /// Checks whether a schema is compatible with a subject, against the same versions as a registration would. A
    /// subject that does not exist accepts any schema.
    pub async fn check(&self, subject: &str, schema: &Definition) -> Result<Verdict> {
        const NO_SUBJECT: i32 = 40401;
        let route = format!("/compatibility/subjects/{}/versions?verbose=true", escaped(subject));
        match self.send(Method::POST, &route, Some(schema)).await {
            Err(error) if error.code() == Some(NO_SUBJECT) => {
                Ok(Verdict { is_compatible: true, messages: Vec::new(), warnings: Vec::new() })
            }
            verdict => verdict,
        }
    }

    /// Soft-deletes a version or all of them, or permanently deletes what is soft-deleted. Returns their numbers.
    pub async fn delete(&self, subject: &str, version: Option<i32>, deletion: Deletion) -> Result<Vec<i32>> {
        let is_permanent = deletion == Deletion::Permanent;
        let subject = escaped(subject).to_string();
        match version {
            Some(number) => {
                let route = format!("/subjects/{subject}/versions/{number}?permanent={is_permanent}");
                Ok(vec![self.remove(&route).await?])
            }
            None => self.remove(&format!("/subjects/{subject}?permanent={is_permanent}")).await,
        }
    }

    /// Returns the config of a scope if it has its own, or with [`Inherited::Include`] the one in force.
    pub async fn config(&self, scope: Option<&str>, inherited: Inherited) -> Result<Option<Config>> {
        let is_inherited = inherited == Inherited::Include;
        let route = format!("{}?defaultToGlobal={is_inherited}", scoped("config", scope));
        let Some(mut config) = if_found(self.get::<Config>(&route).await)? else { return Ok(None) };
        if let Some(level) = config.remove("compatibilityLevel") {
            config.insert("compatibility".to_owned(), level);
        }
        config.retain(|_, value| !value.is_null());
        Ok(Some(config))
    }

    /// Sets fields of a scope's config. `None` removes the config.
    pub async fn set_config(&self, scope: Option<&str>, config: Option<&Config>) -> Result<()> {
        self.set(&scoped("config", scope), config).await
    }

    /// Returns the mode of a scope if it has its own, or with [`Inherited::Include`] the one in force.
    pub async fn mode(&self, scope: Option<&str>, inherited: Inherited) -> Result<Option<String>> {
        #[derive(Deserialize)]
        struct Answer {
            mode: String,
        }

        let is_inherited = inherited == Inherited::Include;
        let route = format!("{}?defaultToGlobal={is_inherited}", scoped("mode", scope));
        Ok(if_found(self.get::<Answer>(&route).await)?.map(|answer| answer.mode))
    }

    /// Sets the mode of a scope. `None` removes it.
    pub async fn set_mode(&self, scope: Option<&str>, mode: Option<&str>, versions: ExistingVersions) -> Result<()> {
        let is_forced = versions == ExistingVersions::Allow;
        let route = format!("{}?force={is_forced}", scoped("mode", scope));
        self.set(&route, mode.map(|mode| json!({ "mode": mode })).as_ref()).await
    }

    async fn set(&self, route: &str, value: Option<&impl Serialize>) -> Result<()> {
        if value.is_some() {
            self.send::<IgnoredAny>(Method::PUT, route, value).await?;
        } else {
            let answer = self.servers.send(&Method::DELETE, route, &Bytes::new(), self.urgency).await;
            if_found(answer)?;
        }
        Ok(())
    }

    async fn get<T: DeserializeOwned>(&self, route: &str) -> Result<T> {
        self.send(Method::GET, route, None::<&()>).await
    }

    async fn remove<T: DeserializeOwned>(&self, route: &str) -> Result<T> {
        self.send(Method::DELETE, route, None::<&()>).await
    }

    async fn send<T: DeserializeOwned>(&self, method: Method, route: &str, body: Option<&impl Serialize>) -> Result<T> {
        let body = body.map(|body| serde_json::to_vec(body).expect("its keys are text")).unwrap_or_default();
        let answer = self.servers.send(&method, route, &body.into(), self.urgency).await?;
        serde_json::from_slice(&answer).map_err(|error| {
            let why = format!("{} does not answer {method} {route} as a schema registry does: {error}", self.url());
            RegistryError::new(RegistryErrorKind::Protocol, why)
        })
    }
}

/// Internal methods of [`Registry`] that help to copy or compare registries.
#[expect(async_fn_in_trait, reason = "callers use the one implementation, whose futures are `Send`")]
pub trait RegistryExt {
    /// Returns a clone for background work, whose requests are always rate-limited, even if the registry has never
    /// rejected one.
    #[must_use]
    fn in_background(&self) -> Self;

    /// Returns whether the registry is Confluent's, which is the only one that reports a `schema-registry-cluster` id
    /// in its metadata.
    async fn is_confluent(&self) -> Result<bool>;

    /// Like [`Registry::subjects`], and says whether the registry may have left some out.
    async fn subject_list(&self, context: Option<&str>, deleted: SoftDeleted) -> Result<SubjectList>;

    /// Returns whether a list may have been truncated, because its length is a round number that could be a configured
    /// limit. Registries do not report that they have truncated a list.
    fn may_be_cut(length: usize) -> bool;

    /// Returns the subjects that have a version with this id, live or soft-deleted.
    async fn subjects_of(&self, context: Option<&str>, id: i32) -> Result<Vec<String>>;
}

impl RegistryExt for Registry {
    fn in_background(&self) -> Self {
        Self { urgency: Urgency::Background, ..self.clone() }
    }

    async fn is_confluent(&self) -> Result<bool> {
        match self.get::<serde_json::Value>("/v1/metadata/id").await {
            Err(error) if matches!(error.kind(), RegistryErrorKind::Unsupported | RegistryErrorKind::NotFound) => {
                Ok(false)
            }
            answer => Ok(answer?["scope"]["clusters"]["schema-registry-cluster"].is_string()),
        }
    }

    async fn subject_list(&self, context: Option<&str>, deleted: SoftDeleted) -> Result<SubjectList> {
        let with_deleted = deleted == SoftDeleted::Include;
        let own = self.context().unwrap_or_else(|| ".".to_owned());
        let context = context.filter(|context| *context != own);
        let query = context_query("&subjectPrefix", context);

        let mut names = BTreeSet::new();
        let mut offset = 0;
        let mut bytes = 0;
        let is_repeated = loop {
            let route = format!("/subjects?deleted={with_deleted}&offset={offset}&limit={PAGE}{query}");
            let page: Vec<String> = self.get(&route).await?;
            offset += page.len();
            bytes += page.iter().map(|name| name.len() + size_of::<String>()).sum::<usize>();
            if bytes > MAX_LIST_BYTES {
                let why = format!("the subjects of {} exceed the limit of {} MiB", self.url(), MAX_LIST_BYTES >> 20);
                return Err(RegistryError::new(RegistryErrorKind::Protocol, why));
            }

            // A registry may send shorter pages, or all subjects each time.
            let before = names.len();
            let is_empty = page.is_empty();
            names.extend(page);
            if names.len() == before {
                break !is_empty;
            }
        };
        let warning = (is_repeated && Self::may_be_cut(names.len())).then(|| {
            format!(
                "the registry lists exactly {} subjects and has no further pages, so it may have left some out: if it has \
                 more, raise its limit, which is apicurio.ccompat.max-subjects in Apicurio",
                names.len()
            )
        });

        // Without a prefix, some registries list all contexts.
        let own_prefix = in_context(Some(&own), "");
        let names = names.iter().map(|name| name.strip_prefix(&own_prefix).unwrap_or(name));
        let names: BTreeSet<&str> = names.filter(|name| context_of(name) == context).collect();
        Ok(SubjectList { names: names.into_iter().map(str::to_owned).collect(), warning })
    }

    fn may_be_cut(length: usize) -> bool {
        length > 0 && length.is_multiple_of(100)
    }

    async fn subjects_of(&self, context: Option<&str>, id: i32) -> Result<Vec<String>> {
        #[derive(Deserialize)]
        struct Holder {
            subject: String,
        }

        let query = context_query("&subject", context);
        let holders: Vec<Holder> = self.get(&format!("/schemas/ids/{id}/versions?deleted=true{query}")).await?;
        Ok(holders.into_iter().map(|holder| holder.subject).collect())
    }
}

/// Returns the part of a query that names a context, or nothing without one. `parameter` begins with `?` or `&`.
fn context_query(parameter: &str, context: Option<&str>) -> String {
    if context.is_none() {
        return String::new();
    }
    let prefix = in_context(context, "");
    format!("{parameter}={}", escaped(&prefix))
}

fn scoped(route: &str, scope: Option<&str>) -> String {
    scope.map_or_else(|| format!("/{route}"), |scope| format!("/{route}/{}", escaped(scope)))
}

fn if_found<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(error) if error.kind() == RegistryErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

/// Returns the context at the end of a URL's path, such as `.shop`.
pub(super) fn context_in(url: &ServerUrl) -> Option<String> {
    let (_, name) = url.path.rsplit_once("/contexts/")?;
    Some(format!(".{}", percent_decode_str(name).decode_utf8_lossy().trim_matches(':').trim_start_matches('.')))
}

/// Escapes a part of a path, or a value of a query.
fn escaped(text: &str) -> impl std::fmt::Display {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
    utf8_percent_encode(text, ESCAPED)
}

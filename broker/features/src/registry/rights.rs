//! Who may do what with schemas. A subject has the ACLs of a topic.

use std::collections::HashSet;
use std::hash::Hash;
use std::sync::Arc;

use highwater_client::internal::{explain_denial, explain_subject_denial};
use highwater_core::controller::image::Image;
use highwater_core::controller::registry::{
    Code, Definition, Reference, RegistryError, StoredSchema, SubjectName, VersionName,
};
use highwater_protocol::acl::{Operation, ResourceType};
use highwater_protocol::api::ApiKey;
use highwater_schema::frame::SchemaId;
use highwater_services::base::sharing::CallerId;
use highwater_services::security::access::{Requester, Resource};
use highwater_services::security::{Access, Session};

use super::Submission;
use super::limits::LARGE_SCHEMA_BYTES;
use super::service::Schemas;
use crate::registry::sources;

/// The registry in one image, as one user may see it.
#[derive(Clone)]
pub struct Reader {
    pub schemas: Arc<Schemas>,
    pub image: Arc<Image>,
    session: Arc<Session>,
    client_id: Arc<str>,
    /// Whether the controller has confirmed that the image is current. Until then, a denial is not final, and not
    /// audited.
    pub is_current: bool,
}

/// The schema versions that a search has visited, and that the user has no permission to see.
#[derive(Default)]
struct HiddenVersions<'a> {
    all: HashSet<&'a VersionName>,
    /// The hidden versions whose referrers have not been searched yet.
    to_follow: Vec<&'a VersionName>,
}

impl Reader {
    pub fn new(schemas: &Arc<Schemas>, session: &Arc<Session>, client_id: &str) -> Self {
        let schemas = Arc::clone(schemas);
        let session = Arc::clone(session);
        Self { image: schemas.cluster.image(), schemas, session, client_id: client_id.into(), is_current: false }
    }

    /// Returns the identity under which the user gets a fair share of the threads for a submitted schema.
    pub(super) fn caller_id_for(&self, submission: &Submission) -> CallerId {
        self.caller_id(&submission.subject, &submission.text, &submission.references)
    }

    /// Returns the identity under which the user gets a fair share of the threads for a stored schema.
    pub fn caller_id_for_stored(&self, definition: &Definition) -> CallerId {
        self.caller_id(&definition.guid, &definition.text, &definition.references)
    }

    /// Returns the identity for fair scheduling of work on a schema. All large schemas of a user have one share, so
    /// that they leave a thread to the small ones.
    pub(super) fn caller_id(&self, name: impl Hash, text: &str, references: &[Reference]) -> CallerId {
        let sources = sources::collect(&self.image.registry, references).unwrap_or_default();
        let bytes = text.len() + sources.iter().map(|source| source.text.len()).sum::<usize>();
        CallerId::new(self.session.user(), bytes >= LARGE_SCHEMA_BYTES, name)
    }

    /// Tries to catch up with all that the controller had committed before the call, and then switches this reader to
    /// the node's newest metadata image.
    pub async fn catch_up(&mut self) {
        self.is_current = super::catch_up(&self.schemas.cluster).await;
        self.image = self.schemas.cluster.image();
    }

    /// Catches up with the controller, and then runs `answer` on the newest metadata image. If catching up fails, a
    /// "not found" or "forbidden" result becomes a "no controller" error.
    pub async fn newest<T>(&mut self, answer: impl Fn(&Self) -> Result<T, RegistryError>) -> Result<T, RegistryError> {
        self.catch_up().await;
        super::unless_stale(self.is_current, answer(self))
    }

    /// Runs a lookup of something immutable on the current image. Catches up with the controller and retries only if it
    /// fails.
    pub async fn known<T>(&mut self, answer: impl Fn(&Self) -> Result<T, RegistryError>) -> Result<T, RegistryError> {
        match answer(self) {
            Ok(known) => Ok(known),
            Err(_) => self.newest(answer).await,
        }
    }

    /// Whether the user may see a subject in listings.
    pub fn sees(&self, subject: &SubjectName) -> bool {
        self.allows(Operation::Describe, ResourceType::Topic, subject.topic())
    }

    /// Checks a right on a subject.
    pub fn require(&self, operation: Operation, subject: &SubjectName) -> Result<(), RegistryError> {
        if self.is_granted(operation, Resource::Topic(subject.topic())) {
            return Ok(());
        }
        let message = explain_subject_denial(self.session.user(), operation, subject.topic());
        Err(denied(format!("subject {subject} has the ACLs of a topic: {message}")))
    }

    /// Checks that the user has ALTER_CONFIGS on the cluster, which is needed to change a context or to choose a schema
    /// id.
    pub(crate) fn require_cluster(&self) -> Result<(), RegistryError> {
        let operation = Operation::AlterConfigs;
        let cluster = Resource::Cluster;
        if self.is_granted(operation, cluster) {
            return Ok(());
        }
        Err(denied(explain_denial(self.session.user(), operation, cluster.kind(), cluster.name())))
    }

    /// Checks the right to read a version. Everybody who may read a schema may read what it references.
    pub fn require_version(&self, name: &VersionName) -> Result<(), RegistryError> {
        self.require(Operation::Describe, self.visible_user([name]).unwrap_or(&name.subject))
    }

    /// Finds a schema that the user may see, and returns its context, its id and the schema. For a GUID, `context` is
    /// preferred, but other contexts are searched too.
    pub fn schema<'a>(
        &'a self,
        context: &'a str,
        schema_id: SchemaId,
    ) -> Result<(&'a str, i32, &'a StoredSchema), RegistryError> {
        let registry = &self.image.registry;
        let mut candidates = match schema_id {
            SchemaId::Id(id) => vec![(context, id)],
            SchemaId::Guid(guid) => registry.ids_of(guid).collect(),
        };
        candidates.sort_by_key(|(of, _)| *of != context);

        let mut hidden = None;
        for (context, id) in candidates {
            let Some(schema) = registry.schema(context, id) else { continue };
            match self.visible_user(schema.holders()) {
                Some(subject) => return self.require(Operation::Describe, subject).map(|()| (context, id, schema)),
                None => hidden = hidden.or(schema.holders().next()),
            }
        }
        let Some(holder) = hidden else {
            let in_context = if matches!(schema_id, SchemaId::Id(_)) {
                format!(" in the context {context:?}")
            } else {
                String::new()
            };
            return Err(RegistryError::new(Code::NoSchema, format!("there is no schema with {schema_id}{in_context}")));
        };
        // This is for the audit log. The answer does not tell the name of a subject that the user may not see.
        drop(self.require(Operation::Describe, &holder.subject));
        Err(denied(format!(
            "{} may not read the schema with {schema_id}: that needs DESCRIBE on the topic of a subject that has it",
            self.session.user()
        )))
    }

    pub(super) fn requester(&self, operation: Operation) -> Requester<'_> {
        let key = if operation == Operation::Describe { ApiKey::DescribeConfigs } else { ApiKey::AlterConfigs };
        Requester { session: &self.session, client_id: &self.client_id, key }
    }

    /// Finds a subject that the user may see, among these schema versions and all that reference them.
    fn visible_user<'a>(&'a self, versions: impl IntoIterator<Item = &'a VersionName>) -> Option<&'a SubjectName> {
        let mut hidden = HiddenVersions::default();
        let mut visible = self.first_visible(versions, &mut hidden);
        while visible.is_none() {
            let referrers = self.image.registry.referrers(hidden.to_follow.pop()?);
            visible = self.first_visible(referrers, &mut hidden);
        }
        visible
    }

    /// Returns the first subject that the user may see, and adds the versions before it to `hidden`.
    fn first_visible<'a>(
        &self,
        versions: impl IntoIterator<Item = &'a VersionName>,
        hidden: &mut HiddenVersions<'a>,
    ) -> Option<&'a SubjectName> {
        for name in versions {
            if self.sees(&name.subject) {
                return Some(&name.subject);
            }
            if hidden.all.insert(name) {
                hidden.to_follow.push(name);
            }
        }
        None
    }

    fn allows(&self, operation: Operation, kind: ResourceType, name: &str) -> bool {
        self.schemas.security.authorizer().decide(&self.image, &self.session, operation, kind, name) == Access::Allowed
    }

    /// Checks a right, and audits the decision.
    fn is_granted(&self, operation: Operation, resource: Resource<'_>) -> bool {
        // A denial by an image that may be old is not audited.
        if !self.is_current && !self.allows(operation, resource.kind(), resource.name()) {
            return false;
        }
        let schemas = &self.schemas;
        self.requester(operation)
            .require(schemas.security.authorizer(), schemas.security.audit(), &self.image, operation, resource)
            .is_ok()
    }
}

fn denied(message: String) -> RegistryError {
    RegistryError::new(Code::Denied, message)
}

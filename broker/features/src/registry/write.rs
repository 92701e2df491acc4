//! Changes the registry: makes an edit from the node's image, sends it, and starts again if the controller's state differs.

use std::sync::Arc;

use highwater_core::config::declared::broker::REGISTRY_MAX_BYTES;
use highwater_core::controller::registry::{
    Action, CONFLICT, Code, Configuration, Deletion, Edit, Registry, RegistryError, SubjectName, SubjectSettings,
};
use highwater_core::controller::requests;
use highwater_protocol::acl::Operation;
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::base::sharing::CallerId;
use highwater_services::events::Event;
use highwater_services::security::EventKind;
use tokio::time::{Instant, timeout_at};
use tracing::Level;

use super::service::Schemas;
use super::{Reader, no_controller, parse_with};

/// Up to this total size, the registry accepts new schemas even while a node has no free memory.
const ALWAYS_ALLOWED_BYTES: u64 = 4 << 20;

/// A user who requests a change of the schema registry.
#[derive(Clone)]
pub struct Writer {
    pub reader: Reader,
    /// Why this user may only read, if so. Registering a schema that exists already still succeeds.
    pub refusal: Option<&'static str>,
}

/// The plan for a registry request, based on one image: an immediate result, or an edit to send to the controller.
pub(super) enum EditPlan<T> {
    Done(T),
    Edit { edit: Edit, detail: String, answer: Answer<T> },
}

/// Computes a request's result from a registry that has its edit. Returns `None` if the edit was undone at once.
type Answer<T> = Box<dyn FnOnce(&Registry) -> Option<T> + Send>;

impl<T> EditPlan<T> {
    pub(super) fn edit(
        edit: Edit,
        detail: String,
        answer: impl FnOnce(&Registry) -> Option<T> + Send + 'static,
    ) -> Self {
        Self::Edit { edit, detail, answer: Box::new(answer) }
    }
}

impl Writer {
    /// Deletes the versions that `choose` returns. Returns their numbers.
    pub async fn delete(
        &mut self,
        subject: &SubjectName,
        choose: impl Fn(&Registry, &SubjectName) -> Result<Deletion, RegistryError> + Send + Sync + 'static,
    ) -> Result<Vec<i32>, RegistryError> {
        let name = subject.clone();
        let caller_id = self.reader.caller_id(subject, "", &[]);
        self.change(subject, caller_id, move |writer| {
            writer.reader.require(Operation::Delete, &name)?;
            let deletion = choose(&writer.reader.image.registry, &name)?;
            let numbers = deletion.numbers.clone();
            let registry = &writer.reader.image.registry;
            let mut referrers = numbers.iter().flat_map(|number| registry.referrers(&name.version(*number)));
            let has_hidden = referrers.any(|referrer| !writer.reader.sees(&referrer.subject));
            let edit = writer.edit(&name, Action::Delete(deletion.clone())).map_err(|error| match error.code {
                Code::Referenced if has_hidden => {
                    let message =
                        format!("{name} is referenced, also by subjects that you may not see: ask an administrator");
                    RegistryError { message, ..error }
                }
                _ => error,
            })?;
            let detail =
                format!("{} the versions {numbers:?}", if deletion.is_permanent { "remove" } else { "soft-delete" });
            Ok(EditPlan::edit(edit, detail, |_| Some(numbers)))
        })
        .await
    }

    /// Changes the registry settings of a subject or context. Returns the previous settings.
    pub async fn configure(
        &mut self,
        subject: &SubjectName,
        detail: String,
        is_forced: bool,
        change: impl Fn(SubjectSettings) -> Result<SubjectSettings, RegistryError> + Send + Sync + 'static,
    ) -> Result<SubjectSettings, RegistryError> {
        let name = subject.clone();
        let caller_id = self.reader.caller_id(subject, "", &[]);
        self.change(subject, caller_id, move |writer| {
            let reader = &writer.reader;
            if name.is_context() {
                reader.require_cluster()?
            } else {
                reader.require(Operation::AlterConfigs, &name)?
            }
            let before = reader.image.registry.settings(&name);
            let action = Action::Configure(Configuration { settings: change(before)?, is_forced });
            Ok(EditPlan::edit(writer.edit(&name, action)?, detail.clone(), move |_| Some(before)))
        })
        .await
    }

    pub(super) fn edit(&self, subject: &SubjectName, action: Action) -> Result<Edit, RegistryError> {
        if let Some(refusal) = self.refusal {
            return Err(RegistryError::new(Code::Denied, refusal));
        }
        let Reader { schemas, image, .. } = &self.reader;
        let is_large = image.registry.bytes() >= ALWAYS_ALLOWED_BYTES;
        if matches!(action, Action::Register(_)) && is_large && schemas.cluster.node().least_free_bytes() == 0 {
            let message = "a node has no memory for further schemas: try again, and see `highwater cluster health`";
            return Err(RegistryError::new(Code::Failed, message));
        }
        let edit = image.registry.edit(subject, action, max_bytes(schemas))?;
        image.registry.check_limits(&edit, &image.limits)?;
        Ok(edit)
    }

    /// Plans and sends a registry edit, retrying until the controller stores it. Afterwards it is visible to this user.
    pub(super) async fn change<T: Send + 'static>(
        &mut self,
        subject: &SubjectName,
        caller_id: CallerId,
        plan: impl Fn(&Self) -> Result<EditPlan<T>, RegistryError> + Send + Sync + 'static,
    ) -> Result<T, RegistryError> {
        let schemas = Arc::clone(&self.reader.schemas);
        let plan = Arc::new(plan);
        let deadline = Instant::now() + CONTROLLER_WAIT;
        let busy = || RegistryError::new(Code::TimedOut, format!("others keep changing {subject}: try again"));
        self.reader.catch_up().await;
        let _subject_guard = if self.reader.is_current {
            let guard = timeout_at(deadline, schemas.subject_lock(subject).lock_owned()).await;
            Some(guard.map_err(|_| busy())?)
        } else {
            None
        };

        loop {
            self.reader.image = schemas.cluster.image();
            let writer = self.clone();
            let plan = Arc::clone(&plan);
            let (edit, detail, answer) = match parse_with(&schemas, caller_id, move |_| plan(&writer)).await {
                Ok(EditPlan::Done(answer)) => return Ok(answer),
                _ if !self.reader.is_current => return Err(no_controller()),
                Ok(EditPlan::Edit { edit, detail, answer }) => (edit, detail, answer),
                Err(error) => return Err(error),
            };

            // A task of its own, so that the change is audited even if the caller does not wait.
            let sent = tokio::spawn(send(self.reader.clone(), edit, detail)).await;
            let is_stored = sent.map_err(|_| no_controller())??;
            if is_stored {
                self.reader.image = schemas.cluster.image();
                if let Some(answer) = answer(&self.reader.image.registry) {
                    return Ok(answer);
                }
            }
            if Instant::now() >= deadline {
                return Err(busy());
            }
        }
    }
}

/// Returns `registry.max.bytes`.
pub fn max_bytes(schemas: &Schemas) -> u64 {
    schemas.cluster.node().setting(REGISTRY_MAX_BYTES).unsigned_abs()
}

/// Sends a registry edit to the controller. Returns whether it was stored, or `false` after a conflict with another
/// edit. Either way, the node's image is then as new as the controller's was.
async fn send(reader: Reader, edit: Edit, detail: String) -> Result<bool, RegistryError> {
    let schemas = &reader.schemas;
    let resource = format!("subject:{}", edit.subject);
    let reply = schemas.cluster.act(|actions| {
        schemas.cluster.ask_controller(requests::EditRegistry(Box::new(edit)), CONTROLLER_WAIT * 2, actions)
    });
    let failure = match tokio::time::timeout(CONTROLLER_WAIT, reply).await {
        Ok(Ok(Ok(()))) => None,
        Ok(Ok(Err(rejection))) if rejection.code == CONFLICT => return Ok(false),
        _ => Some("unknown, because the controller has not answered"),
    };

    let requester = reader.requester(Operation::AlterConfigs);
    let audited = requester.event(EventKind::Change).with("resource", &resource).with("detail", &detail);
    schemas.security.audit().record(audited.with_outcome(failure));
    if failure.is_some() {
        let message = "the controller has not answered, so the change may or may not be stored: send it again";
        return Err(RegistryError::new(Code::TimedOut, message));
    }

    let mut event = Event::new(Level::INFO, format_args!("a client changed the schema registry"));
    event.add("resource", &resource);
    event.add("detail", &detail);
    event.add("principal", &requester.session.principal);
    if let Some(name) = &requester.session.name {
        event.add("name", name);
    }
    event.add("address", &requester.session.host);
    event.add("client", requester.client_id);
    schemas.events.record(event);
    Ok(true)
}

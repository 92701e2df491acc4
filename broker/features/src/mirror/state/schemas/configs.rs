//! Gives contexts and subjects the configs that are in force on the source. Registries disagree about which of them is a subject's own.

use std::collections::BTreeSet;

use highwater_client::Topic;
use highwater_client::registry::{Config as Fields, Inherited, RegistryError, RegistryErrorKind, SoftDeleted};
use highwater_core::controller::registry::{Config, SubjectName, SubjectSettings};
use highwater_protocol::mirror::Severity;

use super::super::pass::concurrently;
use super::{SchemaPass, Subject};
use crate::mirror::findings::FindingKind;
use crate::registry::config::{supported_fields, unsupported_field};
use crate::registry::copy::writer;

impl SchemaPass<'_> {
    /// Copies the registry configs of a context and its subjects. The context comes first, so that its subjects inherit
    /// the values that they share with it.
    pub(super) async fn copy_configs(&self, context: &str, subjects: &[Subject]) -> Result<(), RegistryError> {
        let inherited = self.copy_config(&SubjectName::new(context, ""), None).await?;
        let live = subjects.iter().filter(|subject| !subject.live.is_empty());
        let requests = live.map(|subject| self.copy_config(&subject.name, inherited.as_ref())).collect();
        for result in concurrently(requests).await {
            result?;
        }
        Ok(())
    }

    async fn copy_config(
        &self,
        name: &SubjectName,
        inherited: Option<&Fields>,
    ) -> Result<Option<Fields>, RegistryError> {
        let is_own_context = name.is_context() && name.context == self.context;
        let scope = if is_own_context { None } else { Some(self.source_name(name)) };
        let fields = match self.registry.config(scope.as_deref(), Inherited::Include).await {
            Err(error) if error.kind() == RegistryErrorKind::Unsupported => None,
            fields => fields?,
        };
        // An older registry answers only with a subject's own.
        let Some(in_force) = fields.as_ref().or(inherited) else { return Ok(None) };

        if Some(in_force) != inherited
            && let Some(field) = unsupported_field(in_force)
        {
            self.warn_about_config(
                name,
                &format!("has {field}, which Highwater lacks: new versions will be registered without it"),
            );
        }
        match supported_fields(in_force) {
            Ok(_) if self.is_dry_run => {}
            Ok(config) => self.set_config(name, config).await,
            Err(why) => self.warn_about_config(name, &format!("is not copied: {why}")),
        }
        Ok(fields)
    }

    fn warn_about_config(&self, name: &SubjectName, problem: &str) {
        let message = format!("the config of {name} {problem}");
        self.pass.note(Severity::Warning, FindingKind::Schema, &name.to_string(), &message);
    }

    /// Warns of subjects on the source that are aliases, which Highwater does not support. No registry lists its
    /// aliases, so this checks the subjects that serializers derive from topic names.
    pub(super) async fn check_aliases(&self, topics: &[Topic]) -> Result<(), RegistryError> {
        if self.is_highwater().await {
            return Ok(());
        }
        let listed = BTreeSet::from_iter(self.registry.subjects(None, SoftDeleted::Exclude).await?);
        let derived = topics.iter().flat_map(|topic| ["key", "value"].map(|part| format!("{}-{part}", topic.name)));
        let unlisted: Vec<String> = derived.filter(|subject| !listed.contains(subject)).collect();

        let requests = unlisted.iter().map(|subject| self.check_alias(subject)).collect();
        concurrently(requests).await.into_iter().collect()
    }

    async fn check_alias(&self, subject: &str) -> Result<(), RegistryError> {
        let fields = self.registry.config(Some(subject), Inherited::Exclude).await?.unwrap_or_default();
        if let Some(target) = fields.get("alias").and_then(|alias| alias.as_str()).filter(|alias| !alias.is_empty()) {
            let message = format!(
                "subject {subject} is an alias of {target}, and Highwater has no aliases: clients that look it up would fail \
                 here. After the promotion, register the schemas of {target} under {subject}, too"
            );
            self.pass.note(Severity::Warning, FindingKind::Schema, subject, &message);
        }
        Ok(())
    }

    /// Sets the fields of a subject's or context's config whose effective values differ from the source's (`theirs`).
    async fn set_config(&self, name: &SubjectName, theirs: Config) {
        let ours = self.pass.mirrors.cluster.image().registry.config(name);
        let differing = Config {
            compatibility: (theirs.compatibility() != ours.compatibility()).then(|| theirs.compatibility().into()),
            normalize: (theirs.normalize() != ours.normalize()).then(|| theirs.normalize()),
            is_lenient: (theirs.is_lenient() != ours.is_lenient()).then(|| theirs.is_lenient()),
        };
        if differing == Config::default() {
            return;
        }

        let change =
            move |before: SubjectSettings| Ok(SubjectSettings { config: differing.or(before.config), ..before });
        let detail = "copy the source's config".to_owned();
        if let Err(error) = writer(&self.pass.mirrors.schemas).configure(name, detail, false, change).await {
            self.pass.fail(error);
        }
    }
}

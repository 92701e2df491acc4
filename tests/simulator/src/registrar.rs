//! Users of the schema registry, who make their edits from the image of any node, and what must hold for all images.

use std::collections::BTreeMap;

use highwater_core::config::schema::DEFAULT_CONTEXT;
use highwater_core::controller::Request;
use highwater_core::controller::registry::{
    Action, Configuration, Definition, Mode, Reference, Registration, Registry, SubjectName, SubjectSettings,
    VersionName,
};

use crate::chance::Chance;
use crate::ledger::Violation;

/// The subject whose versions are imported.
const IMPORTED: &str = "imported";
const SUBJECTS: [&str; 4] = ["a", "b", "c", IMPORTED];
/// A subject with this many versions only loses some.
const MOST_VERSIONS: usize = 6;

/// The text of each id that any node has ever shown.
#[derive(Default)]
pub struct Registrar {
    texts: BTreeMap<i32, String>,
}

impl Registrar {
    /// Returns the number of ids so far.
    pub fn ids(&self) -> u64 {
        self.texts.len() as u64
    }

    /// Checks one node's registry against itself, and against all that were checked before.
    pub fn check(&mut self, registry: &Registry) -> Result<(), Violation> {
        for (name, subject) in registry.subjects(&subject("")) {
            for version in subject.versions() {
                let (own, text) = (name.version(version.number), &version.definition.text);
                let first = self.texts.entry(version.id).or_insert_with(|| text.clone());
                if first != text {
                    return Err(Violation(format!("id {} means two schemas: {first} and {text}", version.id)));
                }
                if !text.starts_with(&format!("{} ", version.number)) {
                    return Err(Violation(format!("{own} was checked against other versions: {text}")));
                }
                let is_kept = |target| registry.version(target).is_some_and(|to| version.is_deleted || !to.is_deleted);
                if let Some(lost) = version.definition.references.iter().find(|reference| !is_kept(&reference.target)) {
                    return Err(Violation(format!("{own} references {}, which is deleted", lost.target)));
                }
            }
        }
        Ok(())
    }
}

/// Names a subject of the default context.
pub fn subject(name: &str) -> SubjectName {
    SubjectName::new(DEFAULT_CONTEXT, name)
}

/// Returns the next version of a subject. Its text begins with the number that it has to get.
pub fn next_version(registry: &Registry, name: &str, word: &str, target: Option<VersionName>) -> Registration {
    let number = registry.versions(&subject(name)).next_back().map_or(1, |version| version.number + 1);
    let text = format!("{number} {word} {}", target.iter().map(VersionName::to_string).collect::<String>());
    let hash = text.bytes().fold(0_u128, |hash, byte| hash.wrapping_mul(1_000_003).wrapping_add(byte.into()));
    let references = target.map(|target| Reference { name: "other".to_owned(), target }).into_iter().collect();
    let definition = Definition { text, references, guid: hash.to_be_bytes().into(), ..Definition::default() };
    Registration { definition, ..Registration::default() }
}

/// Returns the action that lets a subject take imports.
pub fn import_mode() -> Action {
    let settings = SubjectSettings { mode: Some(Mode::Import.into()), ..SubjectSettings::default() };
    Action::Configure(Configuration { settings, is_forced: true })
}

/// Returns the request for an action, unless this registry forbids it.
pub fn request(registry: &Registry, name: &str, action: Action) -> Option<Request> {
    registry.edit(&subject(name), action, u64::MAX).ok().map(|edit| Request::EditRegistry(edit.into()))
}

/// Returns a random edit of this registry.
pub fn any_request(registry: &Registry, chance: &mut Chance) -> Option<Request> {
    let name = *chance.pick(&SUBJECTS)?;
    let versions: Vec<_> = registry.versions(&subject(name)).collect();
    if versions.len() >= MOST_VERSIONS || chance.below(3) == 0 {
        let version = chance.pick(&versions)?;
        let deletion = registry.version_deletion(&subject(name), Some(version.number), version.is_deleted).ok()?;
        return request(registry, name, Action::Delete(deletion));
    }
    if name == IMPORTED && registry.mode(&subject(name)) != Mode::Import {
        return request(registry, name, import_mode());
    }

    let other = subject(chance.pick(&SUBJECTS)?);
    let latest = registry.live_versions(&other).next_back().filter(|_| chance.below(2) == 0);
    let mut new = next_version(registry, name, chance.pick(&["x", "y"])?, latest.map(|to| other.version(to.number)));
    new.id = (name == IMPORTED).then(|| registry.highest_id(DEFAULT_CONTEXT) + 1);
    request(registry, name, Action::Register(new.into()))
}

//! Finds the config and the mode that are in force for a subject.

use super::error::{Code, RegistryError};
use super::name::SubjectName;
use super::settings::{Config, Mode, SubjectSettings};
use super::state::Registry;

impl Registry {
    /// Returns what is set for a subject or context itself.
    pub fn settings(&self, subject: &SubjectName) -> SubjectSettings {
        self.subjects.get(subject).map(|subject| subject.settings).unwrap_or_default()
    }

    /// Returns the config in force.
    pub fn config(&self, subject: &SubjectName) -> Config {
        subject.with_parents().iter().fold(Config::default(), |config, name| config.or(self.settings(name).config))
    }

    /// Returns the mode in force.
    pub fn mode(&self, subject: &SubjectName) -> Mode {
        let default = if self.is_mirrored { Mode::Import } else { Mode::default() };
        self.mode_and_source(subject).map_or(default, |(mode, _)| mode)
    }

    fn mode_and_source(&self, subject: &SubjectName) -> Option<(Mode, SubjectName)> {
        let own_mode = |name| Some(self.settings(&name)).filter(|set| set.mode.is_some()).map(|set| (set.mode(), name));
        let modes = subject.with_parents().into_iter().filter_map(own_mode);
        modes.min_by_key(|(mode, _)| *mode != Mode::ReadOnlyOverride)
    }

    /// Checks that the mode in force is one of those that allow a change.
    pub fn check_mode(&self, subject: &SubjectName, allowed: &[Mode], change: &str) -> Result<(), RegistryError> {
        let mode = self.mode(subject);
        if allowed.contains(&mode) {
            return Ok(());
        }
        let advice = match self.mode_and_source(subject).map(|(_, source)| source) {
            None if self.is_mirrored => {
                "a mirror copies this registry, so register on its source, or promote it first".to_owned()
            }
            source => format!("set the mode of {} to {} first", source.as_ref().unwrap_or(subject), allowed[0].name()),
        };
        let message =
            format!("subject {subject} is in the mode {}, which does not allow {change}: {advice}", mode.name());
        Err(RegistryError::new(Code::NotPermitted, message))
    }

    /// Checks that no mode is set that keeps a mirror from importing into a subject.
    pub fn check_mode_for_copies(&self, subject: &SubjectName) -> Result<(), RegistryError> {
        let Some((mode, source)) = self.mode_and_source(subject).filter(|(mode, _)| *mode != Mode::Import) else {
            return Ok(());
        };
        let message =
            format!("{source} has the mode {} here: remove that with `highwater schema mode --reset`", mode.name());
        Err(RegistryError::new(Code::NotPermitted, message))
    }
}

//! `audit.to` and `audit.events`: where the audit log goes, and what it has beside denials and changes.

use std::path::PathBuf;

use super::ConfigError;
use super::keys::{AUDIT_EVENTS, AUDIT_TO};

/// Settings of the audit log.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct AuditSettings {
    pub(crate) to: AuditOutput,
    /// Whether successful logins are written to the audit log, too.
    pub has_logins: bool,
    /// Whether each access to a topic is written to the audit log.
    pub(crate) has_access: bool,
}

/// Where the audit log goes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) enum AuditOutput {
    /// Audit events are written to the node's log.
    #[default]
    Log,
    /// Audit events are appended to this file.
    File(PathBuf),
}

impl AuditSettings {
    pub(super) fn parse(to: &str, events: &[String]) -> Result<Self, ConfigError> {
        let mut settings = Self { to: AuditOutput::parse(to)?, ..Self::default() };
        for event in events {
            match event.as_str() {
                "+login" => settings.has_logins = true,
                "+access" => settings.has_access = true,
                _ => return Err(unsupported(AUDIT_EVENTS.name(), event, "+login, +access or both")),
            }
        }
        Ok(settings)
    }
}

impl AuditOutput {
    fn parse(text: &str) -> Result<Self, ConfigError> {
        if text == "log" {
            return Ok(Self::Log);
        }
        let path = match text.strip_prefix("file:") {
            Some(path) if !path.is_empty() => PathBuf::from(path),
            _ => return Err(unsupported(AUDIT_TO.name(), text, "log or file:PATH")),
        };

        if let Some(dir) = path.parent()
            && !dir.as_os_str().is_empty()
            && !dir.is_dir()
        {
            let reason = format!("audit.to {text}: there is no directory {}", dir.display());
            return Err(ConfigError::BadValue(reason));
        }
        Ok(Self::File(path))
    }
}

fn unsupported(key: &str, value: &str, supported: &str) -> ConfigError {
    ConfigError::BadValue(format!("{key} {value} is not supported: write {supported}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outputs_and_events_are_parsed() {
        let parse = |to: Option<&str>, events: Option<&str>| {
            let events = AUDIT_EVENTS.parse(events.unwrap_or_default()).expect("a list");
            AuditSettings::parse(to.unwrap_or("log"), &events).map_err(|error| error.to_string())
        };
        assert_eq!(parse(None, None), Ok(AuditSettings::default()));
        let file = AuditOutput::File("/var/log/audit".into());
        assert_eq!(
            parse(Some("file:/var/log/audit"), Some("+login, +access")),
            Ok(AuditSettings { to: file, has_logins: true, has_access: true })
        );
        for (to, events, reason) in [
            (Some("syslog"), None, "audit.to syslog is not supported: write log or file:PATH"),
            (Some("file:"), None, "audit.to file: is not supported"),
            (None, Some("login"), "audit.events login is not supported: write +login"),
        ] {
            let error = parse(to, events).expect_err(reason);
            assert!(error.contains(reason), "{error}");
        }
    }
}

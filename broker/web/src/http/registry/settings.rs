//! The routes under `/config` and `/mode`. Without a subject, they belong to a context.

use highwater_common::json::api::{ConfigOptions, NewConfig, RegistryMode, StoredConfig};
use highwater_common::json::sorted;
use highwater_core::controller::registry::{Code, Config, Mode, Registry, RegistryError, SubjectName, SubjectSettings};
use highwater_features::registry::config::{POLICIES, choose, supported_fields, unsupported_field};
use highwater_protocol::acl::Operation;
use serde_json::{Map, Value};

use super::{Call, CallResult, reply};
use crate::http::limits::SCHEMA_EXTRA_BYTES;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SettingKind {
    Config,
    Mode,
}

pub(super) async fn get(mut call: Call, setting: SettingKind, subject: Option<&str>) -> CallResult {
    let name = name_of(&call, subject)?;
    let wants_in_force = subject.is_none() || call.flag("defaultToGlobal")?;
    let settings = call.writer.reader.newest(|reader| {
        if !name.is_context() {
            reader.require(Operation::Describe, &name)?;
        }
        let registry = &reader.image.registry;
        if wants_in_force { Ok(in_force(registry, &name)) } else { setting.check_set(&name, registry.settings(&name)) }
    });
    Ok(reply(&setting.stored(settings.await?)))
}

pub(super) async fn put(mut call: Call, setting: SettingKind, subject: Option<&str>) -> CallResult {
    let name = name_of(&call, subject)?;
    let is_forced = call.flag("force")?;
    let body: Map<String, Value> = call.json(SCHEMA_EXTRA_BYTES).await?;
    let given = match setting {
        SettingKind::Config => SubjectSettings { config: read_config(&body)?, mode: None },
        SettingKind::Mode => SubjectSettings { config: Config::default(), mode: Some(read_mode(&body, &name)?.into()) },
    };

    let object = setting.given(given);
    let merge = move |before: SubjectSettings| {
        Ok(SubjectSettings { config: given.config.or(before.config), mode: given.mode.or(before.mode) })
    };
    call.writer.configure(&name, format!("set {object}"), is_forced, merge).await?;
    Ok(reply(&object))
}

pub(super) async fn delete(mut call: Call, setting: SettingKind, subject: Option<&str>) -> CallResult {
    call.refuse("recursive")?;
    let name = name_of(&call, subject)?;
    let needed = subject.map(|_| name.clone());
    let clear = move |before: SubjectSettings| {
        if let Some(name) = &needed {
            setting.check_set(name, before)?;
        }
        Ok(match setting {
            SettingKind::Config => SubjectSettings { config: Config::default(), ..before },
            SettingKind::Mode => SubjectSettings { mode: None, ..before },
        })
    };
    let before = call.writer.configure(&name, format!("delete the {}", setting.name()), false, clear).await?;

    let now = in_force(&call.writer.reader.image.registry, &name);
    let compatibility = before.config.compatibility.or(now.config.compatibility);
    let before = SubjectSettings { config: Config { compatibility, ..before.config }, mode: before.mode.or(now.mode) };
    Ok(reply(&setting.stored(before)))
}

impl SettingKind {
    fn name(self) -> &'static str {
        if self == Self::Mode { "mode" } else { "config" }
    }

    fn check_set(self, name: &SubjectName, own: SubjectSettings) -> Result<SubjectSettings, RegistryError> {
        let code = match self {
            Self::Config if own.config == Config::default() => Code::NoConfig,
            Self::Mode if own.mode.is_none() => Code::NoMode,
            _ => return Ok(own),
        };
        let message = format!("{name} has no {} of its own: defaultToGlobal=true shows the one in force", self.name());
        Err(RegistryError::new(code, message))
    }

    /// Returns the response to a GET or a DELETE.
    fn stored(self, settings: SubjectSettings) -> Value {
        let config = settings.config;
        match self {
            Self::Config => sorted(&StoredConfig { compatibility_level: level(config), options: options(config) }),
            Self::Mode => sorted(&RegistryMode { mode: settings.mode().name() }),
        }
    }

    /// Returns the response to a PUT, in which the compatibility level has another name.
    fn given(self, settings: SubjectSettings) -> Value {
        let config = settings.config;
        match self {
            Self::Config => sorted(&NewConfig { compatibility: level(config), options: options(config) }),
            Self::Mode => self.stored(settings),
        }
    }
}

fn level(config: Config) -> Option<&'static str> {
    config.compatibility.map(|_| config.compatibility().name())
}

fn options(config: Config) -> ConfigOptions {
    let policy = POLICIES.iter().find(|(_, is_lenient)| config.is_lenient == Some(*is_lenient));
    ConfigOptions { compatibility_policy: policy.map(|(name, _)| *name), normalize: config.normalize }
}

fn name_of(call: &Call, subject: Option<&str>) -> Result<SubjectName, RegistryError> {
    let text = subject.unwrap_or_default();
    let name = SubjectName::parse_or_context(text, &call.context)?;
    if name.is_context() { Ok(name) } else { call.subject(text) }
}

fn in_force(registry: &Registry, name: &SubjectName) -> SubjectSettings {
    let mut config = registry.config(name);
    config.set_compatibility(config.compatibility());
    SubjectSettings { config, mode: Some(registry.mode(name).into()) }
}

fn read_config(body: &Map<String, Value>) -> Result<Config, RegistryError> {
    let invalid = |message: String| RegistryError::new(Code::InvalidConfig, message);
    if let Some(name) = unsupported_field(body) {
        return Err(invalid(format!(
            "{name} is not supported: a config has compatibility, normalize and compatibilityPolicy"
        )));
    }
    let config = supported_fields(body).map_err(invalid)?;
    if config == Config::default() {
        return Err(invalid(r#"the body sets nothing: send one such as {"compatibility":"FULL"}"#.to_owned()));
    }
    Ok(config)
}

fn read_mode(body: &Map<String, Value>, name: &SubjectName) -> Result<Mode, RegistryError> {
    let invalid = |message: String| RegistryError::new(Code::InvalidMode, message);
    let mode = choose("mode", body.get("mode"), &Mode::ALL.map(|mode| (mode.name(), mode))).map_err(invalid)?;
    mode.ok_or_else(|| invalid(format!(r#"the body has no mode for {name}: send one such as {{"mode":"READONLY"}}"#)))
}

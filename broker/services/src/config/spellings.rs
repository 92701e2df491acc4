//! Tests that letter case and white space never change what a setting of a node means.

use highwater_core::config::{ConfigDef, ConfigType, table};
use highwater_protocol::random::Random;
use highwater_tests::spellings::{is_free_text, plain_values, respelled};

use super::{Config, ConfigError, RawConfig, keys};

#[derive(Clone, Copy, Debug)]
enum Source {
    Toml,
    Properties,
    Variable,
    KafkaVariable,
    Flag,
}

/// Returns the whole configuration that a node would start with, or why it would not start.
fn outcome(source: Source, setting: &ConfigDef, value: &str) -> Result<String, String> {
    let given = read(source, setting.name, value).map(|given| RawConfig::default().overridden_by(given));
    let config = format!("{:?}", given.and_then(Config::resolve).map_err(|error| error.to_string())?);
    // The letter case of a path, a name or a password is part of it. The node keeps it, and that of an exponent, too.
    let keeps_case = is_free_text(setting) || setting.kind == ConfigType::Double;
    Ok(if keeps_case { config.to_lowercase() } else { config })
}

fn read(source: Source, name: &str, value: &str) -> Result<RawConfig, ConfigError> {
    let is_own = table::BROKER.find(name).is_none();
    let in_variable = name.replace('.', "_").to_uppercase();
    let variable = |name: String| RawConfig::from_environment([(name, value.to_owned())].into_iter(), &[]);
    let file = |file_name: &str, text: String| {
        let dir = tempfile::tempdir().expect("a directory");
        std::fs::write(dir.path().join(file_name), text).expect("writes");
        RawConfig::from_file(&dir.path().join(file_name))
    };

    match source {
        Source::Toml if is_own => file("node.toml", format!("{name} = '{value}'\n")),
        Source::Toml => file("node.toml", format!("[kafka]\n{name} = '{value}'\n")),
        Source::Properties => file("server.properties", format!("{name}={value}\n")),
        Source::Variable if is_own => variable(format!("HIGHWATER_{}", in_variable.replacen('_', "__", 1))),
        Source::Variable => variable(format!("HIGHWATER_KAFKA__{in_variable}")),
        Source::KafkaVariable => variable(format!("KAFKA_{in_variable}")),
        Source::Flag => {
            let mut given = RawConfig::default();
            given.define(name, value);
            Ok(given)
        }
    }
}

/// Tests that another spelling of a value has the same effect, or is rejected with the setting's name. For example,
/// `delete.topic.enable=False` must not be accepted and then ignored.
#[test]
fn another_spelling_has_the_same_effect_or_is_rejected_by_name() {
    let of_kafka = [Source::Toml, Source::Properties, Source::Variable, Source::KafkaVariable, Source::Flag];
    let of_own_keys = [Source::Toml, Source::Variable, Source::Flag];
    let broker_settings = table::BROKER.iter().map(|setting| (setting, &of_kafka[..]));
    // The keys of Bitnami's image are variables with fixed names.
    let own_keys = keys::all().filter(|key| key.name.contains('.')).map(|key| (key, &of_own_keys[..]));

    let mut random = Random(1);
    let mut accepted = 0;
    for (setting, sources) in broker_settings.chain(own_keys) {
        for (plain, &source) in
            plain_values(setting).into_iter().flat_map(|plain| sources.iter().map(move |source| (plain, source)))
        {
            let expected = outcome(source, setting, plain);
            for value in respelled(plain, &mut random) {
                let case = format!("{}={value:?} in {source:?}", setting.name);
                match outcome(source, setting, &value) {
                    Ok(config) => assert_eq!(Ok(config), expected, "{case}"),
                    Err(error) => assert!(error.contains(setting.name) || expected.is_err(), "{case}: {error}"),
                }
                let must_work = setting.kind == ConfigType::Boolean || value.trim() == plain;
                if must_work && expected.is_ok() {
                    assert!(outcome(source, setting, &value).is_ok(), "{case}");
                    accepted += 1;
                }
            }
        }
    }
    assert!(accepted > 2000, "only {accepted} spellings were accepted");
}

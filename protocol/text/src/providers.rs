//! Kafka's config providers (KIP-421): `${NAME:PATH:KEY}` in a value stands for text from a file, a directory or a variable.
//!
//! Kafka leaves a placeholder in the value if it finds nothing for it, where it then serves as a password. Here that is an error.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Component, Path, PathBuf};
use std::sync::LazyLock;

use regex::Regex;

use crate::{file, properties};

/// The name of the setting that lists the config providers. It is also the prefix of the providers' own settings.
const LIST: &str = "config.providers";
const PACKAGE: &str = "org.apache.kafka.common.config.provider.";
const FILE: &str = "FileConfigProvider";
const DIRECTORY: &str = "DirectoryConfigProvider";
const VARIABLE: &str = "EnvVarConfigProvider";
const ALLOWED_PATHS: &str = "param.allowed.paths";
const ALLOWED_VARIABLES: &str = "param.allowlist.pattern";
/// The most placeholders in one value. Each may read a file.
const MAX_PLACEHOLDERS: usize = 1000;

/// Matches the placeholders of config providers, `${NAME:KEY}` and `${NAME:PATH:KEY}`, and also a plain `${NAME}` as a
/// shell or Java would expand it.
static PLACEHOLDER: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\$\{\s*(?<name>[A-Za-z0-9_./-]+)\s*(?::(?:(?<path>[^}:]*):)?(?<key>[^}]*))?\}")
        .expect("a valid pattern")
});

/// Whether a setting describes providers: `config.providers`, `config.providers.NAME.class` or one of their parameters.
pub fn is_setting(key: &str) -> bool {
    let Some(rest) = key.strip_prefix(LIST) else { return false };
    if rest.is_empty() {
        return true;
    }
    if !rest.starts_with('.') {
        return false;
    }

    let mut names = ["class", ALLOWED_PATHS, ALLOWED_VARIABLES].into_iter().filter_map(|end| rest.strip_suffix(end));
    names.any(|name| name.ends_with('.'))
}

/// Whether a text has a placeholder of any kind.
pub fn has_placeholder(text: &str) -> bool {
    PLACEHOLDER.is_match(text)
}

/// The providers that a configuration declares.
#[derive(Clone)]
pub struct Providers {
    /// The providers' settings. The names are in lower case, because environment variables cannot keep their case.
    settings: BTreeMap<String, String>,
    variable: fn(&str) -> Option<OsString>,
}

impl Default for Providers {
    fn default() -> Self {
        Self::new([])
    }
}

impl Providers {
    /// Takes the settings of providers from all settings. A provider is checked when a value uses it.
    pub fn new<'a>(settings: impl IntoIterator<Item = (&'a String, &'a String)>) -> Self {
        let settings = settings.into_iter().filter(|(key, _)| is_setting(key));
        let settings = settings.map(|(key, value)| (key.to_lowercase(), value.trim().to_owned())).collect();
        Self { settings, variable: |name| std::env::var_os(name) }
    }

    /// Returns the value of a setting with all placeholders replaced. What a provider returns is not searched again.
    pub fn resolve(&self, setting: &str, value: &str) -> Result<String, String> {
        let wrong = |reason: String| format!("{setting}: {reason}");
        let is_secret = ["password", "jaas.config"].iter().any(|word| setting.to_lowercase().contains(word));

        let mut resolved = String::new();
        let mut done = 0;
        for (count, placeholder) in PLACEHOLDER.captures_iter(value).enumerate() {
            if count == MAX_PLACEHOLDERS {
                return Err(wrong(format!("the value has more than {MAX_PLACEHOLDERS} placeholders")));
            }
            let text = match placeholder.name("key") {
                Some(key) => {
                    let path = placeholder.name("path").map_or("", |path| path.as_str());
                    let name = placeholder["name"].to_lowercase();
                    self.look_up(&name, path, key.as_str()).map_err(wrong)?
                }
                None if is_secret => return Err(wrong(undeclared("${NAME}"))),
                // A mapping rule names its groups in this way.
                None => continue,
            };

            let whole = placeholder.get_match();
            resolved.push_str(&value[done..whole.start()]);
            resolved.push_str(&text);
            done = whole.end();
            if resolved.len() as u64 > file::MAX_BYTES {
                return Err(wrong(format!("the value is larger than the limit of {} MiB", file::MAX_BYTES >> 20)));
            }
        }
        Ok(resolved + &value[done..])
    }

    fn look_up(&self, name: &str, path: &str, key: &str) -> Result<String, String> {
        let mut listed = self.settings.get(LIST).into_iter().flat_map(|list| list.split(','));
        if !listed.any(|listed| listed.trim().eq_ignore_ascii_case(name)) {
            return Err(undeclared("${PROVIDER:…}"));
        }

        let class = self.setting(name, "class").and_then(|class| class.strip_prefix(PACKAGE));
        match class {
            Some(FILE) => {
                let path = self.allowed_path(name, Path::new(path))?;
                let text = file::read(path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
                let properties = properties::parse(&text).map_err(|reason| format!("{}, {reason}", path.display()))?;
                match properties.into_iter().rfind(|property| property.key == key) {
                    Some(property) => Ok(property.value),
                    None => Err(format!("{} has no property {key}", path.display())),
                }
            }
            Some(DIRECTORY) if key.contains('/') => {
                Err(format!("{key} is not the name of a file: write ${{{name}:DIRECTORY:FILE}}"))
            }
            Some(DIRECTORY) => {
                let path = self.allowed_path(name, Path::new(path))?.join(key);
                file::read_secret(&path).map_err(|error| format!("cannot read {}: {error}", path.display()))
            }
            Some(VARIABLE) if !path.is_empty() => Err(format!("write ${{{name}:VARIABLE}}, without a second colon")),
            Some(VARIABLE) => self.allowed_variable(name, key),
            _ => Err(format!(
                "set {LIST}.{name}.class to {PACKAGE}{FILE}, {DIRECTORY} or {VARIABLE}; other classes cannot be loaded, \
                 because there is no JVM here"
            )),
        }
    }

    fn setting(&self, name: &str, key: &str) -> Option<&str> {
        self.settings.get(&format!("{LIST}.{name}.{key}")).map(String::as_str).filter(|value| !value.is_empty())
    }

    fn allowed_path<'a>(&self, name: &str, path: &'a Path) -> Result<&'a Path, String> {
        if path.as_os_str().is_empty() {
            return Err(format!("the placeholder has no path: write ${{{name}:PATH:KEY}}"));
        }
        let Some(allowed) = self.setting(name, ALLOWED_PATHS) else { return Ok(path) };

        let normal_path = normal(path);
        for folder in allowed.split(',') {
            let folder = normal(Path::new(folder.trim()));
            if folder.is_absolute() && normal_path.starts_with(&folder) {
                return Ok(path);
            }
        }
        Err(format!("{} is outside of {LIST}.{name}.{ALLOWED_PATHS}", path.display()))
    }

    fn allowed_variable(&self, name: &str, variable: &str) -> Result<String, String> {
        if let Some(pattern) = self.setting(name, ALLOWED_VARIABLES) {
            let setting = format!("{LIST}.{name}.{ALLOWED_VARIABLES}");
            let pattern = Regex::new(&format!("^(?:{pattern})$")).map_err(|error| format!("{setting}: {error}"))?;
            if !pattern.is_match(variable) {
                return Err(format!("the variable {variable} does not match {setting}"));
            }
        }
        let value = (self.variable)(variable).ok_or_else(|| format!("the variable {variable} is not set"))?;
        file::secret_of(value.as_encoded_bytes()).map_err(|error| format!("the variable {variable}: {error}"))
    }
}

/// Returns the error message for a placeholder whose provider is not declared. It shows only the placeholder's form,
/// because the text may be part of a password that merely looks like a placeholder.
fn undeclared(form: &str) -> String {
    format!(
        "the value has a placeholder of the form {form}, and {LIST} lists no provider for it. To read a secret from a file, set \
         {LIST}=file and {LIST}.file.class={PACKAGE}{FILE}, and write ${{file:PATH:KEY}}"
    )
}

/// Removes `..` from a path without a look at the disk, as Kafka does.
fn normal(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in path.components() {
        match component {
            Component::ParentDir => drop(normal.pop()),
            other => normal.push(other),
        }
    }
    normal
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Resolves a password. `DIR` stands for a directory with two files.
    fn resolve(more: &[(&str, &str)], value: &str) -> Result<String, String> {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().to_str().expect("text");
        std::fs::write(dir.path().join("all"), b"a=old\r\na=gr\xfcn\r\nb:c=${env:A}\r\n").expect("writes");
        std::fs::write(dir.path().join("one"), "of file\n").expect("writes");

        let mut settings = BTreeMap::from([(LIST.to_owned(), "file, Dir,env,vault".to_owned())]);
        for (name, class) in [("file", FILE), ("dir", DIRECTORY), ("env", VARIABLE), ("vault", "Vault")] {
            settings.insert(format!("{LIST}.{name}.class"), format!("{PACKAGE}{class}"));
        }
        settings.extend(more.iter().map(|(key, value)| (format!("{LIST}.{key}"), value.replace("DIR", path))));
        let providers =
            Providers { variable: |name| (name == "A").then(|| "of variable".into()), ..Providers::new(&settings) };
        providers.resolve("ssl.key.password", &value.replace("DIR", path)).map_err(|error| error.replace(path, "DIR"))
    }

    #[test]
    fn placeholders_are_replaced_once() {
        let limits = [("file.param.allowed.paths", "/other,DIR"), ("env.param.allowlist.pattern", "A|B")];
        for (value, expected) in [
            ("${file:DIR/all:a}", "grün"),
            ("x${Dir:DIR:one}y${env:A}z", "xof fileyof variablez"),
            ("${file:DIR/all:b}", "c=${env:A}"),
            ("$a{b}${", "$a{b}${"),
        ] {
            assert_eq!(resolve(&limits, value).as_deref(), Ok(expected));
        }
        let settings = [(LIST, "my/p".to_owned()), ("config.providers.my/p.class", format!("{PACKAGE}{VARIABLE}"))];
        let settings = BTreeMap::from(settings.map(|(key, value)| (key.to_owned(), value)));
        let providers = Providers { variable: |_| Some("b".into()), ..Providers::new(&settings) };
        assert_eq!(providers.resolve("ssl.key.password", "${my/p:A}").as_deref(), Ok("b"));

        let rule = "RULE:^CN=(?<cn>.*)$/${cn}/";
        assert_eq!(Providers::default().resolve("ssl.principal.mapping.rules", rule).as_deref(), Ok(rule));
    }

    #[test]
    fn a_placeholder_is_never_a_value() {
        let limits = [("dir.param.allowed.paths", "DIR"), ("env.param.allowlist.pattern", "A|B")];
        for (value, reason) in [
            ("${s3cret:a}", "config.providers lists no provider"),
            ("${my/s3cret:a:b}", "config.providers lists no provider"),
            ("${s3cret}", "config.providers lists no provider"),
            ("${vault:a:b}", "other classes cannot be loaded"),
            ("${file:DIR/all:z}", "DIR/all has no property z"),
            ("${file:DIR/none:a}", "cannot read DIR/none"),
            ("${file:a}", "has no path"),
            ("${dir:DIR:../one}", "not the name of a file"),
            ("${dir:DIR/..:one}", "DIR/.. is outside of config.providers.dir.param.allowed.paths"),
            ("${env:B}", "the variable B is not set"),
            ("${env:AB}", "the variable AB does not match"),
            ("${env:A:-s3cret}", "without a second colon"),
            (&"${env:A}".repeat(MAX_PLACEHOLDERS + 1), "more than 1000 placeholders"),
        ] {
            let error = resolve(&limits, value).expect_err(reason);
            assert!(error.starts_with("ssl.key.password: ") && error.contains(reason), "{error}");
            assert!(!error.contains("s3cret"), "{error}");
        }
    }
}

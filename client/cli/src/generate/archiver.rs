//! `highwater generate archiver`: prints a service that runs `highwater archive`.
//!
//! The service gets the arguments as they were typed, once the archiver's own parser has accepted them. No file gets a
//! secret: each says where they go.

use std::path::Path;

use clap::parser::ValueSource;
use clap::{ArgMatches, Args, Command, FromArgMatches};
use serde_json::Value;

use super::{HIDDEN_FROM_SERVICE, fill, image, label, word};
use crate::archive::ArchiveArguments;
use crate::failure::Failure;

/// The maximum length of an archiver's name. Kubernetes allows 63 characters in a label, and the name of the TLS secret
/// adds four.
const NAME_LENGTH: usize = 59;
/// The flags that name a file, and what a container takes instead.
const FILE_FLAGS: [(&str, &str); 5] = [
    ("password-file", "leave it out, and set HIGHWATER_PASSWORD as the output says"),
    ("catalog-token-file", "leave it out, and put HIGHWATER_CATALOG_TOKEN among the container's variables"),
    ("catalog-secret-file", "leave it out, and set HIGHWATER_CATALOG_SECRET as the output says"),
    ("token-file", "leave it out, and add the file's volume and HIGHWATER_TOKEN_FILE to the output"),
    ("command-config", "set its properties with -X"),
];
/// Parts of the names of properties whose values are secrets.
const SECRET_PROPERTIES: [&str; 6] = ["password", "secret", "jaas", "user.info", "auth.token", "key.pem"];

const EXAMPLES: &str = "\
Examples:
  highwater generate archiver systemd -- orders --to /srv/lake/orders --format schema
  highwater generate archiver kubernetes --namespace shop -- orders --to s3://lake/orders --every 1m";

/// Arguments of `generate archiver`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
pub struct ArchiverArguments {
    /// Print the service for this system.
    #[arg(value_enum, ignore_case = true)]
    system: System,
    /// Give this name to the service [default: highwater-archive-TOPIC].
    #[arg(long, value_parser = label(NAME_LENGTH))]
    name: Option<String>,
    /// Run this image, with Compose or Kubernetes [default: that of the nodes].
    #[arg(long, value_parser = image)]
    image: Option<String>,
    /// Put the Deployment into this namespace of Kubernetes [default: default].
    #[arg(long, value_parser = label(63))]
    namespace: Option<String>,
    /// Run the pod under this service account of Kubernetes, and use its role for S3 instead of keys.
    #[arg(long, value_name = "NAME", value_parser = word("-.", "a service account"))]
    service_account: Option<String>,
    /// Give these arguments to `highwater archive`.
    #[arg(last = true, required = true, value_name = "ARGUMENTS")]
    archive: Vec<String>,
}

#[derive(clap::ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
enum System {
    Systemd,
    Compose,
    #[value(alias = "k8s")]
    Kubernetes,
}

/// Generates the systemd unit, compose file or Kubernetes manifest that runs an archiver.
pub(super) fn archiver(arguments: &ArchiverArguments) -> Result<String, Failure> {
    let ArchiverArguments { system, name, image, namespace, service_account, archive } = arguments;
    if *system != System::Kubernetes && (namespace.is_some() || service_account.is_some()) {
        return Err(Failure::Usage("--namespace and --service-account are only for kubernetes".to_owned()));
    }
    if *system == System::Systemd && image.is_some() {
        return Err(Failure::Usage("--image is only for compose and kubernetes".to_owned()));
    }
    let typed = Typed::parse(archive).map_err(Failure::Usage)?;
    typed.check(*system).map_err(Failure::Usage)?;
    let parsed = ArchiveArguments::from_arg_matches(&typed.matches).expect("its own parser has accepted them");
    parsed.format.chosen()?;
    typed.value("to").map(|to| parsed.address.address(Some(to))).transpose()?;

    let topic = typed.topic().map_err(Failure::Usage)?;
    let folder = typed.value("to").filter(|to| !is_s3(to)).map(|to| to.trim().trim_start_matches("file://"));
    let folder = folder.map(|folder| path("to", folder, *system)).transpose().map_err(Failure::Usage)?;
    let tls = typed.value("tls").filter(|tls| *tls != "system");
    let tls = tls.map(|tls| path("tls", tls, *system)).transpose().map_err(Failure::Usage)?;
    let secrets = typed.secrets(service_account.is_some());
    let (template, default_image) = match system {
        System::Systemd => (include_str!("archiver.service"), ""),
        System::Compose => (include_str!("archiver-compose.yaml"), "highwater"),
        System::Kubernetes => {
            (include_str!("archiver-kubernetes.yaml"), concat!("highwater:", env!("CARGO_PKG_VERSION")))
        }
    };

    let values = [
        ("name", &*name.clone().unwrap_or_else(|| default_name(&topic))),
        ("topic", &topic),
        ("image", image.as_deref().unwrap_or(default_image)),
        ("namespace", namespace.as_deref().unwrap_or("default")),
        ("account", service_account.as_deref().unwrap_or_default()),
        ("folder", folder.as_deref().unwrap_or_default()),
        ("tls", tls.as_deref().unwrap_or_default()),
        ("secrets", &secrets.iter().map(|name| format!("{name}=...")).collect::<Vec<_>>().join(" and ")),
        // Comes last, because the arguments may look like keys of the template.
        ("command", &command(archive, *system)),
    ];
    let conditions = [
        ("folder", folder.is_some()),
        ("tls", tls.is_some()),
        ("volumes", folder.is_some() || tls.is_some()),
        ("secrets", !secrets.is_empty()),
        ("account", service_account.is_some()),
        ("default-bootstrap", !typed.has("bootstrap")),
    ];
    Ok(fill(template, &values, &conditions))
}

/// The arguments of `archive`, without defaults and without the variables of this shell, which the service will lack.
struct Typed {
    command: Command,
    matches: ArgMatches,
}

impl Typed {
    fn parse(words: &[String]) -> Result<Self, String> {
        if words.iter().any(|word| word.contains(char::is_control)) {
            return Err("an argument has a line break or another control character in it".to_owned());
        }
        let command = ArchiveArguments::augment_args(Command::new("highwater archive")).no_binary_name(true);
        let matches = command.clone().try_get_matches_from(words);
        let matches = matches.map_err(|error| error.to_string().trim().trim_start_matches("error: ").to_owned())?;
        Ok(Self { command, matches })
    }

    /// Returns the command-line values of the arguments for which `is_meant` returns true.
    fn values(&self, is_meant: impl Fn(&clap::Arg) -> bool) -> Vec<&str> {
        let ids = self
            .command
            .get_arguments()
            .filter(|argument| is_meant(argument))
            .map(|argument| argument.get_id().as_str());
        let typed = ids.filter(|id| self.matches.value_source(id) == Some(ValueSource::CommandLine));
        typed.filter_map(|id| self.matches.get_raw(id)).flatten().filter_map(|value| value.to_str()).collect()
    }

    fn value(&self, flag: &str) -> Option<&str> {
        debug_assert!(self.command.get_arguments().any(|argument| argument.get_long() == Some(flag)), "{flag}");
        self.values(|argument| argument.get_long() == Some(flag)).pop()
    }

    fn has(&self, flag: &str) -> bool {
        self.value(flag).is_some()
    }

    fn topic(&self) -> Result<String, String> {
        let topic = self.values(|argument| argument.is_positional() || argument.get_long() == Some("topic")).pop();
        word("-._", "a topic")(topic.unwrap_or_default())
    }

    /// Rejects what cannot work in a service, and what must not be in its file.
    fn check(&self, system: System) -> Result<(), String> {
        if self.has("exit") {
            return Err("a service follows the topic: remove --exit, or run `highwater archive` from a timer".into());
        }
        if self.has("accept-loss") || self.has("if-replaced") {
            return Err(
                "a service would accept every later loss, too: use --accept-loss and --if-replaced for one run".into(),
            );
        }
        if self.value("format").is_some_and(|format| format.eq_ignore_ascii_case("json"))
            && !self.has("column")
            && !self.has("yes")
        {
            return Err(
                "a service cannot confirm proposed columns: add --column or --yes, or leave out --format for a table \
                        that exists"
                    .into(),
            );
        }
        for (flag, instead) in FILE_FLAGS {
            match self.value(flag) {
                Some(file) if system == System::Systemd => drop(path(flag, file, system)?),
                Some(_) => return Err(format!("the container cannot see the file of --{flag}: {instead}")),
                None => {}
            }
        }

        let properties = self.values(|argument| argument.get_short() == Some('X'));
        let names = properties.iter().filter_map(|property| property.split('=').next());
        let has_secret =
            names.map(str::to_lowercase).any(|name| SECRET_PROPERTIES.iter().any(|part| name.contains(part)));
        let urls =
            ["bootstrap", "registry", "catalog", "catalog-token-url", "s3-endpoint"].map(|flag| self.value(flag));
        let to = self.value("to").filter(|to| is_s3(to));
        if has_secret || urls.into_iter().flatten().chain(to).chain(properties).any(|url| url.contains('@')) {
            return Err("a URL or a property has a secret, and everybody can read a service's arguments: remove it, \
                        and log in with --user"
                .to_owned());
        }
        Ok(())
    }

    /// Returns the variables with secrets that the service needs.
    fn secrets(&self, has_role: bool) -> Vec<&'static str> {
        let signs = self.value("to").is_some_and(is_s3) || self.has("catalog-sigv4");
        let needs_keys = signs && !has_role && !self.has("instance-credentials");
        let has_login = ["catalog-token-file", "catalog-client-id", "catalog-sigv4"].iter().any(|flag| self.has(flag));
        let secrets = [
            ("AWS_ACCESS_KEY_ID", needs_keys),
            ("AWS_SECRET_ACCESS_KEY", needs_keys),
            ("HIGHWATER_PASSWORD", self.has("user") && !self.has("password-file")),
            ("HIGHWATER_CATALOG_SECRET", self.has("catalog-client-id") && !self.has("catalog-secret-file")),
            ("HIGHWATER_CATALOG_TOKEN", self.has("catalog") && !has_login),
        ];
        secrets.into_iter().filter_map(|(name, is_needed)| is_needed.then_some(name)).collect()
    }
}

fn is_s3(place: &str) -> bool {
    ["s3://", "s3a://", "s3n://"].iter().any(|scheme| place.trim().to_ascii_lowercase().starts_with(scheme))
}

/// Checks the path that a flag names.
fn path(flag: &str, text: &str, system: System) -> Result<String, String> {
    let path = word("-._/", "a file or folder")(text).map_err(|why| format!("--{flag}: {why}"))?;
    if !path.starts_with('/') {
        return Err(format!("--{flag} {path}: a service needs an absolute path"));
    }
    match HIDDEN_FROM_SERVICE.iter().find(|hidden| system == System::Systemd && Path::new(&path).starts_with(hidden)) {
        Some(hidden) => Err(format!("--{flag} {path}: the service cannot see {hidden}; choose another folder")),
        None => Ok(path),
    }
}

fn default_name(topic: &str) -> String {
    let name = format!("highwater-archive-{}", topic.to_ascii_lowercase().replace(['.', '_'], "-"));
    format!("{name:.NAME_LENGTH$}").trim_end_matches('-').to_owned()
}

/// Formats the arguments of `highwater archive`, quoted for the target system. systemd, Compose and Kubernetes all
/// expand variables in them, and read `$$` as `$`.
fn command(archive: &[String], system: System) -> String {
    let words = std::iter::once("archive").chain(archive.iter().map(String::as_str));
    if system != System::Systemd {
        return words.map(quoted).collect::<Vec<_>>().join(", ");
    }
    words.map(quoted_for_systemd).collect::<Vec<_>>().join(" ")
}

fn quoted(word: &str) -> String {
    Value::from(word.replace('$', "$$")).to_string()
}

fn quoted_for_systemd(word: &str) -> String {
    if !word.is_empty() && word.chars().all(is_plain) { word.to_owned() } else { quoted(word).replace('%', "%%") }
}

fn is_plain(character: char) -> bool {
    character.is_ascii_alphanumeric() || "-._/:=,".contains(character)
}

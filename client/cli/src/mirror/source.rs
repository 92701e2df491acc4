//! The arguments that say how to reach the source. They become settings of a mirror, or a client for `verify` and
//! `topic copy`.
//!
//! Nothing that is meant for this cluster is used here, so that its login never goes to the source.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use highwater_client::admin::Mirror;
use highwater_client::internal::{ClientBuilderExt, Prober, RegistryBuilderExt, SaslExt, TlsExt};
use highwater_client::registry::Registry;
use highwater_client::{Client, ClientBuilder, Sasl};
use highwater_common::source_token::CLIENT_SECRET;
use percent_encoding::percent_decode_str;

use super::source_token;
use crate::client_properties::ClientProperties;
use crate::connect::{SYSTEM, tls_of, unused_security};
use crate::failure::Failure;
use crate::password;
use crate::registry::RegistryFlags;

/// The mirror setting with the source's address. The names of the source's client properties begin with this name and a
/// dot.
pub(super) const SOURCE: &str = "source";
pub(super) const REGISTRY: &str = "registry";
const PASSWORD_VARIABLE: &str = "HIGHWATER_SOURCE_PASSWORD";
const BASIC_LOGIN: &str = "basic.auth.user.info";
/// The maximum length of a setting's value, which is that of a string in the Kafka protocol.
const MAX_VALUE_BYTES: usize = i16::MAX as usize;

/// Settings of a mirror. `None` removes one.
pub(super) type MirrorSettings = BTreeMap<String, Option<String>>;

/// How to connect to the source.
#[derive(clap::Args, Clone, PartialEq, Default)]
#[command(next_help_heading = "The source")]
pub(crate) struct SourceFlags {
    /// Connect to these brokers of the source first, separated by commas.
    #[arg(long, value_name = "HOST[:PORT]")]
    source: Option<String>,
    /// Read the client properties for the source and its schema registry from this file, as Kafka's tools do.
    #[arg(long, value_name = "FILE")]
    source_config: Option<PathBuf>,
    /// Connect with TLS, and trust the CA in this file; or use ca.crt, tls.crt and tls.key in this directory. `system` trusts the CAs
    /// of the operating system.
    #[arg(long, value_name = "PATH", num_args = 0..=1, default_missing_value = SYSTEM)]
    source_tls: Option<PathBuf>,
    /// Log in as this user. The password comes from --source-password-file, HIGHWATER_SOURCE_PASSWORD or the terminal.
    #[arg(long, value_name = "NAME")]
    source_user: Option<String>,
    /// Read the password from this file; `-` is standard input.
    #[arg(long, value_name = "FILE")]
    source_password_file: Option<PathBuf>,
    /// Log in to Amazon MSK by IAM, with the credentials that each node has for AWS.
    #[arg(long, conflicts_with_all = ["source_user", "source_password_file"])]
    source_iam: bool,
}

/// Omits all fields, because the address may contain a password.
impl std::fmt::Debug for SourceFlags {
    fn fmt(&self, to: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        to.debug_struct("SourceFlags").finish_non_exhaustive()
    }
}

/// A source cluster that a command reads by itself.
pub(crate) struct SourceCluster {
    pub(crate) client: Client,
    /// The source's schema registry, or why there is none.
    pub(crate) registry: Result<Registry, Failure>,
}

impl SourceFlags {
    /// Whether any of these flags is given.
    pub(crate) fn is_given(&self) -> bool {
        *self != Self::default()
    }

    /// Connects to the source that the flags name, and looks for its registry unless `registry` is its URL.
    pub(crate) async fn open(&self, registry: Option<&str>) -> Result<SourceCluster, Failure> {
        let file = self.read_file()?;
        let builder = self.builder_with_login(&file.of_file)?;
        for warning in unused_security(&file.of_file, &builder, "this command") {
            eprintln!("{warning}");
        }

        let client = builder.clone().connect().await.map_err(about_source)?;
        let prober = builder.prober().map_err(about_source)?;
        let flags = RegistryFlags::at(registry);
        let registry = flags.open_beside(&prober, &file.of_registry, false, "--source-registry URL").await;
        Ok(SourceCluster { client, registry })
    }

    /// Returns the settings for the source and for its registry, as far as the arguments name them. Files are read here, because a
    /// node reads none for a client.
    pub(super) fn settings(&self, registry: Option<&str>) -> Result<MirrorSettings, Failure> {
        let file = self.read_file()?;
        let mut settings = MirrorSettings::new();
        let mut source = None;
        if self.is_given() {
            let (mut builder, of_tokens) = self.builder(&file.of_file)?;
            if !of_tokens.is_empty() {
                // Only the nodes get tokens.
                builder = with_stand_in(builder);
            }
            for warning in unused_security(&file.of_file, &builder, "the mirror") {
                eprintln!("{warning}");
            }
            let prober = builder.prober().map_err(about_source)?;
            let mut properties = source_properties(&prober)?;
            properties.retain(|(key, value)| key != "sasl.username" || !value.is_empty());
            properties.extend(of_tokens);
            add(&mut settings, SOURCE, prober.bootstrap().join(","), properties);
            source = Some(prober);
        }

        let (urls, properties) = RegistryFlags::at(registry).url_and_properties(&file.of_registry)?;
        if let Some(urls) = urls {
            let (urls, properties) = registry_properties(&urls, properties, source.as_ref())?;
            add(&mut settings, REGISTRY, urls, properties);
        }

        Ok(settings)
    }

    /// Connects to the source cluster of a mirror. Options that the arguments do not give are taken from the mirror's
    /// settings, except for secrets.
    pub(super) async fn connect(&self, mirror: &Mirror) -> Result<Client, Failure> {
        let address = mirror.setting(SOURCE).map(|address| ("bootstrap.servers".to_owned(), address.to_owned()));
        let mut properties = Vec::from_iter(address);
        if self.source_config.is_some() {
            properties.extend(self.read_file()?.of_file);
        } else {
            properties.extend(self.stored_properties(mirror)?);
        }

        let client = self.builder_with_login(&properties)?.connect().await.map_err(about_source)?;
        let id = client.metadata(Some(&[])).await.map_err(about_source)?.cluster_id.unwrap_or_default();
        if id != mirror.source_cluster_id {
            let Mirror { name, source_cluster_id, .. } = mirror;
            return Err(Failure::error(format!(
                "the address leads to cluster {id}, and mirror {name} copies cluster {source_cluster_id}: name that with --source"
            )));
        }
        Ok(client)
    }

    /// Returns a client builder for the source cluster that also fetches tokens, if the login needs them.
    fn builder_with_login(&self, properties: &[(String, String)]) -> Result<ClientBuilder, Failure> {
        let (mut builder, of_tokens) = self.builder(properties)?;
        if !of_tokens.is_empty() {
            // As on the nodes, the CA of the source counts for its identity provider.
            let of_source = source_properties(&with_stand_in(builder.clone()).prober().map_err(about_source)?)?;
            let ca_pem = of_source.into_iter().find(|(name, _)| name == "ssl.ca.pem").map(|(_, pem)| pem);
            let login = source_token::login(&of_tokens, ca_pem)?.expect("the properties are those of a token");
            builder = builder.sasl(login);
        }
        Ok(builder.create_topics(false))
    }

    fn stored_properties(&self, mirror: &Mirror) -> Result<Vec<(String, String)>, Failure> {
        let mut properties = Vec::new();
        for setting in &mirror.settings {
            let Some(name) = setting.name.strip_prefix("source.") else { continue };
            if name == "ssl.key.pem" && !setting.is_default && self.source_tls.is_none() {
                return Err(Failure::Usage(
                    "the mirror has a certificate for the source, and never reveals its key: add --source-tls DIR or \
                     --source-config FILE"
                        .to_owned(),
                ));
            }
            if name == CLIENT_SECRET && !setting.is_default {
                let why = "the mirror never reveals its secret for the identity provider: add --source-config FILE";
                return Err(Failure::Usage(why.to_owned()));
            }
            properties.extend(setting.value.clone().map(|value| (name.to_owned(), value)));
        }
        Ok(properties)
    }

    fn read_file(&self) -> Result<ClientProperties, Failure> {
        ClientProperties::read(self.source_config.as_deref(), &[])
    }

    /// Returns a client builder for the source cluster, with flags overriding `properties`. Token authentication is not
    /// configured on the builder; its properties are returned separately.
    fn builder(&self, properties: &[(String, String)]) -> Result<(ClientBuilder, Vec<(String, String)>), Failure> {
        let property = |name: &str| properties.iter().rfind(|(key, _)| key == name).map(|(_, value)| value);
        let Some(address) = self.source.as_ref().or(property("bootstrap.servers")) else {
            return Err(Failure::Usage("name the source with --source HOST:PORT, and give all its options together: they replace the earlier ones".to_owned()));
        };
        let mut builder = Client::builder(address.as_str()).client_id("highwater-cli");
        let mut of_tokens = Vec::new();
        if self.source_user.is_none() {
            of_tokens = source_token::properties(properties, address, self.source_iam)?;
        }
        for (key, value) in properties {
            let is_replaced = !of_tokens.is_empty() && key.starts_with("sasl.");
            if key != "bootstrap.servers" && !is_replaced && Client::properties().contains(&key.as_str()) {
                builder = builder.set(key, value).map_err(about_source)?;
            }
        }
        if let Some(path) = &self.source_tls {
            builder = builder.tls(tls_of(path));
        } else if self.source_iam && !builder.has_tls() {
            builder = builder.tls(tls_of(Path::new(SYSTEM)));
        }
        if !of_tokens.is_empty() {
            return Ok((builder, of_tokens));
        }

        if let Some(user) = &self.source_user {
            let protocol = if builder.has_tls() { "SASL_SSL" } else { "SASL_PLAINTEXT" };
            builder = builder.set("security.protocol", protocol)?.set("sasl.username", user)?;
        }
        let has_password = property("sasl.password").or(property("sasl.jaas.config")).is_some();
        let user_without_password = if has_password { None } else { property("sasl.username") };
        let asked = self.source_user.as_ref().or(user_without_password);
        if let Some(password) = read_password(self.source_password_file.as_deref(), asked)? {
            if !builder.has_login() {
                return Err(Failure::Usage("--source-password-file needs --source-user".to_owned()));
            }
            builder = builder.set("sasl.password", &password)?;
        }
        Ok((builder, of_tokens))
    }
}

/// Checks that each setting fits into a request.
pub(super) fn check_lengths(settings: &MirrorSettings) -> Result<(), Failure> {
    let too_long = settings.iter().find(|(_, value)| value.as_ref().is_some_and(|value| value.len() > MAX_VALUE_BYTES));
    let Some((name, _)) = too_long else { return Ok(()) };
    let advice = match name.ends_with(".pem") {
        true => {
            "name a file with only the certificates that the source needs, or no CA if a public one has signed them"
        }
        false => "write patterns in place of names",
    };
    Err(Failure::Usage(format!("{name} would be longer than the limit of {MAX_VALUE_BYTES} bytes: {advice}")))
}

/// Adds a dummy token provider, so that the settings for token authentication can be validated without fetching a
/// token.
fn with_stand_in(builder: ClientBuilder) -> ClientBuilder {
    builder.sasl(Sasl::token(async || Err::<String, _>("this command has none")))
}

fn about_source(error: highwater_client::Error) -> Failure {
    Failure::from(error).about("the source")
}

/// Reads the source's password from `file`. Without a file, takes the password of `user` from the environment or
/// prompts for it, and returns `None` if there is no user.
fn read_password(file: Option<&Path>, user: Option<&String>) -> Result<Option<String>, Failure> {
    if let Some(file) = file {
        return password::read(file).map(Some);
    }
    let Some(user) = user else { return Ok(None) };
    if let Some(password) = std::env::var(PASSWORD_VARIABLE).ok().filter(|password| !password.is_empty()) {
        return Ok(Some(password));
    }
    password::ask(&format!("{user} at the source")).map(Some).map_err(|_| {
        Failure::Usage(format!(
            "give the password of {user} at the source with --source-password-file or {PASSWORD_VARIABLE}"
        ))
    })
}

fn add(settings: &mut MirrorSettings, side: &str, address: String, properties: Vec<(String, String)>) {
    settings.insert(side.to_owned(), Some(address));
    settings.extend(properties.into_iter().map(|(name, value)| (format!("{side}.{name}"), Some(value))));
}

fn source_properties(prober: &Prober) -> Result<Vec<(String, String)>, Failure> {
    let protocol = match (prober.login().is_some(), prober.has_tls()) {
        (false, false) => "PLAINTEXT",
        (false, true) => "SSL",
        (true, false) => "SASL_PLAINTEXT",
        (true, true) => "SASL_SSL",
    };
    let mut properties = vec![("security.protocol".to_owned(), protocol.to_owned())];
    if prober.has_tls() {
        properties.extend(prober.tls().as_properties().map_err(about_source)?);
    }
    properties.extend(prober.login().iter().flat_map(|login| login.as_properties()));
    Ok(properties)
}

/// Returns the URLs without their login, and the properties with that login and with the content of their files.
fn registry_properties(
    urls: &str,
    given: Vec<(String, String)>,
    source: Option<&Prober>,
) -> Result<(String, Vec<(String, String)>), Failure> {
    let is_https = Registry::builder(urls)?.hosts().any(|(_, is_https)| is_https);
    let (of_tls, mut properties): (Vec<_>, Vec<_>) = given.into_iter().partition(|(name, _)| name.starts_with("ssl."));
    let origins: Vec<_> = properties.extract_if(.., |(name, _)| name == "basic.auth.credentials.source").collect();
    properties.retain(|(_, value)| !value.is_empty());

    if origins.last().is_some_and(|(_, origin)| origin.eq_ignore_ascii_case("SASL_INHERIT")) {
        let login: BTreeMap<_, _> =
            source.and_then(Prober::login).iter().flat_map(|login| login.as_properties()).collect();
        let login = login.get("sasl.username").zip(login.get("sasl.password"));
        properties.extend(login.map(|(user, password)| (BASIC_LOGIN.to_owned(), format!("{user}:{password}"))));
    }

    let mut bare_urls = Vec::new();
    for url in urls.split(',').map(str::trim).filter(|url| !url.is_empty()) {
        if let Some((scheme, after_scheme)) = url.split_once("://")
            && let Some((login, rest)) = after_scheme.rsplit_once('@')
        {
            bare_urls.push(format!("{scheme}://{rest}"));
            properties.clear();
            properties.push((BASIC_LOGIN.to_owned(), percent_decode_str(login).decode_utf8_lossy().into_owned()));
        } else {
            bare_urls.push(url.to_owned());
        }
    }

    // As for the other commands, a registry without CAs of its own has those of the brokers.
    let tls = match source {
        _ if !is_https => None,
        Some(source) if of_tls.is_empty() => Some(source.tls().for_other_hosts()),
        _ => {
            let mut builder = Client::builder("localhost");
            for (key, value) in &of_tls {
                builder = builder.set(key, value)?;
            }
            Some(builder.prober()?.tls())
        }
    };
    if let Some(tls) = tls {
        properties.extend(tls.as_properties().map_err(|error| Failure::from(error).about("the source's registry"))?);
    }
    Ok((bare_urls.join(","), properties))
}

#[cfg(test)]
mod tests {
    use super::*;

    const STORES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../protocol/keystore/testdata");

    /// Returns the settings for a file of properties, each with the first line of its value.
    fn settings(properties: &str, registry: Option<&str>) -> Vec<String> {
        let (reader, mut writer) = std::io::pipe().expect("a pipe");
        std::io::Write::write_all(&mut writer, properties.as_bytes()).expect("it fits");
        drop(writer);
        let file = format!("/dev/fd/{}", std::os::fd::AsRawFd::as_raw_fd(&reader));
        let flags = SourceFlags { source_config: Some(file.into()), ..SourceFlags::default() };
        let line = |(name, value): (String, Option<String>)| {
            format!("{name}={}", value.expect("a value").lines().next().unwrap_or_default())
        };
        flags.settings(registry).expect("valid").into_iter().map(line).collect()
    }

    #[test]
    fn key_stores_and_login_modules_become_plain_settings() {
        let properties = format!(
            "bootstrap.servers=a, b:9093\nsecurity.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-256\n\
             sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"u\" password=\"p\";\n\
             ssl.truststore.location={STORES}/keytool-trust.jks\nssl.truststore.password=changeit\n\
             ssl.keystore.location={STORES}/keytool.jks\nssl.keystore.password=changeit\ngroup.id=unused\n"
        );
        let expected = [
            "source=a:9092,b:9093",
            "source.sasl.mechanism=SCRAM-SHA-256",
            "source.sasl.password=p",
            "source.sasl.username=u",
            "source.security.protocol=SASL_SSL",
            "source.ssl.ca.pem=-----BEGIN CERTIFICATE-----",
            "source.ssl.certificate.pem=-----BEGIN CERTIFICATE-----",
            "source.ssl.key.pem=-----BEGIN PRIVATE KEY-----",
        ];
        assert_eq!(settings(&properties, None), expected);
    }

    #[test]
    fn no_address_keeps_a_password_and_no_registry_gets_that_of_another() {
        let file = "bootstrap.servers=kafka://u:p@a\nschema.registry.url=http://r\nbasic.auth.user.info=of:file\n";
        let source = [
            "source=a:9092",
            "source.sasl.password=p",
            "source.sasl.username=u",
            "source.security.protocol=SASL_PLAINTEXT",
        ];
        for (url, registry) in [
            (None, &["registry=http://r", "registry.basic.auth.user.info=of:file"][..]),
            (Some("http://other"), &["registry=http://other"]),
            (Some("http://x:y%40@r/p"), &["registry=http://r/p", "registry.basic.auth.user.info=x:y@"]),
        ] {
            assert_eq!(settings(file, url), [registry, &source].concat());
        }
    }
}

//! The arguments that say how to connect, and the clients made from them.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use highwater_client::internal::ClientBuilderExt;
use highwater_client::{
    Client, ClientBuilder, ConsumerBuilder, Kind, ProducerBuilder, Sasl, ShareConsumerBuilder, Tls,
};

use crate::client_properties::ClientProperties;
use crate::failure::Failure;
use crate::{password, saved_login};

const BOOTSTRAP: &str = "bootstrap.servers";
/// The value of `--tls` that selects the operating system's CA certificates.
pub(crate) const SYSTEM: &str = "system";
/// The heading of these flags in `--help`.
pub(crate) const HEADING: &str = "Connection";
const DEFAULT_BOOTSTRAP: &str = "127.0.0.1:9092";

/// How to connect to the cluster.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct Connect {
    /// Connect to these nodes first, separated by commas; the default port is 9092 [default: 127.0.0.1:9092].
    #[arg(short, long, alias = "bootstrap-server", value_name = "HOST[:PORT]", env = "HIGHWATER_BOOTSTRAP")]
    // The value may be a URL with a password.
    #[arg(hide_env_values = true)]
    #[arg(help_heading = HEADING)]
    pub(crate) bootstrap: Option<String>,
    /// Connect with TLS, and use ca.crt, tls.crt and tls.key in this directory. `system` trusts the CAs of the operating system.
    #[arg(long, value_name = "DIR", env = "HIGHWATER_TLS", num_args = 0..=1, default_missing_value = SYSTEM)]
    #[arg(help_heading = HEADING)]
    tls: Option<PathBuf>,
    /// Expect this name in the certificates of nodes, and not the host that the client connects to.
    #[arg(long, value_name = "NAME", env = "HIGHWATER_TLS_SERVER_NAME")]
    #[arg(help_heading = HEADING)]
    tls_server_name: Option<String>,
    /// Log in as this user. The password comes from --password-file, HIGHWATER_PASSWORD or the terminal.
    // Commands have users of their own.
    #[arg(id = "login", long = "user", value_name = "NAME", env = "HIGHWATER_USER")]
    #[arg(help_heading = HEADING)]
    user: Option<String>,
    /// Read the password from this file.
    #[arg(long, value_name = "FILE", env = "HIGHWATER_PASSWORD_FILE")]
    #[arg(help_heading = HEADING)]
    password_file: Option<PathBuf>,
    /// Log in with the token in this file.
    #[arg(long, value_name = "FILE", env = "HIGHWATER_TOKEN_FILE")]
    #[arg(help_heading = HEADING)]
    token_file: Option<PathBuf>,
    /// Read client properties from this file, as Kafka's tools do.
    #[arg(long, visible_alias = "config", value_name = "FILE")]
    #[arg(help_heading = HEADING)]
    command_config: Option<PathBuf>,
    /// Set a client property by its name in Java or librdkafka.
    #[arg(short = 'X', value_name = "KEY=VALUE")]
    #[arg(help_heading = HEADING)]
    property: Vec<String>,
    /// The password that was asked for: once, although some commands connect again.
    #[arg(skip)]
    typed: Arc<OnceLock<String>>,
    /// The properties, read once: the file may be a pipe.
    #[arg(skip)]
    read: Arc<OnceLock<ClientProperties>>,
    /// Set after the warning of unused properties, which is printed once.
    #[arg(skip)]
    warned: Arc<OnceLock<()>>,
}

impl Connect {
    /// Returns a copy of these connection options with another bootstrap address.
    pub(crate) fn to(&self, bootstrap: &str) -> Self {
        Self { bootstrap: Some(bootstrap.to_owned()), ..self.clone() }
    }

    /// Connects. Properties of producers and consumers are checked here and applied by [`Connect::producer`] and [`Connect::consumer`].
    pub(crate) async fn client(&self) -> Result<Client, Failure> {
        self.builder()?.connect().await.map_err(|error| self.explain(error))
    }

    /// Connects with a client id that the flags do not change.
    pub(crate) async fn client_with_id(&self, client_id: &str) -> Result<Client, Failure> {
        self.builder()?.client_id(client_id).connect().await.map_err(|error| self.explain(error))
    }

    /// Suggests `highwater login` if the cluster takes tokens and this command has no login, or has only a saved one.
    fn explain(&self, error: highwater_client::Error) -> Failure {
        let text = error.to_string();
        let is_about_tokens = text.contains("OAUTHBEARER") || text.contains("rejects the token");
        let has_own_login = self.builder_as_given().is_ok_and(|builder| builder.has_secret());
        if error.kind() != Kind::Login || !is_about_tokens || has_own_login || text.contains("`highwater login`") {
            return error.into();
        }
        Failure::error(format!("{}. For single sign-on, run `highwater login`", Failure::from(error)))
    }

    /// Adds the login that `highwater login` has saved, unless another one is given.
    pub(crate) fn builder(&self) -> Result<ClientBuilder, Failure> {
        let mut builder = self.builder_as_given()?;
        if !builder.has_secret()
            && let Some(saved) = saved_login::find(&builder, self.has_certificate()?)
        {
            builder = builder.sasl(saved);
        }
        self.warn_of_unused_security(&builder)?;
        Ok(builder)
    }

    /// Whether connections present a certificate.
    pub(crate) fn has_certificate(&self) -> Result<bool, Failure> {
        let is_in_directory = given(self.tls.as_ref()).is_some_and(|directory| directory.join("tls.crt").exists());
        Ok(is_in_directory || self.properties()?.all().any(|(key, _)| key.starts_with("ssl.key")))
    }

    /// Returns a client builder with the given connection options, without a saved login. Flags override environment
    /// variables, which override the properties file.
    pub(crate) fn builder_as_given(&self) -> Result<ClientBuilder, Failure> {
        let ClientProperties { of_file: from_file, of_flags, .. } = self.properties()?;
        self.check_flags()?;
        let of_file = from_file.iter().rfind(|(key, _)| key == BOOTSTRAP).map(|(_, value)| value.clone());
        let bootstrap = self.bootstrap.clone().or_else(|| variable("HIGHWATER_URL")).or(of_file);
        let mut builder = Client::builder(bootstrap.as_deref().unwrap_or(DEFAULT_BOOTSTRAP))
            .client_id(highwater_common::CLI_CLIENT_ID);
        for (key, value) in from_file.iter().filter(|(key, _)| key != BOOTSTRAP && is_in(Client::properties(), key)) {
            builder = builder.set(key, value).map_err(usage)?;
        }
        if let Some(tls) = self.tls() {
            builder = builder.tls(tls);
        }
        if let Some(sasl) = self.sasl()? {
            builder = builder.sasl(sasl);
            for (key, value) in from_file.iter().filter(|(key, _)| key.starts_with("sasl.mechanism")) {
                builder = builder.set(key, value).map_err(usage)?;
            }
        } else if let Some(password) = self.password()? {
            // Of the user that a property names.
            builder = builder.set("sasl.password", &password).map_err(usage)?;
        }
        for (key, value) in of_flags.iter().filter(|(key, _)| is_in(Client::properties(), key)) {
            builder = builder.set(key, value).map_err(usage)?;
        }
        Ok(builder)
    }

    fn warn_of_unused_security(&self, builder: &ClientBuilder) -> Result<(), Failure> {
        let warnings = unused_security(&self.properties()?.all().cloned().collect::<Vec<_>>(), builder, "this command");
        if !warnings.is_empty() && self.warned.set(()).is_ok() {
            eprintln!("{}", warnings.join("\n"));
        }
        Ok(())
    }

    /// Rejects flags that would be ignored. Variables are set for many commands, so they may be unused.
    fn check_flags(&self) -> Result<(), Failure> {
        let wrong = |reason: &str| Err(Failure::Usage(reason.to_owned()));
        let properties = self.properties()?;
        let has_user = self.user.as_ref().is_some_and(|user| !user.is_empty())
            || properties.get("sasl.username").or(properties.get("sasl.jaas.config")).is_some();
        let has_password = is_flag(self.password_file.as_ref(), "HIGHWATER_PASSWORD_FILE");

        if has_password && !has_user {
            return wrong(
                "--password-file is for the login of this command, and needs --user. For the password that `user create` \
                 and `user password` set, use --new-password-file",
            );
        }
        if is_flag(self.token_file.as_ref(), "HIGHWATER_TOKEN_FILE") && (has_password || self.is_user_a_flag()) {
            return wrong("log in either with --token-file, or with --user and a password");
        }
        if is_flag(self.tls_server_name.as_ref(), "HIGHWATER_TLS_SERVER_NAME") && given(self.tls.as_ref()).is_none() {
            return wrong("--tls-server-name needs --tls");
        }
        Ok(())
    }

    /// Whether the user or the token file was given as a flag of this command, rather than by an environment variable.
    pub(crate) fn is_login_a_flag(&self) -> bool {
        self.is_user_a_flag() || is_flag(self.token_file.as_ref(), "HIGHWATER_TOKEN_FILE")
    }

    fn is_user_a_flag(&self) -> bool {
        is_flag(self.user.as_ref(), "HIGHWATER_USER")
    }

    fn tls(&self) -> Option<Tls> {
        let tls = tls_of(given(self.tls.as_ref())?);
        Some(match &self.tls_server_name {
            Some(name) => tls.server_name(name),
            None => tls,
        })
    }

    /// Returns the file with the CA of the brokers, if `--tls` names a directory.
    pub(crate) fn ca_file(&self) -> Option<PathBuf> {
        let directory = given(self.tls.as_ref())?;
        let file = if directory.is_file() { directory.clone() } else { directory.join("ca.crt") };
        (directory.as_os_str() != SYSTEM).then_some(file)
    }

    /// Returns how to log in, if a flag or a variable says so.
    fn sasl(&self) -> Result<Option<Sasl>, Failure> {
        if let Some(file) = given(self.token_file.as_ref())
            && !self.is_user_a_flag()
        {
            return Ok(Some(Sasl::token_file(file)));
        }
        let Some(user) = self.user.as_ref().filter(|user| !user.is_empty()) else {
            let token = variable("HIGHWATER_TOKEN");
            return Ok(token.map(|token| Sasl::token(move || std::future::ready(Ok::<_, String>(token.clone())))));
        };
        if let Some(file) = given(self.password_file.as_ref()) {
            if !file.exists() {
                return Err(Failure::NotFound(format!("cannot read {}: there is no such file", file.display())));
            }
            return Ok(Some(Sasl::password_file(user, file)));
        }
        let password = match self.password()?.or_else(|| self.typed.get().cloned()) {
            Some(password) => password,
            None => {
                let typed = password::ask(user)?;
                self.typed.get_or_init(|| typed).clone()
            }
        };
        Ok(Some(Sasl::password(user, password)))
    }

    /// Whether connecting would ask for a password at the terminal.
    pub(crate) fn needs_prompt(&self) -> bool {
        self.user.as_ref().is_some_and(|user| !user.is_empty()) && matches!(self.password(), Ok(None))
    }

    /// Returns the password, if a flag or a variable has it.
    fn password(&self) -> Result<Option<String>, Failure> {
        match given(self.password_file.as_ref()) {
            Some(file) => password::read(file).map(Some),
            None => Ok(variable("HIGHWATER_PASSWORD")),
        }
    }

    /// Applies the properties of producers.
    pub(crate) fn producer(&self, mut builder: ProducerBuilder) -> Result<ProducerBuilder, Failure> {
        for (key, value) in self.properties()?.all() {
            if is_in(ProducerBuilder::properties(), key) {
                builder = builder.set(key, value).map_err(usage)?;
            }
        }
        Ok(builder)
    }

    /// Applies the properties of consumers: those of the file, then the command's own flags, then those of `-X`.
    pub(crate) fn consumer(
        &self,
        builder: ConsumerBuilder,
        flags: impl FnOnce(ConsumerBuilder) -> ConsumerBuilder,
    ) -> Result<ConsumerBuilder, Failure> {
        let ClientProperties { of_file, of_flags, .. } = self.properties()?;
        let builder = set_for_consumer(builder, of_file)?;
        let builder = flags(builder);
        set_for_consumer(builder, of_flags)
    }

    /// Applies the properties of share consumers.
    pub(crate) fn share_consumer(&self, builder: ShareConsumerBuilder) -> Result<ShareConsumerBuilder, Failure> {
        let mut properties = self.properties()?.all().filter(|(key, _)| is_in(ShareConsumerBuilder::properties(), key));
        properties.try_fold(builder, |builder, (key, value)| builder.set(key, value)).map_err(usage)
    }

    /// Returns the value of a property, if it is set.
    pub(crate) fn value_of(&self, name: &str) -> Result<Option<String>, Failure> {
        Ok(self.properties()?.get(name).map(str::to_owned))
    }

    /// Returns the value of an option that is also a property: that of `-X`, or else of the flag, or else of the file.
    pub(crate) fn flag_or_property<T>(
        &self,
        flag: Option<T>,
        name: &str,
        parse: fn(&str) -> Result<T, String>,
    ) -> Result<Option<T>, Failure> {
        let properties = self.properties()?;
        if flag.is_some() && properties.of_flags.iter().all(|(key, _)| key != name) {
            return Ok(flag);
        }
        properties.get(name).map(parse).transpose().map_err(Failure::Usage)
    }

    pub(crate) fn properties(&self) -> Result<&ClientProperties, Failure> {
        if let Some(properties) = self.read.get() {
            return Ok(properties);
        }
        let properties = ClientProperties::read(self.command_config.as_deref(), &self.property)?;
        Ok(self.read.get_or_init(|| properties))
    }
}

fn set_for_consumer(mut builder: ConsumerBuilder, properties: &[(String, String)]) -> Result<ConsumerBuilder, Failure> {
    for (key, value) in properties {
        if is_in(ConsumerBuilder::properties(), key) {
            builder = builder.set(key, value).map_err(usage)?;
        }
    }
    Ok(builder)
}

/// Returns warnings about a connection. As in Kafka's clients, properties for TLS and for the login turn on neither.
pub(crate) fn unused_security(properties: &[(String, String)], builder: &ClientBuilder, who: &str) -> Vec<String> {
    let parts = [
        ("ssl.", builder.has_tls(), "connects without TLS: set security.protocol to SSL or SASL_SSL"),
        (
            "sasl.",
            builder.has_login(),
            "sends no password or token: set security.protocol to SASL_SSL or SASL_PLAINTEXT",
        ),
    ];
    let mut warnings = Vec::new();
    for (prefix, is_used, advice) in parts {
        if is_used {
            continue;
        }
        if let Some((key, _)) = properties.iter().find(|(key, value)| key.starts_with(prefix) && !value.is_empty()) {
            warnings.push(format!("highwater: {key} has no effect, and {who} {advice}"));
        }
    }
    warnings
}

/// Returns the TLS configuration for a value of `--tls`: `system`, a CA file or a directory.
pub(crate) fn tls_of(path: &Path) -> Tls {
    match path {
        system if system.as_os_str() == SYSTEM => Tls::system(),
        file if file.is_file() => Tls::ca(file),
        directory => Tls::directory(directory),
    }
}

/// Whether an argument has a value that does not come from its variable.
fn is_flag(value: Option<&impl AsRef<OsStr>>, variable: &str) -> bool {
    let value = value.map(AsRef::as_ref).filter(|value| !value.is_empty());
    value.is_some() && value != std::env::var_os(variable).as_deref()
}

/// Returns the path unless it is empty. Scripts often set a variable to the empty string to mean unset.
fn given(file: Option<&PathBuf>) -> Option<&PathBuf> {
    file.filter(|file| !file.as_os_str().is_empty())
}

/// Returns a variable, if it is set and not empty.
fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

fn is_in(names: &[&str], key: &str) -> bool {
    names.contains(&key)
}

fn usage(error: highwater_client::Error) -> Failure {
    Failure::Usage(error.to_string())
}

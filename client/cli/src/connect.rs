//! The arguments that say how to connect, and the clients made from them.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use highwater_client::{Client, ClientBuilder, ConsumerBuilder, ProducerBuilder, Sasl, Tls};

use crate::failure::Failure;
use crate::{input, password, properties};

const BOOTSTRAP: &str = "bootstrap.servers";
/// Stands for the CAs of the operating system.
const SYSTEM: &str = "system";
const DEFAULT_BOOTSTRAP: &str = "127.0.0.1:9092";

/// How to connect to the cluster.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct Connect {
    /// Connect to these brokers first, separated by commas; the default port is 9092 [default: 127.0.0.1:9092].
    #[arg(short, long, alias = "bootstrap-server", value_name = "HOST[:PORT]", env = "HIGHWATER_BOOTSTRAP")]
    pub(crate) bootstrap: Option<String>,
    /// Connect with TLS, and use ca.crt, tls.crt and tls.key in this directory. `system` trusts the CAs of the operating system.
    #[arg(long, value_name = "DIR", env = "HIGHWATER_TLS", num_args = 0..=1, default_missing_value = SYSTEM)]
    tls: Option<PathBuf>,
    /// Expect this name in the certificates of brokers, and not the host that the client connects to.
    #[arg(long, value_name = "NAME", env = "HIGHWATER_TLS_SERVER_NAME")]
    tls_server_name: Option<String>,
    /// Log in as this user. The password comes from --password-file, HIGHWATER_PASSWORD or the terminal.
    // Commands have users of their own.
    #[arg(id = "login", long = "user", value_name = "NAME", env = "HIGHWATER_USER")]
    user: Option<String>,
    /// Read the password from this file.
    #[arg(long, value_name = "FILE", env = "HIGHWATER_PASSWORD_FILE")]
    password_file: Option<PathBuf>,
    /// Log in with the token in this file.
    #[arg(long, value_name = "FILE", env = "HIGHWATER_TOKEN_FILE")]
    token_file: Option<PathBuf>,
    /// Read client properties from this file, as Kafka's tools do.
    #[arg(long, visible_alias = "config", value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// Set a client property by its name in Java or librdkafka.
    #[arg(short = 'X', value_name = "KEY=VALUE")]
    property: Vec<String>,
    /// The password that was asked for: once, although some commands connect again.
    #[arg(skip)]
    typed: Arc<OnceLock<String>>,
}

impl Connect {
    /// Returns the same for another cluster.
    pub(crate) fn to(&self, bootstrap: &str) -> Self {
        Self { bootstrap: Some(bootstrap.to_owned()), ..self.clone() }
    }

    /// Connects. Properties of producers and consumers are checked here and applied by [`Connect::producer`] and [`Connect::consumer`].
    pub(crate) async fn client(&self) -> Result<Client, Failure> {
        Ok(self.builder()?.connect().await?)
    }

    /// Flags win over variables, and these over the file.
    pub(crate) fn builder(&self) -> Result<ClientBuilder, Failure> {
        let (from_file, set) = (self.file_properties()?, self.properties()?);
        let of_file = from_file.iter().rfind(|(key, _)| key == BOOTSTRAP).map(|(_, value)| value.clone());
        let bootstrap = self.bootstrap.clone().or_else(|| variable("HIGHWATER_URL")).or(of_file);
        let mut builder = Client::builder(bootstrap.as_deref().unwrap_or(DEFAULT_BOOTSTRAP)).client_id("highwater-cli");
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
        for (key, value) in &set {
            if is_in(Client::properties(), key) {
                builder = builder.set(key, value).map_err(usage)?;
            } else if !is_known(key) {
                return Err(unknown(key));
            }
        }
        Ok(builder)
    }

    fn tls(&self) -> Option<Tls> {
        let directory = given(self.tls.as_ref())?;
        let tls = match directory {
            system if system.as_os_str() == SYSTEM => Tls::system(),
            file if file.is_file() => Tls::ca(file),
            directory => Tls::directory(directory),
        };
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
        if let Some(file) = given(self.token_file.as_ref()) {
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

    /// Returns the password, if a flag or a variable has it.
    fn password(&self) -> Result<Option<String>, Failure> {
        given(self.password_file.as_ref())
            .map_or_else(|| Ok(variable("HIGHWATER_PASSWORD")), |file| password::read(file).map(Some))
    }

    /// Applies the properties of producers.
    pub(crate) fn producer(&self, mut builder: ProducerBuilder) -> Result<ProducerBuilder, Failure> {
        for (key, value) in self.file_properties()?.iter().chain(&self.properties()?) {
            if is_in(ProducerBuilder::properties(), key) {
                builder = builder.set(key, value).map_err(usage)?;
            }
        }
        Ok(builder)
    }

    /// Applies the properties of consumers.
    pub(crate) fn consumer(&self, mut builder: ConsumerBuilder) -> Result<ConsumerBuilder, Failure> {
        for (key, value) in self.file_properties()?.iter().chain(&self.properties()?) {
            if is_in(ConsumerBuilder::properties(), key) {
                builder = builder.set(key, value).map_err(usage)?;
            }
        }
        Ok(builder)
    }

    /// Returns the value of a property, if it is set.
    pub(crate) fn value_of(&self, name: &str) -> Result<Option<String>, Failure> {
        let mut all = self.file_properties()?.into_iter().chain(self.properties()?);
        Ok(all.rfind(|(key, _)| key == name).map(|(_, value)| value))
    }

    fn properties(&self) -> Result<Vec<(String, String)>, Failure> {
        let pair = |text: &String| {
            let (key, value) =
                text.split_once('=').ok_or_else(|| Failure::Usage(format!("-X {text} is not KEY=VALUE")))?;
            Ok((key.trim().to_owned(), value.trim().to_owned()))
        };
        self.property.iter().map(pair).collect()
    }

    /// Reads the file with properties. Names that mean nothing here are skipped, because Kafka's clients have more; but not
    /// those that differ from a known one in a single letter.
    fn file_properties(&self) -> Result<Vec<(String, String)>, Failure> {
        let Some(file) = &self.command_config else { return Ok(Vec::new()) };
        let text = input::read_file(file)?;
        let all = properties::properties(&text);
        let slip = all.iter().filter(|(key, _)| !is_known(key)).find_map(|(key, _)| {
            let meant = known().find(|name| strsim::osa_distance(&key.to_lowercase(), name) <= 1)?;
            Some(format!("{}: unknown property {key}: did you mean {meant}?", file.display()))
        });
        slip.map_or(Ok(all), |slip| Err(Failure::Usage(slip)))
    }
}

/// Returns a file that is named. Scripts set variables to nothing.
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

fn known() -> impl Iterator<Item = &'static str> {
    [Client::properties(), ProducerBuilder::properties(), ConsumerBuilder::properties()].into_iter().flatten().copied()
}

fn is_known(key: &str) -> bool {
    known().any(|name| name == key)
}

fn unknown(key: &str) -> Failure {
    /// The least similarity of a name that is suggested.
    const MIN_SIMILARITY: f64 = 0.75;
    let nearest = known()
        .map(|name| (strsim::jaro_winkler(key, name), name))
        .filter(|(similarity, _)| *similarity >= MIN_SIMILARITY)
        .max_by(|one, other| one.0.total_cmp(&other.0));
    let hint = nearest.map(|(_, name)| format!(": did you mean {name}?")).unwrap_or_default();
    Failure::Usage(format!("unknown property {key}{hint}"))
}

fn usage(error: highwater_client::Error) -> Failure {
    Failure::Usage(error.to_string())
}

//! `highwater generate`: prints files that run and watch a cluster.
//!
//! The templates are beside this file. Values are checked for the characters that their kind may have, so none needs escaping.

#[cfg(feature = "archive")]
mod archiver;
mod bucket;
mod dashboard;

use std::path::Path;

use highwater_common::units;

use self::bucket::BucketArguments;
use crate::failure::Failure;
use crate::output;

/// The most nodes of a compose file, which all run on one host.
const MAX_CONTAINERS: u16 = 9;
/// The most pods. With more, the list of nodes might not fit into a variable.
const MAX_PODS: u16 = 500;
/// Stands between a line of a template and the condition on which it is printed.
const IF: &str = " #if ";
/// The folders that `ProtectHome` and `PrivateTmp` hide.
const HIDDEN_FROM_SERVICE: [&str; 5] = ["/home", "/root", "/run/user", "/tmp", "/var/tmp"];

/// The files that can be generated.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum Generate {
    /// Print manifests for `kubectl apply`: a StatefulSet, its services, and a disruption budget.
    #[command(alias = "k8s")]
    Kubernetes(KubernetesArguments),
    /// Print a service for systemd. Without options, it is that of the Debian package.
    Systemd(SystemdArguments),
    /// Print a file for `docker compose`, with a cluster on one host.
    Compose(ComposeArguments),
    /// Print a service that runs `highwater archive`, for systemd, Docker Compose or Kubernetes.
    #[cfg(feature = "archive")]
    Archiver(archiver::ArchiverArguments),
    /// Print the job with which Prometheus scrapes the nodes, and logs in to secured ones.
    PrometheusScrape(ScrapeArguments),
    /// Print alerting rules for Prometheus.
    PrometheusAlerts(AlertsArguments),
    /// Print a dashboard for Grafana, as JSON to import.
    GrafanaDashboard,
}

/// Arguments of `generate kubernetes`.
#[derive(clap::Args, Clone, Debug)]
pub struct KubernetesArguments {
    /// Run this many nodes.
    #[arg(long, value_name = "N", default_value = "3", value_parser = count(MAX_PODS))]
    nodes: u16,
    /// Run this image, from a registry that the cluster can pull from.
    #[arg(long, default_value = concat!("highwater:", env!("CARGO_PKG_VERSION")), value_parser = image)]
    image: String,
    /// Give each node a volume of this size.
    #[arg(long, value_name = "SIZE", default_value = "100Gi", value_parser = quantity)]
    storage: String,
    /// Take the volumes from this storage class, instead of the default one.
    #[arg(long, value_name = "NAME", value_parser = word("-.", "a storage class"))]
    storage_class: Option<String>,
    /// Put everything into this namespace.
    #[arg(long, default_value = "default", value_parser = label(63))]
    namespace: String,
    /// Give this name to the StatefulSet and the service for clients. The other names begin with it.
    // Kubernetes adds 11 characters to it for a label of each pod.
    #[arg(long, default_value = "highwater", value_parser = label(52))]
    name: String,
    /// Turn on TLS, logins and ACLs, with the certificate in the secret NAME-tls. The output says how to create it.
    #[arg(long)]
    tls: bool,
    /// Let several nodes run on one host if there are too few, as in a cluster for tests.
    #[arg(long)]
    share_hosts: bool,
    #[command(flatten)]
    bucket: BucketArguments,
    /// Run the pods under this service account, and use its role for the bucket instead of keys.
    #[arg(long, value_name = "NAME", value_parser = word("-.", "a service account"))]
    service_account: Option<String>,
}

/// Arguments of `generate systemd`.
#[derive(clap::Args, Clone, Debug)]
pub struct SystemdArguments {
    /// Join the cluster of these hosts, and accept clients from other hosts: HOST,HOST,HOST or ID=HOST:PORT,ID=HOST:PORT.
    #[arg(long, value_name = "LIST", value_delimiter = ',', value_parser = host)]
    nodes: Vec<String>,
    /// Turn on TLS, logins and ACLs, with the node's certificate in /etc/highwater/tls.
    #[arg(long)]
    tls: bool,
    #[command(flatten)]
    bucket: BucketArguments,
}

/// Arguments of `generate compose`.
#[derive(clap::Args, Clone, Debug)]
pub struct ComposeArguments {
    /// Run this many nodes.
    #[arg(long, value_name = "N", default_value = "3", value_parser = count(MAX_CONTAINERS))]
    nodes: u16,
    /// Run this image, unless the variable IMAGE names another.
    #[arg(long, default_value = "highwater", value_parser = image)]
    image: String,
    /// Name the nodes NAME-1, NAME-2 and so on.
    #[arg(long, default_value = "hw", value_parser = label(61))]
    name: String,
    /// Turn on TLS, logins and ACLs, with the certificates in ./tls. The output says how to create them.
    #[arg(long)]
    tls: bool,
    #[command(flatten)]
    bucket: BucketArguments,
}

/// Arguments of `generate prometheus-scrape`.
#[derive(clap::Args, Clone, Debug)]
pub struct ScrapeArguments {
    /// Scrape the HTTP ports of these nodes: HOST:PORT,HOST:PORT. The default port is 8080.
    #[arg(long, value_name = "LIST", required = true, value_delimiter = ',', value_parser = target)]
    nodes: Vec<String>,
    /// Give the job this name.
    #[arg(long, value_name = "NAME", default_value = "highwater", value_parser = word("-._/:", "a job"))]
    job: String,
    /// Log in over TLS, without which a secured node shows no names. The output says how to create the user.
    #[arg(long)]
    tls: bool,
    /// Log in as this user.
    #[arg(long, value_name = "NAME", default_value = "prometheus", requires = "tls")]
    #[arg(value_parser = word("-._@", "a user"))]
    user: String,
}

/// Arguments of `generate prometheus-alerts`.
#[derive(clap::Args, Clone, Debug)]
pub struct AlertsArguments {
    /// Watch the nodes that Prometheus scrapes under this job name.
    #[arg(long, value_name = "NAME", default_value = "highwater", value_parser = word("-._/:", "a job"))]
    job: String,
}

/// Runs a command.
pub(crate) fn run(generate: Generate) -> Result<(), Failure> {
    let text = match generate {
        Generate::Kubernetes(arguments) => kubernetes(&arguments),
        Generate::Systemd(arguments) => systemd(&arguments)?,
        Generate::Compose(arguments) => compose(&arguments),
        #[cfg(feature = "archive")]
        Generate::Archiver(arguments) => archiver::archiver(&arguments)?,
        Generate::PrometheusScrape(arguments) => scrape(&arguments),
        Generate::PrometheusAlerts(arguments) => fill(include_str!("alerts.yaml"), &[("job", &arguments.job)], &[]),
        Generate::GrafanaDashboard => format!("{:#}\n", dashboard::dashboard()),
    };
    output::write(text.as_bytes())
}

fn kubernetes(arguments: &KubernetesArguments) -> String {
    let KubernetesArguments { nodes, image, storage, namespace, name, tls, bucket, service_account, .. } = arguments;
    warn_about_two(usize::from(*nodes));
    let hosts: Vec<String> =
        (0..*nodes).map(|ordinal| format!("{name}-{ordinal}.{name}-nodes.{namespace}.svc")).collect();
    let class = arguments.storage_class.as_ref().map(|class| format!("\n        storageClassName: \"{class}\""));
    let apart = if arguments.share_hosts {
        "preferredDuringSchedulingIgnoredDuringExecution:\n            - weight: 100\n              podAffinityTerm:"
    } else {
        "requiredDuringSchedulingIgnoredDuringExecution:\n            -"
    };
    let values = [
        ("nodes", &*nodes.to_string()),
        ("hosts", &hosts.join(",")),
        ("image", image),
        ("storage", storage),
        ("class", &class.unwrap_or_default()),
        ("apart", apart),
        ("namespace", namespace),
        ("name", name),
        ("bucket", &bucket.variables(|name, value| format!("            - {{ name: {name}, value: \"{value}\" }}"))),
        ("folder", bucket.folder().unwrap_or_default()),
        ("account", service_account.as_deref().unwrap_or_default()),
    ];
    let conditions = [
        ("tls", *tls),
        ("keys", bucket.needs_keys() && service_account.is_none()),
        ("account", service_account.is_some()),
        ("folder", bucket.folder().is_some()),
        ("volumes", *tls || bucket.folder().is_some()),
    ];
    fill(include_str!("kubernetes.yaml"), &values, &conditions)
}

fn systemd(SystemdArguments { nodes, tls, bucket }: &SystemdArguments) -> Result<String, Failure> {
    warn_about_two(nodes.len());
    let folder = bucket.folder().unwrap_or_default();
    if let Some(hidden) = HIDDEN_FROM_SERVICE.iter().find(|hidden| Path::new(folder).starts_with(hidden)) {
        return Err(Failure::Usage(format!("the service cannot see {hidden}: choose a folder such as /mnt/highwater")));
    }
    let cluster =
        if nodes.is_empty() { String::new() } else { format!(" --kafka 0.0.0.0:9092 --nodes {}", nodes.join(",")) };
    let tls = if *tls { " --tls /etc/highwater/tls" } else { "" };
    let values = [
        ("flags", &*format!("{cluster}{tls}")),
        ("bucket", &bucket.variables(|name, value| format!("Environment={name}={value}"))),
        ("folder", folder),
    ];
    let conditions = [("keys", bucket.needs_keys()), ("folder", !folder.is_empty())];
    Ok(fill(include_str!("highwater.service"), &values, &conditions))
}

fn compose(ComposeArguments { nodes, image, name, tls, bucket }: &ComposeArguments) -> String {
    warn_about_two(usize::from(*nodes));
    let folder = bucket.folder().map(|path| format!(", \"{path}:{path}\"")).unwrap_or_default();
    // Without logins, every client that reaches a port may do everything.
    let address = if *tls { "" } else { "127.0.0.1:" };

    let mut hosts = Vec::new();
    let mut inside = Vec::new();
    let mut outside = Vec::new();
    let mut volumes = Vec::new();
    let mut services = Vec::new();
    for id in 1..=*nodes {
        let host = format!("{name}-{id}");
        // 69092 is no port.
        let port = if id <= 5 { id * 10_000 + 9092 } else { 19_092 + id };
        let http = if id == 1 { format!(", \"{address}${{HTTP_PORT:-8080}}:8080\"") } else { String::new() };
        let certificate = if *tls { format!(", \"${{TLS:-./tls}}/{host}:/run/tls:ro\"") } else { String::new() };
        // `localhost` may also be ::1, where the port is not published, and librdkafka picks an address at random.
        let external = format!("127.0.0.1:{port}");
        services.push(format!(
            "  {host}: {{ <<: *node, hostname: {host}, volumes: [\"{host}:/var/lib/highwater\"{certificate}{folder}], \
             ports: [\"{address}{port}:{port}\"{http}], environment: {{ <<: *environment, HIGHWATER_EXTERNAL: \"{external}\" }} }}"
        ));
        inside.push(format!("{host}:9092"));
        outside.push(external);
        volumes.push(format!("{host}: {{}}"));
        hosts.push(host);
    }

    let values = [
        ("image", image.as_str()),
        ("hosts", &hosts.join(",")),
        ("inside", &inside.join(",")),
        ("outside", &outside.join(",")),
        ("services", &services.join("\n")),
        ("volumes", &volumes.join(", ")),
        ("bucket", &bucket.variables(|name, value| format!("  {name}: \"{value}\""))),
        ("folder", bucket.folder().unwrap_or_default()),
    ];
    let conditions =
        [("tls", *tls), ("open", !*tls), ("keys", bucket.needs_keys()), ("folder", bucket.folder().is_some())];
    fill(include_str!("compose.yaml"), &values, &conditions)
}

fn scrape(ScrapeArguments { nodes, job, tls, user }: &ScrapeArguments) -> String {
    let targets: Vec<String> = nodes.iter().map(|address| format!("\"{address}\"")).collect();
    let values = [
        ("job", job.as_str()),
        ("targets", &targets.join(", ")),
        ("user", user),
        ("ca", "/etc/prometheus/highwater/ca.crt"),
        ("password", "/etc/prometheus/highwater/password"),
    ];
    fill(include_str!("scrape.yaml"), &values, &[("tls", *tls)])
}

fn warn_about_two(nodes: usize) {
    if nodes == 2 {
        eprintln!("a cluster of two nodes stops while one of them is down: use three");
    }
}

/// Replaces each `<key>` of a template, and drops the lines whose condition does not hold.
fn fill(template: &str, values: &[(&str, &str)], conditions: &[(&str, bool)]) -> String {
    let mut text = String::new();
    for line in template.lines() {
        let printed = match line.split_once(IF) {
            Some((printed, condition)) if conditions.contains(&(condition, true)) => printed,
            Some(_) => continue,
            None => line,
        };
        text.push_str(printed);
        text.push('\n');
    }

    for (key, value) in values {
        text = text.replace(&format!("<{key}>"), value);
    }
    text
}

fn count(limit: u16) -> impl Fn(&str) -> Result<u16, String> + Clone {
    move |text| {
        let count = text.trim().parse().ok().filter(|count| (1..=limit).contains(count));
        count.ok_or_else(|| format!("write a number from 1 to {limit}"))
    }
}

/// Returns a parser for a word of letters, digits and these signs.
fn word(signs: &'static str, what: &'static str) -> impl Fn(&str) -> Result<String, String> + Clone {
    move |text| {
        let text = text.trim();
        let has_valid_start = text.starts_with(|first: char| first != '-');
        let has_valid_characters = text.chars().all(|next| next.is_ascii_alphanumeric() || signs.contains(next));
        if has_valid_start && has_valid_characters {
            return Ok(text.to_owned());
        }
        Err(format!("write the name of {what}, with letters, digits and {signs}"))
    }
}

fn image(text: &str) -> Result<String, String> {
    word("-._/:@", "an image")(text)
}

fn host(text: &str) -> Result<String, String> {
    if text.trim().bytes().all(|byte| byte.is_ascii_digit()) {
        return Err("write the hosts of the nodes, as in a.example,b.example,c.example".to_owned());
    }
    word("-._:=@[]", "a host")(text)
}

/// Parses the address of an HTTP port, and adds the usual port if it has none.
fn target(text: &str) -> Result<String, String> {
    let address = word("-._:[]", "a host")(text)?;
    let has_port = address.contains(':') && !address.ends_with(']');
    Ok(if has_port { address } else { format!("{address}:8080") })
}

/// Returns a parser for a part of a host name, as Kubernetes wants it.
fn label(limit: usize) -> impl Fn(&str) -> Result<String, String> + Clone {
    move |text| {
        let text = text.trim();
        let has_valid_ends = text.starts_with(|first: char| first.is_ascii_lowercase()) && !text.ends_with('-');
        let has_valid_characters = text.chars().all(|next| matches!(next, 'a'..='z' | '0'..='9' | '-'));
        if has_valid_ends && text.len() <= limit && has_valid_characters {
            return Ok(text.to_owned());
        }
        Err(format!("write at most {limit} small letters, digits and '-', with a letter first and no '-' last"))
    }
}

/// Parses the size of a volume, such as `100GiB` or `100Gi`, and returns it as a Kubernetes quantity.
fn quantity(text: &str) -> Result<String, String> {
    let text = text.trim();
    let size = if text.ends_with('i') { format!("{text}B") } else { text.to_owned() };
    let mebibytes = units::size(&size)? >> 20;
    match mebibytes {
        ..1024 => Err("a node needs at least 1GiB: write a unit, as in 100GiB".to_owned()),
        _ if mebibytes % 1024 == 0 => Ok(format!("{}Gi", mebibytes / 1024)),
        _ => Ok(format!("{mebibytes}Mi")),
    }
}

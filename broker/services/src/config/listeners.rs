//! Listeners for Kafka clients. Each listener is bound to one address and advertises one. A client is told the
//! addresses of those listeners, of all brokers, that have the same name as the one it connected to.
//!
//! Kafka's `listeners` contains the listeners for clients and, named in `controller.listener.names`, the one for
//! controllers, which is used for peers here.

use std::net::IpAddr;

use highwater_core::config::Settings;
use highwater_core::config::declared::broker::{ADVERTISED_LISTENERS, CONTROLLER_LISTENER_NAMES, LISTENERS};
use highwater_core::config::declared::security::{
    INTER_BROKER_LISTENER_NAME, LISTENER_SECURITY_PROTOCOL_MAP, SECURITY_INTER_BROKER_PROTOCOL,
};

use super::address::{joined, split};
use super::keys::{NODE_ADVERTISE, NODE_EXTERNAL, NODE_KAFKA, TLS_DIR};
use super::raw::list_items;
use super::security::{self, LoginSettings};
use super::tls::{self, TlsSettings};
use super::{ConfigError, RawConfig};

/// Name of the listener that `node.kafka` defines. Also its security protocol.
pub(super) const PLAINTEXT: &str = "PLAINTEXT";
const SSL: &str = "SSL";
const SASL_PLAINTEXT: &str = "SASL_PLAINTEXT";
const SASL_SSL: &str = "SASL_SSL";
/// Name of the listener that `node.external` defines.
pub const EXTERNAL: &str = "EXTERNAL";
/// Name of the listener for controllers, unless `controller.listener.names` has another.
const CONTROLLER: &str = "CONTROLLER";
const EVERY_ADDRESS: &str = "0.0.0.0";
const LOOPBACK: &str = "127.0.0.1";
const PROTOCOL_MAP: &str = LISTENER_SECURITY_PROTOCOL_MAP.name();

/// A listener for Kafka's clients.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KafkaListener {
    /// The listener's name, which is the same on all brokers.
    pub name: String,
    /// HOST:PORT to listen on. Port 0 picks a free port.
    pub bind: String,
    /// The advertised host.
    pub host: String,
    /// The advertised port, if it is not the one listened on.
    pub port: Option<u16>,
    /// Whether the advertised host is loopback, which clients on other hosts cannot use. They are told the address
    /// that they connected to instead.
    pub follows_client: bool,
    /// The listener's TLS settings, if it uses TLS.
    pub tls: Option<TlsSettings>,
    /// How clients log in, if they have to.
    pub login: Option<LoginSettings>,
}

/// A parsed NAME://HOST:PORT, as in Kafka's `listeners`. The host may be empty.
struct ListenerAddress {
    name: String,
    host: String,
    port: u16,
    is_tls: bool,
    has_login: bool,
}

impl ListenerAddress {
    /// Returns the listener that Highwater's own settings define. It has TLS and logins if `tls.dir` is set.
    fn of_node(given: &RawConfig, host: String, port: u16) -> Self {
        let is_tls = TLS_DIR.is_set(&given.own);
        let name = if is_tls { SASL_SSL } else { PLAINTEXT };
        Self { is_tls, has_login: is_tls, ..Self::plain(name, host, port) }
    }

    fn plain(name: &str, host: String, port: u16) -> Self {
        Self { name: name.to_owned(), host, port, is_tls: false, has_login: false }
    }

    fn is_secured(&self) -> bool {
        self.is_tls || self.has_login
    }

    /// Returns HOST:PORT to listen on.
    fn bind(&self) -> String {
        let host = if self.host.is_empty() { EVERY_ADDRESS } else { &self.host };
        joined(host, self.port)
    }
}

/// This host, as other hosts know it.
pub(super) struct ThisHost<'a> {
    pub(super) name: &'a str,
    /// Whether the node has no peers.
    pub(super) is_alone: bool,
}

/// Returns the listeners for clients.
pub(super) fn for_clients(given: &RawConfig, this: &ThisHost<'_>) -> Result<Vec<KafkaListener>, ConfigError> {
    let BoundListeners { addresses: bound, is_of_node } = bound_listeners(given)?;
    let of_directory = tls::of_directory(given)?;
    let external = own_address(given, NODE_EXTERNAL.name())?;
    if external.is_some()
        && of_directory.is_none()
        && let Some(secured) = bound.iter().find(|listener| listener.is_secured())
    {
        return Err(ConfigError::BadValue(format!(
            "node.external (--external) opens a port on every address, where clients would need neither the TLS nor the login \
             of {}: remove it, and add that port to listeners and advertised.listeners",
            secured.name
        )));
    }

    let advertised = advertised(given, &bound)?;
    let is_only = this.is_alone && bound.len() == 1 && external.is_none();
    let mut listeners: Vec<KafkaListener> = Vec::new();
    for listener in &bound {
        let advertise = advertised.iter().find(|advertise| advertise.name == listener.name);
        let host = match advertise.unwrap_or(listener).host.as_str() {
            // Most likely this is a container with a published port, or a test, so clients are on the same host. `localhost`
            // may also be ::1, where an IPv4 socket does not listen. With TLS the name stays, because certificates have it.
            EVERY_ADDRESS if is_only && !listener.is_tls => "127.0.0.1",
            host if is_only && is_every_address(host) => "localhost",
            host if host.is_empty() || is_every_address(host) => this.name,
            host => host,
        };
        let tls = match &of_directory {
            _ if !listener.is_tls => None,
            Some(settings) if is_of_node => Some(settings.clone()),
            _ => Some(tls::for_listener(given, &listener.name, listener.has_login)?),
        };
        let login = match listener.has_login {
            true if is_of_node => Some(security::login_of_node(given, &listener.name)?),
            true => Some(security::login(given, &listener.name, listener.is_tls)?),
            false => None,
        };
        listeners.push(KafkaListener {
            name: listener.name.clone(),
            bind: listener.bind(),
            host: host.to_owned(),
            port: advertise.map(|advertise| advertise.port),
            follows_client: this.is_alone && is_this_host(host) && !NODE_ADVERTISE.is_set(&given.own),
            tls,
            login,
        });
    }

    if let Some((host, port)) = external {
        check_external(&host, port, &bound)?;
        let login = if of_directory.is_some() { Some(security::login_of_node(given, EXTERNAL)?) } else { None };
        listeners.push(KafkaListener {
            name: EXTERNAL.to_owned(),
            bind: joined(external_bind_host(&host, &listeners), port),
            host,
            port: if port == 0 { None } else { Some(port) },
            follows_client: false,
            login,
            tls: of_directory,
        });
    }
    check_protocol_map(given, &listeners)?;
    Ok(listeners)
}

/// Whether all these listeners are bound to loopback. If so, no other port of the node is opened to the network unless
/// the configuration asks for it.
pub(super) fn are_on_loopback(listeners: &[KafkaListener]) -> bool {
    listeners.iter().all(|listener| split(&listener.bind).is_some_and(|(host, _)| is_this_host(&host)))
}

/// Returns the host on which `node.external` listens: loopback only if it advertises loopback and all other listeners
/// are on loopback too. The advertised host alone is not enough, because a container may advertise loopback, but gets
/// the connections to its published port from the network.
fn external_bind_host<'a>(advertised: &'a str, others: &[KafkaListener]) -> &'a str {
    if !is_this_host(advertised) || !are_on_loopback(others) {
        return EVERY_ADDRESS;
    }
    if advertised.parse::<IpAddr>().is_ok() { advertised } else { LOOPBACK }
}

/// Returns the address of an HTTP port. One without a host, such as `:8080`, is open to the network only if a
/// listener is.
pub(super) fn with_host(address: &str, listeners: &[KafkaListener]) -> String {
    if !address.starts_with(':') {
        return address.to_owned();
    }
    let host = if are_on_loopback(listeners) { LOOPBACK } else { EVERY_ADDRESS };
    format!("{host}{address}")
}

/// Where the node listens for clients, apart from `node.external`.
struct BoundListeners {
    /// The addresses of the listeners; at least one.
    addresses: Vec<ListenerAddress>,
    /// Whether the addresses come from `node.kafka` or its default, and not from Kafka's `listeners`.
    is_of_node: bool,
}

fn bound_listeners(given: &RawConfig) -> Result<BoundListeners, ConfigError> {
    let mut of_kafka = kafka_listeners(given, LISTENERS.name())?;
    of_kafka.retain(|listener| !is_for_peers(given, &listener.name));
    let own = own_address(given, NODE_KAFKA.name())?;
    let secured = of_kafka.iter().find(|listener| listener.is_secured());
    if let Some(secured) = secured
        && let Some((host, port)) = &own
        && !TLS_DIR.is_set(&given.own)
    {
        return Err(ConfigError::BadValue(format!(
            "node.kafka {} (--kafka) replaces listeners, and clients would need neither the TLS nor the login of {}: remove one of \
             the two settings",
            joined(host, *port),
            secured.name
        )));
    }

    let is_of_node = own.is_some() || of_kafka.is_empty();
    if !is_of_node && TLS_DIR.is_set(&given.own) && of_kafka.iter().all(|listener| !listener.is_tls) {
        let names: Vec<&str> = of_kafka.iter().map(|listener| listener.name.as_str()).collect();
        return Err(ConfigError::BadValue(format!(
            "tls.dir (--tls) has no effect on the listeners {}, which have no TLS: remove listeners and use --kafka, or write SASL_SSL://",
            names.join(", ")
        )));
    }

    let addresses = match own {
        Some((host, port)) => vec![ListenerAddress::of_node(given, host, port)],
        None if of_kafka.is_empty() => vec![ListenerAddress::of_node(given, "127.0.0.1".to_owned(), 9092)],
        None => of_kafka,
    };
    Ok(BoundListeners { addresses, is_of_node })
}

/// Rejects a `node.external` that clients cannot reach, or that collides with another listener.
fn check_external(host: &str, port: u16, bound: &[ListenerAddress]) -> Result<(), ConfigError> {
    check_reachable(NODE_EXTERNAL.name(), host)?;
    let address = joined(host, port);
    if bound.iter().any(|listener| listener.name == EXTERNAL) {
        return Err(ConfigError::BadValue(format!(
            "node.external {address} is a listener named {EXTERNAL}, and listeners has one with this name: remove one of them"
        )));
    }
    if let Some(other) = bound.iter().find(|listener| listener.port == port && port != 0) {
        return Err(ConfigError::BadValue(format!(
            "node.external {address} and listener {} have the same port: give clients outside the nodes' network their own, \
             because they get another address",
            other.name
        )));
    }
    Ok(())
}

/// Returns the alternative name of the listener that Highwater's own settings define. In a cluster that is switching to
/// `tls.dir`, a node may use either name.
pub fn other_name(listener: &str) -> Option<&'static str> {
    match listener {
        PLAINTEXT => Some(SASL_SSL),
        SASL_SSL => Some(PLAINTEXT),
        _ => None,
    }
}

/// Returns the address to listen on for peers, if Kafka's settings contain one. An entry without a host listens on
/// `default_host`, or else on all addresses.
pub(super) fn for_peers(given: &RawConfig, default_host: Option<&str>) -> Result<Option<String>, ConfigError> {
    let listeners = kafka_listeners(given, LISTENERS.name())?;
    let Some(listener) = listeners.iter().find(|listener| is_for_peers(given, &listener.name)) else {
        return Ok(None);
    };
    if listener.has_login && !listener.is_tls {
        return Err(ConfigError::BadValue(format!(
            "listener {} uses {SASL_PLAINTEXT}: nodes know each other by their certificates, not by passwords: use SSL or PLAINTEXT",
            listener.name
        )));
    }
    match default_host {
        Some(host) if listener.host.is_empty() => Ok(Some(joined(host, listener.port))),
        _ => Ok(Some(listener.bind())),
    }
}

/// Returns the hosts in `listeners` and `advertised.listeners`.
pub(super) fn own_hosts(given: &RawConfig) -> Result<Vec<String>, ConfigError> {
    let all = kafka_listeners(given, LISTENERS.name())?
        .into_iter()
        .chain(kafka_listeners(given, ADVERTISED_LISTENERS.name())?);
    Ok(all.map(|listener| listener.host).collect())
}

/// Returns the value of `listeners` for a broker that sets only `advertised.listeners`: the same names and ports, on
/// all addresses.
pub(super) fn bound_where_advertised(advertised: &str) -> String {
    let mut bound = Vec::new();
    for entry in advertised.split(',').map(str::trim) {
        if let Some((name, _)) = entry.split_once("://")
            && let Some((_, port)) = entry.rsplit_once(':')
        {
            bound.push(format!("{name}://{EVERY_ADDRESS}:{port}"));
        } else {
            // An invalid address is reported when it is parsed.
            bound.push(entry.to_owned());
        }
    }
    bound.join(",")
}

fn advertised(given: &RawConfig, bound: &[ListenerAddress]) -> Result<Vec<ListenerAddress>, ConfigError> {
    if let Some((host, port)) = own_address(given, NODE_ADVERTISE.name())? {
        check_reachable(NODE_ADVERTISE.name(), &host)?;
        return Ok(vec![ListenerAddress::plain(&bound[0].name, host, port)]);
    }
    let mut advertised = kafka_listeners(given, ADVERTISED_LISTENERS.name())?;
    advertised.retain(|listener| !is_for_peers(given, &listener.name));
    for listener in &advertised {
        check_reachable(ADVERTISED_LISTENERS.name(), &listener.host)?;
        if bound.iter().all(|bound| bound.name != listener.name) {
            let names: Vec<&str> = bound.iter().map(|bound| bound.name.as_str()).collect();
            return Err(ConfigError::BadValue(format!(
                "advertised.listeners contains {}, which is not in listeners ({})",
                listener.name,
                names.join(", ")
            )));
        }
    }
    Ok(advertised)
}

fn check_reachable(key: &str, host: &str) -> Result<(), ConfigError> {
    if is_every_address(host) {
        let reason = format!("{key} {host}: clients cannot connect to this address; set one that they can reach");
        return Err(ConfigError::BadValue(reason));
    }
    Ok(())
}

fn is_this_host(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost")
        || host.parse::<IpAddr>().is_ok_and(|address| address.to_canonical().is_loopback())
}

fn is_every_address(host: &str) -> bool {
    host.parse::<IpAddr>().is_ok_and(|address| address.is_unspecified())
}

fn own_address(given: &RawConfig, key: &str) -> Result<Option<(String, u16)>, ConfigError> {
    let Some(text) = given.own.get(key) else { return Ok(None) };
    match split(text) {
        Some((host, Some(port))) => Ok(Some((host, port))),
        _ => Err(ConfigError::BadValue(format!("{key} {text} is not HOST:PORT"))),
    }
}

/// Parses `listeners` or `advertised.listeners`, and checks that each listener has a supported protocol.
fn kafka_listeners(given: &RawConfig, key: &str) -> Result<Vec<ListenerAddress>, ConfigError> {
    let Some(list) = given.kafka.get(key).filter(|list| !list.trim().is_empty()) else { return Ok(Vec::new()) };
    let wrong = |reason: String| ConfigError::BadValue(format!("{key} {list}: {reason}"));
    let mut all: Vec<ListenerAddress> = Vec::new();
    for text in list.split(',').map(str::trim) {
        let mut listener = parse_listener(text).ok_or_else(|| wrong(format!("{text:?} is not NAME://HOST:PORT")))?;
        match protocol(given, &listener.name) {
            Some(protocol) if protocol == PLAINTEXT => {}
            Some(protocol) if [SSL, SASL_PLAINTEXT, SASL_SSL].contains(&protocol.as_str()) => {
                listener.is_tls = protocol.ends_with(SSL);
                listener.has_login = protocol.starts_with("SASL_");
            }
            Some(protocol) => {
                let known = [PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL].join(", ");
                return Err(wrong(format!("{} uses {protocol}, which is not a protocol: {known}", listener.name)));
            }
            None => {
                return Err(wrong(format!("listener.security.protocol.map has no protocol for {}", listener.name)));
            }
        }
        if all.iter().any(|other| other.name == listener.name) {
            return Err(wrong(format!("two listeners have the name {}", listener.name)));
        }
        all.push(listener);
    }
    Ok(all)
}

fn parse_listener(text: &str) -> Option<ListenerAddress> {
    let (name, address) = text.split_once("://")?;
    let (host, port) = match address.strip_prefix(':') {
        Some(port) => (String::new(), port.parse().ok()),
        None => split(address)?,
    };
    Some(ListenerAddress::plain(&name.to_ascii_uppercase(), host, port?))
}

/// Returns the security protocol of a listener. By default, a listener named after a protocol uses it, and the one for
/// peers uses PLAINTEXT.
fn protocol(given: &RawConfig, name: &str) -> Option<String> {
    // As in Kafka, the last item for a name counts.
    for item in map_items(given).rev() {
        if let Some((listener, protocol)) = item.split_once(':')
            && listener.trim().eq_ignore_ascii_case(name)
        {
            return Some(protocol.trim().to_ascii_uppercase());
        }
    }

    if matches!(name, PLAINTEXT | SSL | SASL_PLAINTEXT | SASL_SSL) {
        return Some(name.to_owned());
    }
    is_for_peers(given, name).then(|| PLAINTEXT.to_owned())
}

/// Returns the items of `listener.security.protocol.map`.
fn map_items(given: &RawConfig) -> impl DoubleEndedIterator<Item = &str> {
    list_items(given.setting(PROTOCOL_MAP).unwrap_or_default())
}

/// Rejects a map of protocols that cannot be read, or that secures a listener which has neither TLS nor logins.
fn check_protocol_map(given: &RawConfig, listeners: &[KafkaListener]) -> Result<(), ConfigError> {
    if let Some(item) = map_items(given).find(|item| !item.contains(':')) {
        return Err(ConfigError::BadValue(format!("{PROTOCOL_MAP}: {item:?} is not NAME:PROTOCOL")));
    }
    for KafkaListener { name, tls, login, .. } in listeners {
        if tls.is_none()
            && login.is_none()
            && let Some(protocol) = protocol(given, name)
            && protocol != PLAINTEXT
        {
            return Err(ConfigError::BadValue(format!(
                "{PROTOCOL_MAP} has {name}:{protocol}, which counts only for what listeners defines: add {name}://HOST:PORT \
                 there, in place of --kafka or --external"
            )));
        }
    }
    Ok(())
}

/// Returns the listener whose certificate the nodes present to each other, if one of Kafka's settings says that they use TLS.
pub(super) fn with_tls_for_peers(given: &RawConfig) -> Option<String> {
    of_peers(given, |protocol| protocol.ends_with(SSL))
}

/// Whether one of Kafka's settings says that nodes log in to each other without TLS.
pub(super) fn has_login_for_peers(given: &RawConfig) -> bool {
    of_peers(given, |protocol| protocol == SASL_PLAINTEXT).is_some()
}

/// Returns the first listener for controllers or other brokers whose security protocol `is_wanted` accepts.
fn of_peers(given: &RawConfig, is_wanted: fn(&str) -> bool) -> Option<String> {
    let of_brokers =
        INTER_BROKER_LISTENER_NAME.get(&given.kafka).or(SECURITY_INTER_BROKER_PROTOCOL.if_set(&given.kafka));
    let mut names = names_for_peers(&given.kafka).into_iter().chain(of_brokers).map(|name| name.to_ascii_uppercase());
    names.find(|name| protocol(given, name).is_some_and(|protocol| is_wanted(&protocol)))
}

fn is_for_peers(given: &RawConfig, name: &str) -> bool {
    names_for_peers(&given.kafka).iter().any(|listed| listed.eq_ignore_ascii_case(name))
}

/// Returns the names of the listeners that are for other nodes, and not for clients.
pub(super) fn names_for_peers(settings: &Settings) -> Vec<String> {
    let names = CONTROLLER_LISTENER_NAMES.get(settings);
    if names.is_empty() { vec![CONTROLLER.to_owned()] } else { names }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the bound and the advertised address of each listener, as text.
    fn listeners(own: &[(&str, &str)], kafka: &[(&str, &str)], is_alone: bool) -> Result<String, String> {
        let texts = |pairs: &[(&str, &str)]| {
            pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
        };
        let given = RawConfig { own: texts(own), kafka: texts(kafka), ..RawConfig::default() };
        let shown = |one: KafkaListener| {
            let port = one.port.map_or_else(|| "the same".to_owned(), |port| port.to_string());
            let or = if one.follows_client { " or as reached" } else { "" };
            format!("{} {} as {} {port}{or}", one.name, one.bind, one.host)
        };
        let listeners = for_clients(&given, &ThisHost { name: "hw-1", is_alone }).map_err(|error| error.to_string())?;
        Ok(listeners.into_iter().map(shown).collect::<Vec<_>>().join(", "))
    }

    #[test]
    fn advertised_addresses_are_reachable() {
        let every = ("node.kafka", "0.0.0.0:9092");
        for (own, is_alone, found) in [
            (&[][..], true, "PLAINTEXT 127.0.0.1:9092 as 127.0.0.1 the same or as reached"),
            (&[every], true, "PLAINTEXT 0.0.0.0:9092 as 127.0.0.1 the same or as reached"),
            (&[("node.kafka", "[::]:9092")], true, "PLAINTEXT [::]:9092 as localhost the same or as reached"),
            (
                &[("node.external", "LocalHost:1")],
                true,
                "PLAINTEXT 127.0.0.1:9092 as 127.0.0.1 the same or as reached, EXTERNAL 127.0.0.1:1 as LocalHost 1",
            ),
            (
                &[("node.external", "a.example:1")],
                true,
                "PLAINTEXT 127.0.0.1:9092 as 127.0.0.1 the same or as reached, EXTERNAL 0.0.0.0:1 as a.example 1",
            ),
            (&[every], false, "PLAINTEXT 0.0.0.0:9092 as hw-1 the same"),
            (&[every, ("node.advertise", "localhost:1")], true, "PLAINTEXT 0.0.0.0:9092 as localhost 1"),
            (&[every, ("node.advertise", "b.example:1")], false, "PLAINTEXT 0.0.0.0:9092 as b.example 1"),
            (
                &[every, ("node.external", "localhost:19092")],
                true,
                "PLAINTEXT 0.0.0.0:9092 as hw-1 the same, EXTERNAL 0.0.0.0:19092 as localhost 19092",
            ),
        ] {
            assert_eq!(listeners(own, &[], is_alone).as_deref(), Ok(found), "{own:?}");
        }
    }

    #[test]
    fn kafkas_lists_mean_what_they_mean_to_kafka() {
        let map = ("listener.security.protocol.map", "CONTROLLER:PLAINTEXT,INSIDE:PLAINTEXT,Outside:PLAINTEXT");
        let bound = ("listeners", "INSIDE://:19092,CONTROLLER://:9093,OUTSIDE://0.0.0.0:9092");
        let advertise = ("advertised.listeners", "INSIDE://:19092,OUTSIDE://localhost:29092");
        assert_eq!(
            listeners(&[], &[map, bound, advertise], true).as_deref(),
            Ok("INSIDE 0.0.0.0:19092 as hw-1 19092, OUTSIDE 0.0.0.0:9092 as localhost 29092 or as reached")
        );
        assert_eq!(
            listeners(&[], &[("listeners", "PLAINTEXT://broker:1")], true).as_deref(),
            Ok("PLAINTEXT broker:1 as broker the same")
        );
    }

    /// Bitnami's image has controllers log in by default. A node without peers did not start with that.
    #[test]
    fn nodes_do_not_log_in_to_each_other_with_passwords() {
        let map = ("listener.security.protocol.map", "CONTROLLER:SASL_PLAINTEXT");
        let kafka = [map, ("listeners", "PLAINTEXT://:1,CONTROLLER://:2")];
        assert_eq!(listeners(&[], &kafka, true).as_deref(), Ok("PLAINTEXT 0.0.0.0:1 as hw-1 the same"));
        let kafka = kafka.map(|(key, value)| (key.to_owned(), value.to_owned()));
        let given = RawConfig { kafka: kafka.into(), ..RawConfig::default() };
        let error = for_peers(&given, None).expect_err("a password").to_string();
        assert!(error.starts_with("listener CONTROLLER uses SASL_PLAINTEXT: nodes know each other by"), "{error}");
    }

    /// Settings for client certificates that a listener ignores were accepted without a warning.
    #[test]
    fn ignored_settings_for_certificates_of_clients_are_reported() {
        for (has_directory, key, value, is_ignored) in [
            (true, "ssl.truststore.location", "/other.crt", true),
            (true, "ssl.truststore.certificates", "text", true),
            (true, "ssl.client.auth", "none", true),
            (true, "ssl.client.auth", "requested", false),
            (false, "ssl.client.auth", "required", true),
            (false, "listener.name.plaintext.ssl.client.auth", "required", true),
            (false, "ssl.client.auth", "none", false),
        ] {
            let mut given = RawConfig::default();
            given.kafka.insert(key.to_owned(), value.to_owned());
            if has_directory {
                given.own.insert("tls.dir".to_owned(), "/tls".to_owned());
            }
            let listeners = for_clients(&given, &ThisHost { name: "hw-1", is_alone: true }).expect("good");
            let warnings = crate::config::without_effect::ignored_for_certificates(&given, &listeners);
            assert_eq!(warnings.len(), usize::from(is_ignored), "{key}={value}: {warnings:?}");
        }
    }

    #[test]
    fn addresses_that_no_client_can_use_are_rejected() {
        for (own, kafka, reason) in [
            (&[("node.advertise", "0.0.0.0:1")][..], &[][..], "node.advertise 0.0.0.0: clients cannot connect"),
            (&[("node.external", "[::]:1")], &[], "node.external ::: clients cannot connect"),
            (&[("node.external", "localhost")], &[], "node.external localhost is not HOST:PORT"),
            (
                &[("node.external", "localhost:9092")],
                &[],
                "node.external localhost:9092 and listener PLAINTEXT have the same port",
            ),
            (
                &[],
                &[("advertised.listeners", "PLAINTEXT://0.0.0.0:1")],
                "advertised.listeners 0.0.0.0: clients cannot connect",
            ),
            (&[], &[("listeners", "SSL://:1")], "listener SSL speaks TLS: set ssl.keystore.location"),
            (&[], &[("listeners", "INSIDE://:1")], "listener.security.protocol.map has no protocol for INSIDE"),
            (
                &[("node.kafka", "a:1")],
                &[("listeners", "SASL_SSL://:2")],
                "node.kafka a:1 (--kafka) replaces listeners",
            ),
            (
                &[("tls.dir", "/tls")],
                &[("listeners", "PLAINTEXT://:2")],
                "tls.dir (--tls) has no effect on the listeners",
            ),
            (&[("node.external", "a:1")], &[("listeners", "SASL_PLAINTEXT://:2")], "neither the TLS nor the login"),
            (&[], &[(PROTOCOL_MAP, "PLAINTEXT=SSL")], "is not NAME:PROTOCOL"),
            (&[], &[(PROTOCOL_MAP, "PLAINTEXT:SSL")], "has PLAINTEXT:SSL, which counts only"),
            (&[("node.external", "a:1")], &[(PROTOCOL_MAP, "EXTERNAL:SSL")], "has EXTERNAL:SSL, which counts only"),
            (&[], &[(PROTOCOL_MAP, "PLAINTEXT : SSL"), ("listeners", "PLAINTEXT://:1")], "PLAINTEXT speaks TLS"),
            (&[], &[(PROTOCOL_MAP, "A:PLAINTEXT,A:SSL"), ("listeners", "A://:1")], "listener A speaks TLS"),
            (&[], &[("listeners", "PLAINTEXT://:1,PLAINTEXT://:2")], "two listeners have the name PLAINTEXT"),
            (&[], &[("listeners", ":9092")], "\":9092\" is not NAME://HOST:PORT"),
            (
                &[],
                &[("listener.security.protocol.map", "A:PLAINTEXT"), ("advertised.listeners", "A://a:1")],
                "advertised.listeners contains A, which is not in listeners (PLAINTEXT)",
            ),
        ] {
            let error = listeners(own, kafka, true).expect_err(reason);
            assert!(error.contains(reason), "{error}");
        }
    }
}

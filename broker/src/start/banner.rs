//! What a broker prints when it is ready.

use std::fmt::Write;
use std::net::SocketAddr;

use highwater_core::controller::image::Listener;
use highwater_features::server::Server;
use highwater_services::config::address::joined;
use highwater_services::config::listeners::EXTERNAL;
use highwater_services::events::output::STDERR;
use serde::Serialize;

/// A client listener, as clients see it.
#[derive(Clone, Debug, Serialize)]
pub struct AdvertisedListener {
    /// Its name.
    pub name: String,
    /// The advertised HOST:PORT.
    pub address: String,
}

/// A node's addresses and identity.
#[derive(Clone, Debug, Serialize)]
pub struct Banner {
    /// Address for Kafka clients. With an external listener, the one for clients inside the network.
    pub kafka: String,
    /// All client listeners. A client is told the addresses of the listener that it connected to.
    pub listeners: Vec<AdvertisedListener>,
    /// All nodes of the cluster with their addresses for peers. Empty for a single node.
    pub nodes: Vec<String>,
    /// Whether peers need a certificate. That is false with `security.enforce=false`, even if they have TLS.
    #[serde(skip)]
    pub has_peer_tls: bool,
    /// Address for HTTP.
    pub http: String,
    /// The value of `schema.registry.url` for clients on this host.
    pub schema_registry_url: String,
    /// Whether logins on the HTTP port need TLS.
    #[serde(skip)]
    pub has_http_tls: bool,
    /// Kafka's node.id.
    pub node_id: i32,
    /// The cluster's id.
    pub cluster_id: String,
    /// The data directory.
    pub dir: String,
}

impl Banner {
    pub(super) fn new(server: &Server, advertised: Vec<Listener>, http: SocketAddr, registry: SocketAddr) -> Self {
        let config = server.config();
        let nodes = server.node().node_addresses();
        let listed = if nodes.len() > 1 {
            nodes.iter().map(|(node_id, address)| format!("{node_id}={address}")).collect()
        } else {
            Vec::new()
        };
        Self {
            kafka: joined(&advertised[0].host, advertised[0].port),
            listeners: advertised
                .into_iter()
                .map(|listener| AdvertisedListener {
                    address: joined(&listener.host, listener.port),
                    name: listener.name,
                })
                .collect(),
            nodes: listed,
            has_peer_tls: config.peer_tls.is_some() && !config.security.reports_only,
            http: http.to_string(),
            schema_registry_url: local_url(&registry.to_string(), config.tls.is_some()),
            has_http_tls: config.tls.is_some(),
            node_id: config.node_id,
            cluster_id: server.image().cluster_id.to_string(),
            dir: config.dir.display().to_string(),
        }
    }

    /// Returns the banner as one line of JSON.
    pub fn json(&self) -> String {
        serde_json::to_string(self).expect("texts and numbers become JSON")
    }

    /// Returns the banner as text.
    pub fn text(&self) -> String {
        let mut text = format!("highwater is ready: node {} of cluster {}\n", self.node_id, self.cluster_id);
        let mut line = |what: &str, value: &str| writeln!(text, "  {what:<15} {value}").expect("a text takes a line");
        let has_outside = self.listeners.iter().any(|listener| listener.name == EXTERNAL);
        for AdvertisedListener { name, address } in &self.listeners {
            match name.as_str() {
                EXTERNAL => line("clients outside", address),
                _ if has_outside => line("clients inside", address),
                _ if self.listeners.len() == 1 => line("Kafka clients", address),
                name => line("Kafka clients", &format!("{address} through {name}")),
            }
        }
        if !self.nodes.is_empty() {
            line("nodes", &self.nodes.join(","));
            if !self.has_peer_tls {
                line("", "peer ports have no authentication: allow only the nodes to reach them");
            }
        }
        if cfg!(feature = "console") {
            line("console", &format!("{}/console/", local_url(&self.http, self.has_http_tls)));
        }
        line("schema registry", &self.schema_registry_url);
        line("metrics, health", &format!("http://{}", self.http));
        line("data", &self.dir);
        text
    }

    /// Prints the lines that Kafka logs when it has started. Testcontainers and scripts for Kafka's images wait for one
    /// of them.
    pub fn print_kafka_started_lines(&self, as_json: bool) {
        let id = self.node_id;
        let lines = [
            format!(
                "[BrokerLifecycleManager id={id}] Transitioning from RECOVERY to RUNNING (kafka.server.BrokerLifecycleManager)"
            ),
            format!("[KafkaServer id={id}] started (kafka.server.KafkaServer)"),
            format!("[KafkaRaftServer nodeId={id}] Kafka Server started (kafka.server.KafkaRaftServer)"),
        ];
        for line in lines {
            // Printed at every log level, because programs wait for it.
            let line = if as_json { serde_json::json!({ "message": line }).to_string() } else { line };
            STDERR.print(line + "\n");
        }
    }

    /// Returns example commands for `dev`.
    pub fn example_commands(&self) -> String {
        let kafka = &self.kafka;
        format!(
            "  echo hello | highwater produce -b {kafka} greetings --create\n  highwater consume -b {kafka} greetings -e\n  kcat -b {kafka} -C -t greetings -o beginning -e\n  curl -s http://{}/metrics\n",
            self.http
        )
    }
}

/// Returns a URL that a program on this host can open.
fn local_url(bound: &str, has_tls: bool) -> String {
    let scheme = if has_tls { "https" } else { "http" };
    match bound.parse::<SocketAddr>() {
        Ok(address) if address.ip().is_unspecified() => format!("{scheme}://localhost:{}", address.port()),
        _ => format!("{scheme}://{bound}"),
    }
}

#[cfg(all(test, feature = "console"))]
mod tests {
    use super::*;

    #[test]
    fn text_lists_each_listener_with_its_clients() {
        let listener =
            |name: &str, address: &str| AdvertisedListener { name: name.to_owned(), address: address.to_owned() };
        let banner = Banner {
            kafka: "hw-1:9092".to_owned(),
            listeners: vec![listener("PLAINTEXT", "hw-1:9092"), listener(EXTERNAL, "localhost:19092")],
            nodes: vec!["1=hw-1:9093".to_owned(), "2=hw-2:9093".to_owned()],
            has_peer_tls: false,
            http: "0.0.0.0:8080".to_owned(),
            schema_registry_url: local_url("0.0.0.0:8081", false),
            has_http_tls: false,
            node_id: 1,
            cluster_id: "c".to_owned(),
            dir: "/data".to_owned(),
        };
        let text = "\
highwater is ready: node 1 of cluster c
  clients inside  hw-1:9092
  clients outside localhost:19092
  nodes           1=hw-1:9093,2=hw-2:9093
                  peer ports have no authentication: allow only the nodes to reach them
  console         http://localhost:8080/console/
  schema registry http://localhost:8081
  metrics, health http://0.0.0.0:8080
  data            /data
";
        assert_eq!(banner.text(), text);
    }
}

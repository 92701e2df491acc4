//! Clusters of several brokers: faults, operators, upgrades.

mod cluster;
mod everything;
mod http_in_a_cluster;
mod http_workers;
mod joining;
mod logins_in_a_cluster;
mod migration;
mod mirror;
mod new_certificates;
mod old_directories;
mod operating;
mod peers;
mod placing;
mod push;
mod recovery;
mod registry;
mod resizing;
mod restore;
mod rolling_restart;
mod rollout;
mod share_consumer;
mod stuck_disk;
mod tiering;
mod tls_between_nodes;
mod upgrade;
mod users_of_a_cluster;

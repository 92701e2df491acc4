//! What tests of the whole share: a broker as a real process or a cluster of them, clients whose history is checked, and a
//! blocking connection.

pub mod caller;
pub mod calls;
pub mod certificates;
pub mod clock;
pub mod cluster;
pub mod command;
pub mod endpoint;
pub mod foreign;
pub mod http;
pub mod http_server;
pub mod identity_provider;
pub mod load;
pub mod login_node;
pub mod loop_disk;
pub mod loopback;
pub mod lossy_proxy;
pub mod malformed;
pub mod mirror;
pub mod network;
pub mod node;
pub mod process;
pub mod programs;
pub mod recorder;
pub mod registry;
pub mod released;
pub mod rights;
pub mod s3;
pub mod sasl;
pub mod sign_on;
pub mod spellings;
mod task_stat;
pub mod wait;
pub mod wire;
pub mod workload;
pub mod writer;
pub mod wrong_clock;

pub use test_size as size;

//! Disk usage of brokers and partitions.

use highwater_protocol::acl::Operation;
use highwater_protocol::message::{DescribeLogDirsRequest, DescribeSizesRequest};

use super::Admin;
use super::results::known;
use crate::cluster::Needs;
use crate::error::{Kind, Result, check_code};

/// A broker's log directory.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LogDir {
    /// The path on the broker's host.
    pub path: String,
    /// The size of the directory's volume in bytes, if the broker sent it.
    pub total_bytes: Option<i64>,
    /// The free bytes of the directory's volume, if the broker sent them.
    pub usable_bytes: Option<i64>,
    /// The replicas in this directory.
    pub replicas: Vec<ReplicaSize>,
}

/// The size of a replica.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReplicaSize {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The size of the replica's log in bytes.
    pub bytes: i64,
}

impl Admin {
    /// Returns the sizes of a broker's replicas. Highwater returns the replicas of the topics that the client may
    /// describe. Apache Kafka requires the DESCRIBE permission on the cluster.
    pub async fn replica_sizes(&self, broker: i32) -> Result<Vec<ReplicaSize>> {
        let response = match self.client.call(broker, &DescribeSizesRequest::default()).await {
            Err(error) if error.kind() == Kind::Protocol => {
                return Ok(self.describe_log_dirs(broker).await?.into_iter().flat_map(|dir| dir.replicas).collect());
            }
            response => response?,
        };

        let mut replicas = Vec::new();
        for topic in response.topics {
            for partition in topic.partitions {
                replicas.push(ReplicaSize {
                    topic: topic.name.clone(),
                    partition: partition.index,
                    bytes: partition.bytes,
                });
            }
        }
        Ok(replicas)
    }

    /// Returns the log directories of a broker and the replicas in them.
    pub async fn describe_log_dirs(&self, broker: i32) -> Result<Vec<LogDir>> {
        let what = || format!("describing the log directories of broker {broker}");
        let response = self.client.call(broker, &DescribeLogDirsRequest { topics: None }).await?;
        check_code(response.error_code, what, None).needs(&self.client, Operation::Describe, "")?;

        let mut log_dirs = Vec::new();
        for dir in response.results {
            check_code(dir.error_code, what, Some(&dir.log_dir))?;

            let mut replicas = Vec::new();
            for topic in &dir.topics {
                for replica in &topic.partitions {
                    replicas.push(ReplicaSize {
                        topic: topic.name.clone(),
                        partition: replica.partition_index,
                        bytes: replica.partition_size,
                    });
                }
            }
            log_dirs.push(LogDir {
                replicas,
                path: dir.log_dir,
                total_bytes: known(dir.total_bytes),
                usable_bytes: known(dir.usable_bytes),
            });
        }
        Ok(log_dirs)
    }
}

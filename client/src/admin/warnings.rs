//! What a node reports about itself. Only Highwater has this request.

use std::sync::Arc;
use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::message::{DescribeNodesRequest, DescribeNodesResponse};

use super::{Admin, NodeDisk, NodeFault};
use crate::Broker;
use crate::cluster::Needs;
use crate::connection::Connection;
use crate::error::{Result, check_code};

impl Admin {
    /// Returns the warnings of a node, such as ACLs that it does not enforce. Each is a sentence that says what to do.
    /// A node of an older release returns none.
    pub async fn node_warnings(&self, node: i32) -> Result<Vec<String>> {
        Ok(self.node_report(node).await?.warnings)
    }

    /// Returns for how long a flush of a node has waited for the disk, if that is 10 s or more. A node of an older release
    /// returns `None`.
    pub async fn stuck_flush(&self, node: i32) -> Result<Option<Duration>> {
        let waited_ms = self.node_report(node).await?.stuck_flush_ms;
        Ok(u64::try_from(waited_ms).ok().filter(|ms| *ms > 0).map(Duration::from_millis))
    }

    /// Returns the data disk of a node, and then the disk of its journal if that is another one. A node of an older
    /// release returns none.
    pub async fn node_disks(&self, node: i32) -> Result<Vec<NodeDisk>> {
        Ok(self.node_report(node).await?.disks.into_iter().map(NodeDisk::of).collect())
    }

    /// Returns the slow disks and broken links that a node knows of, also those of other nodes. A node of an older release
    /// returns none. The node may be a fenced one of [`Admin::describe_cluster`].
    pub async fn node_faults(&self, node: &Broker) -> Result<Vec<NodeFault>> {
        let connection = match self.client.connection(node.id).await {
            Ok(connection) => connection,
            // Metadata does not have the address of a fenced node.
            Err(_) => Arc::new(self.client.new_connection_to(node).await?),
        };
        Ok(self.report_over(&connection, node.id).await?.faults.iter().filter_map(NodeFault::of).collect())
    }

    async fn node_report(&self, node: i32) -> Result<DescribeNodesResponse> {
        let connection = self.client.connection(node).await?;
        self.report_over(&connection, node).await
    }

    async fn report_over(&self, connection: &Connection, node: i32) -> Result<DescribeNodesResponse> {
        let request = DescribeNodesRequest { only_warnings: true, ..Default::default() };
        let response = connection.call(&request).await?;
        let action = || format!("asking node {node} for its warnings");
        let checked = check_code(response.error_code, action, response.error_message.as_deref());
        checked.needs(&self.client, Operation::Describe, "")?;
        Ok(response)
    }
}

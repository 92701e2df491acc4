//! What a node reports about itself. Only Highwater has this request.

use highwater_protocol::acl::Operation;
use highwater_protocol::message::DescribeNodesRequest;

use super::Admin;
use crate::denial::Needs;
use crate::error::{Result, check_code};

impl Admin {
    /// Returns the warnings of a node, such as ACLs that it does not enforce. Each is a sentence that says what to do.
    /// A node of an older release returns none.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// for warning in admin.node_warnings(1).await? {
    ///     eprintln!("{warning}");
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn node_warnings(&self, node: i32) -> Result<Vec<String>> {
        let request = DescribeNodesRequest { only_warnings: true, ..Default::default() };
        let response = self.client.call(node, &request).await?;
        let action = || format!("asking node {node} for its warnings");
        let checked = check_code(response.error_code, action, response.error_message.as_deref());
        checked.needs(&self.client, Operation::Describe, "")?;
        Ok(response.warnings)
    }
}

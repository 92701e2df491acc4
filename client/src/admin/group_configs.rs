//! Settings of groups. A group need not exist to have them, and they outlast it.

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::ListConfigResourcesRequest;
use highwater_protocol::message::describe_configs_request::{DescribeConfigsRequest, DescribeConfigsResource};
use highwater_protocol::message::incremental_alter_configs_request::{
    AlterConfigsResource, IncrementalAlterConfigsRequest,
};

use super::topics::missing_result;
use super::{Admin, ConfigChange, ConfigEntry, Operation};
use crate::cluster::Needs;
use crate::error::{Result, check_code};

/// The resource type of a group's settings.
const GROUP: i8 = 32;

impl Admin {
    /// Returns all settings of a group. Those that are set for it have the source `group`.
    pub async fn describe_group_configs(&self, group: &str) -> Result<Vec<ConfigEntry>> {
        let wanted =
            DescribeConfigsResource { resource_type: GROUP, resource_name: group.to_owned(), configuration_keys: None };
        let request = DescribeConfigsRequest { resources: vec![wanted], ..DescribeConfigsRequest::default() };
        let result = self.client.call_any(&request).await?.results.pop().ok_or_else(missing_result)?;
        self.entries(&format!("group {group}"), result)
    }

    /// Changes settings of a group: all of them, or none if one is invalid. With `dry_run`, only checks them.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// let three_attempts = ConfigChange::Set("share.delivery.count.limit".to_owned(), "3".to_owned());
    /// admin.alter_group_configs("thumbnails", &[three_attempts], false).await?;
    /// # Ok(()) }
    /// ```
    pub async fn alter_group_configs(&self, group: &str, changes: &[ConfigChange], dry_run: bool) -> Result<()> {
        let configs = changes.iter().map(ConfigChange::alterable).collect();
        let wanted = AlterConfigsResource { resource_type: GROUP, resource_name: group.to_owned(), configs };
        let request = IncrementalAlterConfigsRequest { resources: vec![wanted], validate_only: dry_run };
        let result = self.client.call_controller(&request).await?.responses.pop().ok_or_else(missing_result)?;
        // That is about the topic for dead letters, and the node's message names the right.
        if result.error_code == ErrorCode::TopicAuthorizationFailed.number() {
            let what = || format!("changing settings of group {group}");
            return check_code(result.error_code, what, result.error_message.as_deref());
        }
        self.altered(&format!("group {group}"), &result)
    }

    /// Returns the ids of groups that may have settings of their own, in order. Apache Kafka names the groups that exist.
    pub async fn list_configured_groups(&self) -> Result<Vec<String>> {
        let response = self.client.call_any(&ListConfigResourcesRequest { resource_types: vec![GROUP] }).await?;
        let checked = check_code(response.error_code, || "listing the groups that have settings".to_owned(), None);
        checked.needs(&self.client, Operation::DescribeConfigs, "")?;
        let mut groups: Vec<String> =
            response.config_resources.into_iter().map(|resource| resource.resource_name).collect();
        groups.sort();
        groups.dedup();
        Ok(groups)
    }
}

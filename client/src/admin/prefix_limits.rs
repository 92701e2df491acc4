//! The limits of a Highwater cluster for the topics and subjects whose names begin with a prefix.

use std::collections::BTreeMap;

use highwater_protocol::acl::Operation;
use highwater_protocol::message::alter_limits_request::AlteredLimit;
use highwater_protocol::message::describe_limits_response::DescribedLimit;
use highwater_protocol::message::{AlterLimitsRequest, DescribeLimitsRequest};

use super::{Admin, ChangeMode};
use crate::cluster::Needs;
use crate::error::{Result, check_code};

/// One limit of a prefix, and its use.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct PrefixLimit {
    /// The prefix of the names that the limit applies to.
    pub prefix: String,
    /// The limit's name: `disk`, `partitions` or `schemas` for a total amount; `replicas` or a topic setting for a
    /// bound on each topic.
    pub name: String,
    /// The limit: a number for a total amount. A bound on each topic is a range such as `1..3` or `..3`, or a
    /// comma-separated list of allowed values.
    pub value: String,
    /// The current usage, if this is a limit on a total amount.
    pub used: Option<u64>,
    /// The first ten topics whose settings violate this limit.
    pub topics_outside: Vec<String>,
}

impl Admin {
    /// Lists the limits of one prefix or of all, as far as this client may see them. They are sorted by prefix and name.
    pub async fn list_limits(&self, prefix: Option<&str>) -> Result<Vec<PrefixLimit>> {
        let response = self.client.call_any(&DescribeLimitsRequest { prefix: prefix.map(str::to_owned) }).await?;
        let mut limits = Vec::new();
        for DescribedLimit { prefix, name, value, used, topics_outside } in response.limits {
            limits.push(PrefixLimit { prefix, name, value, used: u64::try_from(used).ok(), topics_outside });
        }
        Ok(limits)
    }

    /// Sets limits of a prefix, or removes those that are `None`. Makes all changes or none.
    pub async fn alter_limits(
        &self,
        prefix: &str,
        limits: &BTreeMap<String, Option<String>>,
        mode: ChangeMode,
    ) -> Result<()> {
        let limits = limits.clone().into_iter().map(|(name, value)| AlteredLimit { name, value }).collect();
        let request = AlterLimitsRequest { prefix: prefix.to_owned(), validate_only: mode.is_dry_run(), limits };
        let response = self.client.call_controller(&request).await?;
        let doing = || format!("changing the limits of \"{prefix}\"");
        check_code(response.error_code, doing, response.error_message.as_deref()).needs(
            &self.client,
            Operation::Alter,
            "",
        )
    }
}

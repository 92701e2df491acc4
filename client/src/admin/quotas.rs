//! Quotas of users, clients and addresses.

use std::collections::BTreeMap;

use highwater_protocol::acl::Operation;
use highwater_protocol::message::alter_client_quotas_request::{EntityData, EntryData, OpData};
use highwater_protocol::message::{AlterClientQuotasRequest, DescribeClientQuotasRequest};

use super::results::{in_order, only};
use super::{Admin, ChangeMode};
use crate::cluster::Needs;
use crate::error::{Result, check_code};

/// New values of limits, by name. `None` removes a limit.
type LimitChanges = BTreeMap<String, Option<f64>>;

/// The entity that a quota applies to, as a map from entity type (`user`, `client-id` or `ip`) to name. A name of
/// `None` is the default entity, which covers everyone without a quota of their own.
pub type QuotaEntity = BTreeMap<String, Option<String>>;

/// The client quotas of one entity. Each broker enforces them separately.
#[derive(Clone, PartialEq, Debug)]
pub struct Quota {
    /// The user, client id or address that the quota applies to.
    pub entity: QuotaEntity,
    /// The limits by name, as in `producer_byte_rate`.
    pub limits: BTreeMap<String, f64>,
}

/// The changes of one entity's limits, for [`Admin::alter_quotas`].
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct QuotaChange<'a> {
    /// The user, client id or address that the quota applies to.
    pub entity: &'a QuotaEntity,
    /// The new values by name. `None` removes a limit.
    pub limits: &'a BTreeMap<String, Option<f64>>,
}

impl Admin {
    /// Returns all quotas.
    pub async fn list_quotas(&self) -> Result<Vec<Quota>> {
        let response = self.client.call_any(&DescribeClientQuotasRequest::default()).await?;
        check_code(response.error_code, || "listing quotas".to_owned(), response.error_message.as_deref()).needs(
            &self.client,
            Operation::DescribeConfigs,
            "",
        )?;
        let quotas = response.entries.unwrap_or_default().into_iter().map(|entry| Quota {
            entity: entry.entity.into_iter().map(|part| (part.entity_type, part.entity_name)).collect(),
            limits: entry.values.into_iter().map(|value| (value.key, value.value)).collect(),
        });
        Ok(quotas.collect())
    }

    /// Sets limits of an entity, or removes those that are `None`. Makes all changes or none.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// let user = QuotaEntity::from([("user".to_owned(), Some("billing".to_owned()))]);
    /// let limits = [("producer_byte_rate".to_owned(), Some(1_000_000.0)), ("consumer_byte_rate".to_owned(), None)];
    /// admin.alter_quota(&user, &limits.into()).await?;
    /// # Ok(()) }
    /// ```
    pub async fn alter_quota(&self, entity: &QuotaEntity, limits: &BTreeMap<String, Option<f64>>) -> Result<()> {
        only(self.alter_quotas(&[QuotaChange { entity, limits }], ChangeMode::Apply).await?)
    }

    /// Changes the limits of several entities with one request, and returns the result of each. A dry run only
    /// checks them.
    pub async fn alter_quotas(&self, changes: &[QuotaChange<'_>], mode: ChangeMode) -> Result<Vec<Result<()>>> {
        let entries = changes.iter().map(|change| quota_entry(change.entity, change.limits)).collect();
        let request = AlterClientQuotasRequest { entries, validate_only: mode.is_dry_run() };
        let response = self.client.call_controller(&request).await?;

        let entities: Vec<QuotaEntity> = changes.iter().map(|change| change.entity.clone()).collect();
        let results = in_order(&entities, response.entries, |result| {
            result.entity.iter().map(|part| (part.entity_type.clone(), part.entity_name.clone())).collect()
        });
        let checked = results.into_iter().map(|result| {
            let result = result?;
            let checked =
                check_code(result.error_code, || "changing a quota".to_owned(), result.error_message.as_deref());
            checked.needs(&self.client, Operation::AlterConfigs, "")
        });
        Ok(checked.collect())
    }
}

fn quota_entry(entity: &QuotaEntity, limits: &LimitChanges) -> EntryData {
    let mut parts = Vec::new();
    for (kind, name) in entity {
        parts.push(EntityData { entity_type: kind.clone(), entity_name: name.clone() });
    }

    let mut ops = Vec::new();
    for (key, value) in limits {
        ops.push(OpData { key: key.clone(), value: value.unwrap_or_default(), remove: value.is_none() });
    }
    EntryData { entity: parts, ops }
}

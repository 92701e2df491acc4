//! What the group machine knows about the cluster: the topics, and the settings for groups.

use std::sync::Arc;

use crate::config::Settings;
use crate::config::declared::broker::TRANSACTIONAL_ID_EXPIRATION_MS;
use crate::config::group::GroupConfig;
use crate::controller::image::Image;
use crate::delayed_budget::DelayedBudget;

/// The cluster's metadata and the broker's settings, as of one controller image.
#[derive(Default)]
pub struct Cluster {
    /// The controller's committed image.
    pub image: Arc<Image>,
    /// The broker's settings for groups.
    pub group_config: GroupConfig,
    /// The broker's settings for transactions.
    pub transaction_config: TransactionConfig,
    /// Tells queues whether the broker has memory for more delayed records.
    pub delayed_budget: DelayedBudget,
}

/// The broker's settings for transactions.
pub struct TransactionConfig {
    /// `transactional.id.expiration.ms`
    pub id_expiration_ms: i64,
}

impl Default for TransactionConfig {
    fn default() -> Self {
        Self { id_expiration_ms: TRANSACTIONAL_ID_EXPIRATION_MS.default().into() }
    }
}

impl Cluster {
    /// Returns the cluster's metadata and settings as the broker `node_id` sees them. `fixed` has the settings that its
    /// process was started with.
    pub fn new(image: Arc<Image>, node_id: i32, fixed: &Settings) -> Self {
        let settings = image.broker_settings(node_id, fixed);
        let group_config = GroupConfig::of(&settings);
        let id_expiration_ms = TRANSACTIONAL_ID_EXPIRATION_MS.get(&settings).into();
        let transaction_config = TransactionConfig { id_expiration_ms };
        Self { image, group_config, transaction_config, delayed_budget: DelayedBudget::default() }
    }
}

//! Keeps dead letters within the produce quota of their owner.
//!
//! The leader of their topic would slow them down too, but only by delaying writes. Those would hold a slot that other
//! users need, time out, and be repeated. So letters wait here, with meters of their own, because that leader may be
//! another node.

use std::time::Duration;

use highwater_core::controller::security::quotas::QuotaKey;
use highwater_core::queue::DeadLetterSettings;
use highwater_features::server::Server;
use highwater_services::base::meters::Meters;
use highwater_services::queue::LETTER_CLIENT_ID;
use highwater_services::security::Session;

use crate::server::delegated::Delegation;

pub(super) struct LetterPacing<'a> {
    server: &'a Server,
    meters: &'a Meters,
    writer: Session,
}

impl<'a> LetterPacing<'a> {
    pub(super) fn new(server: &'a Server, meters: &'a Meters, settings: &DeadLetterSettings) -> Self {
        let writer = settings.owner.as_ref().map_or_else(Delegation::node, Delegation::of_owner);
        Self { server, meters, writer: writer.session() }
    }

    pub(super) fn user(&self) -> &str {
        self.writer.user()
    }

    /// Returns how long the next dead letter has to wait to stay within the produce quota.
    pub(super) fn wait(&self) -> Duration {
        self.charge(0)
    }

    /// Charges a dead letter to the quota and returns `true`, unless the letter has to wait.
    pub(super) fn admit(&self, bytes: usize) -> bool {
        let is_admitted = self.wait().is_zero();
        if is_admitted {
            self.charge(bytes);
        }
        is_admitted
    }

    fn charge(&self, bytes: usize) -> Duration {
        let quotas = &self.server.image().security.quotas;
        let client = (self.user(), LETTER_CLIENT_ID);
        let now = self.server.cluster().clocks().uptime();
        let charged = self.meters.charge_client(quotas, client, QuotaKey::ProducerByteRate, bytes as f64, now);
        charged.map_or(Duration::ZERO, |(wait, _rate)| wait)
    }
}

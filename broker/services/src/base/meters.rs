//! Measures what clients use of their quotas.

use std::collections::HashMap;
use std::time::Duration;

use highwater_core::controller::security::quotas::{Entity, QuotaKey, Quotas};
use parking_lot::Mutex;

/// The burst that a client may use at once after a pause, as a duration at its quota's rate. Kafka similarly averages
/// over eleven windows of one second.
pub const BURST: Duration = Duration::from_secs(10);
/// Number of quota meters at which idle ones are removed for the first time.
const METERS: usize = 1024;
/// Upper limit of the time for which a client has to wait after exceeding a quota, in seconds.
const LONGEST_DEBT: f64 = 1e9;

/// The quota meters of all recently active clients. Idle meters are removed, so memory is bounded by the active
/// clients.
pub struct Meters(Mutex<Active>);

struct Active {
    meters: HashMap<(Entity, QuotaKey), Meter>,
    /// Number of meters at which idle ones are removed.
    cleaned_at: usize,
}

/// A rate limiter for one quota. It stores the time, in seconds, at which all past use is paid for at its rate.
#[derive(Clone, Copy)]
struct Meter {
    free_at: f64,
    rate: f64,
}

impl Default for Meters {
    fn default() -> Self {
        Self(Mutex::new(Active { meters: HashMap::new(), cleaned_at: METERS }))
    }
}

impl Meters {
    /// Charges a user and its client id, if they have this quota. Returns for how long they have to wait, and their rate.
    pub fn charge_client(
        &self,
        quotas: &Quotas,
        (user, client_id): (&str, &str),
        key: QuotaKey,
        used: f64,
        now: Duration,
    ) -> Option<(Duration, f64)> {
        let (entity, rate) = quotas.of_client(user, client_id, key)?;
        Some((self.charge((entity, key), rate, used, now), rate))
    }

    /// Charges `used` to a quota, and returns how long the client has to wait to stay within `rate`. `now` counts from
    /// any fixed time.
    pub fn charge(&self, who: (Entity, QuotaKey), rate: f64, used: f64, now: Duration) -> Duration {
        let now = now.as_secs_f64();
        let earliest = now - BURST.as_secs_f64();
        let mut active = self.0.lock();
        if active.meters.len() >= active.cleaned_at {
            active.meters.retain(|_, meter| meter.free_at > earliest);
            active.cleaned_at = METERS.max(active.meters.len() * 2);
        }
        let meter = active.meters.entry(who).or_insert(Meter { free_at: earliest, rate });
        // After a change of the quota, the debt is paid at the new rate.
        let debt = (meter.free_at - now) * (meter.rate / rate).min(LONGEST_DEBT);
        let debt = (debt.max(-BURST.as_secs_f64()) + used / rate).min(LONGEST_DEBT);
        *meter = Meter { free_at: now + debt, rate };
        Duration::from_secs_f64(debt.max(0.0))
    }
}

#[cfg(test)]
mod tests {
    use highwater_core::controller::security::quotas::Name;

    use super::*;

    fn user(name: &str) -> (Entity, QuotaKey) {
        let entity = Entity { user: Some(Name::Only(name.to_owned())), ..Entity::default() };
        (entity, QuotaKey::ProducerByteRate)
    }

    fn at(seconds: f64) -> Duration {
        Duration::from_secs_f64(100.0 + seconds)
    }

    #[test]
    fn a_client_gets_a_burst_and_then_its_rate() {
        let meters = Meters::default();
        assert_eq!(meters.charge(user("a"), 10.0, 100.0, at(0.0)), Duration::ZERO);
        assert_eq!(meters.charge(user("a"), 10.0, 50.0, at(0.0)), Duration::from_secs(5));
        assert_eq!(meters.charge(user("b"), 10.0, 0.0, at(0.0)), Duration::ZERO);
        assert_eq!(meters.charge(user("a"), 10.0, 0.0, at(4.0)), Duration::from_secs(1));
        // A client that always waits gets exactly the rate.
        let (mut now, mut used) = (5.0, 0.0_f64);
        while now < 1005.0 {
            used += 7.0;
            now += meters.charge(user("a"), 10.0, 7.0, at(now)).as_secs_f64();
        }
        assert!((used / 1000.0 - 10.0).abs() < 0.1, "{used}");
    }

    #[test]
    fn a_raised_quota_shortens_the_debt() {
        let meters = Meters::default();
        assert!(meters.charge(user("a"), 1.0, 1_000_000.0, at(0.0)) > Duration::from_secs(900_000));
        assert!(meters.charge(user("a"), 1_000_000.0, 0.0, at(0.0)) < Duration::from_secs(1));
    }

    #[test]
    fn idle_meters_are_removed() {
        let meters = Meters::default();
        for number in 0..100 * METERS {
            meters.charge(user(&number.to_string()), 10.0, 1.0, at(number as f64));
        }
        assert!(meters.0.lock().meters.len() <= METERS);
    }
}

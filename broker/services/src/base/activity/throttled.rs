//! The metric that names throttled clients, in a bounded number of series.

use std::collections::BTreeMap;
use std::time::Duration;

use super::client::ClientName;
use super::limits::{THROTTLED_SERIES, THROTTLED_SERIES_MS};
use crate::base::page::{Page, escape_label};

const METRIC: &str = "highwater_client_throttled_seconds_total";
/// The user in the series of all clients that have none of their own.
const OTHERS: &str = "(others)";

/// The time for which clients were throttled, by user, client id and quota.
#[derive(Default)]
pub(super) struct ThrottledClients(BTreeMap<(String, String, &'static str), ThrottledTime>);

#[derive(Default)]
struct ThrottledTime {
    sum: Duration,
    last_ms: u64,
}

impl ThrottledClients {
    pub(super) fn add(&mut self, client: &ClientName, quota: &'static str, time: Duration, now_ms: u64) {
        let mut key = (client.user.clone(), client.client_id.clone(), quota);
        if self.0.len() >= THROTTLED_SERIES && !self.0.contains_key(&key) {
            self.0.retain(|_, throttled| now_ms < throttled.last_ms + THROTTLED_SERIES_MS);
            if self.0.len() >= THROTTLED_SERIES {
                key = (OTHERS.to_owned(), String::new(), quota);
            }
        }

        let throttled = self.0.entry(key).or_default();
        throttled.sum += time;
        throttled.last_ms = now_ms;
    }

    pub(super) fn write(&self, page: &mut Page) {
        page.family(METRIC, "counter", "Time for which a quota has throttled a client.");
        for ((user, client_id, quota), throttled) in &self.0 {
            let user = escape_label(user);
            let client_id = escape_label(client_id);
            let labels = format!("user=\"{user}\",client_id=\"{client_id}\",quota=\"{quota}\"");
            page.sample(METRIC, &labels, throttled.sum.as_secs_f64());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    #[test]
    fn series_are_bounded_and_idle_ones_make_room() {
        let name = |client_id: &str| ClientName::new("ann", client_id, Ipv4Addr::LOCALHOST.into());
        let mut clients = ThrottledClients::default();
        for number in 0..3 * THROTTLED_SERIES {
            clients.add(&name(&number.to_string()), "q", Duration::from_secs(1), 0);
        }
        assert_eq!(clients.0.len(), THROTTLED_SERIES + 1);

        clients.add(&name("a\"\n"), "q", Duration::from_secs(2), THROTTLED_SERIES_MS);
        let mut page = Page::default();
        clients.write(&mut page);
        let expected = format!(r#"{METRIC}{{user="ann",client_id="a\"\n",quota="q"}} 2"#);
        assert_eq!(page.0.lines().skip(2).collect::<Vec<_>>(), [expected.as_str()]);
    }
}

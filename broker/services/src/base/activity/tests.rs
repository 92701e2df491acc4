//! The tables stay within their limits, and keep the rows that matter.

use std::net::Ipv4Addr;

use highwater_protocol::message::DescribeActivityResponse;

use super::*;

const HOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
const TOPIC: Uuid = Uuid::from_u128(1);

fn write(activity: &Activity, client: &ActiveClient, topic_id: Uuid, bytes: u64) {
    activity.count_request(client);
    activity.count_client_traffic(client, Direction::In, topic_id, bytes);
    activity.count_partition_traffic(Direction::In, Volume { topic_id, partition: 0, bytes, records: 1 });
}

fn report(activity: &Activity, topic: Option<(Uuid, &str)>, user: Option<&str>) -> DescribeActivityResponse {
    let topic_name = |topic_id: Uuid| (topic_id == TOPIC).then(|| "orders".to_owned());
    activity.report(&ActivityFilter { topic, user, topic_name: &topic_name, may_describe: &|_| true })
}

#[test]
fn one_time_ids_do_not_push_out_a_busy_client_and_count_as_others() {
    let activity = Activity::default();
    let busy = activity.client("ann", "busy", HOST);
    write(&activity, &busy, TOPIC, 1_000_000);
    for number in 0..3 * CLIENTS {
        write(&activity, &activity.client("bob", &number.to_string(), HOST), TOPIC, 1);
    }
    assert!(activity.clients.lock().len() <= CLIENTS);
    assert!(busy.is_current("ann", "busy"));

    for topic in [None, Some((TOPIC, "orders"))] {
        let all = report(&activity, topic, None);
        assert_eq!((all.clients[0].client.client_id.as_str(), all.clients[0].topic.as_str()), ("busy", "orders"));
        let listed: i64 = all.clients.iter().map(|client| client.usage.bytes_in).sum();
        assert_eq!(listed + all.others.bytes_in, 1_000_000 + 3 * CLIENTS as i64);
    }
    let of_ann = report(&activity, None, Some("ann"));
    assert_eq!((of_ann.clients.len(), of_ann.topics[0].usage.bytes_in, of_ann.others.bytes_in), (1, 1_000_000, 0));
}

#[test]
fn the_topics_of_clients_are_bounded_and_hidden_ones_are_not_reported() {
    let activity = Activity::default();
    let client = activity.client("ann", "wide", HOST);
    write(&activity, &client, TOPIC, 1_000_000);
    for number in 0..2 * CLIENT_TOPICS {
        write(&activity, &client, Uuid::from_u128(2 + number as u128), 1);
    }
    assert!(client.history.lock().as_ref().is_some_and(|history| history.topics.len() <= CLIENT_TOPICS));

    let all = report(&activity, None, None);
    assert_eq!((all.clients[0].topic.as_str(), all.topics.len(), all.partitions.len()), ("orders", 1, 1));
}

#[test]
fn long_ids_are_cut_between_characters() {
    let activity = Activity::default();
    let long = "€".repeat(1000);
    let client = activity.client("ann", &long, HOST);
    assert_eq!(client.name.client_id, "€".repeat(42));
    assert!(client.is_current("ann", &long) && !client.is_current("bob", &long));
}

#[test]
fn the_log_is_limited_for_each_client_and_in_total() {
    let activity = Activity::default();
    let may_log = |number: usize, now_ms: u64| {
        let client = activity.client("ann", &number.to_string(), HOST);
        activity.may_log(&client, |history| &mut history.rejection_logged_ms, now_ms)
    };
    assert!(may_log(0, 0));
    assert!(!may_log(0, LOG_PERIOD_MS - 1));
    assert_eq!((1..100).filter(|number| may_log(*number, 0)).count(), LOG_LINES - 1);
    assert!(may_log(0, LOG_PERIOD_MS));
}

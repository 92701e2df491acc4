//! Commands about push subscriptions.

use std::fmt::Write as _;
use std::net::Ipv4Addr;

use highwater_core::controller::subscriptions::{Edit, Edited, Owner, SECRET_BYTES, SUBSCRIPTIONS, not_found};
use highwater_core::controller::{Request, forward};
use highwater_core::rejection::Rejection;
use highwater_protocol::message::alter_subscriptions_request::AlteredSetting;
use uuid::Uuid;

use super::TestController;
use crate::transcript::Command;

/// Runs a command of this file. Returns `None` if there is none of that name.
pub(super) fn run(bench: &mut TestController, command: &Command<'_>, parts: &[Command<'_>]) -> Option<String> {
    let (name, image) = (parts[0].name, bench.image());
    Some(match command.name {
        // `subscribe NAME [by=USER] SETTING=VALUE…`. All parts are made from the same image, as on different nodes.
        "subscribe" | "alter-subscription" => {
            let edits: Vec<_> = parts.iter().map(|part| edited(bench, command.name == "subscribe", part)).collect();
            let mut out = String::new();
            for edit in edits {
                out += &edit.map_or_else(|why| why, |edited| store(bench, edited));
            }
            out
        }
        "pause" | "resume" => {
            let subscription = image.subscription(name).expect("a subscription").with_paused(command.name == "pause");
            bench.decide(Request::PutSubscription(Box::new(subscription)))
        }
        "unsubscribe" => {
            let named = command.number("id").map(|id| Uuid::from_u128(u128::try_from(id).expect("an id")));
            let id = named.or(image.subscription(name).map(|subscription| subscription.id)).unwrap_or_default();
            bench.decide(Request::DeleteSubscription { name: name.to_owned(), id })
        }
        "subscriptions" => image_text(bench, command.has("defaults")),
        _ => return None,
    })
}

fn edited(bench: &mut TestController, creates: bool, part: &Command<'_>) -> Result<Edited, String> {
    let pairs = part.words.iter().map(|word| word.split_once('=').expect("SETTING=VALUE"));
    let setting = |(name, value): (&str, &str)| AlteredSetting { name: name.to_owned(), value: Some(value.to_owned()) };
    let settings: Vec<_> = pairs.filter(|(name, _)| *name != "by").map(setting).collect();
    let principal = format!("User:{}", part.value("by").unwrap_or("ann"));
    let owner =
        Owner { principal, address: Ipv4Addr::new(10, 0, 0, 7).into(), is_administrator: false, has_token: false };
    let (id, image) = (bench.draw(), bench.image());
    let edit = Edit { settings: &settings, owner, key: [id.as_bytes()[15]; SECRET_BYTES], now_ms: 5 };

    let edited = match image.subscription(part.name) {
        _ if creates => edit.create(&image, part.name, id),
        Some(old) => edit.alter(&image, old),
        None => Err(not_found(part.name)),
    };
    edited.map_err(|Rejection { code, message }| format!("{code}: {message}\n"))
}

/// Sends the request twice, as a node does that has missed the answer.
fn store(bench: &mut TestController, Edited { subscription, secret, changed }: Edited) -> String {
    let request = Request::PutSubscription(Box::new(subscription));
    assert!(!format!("{request:?}").contains("whsec_"), "no request prints its secret");
    let forwarded = forward::decode(&forward::encode(request.clone()), &mut Uuid::nil, &bench.fixed).expect("decodes");
    assert_eq!(forwarded, request);

    let reply = bench.decide(request);
    let entries = bench.log.len();
    assert_eq!((bench.decide(forwarded), bench.log.len()), (reply.clone(), entries), "a repetition changes nothing");
    format!("changed {changed:?}{}\n{reply}", if secret.is_some() { ", new secret" } else { "" })
}

fn image_text(bench: &TestController, has_defaults: bool) -> String {
    let mut out = String::new();
    for subscription in bench.image().subscriptions() {
        let (name, id, revision) = (&subscription.name, subscription.id.as_u128(), subscription.revision);
        let paused = if subscription.is_paused { " paused" } else { "" };
        writeln!(out, "{name} id {id} revision {revision} of {}{paused}", subscription.owner.principal).expect("text");
        for setting in subscription.describe().into_iter().filter(|setting| has_defaults || !setting.is_default) {
            let none = if setting.is_secret { "(secret)" } else { "(none)" };
            writeln!(out, "  {} {}", setting.name, setting.value.as_deref().unwrap_or(none)).expect("text");
        }
        if let Some((_, until_ms)) = subscription.replaced_key() {
            writeln!(out, "  the replaced secret signs until {until_ms}").expect("text");
        }
    }
    out
}

#[test]
fn subscriptions_and_their_settings_are_limited() {
    let mut bench = TestController::large();
    let mut subscribe = |settings: String| bench.run_for_each("subscribe", &format!("s {settings}"), 0..1);
    let numbered = |part: &str, count: usize| (0..count).map(|n| part.replace('#', &n.to_string())).collect::<String>();
    for (settings, expected) in [
        (format!("url=http://a topics={}", numbered("t#,", 101)), "topics has 101 names, and the limit is 100"),
        (format!("url=http://a topics=t {}", numbered("headers.h#=1 ", 33)), "33 headers, and the limit is 32"),
        (format!("url=http://a topics=t {}", numbered("filter.key.#=1 ", 17)), "17 filters, and the limit is 16"),
        (format!("url=http://a topics=t {}", numbered("filter.key.#= ", 199)), "201 settings, and the limit is 200"),
        (format!("topics=t url=http://a/{}", "x".repeat(8184)), "url has 8193 bytes, and the limit is 8192"),
        (numbered(&format!("headers.h#={} ", "x".repeat(8000)), 4), "together, and the limit is 32000"),
    ] {
        let printed = subscribe(settings);
        assert!(printed.contains(expected), "{printed}");
    }

    let printed = bench.run_for_each("subscribe", "s# url=http://a topics=t", 0..SUBSCRIPTIONS + 1);
    assert_eq!(printed.matches("1000 subscriptions, which is the limit").count(), 1);
    assert_eq!(bench.image().subscriptions().count(), SUBSCRIPTIONS);
}

/// A team retries dead letters with further subscriptions, and lets the last one write to the first topic.
#[test]
fn dead_letters_cannot_go_round() {
    let mut bench = TestController::large();
    for settings in ["a topics=t dead_letter=u", "b topics=u dead_letter=v", "d topics=v dead_letter=w"] {
        bench.run_for_each("subscribe", &format!("{settings} url=http://a"), 0..1);
    }
    let printed = bench.run_for_each("subscribe", "c topics=v dead_letter=t url=http://a", 0..1);
    assert!(printed.contains("lead its records back to v"), "{printed}");
    assert_eq!(bench.image().subscriptions().count(), 3);
}

/// 1,000 subscriptions on 1,000 partitions were allowed, and would have taken gigabytes.
#[test]
fn the_partitions_of_all_subscriptions_are_limited() {
    let mut bench = TestController::large();
    bench.run_for_each("create", "t partitions=1000", 0..1);
    let printed = bench.run_for_each("subscribe", "s# url=http://a topics=t", 0..101);
    assert_eq!(printed.matches("would have 101000 partitions, and the limit is 100000").count(), 1, "{printed}");
    assert_eq!(bench.image().subscriptions().count(), 100);
    assert_eq!(bench.run_for_each("pause", "s#", 0..1), "accepted\n");
}

//! The settings of a subscription: their names, defaults and limits. Nothing else parses them.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use highwater_filter::{CONDITIONS, Filter, KINDS};
use http::{HeaderName, HeaderValue, Uri};

use super::endpoint::{SigningKey, parse_header, parse_url};
use crate::config::Settings;
use crate::controller::topics::{check_topic_name, is_internal};
use crate::rejection::Rejection;

/// The setting with the endpoint.
pub const URL: &str = "url";
/// The setting that takes the place of [`URL`] if the endpoint's address is a credential.
pub const SECRET_URL: &str = "secret_url";
/// The setting that says where new topics of a subscription begin.
pub const START: &str = "start";
pub(super) const TOPICS: &str = "topics";
pub(super) const SECRET: &str = "secret";
/// What the settings for fixed headers begin with.
pub(super) const HEADERS: &str = "headers.";
const FILTER: &str = "filter.";
const MAX_RECORDS: &str = "batch.max_records";
pub(super) const DEAD_LETTER: &str = "dead_letter";
const EXHAUSTED: &str = "exhausted";
const FORMAT: &str = "format";
const AS: &str = "as";

const MAX_TOPICS: usize = 100;
const MAX_HEADERS: usize = 32;
/// Length limit of a setting's name. `VALUE_BYTES` limits each value except the list of topics, and `TOTAL_BYTES`
/// limits all settings together.
const NAME_BYTES: usize = 128;
const VALUE_BYTES: usize = 8192;
const TOTAL_BYTES: usize = 32_000;
const DAY_MS: i64 = 24 * 60 * 60 * 1000;
/// The allowed range for the number of unfinished records that a subscription has in one partition. It is limited
/// because each save of the queue contains all of them.
const WINDOWS: RangeInclusive<usize> = 2000..=4000;

/// The settings with a fixed name, and their defaults.
const DEFAULTS: [(&str, Option<&str>); 20] = [
    (TOPICS, None),
    (URL, None),
    (START, Some("latest")),
    ("isolation", Some("read_committed")),
    (MAX_RECORDS, Some("100")),
    ("batch.max_bytes", Some("1048576")),
    ("batch.window_ms", Some("0")),
    ("order", Some("key")),
    ("lanes", Some("8")),
    ("timeout_ms", Some("30000")),
    ("retry.max", Some("10")),
    ("retry.min_ms", Some("1000")),
    ("retry.max_ms", Some("600000")),
    ("max_age_ms", None),
    (EXHAUSTED, Some("block")),
    (DEAD_LETTER, None),
    ("partial", Some("false")),
    (FORMAT, Some("json")),
    (AS, None),
    (SECRET, None),
];
/// The settings whose values are words in any letter case.
const WORDS: [&str; 6] = ["isolation", "order", EXHAUSTED, "partial", FORMAT, AS];
const CURLY_QUOTES: [char; 5] = ['“', '”', '„', '‘', '’'];

/// How a subscription delivers its records.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeliverySettings {
    /// The endpoint.
    pub url: Uri,
    /// Whether records of aborted transactions are left out, and those of open ones held back.
    pub reads_committed: bool,
    /// Maximum number of records in one request.
    pub max_records: usize,
    /// Maximum size of the body of a request with more than one record.
    pub max_bytes: usize,
    /// How long a record waits for others that fill its batch.
    pub window_ms: i64,
    /// Which records must not overtake each other.
    pub order: Order,
    /// Maximum number of concurrent requests for one partition.
    pub lanes: usize,
    /// Time limit of a request.
    pub timeout_ms: i64,
    /// How failed records are tried again.
    pub retry: Retry,
    /// The age at which a record is given up.
    pub max_age_ms: Option<i64>,
    /// What happens to a record without attempts left.
    pub exhausted: Exhausted,
    /// The topic for dead letters.
    pub dead_letter: Option<String>,
    /// Whether an answer names the records that failed.
    pub is_partial: bool,
    /// What a request looks like.
    pub format: PayloadFormat,
    /// Whether keys and values that name a schema are decoded, for the filter and for the requests.
    pub decodes: bool,
    /// The key for signatures.
    pub key: SigningKey,
    /// Fixed headers.
    pub headers: Vec<(HeaderName, HeaderValue)>,
    /// The kind and the text of each condition.
    conditions: Vec<(&'static str, String)>,
}

/// Which records must not overtake each other.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Order {
    /// Records with the same key stay in order.
    Key,
    /// All records of a partition stay in order.
    Partition,
    /// Records may be delivered in any order.
    None,
}

/// How failed records are tried again.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Retry {
    /// Maximum number of retries after the first attempt, or `None` for no limit.
    pub max: Option<u32>,
    /// The back-off after the first failure. It doubles with each further one.
    pub min_ms: i64,
    /// The longest back-off.
    pub max_ms: i64,
}

/// What happens to a record without attempts left.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Exhausted {
    /// The record becomes a dead letter.
    DeadLetter,
    /// The record is retried without limit, each time after the longest back-off.
    Block,
    /// The record is dropped and counted.
    Drop,
}

/// What a request looks like.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PayloadFormat {
    /// A batch of records as JSON.
    Json,
    /// One record, in the binary mode of CloudEvents.
    CloudEvents,
}

/// A setting, as users may see it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SettingValue {
    /// Its name.
    pub name: String,
    /// The value in force, unless there is none or it is secret.
    pub value: Option<String>,
    /// Whether the setting has its default, because nobody has set it.
    pub is_default: bool,
    /// Whether the setting is write-only: its value can be replaced, but never read.
    pub is_secret: bool,
}

impl DeliverySettings {
    pub(super) fn parse(given: &Settings) -> Result<Self, String> {
        check_sizes(given)?;
        let topics = topics_of(given);
        check_topics(&topics)?;

        let url = endpoint(given)?;
        let order =
            word(given, "order", &[("key", Order::Key), ("partition", Order::Partition), ("none", Order::None)])?;
        let lanes = size(given, "lanes", 1..=64)?;
        let outcomes = [("dead_letter", Exhausted::DeadLetter), ("block", Exhausted::Block), ("drop", Exhausted::Drop)];
        let headers = given.iter().filter_map(|(name, value)| Some(parse_header(name.strip_prefix(HEADERS)?, value)));
        let settings = Self {
            url,
            reads_committed: word(given, "isolation", &[("read_committed", true), ("read_uncommitted", false)])?,
            max_records: size(given, MAX_RECORDS, 1..=2000)?,
            max_bytes: size(given, "batch.max_bytes", 1..=6 << 20)?,
            window_ms: number(given, "batch.window_ms", 0..=300_000)?,
            order,
            lanes: if order == Order::Partition { 1 } else { lanes },
            timeout_ms: number(given, "timeout_ms", 1000..=900_000)?,
            retry: Retry::parse(given)?,
            max_age_ms: optional_number(given, "max_age_ms", 1000..=3650 * DAY_MS)?,
            exhausted: word(given, EXHAUSTED, &outcomes)?,
            dead_letter: given.get(DEAD_LETTER).cloned(),
            is_partial: word(given, "partial", &[("true", true), ("false", false)])?,
            format: word(given, FORMAT, &[("json", PayloadFormat::Json), ("cloudevents", PayloadFormat::CloudEvents)])?,
            decodes: given.contains_key(AS) && word(given, AS, &[("schema", true)])?,
            key: SigningKey::parse(given.get(SECRET).map_or("", String::as_str))?,
            headers: headers.collect::<Result<_, _>>()?,
            conditions: conditions(given)?,
        };

        settings.check_dead_letters(&topics)?;
        settings.check_format(given)?;
        settings.check_giving_up()?;
        Ok(settings)
    }

    /// Returns the filter. Records that do not match it count as done.
    pub fn filter(&self) -> Filter {
        let mut filter = Filter::default();
        for (kind, text) in &self.conditions {
            filter.add(kind, text).expect("the settings were checked");
        }
        filter
    }

    /// Returns the maximum number of unfinished records in one partition: a full batch for each concurrent request,
    /// clamped to the allowed range.
    pub fn window(&self) -> usize {
        (self.max_records * self.lanes).clamp(*WINDOWS.start(), *WINDOWS.end())
    }

    fn check_dead_letters(&self, topics: &[String]) -> Result<(), String> {
        match (&self.dead_letter, self.exhausted) {
            (None, Exhausted::DeadLetter) => Err("exhausted=dead_letter: name a topic in dead_letter".to_owned()),
            (None, _) => Ok(()),
            (Some(_), Exhausted::Drop) => {
                Err("exhausted=drop writes no dead letters: remove it, or dead_letter".to_owned())
            }
            (Some(topic), _) if topics.contains(topic) => {
                Err(format!("dead_letter={topic}: the subscription would get its own dead letters: name another topic"))
            }
            (Some(topic), _) => check_topic(DEAD_LETTER, topic),
        }
    }

    fn check_giving_up(&self) -> Result<(), String> {
        if self.retry.max.is_none() && self.max_age_ms.is_none() && self.exhausted != Exhausted::Block {
            let message = "retry.max=-1 gives up no record, so dead_letter and exhausted have no effect: set a limit, or max_age_ms";
            return Err(message.to_owned());
        }
        Ok(())
    }

    fn check_format(&self, given: &Settings) -> Result<(), String> {
        if self.format != PayloadFormat::CloudEvents {
            return Ok(());
        }

        if self.is_partial || self.max_records > 1 {
            return Err(format!(
                "format=cloudevents sends one record in each request: remove partial and {MAX_RECORDS}"
            ));
        }
        for name in ["batch.window_ms", "batch.max_bytes"] {
            let is_default = value_of(given, name) == value_of(&Settings::new(), name);
            if !is_default {
                return Err(format!("format=cloudevents sends one record in each request: remove {name}"));
            }
        }
        Ok(())
    }
}

impl Retry {
    fn parse(given: &Settings) -> Result<Self, String> {
        let max = u32::try_from(number(given, "retry.max", -1..=10_000)?).ok();
        let min_ms = number(given, "retry.min_ms", 1..=DAY_MS)?;
        let max_ms = number(given, "retry.max_ms", 1..=DAY_MS)?;
        if min_ms > max_ms {
            return Err(format!("retry.min_ms={min_ms} is above retry.max_ms={max_ms}: set both"));
        }
        Ok(Self { max, min_ms, max_ms })
    }

    /// Whether a record that has failed `failures` times has no attempts left.
    pub fn is_exhausted(self, failures: u32) -> bool {
        self.max.is_some_and(|max| failures > max)
    }

    /// Returns the back-off after `failures` failed attempts, without jitter.
    pub fn backoff_ms(self, failures: u32) -> i64 {
        self.min_ms.saturating_mul(1 << failures.saturating_sub(1).min(32)).min(self.max_ms)
    }
}

/// Whether the value of a setting may be shown. The value of an unknown setting is hidden, because it may be a secret
/// under a misspelt name.
pub fn is_public_setting(name: &str) -> bool {
    is_known(name) && name != SECRET && name != SECRET_URL && !name.starts_with(HEADERS)
}

/// Returns a setting in the form in which it is stored. An empty value is none.
pub(super) fn normalized(name: &str, value: Option<&str>) -> Result<(String, Option<String>), String> {
    let name = name.trim().to_ascii_lowercase();
    if name.len() > NAME_BYTES {
        return Err(format!("the name of a setting has {} bytes, and the limit is {NAME_BYTES}", name.len()));
    }
    if !is_known(&name) {
        return Err(unknown(&name));
    }

    let value = match value {
        // The spaces around a text are part of it.
        Some(value) if name.starts_with(FILTER) => value.to_owned(),
        Some(value) if name == TOPICS => {
            let topics: BTreeSet<&str> = value.split(',').map(str::trim).filter(|topic| !topic.is_empty()).collect();
            Vec::from_iter(topics).join(",")
        }
        Some(value) if WORDS.contains(&name.as_str()) => value.trim().to_ascii_lowercase(),
        // The letters in a time, such as 5M, are not ours to change.
        Some(value) if name == START && !value.contains(|character: char| character.is_ascii_digit()) => {
            value.trim().to_ascii_lowercase()
        }
        Some(value) => value.trim().to_owned(),
        None => String::new(),
    };
    Ok((name, Some(value).filter(|value| !value.is_empty())))
}

fn endpoint(given: &Settings) -> Result<Uri, String> {
    match (given.get(URL), given.get(SECRET_URL)) {
        (Some(url), None) => parse_url(URL, url),
        (None, Some(url)) => parse_url(SECRET_URL, url),
        (None, None) => Err("url is missing: name the endpoint, as in https://billing.example/orders".to_owned()),
        (Some(_), Some(_)) => Err(format!(
            "url would be shown to all who see the subscription, but its URL is secret: set only {SECRET_URL} \
             (--url-file or --url-env), or unset {SECRET_URL} in the same change"
        )),
    }
}

/// Returns the URL, whether or not it is secret.
pub(super) fn url_of(given: &Settings) -> Option<&String> {
    given.get(URL).or(given.get(SECRET_URL))
}

pub(super) fn topics_of(given: &Settings) -> Vec<String> {
    given.get(TOPICS).into_iter().flat_map(|topics| topics.split(',')).map(str::to_owned).collect()
}

/// Returns the value in force of a setting.
pub(super) fn value_of<'a>(given: &'a Settings, name: &str) -> Option<&'a str> {
    match (given.get(name), name) {
        (Some(value), _) => Some(value),
        (None, EXHAUSTED) if given.contains_key(DEAD_LETTER) => Some("dead_letter"),
        (None, MAX_RECORDS) if value_of(given, FORMAT) == Some("cloudevents") => Some("1"),
        (None, _) => DEFAULTS.iter().find(|(known, _)| *known == name)?.1,
    }
}

pub(super) fn describe(given: &Settings) -> Vec<SettingValue> {
    let fixed = DEFAULTS.iter().map(|(name, _)| *name);
    let further = given.keys().map(String::as_str).filter(|name| !has_fixed_name(name));

    let mut values = Vec::new();
    for name in fixed.chain(further) {
        let is_secret = !is_public_setting(name);
        values.push(SettingValue {
            name: name.to_owned(),
            value: if is_secret { None } else { value_of(given, name).map(str::to_owned) },
            is_default: !given.contains_key(name),
            is_secret,
        });
    }
    values
}

fn has_fixed_name(name: &str) -> bool {
    DEFAULTS.iter().any(|(known, _)| *known == name)
}

fn is_known(name: &str) -> bool {
    has_fixed_name(name) || name == SECRET_URL || name.starts_with(HEADERS) || filter_kind(name).is_some()
}

fn unknown(name: &str) -> String {
    let fixed: Vec<&str> = DEFAULTS.iter().map(|(name, _)| *name).collect();
    let filters = KINDS.join(", filter.");
    format!(
        "unknown setting {name}: a subscription has {}, {SECRET_URL}, headers.NAME, filter.{filters}",
        fixed.join(", ")
    )
}

/// Returns the kind of condition of a setting such as `filter.where` or `filter.where.2`.
fn filter_kind(name: &str) -> Option<&'static str> {
    let kind = name.strip_prefix(FILTER)?.split('.').next()?;
    KINDS.iter().copied().find(|known| *known == kind)
}

fn conditions(given: &Settings) -> Result<Vec<(&'static str, String)>, String> {
    let mut conditions: Vec<(&str, String)> = Vec::new();
    for (name, text) in given {
        let Some(kind) = filter_kind(name) else { continue };
        let wrong = |why: &str| format!("{name}={text:.200}: {why}");
        let suffix = name.splitn(3, '.').nth(2);
        if suffix.is_some_and(|suffix| !suffix.bytes().all(|byte| byte.is_ascii_digit())) {
            return Err(wrong(
                "only a number may follow the kind, as in filter.header=type=order and filter.header.2=region=eu",
            ));
        }
        Filter::default().add(kind, text).map_err(wrong)?;
        if let Some(why) = likely_mistake(kind, text) {
            return Err(wrong(why));
        }
        if kind == "key" && conditions.iter().any(|(other, key)| *other == kind && key != text) {
            return Err(wrong("all filters must match, and a record has one key: create a subscription for each"));
        }
        conditions.push((kind, text.clone()));
    }
    if conditions.len() > CONDITIONS {
        return Err(format!("the subscription has {} filters, and the limit is {CONDITIONS}", conditions.len()));
    }
    Ok(conditions)
}

fn is_quote(character: char) -> bool {
    character == '"' || character == '\'' || CURLY_QUOTES.contains(&character)
}

/// Returns a hint if a filter condition is valid but probably does not match what its author intended. This matters
/// because records that do not match count as done.
fn likely_mistake(kind: &str, text: &str) -> Option<&'static str> {
    match kind {
        "where" => {
            let value = text.rsplit(['=', '<', '>']).next()?.trim();
            if value.starts_with(CURLY_QUOTES) {
                return Some("write straight quotes");
            }
            let is_foreign = ["True", "TRUE", "False", "FALSE", "Null", "NULL", "None"].contains(&value);
            is_foreign.then_some("write true, false or null, or put a text in quotes")
        }
        _ if text.contains(char::is_control) => Some("it has a line break or another control character: remove it"),
        "key" => (text.trim() != text).then_some("remove the spaces around the key"),
        "header" => {
            let (name, value) = text.split_once('=').unwrap_or((text, ""));
            let has_wrong_name = name.is_empty() || name.contains(char::is_whitespace) || name.contains(is_quote);
            let has_wrong_value = value.trim() != value || value.starts_with(is_quote) || value.starts_with('=');
            let has_colon = name == text && name.contains(':');
            (has_wrong_name || has_wrong_value || has_colon)
                .then_some("write NAME=VALUE or NAME, without quotes or spaces around them")
        }
        _ => None,
    }
}

fn check_sizes(given: &Settings) -> Result<(), String> {
    if let Some(name) = given.keys().find(|name| !is_known(name)) {
        return Err(unknown(name));
    }
    if let Some((name, value)) = given.iter().find(|(name, value)| *name != TOPICS && value.len() > VALUE_BYTES) {
        return Err(format!("{name} has {} bytes, and the limit is {VALUE_BYTES}", value.len()));
    }
    let headers = given.keys().filter(|name| name.starts_with(HEADERS)).count();
    if headers > MAX_HEADERS {
        return Err(format!("the subscription has {headers} headers, and the limit is {MAX_HEADERS}"));
    }
    let bytes: usize = given.iter().map(|(name, value)| name.len() + value.len()).sum();
    if bytes > TOTAL_BYTES {
        return Err(format!("the settings have {bytes} bytes together, and the limit is {TOTAL_BYTES}"));
    }
    Ok(())
}

fn check_topics(topics: &[String]) -> Result<(), String> {
    match topics.len() {
        0 => Err("topics is missing: name at least one topic".to_owned()),
        1..=MAX_TOPICS => topics.iter().try_for_each(|topic| check_topic(TOPICS, topic)),
        count => Err(format!("topics has {count} names, and the limit is {MAX_TOPICS}: use several subscriptions")),
    }
}

fn check_topic(setting: &str, topic: &str) -> Result<(), String> {
    check_topic_name(topic).map_err(|Rejection { message: why, .. }| format!("{setting}: {why}"))?;
    if is_internal(topic) {
        return Err(format!("{setting}: {topic} is an internal topic: name another one"));
    }
    Ok(())
}

fn number(given: &Settings, name: &str, range: RangeInclusive<i64>) -> Result<i64, String> {
    let text = value_of(given, name).unwrap_or_default();
    let number = text.parse().ok().filter(|number| range.contains(number));
    number.ok_or_else(|| format!("{name}={text:.100}: write a whole number from {} to {}", range.start(), range.end()))
}

fn optional_number(given: &Settings, name: &str, range: RangeInclusive<i64>) -> Result<Option<i64>, String> {
    if !given.contains_key(name) {
        return Ok(None);
    }
    number(given, name, range).map(Some)
}

fn size(given: &Settings, name: &str, range: RangeInclusive<i64>) -> Result<usize, String> {
    number(given, name, range).map(|number| usize::try_from(number).expect("the range has only sizes"))
}

fn word<T: Copy>(given: &Settings, name: &str, words: &[(&str, T)]) -> Result<T, String> {
    let text = value_of(given, name).unwrap_or_default();
    if let Some((_, meaning)) = words.iter().find(|(word, _)| *word == text) {
        return Ok(*meaning);
    }
    let words: Vec<&str> = words.iter().map(|(word, _)| *word).collect();
    Err(format!("{name}={text:.100}: write {}", words.join(" or ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<DeliverySettings, String> {
        let usual = ["topics=t", "url=http://a", "secret=whsec_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"];
        let pairs = text.split('|').chain(usual).filter_map(|pair| pair.split_once('='));
        DeliverySettings::parse(&pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
    }

    /// People write filters as other programs taught them. One that matches nothing would let every record count as done.
    #[test]
    fn a_filter_that_would_be_misread_is_rejected() {
        for (text, why) in [
            ("filter.header.type=order", "only a number"),
            ("filter.header=type:order", "NAME=VALUE"),
            ("filter.header=type = order", "NAME=VALUE"),
            ("filter.header=type==order", "NAME=VALUE"),
            ("filter.header=type=\"order\"", "NAME=VALUE"),
            ("filter.key=c-17\r", "line break"),
            ("filter.key= c-17", "spaces"),
            ("filter.key=a|filter.key.2=b", "one key"),
            ("filter.where=ok = True", "write true"),
            ("filter.where=type = “order”", "straight quotes"),
        ] {
            assert!(parse(text).expect_err(text).contains(why), "{text}");
        }
        let good =
            "filter.header=a:b=c: d|filter.header.2=type|filter.key=c 17|filter.text= a |filter.where=ok = 'True'";
        assert_eq!(parse(good).expect("good").conditions.len(), 5);
    }

    /// Somebody copies the defaults of another service, and waits for dead letters that never come.
    #[test]
    fn a_setting_without_effect_is_rejected() {
        for (text, why) in [
            ("retry.max=-1|dead_letter=d", "gives up no record"),
            ("retry.max=-1|exhausted=drop", "gives up no record"),
            ("format=cloudevents|batch.window_ms=5", "remove batch.window_ms"),
            ("format=cloudevents|batch.max_bytes=5", "remove batch.max_bytes"),
            ("headers.accept-encoding=gzip", "only the node"),
        ] {
            assert!(parse(text).expect_err(text).contains(why), "{text}");
        }
        assert!(parse("retry.max=-1|dead_letter=d|max_age_ms=1000|format=cloudevents|batch.window_ms=0").is_ok());
    }
}

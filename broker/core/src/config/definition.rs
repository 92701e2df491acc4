//! All that is known about one setting, apart from the Rust type of its value.

use std::borrow::Cow;

use super::{Setting, Value};

/// The words with which the description of an ignored setting begins. The command line and the console also use them to
/// recognize such settings.
const NO_EFFECT: &str = "Has no effect";

/// The definition of a setting. [`crate::settings!`] creates it, and the clauses of that macro call its `const`
/// methods.
#[derive(Clone, Copy, Debug)]
pub struct ConfigDef {
    /// The name, which is Kafka's if Kafka has the setting.
    pub name: &'static str,
    /// The type of the value.
    pub kind: ConfigType,
    /// The default; `None` is Kafka's null.
    pub default: Option<&'static str>,
    /// Whether the setting can only be set when the process starts.
    pub read_only: bool,
    /// Whether Apache Kafka lacks the setting.
    pub is_highwater_only: bool,
    /// The flag of `highwater serve` that sets this setting.
    pub flag: Option<&'static str>,
    /// The broker settings that this setting defaults to. The first one that is set wins.
    pub synonyms: &'static [&'static str],
    /// The allowed values, if the setting is a choice among fixed words.
    pub words: &'static [&'static str],
    /// The numbers that are allowed.
    pub range: NumberRange,
    /// The broker setting with the lowest value that a group may set.
    pub(super) lower_limit: Option<Setting<i32>>,
    /// The broker setting with the highest value that a group may set.
    pub(super) upper_limit: Option<Setting<i32>>,
    /// The topic setting that this broker setting is the default of.
    pub(super) default_of: Option<&'static str>,
    description: &'static str,
    ignores_case: bool,
    hides_invalid_value: bool,
    spelling: fn(&str) -> Result<String, String>,
}

/// The type of a value, with Kafka's names.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ConfigType {
    /// true or false.
    Boolean,
    /// Any text.
    Text,
    /// 32-bit integer.
    Int,
    /// 16-bit integer.
    Short,
    /// 64-bit integer.
    Long,
    /// Floating-point number.
    Double,
    /// Comma-separated texts.
    List,
    /// Name of a Java class.
    Class,
    /// Text that is never shown.
    Password,
}

/// The numbers that a setting allows, within those of its type.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NumberRange {
    /// The lowest number.
    pub lowest: Option<i64>,
    /// The highest number.
    pub highest: Option<i64>,
    /// An allowed number outside the range that has a special meaning, such as -1 for never.
    pub special: Option<i64>,
}

impl ConfigDef {
    /// Defines a setting without a default, which accepts every value of `T` and can be changed at runtime.
    pub const fn new<T: Value>(name: &'static str, description: &'static str) -> Self {
        Self {
            name,
            kind: T::KIND,
            default: None,
            read_only: false,
            is_highwater_only: false,
            flag: None,
            synonyms: &[],
            words: T::WORDS,
            range: NumberRange { lowest: None, highest: None, special: None },
            lower_limit: None,
            upper_limit: None,
            default_of: None,
            description,
            ignores_case: false,
            hides_invalid_value: false,
            spelling: T::canonical,
        }
    }

    /// Sets the default, in its canonical spelling.
    pub const fn default(self, text: &'static str) -> Self {
        Self { default: Some(text), ..self }
    }

    /// Allows the setting only in the configuration that a node starts with.
    pub const fn read_only(self) -> Self {
        Self { read_only: true, ..self }
    }

    /// Marks a setting that Apache Kafka lacks.
    pub const fn highwater_only(self) -> Self {
        Self { is_highwater_only: true, ..self }
    }

    /// Names the flag of `highwater serve` that sets this setting.
    pub const fn flag(self, flag: &'static str) -> Self {
        Self { flag: Some(flag), ..self }
    }

    /// Marks the setting's value as the name of a Java class.
    pub const fn class(self) -> Self {
        Self { kind: ConfigType::Class, ..self }
    }

    /// Marks a value that is never shown.
    pub const fn password(self) -> Self {
        Self { kind: ConfigType::Password, ..self }
    }

    /// Sets the lowest number that the setting accepts.
    pub const fn at_least(mut self, lowest: i64) -> Self {
        self.range.lowest = Some(lowest);
        self
    }

    /// Sets the lowest and the highest number that the setting accepts.
    pub const fn between(mut self, lowest: i64, highest: i64) -> Self {
        self.range.highest = Some(highest);
        self.at_least(lowest)
    }

    /// Allows one special number outside the setting's range.
    pub const fn or(mut self, special: i64) -> Self {
        self.range.special = Some(special);
        self
    }

    /// Accepts the words of a choice in any letter case. Kafka does that for only a few settings.
    pub const fn any_case(self) -> Self {
        Self { ignores_case: true, ..self }
    }

    /// Leaves an invalid value out of the error, because people put secrets there by mistake.
    pub const fn hide_invalid_value(self) -> Self {
        Self { hides_invalid_value: true, ..self }
    }

    /// Names the broker settings that this setting defaults to. A name that ends in `.minutes` or `.hours` has that
    /// unit. A synonym of a topic setting needs no declaration of its own if it has the same type, default and range.
    pub const fn synonyms(self, synonyms: &'static [&'static str]) -> Self {
        Self { synonyms, ..self }
    }

    /// Makes a group setting override a broker setting, whose default it takes.
    pub const fn overrides<T>(self, broker: Setting<T>) -> Self {
        let broker = broker.definition();
        Self { default: broker.default, synonyms: std::slice::from_ref(&broker.name), ..self }
    }

    /// Keeps the value of a group setting between those of two broker settings.
    pub const fn within(self, lowest: Setting<i32>, highest: Setting<i32>) -> Self {
        Self { lower_limit: Some(lowest), ..self.up_to(highest) }
    }

    /// Keeps the value of a group setting at or below that of a broker setting.
    pub const fn up_to(self, highest: Setting<i32>) -> Self {
        Self { upper_limit: Some(highest), ..self }
    }

    /// Whether the setting's value is hidden.
    pub fn is_sensitive(&self) -> bool {
        self.kind == ConfigType::Password
    }

    /// Whether a client may change this broker setting while the brokers run.
    pub fn is_live(&self) -> bool {
        !self.read_only && !super::live::belongs_to_node(self.name)
    }

    /// Whether the setting's value changes anything in Highwater.
    pub fn has_effect(&self) -> bool {
        !self.markdown().starts_with(NO_EFFECT)
    }

    /// Returns the description as Markdown, with links relative to `docs/reference`.
    pub fn markdown(&self) -> &'static str {
        self.description.trim_start()
    }

    /// Returns the description as plain text, for DescribeConfigs.
    pub fn documentation(&self) -> String {
        if let Some(topic_setting) = self.default_of {
            return format!("Default for the topic setting {topic_setting}.");
        }

        let mut plain = String::new();
        let mut rest = self.markdown();
        while let Some((before, link)) = rest.split_once("](") {
            let (text, label) = before.rsplit_once('[').expect("a link has a label");
            plain.extend([text, label]);
            rest = link.split_once(')').expect("a link has an end").1;
        }
        plain.push_str(rest);
        plain.replace('`', "")
    }

    /// Checks a new value, and returns its canonical spelling. The error names the setting, the value and what is
    /// allowed.
    pub fn check(&self, value: &str) -> Result<String, String> {
        let checked = (self.spelling)(&self.normalized(value)).and_then(|canonical| {
            self.range.check(&canonical)?;
            Ok(canonical)
        });
        let shown = if self.hides_invalid_value { "(hidden)" } else { value };
        checked.map_err(|reason| format!("Invalid value {shown} for configuration {}: {reason}", self.name))
    }

    /// Returns the canonical spelling of a stored value. An invalid one stays as it is, so that an operator can find
    /// it.
    pub fn canonical(&self, value: &str) -> String {
        (self.spelling)(&self.normalized(value)).unwrap_or_else(|_| value.to_owned())
    }

    /// Trims a value, and converts it to lower case if the setting ignores case, so that [`Value::parse`] can read it.
    pub(super) fn normalized<'a>(&self, value: &'a str) -> Cow<'a, str> {
        let value = value.trim();
        if self.ignores_case { Cow::Owned(value.to_lowercase()) } else { Cow::Borrowed(value) }
    }

    /// Returns the definition of the broker setting `name`, which provides the default for this topic setting.
    pub(super) fn as_default(&self, name: &'static str) -> Self {
        Self { name, synonyms: &[], default_of: Some(self.name), ..*self }
    }
}

impl ConfigType {
    /// Returns the type's number in DescribeConfigs.
    pub fn number(self) -> i8 {
        match self {
            Self::Boolean => 1,
            Self::Text => 2,
            Self::Int => 3,
            Self::Short => 4,
            Self::Long => 5,
            Self::Double => 6,
            Self::List => 7,
            Self::Class => 8,
            Self::Password => 9,
        }
    }
}

impl NumberRange {
    /// Returns the range in words, such as "at least 1000, or -1". Returns `None` if all numbers are allowed.
    pub fn describe(self) -> Option<String> {
        let range = match (self.lowest?, self.highest) {
            (lowest, Some(highest)) => format!("between {lowest} and {highest}"),
            (lowest, None) => format!("at least {lowest}"),
        };
        match self.special {
            Some(special) => Some(format!("{range}, or {special}")),
            None => Some(range),
        }
    }

    /// Checks that a value is within the range. The value must already have been checked against the setting's type.
    fn check(self, value: &str) -> Result<(), String> {
        let Some(lowest) = self.lowest else { return Ok(()) };
        // The ends of all ranges are small enough to be exact as floating-point numbers.
        let number = f64::parse(value)?;
        let highest = self.highest.map_or(f64::INFINITY, |highest| highest as f64);
        let is_special = self.special.is_some_and(|special| number == special as f64);
        if is_special || (lowest as f64..=highest).contains(&number) {
            return Ok(());
        }
        Err(format!("Value must be {}", self.describe().expect("the range has a lowest number")))
    }
}

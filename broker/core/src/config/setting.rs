//! A setting with the type of its value, and the macro that declares it.

use std::borrow::Cow;
use std::fmt;
use std::marker::PhantomData;

use super::{ConfigDef, Settings, Value};

/// Declares settings. Each becomes a [`Setting`] constant, and `ALL` lists their definitions.
///
/// ```text
/// /// How long to keep records. -1 means no limit.
/// RETENTION_MS: i64 = "retention.ms".default("604800000").at_least(-1);
/// ```
///
/// The doc comment is the description in DescribeConfigs and on the reference page. The clauses after the name are the
/// `const` methods of [`ConfigDef`].
#[macro_export]
macro_rules! settings {
    ($($(#[doc = $line:literal])+ $constant:ident: $type:ty = $name:literal $(.$clause:ident($($argument:expr),*))*;)+) => {
        $(
            $(#[doc = $line])+
            pub const $constant: $crate::config::Setting<$type> = $crate::config::Setting::new(&const {
                $crate::config::ConfigDef::new::<$type>($name, concat!($($line),+))$(.$clause($($argument),*))*
            });
        )+

        /// The settings of this module, in the order of the reference page.
        pub const ALL: &[&$crate::config::ConfigDef] = &[$($constant.definition()),+];
    };
}

/// A declared setting whose value is a `T`. It is displayed as its name.
pub struct Setting<T> {
    definition: &'static ConfigDef,
    value: PhantomData<fn() -> T>,
}

/// A place where settings are set, such as a topic together with the defaults of its broker.
pub trait Values {
    /// Returns the text that is set for a setting, from the nearest source that has one.
    fn text(&self, definition: &ConfigDef) -> Option<Cow<'_, str>>;
}

impl Values for Settings {
    fn text(&self, definition: &ConfigDef) -> Option<Cow<'_, str>> {
        self.get(definition.name).map(Cow::from)
    }
}

impl<T> Setting<T> {
    /// Gives a definition its type. Only [`crate::settings!`] calls this.
    pub const fn new(definition: &'static ConfigDef) -> Self {
        Self { definition, value: PhantomData }
    }

    /// Returns the setting's definition.
    pub const fn definition(self) -> &'static ConfigDef {
        self.definition
    }

    /// Returns the setting's name.
    pub const fn name(self) -> &'static str {
        self.definition.name
    }

    /// Whether the setting is set, even if only to an empty text.
    pub fn is_set(self, values: &impl Values) -> bool {
        values.text(self.definition).is_some()
    }
}

impl<T: Value> Setting<T> {
    /// Returns the value in force: the one that is set, or else the default.
    pub fn get(self, values: &impl Values) -> T {
        self.if_set(values).unwrap_or_else(|| self.default())
    }

    /// Returns the value that is set. Text that an older release stored without checking its type counts as not set.
    pub fn if_set(self, values: &impl Values) -> Option<T> {
        self.parse(&values.text(self.definition)?)
    }

    /// Reads a value in any spelling, such as one from a request or from another cluster. Ignores the range.
    pub fn parse(self, text: &str) -> Option<T> {
        T::parse(&self.definition.normalized(text)).ok()
    }

    /// Returns the default.
    pub fn default(self) -> T {
        let text = self.definition.default.unwrap_or_default();
        self.parse(text).expect("a setting has a valid default, or a type that may be empty")
    }
}

impl<T: Value + Into<i64>> Setting<T> {
    /// Returns the setting's value as a limit. A negative value means no limit.
    pub fn limit(self, values: &impl Values) -> u64 {
        u64::try_from(self.get(values).into()).unwrap_or(u64::MAX)
    }

    /// Returns the setting's value as a limit for an in-memory size. A negative value means no limit.
    pub fn size_limit(self, values: &impl Values) -> usize {
        usize::try_from(self.limit(values)).unwrap_or(usize::MAX)
    }

    /// Returns the number in force, for a setting whose negative values have no meaning and count as not set.
    pub fn unsigned(self, values: &impl Values) -> u64 {
        u64::try_from(self.get(values).into()).unwrap_or_else(|_| self.default().into().unsigned_abs())
    }
}

impl<T> Clone for Setting<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Setting<T> {}

impl<T> PartialEq for Setting<T> {
    fn eq(&self, other: &Self) -> bool {
        self.name() == other.name()
    }
}

impl<T> Eq for Setting<T> {}

impl<T> fmt::Display for Setting<T> {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str(self.name())
    }
}

impl<T> fmt::Debug for Setting<T> {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str(self.name())
    }
}

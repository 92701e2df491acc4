//! The types that a setting's value can have, and how each is read from text.

use std::num::ParseIntError;

use super::ConfigType;

/// A type that settings can have.
pub trait Value: Sized {
    /// The type that DescribeConfigs reports for such a value.
    const KIND: ConfigType;
    /// The allowed values, if this type is a choice among fixed words.
    const WORDS: &'static [&'static str] = &[];

    /// Reads text that has no white space around it. The error says what is allowed.
    fn parse(text: &str) -> Result<Self, String>;

    /// Checks a value, and returns the canonical spelling in which clients see it.
    fn canonical(text: &str) -> Result<String, String> {
        Self::parse(text)?;
        Ok(text.to_owned())
    }
}

/// Declares an enum that a setting chooses by one word for each variant.
#[macro_export]
macro_rules! choice {
    ($(#[$about:meta])* $visibility:vis enum $name:ident { $($(#[$of_variant:meta])* $variant:ident = $word:literal,)+ }) => {
        $(#[$about])*
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        $visibility enum $name {
            $($(#[$of_variant])* $variant,)+
        }

        impl $crate::config::Value for $name {
            const KIND: $crate::config::ConfigType = $crate::config::ConfigType::Text;
            const WORDS: &'static [&'static str] = &[$($word),+];

            fn parse(text: &str) -> Result<Self, String> {
                match text {
                    $($word => Ok(Self::$variant),)+
                    _ => Err($crate::config::not_one_of(Self::WORDS)),
                }
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, to: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                to.write_str(match self {
                    $(Self::$variant => $word,)+
                })
            }
        }
    };
}

/// Returns Kafka's message for a value that is none of these words.
pub fn not_one_of(words: &[&str]) -> String {
    format!("String must be one of: {}", words.join(", "))
}

/// Splits a list at its commas, and returns the items that are not empty.
pub fn list_items(list: &str) -> impl DoubleEndedIterator<Item = &str> {
    list.split(',').map(str::trim).filter(|item| !item.is_empty())
}

impl Value for bool {
    const KIND: ConfigType = ConfigType::Boolean;
    const WORDS: &'static [&'static str] = &["true", "false"];

    fn parse(text: &str) -> Result<Self, String> {
        text.to_ascii_lowercase().parse().map_err(|_| "Expected value to be either true or false".to_owned())
    }

    fn canonical(text: &str) -> Result<String, String> {
        Self::parse(text).map(|flag| flag.to_string())
    }
}

macro_rules! integer {
    ($type:ty, $kind:ident) => {
        impl Value for $type {
            const KIND: ConfigType = ConfigType::$kind;

            fn parse(text: &str) -> Result<Self, String> {
                text.parse().map_err(|error| integer_error(&error, Self::MIN.into(), Self::MAX.into()))
            }

            fn canonical(text: &str) -> Result<String, String> {
                Self::parse(text).map(|number| number.to_string())
            }
        }
    };
}

integer!(i16, Short);
integer!(i32, Int);
integer!(i64, Long);

fn integer_error(error: &ParseIntError, lowest: i128, highest: i128) -> String {
    match error.kind() {
        std::num::IntErrorKind::NegOverflow => format!("Value must be at least {lowest}"),
        std::num::IntErrorKind::PosOverflow => format!("Value must be at most {highest}"),
        _ => "Not a number".to_owned(),
    }
}

impl Value for f64 {
    const KIND: ConfigType = ConfigType::Double;

    fn parse(text: &str) -> Result<Self, String> {
        text.parse().map_err(|_| "Not a number".to_owned())
    }
}

impl Value for String {
    const KIND: ConfigType = ConfigType::Text;

    fn parse(text: &str) -> Result<Self, String> {
        Ok(text.to_owned())
    }
}

impl Value for Vec<String> {
    const KIND: ConfigType = ConfigType::List;

    fn parse(text: &str) -> Result<Self, String> {
        Ok(list_items(text).map(str::to_owned).collect())
    }

    fn canonical(text: &str) -> Result<String, String> {
        Ok(Self::parse(text)?.join(","))
    }
}

/// The type of a setting without a default. An empty text counts as no value.
impl<T: Value> Value for Option<T> {
    const KIND: ConfigType = T::KIND;
    const WORDS: &'static [&'static str] = T::WORDS;

    fn parse(text: &str) -> Result<Self, String> {
        if text.is_empty() { Ok(None) } else { T::parse(text).map(Some) }
    }

    /// Returns the canonical spelling of an optional value. As in Kafka, only a text setting may be empty; a number may
    /// not.
    fn canonical(text: &str) -> Result<String, String> {
        if text.is_empty() && T::KIND == ConfigType::Text { Ok(String::new()) } else { T::canonical(text) }
    }
}

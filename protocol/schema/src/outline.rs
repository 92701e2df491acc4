//! The types of a record's values, in terms that all three formats share. A table takes its columns from them.

use crate::{RecordError, limits};

/// The type of a value in the JSON of [`crate::Schema::decode_outlined`]. Any value may be null, and any field missing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outline {
    Boolean,
    /// An integer, which may be in quotes.
    Int,
    Long,
    /// A floating-point number, or one of `"NaN"`, `"Infinity"` and `"-Infinity"`.
    Float,
    Double,
    Decimal {
        precision: u32,
        scale: u32,
    },
    /// A date. Dates and times are text, as in RFC 3339.
    Date,
    Time,
    Timestamp,
    LocalTimestamp,
    String,
    Uuid,
    /// Bytes, in base64.
    Bytes,
    /// Arbitrary JSON: a value whose type is unconstrained, recursive, or nested too deeply.
    Json,
    List(Box<Outline>),
    /// A map as a JSON object, with the types of its keys and values. Keys are written in quotes.
    Map(Box<Outline>, Box<Outline>),
    Struct(Vec<(String, Outline)>),
    /// A value with a logical type, such as a date that is stored as a number.
    Annotated(Box<Outline>, Meaning),
}

/// What a value stands for, by the conventions of Kafka Connect and Debezium. A unit is 10^−`digits` seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Meaning {
    /// A number, or an object with a `scale` and the unscaled `value` in base64. Without a scale here, each value has its own.
    Decimal { scale: Option<u32> },
    /// Days since 1970.
    Date,
    /// A time of day: a count of units since midnight, or text.
    Time { digits: u32 },
    /// A timestamp without a time zone, as a count of units since 1970.
    LocalTimestamp { digits: u32 },
    /// A timestamp as text, with a UTC offset.
    Timestamp,
}

impl Meaning {
    /// Returns the meaning of a Kafka Connect logical type, by its name.
    pub fn of_connect_name(name: &str) -> Option<Self> {
        Some(match name {
            "io.debezium.data.VariableScaleDecimal" => Self::Decimal { scale: None },
            "io.debezium.time.Date" | "org.apache.kafka.connect.data.Date" => Self::Date,
            "io.debezium.time.Time" | "org.apache.kafka.connect.data.Time" => Self::Time { digits: 3 },
            "io.debezium.time.MicroTime" => Self::Time { digits: 6 },
            "io.debezium.time.NanoTime" => Self::Time { digits: 9 },
            "io.debezium.time.Timestamp" | "org.apache.kafka.connect.data.Timestamp" => {
                Self::LocalTimestamp { digits: 3 }
            }
            "io.debezium.time.MicroTimestamp" => Self::LocalTimestamp { digits: 6 },
            "io.debezium.time.NanoTimestamp" => Self::LocalTimestamp { digits: 9 },
            "io.debezium.time.ZonedTimestamp" => Self::Timestamp,
            _ => return None,
        })
    }
}

impl Outline {
    pub(crate) fn annotated(self, meaning: Option<Meaning>) -> Self {
        match meaning {
            Some(meaning) => Self::Annotated(self.into(), meaning),
            None => self,
        }
    }
}

/// The state of a traversal of a schema: its current position and its remaining budget.
pub(crate) struct Walk {
    /// The ids of the types that enclose the current one, to detect recursion.
    path: Vec<usize>,
    levels: usize,
    types_left: usize,
    steps_left: usize,
}

pub(crate) struct TooLarge;

impl Walk {
    /// Computes an outline with as many nesting levels as the limits allow, by retrying with fewer levels. Types that
    /// refer to each other could otherwise expand to any number of paths.
    pub(crate) fn deepest(outline: &dyn Fn(&mut Walk) -> Result<Outline, TooLarge>) -> Result<Outline, RecordError> {
        let types = limits::OUTLINE_TYPES;
        let steps_left = limits::OUTLINE_STEPS;
        for levels in (1..=limits::OUTLINE_LEVELS).rev() {
            if let Ok(outline) = outline(&mut Walk { path: Vec::new(), levels, types_left: types, steps_left }) {
                return Ok(outline);
            }
        }
        Err(RecordError(format!("the schema has {types} fields or more at its top, or too many subschemas")))
    }

    pub(crate) fn count_type(&mut self) -> Result<(), TooLarge> {
        self.types_left = self.types_left.checked_sub(1).ok_or(TooLarge)?;
        Ok(())
    }

    pub(crate) fn count_steps(&mut self, steps: usize) -> Result<(), TooLarge> {
        self.steps_left = self.steps_left.checked_sub(steps).ok_or(TooLarge)?;
        Ok(())
    }

    /// Computes the outline of the container type `id` by calling `outline`. Returns `Outline::Json` instead if the
    /// type is recursive or nested too deeply.
    pub(crate) fn enter(
        &mut self,
        id: usize,
        outline: impl FnOnce(&mut Walk) -> Result<Outline, TooLarge>,
    ) -> Result<Outline, TooLarge> {
        if self.path.len() == self.levels || self.path.contains(&id) {
            return Ok(Outline::Json);
        }
        self.path.push(id);
        let outline = outline(self);
        self.path.pop();
        outline
    }
}

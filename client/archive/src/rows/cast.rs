//! Values whose schema gives them another type than their column has, as after `ALTER COLUMN`. They go there by way of their text.

use highwater_iceberg::{Field, Type};
use highwater_schema::{Meaning, Outline};
use jiff::SignedDuration;

use super::columns::{DECIMAL_DIGITS, scalar_type};
use super::drift::Drift;
use super::json::{Json, Kind};
use super::scalar::{self, EPOCH, Scalar};
use super::{meanings, number};

/// Converts the values of a schema's field to a column of a different type. Neither may be a nested type.
pub(super) struct Cast {
    outline: Outline,
    own_type: Type,
    column: Field,
}

impl Cast {
    pub(super) fn new(outline: &Outline, column: &Field) -> Option<Self> {
        let own_type = scalar_type(outline)?;
        common_type(&own_type, &column.kind)?;
        Some(Self { outline: outline.clone(), own_type, column: column.clone() })
    }

    /// Converts a value to the column's type, with a result like that of [`scalar::convert`]. Records in `drift` which
    /// column type the value would need.
    pub(super) fn convert(&self, json: Json<'_>, drift: &mut Drift) -> Option<(Scalar<'static>, bool)> {
        let text = self.text(json)?;
        if let Outline::Annotated(_, Meaning::Decimal { scale: None }) = self.outline {
            let (_, scale) = number::digits(&text)?;
            drift.want(&self.column, &Type::Decimal { precision: DECIMAL_DIGITS, scale });
        } else if self.own_type == self.column.kind {
            return None;
        } else {
            drift.want(&self.column, &self.own_type);
            drift.retyped.insert(self.column.id);
        }

        let is_exact_number = scale_of(&self.own_type).is_some();
        let scalar = match self.column.kind {
            Type::Int if is_exact_number => Scalar::Integer(i32::try_from(number::long(&text)?).ok()?.into()),
            Type::Long if is_exact_number => Scalar::Integer(number::long(&text)?),
            Type::Decimal { precision, scale } if is_exact_number => {
                Scalar::Decimal(number::decimal(&text, precision, scale)?)
            }
            Type::Double if is_exact_number => {
                let double = number::nearest_double(&text)?;
                return Some((Scalar::Float(double), number::keeps_digits(&text, double)));
            }
            Type::String if drift.has_common_types => Scalar::Text(text.into()),
            Type::Timestamp | Type::Timestamptz if drift.has_common_types => {
                Scalar::Integer(self.since_epoch(json)?.as_micros().try_into().ok()?)
            }
            _ => return None,
        };
        Some((scalar, true))
    }

    /// Returns the value as a database prints it.
    fn text(&self, json: Json<'_>) -> Option<String> {
        let time = || EPOCH.at(0, 0, 0, 0).checked_add(self.since_epoch(json)?).ok();
        match (&self.outline, &self.own_type) {
            (Outline::Annotated(plain, Meaning::Decimal { scale }), _) => meanings::decimal_text(json, plain, *scale),
            _ if matches!(json.kind(), Kind::Array | Kind::Object) => None,
            (_, Type::Date) => Some(time()?.date().to_string()),
            (_, Type::Timestamp) => Some(time()?.to_string().replace('T', " ")),
            (_, kind) if scale_of(kind).is_some() => json.number().map(Into::into),
            _ => Some(json.content().into_owned()),
        }
    }

    fn since_epoch(&self, json: Json<'_>) -> Option<SignedDuration> {
        let (scalar, _) = match &self.outline {
            Outline::Annotated(plain, meaning) => meanings::convert(json, plain, *meaning)?,
            plain => scalar::convert(json, plain)?,
        };
        match (scalar, &self.own_type) {
            (Scalar::Integer(days), Type::Date) => Some(SignedDuration::from_hours(24 * days)),
            (Scalar::Integer(micros), Type::Timestamp | Type::Timestamptz) => Some(SignedDuration::from_micros(micros)),
            _ => None,
        }
    }
}

/// Returns a type for the values of both.
pub(super) fn common_type(one: &Type, other: &Type) -> Option<Type> {
    if let Some((scale, other_scale)) = scale_of(one).zip(scale_of(other)) {
        return Some(Type::Decimal { precision: DECIMAL_DIGITS, scale: scale.max(other_scale) });
    }
    let both = |condition: fn(&Type) -> bool| condition(one) && condition(other);
    if both(|kind| scale_of(kind).is_some() || matches!(kind, Type::Float | Type::Double)) {
        Some(Type::Double)
    } else if both(|kind| matches!(kind, Type::Date | Type::Timestamp)) {
        Some(Type::Timestamp)
    } else if both(|kind| matches!(kind, Type::Date | Type::Timestamp | Type::Timestamptz)) {
        Some(Type::Timestamptz)
    } else if both(|kind| {
        !matches!(kind, Type::Binary | Type::Fixed(_) | Type::Struct(_) | Type::List(_) | Type::Map { .. })
    }) {
        Some(Type::String)
    } else {
        None
    }
}

/// Returns the digits after the point, for a type of exact numbers.
fn scale_of(kind: &Type) -> Option<u32> {
    match kind {
        Type::Int | Type::Long => Some(0),
        Type::Decimal { scale, .. } => Some(*scale),
        _ => None,
    }
}

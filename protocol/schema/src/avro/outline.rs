//! The outline of an Avro schema.

use super::AvroSchema;
use super::logical::Logical;
use super::time::Time;
use super::types::{Kind, TypeId, has_choice};
use crate::field_names::{FieldName, NamedFields};
use crate::outline::{Meaning, Outline, TooLarge, Walk};

impl AvroSchema {
    pub(crate) fn outline(&self, walk: &mut Walk) -> Result<Outline, TooLarge> {
        self.outline_of(self.root, walk)
    }

    /// Returns the names and aliases of the fields of each record.
    pub(crate) fn named_fields(&self) -> Vec<NamedFields<'_>> {
        let mut records = Vec::new();
        for defined in &self.types {
            let Kind::Record(record) = &defined.kind else { continue };
            let fields = record.fields.iter().map(|field| FieldName {
                name: &field.name,
                aliases: &field.aliases,
                number: None,
            });
            records.push(NamedFields { message: "", fields: fields.collect() });
        }
        records
    }

    fn outline_of(&self, id: TypeId, walk: &mut Walk) -> Result<Outline, TooLarge> {
        if let Kind::Union(branches) = &self.types[id].kind
            && !has_choice(&self.types, branches)
            && let Some(branch) = branches.iter().find(|branch| !self.is_null(**branch))
        {
            return self.outline_of(*branch, walk);
        }

        walk.count_type()?;
        if let Some(logical) = self.types[id].logical {
            return Ok(logical_outline(logical));
        }
        let plain = match &self.types[id].kind {
            Kind::Null => Outline::Json,
            Kind::Boolean => Outline::Boolean,
            Kind::Int => Outline::Int,
            Kind::Long => Outline::Long,
            Kind::Float => Outline::Float,
            Kind::Double => Outline::Double,
            Kind::Bytes | Kind::Fixed(_) => Outline::Bytes,
            Kind::String | Kind::Enum(_) => Outline::String,
            Kind::Array(items) => walk.enter(id, |walk| Ok(Outline::List(self.outline_of(*items, walk)?.into())))?,
            Kind::Map(values) => {
                walk.enter(id, |walk| Ok(Outline::Map(Outline::String.into(), self.outline_of(*values, walk)?.into())))?
            }
            Kind::Union(branches) => {
                let mut fields = branches.iter().map(|branch| (self.types[*branch].label(), *branch));
                walk.enter(id, |walk| self.struct_of(&mut fields, walk))?
            }
            Kind::Record(record) => {
                let mut fields = record.fields.iter().map(|field| (field.name.clone(), field.type_id));
                walk.enter(id, |walk| self.struct_of(&mut fields, walk))?
            }
        };

        let connect_name = self.types[id].attributes.iter().find(|(key, _)| key == "connect.name");
        Ok(plain.annotated(connect_name.and_then(|(_, name)| Meaning::of_connect_name(name.as_str()?))))
    }

    /// Returns the outline of a struct with these fields. Omits fields that are always null, since a later schema may
    /// give them a type.
    fn struct_of(
        &self,
        fields: &mut dyn Iterator<Item = (String, TypeId)>,
        walk: &mut Walk,
    ) -> Result<Outline, TooLarge> {
        let mut outlines = Vec::new();
        for (name, id) in fields {
            walk.count_steps(1)?;
            if !self.is_null(id) {
                outlines.push((name, self.outline_of(id, walk)?));
            }
        }
        Ok(Outline::Struct(outlines))
    }

    fn is_null(&self, id: TypeId) -> bool {
        matches!(self.types[id].kind, Kind::Null)
    }
}

fn logical_outline(logical: Logical) -> Outline {
    match logical {
        Logical::Time(Time::Date) => Outline::Date,
        Logical::Time(Time::OfDay(_)) => Outline::Time,
        Logical::Time(Time::Utc(_)) => Outline::Timestamp,
        Logical::Time(Time::Local(_)) => Outline::LocalTimestamp,
        Logical::Decimal { precision, scale } => {
            Outline::Decimal { precision: precision.unsigned_abs(), scale: scale.unsigned_abs() }
        }
        Logical::BigDecimal => Outline::Json.annotated(Some(Meaning::Decimal { scale: None })),
        Logical::Uuid => Outline::Uuid,
    }
}

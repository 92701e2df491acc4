//! The Parquet schema of a table's columns, as Iceberg's specification maps it.

use std::sync::Arc;

use highwater_iceberg::{Field, Schema, Type};
use parquet::basic::{LogicalType, Repetition, TimeUnit, Type as Physical};
use parquet::errors::Result;
use parquet::schema::types::{PrimitiveTypeBuilder, SchemaDescPtr, SchemaDescriptor, Type as ParquetType, TypePtr};

use crate::rows::decimal_bytes;

pub(super) fn parquet_schema(schema: &Schema) -> Result<SchemaDescPtr> {
    let fields = parquet_types(schema.fields.iter())?;
    let root = ParquetType::group_type_builder("table").with_fields(fields).build()?;
    Ok(SchemaDescriptor::new(root.into()).into())
}

fn parquet_types<'a>(fields: impl Iterator<Item = &'a Field>) -> Result<Vec<TypePtr>> {
    fields.map(|field| parquet_type(field).map(Arc::new)).collect()
}

fn parquet_type(field: &Field) -> Result<ParquetType> {
    let leaf = match &field.kind {
        Type::Struct(fields) => return group(field, None, parquet_types(fields.iter())?),
        Type::List(element) => return group(field, Some(LogicalType::List), repeated("list", &[element])?),
        Type::Map { key, value } => return group(field, Some(LogicalType::Map), repeated("key_value", &[key, value])?),
        Type::Boolean => primitive(field, Physical::BOOLEAN, None),
        Type::Int => primitive(field, Physical::INT32, None),
        Type::Long => primitive(field, Physical::INT64, None),
        Type::Float => primitive(field, Physical::FLOAT, None),
        Type::Double => primitive(field, Physical::DOUBLE, None),
        Type::Date => primitive(field, Physical::INT32, Some(LogicalType::Date)),
        Type::Time => primitive(field, Physical::INT64, Some(LogicalType::time(false, TimeUnit::MICROS))),
        Type::Timestamp => primitive(field, Physical::INT64, Some(LogicalType::timestamp(false, TimeUnit::MICROS))),
        Type::Timestamptz => primitive(field, Physical::INT64, Some(LogicalType::timestamp(true, TimeUnit::MICROS))),
        Type::String => primitive(field, Physical::BYTE_ARRAY, Some(LogicalType::String)),
        Type::Binary => primitive(field, Physical::BYTE_ARRAY, None),
        Type::Uuid => primitive(field, Physical::FIXED_LEN_BYTE_ARRAY, Some(LogicalType::Uuid)).with_length(16),
        Type::Fixed(length) => primitive(field, Physical::FIXED_LEN_BYTE_ARRAY, None).with_length(length.cast_signed()),
        Type::Decimal { precision, scale } => {
            let digits = precision.cast_signed();
            let scale = scale.cast_signed();
            let logical = Some(LogicalType::decimal(scale, digits));
            let leaf = match decimal_bytes(*precision) {
                Some(length) => primitive(field, Physical::FIXED_LEN_BYTE_ARRAY, logical).with_length(length as i32),
                None => primitive(field, if digits <= 9 { Physical::INT32 } else { Physical::INT64 }, logical),
            };
            leaf.with_precision(digits).with_scale(scale)
        }
    };
    leaf.build()
}

fn group(field: &Field, logical: Option<LogicalType>, fields: Vec<TypePtr>) -> Result<ParquetType> {
    ParquetType::group_type_builder(&field.name)
        .with_id(Some(field.id))
        .with_repetition(repetition(field))
        .with_logical_type(logical)
        .with_fields(fields)
        .build()
}

fn primitive(field: &Field, physical: Physical, logical: Option<LogicalType>) -> PrimitiveTypeBuilder<'_> {
    ParquetType::primitive_type_builder(&field.name, physical)
        .with_id(Some(field.id))
        .with_repetition(repetition(field))
        .with_logical_type(logical)
}

fn repetition(field: &Field) -> Repetition {
    if field.is_required { Repetition::REQUIRED } else { Repetition::OPTIONAL }
}

/// Builds the repeated group that is the middle level of Parquet's three-level encoding of a list or map.
fn repeated(name: &str, fields: &[&Field]) -> Result<Vec<TypePtr>> {
    let fields = parquet_types(fields.iter().copied())?;
    let group =
        ParquetType::group_type_builder(name).with_repetition(Repetition::REPEATED).with_fields(fields).build()?;
    Ok(vec![group.into()])
}

//! Turns the binary encoding of a record into values for a Rust type.
//!
//! With the schema of a reader, fields get its names, missing fields and symbols its defaults. Unlike in Avro's
//! resolution, nothing is dropped or rejected: the Rust type decides that.

use uuid::Uuid;

use super::Decoder;
use crate::avro::AvroSchema;
use crate::avro::logical::Logical;
use crate::avro::mismatch::Mismatch;
use crate::avro::types::{Field, Kind, Record, Type, TypeId, branches, has_choice};
use crate::typed::{Budget, Datum, Member};
use crate::{RecordError, limits};

impl AvroSchema {
    pub(crate) fn datum<'a>(&'a self, payload: &'a [u8], reader: Option<&'a Self>) -> Result<Datum<'a>, RecordError> {
        let mut digits = Vec::new();
        let decoder = Decoder::new(&self.types, payload, &mut digits);
        let mut builder = AvroDatums { decoder, reader: reader.unwrap_or(self), budget: Budget::default() };
        if let Type { kind: Kind::Bytes, logical, .. } = *self.types[self.root] {
            // Serialisers write the schema "bytes" without a length.
            return Ok(builder.bytes(payload, logical)?);
        }

        let datum = builder.value(self.root, reader.map(|reader| reader.root), 0)?;
        builder.decoder.check_end()?;
        Ok(datum)
    }
}

/// Decodes Avro into values for a Rust type. In its methods, `target` is the reader's type for a value, if it has one.
struct AvroDatums<'a, 'out> {
    decoder: Decoder<'a, 'out, true>,
    reader: &'a AvroSchema,
    budget: Budget,
}

impl<'a> AvroDatums<'a, '_> {
    fn value(&mut self, id: TypeId, target: Option<TypeId>, depth: usize) -> Result<Datum<'a>, Mismatch> {
        let types = self.decoder.types;
        let written = match &types[id].kind {
            Kind::Union(branches) => &types[*self.decoder.choice(branches, "branches of the union")?],
            _ => &types[id],
        };
        let target_branch = target.and_then(|target| self.matching_branch(written, target));
        self.spend(0)?;
        let value = self.branch(written, target_branch, depth)?;

        // The reader decides whether the value is in a union.
        let (types, union, branch) = match target.zip(target_branch) {
            Some((union, branch)) => (self.reader.types.as_slice(), union, &self.reader.types[branch]),
            None => (types, id, written),
        };
        if matches!(value, Datum::Null) || !has_choice(types, branches(types, &union)) {
            return Ok(value);
        }
        let label = branch.label();
        self.spend(label.len())?;
        Ok(Datum::Branch {
            label,
            has_wrapper: types[union].has_wrappers && branch.is_object(),
            value: Box::new(value),
        })
    }

    fn matching_branch(&self, written: &Type, target: TypeId) -> Option<TypeId> {
        let types = &self.reader.types;
        let ranked = branches(types, &target).iter().filter_map(|id| Some((likeness(written, &types[*id])?, *id)));
        ranked.min_by_key(|(likeness, _)| *likeness).map(|(_, id)| id)
    }

    fn branch(&mut self, written: &'a Type, target: Option<TypeId>, depth: usize) -> Result<Datum<'a>, Mismatch> {
        let target_kind = target.map(|target| &self.reader.types[target].kind);
        let inner_target = match target_kind {
            Some(Kind::Array(inner) | Kind::Map(inner)) => Some(*inner),
            _ => None,
        };
        Ok(match (&written.kind, target_kind) {
            (Kind::Null, _) => Datum::Null,
            (Kind::Boolean, _) => Datum::Bool(self.decoder.boolean()?),
            (Kind::Int, _) => integer(self.decoder.int()?.into(), written.logical),
            (Kind::Long, _) => integer(self.decoder.long()?, written.logical),
            (Kind::Float, _) => Datum::Float(f32::from_le_bytes(self.decoder.array()?)),
            (Kind::Double, _) => Datum::Double(f64::from_le_bytes(self.decoder.array()?)),
            (Kind::String, Some(Kind::Bytes)) => Datum::Bytes(self.decoder.bytes()?),
            (Kind::String, _) | (Kind::Bytes, Some(Kind::String)) => Datum::Text(self.decoder.string()?.into()),
            (Kind::Bytes, _) => self.decoder.bytes().and_then(|bytes| self.bytes(bytes, written.logical))?,
            (Kind::Fixed(size), _) => self.decoder.take(*size).and_then(|bytes| self.bytes(bytes, written.logical))?,
            (Kind::Enum(enumeration), _) => self.symbol(&enumeration.symbols, target_kind)?,
            _ if depth == limits::NESTING => return Err(Mismatch::too_deep()),
            (Kind::Record(record), _) => self.record(record, target, depth + 1)?,
            (Kind::Array(items), _) => self.items(*items, inner_target, depth + 1)?,
            (Kind::Map(values), _) => self.entries(*values, inner_target, depth + 1)?,
            (Kind::Union(_), _) => unreachable!("the parser rejects a union in a union"),
        })
    }

    fn symbol(&mut self, symbols: &'a [String], target: Option<&'a Kind>) -> Result<Datum<'a>, Mismatch> {
        let mut symbol = self.decoder.choice(symbols, "symbols of the enum")?;
        if let Some(Kind::Enum(known)) = target
            && !known.indexes.contains_key(symbol)
        {
            symbol = known.default.as_ref().unwrap_or(symbol);
        }
        self.spend(symbol.len())?;
        Ok(Datum::Symbol(symbol))
    }

    fn record(&mut self, written: &'a Record, target: Option<TypeId>, depth: usize) -> Result<Datum<'a>, Mismatch> {
        let reader = self.reader;
        let target = target.and_then(|id| match &reader.types[id].kind {
            Kind::Record(record) => Some((id, record)),
            _ => None,
        });

        let mut members = Vec::with_capacity(written.fields.len());
        for field in &written.fields {
            let known = target.and_then(|(_, record)| field_named(record, &field.name));
            let name = &known.unwrap_or(field).name;
            self.spend(name.len())?;
            let value = self.value(field.type_id, known.map(|known| known.type_id), depth);
            members.push(Member::new(name, value.map_err(|mismatch| mismatch.in_field(&field.name))?));
        }

        if let Some((id, record)) = target {
            let defaults = reader.defaults.get_or_init(|| reader.encode_defaults());
            for (index, field) in record.fields.iter().enumerate() {
                let mut names = std::iter::once(&field.name).chain(&field.aliases);
                if let Some(default) = defaults.get(&(id, index))
                    && !names.any(|name| written.indexes.contains_key(name))
                {
                    members.push(Member::new(&field.name, self.default(field, default, depth)?));
                }
            }
        }
        Ok(Datum::Record { members, declared: None })
    }

    fn default(&mut self, field: &Field, encoded: &'a [u8], depth: usize) -> Result<Datum<'a>, Mismatch> {
        self.spend(field.name.len() + encoded.len())?;
        let types = std::mem::replace(&mut self.decoder.types, &self.reader.types);
        let input = std::mem::replace(&mut self.decoder.input, encoded);
        let value = self.value(field.type_id, None, depth);
        self.decoder.types = types;
        self.decoder.input = input;
        value
    }

    fn items(&mut self, id: TypeId, target: Option<TypeId>, depth: usize) -> Result<Datum<'a>, Mismatch> {
        let mut items = Vec::new();
        while let count @ 1.. = self.decoder.block_count()? {
            for _ in 0..count {
                items.push(self.value(id, target, depth).map_err(|mismatch| mismatch.in_item(items.len()))?);
            }
        }
        Ok(Datum::List(items))
    }

    fn entries(&mut self, id: TypeId, target: Option<TypeId>, depth: usize) -> Result<Datum<'a>, Mismatch> {
        let mut entries = Vec::new();
        while let count @ 1.. = self.decoder.block_count()? {
            for _ in 0..count {
                self.spend(0)?;
                let key = self.decoder.string()?;
                let value = self.value(id, target, depth).map_err(|mismatch| mismatch.in_entry(key))?;
                entries.push((Datum::Key(key.into()), value));
            }
        }
        Ok(Datum::Map(entries))
    }

    fn bytes(&mut self, bytes: &'a [u8], logical: Option<Logical>) -> Result<Datum<'a>, Mismatch> {
        match logical {
            Some(Logical::Decimal { .. } | Logical::BigDecimal) => {
                self.decoder.print_bytes(bytes, logical)?;
                Ok(Datum::Decimal(String::from_utf8(std::mem::take(self.decoder.out)).expect("a number is ASCII")))
            }
            Some(Logical::Uuid) => {
                let uuid = Uuid::from_slice(bytes).expect("only a fixed of 16 bytes is a UUID");
                Ok(Datum::two_forms(Datum::Text(uuid.to_string().into()), Datum::Bytes(bytes)))
            }
            _ => Ok(Datum::Bytes(bytes)),
        }
    }

    fn spend(&mut self, bytes: usize) -> Result<(), Mismatch> {
        self.budget.add(bytes).map_err(Mismatch::new)
    }
}

/// How a type of the reader's schema matches a written one. The best match comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Likeness {
    FullName,
    NameOrAlias,
    Promotion,
}

fn likeness(written: &Type, target: &Type) -> Option<Likeness> {
    if written.kind.keyword() != target.kind.keyword() {
        return match (&written.kind, &target.kind) {
            (Kind::Int, Kind::Long)
            | (Kind::Int | Kind::Long | Kind::Float, Kind::Float | Kind::Double)
            | (Kind::String | Kind::Bytes, Kind::String | Kind::Bytes) => Some(Likeness::Promotion),
            _ => None,
        };
    }
    match (&written.named, &target.named) {
        (Some(written), Some(target)) if written.name != target.name => {
            let is_alike = written.name.simple == target.name.simple || target.aliases.contains(&written.name);
            is_alike.then_some(Likeness::NameOrAlias)
        }
        _ => Some(Likeness::FullName),
    }
}

fn field_named<'a>(record: &'a Record, name: &String) -> Option<&'a Field> {
    match record.indexes.get(name) {
        Some(index) => Some(&record.fields[*index]),
        None => record.fields.iter().find(|field| field.aliases.contains(name)),
    }
}

fn integer<'a>(number: i64, logical: Option<Logical>) -> Datum<'a> {
    let datum = Datum::Integer(number.into());
    if let Some(Logical::Time(time)) = logical
        && let Some([b'"', text @ .., b'"']) = time.print(number, &mut [0; 32])
    {
        let text = str::from_utf8(text).expect("a time is ASCII").to_owned();
        return Datum::two_forms(Datum::Text(text.into()), datum);
    }
    datum
}

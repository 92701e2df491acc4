//! Turns JSON into the binary encoding of a record. Defaults are JSON too, so this also checks them.

use std::collections::HashMap;
use std::sync::Arc;

use base64::Engine;
use base64::alphabet::{STANDARD, URL_SAFE};
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use uuid::Uuid;

use super::AvroSchema;
use super::branches::{self, NamedBranches};
use super::decimal::Decimal;
use super::logical::Logical;
use super::mismatch::{Mismatch, quote};
use super::types::{Kind, Record, Type, TypeId, describe, has_choice, list};
use crate::avro_long::put_long;
use crate::json::{Json, Value};
use crate::{RecordError, limits, typed};

const ANY_PADDING: GeneralPurposeConfig =
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent);
static BASE64: [GeneralPurpose; 2] =
    [GeneralPurpose::new(&STANDARD, ANY_PADDING), GeneralPurpose::new(&URL_SAFE, ANY_PADDING)];

/// The steps that are charged for formatting the error message of a mismatch.
const MISMATCH_STEPS: usize = 20;

/// Encoded defaults, by their record and the index of their field.
pub(super) type Defaults = HashMap<(TypeId, usize), Vec<u8>>;

impl AvroSchema {
    pub(crate) fn encode(&self, text: &str, names: Option<&str>, payload: &mut Vec<u8>) -> Result<(), RecordError> {
        let json = Json::parse(text).map_err(|error| RecordError(error.to_string()))?;
        let encoder = Encoder { out: Vec::with_capacity(text.len()), ..Encoder::for_records(&self.types, text.len()) };
        self.write(encoder, &json, names, payload)
    }

    /// Encodes the JSON tree of a Rust value as an Avro record.
    pub(crate) fn encode_typed(
        &self,
        json: &Json,
        names: Option<&str>,
        payload: &mut Vec<u8>,
    ) -> Result<(), RecordError> {
        let encoder = Encoder { is_typed: true, ..Encoder::for_records(&self.types, limits::JSON_BYTES) };
        self.write(encoder, json, names, payload)
    }

    /// Encodes the default values of all fields. Omits those that are invalid, or beyond the limits of one record.
    pub(super) fn encode_defaults(&self) -> Defaults {
        let mut encoder = Encoder::new(&self.types, Dialect::Default, self.text_bytes + self.referenced_bytes);
        let mut defaults = Defaults::new();
        for (id, current) in self.types.iter().enumerate() {
            let Kind::Record(record) = &current.kind else { continue };
            for (index, field) in record.fields.iter().enumerate() {
                let start = encoder.out.len();
                if let Some(default) = &field.default
                    && encoder.value(field.type_id, default).is_ok()
                {
                    defaults.insert((id, index), encoder.out[start..].to_vec());
                }
            }
        }
        defaults
    }

    fn write(
        &self,
        encoder: Encoder<'_>,
        json: &Json,
        names: Option<&str>,
        payload: &mut Vec<u8>,
    ) -> Result<(), RecordError> {
        let names = names.map(Json::parse).transpose().map_err(|error| RecordError(format!("branches: {error}")))?;
        // It borrows the names from here on.
        let mut encoder = encoder;
        if let Some(names) = &names {
            branches::find(json, names, &mut encoder.named_branches);
        }
        encoder.value(self.root, json)?;

        // Serialisers write the schema "bytes" without a length.
        let mut length_bytes = 0;
        if matches!(self.types[self.root].kind, Kind::Bytes) {
            // The last byte of the length is the first without the high bit.
            length_bytes = 1 + encoder.out.iter().take_while(|byte| **byte >= 0x80).count();
        }
        payload.extend_from_slice(&encoder.out[length_bytes..]);
        Ok(())
    }
}

/// How values are written in JSON.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Dialect {
    /// Values are written as the decoder prints a record.
    Record,
    /// Values are written as in a field's default: bytes are the characters up to U+00FF, and logical types do not
    /// count.
    Default,
    /// A field's default that is checked only as far as Java does: any string passes for an enum, bytes or a fixed.
    Check,
}

/// How well an Avro type matches a JSON value, by a shallow check. A union tries its branches in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    Exact,
    /// The type accepts the value, but decoding would print it differently.
    Converted,
    /// A float would lose digits.
    Rounded,
}

pub(super) struct Encoder<'a> {
    types: &'a [Arc<Type>],
    dialect: Dialect,
    /// Whether the values come from a Rust type, whose bytes are arrays.
    is_typed: bool,
    out: Vec<u8>,
    depth: usize,
    steps_left: usize,
    /// A memo of the union branch for an object or array, or why none fits, if that took several tries. Without it,
    /// nested unions would cost exponential time.
    choices: HashMap<(TypeId, *const Json), Result<Candidate<'a>, Mismatch>>,
    named_branches: NamedBranches<'a>,
}

/// A branch of a union, and the value for it.
#[derive(Clone, Copy)]
struct Candidate<'a> {
    index: usize,
    json: &'a Json,
}

impl<'a> Encoder<'a> {
    pub(super) fn for_checks(types: &'a [Arc<Type>], text_bytes: usize) -> Encoder<'a> {
        Encoder::new(types, Dialect::Check, text_bytes)
    }

    pub(super) fn for_records(types: &'a [Arc<Type>], text_bytes: usize) -> Encoder<'a> {
        Encoder::new(types, Dialect::Record, text_bytes)
    }

    /// Returns the union branch that a scalar value gets if none is named.
    pub(super) fn first_fit(&mut self, branches: &[TypeId], json: &'a Json) -> Option<TypeId> {
        self.take_steps(branches.len() * cost(json)).ok()?;
        let candidates = self.candidates(branches, json);
        let choice = candidates.into_iter().find(|choice| self.branch(branches, *choice).is_ok())?;
        self.out.clear();
        Some(branches[choice.index])
    }

    fn new(types: &'a [Arc<Type>], dialect: Dialect, text_bytes: usize) -> Encoder<'a> {
        let steps_left = limits::AVRO_ENCODING_STEPS + limits::AVRO_ENCODING_STEPS_PER_BYTE * text_bytes;
        Encoder {
            types,
            dialect,
            is_typed: false,
            out: Vec::new(),
            depth: 0,
            steps_left,
            choices: HashMap::new(),
            named_branches: NamedBranches::new(),
        }
    }

    pub(super) fn value(&mut self, id: TypeId, json: &'a Json) -> Result<(), Mismatch> {
        let current = &self.types[id];
        self.take_steps(cost(json))?;
        match (&current.kind, &json.value) {
            (Kind::Union(branches), _) => self.union(id, branches, json),
            (Kind::Record(record), Value::Object(members)) => self.deeper(|this| this.record(record, members)),
            (Kind::Map(values), Value::Object(members)) => self.deeper(|this| this.entries(*values, members)),
            (Kind::Array(item_id), Value::Array(items)) => self.deeper(|this| this.items(*item_id, items)),
            _ => self.scalar(current, json).ok_or_else(|| self.mismatch(id, json)),
        }?;

        if self.out.len() > limits::JSON_BYTES {
            let limit = limits::JSON_BYTES;
            return Err(Mismatch::new(format!("the encoded record has more than {limit} bytes; make it smaller")));
        }
        Ok(())
    }

    fn deeper(&mut self, write: impl FnOnce(&mut Self) -> Result<(), Mismatch>) -> Result<(), Mismatch> {
        if self.depth == limits::NESTING {
            return Err(Mismatch::too_deep());
        }
        self.depth += 1;
        let result = write(self);
        self.depth -= 1;
        result
    }

    fn record(&mut self, record: &'a Record, members: &'a [(String, Json)]) -> Result<(), Mismatch> {
        let key_steps: usize = members.iter().map(|(key, _)| 1 + key.len() / 64).sum();
        self.take_steps(record.fields.len() + key_steps)?;

        let mut values = vec![None; record.fields.len()];
        let mut unknown = Vec::new();
        for (key, value) in members {
            match record.indexes.get(key) {
                Some(index) => values[*index] = Some(value),
                None => unknown.push(key),
            }
        }
        if !unknown.is_empty() && self.dialect == Dialect::Record {
            let unknown = list(unknown.iter().map(|key| quote(key)));
            let known = list(record.fields.iter().map(|field| &field.name));
            return Err(Mismatch::new(format!("the schema has no field {unknown}; use its fields: {known}")));
        }

        for (field, value) in record.fields.iter().zip(values) {
            let result = match (value, &field.default) {
                (Some(value), _) => self.value(field.type_id, value),
                // Each default gets a check of its own.
                (None, Some(_)) if self.dialect == Dialect::Check => Ok(()),
                (None, Some(default)) => self.default(field.type_id, default),
                (None, None) => Err(Mismatch::new("the field is missing and has no default; add it")),
            };
            result.map_err(|mismatch| mismatch.in_field(&field.name))?;
        }
        Ok(())
    }

    fn default(&mut self, id: TypeId, default: &'a Json) -> Result<(), Mismatch> {
        let outer = std::mem::replace(&mut self.dialect, Dialect::Default);
        let result = self.value(id, default);
        self.dialect = outer;
        result.map_err(|mismatch| match outer {
            Dialect::Record => Mismatch::new(format!("the field is missing, and its default is wrong: {mismatch}")),
            _ => mismatch,
        })
    }

    fn items(&mut self, id: TypeId, items: &'a [Json]) -> Result<(), Mismatch> {
        self.block_count(items.len());
        for (index, item) in items.iter().enumerate() {
            self.value(id, item).map_err(|mismatch| mismatch.in_item(index))?;
        }
        self.out.push(0);
        Ok(())
    }

    fn entries(&mut self, id: TypeId, members: &'a [(String, Json)]) -> Result<(), Mismatch> {
        self.block_count(members.len());
        for (key, value) in members {
            self.take_steps(key.len() / 64)?;
            put_bytes(key.as_bytes(), &mut self.out);
            self.value(id, value).map_err(|mismatch| mismatch.in_entry(key))?;
        }
        self.out.push(0);
        Ok(())
    }

    fn block_count(&mut self, count: usize) {
        if count > 0 {
            put_long(count as i64, &mut self.out);
        }
    }

    fn union(&mut self, id: TypeId, branches: &[TypeId], json: &'a Json) -> Result<(), Mismatch> {
        let key = (id, std::ptr::from_ref(json));
        if let Some(known) = self.choices.get(&key) {
            return self.branch(branches, known.clone()?);
        }

        self.take_steps(branches.len() * cost(json))?;
        if let Some(choice) = self.named_by_variant(branches, json) {
            return self.branch(branches, choice);
        }
        if self.types[id].has_wrappers && self.dialect == Dialect::Record && json.as_object().is_some() {
            if let Some(choice) = self.named_by_wrapper(branches, json) {
                let label = self.types[branches[choice.index]].label();
                return self.branch(branches, choice).map_err(|mismatch| mismatch.in_entry(&label));
            }
            let outcome = self.only_fit(id, branches, json);
            self.choices.insert(key, outcome.clone());
            return self.branch(branches, outcome?);
        }

        let start = self.out.len();
        let mut mismatches = Vec::new();
        let mut chosen = None;
        for choice in self.candidates(branches, json) {
            match self.branch(branches, choice) {
                Ok(()) => {
                    chosen = Some(choice);
                    break;
                }
                Err(mismatch) => mismatches.push((branches[choice.index], mismatch)),
            }
            self.out.truncate(start);
            self.take_steps(MISMATCH_STEPS)?;
        }

        let is_worth_keeping = !mismatches.is_empty() && matches!(json.value, Value::Array(_) | Value::Object(_));
        let outcome = chosen.ok_or_else(|| self.union_mismatch(id, json, mismatches));
        if is_worth_keeping {
            self.choices.insert(key, outcome.clone());
        }
        outcome.map(drop)
    }

    /// Returns the only union branch that accepts an object which does not name its branch. Writes nothing.
    fn only_fit(&mut self, id: TypeId, branches: &[TypeId], json: &'a Json) -> Result<Candidate<'a>, Mismatch> {
        let start = self.out.len();
        let mut fits = Vec::new();
        let mut mismatches = Vec::new();
        for choice in self.candidates(branches, json) {
            match self.branch(branches, choice) {
                // A branch that only lacks a wrapper further in may be the one that is meant.
                Err(mismatch) if !mismatch.is_ambiguity() => mismatches.push((branches[choice.index], mismatch)),
                _ => fits.push(choice),
            }
            self.out.truncate(start);
            self.take_steps(MISMATCH_STEPS)?;
        }

        let label = |choice: &Candidate<'_>| self.types[branches[choice.index]].label();
        match fits.as_slice() {
            [] => Err(self.union_mismatch(id, json, mismatches)),
            [choice] => Ok(*choice),
            [first, ..] => Err(Mismatch::ambiguity(format!(
                "the object fits several branches of the union: {}; name the one that you mean, as in {{\"{}\": {{…}}}}",
                list(fits.iter().map(label)),
                label(first)
            ))),
        }
    }

    fn branch(&mut self, branches: &[TypeId], Candidate { index, json }: Candidate<'a>) -> Result<(), Mismatch> {
        put_long(index as i64, &mut self.out);
        self.value(branches[index], json)
    }

    /// Returns the union branches to try, the best match first. The last is the one that a wrapper such as
    /// `{"string": "a"}` names.
    fn candidates(&self, branches: &[TypeId], json: &'a Json) -> Vec<Candidate<'a>> {
        let types = branches.iter().map(|branch| &self.types[*branch]).enumerate();
        let mut fits: Vec<_> = types.filter_map(|(index, branch)| Some((self.fit(branch, json)?, index))).collect();
        fits.sort_unstable();
        if let Some(label) = self.named_branches.get(&std::ptr::from_ref(json)) {
            fits.sort_by_cached_key(|(_, index)| self.types[branches[*index]].label() != *label);
        }
        let mut candidates: Vec<_> = fits.into_iter().map(|(_, index)| Candidate { index, json }).collect();
        candidates.extend(self.named_by_wrapper(branches, json));
        candidates
    }

    /// Returns the branch that the variant of a Rust enum names, if it names only one.
    fn named_by_variant(&self, branches: &[TypeId], json: &'a Json) -> Option<Candidate<'a>> {
        let (variant, content) = typed::as_variant(json)?;
        if !has_choice(self.types, branches) {
            return None;
        }
        let types = branches.iter().map(|branch| &self.types[*branch]).enumerate();
        let mut named = types.filter(|(_, branch)| typed::is_variant_of(variant, branch.simple_name()));
        let (index, branch) = named.next()?;
        let is_symbol = json.as_str().is_some() && branch.kind != Kind::Null;
        (named.next().is_none() && !is_symbol).then_some(Candidate { index, json: content })
    }

    fn named_by_wrapper(&self, branches: &[TypeId], json: &'a Json) -> Option<Candidate<'a>> {
        if self.dialect != Dialect::Record {
            return None;
        }
        let [(label, inner)] = json.as_object()? else { return None };
        let index = branches.iter().position(|branch| self.types[*branch].label() == *label)?;
        Some(Candidate { index, json: inner })
    }

    /// Rates how well a union branch suits a JSON value. Returns `None` if it never takes such a value.
    fn fit(&self, branch: &Type, json: &Json) -> Option<Fit> {
        let is_decimal = matches!(self.logical(branch), Some(Logical::Decimal { .. } | Logical::BigDecimal));
        let is_time = matches!(self.logical(branch), Some(Logical::Time(_)));
        let exact_or = |is_exact: bool, otherwise: Fit| Some(if is_exact { Fit::Exact } else { otherwise });
        match (&branch.kind, &json.value) {
            (_, Value::Number(_)) if is_decimal => Some(Fit::Exact),
            (_, Value::String(_)) if is_decimal || is_time => exact_or(is_time, Fit::Converted),
            // Other readers take the first branch for a default.
            (Kind::Int | Kind::Long | Kind::Float | Kind::Double, Value::Number(_))
                if self.dialect != Dialect::Record =>
            {
                Some(Fit::Exact)
            }
            (Kind::Int | Kind::Long, Value::Number(text)) => {
                exact_or(!is_time && text.parse::<i64>().is_ok(), Fit::Converted)
            }
            (Kind::Float, Value::Number(text)) => exact_or(is_exact::<f32>(text), Fit::Rounded),
            (Kind::Double, Value::Number(text)) => exact_or(is_exact::<f64>(text), Fit::Converted),
            (Kind::Float | Kind::Double, Value::String(text)) => not_finite(text).map(|_| Fit::Exact),
            (Kind::Bytes | Kind::Fixed(_), Value::Array(_)) if self.is_typed => Some(Fit::Converted),
            (Kind::Null, Value::Null)
            | (Kind::Boolean, Value::Bool(_))
            | (Kind::String | Kind::Bytes | Kind::Fixed(_) | Kind::Enum(_), Value::String(_))
            | (Kind::Array(_), Value::Array(_))
            | (Kind::Map(_) | Kind::Record(_), Value::Object(_)) => Some(Fit::Exact),
            _ => None,
        }
    }

    /// Encodes a scalar value. Returns `None` if it does not fit the type.
    fn scalar(&mut self, current: &Type, json: &Json) -> Option<()> {
        match (&current.kind, &json.value) {
            (Kind::Null, Value::Null) => {}
            (Kind::Boolean, Value::Bool(value)) => self.out.push(u8::from(*value)),
            (Kind::Int, _) => {
                let int = i32::try_from(self.integer(current, json)?).ok()?;
                put_long(int.into(), &mut self.out);
            }
            (Kind::Long, _) => put_long(self.integer(current, json)?, &mut self.out),
            (Kind::Float | Kind::Double, _) if self.dialect == Dialect::Check => json.as_number().map(drop)?,
            (Kind::Float, _) => self.out.extend(float::<f32>(json)?.to_le_bytes()),
            (Kind::Double, _) => self.out.extend(float::<f64>(json)?.to_le_bytes()),
            (Kind::String, Value::String(string)) => put_bytes(string.as_bytes(), &mut self.out),
            (Kind::Enum(_) | Kind::Bytes | Kind::Fixed(_), Value::String(_)) if self.dialect == Dialect::Check => {}
            (Kind::Enum(enumeration), Value::String(symbol)) => {
                put_long(*enumeration.indexes.get(symbol)? as i64, &mut self.out);
            }
            (Kind::Bytes, _) => put_bytes(&self.bytes(current, json, 0)?, &mut self.out),
            (Kind::Fixed(size @ ..=limits::JSON_BYTES), _) => {
                self.steps_left = self.steps_left.saturating_sub(size / 64);
                let bytes = self.bytes(current, json, *size)?;
                if bytes.len() != *size {
                    return None;
                }
                self.out.extend(bytes);
            }
            _ => return None,
        }
        Some(())
    }

    fn integer(&self, current: &Type, json: &Json) -> Option<i64> {
        match (&json.value, self.logical(current)) {
            (Value::String(text), Some(Logical::Time(time))) => time.parse(text),
            (Value::Number(text), _) if self.dialect == Dialect::Check => text.parse().ok(),
            (Value::Number(text), _) => {
                text.parse().ok().or_else(|| Decimal::parse(text)?.rescale(19, 0)?.to_integer())
            }
            _ => None,
        }
    }

    /// Converts a JSON value to the content of an Avro `bytes` or `fixed`. Pads a decimal to `size` bytes.
    fn bytes(&self, current: &Type, json: &Json, size: usize) -> Option<Vec<u8>> {
        let decimal = || Decimal::parse(json.as_number().or(json.as_str())?);
        match self.logical(current) {
            Some(Logical::Decimal { precision, scale }) => {
                Some(decimal()?.rescale(precision as usize, scale)?.to_bytes(size))
            }
            Some(Logical::BigDecimal) => {
                let decimal = decimal()?;
                let scale = decimal.scale;
                let mut bytes = Vec::new();
                put_bytes(&decimal.rescale(limits::DECIMAL_DIGITS, scale)?.to_bytes(0), &mut bytes);
                put_long(scale.into(), &mut bytes);
                Some(bytes)
            }
            _ if self.is_typed
                && let Some(items) = json.as_array() =>
            {
                typed::as_bytes(items)
            }
            Some(Logical::Uuid) => Some(Uuid::try_parse(json.as_str()?).ok()?.into_bytes().into()),
            _ if self.dialect == Dialect::Record => BASE64.iter().find_map(|engine| engine.decode(json.as_str()?).ok()),
            _ => json.as_str()?.chars().map(|character| u8::try_from(character).ok()).collect(),
        }
    }

    fn logical(&self, current: &Type) -> Option<Logical> {
        if self.dialect == Dialect::Record { current.logical } else { None }
    }

    fn take_steps(&mut self, count: usize) -> Result<(), Mismatch> {
        self.steps_left = self.steps_left.saturating_sub(count);
        if self.steps_left > 0 {
            return Ok(());
        }
        Err(Mismatch::new("the value takes too many steps to encode; use smaller unions and defaults in the schema"))
    }

    /// Returns the error for a value that fits no branch of a union. It reports the last try, which is that of the
    /// named branch if there is one.
    fn union_mismatch(&self, id: TypeId, json: &Json, mut tries: Vec<(TypeId, Mismatch)>) -> Mismatch {
        let is_object = json.as_object().is_some();
        match tries.pop() {
            Some((_, mismatch)) if tries.is_empty() => mismatch,
            Some((branch, mismatch)) if is_object => {
                let union = describe(self.types, id);
                let label = self.types[branch].label();
                Mismatch::new(format!(
                    "the object fits no branch of {union}. As {label}: {:.500}",
                    mismatch.to_string()
                ))
            }
            _ => self.mismatch(id, json),
        }
    }

    fn mismatch(&self, id: TypeId, json: &Json) -> Mismatch {
        let current = &self.types[id];
        let shown = match &json.value {
            Value::Null => "null".to_owned(),
            Value::Bool(value) => value.to_string(),
            Value::Number(text) => format!("{text:.80}"),
            Value::String(text) => quote(text),
            Value::Array(_) => "an array".to_owned(),
            Value::Object(_) => "an object".to_owned(),
        };
        let name = self.logical(current).map_or_else(|| describe(self.types, id), |logical| logical.to_string());
        Mismatch::new(format!("{shown} does not fit the type {name}; write {}", self.expectation(current)))
    }

    fn expectation(&self, current: &Type) -> String {
        let bytes =
            if self.dialect == Dialect::Record { "bytes in base64" } else { "characters up to \\u00FF in quotes" };
        match (self.logical(current), &current.kind) {
            (Some(Logical::Time(time)), _) => format!("text such as {}, or a whole number", time.example()),
            (Some(Logical::Decimal { precision, scale }), _) => {
                let whole = precision.min(limits::DECIMAL_DIGITS as i32).saturating_sub(scale).max(0);
                format!("a number with at most {whole} digits before the point and {scale} after it")
            }
            (Some(Logical::BigDecimal), _) => format!("a number with at most {} digits", limits::DECIMAL_DIGITS),
            (Some(Logical::Uuid), _) => format!("text such as \"{}\"", Uuid::nil()),
            (_, Kind::Null) => "null without quotes".to_owned(),
            (_, Kind::Boolean) => "true or false".to_owned(),
            (_, Kind::Int) => format!("a whole number from {} to {}", i32::MIN, i32::MAX),
            (_, Kind::Long) => format!("a whole number from {} to {}", i64::MIN, i64::MAX),
            (_, Kind::Float | Kind::Double) if self.dialect == Dialect::Check => "a number".to_owned(),
            (_, Kind::Float | Kind::Double) => {
                "a number in its range, \"NaN\", \"Infinity\" or \"-Infinity\"".to_owned()
            }
            (_, Kind::String) => "text in quotes".to_owned(),
            (_, Kind::Bytes) => bytes.to_owned(),
            (_, Kind::Fixed(size)) => format!("{size} {bytes}"),
            (_, Kind::Enum(enumeration)) => format!("one of {}", list(enumeration.symbols.iter().map(|it| quote(it)))),
            (_, Kind::Array(_)) => "an array".to_owned(),
            (_, Kind::Map(_) | Kind::Record(_)) => "an object".to_owned(),
            (_, Kind::Union(_)) => "a value of one of these types".to_owned(),
        }
    }
}

/// Returns the steps charged for examining one value, without its children.
fn cost(json: &Json) -> usize {
    1 + json.as_str().or(json.as_number()).map_or(0, |text| text.len() / 64)
}

fn float<F: std::str::FromStr + Into<f64> + From<f32> + Copy>(json: &Json) -> Option<F> {
    match &json.value {
        Value::Number(text) | Value::String(text) if let Some(number) = not_finite(text) => Some(F::from(number)),
        Value::Number(text) => text.parse().ok().filter(|number: &F| (*number).into().is_finite()),
        _ => None,
    }
}

pub(super) fn not_finite(text: &str) -> Option<f32> {
    match text {
        "NaN" => Some(f32::NAN),
        "Infinity" => Some(f32::INFINITY),
        "-Infinity" => Some(f32::NEG_INFINITY),
        _ => None,
    }
}

/// Whether the decoder would print the same number for this float or double.
fn is_exact<F: std::str::FromStr + serde::Serialize>(text: &str) -> bool {
    let Ok(number) = text.parse::<F>() else { return false };
    let Ok(printed) = serde_json::to_string(&number) else { return false };
    let Some(printed) = Decimal::parse(&printed) else { return false };
    let Some(written) = Decimal::parse(text) else { return false };
    written.rescale(limits::DECIMAL_DIGITS, printed.scale) == Some(printed)
}

fn put_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    put_long(bytes.len() as i64, out);
    out.extend_from_slice(bytes);
}

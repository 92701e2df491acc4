//! The limits that protect `prost-reflect`, and the rules of Protobuf that it does not check.

use std::collections::{HashMap, HashSet};

use prost_reflect::{DescriptorPool, Kind};

use super::descriptor::{self, Element, Field, File, Label, Message, Range, Type, camel_case, check_name, keyword};
use crate::limits;

const PACKED: u32 = 2;

/// Running totals over a Protobuf schema and its references, which are checked against limits.
#[derive(Clone, Default)]
pub(super) struct Totals {
    extensions: usize,
    name_bytes: usize,
}

/// Checks the limits of an element before `prost-reflect` sees it. That library keeps each full name, and searches some
/// lists once for each of their uses.
pub(super) fn before_linking(name: &str, element: &Element<'_>, totals: &mut Totals) -> Result<(), String> {
    totals.name_bytes += name.len();
    if matches!(element, Element::Field(field) if !field.extendee.is_empty()) {
        totals.extensions += 1;
    }
    for (total, limit, what) in [
        (totals.name_bytes, limits::PROTOBUF_ALL_NAMES_BYTES, "bytes of full names"),
        (totals.extensions, limits::PROTOBUF_LIST, "extensions"),
    ] {
        if total > limit {
            return Err(format!("the schema and its references have more than {limit} {what}; make them smaller"));
        }
    }

    match element {
        Element::Message(message) => {
            let mut oneof_sizes = HashMap::new();
            for oneof in message.fields.iter().filter_map(|field| field.oneof_index) {
                *oneof_sizes.entry(oneof).or_insert(0) += 1;
            }
            check_count(
                name,
                oneof_sizes.into_values().max().unwrap_or(0),
                "fields in one oneof",
                limits::PROTOBUF_LIST,
            )?;
            check_count(name, message.extension_ranges.len(), "extension ranges", limits::PROTOBUF_LIST)?;
            if message.fields.iter().any(|field| !field.extendee.is_empty()) {
                return Err(format!("{name} has an extension among its fields; send the descriptor that protoc makes"));
            }
            standard_options(name, message)
        }
        Element::Field(field) => check_name(&field.type_name).and(check_name(&field.extendee)),
        Element::Enum(enumeration) => {
            check_count(name, enumeration.values.len(), "values", limits::PROTOBUF_ENUM_VALUES)
        }
        Element::Method(method) => check_name(&method.input).and(check_name(&method.output)),
        _ => Ok(()),
    }
}

/// Checks that a Protobuf map entry message has a key and a value, which the printer and the codec rely on.
pub(super) fn map_entry(name: &str, entry: &Message) -> Result<(), String> {
    let only_fields = entry.messages.is_empty() && entry.enums.is_empty() && entry.extension_ranges.is_empty();
    if let [key, value] = &entry.fields[..]
        && is_plain_field(key, "key", 1)
        && is_plain_field(value, "value", 2)
        && can_be_key(key.kind())
        && only_fields
    {
        return Ok(());
    }
    Err(format!("{name} has the option map_entry, but is not the entry of a map; write `map<KEY, VALUE>`"))
}

fn is_plain_field(field: &Field, name: &str, number: i32) -> bool {
    field.name == name && field.number == number && field.label() == Label::Optional && field.oneof().is_none()
}

fn can_be_key(kind: Type) -> bool {
    !matches!(kind, Type::Double | Type::Float | Type::Bytes | Type::Enum | Type::Message | Type::Group)
}

/// Returns the name of the entry message that a map field implicitly defines, such as `LabelsEntry` for `labels`.
pub(super) fn entry_name(field: &str) -> String {
    camel_case(&format!("_{field}")) + "Entry"
}

/// Rejects a file that defines and imports nothing, which is what remains of one that has lost its line breaks.
pub(super) fn has_content(file: &File, text: &str) -> Result<(), String> {
    let File { imports, messages, enums, services, extensions, .. } = file;
    if imports.len() + messages.len() + enums.len() + services.len() + extensions.len() > 0 {
        return Ok(());
    }
    let advice = if text.contains("//") {
        "a `//` comment swallows the rest of its line, so check that the text still has its line breaks"
    } else {
        "add a message"
    };
    Err(format!("the schema defines nothing and imports nothing; {advice}"))
}

/// Checks a resolved element of a new schema, so that the clients' own Protobuf libraries accept it.
pub(super) fn rules(name: &str, element: &Element<'_>, proto3: bool) -> Result<(), String> {
    match element {
        Element::Message(message) if proto3 && !message.extension_ranges.is_empty() => {
            Err(format!("{name} has extension ranges, which proto3 does not have; use proto2"))
        }
        Element::Message(message) => {
            if proto3 {
                json_names(name, message)?;
            }
            let members = message.fields.iter().map(|field| (field.name.as_str(), field.number));
            let ranges = message.reserved_ranges.iter().chain(&message.extension_ranges);
            reserved(name, members, ranges.map(|range| bounds(range, 1)).collect(), &message.reserved_names)
        }
        Element::Enum(enumeration) => {
            let members = enumeration.values.iter().map(|value| (value.name.as_str(), value.number));
            let ranges = enumeration.reserved_ranges.iter().map(|range| bounds(range, 0)).collect();
            reserved(name, members, ranges, &enumeration.reserved_names)
        }
        Element::Field(field) if descriptor::option(&field.options, PACKED) == Some(1) && !field.is_packable() => {
            Err(format!("{name} is packed, but is not a repeated number; remove the option"))
        }
        _ => Ok(()),
    }
}

/// Returns whether a repeated field uses Protobuf's packed encoding.
pub(super) fn is_packed(field: &Field, proto3: bool) -> bool {
    field.is_packable() && descriptor::option(&field.options, PACKED).map_or(proto3, |packed| packed != 0)
}

/// Checks that the fields differ in JSON, with and without the option `json_name`.
fn json_names(name: &str, message: &Message) -> Result<(), String> {
    let mut chosen_names = HashMap::new();
    let mut default_names = HashMap::new();
    for field in &message.fields {
        let default = camel_case(&field.name);
        let chosen = field.json_name.clone().unwrap_or_else(|| default.clone());
        for (seen, json_name) in [(&mut chosen_names, chosen), (&mut default_names, default)] {
            if let Some(first) = seen.insert(json_name.clone(), &field.name) {
                return Err(format!(
                    "{name}.{first} and {name}.{} are both {json_name:?} in JSON; rename one",
                    field.name
                ));
            }
        }
    }
    Ok(())
}

/// Returns the first and the last number of a range. `past_end` is 1 if the range's end is exclusive, and 0 if it is
/// inclusive.
fn bounds(range: &Range, past_end: i64) -> (i64, i64) {
    (range.start.into(), i64::from(range.end) - past_end)
}

fn reserved<'a>(
    name: &str,
    members: impl Iterator<Item = (&'a str, i32)>,
    mut ranges: Vec<(i64, i64)>,
    names: &[String],
) -> Result<(), String> {
    ranges.sort_unstable();
    if let Some((first, last)) = ranges.iter().find(|(first, last)| first > last) {
        return Err(format!("the range {first} to {last} of {name} ends before it starts; swap its ends"));
    }
    if let Some(pair) = ranges.windows(2).find(|pair| pair[0].1 >= pair[1].0) {
        return Err(format!("two ranges of {name} have the number {}; remove it from one", pair[1].0));
    }

    let names: HashSet<&str> = names.iter().map(String::as_str).collect();
    for (member, number) in members {
        let range = ranges.get(ranges.partition_point(|&(_, last)| last < number.into()));
        if range.is_some_and(|&(first, _)| first <= number.into()) {
            return Err(format!("{name}.{member} has the reserved number {number}; choose another"));
        }
        if names.contains(member) {
            return Err(format!("{name}.{member} has a reserved name; choose another"));
        }
    }
    Ok(())
}

fn check_count(name: &str, count: usize, what: &str, limit: usize) -> Result<(), String> {
    if count > limit {
        return Err(format!("{name} has {count} {what}, and the limit is {limit}; split it"));
    }
    Ok(())
}

/// Checks that a copy of `descriptor.proto` keeps the types of the standard options. `prost-reflect` takes the options
/// from such a copy, and panics if they have other types.
fn standard_options(name: &str, message: &Message) -> Result<(), String> {
    if !name.starts_with("google.protobuf.") || !name.ends_with("Options") {
        return Ok(());
    }
    let Some(standard) = DescriptorPool::global().get_message_by_name(name) else { return Ok(()) };

    for option in standard.fields() {
        let number = option.number() as i32;
        let mut with_number = message.fields.iter().filter(|field| field.number == number);
        let is_changed = with_number.any(|field| {
            let is_repeated = field.label() == Label::Repeated;
            !has_type(message, field, option.kind()) || is_repeated != option.is_list()
        });
        let is_in_extensions = message.extension_ranges.iter().any(|range| (range.start..range.end).contains(&number));
        if is_changed || is_in_extensions {
            return Err(format!("{name} changes the standard option {}; use another package", option.name()));
        }
    }
    Ok(())
}

/// Whether a field of a message has the type `kind`, which one of Protobuf's built-in options requires.
fn has_type(message: &Message, field: &Field, kind: Kind) -> bool {
    match kind {
        Kind::Message(_) => true,
        Kind::Enum(kind) => {
            let has_name = field.type_name == kind.name() || field.type_name == format!(".{}", kind.full_name());
            let is_nested = message.enums.iter().any(|nested| nested.name == kind.name());
            has_name && is_nested && field.kind() != Type::Group
        }
        scalar => field.type_name.is_empty() && keyword(field.kind()) == format!("{scalar:?}"),
    }
}

//! The compiled options of an element: brings them into one form, and prints their values.

use std::collections::BTreeMap;

use prost::Message;
use prost_reflect::{DescriptorPool, DynamicMessage, Kind, ReflectMessage, Value};

use super::descriptor::{File, MAP_ENTRY, Mistake};
use super::link::{Linker, Symbol};
use super::{literal, text};
use crate::limits;

/// One option of a Protobuf element: a field of its options message.
pub(super) struct Setting<'a> {
    /// The option's name, which is the full name for an extension.
    pub name: String,
    pub is_extension: bool,
    pub kind: Kind,
    pub value: &'a Value,
    is_group: bool,
    number: u32,
}

/// Normalizes the options in a file, so that they do not depend on the compiler that wrote them. It sorts maps, and
/// removes the options that `protoc` leaves out of descriptors.
pub(super) fn unify(file: &mut File, linker: &Linker<'_>) -> Result<(), Mistake> {
    file.walk(|name, mut element| {
        let (bytes, message_name) = element.options();
        if !bytes.is_empty() && *bytes != MAP_ENTRY {
            let in_options =
                |reason| format!("in the options of {}, {reason}", if name.is_empty() { "the file" } else { name });
            let mut options = decode(bytes, message_name, linker).map_err(in_options)?;
            unify_message(&mut options, linker).map_err(in_options)?;
            *bytes = options.encode_to_vec();
        }
        Ok(())
    })
}

pub(super) fn decode(bytes: &[u8], message_name: &str, linker: &Linker<'_>) -> Result<DynamicMessage, String> {
    let name = format!("google.protobuf.{message_name}");
    let message =
        linker.pool.get_message_by_name(&name).or_else(|| DescriptorPool::global().get_message_by_name(&name));
    DynamicMessage::decode(message.expect("descriptor.proto has it"), bytes).map_err(|error| error.to_string())
}

/// Returns the options that are set in a message, ordered by field number.
pub(super) fn settings(message: &DynamicMessage) -> Vec<Setting<'_>> {
    let fields = message.fields().map(|(field, value)| {
        let name = field.name().to_owned();
        let is_group = field.is_group();
        let number = field.number();
        Setting { name, is_extension: false, kind: field.kind(), value, is_group, number }
    });
    let extensions = message.extensions().map(|(field, value)| {
        let name = field.full_name().to_owned();
        let number = field.number();
        Setting { name, is_extension: true, kind: field.kind(), value, is_group: false, number }
    });
    let mut settings: Vec<Setting<'_>> = fields.chain(extensions).collect();
    settings.sort_by_key(|setting| setting.number);
    settings
}

/// Appends a value in Protobuf's text format. `depth` counts the braces around it.
pub(super) fn print_value(out: &mut String, value: &Value, kind: &Kind, depth: usize) -> Result<(), String> {
    super::print::check_length(out)?;
    let text = match value {
        Value::Bool(value) => value.to_string(),
        Value::I32(value) => value.to_string(),
        Value::I64(value) => value.to_string(),
        Value::U32(value) => value.to_string(),
        Value::U64(value) => value.to_string(),
        Value::F32(value) => literal::float(value),
        Value::F64(value) => literal::float(value),
        Value::String(value) => literal::string(value),
        Value::Bytes(value) => format!("\"{}\"", literal::escape(value)),
        Value::EnumNumber(number) => match kind.as_enum().and_then(|kind| kind.get_value(*number)) {
            Some(value) => value.name().to_owned(),
            None => number.to_string(),
        },
        Value::Message(message) => return print_message(out, message, depth),
        Value::List(values) => {
            out.push('[');
            for (index, value) in values.iter().enumerate() {
                out.push_str(if index == 0 { "" } else { ", " });
                print_value(out, value, kind, depth)?;
            }
            "]".to_owned()
        }
        Value::Map(_) => unreachable!("the library is not told which messages are map entries"),
    };
    out.push_str(&text);
    Ok(())
}

fn print_message(out: &mut String, message: &DynamicMessage, depth: usize) -> Result<(), String> {
    if depth >= limits::NESTING {
        return Err(text::too_deep());
    }
    out.push('{');
    for (index, setting) in settings(message).iter().enumerate() {
        out.push_str(if index == 0 { "" } else { ", " });
        out.push_str(&match &setting.kind {
            _ if setting.is_extension => format!("[{}]: ", setting.name),
            Kind::Message(group) if setting.is_group => format!("{}: ", group.name()),
            _ => format!("{}: ", setting.name),
        });
        print_value(out, setting.value, &setting.kind, depth + 1)?;
    }
    out.push('}');
    Ok(())
}

fn unify_message(message: &mut DynamicMessage, linker: &Linker<'_>) -> Result<(), String> {
    if let Some(unknown) = message.unknown_fields().next() {
        let name = message.descriptor().full_name().to_owned();
        let number = unknown.number();
        return Err(format!("{name} has no field {number}; import the file that defines this option"));
    }

    for (field, mut value) in message.take_fields().collect::<Vec<_>>() {
        if is_kept(field.full_name(), linker) {
            unify_value(&mut value, &field.kind(), linker)?;
            message.try_set_field(&field, value).map_err(|error| error.to_string())?;
        }
    }
    for (extension, mut value) in message.take_extensions().collect::<Vec<_>>() {
        if is_kept(extension.full_name(), linker) {
            unify_value(&mut value, &extension.kind(), linker)?;
            *message.get_extension_mut(&extension) = value;
        }
    }
    Ok(())
}

/// Whether an option stays in a descriptor. Some exist only in the source.
fn is_kept(name: &str, linker: &Linker<'_>) -> bool {
    let range_option = name.strip_prefix("google.protobuf.ExtensionRangeOptions.");
    linker.symbols.get(name) != Some(&Symbol::SourceOption)
        && !matches!(range_option, Some("declaration" | "verification"))
}

fn unify_value(value: &mut Value, kind: &Kind, linker: &Linker<'_>) -> Result<(), String> {
    match value {
        Value::Message(message) => unify_message(message, linker)?,
        Value::List(values) => {
            if kind.as_message().is_some_and(|entry| linker.symbols.get(entry.full_name()) == Some(&Symbol::MapEntry)) {
                sort_map(values);
            }
            for value in values {
                unify_value(value, kind, linker)?;
            }
        }
        _ => {}
    }
    Ok(())
}

/// Sorts the entries of a map by key, as `protoc` does: it keeps the last entry of each key, and fills in a missing key
/// or value with its default.
fn sort_map(entries: &mut Vec<Value>) {
    let mut by_key = BTreeMap::new();
    for mut entry in entries.drain(..) {
        let key = entry.as_message_mut().and_then(|entry| {
            entry.get_field_by_number_mut(2)?;
            entry.get_field_by_number_mut(1)?.clone().into_map_key()
        });
        by_key.insert(key, entry);
    }
    entries.extend(by_key.into_values());
}

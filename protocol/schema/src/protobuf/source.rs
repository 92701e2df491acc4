//! One file as it was registered: `.proto` text, or a descriptor in base64. Its names are not resolved yet.

use std::collections::HashMap;

use base64::Engine;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use miette::Diagnostic;
use prost::Message as _;
use prost_reflect::prost_types::FileDescriptorProto;
use prost_reflect::prost_types::source_code_info::Location;

use super::check::entry_name;
use super::descriptor::{Element, File, Message, Mistake, WrittenOptions};
use super::text::{Prepared, RESERVED_PREFIX};
use crate::{SchemaError, limits};

pub(super) const NO_EDITIONS: &str = "Protobuf editions are not supported; write `syntax = \"proto3\";` or \"proto2\"";

/// Reads base64 with or without padding.
pub(super) const BASE64: GeneralPurpose = GeneralPurpose::new(
    &base64::alphabet::STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// Where the elements of a file are in its text. A descriptor has no text.
#[derive(Default)]
pub(super) struct SourceLocations<'a>(Option<(Prepared<'a>, Vec<Location>)>);

pub(super) fn read(text: &str) -> Result<(File, SourceLocations<'_>), SchemaError> {
    let text = text.trim_start_matches('\u{feff}');
    if text.trim().is_empty() {
        return Err(SchemaError::new("the schema is empty; send the text of a .proto file"));
    }

    if !is_descriptor(text) {
        return read_text(text);
    }
    let file = read_descriptor(text).map_err(SchemaError::new)?;
    Ok((file, SourceLocations(None)))
}

/// Whether a text looks like base64, and not like `.proto` text.
fn is_descriptor(text: &str) -> bool {
    let has_only_base64 =
        text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte.is_ascii_whitespace() || b"+/=".contains(&byte));
    has_only_base64 && !text.trim_start().starts_with("//") && !text.trim().contains(' ')
}

impl SourceLocations<'_> {
    pub(super) fn is_text(&self) -> bool {
        self.0.is_some()
    }

    pub(super) fn locate(&self, Mistake { path, message }: Mistake) -> SchemaError {
        let Some((prepared, locations)) = &self.0 else { return SchemaError::new(message) };
        let around = locations.iter().filter(|location| path.starts_with(&location.path));
        let Some(innermost) = around.max_by_key(|location| location.path.len()) else {
            return SchemaError::new(message);
        };
        let &[line, column, ..] = innermost.span.as_slice() else { return SchemaError::new(message) };

        let line_start: usize = prepared.text.split_inclusive('\n').take(line as usize).map(str::len).sum();
        prepared.mistake(line_start + column as usize, message)
    }
}

fn unreadable(reason: &str) -> String {
    format!("the schema is neither .proto text nor a FileDescriptorProto in base64: {reason}")
}

fn read_descriptor(text: &str) -> Result<File, String> {
    let bytes = BASE64
        .decode(text.split_ascii_whitespace().collect::<String>())
        .map_err(|error| unreadable(&error.to_string()))?;
    let mut file = File::decode(bytes.as_slice()).map_err(|_| unreadable("its bytes do not decode"))?;
    match file.syntax.as_str() {
        "proto3" => {}
        "" | "proto2" => file.syntax.clear(),
        "editions" => return Err(NO_EDITIONS.to_owned()),
        other => return Err(format!("the syntax {other:?} is unknown; use proto2 or proto3")),
    }

    // Such an option would bring text that no one has checked against the limits.
    let checked = file.walk(|name, mut element| match WrittenOptions::decode(element.options().0.as_slice()) {
        Ok(written) if written.options.is_empty() => Ok(()),
        _ => Err(format!("the options of {name:?} are not compiled; send the descriptor that protoc makes")),
    });
    checked.map_err(|mistake| mistake.message)?;
    Ok(file)
}

fn read_text(text: &str) -> Result<(File, SourceLocations<'_>), SchemaError> {
    let prepared = Prepared::new(text)?;
    let parsed = protox::file::File::from_source("", &prepared.text).map_err(|error| {
        let position = error.labels().and_then(|labels| labels.map(|label| label.offset()).max());
        prepared.mistake(position.unwrap_or(prepared.text.len()), error.to_string())
    })?;

    let mut parsed = FileDescriptorProto::from(parsed);
    let locations = parsed.source_code_info.take().unwrap_or_default().location;
    let places = SourceLocations(Some((prepared, locations)));
    let mut file = File::decode(parsed.encode_to_vec().as_slice()).expect("the parser limits the nesting of messages");
    file.walk(|_, element| finish(element)).map_err(|mistake| places.locate(mistake))?;
    Ok((file, places))
}

/// Completes an element after parsing, such as by undoing the changes that were made to the text for `protox`.
fn finish(mut element: Element<'_>) -> Result<(), String> {
    let reserved_names = match &mut element {
        Element::Message(message) => {
            respell_entries(message);
            message.reserved_names.as_mut_slice()
        }
        Element::Enum(enumeration) => enumeration.reserved_names.as_mut_slice(),
        _ => &mut [],
    };
    for name in reserved_names {
        *name = name.strip_prefix(RESERVED_PREFIX).unwrap_or(name).to_owned();
    }

    let options = element.options().0;
    let mut written = WrittenOptions::decode(options.as_slice()).expect("the parser has written them");
    for option in &mut written.options {
        let limit = limits::PROTOBUF_OPTION_PARTS;
        if option.name.len() > limit {
            return Err(format!("the name of an option has {} parts, and the limit is {limit}", option.name.len()));
        }
        if let word @ ("inf" | "nan") = option.identifier_value() {
            option.double_value = word.parse().ok();
        }
    }
    // The entry of a map has an option that is not written.
    if !written.options.is_empty() {
        *options = written.encode_to_vec();
    }
    Ok(())
}

/// Renames map entries as `protoc` does. Java's client may call the entry of the map `labels` `labelsEntry` instead of
/// `LabelsEntry`.
fn respell_entries(message: &mut Message) {
    let entries = message.messages.iter_mut().filter(|nested| nested.is_map_entry());
    let mut entries: HashMap<String, &mut Message> = entries.map(|entry| (entry.name.clone(), entry)).collect();
    for field in &mut message.fields {
        let start = field.type_name.rfind('.').map_or(0, |dot| dot + 1);
        let written = &field.type_name[start..];
        let name = entry_name(&field.name);
        if written.eq_ignore_ascii_case(&name)
            && let Some(entry) = entries.remove(written)
        {
            field.type_name.replace_range(start.., &name);
            entry.name = name;
        }
    }
}

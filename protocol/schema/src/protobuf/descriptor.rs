//! A `FileDescriptorProto` and its parts. Unlike those of `prost_types`, they keep options as bytes, and so keep custom ones.

pub(super) use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::prost_types::{MessageOptions, UninterpretedOption};

use super::wire::{Reader, Wire};
use crate::limits;

/// The options of a map entry: `map_entry = true`.
pub(super) const MAP_ENTRY: [u8; 2] = [7 << 3, 1];

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct File {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(string, tag = "2")]
    pub package: String,
    #[prost(string, repeated, tag = "3")]
    pub imports: Vec<String>,
    #[prost(message, repeated, tag = "4")]
    pub messages: Vec<Message>,
    #[prost(message, repeated, tag = "5")]
    pub enums: Vec<Enum>,
    #[prost(message, repeated, tag = "6")]
    pub services: Vec<Service>,
    #[prost(message, repeated, tag = "7")]
    pub extensions: Vec<Field>,
    #[prost(bytes = "vec", tag = "8")]
    pub options: Vec<u8>,
    #[prost(int32, repeated, packed = "false", tag = "10")]
    pub public_imports: Vec<i32>,
    #[prost(int32, repeated, packed = "false", tag = "11")]
    pub weak_imports: Vec<i32>,
    #[prost(string, tag = "12")]
    pub syntax: String,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Message {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(message, repeated, tag = "2")]
    pub fields: Vec<Field>,
    /// The nested messages, including map entries and groups.
    #[prost(message, repeated, tag = "3")]
    pub messages: Vec<Message>,
    #[prost(message, repeated, tag = "4")]
    pub enums: Vec<Enum>,
    #[prost(message, repeated, tag = "5")]
    pub extension_ranges: Vec<Range>,
    #[prost(message, repeated, tag = "6")]
    pub extensions: Vec<Field>,
    #[prost(bytes = "vec", tag = "7")]
    pub options: Vec<u8>,
    #[prost(message, repeated, tag = "8")]
    pub oneofs: Vec<Oneof>,
    #[prost(message, repeated, tag = "9")]
    pub reserved_ranges: Vec<Range>,
    #[prost(string, repeated, tag = "10")]
    pub reserved_names: Vec<String>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Field {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(string, tag = "2")]
    pub extendee: String,
    #[prost(int32, required, tag = "3")]
    pub number: i32,
    #[prost(enumeration = "Label", optional, tag = "4")]
    pub label: Option<i32>,
    #[prost(enumeration = "Type", optional, tag = "5")]
    pub kind: Option<i32>,
    #[prost(string, tag = "6")]
    pub type_name: String,
    #[prost(string, optional, tag = "7")]
    pub default_value: Option<String>,
    #[prost(bytes = "vec", tag = "8")]
    pub options: Vec<u8>,
    #[prost(int32, optional, tag = "9")]
    pub oneof_index: Option<i32>,
    #[prost(string, optional, tag = "10")]
    pub json_name: Option<String>,
    #[prost(bool, tag = "17")]
    pub proto3_optional: bool,
}

/// A range of field or enum numbers. In a message, `end` is exclusive. In an enum, it is inclusive.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Range {
    #[prost(int32, required, tag = "1")]
    pub start: i32,
    #[prost(int32, required, tag = "2")]
    pub end: i32,
    #[prost(bytes = "vec", tag = "3")]
    pub options: Vec<u8>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Oneof {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(bytes = "vec", tag = "2")]
    pub options: Vec<u8>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Enum {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(message, repeated, tag = "2")]
    pub values: Vec<EnumValue>,
    #[prost(bytes = "vec", tag = "3")]
    pub options: Vec<u8>,
    #[prost(message, repeated, tag = "4")]
    pub reserved_ranges: Vec<Range>,
    #[prost(string, repeated, tag = "5")]
    pub reserved_names: Vec<String>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct EnumValue {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(int32, required, tag = "2")]
    pub number: i32,
    #[prost(bytes = "vec", tag = "3")]
    pub options: Vec<u8>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Service {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(message, repeated, tag = "2")]
    pub methods: Vec<Method>,
    #[prost(bytes = "vec", tag = "3")]
    pub options: Vec<u8>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Method {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(string, tag = "2")]
    pub input: String,
    #[prost(string, tag = "3")]
    pub output: String,
    #[prost(bytes = "vec", tag = "4")]
    pub options: Vec<u8>,
    #[prost(bool, tag = "5")]
    pub client_streaming: bool,
    #[prost(bool, tag = "6")]
    pub server_streaming: bool,
}

/// The options of any element, as the parser leaves them.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct WrittenOptions {
    #[prost(message, repeated, tag = "999")]
    pub options: Vec<UninterpretedOption>,
}

/// Anything that can have options.
pub(super) enum Element<'a> {
    File(&'a mut File),
    Message(&'a mut Message),
    Field(&'a mut Field),
    Oneof(&'a mut Oneof),
    ExtensionRange(&'a mut Range),
    Enum(&'a mut Enum),
    EnumValue(&'a mut EnumValue),
    Service(&'a mut Service),
    Method(&'a mut Method),
}

/// What is wrong with an element. The path is that of `SourceCodeInfo`: field numbers and indexes, from the file down.
pub(super) struct Mistake {
    pub path: Vec<i32>,
    pub message: String,
}

impl File {
    pub(super) fn is_proto3(&self) -> bool {
        self.syntax == "proto3"
    }

    /// Visits each element with its full name, before the elements in it. Stops at a name beyond the limits.
    pub(super) fn walk(
        &mut self,
        mut visit: impl FnMut(&str, Element<'_>) -> Result<(), String>,
    ) -> Result<(), Mistake> {
        let mut walk = ElementWalk { visit: &mut visit, path: Vec::new() };
        walk.file(self).map_err(|message| Mistake { path: walk.path, message })
    }
}

impl Message {
    /// Returns whether this message has the option `map_entry = true`. Java's serializer writes the entry type of a map
    /// as an explicit message with this option.
    pub(super) fn is_map_entry(&self) -> bool {
        let Ok(options) = <MessageOptions as prost::Message>::decode(self.options.as_slice()) else { return false };
        options.map_entry()
            || options.uninterpreted_option.iter().any(|option| {
                matches!(&option.name[..], [part] if !part.is_extension && part.name_part == "map_entry")
                    && option.identifier_value() == "true"
            })
    }
}

impl Field {
    /// Returns the index of the oneof that the field is declared in. The synthetic oneof of a proto3 `optional` field
    /// does not count.
    pub(super) fn oneof(&self) -> Option<usize> {
        if self.proto3_optional {
            return None;
        }
        self.oneof_index.map(|index| index as usize)
    }

    /// The full name of the field's message or enum type, once it is resolved.
    pub(super) fn full_type_name(&self) -> &str {
        self.type_name.trim_start_matches('.')
    }

    pub(super) fn is_packable(&self) -> bool {
        self.label() == Label::Repeated
            && !matches!(self.kind(), Type::String | Type::Bytes | Type::Message | Type::Group)
    }
}

impl Element<'_> {
    /// Returns the options, and the name of their message in the package `google.protobuf`.
    pub(super) fn options(&mut self) -> (&mut Vec<u8>, &'static str) {
        match self {
            Element::File(file) => (&mut file.options, "FileOptions"),
            Element::Message(message) => (&mut message.options, "MessageOptions"),
            Element::Field(field) => (&mut field.options, "FieldOptions"),
            Element::Oneof(oneof) => (&mut oneof.options, "OneofOptions"),
            Element::ExtensionRange(range) => (&mut range.options, "ExtensionRangeOptions"),
            Element::Enum(enumeration) => (&mut enumeration.options, "EnumOptions"),
            Element::EnumValue(value) => (&mut value.options, "EnumValueOptions"),
            Element::Service(service) => (&mut service.options, "ServiceOptions"),
            Element::Method(method) => (&mut method.options, "MethodOptions"),
        }
    }
}

/// Returns the standard option `number`, if it is set and is a boolean or an enum.
pub(super) fn option(options: &[u8], number: u32) -> Option<u64> {
    let mut reader = Reader(options);
    let mut last = None;
    while let Ok(Some((field_number, wire))) = reader.field() {
        if field_number == number
            && let Wire::Varint(value) = wire
        {
            last = Some(value);
        }
    }
    last
}

pub(super) fn join(scope: &str, name: &str) -> String {
    if scope.is_empty() { name.to_owned() } else { [scope, ".", name].concat() }
}

/// Converts a field's name to camel case, which is its JSON name unless it has the option `json_name`.
pub(super) fn camel_case(name: &str) -> String {
    let mut camel = String::with_capacity(name.len());
    let mut after_underscore = false;
    for character in name.chars() {
        if character != '_' {
            camel.push(if after_underscore { character.to_ascii_uppercase() } else { character });
        }
        after_underscore = character == '_';
    }
    camel
}

/// The keyword of a scalar type.
pub(super) fn keyword(kind: Type) -> String {
    kind.as_str_name().trim_start_matches("TYPE_").to_ascii_lowercase()
}

pub(super) fn check_name(name: &str) -> Result<(), String> {
    let bytes = limits::PROTOBUF_NAME_BYTES;
    let parts = limits::NESTING;
    let name = name.strip_prefix('.').unwrap_or(name);
    if name.len() <= bytes && name.split('.').count() <= parts {
        return Ok(());
    }
    let start = &name[..name.floor_char_boundary(60)];
    Err(format!("the name {start}… has more than {bytes} bytes or {parts} parts with its package; make it shorter"))
}

struct ElementWalk<'a> {
    visit: &'a mut dyn FnMut(&str, Element<'_>) -> Result<(), String>,
    /// The `SourceCodeInfo` path of the current element. After an error, it points to the faulty one.
    path: Vec<i32>,
}

impl ElementWalk<'_> {
    fn file(&mut self, file: &mut File) -> Result<(), String> {
        let scope = &file.package.clone();
        self.element("", scope, Element::File(file))?;
        self.each(4, &mut file.messages, |walk, message| walk.message(scope, message))?;
        self.each(5, &mut file.enums, |walk, enumeration| walk.enumeration(scope, enumeration))?;
        self.each(6, &mut file.services, |walk, service| walk.service(scope, service))?;
        self.each(7, &mut file.extensions, |walk, field| walk.field(scope, field))
    }

    fn message(&mut self, scope: &str, message: &mut Message) -> Result<(), String> {
        let scope = &self.element(scope, &message.name.clone(), Element::Message(message))?;
        self.each(2, &mut message.fields, |walk, field| walk.field(scope, field))?;
        self.each(3, &mut message.messages, |walk, message| walk.message(scope, message))?;
        self.each(4, &mut message.enums, |walk, enumeration| walk.enumeration(scope, enumeration))?;
        self.each(5, &mut message.extension_ranges, |walk, range| (walk.visit)(scope, Element::ExtensionRange(range)))?;
        self.each(6, &mut message.extensions, |walk, field| walk.field(scope, field))?;
        self.each(8, &mut message.oneofs, |walk, oneof| walk.element(scope, &oneof.name.clone(), Element::Oneof(oneof)))
    }

    fn field(&mut self, scope: &str, field: &mut Field) -> Result<String, String> {
        self.element(scope, &field.name.clone(), Element::Field(field))
    }

    /// Visits an enum and its values, which are in the same scope as the enum.
    fn enumeration(&mut self, scope: &str, enumeration: &mut Enum) -> Result<(), String> {
        self.element(scope, &enumeration.name.clone(), Element::Enum(enumeration))?;
        self.each(2, &mut enumeration.values, |walk, value| {
            walk.element(scope, &value.name.clone(), Element::EnumValue(value))
        })
    }

    fn service(&mut self, scope: &str, service: &mut Service) -> Result<(), String> {
        let scope = &self.element(scope, &service.name.clone(), Element::Service(service))?;
        self.each(2, &mut service.methods, |walk, method| {
            walk.element(scope, &method.name.clone(), Element::Method(method))
        })
    }

    /// Checks an element's name, visits it, and returns its full name.
    fn element(&mut self, scope: &str, name: &str, element: Element<'_>) -> Result<String, String> {
        let full_name = join(scope, name);
        check_name(&full_name)?;
        let valid = match element {
            Element::File(_) => name.is_empty() || name.split('.').all(is_identifier),
            _ => is_identifier(name),
        };
        if !valid {
            return Err(format!("{full_name:?} is not a name; use letters, digits and `_`, and start with no digit"));
        }
        (self.visit)(&full_name, element)?;
        Ok(full_name)
    }

    fn each<T, R>(
        &mut self,
        number: i32,
        items: &mut [T],
        mut visit: impl FnMut(&mut Self, &mut T) -> Result<R, String>,
    ) -> Result<(), String> {
        for (index, item) in items.iter_mut().enumerate() {
            self.path.extend([number, index as i32]);
            visit(self, item)?;
            self.path.truncate(self.path.len() - 2);
        }
        Ok(())
    }
}

fn is_identifier(name: &str) -> bool {
    name.starts_with(|first: char| !first.is_ascii_digit())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
}

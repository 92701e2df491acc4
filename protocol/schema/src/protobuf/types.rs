//! The messages and enums of a schema and its imports, as decoding, encoding and comparing need them.

use std::collections::HashMap;
use std::sync::{Arc, LazyLock};

use super::descriptor::{self, File, Label, MAP_ENTRY, Type, join, keyword};
use super::link::{Linked, Linker};
use super::{builtin, check, meaning, wire};
use crate::shared::{SharedTypes, part_of};
use crate::{Meaning, SchemaError};

/// The types of `google/protobuf`, which an `Any` may hold without an import.
static WELL_KNOWN: LazyLock<Types> = LazyLock::new(|| {
    let mut linker = Linker::default();
    for path in builtin::FILES.keys().filter(|path| builtin::is_well_known(path)) {
        linker.import(path, 0, SchemaError::new).expect("the built-in files link");
    }
    Types::new(&linker.files).expect("the built-in files are valid")
});

static MESSAGES: SharedTypes<MessageType> = SharedTypes::new();
static ENUMS: SharedTypes<EnumType> = SharedTypes::new();

#[derive(Debug, Default)]
pub(super) struct Types {
    /// All messages. Those of the schema itself come last, from `first_own` on.
    pub messages: Vec<Arc<MessageType>>,
    pub first_own: usize,
    /// The schema's messages that are not nested, in its order.
    pub top_level: Vec<usize>,
    pub enums: Vec<Arc<EnumType>>,
    pub package: String,
    /// The index in `messages` or `enums` of each full name.
    indexes: HashMap<String, (Type, usize)>,
}

#[derive(Debug, Default, PartialEq)]
pub(super) struct MessageType {
    pub name: String,
    pub shape: Shape,
    /// The message's fields and extensions, ordered by number.
    pub fields: Vec<FieldType>,
    /// The index of each field by its name and by its name in JSON.
    pub by_name: HashMap<String, usize>,
    /// The fields without presence, which have a value even if a record does not have them.
    pub always: Vec<usize>,
    pub required: Vec<usize>,
    pub oneofs: Vec<String>,
    pub nested: Vec<usize>,
    /// The message's index path: its index in the file, and then within each enclosing message.
    pub position: Vec<usize>,
}

/// How a message looks in JSON.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Shape {
    #[default]
    Object,
    MapEntry,
    /// The message looks like its only field, as the wrappers, `Struct` and `ListValue` do.
    Bare,
    Value,
    Any,
    Timestamp,
    Duration,
    FieldMask,
}

#[derive(Debug, PartialEq)]
pub(super) struct FieldType {
    /// The field's name. For an extension, that is its full name in brackets.
    pub name: String,
    /// The field's name in JSON, if that differs.
    pub json_name: Option<Box<str>>,
    pub number: u32,
    pub kind: Type,
    /// The index of the field's message or enum type.
    pub target: usize,
    /// The field's label as it is written: `optional`, `required` or `repeated`.
    pub label: Option<Label>,
    pub oneof: Option<usize>,
    pub is_map: bool,
    pub is_packed: bool,
    /// Whether the field has explicit presence: a record tells whether it is set, even to the default.
    pub has_presence: bool,
    pub meaning: Option<Meaning>,
}

#[derive(Debug, PartialEq)]
pub(super) struct EnumType {
    pub name: String,
    /// The name of each enum number. With aliases, it is the first one.
    pub names: HashMap<i32, String>,
    pub numbers: HashMap<String, i32>,
    /// Whether the enum is closed, as in proto2, so that other numbers are not values of it.
    pub is_closed: bool,
}

impl Types {
    /// Collects the types of linked files. The last file is the schema.
    pub(super) fn new(files: &[Linked]) -> Result<Types, String> {
        let mut types = Types::default();
        let mut fields = Vec::new();
        for Linked { file, .. } in files {
            types.first_own = types.messages.len();
            types.package.clone_from(&file.package);
            types.add_enums(file, &file.package, &file.enums);
            types.top_level = types.add_messages(file, &file.package, &[], &file.messages, &mut fields);
            fields.extend(file.extensions.iter().map(|field| Declared::extension(file, &file.package, field)));
        }

        fields.sort_by_key(|declared| declared.field.number);
        for declared in fields {
            types.add_field(declared)?;
        }

        for message in &mut types.messages[..types.first_own] {
            MESSAGES.share(message.name.clone(), message);
        }
        for enumeration in &mut types.enums {
            ENUMS.share(enumeration.name.clone(), enumeration);
        }
        Ok(types)
    }

    pub(super) fn message(&self, full_name: &str) -> Option<usize> {
        self.indexes.get(full_name).filter(|(kind, _)| *kind == Type::Message).map(|&(_, index)| index)
    }

    /// Returns the message that the URL of an `Any` names, and the types that it belongs to.
    pub(super) fn by_url(&self, url: &str) -> Option<(&Types, &MessageType)> {
        let name = url.rsplit('/').next()?;
        let types =
            if self.message(name).is_none() && name.starts_with("google.protobuf.") { &WELL_KNOWN } else { self };
        Some((types, &types.messages[types.message(name)?]))
    }

    /// Returns a name without the schema's package.
    pub(super) fn short_name<'a>(&self, name: &'a str) -> &'a str {
        name.strip_prefix(&self.package).and_then(|rest| rest.strip_prefix('.')).unwrap_or(name)
    }

    /// The type of a field as a `.proto` file has it.
    pub(super) fn type_name(&self, field: &FieldType) -> String {
        match field.kind {
            Type::Message if field.is_map => {
                let [key, value] = [0, 1].map(|index| self.type_name(&self.messages[field.target].fields[index]));
                format!("map<{key}, {value}>")
            }
            Type::Message => self.short_name(&self.messages[field.target].name).to_owned(),
            Type::Group => format!("group {}", self.short_name(&self.messages[field.target].name)),
            Type::Enum => self.short_name(&self.enums[field.target].name).to_owned(),
            scalar => keyword(scalar),
        }
    }

    pub(super) fn memory_bytes(&self) -> usize {
        // A name is also the key of a table, and a field has two.
        let named = |name: &String| 2 * name.len() + 100;
        let mut bytes = self.indexes.keys().map(named).sum();
        for message in &self.messages {
            let fields: usize = message.fields.iter().map(|field| 2 * named(&field.name)).sum();
            let json_names: usize = message.by_name.keys().map(String::len).sum();
            bytes += part_of(message, fields + 2 * json_names);
        }
        for enumeration in &self.enums {
            bytes += part_of(enumeration, enumeration.numbers.keys().map(named).sum());
        }
        bytes
    }

    fn message_mut(&mut self, index: usize) -> &mut MessageType {
        Arc::get_mut(&mut self.messages[index]).expect("types are shared only when they are complete")
    }

    /// Adds messages with their nested ones, and returns their indexes.
    fn add_messages<'a>(
        &mut self,
        file: &File,
        scope: &str,
        position: &[usize],
        messages: &'a [descriptor::Message],
        fields: &mut Vec<Declared<'a>>,
    ) -> Vec<usize> {
        let mut indexes = Vec::new();
        for (place, message) in messages.iter().enumerate() {
            let index = self.messages.len();
            let name = join(scope, &message.name);
            let position = [position, &[place]].concat();
            indexes.push(index);
            self.indexes.insert(name.clone(), (Type::Message, index));
            self.messages.push(Arc::new(MessageType {
                name: name.clone(),
                shape: shape(file, message),
                oneofs: message.oneofs.iter().map(|oneof| oneof.name.clone()).collect(),
                position: position.clone(),
                ..MessageType::default()
            }));

            let proto3 = file.is_proto3();
            fields.extend(message.fields.iter().map(|field| Declared {
                owner: Some(index),
                name: field.name.clone(),
                field,
                proto3,
            }));
            fields.extend(message.extensions.iter().map(|field| Declared::extension(file, &name, field)));
            self.add_enums(file, &name, &message.enums);
            self.message_mut(index).nested = self.add_messages(file, &name, &position, &message.messages, fields);
        }
        indexes
    }

    fn add_enums(&mut self, file: &File, scope: &str, enums: &[descriptor::Enum]) {
        for enumeration in enums {
            let name = join(scope, &enumeration.name);
            self.indexes.insert(name.clone(), (Type::Enum, self.enums.len()));
            self.enums.push(Arc::new(EnumType {
                name,
                names: enumeration.values.iter().rev().map(|value| (value.number, value.name.clone())).collect(),
                numbers: enumeration.values.iter().map(|value| (value.name.clone(), value.number)).collect(),
                is_closed: !file.is_proto3(),
            }));
        }
    }

    fn add_field(&mut self, Declared { owner, name, field, proto3 }: Declared<'_>) -> Result<(), String> {
        let invalid = || format!("the field {name} is not one that protoc would make; write it in a .proto file");
        let is_extension = owner.is_none();
        let owner = owner.or_else(|| self.message(field.extendee.trim_start_matches('.'))).ok_or_else(invalid)?;
        let target = match field.kind() {
            Type::Message | Type::Group => self.message(field.full_type_name()).ok_or_else(invalid)?,
            Type::Enum => self.indexes.get(field.full_type_name()).ok_or_else(invalid)?.1,
            _ => 0,
        };
        let is_message = matches!(field.kind(), Type::Message | Type::Group);
        let is_repeated = field.label() == Label::Repeated;
        let is_map = is_message && self.messages[target].shape == Shape::MapEntry;
        let can_be_map = is_repeated && field.kind() == Type::Message;
        if (is_map && !can_be_map) || (field.oneof_index.is_some() && field.label() != Label::Optional) {
            return Err(invalid());
        }

        let message = self.message_mut(owner);
        if let Some(other) = message.fields.last().filter(|other| other.number == field.number as u32) {
            let message = &message.name;
            let other = &other.name;
            let number = field.number;
            return Err(format!("{other} and {name} both extend {message} with the number {number}; change one"));
        }
        let index = message.fields.len();
        let has_presence = !is_repeated && (is_message || is_extension || !proto3 || field.oneof_index.is_some());
        if !(has_presence || is_extension) {
            message.always.push(index);
        }
        if field.label() == Label::Required {
            message.required.push(index);
        }
        // A name wins over the JSON name of another field.
        if !is_extension {
            message.by_name.entry(field.json_name().to_owned()).or_insert(index);
        }
        message.by_name.insert(name.clone(), index);

        let has_label = !is_map && field.oneof().is_none() && (is_repeated || !proto3 || field.proto3_optional);
        message.fields.push(FieldType {
            json_name: (!is_extension && field.json_name() != name).then(|| field.json_name().into()),
            name,
            number: field.number as u32,
            kind: field.kind(),
            target,
            label: has_label.then(|| field.label()),
            oneof: if is_extension { None } else { field.oneof() },
            is_map,
            is_packed: check::is_packed(field, proto3),
            has_presence,
            meaning: meaning::of_field(field),
        });
        Ok(())
    }
}

impl MessageType {
    pub(super) fn field_index(&self, number: u32) -> Option<usize> {
        self.fields.binary_search_by_key(&number, |field| field.number).ok()
    }
}

impl FieldType {
    pub(super) fn is_list(&self) -> bool {
        self.label == Some(Label::Repeated)
    }

    pub(super) fn is_required(&self) -> bool {
        self.label == Some(Label::Required)
    }

    /// Returns the wire type of a single value of this field.
    pub(super) fn wire_type(&self) -> u8 {
        match self.kind {
            Type::Double | Type::Fixed64 | Type::Sfixed64 => wire::FIXED64,
            Type::Float | Type::Fixed32 | Type::Sfixed32 => wire::FIXED32,
            Type::String | Type::Bytes | Type::Message => wire::BYTES,
            Type::Group => wire::START_GROUP,
            _ => wire::VARINT,
        }
    }
}

impl EnumType {
    pub(super) fn is_null(&self) -> bool {
        self.name == "google.protobuf.NullValue"
    }
}

/// A Protobuf field whose type is resolved later, once all types have their index.
struct Declared<'a> {
    /// The index of the message that declares the field; `None` for an extension.
    owner: Option<usize>,
    name: String,
    field: &'a descriptor::Field,
    proto3: bool,
}

impl<'a> Declared<'a> {
    fn extension(file: &File, scope: &str, field: &'a descriptor::Field) -> Declared<'a> {
        Declared { owner: None, name: format!("[{}]", join(scope, &field.name)), field, proto3: file.is_proto3() }
    }
}

fn shape(file: &File, message: &descriptor::Message) -> Shape {
    match message.name.as_str() {
        _ if message.options == MAP_ENTRY => Shape::MapEntry,
        _ if !builtin::has_message(file, message) => Shape::Object,
        "Struct" | "ListValue" | "BoolValue" | "BytesValue" | "StringValue" | "FloatValue" | "DoubleValue" => {
            Shape::Bare
        }
        "Int32Value" | "Int64Value" | "UInt32Value" | "UInt64Value" => Shape::Bare,
        "Value" => Shape::Value,
        "Any" => Shape::Any,
        "Timestamp" => Shape::Timestamp,
        "Duration" => Shape::Duration,
        "FieldMask" => Shape::FieldMask,
        _ => Shape::Object,
    }
}

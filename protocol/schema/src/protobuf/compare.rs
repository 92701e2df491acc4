//! Whether a reader's schema can read what a writer's has written. Messages match by name, and fields by number.

use std::collections::{HashMap, HashSet, VecDeque};

use super::descriptor::{Label, Type};
use super::types::{FieldType, MessageType, Shape, Types};
use crate::{Problem, Role, SchemaError, Steps, limits};

pub(super) fn compare(new: &Types, old: &Types, role: Role, steps: &mut Steps) -> Result<Vec<Problem>, SchemaError> {
    let mut comparison =
        ProtobufComparison { new, old, role, problems: Vec::new(), seen: HashSet::new(), pairs: VecDeque::new() };
    steps.take(new.messages.len() + old.messages.len())?;
    comparison.package();
    comparison.own_messages();

    while let Some((new_index, old_index)) = comparison.pairs.pop_front() {
        let new = &new.messages[new_index];
        let old = &old.messages[old_index];
        steps.take(1 + new.fields.len() + old.fields.len())?;
        comparison.fields(new, old);
        comparison.oneofs(new, old);
    }
    Ok(comparison.problems)
}

struct ProtobufComparison<'a> {
    new: &'a Types,
    old: &'a Types,
    role: Role,
    problems: Vec<Problem>,
    /// The pairs of a new and an old message, by index, that have already been queued for comparison.
    seen: HashSet<(usize, usize)>,
    pairs: VecDeque<(usize, usize)>,
}

impl ProtobufComparison<'_> {
    fn package(&mut self) {
        let new = &self.new.package;
        let old = &self.old.package;
        let named =
            |package: &str| if package.is_empty() { "no package".to_owned() } else { format!("the package {package}") };
        if new != old {
            let advice =
                if old.is_empty() { "remove the package".to_owned() } else { format!("keep the package {old}") };
            self.report(
                "package".to_owned(),
                format!("the new schema has {}, and the old one has {}", named(new), named(old)),
                advice,
            );
        }
    }

    /// Checks that the reader's file has every message of the writer's file, because any of them can be a record.
    fn own_messages(&mut self) {
        let (reader, writer) = self.by_role(self.new, self.old);
        let readable: HashMap<&str, usize> = own_messages(reader).collect();
        for (name, written) in own_messages(writer) {
            let (what, advice) = match (readable.get(name), self.role) {
                (Some(&read), _) => {
                    self.compare_later(self.by_role(read, written));
                    continue;
                }
                (None, Role::Reader) => ("the new schema removes this message", "keep it, even if no field uses it"),
                (None, Role::Writer) => (
                    "the new schema adds this message, which the old one cannot read",
                    "move it to a file that the schema imports",
                ),
            };
            self.report(name.to_owned(), what.to_owned(), advice.to_owned());
        }
    }

    fn fields(&mut self, new: &MessageType, old: &MessageType) {
        for field in &new.fields {
            let problem = match field_of(old, field.number) {
                Some(old_field) => self.changed_field(field, old_field),
                None if field.is_required() => Some((
                    format!("the new schema adds the required field {}", field.number),
                    "make it optional".to_owned(),
                )),
                None => None,
            };
            if let Some((what, advice)) = problem {
                self.report(self.path(new, &field.name), what, advice);
            }
        }
        for field in old.fields.iter().filter(|field| field.is_required() && field_of(new, field.number).is_none()) {
            let what = format!("the new schema removes the required field {}", field.number);
            self.report(self.path(new, &field.name), what, "keep it".to_owned());
        }
    }

    /// Compares the new and the old version of a field. Returns what differs, and the advice.
    fn changed_field(&mut self, new: &FieldType, old: &FieldType) -> Option<(String, String)> {
        let (reader, writer) = self.by_role(new, old);
        let is_number = !matches!(new.kind, Type::String | Type::Bytes | Type::Message | Type::Group);
        // A reader of one number skips a packed list of them, and takes the default.
        let skips_list = writer.is_list() && !reader.is_list();
        let changes_label = is_number && (skips_list || new.label.zip(old.label).is_some_and(|(new, old)| new != old));
        let (is, was) = if !self.same_type(new, old) {
            (self.new.type_name(new), self.old.type_name(old))
        } else if changes_label || (reader.is_required() && !writer.is_required()) {
            (label(new).to_owned(), label(old).to_owned())
        } else {
            return None;
        };
        let number = new.number;
        Some((
            format!("field {number} is {is} in the new schema, and {was} in the old one"),
            format!("keep field {number} as it was, and add an optional field with a new number"),
        ))
    }

    fn same_type(&mut self, new: &FieldType, old: &FieldType) -> bool {
        if class(new.kind) != class(old.kind) || new.is_map != old.is_map {
            return false;
        }
        if !matches!(new.kind, Type::Message | Type::Group) {
            return true;
        }

        let new_type = &self.new.messages[new.target];
        let old_type = &self.old.messages[old.target];
        if new.is_map {
            return new_type.fields.iter().zip(&old_type.fields).all(|(new, old)| self.same_type(new, old));
        }
        // A message may move to another package, which changes no byte. Its fields are still compared.
        let is_same = new_type.name == old_type.name || local_name(new_type).eq(local_name(old_type));
        if is_same {
            self.compare_later((new.target, old.target));
        }
        is_same
    }

    fn oneofs(&mut self, new: &MessageType, old: &MessageType) {
        let (reader, writer) = self.by_role(new, old);
        let counterparts = counterparts(reader, writer);
        // For each oneof of the reader, the first of its fields that the writer has.
        let mut firsts: HashMap<&str, &FieldType> = HashMap::new();

        for written in &writer.fields {
            let read_in = field_of(reader, written.number).and_then(|field| oneof_of(reader, field));
            if let Some(oneof) = oneof_of(writer, written)
                .filter(|&oneof| counterparts.get(oneof).is_some_and(|&counterpart| read_in != Some(counterpart)))
            {
                let (what, advice) = match self.role {
                    Role::Reader => (format!("the new schema removes it from the oneof {oneof}"), "keep it there"),
                    Role::Writer => {
                        (format!("the new schema adds it to the oneof {oneof}"), "put it outside of that oneof")
                    }
                };
                self.report(self.path(new, &written.name), what, advice.to_owned());
            }

            let Some(oneof) = read_in else { continue };
            let first = *firsts.entry(oneof).or_insert(written);
            if first.number != written.number && (first.oneof.is_none() || first.oneof != written.oneof) {
                let both = format!("{} and {}", first.name, written.name);
                let (what, advice) = match self.role {
                    Role::Reader => (
                        format!("the new schema has {both} in the oneof {oneof}, and the old one can set both"),
                        "leave them where they were",
                    ),
                    Role::Writer => (
                        format!("the new schema can set both {both}, and the old one has them in the oneof {oneof}"),
                        "keep them in that oneof",
                    ),
                };
                self.report(self.path(new, &written.name), what, advice.to_owned());
            }
        }
    }

    /// Reorders a (new, old) pair into (reader, writer), or back.
    fn by_role<T>(&self, first: T, second: T) -> (T, T) {
        match self.role {
            Role::Reader => (first, second),
            Role::Writer => (second, first),
        }
    }

    fn compare_later(&mut self, pair: (usize, usize)) {
        if self.seen.insert(pair) {
            self.pairs.push_back(pair);
        }
    }

    fn path(&self, new: &MessageType, field: &str) -> String {
        format!("{}.{field}", self.new.short_name(&new.name))
    }

    fn report(&mut self, path: String, what: String, advice: String) {
        if self.problems.len() < limits::PROBLEMS {
            self.problems.push(Problem { path, what, advice });
        }
    }
}

/// Returns the name, without the package, and the index of each message that the schema itself defines. Map entries are
/// left out.
fn own_messages(types: &Types) -> impl Iterator<Item = (&str, usize)> {
    let own = types.messages.iter().zip(0..).skip(types.first_own);
    own.filter(|(message, _)| message.shape != Shape::MapEntry)
        .map(|(message, index)| (types.short_name(&message.name), index))
}

fn field_of(message: &MessageType, number: u32) -> Option<&FieldType> {
    message.field_index(number).map(|index| &message.fields[index])
}

/// Maps the name of each oneof of the writer to the corresponding oneof of the reader. A renamed oneof is recognized by
/// a field number that is in both.
fn counterparts<'a>(reader: &'a MessageType, writer: &'a MessageType) -> HashMap<&'a str, &'a str> {
    let names = reader.fields.iter().filter_map(|field| oneof_of(reader, field));
    let mut counterparts: HashMap<&str, &str> = names.map(|name| (name, name)).collect();
    for written in &writer.fields {
        let read_in = field_of(reader, written.number).and_then(|field| oneof_of(reader, field));
        if let (Some(written_in), Some(read_in)) = (oneof_of(writer, written), read_in) {
            counterparts.entry(written_in).or_insert(read_in);
        }
    }
    counterparts
}

fn oneof_of<'a>(message: &'a MessageType, field: &FieldType) -> Option<&'a str> {
    field.oneof.map(|index| message.oneofs[index].as_str())
}

/// Returns the components of a message's full name without its package, innermost first.
fn local_name(message: &MessageType) -> impl Iterator<Item = &str> {
    message.name.rsplit('.').take(message.position.len())
}

fn label(field: &FieldType) -> &'static str {
    match field.label {
        Some(Label::Required) => "required",
        Some(Label::Repeated) => "repeated",
        Some(Label::Optional) | None => "optional",
    }
}

/// Maps scalar types that are compatible on the wire to one representative.
fn class(kind: Type) -> Type {
    match kind {
        Type::Int32 | Type::Uint32 | Type::Uint64 | Type::Bool | Type::Enum => Type::Int64,
        Type::Sint32 => Type::Sint64,
        Type::String => Type::Bytes,
        Type::Sfixed32 => Type::Fixed32,
        Type::Sfixed64 => Type::Fixed64,
        other => other,
    }
}

//! Prints a schema as Java's `Schema.toString()` does.

use std::collections::HashSet;
use std::sync::Arc;

use super::AvroSchema;
use super::name::Name;
use super::types::{Field, Kind, Named, Type, TypeId};
use crate::json::{Json, Value, print_string};
use crate::{Form, SchemaError, limits};

impl AvroSchema {
    pub(crate) fn print(&self, form: Form) -> Result<String, SchemaError> {
        let mut printer = match form {
            Form::Stored | Form::Serialized | Form::WithEntries => {
                Printer::new(&self.types, Style::Java, self.first_own)
            }
            Form::Normalized | Form::Unordered => Printer::new(&self.types, Style::Normalized, self.first_own),
            Form::Resolved => Printer::new(&self.types, Style::Java, 0),
        };
        if form != Form::Resolved {
            let referenced = self.types[..self.first_own].iter().filter_map(|referenced| referenced.named.as_ref());
            printer.complete.extend(referenced.map(|named| &named.name));
            // The text has to parse again.
            printer.limit_bytes = limits::SCHEMA_BYTES;
        }
        printer.any_type(self.root, "", 0)?;
        Ok(printer.out)
    }
}

/// Returns a canonical text of a named Avro type, which is equal for two definitions that are interchangeable.
pub(super) fn identity(types: &[Arc<Type>], id: TypeId) -> Result<String, SchemaError> {
    let mut printer = Printer::new(types, Style::Identity, types.len());
    printer.object(&types[id], "", 0)?;
    Ok(printer.out)
}

pub(super) fn too_deep() -> String {
    format!("the schema has more than {} levels of types within types; make it flatter", limits::NESTING)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Style {
    Java,
    /// Prints full names, and sorts attributes and aliases.
    Normalized,
    /// Prints the normalized form, without docs, aliases and the default of an enum.
    Identity,
}

struct Printer<'a> {
    types: &'a [Arc<Type>],
    style: Style,
    /// The named types before this one are printed by name. The others are defined where they first appear.
    first_inlined: TypeId,
    defined: HashSet<TypeId>,
    /// The names whose definitions are completely printed so far.
    complete: HashSet<&'a Name>,
    limit_bytes: usize,
    out: String,
}

impl<'a> Printer<'a> {
    fn new(types: &'a [Arc<Type>], style: Style, first_inlined: TypeId) -> Printer<'a> {
        let limit_bytes = limits::ALL_SOURCES_BYTES;
        Printer {
            types,
            style,
            first_inlined,
            defined: HashSet::new(),
            complete: HashSet::new(),
            limit_bytes,
            out: String::new(),
        }
    }

    fn any_type(&mut self, id: TypeId, namespace: &str, depth: usize) -> Result<(), SchemaError> {
        // Printing can deepen a schema: it moves a definition to the first use of its name.
        if depth > limits::NESTING {
            return Err(SchemaError::new(too_deep()));
        }
        let current = &self.types[id];
        match (&current.kind, &current.named) {
            (_, Some(named)) if id < self.first_inlined || !self.defined.insert(id) => {
                print_string(&self.spelling(&named.name, namespace)?, &mut self.out);
            }
            (Kind::Union(branches), _) => {
                self.out.push('[');
                for branch in branches {
                    self.comma();
                    self.any_type(*branch, namespace, depth)?;
                }
                self.out.push(']');
            }
            (kind, _) if current.is_primitive() && current.attributes.is_empty() => {
                print_string(kind.keyword(), &mut self.out);
            }
            _ => self.object(current, namespace, depth)?,
        }

        if self.out.len() > self.limit_bytes {
            let message = format!("the printed schema has more than {} bytes; make it smaller", self.limit_bytes);
            return Err(SchemaError::new(message));
        }
        Ok(())
    }

    /// Returns Java's spelling of a name, unless a parser would take that for another type of the same simple name.
    fn spelling(&self, name: &Name, namespace: &str) -> Result<String, SchemaError> {
        let is_complete_in = |namespace: &str| self.complete.contains(&Name::new(&name.simple, &namespace.into()));
        if name.namespace.is_empty() && !namespace.is_empty() && self.style != Style::Identity {
            if is_complete_in(namespace) || !is_complete_in("") {
                let message =
                    format!("the type {name} cannot be named within the namespace {namespace}; give it a namespace");
                return Err(SchemaError::new(message));
            }
        } else if self.style == Style::Java && (self.complete.contains(name) || !is_complete_in("")) {
            return Ok(name.within(namespace));
        }
        Ok(name.to_string())
    }

    fn object(&mut self, current: &'a Type, outer: &str, depth: usize) -> Result<(), SchemaError> {
        let is_error = matches!(&current.kind, Kind::Record(record) if record.is_error);
        let namespace = current.named.as_ref().map_or(outer, |named| &named.name.namespace);
        self.out.push('{');
        self.string_member("type", Some(if is_error { "error" } else { current.kind.keyword() }));
        if let Some(named) = &current.named {
            self.name(named, outer);
        }

        match &current.kind {
            Kind::Record(record) => {
                self.key("fields");
                self.out.push('[');
                for field in &record.fields {
                    self.field(field, namespace, depth + 1)?;
                }
                self.out.push(']');
            }
            Kind::Enum(enumeration) => {
                self.strings_member("symbols", &enumeration.symbols);
                if self.style != Style::Identity {
                    self.string_member("default", enumeration.default.as_deref());
                }
            }
            Kind::Fixed(size) => {
                self.key("size");
                self.out.push_str(&size.to_string());
            }
            Kind::Array(inner) | Kind::Map(inner) => {
                self.key(if matches!(current.kind, Kind::Array(_)) { "items" } else { "values" });
                self.any_type(*inner, namespace, depth + 1)?;
            }
            _ => {}
        }

        self.members(&current.attributes);
        if let Some(named) = &current.named {
            self.aliases(named.aliases.iter().map(|alias| alias.within(namespace)));
            self.complete.insert(&named.name);
        }
        self.out.push('}');
        Ok(())
    }

    fn name(&mut self, named: &Named, outer: &str) {
        let namespace = &*named.name.namespace;
        if self.style == Style::Java || namespace.is_empty() {
            self.string_member("name", Some(&named.name.simple));
            self.string_member("namespace", Some(namespace).filter(|namespace| *namespace != outer));
        } else {
            self.string_member("name", Some(&named.name.to_string()));
        }
        self.doc(named.doc.as_deref());
    }

    fn field(&mut self, field: &Field, namespace: &str, depth: usize) -> Result<(), SchemaError> {
        self.comma();
        self.out.push('{');
        self.string_member("name", Some(&field.name));
        self.key("type");
        self.any_type(field.type_id, namespace, depth)?;
        self.doc(field.doc.as_deref());
        if let Some(default) = &field.default {
            self.key("default");
            self.value(default);
        }
        self.string_member("order", field.order);
        self.aliases(field.aliases.iter().cloned());
        self.members(&field.attributes);
        self.out.push('}');
        Ok(())
    }

    fn doc(&mut self, doc: Option<&str>) {
        if self.style != Style::Identity {
            self.string_member("doc", doc);
        }
    }

    fn aliases(&mut self, aliases: impl ExactSizeIterator<Item = String>) {
        if aliases.len() == 0 || self.style == Style::Identity {
            return;
        }
        let mut aliases: Vec<_> = aliases.collect();
        if self.style == Style::Normalized {
            aliases.sort();
        }
        self.strings_member("aliases", &aliases);
    }

    fn members(&mut self, members: &[(String, Json)]) {
        let mut members: Vec<_> = members.iter().collect();
        if self.style != Style::Java {
            members.sort_by_key(|(key, _)| key);
        }
        for (key, value) in members {
            self.key(key);
            self.value(value);
        }
    }

    fn value(&mut self, json: &Json) {
        match &json.value {
            Value::Number(number) => self.out.push_str(&java_number(number)),
            Value::Array(items) => {
                self.out.push('[');
                for item in items {
                    self.comma();
                    self.value(item);
                }
                self.out.push(']');
            }
            Value::Object(members) => {
                self.out.push('{');
                self.members(members);
                self.out.push('}');
            }
            _ => json.print(&mut self.out),
        }
    }

    fn string_member(&mut self, key: &str, string: Option<&str>) {
        if let Some(string) = string {
            self.key(key);
            print_string(string, &mut self.out);
        }
    }

    fn strings_member(&mut self, key: &str, strings: &[String]) {
        self.key(key);
        self.out.push('[');
        for string in strings {
            self.comma();
            print_string(string, &mut self.out);
        }
        self.out.push(']');
    }

    fn key(&mut self, key: &str) {
        self.comma();
        print_string(key, &mut self.out);
        self.out.push(':');
    }

    /// Separates the next item from the last one, if there is one.
    fn comma(&mut self) {
        if !self.out.ends_with(['[', '{']) {
            self.out.push(',');
        }
    }
}

/// Spells a number as Java does: an integer stays, and any other number is printed like `Double.toString` since Java
/// 19.
fn java_number(text: &str) -> String {
    let number = match text.parse::<f64>() {
        Ok(number) if text.contains(['.', 'e', 'E']) => number,
        _ => return if text == "-0" { "0" } else { text }.to_owned(),
    };
    if number.is_infinite() {
        return if number > 0.0 { "\"Infinity\"" } else { "\"-Infinity\"" }.to_owned();
    }
    if number == 0.0 || (1e-3..1e7).contains(&number.abs()) {
        return format!("{number:?}");
    }
    let shortest = format!("{number:E}");
    if shortest.contains('.') { shortest } else { format!("{number:.1E}") }
}

//! Prints a resolved file as `.proto` text. The text decides the id of a schema, so it must never change.
//!
//! A record names its message by its index among those of its scope, where map entries and groups count too. So every
//! message is printed at the position among the maps and groups that gives it its index again. Some clients count only
//! `message` blocks, so an entry that stands before a nested message is printed as one.

use std::collections::{HashMap, HashSet};

use super::descriptor::{
    self, Element, Enum, Field, File, Label, MAP_ENTRY, Message, Range, Service, Type, camel_case, join, keyword,
};
use super::link::{Linker, Symbol};
use super::scope::{Entries, Scope, unwritable};
use super::wire::HIGHEST_FIELD_NUMBER;
use super::{literal, options};
use crate::limits;

const MESSAGE_SET_WIRE_FORMAT: u32 = 1;

/// Protobuf's keywords. A type name that starts with one of these would be misread.
const KEYWORDS: &str = "bool bytes double enum export extend extensions fixed32 fixed64 float group int32 int64 local map \
    message oneof option optional repeated required reserved sfixed32 sfixed64 sint32 sint64 stream string uint32 uint64";

pub(super) fn print(file: &File, linker: &Linker<'_>, entries: Entries) -> Result<String, String> {
    let mut printer = ProtobufPrinter { file, linker, entries, out: String::new(), depth: 0, wants_gap: false };
    printer.file()?;
    Ok(printer.out)
}

/// Sorts a file's imports, fields, and reserved ranges and names, for the normalized form.
pub(super) fn normalize(file: &mut File) {
    let mut order: Vec<usize> = (0..file.imports.len()).collect();
    order.sort_by_key(|&index| &file.imports[index]);
    for indexes in [&mut file.public_imports, &mut file.weak_imports] {
        let old: HashSet<i32> = indexes.drain(..).collect();
        for (new_index, &old_index) in (0..).zip(&order) {
            if old.contains(&(old_index as i32)) {
                indexes.push(new_index);
            }
        }
    }
    file.imports.sort();

    let sorted = file.walk(|_, element| {
        let (ranges, names) = match element {
            Element::Message(message) => {
                // Moving a group would change the index of its message.
                if message.fields.iter().all(|field| field.kind() != Type::Group) {
                    message.fields.sort_by_key(|field| field.number);
                }
                (&mut message.reserved_ranges, &mut message.reserved_names)
            }
            Element::Enum(enumeration) => (&mut enumeration.reserved_ranges, &mut enumeration.reserved_names),
            _ => return Ok(()),
        };
        ranges.sort_by_key(|range| range.start);
        names.sort();
        Ok(())
    });
    assert!(sorted.is_ok(), "the names of a linked file are valid");
}

pub(super) fn check_length(text: &str) -> Result<(), String> {
    if text.len() <= limits::SCHEMA_BYTES {
        return Ok(());
    }
    Err(format!("the schema has more than {} bytes as the registry prints it; make it smaller", limits::SCHEMA_BYTES))
}

struct ProtobufPrinter<'a> {
    file: &'a File,
    linker: &'a Linker<'a>,
    entries: Entries,
    out: String,
    depth: usize,
    /// Whether to print an empty line before the next line, unless that ends a block.
    wants_gap: bool,
}

impl ProtobufPrinter<'_> {
    fn file(&mut self) -> Result<(), String> {
        let file = self.file;
        self.line(if file.is_proto3() { "syntax = \"proto3\";" } else { "syntax = \"proto2\";" })?;
        if !file.package.is_empty() {
            self.line(&format!("package {};", file.package))?;
        }

        self.wants_gap = true;
        let mut kinds: HashMap<i32, &str> = file.weak_imports.iter().map(|&index| (index, "weak ")).collect();
        kinds.extend(file.public_imports.iter().map(|&index| (index, "public ")));
        for (index, path) in (0..).zip(&file.imports) {
            self.line(&format!("import {}{};", kinds.get(&index).unwrap_or(&""), literal::string(path)))?;
        }
        self.wants_gap = true;
        self.option_lines(&file.package, &file.options, "FileOptions")?;

        let mut scope = Scope::new(&file.package, &file.messages, &[], self.entries)?;
        self.members(&mut scope, &Message::default(), &file.extensions)?;
        for enumeration in &file.enums {
            self.enumeration(&file.package, enumeration)?;
        }
        for service in &file.services {
            self.service(service)?;
        }
        Ok(())
    }

    /// Prints a message or a group.
    fn message(&mut self, head: &str, scope: &str, message: &Message) -> Result<(), String> {
        let name = &join(scope, &message.name);
        self.open(head)?;
        self.option_lines(name, &message.options, "MessageOptions")?;

        let is_set = descriptor::option(&message.options, MESSAGE_SET_WIRE_FORMAT) == Some(1);
        let max = if is_set { i32::MAX - 1 } else { HIGHEST_FIELD_NUMBER };
        self.reserved(&message.reserved_ranges, 1, max, &message.reserved_names)?;
        for range in &message.extension_ranges {
            let options = self.options(name, &range.options, "ExtensionRangeOptions")?;
            self.line(&format!("extensions {}{};", numbers(range, 1, max), brackets(&options)))?;
        }

        self.wants_gap = true;
        let mut inner = Scope::new(name, &message.messages, &message.fields, self.entries)?;
        self.members(&mut inner, message, &message.extensions)?;
        for enumeration in &message.enums {
            self.enumeration(name, enumeration)?;
        }
        self.close()
    }

    /// Prints the entry type of a map as an explicit `message` block, with only the information that `map<…>` would
    /// have.
    fn entry(&mut self, scope: &str, entry: &Message) -> Result<(), String> {
        let label = if self.file.is_proto3() { "" } else { "optional " };
        let [key, value] = self.entry_types(scope, entry);
        self.open(&format!("message {}", entry.name))?;
        self.line("option map_entry = true;")?;
        self.wants_gap = true;
        self.line(&format!("{label}{key} key = 1;"))?;
        self.line(&format!("{label}{value} value = 2;"))?;
        self.close()
    }

    fn entry_types(&self, scope: &str, entry: &Message) -> [String; 2] {
        [0, 1].map(|index| self.field_type(&join(scope, &entry.name), &entry.fields[index]))
    }

    /// Prints the fields, nested messages and extensions of a scope. Nested messages keep their order; within that
    /// constraint, fields come as early as possible, and extensions as late as possible.
    fn members(&mut self, scope: &mut Scope<'_>, message: &Message, extensions: &[Field]) -> Result<(), String> {
        let defined =
            |fields: &[Field]| -> HashSet<usize> { fields.iter().flat_map(|field| scope.defined_by(field)).collect() };
        let by_fields = defined(&message.fields);
        let by_extensions = defined(extensions);
        let mut statements = statements(&message.fields).into_iter().peekable();
        let mut extensions = extensions;

        loop {
            let is_turn = by_fields.contains(&scope.printed);
            let can_print =
                |fields: &Vec<&Field>| is_turn || fields.iter().all(|field| scope.defined_by(field).is_none());
            if let Some(fields) = statements.next_if(can_print) {
                self.statement(scope, message, &fields)?;
            } else if !extensions.is_empty()
                && (by_extensions.contains(&scope.printed) || scope.printed == scope.messages.len())
            {
                self.extend(scope, &mut extensions)?;
            } else if let Some(nested) = scope.next_block() {
                if nested.options == MAP_ENTRY {
                    self.entry(scope.name, nested)?;
                } else {
                    self.message(&format!("message {}", nested.name), scope.name, nested)?;
                }
            } else if let Some(fields) = statements.next() {
                return Err(unwritable(&join(scope.name, &fields[0].name)));
            } else {
                return Ok(());
            }
        }
    }

    /// Prints a field, or a oneof with its fields.
    fn statement(&mut self, scope: &mut Scope<'_>, message: &Message, fields: &[&Field]) -> Result<(), String> {
        let Some(oneof) = fields[0].oneof().map(|index| &message.oneofs[index]) else {
            return self.field(scope, fields[0]);
        };
        self.open(&format!("oneof {}", oneof.name))?;
        self.option_lines(scope.name, &oneof.options, "OneofOptions")?;
        for field in fields {
            self.field(scope, field)?;
        }
        self.close()
    }

    /// Prints one `extend` block with the leading `extensions`, and removes those from the list.
    fn extend(&mut self, scope: &mut Scope<'_>, extensions: &mut &[Field]) -> Result<(), String> {
        let extendee = &extensions[0].extendee;
        self.open(&format!("extend {}", self.type_name(scope.name, extendee)))?;
        while let Some(field) = extensions.split_off_first() {
            self.field(scope, field)?;
            let Some(next) = extensions.first() else { break };
            let fits = next.extendee == *extendee && scope.defined_by(next).is_none_or(|index| index == scope.printed);
            if !fits {
                break;
            }
        }
        self.close()
    }

    fn field(&mut self, scope: &mut Scope<'_>, field: &Field) -> Result<(), String> {
        let label = match field.label() {
            Label::Repeated => "repeated ",
            Label::Required => "required ",
            Label::Optional if field.proto3_optional || (!self.file.is_proto3() && field.oneof().is_none()) => {
                "optional "
            }
            Label::Optional => "",
        };
        let end = format!("= {}{}", field.number, brackets(&self.field_options(scope.name, field)?));

        if field.kind() == Type::Group {
            let group = scope.group(field)?;
            return self.message(&format!("{label}group {} {end}", group.name), scope.name, group);
        }
        if self.linker.symbols.get(field.full_type_name()) != Some(&Symbol::MapEntry) {
            return self.line(&format!("{label}{} {} {end};", self.field_type(scope.name, field), field.name));
        }
        let entry = scope.entry(field)?;
        if scope.is_block(field) {
            return self.line(&format!("repeated {} {} {end};", entry.name, field.name));
        }
        let [key, value] = self.entry_types(scope.name, entry);
        self.line(&format!("map<{key}, {value}> {} {end};", field.name))
    }

    fn field_options(&self, scope: &str, field: &Field) -> Result<Vec<String>, String> {
        let mut options = Vec::new();
        if let Some(value) = &field.default_value {
            options.push(match field.kind() {
                Type::String => format!("default = {}", literal::string(value)),
                Type::Bytes => format!("default = \"{value}\""),
                _ => format!("default = {value}"),
            });
        }
        if field.json_name() != camel_case(&field.name) {
            options.push(format!("json_name = {}", literal::string(field.json_name())));
        }
        options.extend(self.options(scope, &field.options, "FieldOptions")?);
        Ok(options)
    }

    fn enumeration(&mut self, scope: &str, enumeration: &Enum) -> Result<(), String> {
        self.open(&format!("enum {}", enumeration.name))?;
        self.option_lines(scope, &enumeration.options, "EnumOptions")?;
        self.reserved(&enumeration.reserved_ranges, 0, i32::MAX, &enumeration.reserved_names)?;
        self.wants_gap = true;
        for value in &enumeration.values {
            let options = self.options(scope, &value.options, "EnumValueOptions")?;
            self.line(&format!("{} = {}{};", value.name, value.number, brackets(&options)))?;
        }
        self.close()
    }

    fn service(&mut self, service: &Service) -> Result<(), String> {
        let name = &join(&self.file.package, &service.name);
        self.open(&format!("service {}", service.name))?;
        self.option_lines(name, &service.options, "ServiceOptions")?;
        for method in &service.methods {
            let input = self.method_type(name, &method.input, method.client_streaming);
            let output = self.method_type(name, &method.output, method.server_streaming);
            let head = format!("rpc {}{input} returns {output}", method.name);
            if method.options.is_empty() {
                self.line(&format!("{head};"))?;
            } else {
                self.open(&head)?;
                self.option_lines(name, &method.options, "MethodOptions")?;
                self.close()?;
            }
        }
        self.close()
    }

    /// Returns the input or the output of a method, in its brackets.
    fn method_type(&self, scope: &str, name: &str, is_stream: bool) -> String {
        let stream = if is_stream { "stream " } else { "" };
        format!("({stream}{})", self.type_name(scope, name))
    }

    fn reserved(&mut self, ranges: &[Range], past_end: i64, max: i32, names: &[String]) -> Result<(), String> {
        let ranges: Vec<String> = ranges.iter().map(|range| numbers(range, past_end, max)).collect();
        let names: Vec<String> = names.iter().map(|name| literal::string(name)).collect();
        for list in [ranges, names].iter().filter(|list| !list.is_empty()) {
            self.line(&format!("reserved {};", list.join(", ")))?;
        }
        Ok(())
    }

    fn option_lines(&mut self, scope: &str, bytes: &[u8], message_name: &str) -> Result<(), String> {
        for option in self.options(scope, bytes, message_name)? {
            self.line(&format!("option {option};"))?;
        }
        self.wants_gap = true;
        Ok(())
    }

    /// Returns `name = value` for each option, and for each value of a repeated one.
    fn options(&self, scope: &str, bytes: &[u8], message_name: &str) -> Result<Vec<String>, String> {
        if bytes.is_empty() {
            return Ok(Vec::new());
        }
        // All go into one text, whose length has a limit.
        let mut text = String::new();
        for setting in options::settings(&options::decode(bytes, message_name, self.linker)?) {
            let name =
                if setting.is_extension { format!("({})", self.full_name(scope, &setting.name)) } else { setting.name };
            for value in setting.value.as_list().unwrap_or(std::slice::from_ref(setting.value)) {
                text.push_str(&format!("{name} = "));
                options::print_value(&mut text, value, &setting.kind, self.depth)?;
                text.push('\n');
            }
        }
        Ok(text.lines().map(str::to_owned).collect())
    }

    fn field_type(&self, scope: &str, field: &Field) -> String {
        if field.type_name.is_empty() { keyword(field.kind()) } else { self.type_name(scope, &field.type_name) }
    }

    /// Returns the name by which a type is referenced from `scope`. For a type of the same package, the scopes that it
    /// shares with `scope` are omitted, unless the shorter name would resolve to something else.
    fn type_name(&self, scope: &str, name: &str) -> String {
        let name = name.trim_start_matches('.');
        let package = match self.linker.symbols.get(name) {
            Some(&Symbol::Type(index)) => Some(&self.linker.files[index].file.package),
            _ => None,
        };
        let mut shared =
            outwards(scope).filter_map(|outer| Some((outer, name.strip_prefix(outer)?.strip_prefix('.')?)));
        match shared.next() {
            Some((outer, rest)) if package == Some(&self.file.package) && self.is_found(rest, scope, outer) => {
                rest.to_owned()
            }
            _ => self.full_name(scope, name),
        }
    }

    fn full_name(&self, scope: &str, name: &str) -> String {
        if self.is_found(name, scope, "") { name.to_owned() } else { format!(".{name}") }
    }

    /// Returns whether a compiler that resolves `name` from `scope` outwards reaches the scope `outer`. It does not if
    /// an inner scope shadows the name, or if the name starts with a keyword.
    fn is_found(&self, name: &str, scope: &str, outer: &str) -> bool {
        let first = name.split('.').next().unwrap_or(name);
        let mut inner = outwards(scope).take_while(|inner| inner.len() > outer.len());
        !KEYWORDS.split(' ').any(|keyword| keyword == first)
            && !inner.any(|inner| self.linker.symbols.contains_key(&join(inner, first)))
    }

    fn open(&mut self, head: &str) -> Result<(), String> {
        self.wants_gap = true;
        self.line(&format!("{head} {{"))?;
        self.depth += 1;
        Ok(())
    }

    fn close(&mut self) -> Result<(), String> {
        self.depth -= 1;
        self.wants_gap = false;
        if self.out.ends_with("{\n") {
            self.out.insert(self.out.len() - 1, '}');
        } else {
            self.line("}")?;
        }
        self.wants_gap = true;
        check_length(&self.out)
    }

    fn line(&mut self, text: &str) -> Result<(), String> {
        if std::mem::take(&mut self.wants_gap) && !self.out.ends_with("{\n") {
            self.out.push('\n');
        }
        self.out.extend(std::iter::repeat_n("  ", self.depth).chain([text, "\n"]));
        check_length(&self.out)
    }
}

/// Groups the fields of each oneof, at the position of its first one.
fn statements(fields: &[Field]) -> Vec<Vec<&Field>> {
    let mut statements: Vec<Vec<&Field>> = Vec::new();
    let mut oneofs = HashMap::new();
    for field in fields {
        let next = statements.len();
        let index = match field.oneof() {
            Some(oneof) => *oneofs.entry(oneof).or_insert(next),
            None => next,
        };
        match statements.get_mut(index) {
            Some(statement) => statement.push(field),
            None => statements.push(vec![field]),
        }
    }
    statements
}

/// Returns a scope and the scopes around it: `a.b.c`, `a.b` and `a`.
fn outwards(scope: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(scope), |scope| Some(scope.rsplit_once('.')?.0))
}

fn numbers(range: &Range, past_end: i64, max: i32) -> String {
    match i64::from(range.end) - past_end {
        last if last == i64::from(range.start) => last.to_string(),
        last if last == i64::from(max) => format!("{} to max", range.start),
        last => format!("{} to {last}", range.start),
    }
}

fn brackets(options: &[String]) -> String {
    if options.is_empty() { String::new() } else { format!(" [{}]", options.join(", ")) }
}

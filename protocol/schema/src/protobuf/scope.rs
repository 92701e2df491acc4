//! Keeps track of the messages of a file or a message while it is printed, so that each gets its index again.

use std::collections::HashMap;

use super::check::entry_name;
use super::descriptor::{Field, Label, MAP_ENTRY, Message, Type, join};

/// Where the entry messages of map fields appear among the nested messages in printed `.proto` text.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Entries {
    /// Map entries stay at their indexes in the descriptor. No record names an entry, so they take these in the order
    /// of their fields.
    InPlace,
    /// Like `InPlace`, but entries are printed as `message` blocks if a nested message follows.
    AsBlocks,
    /// Map entries are printed wherever their fields are.
    Anywhere,
}

pub(super) struct Scope<'a> {
    pub name: &'a str,
    /// The nested messages that have to be printed in this order.
    pub messages: Vec<&'a Message>,
    /// How many of `messages` are printed.
    pub printed: usize,
    /// The index in `messages` of each full name.
    indexes: HashMap<String, usize>,
    /// The index of the first nested message from which map entries are printed as `map<…>`.
    first_map: usize,
    /// The map entry messages whose fields are not printed yet, by full name.
    entries: HashMap<String, &'a Message>,
}

impl<'a> Scope<'a> {
    pub(super) fn new(name: &'a str, nested: &'a [Message], fields: &[Field], places: Entries) -> Result<Self, String> {
        let entries: HashMap<String, &Message> =
            nested.iter().filter(|message| is_entry(message)).map(|entry| (join(name, &entry.name), entry)).collect();

        let mut unused = entries.clone();
        let in_order: Vec<&Message> = fields.iter().filter_map(|field| unused.remove(field.full_type_name())).collect();
        if let Some(entry) = unused.keys().min() {
            return Err(unwritable(entry));
        }

        let in_order = if places == Entries::Anywhere { Vec::new() } else { in_order };
        let mut in_order = in_order.into_iter();
        let messages: Vec<&Message> = nested
            .iter()
            .filter_map(|message| if is_entry(message) { in_order.next() } else { Some(message) })
            .collect();
        let indexes = messages.iter().enumerate().map(|(index, message)| (join(name, &message.name), index)).collect();
        let last_block = messages.iter().rposition(|message| !is_entry(message) && places == Entries::AsBlocks);
        let first_map = last_block.map_or(0, |last| last + 1);
        Ok(Scope { name, messages, printed: 0, indexes, first_map, entries })
    }

    /// Returns the index of the nested message that a `group` or `map<…>` field implicitly defines, or `None` for other
    /// fields.
    pub(super) fn defined_by(&self, field: &Field) -> Option<usize> {
        let index = *self.indexes.get(field.full_type_name())?;
        (field.kind() == Type::Group || self.is_map(index)).then_some(index)
    }

    /// Whether the entry of a map is printed as a `message` block.
    pub(super) fn is_block(&self, map: &Field) -> bool {
        self.indexes.get(map.full_type_name()).is_some_and(|&index| index < self.first_map)
    }

    /// Advances past the next nested message and returns it, if it can be printed as a `message` block.
    pub(super) fn next_block(&mut self) -> Option<&'a Message> {
        let message = *self.messages.get(self.printed)?;
        if self.is_map(self.printed) {
            return None;
        }
        self.printed += 1;
        Some(message)
    }

    /// Advances past the nested message that a `group` field defines, and returns it.
    pub(super) fn group(&mut self, field: &Field) -> Result<&'a Message, String> {
        let group = self.define(field).filter(|group| group.name.to_ascii_lowercase() == field.name);
        group.ok_or_else(|| unwritable(&join(self.name, &field.name)))
    }

    /// Advances past the entry message that a map field defines, and returns it.
    pub(super) fn entry(&mut self, field: &Field) -> Result<&'a Message, String> {
        let has_place = self.defined_by(field).is_none() || self.define(field).is_some();
        let is_map = has_place && field.label() == Label::Repeated && field.extendee.is_empty();
        let entry = self.entries.remove(field.full_type_name());
        let entry = entry.filter(|entry| is_map && entry.name == entry_name(&field.name));
        entry.ok_or_else(|| unwritable(&join(self.name, &field.name)))
    }

    fn is_map(&self, index: usize) -> bool {
        index >= self.first_map && is_entry(self.messages[index])
    }

    /// Advances past the next nested message, if the field defines it.
    fn define(&mut self, field: &Field) -> Option<&'a Message> {
        let index = self.defined_by(field).filter(|&index| index == self.printed)?;
        self.printed += 1;
        Some(self.messages[index])
    }
}

fn is_entry(message: &Message) -> bool {
    message.options == MAP_ENTRY
}

pub(super) fn unwritable(name: &str) -> String {
    format!("{name} is not the map or group that protoc would make; write it as `map<KEY, VALUE>` or as a message")
}

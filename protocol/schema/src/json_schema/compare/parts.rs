//! Compares the properties of objects and the items of arrays.

use std::collections::{BTreeMap, BTreeSet};

use super::{Comparison, Mode, Problems, within};
use crate::json_schema::graph::{ABSENT, Id, Kind, Rule, Subschema};
use crate::json_schema::problems::{Words, path};
use crate::json_schema::values::Types;
use crate::json_schema::writer::{Part, Writer};
use crate::{SchemaError, limits};

impl<'a> Comparison<'a, '_> {
    pub(super) fn required(
        &mut self,
        writer: &Writer<'a>,
        reader: Subschema<'a>,
        names: &BTreeSet<String>,
        mode: Mode,
    ) -> Problems {
        let read = Writer::any(Types::ALL).and(&[reader], self.steps)?;
        self.steps.take(names.len() * (writer.steps() + read.steps()))?;

        let mut problems = Vec::new();
        for name in names {
            if problems.len() == limits::PROBLEMS {
                break;
            }
            if !writer.requires(name) && (mode == Mode::Exact || !has_default(&read, name)) {
                problems.push(self.words.required(name));
            }
        }
        Ok(problems)
    }

    /// Checks the writer's properties against `rule`: the reader's `properties` with its siblings, or its
    /// `unevaluatedProperties`.
    pub(super) fn properties(
        &mut self,
        writer: &Writer<'a>,
        reader: Subschema<'a>,
        rule: &'a Rule,
        mode: Mode,
    ) -> Problems {
        // A property that the writer names in a branch would pass as an added one.
        if mode == Mode::Lenient && writer.open_union().is_some() {
            return self.each_branch_of_writer(writer, reader, mode, Vec::new());
        }
        let mut problems = Vec::new();
        for (part, is_in_both) in self.property_parts(writer, reader, rule)? {
            if (mode == Mode::Lenient && !is_in_both) || problems.len() >= limits::PROBLEMS {
                continue;
            }
            for id in self.schemas_for_property(writer, reader, rule, part)? {
                let written = writer.part(part, self.steps)?;
                let mut part_problems = self.part(&written, reader.at(id), part, mode)?;
                if !part_problems.is_empty() && !is_in_both {
                    let is_named = matches!(part, Part::Property(name) if rule.property(name).is_some());
                    part_problems = if is_named && written.schemas.is_empty() {
                        vec![self.words.property_of_open_object()]
                    } else {
                        part_problems.into_iter().map(Words::or_lenient).collect()
                    };
                }
                problems.extend(within(&path(part), part_problems));
            }
        }
        Ok(problems)
    }

    /// Divides all possible properties of an object into classes: each listed name, each pattern of the writer, and all
    /// others. Returns each class with whether both the writer's schema and `rule` list it.
    fn property_parts(
        &mut self,
        writer: &Writer<'a>,
        reader: Subschema<'a>,
        rule: &'a Rule,
    ) -> Result<Vec<(Part<'a>, bool)>, SchemaError> {
        let mut names = BTreeMap::new();
        let mut patterns = BTreeMap::new();
        for (_, own) in writer.rules() {
            self.steps.take(own.steps())?;
            names.extend(own.names().iter().map(|name| (name, rule.property(name).is_some())));
            patterns.extend(own.patterns().map(|(pattern, _)| (&pattern.text, (pattern, false))));
        }
        self.steps.take(rule.steps() + reader.node.rules.len())?;
        for name in rule.names() {
            names.entry(name).or_insert(false);
        }
        for (pattern, _) in rule.patterns() {
            patterns.entry(&pattern.text).and_modify(|(_, is_in_both)| *is_in_both = true);
        }
        let names = names.into_iter().map(|(name, is_in_both)| (Part::Property(name), is_in_both));
        let patterns = patterns.into_values().map(|(pattern, is_in_both)| (Part::Unnamed(Some(pattern)), is_in_both));
        Ok(names.chain(patterns).chain([(Part::Unnamed(None), false)]).collect())
    }

    /// Returns the subschemas of a constraint in the reader's schema that may apply to a property.
    fn schemas_for_property(
        &mut self,
        writer: &Writer<'a>,
        reader: Subschema<'a>,
        rule: &'a Rule,
        part: Part<'a>,
    ) -> Result<Vec<Id>, SchemaError> {
        if rule.kind == Kind::UnevaluatedProperties {
            return Ok(if self.is_evaluated(reader, part)? { Vec::new() } else { rule.schemas.clone() });
        }
        let own = match part {
            Part::Unnamed(own) => own,
            _ => return Ok(part.schemas_in(rule, self.steps)?.unwrap_or_else(|| unknown_match(rule, part))),
        };
        let mut schemas = Vec::new();
        let mut is_matched = false;
        for (pattern, id) in rule.patterns() {
            let writer_steps: usize = writer.rules().map(|(_, rule)| rule.steps()).sum();
            self.steps.take(writer_steps + pattern.text.len() / 64)?;

            // What matches a pattern that the writer has too is a part of its own.
            let is_shared = writer.rules().any(|(_, rule)| rule.patterns().any(|(own, _)| own == pattern));
            if own == Some(pattern) {
                is_matched = true;
                schemas.push(id);
            } else if !is_shared && !own.is_some_and(|own| own.excludes(pattern)) {
                schemas.push(id);
            }
        }
        if !is_matched {
            schemas.push(rule.rest());
        }
        Ok(schemas)
    }

    /// Whether a property or item is evaluated by a keyword that the reader's schema always applies.
    fn is_evaluated(&mut self, reader: Subschema<'a>, part: Part<'_>) -> Result<bool, SchemaError> {
        for (_, rule) in Writer::any(Types::ALL).and(&[reader], self.steps)?.rules() {
            if part.schemas_in(rule, self.steps)?.is_some_and(|schemas| !schemas.is_empty()) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Checks the writer's array items against `rule`: the reader's `items` with its siblings, or its
    /// `unevaluatedItems`.
    pub(super) fn items(&mut self, writer: &Writer<'a>, reader: Subschema<'a>, rule: &'a Rule, mode: Mode) -> Problems {
        let both = writer.and(&[reader], self.steps)?;
        let tuples = both.rules().filter(|(_, rule)| rule.kind == Kind::Items);
        // From this index on, all items have the same schemas.
        let rest = tuples.map(|(_, rule)| rule.schemas.len() - 1).max().unwrap_or(0);

        let mut problems = Vec::new();
        for index in (0..=rest).take_while(|index| writer.may_have_items(index + 1)) {
            let part = Part::Item(index);
            let id = rule.item(index);
            let written = writer.part(part, self.steps)?;
            if written.types == Types::NONE || id == ABSENT || problems.len() >= limits::PROBLEMS {
                break;
            }
            if rule.kind == Kind::Items || !self.is_evaluated(reader, part)? {
                let part_problems = self.part(&written, reader.at(id), part, mode)?;
                let step = if index == rest { "[]".to_owned() } else { path(part) };
                problems.extend(within(&step, part_problems));
            }
        }
        Ok(problems)
    }

    fn part(&mut self, written: &Writer<'a>, read: Subschema<'a>, part: Part<'_>, mode: Mode) -> Problems {
        let problems = self.check(written, read, mode)?;
        if read.node.types == Types::NONE && !problems.is_empty() {
            return Ok(vec![self.words.closed(part)]);
        }
        Ok(problems)
    }

    pub(super) fn contains(
        &mut self,
        writer: &Writer<'a>,
        counted: Subschema<'a>,
        min: u64,
        max: Option<u64>,
    ) -> Result<bool, SchemaError> {
        let mut has_enough = min == 0;
        let mut has_few_enough = max.is_none();
        for (schema, rule) in writer.rules() {
            let Kind::Contains { min: own_min, max: own_max } = rule.kind else { continue };
            let own = schema.at(rule.schemas[0]);
            if !has_enough && own_min >= min {
                has_enough = self.is_subset(own, counted)?;
            }
            if !has_few_enough && own_max.is_some() && own_max <= max {
                has_few_enough = self.is_subset(counted, own)?;
            }
        }
        Ok(has_enough && has_few_enough)
    }
}

/// Whether any of the schemas has a default for a property.
fn has_default(schemas: &Writer<'_>, name: &str) -> bool {
    schemas.rules().any(|(schema, rule)| rule.property(name).is_some_and(|id| schema.has_default_at(id)))
}

/// Returns all subschemas of a rule that might apply to a property. This is the conservative fallback for when one of
/// the rule's patterns cannot be evaluated.
fn unknown_match(rule: &Rule, part: Part<'_>) -> Vec<Id> {
    let named = if let Part::Property(name) = part { rule.property(name) } else { None };
    rule.patterns().map(|(_, id)| id).chain([named.unwrap_or(rule.rest())]).collect()
}

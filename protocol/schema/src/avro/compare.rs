//! Whether a reader can read what a writer wrote, by the rules of Java's `SchemaCompatibility`.
//!
//! A reader's type and a writer's type form a pair, which may need other pairs to be readable. Types recurse, and a chain of names
//! may be of any length, so nothing here calls itself: one pass finds the pairs that fail, and a second one reports why.

use std::collections::hash_map::Entry;
use std::collections::{HashMap, HashSet};
use std::mem::discriminant;

use super::AvroSchema;
use super::difference::{Difference, Pair, Sides};
use super::logical::Logical;
use super::types::{Enum, Field, Kind, Record, Type, TypeId, branches};
use crate::{Problem, Role, SchemaError, Steps, limits};

/// Visiting a pair of types costs one extra step for every this many pairs that are already stored. So the step limit
/// of a comparison also bounds its memory, to about a million pairs.
const PAIRS_PER_STEP: usize = 50_000;

impl AvroSchema {
    pub(crate) fn compare(&self, old: &Self, role: Role, steps: &mut Steps) -> Result<Vec<Problem>, SchemaError> {
        let mut comparison = AvroComparison::new(self, old, role, steps);
        let failed = comparison.failed_pairs()?;
        let all_fail = |pairs: &[Pair]| pairs.iter().all(|pair| failed.contains(pair));
        comparison.report(all_fail, |difference| !difference.is_warning())
    }

    pub(crate) fn warnings(&self, old: &Self, steps: &mut Steps) -> Result<Vec<Problem>, SchemaError> {
        self.other_meanings(old, false, steps)
    }

    pub(crate) fn misreadings(&self, old: &Self, steps: &mut Steps) -> Result<Vec<Problem>, SchemaError> {
        self.other_meanings(old, true, steps)
    }

    /// Reports changes of Avro logical types from `old` to this schema. With `both_have_one`, these are the changes
    /// from one logical type to another, and otherwise those from or to a plain type.
    fn other_meanings(&self, old: &Self, both_have_one: bool, steps: &mut Steps) -> Result<Vec<Problem>, SchemaError> {
        let mut comparison = AvroComparison::new(self, old, Role::Reader, steps);
        let Sides { reader, writer, .. } = comparison.sides;
        let has_two = |pair: &Pair| reader[pair.reader].logical.is_some() && writer[pair.writer].logical.is_some();
        comparison.report(
            |_| true,
            |difference| matches!(difference, Difference::Logical(pair) if has_two(pair) == both_have_one),
        )
    }
}

/// A condition for a reader's type to be able to read a writer's type.
enum Need<'a> {
    /// The types differ, which makes them incompatible unless the difference is only a warning.
    Differs(Step<'a>, Difference<'a>),
    /// One of these pairs of types has to be readable. There is at least one, and the closest comes first.
    AnyOf(Step<'a>, Vec<Pair>),
}

/// One step of the path from a type to a part of it.
#[derive(Clone, Copy)]
enum Step<'a> {
    Stay,
    Field(&'a str),
    Items,
    Values,
}

/// A pair of a reader's and a writer's type that the report has reached, with the path to it.
struct Visit<'a> {
    pair: Pair,
    /// The index of the visit that led to this one.
    parent: usize,
    step: Step<'a>,
}

struct AvroComparison<'a> {
    sides: Sides<'a>,
    root: Pair,
    steps: &'a mut Steps,
}

impl<'a> AvroComparison<'a> {
    fn new(new: &'a AvroSchema, old: &'a AvroSchema, role: Role, steps: &'a mut Steps) -> AvroComparison<'a> {
        let (reader, writer) = if role == Role::Reader { (new, old) } else { (old, new) };
        let sides = Sides { reader: &reader.types, writer: &writer.types, role };
        AvroComparison { sides, root: Pair { reader: reader.root, writer: writer.root }, steps }
    }

    fn failed_pairs(&mut self) -> Result<HashSet<Pair>, SchemaError> {
        // For each `Need::AnyOf`: the pair that has it, and how many of its pairs have not failed.
        let mut choices: Vec<(Pair, usize)> = Vec::new();
        let mut choices_of_pair = HashMap::from([(self.root, Vec::new())]);
        let mut unvisited = vec![self.root];
        let mut failing = Vec::new();
        while let Some(owner) = unvisited.pop() {
            for need in self.needs(owner)? {
                match need {
                    Need::Differs(_, difference) if difference.is_warning() => {}
                    Need::Differs(..) => failing.push(owner),
                    Need::AnyOf(_, pairs) => {
                        self.steps.take(pairs.len() * (1 + choices.len().max(unvisited.len()) / PAIRS_PER_STEP))?;
                        for pair in &pairs {
                            let entry = choices_of_pair.entry(*pair);
                            if matches!(entry, Entry::Vacant(_)) {
                                unvisited.push(*pair);
                            }
                            entry.or_default().push(choices.len());
                        }
                        choices.push((owner, pairs.len()));
                    }
                }
            }
        }

        let mut failed = HashSet::new();
        while let Some(pair) = failing.pop() {
            if !failed.insert(pair) {
                continue;
            }
            for choice in &choices_of_pair[&pair] {
                let (owner, left) = &mut choices[*choice];
                *left -= 1;
                if *left == 0 {
                    failing.push(*owner);
                }
            }
        }
        Ok(failed)
    }

    /// Walks the pairs of reader and writer types breadth-first, and returns the differences that `reports` accepts.
    /// Each pair is visited once, by its shortest path. Where several pairs are alternatives, only the closest match is
    /// visited, and only if `follows` accepts them.
    fn report(
        &mut self,
        follows: impl Fn(&[Pair]) -> bool,
        reports: impl Fn(&Difference<'a>) -> bool,
    ) -> Result<Vec<Problem>, SchemaError> {
        let mut problems = Vec::new();
        let mut visits = Vec::new();
        if follows(&[self.root]) {
            visits.push(Visit { pair: self.root, parent: 0, step: Step::Stay });
        }

        let mut seen = HashSet::from([self.root]);
        let mut index = 0;
        while let Some(&Visit { pair, .. }) = visits.get(index) {
            self.steps.take(1 + visits.len() / PAIRS_PER_STEP)?;
            for need in self.needs(pair)? {
                match need {
                    Need::Differs(step, difference) if reports(&difference) && problems.len() < limits::PROBLEMS => {
                        problems.push(difference.explain(self.path(&visits, index, step), &self.sides));
                    }
                    Need::AnyOf(step, pairs) if follows(&pairs) && seen.insert(pairs[0]) => {
                        visits.push(Visit { pair: pairs[0], parent: index, step });
                    }
                    _ => {}
                }
            }
            index += 1;
        }
        Ok(problems)
    }

    fn path(&self, visits: &[Visit<'a>], mut index: usize, last: Step<'a>) -> String {
        let mut steps = vec![last];
        while index > 0 && steps.len() < 2 * limits::NESTING {
            steps.push(visits[index].step);
            index = visits[index].parent;
        }

        let (types, root) = self.sides.new_of(self.root);
        let mut path = types[root].named.as_ref().map_or("schema", |named| &named.name.simple).to_owned();
        if index > 0 {
            path.push('…');
        }
        for step in steps.iter().rev() {
            match step {
                Step::Stay => {}
                Step::Field(name) => path.extend([".", name]),
                Step::Items => path.push_str("[]"),
                Step::Values => path.push_str("{}"),
            }
        }
        path
    }

    fn needs(&mut self, pair: Pair) -> Result<Vec<Need<'a>>, SchemaError> {
        let mut needs = Vec::new();
        if pair == self.root && !self.is_same_kind(pair) {
            self.part(Step::Stay, pair, &mut needs)?;
            return Ok(needs);
        }

        let (reader, writer) = self.sides.types(pair);
        self.steps.take(1 + alias_count(reader))?;
        let mut differences = Vec::new();
        if !names_match(reader, writer) {
            differences.push(Difference::Name(pair));
        }
        if !Logical::means_the_same(reader.logical, writer.logical) {
            differences.push(Difference::Logical(pair));
        }
        match (&reader.kind, &writer.kind) {
            (&Kind::Array(reader), &Kind::Array(writer)) => {
                self.part(Step::Items, Pair { reader, writer }, &mut needs)?
            }
            (&Kind::Map(reader), &Kind::Map(writer)) => self.part(Step::Values, Pair { reader, writer }, &mut needs)?,
            (Kind::Record(reader), Kind::Record(writer)) => self.fields(reader, writer, &mut needs)?,
            (Kind::Enum(reader), Kind::Enum(writer)) => differences.extend(self.symbols(reader, writer)?),
            (&Kind::Fixed(reader), &Kind::Fixed(writer)) if reader != writer => {
                differences.push(Difference::Size { reader, writer });
            }
            _ => {}
        }
        needs.splice(..0, differences.into_iter().map(|difference| Need::Differs(Step::Stay, difference)));
        Ok(needs)
    }

    /// Whether both types are records, both enums, both fixed, both arrays or both maps. Only the root and such pairs
    /// are stored.
    fn is_same_kind(&self, pair: Pair) -> bool {
        let (reader, writer) = self.sides.types(pair);
        let is_union = matches!(reader.kind, Kind::Union(_));
        discriminant(&reader.kind) == discriminant(&writer.kind) && !reader.is_primitive() && !is_union
    }

    /// Adds the conditions for one pair of types: each union branch of the writer needs a branch of the reader that can
    /// read it.
    fn part(&mut self, step: Step<'a>, pair: Pair, needs: &mut Vec<Need<'a>>) -> Result<(), SchemaError> {
        let readers = branches(self.sides.reader, &pair.reader);
        let writers = branches(self.sides.writer, &pair.writer);
        let aliases: usize = readers.iter().map(|reader| alias_count(&self.sides.reader[*reader])).sum();
        self.steps.take((readers.len() + aliases).max(1) * writers.len().max(1))?;

        let mut unread = Vec::new();
        for &writer in writers {
            let candidates = self.candidates(readers, writer, writers.len());
            let Some(&closest) = candidates.first() else {
                unread.push(writer);
                continue;
            };
            let (reader, writer) = self.sides.types(closest);
            if !writer.is_primitive() {
                needs.push(Need::AnyOf(step, candidates));
            } else if !Logical::means_the_same(reader.logical, writer.logical) {
                needs.push(Need::Differs(step, Difference::Logical(closest)));
            }
        }
        if !unread.is_empty() {
            needs.push(Need::Differs(step, Difference::Type { pair, unread }));
        }
        Ok(())
    }

    /// Returns the reader's union branches that may read the type `writer`, the closest match first.
    fn candidates(&self, readers: &[TypeId], writer: TypeId, writer_count: usize) -> Vec<Pair> {
        let pairs = readers.iter().map(|&reader| Pair { reader, writer });
        let mut candidates = Vec::new();
        for pair in pairs.clone() {
            let (reader, writer) = self.sides.types(pair);
            if discriminant(&reader.kind) == discriminant(&writer.kind) && names_match(reader, writer) {
                let reader_name = reader.named.as_ref().map(|named| &named.name);
                let writer_name = writer.named.as_ref().map(|named| &named.name);
                if reader_name == writer_name {
                    candidates.insert(0, pair);
                } else {
                    candidates.push(pair);
                }
            } else if is_promotion(&reader.kind, &writer.kind) {
                candidates.push(pair);
            }
        }

        // In a plain or nullable type, another name is most likely a renaming. That pair fails too, but with better advice.
        if candidates.is_empty() && readers.len() <= 2 && writer_count == readers.len() {
            let is_nullable = readers.iter().any(|reader| matches!(self.sides.reader[*reader].kind, Kind::Null));
            if readers.len() == 1 || is_nullable {
                candidates.extend(pairs.filter(|pair| self.is_same_kind(*pair)));
            }
        }
        candidates
    }

    fn fields(&mut self, reader: &'a Record, writer: &'a Record, needs: &mut Vec<Need<'a>>) -> Result<(), SchemaError> {
        for field in &reader.fields {
            self.steps.take(lookup_steps(std::iter::once(&field.name).chain(&field.aliases)))?;
            let step = Step::Field(&field.name);
            let aliases = field.aliases.iter().filter(|alias| **alias != field.name);
            let names = std::iter::once(&field.name).chain(aliases);
            let mut sources = names.filter_map(|name| writer.indexes.get(name)).map(|index| &writer.fields[*index]);
            match (sources.next(), sources.next()) {
                (Some(first), Some(other)) => needs.push(Need::Differs(step, Difference::TwoSources(first, other))),
                (Some(source), None) => self.part(step, field_types(field, source), needs)?,
                (None, _) if field.default.is_some() => {}
                (None, _) => needs.push(Need::Differs(step, Difference::NoDefault(field))),
            }
        }
        Ok(())
    }

    fn symbols(&mut self, reader: &Enum, writer: &'a Enum) -> Result<Option<Difference<'a>>, SchemaError> {
        if reader.default.is_some() {
            return Ok(None);
        }
        self.steps.take(lookup_steps(writer.symbols.iter()))?;
        let unknown: Vec<_> = writer.symbols.iter().filter(|symbol| !reader.indexes.contains_key(*symbol)).collect();
        Ok((!unknown.is_empty()).then_some(Difference::Symbols(unknown)))
    }
}

fn field_types(reader: &Field, writer: &Field) -> Pair {
    Pair { reader: reader.type_id, writer: writer.type_id }
}

/// Returns the steps charged for looking up these names. A long name takes longer to hash.
fn lookup_steps<'a>(names: impl Iterator<Item = &'a String>) -> usize {
    names.map(|name| 1 + name.len() / 64).sum()
}

fn alias_count(reader: &Type) -> usize {
    reader.named.as_ref().map_or(0, |named| named.aliases.len())
}

/// Whether two types match by simple name or by an alias of the reader. The namespace counts only in an alias.
fn names_match(reader: &Type, writer: &Type) -> bool {
    let Some(reader) = &reader.named else { return true };
    let Some(writer) = &writer.named else { return true };
    reader.name.simple == writer.name.simple || reader.aliases.contains(&writer.name)
}

fn is_promotion(reader: &Kind, writer: &Kind) -> bool {
    matches!(
        (writer, reader),
        (Kind::Int, Kind::Long | Kind::Float | Kind::Double)
            | (Kind::Long, Kind::Float | Kind::Double)
            | (Kind::Float, Kind::Double)
            | (Kind::String, Kind::Bytes)
            | (Kind::Bytes, Kind::String)
    )
}

//! What a comparison knows about the values that a writer may write at one path.

use std::collections::HashSet;

use serde_json::Value;

use super::graph::{ABSENT, Id, Kind, Limit, Rule, Subschema};
use super::pattern::Pattern;
use super::validate::{Stop, Validator};
use super::values::{Types, order};
use crate::{SchemaError, Steps, limits};

/// The set of values that the writer's schema allows at one path: those that have one of `types` and satisfy all of
/// `schemas`. Omitting a constraint is safe for a compatibility check, because it only enlarges the set.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Writer<'a> {
    pub types: Types,
    /// The schemas that the values satisfy, with all that those include by `allOf` and `$ref`.
    pub schemas: Vec<Subschema<'a>>,
    pub choices: Vec<Choice<'a>>,
}

/// The branch of an `anyOf` or `oneOf` in the writer's schema that is assumed during a compatibility check.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Choice<'a> {
    pub schema: Subschema<'a>,
    pub is_one_of: bool,
    pub branch: usize,
}

/// A property of a JSON object or an item of an array, or a class of them, in a compatibility check.
#[derive(Clone, Copy)]
pub(super) enum Part<'a> {
    Property(&'a str),
    /// The properties that no schema names, and that match this pattern of the writer, or none of its patterns.
    Unnamed(Option<&'a Pattern>),
    Item(usize),
}

impl<'a> Writer<'a> {
    pub(super) fn any(types: Types) -> Writer<'a> {
        Writer { types, schemas: Vec::new(), choices: Vec::new() }
    }

    pub(super) fn only(&self, types: Types) -> Writer<'a> {
        Writer { types: self.types & types, ..self.clone() }
    }

    /// Narrows the writer's values to those that `schemas` accept too.
    pub(super) fn and(&self, schemas: &[Subschema<'a>], steps: &mut Steps) -> Result<Writer<'a>, SchemaError> {
        let mut writer = self.clone();
        let starts = [&self.schemas, schemas].concat();
        writer.schemas = reach(starts, |kind| *kind == Kind::AllOf, steps)?;
        writer.schemas.retain(|schema| !schema.accepts_all());
        writer.types = writer.schemas.iter().fold(self.types, |types, schema| types & schema.node.types);
        Ok(writer)
    }

    pub(super) fn rules(&self) -> impl Iterator<Item = (Subschema<'a>, &'a Rule)> {
        self.schemas.iter().flat_map(|schema| schema.node.rules.iter().map(|rule| (*schema, rule)))
    }

    /// The steps charged for examining all of the writer's rules.
    pub(super) fn steps(&self) -> usize {
        1 + self.choices.len() + self.schemas.iter().map(|schema| 1 + schema.node.rules.len()).sum::<usize>()
    }

    /// Returns the first subschema of each of the writer's rules of this kind.
    pub(super) fn schemas_of(&self, kind: &Kind) -> Vec<Subschema<'a>> {
        self.rules().filter(|(_, rule)| rule.kind == *kind).map(|(schema, rule)| schema.at(rule.schemas[0])).collect()
    }

    pub(super) fn limits(&self, types: Types, is_upper: bool) -> impl Iterator<Item = &'a Limit> {
        self.rules().filter_map(move |(_, rule)| match &rule.kind {
            Kind::Limit(limit) if limit.types == types && limit.is_upper() == is_upper => Some(limit),
            _ => None,
        })
    }

    pub(super) fn may_have_items(&self, count: usize) -> bool {
        self.limits(Types::ARRAY, true).all(|limit| limit.allows(&count.into()))
    }

    pub(super) fn requires(&self, name: &str) -> bool {
        self.rules().any(|(_, rule)| matches!(&rule.kind, Kind::Required(names) if names.contains(name)))
    }

    /// Returns the first `anyOf` or `oneOf` of the writer's schema for which no branch has been chosen yet.
    pub(super) fn open_union(&self) -> Option<(Subschema<'a>, &'a Rule)> {
        // Unions are chosen in their order, and a choice adds schemas only at the end.
        self.rules().filter(|(_, rule)| matches!(rule.kind, Kind::AnyOf | Kind::OneOf)).nth(self.choices.len())
    }

    pub(super) fn choose(
        &self,
        (schema, rule): (Subschema<'a>, &Rule),
        branch: usize,
        steps: &mut Steps,
    ) -> Result<Writer<'a>, SchemaError> {
        let mut writer = self.and(&[schema.at(rule.schemas[branch])], steps)?;
        writer.choices.push(Choice { schema, is_one_of: rule.kind == Kind::OneOf, branch });
        Ok(writer)
    }

    /// Returns all values that the writer's schema allows, if an `enum` or their type makes them enumerable.
    pub(super) fn values(&self, steps: &mut Steps) -> Result<Option<Vec<&'a Value>>, SchemaError> {
        static PLAIN: [Value; 3] = [Value::Null, Value::Bool(false), Value::Bool(true)];
        let listed = self.rules().find_map(|(_, rule)| match &rule.kind {
            Kind::Values(values) => Some(values.values().collect()),
            _ => None,
        });
        let is_plain = self.types - Types::NULL - Types::BOOLEAN == Types::NONE;
        let listed: Vec<_> = match listed {
            Some(listed) => listed,
            None if is_plain => PLAIN.iter().collect(),
            None => return Ok(None),
        };

        steps.take(listed.len())?;
        let mut values = Vec::new();
        for value in listed.into_iter().filter(|value| self.types.overlaps(Types::of(value))) {
            let mut is_possible = true;
            for schema in &self.schemas {
                is_possible = is_possible && accepts(*schema, value, steps)? != Some(false);
            }
            if is_possible {
                values.push(value);
            }
        }
        Ok(Some(values))
    }

    /// Returns what the writer's schema allows for one property or item.
    pub(super) fn part(&self, part: Part<'_>, steps: &mut Steps) -> Result<Writer<'a>, SchemaError> {
        steps.take(self.steps())?;
        let mut schemas = Vec::new();
        for (schema, rule) in self.rules() {
            let ids = match rule.kind {
                Kind::Properties { .. } | Kind::Items => part.schemas_in(rule, steps)?.unwrap_or_default(),
                _ if rule.kind == part.unevaluated() && !part.may_be_evaluated(schema, steps)? => rule.schemas.clone(),
                _ => continue,
            };
            schemas.extend(ids.into_iter().map(|id| schema.at(id)));
        }
        Writer::any(Types::ALL).and(&schemas, steps)
    }

    /// Whether no value of the writer's schema is also valid for `schema`, as far as a short search can prove.
    pub(super) fn excludes(&self, schema: Subschema<'a>, steps: &mut Steps) -> Result<bool, SchemaError> {
        Ok(!self.types.overlaps(schema.node.types) || self.and(&[schema], steps)?.is_empty(3, steps)?)
    }

    fn is_empty(&self, depth: usize, steps: &mut Steps) -> Result<bool, SchemaError> {
        steps.take(self.steps())?;
        if let Some(values) = self.values(steps)? {
            return Ok(values.is_empty());
        }
        let mut types = self.types;
        for limited in [Types::NUMBER, Types::STRING, Types::ARRAY, Types::OBJECT] {
            let lower = self.limits(limited, false).max_by(|first, other| order(&first.number, &other.number));
            let upper = self.limits(limited, true).min_by(|first, other| order(&first.number, &other.number));
            let (Some(lower), Some(upper)) = (lower, upper) else { continue };
            if !lower.allows(&upper.number) || !upper.allows(&lower.number) {
                types = types - limited;
            }
        }
        if types == Types::NONE || depth == 0 {
            return Ok(types == Types::NONE);
        }

        if types == Types::OBJECT {
            for (_, rule) in self.rules() {
                let Kind::Required(names) = &rule.kind else { continue };
                for name in names {
                    if self.part(Part::Property(name), steps)?.is_empty(depth - 1, steps)? {
                        return Ok(true);
                    }
                }
            }
        }
        let Some(union) = self.open_union() else { return Ok(false) };
        for branch in 0..union.1.schemas.len() {
            if !self.choose(union, branch, steps)?.is_empty(depth - 1, steps)? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

impl Part<'_> {
    /// Returns the subschemas that a rule applies to this property or item. `None` if that is not known.
    pub(super) fn schemas_in(self, rule: &Rule, steps: &mut Steps) -> Result<Option<Vec<Id>>, SchemaError> {
        let present = |id| Vec::from_iter((id != ABSENT).then_some(id));
        Ok(match (self, &rule.kind) {
            (Part::Item(index), Kind::Items) => Some(present(rule.item(index))),
            (Part::Property(name), Kind::Properties { .. }) => {
                with_validator(steps, |validator| validator.schemas_of_property(rule, name))?
            }
            (Part::Unnamed(Some(pattern)), Kind::Properties { .. }) => {
                steps.take(rule.steps() + rule.schemas.len() * pattern.text.len() / 64)?;
                match rule.patterns().find(|(own, _)| *own == pattern) {
                    Some((_, id)) => Some(vec![id]),
                    None => rule.patterns().all(|(own, _)| own.excludes(pattern)).then(|| present(rule.rest())),
                }
            }
            (Part::Unnamed(None), Kind::Properties { .. }) => Some(present(rule.rest())),
            _ => Some(Vec::new()),
        })
    }

    fn unevaluated(self) -> Kind {
        if let Part::Item(_) = self { Kind::UnevaluatedItems } else { Kind::UnevaluatedProperties }
    }

    /// Whether any keyword may evaluate this property or item before the `unevaluated…` keyword of `schema` does.
    fn may_be_evaluated(self, schema: Subschema<'_>, steps: &mut Steps) -> Result<bool, SchemaError> {
        for inner in reach(vec![schema], Kind::is_in_place, steps)? {
            for rule in &inner.node.rules {
                let may_evaluate = match (&rule.kind, self) {
                    (Kind::Contains { .. }, Part::Item(_)) | (Kind::Unknown(_), _) => true,
                    (kind, _) if *kind == self.unevaluated() => inner != schema,
                    // The writer's own names and patterns are known, but not those of a branch that it may take.
                    (Kind::Properties { names, patterns }, Part::Unnamed(_))
                        if !names.is_empty() || !patterns.is_empty() =>
                    {
                        !is_always_applied(inner, schema, steps)? || self.schemas_in(rule, steps)? != Some(Vec::new())
                    }
                    _ => self.schemas_in(rule, steps)? != Some(Vec::new()),
                };
                if may_evaluate {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}

fn is_always_applied<'a>(inner: Subschema<'a>, schema: Subschema<'a>, steps: &mut Steps) -> Result<bool, SchemaError> {
    Ok(reach(vec![schema], |kind| *kind == Kind::AllOf, steps)?.contains(&inner))
}

/// Whether a schema accepts a value. `None` if a keyword cannot be checked.
pub(super) fn accepts(schema: Subschema<'_>, value: &Value, steps: &mut Steps) -> Result<Option<bool>, SchemaError> {
    with_validator(steps, |validator| validator.accepts(schema, value))
}

fn with_validator<'a, T>(
    steps: &mut Steps,
    work: impl FnOnce(&mut Validator<'a>) -> Result<T, Stop<'a>>,
) -> Result<Option<T>, SchemaError> {
    let all = limits::STEPS as usize;
    // The comparison may have taken half of the stack.
    let mut validator = Validator::new(all, limits::NESTING);
    let result = work(&mut validator);
    steps.take(if let Err(Stop::Steps) = result { all + 1 } else { all - validator.steps_left })?;
    Ok(result.ok())
}

/// Returns `starts` and all subschemas reachable from them through rules of certain kinds, without duplicates.
fn reach<'a>(
    starts: Vec<Subschema<'a>>,
    follows: fn(&Kind) -> bool,
    steps: &mut Steps,
) -> Result<Vec<Subschema<'a>>, SchemaError> {
    let mut seen = HashSet::new();
    let mut schemas = starts;
    schemas.retain(|schema| seen.insert(*schema));
    let mut next = 0;
    while let Some(&schema) = schemas.get(next) {
        steps.take(1 + schema.node.rules.len())?;
        for rule in schema.node.rules.iter().filter(|rule| follows(&rule.kind)) {
            steps.take(rule.schemas.len())?;
            schemas.extend(rule.schemas.iter().map(|id| schema.at(*id)).filter(|child| seen.insert(*child)));
        }
        next += 1;
    }
    Ok(schemas)
}

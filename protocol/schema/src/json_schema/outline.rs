//! The outline of a JSON Schema.

use std::collections::BTreeMap;

use super::graph::{ABSENT, Kind, Rule, Subschema};
use super::values::Types;
use crate::limits;
use crate::outline::{Outline, TooLarge, Walk};

/// Returns the outline of a value that one of these schemas describes.
pub(super) fn of_any(schemas: &[Subschema<'_>], walk: &mut Walk) -> Result<Outline, TooLarge> {
    walk.count_type()?;
    let mut parts = Vec::new();
    let mut types = Types::NONE;
    for schema in schemas {
        // One that names no type, such as `{"minimum": 0}`, only refines another.
        let own = gather(*schema, 0, &mut parts, walk)?;
        types = if own == Types::ALL { types } else { types | own };
    }
    let has_properties = rules(&parts).any(|rule| !rule.names().is_empty());
    if types == Types::NONE && has_properties {
        types = Types::OBJECT;
    }

    match types - Types::NULL {
        Types::BOOLEAN => Ok(Outline::Boolean),
        Types::INTEGER => Ok(Outline::Long),
        Types::FRACTION | Types::NUMBER => Ok(Outline::Double),
        Types::STRING => Ok(of_string(&parts)),
        Types::ARRAY => of_array(&parts, walk),
        Types::OBJECT => of_object(&parts, walk),
        _ => Ok(Outline::Json),
    }
}

/// Adds the schema and the branches of its `allOf`, `anyOf` and `oneOf` to `parts`. Returns the types that it allows.
fn gather<'a>(
    schema: Subschema<'a>,
    depth: usize,
    parts: &mut Vec<Subschema<'a>>,
    walk: &mut Walk,
) -> Result<Types, TooLarge> {
    if depth == limits::NESTING {
        return Ok(Types::ALL);
    }
    walk.count_steps(1 + schema.node.rules.iter().map(Rule::steps).sum::<usize>())?;
    parts.push(schema);

    let mut types = schema.node.types;
    for rule in &schema.node.rules {
        let mut branches = rule.schemas.iter().map(|id| gather(schema.at(*id), depth + 1, parts, walk));
        types = match &rule.kind {
            Kind::Values(values) => types & values.values().fold(Types::NONE, |all, value| all | Types::of(value)),
            Kind::AllOf => branches.try_fold(types, |all, branch| Ok(all & branch?))?,
            Kind::AnyOf | Kind::OneOf => types & branches.try_fold(Types::NONE, |all, branch| Ok(all | branch?))?,
            _ => types,
        };
    }
    Ok(types)
}

fn of_string(parts: &[Subschema<'_>]) -> Outline {
    let strings: Vec<_> = parts.iter().filter(|part| part.node.types - Types::NULL == Types::STRING).collect();
    let all_have = |name: &str| {
        let format = Kind::Format("format", name.to_owned());
        !strings.is_empty() && strings.iter().all(|part| part.node.rules.iter().any(|rule| rule.kind == format))
    };
    if all_have("date-time") {
        Outline::Timestamp
    } else if all_have("date") {
        Outline::Date
    } else {
        Outline::String
    }
}

fn of_array(parts: &[Subschema<'_>], walk: &mut Walk) -> Result<Outline, TooLarge> {
    let lists: Vec<&Rule> = rules(parts).filter(|rule| rule.kind == Kind::Items).collect();
    let is_tuple = lists.iter().any(|rule| rule.schemas.len() > 1);
    if lists.is_empty() || is_tuple {
        return Ok(Outline::Json);
    }
    let items: Vec<_> = lists.iter().map(|rule| parts[0].at(rule.rest())).collect();
    walk.enter(id(lists[0]), |walk| Ok(Outline::List(of_any(&items, walk)?.into())))
}

fn of_object(parts: &[Subschema<'_>], walk: &mut Walk) -> Result<Outline, TooLarge> {
    let objects: Vec<&Rule> = rules(parts).filter(|rule| matches!(rule.kind, Kind::Properties { .. })).collect();
    let Some(last) = objects.last() else { return Ok(Outline::Json) };
    let mut properties = BTreeMap::<&str, Vec<_>>::new();
    for (name, schema) in objects.iter().flat_map(|rule| rule.names().iter().zip(&rule.schemas)) {
        properties.entry(name).or_default().push(parts[0].at(*schema));
    }

    walk.enter(id(last), |walk| {
        if properties.is_empty() {
            let values = objects.iter().flat_map(|rule| &rule.schemas).filter(|id| **id != ABSENT);
            let values: Vec<_> = values.map(|id| parts[0].at(*id)).collect();
            return Ok(match of_any(&values, walk)? {
                Outline::Json => Outline::Json,
                value => Outline::Map(Outline::String.into(), value.into()),
            });
        }
        let fields = properties.iter().map(|(name, schemas)| Ok(((*name).to_owned(), of_any(schemas, walk)?)));
        fields.collect::<Result<_, _>>().map(Outline::Struct)
    })
}

fn rules<'a>(parts: &[Subschema<'a>]) -> impl Iterator<Item = &'a Rule> {
    parts.iter().flat_map(|part| &part.node.rules)
}

fn id(rule: &Rule) -> usize {
    std::ptr::from_ref(rule).addr()
}

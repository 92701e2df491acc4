//! Reads the keywords of all drafts into a graph.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use serde_json::Number;

use super::documents::{Document, Draft, Index, Location, Unresolved};
use super::graph::{ABSENT, Graph, Id, Kind, Limit, Node, Rule};
use super::pattern::{Pattern, Patterns};
use super::printed;
use super::values::{Types, canonical, float, short};
use crate::json::{Json, Value};
use crate::{Checks, SchemaError, limits};

/// Each keyword with its first draft, in the order of a node's rules: what is quick to check comes first.
const KEYWORDS: [(&str, Draft); 45] = {
    use Draft::{V4, V6, V7, V2019, V2020};
    [
        ("$schema", V4),
        ("title", V4),
        ("description", V4),
        ("definitions", V4),
        ("$defs", V2019),
        ("type", V4),
        ("const", V6),
        ("enum", V4),
        ("required", V4),
        ("minimum", V4),
        ("exclusiveMinimum", V4),
        ("maximum", V4),
        ("exclusiveMaximum", V4),
        ("multipleOf", V4),
        ("minLength", V4),
        ("maxLength", V4),
        ("pattern", V4),
        ("format", V4),
        ("contentEncoding", V7),
        ("contentMediaType", V7),
        ("minProperties", V4),
        ("maxProperties", V4),
        ("minItems", V4),
        ("maxItems", V4),
        ("uniqueItems", V4),
        ("properties", V4),
        ("patternProperties", V4),
        ("additionalProperties", V4),
        ("propertyNames", V6),
        ("dependencies", V4),
        ("dependentRequired", V2019),
        ("dependentSchemas", V2019),
        ("prefixItems", V2020),
        ("items", V4),
        ("contains", V6),
        ("$ref", V4),
        ("$recursiveRef", V2019),
        ("$dynamicRef", V2020),
        ("allOf", V4),
        ("anyOf", V4),
        ("oneOf", V4),
        ("not", V4),
        ("if", V7),
        ("unevaluatedProperties", V2019),
        ("unevaluatedItems", V2019),
    ]
};

pub(super) fn read<'a>(documents: &'a [Document<'a>], checks: Checks) -> Result<Graph, SchemaError> {
    let mut builder = Builder::new(documents, checks)?;
    let root = builder.read_all(checks == Checks::All)?;
    if let Some((location, json, name)) = builder.missing.first() {
        let name = short(name);
        let message =
            format!("$ref points to {name:?}, and URLs and files are never opened; add a reference named {name:?}");
        return Err(location.document.error(json, message));
    }

    let mut heights = vec![None; builder.nodes.len()];
    for (id, location) in &builder.locations {
        if height(&builder.nodes, *id, limits::NESTING, &mut heights).is_none() {
            let message = format!(
                "$ref, allOf and the like lead in a circle here, or through more than {} schemas, without entering a \
                 property or an item; remove one of them",
                limits::NESTING
            );
            return Err(location.document.error(location.json, message));
        }
    }
    let nodes = builder.nodes.into_iter().map(Into::into).collect();
    Ok(Graph { nodes, root, pattern_bytes: builder.patterns.memory_bytes })
}

pub(super) fn needed_names<'a>(documents: &'a [Document<'a>]) -> Result<Vec<String>, SchemaError> {
    let mut builder = Builder::new(documents, Checks::Syntax)?;
    builder.read_all(true)?;
    builder.missing.sort_by_key(|(_, json, _)| json.position);

    let mut seen = HashSet::new();
    let mut names = Vec::new();
    for &(_, _, name) in &builder.missing {
        if seen.insert(name) {
            names.push(name.to_owned());
        }
    }
    Ok(names)
}

/// Returns the length of the longest chain of subschemas from `id` that apply to the same value. `None` if above
/// `limit`.
fn height(nodes: &[Node], id: Id, limit: usize, heights: &mut [Option<usize>]) -> Option<usize> {
    if heights[id].is_none() {
        let mut highest = 0;
        for child in nodes[id].rules.iter().filter(|rule| rule.kind.is_in_place()).flat_map(|rule| &rule.schemas) {
            let child_height = height(nodes, *child, limit.checked_sub(1)?, heights)?;
            highest = highest.max(1 + child_height);
        }
        heights[id] = Some(highest);
    }
    heights[id].filter(|height| *height <= limit)
}

struct Builder<'a> {
    index: Index<'a>,
    checks: Checks,
    nodes: Vec<Node>,
    ids: HashMap<*const Json, Id>,
    /// The subschemas that have been given a node id, with their locations. They are compiled in this order from a work
    /// list, so a long chain of references needs no recursion.
    locations: Vec<(Id, Location<'a>)>,
    patterns: Patterns,
    /// The remaining byte budget for the names and values of rules. Only pointers into nested values can use it up.
    bytes_left: usize,
    /// Each `$ref` to a document that is not there, with the document's name.
    missing: Vec<(Location<'a>, &'a Json, &'a str)>,
}

enum KeywordError<'a> {
    /// A keyword has an invalid value. The text says what it must be.
    Value(&'a Json, &'static str),
    /// A `$ref` whose fragment points to nothing.
    Fragment(&'a Json),
    /// A `$ref`, and two documents that it could mean.
    Ambiguous(&'a Json, [&'a Document<'a>; 2]),
}

type Read<'a, T> = Result<T, KeywordError<'a>>;

impl<'a> Builder<'a> {
    fn new(documents: &'a [Document<'a>], checks: Checks) -> Result<Builder<'a>, SchemaError> {
        Ok(Builder {
            index: Index::new(documents)?,
            checks,
            nodes: vec![Node::new(Types::ALL, Vec::new())],
            ids: HashMap::new(),
            locations: Vec::new(),
            patterns: Patterns::default(),
            bytes_left: documents.iter().map(|document| 8 * document.text.len()).sum(),
            missing: Vec::new(),
        })
    }

    /// Compiles all subschemas that are reachable from the main schema, and returns the id of its root node. With
    /// `with_unused`, also compiles its definitions that nothing refers to.
    fn read_all(&mut self, with_unused: bool) -> Result<Id, SchemaError> {
        let top = self.index.locations[0];
        let Ok(root) = self.schema(top, top.json) else {
            return Err(top.document.error(top.json, "a JSON Schema must be an object, true or false"));
        };
        if with_unused {
            for location in
                self.index.locations.clone().into_iter().filter(|location| !location.document.is_reference())
            {
                self.id(location);
            }
        }

        let mut next = 0;
        while let Some(&(id, location)) = self.locations.get(next) {
            self.nodes[id] = self.node(location)?;
            let bytes = self.nodes[id].rules.iter().map(|rule| rule.bytes).sum();
            let Some(bytes_left) = self.bytes_left.checked_sub(bytes) else {
                let message = "$ref points into the value of const or enum too often; move this to $defs";
                return Err(location.document.error(location.json, message));
            };
            self.bytes_left = bytes_left;
            next += 1;
        }
        Ok(root)
    }

    fn id(&mut self, location: Location<'a>) -> Id {
        *self.ids.entry(location.json).or_insert_with(|| {
            self.locations.push((self.nodes.len(), location));
            self.nodes.push(Node::new(Types::ALL, Vec::new()));
            self.nodes.len() - 1
        })
    }

    fn node(&mut self, location: Location<'a>) -> Result<Node, SchemaError> {
        let types = if location.json.as_bool() == Some(false) { Types::NONE } else { Types::ALL };
        let mut node = Node::new(types, Vec::new());
        node.has_default = location.json.get("default").is_some();
        let is_only_reference = location.draft.ignores_siblings_of_ref() && location.json.get("$ref").is_some();

        for (keyword, first_draft) in KEYWORDS {
            let is_ignored = location.draft < first_draft || (is_only_reference && !keyword.starts_with('$'));
            if is_ignored {
                continue;
            }
            let Some(json) = location.json.get(keyword) else { continue };
            match self.keyword(location, keyword, json, &mut node) {
                Ok(()) => {}
                Err(KeywordError::Fragment(json)) => {
                    let message =
                        format!("{keyword} {} points to no schema; correct what follows #", short(&printed(json)));
                    return Err(location.document.error(json, message));
                }
                Err(KeywordError::Ambiguous(json, documents)) => {
                    let [first, other] = documents.map(Document::describe);
                    let message = format!(
                        "{keyword} {} could mean {first} or {other}, which differ; give one of them another name or $id",
                        short(&printed(json))
                    );
                    return Err(location.document.error(json, message));
                }
                Err(KeywordError::Value(json, expected))
                    if self.checks == Checks::All && !location.document.is_reference() =>
                {
                    let message = format!("{keyword} has {} where it needs {expected}", short(&printed(json)));
                    return Err(location.document.error(json, message));
                }
                Err(_) if ["$schema", "title", "description", "definitions", "$defs"].contains(&keyword) => {}
                Err(_) => node.rules.push(unknown(keyword, json)),
            }
        }
        node.rules.shrink_to_fit();
        Ok(node)
    }

    fn keyword(
        &mut self,
        location: Location<'a>,
        keyword: &'static str,
        json: &'a Json,
        node: &mut Node,
    ) -> Read<'a, ()> {
        let has = |keyword| location.json.get(keyword).is_some();
        let limit = |keyword, types, number| (Kind::Limit(Limit { keyword, types, number }), Vec::new());
        let is_set = |keyword| location.json.get(keyword).and_then(Json::as_bool) == Some(true);
        let (kind, schemas) = match keyword {
            "$schema" => {
                let expected = "draft 4, 6, 7, 2019-09 or 2020-12, such as \"http://json-schema.org/draft-07/schema#\"";
                return Draft::from_uri(string(json)?).map(drop).ok_or(KeywordError::Value(json, expected));
            }
            "title" | "description" => return string(json).map(drop),
            "definitions" | "$defs" => return members(json).map(drop),
            "type" => {
                node.types = types(json)?;
                return Ok(());
            }
            "const" => (values(std::slice::from_ref(json))?, Vec::new()),
            "enum" => {
                let items = json.as_array().ok_or(KeywordError::Value(json, "a list of values"))?;
                (values(items)?, Vec::new())
            }
            "required" => (Kind::Required(names(json)?), Vec::new()),

            "minimum" if is_set("exclusiveMinimum") => limit("exclusiveMinimum", Types::NUMBER, number(json)?),
            "maximum" if is_set("exclusiveMaximum") => limit("exclusiveMaximum", Types::NUMBER, number(json)?),
            // Draft 4 has flags here, and many schemas that are written for it do not say so.
            "exclusiveMinimum" | "exclusiveMaximum" if json.as_bool().is_some() => return Ok(()),
            "minimum" | "maximum" | "exclusiveMinimum" | "exclusiveMaximum" => {
                limit(keyword, Types::NUMBER, number(json)?)
            }
            "minLength" | "maxLength" => limit(keyword, Types::STRING, count(json)?.into()),
            "minItems" | "maxItems" => limit(keyword, Types::ARRAY, count(json)?.into()),
            "minProperties" | "maxProperties" => limit(keyword, Types::OBJECT, count(json)?.into()),
            "multipleOf" if float(&number(json)?) <= 0.0 => return Err(KeywordError::Value(json, "a number above 0")),
            "multipleOf" => (Kind::MultipleOf(number(json)?), Vec::new()),
            "pattern" => (Kind::Pattern(self.pattern(string(json)?, json)?), Vec::new()),
            "format" | "contentEncoding" | "contentMediaType" => {
                (Kind::Format(keyword, string(json)?.to_owned()), Vec::new())
            }
            "uniqueItems" => match json.as_bool() {
                Some(true) => (Kind::UniqueItems, Vec::new()),
                Some(false) => return Ok(()),
                None => return Err(KeywordError::Value(json, "true or false")),
            },

            "patternProperties" | "additionalProperties" if has("properties") => return Ok(()),
            "additionalProperties" if has("patternProperties") => return Ok(()),
            "properties" | "patternProperties" | "additionalProperties" => self.properties(location)?,
            "dependencies" | "dependentRequired" | "dependentSchemas" => {
                return self.dependencies(location, json, node);
            }
            "prefixItems" => (Kind::Items, self.tuple(location, json, "items")?),
            "items" if location.draft >= Draft::V2020 && has("prefixItems") => return Ok(()),
            "items" if location.draft != Draft::V2020 && json.as_array().is_some() => {
                (Kind::Items, self.tuple(location, json, "additionalItems")?)
            }
            "items" => (Kind::Items, vec![self.schema(location, json)?]),
            "contains" => {
                let min = contains_limit(location, "minContains")?.unwrap_or(1);
                let max = contains_limit(location, "maxContains")?;
                (Kind::Contains { min, max }, vec![self.schema(location, json)?])
            }

            "$ref" | "$recursiveRef" | "$dynamicRef" => return self.reference(location, keyword, json, node),
            "allOf" => (Kind::AllOf, self.branches(location, json)?),
            "anyOf" => (Kind::AnyOf, self.branches(location, json)?),
            "oneOf" => (Kind::OneOf, self.branches(location, json)?),
            "if" => {
                let condition = self.schema(location, json)?;
                let then = self.optional(location, "then")?;
                let otherwise = self.optional(location, "else")?;
                (Kind::If, vec![condition, then, otherwise])
            }
            "not" => (Kind::Not, vec![self.schema(location, json)?]),
            "propertyNames" => (Kind::PropertyNames, vec![self.schema(location, json)?]),
            "unevaluatedProperties" => (Kind::UnevaluatedProperties, vec![self.schema(location, json)?]),
            "unevaluatedItems" => (Kind::UnevaluatedItems, vec![self.schema(location, json)?]),
            _ => unreachable!("{keyword} is in the list of keywords"),
        };
        node.rules.push(Rule::new(kind, schemas));
        Ok(())
    }

    fn schema(&mut self, outer: Location<'a>, json: &'a Json) -> Read<'a, Id> {
        match json.value {
            Value::Object(_) | Value::Bool(_) => Ok(self.id(self.index.location(json, outer))),
            _ => Err(KeywordError::Value(json, "a schema, such as {\"type\":\"string\"}")),
        }
    }

    fn optional(&mut self, location: Location<'a>, keyword: &str) -> Read<'a, Id> {
        location.json.get(keyword).map_or(Ok(ABSENT), |json| self.schema(location, json))
    }

    fn branches(&mut self, location: Location<'a>, json: &'a Json) -> Read<'a, Vec<Id>> {
        let items = json.as_array().filter(|items| !items.is_empty());
        let items = items.ok_or(KeywordError::Value(json, "a list of one or more schemas"))?;
        items.iter().map(|item| self.schema(location, item)).collect()
    }

    fn tuple(&mut self, location: Location<'a>, json: &'a Json, rest: &str) -> Read<'a, Vec<Id>> {
        let items = json.as_array().ok_or(KeywordError::Value(json, "a list of schemas"))?;
        let mut schemas = items.iter().map(|item| self.schema(location, item)).collect::<Read<'a, Vec<_>>>()?;
        schemas.push(self.optional(location, rest)?);
        Ok(schemas)
    }

    fn pattern(&mut self, text: &str, json: &'a Json) -> Read<'a, Arc<Pattern>> {
        self.patterns.parse(text).ok_or(KeywordError::Value(json, "a regular expression whose brackets pair up"))
    }

    fn properties(&mut self, location: Location<'a>) -> Read<'a, (Kind, Vec<Id>)> {
        let sorted = |keyword| location.json.get(keyword).map_or(Ok(Vec::new()), members);
        let mut names = Vec::new();
        let mut patterns = Vec::new();
        let mut schemas = Vec::new();
        for (name, json) in sorted("properties")? {
            names.push(name.clone());
            schemas.push(self.schema(location, json)?);
        }
        for (text, json) in sorted("patternProperties")? {
            patterns.push(self.pattern(text, json)?);
            schemas.push(self.schema(location, json)?);
        }
        schemas.push(self.optional(location, "additionalProperties")?);
        Ok((Kind::Properties { names, patterns }, schemas))
    }

    fn dependencies(&mut self, location: Location<'a>, json: &'a Json, node: &mut Node) -> Read<'a, ()> {
        for (name, json) in members(json)? {
            let schema = if json.as_array().is_some() {
                let required = Rule::new(Kind::Required(names(json)?), Vec::new());
                self.nodes.push(Node::new(Types::ALL, vec![required]));
                self.nodes.len() - 1
            } else {
                self.schema(location, json)?
            };
            node.rules.push(Rule::new(Kind::Dependency(name.clone()), vec![schema]));
        }
        Ok(())
    }

    fn reference(&mut self, location: Location<'a>, keyword: &str, json: &'a Json, node: &mut Node) -> Read<'a, ()> {
        let reference = string(json)?;
        let target = match self.index.resolve(location, reference) {
            Ok(target) if keyword == "$ref" => Some(target),
            Ok(target) => self.index.dynamic_target(target, reference),
            Err(Unresolved::Fragment) => return Err(KeywordError::Fragment(json)),
            Err(Unresolved::Ambiguous(documents)) => return Err(KeywordError::Ambiguous(json, documents)),
            Err(Unresolved::Document(name)) => {
                self.missing.push((location, json, name));
                return Ok(());
            }
        };

        let rule = match target {
            Some(target) => {
                let schema = self.schema(target, target.json).map_err(|_| KeywordError::Fragment(json))?;
                Rule::new(Kind::AllOf, vec![schema])
            }
            None => unknown(keyword, json),
        };
        node.rules.push(rule);
        Ok(())
    }
}

fn unknown(keyword: &str, json: &Json) -> Rule {
    Rule::new(Kind::Unknown(format!("{keyword} {}", printed(json))), Vec::new())
}

fn string(json: &Json) -> Read<'_, &str> {
    json.as_str().ok_or(KeywordError::Value(json, "a string"))
}

fn number(json: &Json) -> Read<'_, Number> {
    json.as_number()
        .and_then(|text| text.parse().ok())
        .ok_or(KeywordError::Value(json, "a number between -1e308 and 1e308"))
}

fn count(json: &Json) -> Read<'_, u64> {
    match number(json).map(|number| float(&number)) {
        Ok(count) if count >= 0.0 && count.fract() == 0.0 => Ok(count as u64),
        _ => Err(KeywordError::Value(json, "a whole number from 0")),
    }
}

/// Reads `minContains` or `maxContains`, in the drafts that have them.
fn contains_limit<'a>(location: Location<'a>, keyword: &str) -> Read<'a, Option<u64>> {
    if location.draft < Draft::V2019 {
        return Ok(None);
    }
    location.json.get(keyword).map(count).transpose()
}

/// Returns an object's members, sorted by name.
fn members(json: &Json) -> Read<'_, Vec<&(String, Json)>> {
    let mut members = Vec::from_iter(json.as_object().ok_or(KeywordError::Value(json, "an object"))?);
    members.sort_by_key(|(name, _)| name);
    Ok(members)
}

fn names(json: &Json) -> Read<'_, BTreeSet<String>> {
    let items = json.as_array().ok_or(KeywordError::Value(json, "a list of property names"))?;
    items.iter().map(|item| string(item).map(str::to_owned)).collect()
}

fn types(json: &Json) -> Read<'_, Types> {
    let expected = "\"object\", \"array\", \"string\", \"number\", \"integer\", \"boolean\" or \"null\"";
    let names = match json.as_array() {
        Some(names) if !names.is_empty() => names,
        _ => std::slice::from_ref(json),
    };

    let mut types = Types::NONE;
    for name in names {
        let named = name.as_str().and_then(Types::from_name).ok_or(KeywordError::Value(name, expected))?;
        types = types | named;
    }
    Ok(types)
}

fn values(items: &[Json]) -> Read<'_, Kind> {
    let mut values = Vec::with_capacity(items.len());
    for json in items {
        let Ok(value) = serde_json::from_str(&printed(json)) else {
            return Err(KeywordError::Value(json, "a value with fewer levels, or smaller numbers"));
        };
        values.push((canonical(&value), value));
    }
    Ok(Kind::Values(values.into_iter().collect()))
}

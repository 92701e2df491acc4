//! A schema with its references resolved, in a form that is the same for all drafts.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::{fmt, ptr};

use serde_json::{Number, Value};

use super::pattern::Pattern;
use super::values::{Types, order, short};
use crate::shared::{SharedTypes, part_of};

/// The index of a subschema's node in a compiled JSON Schema graph.
pub(super) type Id = usize;

/// The node id for a keyword that is omitted. It accepts everything, as `true` does, but leaves a property or item
/// unevaluated.
pub(super) const ABSENT: Id = 0;

static NODES: SharedTypes<Node> = SharedTypes::new();

/// A JSON Schema as a graph of nodes, with all references resolved. No node reaches itself without entering a property
/// or an item.
#[derive(Debug)]
pub(super) struct Graph {
    pub nodes: Vec<Arc<Node>>,
    pub root: Id,
    pub pattern_bytes: usize,
}

/// A compiled schema or subschema. It accepts a value that has one of its types and satisfies all of its rules.
#[derive(Debug, PartialEq)]
pub(super) struct Node {
    pub types: Types,
    /// The node's rules in a fixed order, with `unevaluatedProperties` and `unevaluatedItems` last.
    pub rules: Vec<Rule>,
    pub has_default: bool,
}

#[derive(Debug, PartialEq)]
pub(super) struct Rule {
    pub kind: Kind,
    /// The rule's subschemas. [`Kind`] says what each stands for.
    pub schemas: Vec<Id>,
    /// The approximate size of the names and values in `kind`, in bytes.
    pub bytes: usize,
}

#[derive(Debug, PartialEq)]
pub(super) enum Kind {
    /// The values that `enum` or `const` allows, keyed by their canonical JSON text.
    Values(BTreeMap<String, Value>),
    Limit(Limit),
    MultipleOf(Number),
    Pattern(Arc<Pattern>),
    /// `format`, `contentEncoding` or `contentMediaType` with its value. Only some clients check these.
    Format(&'static str, String),
    UniqueItems,
    Required(BTreeSet<String>),
    /// The keywords `properties`, `patternProperties` and `additionalProperties`. The rule's schemas are those of the
    /// sorted names, then of the patterns, then of all other properties.
    Properties {
        names: Vec<String>,
        patterns: Vec<Arc<Pattern>>,
    },
    PropertyNames,
    /// A dependent schema, which applies to an object that has this property.
    Dependency(String),
    /// The keywords for array items. The rule's schemas are those of a tuple, if it is one, and then that of all other
    /// items.
    Items,
    Contains {
        min: u64,
        max: Option<u64>,
    },
    /// The keyword `allOf`, or `$ref`.
    AllOf,
    AnyOf,
    OneOf,
    Not,
    /// A conditional. The rule's schemas are `if`, `then` and `else`.
    If,
    UnevaluatedProperties,
    UnevaluatedItems,
    /// A keyword that cannot be evaluated, as text with its value. Validation never accepts a record that reaches this
    /// rule.
    Unknown(String),
}

/// A JSON Schema minimum or maximum: of a number, or of the length of a string, array or object.
#[derive(Debug, PartialEq)]
pub(super) struct Limit {
    pub keyword: &'static str,
    pub types: Types,
    pub number: Number,
}

/// A reference to a node, together with the graph that it belongs to. Two subschemas are equal if they refer to the
/// same node.
#[derive(Clone, Copy)]
pub(super) struct Subschema<'a> {
    nodes: &'a [Arc<Node>],
    pub node: &'a Node,
}

impl Graph {
    pub(super) fn root(&self) -> Subschema<'_> {
        Subschema { nodes: &self.nodes, node: &self.nodes[ABSENT] }.at(self.root)
    }

    /// Interns this graph's nodes, so that they share memory with equal nodes of other parsed schemas. The node id is
    /// part of the key, so that two nodes of one graph are never merged.
    pub(super) fn share_nodes(&mut self, first_reference: &str) {
        for (id, node) in self.nodes.iter_mut().enumerate() {
            NODES.share((first_reference, id), node);
        }
    }

    pub(super) fn memory_bytes(&self) -> usize {
        let mut bytes = self.pattern_bytes;
        for node in &self.nodes {
            let rules = node.rules.iter().map(|rule| size_of::<Rule>() + 8 * (rule.bytes + rule.schemas.len()));
            bytes += part_of(node, rules.sum());
        }
        bytes
    }
}

impl Node {
    pub(super) fn new(types: Types, rules: Vec<Rule>) -> Node {
        Node { types, rules, has_default: false }
    }

    /// Returns the node that this one refers to, if it is only a reference.
    fn target(&self) -> Option<Id> {
        match &self.rules[..] {
            [Rule { kind: Kind::AllOf, schemas, .. }] if schemas.len() == 1 && self.types == Types::ALL => {
                Some(schemas[0])
            }
            _ => None,
        }
    }
}

impl Rule {
    pub(super) fn new(kind: Kind, schemas: Vec<Id>) -> Rule {
        let bytes = |text: &String| 4 + text.len();
        let bytes = match &kind {
            Kind::Values(values) => values.keys().map(bytes).sum(),
            Kind::Required(names) => names.iter().map(bytes).sum(),
            Kind::Properties { names, patterns } => {
                names.iter().chain(patterns.iter().map(|pattern| &pattern.text)).map(bytes).sum()
            }
            Kind::Pattern(pattern) => bytes(&pattern.text),
            Kind::Format(_, text) | Kind::Dependency(text) | Kind::Unknown(text) => bytes(text),
            _ => 0,
        };
        Rule { kind, schemas, bytes }
    }

    /// The steps charged for reading the whole rule.
    pub(super) fn steps(&self) -> usize {
        1 + self.schemas.len() + self.bytes / 16
    }

    /// Returns the rule's subschema for all remaining properties or items, which no more specific subschema covers.
    pub(super) fn rest(&self) -> Id {
        self.schemas[self.schemas.len() - 1]
    }

    /// Returns the subschema that the keyword `properties` has for this property name.
    pub(super) fn property(&self, name: &str) -> Option<Id> {
        let Kind::Properties { names, .. } = &self.kind else { return None };
        names.binary_search_by(|known| known.as_str().cmp(name)).ok().map(|index| self.schemas[index])
    }

    pub(super) fn names(&self) -> &[String] {
        if let Kind::Properties { names, .. } = &self.kind { names } else { &[] }
    }

    pub(super) fn patterns(&self) -> impl Iterator<Item = (&Pattern, Id)> {
        let patterns = if let Kind::Properties { patterns, .. } = &self.kind { &patterns[..] } else { &[] };
        patterns.iter().map(Arc::as_ref).zip(self.schemas[self.names().len()..].iter().copied())
    }

    pub(super) fn item(&self, index: usize) -> Id {
        self.schemas[index.min(self.schemas.len() - 1)]
    }
}

impl Kind {
    /// Returns the JSON types that the rule constrains.
    pub(super) fn types(&self) -> Types {
        match self {
            Kind::Limit(limit) => limit.types,
            Kind::MultipleOf(_) => Types::NUMBER,
            Kind::Pattern(_) | Kind::Format(..) => Types::STRING,
            Kind::UniqueItems | Kind::Items | Kind::Contains { .. } | Kind::UnevaluatedItems => Types::ARRAY,
            Kind::Required(_) | Kind::Properties { .. } | Kind::PropertyNames => Types::OBJECT,
            Kind::Dependency(_) | Kind::UnevaluatedProperties => Types::OBJECT,
            _ => Types::ALL,
        }
    }

    /// Whether the rule's schemas apply to the value itself, and not to its properties or items.
    pub(super) fn is_in_place(&self) -> bool {
        matches!(self, Kind::AllOf | Kind::AnyOf | Kind::OneOf | Kind::Not | Kind::If | Kind::Dependency(_))
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Kind::Values(values) => {
                let first: Vec<_> = values.keys().take(40).map(|text| short(text)).collect();
                write!(f, "enum [{}]", short(&first.join(", ")))
            }
            Kind::Limit(limit) => write!(f, "{} {}", limit.keyword, limit.number),
            Kind::MultipleOf(number) => write!(f, "multipleOf {number}"),
            Kind::Pattern(pattern) => write!(f, "pattern {:?}", short(&pattern.text)),
            Kind::Format(keyword, text) => write!(f, "{keyword} {:?}", short(text)),
            Kind::UniqueItems => f.write_str("uniqueItems"),
            Kind::Required(_) => f.write_str("required"),
            Kind::Properties { .. } => f.write_str("properties"),
            Kind::PropertyNames => f.write_str("propertyNames"),
            Kind::Dependency(name) => write!(f, "the dependency of {:?}", short(name)),
            Kind::Items => f.write_str("items"),
            Kind::Contains { .. } => f.write_str("contains"),
            Kind::AllOf => f.write_str("allOf"),
            Kind::AnyOf => f.write_str("anyOf"),
            Kind::OneOf => f.write_str("oneOf"),
            Kind::Not => f.write_str("not"),
            Kind::If => f.write_str("if/then/else"),
            Kind::UnevaluatedProperties => f.write_str("unevaluatedProperties"),
            Kind::UnevaluatedItems => f.write_str("unevaluatedItems"),
            Kind::Unknown(text) => f.write_str(&short(text)),
        }
    }
}

impl Limit {
    pub(super) fn is_upper(&self) -> bool {
        self.keyword.starts_with("max") || self.keyword == "exclusiveMaximum"
    }

    pub(super) fn is_exclusive(&self) -> bool {
        self.keyword.starts_with("exclusive")
    }

    pub(super) fn allows(&self, number: &Number) -> bool {
        let order = order(number, &self.number);
        if order.is_eq() { !self.is_exclusive() } else { order.is_lt() == self.is_upper() }
    }
}

impl<'a> Subschema<'a> {
    /// Returns another subschema of the same graph by its id, following it if it is only a reference.
    pub(super) fn at(self, mut id: Id) -> Subschema<'a> {
        while let Some(target) = self.nodes[id].target() {
            id = target;
        }
        Subschema { nodes: self.nodes, node: &self.nodes[id] }
    }

    pub(super) fn has_default_at(self, id: Id) -> bool {
        self.nodes[id].has_default || self.at(id).node.has_default
    }

    pub(super) fn accepts_all(self) -> bool {
        self.node.types == Types::ALL && self.node.rules.is_empty()
    }
}

impl PartialEq for Subschema<'_> {
    fn eq(&self, other: &Self) -> bool {
        // Graphs share nodes, whose ids mean other subschemas in each.
        ptr::eq(self.node, other.node) && ptr::eq(self.nodes, other.nodes)
    }
}

impl Eq for Subschema<'_> {}

impl Hash for Subschema<'_> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        ptr::hash(self.node, state);
    }
}

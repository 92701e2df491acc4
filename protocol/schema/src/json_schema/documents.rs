//! The texts of a schema and its references, and what a `$ref` points to in them.

use std::collections::{HashMap, HashSet};
use std::ptr;

use percent_encoding::percent_decode_str;

use super::values::short;
use crate::json::{Json, Value};
use crate::{SchemaError, Source, limits};

/// Keywords whose value is a schema or a list of schemas.
const WITH_SCHEMAS: [&str; 16] = [
    "additionalItems",
    "additionalProperties",
    "allOf",
    "anyOf",
    "contains",
    "contentSchema",
    "else",
    "if",
    "items",
    "not",
    "oneOf",
    "prefixItems",
    "propertyNames",
    "then",
    "unevaluatedItems",
    "unevaluatedProperties",
];
/// Keywords whose value has schemas by name.
const WITH_NAMED_SCHEMAS: [&str; 6] =
    ["$defs", "definitions", "dependencies", "dependentSchemas", "patternProperties", "properties"];

pub(super) struct Document<'a> {
    /// The name of the referenced document; `None` for the schema itself.
    name: Option<&'a str>,
    pub text: &'a str,
    /// An id that documents with identical text share.
    text_id: usize,
    pub json: Json,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Draft {
    V4,
    V6,
    V7,
    V2019,
    V2020,
    /// No `$schema`: draft 7, with the keywords of later drafts. Pydantic writes `prefixItems` and names no draft.
    Unstated,
}

/// A schema or subschema in its document.
#[derive(Clone, Copy)]
pub(super) struct Location<'a> {
    pub json: &'a Json,
    pub document: &'a Document<'a>,
    pub draft: Draft,
    /// The index of the nearest schema around it that is a document or has an `$id`.
    resource: usize,
}

/// Why a `$ref` points to nothing.
pub(super) enum Unresolved<'a> {
    Document(&'a str),
    Fragment,
    /// The `$ref` could mean a schema in either of these documents, and the two differ.
    Ambiguous([&'a Document<'a>; 2]),
}

#[derive(Default)]
pub(super) struct Index<'a> {
    /// All subschemas of the documents, starting with the schema itself.
    pub locations: Vec<Location<'a>>,
    by_address: HashMap<*const Json, Location<'a>>,
    /// The schema resources (documents and subschemas with an `$id`), each with its URI.
    resources: Vec<(String, Location<'a>)>,
    /// The references, by their names as they are written.
    by_name: HashMap<&'a str, usize>,
    /// The resources, by their document and their `$id`.
    by_own_id: HashMap<(*const Json, String), usize>,
    /// The schema resources by URI. The keys are all `$id`s, and the names of references with `./` and similar segments
    /// removed.
    by_uri: Candidates,
    /// The referenced documents, by the URI that results from resolving their name against the `$id` of the main
    /// schema.
    beside_the_schema: Candidates,
    anchors: HashMap<(usize, &'a str), Location<'a>>,
    /// The schemas with each `$dynamicAnchor`. `$recursiveAnchor` has the empty name.
    dynamic_anchors: HashMap<&'a str, HashSet<*const Json>>,
    /// An index of the members of objects that JSON pointers have passed through, since `$defs` may be long.
    members: HashMap<*const Json, HashMap<&'a str, &'a Json>>,
}

/// For each URI, the first schema resource that has it, and the first one with different content.
type Candidates = HashMap<String, Vec<usize>>;

/// Parses a schema and its references as JSON. The schema itself comes first in the result.
pub(super) fn parse<'a>(text: &'a str, references: &[Source<'a>]) -> Result<Vec<Document<'a>>, SchemaError> {
    let mut documents = vec![Document { name: None, text, text_id: 0, json: Json::parse(text)? }];
    let mut text_ids = HashMap::from([(text, 0)]);
    for Source { name, text } in references {
        let json = Json::parse(text).map_err(|error| error.in_reference(name))?;
        let text_id = *text_ids.entry(text).or_insert(documents.len());
        documents.push(Document { name: Some(name), text, text_id, json });
    }
    Ok(documents)
}

impl Document<'_> {
    pub(super) fn error(&self, at: &Json, message: impl Into<String>) -> SchemaError {
        SchemaError { reference: self.name.map(str::to_owned), ..SchemaError::at(self.text, at.position, message) }
    }

    pub(super) fn is_reference(&self) -> bool {
        self.name.is_some()
    }

    pub(super) fn describe(&self) -> String {
        self.name.map_or_else(|| "the schema itself".to_owned(), |name| format!("the reference {name:?}"))
    }
}

impl Location<'_> {
    fn differs_from(self, other: Location<'_>) -> bool {
        self.document.text_id != other.document.text_id || self.json.position != other.json.position
    }
}

impl Draft {
    pub(super) fn ignores_siblings_of_ref(self) -> bool {
        !matches!(self, Draft::V2019 | Draft::V2020)
    }

    pub(super) fn from_uri(uri: &str) -> Option<Draft> {
        let path = uri.trim().split_once("json-schema.org/")?.1.trim_end_matches(['#', '/']);
        match path.trim_end_matches("schema").trim_end_matches("hyper-") {
            "draft-04/" => Some(Draft::V4),
            "draft-06/" => Some(Draft::V6),
            "draft-07/" => Some(Draft::V7),
            "draft/2019-09/" => Some(Draft::V2019),
            "draft/2020-12/" => Some(Draft::V2020),
            "" => Some(Draft::Unstated),
            _ => None,
        }
    }
}

impl<'a> Index<'a> {
    pub(super) fn new(documents: &'a [Document<'a>]) -> Result<Index<'a>, SchemaError> {
        let mut index = Index::default();
        for document in documents {
            let name = document.name.unwrap_or_default().trim_end_matches('#');
            let start = Location { json: &document.json, document, draft: Draft::Unstated, resource: 0 };
            let location = index.add_resource(join("", name), start)?;
            index.scan(location)?;

            let own = index.by_address[&ptr::from_ref(location.json)].resource;
            index.by_name.insert(name, own);
            add_candidate(&mut index.by_uri, join("", name), own, &index.resources);
            let beside_the_schema = join(&index.resources[index.locations[0].resource].0, name);
            add_candidate(&mut index.beside_the_schema, beside_the_schema, own, &index.resources);
        }
        Ok(index)
    }

    /// Returns the location of `json`, which is within `outer`. A pointer may lead to a schema under an unknown
    /// keyword.
    pub(super) fn location(&self, json: &'a Json, outer: Location<'a>) -> Location<'a> {
        self.by_address.get(&ptr::from_ref(json)).copied().unwrap_or(Location { json, ..outer })
    }

    pub(super) fn resolve(&mut self, from: Location<'a>, reference: &'a str) -> Result<Location<'a>, Unresolved<'a>> {
        let (uri, fragment) = reference.split_once('#').unwrap_or((reference, ""));
        let resource = if uri.is_empty() { from.resource } else { self.resource(from, uri)? };

        let fragment = percent_decode_str(fragment).decode_utf8_lossy();
        if !fragment.is_empty() && !fragment.starts_with('/') {
            let anchors: &HashMap<(usize, &str), Location<'a>> = &self.anchors;
            return anchors.get(&(resource, &*fragment)).copied().ok_or(Unresolved::Fragment);
        }
        let mut location = self.resources[resource].1;
        for key in fragment.split('/').skip(1) {
            let key = key.replace("~1", "/").replace("~0", "~");
            let json = self.child(location.json, &key).ok_or(Unresolved::Fragment)?;
            location = self.location(json, location);
        }
        Ok(location)
    }

    /// Returns where a dynamic reference leads that statically resolves to `target`. `None` if that depends on the
    /// dynamic scope.
    pub(super) fn dynamic_target(&self, target: Location<'a>, reference: &str) -> Option<Location<'a>> {
        let name = reference.split_once('#').map_or("", |(_, fragment)| fragment);
        let Some(anchored) = self.dynamic_anchors.get(name) else { return Some(target) };
        if !anchored.contains(&ptr::from_ref(target.json)) {
            return Some(target);
        }

        if let Some(outermost) = self.anchors.get(&(self.locations[0].resource, name))
            && anchored.contains(&ptr::from_ref(outermost.json))
        {
            return Some(*outermost);
        }
        (anchored.len() == 1).then_some(target)
    }

    /// Returns the schema resource that `uri` refers to, if all candidates have the same content.
    fn resource(&self, from: Location<'a>, uri: &'a str) -> Result<usize, Unresolved<'a>> {
        let candidates = self.candidates(from, uri);
        let first = *candidates.first().ok_or(Unresolved::Document(uri))?;
        let location = self.resources[first].1;
        match candidates.iter().map(|other| self.resources[*other].1).find(|other| other.differs_from(location)) {
            Some(other) => Err(Unresolved::Ambiguous([location.document, other.document])),
            None => Ok(first),
        }
    }

    /// Returns the schema resources that `uri` may refer to. References of all nesting levels are in one list, each
    /// named relative to the document that imports it. So a literal match of the name takes precedence over a resolved
    /// path.
    ///
    /// Only an absolute URI counts as much as a literal match.
    fn candidates(&self, from: Location<'a>, uri: &str) -> Vec<usize> {
        let resolved = join(&self.resources[from.resource].0, uri);
        let all = |candidates: &Candidates, uri: &str| candidates.get(uri).cloned().unwrap_or_default();
        let absolute = if has_scheme(&resolved) { all(&self.by_uri, &resolved) } else { Vec::new() };
        let own = self.by_own_id.get(&(ptr::from_ref(&from.document.json), resolved.clone()));

        match (own.copied(), self.by_name.get(uri).copied()) {
            (Some(own), None) => vec![own],
            (Some(own), _) if !ptr::eq(self.resources[own].1.json, &from.document.json) => vec![own],
            (_, Some(named)) if has_scheme(uri) || self.resources[named].0 == resolved => vec![named],
            (_, Some(named)) => [vec![named], absolute].concat(),
            (None, None) if !absolute.is_empty() => absolute,
            (None, None) => [
                all(&self.by_uri, &resolved),
                all(&self.beside_the_schema, &resolved),
                all(&self.by_uri, &join(from.document.name.unwrap_or_default(), uri)),
                all(&self.by_uri, &join("", uri)),
            ]
            .concat(),
        }
    }

    fn child(&mut self, json: &'a Json, key: &str) -> Option<&'a Json> {
        let Some(members) = json.as_object() else { return json.as_array()?.get(key.parse::<usize>().ok()?) };
        let entry = self.members.entry(json);
        let by_key = entry.or_insert_with(|| members.iter().map(|(key, value)| (key.as_str(), value)).collect());
        by_key.get(key).copied()
    }

    fn add_resource(&mut self, uri: String, mut location: Location<'a>) -> Result<Location<'a>, SchemaError> {
        if uri.len() > limits::URI_BYTES {
            let message = format!("{:?} has more than {} bytes; make it shorter", short(&uri), limits::URI_BYTES);
            return Err(location.document.error(location.json, message));
        }
        if self.resources.len() == limits::URIS {
            let message = format!("there are more than {} references and $ids; remove some", limits::URIS);
            return Err(location.document.error(location.json, message));
        }
        location.resource = self.resources.len();
        location.draft = declared_draft(location);
        self.resources.push((uri, location));
        Ok(location)
    }

    fn scan(&mut self, outer: Location<'a>) -> Result<(), SchemaError> {
        let location = self.add(outer)?;
        for (keyword, value) in location.json.as_object().unwrap_or_default() {
            let children = match &value.value {
                Value::Object(members) if WITH_NAMED_SCHEMAS.contains(&keyword.as_str()) => {
                    members.iter().map(|(_, json)| json).collect()
                }
                _ if !WITH_SCHEMAS.contains(&keyword.as_str()) => Vec::new(),
                Value::Array(items) => items.iter().collect(),
                _ => vec![value],
            };
            for json in children.into_iter().filter(|json| json.as_object().is_some()) {
                self.scan(Location { json, ..location })?;
            }
        }
        Ok(())
    }

    /// Notes the `$id` and the anchors of one schema.
    fn add(&mut self, mut location: Location<'a>) -> Result<Location<'a>, SchemaError> {
        let text = |keyword| location.json.get(keyword).and_then(Json::as_str);
        let id_keyword = if declared_draft(location) == Draft::V4 { "id" } else { "$id" };
        let id = text(id_keyword).unwrap_or_default();
        let (uri, fragment) = id.split_once('#').unwrap_or((id, ""));
        let anchors = [Some(fragment).filter(|name| !name.is_empty()), text("$anchor"), dynamic_anchor(location.json)];

        // At the top, authors mean the `$id` even beside a `$ref`.
        let is_ignored = location.draft.ignores_siblings_of_ref()
            && text("$ref").is_some()
            && !ptr::eq(location.json, &location.document.json);
        if !uri.is_empty() && !is_ignored {
            let uri = join(&self.resources[location.resource].0, uri);
            location = self.add_resource(uri.clone(), location)?;
            self.by_own_id.entry((ptr::from_ref(&location.document.json), uri.clone())).or_insert(location.resource);
            add_candidate(&mut self.by_uri, uri, location.resource, &self.resources);
        }
        for name in anchors.into_iter().flatten() {
            self.anchors.entry((location.resource, name)).or_insert(location);
        }
        if let Some(name) = dynamic_anchor(location.json) {
            self.dynamic_anchors.entry(name).or_default().insert(location.json);
        }
        self.by_address.insert(location.json, location);
        self.locations.push(location);
        Ok(location)
    }
}

fn add_candidate(candidates: &mut Candidates, uri: String, resource: usize, resources: &[(String, Location<'_>)]) {
    let known = candidates.entry(uri).or_default();
    if known.len() < 2 && known.iter().all(|other| resources[*other].1.differs_from(resources[resource].1)) {
        known.push(resource);
    }
}

fn declared_draft(location: Location<'_>) -> Draft {
    location.json.get("$schema").and_then(Json::as_str).and_then(Draft::from_uri).unwrap_or(location.draft)
}

fn dynamic_anchor(json: &Json) -> Option<&str> {
    let is_recursive = json.get("$recursiveAnchor").and_then(Json::as_bool) == Some(true);
    if is_recursive { Some("") } else { json.get("$dynamicAnchor")?.as_str() }
}

/// Resolves `uri` against `base` as RFC 3986 does, except that the base may be relative, like the name of a reference.
fn join(base: &str, uri: &str) -> String {
    let joined = match uri.as_bytes() {
        _ if has_scheme(uri) => uri.to_owned(),
        [b'/', b'/', ..] => format!("{}{uri}", &base[..base.find("//").unwrap_or(0)]),
        [b'/', ..] => format!("{}{uri}", split_origin(base).0),
        _ => match split_origin(base) {
            (origin, "") if !origin.is_empty() => format!("{origin}/{uri}"),
            (origin, path) => format!("{origin}{}{uri}", path.trim_end_matches(|character| character != '/')),
        },
    };

    let (origin, path) = split_origin(&joined);
    let mut segments = Vec::new();
    for segment in path.split('/') {
        match (segment, segments.last()) {
            (".", _) | ("..", Some(&"")) => {}
            ("..", Some(&last)) if last != ".." => _ = segments.pop(),
            _ => segments.push(segment),
        }
    }
    format!("{origin}{}", segments.join("/"))
}

fn has_scheme(uri: &str) -> bool {
    uri.split('/').next().is_some_and(|first| first.contains(':'))
}

/// Splits a URI into its origin, such as `https://host`, and the rest. The origin is empty if the URI has none.
fn split_origin(uri: &str) -> (&str, &str) {
    let Some(host) = uri.find("://").map(|start| start + 3) else { return ("", uri) };
    uri.split_at(uri[host..].find('/').map_or(uri.len(), |length| host + length))
}

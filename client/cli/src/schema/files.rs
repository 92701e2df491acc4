//! Reads a schema file and all that it needs, as drafts: schemas whose references have no versions yet.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use highwater_client::registry::{Definition, Format, context_of, in_context};
use highwater_schema::{SchemaError, limits, needed_names};
use regex::Regex;
use serde_json::{Map, Value};

use super::VersionName;
use super::search::Search;
use super::transfer::read_bytes;
use crate::failure::Failure;
use crate::{input, output};

/// The maximum size of a schema file: four times the limit for a schema, because a CRLF line break takes four bytes in
/// UTF-16.
const MAX_FILE_BYTES: u64 = 4 * limits::SCHEMA_BYTES as u64;
/// The keywords of JSON Schema, apart from those that start with `$`. Draft 4's `id` is left out, because most data
/// records have such a field too.
const KEYWORDS: &str = "type enum const title description default examples format definitions allOf anyOf oneOf not if \
    properties patternProperties additionalProperties unevaluatedProperties propertyNames required dependencies \
    dependentRequired dependentSchemas minProperties maxProperties items prefixItems unevaluatedItems contains minItems maxItems \
    uniqueItems pattern minLength maxLength minimum maximum exclusiveMinimum exclusiveMaximum multipleOf";

/// A top-level schema that the user names, as opposed to the schemas that it references.
#[derive(Default)]
pub(crate) struct Root {
    pub(crate) subject: String,
    /// The schema's file, or the file that contains its inline text.
    pub(crate) path: PathBuf,
    /// For a schema without a file of its own: its text, and its location for error messages.
    pub(crate) inline: Option<(String, String)>,
    pub(crate) format: Option<Format>,
    pub(crate) import_paths: Vec<PathBuf>,
    /// The folder from which people call `protoc`. Imports are looked for there last.
    pub(crate) base: PathBuf,
    /// References that are in the registry, by name.
    pub(crate) named: BTreeMap<String, VersionName>,
    pub(crate) metadata: Option<Value>,
    pub(crate) rule_set: Option<Value>,
}

/// The schemas to register, ordered so that each comes after the schemas that it references.
#[derive(Default)]
pub(crate) struct Drafts(pub(super) Vec<Draft>);

pub(super) struct Draft {
    pub(super) subject: String,
    pub(super) place: SchemaOrigin,
    /// The schema's definition, without its references, which are in `links`.
    pub(super) definition: Definition,
    pub(super) links: Vec<(String, Link)>,
}

/// What a reference's name stands for.
#[derive(Clone, PartialEq)]
pub(super) enum Link {
    Draft(usize),
    Stored(VersionName),
}

#[derive(Clone)]
pub(crate) struct SchemaOrigin {
    pub(super) name: String,
    is_file: bool,
}

impl SchemaOrigin {
    pub(super) fn of_file(path: &Path) -> Self {
        Self { name: output::escaped(&path.strip_prefix(".").unwrap_or(path).display().to_string()), is_file: true }
    }

    /// Formats a schema error with its location, as `FILE:LINE:COLUMN: …` if the position is known.
    pub(super) fn describe(&self, error: &SchemaError) -> String {
        match error.place {
            Some((line, column)) if self.is_file && error.reference.is_none() => {
                format!("{}:{line}:{column}: {}", self.name, output::escaped(&error.message))
            }
            _ => format!("{}: {}", self.name, output::escaped(&error.to_string())),
        }
    }

    pub(super) fn mistake(&self, error: &SchemaError) -> Failure {
        Failure::Usage(self.describe(error))
    }
}

pub(crate) fn parse_format(text: &str) -> Result<Format, String> {
    Format::from_name(text).ok_or_else(|| "write avro, protobuf or json".to_owned())
}

/// Reads a file that may turn out not to be needed, so its encoding is not reported.
pub(super) fn read_quietly(path: &Path) -> Result<String, Failure> {
    let text = read_bytes(path, MAX_FILE_BYTES).and_then(|bytes| highwater_text::file::decode(&bytes));
    text.map_err(|error| input::unreadable(path, &error))
}

fn read(path: &Path) -> Result<String, Failure> {
    let text = read_bytes(path, MAX_FILE_BYTES).and_then(|bytes| highwater_text::file::decode_file(path, &bytes));
    text.map_err(|error| input::unreadable(path, &error))
}

impl Root {
    /// Returns the schema without its references.
    pub(crate) fn read(&self) -> Result<(Definition, SchemaOrigin), Failure> {
        let (text, place) = match &self.inline {
            Some((text, name)) => (text.clone(), SchemaOrigin { name: name.clone(), is_file: false }),
            None => (read(&self.path)?, SchemaOrigin::of_file(&self.path)),
        };
        let format = self.format.or_else(|| guess_format(&self.path, &text)).ok_or_else(|| {
            let why = "cannot tell the format: give the type avro, protobuf or json, or use the extension .avsc, .proto or .json";
            place.mistake(&SchemaError::new(why))
        })?;
        if self.format.is_none() && format == Format::Json {
            check_has_keyword(&text).map_err(|why| place.mistake(&SchemaError::new(why)))?;
        }
        let mut definition = Definition::new(format, text);
        definition.metadata = self.metadata.clone();
        definition.rule_set = self.rule_set.clone();
        Ok((definition, place))
    }
}

impl Drafts {
    /// Adds a schema after the files that it needs. Their subjects are the names of their references, except in JSON Schema.
    pub(crate) fn add(&mut self, root: &Root) -> Result<(), Failure> {
        let (definition, place) = root.read()?;
        let format = definition.format;
        let mut reader = RootReader {
            drafts: self,
            root,
            format,
            search: Search::new(root, format)?,
            open: vec![OpenFile { identity: identity(&root.path), name: place.name.clone() }],
            files: BTreeMap::new(),
            used: BTreeSet::new(),
        };
        let links = reader.links(&root.path, &place, &definition.text)?;
        if let Some(name) = root.named.keys().find(|name| !reader.used.contains(*name)) {
            return Err(
                place.mistake(&SchemaError::new(format!("it needs no reference named {name}: check that name")))
            );
        }
        self.push(Draft { subject: root.subject.clone(), place, definition, links });
        Ok(())
    }

    /// Adds a draft unless an equal one exists, and returns its index. Several schemas may reference the same draft.
    fn push(&mut self, draft: Draft) -> usize {
        for (position, other) in self.0.iter().enumerate() {
            if other.subject == draft.subject && other.definition == draft.definition && other.links == draft.links {
                return position;
            }
        }
        self.0.push(draft);
        self.0.len() - 1
    }
}

/// Reads one top-level schema and all the files that it references.
struct RootReader<'a> {
    drafts: &'a mut Drafts,
    root: &'a Root,
    format: Format,
    search: Search,
    /// The files that are being read, each needed by the one before it.
    open: Vec<OpenFile>,
    /// The file and the draft of each reference's name.
    files: BTreeMap<String, FinishedFile>,
    /// The named references that a file has needed.
    used: BTreeSet<String>,
}

struct OpenFile {
    identity: PathBuf,
    /// The file's name, for messages.
    name: String,
}

struct FinishedFile {
    identity: PathBuf,
    /// The index of the file's draft.
    draft: usize,
}

impl RootReader<'_> {
    fn links(&mut self, path: &Path, place: &SchemaOrigin, text: &str) -> Result<Vec<(String, Link)>, Failure> {
        let mut links = Vec::new();
        for name in needed_names(self.format, text).map_err(|error| place.mistake(&error))? {
            let link = match self.root.named.get(&name) {
                Some(stored) => {
                    self.used.insert(name.clone());
                    (name, Link::Stored(VersionName { subject: self.in_context(&stored.subject), ..stored.clone() }))
                }
                None => {
                    let file = self
                        .search
                        .find(&name, path, |why| Failure::NotFound(place.describe(&error_at(&name, text, why))))?;
                    self.check(&name, &file).map_err(|why| place.mistake(&error_at(&name, text, why)))?;
                    self.link(name, &file)?
                }
            };
            if !links.contains(&link) {
                links.push(link);
            }
        }
        Ok(links)
    }

    fn check(&self, name: &str, file: &Path) -> Result<(), String> {
        let file = identity(file);
        if let Some(start) = self.open.iter().position(|open| open.identity == file) {
            if self.format == Format::Json && start + 1 == self.open.len() {
                return Err(format!("the file names itself: leave out {name}, and write only the part from #"));
            }
            let cycle: Vec<&str> = self.open[start..].iter().map(|open| open.name.as_str()).collect();
            let advice = "a registry cannot store that, so move what they share into one file";
            return Err(format!("the files need each other ({} -> {}): {advice}", cycle.join(" -> "), cycle[0]));
        }
        match self.files.get(name) {
            Some(other) if other.identity != file => Err(format!(
                "{name} means {} here, and {} elsewhere: rename one of them",
                file.display(),
                other.identity.display()
            )),
            None if self.open.len() > limits::NESTING || self.files.len() >= limits::SOURCES => Err(format!(
                "the references exceed the limit of {} files or {} levels: join some of them",
                limits::SOURCES,
                limits::NESTING
            )),
            _ => Ok(()),
        }
    }

    fn link(&mut self, name: String, path: &Path) -> Result<(String, Link), Failure> {
        // A file of Avro may define several types, and must not be there twice.
        let file = identity(path);
        for (known_name, known) in &self.files {
            if known.identity == file && (self.format == Format::Avro || *known_name == name) {
                return Ok((known_name.clone(), Link::Draft(known.draft)));
            }
        }

        let text = read(path)?;
        let place = SchemaOrigin::of_file(path);
        self.open.push(OpenFile { identity: file.clone(), name: place.name.clone() });
        let links = self.links(path, &place, &text)?;
        self.open.pop();
        self.check(&name, path).map_err(|why| place.mistake(&SchemaError::new(why)))?;

        let subject = match self.format {
            Format::Json => absolute_id(&text).unwrap_or_else(|| self.relative(&file)),
            _ => name.clone(),
        };
        let draft =
            Draft { subject: self.in_context(&subject), place, definition: Definition::new(self.format, text), links };
        let draft = self.drafts.push(draft);
        self.files.insert(name.clone(), FinishedFile { identity: file, draft });
        Ok((name, Link::Draft(draft)))
    }

    /// Returns a file's path relative to the first folder that contains it, trying the import paths, the base folder,
    /// and then the ancestors of the root schema.
    fn relative(&self, file: &Path) -> String {
        let named = self.root.import_paths.iter().chain([&self.root.base]).map(|folder| identity(folder));
        let mut folders = named.chain(self.open[0].identity.ancestors().map(PathBuf::from));
        let path = folders.find_map(|folder| file.strip_prefix(folder).ok()).unwrap_or(file);
        path.to_string_lossy().replace(std::path::MAIN_SEPARATOR, "/")
    }

    fn in_context(&self, subject: &str) -> String {
        in_context(context_of(&self.root.subject), subject)
    }
}

/// Returns an error that points to a name in a schema's text.
fn error_at(name: &str, text: &str, why: String) -> SchemaError {
    SchemaError { place: position_of(name, text), ..SchemaError::new(why) }
}

/// Returns the canonical path of a file, so that different paths to the same file compare equal.
pub(super) fn identity(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}

/// Returns the `$id` of a JSON Schema if it is an absolute URI, which identifies the schema regardless of its location.
pub(super) fn absolute_id(text: &str) -> Option<String> {
    let object = json_object(text)?;
    let id = object.get("$id")?.as_str()?.trim_end_matches('#');
    id.contains(':').then(|| id.to_owned())
}

/// Rejects a non-empty JSON object without any JSON Schema keyword. It would be a valid schema, but one that allows all
/// records.
fn check_has_keyword(text: &str) -> Result<(), &'static str> {
    let Some(object) = json_object(text) else { return Ok(()) };
    if object.get("schema").is_some_and(Value::is_string) && !object.contains_key("$schema") {
        Err("this is a request or an answer with a schema in it: take that out with `jq -r .schema`")
    } else if object.is_empty() || object.keys().any(|key| is_keyword(key)) {
        Ok(())
    } else {
        Err("it has no keyword of JSON Schema, so it would allow all records: if that is meant, give the type json")
    }
}

fn is_keyword(key: &str) -> bool {
    key.starts_with('$') || KEYWORDS.split(' ').any(|keyword| keyword == key)
}

/// Parses text as a JSON object, ignoring comments.
fn json_object(text: &str) -> Option<Map<String, Value>> {
    static STRING_OR_COMMENT: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r#"("(?:[^"\\]|\\.)*")|//.*|/\*(?s:.)*?\*/"#).expect("the pattern is valid"));
    serde_json::from_str(&STRING_OR_COMMENT.replace_all(text, "$1")).ok()
}

/// Guesses a schema's format from the file extension. For `.json` it also inspects the text, because people save Avro
/// schemas with that extension too.
fn guess_format(path: &Path, text: &str) -> Option<Format> {
    let avro = Regex::new(r#""type"\s*:\s*"(record|enum|fixed)""#).expect("the pattern is valid");
    match path.extension()?.to_str()?.to_lowercase().as_str() {
        "avsc" | "avro" => Some(Format::Avro),
        "proto" => Some(Format::Protobuf),
        "json" if avro.is_match(text) && !text.contains("\"$schema\"") => Some(Format::Avro),
        "json" | "jsonschema" => Some(Format::Json),
        _ => None,
    }
}

/// Returns line and column of a name in quotes. Avro may leave out the namespace.
fn position_of(name: &str, text: &str) -> Option<(usize, usize)> {
    let short = name.rsplit('.').next().unwrap_or(name);
    let spellings = [format!("\"{name}\""), format!("\"{name}#"), format!("'{name}'"), format!("\"{short}\"")];
    let start = spellings.iter().find_map(|spelling| text.find(spelling))?;

    let before = &text[..start];
    let line = before.matches('\n').count() + 1;
    let before_in_line = before.rsplit('\n').next().unwrap_or(before);
    let column = before_in_line.chars().count() + 1;
    Some((line, column))
}

//! Schemas in a file: reading their tables, and printing those of a registry. A version with an id is imported, and a schema without
//! one is registered.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use highwater_client::registry::{Config, Definition, Format, Reference, Registry, SubjectVersion};
use highwater_common::units;
use serde_json::Value;

use super::ApplyArguments;
use super::document::{Entry, Mistake, quoted};
use super::export::key;
use super::sources::Sources;
use crate::connect::Connect;
use crate::failure::Failure;
use crate::registry::RegistryFlags;
use crate::schema::{self, Contents, Root, SchemaPlan, VersionName, WantedSchemas};

/// The keys of one schema.
const KEYS: [&str; 11] = [
    "schema",
    "file",
    "type",
    "import_paths",
    "references",
    "metadata",
    "rule_set",
    "id",
    "version",
    "guid",
    "deleted",
];

/// The table of a subject, or of a context.
pub(super) struct SubjectTable {
    name: String,
    config: Config,
    mode: Option<String>,
    schemas: Vec<SchemaTable>,
}

struct SchemaTable {
    at: usize,
    text: Text,
    format: Option<Format>,
    import_paths: Vec<String>,
    references: Vec<(String, VersionName)>,
    metadata: Option<Value>,
    rule_set: Option<Value>,
    numbers: Option<ImportedNumbers>,
    guid: Option<String>,
    is_deleted: bool,
}

/// The schema id and the version number with which a schema is imported.
#[derive(Clone, Copy)]
struct ImportedNumbers {
    id: i32,
    version: i32,
}

enum Text {
    Inline(String),
    File(String),
}

impl SubjectTable {
    pub(super) fn parse(entry: &Entry<'_>) -> Result<Self, Mistake> {
        let known: [&str; 14] = [&["config", "mode", "versions"][..], &KEYS].concat().try_into().expect("three more");
        let [config, mode, versions, own @ ..] = entry.fields(known)?;
        let schemas = match (versions, own.iter().flatten().next()) {
            (Some(_), Some(other)) => return Err(other.mistake("write it in each of the versions")),
            (Some(versions), None) => {
                let mut schemas = Vec::new();
                for table in versions.elements() {
                    schemas.push(SchemaTable::parse(&table, table.fields(KEYS)?)?);
                }
                schemas
            }
            (None, Some(_)) => vec![SchemaTable::parse(entry, own)?],
            (None, None) => Vec::new(),
        };

        let fields = config.as_ref().map(Entry::entries).transpose()?.unwrap_or_default();
        let mode = mode.map(|mode| mode.parsed(schema::parse_mode)).transpose()?;
        if entry.key.is_empty() {
            return Err(Mistake::new(entry.at, "name a subject, as in [schemas.orders-value]"));
        }

        let config = fields.iter().map(|field| field.parsed(|text| schema::config_field(&field.key, text)));
        let config = config.collect::<Result<_, _>>()?;
        Ok(Self { name: entry.key.clone(), config, mode, schemas })
    }
}

impl SchemaTable {
    fn parse(table: &Entry<'_>, fields: [Option<Entry<'_>>; KEYS.len()]) -> Result<Self, Mistake> {
        let [text, file, format, import_paths, references, metadata, rule_set, id, version, guid, deleted] = fields;
        let text = match (text, file, &format) {
            (Some(text), None, Some(_)) => Text::Inline(text.exact()?),
            (Some(_), None, None) => return Err(table.mistake("add the schema's type: avro, protobuf or json")),
            (None, Some(file), _) => Text::File(file.name()?),
            _ => return Err(table.mistake("write either schema or file")),
        };

        let numbers = match (id, version) {
            (Some(id), Some(version)) => {
                let id = id.parsed(units::number(0))?;
                let version = version.parsed(units::number(1))?;
                Some(ImportedNumbers { id, version })
            }
            (None, None) if guid.is_none() && deleted.is_none() => None,
            _ => {
                let advice =
                    "write both id and version to import it, or none of id, version, guid and deleted to register it";
                return Err(table.mistake(advice));
            }
        };

        let references: Vec<_> =
            references.iter().flat_map(Entry::elements).map(|element| reference(&element)).collect::<Result<_, _>>()?;
        if numbers.is_some() && (import_paths.is_some() || references.iter().any(|(_, to)| to.number().is_none())) {
            return Err(table.mistake("with an id, list all references with their versions, and no import_paths"));
        }

        Ok(Self {
            at: table.at,
            text,
            format: format.map(|format| format.parsed(schema::parse_format)).transpose()?,
            import_paths: import_paths
                .iter()
                .flat_map(Entry::elements)
                .map(|path| path.name())
                .collect::<Result<_, _>>()?,
            references,
            metadata: metadata.map(|metadata| metadata.parsed(parse_object)).transpose()?,
            rule_set: rule_set.map(|rule_set| rule_set.parsed(parse_object)).transpose()?,
            numbers,
            guid: guid.map(|guid| guid.name()).transpose()?,
            is_deleted: deleted.map(|deleted| deleted.parsed(parse_bool)).transpose()?.unwrap_or(false),
        })
    }

    /// Converts this TOML table into a root schema of `subject`. Relative paths are resolved against the folder of
    /// `file`.
    fn root(&self, subject: &str, file: &Path, place: &str) -> Root {
        let base = Path::new(".").join(file).parent().map(PathBuf::from).unwrap_or_default();
        let (path, inline) = match &self.text {
            Text::Inline(text) => (file.to_owned(), Some((text.clone(), place.to_owned()))),
            Text::File(name) => (base.join(name), None),
        };
        Root {
            subject: subject.to_owned(),
            path,
            inline,
            format: self.format,
            import_paths: self.import_paths.iter().map(|path| base.join(path)).collect(),
            base,
            named: BTreeMap::from_iter(self.references.clone()),
            metadata: self.metadata.clone(),
            rule_set: self.rule_set.clone(),
        }
    }

    fn version(&self, root: &Root, numbers: ImportedNumbers) -> Result<SubjectVersion, Failure> {
        let definition = root.read()?.0;
        let mut version = SubjectVersion::new(&root.subject, numbers.version, numbers.id, definition);
        for (name, to) in &self.references {
            let number = to.number().expect("that was checked");
            version.definition.references.push(Reference {
                name: name.clone(),
                subject: to.subject.clone(),
                version: number,
            });
        }
        version.guid = self.guid.clone();
        version.is_deleted = self.is_deleted;
        Ok(version)
    }
}

fn parse_object(text: &str) -> Result<Value, String> {
    serde_json::from_str::<Config>(text).map(Value::Object).map_err(|why| format!("write a JSON object: {why}"))
}

fn parse_bool(text: &str) -> Result<bool, String> {
    text.parse().map_err(|_| "write true or false".to_owned())
}

fn reference(entry: &Entry<'_>) -> Result<(String, VersionName), Mistake> {
    let [Some(name), Some(subject), version] = entry.fields(["name", "subject", "version"])? else {
        return Err(entry.mistake("write { name = \"…\", subject = \"…\", version = 1 }"));
    };
    let version = version.map(|version| version.parsed(units::number(1))).transpose()?;
    Ok((name.exact()?, VersionName::new(subject.exact()?, version)))
}

/// Returns the registry and its changes. A file without schemas needs no registry.
pub(super) async fn compare(
    tables: &[SubjectTable],
    sources: &Sources,
    arguments: &ApplyArguments,
) -> Result<Option<(Registry, SchemaPlan)>, Failure> {
    if tables.is_empty() {
        return Ok(None);
    }
    let mut wanted = WantedSchemas::default();
    for SubjectTable { name, config, mode, schemas } in tables {
        if !config.is_empty() {
            wanted.contents.configs.insert(name.clone(), config.clone());
        }
        if let Some(mode) = mode {
            wanted.contents.modes.insert(name.clone(), mode.clone());
        }

        for table in schemas {
            let place = sources.place(table.at);
            let root = table.root(name, sources.path(table.at), &place);
            let Some(numbers) = table.numbers else {
                wanted.drafts.add(&root)?;
                continue;
            };

            let version = table.version(&root, numbers)?;
            if !wanted.contents.schemas.insert(version) {
                return Err(Failure::Usage(format!("{place}: this version is there twice")));
            }
            wanted.places.insert((name.clone(), numbers.version), place);
        }
    }

    let registry = arguments.registry.open(&arguments.connect).await?;
    let plan = SchemaPlan::new(&registry, &wanted).await?;
    Ok(Some((registry, plan)))
}

/// Exports all configs, modes and schema versions of the registry as TOML tables.
pub(super) async fn tables(flags: &RegistryFlags, connect: &Connect) -> Result<Vec<String>, Failure> {
    let registry = flags.open(connect).await?;
    let Contents { configs, modes, schemas } = Contents::read(&registry).await?;
    let names: BTreeSet<_> = configs.keys().chain(modes.keys()).chain(schemas.subjects()).collect();

    let mut tables = Vec::new();
    for name in names {
        let mut own = String::new();
        for (field, value) in configs.get(name).into_iter().flatten() {
            own += &format!("config.{} = {}\n", key(field), quoted(&schema::config_text(value)));
        }
        if let Some(mode) = modes.get(name) {
            own += &format!("mode = {}\n", quoted(mode));
        }
        if !own.is_empty() {
            tables.push(format!("[schemas.{}]\n{own}", key(name)));
        }

        for version in schemas.of(name) {
            tables.push(format!("[[schemas.{}.versions]]\n{}", key(name), lines(version)));
        }
    }
    Ok(tables)
}

fn lines(SubjectVersion { version, id, guid, is_deleted, definition, .. }: &SubjectVersion) -> String {
    let Definition { format, text, references, metadata, rule_set, .. } = definition;
    let mut lines = format!("version = {version}\nid = {id}\n");
    if let Some(guid) = guid {
        lines += &format!("guid = {}\n", quoted(guid));
    }
    if *is_deleted {
        lines += "deleted = true\n";
    }
    lines += &format!("type = {}\nschema = {}\n", quoted(format.name()), literal(text));
    if !references.is_empty() {
        lines += &format!("references = [{}]\n", references.iter().map(inline_table).collect::<Vec<_>>().join(", "));
    }
    for (name, object) in [("metadata", metadata), ("rule_set", rule_set)] {
        if let Some(object) = object {
            lines += &format!("{name} = {}\n", literal(&object.to_string()));
        }
    }
    lines
}

fn inline_table(Reference { name, subject, version }: &Reference) -> String {
    format!("{{ name = {}, subject = {}, version = {version} }}", quoted(name), quoted(subject))
}

/// Returns a text as TOML, without escapes if that is possible.
fn literal(text: &str) -> String {
    if text.contains("'''")
        || text.ends_with('\'')
        || text.contains('\u{feff}')
        || crate::output::escaped_lines(text) != text
    {
        return quoted(text).replace('\u{feff}', "\\ufeff");
    }
    format!("'''{}{text}'''", if text.contains('\n') { "\n" } else { "" })
}

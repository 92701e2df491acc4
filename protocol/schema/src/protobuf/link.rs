//! Loads the imports of a file, and has `prost-reflect` resolve its names and compile its options.
//!
//! The library gets a copy without the things on which it is slow or wrong: source locations, defaults, reserved
//! numbers, public imports, names in JSON, and the mark of map entries, whose order it would lose.

use std::collections::{HashMap, HashSet, VecDeque};
use std::mem::take;

use prost::Message as _;
use prost_reflect::DescriptorPool;

use super::descriptor::{self, Element, Field, File, MAP_ENTRY, Mistake, Type, WrittenOptions, camel_case};
use super::source::{self, SourceLocations};
use super::{builtin, check, literal};
use crate::{Checks, SchemaError, Source, limits};

const IMPORTS: i32 = 3;
const RETENTION: u32 = 17;
const RETENTION_SOURCE: u64 = 2;
const META: &str = "confluent/meta.proto";

#[derive(Clone, Default)]
pub(super) struct Linker<'a> {
    references: HashMap<&'a str, &'a str>,
    /// The index in `files` of each import. `None` while its own imports are loaded.
    indexes: HashMap<String, Option<usize>>,
    /// The linked files, each after its imports.
    pub files: Vec<Linked>,
    pub pool: DescriptorPool,
    pub symbols: HashMap<String, Symbol>,
    totals: check::Totals,
}

#[derive(Clone)]
pub(super) struct Linked {
    pub file: File,
    /// For each earlier file, whether importing this file also makes that one visible, as through `import public`.
    exports: Vec<bool>,
}

/// The kind of Protobuf element that a full name refers to, as far as the printer needs to know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Symbol {
    MapEntry,
    /// A message or enum of the file with this index.
    Type(usize),
    /// An option that `protoc` leaves out of descriptors.
    SourceOption,
    Other,
}

impl<'a> Linker<'a> {
    pub(super) fn new(references: &[Source<'a>]) -> Linker<'a> {
        Linker { references: references.iter().map(|source| (source.name, source.text)).collect(), ..Linker::default() }
    }

    /// Adds all that `file` imports, directly or not.
    pub(super) fn add_imports(
        &mut self,
        file: &mut File,
        places: &SourceLocations<'_>,
        depth: usize,
    ) -> Result<(), SchemaError> {
        let mut seen = HashSet::new();
        for (index, path) in file.imports.iter().enumerate() {
            let mistake = |message| places.locate(Mistake { path: vec![IMPORTS, index as i32], message });
            if !seen.insert(path) {
                return Err(mistake(format!("{path:?} is imported twice; remove one import")));
            }
            self.import(path, depth, mistake)?;
        }

        // Confluent's converters use these options without importing them.
        let is_missing = match self.indexes.get(META) {
            Some(&Some(index)) => !self.visible(file, 0..file.imports.len())[index],
            _ => !self.symbols.contains_key("confluent.Meta"),
        };
        if is_missing && file.package != "confluent" && uses_meta(file) {
            self.import(META, depth, SchemaError::new)?;
            file.imports.push(META.to_owned());
        }
        Ok(())
    }

    /// Adds a Protobuf file whose imports have already been added.
    pub(super) fn add(&mut self, mut file: File, checks: Checks) -> Result<(), Mistake> {
        let mut indexes = file.public_imports.iter().chain(&file.weak_imports);
        if let Some(index) = indexes.find(|&&index| file.imports.get(index as usize).is_none()) {
            return Err(Mistake {
                path: Vec::new(),
                message: format!("the descriptor has no import at index {index}"),
            });
        }
        file.walk(|name, element| check::before_linking(name, &element, &mut self.totals))?;

        if checks == Checks::Syntax {
            self.drop_unknown_options(&mut file)?;
        }

        self.qualify_options(&mut file)?;
        let mut resolved = self.resolve(&file)?;
        let proto3 = file.is_proto3();
        file.walk(|name, mut element| {
            let resolved = resolved.pop_front().expect("the copy has the same elements");
            self.update(name, &mut element, resolved, checks)?;
            if checks == Checks::All { check::rules(name, &element, proto3) } else { Ok(()) }
        })?;
        file.walk(|name, element| match element {
            Element::Message(message) if message.options == MAP_ENTRY => check::map_entry(name, message),
            _ => Ok(()),
        })?;

        let public: HashSet<usize> = file.public_imports.iter().map(|&index| index as usize).collect();
        let exports = self.visible(&file, public);
        self.files.push(Linked { file, exports });
        Ok(())
    }

    pub(super) fn import(
        &mut self,
        path: &str,
        depth: usize,
        mistake: impl Fn(String) -> SchemaError,
    ) -> Result<(), SchemaError> {
        match self.indexes.get(path) {
            Some(Some(_)) => return Ok(()),
            Some(None) => return Err(mistake(format!("{path:?} imports itself, directly or not; remove an import"))),
            None if depth == limits::NESTING => {
                return Err(mistake(format!("imports are nested more than {} deep", limits::NESTING)));
            }
            None => {}
        }

        // The JSON mapping and the library rely on the definitions of `google/protobuf`, so no reference replaces those.
        let built_in = builtin::FILES.get(path);
        let well_known = built_in.is_some() && builtin::is_well_known(path);
        let in_reference =
            |error: SchemaError| if error.reference.is_some() { error } else { error.in_reference(path) };
        let reference = if well_known { None } else { self.references.get(path) };
        let (mut file, places) = match (reference, built_in) {
            (Some(text), _) => source::read(text).map_err(in_reference)?,
            (None, Some(file)) => (file.clone(), SourceLocations::default()),
            (None, None) => {
                return Err(mistake(format!("the import {path:?} is not built in; add a reference with this name")));
            }
        };

        self.indexes.insert(path.to_owned(), None);
        self.add_imports(&mut file, &places, depth + 1).map_err(in_reference)?;
        self.add(file, Checks::Syntax).map_err(|mistake| in_reference(places.locate(mistake)))?;
        self.indexes.insert(path.to_owned(), Some(self.files.len() - 1));
        Ok(())
    }

    /// Removes the custom options whose names match no known extension. Other registries accept a schema that lacks the
    /// import for such options.
    fn drop_unknown_options(&self, file: &mut File) -> Result<(), Mistake> {
        let mut known: HashSet<String> = self.pool.all_extensions().map(|field| field.name().to_owned()).collect();
        file.walk(|_, element| {
            if let Element::Field(field) = element
                && !field.extendee.is_empty()
            {
                known.insert(field.name.clone());
            }
            Ok(())
        })?;

        file.walk(|_, mut element| {
            let options = element.options().0;
            let mut written = WrittenOptions::decode(options.as_slice()).unwrap_or_default();
            if !written.options.is_empty() {
                written.options.retain(|option| {
                    let mut extensions = option.name.iter().filter(|part| part.is_extension);
                    extensions.all(|part| part.name_part.rsplit('.').next().is_some_and(|last| known.contains(last)))
                });
                *options = written.encode_to_vec();
            }
            Ok(())
        })
    }

    /// Adds a leading dot to the full name of a custom option, because Confluent's Java client omits it. Without the
    /// dot, `(confluent.field_meta)` would not resolve from the package `acme.confluent.orders`.
    fn qualify_options(&self, file: &mut File) -> Result<(), Mistake> {
        let mut extensions: HashSet<String> =
            self.pool.all_extensions().map(|field| field.full_name().to_owned()).collect();
        file.walk(|name, element| {
            if matches!(element, Element::Field(field) if !field.extendee.is_empty()) {
                extensions.insert(name.to_owned());
            }
            Ok(())
        })?;

        file.walk(|scope, mut element| {
            let options = element.options().0;
            let mut written = WrittenOptions::decode(options.as_slice()).unwrap_or_default();
            let mut has_changed = false;
            for part in written.options.iter_mut().flat_map(|option| &mut option.name) {
                if part.is_extension && is_only_at_root(&part.name_part, scope, &extensions) {
                    part.name_part.insert(0, '.');
                    has_changed = true;
                }
            }
            if has_changed {
                *options = written.encode_to_vec();
            }
            Ok(())
        })
    }

    /// Returns a flag for each linked file that says whether one of these imports of `file` makes it visible, directly
    /// or through `import public`.
    fn visible(&self, file: &File, imports: impl IntoIterator<Item = usize>) -> Vec<bool> {
        let mut visible = vec![false; self.files.len()];
        for import in imports {
            let index = self.indexes[&file.imports[import]].expect("the imports are loaded");
            visible[index] = true;
            for (visible, exported) in visible.iter_mut().zip(&self.files[index].exports) {
                *visible |= exported;
            }
        }
        visible
    }

    /// Returns the names that the Protobuf compiler library resolved for each element, in the order of [`File::walk`].
    fn resolve(&mut self, file: &File) -> Result<VecDeque<Resolved>, Mistake> {
        let name = self.files.len().to_string();
        let visible = self.visible(file, 0..file.imports.len());
        let imports = (0..visible.len()).filter(|&index| visible[index]).map(|index| index.to_string()).collect();
        let mut copy = File { name, imports, public_imports: Vec::new(), weak_imports: Vec::new(), ..file.clone() };
        copy.walk(|_, element| {
            reduce(element, file.is_proto3());
            Ok(())
        })?;

        self.pool
            .decode_file_descriptor_proto(copy.encode_to_vec().as_slice())
            .map_err(|error| Mistake { path: error.path().unwrap_or_default().to_vec(), message: error.to_string() })?;
        let linked = self.pool.get_file_by_name(&copy.name).expect("the file was just added").encode_to_vec();

        let mut linked = File::decode(linked.as_slice()).expect("it is as deep as the copy");
        let mut resolved = VecDeque::new();
        linked.walk(|_, mut element| {
            let options = take(element.options().0);
            resolved.push_back(match element {
                Element::Field(field) => Resolved {
                    options,
                    kind: field.kind,
                    names: (take(&mut field.type_name), take(&mut field.extendee)),
                },
                Element::Method(method) => {
                    Resolved { options, kind: None, names: (take(&mut method.input), take(&mut method.output)) }
                }
                _ => Resolved { options, ..Resolved::default() },
            });
            Ok(())
        })?;
        Ok(resolved)
    }

    /// Copies the resolved names into an element, and records the element's own name.
    fn update(
        &mut self,
        name: &str,
        element: &mut Element<'_>,
        resolved: Resolved,
        checks: Checks,
    ) -> Result<(), String> {
        let is_map_entry = matches!(element, Element::Message(message) if message.is_map_entry());
        *element.options().0 = if is_map_entry { MAP_ENTRY.to_vec() } else { resolved.options };

        let mut symbol = Symbol::Other;
        match element {
            Element::File(_) => {
                for (end, _) in name.match_indices('.') {
                    let outer_package = name[..end].to_owned();
                    self.symbols.insert(outer_package, Symbol::Other);
                }
            }
            Element::Message(_) if is_map_entry => symbol = Symbol::MapEntry,
            Element::Message(_) | Element::Enum(_) => symbol = Symbol::Type(self.files.len()),
            Element::Field(field) => {
                field.kind = resolved.kind.or(Some(field.kind().into()));
                (field.type_name, field.extendee) = resolved.names;
                field.json_name.get_or_insert_with(|| camel_case(&field.name));
                self.respell_default(name, field, checks)?;
                if descriptor::option(&field.options, RETENTION) == Some(RETENTION_SOURCE) {
                    symbol = Symbol::SourceOption;
                }
            }
            Element::Method(method) => (method.input, method.output) = resolved.names,
            Element::ExtensionRange(_) => return Ok(()),
            _ => {}
        }

        // The library does not see the name of every field.
        let is_repeated = self.symbols.insert(name.to_owned(), symbol).is_some();
        if is_repeated && !matches!(element, Element::File(_)) {
            return Err(format!("{name} is defined twice; rename one"));
        }
        Ok(())
    }

    fn respell_default(&self, name: &str, field: &mut Field, checks: Checks) -> Result<(), String> {
        let Some(text) = field.default_value.take() else { return Ok(()) };
        field.default_value = match self.pool.get_enum_by_name(field.full_type_name()) {
            Some(enumeration) if field.kind() == Type::Enum => {
                let is_known = enumeration.get_value_by_name(&text).is_some();
                if is_known { Some(text.clone()) } else { None }
            }
            _ => literal::default_value(field.kind(), &text),
        };
        if field.default_value.is_none() && checks == Checks::All {
            return Err(format!("the default {text:.60} is not a value of the type of {name}; change or remove it"));
        }
        Ok(())
    }
}

#[derive(Default)]
struct Resolved {
    options: Vec<u8>,
    kind: Option<i32>,
    /// The type and the extendee of a field, or the input and the output of a method.
    names: (String, String),
}

/// Removes from an element what `prost-reflect` would reject or handle wrongly.
fn reduce(element: Element<'_>, proto3: bool) {
    match element {
        Element::Message(message) => {
            message.reserved_ranges.clear();
            if message.is_map_entry() {
                message.options.clear();
            }
            // The library rejects fields of proto3 that differ only in letter case and `_`, and `protoc` does not.
            let mut seen = HashSet::new();
            for (index, field) in message.fields.iter_mut().enumerate() {
                if proto3 && !seen.insert(field.name.replace('_', "").to_ascii_lowercase()) {
                    field.name = format!("field_{index}_with_a_similar_name");
                }
            }
        }
        Element::Enum(enumeration) => enumeration.reserved_ranges.clear(),
        Element::Field(field) => {
            field.default_value = None;
            field.json_name = Some(field.name.clone());
        }
        _ => {}
    }
}

/// Whether a name is that of one of Confluent's options for metadata.
fn is_meta(name: &str) -> bool {
    name.trim_start_matches('.').starts_with("confluent.") && name.ends_with("_meta")
}

fn uses_meta(file: &mut File) -> bool {
    let mut used = false;
    let walked = file.walk(|_, mut element| {
        let written = WrittenOptions::decode(element.options().0.as_slice()).unwrap_or_default();
        used |= written.options.iter().flat_map(|option| option.name.first()).any(|part| is_meta(&part.name_part));
        Ok(())
    });
    walked.is_ok() && used
}

/// Returns whether `name` is one of the full `names`, and no other of them would shadow it when it is resolved from
/// `scope` or an enclosing scope.
fn is_only_at_root(name: &str, scope: &str, names: &HashSet<String>) -> bool {
    let mut scopes = scope.match_indices('.').map(|(end, _)| &scope[..end]).chain([scope]);
    names.contains(name) && scopes.all(|scope| !names.contains(&format!("{scope}.{name}")))
}

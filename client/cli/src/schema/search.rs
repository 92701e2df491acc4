//! Finds the file behind the name of a reference. It never opens a URL.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use highwater_client::registry::Format;
use highwater_schema::needed_names;
use percent_encoding::percent_decode_str;

use super::files::{self, Root, SchemaOrigin, identity};
use crate::failure::Failure;
use crate::input;

/// The maximum number of files and folders that are searched for an Avro type or an `$id`.
const MAX_ENTRIES: usize = 100_000;
/// The maximum total size of the schema files that a search reads.
const MAX_BYTES: usize = 256 << 20;
const ADVICE: &str = "add an import path with -I, or name a subject that has it as a reference";

pub(super) struct Search {
    format: Format,
    import_paths: Vec<PathBuf>,
    root_folder: PathBuf,
    base: PathBuf,
    /// The paths and texts of the candidate schema files, cached by the first search for an Avro type or an `$id`.
    files: Option<Vec<(PathBuf, String)>>,
}

impl Search {
    pub(super) fn new(root: &Root, format: Format) -> Result<Self, Failure> {
        for folder in &root.import_paths {
            folder.read_dir().map_err(|error| input::unreadable(folder, &error))?;
        }
        let import_paths = root.import_paths.clone();
        let base = root.base.clone();
        Ok(Self { format, import_paths, root_folder: folder_of(&root.path), base, files: None })
    }

    /// Returns the file that `name` means in the file `from`. `missing` makes the failure if there is none.
    pub(super) fn find(
        &mut self,
        name: &str,
        from: &Path,
        missing: impl Fn(String) -> Failure,
    ) -> Result<PathBuf, Failure> {
        let beside = [folder_of(from)];
        let imports = self.import_paths.as_slice();
        let folders = match self.format {
            Format::Avro => return self.find_type(name, missing),
            Format::Protobuf => {
                [imports, std::slice::from_ref(&self.root_folder), &beside, std::slice::from_ref(&self.base)].concat()
            }
            Format::Json if name.contains(':') || name.starts_with('/') => {
                return self.find_id(name, missing);
            }
            Format::Json => [&beside, imports].concat(),
        };
        let path = if self.format == Format::Json { percent_decode_str(name).decode_utf8_lossy() } else { name.into() };
        let file = folders.iter().map(|folder| folder.join(&*path)).find(|file| file.is_file());
        file.ok_or_else(|| {
            let advice = match identity(&self.root_folder).ancestors().find(|folder| folder.join(&*path).is_file()) {
                Some(folder) => format!("add the import path -I {}", folder.display()),
                None => ADVICE.to_owned(),
            };
            missing(format!("{name} is not in {}: {advice}", listed(&folders)))
        })
    }

    fn find_id(&mut self, id: &str, missing: impl Fn(String) -> Failure) -> Result<PathBuf, Failure> {
        if self.files.is_none() {
            self.files = Some(self.read_files("json")?);
        }
        let mut with_id = Vec::new();
        for (path, text) in self.files.iter().flatten() {
            if text.contains(id) && files::absolute_id(text).is_some_and(|own| own == id) {
                with_id.push(path.clone());
            }
        }

        match with_id.as_slice() {
            [file] => Ok(file.clone()),
            [] => Err(missing(format!("{id} is no relative file, is the $id of none, and is not fetched: {ADVICE}"))),
            several => {
                let why = format!(
                    "{id} is the $id of each of {}: keep one, or name a subject as its reference",
                    listed(several)
                );
                Err(Failure::Usage(missing(why).to_string()))
            }
        }
    }

    /// Finds the file that defines an Avro type. If several do, the one named after the type is preferred.
    fn find_type(&mut self, name: &str, missing: impl Fn(String) -> Failure) -> Result<PathBuf, Failure> {
        if self.files.is_none() {
            self.files = Some(self.read_files("avsc")?);
        }
        let short = name.rsplit('.').next().unwrap_or(name);

        let mut defining = Vec::new();
        let mut broken = None;
        for (path, text) in self.files.iter().flatten().filter(|(_, text)| text.contains(short)) {
            match needed_names(Format::Avro, text) {
                Ok(_) if defines(text, name) => defining.push(path.clone()),
                Err(error) if broken.is_none() || is_named_after(path, name, short) => broken = Some((path, error)),
                _ => {}
            }
        }
        if defining.iter().any(|path| is_named_after(path, name, short)) {
            defining.retain(|path| is_named_after(path, name, short));
        }

        match (defining.as_slice(), broken) {
            ([file], _) => Ok(file.clone()),
            ([], Some((path, error))) => Err(SchemaOrigin::of_file(path).mistake(&error)),
            ([], None) => {
                let folders = listed(&[std::slice::from_ref(&self.root_folder), &self.import_paths].concat());
                Err(missing(format!(
                    "no .avsc file in {folders} defines the type {name}: check its spelling, or {ADVICE}"
                )))
            }
            (several, _) => {
                let why = format!(
                    "the type {name} is defined in each of {}: keep one, or name a subject as its reference",
                    listed(several)
                );
                Err(Failure::Usage(missing(why).to_string()))
            }
        }
    }

    /// Reads the files with this extension in the root schema's folder and, recursively, in the import paths. Symbolic
    /// links to folders are not followed.
    fn read_files(&self, extension: &str) -> Result<Vec<(PathBuf, String)>, Failure> {
        let mut folders: Vec<_> = self.import_paths.iter().map(|folder| (folder.clone(), true)).collect();
        folders.push((self.root_folder.clone(), false));

        let mut found = Vec::new();
        let mut seen = BTreeSet::new();
        let mut entries = 0;
        let mut bytes = 0;
        while let Some((folder, is_deep)) = folders.pop() {
            let unreadable = |error| input::unreadable(&folder, &error);
            for entry in folder.read_dir().map_err(unreadable)? {
                let entry = entry.map_err(unreadable)?;
                let path = entry.path();
                entries += 1;
                if entries > MAX_ENTRIES || bytes > MAX_BYTES {
                    let limit = format!("{MAX_ENTRIES} files, or {} MiB of schemas", MAX_BYTES >> 20);
                    return Err(Failure::Usage(format!(
                        "the import paths have more than {limit}: name smaller folders"
                    )));
                }

                // macOS leaves binary files such as `._order.avsc` in archives.
                if entry.file_name().as_encoded_bytes().starts_with(b".") {
                    continue;
                }
                let is_schema = path.extension().is_some_and(|own| own.eq_ignore_ascii_case(extension));
                if is_deep && entry.file_type().map_err(unreadable)?.is_dir() {
                    folders.push((path, true));
                } else if is_schema && path.is_file() && seen.insert(identity(&path)) {
                    let text = match files::read_quietly(&path) {
                        // Not all JSON is a schema.
                        Err(_) if self.format == Format::Json => continue,
                        read => read?,
                    };
                    bytes += text.len();
                    found.push((path, text));
                }
            }
        }
        found.sort();
        Ok(found)
    }
}

/// Whether a file has the full or the short name of a type, apart from letter case, `-` and `_`.
fn is_named_after(path: &Path, full: &str, short: &str) -> bool {
    let stem = path.file_stem().unwrap_or_default().to_string_lossy().replace(['-', '_'], "");
    [full, short].iter().any(|name| stem.eq_ignore_ascii_case(&name.replace('_', "")))
}

/// Whether a valid text of Avro defines a type: then a schema that has the text needs no reference to use that type.
fn defines(text: &str, name: &str) -> bool {
    let fields =
        format!("{{\"name\":\"a\",\"type\":{text}\n}},{{\"name\":\"b\",\"type\":{}}}", serde_json::Value::from(name));
    let user = format!("{{\"type\":\"record\",\"name\":\"_\",\"fields\":[{fields}]}}");
    needed_names(Format::Avro, &user).is_ok_and(|names| !names.iter().any(|needed| needed == name))
}

fn folder_of(file: &Path) -> PathBuf {
    file.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new(".")).to_owned()
}

fn listed(paths: &[PathBuf]) -> String {
    let names: BTreeSet<String> = paths.iter().map(|path| path.display().to_string()).collect();
    Vec::from_iter(names).join(", ")
}

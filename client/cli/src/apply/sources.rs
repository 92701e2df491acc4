//! The files that `apply` reads.
//!
//! Their bytes are numbered one file after the other, so that one number names both a file and a place in it.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::document::Mistake;
use crate::failure::Failure;
use crate::{input, output};

/// The limit for the size of all files together.
const MAX_BYTES: usize = 64 << 20;
/// The most entries in a folder and its subfolders, whether they are read or not.
const MAX_FOLDER_ENTRIES: usize = 100_000;
/// The first characters of the names of hidden files, and of the lock files and autosaves of editors.
const IGNORED_FIRST: [char; 3] = ['.', '#', '~'];

/// The files of one run, in the order of their numbers.
#[derive(Default)]
pub(super) struct Sources {
    files: Vec<SourceFile>,
}

/// One file with its text.
pub(super) struct SourceFile {
    path: PathBuf,
    pub(super) text: String,
    /// The number of its first byte.
    pub(super) start: usize,
    /// The offsets of its line feeds.
    line_ends: Vec<usize>,
}

impl Sources {
    /// Reads files, the TOML files in folders, and standard input for `-`. A file that is named twice is read once.
    pub(super) fn read(arguments: &[PathBuf]) -> Result<Self, Failure> {
        let mut paths = Vec::new();
        for argument in arguments {
            if argument.is_dir() {
                paths.extend(files_in(argument)?);
            } else {
                paths.push(argument.clone());
            }
        }

        let mut sources = Self::default();
        let mut seen = BTreeSet::new();
        let mut bytes = 0;
        for path in paths.into_iter().filter(|path| seen.insert(identity(path))) {
            let is_standard_input = path.as_os_str() == "-";
            let text = if is_standard_input { input::read_standard_input()? } else { input::read_file(&path)? };
            bytes += text.len();
            if bytes > MAX_BYTES {
                let limit = MAX_BYTES >> 20;
                return Err(Failure::Usage(format!("the files have more than {limit} MiB: apply fewer at a time")));
            }
            // Messages use this name, and the paths in the text begin at the working directory.
            sources.add(if is_standard_input { PathBuf::from("stdin") } else { path }, text);
        }
        Ok(sources)
    }

    /// Adds a file after the others.
    pub(super) fn add(&mut self, path: PathBuf, text: String) {
        // The end of a file has a number too, because a syntax error may be there.
        let start = self.files.last().map_or(0, |last| last.start + last.text.len() + 1);
        let line_ends = text.match_indices('\n').map(|(at, _)| at).collect();
        self.files.push(SourceFile { path, text, start, line_ends });
    }

    pub(super) fn files(&self) -> &[SourceFile] {
        &self.files
    }

    /// Returns the path of the only file, or `None` if there are several.
    pub(super) fn only_path(&self) -> Option<&Path> {
        match self.files.as_slice() {
            [file] => Some(file.path.as_path()),
            _ => None,
        }
    }

    /// Returns the path of the file that has this byte.
    pub(super) fn path(&self, at: usize) -> &Path {
        &self.file(at).path
    }

    /// Returns the file and the line of a byte, as in `shop.toml, line 7`.
    pub(super) fn place(&self, at: usize) -> String {
        let file = self.file(at);
        let line = file.line_ends.partition_point(|end| file.start + end < at) + 1;
        format!("{}, line {line}", file.path.display())
    }

    /// Returns the message of a mistake, after its file and its line if those are known.
    pub(super) fn describe(&self, Mistake { at, text }: &Mistake) -> String {
        let message = match (at, self.only_path()) {
            (Some(at), _) => format!("{}: {text}", self.place(*at)),
            (None, Some(path)) => format!("{}: {text}", path.display()),
            (None, None) => text.clone(),
        };
        output::escaped(&message)
    }

    fn file(&self, at: usize) -> &SourceFile {
        &self.files[self.files.partition_point(|file| file.start <= at) - 1]
    }
}

/// Returns the TOML files in a folder and its subfolders, sorted by path. Fails if there are none.
fn files_in(folder: &Path) -> Result<Vec<PathBuf>, Failure> {
    let mut files = Vec::new();
    let mut entries = 0;
    let mut visited = BTreeSet::new();
    let mut waiting = vec![folder.to_owned()];
    while let Some(next) = waiting.pop() {
        // A link may lead back to a folder above it.
        if !visited.insert(identity(&next)) {
            continue;
        }

        for entry in std::fs::read_dir(&next).map_err(|error| input::unreadable(&next, &error))? {
            let entry = entry.map_err(|error| input::unreadable(&next, &error))?;
            entries += 1;
            if entries > MAX_FOLDER_ENTRIES {
                let why = format!("has more than {MAX_FOLDER_ENTRIES} entries: name a smaller folder");
                return Err(wrong_path(folder, &why));
            }

            let name = entry.file_name().to_string_lossy().to_lowercase();
            if name.starts_with(IGNORED_FIRST) {
                continue;
            }
            let path = entry.path();
            if path.is_dir() {
                waiting.push(path);
            } else if name.ends_with(".toml") {
                files.push(path);
            } else if name.ends_with(".toml.txt") {
                // Notepad adds this extension. If the file were skipped, --prune would delete what it declares.
                return Err(wrong_path(&path, "would not be read: remove .txt from its name, or move it away"));
            }
        }
    }

    if files.is_empty() {
        return Err(wrong_path(folder, "has no .toml file"));
    }
    files.sort();
    Ok(files)
}

fn wrong_path(path: &Path, why: &str) -> Failure {
    Failure::Usage(output::escaped(&format!("{} {why}", path.display())))
}

/// Returns the same path for all names of a file. A pipe has only the name that was given.
fn identity(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}

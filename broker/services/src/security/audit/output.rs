//! Writes the audit log to the node's log or to a file.

use std::fs::{File, OpenOptions};
use std::io::{Result, Write as _};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use super::AuditLine;
use crate::config::AuditOutput;
use crate::security::limits::AUDIT_LINES_PER_WRITE;

/// The mode of the audit log's file: the owner writes, the group reads.
const MODE: u32 = 0o640;

pub(super) struct Output {
    node_id: i32,
    to: AuditSink,
}

enum AuditSink {
    Log,
    File { path: PathBuf, open: Option<File>, has_failed: bool },
}

impl Output {
    pub(super) fn new(to: AuditOutput, node_id: i32) -> Self {
        let to = match to {
            AuditOutput::Log => AuditSink::Log,
            AuditOutput::File(path) => AuditSink::File { path, open: None, has_failed: false },
        };
        Self { node_id, to }
    }

    pub(super) fn write(&mut self, lines: &[AuditLine]) {
        let text = |line: &AuditLine| line.event.line(line.time, self.node_id, line.count);
        match &mut self.to {
            AuditSink::Log => {
                for line in lines {
                    if line.event.is_failure() {
                        tracing::warn!(target: "audit", "{}", text(line));
                    } else {
                        tracing::info!(target: "audit", "{}", text(line));
                    }
                }
            }
            AuditSink::File { path, open, has_failed } => {
                let written = lines.chunks(AUDIT_LINES_PER_WRITE).try_for_each(|chunk| {
                    let joined: String = chunk.iter().map(|line| text(line) + "\n").collect();
                    append(path, open, &joined)
                });
                if let Err(error) = &written
                    && !*has_failed
                {
                    tracing::error!(file = %path.display(), %error, "failed to write the audit log; events are lost until this works again");
                }
                *has_failed = written.is_err();
            }
        }
    }
}

/// Appends to a file. Opens it again if it was renamed or deleted, as `logrotate` does.
fn append(path: &Path, open: &mut Option<File>, lines: &str) -> Result<()> {
    let file = match open.take().filter(|file| is_at(file, path)) {
        Some(file) => file,
        None => OpenOptions::new().append(true).create(true).mode(MODE).open(path)?,
    };
    open.insert(file).write_all(lines.as_bytes())
}

/// Whether `path` still names an open file.
fn is_at(file: &File, path: &Path) -> bool {
    match (file.metadata(), path.metadata()) {
        (Ok(open), Ok(named)) => open.dev() == named.dev() && open.ino() == named.ino(),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::security::audit::{AuditEvent, EventKind};

    #[test]
    fn a_renamed_file_is_opened_again() {
        let dir = tempfile::tempdir().expect("a directory");
        let (path, old) = (dir.path().join("audit.log"), dir.path().join("audit.log.1"));
        let mut output = Output::new(AuditOutput::File(path.clone()), 1);
        let mut write = |outcome: &str| {
            output.write(&[AuditLine::now(AuditEvent::new(EventKind::Login).with("outcome", outcome), 1)]);
        };
        write("first");
        write("second");
        std::fs::rename(&path, &old).expect("renames");
        write("third");
        let read = |path: &Path| std::fs::read_to_string(path).expect("is there");
        assert!(read(&old).lines().count() == 2 && read(&old).contains("second"));
        assert!(read(&path).lines().count() == 1 && read(&path).contains("third"));
    }
}

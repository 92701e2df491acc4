//! The location of the journal: in the data directory, or in a folder on another disk.
//!
//! Two volumes can be mounted, copied and restored separately, and a journal of another moment would replay old
//! truncations and votes. So each side names the other, and records how far the journal has come.
//!
//! ```text
//! DATA/journal/link                  the folder, and the newest record that it is known to have
//! DATA/journal/9999999999.journal    announces a newer format, so that releases without links refuse the directory
//! OTHER/journal-5f0c…/owner          the data directory, and the record that its link has named last
//! OTHER/journal-5f0c…/0000000000.journal …
//! ```
//!
//! `link` and `owner` are atomic files with a sequence number of 8 bytes and a path. The folder's name is random, so no
//! directory takes another one's journal.
//!
//! Invariant: the owner's sequence number ≤ the link's ≤ that of the journal's newest record. Otherwise the store does
//! not open (safety rule 24).

use std::ffi::OsStr;
use std::io::ErrorKind;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use super::codec::header_of_next_version;
use super::number_of;
use crate::atomic_file;
use crate::disk::{Disk, OpenMode, remove_if_there};
use crate::error::{Context, StorageError};

const JOURNAL: &str = "journal";
const LINK: &str = "link";
const OWNER: &str = "owner";
pub(super) const GUARD: &str = "9999999999.journal";

/// The location of a data directory's journal.
#[derive(Clone, Debug)]
pub struct JournalLocation {
    root: PathBuf,
    /// The folder on another disk, if the journal is there.
    folder: Option<PathBuf>,
    /// The highest sequence number that the journal is known to have reached.
    reached: u64,
    /// Whether the journal's folder names another data directory as its owner, which cannot be found. This directory
    /// may be a copy of that one.
    has_other_owner: bool,
}

/// The content of the `link` or `owner` file, which tie a data directory to its journal on another disk.
struct Note {
    sequence: u64,
    path: PathBuf,
}

impl JournalLocation {
    /// Finds the journal without changing anything. A folder is looked for in `configured` first, because its volume may be
    /// mounted elsewhere now. Fails if it is missing, or does not belong to the directory as that is now.
    pub fn find(disk: &dyn Disk, root: &Path, configured: Option<&Path>) -> Result<Self, StorageError> {
        let root = disk.real_path(root);
        let home = root.join(JOURNAL);
        let Some(link) = Note::read(disk, &home, LINK)? else {
            // A move leaves the guard without a link only beside a whole journal.
            let names = disk.list(&home).unwrap_or_default();
            let has_guard = names.iter().any(|entry| entry.name == GUARD);
            let has_journal = names.iter().any(|entry| number_of(&entry.name).is_some());
            if has_guard && !has_journal {
                return Err(refusal(&home, "was moved to another disk, but its file `link` is missing: put that back"));
            }
            return Ok(Self::empty(root, None));
        };

        let named = configured.map(|dir| disk.real_path(dir).join(link.path.file_name().unwrap_or_default()));
        let mut found = None;
        for folder in named.iter().chain([&link.path]) {
            if let Some(owner) = Note::read(disk, folder, OWNER)? {
                found = Some((folder.clone(), owner));
                break;
            }
        }
        let Some((folder, owner)) = found else {
            return Err(refusal(&link.path, "is missing: mount its volume, and name it in log.journal.dir"));
        };

        // A copy of the data directory must not take the journal from the original. One that was renamed leaves no link behind.
        let has_other_owner = disk.real_path(&owner.path) != root;
        if has_other_owner && links_to(disk, &owner.path, &folder) {
            let owner = owner.path.display();
            let reason =
                format!("belongs to {owner}: copy the journal too, and name the place of the copy in log.journal.dir");
            return Err(refusal(&folder, &reason));
        }

        let mut is_newer = owner.sequence > link.sequence;
        if planted!(OldDirectoryAccepted) {
            is_newer = false;
        }
        if is_newer {
            let reason = format!(
                "has reached record {}, but the data directory is from the time of record {}: restore both from the same moment",
                owner.sequence, link.sequence
            );
            return Err(refusal(&folder, &reason));
        }
        Ok(Self { root, folder: Some(folder), reached: link.sequence, has_other_owner })
    }

    fn empty(root: PathBuf, folder: Option<PathBuf>) -> Self {
        Self { root, folder, reached: 0, has_other_owner: false }
    }

    /// Fails if the data directory looks new, although `dir` holds a journal that belongs to it. The volume of the data
    /// directory is then probably not mounted.
    pub fn check_no_journal_waits(&self, disk: &dyn Disk, dir: &Path) -> Result<(), StorageError> {
        if disk.list(&self.root.join(JOURNAL)).is_ok() {
            return Ok(());
        }

        for entry in disk.list(dir).context("list", dir)? {
            let folder = dir.join(entry.name);
            if let Ok(Some(owner)) = Note::read(disk, &folder, OWNER)
                && disk.real_path(&owner.path) == self.root
            {
                let reason = format!(
                    "belongs to {}, which does not have its data: mount that volume. If the data is lost or set aside, move this folder aside too",
                    self.root.display()
                );
                return Err(refusal(&folder, &reason));
            }
        }
        Ok(())
    }

    /// The directory with the journal's files.
    pub fn dir(&self) -> PathBuf {
        self.folder.clone().unwrap_or_else(|| self.root.join(JOURNAL))
    }

    /// The directory on another disk that holds the journal's folder, if there is one.
    pub fn other_dir(&self) -> Option<&Path> {
        self.folder.as_deref().and_then(Path::parent)
    }

    /// Whether the journal is where `log.journal.dir` wants it.
    pub fn is_at(&self, disk: &dyn Disk, configured: &Path) -> bool {
        self.other_dir() == self.outside(disk, configured).as_deref()
    }

    /// Returns the real path of the configured journal directory, or `None` if it means the default location in the
    /// data directory.
    pub fn outside(&self, disk: &dyn Disk, configured: &Path) -> Option<PathBuf> {
        let dir = disk.real_path(configured);
        if dir == self.root || dir == disk.real_path(&self.root.join(JOURNAL)) {
            return None;
        }
        Some(dir)
    }

    /// Fails if the journal ends before a record that it once had. It would replay old truncations and votes.
    pub fn check_reached(&self, sequence: u64) -> Result<(), StorageError> {
        if planted!(OldJournalAccepted) {
            return Ok(());
        }
        if sequence >= self.reached {
            return Ok(());
        }
        let reason = format!(
            "ends at record {sequence}, but the data directory has seen record {}: restore both from the same moment",
            self.reached
        );
        Err(refusal(&self.dir(), &reason))
    }

    /// Returns an empty location for a new journal. It takes effect only after [`Self::move_to`].
    pub(crate) fn prepare(&self, disk: &dyn Disk, configured: &Path, random: u64) -> Result<Self, StorageError> {
        let Some(dir) = self.outside(disk, configured) else {
            remove_journal_files(disk, &self.root.join(JOURNAL))?;
            return Ok(Self::empty(self.root.clone(), None));
        };
        let folder = dir.join(format!("{JOURNAL}-{random:016x}"));
        disk.create_dir(&folder).context("create", &folder)?;
        disk.sync_dir(&dir).context("sync the directory", &dir)?;
        // The operator may have created the directory a moment ago, in one that the node cannot read.
        if let Some(parent) = dir.parent() {
            match disk.sync_dir(parent) {
                Err(error) if error.kind() == ErrorKind::PermissionDenied => {}
                synced => synced.context("sync the directory", parent)?,
            }
        }
        Ok(Self::empty(self.root.clone(), Some(folder)))
    }

    /// Switches to the location `next`, in which a new journal is already durable. Writing or removing the `link` file
    /// is the atomic commit point, so a start after a crash finds one whole journal or the other.
    pub(crate) fn move_to(self, disk: &dyn Disk, mut next: Self, sequence: u64) -> Result<Self, StorageError> {
        let home = self.root.join(JOURNAL);
        match &next.folder {
            Some(folder) => {
                Note { sequence, path: self.root.clone() }.write(disk, folder, OWNER)?;
                if self.folder.is_none() {
                    write_guard(disk, &home)?;
                }
                Note { sequence, path: folder.clone() }.write(disk, &home, LINK)?;
                next.reached = sequence;
            }
            None => {
                remove_if_there(disk, &home.join(LINK))?;
                disk.sync_dir(&home).context("sync the directory", &home)?;
            }
        }

        if let Some(old) = &self.folder
            && !self.has_other_owner
        {
            remove_if_there(disk, &old.join(OWNER))?;
            remove_journal_files(disk, old)?;
            // Other files in it do no harm.
            drop(disk.remove_dir(old));
        }
        Ok(next)
    }

    /// Deletes what a move has left in the data directory.
    pub(crate) fn clean_up(&self, disk: &dyn Disk) -> Result<(), StorageError> {
        let home = self.root.join(JOURNAL);
        if self.folder.is_some() {
            return remove_journal_files(disk, &home);
        }
        let has_guard = disk.list(&home).context("list", &home)?.iter().any(|entry| entry.name == GUARD);
        if has_guard { remove_if_there(disk, &home.join(GUARD)) } else { Ok(()) }
    }

    /// Records on both disks that a journal record is durable. The `link` file comes first, so it is never behind
    /// `owner`.
    pub(crate) fn note_reached(&mut self, disk: &dyn Disk, sequence: u64) -> Result<(), StorageError> {
        let Some(folder) = &self.folder else { return Ok(()) };
        if sequence <= self.reached {
            return Ok(());
        }

        Note { sequence, path: folder.clone() }.write(disk, &self.root.join(JOURNAL), LINK)?;
        Note { sequence, path: self.root.clone() }.write(disk, folder, OWNER)?;
        self.reached = sequence;
        Ok(())
    }
}

impl Note {
    fn read(disk: &dyn Disk, dir: &Path, name: &str) -> Result<Option<Self>, StorageError> {
        let Some(bytes) = atomic_file::read(disk, dir, name)? else { return Ok(None) };
        let Some((sequence, path)) = bytes.split_first_chunk() else {
            return Err(StorageError::corrupt(&dir.join(name), 0, "it has no sequence number"));
        };
        Ok(Some(Self { sequence: u64::from_be_bytes(*sequence), path: OsStr::from_bytes(path).into() }))
    }

    fn write(&self, disk: &dyn Disk, dir: &Path, name: &str) -> Result<(), StorageError> {
        let content = [&self.sequence.to_be_bytes(), self.path.as_os_str().as_bytes()].concat();
        // Usually only the number changes. That has to work on a full disk too.
        if Self::read(disk, dir, name)?.is_some_and(|old| old.path.as_os_str() == self.path.as_os_str()) {
            return atomic_file::overwrite(disk, dir, name, &content);
        }
        atomic_file::write(disk, dir, name, &content)
    }
}

/// Whether the link of a data directory names this folder.
fn links_to(disk: &dyn Disk, root: &Path, folder: &Path) -> bool {
    let Ok(Some(link)) = Note::read(disk, &root.join(JOURNAL), LINK) else { return false };
    disk.real_path(&link.path) == disk.real_path(folder)
}

fn refusal(folder: &Path, reason: &str) -> StorageError {
    StorageError::WrongJournal { path: folder.to_owned(), reason: reason.to_owned() }
}

/// Writes a dummy journal file with a newer format version, so that older releases refuse the directory. They would
/// otherwise start a new journal and take every log for damaged.
fn write_guard(disk: &dyn Disk, home: &Path) -> Result<(), StorageError> {
    let path = home.join(GUARD);
    let file = match disk.open(&path, OpenMode::CreateNew) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => disk.open(&path, OpenMode::ReadWrite),
        opened => opened,
    };
    let file = file.context("create", &path)?;
    file.write_at(&[&header_of_next_version()], 0).context("write", &path)?;
    file.sync_data().context("sync", &path)?;
    disk.sync_dir(home).context("sync the directory", home)
}

fn remove_journal_files(disk: &dyn Disk, dir: &Path) -> Result<(), StorageError> {
    let entries = disk.list(dir).context("list", dir)?;
    let mut files = entries.iter().filter(|entry| number_of(&entry.name).is_some());
    files.try_for_each(|entry| remove_if_there(disk, &dir.join(&entry.name)))
}

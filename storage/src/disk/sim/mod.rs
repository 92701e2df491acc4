//! A simulated disk in memory, for crash tests.
//!
//! A missing fsync shows only if the power fails at the wrong moment. This disk tracks which changes are durable, can
//! fail from any operation on, and produces the states that a crash could leave.
//!
//! A power cut keeps or loses every unsynced write, length change and name change independently, so a later one may
//! survive an earlier one. Writes can be torn at 512 bytes (see [`power`]). A rename is kept or lost as a whole. A kill
//! of the process keeps everything written, and half of the write that was interrupted. Copies of a disk share
//! unchanged bytes.

mod name;
mod name_change;
mod operation;
mod power;

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::os::fd::BorrowedFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

use self::name::{Name, all_within, is_entry_of, is_within, text};
use self::name_change::NameChange;
pub use self::operation::{Operation, OperationKind};
use self::power::UnsyncedChanges;
use super::{DirEntry, Disk, DiskFile, OpenMode, Space, WriteBack};

/// A simulated file system. Clones share it.
#[derive(Clone, Default)]
pub struct SimDisk(Arc<Mutex<DiskState>>);

#[derive(Default)]
struct DiskState {
    files: BTreeMap<u64, Content>,
    names: BTreeMap<Name, Inode>,
    durable_names: BTreeMap<Name, Inode>,
    /// Name changes that are not durable, in order.
    name_changes: Vec<NameChange>,
    next: u64,
    power_cuts: u128,
    operations: u64,
    read_bytes: u64,
    stop_at: Option<u64>,
    stopped_at: Option<Operation>,
    fail_sync_of: Option<String>,
    /// How many write-backs have failed, of any file.
    failures: u64,
    fail_reads_of: Option<String>,
    before_segment_read: Option<Interlude>,
    capacity: Option<u64>,
    /// Whether the simulated page cache keeps nothing, so that every read goes to the device.
    is_cold: bool,
    /// Whether opening and reading files fails for lack of descriptors or memory.
    lacks_resources: bool,
}

/// An action that a test runs in the middle of a disk call, as another thread could.
pub type Interlude = Box<dyn FnOnce() + Send>;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Inode {
    Directory,
    File(u64),
}

#[derive(Clone, Default)]
struct Content {
    visible: Arc<Vec<u8>>,
    durable: Arc<Vec<u8>>,
    /// Unsynced changes, except those that a failed sync has lost.
    pending: Vec<Pending>,
    /// How many write-backs of this file have failed.
    failures: u64,
    /// Whether the file was evicted from the simulated page cache.
    is_evicted: bool,
}

#[derive(Clone)]
enum Pending {
    Write(usize, Arc<[u8]>),
    Length(usize),
}

/// Possible disks after a power cut at one moment.
pub struct PowerCuts {
    /// One simulated disk for each possible outcome of the power cut.
    pub images: Vec<SimDisk>,
    /// Whether `images` has every state that the power cut could leave.
    pub is_complete: bool,
}

impl SimDisk {
    /// An empty file system.
    pub fn new() -> Self {
        Self::default()
    }

    /// How many operations there were: writes, syncs, and changes of names and lengths.
    pub fn operations(&self) -> u64 {
        self.0.lock().operations
    }

    /// How many bytes all reads have asked for.
    pub fn read_bytes(&self) -> u64 {
        self.0.lock().read_bytes
    }

    /// Makes this operation and all later ones fail.
    pub fn stop_at(&self, operation: u64) {
        self.0.lock().stop_at = Some(operation);
    }

    /// The first operation that failed because of [`Self::stop_at`].
    pub fn stopped_at(&self) -> Option<Operation> {
        self.0.lock().stopped_at.clone()
    }

    /// Replaces the state of this disk with `image`, as after a restart of the host. The count of operations is kept.
    pub fn restart_from(&self, image: &Self) {
        let image = image.0.lock().crashed();
        let mut world = self.0.lock();
        *world = DiskState { operations: world.operations, ..image };
    }

    /// Returns the number of simulated power cuts so far. It stands for the boot id that a real kernel generates at
    /// each boot.
    pub fn boot_count(&self) -> u128 {
        self.0.lock().power_cuts
    }

    /// Makes the next sync of a file whose path contains `text` fail. The unsynced bytes are lost.
    pub fn fail_sync_of(&self, text: &str) {
        self.0.lock().fail_sync_of = Some(text.to_owned());
    }

    /// Makes all reads of files whose path contains `text` fail.
    pub fn fail_reads_of(&self, text: &str) {
        self.0.lock().fail_reads_of = Some(text.to_owned());
    }

    /// Makes opening a file fail for lack of descriptors, and reading one for lack of memory. `false` ends that.
    pub fn set_lacks_resources(&self, lacks: bool) {
        self.0.lock().lacks_resources = lacks;
    }

    /// Runs an action in the middle of the next read of a segment file. `None` cancels that.
    pub fn before_segment_read(&self, interlude: Option<Interlude>) {
        // The old action may own files of this disk, so it is dropped without the lock.
        let _old = std::mem::replace(&mut self.0.lock().before_segment_read, interlude);
    }

    /// Drops a file from the page cache. The next read by anyone brings it back.
    pub fn evict(&self, path: &Path) {
        let mut world = self.0.lock();
        let id = world.names.get(text(path)).and_then(Inode::file);
        if let Some(content) = id.and_then(|id| world.files.get_mut(&id)) {
            content.is_evicted = true;
        }
    }

    /// Whether the page cache keeps nothing, not even what was just read or written.
    pub fn set_cold(&self, is_cold: bool) {
        self.0.lock().is_cold = is_cold;
    }

    /// Simulates a failed write-back by the kernel, for files whose path contains `text`. Their unsynced bytes are
    /// lost. The next sync reports it to descriptors that are open now, but not to ones opened later.
    pub fn lose_writeback_of(&self, text: &str) {
        let mut world = self.0.lock();
        world.failures += 1;
        let DiskState { files, names, .. } = &mut *world;
        for (_, node) in names.iter().filter(|(path, _)| path.contains(text)) {
            if let Some(content) = node.file().and_then(|id| files.get_mut(&id)) {
                content.lose_pending();
                content.failures += 1;
            }
        }
    }

    /// Limits the total size of all files; `u64::MAX` for no limit.
    pub fn set_capacity(&self, bytes: u64) {
        self.0.lock().capacity = Some(bytes).filter(|bytes| *bytes < u64::MAX);
    }

    /// Flips a bit of a file, durably.
    pub fn flip_bit(&self, path: &Path, position: usize) {
        let mut world = self.0.lock();
        if let Some(Inode::File(id)) = world.names.get(text(path)).copied()
            && let Some(content) = world.files.get_mut(&id)
        {
            for bytes in [&mut content.visible, &mut content.durable] {
                if let Some(byte) = Arc::make_mut(bytes).get_mut(position) {
                    *byte ^= 1;
                }
            }
        }
    }

    /// The disk after a kill of the process: everything written is there.
    pub fn after_kill(&self) -> Self {
        Self::of(self.0.lock().crashed())
    }

    /// The disk after a power cut: everything synced is there, and the seed decides about the rest.
    pub fn after_power_cut(&self, seed: u64) -> Self {
        Self::of(UnsyncedChanges::of(&self.0.lock()).keep_some(seed))
    }

    /// The disk after a power cut that loses everything that was not synced.
    pub fn only_synced(&self) -> Self {
        Self::of(UnsyncedChanges::of(&self.0.lock()).keep_nothing())
    }

    /// All possible disks after a power cut, if there are at most `most`. Otherwise one without any unsynced change,
    /// one with all of them, and random ones from the seed.
    pub fn power_cuts(&self, most: u64, seed: u64) -> PowerCuts {
        let world = self.0.lock();
        let changes = UnsyncedChanges::of(&world);
        let is_complete = changes.outcomes() <= most;
        let images = if is_complete {
            (0..changes.outcomes()).map(|number| Self::of(changes.nth(number))).collect()
        } else {
            let drawn = (2..most).map(|draw| changes.keep_some(seed.wrapping_mul(most).wrapping_add(draw)));
            [changes.keep_nothing(), changes.keep_everything()].into_iter().chain(drawn).map(Self::of).collect()
        };
        PowerCuts { images, is_complete }
    }

    /// Returns a hash of all names and bytes below a directory.
    pub fn fingerprint(&self, dir: &Path) -> u64 {
        let world = self.0.lock();
        let mut print = Fingerprint::default();
        for (name, node) in world.names.iter().filter(|(name, _)| is_within(name, text(dir))) {
            print.add(name.as_bytes());
            let bytes = node.file().and_then(|id| world.files.get(&id)).map(|content| content.visible.as_slice());
            print.add(bytes.unwrap_or(b"a directory"));
        }
        print.0
    }

    fn of(world: DiskState) -> Self {
        Self(Arc::new(Mutex::new(world)))
    }
}

/// A hash of a simulated directory's names and bytes, which is the same in every run.
#[derive(Default)]
struct Fingerprint(u64);

impl Fingerprint {
    fn add(&mut self, bytes: &[u8]) {
        self.mix(bytes.len() as u64);
        let (words, rest) = bytes.as_chunks();
        words.iter().for_each(|word| self.mix(u64::from_le_bytes(*word)));
        rest.iter().for_each(|byte| self.mix(u64::from(*byte)));
    }

    fn mix(&mut self, word: u64) {
        let mixed = (self.0 ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        self.0 = mixed ^ (mixed >> 29);
    }
}

impl Inode {
    fn file(&self) -> Option<u64> {
        match self {
            Self::Directory => None,
            Self::File(id) => Some(*id),
        }
    }
}

impl Content {
    fn write(&mut self, position: usize, written: &[u8]) {
        if written.is_empty() {
            return;
        }
        put(Arc::make_mut(&mut self.visible), position, written);
        self.pending.push(Pending::Write(position, written.into()));
    }

    fn set_len(&mut self, length: usize) {
        Arc::make_mut(&mut self.visible).resize(length, 0);
        self.pending.push(Pending::Length(length));
    }

    fn sync(&mut self) {
        let durable = Arc::make_mut(&mut self.durable);
        for pending in self.pending.drain(..) {
            match pending {
                Pending::Length(length) => durable.resize(length, 0),
                Pending::Write(position, written) => put(durable, position, &written),
            }
        }
    }

    fn lose_pending(&mut self) {
        self.pending.clear();
    }
}

fn put(bytes: &mut Vec<u8>, position: usize, written: &[u8]) {
    let end = position + written.len();
    if bytes.len() < end {
        bytes.resize(end, 0);
    }
    if let Some(target) = bytes.get_mut(position..end) {
        target.copy_from_slice(written);
    }
}

impl DiskState {
    /// Returns the disk after a kill of the process: all files with their unsynced writes, and none of the injected
    /// faults.
    fn crashed(&self) -> Self {
        Self {
            files: self.files.clone(),
            names: self.names.clone(),
            durable_names: self.durable_names.clone(),
            name_changes: self.name_changes.clone(),
            next: self.next,
            power_cuts: self.power_cuts,
            ..Self::default()
        }
    }

    fn count(&mut self, kind: OperationKind, path: &Path) -> io::Result<()> {
        self.operations += 1;
        if self.stop_at.is_some_and(|stop| self.operations >= stop) {
            if self.stopped_at.is_none() {
                self.stopped_at = Some(Operation { kind, path: path.to_owned() });
            }
            return Err(io::Error::other("the simulated disk has stopped"));
        }
        Ok(())
    }

    fn check_read(&self, path: &Path) -> io::Result<()> {
        if self.lacks_resources {
            return Err(rustix::io::Errno::NOMEM.into());
        }
        let fails = self.fail_reads_of.as_ref().is_some_and(|text| path.to_string_lossy().contains(text.as_str()));
        if fails { Err(io::Error::other("an injected failure of a read")) } else { Ok(()) }
    }

    fn used(&self) -> u64 {
        let mut named: Vec<u64> = self.names.values().filter_map(Inode::file).collect();
        named.sort_unstable();
        named.dedup();
        named.iter().filter_map(|id| self.files.get(id)).map(|content| content.visible.len() as u64).sum()
    }

    /// Whether the path is a directory that is not empty.
    fn has_entries(&self, path: &Path) -> bool {
        all_within(&self.names, text(path)).any(|name| is_entry_of(name, text(path)))
    }

    fn change_names(&mut self, change: NameChange) {
        change.apply(&mut self.names);
        self.name_changes.push(change);
    }

    /// Makes the name changes in a directory durable.
    fn sync_names(&mut self, dir: &Path) {
        for change in std::mem::take(&mut self.name_changes) {
            if change.touches(text(dir)) {
                change.apply(&mut self.durable_names);
                let earlier = std::mem::take(&mut self.name_changes);
                self.name_changes = earlier.into_iter().filter_map(|earlier| change.follow(earlier)).collect();
            } else {
                self.name_changes.push(change);
            }
        }
    }

    fn node(&self, path: &Path) -> io::Result<Inode> {
        self.names.get(text(path)).copied().ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    fn check_parent(&self, path: &Path) -> io::Result<()> {
        match path.parent() {
            Some(parent) if parent != Path::new("/") => match self.node(parent)? {
                Inode::Directory => Ok(()),
                Inode::File(_) => Err(io::ErrorKind::NotADirectory.into()),
            },
            _ => Ok(()),
        }
    }
}

impl Disk for SimDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn DiskFile>> {
        let mut world = self.0.lock();
        if world.lacks_resources {
            return Err(rustix::io::Errno::MFILE.into());
        }
        let id = match (world.names.get(text(path)).copied(), mode) {
            (Some(Inode::File(id)), OpenMode::Read | OpenMode::ReadWrite) => id,
            (Some(_), OpenMode::CreateNew) => return Err(io::ErrorKind::AlreadyExists.into()),
            (None, OpenMode::CreateNew) => {
                world.count(OperationKind::Create, path)?;
                world.check_parent(path)?;
                world.next += 1;
                let id = world.next;
                world.files.insert(id, Content::default());
                world.change_names(NameChange::Create(text(path).into(), Inode::File(id)));
                id
            }
            _ => return Err(io::ErrorKind::NotFound.into()),
        };
        let known_failures = AtomicU64::new(world.files.get(&id).map_or(0, |content| content.failures));
        let known_of_all = world.failures;
        Ok(Arc::new(SimFile { world: Arc::clone(&self.0), id, path: path.to_owned(), known_failures, known_of_all }))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let mut world = self.0.lock();
        world.count(OperationKind::Rename, to)?;
        let node = world.node(from)?;
        if world.has_entries(to) {
            return Err(io::ErrorKind::DirectoryNotEmpty.into());
        }
        world.change_names(NameChange::Rename(text(from).into(), text(to).into(), node));
        Ok(())
    }

    fn link(&self, from: &Path, to: &Path) -> io::Result<()> {
        let mut world = self.0.lock();
        let node = world.node(from)?;
        if world.names.contains_key(text(to)) {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        world.count(OperationKind::Link, to)?;
        world.check_parent(to)?;
        world.change_names(NameChange::Create(text(to).into(), node));
        Ok(())
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        let mut world = self.0.lock();
        world.node(path)?;
        world.count(OperationKind::Remove, path)?;
        world.change_names(NameChange::Remove(text(path).into()));
        Ok(())
    }

    fn create_dir(&self, path: &Path) -> io::Result<()> {
        let mut world = self.0.lock();
        if world.names.contains_key(text(path)) {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        world.count(OperationKind::CreateDir, path)?;
        world.check_parent(path)?;
        // Changes are stored by path. Without this, files from a removed directory of the same name could come back in
        // the new one.
        if world.name_changes.iter().any(|change| matches!(change, NameChange::Remove(gone) if **gone == *text(path))) {
            world.sync_names(path.parent().unwrap_or(path));
        }
        world.change_names(NameChange::Create(text(path).into(), Inode::Directory));
        Ok(())
    }

    fn remove_dir(&self, path: &Path) -> io::Result<()> {
        let mut world = self.0.lock();
        world.node(path)?;
        if world.has_entries(path) {
            return Err(io::ErrorKind::DirectoryNotEmpty.into());
        }
        world.count(OperationKind::RemoveDir, path)?;
        world.change_names(NameChange::Remove(text(path).into()));
        Ok(())
    }

    fn list(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        let world = self.0.lock();
        if world.node(path)? != Inode::Directory {
            return Err(io::ErrorKind::NotADirectory.into());
        }

        let mut entries = Vec::new();
        for full_name in all_within(&world.names, text(path)) {
            if is_entry_of(full_name, text(path)) {
                let name = full_name.rsplit('/').next().unwrap_or_default();
                entries.push(DirEntry { name: name.to_owned(), is_dir: world.names[full_name] == Inode::Directory });
            }
        }
        Ok(entries)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        let mut world = self.0.lock();
        world.count(OperationKind::SyncDir, path)?;
        world.sync_names(path);
        Ok(())
    }

    fn parallel_syncs(&self) -> usize {
        1
    }

    fn min_files_for_bulk_sync(&self) -> usize {
        2
    }

    fn space(&self, _: &Path) -> io::Result<Space> {
        let world = self.0.lock();
        let total = world.capacity.unwrap_or(u64::MAX / 2);
        Ok(Space { free: total.saturating_sub(world.used()), total })
    }
}

struct SimFile {
    world: Arc<Mutex<DiskState>>,
    id: u64,
    path: PathBuf,
    /// The number of failed write-backs that this descriptor has already reported.
    known_failures: AtomicU64,
    /// The number of failed write-backs of all files when this descriptor was opened.
    known_of_all: u64,
}

impl SimFile {
    /// Reports a failed write-back, but only once.
    fn take_failure(&self, content: &Content) -> io::Result<()> {
        if self.known_failures.swap(content.failures, Ordering::Relaxed) != content.failures {
            return Err(io::Error::other("an injected failure of write-back"));
        }
        Ok(())
    }

    fn with<T>(&self, act: impl FnOnce(&mut Content) -> T) -> T {
        act(self.world.lock().files.entry(self.id).or_default())
    }
}

impl DiskFile for SimFile {
    fn length(&self) -> io::Result<u64> {
        Ok(self.with(|content| content.visible.len() as u64))
    }

    fn read_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        let interlude = self.world.lock().before_segment_read.take_if(|_| text(&self.path).ends_with(".log"));
        if let Some(interlude) = interlude {
            interlude();
        }
        self.world.lock().check_read(&self.path)?;
        self.world.lock().read_bytes += buffer.len() as u64;
        self.with(|content| {
            content.is_evicted = false;
            let start = usize::try_from(position).unwrap_or(usize::MAX).min(content.visible.len());
            let from = content.visible.get(start..).unwrap_or_default();
            let count = from.len().min(buffer.len());
            if let (Some(buffer), Some(from)) = (buffer.get_mut(..count), from.get(..count)) {
                buffer.copy_from_slice(from);
            }
            Ok(count)
        })
    }

    /// Brings the file into the simulated page cache, which holds only whole files.
    fn prefetch(&self, range: Range<u64>) {
        self.with(|content| content.is_evicted &= range.start > 0);
    }

    fn read_resident(&self, buffer: &mut [u8], position: u64) -> bool {
        self.is_resident(position, 0) && self.read_at(buffer, position).is_ok_and(|read| read == buffer.len())
    }

    fn write_at(&self, slices: &[&[u8]], position: u64) -> io::Result<()> {
        let written = slices.concat();
        let start = usize::try_from(position).unwrap_or(usize::MAX);
        let mut world = self.world.lock();
        if let Err(stopped) = world.count(OperationKind::Write, &self.path) {
            if Some(world.operations) == world.stop_at {
                let half = written.get(..written.len() / 2).unwrap_or_default();
                world.files.entry(self.id).or_default().write(start, half);
            }
            return Err(stopped);
        }
        let grows = self.grows_by(&world, start + written.len());
        let free = world.capacity.map_or(u64::MAX, |capacity| capacity.saturating_sub(world.used()));
        let content = world.files.entry(self.id).or_default();
        if grows > free {
            let lacking = usize::try_from(grows - free).unwrap_or(usize::MAX);
            content.write(start, written.get(..written.len().saturating_sub(lacking)).unwrap_or_default());
            return Err(io::ErrorKind::StorageFull.into());
        }
        content.write(start, &written);
        Ok(())
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        let length = usize::try_from(length).unwrap_or(usize::MAX);
        self.world.lock().count(OperationKind::SetLength, &self.path)?;
        self.with(|content| content.set_len(length));
        Ok(())
    }

    fn write_back(&self, step: WriteBack, _: Range<u64>) -> io::Result<()> {
        match step {
            WriteBack::Start => Ok(()),
            WriteBack::Wait => self.take_failure(self.world.lock().files.entry(self.id).or_default()),
        }
    }

    fn sync_data(&self) -> io::Result<()> {
        let mut world = self.world.lock();
        world.count(OperationKind::Sync, &self.path)?;
        let fails = world.fail_sync_of.as_ref().is_some_and(|text| self.path.to_string_lossy().contains(text.as_str()));
        if fails {
            world.fail_sync_of = None;
        }
        let content = world.files.entry(self.id).or_default();
        if fails {
            content.lose_pending();
            return Err(io::Error::other("an injected failure of fsync"));
        }
        content.sync();
        self.take_failure(content)
    }

    fn sync_file_system(&self) -> io::Result<()> {
        let mut world = self.world.lock();
        world.count(OperationKind::Sync, Path::new("/"))?;
        if world.fail_sync_of.is_some() || world.failures != self.known_of_all {
            return Err(io::Error::other("an injected failure of write-back"));
        }
        world.files.values_mut().for_each(Content::sync);
        let DiskState { names, durable_names, name_changes, .. } = &mut *world;
        durable_names.clone_from(names);
        name_changes.clear();
        Ok(())
    }

    fn is_resident(&self, _: u64, _: u64) -> bool {
        let is_cold = self.world.lock().is_cold;
        !is_cold && !self.with(|content| content.is_evicted)
    }

    fn drop_from_cache(&self, _: u64, _: u64) {}

    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        None
    }
}

impl SimFile {
    fn grows_by(&self, world: &DiskState, end: usize) -> u64 {
        let length = world.files.get(&self.id).map_or(0, |content| content.visible.len());
        end.saturating_sub(length) as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(disk: &SimDisk, name: &str) -> Arc<dyn DiskFile> {
        disk.open(Path::new(name), OpenMode::CreateNew).expect("creates")
    }

    #[test]
    fn power_cut_keeps_synced_bytes_and_kill_keeps_all() {
        let disk = SimDisk::new();
        let one = file(&disk, "/one");
        one.write_at(&[b"synced"], 0).expect("writes");
        one.sync_data().expect("syncs");
        disk.sync_dir(Path::new("/")).expect("syncs");
        one.write_at(&[b"later!"], 0).expect("writes");
        let mut outcomes = std::collections::BTreeSet::new();
        for seed in 0..20 {
            let after = disk.after_power_cut(seed);
            let mut bytes = [0; 6];
            after.open(Path::new("/one"), OpenMode::Read).and_then(|file| file.read_at(&mut bytes, 0)).expect("reads");
            outcomes.insert(bytes);
        }
        assert_eq!(outcomes, [*b"synced", *b"later!"].into());
        let mut bytes = [0; 6];
        let killed = disk.after_kill();
        killed.open(Path::new("/one"), OpenMode::Read).and_then(|file| file.read_at(&mut bytes, 0)).expect("reads");
        assert_eq!(&bytes, b"later!");
    }

    #[test]
    fn all_results_of_a_power_cut_are_found() {
        let disk = SimDisk::new();
        let one = file(&disk, "/one");
        one.write_at(&[&[1; 1024]], 0).expect("writes");
        one.sync_data().expect("syncs");
        disk.sync_dir(Path::new("/")).expect("syncs");
        one.write_at(&[&[2; 700]], 0).expect("writes");
        one.write_at(&[&[3; 100]], 600).expect("writes");
        let cuts = disk.power_cuts(10, 1);
        assert!(cuts.is_complete);
        let found: std::collections::BTreeSet<u64> =
            cuts.images.iter().map(|disk| disk.fingerprint(Path::new("/"))).collect();
        assert_eq!(found.len(), 2 * 3, "the first sector has two possible states, the second three");
        one.write_at(&[&[4; 1]], 1024).expect("writes");
        let cuts = disk.power_cuts(24, 1);
        assert!(cuts.is_complete);
        let found: std::collections::BTreeSet<u64> =
            cuts.images.iter().map(|disk| disk.fingerprint(Path::new("/"))).collect();
        assert_eq!(found.len(), 2 * 3 * 3, "the third is missing, zero or written");
        assert!(!disk.power_cuts(23, 1).is_complete);
    }

    #[test]
    fn failed_write_back_is_reported_only_to_open_descriptors() {
        let disk = SimDisk::new();
        let before = file(&disk, "/one");
        before.write_at(&[b"lost"], 0).expect("writes");
        disk.lose_writeback_of("/one");
        let after = disk.open(Path::new("/one"), OpenMode::ReadWrite).expect("opens");
        assert!(after.sync_data().is_ok());
        assert!(before.sync_data().is_err());
    }

    #[test]
    fn unsynced_name_may_be_lost() {
        let disk = SimDisk::new();
        file(&disk, "/name").sync_data().expect("syncs");
        let kept = (0..20).filter(|seed| disk.after_power_cut(*seed).open(Path::new("/name"), OpenMode::Read).is_ok());
        let kept = kept.count();
        assert!(kept > 0 && kept < 20, "{kept}");
    }

    /// A file whose name was not durable came back in whichever directory had that path by then, among the files of
    /// another log.
    #[test]
    fn unsynced_name_moves_with_its_directory() {
        let disk = SimDisk::new();
        let (one, other, root) = (Path::new("/one"), Path::new("/other"), Path::new("/"));
        disk.create_dir(one).expect("creates");
        file(&disk, "/one/file");
        disk.rename(one, other).expect("renames");
        disk.create_dir(one).expect("creates");
        disk.sync_dir(root).expect("syncs");
        let names = |dir, seed| disk.after_power_cut(seed).list(dir).map(|names| names.len());
        assert!((0..20).all(|seed| names(one, seed).is_ok_and(|count| count == 0)));
        assert!((0..20).any(|seed| names(other, seed).is_ok_and(|count| count == 1)));
        disk.remove_file(Path::new("/other/file")).expect("removes");
        disk.remove_dir(other).expect("removes");
        disk.create_dir(other).expect("creates");
        disk.sync_dir(root).expect("syncs");
        assert!((0..20).all(|seed| names(other, seed).is_ok_and(|count| count == 0)));
    }

    #[test]
    fn failed_sync_loses_its_bytes_and_the_next_one_succeeds() {
        let disk = SimDisk::new();
        let one = file(&disk, "/one");
        disk.sync_dir(Path::new("/")).expect("syncs");
        one.write_at(&[b"lost"], 0).expect("writes");
        disk.fail_sync_of("one");
        assert!(one.sync_data().is_err());
        assert_eq!(one.length().expect("measures"), 4);
        let after = disk.after_power_cut(1).open(Path::new("/one"), OpenMode::Read).expect("opens");
        assert_eq!(after.length().expect("measures"), 0);
    }
}

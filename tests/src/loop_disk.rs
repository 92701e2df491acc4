//! A disk that can lose power or fill up: ext4 in a file, mounted through a loop device.
//!
//! A power cut is the shutdown of ext4 without a flush of its log: all later calls fail with EIO, and the next mount has only what was
//! synced. Mounting needs root, or sudo without a password.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use crate::process::pause;

/// Prefix of the folders for disks. The id of the process that created the disk follows.
const PREFIX: &str = "highwater-disk-";

/// `EXT4_IOC_SHUTDOWN` with `EXT4_GOING_FLAGS_NOLOGFLUSH`, when a line arrives. In Python, since Rust has no safe call for it.
const CUT: &str = "
import fcntl, os, struct, sys
disk = os.open(sys.argv[1], os.O_RDONLY)
print('ready', flush=True)
if sys.stdin.readline():
    fcntl.ioctl(disk, 0x8004587D, struct.pack('I', 2))
";

/// Where version 1 of cgroups takes the write limit of a device. In the root group it applies to all processes.
const WRITE_LIMIT: &str = "/sys/fs/cgroup/blkio/blkio.throttle.write_bps_device";

/// Wrapper for a broker on such a disk: it ends the broker when the test is killed, so that the disk can be unmounted.
/// Other systems have no such command.
pub const ENDS_WITH_THE_TEST: &[&str] =
    if cfg!(target_os = "linux") { &["setpriv", "--pdeathsig", "KILL"] } else { &[] };

/// A mounted disk. Unmounted and removed when dropped.
pub struct LoopDisk {
    dir: PathBuf,
}

/// A prepared power cut.
pub struct Cutter {
    waiting: Child,
}

impl LoopDisk {
    /// Creates and mounts a disk of this size. Removes disks that killed test runs have left.
    pub fn new(name: &str, bytes: u64) -> Self {
        remove_stale();
        let dir = std::env::temp_dir().join(format!("{PREFIX}{}-{name}", std::process::id()));
        fs::create_dir(&dir).unwrap_or_else(|error| panic!("cannot make {}: {error}", dir.display()));
        let disk = Self { dir };
        File::create(disk.image()).and_then(|image| image.set_len(bytes)).expect("an image of zeros");
        fs::create_dir(disk.path()).expect("a mount point");
        let owner = format!("root_owner={}:{}", rustix::process::getuid().as_raw(), rustix::process::getgid().as_raw());
        // No blocks are reserved for root.
        run(Command::new("mkfs.ext4").args(["-q", "-m", "0", "-E", &owner]).arg(disk.image()));
        disk.mount();
        disk
    }

    /// Returns the mount point.
    pub fn path(&self) -> PathBuf {
        self.dir.join("mounted")
    }

    /// Lets all writes wait, until the result is dropped.
    pub fn freeze(&self) -> Frozen {
        run(as_root("fsfreeze").arg("--freeze").arg(self.path()));
        Frozen(self.path())
    }

    /// Prepares a power cut, so that it happens without delay.
    pub fn cutter(&self) -> Cutter {
        let mut command = as_root("python3");
        command.args(["-c", CUT]).arg(self.path()).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut waiting = command.spawn().unwrap_or_else(|error| panic!("python3 does not run: {error}"));
        let mut line = String::new();
        BufReader::new(waiting.stdout.as_mut().expect("piped")).read_line(&mut line).expect("reads");
        assert_eq!(line, "ready\n", "the cut is prepared");
        Cutter { waiting }
    }

    /// Mounts the disk again after a power cut. No process may have a file of it open.
    pub fn mount_again(&self) {
        run(as_root("umount").arg(self.path()));
        // The mount namespaces of other tests have copies of the mount. Linux detaches those when the mount point is removed.
        fs::remove_dir(self.path()).expect("removes the mount point");
        fs::create_dir(self.path()).expect("a mount point");
        // Until the last copy is gone, a mount would get the dead file system.
        let deadline = Instant::now() + Duration::from_secs(60);
        while !as_root("losetup")
            .arg("--associated")
            .arg(self.image())
            .output()
            .expect("losetup runs")
            .stdout
            .is_empty()
        {
            assert!(Instant::now() < deadline, "{} is still in use", self.image().display());
            pause();
        }
        self.mount();
    }

    /// Writes a file that leaves this number of bytes free.
    pub fn fill(&self, name: &str, leaving: u64) {
        let free = rustix::fs::statvfs(self.path()).map(|found| found.f_bavail * found.f_frsize).expect("its space");
        let file = File::create(self.path().join(name)).expect("creates");
        let length = free.saturating_sub(leaving);
        rustix::fs::fallocate(&file, rustix::fs::FallocateFlags::empty(), 0, length).expect("allocates");
    }

    /// Removes such a file, and syncs the removal.
    pub fn free(&self, name: &str) {
        fs::remove_file(self.path().join(name)).expect("removes");
        File::open(self.path()).and_then(|root| root.sync_all()).expect("syncs");
    }

    /// Limits the bytes written per second; 0 removes the limit.
    pub fn throttle(&self, bytes_per_second: u64) {
        let device = rustix::fs::stat(self.path()).expect("it is mounted").st_dev;
        let (major, minor) = (rustix::fs::major(device), rustix::fs::minor(device));
        let script = if fs::exists(WRITE_LIMIT).expect("looks for the file") {
            format!("echo {major}:{minor} {bytes_per_second} > {WRITE_LIMIT}")
        } else {
            // Version 2 has no limits in the root group. The nodes are in the group of this process.
            let groups = fs::read_to_string("/proc/self/cgroup").expect("reads");
            let group = groups.lines().find_map(|line| line.strip_prefix("0::")).expect("a group of version 2");
            let limit = if bytes_per_second == 0 { "max".to_owned() } else { bytes_per_second.to_string() };
            format!("echo {major}:{minor} wbps={limit} > '/sys/fs/cgroup{group}/io.max'")
        };
        run(as_root("sh").args(["-c", &script]));
    }

    fn image(&self) -> PathBuf {
        self.dir.join("image")
    }

    fn mount(&self) {
        run(as_root("mount").args(["-t", "ext4", "-o", "loop"]).arg(self.image()).arg(self.path()));
    }
}

impl Drop for LoopDisk {
    fn drop(&mut self) {
        remove(&self.dir);
    }
}

impl Cutter {
    /// Cuts the power.
    pub fn cut(mut self) {
        self.waiting.stdin.take().expect("piped").write_all(b"now\n").expect("it waits");
        let status = self.waiting.wait().expect("waits");
        assert!(status.success(), "the disk is shut down: {status}");
    }
}

/// Removes disks of killed test runs.
fn remove_stale() {
    for entry in fs::read_dir(std::env::temp_dir()).expect("lists").flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let owner = name.strip_prefix(PREFIX).and_then(|rest| rest.split('-').next());
        if owner.is_some_and(|process| !Path::new("/proc").join(process).exists()) {
            remove(&entry.path());
        }
    }
}

/// A frozen file system. It thaws when this is dropped, also after a failure: no process that waits for it can be killed.
pub struct Frozen(PathBuf);

impl Drop for Frozen {
    fn drop(&mut self) {
        drop(as_root("fsfreeze").arg("--unfreeze").arg(&self.0).status());
    }
}

fn remove(dir: &Path) {
    let mounted = dir.join("mounted");
    let is_mounted =
        || fs::read_to_string("/proc/mounts").is_ok_and(|mounts| mounts.contains(&*mounted.to_string_lossy()));
    if is_mounted() {
        // Lazily, since a failed test may still have files open.
        drop(as_root("umount").arg("-l").arg(&mounted).status());
    }
    if !is_mounted() {
        drop(fs::remove_dir_all(dir));
    }
}

/// Returns a command that runs as root.
pub fn as_root(program: &str) -> Command {
    if rustix::process::getuid().is_root() {
        return Command::new(program);
    }
    let mut command = Command::new("sudo");
    command.arg("-n").arg(program);
    command
}

pub(crate) fn run(command: &mut Command) {
    let output = command.output().unwrap_or_else(|error| panic!("{command:?} does not run: {error}"));
    assert!(
        output.status.success(),
        "{command:?} failed: {}; these tests need loop devices, network namespaces and root, or sudo without a password: run them as root",
        String::from_utf8_lossy(&output.stderr).trim()
    );
}

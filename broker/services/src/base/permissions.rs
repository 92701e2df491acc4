//! Keeps the other accounts of a host away from a node's files. The owner and the group keep their permissions, so that
//! nodes and backup tools can share a directory through a group.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use rustix::fs::Mode;
use rustix::process::umask;

/// The bits of a mode that apply to everybody but the owner and the group.
const OF_OTHERS: u32 = 0o007;
/// System directories that other accounts need, and that are therefore never made private.
const SHARED: [&str; 4] = ["/", "/tmp", "/var/tmp", "/dev/shm"];

/// Makes the process create all files without permissions for others. Call it before another thread creates files.
pub fn restrict_new_files() {
    // The mask can only be read by replacing it.
    let inherited = umask(Mode::RWXO);
    umask(inherited | Mode::RWXO);
}

/// Removes the permissions of others from a directory, which hides everything below it.
pub(crate) fn make_private(dir: &Path) -> io::Result<()> {
    let mode = fs::metadata(dir)?.permissions().mode();
    if mode & OF_OTHERS == 0 {
        return Ok(());
    }

    let real = dir.canonicalize()?;
    if SHARED.iter().any(|shared| fs::canonicalize(shared).is_ok_and(|shared| shared == real)) {
        return Err(io::Error::other("all accounts need this directory: give the node one of its own"));
    }
    fs::set_permissions(dir, Permissions::from_mode(mode & !OF_OTHERS))
}

/// Logs that [`make_private`] has failed. The node works all the same.
pub(crate) fn warn_of_open_directory(dir: &Path, error: &io::Error) {
    tracing::warn!(
        dir = %dir.display(), %error,
        "failed to remove the permissions of other accounts from a directory; let its owner run `chmod o= DIR`"
    );
}

//! Reads users and their SCRAM keys from what Kafka's tools print. No error quotes a line, because it may hold keys.

mod metadata_log;
#[cfg(test)]
mod tests;
mod zookeeper;

use std::collections::BTreeMap;
use std::io::{BufRead, Read};
use std::path::PathBuf;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use highwater_client::ScramMechanism;
use highwater_client::admin::{StoredPassword, StoredUser};

use self::metadata_log::MetadataLog;
use crate::failure::Failure;
use crate::input;

/// The longest line. Kafka's largest metadata batch has 8 MiB.
const MAX_LINE_BYTES: u64 = 64 << 20;
/// The most passwords in a dump, deleted ones too.
const MAX_PASSWORDS: usize = 1_000_000;

const NO_DUMP: &str = "this is not the whole output of `kafka-dump-log.sh --cluster-metadata-decoder --files …`, nor that of \
                       `kafka-configs.sh --zookeeper … --describe --entity-type users`. With --bootstrap-server, Kafka prints no keys";

/// The password of each user and mechanism. `None` is a deleted one.
type Passwords = BTreeMap<(String, ScramMechanism), Option<StoredPassword>>;

/// The users of a cluster at the end of its dump, sorted by name.
#[derive(PartialEq, Debug, Default)]
pub(super) struct Users {
    pub(super) existing: Vec<StoredUser>,
    pub(super) deleted: Vec<String>,
}

/// Reads the files of one cluster, in any order.
pub(super) fn read(files: &[PathBuf]) -> Result<Users, Failure> {
    let mut dump = Dump::default();
    for file in files {
        let (name, source) = input::open_text(file)?;
        dump.add(source).map_err(|reason| Failure::error(reason).about(name))?;
    }
    // A dump that ends between two batches looks whole.
    if let Some(ms) = dump.metadata_log.written_at
        && let Ok(time) = jiff::Timestamp::from_second(ms / 1000)
    {
        eprintln!("the dump ends at {time}: what Kafka has changed since is not in it");
    }
    dump.users().map_err(Failure::error)
}

#[derive(Default)]
struct Dump {
    metadata_log: MetadataLog,
    zookeeper: Option<Passwords>,
}

impl Dump {
    fn add(&mut self, mut source: impl BufRead) -> Result<(), String> {
        let mut has_dump = false;
        for number in 1_u64.. {
            let at_line = |reason| format!("line {number}: {reason}");
            let Some(line) = next_line(&mut source).map_err(at_line)? else { break };
            has_dump |= self.add_line(line.trim()).map_err(at_line)?;
        }
        if has_dump { self.metadata_log.end_file() } else { Err(NO_DUMP.to_owned()) }
    }

    /// Returns whether the line is a part of a dump. The tools print warnings, too.
    fn add_line(&mut self, line: &str) -> Result<bool, String> {
        let is_known = match line.strip_prefix(zookeeper::PREFIX) {
            Some(rest) => {
                zookeeper::add_line(rest, self.zookeeper.get_or_insert_default())?;
                true
            }
            None => self.metadata_log.add_line(line)?,
        };
        if self.metadata_log.size() + self.zookeeper.as_ref().map_or(0, Passwords::len) > MAX_PASSWORDS {
            return Err(format!("the dump has more than {MAX_PASSWORDS} passwords: dump only the newest snapshot"));
        }
        Ok(is_known)
    }

    fn users(self) -> Result<Users, String> {
        let passwords = match self.zookeeper {
            None => self.metadata_log.passwords()?,
            Some(passwords) if self.metadata_log.is_empty() => passwords,
            Some(_) => return Err("the dumps are of ZooKeeper and of a metadata log: import one at a time".to_owned()),
        };
        let mut by_user: BTreeMap<String, BTreeMap<ScramMechanism, StoredPassword>> = BTreeMap::new();
        for ((name, mechanism), password) in passwords {
            // A user whose passwords are all deleted gets an empty entry.
            let of_user = by_user.entry(name).or_default();
            if let Some(password) = password {
                of_user.insert(mechanism, password);
            }
        }

        let mut users = Users::default();
        for (name, passwords) in by_user {
            if passwords.is_empty() {
                users.deleted.push(name);
            } else {
                users.existing.push(StoredUser { name, passwords });
            }
        }
        Ok(users)
    }
}

fn next_line(source: &mut impl BufRead) -> Result<Option<String>, String> {
    let mut line = Vec::new();
    let read = source.take(MAX_LINE_BYTES + 1).read_until(b'\n', &mut line).map_err(|error| error.to_string())?;
    if read as u64 > MAX_LINE_BYTES {
        return Err(format!("it is longer than the limit of {} MiB", MAX_LINE_BYTES >> 20));
    }
    if read == 0 {
        return Ok(None);
    }
    if line.contains(&0) {
        return Err(format!("it is not text: {NO_DUMP}"));
    }
    let line = str::from_utf8(&line).map_err(|_| "it is not UTF-8: save the dump as UTF-8")?;
    // Files that were joined have a byte-order mark at the start of each part.
    Ok(Some(line.trim_start_matches('\u{feff}').to_owned()))
}

/// Decodes the salt, the stored key and the server key.
fn password(iterations: i32, [salt, stored_key, server_key]: [&str; 3]) -> Option<StoredPassword> {
    let decode = |text| BASE64_STANDARD.decode(text).ok();
    Some(StoredPassword {
        iterations,
        salt: decode(salt)?,
        stored_key: decode(stored_key)?,
        server_key: decode(server_key)?,
    })
}

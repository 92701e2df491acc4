//! The output of `kafka-configs.sh --zookeeper`, which has a line for each user:
//!
//! ```text
//! Configs for user-principal 'ann' are SCRAM-SHA-512=salt=…,stored_key=…,server_key=…,iterations=4096,producer_byte_rate=1024
//! ```

use highwater_client::ScramMechanism;
use highwater_client::admin::StoredPassword;

use super::{Passwords, password};

pub(super) const PREFIX: &str = "Configs for user-principal '";

/// Adds the SCRAM credentials from one line of `kafka-configs --describe` output, whose [`PREFIX`] is already removed.
/// A line with only quotas adds nothing.
pub(super) fn add_line(line: &str, passwords: &mut Passwords) -> Result<(), String> {
    let Some((name, settings)) = line.rsplit_once("' are") else {
        return Err("it ends within a user's name: make the dump again".to_owned());
    };
    for mechanism in ScramMechanism::ALL {
        if let Some((_, fields)) = settings.split_once(&format!("{}=", mechanism.name())) {
            let password = parse(fields).ok_or_else(|| {
                format!("the keys for {} are missing or damaged: make the dump again", mechanism.name())
            })?;
            passwords.insert((name.to_owned(), mechanism), Some(password));
        }
    }
    Ok(())
}

fn parse(fields: &str) -> Option<StoredPassword> {
    let mut fields = fields.split(',');
    let salt = fields.next()?.strip_prefix("salt=")?;
    let stored_key = fields.next()?.strip_prefix("stored_key=")?;
    let server_key = fields.next()?.strip_prefix("server_key=")?;
    let iterations = fields.next()?.strip_prefix("iterations=")?;
    password(iterations.parse().ok()?, [salt, stored_key, server_key])
}

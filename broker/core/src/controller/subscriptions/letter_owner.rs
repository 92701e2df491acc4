//! The user with whose rights and quota dead letters are written.

use super::state::Owner;
use crate::config::Settings;

/// The group setting in which nodes keep the owner. Clients neither see nor set it.
pub const LETTER_OWNER: &str = "errors.deadletterqueue.owner";

const ADMINISTRATOR: &str = "administrator";
const TOKEN: &str = "token";

impl Owner {
    /// Reads the owner of a group's dead letters from the group's settings.
    pub fn of_group(settings: &Settings) -> Option<Self> {
        let (kind, rest) = settings.get(LETTER_OWNER)?.split_once(' ')?;
        let (address, principal) = rest.split_once(' ')?;
        Some(Self {
            principal: principal.to_owned(),
            address: address.parse().ok()?,
            is_administrator: kind == ADMINISTRATOR,
            has_token: kind == TOKEN,
        })
    }

    /// Returns the value of [`LETTER_OWNER`], as in `user 10.0.0.7 User:billing`.
    pub fn as_setting(&self) -> String {
        let kind = match self {
            Self { is_administrator: true, .. } => ADMINISTRATOR,
            Self { has_token: true, .. } => TOKEN,
            _ => "user",
        };
        format!("{kind} {} {}", self.address, self.principal)
    }
}

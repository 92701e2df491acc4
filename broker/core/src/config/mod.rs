//! Settings by their Kafka names: which exist, which values are valid, and which source wins.
//!
//! Settings travel and are stored as text, in whatever spelling somebody wrote. Code that compared that text took
//! `False` for true. So each setting is declared once in [`declared`], with its type, default, range, synonyms and
//! description, and other code gets only typed values from it:
//!
//! ```text
//! if !DELETE_TOPIC_ENABLE.get(&broker_settings) { … }
//! ```
//!
//! New values are stored in their canonical spelling, and clients get that spelling for older ones, too. Reading a
//! value parses it again, so code on the path of records uses a struct such as [`topic::TopicConfig`] instead.

pub mod address_limits;
pub mod cleaner;
pub mod declared;
mod definition;
pub mod describe;
pub mod group;
pub(crate) mod live;
pub mod schema;
mod setting;
pub mod share;
pub mod table;
pub mod tiering;
pub mod topic;
mod value;

use std::collections::BTreeMap;

pub use self::definition::{ConfigDef, ConfigType, NumberRange};
pub use self::setting::{Setting, Values};
pub use self::value::{Value, list_items, not_one_of};

/// Setting names with their values, as they were set.
pub type Settings = BTreeMap<String, String>;

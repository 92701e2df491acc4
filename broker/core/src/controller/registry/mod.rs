//! The schema registry, as the controller keeps it.
//!
//! Nothing here parses a schema, so no parser can stop the controller, and all releases fold alike. A node parses and
//! compares against its own image, and sends an [`Edit`] that names what it has read. The controller stores the edit if
//! none of that has changed, and picks id and version.
//!
//! Invariant: while a version is stored, so are its schema and all versions that the schema references.

mod adoption;
mod deletion;
mod edit;
mod error;
mod fold;
mod ids;
mod in_force;
mod name;
mod schema;
mod settings;
pub(super) mod state;
pub(super) mod stored;
mod usage;

pub(super) use self::adoption::AdoptedVersion;
pub use self::adoption::Adoption;
pub(super) use self::edit::decide;
pub use self::edit::{Action, CONFLICT, Configuration, Edit, Registration, VERSIONS};
pub use self::error::{Code, RegistryError};
pub use self::name::{NAME_BYTES, SubjectName, VersionName, context_name};
pub use self::schema::{Definition, Reference};
pub use self::settings::{Compatibility, Config, Mode, SubjectSettings};
pub use self::state::{Registry, StoredSchema, Subject, Version};
pub use self::stored::Deletion;

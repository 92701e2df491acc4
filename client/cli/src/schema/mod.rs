//! `highwater schema`: the subjects, configs and modes of any schema registry.
//!
//! Schema files become drafts (`files`, `search`), which are compared with the registry before any is registered (`review`).
//! `import` and `apply` share what a registry holds (`contents`), and the changes that lead there (`plan`, `steps`).

mod contents;
mod delete;
mod files;
mod plan;
mod register;
mod review;
mod search;
mod settings;
mod show;
mod steps;
mod transfer;
mod version_name;

pub(crate) use contents::Contents;
pub(crate) use files::{Drafts, Root, parse_format};
use highwater_client::registry::Registry;
pub(crate) use plan::{SchemaPlan, WantedSchemas};
pub(crate) use settings::{config_field, config_text, parse_mode};
pub(crate) use version_name::VersionName;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::registry::RegistryFlags;

/// The maximum number of concurrent requests to the schema registry.
const CONCURRENT_REQUESTS: usize = 8;

/// Commands for schemas.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum SchemaVerb {
    /// List subjects with their latest version, or the versions of one subject.
    #[command(visible_alias = "ls")]
    List(show::ListArguments),
    /// Print a schema.
    #[command(visible_alias = "describe")]
    Get(show::GetArguments),
    /// Register a schema file, after the files that it needs.
    #[command(alias = "create")]
    Register(register::FileArguments),
    /// Check a schema file without registering it; the exit status is 4 if it is not compatible.
    Check(register::FileArguments),
    /// Delete subjects or versions.
    #[command(visible_alias = "rm")]
    Delete(delete::DeleteArguments),
    /// Show or change the compatibility level, and the rest of a config.
    Config(settings::ConfigArguments),
    /// Show or change whether schemas may be registered or imported.
    Mode(settings::ModeArguments),
    /// Print all schemas, configs and modes, as a file for `schema import`.
    Export(transfer::ExportArguments),
    /// Add the schemas of an export with their ids and versions, and show the difference first.
    Import(transfer::ImportArguments),
}

/// The registry of a command.
#[derive(clap::Args, Clone, Debug)]
struct RegistryTarget {
    #[command(flatten)]
    registry: RegistryFlags,
    #[command(flatten)]
    connect: Connect,
}

impl RegistryTarget {
    async fn open(&self) -> Result<Registry, Failure> {
        self.registry.open_alone(&self.connect).await
    }
}

/// Runs a command.
pub(crate) async fn run(command: SchemaVerb) -> Result<(), Failure> {
    match command {
        SchemaVerb::List(arguments) => show::list(arguments).await,
        SchemaVerb::Get(arguments) => show::get(arguments).await,
        SchemaVerb::Register(arguments) => register::register(arguments).await,
        SchemaVerb::Check(arguments) => register::check(arguments).await,
        SchemaVerb::Delete(arguments) => delete::run(arguments).await,
        SchemaVerb::Config(arguments) => settings::config(arguments).await,
        SchemaVerb::Mode(arguments) => settings::mode(arguments).await,
        SchemaVerb::Export(arguments) => transfer::export(arguments).await,
        SchemaVerb::Import(arguments) => transfer::import(arguments).await,
    }
}

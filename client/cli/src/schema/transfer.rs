//! `schema export` and `schema import`: a whole registry as one JSON document, so that a part of it is never taken for all.

use std::io::Read;
use std::path::{Path, PathBuf};

use highwater_common::wording;
use serde_json::json;

use super::{Contents, RegistryTarget, SchemaPlan, WantedSchemas};
use crate::failure::Failure;
use crate::{change, confirm, input, output};

const MAX_FILE_BYTES: u64 = 512 << 20;

const EXAMPLES: &str = "\
Examples:
  highwater schema export --registry http://old.example:8081 > schemas.json
  # Show what the import would change
  highwater schema import schemas.json --dry-run
  # Import into a context, where no id is taken yet
  highwater schema import schemas.json --registry http://localhost:8080/contexts/.old";

/// Arguments of `schema export`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
pub struct ExportArguments {
    #[command(flatten)]
    target: RegistryTarget,
}

/// Arguments of `schema import`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
pub struct ImportArguments {
    /// File that `schema export` has printed; - is standard input.
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Keep the modes of this registry, and ignore those in the file.
    #[arg(long)]
    keep_modes: bool,
    /// Show and check the changes without making them.
    #[arg(long)]
    dry_run: bool,
    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,
    /// Print JSON, one object per change.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: RegistryTarget,
}

pub(super) async fn export(arguments: ExportArguments) -> Result<(), Failure> {
    let Contents { configs, modes, schemas } = Contents::read(&arguments.target.open().await?).await?;
    let lines: Vec<String> = schemas.all().map(|version| json!(version).to_string()).collect();
    let configs = json!(configs);
    let modes = json!(modes);
    output::line(&format!("{{\"configs\":{configs},\n\"modes\":{modes},\n\"schemas\":[\n{}\n]}}", lines.join(",\n")))?;
    eprintln!("exported {}", wording::count(lines.len(), "version"));
    Ok(())
}

pub(super) async fn import(arguments: ImportArguments) -> Result<(), Failure> {
    let mut contents = read(&arguments.file)?;
    if arguments.keep_modes {
        contents.modes.clear();
    }
    let registry = arguments.target.open().await?;
    let plan = SchemaPlan::new(&registry, &WantedSchemas { contents, ..WantedSchemas::default() }).await?;
    if !plan.mistakes.is_empty() {
        return Err(Failure::error(format!("nothing was changed:\n{}", plan.mistakes.join("\n"))));
    }

    change::show(&plan.changes, arguments.json, arguments.dry_run)?;
    let count = wording::count(plan.changes.len(), "change");
    if plan.changes.is_empty() {
        eprintln!("{} has all that {} says", registry.url(), arguments.file.display());
    } else if arguments.dry_run {
        eprintln!("{count} can be made");
    } else {
        confirm::destruction(&format!("make {count} in {}", registry.url()), arguments.yes)?;
        plan.make(&registry, plan.changes.len()).await?;
        eprintln!("made {count}");
    }
    Ok(())
}

fn read(file: &Path) -> Result<Contents, Failure> {
    let text = read_bytes(file, MAX_FILE_BYTES).and_then(|bytes| highwater_text::file::decode_file(file, &bytes));
    let text = text.map_err(|error| input::unreadable(file, &error))?;
    serde_json::from_str(&text).map_err(|error| {
        let line = error.line();
        let column = error.column();
        let why = error.to_string();
        let why = output::escaped(why.rsplit_once(" at line ").map_or(&why, |(why, _)| why));
        Failure::Usage(format!("{}:{line}:{column}: this is not what `schema export` prints: {why}", file.display()))
    })
}

/// Reads a file, or standard input if the name is `-`.
pub(super) fn read_bytes(file: &Path, max_bytes: u64) -> std::io::Result<Vec<u8>> {
    let source: Box<dyn Read> =
        if file.as_os_str() == "-" { Box::new(std::io::stdin()) } else { Box::new(std::fs::File::open(file)?) };
    let mut bytes = Vec::new();
    source.take(max_bytes + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > max_bytes {
        return Err(std::io::Error::other(format!("it is larger than the limit of {} MiB", max_bytes >> 20)));
    }
    Ok(bytes)
}

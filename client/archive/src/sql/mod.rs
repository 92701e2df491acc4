//! SQL over a topic: the files and the script that give DuckDB a table's snapshot together with the records after it.
//!
//! Nothing here runs a query. Both parts meet at the snapshot's offsets, so each record is there once.

mod caveats;
mod checks;
mod current;
mod folder;
mod guess;
mod renames;
mod script;

pub use caveats::caveats;
pub use folder::{Folder, FolderError};
pub use guess::guess_format;
pub use script::{Bucket, CURRENT, Script};

//! Parsed schemas that were used lately.

use std::collections::HashMap;
use std::sync::Arc;

use highwater_core::controller::registry::{Code, Definition, Registry, RegistryError};
use highwater_schema::{Checks, Format, Schema};
use highwater_services::base::memory::max_cache_bytes;
use highwater_services::base::page::Page;
use parking_lot::Mutex;

use super::limits::SCHEMA_CACHE_BYTES;
use super::sources;

/// A cache of parsed schemas. The key is the address of the definition, which the entry keeps alive. So an id that gets
/// another schema by a forced import never finds the old one.
#[derive(Default)]
pub struct SchemaCache(Mutex<Generations>);

/// The two generations of the schema cache. Once `recent` has half of the bytes, it replaces `earlier`.
#[derive(Default)]
struct Generations {
    recent: HashMap<usize, Entry>,
    recent_bytes: usize,
    misses: u64,
    earlier: HashMap<usize, Entry>,
    /// The size of `earlier` when it was replaced. Entries that have moved to `recent` since count twice.
    earlier_bytes: usize,
}

type Entry = (Arc<Definition>, Arc<Schema>);

impl SchemaCache {
    pub fn get(&self, definition: &Arc<Definition>) -> Option<Arc<Schema>> {
        let mut generations = self.0.lock();
        if let Some((_, schema)) = generations.recent.get(&key(definition)) {
            return Some(Arc::clone(schema));
        }
        let (_, schema) = generations.earlier.remove(&key(definition))?;
        generations.insert(definition, &schema);
        Some(schema)
    }

    /// Parses a schema of this registry, unless the cache has it. May take long.
    pub fn parsed(&self, registry: &Registry, definition: &Arc<Definition>) -> Result<Arc<Schema>, RegistryError> {
        if let Some(schema) = self.get(definition) {
            return Ok(schema);
        }
        let unreadable = |reason: &dyn std::fmt::Display| {
            let message = format!("this node cannot read the stored schema with GUID {}: {reason}", definition.guid());
            RegistryError::new(Code::Failed, message)
        };

        let format = Format::from_name(&definition.format).ok_or_else(|| unreadable(&"its type is unknown"))?;
        let sources = sources::collect(registry, &definition.references).map_err(|error| unreadable(&error))?;
        let schema = Schema::parse(format, &definition.text, &sources, Checks::Syntax);
        let schema = Arc::new(schema.map_err(|error| unreadable(&error))?);
        let mut generations = self.0.lock();
        generations.misses += 1;
        generations.insert(definition, &schema);
        Ok(schema)
    }

    /// Estimates the memory of the parsed schemas.
    pub fn bytes(&self) -> usize {
        let generations = self.0.lock();
        generations.recent_bytes + generations.earlier_bytes
    }

    pub fn write_metrics(&self, page: &mut Page) {
        let help = "Stored schemas that were parsed because the cache did not have them.";
        page.counter("highwater_registry_cache_misses_total", help, self.0.lock().misses);
    }
}

impl Generations {
    fn insert(&mut self, definition: &Arc<Definition>, schema: &Arc<Schema>) {
        let bytes = schema.memory_bytes() + size_of::<Entry>();
        if self.recent_bytes + bytes > max_cache_bytes(2 * self.recent_bytes, SCHEMA_CACHE_BYTES) / 2 {
            self.earlier = std::mem::take(&mut self.recent);
            self.earlier_bytes = std::mem::take(&mut self.recent_bytes);
        }
        self.recent_bytes += bytes;
        self.recent.insert(key(definition), (Arc::clone(definition), Arc::clone(schema)));
    }
}

fn key(definition: &Arc<Definition>) -> usize {
    Arc::as_ptr(definition).addr()
}

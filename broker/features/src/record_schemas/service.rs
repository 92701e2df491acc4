//! Where the schemas of records come from.

use std::sync::Arc;

use crate::mirror::Mirrors;
use crate::registry::Schemas;

/// The places where a node looks for the schema that a record names: its registry, and the sources of its mirrors.
pub struct SchemaSources {
    pub(super) schemas: Arc<Schemas>,
    pub(super) mirrors: Arc<Mirrors>,
}

impl SchemaSources {
    pub(crate) fn new(schemas: &Arc<Schemas>, mirrors: &Arc<Mirrors>) -> Self {
        Self { schemas: Arc::clone(schemas), mirrors: Arc::clone(mirrors) }
    }
}

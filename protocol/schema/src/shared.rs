//! Lets parsed schemas share the types of the files that they import.
//!
//! Each schema is parsed on its own, and then replaces its imported types by equal ones that another schema has already.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Mutex, PoisonError, Weak};

/// How many different types with the same key are remembered, such as those of several versions of a file.
const VARIANTS: usize = 8;

/// Interns equal types across schemas to save memory. It holds only weak references.
pub(crate) struct SharedTypes<T>(Mutex<Table<T>>);

struct Table<T> {
    by_key: BTreeMap<u64, Vec<Weak<T>>>,
    /// The table size at which the keys of dropped types are next removed.
    swept_at: usize,
}

impl<T: PartialEq> SharedTypes<T> {
    pub(crate) const fn new() -> Self {
        Self(Mutex::new(Table { by_key: BTreeMap::new(), swept_at: 0 }))
    }

    /// Replaces a type by an equal interned one with the same key, or else interns it for later schemas.
    pub(crate) fn share(&self, key: impl Hash, own: &mut Arc<T>) {
        let mut hasher = DefaultHasher::new();
        key.hash(&mut hasher);

        let mut table = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if table.by_key.len() > table.swept_at {
            table.by_key.retain(|_, variants| variants.iter().any(|variant| variant.strong_count() > 0));
            table.swept_at = 2 * table.by_key.len();
        }

        let variants = table.by_key.entry(hasher.finish()).or_default();
        variants.retain(|variant| variant.strong_count() > 0);
        if let Some(equal) = variants.iter().filter_map(Weak::upgrade).find(|variant| variant == own) {
            *own = equal;
        } else if variants.len() < VARIANTS {
            variants.push(Arc::downgrade(own));
        }
    }
}

/// Returns one owner's share of the heap memory of a type that several schemas use.
pub(crate) fn part_of<T>(shared: &Arc<T>, heap_bytes: usize) -> usize {
    size_of::<Arc<T>>() + (size_of::<T>() + heap_bytes) / Arc::strong_count(shared)
}

#[cfg(test)]
mod tests {
    use crate::{Checks, Format, Schema, Source};

    fn list(count: usize, separator: &str, item: impl Fn(usize) -> String) -> String {
        (1..=count).map(item).collect::<Vec<_>>().join(separator)
    }

    fn check(format: Format, common: &str, text: &str) {
        let references = [Source { name: "common", text: common }];
        let parse = |number: usize| {
            Schema::parse(format, &text.replace("Own", &format!("Own{number}")), &references, Checks::Syntax).unwrap()
        };
        let alone = parse(0).memory_bytes();
        let together: Vec<Schema> = (0..20).map(parse).collect();
        let each = together[0].memory_bytes();
        assert!(each < alone / 5, "{format}: {each} bytes for each of many, and {alone} alone");
    }

    #[test]
    fn schemas_share_the_memory_of_what_they_import() {
        let fields = list(10, " ", |number| format!("string field_number_{number} = {number};"));
        let messages = list(20, " ", |number| format!("message M{number} {{ {fields} }}"));
        check(
            Format::Protobuf,
            &format!("syntax = 'proto3'; {messages}"),
            "syntax = 'proto3'; import 'common'; message Own { M1 m = 1; }",
        );

        let fields = list(200, ",", |number| format!(r#"{{"name":"field_number_{number}","type":"string"}}"#));
        let common = format!(r#"{{"type":"record","name":"common","fields":[{fields}]}}"#);
        check(Format::Avro, &common, r#"{"type":"record","name":"Own","fields":[{"name":"m","type":"common"}]}"#);

        let fields = list(200, ",", |number| format!(r#""field_number_{number}":{{"type":"string"}}"#));
        check(
            Format::Json,
            &format!(r#"{{"properties":{{{fields}}}}}"#),
            r#"{"properties":{"Own":{"$ref":"common"}}}"#,
        );
    }
}

//! Finds the fields that have been renamed between the versions of a schema.
//!
//! Avro names the old name of a field in its aliases, and Protobuf keeps the field's number. JSON Schema has neither.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use crate::field_names::NamedFields;
use crate::schema::Schema;

/// The earlier names of renamed fields, at any depth.
#[derive(Clone, Debug, Default)]
pub struct Renames(BTreeMap<String, BTreeSet<String>>);

impl Renames {
    /// Finds the renamed fields in the versions of a schema, given oldest first, by Avro aliases and Protobuf field
    /// numbers. Two names that occur together in any record or message do not count as a rename.
    pub fn between<'a>(versions: impl IntoIterator<Item = &'a Schema>) -> Self {
        let types: Vec<NamedFields<'_>> = versions.into_iter().flat_map(Schema::named_fields).collect();

        let mut renames: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        let mut names_by_number = HashMap::new();
        for NamedFields { message, fields } in &types {
            for field in fields {
                let numbered = field.number.and_then(|number| names_by_number.insert((*message, number), field.name));
                let old_names = field.aliases.iter().map(String::as_str).chain(numbered);
                for old_name in old_names.filter(|old_name| *old_name != field.name) {
                    renames.entry(field.name.to_owned()).or_default().insert(old_name.to_owned());
                }
            }
        }

        for NamedFields { fields, .. } in &types {
            let siblings: BTreeSet<&str> = fields.iter().map(|field| field.name).collect();
            for name in &siblings {
                if let Some(old_names) = renames.get_mut(*name) {
                    old_names.retain(|old_name| !siblings.contains(old_name.as_str()));
                }
            }
        }
        Self(renames)
    }

    /// Returns all earlier names of a field, also those from before several renames.
    pub fn earlier_names<'a>(&'a self, name: &'a str) -> BTreeSet<&'a str> {
        let mut names = BTreeSet::new();
        let mut unvisited = vec![name];
        while let Some(newer) = unvisited.pop() {
            for older in self.0.get(newer).into_iter().flatten() {
                if older != name && names.insert(older.as_str()) {
                    unvisited.push(older);
                }
            }
        }
        names
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Checks, Format};

    #[test]
    fn a_number_links_names_unless_they_stand_side_by_side() {
        let versions =
            ["int32 a = 1; int32 x = 2;", "int32 b = 1; int32 y = 2; int32 x = 3;", "int32 c = 1;"].map(|fields| {
                let text = format!("syntax = \"proto3\"; message M {{ {fields} }}");
                Schema::parse(Format::Protobuf, &text, &[], Checks::All).expect("is valid")
            });
        let renames = Renames::between(&versions);
        assert_eq!(renames.earlier_names("c"), BTreeSet::from(["a", "b"]));
        assert!(renames.earlier_names("a").is_empty() && renames.earlier_names("y").is_empty());
    }
}

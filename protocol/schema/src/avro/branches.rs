//! The branches of unions that a record's JSON does not tell, such as that of `5` in `["int", "long"]`.
//!
//! Their JSON has the shape of the record, with the name of the branch in the place of each such value, and with the indexes of an
//! array as keys: `{"amounts": {"2": "long"}}`.

use std::collections::HashMap;
use std::sync::Arc;

use serde_json::{Map, Value as Names};

use super::AvroSchema;
use super::encode::Encoder;
use super::types::{self, Kind, Type, TypeId, has_choice};
use crate::json::{Json, Value};

/// The name of the Avro union branch that was chosen for each JSON value, keyed by the value's address.
pub(super) type NamedBranches<'a> = HashMap<*const Json, &'a str>;

impl AvroSchema {
    pub(crate) fn branches(&self, payload: &[u8]) -> Option<String> {
        if !self.has_unclear_unions {
            return None;
        }
        let mut text = Vec::new();
        self.decode_outlined(payload, &mut text).ok()?;
        let json = Json::parse(str::from_utf8(&text).ok()?).ok()?;
        let mut encoder = Encoder::for_records(&self.types, text.len());
        self.names(self.root, &json, &mut encoder).map(|names| names.to_string())
    }

    /// Returns the union branches in `json` that the encoder would not choose by itself. In `json`, each value of a
    /// union with several non-null branches is wrapped in an object that names its branch.
    fn names<'a>(&self, id: TypeId, json: &'a Json, encoder: &mut Encoder<'a>) -> Option<Names> {
        let parts: Vec<(String, TypeId, &Json)> = match (&self.types[id].kind, &json.value) {
            (Kind::Union(branches), _) if !has_choice(&self.types, branches) => {
                let only = branches.iter().find(|branch| !matches!(self.types[**branch].kind, Kind::Null))?;
                return self.names(*only, json, encoder);
            }
            (Kind::Union(branches), Value::Object(wrapper)) => {
                let (label, value) = wrapper.first()?;
                let branch = *branches.iter().find(|branch| self.types[**branch].label() == *label)?;
                if is_scalar(&self.types[branch]) {
                    if encoder.first_fit(branches, value) == Some(branch) {
                        return None;
                    }
                    return Some(label.as_str().into());
                }
                if !(self.types[id].has_wrappers && self.types[branch].is_object()) {
                    return self.names(branch, value, encoder);
                }
                vec![(label.clone(), branch, value)]
            }
            (Kind::Record(record), Value::Object(members)) => record
                .fields
                .iter()
                .zip(members)
                .map(|(field, (key, value))| (key.clone(), field.type_id, value))
                .collect(),
            (Kind::Map(inner), Value::Object(members)) => {
                members.iter().map(|(key, value)| (key.clone(), *inner, value)).collect()
            }
            (Kind::Array(inner), Value::Array(items)) => {
                items.iter().enumerate().map(|(index, item)| (index.to_string(), *inner, item)).collect()
            }
            _ => return None,
        };

        let mut object = Map::new();
        for (key, id, value) in parts {
            if let Some(names) = self.names(id, value, encoder) {
                object.insert(key, names);
            }
        }
        if object.is_empty() { None } else { Some(object.into()) }
    }
}

/// Whether a union has two branches whose values may look alike.
pub(super) fn has_unclear_unions(types: &[Arc<Type>]) -> bool {
    (0..types.len()).any(|id| {
        let scalars = types::branches(types, &id).iter().filter(|branch| is_scalar(&types[**branch])).count();
        scalars > 1
    })
}

/// Maps each value of `json` to the union branch that `names` gives it. A name without a value is ignored, since the
/// record may have been edited.
pub(super) fn find<'a>(json: &Json, names: &'a Json, named_branches: &mut NamedBranches<'a>) {
    match (&names.value, &json.value) {
        (Value::String(label), _) => {
            named_branches.insert(std::ptr::from_ref(json), label);
        }
        (Value::Object(names), Value::Object(members)) => {
            let by_key: HashMap<_, _> = names.iter().map(|(key, inner)| (key, inner)).collect();
            for (key, value) in members {
                if let Some(inner) = by_key.get(key) {
                    find(value, inner, named_branches);
                }
            }
        }
        (Value::Object(names), Value::Array(items)) => {
            let by_index: HashMap<usize, _> =
                names.iter().filter_map(|(key, inner)| Some((key.parse().ok()?, inner))).collect();
            for (index, inner) in by_index {
                if let Some(item) = items.get(index) {
                    find(item, inner, named_branches);
                }
            }
        }
        _ => {}
    }
}

fn is_scalar(branch: &Type) -> bool {
    !matches!(branch.kind, Kind::Null | Kind::Array(_) | Kind::Map(_) | Kind::Record(_))
}

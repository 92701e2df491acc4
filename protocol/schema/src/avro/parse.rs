//! Reads the text of one schema, and adds its types to those of its references.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use super::encode::{self, Encoder};
use super::logical::Logical;
use super::mismatch::quote;
use super::name::{self, Name, Namespace};
use super::print;
use super::types::{Attributes, Enum, Field, Kind, Named, Record, Type, TypeId};
use crate::json::{Json, Value, print_string};
use crate::{Checks, SchemaError, limits};

/// The keys of a type's JSON that are not custom attributes. Java drops those that a type has no use for, such as the
/// `doc` of an array.
const TYPE_KEYS: [&str; 10] =
    ["type", "name", "namespace", "doc", "aliases", "fields", "symbols", "items", "values", "size"];
const FIELD_KEYS: [&str; 6] = ["name", "type", "doc", "default", "order", "aliases"];

pub(super) struct Parser<'a> {
    text: &'a str,
    checks: Checks,
    types: &'a mut Vec<Arc<Type>>,
    names: &'a mut HashMap<Name, (TypeId, NameState)>,
    /// The type names that were used before their definition, with their positions in the text.
    early_uses: Vec<(Name, usize)>,
    /// For each type name that is defined twice: the first and the later definition, and the later one's position.
    redefinitions: Vec<(TypeId, TypeId, usize)>,
    depth: usize,
}

/// How much of a name's definition has been read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum NameState {
    Undefined,
    Open,
    Complete,
}

impl<'a> Parser<'a> {
    pub(super) fn new(
        text: &'a str,
        checks: Checks,
        types: &'a mut Vec<Arc<Type>>,
        names: &'a mut HashMap<Name, (TypeId, NameState)>,
    ) -> Parser<'a> {
        Parser { text, checks, types, names, early_uses: Vec::new(), redefinitions: Vec::new(), depth: 0 }
    }

    /// Returns the type at the top of the text.
    pub(super) fn parse(mut self) -> Result<TypeId, SchemaError> {
        let first_own = self.types.len();
        let root = self.any_type(&Json::parse(self.text)?, &"".into())?;
        if let Some((name, position)) = self.undefined().next() {
            return Err(SchemaError::at(self.text, *position, undefined_message(name)));
        }
        self.check_redefinitions()?;
        if self.checks == Checks::All {
            self.check_defaults(first_own)?;
        }
        Ok(root)
    }

    pub(super) fn needed_names(mut self) -> Result<Vec<String>, SchemaError> {
        self.any_type(&Json::parse(self.text)?, &"".into())?;
        // A misplaced keyword needs no reference, but the error that `parse` has for it.
        let needed = self.undefined().filter(|(name, _)| !is_complex_keyword(&name.simple));
        Ok(needed.map(|(name, _)| name.to_string()).collect())
    }

    fn undefined(&self) -> impl Iterator<Item = &(Name, usize)> {
        self.early_uses.iter().filter(|(name, _)| self.names[name].1 == NameState::Undefined)
    }

    /// Checks the types that are defined more than once. Two references may each contain the same type, and a schema
    /// may repeat a type that it also references.
    fn check_redefinitions(&self) -> Result<(), SchemaError> {
        for &(first, later, position) in &self.redefinitions {
            if print::identity(self.types, first)? != print::identity(self.types, later)? {
                let name = self.types[first].label();
                let message = format!(
                    "{name} already has another definition; write \"{name}\" to use that one, or give this one another name"
                );
                return Err(SchemaError::at(self.text, position, message));
            }
        }
        Ok(())
    }

    fn check_defaults(&self, first_own: TypeId) -> Result<(), SchemaError> {
        let mut encoder = Encoder::for_checks(self.types, self.text.len());
        for own in &self.types[first_own..] {
            let Kind::Record(record) = &own.kind else { continue };
            for field in &record.fields {
                let Some(default) = &field.default else { continue };
                if is_float(&self.types[field.type_id]) && default.as_str().and_then(encode::not_finite).is_some() {
                    continue;
                }
                encoder.value(field.type_id, default).map_err(|mismatch| {
                    let is_union = matches!(self.types[field.type_id].kind, Kind::Union(_));
                    let reason = match default.value {
                        Value::Null if !is_union => {
                            r#"null needs a union, as in "type": ["null", "string"]"#.to_owned()
                        }
                        _ => mismatch.to_string(),
                    };
                    self.error(default, format!("the default of the field {} is wrong: {reason}", field.name))
                })?;
            }
        }
        Ok(())
    }

    fn any_type(&mut self, json: &Json, namespace: &Namespace) -> Result<TypeId, SchemaError> {
        let keyword = match &json.value {
            Value::String(name) => return self.type_by_name(json, name, namespace),
            Value::Array(branches) => return self.union(branches, namespace),
            Value::Object(_) => self.type_keyword(json)?,
            Value::Null => return Err(self.error(json, "null is no type; write \"null\" in quotes")),
            _ => return Err(self.error(json, "this is no type; write a name in quotes, an object, or a union in [ ]")),
        };
        let kind = match (keyword, Kind::primitive(keyword)) {
            (_, Some(primitive)) => primitive,
            ("array", _) => Kind::Array(self.inner_type(self.member(json, "items", "array")?, namespace)?),
            ("map", _) => Kind::Map(self.inner_type(self.member(json, "values", "map")?, namespace)?),
            ("record" | "error" | "enum" | "fixed", _) => return self.definition(json, keyword, namespace),
            (name, _) => return self.type_by_name(json, name, namespace),
        };
        Ok(self.add(with_attributes(kind, None, json)))
    }

    fn type_keyword<'j>(&self, json: &'j Json) -> Result<&'j str, SchemaError> {
        let keyword = self.member(json, "type", "object")?;
        keyword.as_str().ok_or_else(|| {
            self.error(
                keyword,
                "only a field's \"type\" may be an object or a union; remove the object around this one",
            )
        })
    }

    /// Parses a nested type: that of a record's field, an array's items or a map's values. Fails if it is nested too
    /// deeply.
    fn inner_type(&mut self, json: &Json, namespace: &Namespace) -> Result<TypeId, SchemaError> {
        if self.depth == limits::NESTING {
            return Err(self.error(json, print::too_deep()));
        }
        self.depth += 1;
        let id = self.any_type(json, namespace)?;
        self.depth -= 1;
        Ok(id)
    }

    fn type_by_name(&mut self, json: &Json, text: &str, namespace: &Namespace) -> Result<TypeId, SchemaError> {
        if let Some(primitive) = Kind::primitive(text) {
            return Ok(self.add(Type::plain(primitive)));
        }
        self.check_length(json, text)?;
        if text.starts_with('.') {
            return Err(self.error(json, format!("the type {} starts with a dot; remove the dot", quote(text))));
        }

        // As in Java, a type without a namespace is found from within any namespace, once its definition has ended.
        let name = Name::new(text, namespace);
        for candidate in [&name, &Name::new(text, &"".into())] {
            if let Some((id, NameState::Complete)) = self.names.get(candidate) {
                return Ok(*id);
            }
        }
        if let Some((id, _)) = self.names.get(&name) {
            return Ok(*id);
        }
        let id = self.reserve(&name);
        self.names.insert(name.clone(), (id, NameState::Undefined));
        self.early_uses.push((name, json.position));
        Ok(id)
    }

    fn union(&mut self, items: &[Json], namespace: &Namespace) -> Result<TypeId, SchemaError> {
        let mut branches = Vec::new();
        let mut labels = HashSet::new();
        for item in items {
            if item.as_array().is_some() {
                return Err(self.error(item, "a union cannot be a branch of a union; merge the two"));
            }
            let branch = self.any_type(item, namespace)?;
            if let Some(label) = labels.replace(self.types[branch].label()) {
                return Err(
                    self.error(item, format!("the union has {label} twice; remove one, or wrap it in a record"))
                );
            }
            branches.push(branch);
        }
        Ok(self.add(Type::plain(Kind::Union(branches))))
    }

    /// Reads a record, an enum or a fixed. If the name has a definition already, it returns that one.
    fn definition(&mut self, json: &Json, keyword: &str, namespace: &Namespace) -> Result<TypeId, SchemaError> {
        let named = self.named(json, keyword, namespace)?;
        let name = named.name.clone();
        let (first, id) = match self.names.get(&name).copied() {
            Some((id, NameState::Undefined)) => (id, id),
            Some((first, _)) => (first, self.reserve(&name)),
            None => (self.types.len(), self.reserve(&name)),
        };
        if first == id {
            self.names.insert(name.clone(), (id, NameState::Open));
        } else {
            self.redefinitions.push((first, id, json.position));
        }

        let kind = match keyword {
            "enum" => self.enumeration(json)?,
            "fixed" => self.fixed(json)?,
            _ => self.record(json, keyword == "error", &name.namespace)?,
        };
        self.types[id] = Arc::new(with_attributes(kind, Some(named), json));
        self.names.insert(name, (first, NameState::Complete));
        Ok(first)
    }

    fn named(&self, json: &Json, keyword: &str, outer: &Namespace) -> Result<Box<Named>, SchemaError> {
        let place = self.member(json, "name", keyword)?;
        let namespace = json.get("namespace").and_then(Json::as_str).map_or_else(|| outer.clone(), Namespace::from);
        let name = Name::new(self.string(place, "a name")?, &namespace);
        self.check_name(place, &name.simple)?;
        if name.namespace.is_empty() && Kind::primitive(&name.simple).is_some() {
            return Err(self.error(place, format!("{name} is a primitive type; give the {keyword} another name")));
        }
        if !name.namespace.is_empty() && name.namespace != *outer {
            let place = if name.namespace == namespace { json.get("namespace").unwrap_or(place) } else { place };
            self.check_length(place, &name.namespace)?;
            self.check_namespace(place, &name.namespace)?;
        }

        let mut aliases = Vec::new();
        let mut seen = HashSet::new();
        for (place, text) in self.aliases(json)? {
            // Java prints ".Old" as "Old", so that is what clients read.
            let alias = Name::new(text.strip_prefix('.').unwrap_or(text), &name.namespace);
            self.check_name(place, &alias.simple)?;
            if seen.insert(alias.clone()) {
                aliases.push(alias);
            }
        }
        Ok(Box::new(Named { name, aliases, doc: optional_string(json, "doc") }))
    }

    fn aliases<'j>(&self, json: &'j Json) -> Result<Vec<(&'j Json, &'j str)>, SchemaError> {
        let mut aliases = Vec::new();
        let mut seen = HashSet::new();
        for place in json.get("aliases").map_or(Ok([].as_slice()), |list| self.array(list, "aliases"))? {
            let alias = self.string(place, "an alias")?;
            self.check_length(place, alias)?;
            if seen.insert(alias) {
                aliases.push((place, alias));
            }
        }
        Ok(aliases)
    }

    fn record(&mut self, json: &Json, is_error: bool, namespace: &Namespace) -> Result<Kind, SchemaError> {
        let mut record = Box::new(Record { fields: Vec::new(), indexes: HashMap::new(), is_error });
        for (index, item) in self.array(self.member(json, "fields", "record")?, "fields")?.iter().enumerate() {
            if item.as_object().is_none() {
                return Err(self.error(item, "this is no field; write an object with \"name\" and \"type\""));
            }
            let type_id = self.inner_type(self.member(item, "type", "field")?, namespace)?;
            let field = self.field(item, index, type_id)?;
            if record.indexes.insert(field.name.clone(), index).is_some() {
                return Err(self.error(item, format!("the record has the field {} twice; rename one", field.name)));
            }
            record.fields.push(field);
        }
        Ok(Kind::Record(record))
    }

    fn field(&self, json: &Json, index: usize, type_id: TypeId) -> Result<Field, SchemaError> {
        let place = self.member(json, "name", "field")?;
        let name = self.string(place, "a name")?;
        self.check_name(place, name)?;

        let mut json_key = String::from(if index == 0 { "" } else { "," });
        print_string(name, &mut json_key);
        json_key.push(':');

        let is_float = is_float(&self.types[type_id]);
        let default = match json.get("default") {
            Some(json) if is_float => Some(unquoted(json).unwrap_or(json.clone())),
            default => default.cloned(),
        };
        Ok(Field {
            name: name.to_owned(),
            json_key,
            type_id,
            default,
            doc: optional_string(json, "doc"),
            order: json.get("order").map_or(Ok(None), |order| self.order(order))?,
            aliases: self.aliases(json)?.into_iter().map(|(_, alias)| alias.to_owned()).collect(),
            attributes: attributes(json, |key| FIELD_KEYS.contains(&key)),
        })
    }

    fn order(&self, json: &Json) -> Result<Option<&'static str>, SchemaError> {
        match json.as_str().map(str::to_ascii_lowercase).as_deref() {
            Some("ascending") => Ok(None),
            Some("descending") => Ok(Some("descending")),
            Some("ignore") => Ok(Some("ignore")),
            _ => Err(self.error(json, "this is no order; write \"ascending\", \"descending\" or \"ignore\"")),
        }
    }

    fn enumeration(&self, json: &Json) -> Result<Kind, SchemaError> {
        let mut symbols = Vec::new();
        let mut indexes = HashMap::new();
        for place in self.array(self.member(json, "symbols", "enum")?, "symbols")? {
            let symbol = self.string(place, "a symbol")?;
            self.check_name(place, symbol)?;
            if indexes.insert(symbol.to_owned(), symbols.len()).is_some() {
                return Err(self.error(place, format!("the enum has the symbol {symbol} twice; remove one")));
            }
            symbols.push(symbol.to_owned());
        }

        if let Some(place) = json.get("default")
            && let Some(default) = place.as_str().filter(|default| !indexes.contains_key(*default))
        {
            let message = format!("the default {} is no symbol of the enum; choose one that is", quote(default));
            return Err(self.error(place, message));
        }
        Ok(Kind::Enum(Box::new(Enum { symbols, indexes, default: optional_string(json, "default") })))
    }

    fn fixed(&self, json: &Json) -> Result<Kind, SchemaError> {
        let place = self.member(json, "size", "fixed")?;
        let size = place.as_number().and_then(|number| usize::try_from(number.parse::<i32>().ok()?).ok());
        size.map(Kind::Fixed)
            .ok_or_else(|| self.error(place, "this is no size; write a whole number of bytes, such as 16"))
    }

    fn add(&mut self, new: Type) -> TypeId {
        self.types.push(Arc::new(new));
        self.types.len() - 1
    }

    /// Adds a placeholder type that has only a name. Its definition replaces it later.
    fn reserve(&mut self, name: &Name) -> TypeId {
        let named = Box::new(Named { name: name.clone(), aliases: Vec::new(), doc: None });
        self.add(Type { named: Some(named), ..Type::plain(Kind::Null) })
    }

    fn check_name(&self, place: &Json, name: &str) -> Result<(), SchemaError> {
        self.check_length(place, name)?;
        if self.checks == Checks::Syntax || name::is_valid(name) {
            return Ok(());
        }
        Err(self.error(place, format!("{} is no name; use letters, digits and _, and no digit first", quote(name))))
    }

    fn check_namespace(&self, place: &Json, namespace: &str) -> Result<(), SchemaError> {
        if self.checks == Checks::Syntax || name::is_valid_namespace(namespace) {
            return Ok(());
        }
        Err(self.error(
            place,
            format!("{} is no namespace; use letters, digits, _, - and $ between the dots", quote(namespace)),
        ))
    }

    fn check_length(&self, place: &Json, name: &str) -> Result<(), SchemaError> {
        let length = name.len();
        let limit = limits::AVRO_NAME_BYTES;
        if length <= limit {
            return Ok(());
        }
        Err(self.error(place, format!("the name has {length} bytes, and the limit is {limit}; make it shorter")))
    }

    fn member<'j>(&self, json: &'j Json, key: &str, owner: &str) -> Result<&'j Json, SchemaError> {
        json.get(key).ok_or_else(|| self.error(json, format!("the {owner} has no \"{key}\"; add that key")))
    }

    fn string<'j>(&self, json: &'j Json, what: &str) -> Result<&'j str, SchemaError> {
        json.as_str().ok_or_else(|| self.error(json, format!("{what} must be a string; write it in quotes")))
    }

    fn array<'j>(&self, json: &'j Json, key: &str) -> Result<&'j [Json], SchemaError> {
        json.as_array().ok_or_else(|| self.error(json, format!("\"{key}\" must be an array; write it in [ ]")))
    }

    fn error(&self, json: &Json, message: impl Into<String>) -> SchemaError {
        SchemaError::at(self.text, json.position, message)
    }
}

fn with_attributes(kind: Kind, named: Option<Box<Named>>, json: &Json) -> Type {
    let is_enum = matches!(kind, Kind::Enum(_));
    let attributes = attributes(json, |key| TYPE_KEYS.contains(&key) || (is_enum && key == "default"));
    Type { logical: Logical::parse(&kind, json), named, attributes, ..Type::plain(kind) }
}

fn attributes(json: &Json, is_reserved: impl Fn(&str) -> bool) -> Attributes {
    json.as_object().unwrap_or_default().iter().filter(|(key, _)| !is_reserved(key)).cloned().collect()
}

/// Returns the string under a key. As in Java, a value of another type is ignored.
fn optional_string(json: &Json, key: &str) -> Option<String> {
    json.get(key)?.as_str().map(str::to_owned)
}

/// Whether the type is a float or a double, whose default may be in quotes, such as `"NaN"` or `"1.5"`.
fn is_float(field_type: &Type) -> bool {
    matches!(field_type.kind, Kind::Float | Kind::Double)
}

/// Converts a JSON string such as `"1.5"` to a JSON number. Returns `None` unless it contains a finite number.
fn unquoted(json: &Json) -> Option<Json> {
    let text = json.as_str()?.trim();
    let number = text.strip_suffix(['f', 'F', 'd', 'D']).unwrap_or(text).parse::<f64>().ok()?;
    number.is_finite().then(|| Json { position: json.position, value: Value::Number(format!("{number:e}")) })
}

fn is_complex_keyword(name: &str) -> bool {
    matches!(name, "record" | "enum" | "fixed" | "array" | "map")
}

fn undefined_message(name: &Name) -> String {
    let simple = &name.simple;
    if is_complex_keyword(simple) {
        return format!("{simple} needs an object of its own; write {{\"type\": \"{simple}\", …}} here");
    }
    let primitive = match simple.to_ascii_lowercase().as_str() {
        "integer" => "int".to_owned(),
        "bool" => "boolean".to_owned(),
        "number" => "double".to_owned(),
        lowercase => lowercase.to_owned(),
    };
    let advice = match Kind::primitive(&primitive) {
        Some(_) => format!("write \"{primitive}\""),
        None => "define it, or add a reference to a schema that does".to_owned(),
    };
    format!("the type {name} is not defined; {advice}")
}

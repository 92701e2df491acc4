//! Whether a schema accepts a value.

use std::collections::HashSet;
use std::ptr;

use serde_json::{Map, Number, Value};

use super::graph::{ABSENT, Id, Kind, Limit, Rule, Subschema};
use super::pattern::{self, Pattern};
use super::values::{Types, canonical, is_multiple, short};
use crate::{RecordError, limits};

/// Why validation stopped without deciding whether the record is valid.
pub(super) enum Stop<'a> {
    Steps,
    Depth,
    Pattern(&'a Pattern, &'static str),
    Unknown(&'a Kind),
}

pub(super) struct Validator<'a> {
    pub steps_left: usize,
    depth_left: usize,
    /// The latest failure. It is formatted only if it decides the result, since branches of unions fail all the time.
    failure: Option<Failure<'a>>,
}

#[derive(Clone, Copy)]
struct Failure<'a> {
    value: *const Value,
    schema: Subschema<'a>,
    /// The rule that failed; `None` if the value's type is wrong.
    rule: Option<&'a Rule>,
}

type Verdict<'a> = Result<bool, Stop<'a>>;

/// For each property or item of a value, whether a keyword has evaluated it. Empty if no `unevaluated…` keyword asks.
type Evaluated = [bool];

pub(super) fn record(schema: Subschema<'_>, record: &Value, bytes: usize) -> Result<(), RecordError> {
    let steps = limits::VALIDATION_STEPS + bytes * limits::VALIDATION_STEPS_PER_BYTE;
    let mut validator = Validator::new(steps, limits::VALIDATION_DEPTH);
    Err(RecordError(match validator.accepts(schema, record) {
        Ok(true) => return Ok(()),
        Ok(false) => validator.failure.expect("a rejection notes its reason").describe(record),
        Err(Stop::Steps) => {
            format!("checking its {bytes} bytes takes more than {steps} steps; make the schema simpler")
        }
        Err(Stop::Depth) => {
            format!(
                "checking it leads through more than {} subschemas; make the schema simpler",
                limits::VALIDATION_DEPTH
            )
        }
        Err(Stop::Pattern(pattern, reason)) => {
            format!("the pattern {:?} cannot be checked, because {reason}; change the schema", short(&pattern.text))
        }
        Err(Stop::Unknown(kind)) => format!("the keyword {kind} cannot be checked; change the schema"),
    }))
}

impl<'a> Validator<'a> {
    pub(super) fn new(steps: usize, depth: usize) -> Validator<'a> {
        Validator { steps_left: steps, depth_left: depth, failure: None }
    }

    pub(super) fn accepts(&mut self, schema: Subschema<'a>, value: &Value) -> Verdict<'a> {
        self.node(schema, value, &mut [])
    }

    fn take(&mut self, steps: usize) -> Result<(), Stop<'a>> {
        self.steps_left = self.steps_left.checked_sub(steps).ok_or(Stop::Steps)?;
        Ok(())
    }

    /// Validates a value against a schema. Adds to `evaluated` only if the schema accepts it.
    fn node(&mut self, schema: Subschema<'a>, value: &Value, evaluated: &mut Evaluated) -> Verdict<'a> {
        let types = Types::of(value);
        let rules = &schema.node.rules;
        self.take(1 + rules.len())?;
        if !schema.node.types.overlaps(types) {
            self.failure = Some(Failure { value, schema, rule: None });
            return Ok(false);
        }
        if self.depth_left == 0 {
            return Err(Stop::Depth);
        }

        let asks =
            rules.last().is_some_and(|rule| matches!(rule.kind, Kind::UnevaluatedProperties | Kind::UnevaluatedItems));
        let mut own = vec![false; if asks { parts(value).len() } else { evaluated.len() }];
        self.take(own.len())?;
        for rule in rules.iter().filter(|rule| rule.kind.types().overlaps(types)) {
            self.failure = None;
            self.depth_left -= 1;
            let is_kept = self.rule(schema, rule, value, &mut own)?;
            self.depth_left += 1;
            if !is_kept {
                self.failure.get_or_insert(Failure { value, schema, rule: Some(rule) });
                return Ok(false);
            }
        }
        evaluated.iter_mut().zip(own).for_each(|(outer, own)| *outer |= own);
        Ok(true)
    }

    /// Validates a value against one rule. On failure, `self.failure` is the reason within a subschema, or `None` if
    /// the rule itself is the reason.
    fn rule(&mut self, schema: Subschema<'a>, rule: &'a Rule, value: &Value, evaluated: &mut Evaluated) -> Verdict<'a> {
        let child = |index: usize| schema.at(rule.schemas[index]);
        match (&rule.kind, value) {
            (Kind::Properties { .. }, Value::Object(members)) => self.properties(schema, rule, members, evaluated),
            (Kind::Items | Kind::UnevaluatedItems | Kind::UnevaluatedProperties, _) => {
                self.each_part(schema, rule, value, evaluated)
            }
            (Kind::Contains { min, max }, Value::Array(items)) => {
                let count = self.count(child(0), items, evaluated)?;
                Ok(count >= *min && max.is_none_or(|max| count <= max))
            }
            (Kind::PropertyNames, Value::Object(members)) => self.property_names(child(0), members),
            (Kind::Dependency(name), Value::Object(members)) => {
                self.take(rule.bytes / 256)?;
                Ok(!members.contains_key(name) || self.node(child(0), value, evaluated)?)
            }
            (Kind::AllOf, _) => {
                for id in &rule.schemas {
                    if !self.node(schema.at(*id), value, evaluated)? {
                        return Ok(false);
                    }
                }
                Ok(true)
            }
            (Kind::AnyOf | Kind::OneOf, _) => self.branches(schema, rule, value, evaluated),
            (Kind::Not, _) => {
                let is_accepted = self.accepts(child(0), value)?;
                self.failure = None;
                Ok(!is_accepted)
            }
            (Kind::If, _) => {
                let branch = if self.node(child(0), value, evaluated)? { 1 } else { 2 };
                self.node(child(branch), value, evaluated)
            }
            _ => self.rule_without_schemas(rule, value),
        }
    }

    fn rule_without_schemas(&mut self, rule: &'a Rule, value: &Value) -> Verdict<'a> {
        Ok(match (&rule.kind, value) {
            (Kind::Values(values), _) => values.contains_key(&self.canonical(value)?),
            (Kind::Limit(limit), _) => {
                self.take(value.as_str().map_or(0, |text| text.len() / 64))?;
                limit.allows(&measure(value))
            }
            (Kind::MultipleOf(divisor), Value::Number(number)) => {
                self.take(16)?;
                is_multiple(number, divisor)
            }
            (Kind::Pattern(pattern), Value::String(text)) => self.matches(pattern, text)?,
            (Kind::UniqueItems, Value::Array(items)) => {
                let texts: HashSet<_> = items.iter().map(|item| self.canonical(item)).collect::<Result<_, _>>()?;
                texts.len() == items.len()
            }
            (Kind::Required(names), Value::Object(members)) => {
                let present = names.iter().take_while(|name| members.contains_key(*name)).count();
                self.take(present + rule.bytes / 256)?;
                present == names.len()
            }
            (Kind::Unknown(_), _) => return Err(Stop::Unknown(&rule.kind)),
            _ => true,
        })
    }

    fn canonical(&mut self, value: &Value) -> Result<String, Stop<'a>> {
        let text = canonical(value);
        self.take(2 + text.len() / if value.is_string() { 16 } else { 2 })?;
        Ok(text)
    }

    fn matches(&mut self, pattern: &'a Pattern, text: &str) -> Verdict<'a> {
        let tree = pattern.tree.as_ref().map_err(|reason| Stop::Pattern(pattern, reason))?;
        pattern::matches(tree, text, &mut self.steps_left).ok_or(Stop::Steps)
    }

    fn properties(
        &mut self,
        schema: Subschema<'a>,
        rule: &'a Rule,
        members: &Map<String, Value>,
        evaluated: &mut Evaluated,
    ) -> Verdict<'a> {
        // Plain values come first: one of them usually tells that this is the wrong branch of a union.
        for nested in [false, true] {
            for (index, (name, value)) in members.iter().enumerate() {
                if nested != (value.is_object() || value.is_array()) {
                    continue;
                }
                for id in self.schemas_of_property(rule, name)? {
                    if !self.accepts(schema.at(id), value)? {
                        return Ok(false);
                    }
                    mark(evaluated, index);
                }
            }
            self.take(members.len() / 4)?;
        }
        Ok(true)
    }

    /// Returns the subschemas that a rule of the kind `Properties` applies to the property with this name.
    pub(super) fn schemas_of_property(&mut self, rule: &'a Rule, name: &str) -> Result<Vec<Id>, Stop<'a>> {
        self.take(1 + name.len() / 64)?;
        let mut schemas = Vec::from_iter(rule.property(name));
        for (pattern, id) in rule.patterns() {
            if self.matches(pattern, name)? {
                schemas.push(id);
            }
        }
        if schemas.is_empty() && rule.rest() != ABSENT {
            schemas.push(rule.rest());
        }
        Ok(schemas)
    }

    fn each_part(
        &mut self,
        schema: Subschema<'a>,
        rule: &Rule,
        value: &Value,
        evaluated: &mut Evaluated,
    ) -> Verdict<'a> {
        for (index, part) in parts(value).enumerate() {
            let id = rule.item(index);
            if id == ABSENT {
                break;
            }
            let is_done = rule.kind != Kind::Items && evaluated.get(index) == Some(&true);
            if !is_done && !self.accepts(schema.at(id), part)? {
                return Ok(false);
            }
            mark(evaluated, index);
        }
        Ok(true)
    }

    fn count(&mut self, schema: Subschema<'a>, items: &[Value], evaluated: &mut Evaluated) -> Result<u64, Stop<'a>> {
        let mut count = 0;
        for (index, item) in items.iter().enumerate() {
            if self.accepts(schema, item)? {
                count += 1;
                mark(evaluated, index);
            }
        }
        self.failure = None;
        Ok(count)
    }

    fn property_names(&mut self, schema: Subschema<'a>, members: &Map<String, Value>) -> Verdict<'a> {
        for name in members.keys() {
            self.take(1 + name.len() / 64)?;
            if !self.accepts(schema, &name.as_str().into())? {
                self.failure = None;
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn branches(
        &mut self,
        schema: Subschema<'a>,
        rule: &Rule,
        value: &Value,
        evaluated: &mut Evaluated,
    ) -> Verdict<'a> {
        let mut fitting = 0;
        let mut of_its_type = 0;
        let mut failure = None;
        for branch in rule.schemas.iter().map(|id| schema.at(*id)) {
            if self.node(branch, value, evaluated)? {
                fitting += 1;
            } else if branch.node.types.overlaps(Types::of(value)) {
                of_its_type += 1;
                failure = self.failure;
            }
            if fitting > 0 && rule.kind == Kind::AnyOf && evaluated.is_empty() {
                break;
            }
        }
        // If one branch alone has the value's type, its reason says more than "no branch fits".
        self.failure = if fitting == 0 && of_its_type == 1 { failure } else { None };
        Ok(fitting == 1 || (fitting > 1 && rule.kind == Kind::AnyOf))
    }
}

impl Failure<'_> {
    /// Describes the failure without quoting the value, since the text may reach a log.
    fn describe(&self, record: &Value) -> String {
        let (path, value) = find(record, self.value).expect("the value is in the record");
        let what = match (self.rule.map(|rule| &rule.kind), self.schema.node.types) {
            (None, Types::NONE) => "the schema does not allow it".to_owned(),
            (None, types) => format!("it is of type {}, and the schema needs {types}", Types::of(value)),
            (Some(Kind::Required(names)), _) => {
                let name = names.iter().find(|name| value.get(name).is_none()).expect("a property is missing");
                format!("the required property {:?} is missing", short(name))
            }
            (Some(Kind::AnyOf), _) => "it fits no branch of anyOf".to_owned(),
            (Some(Kind::OneOf), _) => "it does not fit exactly one branch of oneOf".to_owned(),
            (Some(kind @ Kind::Limit(Limit { types, .. })), _) if *types != Types::NUMBER => {
                format!("its length is {}, and the schema has {kind}", measure(value))
            }
            (Some(kind), _) => format!("it does not keep the schema's {kind}"),
        };
        format!("${path}: {what}")
    }
}

/// Finds the JSON value at a memory address within a record, and returns it with its path.
fn find(value: &Value, address: *const Value) -> Option<(String, &Value)> {
    match value {
        _ if ptr::eq(value, address) => Some((String::new(), value)),
        Value::Array(items) => items
            .iter()
            .enumerate()
            .find_map(|(index, item)| find(item, address).map(|(path, value)| (format!("[{index}]{path}"), value))),
        Value::Object(members) => members.iter().find_map(|(name, member)| {
            find(member, address).map(|(path, value)| (format!(".{}{path}", short(name).escape_debug()), value))
        }),
        _ => None,
    }
}

fn parts(value: &Value) -> Box<dyn ExactSizeIterator<Item = &Value> + '_> {
    match value {
        Value::Object(members) => Box::new(members.values()),
        _ => Box::new(value.as_array().map_or(&[][..], Vec::as_slice).iter()),
    }
}

/// Returns what a [`Limit`] is compared with: the number itself, or the length of a string, array or object.
fn measure(value: &Value) -> Number {
    match value {
        Value::Number(number) => number.clone(),
        Value::String(text) => text.chars().count().into(),
        _ => parts(value).len().into(),
    }
}

fn mark(evaluated: &mut Evaluated, index: usize) {
    if let Some(is_evaluated) = evaluated.get_mut(index) {
        *is_evaluated = true;
    }
}

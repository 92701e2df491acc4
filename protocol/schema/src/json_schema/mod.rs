//! JSON Schema, drafts 4 to 2020-12.
//!
//! A schema and its references become one graph of nodes, in which the drafts no longer differ. Validation and comparison walk
//! that graph and count their steps, so that no schema can keep them busy.

mod compare;
mod documents;
mod graph;
mod keywords;
mod outline;
mod pattern;
mod problems;
mod record;
mod same;
#[cfg(test)]
mod tests;
mod validate;
mod values;
mod writer;

use self::graph::Graph;
use crate::json::{Json, Value};
use crate::outline::{Outline, TooLarge, Walk};
use crate::{Checks, Form, Policy, Problem, RecordError, Role, SchemaError, Source, Steps};

#[derive(Debug)]
pub(crate) struct JsonSchema {
    stored: String,
    title: Option<String>,
    graph: Graph,
}

pub(crate) fn needed_names(text: &str) -> Result<Vec<String>, SchemaError> {
    keywords::needed_names(&documents::parse(text, &[])?)
}

impl JsonSchema {
    pub(crate) fn parse(text: &str, references: &[Source<'_>], checks: Checks) -> Result<Self, SchemaError> {
        let documents = documents::parse(text, references)?;
        let mut graph = keywords::read(&documents, checks)?;
        if let Some(first) = references.first() {
            graph.share_nodes(first.name);
        }

        let json = &documents[0].json;
        let title = json.get("title").and_then(Json::as_str).map(str::to_owned);
        Ok(JsonSchema { stored: printed(json), title, graph })
    }

    pub(crate) fn print(&self, form: Form) -> Result<String, SchemaError> {
        if !matches!(form, Form::Normalized | Form::Unordered) {
            return Ok(self.stored.clone());
        }
        let mut json = Json::parse(&self.stored)?;
        sort_keys(&mut json);
        Ok(printed(&json))
    }

    pub(crate) fn compare(
        &self,
        old: &Self,
        role: Role,
        policy: Policy,
        steps: &mut Steps,
    ) -> Result<Vec<Problem>, SchemaError> {
        let (writer, reader) = if role == Role::Reader { (old, self) } else { (self, old) };
        compare::compare(writer.graph.root(), reader.graph.root(), role, policy, steps)
    }

    pub(crate) fn decode(&self, payload: &[u8], json: &mut Vec<u8>) -> Result<(), RecordError> {
        record::append_on_one_line(record::text(payload)?, json);
        Ok(())
    }

    pub(crate) fn outline(&self, walk: &mut Walk) -> Result<Outline, TooLarge> {
        outline::of_any(&[self.graph.root()], walk)
    }

    pub(crate) fn validate(&self, payload: &[u8]) -> Result<(), RecordError> {
        let text = record::text(payload)?;
        validate::record(self.graph.root(), &record::parse(text)?, text.len())
    }

    pub(crate) fn encode(&self, json: &str, payload: &mut Vec<u8>) -> Result<(), RecordError> {
        let start = payload.len();
        self.decode(json.as_bytes(), payload)?;
        self.validate(&payload[start..])
    }

    pub(crate) fn name(&self) -> Option<&str> {
        self.title.as_deref()
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.stored.len() + self.graph.memory_bytes()
    }
}

fn printed(json: &Json) -> String {
    let mut text = String::new();
    json.print(&mut text);
    text
}

/// Sorts the keys of objects as Java does, by UTF-16 units.
fn sort_keys(json: &mut Json) {
    match &mut json.value {
        Value::Array(items) => items.iter_mut().for_each(sort_keys),
        Value::Object(members) => {
            members.sort_by(|(first, _), (other, _)| first.encode_utf16().cmp(other.encode_utf16()));
            members.iter_mut().for_each(|(_, value)| sort_keys(value));
        }
        _ => {}
    }
}

//! Generates `Message::errors`, which lists the error codes of a response with their topics and partitions.

use crate::spec::{Field, Kind, Message};

const ERROR: &str = "crate::message::ResponseError";

/// Returns the method for a message, or nothing if the message is a request or has no error code.
pub(crate) fn method(message: &Message) -> String {
    let body = statements(message, &message.fields, false);
    if message.is_request || body.is_empty() {
        return String::new();
    }
    format!(
        "fn errors(&self) -> Vec<{ERROR}<'_>> {{\nlet mut errors = Vec::new();\nlet place = {ERROR}::default();\n\
         let value = self;\n{body}errors\n}}\n"
    )
}

/// Returns the statements that collect the errors of the struct `value`, or nothing if it can have none.
fn statements(message: &Message, fields: &[Field], is_topic: bool) -> String {
    let mut checks = String::new();
    for field in fields {
        let value = format!("value.{}", field.name);
        match &field.kind {
            Kind::I16 if field.name.ends_with("error_code") => {
                checks += &format!("if {value} != 0 {{\nerrors.push({ERROR} {{ code: {value}, ..place }});\n}}\n");
            }
            Kind::Struct(name) => {
                let common = message.structs.iter().find(|common| common.name == *name);
                let inner_fields = common.map_or(&field.fields, |common| &common.fields);
                let inner = statements(message, inner_fields, name.contains("Topic"));
                let items = match (field.array, field.nullable.is_some()) {
                    (true, true) => format!("{value}.iter().flatten()"),
                    (false, false) => format!("[&{value}]"),
                    _ => format!("{value}.iter()"),
                };
                if !inner.is_empty() {
                    checks += &format!("for value in {items} {{\n{inner}}}\n");
                }
            }
            _ => {}
        }
    }
    if checks.is_empty() {
        return checks;
    }

    let known: String = fields.iter().filter_map(|field| place(field, is_topic)).collect();
    if known.is_empty() { checks } else { format!("let place = {ERROR} {{ {known}..place }};\n{checks}") }
}

/// Returns the field of `ResponseError` that this field sets, if it names a topic or a partition.
fn place(field: &Field, is_topic: bool) -> Option<String> {
    let name = field.name.as_str();
    let names_topic = matches!(name, "topic" | "topic_name") || (is_topic && name == "name");
    let names_partition = matches!(name, "partition" | "partition_index" | "partition_id" | "index");
    match &field.kind {
        _ if field.array => None,
        Kind::String if names_topic && field.nullable.is_some() => {
            Some(format!("topic: value.{name}.as_deref().unwrap_or_default(), "))
        }
        Kind::String if names_topic => Some(format!("topic: value.{name}.as_str(), ")),
        Kind::Uuid if name == "topic_id" => Some("topic_id: value.topic_id, ".to_owned()),
        Kind::I32 if names_partition => Some(format!("partition: Some(value.{name}), ")),
        _ => None,
    }
}

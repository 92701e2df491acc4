//! The schemas of fields that hold the name of an enum's variant. The enums belong to crates without `schemars`.

use std::borrow::Cow;

use highwater_client::admin::{DeliveryState, NodeMode, Operation, Severity};
use highwater_schema::Format;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

use crate::mirror;

/// The name of a [`DeliveryState`]. It is a type, so that the console can import it.
pub(crate) struct DeliveryStateName;

impl JsonSchema for DeliveryStateName {
    fn schema_name() -> Cow<'static, str> {
        "DeliveryState".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        use DeliveryState::{BackingOff, Blocked, Delivering, Paused, Stopped, Unknown};
        one_of(&[Delivering, Paused, Unknown, BackingOff, Blocked, Stopped].map(DeliveryState::name))
    }
}

pub(crate) fn compatibility(_: &mut SchemaGenerator) -> Schema {
    one_of(&["NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"])
}

pub(crate) fn node_mode(_: &mut SchemaGenerator) -> Schema {
    one_of(&[NodeMode::Joining, NodeMode::Active, NodeMode::Drained, NodeMode::Leaving].map(NodeMode::name))
}

pub(crate) fn operations(_: &mut SchemaGenerator) -> Schema {
    let names: Vec<&str> = Operation::ALL.iter().map(|operation| operation.name()).collect();
    json_schema!({ "type": "array", "items": one_of(&names) })
}

pub(crate) fn schema_format(_: &mut SchemaGenerator) -> Schema {
    one_of(&Format::ALL.map(Format::name))
}

pub(crate) fn severity(_: &mut SchemaGenerator) -> Schema {
    one_of(&[Severity::Info, Severity::Warning, Severity::Blocking].map(mirror::severity))
}

fn one_of(names: &[&str]) -> Schema {
    json_schema!({ "type": "string", "enum": names })
}

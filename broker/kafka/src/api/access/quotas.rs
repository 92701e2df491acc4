//! Quotas: DescribeClientQuotas (key 48), AlterClientQuotas (49). The controller decides about changes.

use std::collections::BTreeMap;

use highwater_core::controller::requests;
use highwater_core::controller::security::quotas::{Entity, Name, QuotaKey, Rate, address_name};
use highwater_core::rejection::Rejection;
use highwater_protocol::acl::Operation;
use highwater_protocol::acl_host::parse_address;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_client_quotas_request::{self as asked, OpData};
use highwater_protocol::message::describe_client_quotas_request::ComponentData;
use highwater_protocol::message::describe_client_quotas_response::{EntityData, EntryData, ValueData};
use highwater_protocol::message::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, DescribeClientQuotasRequest, DescribeClientQuotasResponse,
    alter_client_quotas_response as altered,
};
use highwater_services::base::actions::Actions;
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::security::access::Resource;

use crate::api::request::changes::{Change, ChangeRequest, change};
use crate::api::request::errors::{controller_error_code, reserve_list};
use crate::api::request::rights::missing_right;
use crate::api::request::{Answer, RequestContext};

/// Which quota entities of one type a DescribeClientQuotas filter matches.
enum NameFilter {
    Exactly(Name),
    /// Matches every named entity, and the default entity.
    All,
}

pub(crate) fn describe(context: &RequestContext, request: DescribeClientQuotasRequest, _: &mut Actions) -> Answer {
    context.respond_broad(move |context| describe_response(find_quotas(context, &request)))
}

fn find_quotas(context: &RequestContext, request: &DescribeClientQuotasRequest) -> Result<Vec<EntryData>, Rejection> {
    check(context, Operation::DescribeConfigs)?;
    let filter = parse_filter(&request.components)?;
    let image = context.server.image();
    let found = || image.security.quotas.iter().filter(|(entity, _)| fits(&filter, request.strict, entity));

    let bytes = found().map(|(entity, _)| listed_bytes(entity)).sum();
    let _reserved = reserve_list(bytes, "too many quotas for one request: filter them by user or client id")?;
    Ok(found().map(|(entity, values)| entry(entity, values)).collect())
}

/// Estimates the memory that a quota entity and its values take in a response, counting both the decoded and the
/// encoded form.
fn listed_bytes(entity: &Entity) -> usize {
    const FIXED_BYTES: usize = 640;
    const COPIES: usize = 3;
    let names = entity.parts().filter_map(|(_, name)| name.as_option());
    FIXED_BYTES + COPIES * names.map(|name| name.len()).sum::<usize>()
}

fn describe_response(described: Result<Vec<EntryData>, Rejection>) -> DescribeClientQuotasResponse {
    match described {
        Ok(entries) => DescribeClientQuotasResponse {
            error_message: Some(String::new()),
            entries: Some(entries),
            ..DescribeClientQuotasResponse::default()
        },
        Err(Rejection { code, message }) => DescribeClientQuotasResponse {
            error_code: code.number(),
            error_message: Some(message),
            entries: None,
            ..DescribeClientQuotasResponse::default()
        },
    }
}

fn entry(entity: &Entity, values: &BTreeMap<QuotaKey, Rate>) -> EntryData {
    let mut entry = EntryData { entity: Vec::new(), values: Vec::new() };
    for (kind, name) in entity.parts() {
        entry.entity.push(EntityData { entity_type: kind.to_owned(), entity_name: name.as_option() });
    }
    for (key, rate) in values {
        entry.values.push(ValueData { key: key.name().to_owned(), value: rate.0 });
    }
    entry
}

/// Whether a quota entity has all components that a filter names and, if the filter is strict, no others.
fn fits(filter: &BTreeMap<&str, NameFilter>, is_strict: bool, entity: &Entity) -> bool {
    let parts: BTreeMap<&str, &Name> = entity.parts().collect();
    for (kind, name_filter) in filter {
        let Some(name) = parts.get(kind) else { return false };
        if let NameFilter::Exactly(expected) = name_filter
            && *name != expected
        {
            return false;
        }
    }
    !is_strict || parts.len() == filter.len()
}

fn parse_filter(components: &[ComponentData]) -> Result<BTreeMap<&str, NameFilter>, Rejection> {
    const EXACT: i8 = 0;
    const DEFAULT: i8 = 1;
    const SPECIFIED: i8 = 2;
    let invalid = |message: String| Err(Rejection::new(ErrorCode::InvalidRequest, message));
    let mut filter = BTreeMap::new();
    for ComponentData { entity_type, match_type, r#match: name } in components {
        if entity_type.is_empty() {
            return invalid("Invalid empty entity type.".to_owned());
        }
        if !["user", "client-id", "ip"].contains(&entity_type.as_str()) {
            return Err(Rejection::new(
                ErrorCode::UnsupportedVersion,
                format!("Unsupported entity type {entity_type}"),
            ));
        }
        let name_filter = match (*match_type, name) {
            (EXACT, Some(name)) => {
                let address = if entity_type == "ip" { parse_address(name).map(address_name) } else { None };
                NameFilter::Exactly(Name::Only(address.unwrap_or_else(|| name.clone())))
            }
            (DEFAULT, None) => NameFilter::Exactly(Name::Default),
            (SPECIFIED, None) => NameFilter::All,
            (EXACT, None) => {
                return invalid("Request specified MATCH_TYPE_EXACT, but set match string to null.".to_owned());
            }
            (DEFAULT | SPECIFIED, Some(_)) => {
                let kind = if *match_type == DEFAULT { "DEFAULT" } else { "SPECIFIED" };
                return invalid(format!("Request specified MATCH_TYPE_{kind}, but also specified a match string."));
            }
            (other, _) => return invalid(format!("Unknown match type {other}")),
        };
        if filter.insert(entity_type.as_str(), name_filter).is_some() {
            return invalid(format!("Entity type {entity_type} cannot appear more than once in the filter."));
        }
    }
    if filter.contains_key("ip") && filter.len() > 1 {
        return invalid(
            "Invalid entity filter component combination. IP filter component should not be used with user or clientId filter component."
                .to_owned(),
        );
    }
    Ok(filter)
}

pub(crate) fn alter(context: &RequestContext, request: AlterClientQuotasRequest, actions: &mut Actions) -> Answer {
    let entities: Vec<_> = request.entries.iter().map(named_entity).collect();
    if let Err(Rejection { code, message }) = check(context, Operation::AlterConfigs) {
        return context.respond(&alter_failed(entities, code, Some(message)));
    }
    let reply = context.server.cluster().ask_controller(requests::AlterQuotas(request), CONTROLLER_WAIT, actions);
    context.respond_later(async move {
        match reply.await {
            Ok(response) => response,
            Err(error) => alter_failed(entities, controller_error_code(&error), None),
        }
    })
}

fn alter_failed(
    entities: Vec<Vec<altered::EntityData>>,
    code: ErrorCode,
    message: Option<String>,
) -> AlterClientQuotasResponse {
    let mut entries = Vec::new();
    for entity in entities {
        entries.push(altered::EntryData { error_code: code.number(), error_message: message.clone(), entity });
    }
    AlterClientQuotasResponse { entries, ..AlterClientQuotasResponse::default() }
}

fn named_entity(change: &asked::EntryData) -> Vec<altered::EntityData> {
    let parts = change.entity.iter();
    let part = parts.map(|part| altered::EntityData {
        entity_type: part.entity_type.clone(),
        entity_name: part.entity_name.clone(),
    });
    part.collect()
}

fn check(context: &RequestContext, operation: Operation) -> Result<(), Rejection> {
    context.require(operation, Resource::Cluster).map_err(|code| Rejection::new(code, missing_right(operation)))
}

impl ChangeRequest for AlterClientQuotasRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        if self.validate_only {
            return Vec::new();
        }

        let changed = self.entries.iter().enumerate().map(|(at, entry)| {
            let resource = entry.entity.iter().map(entity_text).collect::<Vec<_>>().join(",");
            let detail = entry.ops.iter().map(operation_text).collect::<Vec<_>>().join(" ");
            let code = response.and_then(|response| Some(response.entries.get(at)?.error_code));
            change(resource, format!("quota {detail}"), code)
        });
        changed.collect()
    }
}

fn entity_text(entity: &asked::EntityData) -> String {
    format!("{}:{}", entity.entity_type, entity.entity_name.as_deref().unwrap_or("*"))
}

fn operation_text(op: &OpData) -> String {
    if op.remove { format!("remove {}", op.key) } else { format!("{}={}", op.key, op.value) }
}

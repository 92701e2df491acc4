//! Commands about users and ACLs.

use std::fmt::Write as _;

use highwater_core::controller::Request;
use highwater_core::controller::security::credentials::{Credential, CredentialEdit, ScramMechanism};
use highwater_core::controller::security::quotas::Name;
use highwater_core::controller::security::{ClusterSecret, SECRET_BYTES};
use highwater_protocol::acl::{Acl, Operation, PatternType, Permission, ResourceType, WILDCARD};
use highwater_protocol::message::alter_client_quotas_request::{EntityData, EntryData, OpData};
use highwater_protocol::message::create_acls_request::AclCreation;
use highwater_protocol::message::delete_acls_request::DeleteAclsFilter;
use highwater_protocol::message::import_users_request::{ImportedCredential, ImportedUser};
use highwater_protocol::message::{AlterClientQuotasRequest, CreateAclsRequest, DeleteAclsRequest, ImportUsersRequest};

use super::TestController;
use super::parse::name_of;
use crate::transcript::Command;

/// Runs a command of this file. Returns `None` if there is none of that name.
pub(super) fn run(bench: &mut TestController, command: &Command<'_>, parts: &[Command<'_>]) -> Option<String> {
    Some(match command.name {
        "acl" => {
            let creations = parts.iter().map(creation).collect();
            bench.decide(Request::CreateAcls(CreateAclsRequest { creations }))
        }
        "delete-acls" => {
            let filters = parts.iter().map(filter).collect();
            bench.decide(Request::DeleteAcls(DeleteAclsRequest { filters }))
        }
        "credential" => bench.decide(Request::AlterCredentials(parts.iter().map(edit).collect())),
        "import" => {
            let (replace, validate_only) = (command.has("replace"), command.has("validate-only"));
            let users = parts.iter().map(imported_user).collect();
            bench.decide(Request::ImportUsers(ImportUsersRequest { replace, validate_only, users }))
        }
        "quota" => {
            let entries = parts.iter().map(quota).collect();
            let validate_only = command.has("validate-only");
            bench.decide(Request::AlterQuotas(AlterClientQuotasRequest { entries, validate_only }))
        }
        "secret" => {
            let byte = parts[0].name.parse().expect("a byte");
            bench.decide(Request::CreateSecret(ClusterSecret([byte; SECRET_BYTES])))
        }
        "security" => image_text(bench),
        _ => return None,
    })
}

fn image_text(bench: &TestController) -> String {
    let image = bench.image();
    let security = &image.security;
    let secret = security.secret.as_ref().map_or("none".to_owned(), |secret| secret.0[0].to_string());
    let mut out = format!("epoch {} secret {secret}\n", security.epoch);
    for (user, credentials) in security.credentials.users() {
        for (mechanism, Credential { salt, iterations, since, .. }) in credentials {
            let (name, salt) = (mechanism.name(), String::from_utf8_lossy(salt));
            writeln!(out, "user {user} {name} salt {salt} iterations {iterations} since {since}").expect("prints");
        }
    }
    for Acl { resource_type, resource_name, pattern_type, principal, host, operation, permission } in
        security.acls.iter()
    {
        let pattern = if pattern_type == PatternType::Prefixed { "..." } else { "" };
        let resource = format!("{resource_type}:{resource_name}{pattern}");
        writeln!(out, "{permission} {principal} {operation} {resource} host {host}").expect("prints");
    }
    for (entity, values) in security.quotas.iter() {
        let part = |(kind, name): (&str, &Name)| format!("{kind}={}", name.as_option().unwrap_or("*".to_owned()));
        let parts: Vec<String> = entity.parts().map(part).collect();
        let values: Vec<String> = values.iter().map(|(key, rate)| format!("{}={}", key.name(), rate.0)).collect();
        writeln!(out, "quota of {}: {}", parts.join(" "), values.join(" ")).expect("prints");
    }
    out
}

/// One of Kafka's enums, by name or by number.
fn number<T>(text: &str, find: impl Fn(&str) -> Option<T>, number: impl Fn(T) -> i8) -> i8 {
    text.parse().unwrap_or_else(|_| number(find(text).unwrap_or_else(|| panic!("{text}: no such name"))))
}

/// `TYPE:NAME`, or `TYPE:PREFIX...`. Returns the numbers of both types, and the name.
fn resource(text: &str) -> (i8, i8, String) {
    let (kind, name) = text.split_once(':').expect("type:name");
    let (name, pattern) = name.strip_suffix("...").map_or((name, 3), |prefix| (prefix, 4));
    (number(kind, ResourceType::from_name, ResourceType::number), pattern, name_of(name))
}

fn permission(text: &str) -> i8 {
    number(text, Permission::from_name, Permission::number)
}

fn operation(text: &str) -> i8 {
    number(text, Operation::from_name, Operation::number)
}

/// `allow PRINCIPAL OPERATION RESOURCE [host=ADDRESS] [pattern=NUMBER]`.
fn creation(part: &Command<'_>) -> AclCreation {
    let (resource_type, pattern, resource_name) = resource(part.words[2]);
    AclCreation {
        resource_type,
        resource_name,
        resource_pattern_type: part.number("pattern").map_or(pattern, |number| i8::try_from(number).expect("a byte")),
        principal: part.words[0].to_owned(),
        host: part.value("host").unwrap_or(WILDCARD).to_owned(),
        operation: operation(part.words[1]),
        permission_type: permission(part.name),
    }
}

/// `RESOURCE` or `all`, and any of `permission=`, `principal=`, `operation=`, `host=`, `pattern=`.
fn filter(part: &Command<'_>) -> DeleteAclsFilter {
    let any = (1, 1, None);
    let named = |name| {
        let (kind, pattern, name) = resource(name);
        (kind, pattern, Some(name))
    };
    let (kind, pattern, name) = if part.name == "all" { any } else { named(part.name) };
    let text = |key| part.value(key).map(str::to_owned);
    DeleteAclsFilter {
        resource_type_filter: kind,
        resource_name_filter: name,
        pattern_type_filter: part.number("pattern").map_or(pattern, |number| i8::try_from(number).expect("a byte")),
        principal_filter: text("principal"),
        host_filter: text("host"),
        operation: part.value("operation").map_or(1, operation),
        permission_type: part.value("permission").map_or(1, permission),
    }
}

/// `TYPE=NAME,TYPE=NAME KEY=VALUE KEY=`. The name `*` is the default, and a key without a value is removed.
fn quota(part: &Command<'_>) -> EntryData {
    let entity = part.name.split(',').filter_map(|one| one.split_once('=')).map(|(kind, name)| EntityData {
        entity_type: kind.to_owned(),
        entity_name: (name != "*").then(|| name.to_owned()),
    });
    let operation = |(key, value): (&str, &str)| OpData {
        key: key.to_owned(),
        value: value.parse().unwrap_or_default(),
        remove: value.is_empty(),
    };
    let ops = part.words.iter().filter_map(|word| word.split_once('=')).map(operation).collect();
    EntryData { entity: entity.collect(), ops }
}

/// `USER 256|512|NUMBER [salt=TEXT] [iterations=NUMBER] [if-new]`, or `USER MECHANISM gone`.
fn edit(part: &Command<'_>) -> CredentialEdit {
    let mechanism = match part.words[0] {
        "256" => ScramMechanism::Sha256.number(),
        "512" => ScramMechanism::Sha512.number(),
        other => other.parse().expect("a mechanism"),
    };
    let credential = || Credential {
        salt: part.value("salt").unwrap_or("salt").into(),
        stored_key: b"stored".to_vec(),
        server_key: b"server".to_vec(),
        iterations: i32::try_from(part.number("iterations").unwrap_or(4096)).expect("a number"),
        since: 0,
    };
    CredentialEdit {
        user: name_of(part.name),
        mechanism,
        credential: (!part.has("gone")).then(credential),
        only_if_new: part.has("if-new"),
    }
}

/// `USER [256|512|1024]... [salt=TEXT] [iterations=NUMBER] [key-bytes=NUMBER]`
fn imported_user(part: &Command<'_>) -> ImportedUser {
    let credential = |mechanism: i32| {
        let key_bytes = part.number("key-bytes").unwrap_or((mechanism / 8).into());
        let key = vec![7; usize::try_from(key_bytes).expect("a length")];
        ImportedCredential {
            mechanism: i8::try_from(mechanism / 256).expect("a mechanism"),
            iterations: i32::try_from(part.number("iterations").unwrap_or(4096)).expect("a number"),
            salt: part.value("salt").unwrap_or("salt").to_owned().into(),
            stored_key: key.clone().into(),
            server_key: key.into(),
        }
    };
    let mechanisms = part.words.iter().filter_map(|word| word.parse().ok());
    ImportedUser { name: name_of(part.name), credentials: mechanisms.map(credential).collect() }
}

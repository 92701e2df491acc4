//! The words of `highwater acl`: users, operations and resources.

use std::borrow::Cow;

use clap::builder::NonEmptyStringValueParser;
use highwater_client::admin::{Acl, AclHost, CLUSTER, Operation, PatternType, Permission, ResourceType, WILDCARD};
use highwater_protocol::user_group::GROUP;

use crate::failure::Failure;

/// The prefix of Kafka's user principals, as in `User:orders`.
const USER: &str = "User:";

/// The arguments that name a user, operations and resources in the `acl` commands.
#[derive(clap::Args, Clone, Debug)]
pub(super) struct AccessArguments {
    /// Name of a user; `*` is all users, Group:NAME a group of users, and CN=NAME the holder of a certificate.
    #[arg(value_name = "USER", value_parser = NonEmptyStringValueParser::new())]
    pub(super) user: String,
    /// What the user wants to do: produce, consume, or Kafka's operations, separated by commas.
    #[arg(value_name = "OPERATION")]
    operations: String,
    /// Resources: topic:NAME, group:NAME, transactional-id:NAME or cluster. NAME may end in `*`.
    #[arg(required = true, value_name = "RESOURCE")]
    resources: Vec<Resource>,
}

impl AccessArguments {
    /// Returns every valid combination of the given operations and resources.
    pub(super) fn pairs(&self) -> Result<Vec<(Operation, &Resource)>, Failure> {
        pairs(&self.operations, &self.resources)
    }

    /// Returns the ACLs that allow or deny the given operations on the given resources to the user.
    pub(super) fn rules(&self, permission: Permission, host: AclHost) -> Result<Vec<Acl>, Failure> {
        rules(permission, &self.user, &self.operations, &self.resources, host)
    }
}

/// The resource of an ACL: one name, or all names with a prefix.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Resource {
    pub(super) kind: ResourceType,
    pub(super) name: String,
    pub(super) pattern: PatternType,
}

impl std::str::FromStr for Resource {
    type Err = String;

    /// Parses `topic:orders`, `topic:orders*`, `group:*` or `cluster`.
    fn from_str(text: &str) -> Result<Self, String> {
        let (kind, name) = text.split_once(':').unwrap_or((text, ""));
        let wrong = || "write topic:NAME, group:NAME, transactional-id:NAME or cluster; NAME may end in *".to_owned();
        // A subject has the ACLs of a topic, and may have any name.
        if kind.eq_ignore_ascii_case("subject") && name != WILDCARD && !may_name_topic(name) {
            return Ok(Self { kind: ResourceType::Topic, name: name.to_owned(), pattern: PatternType::Literal });
        }
        let kind = ResourceType::from_name(kind).ok_or_else(wrong)?;
        let (name, pattern) = match (kind, name.strip_suffix('*')) {
            (ResourceType::Cluster, _) if name.is_empty() || name == CLUSTER => (CLUSTER, PatternType::Literal),
            (ResourceType::Cluster, _) => return Err("there is only one cluster: write cluster".to_owned()),
            (_, _) if name.is_empty() => return Err(wrong()),
            (ResourceType::Topic, beginning) if !may_name_topic(beginning.unwrap_or(name)) => {
                return Err(format!(
                    "{name} names no topic: name each on its own, with * only at the end. For a subject with just this name, write subject:{name}"
                ));
            }
            (_, Some(beginning)) if !beginning.is_empty() => (beginning, PatternType::Prefixed),
            _ => (name, PatternType::Literal),
        };
        Ok(Self { kind, name: name.to_owned(), pattern })
    }
}

/// Whether a text may be the name of a topic or of a subject, and is not meant as a list or a pattern.
fn may_name_topic(text: &str) -> bool {
    !text.contains([',', '*', ' '])
}

impl std::fmt::Display for Resource {
    fn fmt(&self, to: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let kind = self.kind.name().to_lowercase().replace('_', "-");
        match (self.kind, self.pattern) {
            (ResourceType::Cluster, _) => to.write_str(&kind),
            (ResourceType::Topic, PatternType::Literal) if self.name != WILDCARD && !may_name_topic(&self.name) => {
                write!(to, "subject:{}", self.name)
            }
            (_, PatternType::Literal) => write!(to, "{kind}:{}", self.name),
            (_, PatternType::Prefixed) => write!(to, "{kind}:{}{WILDCARD}", self.name),
        }
    }
}

impl From<&Acl> for Resource {
    fn from(acl: &Acl) -> Self {
        Self { kind: acl.resource_type, name: acl.resource_name.clone(), pattern: acl.pattern_type }
    }
}

/// Returns the principal of a user or a group, as in `User:orders`.
pub(crate) fn principal(user: &str) -> String {
    if user.starts_with(USER) || user.starts_with(GROUP) { user.to_owned() } else { format!("{USER}{user}") }
}

/// Returns the user of a principal. A group keeps its prefix, and so does a user whose name looks like that of a group.
pub(crate) fn user(principal: &str) -> &str {
    principal.strip_prefix(USER).filter(|user| !user.starts_with(GROUP)).unwrap_or(principal)
}

/// Formats a `highwater acl` command for a message, with shell quoting so that the user can copy it.
pub(super) fn command(verb: &str, user: &str, operation: Operation, resource: &Resource, options: &str) -> String {
    let user = quoted(user);
    let resource = resource.to_string();
    format!("`highwater acl {verb} {user} {} {}{options}`", operation_name(operation), quoted(&resource))
}

/// Quotes a word for the shell if necessary, for example so that a `*` is not expanded.
pub(crate) fn quoted(word: &str) -> Cow<'_, str> {
    shlex::try_quote(word).unwrap_or(Cow::Borrowed(word))
}

/// Returns the name of an operation as it is typed.
pub(crate) fn operation_name(operation: Operation) -> String {
    operation.name().to_lowercase().replace('_', "-")
}

/// Returns every valid combination of the comma-separated `operations` and `resources`. Invalid combinations are
/// skipped, so `produce,consume topic:a group:b` works although nobody produces to a group. Fails if an operation or a
/// resource is in no valid combination.
pub(super) fn pairs<'a>(
    operations: &str,
    resources: &'a [Resource],
) -> Result<Vec<(Operation, &'a Resource)>, Failure> {
    let words: Vec<&str> = operations.split(',').map(str::trim).filter(|word| !word.is_empty()).collect();
    if words.is_empty() {
        return Err(Failure::Usage("name an operation, such as produce or consume".to_owned()));
    }
    for word in &words {
        fits_one(resources.iter().map(|resource| operation(word, resource.kind)))?;
    }
    for resource in resources {
        fits_one(words.iter().map(|word| operation(word, resource.kind)))?;
    }

    let mut pairs = Vec::new();
    for word in words {
        for resource in resources {
            if let Ok(operation) = operation(word, resource.kind) {
                pairs.push((operation, resource));
            }
        }
    }
    Ok(pairs)
}

/// Returns one ACL for each of the [`pairs`].
pub(crate) fn rules(
    permission: Permission,
    user: &str,
    operations: &str,
    resources: &[Resource],
    host: AclHost,
) -> Result<Vec<Acl>, Failure> {
    check_user(user).map_err(Failure::Usage)?;
    resources.iter().try_for_each(check_single).map_err(Failure::Usage)?;
    let mut acls = Vec::new();
    for (operation, resource) in pairs(operations, resources)? {
        acls.push(Acl {
            resource_type: resource.kind,
            resource_name: resource.name.clone(),
            pattern_type: resource.pattern,
            principal: principal(user),
            host: host.to_string(),
            operation,
            permission,
        });
    }
    acls.iter().try_for_each(Acl::check_with_groups).map_err(Failure::Usage)?;
    Ok(acls)
}

/// Rejects a user name that is almost certainly a mistake, because a DENY ACL for it would match nobody. A name with
/// the prefix `User:` is always accepted as it is.
pub(crate) fn check_user(user: &str) -> Result<(), String> {
    let kind = user.split_once(':').map(|(kind, _)| kind.to_lowercase());
    let is_of_certificate = user.contains('=');
    // A comma after a backslash is a part of a value, as in `O=Example\, Inc.`
    let has_spaced_parts = user.replace("\\,", "").contains(", ");
    let reason = match kind.as_deref() {
        _ if user.starts_with(USER) || user.starts_with(GROUP) || user == WILDCARD => return Ok(()),
        Some("user") => "leave out user:",
        Some("group") => "a group of users is Group:NAME, with a capital G",
        _ if user.trim() != user => "remove the spaces around it",
        _ if user.ends_with(WILDCARD) => "* stands for all users only on its own",
        _ if user.contains(',') && !is_of_certificate => "each ACL names one user",
        _ if has_spaced_parts && is_of_certificate => "the name in a certificate has no spaces after its commas",
        _ => return Ok(()),
    };
    Err(format!("{user:?} names no user: {reason}. If a user has just this name, write {:?}", principal(user)))
}

/// Rejects a comma-separated list such as `group:a,group:b`, which would otherwise be read as the name of a single
/// group.
fn check_single(resource: &Resource) -> Result<(), String> {
    match resource.name.split(',').skip(1).find(|rest| rest.contains(':') && rest.trim().parse::<Resource>().is_ok()) {
        Some(_) => Err(format!("{resource} would be one resource: write each on its own")),
        None => Ok(()),
    }
}

/// Succeeds if any of the results is `Ok`. If all are errors, returns the first as a usage error.
fn fits_one(mut tried: impl Iterator<Item = Result<Operation, String>>) -> Result<(), Failure> {
    match tried.next() {
        Some(Err(why)) if !tried.any(|other| other.is_ok()) => Err(Failure::Usage(why)),
        _ => Ok(()),
    }
}

fn operation(word: &str, kind: ResourceType) -> Result<Operation, String> {
    let simple = simple(kind);
    let of_kind = operations(kind);
    let meant = simple.iter().find(|(name, _)| name.eq_ignore_ascii_case(word)).map(|(_, operation)| *operation);
    let meant = meant.or_else(|| Operation::from_name(word));
    meant.filter(|operation| *operation == Operation::All || of_kind.contains(operation)).ok_or_else(|| {
        let known = simple.iter().map(|(name, _)| (*name).to_owned());
        let known: Vec<String> = known.chain(of_kind.iter().map(|allowed| operation_name(*allowed))).collect();
        let kind = kind.name().to_lowercase().replace('_', " ");
        format!("{word} is no operation on a {kind}: use {} or all", known.join(", "))
    })
}

/// Returns the shorthands (`produce`, `consume`) that apply to a resource type, each with the Kafka operation that it
/// stands for.
fn simple(kind: ResourceType) -> &'static [(&'static str, Operation)] {
    match kind {
        ResourceType::Topic => &[("produce", Operation::Write), ("consume", Operation::Read)],
        ResourceType::Group => &[("consume", Operation::Read)],
        ResourceType::TransactionalId => &[("produce", Operation::Write)],
        _ => &[],
    }
}

/// The operations that brokers check for a type of resource.
fn operations(kind: ResourceType) -> &'static [Operation] {
    use Operation::{
        Alter, AlterConfigs, ClusterAction, Create, CreateTokens, Delete, Describe, DescribeConfigs, DescribeTokens,
        IdempotentWrite, Read, TwoPhaseCommit, Write,
    };
    match kind {
        ResourceType::Topic => &[Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs],
        ResourceType::Group => &[Read, Delete, Describe, DescribeConfigs, AlterConfigs],
        ResourceType::Cluster => {
            &[Create, Alter, Describe, DescribeConfigs, AlterConfigs, ClusterAction, IdempotentWrite]
        }
        ResourceType::TransactionalId => &[Write, Describe, TwoPhaseCommit],
        ResourceType::DelegationToken => &[Describe],
        ResourceType::User => &[CreateTokens, DescribeTokens],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resources_are_written_as_they_are_read() {
        for text in [
            "topic:orders",
            "topic:orders*",
            "topic:*",
            "topic:shop/money.proto",
            "topic:https://shop/a.json",
            "subject:Order Line",
            "group:a:b",
            "transactional-id:x",
            "cluster",
        ] {
            assert_eq!(text.parse::<Resource>().expect(text).to_string(), text);
        }
        let prefix: Resource = "TOPIC:orders*".parse().expect("a resource");
        assert_eq!((prefix.name.as_str(), prefix.pattern), ("orders", PatternType::Prefixed));
        for wrong in ["orders", "topic", "topic:", "cluster:x", "any:x", "topic:a,b", "topic:a*b", "topic:a b"] {
            assert!(wrong.parse::<Resource>().is_err(), "{wrong}");
        }
    }

    /// The name of a company was refused as a mistake.
    #[test]
    fn a_value_in_the_name_of_a_certificate_may_have_a_comma() {
        assert_eq!(check_user(r"CN=billing,O=Example\, Inc.,C=US"), Ok(()));
        assert!(check_user(r"CN=billing, O=Example\, Inc.").is_err());
    }

    #[test]
    fn operations_must_fit_their_resource() {
        let all: Vec<Resource> = ["topic:a", "group:b"].iter().map(|text| text.parse().expect("good")).collect();
        let found = pairs("consume, describe", &all).expect("good");
        let found: Vec<Operation> = found.into_iter().map(|(operation, _)| operation).collect();
        assert_eq!(found, [Operation::Read, Operation::Read, Operation::Describe, Operation::Describe]);
        let both = pairs("produce,consume", &all).expect("each has one of them");
        let both: Vec<_> = both.into_iter().map(|(operation, resource)| (operation, resource.kind)).collect();
        let expected = [(Operation::Write, ResourceType::Topic), (Operation::Read, ResourceType::Topic)];
        assert_eq!(both, [&expected[..], &[(Operation::Read, ResourceType::Group)]].concat());
        for (word, why) in [
            ("produce", "produce is no operation on a group: use consume, read, delete"),
            ("write", "on a group"),
            ("x", "x is no operation"),
            (" ,", "name an operation"),
        ] {
            let error = pairs(word, &all[1..]).expect_err(word).to_string();
            assert!(error.contains(why), "{error}");
        }
    }
}

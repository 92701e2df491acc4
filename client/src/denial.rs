//! Says what this client may not do, and how to find out why.

use std::borrow::Cow;

use highwater_protocol::acl::{Operation, ResourceType};
use highwater_protocol::error_code::ErrorCode;

/// A resource that a broker does not let this client use.
#[derive(Clone, Debug)]
pub(crate) struct Denial {
    pub(crate) user: Option<String>,
    pub(crate) resource_type: ResourceType,
    pub(crate) name: String,
}

/// Returns the type of resource that an authorization error code refers to.
pub(crate) fn denied_type(code: ErrorCode) -> Option<ResourceType> {
    match code {
        ErrorCode::TopicAuthorizationFailed => Some(ResourceType::Topic),
        ErrorCode::GroupAuthorizationFailed => Some(ResourceType::Group),
        ErrorCode::ClusterAuthorizationFailed => Some(ResourceType::Cluster),
        ErrorCode::TransactionalIdAuthorizationFailed => Some(ResourceType::TransactionalId),
        _ => None,
    }
}

/// Returns the group or the topic of a request, whichever an authorization error code refers to.
pub(crate) fn denied_name<'a>(code: i16, group: &'a str, topic: &'a str) -> &'a str {
    if denied_type(ErrorCode::from_number(code)) == Some(ResourceType::Group) { group } else { topic }
}

impl Denial {
    /// Returns an error message that says that the client may not perform `operation` on this resource, and how to
    /// allow it.
    pub(crate) fn explain(&self, operation: Operation) -> String {
        let name = &self.name;
        let (thing, resource) = match self.resource_type {
            // An idempotent producer needs the right for one topic, or for the cluster.
            ResourceType::Cluster if operation != Operation::Write => ("the cluster".to_owned(), "cluster".to_owned()),
            ResourceType::Group => (format!("group {name}"), format!("group:{name}")),
            ResourceType::TransactionalId => (format!("transactional id {name}"), format!("transactional-id:{name}")),
            _ => (format!("topic {name}"), format!("topic:{name}")),
        };
        self.explain_as(operation, &thing, &resource)
    }

    /// Explains a denial. `thing` names the resource in a sentence, and `resource` on the command line.
    fn explain_as(&self, operation: Operation, thing: &str, resource: &str) -> String {
        let (verb, word) = match (operation, self.resource_type) {
            (Operation::Read, ResourceType::Topic) => ("read", "consume"),
            (Operation::Read, _) => ("use", "consume"),
            (Operation::Write, _) => ("write to", "produce"),
            (Operation::Create, _) => ("create", "create"),
            (Operation::Delete, _) => ("delete", "delete"),
            (Operation::Alter, _) => ("change", "alter"),
            (Operation::Describe, _) => ("see", "describe"),
            (Operation::DescribeConfigs, _) => ("see the settings of", "describe-configs"),
            (Operation::AlterConfigs, _) => ("change the settings of", "alter-configs"),
            _ => ("use", "all"),
        };
        let (who, user) = self.user.as_ref().map_or(("this client", "USER"), |user| (user, user));
        let user = quoted(user);
        let resource = quoted(resource);
        // A broker does not tell a client why, and no ACL that allows wins over one that denies.
        let access = format!("{user} {word} {resource}");
        format!(
            "{who} may not {verb} {thing}: `highwater acl why {access}` shows whether an ACL denies it; if none does, \
             `highwater acl allow {access}`"
        )
    }
}

/// Says that a user may not do something, and how to allow it.
pub fn explain_denial(user: &str, operation: Operation, resource_type: ResourceType, name: &str) -> String {
    Denial { user: Some(user.to_owned()), resource_type, name: name.to_owned() }.explain(operation)
}

/// Says that a user may not use a subject of the registry, which has the ACLs of this topic.
pub fn explain_subject_denial(user: &str, operation: Operation, topic: &str) -> String {
    let denial = Denial { user: Some(user.to_owned()), resource_type: ResourceType::Topic, name: topic.to_owned() };
    // After `topic:`, the command line takes such a name for a list or a prefix.
    if topic.contains([',', '*', ' ']) {
        return denial.explain_as(operation, &format!("topic {topic}"), &format!("subject:{topic}"));
    }
    denial.explain(operation)
}

/// Quotes a word of a suggested command, so that the user can paste it into a shell.
fn quoted(word: &str) -> Cow<'_, str> {
    shlex::try_quote(word).unwrap_or(Cow::Borrowed(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_denial_names_the_command_that_helps() {
        let explain = |user: Option<&str>, resource_type, name: &str, operation| {
            Denial { user: user.map(str::to_owned), resource_type, name: name.to_owned() }.explain(operation)
        };
        assert_eq!(
            explain(Some("orders"), ResourceType::Topic, "payments", Operation::Write),
            "orders may not write to topic payments: `highwater acl why orders produce topic:payments` shows whether an ACL \
             denies it; if none does, `highwater acl allow orders produce topic:payments`"
        );
        assert_eq!(
            explain(None, ResourceType::Cluster, "", Operation::Alter),
            "this client may not change the cluster: `highwater acl why USER alter cluster` shows whether an ACL denies \
             it; if none does, `highwater acl allow USER alter cluster`"
        );
        assert_eq!(
            explain(Some("Ann Lee"), ResourceType::Group, "it's", Operation::Read),
            "Ann Lee may not use group it's: `highwater acl why 'Ann Lee' consume \"group:it's\"` shows whether an ACL denies \
             it; if none does, `highwater acl allow 'Ann Lee' consume \"group:it's\"`"
        );
    }

    /// The advice said `topic:a*`, which allows every topic that begins with `a`.
    #[test]
    fn the_advice_for_a_subject_allows_only_that_subject() {
        assert_eq!(
            explain_subject_denial("ann", Operation::Write, "a*"),
            "ann may not write to topic a*: `highwater acl why ann produce 'subject:a*'` shows whether an ACL denies it; \
             if none does, `highwater acl allow ann produce 'subject:a*'`"
        );
        assert!(explain_subject_denial("ann", Operation::Write, "a").ends_with("allow ann produce topic:a`"));
    }
}

//! ACLs: which principal may do what with which resource, in the terms of Kafka's requests.

use crate::acl_host::AclHost;
use crate::capacity::check_length;

/// Defines an enum with Kafka's numbers and names.
macro_rules! numbered {
    ($(#[$about:meta])* $name:ident { $($(#[$doc:meta])* $variant:ident = $number:literal $text:literal,)* }) => {
        $(#[$about])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum $name {
            $($(#[$doc])* $variant,)*
        }

        impl $name {
            /// All variants, in the order of their numbers.
            pub const ALL: &[Self] = &[$(Self::$variant,)*];

            /// Returns the value's number in Kafka's protocol.
            pub fn number(self) -> i8 {
                match self {
                    $(Self::$variant => $number,)*
                }
            }

            /// Returns the name that Kafka's tools show.
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $text,)*
                }
            }

            /// Finds a variant by its number.
            pub fn from_number(number: i8) -> Option<Self> {
                Self::ALL.iter().copied().find(|variant| variant.number() == number)
            }

            /// Finds a variant by its name, in upper or lower case, with or without separators.
            pub fn from_name(name: &str) -> Option<Self> {
                let bare = |text: &str| text.replace(['_', '-', ' '], "").to_ascii_uppercase();
                Self::ALL.iter().copied().find(|variant| bare(variant.name()) == bare(name))
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, to: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                to.write_str(self.name())
            }
        }
    };
}

numbered! {
    /// What a principal does with a resource.
    Operation {
        /// Every operation.
        All = 2 "ALL",
        /// Read records, or be a member of a group.
        Read = 3 "READ",
        /// Write records.
        Write = 4 "WRITE",
        /// Create topics.
        Create = 5 "CREATE",
        /// Delete a topic, its records, or a group.
        Delete = 6 "DELETE",
        /// Add partitions to a topic, or change the cluster.
        Alter = 7 "ALTER",
        /// See that a resource exists, and what state it has.
        Describe = 8 "DESCRIBE",
        /// What only brokers do in Kafka.
        ClusterAction = 9 "CLUSTER_ACTION",
        /// Read settings.
        DescribeConfigs = 10 "DESCRIBE_CONFIGS",
        /// Change settings.
        AlterConfigs = 11 "ALTER_CONFIGS",
        /// Write with an idempotent producer.
        IdempotentWrite = 12 "IDEMPOTENT_WRITE",
        /// Create delegation tokens for a user.
        CreateTokens = 13 "CREATE_TOKENS",
        /// List delegation tokens of a user.
        DescribeTokens = 14 "DESCRIBE_TOKENS",
        /// Take part in a two-phase commit.
        TwoPhaseCommit = 15 "TWO_PHASE_COMMIT",
    }
}

numbered! {
    /// The type of resource that an ACL protects.
    ResourceType {
        /// ACL resource type for topics.
        Topic = 2 "TOPIC",
        /// ACL resource type for consumer and share groups.
        Group = 3 "GROUP",
        /// The cluster, whose only name is [`CLUSTER`].
        Cluster = 4 "CLUSTER",
        /// ACL resource type for transactional ids.
        TransactionalId = 5 "TRANSACTIONAL_ID",
        /// ACL resource type for delegation tokens.
        DelegationToken = 6 "DELEGATION_TOKEN",
        /// ACL resource type for users.
        User = 7 "USER",
    }
}

numbered! {
    /// How an ACL's resource name is matched: literally or as a prefix.
    PatternType {
        /// The resource of that name, or all of them if it is `*`.
        Literal = 3 "LITERAL",
        /// All resources whose names begin with the rule's name.
        Prefixed = 4 "PREFIXED",
    }
}

numbered! {
    /// Whether an ACL allows or denies.
    Permission {
        /// The rule forbids the operation. This wins over every permission.
        Deny = 2 "DENY",
        /// The rule permits the operation.
        Allow = 3 "ALLOW",
    }
}

impl Operation {
    /// Whether a rule about this operation also applies to `wanted`. A permission to read, write, delete or alter
    /// implies describe.
    pub fn covers(self, wanted: Self, permission: Permission) -> bool {
        if self == wanted || self == Self::All {
            return true;
        }
        let implied: &[Self] = match wanted {
            Self::Describe => &[Self::Read, Self::Write, Self::Delete, Self::Alter],
            Self::DescribeConfigs => &[Self::AlterConfigs],
            _ => &[],
        };
        permission == Permission::Allow && implied.contains(&self)
    }
}

/// The name of the only cluster resource.
pub const CLUSTER: &str = "kafka-cluster";
/// Stands for every resource, principal or host.
pub const WILDCARD: &str = "*";
/// The principal that stands for all users.
pub const EVERYONE: &str = "User:*";

/// One access control rule. All of its parts together identify it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Acl {
    /// The type of the resource.
    pub resource_type: ResourceType,
    /// The name of the resource, or its beginning.
    pub resource_name: String,
    /// Whether the resource name is matched literally or as a prefix.
    pub pattern_type: PatternType,
    /// The principal, as in `User:orders`.
    pub principal: String,
    /// The client's address, its network as in `10.0.0.0/8`, or `*`.
    pub host: String,
    /// The operation that the rule allows or denies.
    pub operation: Operation,
    /// Whether the operation is permitted or forbidden.
    pub permission: Permission,
}

impl AclHost {
    /// Parses the host of a stored ACL, or returns `None` if no client can match it. Client addresses have no IPv6
    /// zone, so a DENY for an address with a zone applies to that address in all zones.
    pub fn of_rule(host: &str, permission: Permission) -> Option<Self> {
        match host.split_once('%') {
            Some((address, _)) if permission == Permission::Deny && !host.contains('/') => address.parse().ok(),
            _ => host.parse().ok(),
        }
    }
}

impl Acl {
    /// Checks that a Highwater broker can store and honour this ACL as a rule for users. The error says why no request
    /// can ever match it.
    pub fn check(&self) -> Result<(), String> {
        let Self { resource_name, principal, .. } = self;
        check_length("the name of the resource", resource_name)?;
        check_length("the principal", principal)?;
        self.host.parse::<AclHost>()?;
        if principal.strip_prefix("User:").is_none_or(str::is_empty) {
            return Err(format!("no client can match the principal {principal:?}: write User:NAME, or {EVERYONE}"));
        }

        let is_of_topics = |character: char| character.is_ascii_alphanumeric() || matches!(character, '.' | '_' | '-');
        let names_topics = resource_name.chars().all(is_of_topics)
            || (self.pattern_type == PatternType::Literal && resource_name == WILDCARD);
        if self.resource_type == ResourceType::Topic && self.permission == Permission::Deny && !names_topics {
            return Err(format!(
                "no topic can match {resource_name:?}, so this would deny nothing: write one name, a literal * for all, or a prefix without *"
            ));
        }
        Ok(())
    }

    /// Returns the addresses that the ACL's host stands for, or `None` if no client can match it.
    pub fn addresses(&self) -> Option<AclHost> {
        AclHost::of_rule(&self.host, self.permission)
    }

    /// Returns the filter that finds only this rule.
    pub fn filter(&self) -> AclFilter {
        AclFilter {
            resource_type: Some(self.resource_type),
            resource_name: Some(self.resource_name.clone()),
            pattern: PatternFilter::Only(self.pattern_type),
            principal: Some(self.principal.clone()),
            host: Some(self.host.clone()),
            operation: Some(self.operation),
            permission: Some(self.permission),
        }
    }
}

/// Which kinds of patterns a filter finds.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum PatternFilter {
    /// Every pattern of exactly the given name.
    #[default]
    Any,
    /// Every pattern that the resource of the given name falls under.
    Match,
    /// Only patterns of this type.
    Only(PatternType),
}

impl PatternFilter {
    /// Returns the number in Kafka's protocol.
    pub fn number(self) -> i8 {
        match self {
            Self::Any => 1,
            Self::Match => 2,
            Self::Only(kind) => kind.number(),
        }
    }

    /// Finds a pattern filter by its number.
    pub fn from_number(number: i8) -> Option<Self> {
        match number {
            1 => Some(Self::Any),
            2 => Some(Self::Match),
            other => PatternType::from_number(other).map(Self::Only),
        }
    }
}

/// Finds rules. A part that is not given fits every rule.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct AclFilter {
    /// The resource type to match; `None` matches all.
    pub resource_type: Option<ResourceType>,
    /// The resource name to match; `None` matches all.
    pub resource_name: Option<String>,
    /// How names are compared.
    pub pattern: PatternFilter,
    /// The principal to match; `None` matches all.
    pub principal: Option<String>,
    /// The host, spelt as in the rule.
    pub host: Option<String>,
    /// The operation to match; `None` matches all.
    pub operation: Option<Operation>,
    /// The permission to match; `None` matches all.
    pub permission: Option<Permission>,
}

impl AclFilter {
    /// Whether the filter matches this ACL.
    pub fn fits(&self, acl: &Acl) -> bool {
        fn given<T: PartialEq>(wanted: Option<&T>, found: &T) -> bool {
            wanted.is_none_or(|wanted| wanted == found)
        }
        given(self.resource_type.as_ref(), &acl.resource_type)
            && self.fits_name(acl)
            && given(self.principal.as_ref(), &acl.principal)
            && given(self.host.as_ref(), &acl.host)
            && given(self.operation.as_ref(), &acl.operation)
            && given(self.permission.as_ref(), &acl.permission)
    }

    fn fits_name(&self, acl: &Acl) -> bool {
        let Some(name) = &self.resource_name else {
            return !matches!(self.pattern, PatternFilter::Only(kind) if kind != acl.pattern_type);
        };
        match (self.pattern, acl.pattern_type) {
            (PatternFilter::Only(wanted), kind) => wanted == kind && *name == acl.resource_name,
            (PatternFilter::Any, _) => *name == acl.resource_name,
            (PatternFilter::Match, PatternType::Literal) => *name == acl.resource_name || acl.resource_name == WILDCARD,
            (PatternFilter::Match, PatternType::Prefixed) => name.starts_with(&acl.resource_name),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_names_lead_back() {
        for operation in Operation::ALL {
            assert_eq!(Operation::from_number(operation.number()), Some(*operation));
            assert_eq!(Operation::from_name(&operation.name().to_lowercase()), Some(*operation));
        }
        assert_eq!(ResourceType::from_name("TransactionalId"), Some(ResourceType::TransactionalId));
        assert_eq!(PatternType::from_number(1), None);
    }

    #[test]
    fn a_filter_finds_what_kafkas_finds() {
        let acl = |name: &str, pattern_type| Acl {
            resource_type: ResourceType::Topic,
            resource_name: name.to_owned(),
            pattern_type,
            principal: "User:a".to_owned(),
            host: WILDCARD.to_owned(),
            operation: Operation::Read,
            permission: Permission::Allow,
        };
        let all = [
            acl("orders", PatternType::Literal),
            acl("*", PatternType::Literal),
            acl("ord", PatternType::Prefixed),
            acl("orders", PatternType::Prefixed),
        ];
        let found = |pattern, name: Option<&str>| {
            let filter = AclFilter { pattern, resource_name: name.map(str::to_owned), ..AclFilter::default() };
            all.iter().map(|acl| filter.fits(acl)).collect::<Vec<_>>()
        };
        assert_eq!(found(PatternFilter::Match, Some("orders")), [true, true, true, true]);
        assert_eq!(found(PatternFilter::Any, Some("orders")), [true, false, false, true]);
        assert_eq!(found(PatternFilter::Only(PatternType::Literal), Some("orders")), [true, false, false, false]);
        assert_eq!(found(PatternFilter::Only(PatternType::Prefixed), None), [false, false, true, true]);
        assert_eq!(found(PatternFilter::Match, None), [true, true, true, true]);
    }
}

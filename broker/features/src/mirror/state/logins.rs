//! Finds the logins and rights of a source's clients that would not work here.

use highwater_client::admin::ConfigEntry;
use highwater_core::config::declared::security::{
    ALLOW_EVERYONE_IF_NO_ACL_FOUND, SASL_ENABLED_MECHANISMS, SSL_PRINCIPAL_MAPPING_RULES,
};
use highwater_protocol::mirror::Severity;

use super::pass::Pass;
use crate::mirror::findings::FindingKind;

/// The host name suffixes of managed Kafka services, each with a warning about features that their clients may rely on
/// and that no request reveals.
const SERVICES: [(&str, &str); 3] = [
    (
        ".amazonaws.com",
        "if the source is Amazon MSK, its IAM logins and policies and the schemas of Glue are not copied, and it allows \
         everything on a resource without ACLs by default: give such clients a password or a certificate, and ACLs",
    ),
    (
        ".confluent.cloud",
        "the source is Confluent Cloud, whose API keys and role bindings are not copied, and whose ACLs name accounts, not \
         keys: create a user for each account, and ACLs for its roles",
    ),
    (
        ".servicebus.windows.net",
        "the source is Azure Event Hubs, which mirrors do not support, and whose keys, roles and schemas are not copied: \
         check the copy with `highwater mirror verify`, and give the clients users and ACLs",
    ),
];

impl Pass<'_> {
    pub(super) fn check_service(&self, host: &str) {
        if let Some(message) = service_warning(host) {
            self.note(Severity::Warning, FindingKind::Feature, "service", message);
        }
    }

    /// Compares the authentication and authorization settings of a source broker with this node's, and warns of
    /// differences that could lock clients out.
    pub(super) fn check_logins(&self, settings: &[ConfigEntry]) {
        let logins = self.mirrors.config.listeners.iter().filter_map(|listener| listener.login.as_ref());
        let security = &self.mirrors.config.security;
        let here = Here {
            mechanisms: logins.flat_map(|login| &login.mechanisms).map(|mechanism| mechanism.name()).collect(),
            mapping_rules: self.mirrors.cluster.node().setting(SSL_PRINCIPAL_MAPPING_RULES),
            needs_acls: security.has_acls && !security.allows_without_rules,
        };
        for setting in settings.iter().filter(|setting| !setting.is_default) {
            if let Some(message) = here.warning(&setting.name, setting.value.as_deref().unwrap_or_default().trim()) {
                self.note(Severity::Warning, FindingKind::Feature, &setting.name, &message);
            }
        }
    }
}

fn service_warning(host: &str) -> Option<&'static str> {
    let host = host.trim_end_matches('.').to_ascii_lowercase();
    SERVICES.iter().find(|(end, _)| host.ends_with(end)).map(|(_, message)| *message)
}

/// This node's authentication and authorization settings, for comparison with those of a mirror's source.
struct Here {
    mechanisms: Vec<&'static str>,
    mapping_rules: String,
    needs_acls: bool,
}

impl Here {
    /// Returns a warning if this setting of a source broker lets in clients that this node would reject. `name` may
    /// have a listener prefix, as in `listener.name.outside.sasl.enabled.mechanisms`.
    fn warning(&self, name: &str, value: &str) -> Option<String> {
        if value.is_empty() {
            None
        } else if name.ends_with(SASL_ENABLED_MECHANISMS.name()) {
            self.missing_mechanisms(value)
        } else if name.ends_with(SSL_PRINCIPAL_MAPPING_RULES.name()) && value != self.mapping_rules {
            Some(format!(
                "the source names certificates by the rules {value}, and this node by {}, so the copied ACLs may not match: \
                 set ssl.principal.mapping.rules here",
                self.mapping_rules
            ))
        } else if name == ALLOW_EVERYONE_IF_NO_ACL_FOUND.name()
            && ALLOW_EVERYONE_IF_NO_ACL_FOUND.parse(value) == Some(true)
            && self.needs_acls
        {
            Some(
                "the source allows everything on a resource without ACLs, and this cluster nothing: add ACLs for those"
                    .to_owned(),
            )
        } else {
            None
        }
    }

    fn missing_mechanisms(&self, enabled: &str) -> Option<String> {
        let enabled = enabled.to_ascii_uppercase();
        // Kerberos has a finding of its own.
        let theirs = enabled.split(',').map(str::trim).filter(|name| !matches!(*name, "" | "GSSAPI"));
        let missing: Vec<&str> = theirs.filter(|name| !self.mechanisms.contains(name)).collect();
        if missing.is_empty() {
            return None;
        }
        Some(format!(
            "the source accepts logins with {}, and this node does not: give those clients another login, or enable theirs \
             here if it is PLAIN, SCRAM or OAUTHBEARER",
            missing.join(", ")
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logins_and_rights_that_would_fail_here_are_named() {
        let here = Here { mechanisms: vec!["PLAIN"], mapping_rules: "DEFAULT".to_owned(), needs_acls: true };
        for (name, value, expected) in [
            (
                "listener.name.client_iam.sasl.enabled.mechanisms",
                "AWS_MSK_IAM, OAUTHBEARER",
                "AWS_MSK_IAM, OAUTHBEARER",
            ),
            ("sasl.enabled.mechanisms", "plain,GSSAPI", ""),
            ("ssl.principal.mapping.rules", "RULE:^CN=(.*)$/$1/", "may not match"),
            ("ssl.principal.mapping.rules", "DEFAULT", ""),
            ("allow.everyone.if.no.acl.found", "TRUE", "without ACLs"),
            ("allow.everyone.if.no.acl.found", "false", ""),
        ] {
            let warning = here.warning(name, value).unwrap_or_default();
            assert!(
                warning.contains(expected) && warning.is_empty() == expected.is_empty(),
                "{name}={value}: {warning}"
            );
        }
    }

    #[test]
    fn a_managed_service_is_known_by_its_host() {
        assert!(service_warning("b0-pkc-1.Confluent.Cloud.").is_some_and(|text| text.contains("role bindings")));
        assert_eq!(service_warning("confluent.cloud.example"), None);
    }
}

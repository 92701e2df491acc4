//! Decides what a client may do, from this node's copy of the ACLs.

use std::sync::atomic::{AtomicU64, Ordering};

use highwater_core::controller::image::Image;
use highwater_core::controller::security::acls::{Subject, Verdict, Viewer};
use highwater_protocol::acl::{Acl, Operation, ResourceType};

use super::Session;
use crate::config::SecuritySettings;

/// Decides what clients may do, based on ACLs and this node's security settings.
pub struct Authorizer {
    settings: SecuritySettings,
    /// How often ACLs would have denied something, if they were enforced.
    would_deny: AtomicU64,
}

/// The result of an authorization check.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Access {
    Allowed,
    /// Denied, with the rule that forbids it, if there is one.
    Denied(Option<Acl>),
}

impl Authorizer {
    pub fn new(settings: SecuritySettings) -> Self {
        Self { settings, would_deny: AtomicU64::new(0) }
    }

    /// How often a client would have been denied something, if ACLs were enforced.
    pub fn would_deny(&self) -> u64 {
        self.would_deny.load(Ordering::Relaxed)
    }

    /// Whether ACLs decide what clients may do.
    pub fn has_acls(&self) -> bool {
        self.settings.has_acls
    }

    /// Whether a client may do everything.
    pub fn allows_everything(&self, session: &Session) -> bool {
        self.settings.reports_only || self.is_super_user(session)
    }

    fn is_super_user(&self, session: &Session) -> bool {
        !self.settings.has_acls || session.is_administrator || self.settings.super_users.contains(&session.principal)
    }

    /// In a cluster that does not enforce ACLs yet: decides and counts what they would deny.
    pub(super) fn decide_unenforced(
        &self,
        image: &Image,
        session: &Session,
        operation: Operation,
        kind: ResourceType,
        name: &str,
    ) -> Access {
        if !self.settings.reports_only || self.is_super_user(session) {
            return Access::Allowed;
        }
        let access = self.decide_by_rules(image, session, operation, kind, name);
        if access != Access::Allowed {
            self.would_deny.fetch_add(1, Ordering::Relaxed);
        }
        access
    }

    /// Returns the identity by which a response is filtered for a client that may not see all topics.
    pub fn viewer(&self, session: &Session) -> Viewer {
        let Session { principal, host, token_groups, .. } = session;
        let allows_without_rules = self.settings.allows_without_rules;
        Viewer {
            principal: principal.clone(),
            host: host.clone(),
            token_groups: token_groups.clone(),
            allows_without_rules,
        }
    }

    /// Decides whether a client may perform an operation on one resource.
    pub fn decide(
        &self,
        image: &Image,
        session: &Session,
        operation: Operation,
        kind: ResourceType,
        name: &str,
    ) -> Access {
        if self.allows_everything(session) {
            return Access::Allowed;
        }
        self.decide_by_rules(image, session, operation, kind, name)
    }

    fn decide_by_rules(
        &self,
        image: &Image,
        session: &Session,
        operation: Operation,
        kind: ResourceType,
        name: &str,
    ) -> Access {
        let security = &image.security;
        let is_for_records = kind == ResourceType::Topic && matches!(operation, Operation::Read | Operation::Write);
        let remembers = is_for_records && security.acls.names_groups();
        if remembers && session.allowed_topics.contains(security, operation, name) {
            return Access::Allowed;
        }

        let access = match security.acls.decide(&subject(image, session), operation, kind, name) {
            Verdict::Allowed(_) => Access::Allowed,
            Verdict::NoRules if self.settings.allows_without_rules => Access::Allowed,
            Verdict::Denied(rule) => Access::Denied(Some(rule)),
            Verdict::NotAllowed | Verdict::NoRules => Access::Denied(None),
        };
        // The name of a topic that exists is short.
        if remembers && access == Access::Allowed && image.topic(name).is_some() {
            session.allowed_topics.insert(security, operation, name);
        }
        access
    }

    /// Whether a client may do something with at least one resource of a type, existing or not.
    pub fn allows_any(&self, image: &Image, session: &Session, operation: Operation, kind: ResourceType) -> bool {
        // Stands for all names that have no rules of their own.
        let any_other = "\0";
        self.decide(image, session, operation, kind, any_other) == Access::Allowed
            || image.security.acls.allows_any(&subject(image, session), operation, kind)
    }
}

fn subject<'a>(image: &'a Image, session: &'a Session) -> Subject<'a> {
    image.security.subject(&session.principal, &session.host, &session.token_groups)
}

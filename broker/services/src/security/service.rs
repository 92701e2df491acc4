//! The state that a node needs to authenticate, authorize and audit its clients.

use std::sync::Arc;

use highwater_core::controller::logins::Logins;
use parking_lot::Mutex;

use super::audit::Audit;
use super::audit::resets::Resets;
use super::authorizer::Authorizer;
use super::password_checker::PasswordChecker;
use super::password_uses::PasswordUses;
use super::tokens::{IdentityProvider, TokenCheckers};
use crate::base::budget::Budget;
use crate::config::Config;
use crate::tls::certificate::Certificates;

/// The services of a node that authenticate, authorize and audit its clients.
pub struct Security {
    certificates: Certificates,
    passwords: PasswordChecker,
    password_uses: PasswordUses,
    tokens: TokenCheckers,
    provider: IdentityProvider,
    own_logins: Mutex<Logins>,
    authorizer: Authorizer,
    audit: Arc<Audit>,
    resets: Resets,
}

impl Security {
    /// Creates the services. The caller opens `certificates` and `tokens` earlier, so that a mistake in their files
    /// stops the start before the logs are touched.
    pub fn new(config: &Config, certificates: Certificates, tokens: TokenCheckers, budget: &Budget) -> Self {
        Self {
            certificates,
            passwords: PasswordChecker::new(&budget.pools),
            password_uses: PasswordUses::default(),
            tokens,
            provider: IdentityProvider::new(config.https_proxy.clone()),
            own_logins: Mutex::default(),
            authorizer: Authorizer::new(config.security.clone()),
            audit: Arc::new(Audit::new(config.audit.clone())),
            resets: Resets::default(),
        }
    }

    pub fn certificates(&self) -> &Certificates {
        &self.certificates
    }

    pub fn passwords(&self) -> &PasswordChecker {
        &self.passwords
    }

    pub fn password_uses(&self) -> &PasswordUses {
        &self.password_uses
    }

    pub fn tokens(&self) -> &TokenCheckers {
        &self.tokens
    }

    pub fn provider(&self) -> &IdentityProvider {
        &self.provider
    }

    /// Returns the browser sessions that the controller could not store. Only this node knows them, until it restarts.
    pub fn own_logins(&self) -> &Mutex<Logins> {
        &self.own_logins
    }

    pub fn authorizer(&self) -> &Authorizer {
        &self.authorizer
    }

    pub fn audit(&self) -> &Arc<Audit> {
        &self.audit
    }

    /// Returns the detector that tells offset resets from ordinary commits, for the audit log.
    pub fn resets(&self) -> &Resets {
        &self.resets
    }
}

//! Who the client of a connection is, and what it may do.

pub mod access;
mod allowed_topics;
mod audit;
mod authorizer;
mod limits;
pub mod password;
mod password_checker;
mod password_uses;
mod service;
pub mod session;
mod tokens;

pub use self::audit::own_changes::OwnChanges;
pub use self::audit::resets::Resets;
pub use self::audit::{Audit, AuditEvent, EventKind};
pub use self::authorizer::{Access, Authorizer};
pub use self::limits::{CLIENT_ID_BYTES, TOKEN_GROUP_BYTES};
pub use self::password_checker::PasswordChecker;
pub use self::password_uses::{PasswordConnection, PasswordUse, PasswordUses};
pub use self::service::Security;
pub use self::session::{Login, Session, SessionEnd, announce_changes};
pub(crate) use self::tokens::TokenHolder;
pub use self::tokens::{AccessToken, IdentityProvider, TokenCheckers};

#[cfg(test)]
mod tests {
    use highwater_core::controller::Request;
    use highwater_core::controller::security::credentials::{Credential, CredentialEdit, ScramMechanism};
    use highwater_core::controller::security::rotations::NewPassword;
    use highwater_core::controller::security::{ClusterSecret, SECRET_BYTES, Security};
    use highwater_protocol::message::SaslAuthenticateRequest;
    use highwater_protocol::message::alter_user_scram_credentials_request::ScramCredentialUpsertion;

    use crate::config::{Config, RawConfig};

    /// Everything that holds a secret for some time ends up in a log sooner or later.
    #[test]
    fn no_type_prints_its_secrets() {
        const SECRET: &str = "correct horse battery staple one";
        let module = format!("org.apache.kafka.common.security.plain.PlainLoginModule required user_a=\"{SECRET}\";");
        let variables = [
            ("KAFKA_LISTENERS", "SASL_PLAINTEXT://127.0.0.1:0"),
            ("KAFKA_SASL_ENABLED_MECHANISMS", "PLAIN"),
            ("KAFKA_SASL_JAAS_CONFIG", &module),
            ("KAFKA_SSL_KEYSTORE_PASSWORD", SECRET),
            ("HIGHWATER_ADMIN", "admin"),
            ("HIGHWATER_ADMIN_PASSWORD", SECRET),
        ];
        let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let given = RawConfig::from_environment(variables.into_iter(), &[]).expect("good");
        let bytes = || SECRET.as_bytes().to_vec();
        let credential =
            Credential { stored_key: bytes(), server_key: bytes(), salt: bytes(), iterations: 4096, since: 1 };
        let credentials = [(ScramMechanism::Sha256, credential.clone())].into();
        let new_password = NewPassword { credentials, ..NewPassword::default() };
        let edit =
            CredentialEdit { user: "a".to_owned(), mechanism: 1, credential: Some(credential), only_if_new: false };
        let secret: [u8; SECRET_BYTES] = SECRET.as_bytes().try_into().expect("as long as that");
        let security = Security { secret: Some(ClusterSecret(secret)), ..Security::default() };
        let upsertion = ScramCredentialUpsertion { salted_password: bytes().into(), ..Default::default() };
        let decimal = format!("{:?}", SECRET.as_bytes());
        for text in [
            format!("{given:?}"),
            format!("{:?}", Config::resolve(given.clone()).expect("good")),
            format!("{:?}", Request::AlterCredentials(vec![edit])),
            format!("{:?}", Request::StartRotation(new_password)),
            format!("{:?}", Request::CreateSecret(ClusterSecret(secret))),
            format!("{security:?}"),
            format!("{upsertion:?}"),
            format!("{:?}", SaslAuthenticateRequest { auth_bytes: bytes().into() }),
        ] {
            assert!(!text.contains(SECRET) && !text.contains(&decimal[1..decimal.len() - 1]), "{text}");
        }
    }
}

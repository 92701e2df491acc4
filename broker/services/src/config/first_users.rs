//! Users to create at the start: the administrator that `security.admin` names, and those of Bitnami's image.

use std::collections::BTreeMap;

use super::of_listener::read_secret;
use super::{ConfigError, Password, RawConfig, keys};

/// The name of an administrator who logs in with a password.
pub(super) const ADMIN: &str = keys::SECURITY_ADMIN.name();
pub(super) const ADMIN_PASSWORD: &str = keys::SECURITY_ADMIN_PASSWORD.name();
/// The variable of Bitnami's image that lists the users to create.
pub(super) const USERS: &str = keys::KAFKA_CLIENT_USERS.name();
/// The variable of Bitnami's image that lists the passwords of the users to create, in the same order.
pub(super) const PASSWORDS: &str = keys::KAFKA_CLIENT_PASSWORDS.name();
/// The variable of Bitnami's image that names the user for logins between brokers, and for Kafka's tools.
pub(super) const BROKER_USER: &str = keys::KAFKA_INTER_BROKER_USER.name();
pub(super) const BROKER_PASSWORD: &str = keys::KAFKA_INTER_BROKER_PASSWORD.name();

impl RawConfig {
    /// Returns the name of the administrator, and all users to create with their passwords.
    pub(super) fn first_users(&self) -> Result<(Option<String>, BTreeMap<String, Password>), ConfigError> {
        let mut users = BTreeMap::new();
        let admin = self.own_value(ADMIN).map(|name| name.trim_start_matches("User:").to_owned());
        match (&admin, self.own_secret(ADMIN_PASSWORD)?) {
            (Some(name), Some(password)) => {
                users.insert(name.clone(), password);
            }
            (Some(name), None) => {
                return Err(ConfigError::BadValue(format!(
                    "{ADMIN} {name} has no password: set HIGHWATER_ADMIN_PASSWORD or HIGHWATER_ADMIN_PASSWORD_FILE"
                )));
            }
            (None, Some(_)) => {
                let reason = format!("{ADMIN_PASSWORD} is set, but not {ADMIN}, the name of the user");
                return Err(ConfigError::BadValue(reason));
            }
            (None, None) => {}
        }

        let names = items(self.own_value(USERS).unwrap_or_default());
        let password_list = self.own_secret(PASSWORDS)?.unwrap_or_default();
        let passwords = items(password_list.text());
        if names.len() != passwords.len() {
            let reason = format!("{USERS} has {} items, and {PASSWORDS} has {}", names.len(), passwords.len());
            return Err(ConfigError::BadValue(reason));
        }
        for (name, password) in names.into_iter().zip(passwords) {
            users.insert(name.to_owned(), Password::new(password));
        }

        let broker_password = self.own_secret(BROKER_PASSWORD)?;
        if let Some(name) = self.own_value(BROKER_USER)
            && let Some(password) = broker_password
        {
            users.entry(name.to_owned()).or_insert(password);
        }
        Ok((admin, users))
    }

    /// Returns the password that a Highwater setting provides. A password file takes precedence over a value.
    fn own_secret(&self, key: &str) -> Result<Option<Password>, ConfigError> {
        match self.secret_files.get(key) {
            Some(file) => read_secret(file).map(Some),
            None => Ok(self.own_value(key).map(Password::new)),
        }
    }
}

fn items(list: &str) -> Vec<&str> {
    list.split([',', ';', ' ']).filter(|item| !item.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn users(variables: &[(&str, &str)]) -> Result<String, String> {
        let variables = variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        let given = RawConfig::from_environment(variables, &[]).map_err(|error| error.to_string())?;
        assert!(!format!("{given:?}").contains("s3cret"));
        let (admin, users) = given.first_users().map_err(|error| error.to_string())?;
        let shown = users.iter().map(|(name, password)| format!("{name}:{}", password.text()));
        Ok(admin.into_iter().chain(shown).collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn users_have_passwords() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("password");
        std::fs::write(&file, "of file\n").expect("writes");
        let file = file.to_str().expect("text");
        assert_eq!(
            users(&[("HIGHWATER_ADMIN", "ops"), ("HIGHWATER_ADMIN_PASSWORD", "s3cret")]).as_deref(),
            Ok("ops ops:s3cret")
        );
        assert_eq!(
            users(&[("HIGHWATER_ADMIN", "ops"), ("HIGHWATER_ADMIN_PASSWORD_FILE", file)]).as_deref(),
            Ok("ops ops:of file")
        );
        assert_eq!(users(&[(USERS, "a,b"), (PASSWORDS, "s3cret; 2")]).as_deref(), Ok("a:s3cret b:2"));
        assert_eq!(users(&[(BROKER_USER, "admin"), (BROKER_PASSWORD, "s3cret,")]).as_deref(), Ok("admin:s3cret,"));
        assert_eq!(users(&[(BROKER_PASSWORD, "s3cret")]).as_deref(), Ok(""));
        for (variables, reason) in [
            (&[("HIGHWATER_ADMIN", "ops")][..], "security.admin ops has no password"),
            (&[("HIGHWATER_ADMIN_PASSWORD", "s3cret")], "security.admin.password is set, but not security.admin"),
            (
                &[(USERS, "a,b"), (PASSWORDS, "s3cret")],
                "KAFKA_CLIENT_USERS has 2 items, and KAFKA_CLIENT_PASSWORDS has 1",
            ),
        ] {
            let error = users(variables).expect_err(reason);
            assert!(error.starts_with(reason) && !error.contains("s3cret"), "{error}");
        }
    }
}

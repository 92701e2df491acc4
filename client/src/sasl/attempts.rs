//! Which mechanism to try, and which one next.

use super::{Mechanism, Sasl, ScramMechanism};

/// The order in which the SASL mechanisms for a password are tried.
const FOR_PASSWORDS: [Mechanism; 3] =
    [Mechanism::Scram(ScramMechanism::Sha512), Mechanism::Scram(ScramMechanism::Sha256), Mechanism::Plain];

/// The attempts to log in to one broker. It closes the connection after each that fails.
pub(crate) struct Attempts<'a> {
    sasl: &'a Sasl,
    is_encrypted: bool,
    tried: Vec<Mechanism>,
    /// The mechanisms that the broker offers, once they are known.
    offered: Option<Vec<String>>,
    /// The broker's error message, if it rejected the password or token.
    rejected: Option<String>,
}

impl<'a> Attempts<'a> {
    pub(crate) fn new(sasl: &'a Sasl, is_encrypted: bool) -> Self {
        Self { sasl, is_encrypted, tried: Vec::new(), offered: None, rejected: None }
    }

    /// Chooses the next mechanism.
    pub(crate) fn choose(&mut self) -> Option<Mechanism> {
        let first = self.sasl.mechanism.or_else(|| *self.sasl.memory.worked.lock());
        let others = if self.sasl.mechanism.is_none() { FOR_PASSWORDS.as_slice() } else { &[] };
        let others = others.iter().copied().filter(|mechanism| self.is_encrypted || *mechanism != Mechanism::Plain);
        let mut untried = first.into_iter().chain(others).filter(|mechanism| !self.tried.contains(mechanism));
        let chosen = untried.find(|mechanism| self.offered.is_none() || self.offers(*mechanism))?;
        self.tried.push(chosen);
        Some(chosen)
    }

    /// Records a failed attempt: the mechanisms that the broker offers, and its error message if it rejected the
    /// credentials. Only the first such message is kept.
    pub(crate) fn refused(&mut self, offered: Vec<String>, rejected: Option<String>) {
        self.offered = Some(offered);
        self.rejected = self.rejected.take().or(rejected);
    }

    /// Says why all attempts failed.
    pub(crate) fn failure(&self) -> String {
        let why = self.rejected.clone().unwrap_or_else(|| {
            let tried: Vec<_> = self.tried.iter().map(|mechanism| mechanism.name()).collect();
            let offered = self.offered.iter().flatten().map(String::as_str).collect::<Vec<_>>();
            format!("it does not offer {}, only {}", tried.join(" or "), offered.join(", "))
        });
        if self.tried.contains(&Mechanism::Plain) || !self.offers(Mechanism::Plain) || self.sasl.mechanism.is_some() {
            return why;
        }
        format!(
            "{why}. PLAIN was not tried, because without TLS it shows the password: ask for it with sasl.mechanism=PLAIN"
        )
    }

    fn offers(&self, mechanism: Mechanism) -> bool {
        self.offered.iter().flatten().any(|name| name == mechanism.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHA_512: Mechanism = Mechanism::Scram(ScramMechanism::Sha512);
    const SHA_256: Mechanism = Mechanism::Scram(ScramMechanism::Sha256);

    /// Returns the mechanisms that are tried at a broker that refuses all, and the error.
    fn tries(sasl: &Sasl, is_encrypted: bool, offered: &[&str], rejected: Option<&str>) -> (Vec<Mechanism>, String) {
        let mut attempts = Attempts::new(sasl, is_encrypted);
        while attempts.choose().is_some() {
            attempts.refused(offered.iter().map(|name| (*name).to_owned()).collect(), rejected.map(str::to_owned));
        }
        (attempts.tried.clone(), attempts.failure())
    }

    #[test]
    fn a_password_is_shown_to_the_broker_only_under_tls_or_on_request() {
        let (sasl, offered) = (Sasl::password("orders", "secret"), ["PLAIN", "SCRAM-SHA-256", "GSSAPI"]);
        let (tried, why) = tries(&sasl, false, &offered, None);
        assert_eq!(tried, [SHA_512, SHA_256]);
        assert!(why.contains("only PLAIN, SCRAM-SHA-256, GSSAPI. PLAIN was not tried"), "{why}");
        let (tried, why) = tries(&sasl, true, &offered, Some("wrong user or password"));
        assert_eq!((tried, why.as_str()), (vec![SHA_512, SHA_256, Mechanism::Plain], "wrong user or password"));
        *sasl.memory.worked.lock() = Some(SHA_256);
        assert_eq!(tries(&sasl.clone(), false, &offered, None).0, [SHA_256]);
        let (tried, why) = tries(&sasl.mechanism(Mechanism::Plain), false, &["GSSAPI"], None);
        assert_eq!((tried, why.as_str()), (vec![Mechanism::Plain], "it does not offer PLAIN, only GSSAPI"));
    }
}

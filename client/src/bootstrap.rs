//! Parses bootstrap addresses.

use std::net::Ipv6Addr;

use crate::error::{Error, Kind, Result};

/// The usual port of Kafka brokers.
const PORT: u16 = 9092;

/// The security protocol of a connection, named as in Kafka's listener configuration.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Protocol {
    Plaintext,
    Ssl,
    SaslPlaintext,
    SaslSsl,
}

impl Protocol {
    pub(crate) const NAMES: &str = "plaintext, ssl, sasl_plaintext or sasl_ssl";

    pub(crate) fn has_tls(self) -> bool {
        matches!(self, Self::Ssl | Self::SaslSsl)
    }

    pub(crate) fn has_login(self) -> bool {
        matches!(self, Self::SaslPlaintext | Self::SaslSsl)
    }
}

impl std::str::FromStr for Protocol {
    type Err = ();

    fn from_str(name: &str) -> std::result::Result<Self, ()> {
        match name.to_ascii_lowercase().as_str() {
            "plaintext" => Ok(Self::Plaintext),
            "ssl" => Ok(Self::Ssl),
            "sasl_plaintext" => Ok(Self::SaslPlaintext),
            "sasl_ssl" => Ok(Self::SaslSsl),
            _ => Err(()),
        }
    }
}

/// A user and a password.
type UserAndPassword = (String, String);

/// A parsed bootstrap string: the addresses to connect to first, and any protocol and login that it names.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Bootstrap {
    pub(crate) addresses: Vec<String>,
    pub(crate) protocol: Option<Protocol>,
    pub(crate) login: Option<UserAndPassword>,
}

/// Splits a comma-separated list of broker addresses into `host:port`. As in librdkafka, the default port is 9092.
pub fn bootstrap_addresses(list: &str) -> Result<Vec<String>> {
    Ok(Bootstrap::parse(list)?.addresses)
}

impl Bootstrap {
    /// Parses a list of addresses. Each may begin with a protocol, as listeners in Kafka's configuration do. The whole
    /// may be a URL such as `kafka+tls://user:password@host:port`.
    pub(crate) fn parse(list: &str) -> Result<Self> {
        let (protocol, login, list) = url(list.trim())?;
        let is_url = protocol.is_some();
        let mut all = Self { protocol, login, addresses: Vec::new() };
        for part in list.split(',').map(str::trim).filter(|part| !part.is_empty()) {
            let (protocol, host) = split_protocol(part)?;
            all.protocol = all.protocol.or(protocol);
            if protocol.is_some() && protocol != all.protocol {
                return Err(wrong(part, "all addresses need the same protocol"));
            }
            all.addresses.push(address(part, host).map_err(|error| if is_url { form() } else { error })?);
        }
        if all.addresses.is_empty() {
            return Err(Error::new(Kind::Config, "no bootstrap address: write host:port, separated by commas"));
        }
        Ok(all)
    }
}

fn wrong(address: &str, why: &str) -> Error {
    Error::new(Kind::Config, format!("bootstrap address {address}: {why}"))
}

fn form() -> Error {
    Error::new(Kind::Config, "write the URL as kafka+tls://user:password@host:port, with %25 for %")
}

/// Splits `kafka+tls://user:password@hosts` into its parts. Errors must not show the password.
fn url(text: &str) -> Result<(Option<Protocol>, Option<UserAndPassword>, &str)> {
    let (scheme, rest) = text.split_once("://").unwrap_or(("", text));
    let has_tls = match scheme.to_ascii_lowercase().as_str() {
        "kafka" => false,
        "kafka+tls" => true,
        // Other addresses have no login, so this is a misspelt URL.
        _ if rest.contains('@') => return Err(form()),
        _ => return Ok((None, None, text)),
    };
    let (login, hosts) = match rest.rsplit_once('@') {
        Some((login, hosts)) => (Some(login), hosts),
        None => (None, rest),
    };
    let login = login.map(|login| {
        let (user, password) = login.split_once(':').ok_or_else(form)?;
        Ok::<_, Error>((decoded(user).ok_or_else(form)?, decoded(password).ok_or_else(form)?))
    });
    let protocol = match (has_tls, login.is_some()) {
        (false, false) => Protocol::Plaintext,
        (true, false) => Protocol::Ssl,
        (false, true) => Protocol::SaslPlaintext,
        (true, true) => Protocol::SaslSsl,
    };
    Ok((Some(protocol), login.transpose()?, hosts))
}

/// Decodes percent-escapes in a part of a URL, such as `%40` for `@`. Returns `None` if an escape is invalid or the
/// result is not UTF-8.
fn decoded(text: &str) -> Option<String> {
    let mut plain = Vec::new();
    let mut bytes = text.bytes();
    while let Some(byte) = bytes.next() {
        if byte == b'%' {
            let high = char::from(bytes.next()?).to_digit(16)?;
            let low = char::from(bytes.next()?).to_digit(16)?;
            plain.push(u8::try_from(high * 16 + low).ok()?);
        } else {
            plain.push(byte);
        }
    }
    String::from_utf8(plain).ok()
}

fn split_protocol(text: &str) -> Result<(Option<Protocol>, &str)> {
    let Some((protocol, host)) = text.split_once("://") else { return Ok((None, text)) };
    match protocol.parse() {
        Ok(protocol) => Ok((Some(protocol), host)),
        Err(()) => Err(wrong(text, &format!("{protocol} is not supported: write host:port of a Kafka listener"))),
    }
}

fn address(text: &str, authority: &str) -> Result<String> {
    let authority = authority.trim_end_matches('/');
    if authority.parse::<Ipv6Addr>().is_ok() {
        return Ok(format!("[{authority}]:{PORT}"));
    }
    let (host, port) = match authority.rsplit_once(':') {
        Some((host, port)) if !authority.ends_with(']') => (host, port.parse().ok().filter(|port| *port > 0)),
        _ => (authority, Some(PORT)),
    };
    match port {
        Some(port) if !host.is_empty() => Ok(format!("{host}:{port}")),
        _ => Err(wrong(text, "write host:port, as in localhost:9092")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_port_is_9092() {
        for (text, expected) in [
            ("localhost", "localhost:9092"),
            ("a:1, b ,", "a:1 b:9092"),
            ("::1", "[::1]:9092"),
            ("[::1]", "[::1]:9092"),
            ("[::1]:5", "[::1]:5"),
            ("PLAINTEXT://a:9094/", "a:9094"),
            ("SASL_SSL://a:1,b:2,SASL_SSL://c:3", "a:1 b:2 c:3"),
            ("kafka://a,b:1", "a:9092 b:1"),
        ] {
            assert_eq!(
                bootstrap_addresses(text).map(|found| found.join(" ")).ok().as_deref(),
                Some(expected),
                "{text}"
            );
        }
    }

    #[test]
    fn an_invalid_address_is_quoted_in_the_error() {
        for (text, why) in [
            (" , ", "no bootstrap address"),
            ("a:", "a:: write host:port"),
            ("a:x", "a:x: write host:port"),
            ("a:70000", "write host:port"),
            (":9092", "write host:port"),
            ("http://a:8080", "http is not supported"),
            ("SSL://a,SASL_SSL://b", "same protocol"),
            ("kafka://orders@a", "write the URL"),
        ] {
            let error = bootstrap_addresses(text).expect_err(text);
            assert!(error.kind() == Kind::Config && error.to_string().contains(why), "{text}: {error}");
        }
    }

    #[test]
    fn a_url_says_everything() {
        let found = Bootstrap::parse("kafka+tls://a%40b:p:%2F%25@c:1,d").expect("a URL");
        let login = Some(("a@b".to_owned(), "p:/%".to_owned()));
        let addresses = vec!["c:1".to_owned(), "d:9092".to_owned()];
        assert_eq!(found, Bootstrap { addresses, protocol: Some(Protocol::SaslSsl), login });
        assert_eq!(Bootstrap::parse("Kafka+TLS://a").expect("a URL").protocol, Some(Protocol::Ssl));
        for wrong in
            ["kafka://a:%zz@c", "kafka://a:hidden@:0", "kafka://hidden@c", "kafka+tsl://a:hidden@c", "a:hidden@c"]
        {
            let error = Bootstrap::parse(wrong).expect_err(wrong).to_string();
            assert!(!error.contains("hidden"), "{error}");
        }
        assert_eq!(Bootstrap::parse("SSL://a").expect("an address").protocol, Some(Protocol::Ssl));
    }
}

//! The URL of a server as people write it, with or without a login.

use std::fmt;

use hyper::Uri;
use percent_encoding::percent_decode_str;

/// `http://HOST:PORT` or `https://USER:PASSWORD@HOST:PORT/PATH`. It is printed without its login.
#[derive(Clone, PartialEq, Eq)]
pub struct ServerUrl {
    pub is_https: bool,
    /// The host in lower case. An IPv6 address has its brackets.
    pub host: String,
    port: Option<u16>,
    /// The base path that is prepended to the path of each request. It has no trailing slash.
    pub path: String,
    pub login: Option<UrlLogin>,
}

/// The user and the password in a URL, decoded.
#[derive(Clone, PartialEq, Eq)]
pub struct UrlLogin {
    pub user: String,
    pub password: String,
}

impl ServerUrl {
    /// Parses an `http` or `https` URL, or returns `None`. A password may contain `@` and `/` without escaping.
    pub fn parse(text: &str) -> Option<Self> {
        let (scheme, rest) = text.split_once("://")?;
        let is_https = scheme.eq_ignore_ascii_case("https");
        if !is_https && !scheme.eq_ignore_ascii_case("http") {
            return None;
        }

        let (login, rest) = match rest.rsplit_once('@') {
            Some((login, rest)) => (Some(UrlLogin::parse(login)?), rest),
            None => (None, rest),
        };

        let uri: Uri = format!("http://{rest}").parse().ok()?;
        let host = uri.host().filter(|host| !host.is_empty())?;
        // A port that is no number would count as none.
        let has_wrong_port = uri.port_u16().is_none() && uri.authority()?.as_str() != host;
        if has_wrong_port || rest.contains(['?', '#']) {
            return None;
        }
        let path = uri.path().trim_end_matches('/').to_owned();
        Some(Self { is_https, host: host.to_ascii_lowercase(), port: uri.port_u16(), path, login })
    }

    /// Returns the port, or that of the scheme.
    pub fn port(&self) -> u16 {
        self.port.unwrap_or(if self.is_https { 443 } else { 80 })
    }
}

impl UrlLogin {
    fn parse(text: &str) -> Option<Self> {
        let (user, password) = text.split_once(':')?;
        let decode = |part: &str| Some(percent_decode_str(part).decode_utf8().ok()?.into_owned());
        Some(Self { user: decode(user)?, password: decode(password)? })
    }
}

impl fmt::Display for ServerUrl {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = if self.is_https { "https" } else { "http" };
        let port = self.port.map(|port| format!(":{port}")).unwrap_or_default();
        write!(to, "{scheme}://{}{port}{}", self.host, self.path)
    }
}

impl fmt::Debug for ServerUrl {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, to)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_has_a_login_a_port_and_a_path() {
        let url = ServerUrl::parse("HTTPS://ann:p%2C@s/s@A.example/sr/").expect("parses");
        assert_eq!((format!("{url:?}").as_str(), url.port()), ("https://a.example/sr", 443));
        let login = url.login.expect("a login");
        assert_eq!((login.user.as_str(), login.password.as_str()), ("ann", "p,@s/s"));
        assert_eq!(ServerUrl::parse("http://[::1]:81").expect("parses").to_string(), "http://[::1]:81");
        for text in ["", "a:8081", "ftp://a", "http://secret@a", "http://u:secret", "http://a?secret"] {
            assert_eq!(ServerUrl::parse(text), None, "{text}");
        }
    }
}

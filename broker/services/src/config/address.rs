//! Parses and formats HOST:PORT.

/// Splits an address into the host, without the brackets of an IPv6 address, and the port, if there is one.
pub fn split(text: &str) -> Option<(String, Option<u16>)> {
    let (host, port) = match text.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((host, "")) => (host, None),
        Some((host, rest)) => (host, Some(rest.strip_prefix(':')?)),
        None => text.split_once(':').map_or((text, None), |(host, port)| (host, Some(port))),
    };
    let is_host = !host.is_empty() && !host.contains(['[', ']', '/', ' ']);
    let port = port.map(str::parse).transpose().ok()?;
    is_host.then(|| (host.to_owned(), port))
}

/// Joins a host and a port.
pub fn joined(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_may_be_a_name_or_an_address() {
        for (text, host, port) in
            [("a", "a", None), ("a.b:1", "a.b", Some(1)), ("[::1]:2", "::1", Some(2)), ("[::1]", "::1", None)]
        {
            assert_eq!(split(text), Some((host.to_owned(), port)), "{text}");
        }
        for text in ["", ":1", "a:", "a:b", "a:65536", "::1", "[::1", "[::1]1", "http://a", "a b"] {
            assert_eq!(split(text), None, "{text}");
        }
        assert_eq!((joined("a", 1), joined("::1", 2)), ("a:1".to_owned(), "[::1]:2".to_owned()));
    }
}

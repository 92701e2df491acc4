//! Which nodes a certificate belongs to. Each node decides this from its own list of nodes, so a client's certificate of the same CA
//! is nobody's here.

use rustls::pki_types::{CertificateDer, ServerName};
use webpki::EndEntityCert;

use crate::config::PeerAddress;

/// Returns the ids of the nodes whose host a certificate names. A wildcard names none, or every web server of the domain would be a
/// node.
pub fn nodes_named_by(certificate: &CertificateDer<'_>, nodes: &[PeerAddress]) -> Vec<i32> {
    let Ok(certificate) = EndEntityCert::try_from(certificate) else { return Vec::new() };
    nodes.iter().filter(|node| names_literally(&certificate, &node.host)).map(|node| node.node_id).collect()
}

/// Whether a certificate is valid for a host without the help of a wildcard.
fn names_literally(certificate: &EndEntityCert<'_>, host: &str) -> bool {
    let Ok(name) = ServerName::try_from(host) else { return false };
    let is_literal = matches!(name, ServerName::IpAddress(_))
        || certificate.valid_dns_names().any(|name| name.eq_ignore_ascii_case(host));
    is_literal && certificate.verify_is_valid_for_subject_name(&name).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ids(names: &[&str], hosts: &[&str]) -> Vec<i32> {
        let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
        let pair = rcgen::KeyPair::generate().expect("a key");
        let params = rcgen::CertificateParams::new(names).expect("names");
        let certificate = params.self_signed(&pair).expect("signs");
        let node = |(node_id, host): (i32, &&str)| PeerAddress { node_id, host: (*host).to_owned(), port: 1 };
        nodes_named_by(certificate.der(), &(1..).zip(hosts).map(node).collect::<Vec<_>>())
    }

    #[test]
    fn a_certificate_belongs_to_the_nodes_whose_host_it_names() {
        let hosts = ["hw-1.example", "HW-2.example", "10.0.0.3", "::1"];
        for (names, nodes) in [
            (&["hw-1.example", "localhost"][..], &[1][..]),
            (&["hw-2.example"], &[2]),
            (&["10.0.0.3", "::1"], &[3, 4]),
            (&["*.example", "example", "hw-10.example", "10.0.0.33"], &[]),
            (&[], &[]),
        ] {
            assert_eq!(ids(names, &hosts), nodes, "{names:?}");
        }
    }
}

//! Sorts addresses by who can be reached at them, after IANA's registries of addresses for special purposes.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The kind of network that an IP address belongs to.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum AddressScope {
    /// A host of the internet.
    Public,
    /// A host of a private network, or an address that is not in use.
    Private,
    /// A loopback or link-local address, or that of the cloud's instance metadata service.
    Local,
    /// An address of no single host. A connection to the unspecified address would reach this host.
    Unusable,
}

/// The scopes of IPv4 ranges. The first match decides. All other addresses are public.
const V4: [([u8; 4], u32, AddressScope); 17] = [
    ([0, 0, 0, 0], 8, AddressScope::Unusable),
    ([224, 0, 0, 0], 4, AddressScope::Unusable),
    ([127, 0, 0, 0], 8, AddressScope::Local),
    ([169, 254, 0, 0], 16, AddressScope::Local),
    // The services of Alibaba Cloud and Azure for their hosts, which are not link-local.
    ([100, 100, 100, 200], 32, AddressScope::Local),
    ([168, 63, 129, 16], 32, AddressScope::Local),
    ([192, 0, 0, 0], 24, AddressScope::Local),
    ([10, 0, 0, 0], 8, AddressScope::Private),
    ([100, 64, 0, 0], 10, AddressScope::Private),
    ([172, 16, 0, 0], 12, AddressScope::Private),
    ([192, 0, 2, 0], 24, AddressScope::Private),
    ([192, 88, 99, 0], 24, AddressScope::Private),
    ([192, 168, 0, 0], 16, AddressScope::Private),
    ([198, 18, 0, 0], 15, AddressScope::Private),
    ([198, 51, 100, 0], 24, AddressScope::Private),
    ([203, 0, 113, 0], 24, AddressScope::Private),
    ([240, 0, 0, 0], 4, AddressScope::Private),
];

/// The scopes of IPv6 ranges, by the first two groups of an address. The first match decides. All other addresses are
/// private.
const V6: [([u16; 2], u32, AddressScope); 9] = [
    ([0xff00, 0], 8, AddressScope::Unusable),
    // Loopback, and the old forms that carry an IPv4 address.
    ([0, 0], 32, AddressScope::Local),
    ([0xfe80, 0], 10, AddressScope::Local),
    // The services of Amazon EC2 and Google Cloud for their hosts.
    ([0xfd00, 0xec2], 32, AddressScope::Local),
    ([0xfd20, 0xce], 32, AddressScope::Local),
    ([0x2001, 0], 23, AddressScope::Private),
    ([0x2001, 0xdb8], 32, AddressScope::Private),
    ([0x3fff, 0], 20, AddressScope::Private),
    ([0x2000, 0], 3, AddressScope::Public),
];

pub(super) fn scope(address: IpAddr) -> AddressScope {
    let address = address.to_canonical();
    let IpAddr::V6(v6) = address else {
        let range = V4.iter().find(|(first, bits, _)| is_in_range(address, IpAddr::from(*first), *bits));
        return range.map_or(AddressScope::Public, |(.., scope)| *scope);
    };

    match v6.segments() {
        _ if v6.is_unspecified() => AddressScope::Unusable,
        // NAT64 and 6to4 lead to the IPv4 address inside.
        [0x64, 0xff9b, 0, 0, 0, 0, high, low] | [0x2002, high, low, ..] => embedded_scope(high, low),
        [0x64, 0xff9b, 1, .., high, low] => embedded_scope(high, low).max(AddressScope::Private),
        _ => {
            for &([high, low], bits, scope) in &V6 {
                let first = Ipv6Addr::new(high, low, 0, 0, 0, 0, 0, 0);
                if is_in_range(address, first.into(), bits) {
                    return scope;
                }
            }
            AddressScope::Private
        }
    }
}

/// Returns the scope of the IPv4 address in two groups of an IPv6 address.
fn embedded_scope(high: u16, low: u16) -> AddressScope {
    let address = Ipv4Addr::from_bits(u32::from(high) << 16 | u32::from(low));
    scope(address.into())
}

/// Whether a range has only addresses of [`AddressScope::Local`].
pub(super) fn is_local_range(first: IpAddr, bits: u32) -> bool {
    let last: IpAddr = match first {
        IpAddr::V4(first) => Ipv4Addr::from_bits(first.to_bits() | u32::MAX.checked_shr(bits).unwrap_or(0)).into(),
        IpAddr::V6(first) => Ipv6Addr::from_bits(first.to_bits() | u128::MAX.checked_shr(bits).unwrap_or(0)).into(),
    };
    scope(first) == AddressScope::Local && scope(last) == AddressScope::Local
}

/// Whether two addresses of the same family have the same first bits.
pub(super) fn is_in_range(address: IpAddr, first: IpAddr, bits: u32) -> bool {
    match (address, first) {
        (IpAddr::V4(address), IpAddr::V4(first)) => (address.to_bits() ^ first.to_bits()).leading_zeros() >= bits,
        (IpAddr::V6(address), IpAddr::V6(first)) => (address.to_bits() ^ first.to_bits()).leading_zeros() >= bits,
        _ => false,
    }
}

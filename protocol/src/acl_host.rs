//! The host of an ACL: which clients' addresses its text stands for.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

/// The host that stands for all clients.
const ANY_HOST: &str = "*";
/// The bits of an IPv4-mapped IPv6 address that come before the IPv4 address.
const MAPPED_BITS: u32 = Ipv6Addr::BITS - Ipv4Addr::BITS;

/// A set of addresses. All spellings of one set are equal, and an IPv4-mapped address equals its IPv4 address.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum AclHost {
    /// All clients, written as `*`.
    All,
    /// The addresses of one family that begin with the same bits. A single address is the network of all its bits.
    Network {
        /// The lowest address.
        first: IpAddr,
        /// The length of the network's prefix in bits.
        prefix: u32,
    },
}

impl AclHost {
    /// Whether the host matches a client's address. Only `*` matches a client whose address is not known.
    pub fn contains(self, address: Option<IpAddr>) -> bool {
        let Self::Network { first, prefix } = self else { return true };
        let address = address.map(|address| address.to_canonical());
        address.is_some_and(|address| address.is_ipv4() == first.is_ipv4() && first_address(address, prefix) == first)
    }
}

impl FromStr for AclHost {
    type Err = String;

    /// Parses `*`, an address, or a network such as `10.0.0.0/8`. As in Kafka, the bits after the prefix do not count.
    fn from_str(text: &str) -> Result<Self, String> {
        if text == ANY_HOST {
            return Ok(Self::All);
        }
        let wrong = || {
            let text = &text[..text.floor_char_boundary(100)];
            format!(
                "no client can match the host {text:?}: write *, an IP address without port or zone, or a network such as 10.0.0.0/8"
            )
        };
        let (address, prefix) = text.split_once('/').map_or((text, None), |(address, bits)| (address, Some(bits)));
        let address = parse_address(address).ok_or_else(wrong)?;
        let prefix = match prefix {
            None => bits(address),
            Some(digits) if (1..=3).contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_digit()) => {
                digits.parse().ok().filter(|prefix| *prefix <= bits(address)).ok_or_else(wrong)?
            }
            Some(_) => return Err(wrong()),
        };

        let first = first_address(address, prefix);
        // With a shorter prefix, `first` is no longer a mapped address.
        let is_mapped = first.to_canonical() != first;
        Ok(Self::Network { first: first.to_canonical(), prefix: if is_mapped { prefix - MAPPED_BITS } else { prefix } })
    }
}

/// Prints the host in its shortest spelling.
impl fmt::Display for AclHost {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::All => to.write_str(ANY_HOST),
            Self::Network { first, prefix } if prefix == bits(first) => write!(to, "{first}"),
            Self::Network { first, prefix } => write!(to, "{first}/{prefix}"),
        }
    }
}

/// Parses an IP address. One of IPv6 may have the brackets that it has in URLs.
pub fn parse_address(text: &str) -> Option<IpAddr> {
    match text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
        Some(inside) => inside.parse().ok().map(IpAddr::V6),
        None => text.parse().ok(),
    }
}

fn bits(address: IpAddr) -> u32 {
    if address.is_ipv4() { Ipv4Addr::BITS } else { Ipv6Addr::BITS }
}

/// Clears the bits after the prefix.
fn first_address(address: IpAddr, prefix: u32) -> IpAddr {
    match address {
        IpAddr::V4(address) => Ipv4Addr::from_bits(address.to_bits() & !u32::MAX.unbounded_shr(prefix)).into(),
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & !u128::MAX.unbounded_shr(prefix)).into(),
    }
}

//! The value of `max.connections.per.ip.overrides`: the limits of single addresses, as in `10.0.0.7:0,[::1]:500`.

use std::net::IpAddr;

use super::{ConfigType, Value, list_items};

/// Addresses, each with its limit of connections.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AddressLimits(pub Vec<(IpAddr, usize)>);

impl AddressLimits {
    /// Returns the connection limit of an address, if it is listed. If it is listed several times, the last entry
    /// applies.
    pub fn of(&self, address: IpAddr) -> Option<usize> {
        let listed = self.0.iter().rfind(|(listed, _)| *listed == address.to_canonical());
        listed.map(|(_, limit)| *limit)
    }
}

impl Value for AddressLimits {
    const KIND: ConfigType = ConfigType::Text;

    fn parse(text: &str) -> Result<Self, String> {
        let limits: Option<Vec<_>> = list_items(text).map(parse_item).collect();
        limits.map(Self).ok_or_else(|| {
            "Value must be a comma-separated list of IP_ADDRESS:COUNT; host names work only in the configuration of a node"
                .to_owned()
        })
    }
}

fn parse_item(item: &str) -> Option<(IpAddr, usize)> {
    let (address, limit) = item.rsplit_once(':')?;
    let address: IpAddr = address.trim().trim_matches(['[', ']']).parse().ok()?;
    Some((address.to_canonical(), limit.trim().parse().ok()?))
}

//! `max.connections.per.ip.overrides`: the limits of single addresses, as in `10.0.0.7:0,[::1]:500`.

use std::net::IpAddr;

/// The name of the setting.
pub const ADDRESS_LIMITS: &str = "max.connections.per.ip.overrides";

/// Returns each address of the list with its limit, or `None` for an item of another form.
pub fn address_limits(list: &str) -> impl Iterator<Item = Option<(IpAddr, usize)>> {
    list.split(',').map(str::trim).filter(|item| !item.is_empty()).map(|item| {
        let (address, limit) = item.rsplit_once(':')?;
        let address: IpAddr = address.trim().trim_matches(['[', ']']).parse().ok()?;
        Some((address.to_canonical(), limit.trim().parse().ok()?))
    })
}

/// Returns the limit of an address, if the list has one.
pub fn limit_of(list: &str, address: IpAddr) -> Option<usize> {
    let found = address_limits(list).flatten().filter(|(listed, _)| *listed == address.to_canonical()).last();
    found.map(|(_, limit)| limit)
}

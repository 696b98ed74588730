//! Addresses that somebody may come from.

use crate::check::invalid;
use core::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use schema::Refusal;
use serde::{Deserialize, Serialize};
use std::fmt;

/// An address, or all that begin with the same bits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Network {
    address: IpAddr,
    bits: u8,
}

impl Network {
    /// `10.0.9.0/24`, `fd00::/8`, or one address.
    pub fn parse(text: &str) -> Result<Self, Refusal> {
        let read = || {
            let (address, bits) = text.split_once('/').map_or((text, None), |(a, b)| (a, Some(b)));
            let address: IpAddr = address.parse().ok()?;
            let all = width(address);
            let bits = bits.map_or(Some(all), |bits| bits.parse().ok())?;
            (bits <= all).then(|| Self { address: beginning(address, bits), bits })
        };
        let wrong = || format!("{text:?} is no network: write 10.0.9.0/24 or one address");
        read().map_or_else(|| invalid(wrong()), Ok)
    }

    pub fn has(&self, address: IpAddr) -> bool {
        let address = address.to_canonical();
        address.is_ipv4() == self.address.is_ipv4() && beginning(address, self.bits) == self.address
    }

    /// What comes over the wire may have any bits.
    pub(crate) fn check(&self) -> Result<(), Refusal> {
        if self.bits <= width(self.address) && beginning(self.address, self.bits) == self.address {
            return Ok(());
        }
        invalid(format!("{}/{} is no network", self.address, self.bits))
    }
}

impl fmt::Display for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.bits == width(self.address) {
            write!(f, "{}", self.address)
        } else {
            write!(f, "{}/{}", self.address, self.bits)
        }
    }
}

fn width(address: IpAddr) -> u8 {
    if address.is_ipv4() { 32 } else { 128 }
}

/// An address without the bits behind its first ones.
fn beginning(address: IpAddr, bits: u8) -> IpAddr {
    let bits = u32::from(bits);
    match address {
        IpAddr::V4(address) => {
            let mask = u32::MAX.checked_shl(32_u32.saturating_sub(bits)).unwrap_or(0);
            Ipv4Addr::from_bits(address.to_bits() & mask).into()
        }
        IpAddr::V6(address) => {
            let mask = u128::MAX.checked_shl(128_u32.saturating_sub(bits)).unwrap_or(0);
            Ipv6Addr::from_bits(address.to_bits() & mask).into()
        }
    }
}

/// Whom an address stands for when tries are counted: one who has IPv6 has a whole /64 of addresses.
pub(crate) fn place(address: IpAddr) -> IpAddr {
    let address = address.to_canonical();
    if address.is_ipv4() { address } else { beginning(address, 64) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn has(network: &str, address: &str) -> bool {
        Network::parse(network).unwrap().has(address.parse().unwrap())
    }

    #[test]
    fn a_network_has_the_addresses_that_begin_like_it() {
        assert!(has("10.0.9.0/24", "10.0.9.255") && !has("10.0.9.0/24", "10.0.10.0"));
        assert!(has("10.0.9.7", "::ffff:10.0.9.7") && !has("10.0.9.7", "10.0.9.8"));
        assert!(has("0.0.0.0/0", "1.2.3.4") && !has("0.0.0.0/0", "fd00::1"));
        assert!(has("fd00::/8", "fdff::1") && !has("fd00::/8", "fe00::1"));
        assert_eq!(Network::parse("10.0.9.5/24").unwrap().to_string(), "10.0.9.0/24");
        assert_eq!(Network::parse("::1").unwrap().to_string(), "::1");
        for wrong in ["", "10.0.9", "10.0.9.0/33", "10.0.9.0/x", "host", "::/129"] {
            assert!(Network::parse(wrong).is_err(), "{wrong}");
        }
        assert!(Network { address: Ipv4Addr::LOCALHOST.into(), bits: 8 }.check().is_err());
    }

    #[test]
    fn who_has_a_network_is_one_place() {
        let place = |text: &str| place(text.parse().unwrap()).to_string();
        assert_eq!(place("2001:db8:1:2:3:4:5:6"), "2001:db8:1:2::");
        assert_eq!(place("::ffff:10.0.0.1"), "10.0.0.1");
    }
}

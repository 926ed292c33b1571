//! The holder of a share.

use std::fmt;
use std::net::{IpAddr, Ipv6Addr};
use world::PlayerName;

/// Callers without a token give way first, unless a player holds this many times as much.
const ANONYMOUS_WEIGHT: usize = 8;

/// A player, or all callers without a token at one address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CallerId {
    /// See [`CallerId::at`].
    Address(IpAddr),
    /// A player, at any address.
    Player(PlayerName),
}

impl CallerId {
    /// The callers at this address.
    pub fn at(address: IpAddr) -> Self {
        Self::Address(network(address))
    }

    /// What holding `amount` counts as. A caller gives way only to one whose holdings, with the new ones, weigh less.
    pub fn weight(self, amount: usize) -> usize {
        if matches!(self, Self::Address(_)) { amount * ANONYMOUS_WEIGHT } else { amount }
    }
}

impl fmt::Display for CallerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Address(address) => write!(f, "address {address}"),
            Self::Player(player) => write!(f, "player {player}"),
        }
    }
}

/// The network that counts as one address: the owner of one IPv6 address usually has 2^64 of them.
pub fn network(address: IpAddr) -> IpAddr {
    match address {
        IpAddr::V6(v6) if v6.to_ipv4_mapped().is_none() => {
            let [a, b, c, d, ..] = v6.segments();
            IpAddr::V6(Ipv6Addr::new(a, b, c, d, 0, 0, 0, 0))
        }
        other => other.to_canonical(),
    }
}

#[test]
fn an_ipv6_prefix_counts_as_one_address() {
    let one = |text: &str| network(text.parse().unwrap());
    assert_eq!(one("2001:db8:1:2:3::4"), one("2001:db8:1:2:ffff::1"));
    assert_ne!(one("2001:db8:1:2::1"), one("2001:db8:1:3::1"));
    assert_eq!(one("::ffff:10.0.0.1"), one("10.0.0.1"));
}

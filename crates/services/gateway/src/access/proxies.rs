//! Finds a client's address behind trusted proxies, from `X-Forwarded-For`.

use axum::http::{HeaderMap, HeaderName};
use ipnet::IpNet;
use std::net::IpAddr;

/// The addresses for which proxies forward a request, the client's first.
static FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");

/// The address of the caller: `peer`, unless that is a trusted proxy. Then it is the last forwarded address that is not a trusted proxy's.
pub fn caller(peer: IpAddr, headers: &HeaderMap, trusted: &[IpNet]) -> IpAddr {
    let is_trusted = |address: &IpAddr| trusted.iter().any(|network| network.contains(&address.to_canonical()));
    let mut caller = peer;
    // A client can put any bytes before the entry that its proxy appends, so the line is split before it is decoded.
    let lines = headers.get_all(&FORWARDED_FOR).iter().rev();
    for entry in lines.flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b',')) {
        if !is_trusted(&caller) {
            break;
        }
        // An entry that is not an address cannot be trusted, so the search ends here.
        let Some(address) = std::str::from_utf8(entry.trim_ascii()).ok().and_then(address) else { break };
        caller = address;
    }
    caller
}

/// Parses an address as proxies write it: some add the port.
fn address(entry: &str) -> Option<IpAddr> {
    let bare = entry.trim_start_matches('[').split(']').next().unwrap_or(entry);
    bare.parse().ok().or_else(|| entry.parse::<std::net::SocketAddr>().ok().map(|addr| addr.ip()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn forwarded_addresses_count_only_from_trusted_proxies() {
        let trusted: Vec<IpNet> = vec!["10.0.0.0/8".parse().unwrap(), "fd00::/8".parse().unwrap()];
        let caller_of = |peer: &str, forwarded: &[&str]| {
            let mut headers = HeaderMap::new();
            for entry in forwarded {
                headers.append(&FORWARDED_FOR, axum::http::HeaderValue::from_bytes(entry.as_bytes()).unwrap());
            }
            caller(peer.parse().unwrap(), &headers, &trusted).to_string()
        };
        assert_eq!(caller_of("203.0.113.9", &["198.51.100.1"]), "203.0.113.9", "the peer is not trusted");
        assert_eq!(caller_of("10.0.0.1", &["198.51.100.1"]), "198.51.100.1");
        assert_eq!(caller_of("::ffff:10.0.0.1", &["6.6.6.6, 198.51.100.1, 10.0.0.2"]), "198.51.100.1", "forged prefix");
        assert_eq!(caller_of("10.0.0.1", &["6.6.6.6", "198.51.100.1:4711"]), "198.51.100.1");
        assert_eq!(caller_of("fd00::1", &["[2001:db8::1]:443"]), "2001:db8::1");
        assert_eq!(caller_of("10.0.0.1", &["é, 198.51.100.7"]), "198.51.100.7", "a prefix that is not ASCII");
        assert_eq!(caller_of("10.0.0.1", &["unknown"]), "10.0.0.1");
        assert_eq!(caller_of("10.0.0.1", &[]), "10.0.0.1");
    }
}

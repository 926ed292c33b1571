//! The address of a node as people write it: an IP address or a host name, and a port.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::str::FromStr;

const MAX_HOST_NAME: usize = 253;

/// An address such as `10.0.0.1:4400`, `[fd00::1]:4400` or `n1.farm.example:4400`. A name is looked up each time it is
/// needed, because it may come to mean another machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Address {
    /// An IP address and a port.
    Number(SocketAddr),
    /// A host name and a port.
    Name(String, u16),
}

/// The text is not an address.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is no address: write IP:PORT or HOST:PORT, like 10.0.0.1:4400 or n1.farm.example:4400")]
pub struct AddressError {
    text: String,
}

impl Address {
    /// The address's port.
    pub fn port(&self) -> u16 {
        match self {
            Self::Number(addr) => addr.port(),
            Self::Name(_, port) => *port,
        }
    }

    /// The same host with another port.
    #[must_use]
    pub fn with_port(&self, port: u16) -> Self {
        match self {
            Self::Number(addr) => Self::Number(SocketAddr::new(addr.ip(), port)),
            Self::Name(host, _) => Self::Name(host.clone(), port),
        }
    }

    /// Where to listen so that others find this machine at this address. For a name, that is every address of the
    /// machine: on the machine itself the name often means the loopback address, and elsewhere a router's.
    pub fn listen(&self) -> SocketAddr {
        match self {
            Self::Number(addr) => *addr,
            Self::Name(_, port) => {
                // This listens on IPv4 and IPv6 where the machine has both.
                let both = SocketAddr::from((Ipv6Addr::UNSPECIFIED, 0));
                let has_both = UdpSocket::bind(both).is_ok();
                SocketAddr::new(if has_both { both.ip() } else { Ipv4Addr::UNSPECIFIED.into() }, *port)
            }
        }
    }
}

impl From<SocketAddr> for Address {
    fn from(addr: SocketAddr) -> Self {
        Self::Number(addr)
    }
}

impl FromStr for Address {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        if let Ok(addr) = text.parse() {
            return Ok(Self::Number(addr));
        }
        let wrong = || AddressError { text: text.to_owned() };
        let (host, port) = text.rsplit_once(':').ok_or_else(wrong)?;
        let port = port.parse().map_err(|_| wrong())?;
        let is_label = |label: &str| {
            !label.is_empty() && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
        };
        // Digits and dots alone are a mistyped IP address, whatever a resolver would make of them.
        let is_number = host.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
        let labels = host.strip_suffix('.').unwrap_or(host);
        if host.len() > MAX_HOST_NAME || is_number || !labels.split('.').all(is_label) {
            return Err(wrong());
        }
        Ok(Self::Name(host.to_owned(), port))
    }
}

impl TryFrom<String> for Address {
    type Error = AddressError;

    fn try_from(text: String) -> Result<Self, AddressError> {
        text.parse()
    }
}

impl From<Address> for String {
    fn from(address: Address) -> Self {
        address.to_string()
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(addr) => addr.fmt(f),
            Self::Name(host, port) => write!(f, "{host}:{port}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_read_as_people_write_them_and_written_the_same() {
        for text in
            ["10.0.0.1:4400", "[fd00::1]:4400", "localhost:1", "n1.farm.example:4400", "farm-1.example.:9", "db_1:80"]
        {
            assert_eq!(text.parse::<Address>().map(|address| address.to_string()).as_deref(), Ok(text));
        }
        for text in [
            "",
            "n1",
            "n1:",
            ":4400",
            "n1:70000",
            "300.0.0.1:4400",
            "10.0.1:4400",
            "fd00::1:4400",
            "a b:1",
            "http://n1:1",
        ] {
            let error = text.parse::<Address>().expect_err(text).to_string();
            assert!(error.contains(&format!("{text:?}")) && error.contains("HOST:PORT"), "{error}");
        }
    }

    #[tokio::test]
    async fn a_name_is_looked_up_and_the_whole_machine_listens_for_it() {
        let name: Address = "localhost:4400".parse().expect("a name");
        let limit = crate::Tuning::default().look_up;
        let found = crate::look_up(&name.to_string(), limit).await.expect("every machine knows it");
        assert!(found.iter().all(|addr| addr.ip().is_loopback() && addr.port() == 4400), "{found:?}");
        assert!(name.listen().ip().is_unspecified() && name.listen().port() == 4400);
        let none: Address = "nowhere.invalid:4400".parse().expect("a name");
        assert!(crate::look_up(&none.to_string(), limit).await.is_err());
    }
}

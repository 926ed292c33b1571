//! The time at which certificates are checked.
//!
//! The cluster's certificates are not meant to expire, but X.509 requires dates. A clock outside these dates is wrong, as on a machine that
//! boots in 1970, and must not keep a node or a client out.

use rustls::pki_types::UnixTime;
use rustls::time_provider::TimeProvider;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Certificates are valid from 1 January 2000.
pub(crate) const NOT_BEFORE: Duration = Duration::from_hours(24 * 10_957);
/// Certificates are valid until 1 January 2120.
pub(crate) const NOT_AFTER: Duration = Duration::from_hours(24 * 54_786);

/// The wall clock, clamped to the validity of the cluster's certificates.
#[derive(Debug)]
pub(crate) struct CertificateClock;

impl TimeProvider for CertificateClock {
    fn current_time(&self) -> Option<UnixTime> {
        let now = SystemTime::now();
        #[cfg(test)]
        let now = tests::WALL.get().unwrap_or(now);
        let since = now.duration_since(UNIX_EPOCH).unwrap_or_default();
        Some(UnixTime::since_unix_epoch(since.clamp(NOT_BEFORE, NOT_AFTER)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ClusterCa, ClusterId, Event, Transport, TransportConfig};
    use paxos::NodeId;
    use std::cell::Cell;
    use std::net::{Ipv4Addr, SocketAddr};

    thread_local! {
        /// What the wall clock says instead.
        pub(super) static WALL: Cell<Option<SystemTime>> = const { Cell::new(None) };
    }

    #[test]
    fn the_dates_are_those_in_the_certificates_of_every_release() {
        let start_of = |year| SystemTime::from(rcgen::date_time_ymd(year, 1, 1));
        assert_eq!((UNIX_EPOCH + NOT_BEFORE, UNIX_EPOCH + NOT_AFTER), (start_of(2000), start_of(2120)));
    }

    #[tokio::test]
    async fn nodes_connect_whatever_their_clocks_say() {
        let ca = ClusterCa::create(ClusterId(7)).unwrap();
        let bind = |node, peers| {
            let listen = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
            Transport::bind(TransportConfig::new(ca.issue_node(NodeId(node)).unwrap(), listen, peers)).unwrap()
        };
        for wall in [UNIX_EPOCH, UNIX_EPOCH - Duration::from_hours(1), UNIX_EPOCH + 2 * NOT_AFTER] {
            WALL.set(Some(wall));
            let (one, mut events) = bind(1, Vec::new());
            let (two, _events) = bind(2, vec![(NodeId(1), Some(one.local_addr().unwrap().into()))]);
            let event = tokio::time::timeout(Duration::from_secs(20), events.recv()).await;
            assert!(matches!(event, Ok(Some(Event::PeerUp(..)))), "{wall:?}: {:?}", two.peers());
        }
    }
}

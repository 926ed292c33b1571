//! DNS look-ups with a time-out.
//!
//! The system's resolver blocks, and cannot be cancelled. In tokio's blocking pool, a silent name server would soon hold every thread, and
//! the runtime's shutdown. So each name is looked up on a thread of its own, which all that ask for it meanwhile share.

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

/// A look-up that takes longer is logged: usually a name server does not answer.
const SLOW: Duration = Duration::from_secs(2);
/// The least time between two such log lines. A node that is down is looked up again and again.
const WARN_EVERY: Duration = Duration::from_mins(10);
/// The most names that are looked up at a time: more than a cluster has nodes.
const MAX_PENDING: usize = 2_048;

type Found = io::Result<Vec<SocketAddr>>;
type Pending = BTreeMap<String, watch::Receiver<Option<Found>>>;

/// The IP addresses of `HOST:PORT`, in the order in which to try them; there is at least one. An IP address needs no look-up.
pub async fn look_up(address: &str, limit: Duration) -> io::Result<Vec<SocketAddr>> {
    if let Ok(addr) = address.parse() {
        return Ok(vec![addr]);
    }

    let begin = Instant::now();
    let resolve = |address: &str| Ok(interleaved(address.to_socket_addrs()?));
    let Ok(found) = timeout(limit, resolve_once(address, resolve)).await else {
        return Err(io::Error::new(io::ErrorKind::TimedOut, format!("no name server answered within {limit:?}")));
    };
    let found = found?;

    let took = begin.elapsed();
    if took > SLOW && is_time_to_warn() {
        tracing::warn!(address, ?took, "slow name look-up: check the name servers in /etc/resolv.conf");
    }
    if found.is_empty() { Err(io::Error::new(io::ErrorKind::NotFound, "the name has no address")) } else { Ok(found) }
}

/// Joins the pending look-up of `address`, or else starts one.
async fn resolve_once(address: &str, resolve: impl FnOnce(&str) -> Found + Send + 'static) -> Found {
    let mut answer = join_or_start(address, resolve)?;
    let answer = answer.wait_for(Option::is_some).await;
    match answer.as_deref() {
        Ok(Some(Ok(found))) => Ok(found.clone()),
        Ok(Some(Err(error))) => Err(io::Error::new(error.kind(), error.to_string())),
        Ok(None) | Err(_) => Err(io::Error::other("the look-up ended without an answer")),
    }
}

fn join_or_start(
    address: &str,
    resolve: impl FnOnce(&str) -> Found + Send + 'static,
) -> io::Result<watch::Receiver<Option<Found>>> {
    // The lock is held to the end, so the thread cannot remove its entry before it is there.
    let mut all = pending();
    if let Some(answer) = all.get(address) {
        return Ok(answer.clone());
    }
    if all.len() >= MAX_PENDING {
        return Err(io::Error::other(format!("{MAX_PENDING} other names wait for a name server")));
    }

    let (sender, answer) = watch::channel(None);
    let name = address.to_owned();
    std::thread::Builder::new().name("dns".to_owned()).spawn(move || {
        let found = resolve(&name);
        pending().remove(&name);
        sender.send_replace(Some(found));
    })?;
    all.insert(address.to_owned(), answer.clone());
    Ok(answer)
}

fn pending() -> MutexGuard<'static, Pending> {
    static PENDING: Mutex<Pending> = Mutex::new(BTreeMap::new());
    PENDING.lock().unwrap_or_else(PoisonError::into_inner)
}

fn is_time_to_warn() -> bool {
    // Rate-limited per process, because the resolver is shared.
    static WARNED: Mutex<Option<Instant>> = Mutex::new(None);
    let mut warned = WARNED.lock().unwrap_or_else(PoisonError::into_inner);
    let is_time = warned.is_none_or(|at| at.elapsed() >= WARN_EVERY);
    if is_time {
        *warned = Some(Instant::now());
    }
    is_time
}

/// Alternates between IPv6 and IPv4, beginning with the resolver's first choice, so that a broken family costs one attempt's delay
/// (RFC 8305, section 4).
fn interleaved(found: impl Iterator<Item = SocketAddr>) -> Vec<SocketAddr> {
    let mut found = found.peekable();
    let prefers_v6 = found.peek().is_some_and(SocketAddr::is_ipv6);
    let (preferred, others): (Vec<_>, Vec<_>) = found.partition(|addr| addr.is_ipv6() == prefers_v6);
    let rounds = 0..preferred.len().max(others.len());
    rounds.flat_map(|nth| [preferred.get(nth), others.get(nth)]).flatten().copied().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const LONG: Duration = Duration::from_mins(1);

    #[test]
    fn a_look_up_needs_no_thread_of_the_blocking_pool() {
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_time().max_blocking_threads(1).build().unwrap();
        let (_release, released) = std::sync::mpsc::channel::<()>();
        runtime.spawn_blocking(move || released.recv());

        assert!(runtime.block_on(look_up("localhost:1", LONG)).unwrap()[0].ip().is_loopback());
    }

    #[tokio::test]
    async fn a_peers_look_up_has_its_own_time_out_and_is_named_when_that_ends() {
        use crate::{ClusterCa, Event, Transport, TransportConfig, draw_cluster_id};
        use paxos::NodeId;

        let ca = ClusterCa::create(draw_cluster_id().unwrap()).unwrap();
        let anywhere = SocketAddr::from(([127, 0, 0, 1], 0));
        let config = |node, peers| TransportConfig::new(ca.issue_node(NodeId(node)).unwrap(), anywhere, peers);
        let (one, _at_one) = Transport::bind(config(1, Vec::new())).unwrap();
        let addr = one.local_addr().unwrap();

        // The transport joins this look-up, which hangs as with a dead name server.
        let name = format!("localhost:{}", addr.port());
        let (release, released) = std::sync::mpsc::channel();
        join_or_start(&name, move |_| Ok(vec![released.recv().unwrap()])).unwrap();
        let mut slow = config(2, vec![(NodeId(1), name.parse().ok())]);
        slow.tuning.handshake = Duration::from_secs(1);
        slow.tuning.look_up = Duration::from_millis(1_200);
        let (two, mut at_two) = Transport::bind(slow).unwrap();

        let mut polls = tokio::time::interval(Duration::from_millis(2));
        let trouble = loop {
            polls.tick().await;
            if let Some(trouble) = two.peers().swap_remove(0).trouble {
                break trouble;
            }
        };
        assert!(trouble.contains(&format!("cannot look up {name}: no name server answered within 1.2s")), "{trouble}");

        release.send(addr).unwrap();
        assert!(matches!(timeout(LONG, at_two.recv()).await.unwrap(), Some(Event::PeerUp(NodeId(1), ..))));
    }

    #[tokio::test]
    async fn a_silent_name_takes_one_thread_and_delays_no_other_name() {
        let addr = SocketAddr::from(([127, 0, 0, 1], 1));
        let (release, released) = std::sync::mpsc::channel();
        let silent = resolve_once("silent:1", move |_| Ok(vec![released.recv().unwrap()]));
        assert!(timeout(Duration::ZERO, silent).await.is_err());
        assert_eq!(resolve_once("other:1", move |_| Ok(vec![addr])).await.unwrap(), [addr]);

        let retry = resolve_once("silent:1", |_| Err(io::Error::other("a second thread")));
        let (found, ()) = tokio::join!(biased; retry, async { release.send(addr).unwrap() });
        assert_eq!(found.unwrap(), [addr]);
        assert!(resolve_once("silent:1", |_| Err(io::Error::other("gone"))).await.is_err(), "no answer is kept");
    }

    #[test]
    fn the_families_take_turns_and_each_keeps_its_order() {
        let parse = |text: &str| text.split(' ').map(|addr| addr.parse().unwrap()).collect::<Vec<SocketAddr>>();
        let found = parse("[::1]:1 [::1]:2 [::1]:3 127.0.0.1:4 127.0.0.1:5");
        assert_eq!(interleaved(found.into_iter()), parse("[::1]:1 127.0.0.1:4 [::1]:2 127.0.0.1:5 [::1]:3"));
    }
}

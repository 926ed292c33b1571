//! DNS look-ups with a time-out.

use std::io;
use std::net::SocketAddr;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// A look-up that takes longer is logged: usually a name server does not answer.
const SLOW: Duration = Duration::from_secs(2);
/// The least time between two such log lines. A node that is down is looked up again and again.
const WARN_EVERY: Duration = Duration::from_mins(10);

/// The IP addresses of `HOST:PORT`, in the order in which to try them; there is at least one. An IP address needs no look-up.
pub async fn look_up(address: &str, limit: Duration) -> io::Result<Vec<SocketAddr>> {
    let begin = Instant::now();
    let Ok(found) = timeout(limit, tokio::net::lookup_host(address)).await else {
        return Err(io::Error::new(io::ErrorKind::TimedOut, format!("no name server answered within {limit:?}")));
    };
    let found = interleaved(found?);
    let took = begin.elapsed();
    if took > SLOW && is_time_to_warn() {
        tracing::warn!(address, ?took, "slow name look-up: check the name servers in /etc/resolv.conf");
    }
    if found.is_empty() { Err(io::Error::new(io::ErrorKind::NotFound, "the name has no address")) } else { Ok(found) }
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

    #[test]
    fn the_families_take_turns_and_each_keeps_its_order() {
        let parse = |text: &str| text.split(' ').map(|addr| addr.parse().unwrap()).collect::<Vec<SocketAddr>>();
        let found = parse("[::1]:1 [::1]:2 [::1]:3 127.0.0.1:4 127.0.0.1:5");
        assert_eq!(interleaved(found.into_iter()), parse("[::1]:1 127.0.0.1:4 [::1]:2 127.0.0.1:5 [::1]:3"));
    }
}

//! The schedule by which a stopping gateway closes its WebSockets, so that the other gateways get its players at an even rate.

use std::time::Duration;
use tokio::time::Instant;

/// A gateway with few sockets need not use all of its time.
const TIME_PER_SOCKET: Duration = Duration::from_millis(25);
/// 2^64 divided by the golden ratio. Its multiples spread any range of numbers evenly.
const GOLDEN_STEP: u64 = 0x9E37_79B9_7F4A_7C15;

#[derive(Clone, Copy, Debug)]
pub struct Handover {
    began: Instant,
    pub duration: Duration,
}

impl Handover {
    pub fn begin(sockets: usize, limit: Duration) -> Self {
        let duration = TIME_PER_SOCKET.saturating_mul(u32::try_from(sockets).unwrap_or(u32::MAX)).min(limit);
        Self { began: Instant::now(), duration }
    }

    /// When the socket with this serial number closes.
    pub fn turn_of(self, socket: u64) -> Instant {
        let [high, low, ..] = socket.wrapping_mul(GOLDEN_STEP).to_be_bytes();
        self.began + self.duration * u32::from(u16::from_be_bytes([high, low])) / (1 << 16)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_second_closes_as_many_sockets() {
        let handover = Handover::begin(2_000, Duration::from_secs(8));
        for second in 0..8 {
            let closed =
                (7_000..9_000).filter(|socket| (handover.turn_of(*socket) - handover.began).as_secs() == second);
            assert!((245..=255).contains(&closed.count()), "second {second}");
        }
        assert_eq!(Handover::begin(4, Duration::from_secs(8)).duration, Duration::from_millis(100));
    }
}

//! What the host needs to know of a shard's timers.

use super::Game;
use primitives::Millis;

/// The timer that has been due for the longest time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OldestTimer {
    /// Since when it is due. That may be in the future.
    pub due_since: Millis,
    /// Its name and its player, for operators, if its page is in memory.
    pub label: Option<String>,
}

impl Game {
    /// When the game server must next be asked for a timer.
    #[inline]
    pub fn next_timer(&self) -> Option<Millis> {
        self.0.parts().timers.next_attempt()
    }

    /// Whether a restore holds the timers.
    pub fn holds_timers(&self) -> bool {
        self.0.parts().timers.is_held()
    }

    /// The oldest timer, unless the timers are held.
    pub fn oldest_timer(&self) -> Option<OldestTimer> {
        let (due_since, timer) = self.0.parts().timers.oldest().filter(|_| !self.holds_timers())?;
        Some(OldestTimer { due_since, label: timer.map(|timer| format!("'{}' of {}", timer.name, timer.player)) })
    }
}

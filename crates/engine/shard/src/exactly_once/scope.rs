//! From when on the client ids of players' own connections are scoped by player.
//!
//! A gateway derives a client id from an `Idempotency-Key`, so another player could guess the id, and read or pre-empt the outcome. Nodes
//! therefore hash a player's ids with the player's name. A shard that was in use before the upgrade begins with that at its *cutover*.
//!
//! Invariant: no command takes effect under both ids. An attempt under the plain id expires at the cutover, and a leader uses the scoped
//! id only after it has applied the log up to there. That leader sees the outcome of every plain attempt that can ever have one.

use super::{RETENTION_MS, RequestTable};
use crate::checkpoint::{EngineKey, EnginePages, RestoreError};
use primitives::part::{Cut, PageWriter, Part, Size};
use primitives::{FeatureLevel, Millis};
use wire::{ClientId, Ticket, codec};

/// Both times are zero in a shard that was not in use before the upgrade.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ClientScope {
    cutover: Millis,
    /// Until then, a retry may have its outcome under the plain id. Later, that id could only name another player's outcome.
    plain_outcomes_until: Millis,
    is_changed: bool,
}

impl ClientScope {
    pub const SINCE: FeatureLevel = FeatureLevel::FIFTH;

    /// The log has reached the level at `now`. No command that was admitted before has a deadline anywhere near the cutover.
    pub fn postpone(&mut self, now: Millis) {
        let cutover = now.plus(RETENTION_MS);
        *self = Self { cutover, plain_outcomes_until: cutover.plus(RETENTION_MS), is_changed: true };
    }

    /// The ticket with which an attempt goes into the log.
    pub fn choose(self, plain: Ticket, scoped: ClientId, now: Millis, requests: &RequestTable) -> Ticket {
        let scoped = Ticket { client: scoped, ..plain };
        if now >= self.plain_outcomes_until {
            return scoped;
        }

        // A merged shard may have had an earlier cutover, so either id can be in use.
        if let Some(earlier) = [scoped, plain].into_iter().find(|ticket| requests.has_decided(ticket)) {
            return earlier;
        }

        // A client relies on the refusal of its probe for the log time, and renumbers the command.
        let is_probe = plain.deadline == Ticket::PROBE_DEADLINE;
        if now < self.cutover && !is_probe {
            Ticket { deadline: plain.deadline.min(self.cutover), ..plain }
        } else {
            scoped
        }
    }

    /// Whether the ticket has the cutover in place of its client's deadline. If it expires, the client may still retry.
    pub fn has_shortened(self, ticket: &Ticket) -> bool {
        self.cutover > Millis(0) && ticket.deadline == self.cutover
    }

    fn page(self) -> Option<[Millis; 2]> {
        (self.plain_outcomes_until > Millis(0)).then_some([self.cutover, self.plain_outcomes_until])
    }
}

impl Part<EngineKey> for ClientScope {
    fn restore(pages: &EnginePages<'_>) -> Result<Self, RestoreError> {
        let times = EngineKey::ClientScope.find(pages).map(|page| codec::decode("clients' scope", page));
        let [cutover, plain_outcomes_until]: [Millis; 2] = times.transpose()?.unwrap_or_default();
        Ok(Self { cutover, plain_outcomes_until, is_changed: false })
    }

    fn drain_changes(&mut self, pages: &mut PageWriter<'_, EngineKey>) {
        if std::mem::take(&mut self.is_changed) {
            pages.set(EngineKey::ClientScope, self.page().map(|times| codec::encode(&times)).as_deref());
        }
    }

    fn size(&self) -> Size {
        self.page().map_or_else(Size::default, |_| Size { pages: 1, bytes: size_of::<Self>() })
    }

    fn split_off(&mut self, _: Cut) -> Self {
        *self
    }

    /// The cutover stays, because attempts in this log rely on it. The other log is frozen, and has no attempt in flight.
    fn absorb(&mut self, other: Self) {
        if other.plain_outcomes_until > self.plain_outcomes_until {
            self.plain_outcomes_until = other.plain_outcomes_until;
            self.is_changed = true;
        }
    }
}

//! From when on client ids are scoped by player.
//!
//! A gateway derives a client id from an `Idempotency-Key`, with a hash that is not cryptographic. So another player could name that id
//! over QUIC, or choose a key with the same hash, and read or pre-empt the outcome. Nodes therefore hash such ids with the player's name.
//! A shard that was in use before the upgrade begins with that at its *cutover*, of which each [`UntrustedSource`] has its own.
//!
//! Invariant: no command takes effect under both ids. An attempt under the plain id expires at the cutover, and a leader uses the scoped
//! id only after it has applied the log up to there. That leader sees the outcome of every plain attempt that can ever have one.

use super::{RETENTION_MS, RequestTable};
use crate::checkpoint::{EngineKey, EnginePages, RestoreError};
use primitives::part::{Cut, PageWriter, Part, Size};
use primitives::{FeatureLevel, Millis};
use wire::UntrustedSource;
use wire::{ClientId, Ticket, codec};

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ClientScopes([ClientScope; UntrustedSource::ALL.len()]);

impl ClientScopes {
    pub fn of(&self, source: UntrustedSource) -> ClientScope {
        self.0[source as usize]
    }

    /// The log of a shard in use has risen from level `from` to level `to` at `now`.
    pub fn postpone(&mut self, from: FeatureLevel, to: FeatureLevel, now: Millis) {
        for source in UntrustedSource::ALL {
            if from < source.scoped_since() && source.scoped_since() <= to {
                self.0[source as usize].postpone(now);
            }
        }
    }

    /// Whether the ticket has a cutover in place of its client's deadline. If it expires, the client may still retry.
    pub fn has_shortened(&self, ticket: &Ticket) -> bool {
        self.0.iter().any(|scope| scope.cutover > Millis(0) && ticket.deadline == scope.cutover)
    }
}

/// Both times are zero in a shard that was not in use before the upgrade.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ClientScope {
    cutover: Millis,
    /// Until then, a retry may have its outcome under the plain id. Later, that id could only name another player's outcome.
    plain_outcomes_until: Millis,
    is_changed: bool,
}

impl ClientScope {
    /// The log has reached the level at `now`. No command that was admitted before has a deadline anywhere near the cutover.
    fn postpone(&mut self, now: Millis) {
        let cutover = now.plus(RETENTION_MS);
        *self = Self { cutover, plain_outcomes_until: cutover.plus(RETENTION_MS), is_changed: true };
    }

    /// The ticket with which an attempt goes into the log, which is applied up to the time `applied`.
    pub fn choose(
        self,
        plain: Ticket,
        scoped: ClientId,
        applied: Millis,
        now: Millis,
        requests: &RequestTable,
    ) -> Ticket {
        let scoped = Ticket { client: scoped, ..plain };
        if applied >= self.plain_outcomes_until {
            return scoped;
        }

        // A merged shard may have had an earlier cutover, so either id can be in use.
        if let Some(earlier) = [scoped, plain].into_iter().find(|ticket| requests.has_decided(ticket, now)) {
            return earlier;
        }

        // A client relies on the refusal of its probe for the log time, and renumbers the command.
        let is_probe = plain.deadline == Ticket::PROBE_DEADLINE;
        if applied < self.cutover && !is_probe {
            Ticket { deadline: plain.deadline.min(self.cutover), ..plain }
        } else {
            scoped
        }
    }

    fn page(self) -> Option<[Millis; 2]> {
        (self.plain_outcomes_until > Millis(0)).then_some([self.cutover, self.plain_outcomes_until])
    }
}

impl Part<EngineKey> for ClientScopes {
    fn restore(pages: &EnginePages<'_>) -> Result<Self, RestoreError> {
        let mut scopes = Self::default();
        for (source, scope) in UntrustedSource::ALL.into_iter().zip(&mut scopes.0) {
            if let Some(page) = EngineKey::ClientScope(source).find(pages) {
                [scope.cutover, scope.plain_outcomes_until] = codec::decode("clients' scope", page)?;
            }
        }
        Ok(scopes)
    }

    fn drain_changes(&mut self, pages: &mut PageWriter<'_, EngineKey>) {
        for (source, scope) in UntrustedSource::ALL.into_iter().zip(&mut self.0) {
            if std::mem::take(&mut scope.is_changed) {
                pages.set(EngineKey::ClientScope(source), scope.page().map(|times| codec::encode(&times)).as_deref());
            }
        }
    }

    fn size(&self) -> Size {
        let pages = self.0.iter().filter_map(|scope| scope.page()).count();
        Size { pages, bytes: pages * size_of::<ClientScope>() }
    }

    fn split_off(&mut self, _: Cut) -> Self {
        *self
    }

    /// The cutovers stay, because attempts in this log rely on them. The other log is frozen, and has no attempt in flight.
    fn absorb(&mut self, other: Self) {
        for (ours, theirs) in self.0.iter_mut().zip(other.0) {
            if theirs.plain_outcomes_until > ours.plain_outcomes_until {
                ours.plain_outcomes_until = theirs.plain_outcomes_until;
                ours.is_changed = true;
            }
        }
    }
}

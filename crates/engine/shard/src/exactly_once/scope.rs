//! From when on the client ids of players' own connections are scoped by player.
//!
//! A gateway derives a client id from an `Idempotency-Key`, so another player could guess the id, and read or pre-empt the outcome. Nodes
//! therefore hash a player's ids with the player's name. All attempts of a command must get the same id, also across the upgrade. They
//! share their deadline, so the deadline decides until an outcome is recorded.

use super::RETENTION_MS;
use crate::checkpoint::{EngineKey, EnginePages, RestoreError};
use primitives::part::{Cut, PageWriter, Part, Size};
use primitives::{FeatureLevel, Millis};
use wire::{ClientId, Ticket, codec};

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ClientScope {
    /// The last deadline of a command that keeps its id; `None` in a shard that was not in use before the upgrade.
    unscoped_until: Option<Millis>,
    is_changed: bool,
}

impl ClientScope {
    pub const SINCE: FeatureLevel = FeatureLevel::FIFTH;

    /// The log has reached the level at `now`. No command that was admitted before has a deadline anywhere near the end of this delay.
    pub fn postpone(&mut self, now: Millis) {
        self.absorb(Self { unscoped_until: Some(now.plus(RETENTION_MS)), is_changed: false });
    }

    /// The id under which the command runs: that of its `ticket`, or `scoped`.
    pub fn choose(
        self,
        ticket: &Ticket,
        scoped: ClientId,
        now: Millis,
        has_outcome: impl Fn(ClientId) -> bool,
    ) -> ClientId {
        // Once the table has forgotten all such commands, an old deadline can only be an attempt to read another's outcome.
        let Some(until) = self.unscoped_until.filter(|until| now < until.plus(RETENTION_MS)) else { return scoped };

        // A program that numbers its own commands repeats them with a new deadline, and a merge may have moved `until`.
        let earlier = [scoped, ticket.client].into_iter().find(|client| has_outcome(*client));
        earlier.unwrap_or(if ticket.deadline > until { scoped } else { ticket.client })
    }
}

impl Part<EngineKey> for ClientScope {
    fn restore(pages: &EnginePages<'_>) -> Result<Self, RestoreError> {
        let until = EngineKey::ClientScope.find(pages).map(|page| codec::decode("clients' scope", page));
        Ok(Self { unscoped_until: until.transpose()?, is_changed: false })
    }

    fn drain_changes(&mut self, pages: &mut PageWriter<'_, EngineKey>) {
        if std::mem::take(&mut self.is_changed) {
            pages.set(EngineKey::ClientScope, self.unscoped_until.map(|until| codec::encode(&until)).as_deref());
        }
    }

    fn size(&self) -> Size {
        self.unscoped_until.map_or_else(Size::default, |_| Size { pages: 1, bytes: size_of::<Self>() })
    }

    fn split_off(&mut self, _: Cut) -> Self {
        *self
    }

    fn absorb(&mut self, other: Self) {
        if other.unscoped_until > self.unscoped_until {
            *self = Self { is_changed: true, ..other };
        }
    }
}

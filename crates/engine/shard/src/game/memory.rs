//! What writes and their outcomes cost in memory.

use super::Game;
use actions::{Action, BindingId};
use wire::Envelope;
use world::{Command, Outcome};

impl Game {
    /// Whether the write would add an account or a document.
    pub fn would_grow(&self, envelope: &Envelope) -> bool {
        let land = &self.0;
        if let Some((player, change)) = envelope.change() {
            return land.adds_document(player, change);
        }

        match envelope {
            Envelope::Command(ticket, Command::Register) => land.account(&ticket.player).is_none(),
            Envelope::Action(call) => {
                let action = &call.request.action;
                matches!(action, Action::Enrol(player, _) if land.account(player).is_none())
                    || matches!(action, Action::Bind(id @ BindingId::Name(_), _) if land.binding(*id).is_none())
            }
            Envelope::Command(..) | Envelope::Guarded(..) | Envelope::Cheer(_) => false,
        }
    }
}

/// What an outcome has on the heap.
#[inline]
pub(crate) fn heap_bytes(outcome: &Outcome) -> usize {
    if let Outcome::Changed(changed) = outcome {
        size_of_val(&**changed)
            + size_of_val(&changed.versions[..])
            + changed.result.as_ref().map_or(0, world::Json::bytes)
    } else if let Outcome::Trade(trade) = outcome {
        size_of_val(&**trade) + size_of_val(&trade.offer.gives.fields[..]) + size_of_val(&trade.offer.wants.fields[..])
    } else {
        0
    }
}

//! What writes and their outcomes cost in memory.

use super::Game;
use actions::{Action, BindingId};
use wire::Envelope;
use world::{Bucket, Command, Edit, Outcome};

impl Game {
    /// The bucket in which the write's next step may add an account or a shared document. That is usually in another shard.
    pub fn would_grow_next(&self, envelope: &Envelope) -> Option<Bucket> {
        let seed = self.0.seed();
        if let Envelope::Action(call) = envelope
            && let Action::Bind(id @ BindingId::Name(_), binding) = call.request.action
        {
            return self.0.bindings().binding(id).is_none().then(|| Bucket::of_player(seed, &binding.player));
        }

        // Only the call's conditions tell.
        let part = envelope.command()?.change()?.other.as_deref()?;
        let may_create = |edit: &Edit| edit.expects.is_none_or(|version| version == 0) && edit.may_create();
        (part.holder.key().is_some() && part.documents.iter().any(may_create)).then(|| part.holder.bucket(seed))
    }

    /// Whether the write would add an account or a document.
    pub fn would_grow(&self, envelope: &Envelope) -> bool {
        let land = &self.0;
        if let Some((player, change)) = envelope.change() {
            return land.adds_document(player, change);
        }

        match envelope {
            Envelope::Command(ticket, Command::Register) => land.accounts().account(&ticket.player).is_none(),
            Envelope::Action(call) => {
                let action = &call.request.action;
                matches!(action, Action::Enrol(player, _) if land.accounts().account(player).is_none())
                    || matches!(action, Action::Bind(id @ BindingId::Name(_), _) if land.bindings().binding(*id).is_none())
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

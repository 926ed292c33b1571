//! The rate at which a player's own connection may write documents. Gateways limit the players behind them.

use gateway::{RateLimit, payload_cost};
use std::sync::OnceLock;
use wire::{Refusal, RequestBody};

/// The default of a gateway's `commands_per_s`.
const EDITS_PER_S: u32 = 50;

/// Most connections never write a document, so the limit is created with the first write.
#[derive(Debug, Default)]
pub struct EditLimit(OnceLock<Box<RateLimit>>);

impl EditLimit {
    /// Charges for the request, if it carries a change.
    pub fn admit(&self, body: &RequestBody) -> Result<(), Refusal> {
        let RequestBody::Write { envelope, .. } = body else { return Ok(()) };
        let Some((_, change)) = envelope.change() else { return Ok(()) };

        let limit = self.0.get_or_init(|| Box::new(RateLimit::new(EDITS_PER_S)));
        let cost = u32::try_from(payload_cost(change.bytes())).unwrap_or(u32::MAX);
        limit.take(cost).map_err(|retry_after_ms| Refusal::Overloaded { retry_after_ms })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use placement::ShardId;
    use wire::Envelope;
    use world::{Change, Command, Edit, Json};

    #[test]
    fn large_documents_use_up_the_allowance_sooner_and_other_commands_never() {
        let player = "sid".parse().unwrap();
        let write = |command| RequestBody::Write { shard: ShardId(1), envelope: Envelope::unnumbered(player, command) };
        let edit = |bytes| {
            let edit =
                Edit::write("notes".parse().unwrap(), Json::parse(&format!("\"{}\"", "x".repeat(bytes))).unwrap());
            write(Command::Edit(Box::new(Change::of(player.into(), edit))))
        };
        let admitted = |limit: &EditLimit, body| (0..1_000).filter(|_| limit.admit(body).is_ok()).count();

        // The allowance is 100, and refills meanwhile.
        let (limit, small, large, other) = (EditLimit::default(), edit(10), edit(15_500), write(Command::Register));
        assert!((6..100).contains(&admitted(&limit, &large)));
        assert_eq!(admitted(&limit, &other), 1_000);
        assert!((100..1_000).contains(&admitted(&EditLimit::default(), &small)));
    }
}

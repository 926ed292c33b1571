//! The rate at which a player's own connection may write documents. Gateways limit the players behind them.

use wire::{Refusal, RequestBody};
use world::Millis;

/// The time that one unit of cost takes: the default of `commands_per_s`.
const MS_PER_UNIT: u64 = 20;
/// The allowance that may build up.
const BURST_MS: u64 = 2_000;

/// A token bucket, stored as the time at which it is full again.
#[derive(Debug, Default)]
pub struct EditLimit {
    full_at: Millis,
}

impl EditLimit {
    /// Charges for the request, if it carries a change.
    pub fn admit(&mut self, body: &RequestBody, now: Millis) -> Result<(), Refusal> {
        let RequestBody::Write { envelope, .. } = body else { return Ok(()) };
        let Some((_, change)) = envelope.change() else { return Ok(()) };

        // The debt is capped, because the clock may have been set back.
        let debt_ms = self.full_at.0.saturating_sub(now.0).min(BURST_MS);
        let cost_ms = (gateway::payload_cost(change.bytes()) as u64 * MS_PER_UNIT).min(BURST_MS);
        let retry_after_ms = (debt_ms + cost_ms).saturating_sub(BURST_MS);

        self.full_at = now.plus(if retry_after_ms == 0 { debt_ms + cost_ms } else { debt_ms });
        if retry_after_ms == 0 { Ok(()) } else { Err(Refusal::Overloaded { retry_after_ms }) }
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
        let admitted =
            |limit: &mut EditLimit, body, now| (0..1_000).filter(|_| limit.admit(body, Millis(now)).is_ok()).count();

        let (mut limit, small, large, other) = (EditLimit::default(), edit(10), edit(9_300), write(Command::Register));
        assert_eq!([admitted(&mut limit, &small, 5_000), admitted(&mut limit, &other, 5_000)], [100, 1_000]);
        assert_eq!([admitted(&mut limit, &large, 6_000), admitted(&mut limit, &small, 7_000)], [5, 50]);
        assert_eq!(
            [admitted(&mut limit, &small, 0), admitted(&mut limit, &small, 1_000)],
            [0, 50],
            "the clock went back"
        );
    }
}

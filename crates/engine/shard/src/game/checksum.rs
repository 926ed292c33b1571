//! The game's part of the rolling checksum. Replicas of different releases compare checksums, so this calculation never changes.

use super::{Game, Output};
use actions::ActionOutcome;
use world::{Changed, FieldView, Outcome, PlayerName};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// 2^64 divided by the golden ratio: an odd multiplier with well-mixed bits.
const MIX: u64 = 0x9E37_79B9_7F4A_7C15;

impl Game {
    /// Adds to `sum` the fields that the input with this `output` has changed.
    pub(crate) fn checksum_changes(&self, sum: u64, output: &Output) -> u64 {
        match output {
            Output::Outcome(Outcome::Done { field, .. }) => add_field(sum, field),
            Output::Outcome(Outcome::Changed(changed)) => add_versions(sum, changed),
            Output::Outcome(Outcome::Posted(stamp)) => (sum ^ stamp.number).wrapping_mul(MIX),
            Output::Ran(run) => {
                let sum =
                    if let Outcome::Changed(changed) = &run.report.outcome { add_versions(sum, changed) } else { sum };
                run.changes.iter().fold(sum, |sum, (field, _)| add_field(sum, &self.0.field(*field)))
            }
            Output::Cheered(_, count) => (sum ^ u64::from(count.unwrap_or(0))).wrapping_mul(MIX),
            Output::Acted(acted) => match &acted.outcome {
                Ok(ActionOutcome::Field(field, _)) => add_field(sum, field),
                Ok(ActionOutcome::Changed(changed)) => add_versions(sum, changed),
                outcome => (sum ^ self.0.access().version() ^ u64::from(outcome.is_ok())).wrapping_mul(MIX),
            },
            Output::Outcome(_) | Output::Received(_) | Output::Indexed | Output::Nothing => sum,
        }
    }

    /// Totals over the whole state, which the game maintains incrementally.
    pub(crate) fn checksum_totals(&self) -> [u64; 5] {
        let totals = self.0.parts().ledger.totals();
        [
            self.0.parts().ownership.owned(),
            totals.wallets.0,
            totals.in_flight.0,
            totals.accruing.0,
            self.0.parts().ledger.wallets().digest(),
        ]
    }
}

fn add_versions(sum: u64, changed: &Changed) -> u64 {
    changed.versions.iter().fold(sum, |sum, (_, version)| (sum ^ version).wrapping_mul(MIX))
}

fn add_field(sum: u64, view: &FieldView) -> u64 {
    let FieldView { field, owner, crop, structures, price, version, .. } = view;
    let planted = crop.map_or(0, |crop| crop.planted.0 << 8 | u64::from(crop.crop.0));
    let figures = [field.pack(), u64::from(*version), planted, price.map_or(0, |price| price.0 + 1)];
    let figures = figures.into_iter().chain(structures.iter().map(|building| u64::from(building.0)));
    let sum = figures.fold(sum, |sum, figure| (sum ^ figure).wrapping_mul(MIX).rotate_left(29));
    xxh3_64_with_seed(owner.as_ref().map_or(&[][..], PlayerName::as_bytes), sum)
}

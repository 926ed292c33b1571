//! Installs a checkpoint that the operator's recovery sends in fragments. It is staged and installed like a peer's snapshot.
//!
//! Invariant: at most one part is being stored, and none of a peer's snapshot of the same shard.

use crate::clock::{Micros, Mono};
use crate::effect::Effect;
use crate::outbox::Outbox;
use crate::replicas::Replicas;
use placement::ShardId;
use shard::{Origin, Replica};
use wire::backup::Fragment;
use wire::fragments::{Assembly, AssemblyError};
use wire::{AnswerBody, Refusal};

/// An installation whose sender is silent for this long no longer keeps the replica from fetching a peer's snapshot.
const IDLE_TIMEOUT: Micros = Micros::from_secs(30);

/// The refusal of a fragment that can be taken in a moment.
pub(crate) const BUSY: Refusal = Refusal::Overloaded { retry_after_ms: 50 };

#[derive(Debug, Default)]
pub(crate) struct Installer {
    /// The shard of the last fragment, and when it arrived.
    last: Option<(ShardId, Mono)>,
    /// Whether that fragment ended the checkpoint.
    is_complete: bool,
    /// The fragments of the current part.
    assembly: Assembly,
    /// The shard whose part is being stored, and the request that waits for that.
    storing: Option<(ShardId, Origin)>,
}

impl Installer {
    pub fn is_installing(&self, now: Mono, shard: ShardId) -> bool {
        self.last.is_some_and(|(last, at)| {
            last == shard && (self.storing.is_some() || !self.is_complete && now.since(at) < IDLE_TIMEOUT)
        })
    }

    /// Takes a fragment for `replica`. Returns whether it can be acknowledged at once.
    pub fn handle_fragment(
        &mut self,
        now: Mono,
        (origin, fragment): (Origin, &Fragment),
        replica: &mut Replica,
        outbox: &mut Outbox,
    ) -> Result<bool, Refusal> {
        if self.storing.is_some() {
            return Err(BUSY);
        }
        let shard = fragment.shard;
        if fragment.offset > 0 && self.last.is_none_or(|(last, _)| last != shard) {
            return Err(out_of_order(shard));
        }
        // The answer to a checkpoint's last fragment was lost.
        if fragment.offset > 0 && fragment.ends_part && self.is_complete && self.assembly.received() == 0 {
            return Ok(true);
        }

        let invalid = |error: AssemblyError| Refusal::Invalid { reason: format!("shard {shard}: {error}") };
        self.assembly.push(fragment.offset, &fragment.bytes).map_err(invalid)?;
        (self.last, self.is_complete) = (Some((shard, now)), false);
        if !fragment.ends_part {
            return Ok(true);
        }

        let part = self.assembly.decode().map_err(invalid)?;
        if part.shard != shard {
            return Err(out_of_order(shard));
        }
        self.is_complete = part.last;
        if part.slot <= replica.applied() {
            self.release_assembly();
            return Ok(true);
        }
        if part.last && !replica.begin_install() {
            return Err(BUSY);
        }
        self.storing = Some((shard, origin));
        outbox.emit(Effect::StagePart(part));
        Ok(false)
    }

    /// A part may be very large, so the last one does not stay in memory once the replica has it.
    fn release_assembly(&mut self) {
        if self.is_complete {
            self.assembly = Assembly::default();
        }
    }

    /// The store has taken a part of `shard`, or has refused it. Returns the answer if the part was this installer's.
    pub fn handle_stored(
        &mut self,
        shard: ShardId,
        fits: bool,
        replicas: &mut Replicas,
    ) -> Option<(Origin, AnswerBody)> {
        let (_, origin) = self.storing.take_if(|(storing, _)| *storing == shard)?;
        let is_stored = replicas.touch(shard).map(Replica::end_install).is_some() && fits;
        if is_stored {
            self.release_assembly();
        }
        Some((origin, if is_stored { AnswerBody::Changed } else { AnswerBody::Refused(out_of_order(shard)) }))
    }
}

fn out_of_order(shard: ShardId) -> Refusal {
    Refusal::Invalid { reason: format!("this piece of shard {shard}'s checkpoint does not continue the last one") }
}

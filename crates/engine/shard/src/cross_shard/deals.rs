//! Errands that wait until the leader has checked their players against its node's access list.
//!
//! Replicas have different copies of that list, so `apply` never reads one: the log holds the errand as the leader has screened it.

use crate::effect::ReplicaAddress;
use crate::game::{Errand, Game, LazyPage};
use primitives::AccessList;
use std::collections::BTreeSet;

/// Beyond this number, an errand is dropped, and its sender retries.
const MAX_WAITING: usize = 16_384;

type Deal = (Box<Errand>, ReplicaAddress);

#[derive(Debug, Default)]
pub(super) struct Deals {
    waiting: Vec<Deal>,
}

impl Deals {
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub fn has_room(&self) -> bool {
        self.waiting.len() < MAX_WAITING
    }

    pub fn add(&mut self, deal: Deal) {
        self.waiting.push(deal);
    }

    /// Takes the screened errands, and returns the chunks for which the others wait: only a field's chunk says who sells it.
    pub fn screen(&mut self, game: &Game, access: Option<&AccessList>) -> (Vec<Deal>, BTreeSet<LazyPage>) {
        let mut missing = BTreeSet::new();
        let is_ready = |(errand, _): &mut Deal| {
            let pages = access.map(|access| game.screen(errand, access)).unwrap_or_default();
            missing.extend(&pages);
            pages.is_empty()
        };

        (self.waiting.extract_if(.., is_ready).collect(), missing)
    }
}

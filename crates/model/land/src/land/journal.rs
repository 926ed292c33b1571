//! Deduplicates and records audited actions, and searches the [journal](actions::journal).

use super::actions::ActionResult;
use super::borrows::{JournalMut, JournalRef};
use crate::page::LazyPage;
use actions::journal::{JournalEntry, JournalFilter};
use actions::{Acted, ActionRejection, ActionRequest};
use world::Millis;

impl JournalRef<'_> {
    /// The segments of the journal that may hold an earlier request with this key. A new key almost never has any.
    pub fn segments_for(self, request: &ActionRequest) -> impl Iterator<Item = LazyPage> {
        let segments = || self.journal.segments_of(request.action.bucket(self.env.seed), request);
        request.action.is_audited().then(segments).into_iter().flatten().map(LazyPage::Journal)
    }

    /// The answer to a request whose key is in the journal.
    pub(super) fn repeat(self, request: &ActionRequest) -> Option<Acted> {
        let earlier = self.journal.earlier(request.action.bucket(self.env.seed), request)?;
        if earlier.request.action == request.action.journalled() {
            return Some(Acted::new(earlier.outcome, true));
        }
        Some(Acted {
            outcome: Err(ActionRejection::KeyReused),
            repeated: false,
            first: Some(Box::new(earlier.outcome)),
        })
    }

    /// The journal's entries that `filter` selects, the latest first; or the pages to load before it is asked again.
    pub fn latest(self, filter: JournalFilter) -> Result<Vec<JournalEntry>, Vec<LazyPage>> {
        self.journal.latest(filter).map_err(|missing| missing.into_iter().map(LazyPage::Journal).collect())
    }
}

impl JournalMut<'_> {
    /// Appends an action to the journal, unless a retry may have another outcome.
    pub(super) fn record_action(&mut self, now: Millis, request: ActionRequest, outcome: &ActionResult) {
        if !outcome.as_ref().is_err_and(|rejection| rejection.is_transient()) {
            self.journal.record(self.env.level, now, request.action.bucket(self.env.seed), request, outcome.clone());
        }
    }
}

//! Reads the audit log, by merging the journals of all shards.

use super::Service;
use crate::error::Error;
use crate::player::mismatched_answer;
use actions::journal::{EntryId, JournalEntry, JournalFilter, MAX_PAGE};
use actions::{ActionRequest, Note};
use futures_util::{StreamExt, TryStreamExt, stream};
use std::collections::BTreeMap;
use wire::records::{RecordQuery, RecordReply};
use world::{Bucket, Millis, PlayerName, TokenId};

/// How many shards are asked at a time.
const CONCURRENT_SHARDS: usize = 16;

/// Selects entries of the audit log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct AuditQuery {
    /// Only entries about this player.
    pub player: Option<PlayerName>,
    /// Only entries before this one: the id of the last entry of the previous page.
    pub before: Option<EntryId>,
    /// At most this many entries, from 1 to [`AuditQuery::MAX_LIMIT`].
    pub limit: u32,
}

impl AuditQuery {
    /// The most entries in a page.
    pub const MAX_LIMIT: u32 = MAX_PAGE;

    /// The latest `limit` entries before `before`, of one player or of all.
    pub fn new(player: Option<PlayerName>, before: Option<EntryId>, limit: u32) -> Self {
        Self { player, before, limit }
    }
}

/// One action of an operator or a service.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct AuditEntry {
    /// The entry's position.
    pub id: EntryId,
    /// When it was decided, in log time.
    pub time: Millis,
    /// The kind of actor: `operator`, `service`, or `player` for one who has deleted their own account.
    pub role: &'static str,
    /// The name in the actor's token; empty if it has none.
    pub actor: String,
    /// The id of the actor's token.
    pub token: TokenId,
    /// What was asked for, such as `grant`, `ban` or `drain`.
    pub verb: String,
    /// Its arguments, for people.
    pub detail: String,
    /// The player concerned.
    pub player: Option<PlayerName>,
    /// The key of a keyed command.
    pub key: Option<String>,
    /// Why, in the actor's words; empty if no reason was given.
    pub reason: String,
    /// Why the world rejected it, as a stable word; `None` if it was done.
    pub rejected: Option<&'static str>,
}

impl From<JournalEntry> for AuditEntry {
    fn from(entry: JournalEntry) -> Self {
        let Note { verb, detail, player } = entry.note();
        let JournalEntry { id, request: ActionRequest { action, key, actor, reason }, outcome } = entry;
        let key = Some(key).filter(|key| !key.is_empty() && action.is_keyed());
        let (role, rejected) = (actor.role.word(), outcome.err().map(actions::ActionRejection::reason));
        Self {
            id,
            time: id.time,
            role,
            actor: actor.name,
            token: actor.token,
            verb,
            detail,
            player,
            key,
            reason,
            rejected,
        }
    }
}

impl Service {
    /// A page of the audit log, the latest entry first. It fails unless every shard answers.
    pub async fn audit(&self, AuditQuery { player, before, limit }: AuditQuery) -> Result<Vec<AuditEntry>, Error> {
        if !(1..=MAX_PAGE).contains(&limit) {
            return Err(Error::Invalid {
                reason: format!("a page of the audit log has 1 to {MAX_PAGE} entries, not {limit}"),
            });
        }
        self.journals(JournalFilter { before, player, limit, redacted: false }).await
    }

    pub(super) async fn journals(&self, filter: JournalFilter) -> Result<Vec<AuditEntry>, Error> {
        // A founding shard never loses its first bucket, so each range is walked from there, whatever splits and merges happen.
        let mut firsts: Vec<Bucket> = self.client.founders().values().copied().collect();
        firsts.sort_unstable();
        let lasts = firsts.iter().skip(1).map(|next| Bucket(next.0 - 1)).chain([Bucket(u16::MAX)]);
        let ranges: Vec<(Bucket, Bucket)> = firsts.iter().copied().zip(lasts).collect();
        let mut pages =
            stream::iter(ranges).map(|range| self.journals_in(range, filter)).buffer_unordered(CONCURRENT_SHARDS);
        let mut latest = BTreeMap::new();
        while let Some(entries) = pages.try_next().await? {
            latest.extend(entries.into_iter().map(|entry| (entry.id, entry)));
            while latest.len() > filter.limit as usize {
                latest.pop_first();
            }
        }
        Ok(latest.into_values().rev().map(AuditEntry::from).collect())
    }

    async fn journals_in(
        &self,
        (mut next, last): (Bucket, Bucket),
        filter: JournalFilter,
    ) -> Result<Vec<JournalEntry>, Error> {
        let mut found = Vec::new();
        loop {
            let RecordReply::Journal(entries, covered) = self.record(RecordQuery::Journal(next, filter)).await? else {
                return Err(mismatched_answer());
            };
            found.extend(entries);
            if covered.max(next) >= last {
                return Ok(found);
            }
            next = Bucket(covered.max(next).0 + 1);
        }
    }
}

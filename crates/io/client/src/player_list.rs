//! Pages through [all players](world::player_list), shard by shard.

use crate::client::Client;
use crate::error::Error;
use crate::player::mismatched_answer;
use crate::shared_documents::MAX_LISTED_DOCUMENTS;
use std::fmt::{self, Write};
use std::str::FromStr;
use std::time::Duration;
use tokio::time::Instant;
use wire::records::{RecordQuery, RecordReply};
use world::player_list::{PlayerPart, PlayerRange};
use world::rules::logic::HolderKind;
use world::{Bucket, CollectionName, Document, PlayerName};

/// The most players in one page.
pub const MAX_LISTED_PLAYERS: u32 = 1_000;
/// After this time, a page ends with what it has.
const PAGE_TIME: Duration = Duration::from_secs(2);

/// A position in the list of all players. It stays valid through splits and merges.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PlayerCursor {
    /// The buckets before this one are complete.
    first: u16,
    /// The last bucket and the last name of each range that was begun, the current one last. A split leaves more than one.
    begun: Vec<(Bucket, PlayerName)>,
}

/// The text is not a [`PlayerCursor`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`after` must be the `next` of an earlier page of this list")]
pub struct NotAPlayerCursor;

/// A page of the list of all players.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct PlayerList {
    /// The players, in no meaningful order. In the list of a collection, each has its document.
    pub players: Vec<(PlayerName, Option<Document>)>,
    /// Where the next page begins; `None` on the last one.
    pub next: Option<PlayerCursor>,
}

impl PlayerCursor {
    fn range(&self, limit: u32, collection: Option<CollectionName>) -> PlayerRange {
        let (last, after) = self.begun.last().copied().unzip();
        PlayerRange { first: Bucket(self.first), last: last.unwrap_or(Bucket(u16::MAX)), after, limit, collection }
    }

    /// The position after `part`; `None` at the end of the list.
    fn advanced(mut self, part: &PlayerPart) -> Option<Self> {
        self.begun.pop_if(|(last, _)| *last == part.last);
        match part.resume {
            Some(name) => self.begun.push((part.last, name)),
            None => self.first = part.last.0.checked_add(1)?,
        }
        Some(self)
    }
}

/// These methods need feature level 7, and a token that may `read`. Pass each page's `next` as `after` until it is `None`: a page may be
/// short, or empty. What exists all the while is listed once.
impl Client {
    /// Up to `limit` players, by strong reads. Deleted players are not listed.
    pub async fn list_players(&self, after: Option<PlayerCursor>, limit: u32) -> Result<PlayerList, Error> {
        self.read_players(None, after, limit, MAX_LISTED_PLAYERS).await
    }

    /// Up to `limit` documents of a collection on players, by strong reads.
    pub async fn list_player_documents(
        &self,
        collection: CollectionName,
        after: Option<PlayerCursor>,
        limit: u32,
    ) -> Result<PlayerList, Error> {
        let rejected = |why| Error::Rejected(why, Vec::new());
        self.rules().mechanics.logic.collection_on(HolderKind::Player, collection).map_err(rejected)?;
        self.read_players(Some(collection), after, limit, MAX_LISTED_DOCUMENTS).await
    }

    async fn read_players(
        &self,
        collection: Option<CollectionName>,
        after: Option<PlayerCursor>,
        limit: u32,
        max: u32,
    ) -> Result<PlayerList, Error> {
        if !(1..=max).contains(&limit) {
            return Err(Error::Invalid { reason: format!("a page has 1 to {max} entries, not {limit}") });
        }

        let (began, service) = (Instant::now(), self.service());
        let mut page = PlayerList { players: Vec::new(), next: Some(after.unwrap_or_default()) };
        while let left @ 1.. = limit.saturating_sub(u32::try_from(page.players.len()).unwrap_or(u32::MAX))
            && let Some(cursor) = page.next.take_if(|_| began.elapsed() < PAGE_TIME)
        {
            let reply = service.record(RecordQuery::Players(cursor.range(left, collection))).await?;
            let RecordReply::Players(part) = reply else { return Err(mismatched_answer()) };
            page.next = cursor.advanced(&part);
            page.players.extend(part.players);
        }
        Ok(page)
    }
}

/// Hexadecimal digits and dots, so that it needs no escapes in a URL.
impl fmt::Display for PlayerCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:04x}", self.first)?;
        for (last, name) in &self.begun {
            f.write_char('.')?;
            last.0.to_be_bytes().iter().chain(name.as_bytes()).try_for_each(|byte| write!(f, "{byte:02x}"))?;
        }
        Ok(())
    }
}

impl FromStr for PlayerCursor {
    type Err = NotAPlayerCursor;

    fn from_str(text: &str) -> Result<Self, NotAPlayerCursor> {
        let bytes = |digits: &str| -> Option<Vec<u8>> {
            (0..digits.len()).step_by(2).map(|at| u8::from_str_radix(digits.get(at..at + 2)?, 16).ok()).collect()
        };
        let range = |digits: &str| {
            let bytes = bytes(digits)?;
            let (last, name) = bytes.split_first_chunk()?;
            Some((Bucket(u16::from_be_bytes(*last)), str::from_utf8(name).ok()?.parse().ok()?))
        };

        let mut parts = text.split('.');
        let first = parts.next().and_then(bytes).and_then(|bytes| bytes.try_into().ok()).map(u16::from_be_bytes);
        let cursor = first.zip(parts.map(range).collect()).map(|(first, begun)| Self { first, begun });
        // Nested ranges are what makes each step advance.
        let is_nested = |cursor: &Self| {
            cursor.begun.is_sorted_by(|outer, inner| outer.0 > inner.0) && cursor.range(1, None).last.0 >= cursor.first
        };
        cursor.filter(is_nested).ok_or(NotAPlayerCursor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    /// The answer of a shard of `width` buckets.
    fn part(players: &BTreeSet<(PlayerName, Bucket)>, range: PlayerRange, width: u16) -> PlayerPart {
        let last = range.last.min(Bucket(range.first.0 | (width - 1)));
        let wanted =
            players.iter().filter(|(name, bucket)| Some(*name) > range.after && (range.first..=last).contains(bucket));
        let players: Vec<_> = wanted.take(range.limit as usize).map(|(name, _)| (*name, None)).collect();
        PlayerPart { resume: players.get(range.limit as usize - 1).map(|(name, _)| *name), players, last }
    }

    #[test]
    fn every_player_is_listed_once_while_shards_split_and_merge_between_pages() {
        let mut random = fastrand::Rng::with_seed(7);
        let players = (0..500).map(|nth| (format!("Ærø {nth}").parse().unwrap(), Bucket(random.u16(..)))).collect();
        for _ in 0..50 {
            let (mut listed, mut next) = (Vec::new(), Some(PlayerCursor::default()));
            while let Some(cursor) = next {
                let part = part(&players, cursor.range(7, None), 1 << random.u32(11..16));
                next = cursor.advanced(&part).map(|cursor| cursor.to_string().parse().unwrap());
                listed.extend(part.players.iter().map(|(name, _)| *name));
            }
            listed.sort();
            assert!(listed.iter().eq(players.iter().map(|(name, _)| name)));
        }
    }

    #[test]
    fn a_cursor_that_no_page_has_issued_is_refused() {
        for text in ["", "sid", "00000", "0000.", "0000.ffff", "00ä", "8000.7fff61", "0000.000161.000261"] {
            assert_eq!(text.parse::<PlayerCursor>(), Err(NotAPlayerCursor), "{text}");
        }
    }
}

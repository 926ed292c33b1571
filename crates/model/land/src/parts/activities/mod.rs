//! Each player's outgoing errands and trades.
//!
//! | module | content |
//! |---|---|
//! | `trade_book` | offers, and the transactions that the player coordinates |
//! | `trades` | a book's trades, and the memory that they take |
//! | `appraisals` | the versions of the offers' fields |

pub mod appraisals;
pub mod trade_book;
mod trades;

use super::paged_table::{PagedRow, PagedTable};
use super::remove_and_shrink;
use super::table::{Index, Row, keyed_by};
use crate::page::{PageFault, PageKey};
use actions::ActionRequest;
use intershard::{Asker, Chore, Errand};
use primitives::part::small_btree_bytes;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use trade_book::TradeBook;
use world::{Acorns, Edit, ErrandId, Json, Millis, PlayerName, TimerEdit, TimerName, TradeId};

/// A player with this many pending errands can begin no more commands.
pub const MAX_PENDING: u32 = 256;
/// The limit on errands begun since a player's oldest pending one, whose reports the receivers must all retain.
const MAX_SPAN: u64 = 4_096;

pub type Activities = PagedTable<PlayerActivity>;

/// One player's outgoing errands and trades: the page of [`PageKey::Affairs`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlayerActivity {
    /// The number of the latest errand.
    last: u64,
    /// The errands that have no report yet, by number.
    pending: BTreeMap<u64, PendingErrand>,
    book: TradeBook,
}

/// An errand that has no report yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingErrand {
    pub chore: Chore,
    pub funds: Acorns,
    pub asker: Asker,
    /// The number of the transaction that the errand prepares or resolves.
    pub transaction: Option<u64>,
    /// The player's part of a change. Omitted in other errands, which earlier feature levels read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<Box<PreparedChange>>,
}

/// The player's part of a change, after its conditions were checked. While its errand is pending, it locks the documents that it names.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct PreparedChange {
    pub time: Millis,
    pub grant: Acorns,
    pub edits: Vec<Edit>,
    /// The result of a call.
    pub result: Option<Json>,
    /// A service's request, which the journal records once the outcome is known.
    pub request: Option<ActionRequest>,
    /// Whether it is a call's [attempt](world::CallAnswer::Attempt).
    #[serde(default)]
    pub may_retry: bool,
    /// What has caused it, from feature level 6 on.
    #[serde(default)]
    pub cause: Option<Box<world::Cause>>,
    /// Whether the attempt [repeats](world::CallAnswer::Repeat) the conditions of the one before.
    #[serde(default)]
    pub is_repeat: bool,
    /// The edits of the player's timers, which are locked like the documents.
    #[serde(default)]
    pub timers: Vec<TimerEdit>,
    /// The timer that the change answers.
    #[serde(default)]
    pub fired: Option<TimerName>,
}

primitives::serialize_trailing!(PreparedChange as "PreparedChange" { time, grant, edits, result, request; may_retry, cause, is_repeat, timers, fired });

impl PendingErrand {
    pub fn unfunded(chore: Chore, asker: Asker, transaction: Option<u64>) -> Self {
        Self { chore, funds: Acorns::ZERO, asker, transaction, change: None }
    }
}

impl PlayerActivity {
    /// The low-water mark: no report below this number is needed again. A transaction needs its reports until it is fully resolved.
    pub fn floor(&self) -> u64 {
        let pending = self.pending.first_key_value().map(|(number, _)| *number);
        let reserved = self.book.first_transaction().into_iter().chain(self.book.appraisals().first_pending());
        pending.into_iter().chain(reserved).min().unwrap_or(self.last + 1)
    }

    /// An errand that has no report yet.
    pub fn pending(&self, number: u64) -> Option<&PendingErrand> {
        self.pending.get(&number)
    }

    /// The changes that wait for a report, each with the number of its errand.
    pub fn prepared_changes(&self) -> impl Iterator<Item = (u64, &PreparedChange)> {
        self.pending.iter().filter_map(|(number, errand)| Some((*number, errand.change.as_deref()?)))
    }

    /// The number of the latest errand.
    pub fn last_number(&self) -> u64 {
        self.last
    }

    /// Leaves the numbers up to `last` unused.
    pub fn skip_numbers(&mut self, last: u64) {
        self.last = self.last.max(last);
    }

    /// Reserves the next errand number.
    pub fn take_number(&mut self) -> u64 {
        self.last += 1;
        self.last
    }

    /// Adds an errand; returns its number.
    pub fn send(&mut self, pending: PendingErrand) -> u64 {
        let number = self.take_number();
        self.send_as(number, pending);
        number
    }

    /// Adds an errand under a reserved number.
    pub fn send_as(&mut self, number: u64, pending: PendingErrand) {
        self.pending.insert(number, pending);
    }

    /// Removes an errand whose report has arrived.
    pub fn end_errand(&mut self, number: u64) {
        remove_and_shrink(&mut self.pending, &number);
    }

    pub fn book(&self) -> &TradeBook {
        &self.book
    }

    pub fn book_mut(&mut self) -> &mut TradeBook {
        &mut self.book
    }

    /// Prunes ended trades, except those that a pending notification needs for its answer.
    pub fn forget_trades(&mut self) {
        let Self { pending, book, .. } = self;
        let chores = || pending.values().map(|errand| &errand.chore);
        let is_ending = |id: &TradeId| chores().any(|chore| matches!(chore, Chore::End(ended, ..) if ended == id));
        book.forget_old(|id| is_ending(id) || chores().filter_map(Chore::offer).any(|offer| offer.id == *id));
    }

    /// Whether the player has too many pending errands to begin another command.
    pub fn is_at_limit(&self) -> bool {
        self.pending.len() >= MAX_PENDING as usize || self.last + 1 - self.floor() >= MAX_SPAN
    }

    pub fn errand(&self, id: ErrandId) -> Option<Errand> {
        let PendingErrand { chore, funds, change, .. } = self.pending.get(&id.number)?;
        let cause = change.as_ref().and_then(|prepared| prepared.cause.clone());
        Some(Errand { id, floor: self.floor(), chore: chore.clone(), funds: *funds, cause })
    }

    /// The player's acorns in escrow; `None` if the errand and transaction numbers are inconsistent.
    pub fn escrowed(&self) -> Option<Acorns> {
        let transactions: BTreeMap<u64, Acorns> = self.book.escrowed().collect();
        let highest = self.pending.keys().chain(transactions.keys()).max();
        let mut parents = self.pending.values().filter_map(|pending| pending.transaction);
        let is_consistent = highest <= Some(&self.last) && parents.all(|number| transactions.contains_key(&number));
        let amounts = self.pending.values().map(|pending| pending.funds).chain(transactions.values().copied());
        is_consistent.then(|| amounts.sum::<Acorns>())
    }
}

/// The few players with pending errands, which a leader scans in every turn.
#[derive(Clone, Debug, Default)]
pub struct WithPending(BTreeSet<PlayerName>);

impl Row for PlayerActivity {
    type Key = PlayerName;
    type Index = WithPending;

    keyed_by!(Affairs(player));

    fn check(&self) -> Result<(), PageFault> {
        if self.escrowed().is_some() { Ok(()) } else { Err(PageFault::Invalid("inconsistent errand numbers")) }
    }

    fn extra_bytes(&self) -> usize {
        small_btree_bytes::<(u64, PendingErrand)>(self.pending.len()) + self.book.heap_bytes()
    }
}

impl PagedRow for PlayerActivity {
    const TAG: u8 = PageKey::ACTIVITY_TAG;

    fn is_idle(&self) -> bool {
        self.floor() > self.last && !self.book.is_trading()
    }
}

impl Index<PlayerActivity> for WithPending {
    fn add(&mut self, player: &PlayerName, activity: &PlayerActivity) {
        if !activity.pending.is_empty() {
            self.0.insert(*player);
        }
    }

    fn remove(&mut self, player: &PlayerName, activity: &PlayerActivity) {
        if !activity.pending.is_empty() {
            self.0.remove(player);
        }
    }
}

impl Activities {
    /// The acorns in escrow for all players.
    pub fn escrowed(&self) -> Acorns {
        self.resident().filter_map(|(_, activity)| activity.escrowed()).sum()
    }

    /// The errands without a report, in order, beginning after this one.
    pub fn errands_after(&self, after: Option<ErrandId>) -> impl Iterator<Item = Errand> {
        let from = after.map_or(Bound::Unbounded, |after| Bound::Included(after.player));
        let players = self.index().0.range((from, Bound::Unbounded));
        players.filter_map(|player| Some((*player, self.peek(player)?))).flat_map(move |(player, activity)| {
            let first = after.filter(|after| after.player == player).map_or(0, |after| after.number + 1);
            activity.pending.range(first..).filter_map(move |(&number, _)| activity.errand(ErrandId { player, number }))
        })
    }

    /// Whether no player has a pending errand or a transaction.
    pub fn is_settled(&self) -> bool {
        self.index().0.is_empty() && self.resident().all(|(_, activity)| activity.book.is_settled())
    }
}

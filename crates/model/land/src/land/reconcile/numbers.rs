//! Moves a recovered land's counters past the numbers of its lost history.
//!
//! The evidence is spread over all activities and inboxes of the world, which do not fit into memory. So each is read once, and only
//! the highest numbers are kept.

use super::Discrepancy;
use crate::land::Land;
use crate::page::{LazyPage, PageError};
use crate::parts::activities::PlayerActivity;
use crate::parts::inbox::ReceivedErrands;
use crate::parts::table::Row;
use std::collections::BTreeMap;
use world::PlayerName;

/// Counters skip this many numbers, which the lost history may have used without another land knowing.
const SKIPPED_NUMBERS: u64 = 1_000_000;

/// The highest numbers of one player that any land knows of.
#[derive(Clone, Copy, Debug, Default)]
pub struct HighestNumbers {
    errand: u64,
    offer: u64,
    /// Of an errand that has committed a change.
    change: u64,
}

/// The highest numbers of the players whose own land is recovered.
#[derive(Debug)]
pub struct UsedNumbers<F> {
    is_recovered: F,
    players: BTreeMap<PlayerName, HighestNumbers>,
}

impl<F: Fn(PlayerName) -> bool> UsedNumbers<F> {
    /// `is_recovered` says whether a player's own land is.
    pub fn new(is_recovered: F) -> Self {
        Self { is_recovered, players: BTreeMap::new() }
    }

    /// Adds a stored activity or row of the inbox, and ignores any other page.
    pub fn add_page(&mut self, key: LazyPage, page: &[u8]) -> Result<(), PageError> {
        match key {
            LazyPage::Activity(player) => self.add_activity(player, &PlayerActivity::from_page(player, page)?),
            LazyPage::Inbox(bucket, player) => {
                self.add_received(player, &ReceivedErrands::from_page((bucket, player), page)?);
            }
            LazyPage::Chunk(_)
            | LazyPage::Journal(_)
            | LazyPage::Documents(_)
            | LazyPage::Shared(_)
            | LazyPage::Lines(_)
            | LazyPage::Timers(_) => {}
        }
        Ok(())
    }

    /// Adds the rows that `land` has in memory.
    pub(super) fn add_resident(&mut self, land: &Land) {
        for ((_, player), received) in land.parts.inbox.resident() {
            self.add_received(*player, received);
        }
        for (player, activity) in land.parts.activities.resident() {
            self.add_activity(*player, activity);
        }
    }

    /// The result.
    pub fn into_players(self) -> BTreeMap<PlayerName, HighestNumbers> {
        self.players
    }

    fn add_received(&mut self, player: PlayerName, received: &ReceivedErrands) {
        if let Some(highest) = self.of(player) {
            highest.errand = highest.errand.max(received.highest_number());
            highest.change = highest.change.max(received.last_change());
        }
    }

    fn add_activity(&mut self, player: PlayerName, activity: &PlayerActivity) {
        // Every player with an activity skips numbers, even if no other land knows of any.
        self.of(player);
        for id in activity.book().trades().map(|trade| trade.offer.id) {
            if let Some(highest) = self.of(id.by) {
                highest.offer = highest.offer.max(id.number);
            }
        }
    }

    fn of(&mut self, player: PlayerName) -> Option<&mut HighestNumbers> {
        (self.is_recovered)(player).then(|| self.players.entry(player).or_default())
    }
}

/// What a player's recovered land has forgotten.
#[derive(Debug, Default)]
pub struct Forgotten {
    /// Errands or offers.
    pub discrepancies: Vec<Discrepancy>,
    /// A change whose second part has taken effect.
    pub has_half_a_change: bool,
}

impl Land {
    /// Moves the counters of a player of this recovered land past `used`. The player's activity must be in memory.
    pub fn skip_used_numbers(&mut self, player: PlayerName, used: HighestNumbers) -> Forgotten {
        self.activities_mut().update_activity(player, |activity| {
            let last_errand = activity.last_number();
            let last_offer = activity.book().last_offer();
            activity.skip_numbers(last_errand.max(used.errand) + SKIPPED_NUMBERS);
            activity.book_mut().skip_offers(last_offer.max(used.offer) + SKIPPED_NUMBERS);

            let mut forgotten = Forgotten { has_half_a_change: used.change > last_errand, ..Forgotten::default() };
            if used.errand > last_errand {
                forgotten.discrepancies.push(Discrepancy::ForgottenErrand);
            }
            if used.offer > last_offer {
                forgotten.discrepancies.push(Discrepancy::ForgottenOffer);
            }
            forgotten
        })
    }
}

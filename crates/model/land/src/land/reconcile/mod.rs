//! Reconciles the lands of a world after some of them have lost the end of their history.
//!
//! A *recovered* land may have forgotten payments, errands and votes that another land has acted on. Only recovered lands are changed,
//! because the others keep running. Where another land must act, a recovered one sends it an errand.
//!
//! Lands that form a consistent cut have no discrepancy, so [`reconcile`] also serves to check a cut.
//!
//! | module | what it settles |
//! |---|---|
//! | `numbers` | the counters of errands and offers |
//! | `errands` | errands that have already run |
//! | `trades` | transactions, forgotten votes, and intents without a transaction |
//! | `payments` | the payment numbers of payables and wallets |
//! | `camps` | the players' counts of their camps |
//! | `changes` | nothing: it finds the changes that are kept in part |
//! | `estates` | the estate index |

mod camps;
mod changes;
mod errands;
mod estates;
mod numbers;
mod payments;
mod trades;

pub use changes::players_with_half_a_change;
pub use estates::rebuild_estate_index;
pub use numbers::{Forgotten, HighestNumbers, UsedNumbers};
pub use trades::{chunks_in_trades, rows_in_trades};

use super::Land;
use super::audit::held_and_created;
use crate::parts::inbox::ReceivedErrands;
use crate::parts::paged_table::Paged;
use intershard::{Asker, Concluded, Mark, Site};
use std::collections::{BTreeMap, BTreeSet};
use world::{Acorns, Bucket, ErrandId, Outcome, PlayerName};

/// One land of a world.
#[derive(Debug)]
pub struct WorldPart<'a> {
    /// The land.
    pub land: &'a mut Land,
    /// Its first bucket.
    pub first: Bucket,
    /// Whether it may have lost the end of its history.
    pub is_recovered: bool,
}

/// What two lands disagreed on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Discrepancy {
    /// The wallet has a payment whose origin is lost. The player keeps the acorns.
    PaymentWithoutOrigin,
    /// A payment to the wallet is lost.
    LostPayment,
    /// A purchase, a building or a step of a trade took effect, but the player's own shard has no record of its end.
    ForgottenErrand,
    /// An offer was delivered, but its maker has no record of it. It cannot be accepted.
    ForgottenOffer,
    /// One side had forgotten a step of a trade. The trade was completed or aborted.
    InterruptedTrade,
    /// A trade may have taken effect in part.
    PartialTrade,
    /// The player's shard counted a camp that no longer exists.
    LostCamp,
}

/// The result of [`reconcile`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reconciliation {
    /// The players concerned.
    pub discrepancies: BTreeMap<PlayerName, BTreeSet<Discrepancy>>,
    /// The commands that were under way and have ended, as in [`Concluded::ended`].
    pub ended: Vec<(Asker, ErrandId, Outcome, Vec<Mark>)>,
    /// The acorns that the world holds beyond what was granted and harvested; negative if some are missing. The first recovered land has
    /// booked them.
    pub difference: i128,
}

/// Settles everything that is open between a recovered land and any other. `parts` are all lands of the world, by bucket, with
/// all their rows in memory.
pub fn reconcile(parts: &mut [WorldPart<'_>]) -> Reconciliation {
    let mut world = Reconciler { lands: parts, result: Reconciliation::default() };
    let mut used = UsedNumbers::new(|player| world.is_recovered(Site::Home(player)));
    world.lands().for_each(|land| used.add_resident(land));

    for (player, used) in used.into_players() {
        for discrepancy in world.land_mut(Site::Home(player)).skip_used_numbers(player, used).discrepancies {
            world.note(player, discrepancy);
        }
    }
    world.settle()
}

/// The second half of [`reconcile`], for a world that is too large for that. It begins errands, so the recovered lands must have
/// [skipped the used numbers](Land::skip_used_numbers).
///
/// These must be in memory: the rows of the pending errands, the documents that their changes lock, [`rows_in_trades`], all inbox rows of
/// the players that any of these rows names, and [`chunks_in_trades`].
pub fn settle_pending(parts: &mut [WorldPart<'_>]) -> Reconciliation {
    Reconciler { lands: parts, result: Reconciliation::default() }.settle()
}

struct Reconciler<'a, 'b> {
    lands: &'a mut [WorldPart<'b>],
    result: Reconciliation,
}

impl Reconciler<'_, '_> {
    fn settle(mut self) -> Reconciliation {
        self.settle_trades();
        self.conclude_errands();
        // Trades make payments that a wallet may already have.
        self.settle_payments();
        self.uncount_lost_camps();
        self.rebuild_estate_index();
        self.book_difference();
        self.result
    }

    fn bucket(&self, site: Site) -> Bucket {
        site.bucket(self.lands[0].land.env.seed)
    }

    fn index(&self, bucket: Bucket) -> usize {
        self.lands.partition_point(|part| part.first <= bucket).saturating_sub(1)
    }

    fn land(&self, site: Site) -> &Land {
        self.lands[self.index(self.bucket(site))].land
    }

    fn is_recovered(&self, site: Site) -> bool {
        self.lands[self.index(self.bucket(site))].is_recovered
    }

    /// The land of `site`, which must be recovered.
    fn land_mut(&mut self, site: Site) -> &mut Land {
        let at = self.index(self.bucket(site));
        assert!(self.lands[at].is_recovered, "only a recovered land may change");
        self.lands[at].land
    }

    fn lands(&self) -> impl Iterator<Item = &Land> {
        self.lands.iter().map(|part| &*part.land)
    }

    /// The errands of `player` that ran at `site`.
    fn received(&self, site: Site, player: PlayerName) -> Option<&ReceivedErrands> {
        self.land(site).parts.inbox.rows().peek(&(self.bucket(site), player))
    }

    fn note(&mut self, player: PlayerName, discrepancy: Discrepancy) {
        self.result.discrepancies.entry(player).or_default().insert(discrepancy);
    }

    fn note_ended(&mut self, concluded: Option<Concluded>) {
        self.result.ended.extend(concluded.and_then(|concluded| concluded.ended));
    }

    fn book_difference(&mut self) {
        let (held, created) = held_and_created(&self.lands().collect::<Vec<_>>());
        let Some(WorldPart { land, .. }) = self.lands.iter_mut().find(|part| part.is_recovered) else { return };
        let amount = Acorns(u64::try_from(held.abs_diff(created)).unwrap_or(u64::MAX));
        if held > created {
            land.parts.ledger.book_surplus(amount);
            self.result.difference = amount.0.into();
        } else {
            land.parts.ledger.book_missing(amount);
            self.result.difference = -i128::from(amount.0);
        }
    }
}

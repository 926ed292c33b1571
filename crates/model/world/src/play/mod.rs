//! The rules of the game: what each command checks, in which order, and what it changes.
//!
//! A command sees one chunk. It first checks everything and then changes everything, so a rejection has changed nothing. What it causes
//! outside the chunk, such as a payment, goes to the [`Surroundings`].
//!
//! | module | the rules of |
//! |---|---|
//! | `verbs` | each command about a field |
//! | [`camps`] | the camps that land needs |
//! | [`spending`] | what a player may pay for |
//! | `changes` | what a studio's changes do to a field |
//! | `events` | which event a command leaves in the feed |

pub mod camps;
mod changes;
mod events;
pub mod spending;
mod verbs;

use crate::plots::{Plot, Plots};
use crate::progress::Tally;
use crate::{
    Acorns, CharacterId, Deed, EntryKind, FieldId, FieldView, Millis, PlayerName, Rejection, RuleBook, TerrainMap,
    WorldEvent,
};

/// Who gives a command, for which field, and when.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    /// The field.
    pub field: FieldId,
    /// The player.
    pub player: &'a PlayerName,
    /// The log time.
    pub now: Millis,
}

/// A command that was carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Played {
    /// What it has done.
    pub deed: Deed,
    /// What it has cost the player.
    pub cost: Acorns,
}

/// Why a player is paid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Income {
    /// The player's own harvest, which creates the acorns.
    Harvest,
    /// The price of a field, which its buyer has brought.
    Sale,
    /// Any other new acorns, or only a tally.
    Incidental,
}

/// The world outside the chunk.
pub trait Surroundings {
    /// How many fields of the chunk `player` will get from trades that are under way.
    fn incoming(&self, player: &PlayerName) -> usize;

    /// `player` has got a field of the chunk.
    fn field_gained(&mut self, player: &PlayerName);

    /// `player` has lost `field`.
    fn field_lost(&mut self, field: FieldId, player: &PlayerName);

    /// Pays acorns into the wallet of `player`, and adds `tally` to the player's progress.
    fn pay(&mut self, player: &PlayerName, income: Income, amount: Acorns, tally: Tally);

    /// Acorns that the player has brought leave the world.
    fn consume(&mut self, amount: Acorns);

    /// The events so far; `None` unless they are recorded.
    fn events(&mut self) -> Option<&mut Vec<WorldEvent>>;
}

/// The rules, applied to one chunk.
#[derive(Debug)]
pub struct Play<'a, S> {
    rules: &'a RuleBook,
    terrain: &'a TerrainMap,
    plots: &'a mut Plots,
    version_floor: u32,
    surroundings: S,
}

impl<'a, S: Surroundings> Play<'a, S> {
    /// Plays on `plots`. A field that changes gets a version above `version_floor`.
    pub fn new(
        rules: &'a RuleBook,
        terrain: &'a TerrainMap,
        plots: &'a mut Plots,
        version_floor: u32,
        surroundings: S,
    ) -> Self {
        Self { rules, terrain, plots, version_floor, surroundings }
    }

    /// A field of the chunk, as it is now.
    pub fn view(&self, field: FieldId) -> FieldView {
        self.plots.view(field, self.terrain)
    }

    /// Gives a field that belongs to `from` to another player, with all that is on it.
    pub fn give(&mut self, field: FieldId, from: &PlayerName, to: &PlayerName) {
        let plot = self.plots.hand_over(field.offset(), to);
        plot.set_price(None);
        plot.touch(self.version_floor);

        self.surroundings.field_lost(field, from);
        self.surroundings.field_gained(to);
    }

    /// Frees a field that belongs to `owner`.
    pub fn vacate(&mut self, field: FieldId, owner: &PlayerName) {
        if camps::is_camp(self.rules, self.plots, field) {
            self.surroundings.pay(owner, Income::Incidental, Acorns::ZERO, Tally::CAMP_LOST);
        }
        self.plots.vacate(field.offset()).touch(self.version_floor);
        self.surroundings.field_lost(field, owner);
    }

    /// Removes the crop from an owned field.
    pub fn clear_crop(&mut self, field: FieldId) {
        self.change_plot(field, Plot::clear_crop);
    }

    /// Gives a free field to the player, within the limit for its chunk.
    #[inline]
    fn occupy(&mut self, Context { field, player, .. }: Context<'_>, character: CharacterId) -> Result<(), Rejection> {
        if let Some(owner) = self.plots.owner(field.offset()) {
            return Err(Rejection::AlreadyOwned { field, owner });
        }
        let terrain = self.terrain.at(field);
        if !terrain.claimable() {
            return Err(Rejection::NotClaimable { field, terrain });
        }
        let limit = self.rules.fields_per_chunk;
        if self.plots.has_at_least(player, (limit as usize).saturating_sub(self.surroundings.incoming(player))) {
            return Err(Rejection::TooManyInChunk { field, player: *player, limit });
        }

        self.plots.occupy(field.offset(), terrain, player, character).touch(self.version_floor);
        self.surroundings.field_gained(player);
        Ok(())
    }

    /// The plot, if it belongs to the player who gives the command.
    fn own_plot(&self, Context { field, player, .. }: Context<'_>) -> Result<&Plot, Rejection> {
        self.plots.plot_of(field.offset(), player).map_err(|owner| Rejection::NotOwner { field, owner })
    }

    /// Changes an owned plot, and raises its version.
    fn change_plot(&mut self, field: FieldId, change: impl FnOnce(&mut Plot)) {
        let plot = self.plots.plot_mut(field.offset()).expect("its owner was seen there");
        change(plot);
        plot.touch(self.version_floor);
    }

    /// How many fields of the chunk a player owns, or will own if all trades under way succeed.
    fn fields_with_incoming(&self, player: &PlayerName) -> usize {
        usize::from(self.plots.fields_of(player)) + self.surroundings.incoming(player)
    }

    fn unknown(&self, kind: EntryKind, id: u8) -> Rejection {
        Rejection::Unknown { kind, id, rules: self.rules.version }
    }
}

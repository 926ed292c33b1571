//! The kinds of actions that reports count and time separately.

/// A player's current action, as reports name it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, strum::IntoStaticStr, strum::VariantArray)]
#[strum(serialize_all = "lowercase")]
pub enum ActionKind {
    /// Entering the world.
    Enter,
    /// Claiming a field.
    Claim,
    /// Planting a crop.
    Plant,
    /// Tending what grows.
    Tend,
    /// Harvesting a ripe crop.
    Harvest,
    /// Building.
    Build,
    /// Abandoning a field.
    Abandon,
    /// Reading one of the player's own fields.
    Look,
    /// Viewing a home.
    Visit,
    /// Watching a home; only its first view is measured. (How long the next change takes depends on the players who make it.)
    Watch,
    /// Offering a field for sale.
    Offer,
    /// Buying a field.
    Buy,
    /// Looking at the land from afar.
    Zoom,
    /// Cheering a neighbour's field.
    Cheer,
    /// Offering a trade.
    Trade,
    /// Accepting one.
    Accept,
    /// Writing a field's document.
    Document,
}

impl ActionKind {
    /// All actions.
    pub const ALL: &[Self] = <Self as strum::VariantArray>::VARIANTS;

    /// Its index in [`Self::ALL`].
    pub fn index(self) -> usize {
        self as usize
    }

    /// Whether it is a command, which nodes write to their logs.
    pub fn is_write(self) -> bool {
        !matches!(self, Self::Look | Self::Visit | Self::Watch | Self::Zoom)
    }

    /// The word that reports use.
    pub fn word(self) -> &'static str {
        self.into()
    }
}

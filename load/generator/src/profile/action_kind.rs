//! The kinds of actions that reports count and time separately.

/// A player's current action, as reports name it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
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
    pub const ALL: [Self; 17] = [
        Self::Enter,
        Self::Claim,
        Self::Plant,
        Self::Tend,
        Self::Harvest,
        Self::Build,
        Self::Abandon,
        Self::Look,
        Self::Visit,
        Self::Watch,
        Self::Offer,
        Self::Buy,
        Self::Zoom,
        Self::Cheer,
        Self::Trade,
        Self::Accept,
        Self::Document,
    ];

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
        match self {
            Self::Enter => "enter",
            Self::Claim => "claim",
            Self::Plant => "plant",
            Self::Tend => "tend",
            Self::Harvest => "harvest",
            Self::Build => "build",
            Self::Abandon => "abandon",
            Self::Look => "look",
            Self::Visit => "visit",
            Self::Watch => "watch",
            Self::Offer => "offer",
            Self::Buy => "buy",
            Self::Zoom => "zoom",
            Self::Cheer => "cheer",
            Self::Trade => "trade",
            Self::Accept => "accept",
            Self::Document => "document",
        }
    }
}

//! The table of verbs. The command line, HTTP, the WebSocket, `OpenAPI`, the TypeScript types and the metrics follow from it.
//!
//! Every verb acts on one field, and needs the right to act as its player. For a verb with a `price`, that much is first
//! escrowed in the player's wallet. The rules of the verbs are in `play/verbs.rs`.

use super::table::verbs;
use crate::{Acorns, BuildingId, CharacterId, CropId};

verbs! {
    /// Take a free field
    Claim {
        /// The character that shall live there.
        character: CharacterId,
    } => Claimed, word: "claim", since: FIRST;

    /// Sow a crop on your field
    Plant {
        /// The crop to sow.
        crop: CropId,
    } => Planted, word: "plant", since: FIRST;

    /// Tend a growing crop, once: it ripens sooner
    Tend {} => Tended, word: "tend", since: FIRST;

    /// Bring in a ripe crop; its acorns travel to your wallet
    Harvest {} => Harvested(Acorns), word: "harvest", since: FIRST;

    /// Put up a building
    Build {
        /// The building to put up.
        building: BuildingId,
        /// The most that the player agrees to pay; `None` for a free building. See [`Command::build`].
        #[serde(default, skip_serializing_if = "Option::is_none")]
        at_most: Option<Acorns>,
    } => Built, word: "build", since: FIRST, price: at_most;

    /// Name the price of your field, or take it off the market
    Offer {
        /// The price, or `None` for "not for sale".
        price: Option<Acorns>,
    } => Offered, word: "offer", since: FIRST;

    /// Give your field up, with all that is on it
    Abandon {} => Abandoned, word: "abandon", since: FIRST;

    /// Buy a field that is for sale, with all that is on it
    Buy {
        /// The most that the player agrees to pay.
        at_most: Acorns,
        /// If set, the field is bought only at this [version](crate::FieldView::version).
        #[serde(default, skip_serializing_if = "Option::is_none")]
        version: Option<u32>,
    } => Bought(Acorns), word: "buy", since: SECOND, price: at_most;

    /// Remove the crop from your field, ripe or not; it yields nothing
    Uproot {} => Uprooted, word: "uproot", since: FOURTH;
}

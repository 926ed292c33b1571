//! The declaration of every command. Its type, routing, paging, feature level, permission, size and label follow from its row.
//!
//! A *verb* acts on one field, and needs the right to act as its player. For a verb with a `price`, that much is first escrowed in the
//! player's wallet. The command line, HTTP, the WebSocket, `OpenAPI` and the TypeScript types also follow from a verb's row. The rules of
//! the verbs are in `play/verbs.rs`.
//!
//! Any other command needs routes of its own, and has these columns:
//!
//! | column | meaning |
//! |---|---|
//! | `words` | its labels in metrics and guards, by the form of its payload, and whether a world may guard each |
//! | `start` | the shard that applies it, and every page that it uses there; the use of an evicted page that is not listed panics |
//! | `since`, `sender` | its feature level; who may send it |
//! | `change` | the [`Change`] that it carries, whose locks it waits for |
//! | `bytes` | the size that counts against rate limits and queues; it is no limit itself |
//! | `defect` | why it must not enter a log. Decoding checks nothing, so this must bound every text and list, and validate JSON |

use super::expansion::commands;
use super::{Sender, Start};
use crate::channel::{LineId, Post};
use crate::target::PlayerPage::{self, Activity, Documents};
use crate::{Acorns, Bargain, BuildingId, CallAnswer, Change, CharacterId, CropId, FeatureLevel};

commands! {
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
        at_most: Option<Acorns> => SECOND,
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
        version: Option<u32> => THIRD,
    } => Bought(Acorns), word: "buy", since: SECOND, price: at_most;

    /// Remove the crop from your field, ripe or not; it yields nothing
    Uproot {} => Uprooted, word: "uproot", since: FOURTH;

    ---

    /// Enter the world, and get a wallet with the rule book's grant. A repeat changes nothing.
    Register {
        words: { () => "register", guardable: false; }
        start: Start::Wallet(&[]),
        since: FeatureLevel::FIRST,
        sender: Sender::Player,
        change: None,
        bytes: 0,
        defect: None,
    }

    /// Offer, accept or decline a trade.
    Trade(bargain: Bargain) {
        words: {
            Bargain::Offer { .. } => "offer_trade", guardable: true;
            Bargain::Accept(_) => "accept_trade", guardable: true;
            Bargain::Decline(_) => "decline_trade", guardable: false;
        }
        start: Start::Wallet(&[Activity]),
        since: FeatureLevel::SECOND,
        sender: Sender::RegisteredPlayer,
        change: None,
        bytes: 0,
        defect: bargain.defect(),
    }

    /// Write the player's own documents, or those of the player's field.
    Edit(change: Change) {
        words: { _ => "edit", guardable: false; }
        start: change.only_field().map_or(Start::Wallet(&[Activity, Documents]), |part| Start::Chunk(part.field.chunk())),
        since: change.since(),
        sender: Sender::RegisteredPlayer,
        change: Some(change),
        bytes: change.bytes(),
        defect: change.check_own().err().map(|invalid| invalid.to_string()),
    }

    /// Carry out what the game server has answered to the player's call. Only a gateway sends it.
    Call(answer: CallAnswer) {
        words: { _ => "call", guardable: false; }
        start: Start::Wallet(answer.content().map_or(&[Activity], |(_, change)| PlayerPage::of_change(change))),
        since: answer.since(),
        sender: Sender::Gateway,
        change: answer.content().map(|(_, change)| change),
        bytes: answer.bytes(),
        defect: answer.check().err().map(|invalid| invalid.to_string()),
    }

    /// Append a line to a channel.
    Post(post: Post) {
        words: { _ => "post", guardable: true; }
        start: Start::Channel(&post.channel),
        since: FeatureLevel::SIXTH,
        sender: Sender::Player,
        change: None,
        bytes: post.value.bytes(),
        defect: post.defect(),
    }

    /// Ask support to look at a line.
    ReportLine(line: LineId) {
        words: { _ => "report_line", guardable: false; }
        start: Start::Channel(&line.channel),
        since: FeatureLevel::SIXTH,
        sender: Sender::Player,
        change: None,
        bytes: 0,
        defect: None,
    }
}

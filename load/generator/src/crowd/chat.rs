//! The channels that a page listens to: the player's mail, and the town of the chunk in view. The crowd posts nothing.

use super::control::Named;
use super::view::View;
use crate::protocol::socket::{Channel, Message};
use world::grid::CHUNK;

/// The channel of each player.
pub const MAIL: &str = "mail";
/// The channel of each chunk.
pub const TOWN: &str = "town";

/// The subscriptions of one connection.
#[derive(Debug, Default)]
pub struct Chat {
    has_mail: bool,
    has_town: bool,
    /// The chunk whose town the page listens to, and the id of that `listen`.
    town: Option<((u32, u32), u32)>,
}

/// A change of the town.
#[derive(Debug)]
pub struct Move {
    /// The id of the `listen` that ends.
    pub previous: Option<u32>,
    pub listen: Message<'static>,
}

impl Chat {
    /// For a new connection of a player, in a world with these channels.
    pub fn new(channels: &[Named]) -> Self {
        let has = |name| channels.iter().any(|channel| channel.name == name);
        Self { has_mail: has(MAIL), has_town: has(TOWN), town: None }
    }

    pub fn listen_to_mail(&self, id: u32, player: &str) -> Option<Message<'static>> {
        self.has_mail
            .then(|| Message::Listen { id, channel: Channel::Player { name: MAIL, player: player.to_owned() } })
    }

    /// The view has come to rest. The player's own chunk is preferred to the one in the middle, and is kept. A distant view changes nothing.
    pub fn listen_to_town(&mut self, id: u32, view: View, own: Option<(u32, u32)>) -> Option<Move> {
        let middle = ((view.x + view.w / 2) / CHUNK, (view.y + view.h / 2) / CHUNK);
        let chunk = own.filter(|own| view.shows(0, *own)).unwrap_or(middle);
        let stays = self.town.is_some_and(|(town, _)| town == chunk || Some(town) == own);
        if !self.has_town || view.level > 0 || stays {
            return None;
        }

        let previous = self.town.replace((chunk, id)).map(|(_, id)| id);
        Some(Move { previous, listen: Message::Listen { id, channel: Channel::Chunk { name: TOWN, chunk } } })
    }
}

#[test]
fn the_town_follows_the_view_until_it_is_the_players_own() {
    let mut chat = Chat::new(&[Named { name: TOWN.to_owned() }]);
    let mut rest_at = |id, view| chat.listen_to_town(id, view, Some((1, 1))).map(|change| change.previous);

    assert_eq!(rest_at(1, View::near((164, 100))), Some(None));
    assert_eq!(rest_at(2, View::afar((100, 100))), None);
    assert_eq!(rest_at(3, View::near((140, 100))), Some(Some(1)));
    assert_eq!(rest_at(4, View::near((164, 100))), None);
    assert!(Chat::new(&[]).listen_to_town(1, View::near((100, 100)), None).is_none());
}

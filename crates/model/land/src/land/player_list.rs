//! Lists the players of a land, perhaps each with a document.

use super::Land;
use crate::page::LazyPage;
use world::Bucket;
use world::player_list::{PlayerPart, PlayerRange};

/// The most wallets that one part looks at.
const MAX_VISITED: usize = 2_048;
/// The most pages that one part needs. With the largest documents, its answer has 512 KiB.
const MAX_PAGES: usize = 32;

impl Land {
    /// A part of the list, in a land whose range ends with `end`; or the pages to load before it is asked again.
    pub fn list_players(&self, range: PlayerRange, end: Bucket) -> Result<PlayerPart, Vec<LazyPage>> {
        let PlayerRange { first, last, after, limit, collection } = range;
        let last = last.min(end);
        let limit = (limit as usize).clamp(1, if collection.is_some() { MAX_PAGES } else { MAX_VISITED });
        let may_have_documents =
            |name| self.lacks_page(LazyPage::Documents(name)) || self.parts.documents.peek(&name).is_some();

        let (mut names, mut resume) = (Vec::new(), None);
        for (visited, (&name, _)) in (1..).zip(self.parts.ledger.wallets().iter_after(after)) {
            let is_listed =
                (first..=last).contains(&Bucket::of_player(self.env.seed, &name)) && self.player(&name).is_some();
            names.extend((is_listed && (collection.is_none() || may_have_documents(name))).then_some(name));
            if names.len() == limit || visited == MAX_VISITED {
                resume = Some(name);
                break;
            }
        }

        let Some(collection) = collection else {
            return Ok(PlayerPart { players: names.into_iter().map(|name| (name, None)).collect(), last, resume });
        };
        let pages = names.iter().map(|name| LazyPage::Documents(*name));
        let missing: Vec<LazyPage> = pages.filter(|page| self.lacks_page(*page)).collect();
        if !missing.is_empty() {
            return Err(missing);
        }

        let document =
            |name| self.documents().document(world::Holder::Player(name), collection).filter(|it| it.value.is_some());
        let players = names.into_iter().filter_map(|name| Some((name, Some(document(name)?.clone())))).collect();
        Ok(PlayerPart { players, last, resume })
    }
}

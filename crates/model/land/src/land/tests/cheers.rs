//! Cheers are a grow-only set.

use super::*;
use crate::{PageKey, Readiness};
use world::Cheer;
use world::{FeatureLevel, PlayerName, World, WorldSeed};

fn land() -> Land {
    let mut land = Land::new(WorldSeed(1), World::ice_age().without_mechanics().rules);
    land.raise(FeatureLevel::THIRD);
    land
}

fn cheer(x: u32, player: usize) -> Cheer {
    Cheer { field: FieldId::new(x, 3).unwrap(), player: PlayerName::new(&format!("p{player}")).unwrap() }
}

#[test]
fn a_repeat_changes_nothing_and_no_cheer_changes_the_field() {
    let mut land = land();
    let before = land.field(cheer(5, 0).field);
    assert_eq!([0, 1, 0].map(|player| land.fields_mut().cheer(&cheer(5, player))), [Some(1), Some(2), Some(2)]);
    land.take_changes();
    assert_eq!((land.fields_mut().cheer(&cheer(5, 1)), land.take_changes()), (Some(2), Vec::new()));
    assert_eq!(land.field(before.field), before);
}

#[test]
fn the_page_is_the_same_in_any_order_and_survives_eviction() {
    let cheers = [cheer(5, 0), cheer(6, 0), cheer(5, 1)];
    let (mut land, mut other) = (land(), land());
    for (first, last) in cheers.iter().zip(cheers.iter().rev()) {
        assert!(land.fields_mut().cheer(first).is_some() && other.fields_mut().cheer(last).is_some());
    }
    let pages = land.take_changes();
    assert_eq!(pages, other.take_changes());
    let [(PageKey::Chunk(chunk), Some(page))] = &pages[..] else { panic!("{pages:?}") };
    assert!(land.evict(*chunk) && land.readiness(*chunk) == Readiness::Stored);
    assert!(land.clone().load_chunk(*chunk, &page[..page.len() - 1]).is_err());
    land.load_chunk(*chunk, page).unwrap();
    let rect = Rect::new(cheers[0].field, 100, 1).unwrap();
    assert_eq!(land.fields().cheers_in(rect).collect::<Vec<_>>(), [(cheers[0].field, 2), (cheers[1].field, 1)]);
}

//! Changes outside a viewer's screen.

use super::*;
use crate::hub::screen::HOLD_TICKS;

fn screen(consistency: Consistency) -> View {
    View { screen: Some(Screen { columns: 10..70, rows: 10..20 }), ..view(consistency, vec![(block(0), None)]) }
}

/// Viewer 0 has a screen, and viewer 1 has none.
async fn with_screen() -> Harness {
    let mut hub = Harness::watching(2).await;
    hub.state.look(ViewerId(0), screen(Consistency::Session)).unwrap();
    hub
}

fn at(x: u32, y: u32) -> Vec<FieldView> {
    vec![FieldView { field: FieldId::new(x, y).unwrap(), ..fields(1, 2).remove(0) }]
}

#[tokio::test]
async fn a_change_on_the_screen_takes_the_held_ones_along_in_order() {
    for (x, y) in [(10, 10), (63, 19)] {
        let mut hub = with_screen().await;
        for (slot, x, y) in [(11, 9, 10), (12, 10, 9), (13, 10, 20)] {
            hub.change(slot, at(x, y));
            assert_eq!(hub.taken(0).await, []);
            assert_eq!(hub.taken(1).await, [(false, slot, 1)]);
        }

        hub.change(14, at(x, y));
        assert_eq!(hub.taken(0).await, [11, 12, 13, 14].map(|slot| (false, slot, 1)));
    }
}

#[tokio::test]
async fn a_change_is_held_for_less_than_ten_seconds_from_its_own_arrival() {
    let mut hub = with_screen().await;
    hub.change(11, at(0, 0));
    hub.change(12, at(10, 10));
    hub.taken(0).await;
    hub.state.tick();

    for nth in 0..HOLD_TICKS {
        hub.change(13 + nth, at(0, 0));
        assert_eq!(hub.taken(0).await, []);
        hub.state.tick();
    }
    assert_eq!(hub.taken(0).await.len(), 39);
    assert!(hub.state.holds.is_empty());
}

#[tokio::test]
async fn a_flood_of_changes_beside_the_screen_does_not_pile_up() {
    let mut hub = with_screen().await;
    for slot in 11..200 {
        hub.change(slot, at(0, 0));
    }
    assert_eq!(hub.taken(0).await.len(), 189);
}

#[tokio::test]
async fn the_players_own_land_is_never_held() {
    let mut hub = with_screen().await;
    hub.state.viewers.get_mut(&ViewerId(0)).unwrap().caller = CallerId::Player("scrat".parse().unwrap());
    hub.change(11, at(0, 0));
    assert_eq!(hub.taken(0).await, [(false, 11, 1)]);
}

#[tokio::test]
async fn a_split_sends_the_held_change_and_then_the_whole_chunk() {
    let mut hub = with_screen().await;
    hub.change(11, at(0, 0));
    hub.change_in(ShardId(9), 3, fields(5, 2));
    assert_eq!(hub.taken(0).await, [(false, 11, 1), (true, 3, 5)]);
}

#[tokio::test]
async fn strong_and_bounded_views_are_never_held() {
    for level in [Level::Strong, Level::Bounded(500)] {
        let mut hub = Harness::with(1);
        let key = SceneKey { block: block(0), level: Some(level) };
        hub.state.look(ViewerId(0), screen(Consistency::At(level))).unwrap();
        hub.answered(hub.query_for(key), receipt(10), &[]);
        hub.taken(0).await;

        hub.state.on_fetched(Fetched::Polled(key, receipt(11), at(0, 0)));
        hub.state.flush();
        assert_eq!(hub.taken(0).await, [(false, 11, 1)]);
    }
}

#[tokio::test]
async fn after_a_refused_look_nothing_is_held() {
    let mut hub = with_screen().await;
    hub.state.shares.max_scenes = 1;
    assert_eq!(hub.look(0, 0..2), Err(ViewError::TooMuch));
    hub.change(11, at(0, 0));
    assert_eq!(hub.taken(0).await, [(false, 11, 1)]);
}

#[tokio::test]
async fn a_viewer_that_returns_with_an_old_chunk_gets_no_bound_before_its_delta() {
    let mut hub = Harness::watching(2).await;
    let has_report = |hub: &Harness| hub.state.report(ViewerId(0), world::Millis(0), &mut HashMap::default()).is_some();
    hub.look(0, 1..2).unwrap();
    hub.state.scenes.get_mut(&key(0)).unwrap().cache.drop_encoded();

    let old = Some(Have(0, 0, SHARD.0, 7));
    hub.state.look(ViewerId(0), view(Consistency::Session, vec![(block(0), old)])).unwrap();
    assert!(!has_report(&hub));

    hub.state.on_fetched(Fetched::Delta(ViewerId(0), hub.query_for(key(0)), Ok((receipt(10), at(0, 0)))));
    assert!(has_report(&hub));
}

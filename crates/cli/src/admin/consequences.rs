//! What a change of the rules does to the land and the players that exist already.

use world::rules::Difference;

/// One sentence for each consequence of `changes`.
pub fn of(changes: &[Difference]) -> Vec<String> {
    let mut sentences: Vec<String> = changes.iter().filter_map(|change| consequence(change, changes)).collect();
    sentences.dedup();
    sentences
}

fn consequence(Difference { what, before, after }: &Difference, all: &[Difference]) -> Option<String> {
    let path: Vec<&str> = what.split('.').collect();
    if let [table @ ("characters" | "crops" | "buildings"), name, _] = path[..] {
        // No field has a new entry yet. Every entry has a glyph.
        let is_new = |it: &Difference| it.before.is_none() && it.what == format!("{table}.{name}.glyph");
        if all.iter().any(is_new) {
            return None;
        }
    }
    Some(match (&path[..], before, after) {
        (["crops", name, "yields"], Some(before), Some(after)) => {
            format!("{name} that is growing or ripe now will yield {after}, not {before}")
        }
        (["crops", name, "ripens_after"], ..) => format!("{name} that is growing now keeps its time to ripen"),
        (["crops", name, "grows_on"], ..) => format!("{name} that is growing now stays, on any terrain"),
        (["crops", name, "needs"], _, Some(_)) => format!("{name} that is growing now stays, without the building"),
        (["crops", name, "retired"], _, Some(_)) => format!("{name} that is growing now can still be harvested"),
        ([_, name, "retired"], _, Some(_)) => format!("fields keep their {name}, with its effects"),
        ([_, name, "effects" | "thrives" | "around"], ..) => {
            format!(
                "the new effects of each {name} count at the next harvest, tending and sowing, also for growing crops"
            )
        }
        (["buildings", name, "level"], _, Some(_)) => format!("each {name} stays, whatever its owner's level"),
        (["rules", "fields_per_chunk"], ..) => "players who have more fields in a chunk keep them".to_owned(),
        (["rules", "max_price"], ..) => "fields that are for sale keep their prices".to_owned(),
        (["rules", "binds_starting_acorns"], _, Some(_)) => {
            "every wallet, however old, must keep the starting acorns in purchases and trades".to_owned()
        }
        (["rules", "lapses_after"], None, Some(after)) => {
            format!("all land becomes free in {}, unless its owner works in its chunk", after.trim_matches('"'))
        }
        (["rules", "lapses_after"], Some(_), Some(after)) => {
            format!("land that was left alone for more than {} becomes free at once", after.trim_matches('"'))
        }
        (["camps", "building"], _, Some(_)) => {
            "owners keep their land, but get no more in a chunk until they build the new camp there".to_owned()
        }
        (["camps", "building"], _, None) => "camps stay as ordinary buildings, and reserve nothing".to_owned(),
        (["levels", "points"], Some(_), _) => "players keep their points, so their levels may rise or fall".to_owned(),
        (["first_orders", ..], None, _) => "existing players get the new first orders too".to_owned(),
        (["first_orders", ..], Some(_), _) => {
            "players keep their position in the first orders, and their counts of harvests".to_owned()
        }
        (["orders", ..], Some(_), _) => "today's orders may change, and keep their counts of harvests".to_owned(),
        _ => return None,
    })
}

#[test]
fn only_changes_to_entries_that_fields_may_have_are_explained() {
    let change = |what: &str, before: Option<&str>, after: &str| Difference {
        what: what.to_owned(),
        before: before.map(str::to_owned),
        after: Some(after.to_owned()),
    };
    let changes = [
        change("crops.kelp.glyph", None, "k"),
        change("crops.kelp.ripens_after", None, "5 s"),
        change("crops.lichen.yields", Some("2"), "3"),
        change("crops.oak.retired", None, "true"),
        change("rules.version", Some("1"), "2"),
    ];
    let expected =
        ["lichen that is growing or ripe now will yield 3, not 2", "oak that is growing now can still be harvested"];
    assert_eq!(of(&changes), expected);
}

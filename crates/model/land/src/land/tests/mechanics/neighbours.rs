//! What a field gains from its place: affinities, auras and helpers.

use super::*;

#[test]
fn an_aura_reaches_its_radius_within_the_chunk_and_each_kind_counts_once() {
    let mut valley = Valley::new(&ruleset(&[], "around = { radius = 2, effects = { harvest = 100 } }"));
    let [first, second, near, far] = [(0, 0), (1, 0), (3, 1), (4, 0)].map(|(x, y)| valley.at(x, y));
    for (player, field) in [("sid", first), ("sid", second), ("scrat", near), ("scrat", far)] {
        valley.claim(player, field).unwrap();
    }
    valley.build("sid", second, TOTEM).unwrap();
    assert_eq!(valley.grow("sid", second, MOSS), 11, "not on its own field");
    valley.build("sid", first, TOTEM).unwrap();
    let between = valley.at(2, 0);
    valley.claim("manny", between).unwrap();
    restart(&mut valley.land);
    let harvests =
        [("manny", between), ("scrat", near), ("scrat", far)].map(|(player, field)| valley.grow(player, field, MOSS));
    assert_eq!(harvests, [22, 22, 11]);
    valley.play("sid", &Command::Abandon { field: second }).unwrap();
    assert_eq!(valley.grow("scrat", near, MOSS), 11);
}

#[test]
fn a_character_thrives_on_its_terrains_and_with_its_crops() {
    let ice = fields_of(|terrain| terrain == Terrain::Ice, 1)[0];
    let snow = fields_of(|terrain| terrain == Terrain::Snow, 1)[0];
    for (place, expected) in [("on = [\"snow\"]", [11, 90, 22]), ("with = [\"lily\"]", [11, 180, 11])] {
        let thrives = format!("Plain.\"\nthrives = {{ {place}, effects = {{ harvest = 100 }} }}");
        let mut valley = Valley::new(&ruleset(&[("Plain.\"", &thrives)], ""));
        for field in [ice, snow] {
            valley.claim("sid", field).unwrap();
        }
        assert_eq!(
            [(ice, MOSS), (ice, LILY), (snow, MOSS)].map(|(field, crop)| valley.grow("sid", field, crop)),
            expected
        );
    }
}

#[test]
fn one_neighbour_tends_a_crop_and_is_paid_when_it_is_harvested() {
    let mut valley = Valley::new(&ruleset(&[], "[helping]\ntending = 20\npays = 10"));
    let field = valley.at(0, 0);
    valley.claim("sid", field).unwrap();
    valley.play("sid", &Command::Plant { field, crop: MOSS }).unwrap();
    let tend = |valley: &mut Valley, player| valley.play(player, &Command::Tend { field }).map_err(|why| why.reason());
    assert_eq!(tend(&mut valley, "scrat"), Err("not_owner"), "scrat has no land in the chunk");
    for (x, player) in [(1, "scrat"), (2, "manny")] {
        valley.claim(player, valley.at(x, 0)).unwrap();
    }
    assert_eq!(tend(&mut valley, "scrat"), Ok(Deed::Tended));
    assert_eq!(valley.land.field(field).crop.unwrap().ripe, valley.now.plus(8_000));
    restart(&mut valley.land);
    assert_eq!([tend(&mut valley, "scrat"), tend(&mut valley, "manny")], [Err("already_tended"); 2]);
    assert_eq!((tend(&mut valley, "sid"), valley.acorns("scrat")), (Ok(Deed::Tended), 100));
    valley.now = valley.now.plus(4_000);
    valley.play("sid", &Command::Harvest { field }).unwrap();
    assert_eq!([valley.acorns("sid"), valley.acorns("scrat")], [111, 102]);
    valley.grow("sid", field, MOSS);
    assert_eq!(valley.acorns("scrat"), 102, "the next crop had no helper");
}

#[test]
fn nobody_helps_in_a_world_without_helping() {
    let mut valley = Valley::new(&ruleset(&[], ""));
    let field = valley.at(0, 0);
    valley.claim("sid", field).unwrap();
    valley.claim("scrat", valley.at(1, 0)).unwrap();
    valley.play("sid", &Command::Plant { field, crop: MOSS }).unwrap();
    assert_eq!(valley.play("scrat", &Command::Tend { field }).unwrap_err().upgraded(None).reason(), "not_owner");
}

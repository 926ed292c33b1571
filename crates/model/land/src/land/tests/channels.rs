//! Who posts and reads, what a channel keeps, and what reports, removals and deletions do.

use super::actions::act;
use super::*;
use ::actions::journal::JournalFilter;
use ::actions::{Action, ActionOutcome, OwnAction};
use world::channel::{ChannelAddress, ChannelHolder, LineId, Post};
use world::document::Reader;
use world::{Change, DocumentKey, Edit, Json};

const HOUR_MS: u64 = 3_600_000;
const LOGIC: &str = "
    collections = [{ name = 'members', on = 'key', read = 'readers', write = 'service', max_bytes = 20 }]
    channels = [
        { name = 'town', on = 'chunk', read = 'public', post = 'landowners', keep = 3, max_age = '2h', max_bytes = 9 },
        { name = 'council', on = 'chunk', read = 'landowners', post = 'service', keep = 3, max_bytes = 9 },
        { name = 'board', on = 'key', read = 'readers', post = 'readers', readers = 'members', keep = 3, max_bytes = 9 },
        { name = 'mail', on = 'player', read = 'owner', post = 'anybody', keep = 3, max_bytes = 9 },
    ]
";

/// A land in which sid owns a field and is a member of the elks, and scrat has only registered.
fn village() -> Land {
    let mut land = Land::new(small().seed, World::parse("w", &format!("{LOGIC}\n{SMALL}")).unwrap().rules);
    land.raise(FeatureLevel::SIXTH);
    for player in ["sid", "scrat"] {
        land.apply(Millis(0), &name(player), &Command::Register);
    }
    claim(&mut land, "sid", claimable(1)[0]);
    set_members(&mut land, "sid");
    land
}

fn set_members(land: &mut Land, member: &str) {
    let edit = Edit::write("members".parse().unwrap(), Json::parse("1").unwrap()).readable_by([name(member)]);
    let elks: DocumentKey = "elks".parse().unwrap();
    act(land, member, Action::Change(None, Box::new(Change::on(elks, edit)))).outcome.unwrap();
}

fn channel(name: &str) -> ChannelAddress {
    let holder = match name {
        "board" => ChannelHolder::Key("elks".parse().unwrap()),
        "mail" => ChannelHolder::Player(super::name("sid")),
        _ => ChannelHolder::Chunk(claimable(1)[0].chunk()),
    };
    ChannelAddress { name: name.parse().unwrap(), holder }
}

#[expect(clippy::unnecessary_box_returns, reason = "commands and actions hold a box")]
fn line(name: &str, value: &str) -> Box<Post> {
    Box::new(Post { channel: channel(name), value: Json::parse(value).unwrap() })
}

fn post_at(land: &mut Land, now: u64, player: &str, post: Box<Post>) -> Result<u64, &'static str> {
    match land.apply(Millis(now), &name(player), &Command::Post(post)) {
        Outcome::Posted(stamp) => Ok(stamp.number),
        Outcome::Rejected(why) => Err(why.reason()),
        other => panic!("{other:?}"),
    }
}

fn post(land: &mut Land, player: &str, channel: &str) -> Result<u64, &'static str> {
    post_at(land, 0, player, line(channel, "1"))
}

fn numbers(land: &Land, now: u64, name: &str) -> Vec<u64> {
    let read = land.read_lines(Millis(now), &channel(name), 0, Reader::Service, &|_| false).unwrap();
    read.lines.iter().map(|line| line.number).collect()
}

#[test]
fn the_rules_say_who_posts_and_reads_and_subscribers_learn_the_same_readers() {
    let mut land = village();
    for (channel_name, posts, reads) in [
        ("town", [true, false], [true, true, true]),
        ("council", [false, false], [true, false, false]),
        ("board", [true, false], [true, false, false]),
        ("mail", [true, true], [true, false, false]),
    ] {
        assert_eq!(
            ["sid", "scrat"].map(|player| post(&mut land, player, channel_name).is_ok()),
            posts,
            "{channel_name}"
        );
        act(&mut land, "same key", Action::Post(line(channel_name, "1"))).outcome.unwrap();

        let address = channel(channel_name);
        let readers = [Reader::Player(name("sid")), Reader::Player(name("scrat")), Reader::Public];
        let state = land.channel_state(Millis(0), address.id(land.seed()), 0, &|_| false).unwrap();
        assert_eq!(readers.map(|it| land.read_lines(Millis(0), &address, 0, it, &|_| false).is_ok()), reads);
        assert_eq!(readers.map(|it| state.read.admits(it, &state.readers)), reads, "{channel_name}");
    }

    set_members(&mut land, "scrat");
    assert_eq!(["sid", "scrat"].map(|player| post(&mut land, player, "board")), [Err("forbidden"), Ok(3)]);
}

#[test]
fn a_post_that_is_rejected_stores_nothing() {
    let mut land = village();
    act(&mut land, "", Action::Own(name("sid"), OwnAction::Block(name("scrat")))).outcome.unwrap();
    let to = |holder| Box::new(Post { channel: ChannelAddress { holder, ..channel("mail") }, ..*line("mail", "1") });

    for (post, reason) in [
        (line("mail", "1"), "blocked"),
        (line("mail", "1234567890"), "line_too_large"),
        (line("tow", "1"), "no_such_channel"),
        (to(channel("town").holder), "no_such_channel"),
        (to(ChannelHolder::Player(name("nobody"))), "no_such_player"),
    ] {
        assert_eq!(refused(&mut land, 0, "scrat", &Command::Post(post)).reason(), reason);
    }
}

#[test]
fn a_line_is_dropped_by_later_ones_or_when_both_clocks_say_that_it_is_old() {
    let mut land = village();
    for _ in 0..4 {
        post(&mut land, "sid", "town").unwrap();
    }
    assert_eq!(numbers(&land, 1_000 * HOUR_MS, "town"), [2, 3, 4], "a wall clock that jumps ahead expires nothing");

    assert!(land.needs_ticks());
    land.tick(2);
    assert_eq!([2 * HOUR_MS - 1, 2 * HOUR_MS].map(|now| numbers(&land, now, "town").len()), [3, 0]);
    assert_eq!(post_at(&mut land, 2 * HOUR_MS, "sid", line("town", "1")), Ok(5));
    assert_eq!(numbers(&land, 0, "town"), [5], "the post has erased the old lines");
}

#[test]
fn a_services_post_takes_effect_once_and_its_text_stays_out_of_the_journal() {
    let mut land = village();
    let acted = [(); 2].map(|()| act(&mut land, "welcome", Action::Post(line("mail", "\"secret\""))));
    assert_eq!((&acted[0].outcome, acted[1].repeated), (&acted[1].outcome, true));
    assert_eq!(numbers(&land, 0, "mail"), [1]);
    assert!(!format!("{:?}", land.journal(JournalFilter { limit: 9, ..JournalFilter::default() })).contains("secret"));
}

#[test]
fn the_first_report_by_a_reader_and_the_first_removal_are_events_that_no_player_sees() {
    let mut land = village();
    post(&mut land, "scrat", "mail").unwrap();
    let id = |number| Box::new(LineId { channel: channel("mail"), number });
    assert_eq!(refused(&mut land, 0, "scrat", &Command::ReportLine(id(1))).reason(), "forbidden");
    assert_eq!(refused(&mut land, 0, "sid", &Command::ReportLine(id(2))).reason(), "no_such_line");

    land.record_events();
    for _ in 0..2 {
        assert_eq!(land.apply(Millis(0), &name("sid"), &Command::ReportLine(id(1))), Outcome::LineReported);
    }
    for key in ["one", "two"] {
        assert_eq!(
            act(&mut land, key, Action::RemoveLine(id(1))).outcome,
            Ok(ActionOutcome::LineRemoved(Some(name("scrat"))))
        );
    }

    let events = land.take_events();
    let values = events.iter().map(|event| (event.kind, event.line.as_ref().unwrap().1.value.as_str()));
    assert!(values.eq([(EventKind::LineReported, "1"), (EventKind::LineRemoved, "null")]), "{events:?}");
    assert!(events.iter().all(|event| !event.is_shown_to(name("scrat")) && !event.is_news()));
    assert_eq!(land.read_lines(Millis(0), &channel("mail"), 1, Reader::Service, &|_| false).unwrap().removed, [1]);
}

#[test]
fn a_deletion_hides_the_players_lines_and_erases_the_mailbox() {
    let mut land = village();
    post(&mut land, "sid", "town").unwrap();
    post(&mut land, "scrat", "mail").unwrap();

    let read =
        |after| land.read_lines(Millis(0), &channel("town"), after, Reader::Service, &|it| it == name("sid")).unwrap();
    assert_eq!((read(0).lines, read(1).removed), (vec![], vec![1]));

    land.take_changes();
    act(&mut land, "", Action::Close(name("sid"))).outcome.unwrap();
    assert!(land.take_changes().contains(&(PageKey::Lines(channel("mail").id(land.seed())), None)));
    assert_eq!(post(&mut land, "scrat", "mail"), Err("no_such_player"));
}

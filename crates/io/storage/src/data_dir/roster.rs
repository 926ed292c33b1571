//! The file `ROSTER`: this node's copy of the roster. It has the addresses of peers that are not in `node.toml`.
//!
//! ```text
//! icefarm roster 1
//! version 9
//! n1 10.0.0.1:4400 10.0.0.1:8080 VA
//! n5 10.0.0.5:4400 10.0.0.5:8080 IR
//! removed n2 n3
//! ended 106497
//! checksum 89abcdef01234567
//! ```
//!
//! Format 2, from feature level 3 on, also has the cluster record: `world ID`, `key n1 ID` for each node, `recoveries N`,
//! `rotation KIND NUMBER NEW OLD n1=ID ...` (`-` for a key that was dropped), `replace_after_s N`, and `policies` followed by the policies as TOML.
//!
//! Format 3, from feature level 4 on, adds `zone n1 NAME`, `read_standbys N` and the lasting homes: `home REGION` for each region, `homes`
//! with each founding shard's position among those lines, and `pin FIRST LAST REGION`.
//!
//! Format 4, from feature level 5 on, adds `machine n1 NAME`.
//!
//! Format 5, from feature level 6 on, adds `setting KEY VALUE`.
//!
//! Format 6, from feature level 7 on, adds `reserved` with the founding shards in reserve, and `only_in` and `reserve` in the policies.

use super::text_file::TextFile;
use placement::home_map::{HomeMap, Pin};
use placement::{ClusterRecord, KeyKind, Location, PolicyBook, Roster, Rotation, ShardId};
use primitives::{Bucket, FeatureLevel};
use std::fmt::Write as _;

impl TextFile for Roster<()> {
    fn render(&self) -> String {
        let format = match self.since() {
            FeatureLevel::SECOND => 1,
            FeatureLevel::THIRD => 2,
            FeatureLevel::FOURTH => 3,
            FeatureLevel::FIFTH => 4,
            FeatureLevel::SIXTH => 5,
            _ => 6,
        };
        let mut text = format!("icefarm roster {format}\nversion {}\n", self.version);
        for (node, Location { quic, http, region, zone, machine }) in &self.nodes {
            let _ = writeln!(text, "{node} {quic} {http} {}", one_line(region));
            for (key, name) in [("zone", zone), ("machine", machine)].into_iter().filter(|(_, name)| !name.is_empty()) {
                let _ = writeln!(text, "{key} {node} {}", one_line(name));
            }
        }
        let removed: Vec<String> = self.removed.iter().map(ToString::to_string).collect();
        let _ = writeln!(text, "removed {}", removed.join(" "));
        if !self.ended.is_empty() {
            let ended: Vec<String> = self.ended.shards().map(|shard| shard.to_string()).collect();
            let _ = writeln!(text, "ended {}", ended.join(" "));
        }
        let ClusterRecord { world, keys, policy, recoveries, keyring, homes, settings } = &self.record;
        if let Some(world) = world {
            let _ = writeln!(text, "world {world}");
        }
        for (node, key) in keys {
            let _ = writeln!(text, "key {node} {key}");
        }
        if *recoveries > 0 {
            let _ = writeln!(text, "recoveries {recoveries}");
        }
        for (kind, Rotation { number, new, old, nodes }) in &keyring.0 {
            let _ = write!(text, "rotation {kind} {number} {new} {}", old.as_deref().unwrap_or("-"));
            for (node, key) in nodes {
                _ = write!(text, " {node}={key}");
            }
            text.push('\n');
        }
        if let Some(seconds) = policy.replace_after_s {
            let _ = writeln!(text, "replace_after_s {seconds}");
        }
        if let Some(budget) = policy.read_standbys {
            let _ = writeln!(text, "read_standbys {budget}");
        }
        render_homes(homes, &mut text);
        for (key, value) in &settings.0 {
            let _ = writeln!(text, "setting {key} {value}");
        }
        if let Some(book) = &policy.book {
            let _ = write!(text, "policies\n{book}");
        }
        text
    }

    fn parse(text: &str) -> Option<Self> {
        let text =
            text.strip_prefix("icefarm roster ")?.strip_prefix(['1', '2', '3', '4', '5', '6'])?.strip_prefix('\n')?;
        let (text, policies) =
            text.split_once("\npolicies\n").map_or((text, None), |(text, policies)| (text, Some(policies)));
        let mut lines = text.lines();
        let mut roster = Self { version: lines.next()?.strip_prefix("version ")?.parse().ok()?, ..Self::default() };
        roster.record.policy.book =
            policies.map(|text| PolicyBook::parse("ROSTER", text, Bucket::COUNT)).transpose().ok()?;
        for line in lines {
            parse_line(line, &mut roster)?;
        }
        Some(roster)
    }
}

/// A name may have spaces, so it ends its line, whatever somebody has typed.
fn one_line(name: &str) -> String {
    name.replace(char::is_control, " ")
}

fn render_homes(HomeMap { regions, assigned, pins, reserved }: &HomeMap, text: &mut String) {
    for region in regions {
        let _ = writeln!(text, "home {region}");
    }
    if !assigned.is_empty() {
        let positions: Vec<String> = assigned.iter().map(ToString::to_string).collect();
        let _ = writeln!(text, "homes {}", positions.join(" "));
    }
    if !reserved.is_empty() {
        let shards: Vec<String> = reserved.iter().map(ToString::to_string).collect();
        let _ = writeln!(text, "reserved {}", shards.join(" "));
    }
    for Pin { buckets: (first, last), region } in pins {
        let _ = writeln!(text, "pin {} {} {}", first.0, last.0, one_line(region));
    }
}

fn parse_line(line: &str, roster: &mut Roster<()>) -> Option<()> {
    let (keyword, rest) = line.split_once(' ')?;
    let (record, words, mut parts) = (&mut roster.record, rest.split_whitespace(), rest.splitn(3, ' '));
    match keyword {
        "world" => record.world = Some(rest.parse().ok()?),
        "key" => _ = record.keys.insert(parts.next()?.parse().ok()?, parts.next()?.parse().ok()?),
        "rotation" => record.keyring.0.extend([parse_rotation(rest)?]),
        "recoveries" => record.recoveries = rest.parse().ok()?,
        "replace_after_s" => record.policy.replace_after_s = Some(rest.parse().ok()?),
        "read_standbys" => record.policy.read_standbys = Some(rest.parse().ok()?),
        "removed" => roster.removed = words.map(|node| node.parse().ok()).collect::<Option<_>>()?,
        "ended" => roster.ended = words.map(|shard| shard.parse().ok().map(ShardId)).collect::<Option<_>>()?,
        "home" => record.homes.regions.push(rest.to_owned()),
        "homes" => record.homes.assigned = words.map(|position| position.parse().ok()).collect::<Option<_>>()?,
        "reserved" => {
            record.homes.reserved = words.map(|shard| shard.parse().ok().map(ShardId)).collect::<Option<_>>()?;
        }
        "setting" => {
            let (key, value) = rest.split_once(' ')?;
            record.settings.0.insert(key.to_owned(), value.to_owned());
        }
        "pin" => {
            let buckets = (Bucket(parts.next()?.parse().ok()?), Bucket(parts.next()?.parse().ok()?));
            record.homes.pins.push(Pin { buckets, region: parts.next()?.to_owned() });
        }
        "zone" | "machine" => {
            let (node, name) = rest.split_once(' ')?;
            let location = roster.nodes.get_mut(&node.parse().ok()?)?;
            name.clone_into(if keyword == "zone" { &mut location.zone } else { &mut location.machine });
        }
        node => {
            let (quic, http, region) = (parts.next()?.to_owned(), parts.next()?.to_owned(), parts.next()?.to_owned());
            roster.nodes.insert(node.parse().ok()?, Location { quic, http, region, ..Location::default() });
        }
    }
    Some(())
}

fn parse_rotation(line: &str) -> Option<(KeyKind, Rotation)> {
    let mut words = line.split(' ');
    let word = words.next()?;
    let kind = KeyKind::ALL.into_iter().find(|kind| kind.word() == word)?;
    let (number, new) = (words.next()?.parse().ok()?, words.next()?.to_owned());
    let old = Some(words.next()?).filter(|old| *old != "-").map(str::to_owned);
    let key = |word: &str| word.split_once('=').and_then(|(node, key)| Some((node.parse().ok()?, key.parse().ok()?)));
    Some((kind, Rotation { number, new, old, nodes: words.map(key).collect::<Option<_>>()? }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use paxos::NodeId;

    #[test]
    fn a_roster_comes_back_as_it_was_written() {
        let location = |at: &str, region: &str| Location {
            quic: format!("{at}:4400"),
            http: format!("{at}:8080"),
            region: region.to_owned(),
            zone: region.replace("VA", ""),
            machine: at.replace("n5.example", ""),
        };
        let nodes = [(NodeId(1), location("10.0.0.1", "VA")), (NodeId(5), location("n5.example", "West Wing"))];
        let (removed, ended) = ([NodeId(2), NodeId(3)].into(), [70_000, 106_497].map(ShardId).into_iter().collect());
        let roster = Roster { version: 9, nodes: nodes.into(), removed, ended, ..Roster::default() };
        assert_eq!(Roster::parse(&roster.render()), Some(roster));
        assert_eq!(Roster::parse(&Roster::default().render()), Some(Roster::default()));
        assert_eq!(Roster::parse("icefarm roster 1\nversion x\n"), None);
    }

    #[test]
    fn the_cluster_record_is_read_as_it_was_written() {
        let nodes = [(paxos::NodeId(2), placement::KeyId(5))].into();
        let rotation = placement::Rotation { number: 2, new: "0b".to_owned(), old: Some("0a".to_owned()), nodes };
        let restricted =
            "[[policies]]\nshards = [1, 2]\nhomes.VA = 1\nreserve = 1\n[[policies]]\nonly_in.VA = ['VA', 'OR']";
        for policies in ["", restricted, "[[reads]]\nshards = [1, 2]\nlevel = 'eventual'\n[[policies]]\nhome = 'VA'\n"]
        {
            let book = Some(PolicyBook::parse("world.toml", policies, 4).unwrap());
            let record = ClusterRecord {
                world: Some(placement::WorldId(7)),
                keys: [(paxos::NodeId(1), placement::KeyId(u64::MAX))].into(),
                policy: placement::ClusterPolicy {
                    book,
                    replace_after_s: Some(0),
                    read_standbys: Some(4),
                    resets_read_standbys: false,
                },
                homes: HomeMap {
                    regions: vec!["VA".to_owned()],
                    assigned: vec![1, 0],
                    pins: vec![Pin { buckets: (Bucket(0), Bucket(7)), region: "West Wing".to_owned() }],
                    reserved: [ShardId(2)].into(),
                },
                recoveries: 2,
                settings: placement::StoredSettings([("accounts.deletion_wait".into(), "\"14 d\"".into())].into()),
                keyring: placement::Keyring([(placement::KeyKind::Authority, rotation.clone())].into()),
            };
            let roster = Roster { version: 3, record, ..Roster::default() };
            assert_eq!(Roster::parse(&roster.render()), Some(roster));
        }
    }
}

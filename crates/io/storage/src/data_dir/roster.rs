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

use super::text_file::TextFile;
use placement::{ClusterRecord, KeyKind, Location, PolicyBook, Roster, Rotation, ShardId};
use primitives::Bucket;
use std::fmt::Write as _;

impl TextFile for Roster<()> {
    fn render(&self) -> String {
        let format = if self.record.is_empty() { 1 } else { 2 };
        let mut text = format!("icefarm roster {format}\nversion {}\n", self.version);
        for (node, Location { quic, http, region }) in &self.nodes {
            // A region's name may have spaces, so it comes last; it is one line whatever somebody has typed.
            let region = region.replace(char::is_control, " ");
            let _ = writeln!(text, "{node} {quic} {http} {region}");
        }
        let removed: Vec<String> = self.removed.iter().map(ToString::to_string).collect();
        let _ = writeln!(text, "removed {}", removed.join(" "));
        if !self.ended.is_empty() {
            let ended: Vec<String> = self.ended.shards().map(|shard| shard.to_string()).collect();
            let _ = writeln!(text, "ended {}", ended.join(" "));
        }
        let ClusterRecord { world, keys, policy, recoveries, keyring } = &self.record;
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
        if let Some(book) = &policy.book {
            let _ = write!(text, "policies\n{book}");
        }
        text
    }

    fn parse(text: &str) -> Option<Self> {
        let text = text.strip_prefix("icefarm roster 1\n").or_else(|| text.strip_prefix("icefarm roster 2\n"))?;
        let (text, policies) =
            text.split_once("\npolicies\n").map_or((text, None), |(text, policies)| (text, Some(policies)));
        let mut lines = text.lines();
        let mut roster = Self { version: lines.next()?.strip_prefix("version ")?.parse().ok()?, ..Self::default() };
        roster.record.policy.book =
            policies.map(|text| PolicyBook::parse("ROSTER", text, Bucket::COUNT)).transpose().ok()?;
        for line in lines {
            if let Some(world) = line.strip_prefix("world ") {
                roster.record.world = Some(world.parse().ok()?);
                continue;
            }
            if let Some((node, key)) = line.strip_prefix("key ").and_then(|rest| rest.split_once(' ')) {
                roster.record.keys.insert(node.parse().ok()?, key.parse().ok()?);
                continue;
            }
            if let Some(rotation) = line.strip_prefix("rotation ") {
                roster.record.keyring.0.extend([parse_rotation(rotation)?]);
                continue;
            }
            if let Some(count) = line.strip_prefix("recoveries ") {
                roster.record.recoveries = count.parse().ok()?;
                continue;
            }
            if let Some(seconds) = line.strip_prefix("replace_after_s ") {
                roster.record.policy.replace_after_s = Some(seconds.parse().ok()?);
                continue;
            }
            if let Some(removed) = line.strip_prefix("removed ") {
                let removed = removed.split_whitespace().map(|node| node.parse().ok());
                roster.removed = removed.collect::<Option<_>>()?;
                continue;
            }
            if let Some(ended) = line.strip_prefix("ended ") {
                let ended = ended.split_whitespace().map(|shard| shard.parse().ok().map(ShardId));
                roster.ended = ended.collect::<Option<_>>()?;
                continue;
            }
            let mut parts = line.splitn(4, ' ');
            let node = parts.next()?.parse().ok()?;
            let (quic, http, region) = (parts.next()?.to_owned(), parts.next()?.to_owned(), parts.next()?.to_owned());
            roster.nodes.insert(node, Location { quic, http, region });
        }
        Some(roster)
    }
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
        for policies in ["", "[[reads]]\nshards = [1, 2]\nlevel = 'eventual'\n[[policies]]\nhome = 'VA'\n"] {
            let book = Some(PolicyBook::parse("world.toml", policies, 4).unwrap());
            let record = ClusterRecord {
                world: Some(placement::WorldId(7)),
                keys: [(paxos::NodeId(1), placement::KeyId(u64::MAX))].into(),
                policy: placement::ClusterPolicy { book, replace_after_s: Some(0) },
                recoveries: 2,
                keyring: placement::Keyring([(placement::KeyKind::Authority, rotation.clone())].into()),
            };
            let roster = Roster { version: 3, record, ..Roster::default() };
            assert_eq!(Roster::parse(&roster.render()), Some(roster));
        }
    }
}

//! The shard map as this client knows it, with the presumed leader of each shard.
//!
//! A request for buckets that have moved is refused (`Moved`), and the client asks for their new shard. The client records the last slot that
//! it has read from the parent, because a watch resumes from there in both shards. While the parent has no leader, any node that knows of the
//! split answers `Moved`, so the child stays within reach.
//!
//! A session holds one slot per shard. Each read names the shards that the session has seen and that were since merged, and a replica answers
//! only if it has applied those merges. Otherwise a lagging replica could show the land as it was before the split.
//!
//! Invariant: the rows cover every bucket exactly once, and each has a voter.

use paxos::{NodeId, Slot};
use placement::{Level, MergedShards, RECOVERY_CONFIGURATION_STEP, ReadLevels, ShardId, ShardInfo, ShardMap};
use std::collections::BTreeMap;
use world::Bucket;

/// Why a shard map cannot be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BrokenMap {
    /// A bucket is held by no shard, or by several.
    #[error("the shard map (version {version}) does not cover bucket {bucket} exactly once")]
    Cover {
        /// The map's version.
        version: u64,
        /// The first such bucket.
        bucket: u32,
    },
    /// A shard has no voters.
    #[error("shard {shard} has no voters in the shard map (version {version})")]
    Voters {
        /// The map's version.
        version: u64,
        /// The shard.
        shard: ShardId,
    },
}

/// One shard. Only [`Routes`] changes it.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub first: Bucket,
    pub shard: ShardId,
    pub voters: Vec<NodeId>,
    /// Replicas that do not vote, as far as this client has asked.
    pub standbys: Vec<NodeId>,
    /// The number of the configuration these voters belong to.
    configuration: u64,
    /// The default read level.
    pub read: Option<Level>,
    /// The shard's leader, as far as answers have told.
    pub leader: Option<NodeId>,
    /// The node through which the leader's last answer came, if it was forwarded.
    pub relay: Option<NodeId>,
    /// By how many milliseconds the shard's log is ahead of the nodes' clocks, as far as refusals have told. (That
    /// happens after a clock was wrong, because log time never goes back.) `None` if it is ahead by an unknown amount.
    pub ahead_ms: Option<i64>,
    /// The highest slot at which a view or watch of the shard was answered.
    shown: Slot,
    /// The parent shard, if this client knew it, and its `shown` slot when the client learned of the split. Every later answer of the
    /// parent covers only what it has kept.
    from: Option<(ShardId, Slot)>,
}

#[derive(Debug, Default)]
pub(crate) struct Routes {
    version: u64,
    rows: Vec<Row>,
    /// For each run of 2^[`RUN_BITS`] buckets, the row that holds its first bucket; then, at the end, the last row. This
    /// makes it fast to find a row, which every read and command does more than once.
    runs: Vec<usize>,
    ended: MergedShards,
    /// How many recoveries the configuration numbers have revealed.
    recoveries: u64,
    /// The latest default read levels that a node has announced, with their version. They override those in a map, which
    /// may come from a node that is behind.
    read_levels: Option<(u64, ReadLevels)>,
}

/// Runs are this short so that few of them contain the beginnings of several rows.
const RUN_BITS: u32 = 6;

impl Routes {
    /// The rows of `map`, with what `old` knew about leaders.
    pub fn new(map: &ShardMap, old: &Self) -> Result<Self, BrokenMap> {
        let version = map.version();
        let mut next = 0;
        let mut rows = Vec::with_capacity(map.shards().len());
        let known: BTreeMap<ShardId, &Row> = old.rows.iter().map(|row| (row.shard, row)).collect();
        for info in map.shards() {
            if u32::from(info.first.0) != next || info.last < info.first {
                return Err(BrokenMap::Cover { version, bucket: next.min(u32::from(info.first.0)) });
            }
            if info.voters.is_empty() {
                return Err(BrokenMap::Voters { version, shard: info.shard });
            }
            next = u32::from(info.last.0) + 1;
            if old.ended.has(info.shard) {
                // The node does not know of the merge yet.
                continue;
            }
            let known = known.get(&info.shard);
            let split = || {
                let before = (!old.rows.is_empty()).then(|| old.row(info.first))?;
                info.shard.begins().map(|_| (before.shard, before.shown))
            };
            let from = known.map_or_else(split, |row| row.from);
            // A child shard's slots continue from its parent's.
            let shown = known.map_or_else(|| from.map_or(Slot::ZERO, |(_, at)| at), |row| row.shown);
            let leader = known.and_then(|row| row.leader);
            // A node knows best which members its own shards have, so of two configurations the later one counts.
            let later = known.filter(|row| row.configuration > info.configuration);
            let (voters, configuration) =
                later.map_or((&info.voters, info.configuration), |row| (&row.voters, row.configuration));
            rows.push(Row {
                first: info.first,
                shard: info.shard,
                voters: voters.clone(),
                standbys: known.map_or_else(Vec::new, |row| row.standbys.clone()),
                configuration,
                read: info.read,
                leader,
                relay: known.and_then(|row| row.relay),
                ahead_ms: known.map_or(Some(0), |row| row.ahead_ms),
                shown,
                from,
            });
        }
        if next != Bucket::COUNT {
            return Err(BrokenMap::Cover { version, bucket: next });
        }
        // The node may have yet to hear of a shard that was split off.
        for child in old.rows.iter().filter(|row| row.shard.begins().is_some()) {
            let at = rows.partition_point(|row| row.first < child.first);
            match rows.get_mut(at).filter(|row| row.first == child.first) {
                Some(row) if row.shard.generation() < child.shard.generation() => *row = child.clone(),
                Some(_) => {}
                None => rows.insert(at, child.clone()),
            }
        }
        let mut routes = Self {
            version,
            runs: runs(&rows),
            rows,
            ended: old.ended.clone(),
            recoveries: old.recoveries,
            read_levels: None,
        };
        if let Some((version, levels)) = old.read_levels.clone() {
            routes.set_read_levels(version, levels);
        }
        Ok(routes)
    }

    /// Takes the default read levels that a node announces, unless a later version is known.
    pub fn set_read_levels(&mut self, version: u64, levels: ReadLevels) {
        if self.read_levels.as_ref().is_none_or(|(known, _)| *known < version) {
            for row in &mut self.rows {
                row.read = levels.of(row.first);
            }
            self.read_levels = Some((version, levels));
        }
    }

    /// The latest default read levels and SLAs, if the cluster has a policy.
    pub fn read_levels(&self) -> Option<&ReadLevels> {
        self.read_levels.as_ref().map(|(_, levels)| levels)
    }

    /// Whether `map` contains anything that is not known here.
    pub fn is_newer(&self, map: &ShardMap) -> bool {
        let later = |(info, row): (&ShardInfo, &Row)| info.shard == row.shard && info.configuration > row.configuration;
        map.version() > self.version || map.shards().iter().zip(&self.rows).any(later)
    }

    /// Forgets all splits and merges if `configuration` reveals a recovery, which may have lost some. Returns whether it has forgotten any
    /// child shard.
    pub fn notice_recovery(&mut self, configuration: u64) -> bool {
        let (recoveries, before) = (configuration / RECOVERY_CONFIGURATION_STEP, self.rows.len());
        if recoveries <= self.recoveries {
            return false;
        }
        (self.recoveries, self.version, self.ended) = (recoveries, 0, MergedShards::default());
        self.rows.retain(|row| row.shard.begins().is_none());
        if self.rows.len() < before {
            self.runs = runs(&self.rows);
        }
        self.rows.len() < before
    }

    /// Records that these shards were merged. Returns whether any row was removed.
    pub fn end(&mut self, shards: &[ShardId]) -> bool {
        let before = self.rows.len();
        self.ended.extend(shards.iter().copied());
        self.rows.retain(|row| !self.ended.has(row.shard));
        if self.rows.len() < before {
            self.runs = runs(&self.rows);
        }
        self.rows.len() < before
    }

    /// Updates one shard's members. Returns whether this revealed a split.
    pub fn learn(&mut self, info: &ShardInfo, standbys: Vec<NodeId>) -> bool {
        let mut is_new = self.add_child(info);
        if let Some(next) = info.last.0.checked_add(1).map(Bucket)
            && self.row(info.first).shard == info.shard
            && self.last(info.first) >= next
            && !self.ended.began_at(next)
        {
            // The rest of its former range went to a child shard. If a shard was merged there, `info` may be stale instead.
            let child = ShardInfo { shard: ShardId::split_off(next, 0), configuration: 0, ..info.clone() };
            is_new |= self.add_child(&child);
        }
        self.set_members(info, standbys);
        is_new
    }

    /// Adds a row for a shard that was split off, if there is none.
    fn add_child(&mut self, info: &ShardInfo) -> bool {
        let Some(first) = info.shard.begins() else { return false };
        let index = self.index(first);
        let parent = &mut self.rows[index];
        if self.ended.has(info.shard)
            || info.voters.is_empty()
            || parent.first == first && parent.shard.generation() >= info.shard.generation()
        {
            return false;
        }
        if parent.first == first {
            // It replaces a merged shard of an earlier generation.
            (parent.shard, parent.configuration) = (info.shard, 0);
            (parent.shown, parent.from) = (Slot::ZERO, None);
            return true;
        }
        let row = Row {
            first,
            shard: info.shard,
            voters: info.voters.clone(),
            standbys: Vec::new(),
            configuration: info.configuration,
            read: parent.read,
            leader: None,
            relay: parent.relay,
            ahead_ms: parent.ahead_ms,
            shown: parent.shown,
            from: Some((parent.shard, parent.shown)),
        };
        self.rows.insert(index + 1, row);
        self.runs = runs(&self.rows);
        true
    }

    /// The last bucket of the shard that holds `bucket`.
    pub fn last(&self, bucket: Bucket) -> Bucket {
        let next = self.rows.get(self.index(bucket) + 1);
        Bucket(next.map_or(u16::MAX, |next| next.first.0 - 1))
    }

    /// Whether a watch that has seen `shard` up to `seen` must continue at `row`: it is that shard, or was split off from it since.
    pub fn continues(&self, row: &Row, shard: ShardId, seen: Slot) -> bool {
        let from = |(from, at): (ShardId, Slot)| {
            let parent = self.rows.iter().find(|row| row.shard == from);
            seen <= at && parent.is_some_and(|parent| self.continues(parent, shard, seen))
        };
        row.shard == shard || row.from.is_some_and(from)
    }

    fn set_members(&mut self, info: &ShardInfo, standbys: Vec<NodeId>) {
        let index = self.index(info.first);
        let row = &mut self.rows[index];
        if row.shard == info.shard && info.configuration >= row.configuration {
            row.standbys = standbys;
        }
        if row.shard == info.shard && info.configuration > row.configuration && !info.voters.is_empty() {
            (row.voters, row.configuration) = (info.voters.clone(), info.configuration);
            row.leader = row.leader.filter(|leader| info.voters.contains(leader));
        }
    }

    /// The index of the row that holds `bucket`.
    pub fn index(&self, bucket: Bucket) -> usize {
        let run = usize::from(bucket.0 >> RUN_BITS);
        let (from, to) = (self.runs[run], self.runs[run + 1]);
        from + self.rows[from + 1..=to].partition_point(|row| row.first <= bucket)
    }

    pub fn row(&self, bucket: Bucket) -> &Row {
        &self.rows[self.index(bucket)]
    }

    fn row_mut(&mut self, bucket: Bucket) -> &mut Row {
        let index = self.index(bucket);
        &mut self.rows[index]
    }

    pub fn rows(&self) -> &[Row] {
        &self.rows
    }

    /// Notes that `node` leads the shard of `bucket`.
    pub fn leads(&mut self, bucket: Bucket, node: NodeId) {
        self.row_mut(bucket).leader = Some(node);
    }

    /// Notes that `leader` has answered for the shard of `bucket`, on the connection to `node`.
    pub fn answered(&mut self, bucket: Bucket, leader: NodeId, node: NodeId) {
        let row = self.row_mut(bucket);
        (row.leader, row.relay) = (Some(leader), (node != leader).then_some(node));
    }

    /// Notes that the land of `shard`, which holds `bucket`, was shown as of `slot`.
    pub fn shows(&mut self, bucket: Bucket, shard: ShardId, slot: Slot) {
        let row = self.row_mut(bucket);
        if row.shard == shard {
            row.shown = row.shown.max(slot);
        }
    }

    /// Notes that `node` does not lead the shard of `bucket`.
    pub fn clear_leader(&mut self, bucket: Bucket, node: NodeId) {
        let row = self.row_mut(bucket);
        row.leader = row.leader.filter(|leader| *leader != node);
    }

    /// Notes by how much the log of the shard of `bucket` is ahead of the nodes' clocks.
    pub fn set_log_skew(&mut self, bucket: Bucket, ahead_ms: Option<i64>) {
        self.row_mut(bucket).ahead_ms = ahead_ms;
    }

    /// Notes that `node` is no longer believed to lead any shard.
    pub fn forget_leader(&mut self, node: NodeId) {
        for row in &mut self.rows {
            if row.leader == Some(node) {
                row.leader = None;
            }
        }
    }
}

/// See [`Routes::runs`].
fn runs(rows: &[Row]) -> Vec<usize> {
    let holder = |bucket: u32| rows.partition_point(|row| u32::from(row.first.0) <= bucket) - 1;
    (0..Bucket::COUNT >> RUN_BITS).map(|run| holder(run << RUN_BITS)).chain([rows.len() - 1]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_split_is_learned_from_parent_or_child() {
        let mut map = ShardMap::initial(4, &[NodeId(1)], 1).unwrap();
        let routes = || Routes::new(&ShardMap::initial(4, &[NodeId(1)], 1).unwrap(), &Routes::default()).unwrap();
        let child = map.next_at(map.middle(ShardId(2)).unwrap());
        map.learn(child);
        let end = |routes: &mut Routes| {
            assert!(routes.end(&[child]) && !routes.end(&[child]));
            assert_eq!((routes.row(Bucket(0x7000)).shard, routes.last(Bucket(0x4000))), (ShardId(2), Bucket(0x7fff)));
            assert!(!routes.learn(map.get(child).unwrap(), Vec::new()), "an old word about it comes late");
        };
        for told in [ShardId(2), child] {
            let mut routes = routes();
            assert_eq!(routes.last(Bucket(0x4000)), Bucket(0x7fff));
            routes.shows(Bucket(0x4000), ShardId(2), Slot(20));
            assert!(routes.learn(map.get(told).unwrap(), Vec::new()));
            assert!(!routes.learn(map.get(told).unwrap(), Vec::new()), "it is known by now");
            routes.shows(Bucket(0x4000), ShardId(2), Slot(30));
            for info in map.shards() {
                assert_eq!((routes.row(info.first).shard, routes.row(info.last).shard), (info.shard, info.shard));
                assert_eq!(routes.last(info.first), info.last);
            }
            let row = routes.row(Bucket(0x7000));
            assert!(routes.continues(row, ShardId(2), Slot(20)), "of what was seen by then, this half has the rest");
            assert!(!routes.continues(row, ShardId(2), Slot(21)) && !routes.continues(row, ShardId(1), Slot(0)));
            // A child that is split before any answer from it passes the parent's slot on to its own child.
            let (mut twice, quarter) = (map.clone(), map.next_at(Bucket(0x7800)));
            twice.learn(quarter);
            let mut known = Routes::new(&map, &routes).unwrap();
            known.learn(twice.get(quarter).unwrap(), Vec::new());
            let row = known.row(Bucket(0x7800));
            assert!(row.shard == quarter && known.continues(row, ShardId(2), Slot(20)));
            // A node that has yet to hear of it changes nothing.
            let mut routes = Routes::new(&ShardMap::initial(4, &[NodeId(1)], 1).unwrap(), &routes).unwrap();
            let row = routes.row(Bucket(0x7000));
            assert!(row.shard == child && !routes.continues(row, ShardId(2), Slot(21)));
            end(&mut routes);
            // Nor does a node that has yet to hear of its end bring it back.
            let routes = Routes::new(&map, &routes).unwrap();
            assert_eq!((routes.row(Bucket(0x7000)).shard, routes.last(Bucket(0x4000))), (ShardId(2), Bucket(0x7fff)));
        }
    }

    #[test]
    fn every_bucket_is_found_in_the_row_that_holds_it() {
        for shards in [1, 2, 64, 1_024, 8_192, 65_536] {
            let map = ShardMap::initial(shards, &[NodeId(1)], 1).unwrap();
            let routes = Routes::new(&map, &Routes::default()).unwrap();
            for info in map.shards() {
                for bucket in [info.first, info.last] {
                    assert_eq!(routes.row(bucket).shard, info.shard, "{bucket:?} of {shards} shards");
                }
            }
        }
    }

    #[test]
    fn a_map_with_a_hole_or_without_voters_is_refused() {
        let good = ShardMap::initial(4, &[NodeId(1)], 1).unwrap();
        assert!(Routes::new(&good, &Routes::default()).is_ok());
        let broken = |change: &dyn Fn(&mut String)| {
            // Such a map can only come from decoding, as if a hostile node had sent it, so the test builds it from
            // text.
            let mut text = serde_json::to_string(&good).unwrap();
            change(&mut text);
            Routes::new(&serde_json::from_str(&text).unwrap(), &Routes::default()).unwrap_err()
        };
        let hole = broken(&|text| *text = text.replace("\"last\":16383", "\"last\":16382"));
        assert_eq!(hole, BrokenMap::Cover { version: 1, bucket: 16_383 });
        let short = broken(&|text| *text = text.replace("\"last\":65535", "\"last\":65534"));
        assert_eq!(short, BrokenMap::Cover { version: 1, bucket: 65_535 });
        let nobody = broken(&|text| *text = text.replacen("\"voters\":[1]", "\"voters\":[]", 1));
        assert_eq!(nobody, BrokenMap::Voters { version: 1, shard: ShardId(1) });
        let empty = broken(&|text| *text = "{\"version\":1,\"shards\":[]}".into());
        assert_eq!(empty, BrokenMap::Cover { version: 1, bucket: 0 });
    }
}

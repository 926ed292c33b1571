//! The result of a rehearsal, as JSON and as text.

use crate::output::text;
use host::rehearsal::{ClaimTimes, Rehearsal, Scenario};
use placement::ShardId;
use serde::Serialize;
use std::collections::BTreeMap;
use std::fmt;
use world::Bucket;

/// The bytes of a snapshot for each owned field: `icefarm_snapshot_received_bytes_total` of a drain after `cargo xtask load claims`.
const BYTES_PER_FIELD: u64 = 55;

/// What the snapshot said, before the rehearsal consumed it.
pub struct Context {
    pub shards: usize,
    pub replace_after_s: u64,
    pub is_busy: bool,
    pub is_on_hold: bool,
}

#[derive(Serialize)]
pub struct Forecast {
    outcome: &'static str,
    /// The region and the zone of each new node.
    added: BTreeMap<String, String>,
    lost: Vec<String>,
    /// The number of shards now.
    shards: usize,
    stopped: Stopped,
    failovers: u32,
    moved: Moved,
    splits: u64,
    /// The shards that would serve with a voter down.
    degraded: Vec<u32>,
    unmet: BTreeMap<&'static str, Vec<u32>>,
    claims: BTreeMap<String, RegionClaims>,
    notes: Vec<String>,
}

#[derive(Serialize)]
struct Stopped {
    shards: Vec<u32>,
    fields: u64,
    /// Those of which no replica survives.
    without_copy: Vec<u32>,
    directory: bool,
}

#[derive(Serialize)]
struct Moved {
    replicas: u64,
    fields: u64,
    bytes: u64,
    bytes_between_regions: u64,
    /// The most that one node receives.
    bytes_to_busiest_node: u64,
    leaders: u64,
}

#[derive(Serialize)]
struct RegionClaims {
    at_home: Times,
    anywhere: Times,
}

/// Median network times. `None` if no such land is served.
#[derive(Clone, Copy, Serialize)]
#[expect(clippy::struct_field_names, reason = "JSON keys name their unit")]
struct Times {
    now_ms: Option<u64>,
    meanwhile_ms: Option<u64>,
    then_ms: Option<u64>,
}

fn numbers(shards: &[ShardId]) -> Vec<u32> {
    shards.iter().map(|shard| shard.0).collect()
}

impl Forecast {
    pub fn new(scenario: &Scenario, rehearsal: &Rehearsal, context: &Context) -> Self {
        let Rehearsal { stopped, work, .. } = rehearsal;
        let fields = work.fields.values().sum();
        let times = |region: &String, of: fn(&ClaimTimes) -> &BTreeMap<String, u64>| {
            let ms = |times: &ClaimTimes| of(times).get(region).map(|micros| (micros + 500) / 1_000);
            let meanwhile_ms = rehearsal.claims_meanwhile.as_ref().and_then(ms);
            Times { now_ms: ms(&rehearsal.claims_now), meanwhile_ms, then_ms: ms(&rehearsal.claims_then) }
        };
        let claims = rehearsal.claims_now.anywhere.keys().map(|region| {
            let (at_home, anywhere) = (times(region, |it| &it.at_home), times(region, |it| &it.anywhere));
            (region.clone(), RegionClaims { at_home, anywhere })
        });

        Self {
            outcome: "planned",
            added: scenario
                .add
                .iter()
                .map(|(node, at)| (node.to_string(), text::place(&at.region, &at.zone)))
                .collect(),
            lost: scenario.lose.iter().map(ToString::to_string).collect(),
            shards: context.shards,
            stopped: Stopped {
                shards: stopped.iter().map(|it| it.shard.0).collect(),
                fields: stopped.iter().map(|it| it.fields).sum(),
                without_copy: stopped.iter().filter(|it| !it.has_copy).map(|it| it.shard.0).collect(),
                directory: rehearsal.directory_stops,
            },
            failovers: rehearsal.failovers,
            moved: Moved {
                replicas: work.copies,
                fields,
                bytes: fields * BYTES_PER_FIELD,
                bytes_between_regions: work.fields_between_regions * BYTES_PER_FIELD,
                bytes_to_busiest_node: work.fields.values().max().map_or(0, |fields| fields * BYTES_PER_FIELD),
                leaders: work.handovers,
            },
            splits: work.splits,
            degraded: numbers(&rehearsal.degraded),
            unmet: rehearsal.unmet.by_requirement().into_iter().map(|(what, shards)| (what, numbers(shards))).collect(),
            claims: claims.collect(),
            notes: notes(scenario, rehearsal, context),
        }
    }
}

fn notes(scenario: &Scenario, rehearsal: &Rehearsal, context: &Context) -> Vec<String> {
    let mut notes = Vec::new();
    if !scenario.lose.is_empty() && !rehearsal.directory_stops {
        notes.push(match context.replace_after_s {
            0 => {
                "replace_after_s is 0, so lost replicas are replaced only after `icefarm admin remove-node`".to_owned()
            }
            seconds => {
                format!("lost replicas are replaced after {} (replace_after_s)", text::duration(seconds * 1_000))
            }
        });
    }
    if context.is_busy {
        notes.push("jobs or moves are under way, and what is left of them is counted too".to_owned());
    }
    if context.is_on_hold && !scenario.add.is_empty() {
        notes.push("balancing is paused, so new nodes get their share only after `icefarm admin rebalance`".to_owned());
    }
    if rehearsal.unseen_buckets > 0 {
        let percent = (rehearsal.unseen_buckets * 100).div_ceil(Bucket::COUNT);
        notes.push(format!("{percent} % of the land has no leader now, and is left out"));
    }
    if !rehearsal.is_settled {
        notes.push("the controller did not come to rest, so more would move".to_owned());
    }
    notes
}

impl fmt::Display for Forecast {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut places: BTreeMap<&str, u64> = BTreeMap::new();
        self.added.values().for_each(|place| *places.entry(place).or_default() += 1);
        if !places.is_empty() {
            let places = places.iter().map(|(place, nodes)| format!("{} in {place}", text::count(*nodes, "node")));
            writeln!(f, "added   {}", text::list(places))?;
        }
        if !self.lost.is_empty() {
            writeln!(f, "lost    {}", text::list(&self.lost))?;
            self.write_stops(f)?;
        }
        self.write_moves(f)?;

        let listed =
            |shards: &[u32]| format!("{}: {}", text::count(shards.len() as u64, "shard"), text::abbreviated(shards));
        if !self.degraded.is_empty() {
            writeln!(f, "left    a voter would stay down in {}", listed(&self.degraded))?;
        }
        for (requirement, shards) in self.unmet.iter().filter(|(_, shards)| !shards.is_empty()) {
            writeln!(f, "policy  `{requirement}` would not be met by {}", listed(shards))?;
        }
        self.notes.iter().try_for_each(|note| writeln!(f, "note    {note}"))?;
        self.write_claims(f)
    }
}

impl Forecast {
    fn write_stops(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Stopped { shards, fields, without_copy, directory } = &self.stopped;
        if shards.is_empty() {
            writeln!(f, "stops   no shard")?;
        } else {
            let (count, fields) = (shards.len(), text::count(*fields, "owned field"));
            writeln!(f, "stops   {count} of {} shards, with {fields}: {}", self.shards, text::abbreviated(shards))?;
            match without_copy.len() {
                0 => writeln!(f, "        each keeps a replica, from which `icefarm admin recover` can restart it")?,
                lost => writeln!(
                    f,
                    "        {lost} would keep no replica, and need a backup: {}",
                    text::abbreviated(without_copy)
                )?,
            }
        }
        if *directory {
            writeln!(f, "        the directory would stop too, so nothing would be repaired")?;
        }
        writeln!(f, "elects  a new leader in {}", text::count(self.failovers.into(), "shard"))
    }

    fn write_moves(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Moved { replicas, fields, bytes, bytes_between_regions, bytes_to_busiest_node, leaders } = self.moved;
        let [replicas, fields] = [text::count(replicas, "replica"), text::count(fields, "field")];
        writeln!(f, "moves   {replicas} with {fields}, and {}", text::count(leaders, "leader"))?;
        if bytes > 0 {
            let [all, far, most] = [bytes, bytes_between_regions, bytes_to_busiest_node].map(text::bytes);
            writeln!(f, "        about {all}: {far} between regions, and at most {most} to one node")?;
        }
        if self.splits > 0 {
            writeln!(f, "splits  {}", text::count(self.splits, "time"))?;
        }
        Ok(())
    }

    fn write_claims(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let has_loss = !self.lost.is_empty();
        let row = |from: &str, land: &str, [now, meanwhile, then]: [String; 3]| {
            [from.to_owned(), land.to_owned(), now]
                .into_iter()
                .chain(has_loss.then_some(meanwhile))
                .chain([then])
                .collect()
        };

        let mut rows: Vec<Vec<String>> =
            vec![row("from", "land", ["now", "until repaired", "then"].map(str::to_owned))];
        for (region, claims) in &self.claims {
            for (land, times) in [("at home", claims.at_home), ("anywhere", claims.anywhere)] {
                let times = [times.now_ms, times.meanwhile_ms, times.then_ms];
                if times != [None; 3] {
                    rows.push(row(
                        region,
                        land,
                        times.map(|ms| ms.map_or_else(|| "-".to_owned(), |ms| format!("{ms} ms"))),
                    ));
                }
            }
        }
        let about = "A median claim, as round trips between regions; a disk's sync comes on top:";
        write!(f, "\n{about}\n\n{}", text::table(&rows))
    }
}

//! Reads and writes policies as TOML.

use super::{HomePolicy, MAX_REPLICAS, PolicyBook, PolicyEntry, ReadEntry, Shares, Survive};
use crate::cluster_record::ClusterPolicy;
use crate::quorum_policy::QuorumPolicy;
use crate::region::{BadRegionName, MAX_REGIONS, RegionName};
use crate::residency::Residency;
use crate::sla::Sla;
use crate::splits::{Load, SplitLimits};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;
use toml::Spanned;

/// What a file calls [`HomePolicy::Players`].
const FOLLOW: &str = "follow-players";
/// What a file writes in `only_in` to lift the restriction of one home.
const ANYWHERE: &str = "anywhere";
/// The highest `replace_after_s`, as in `live.toml`.
const MAX_REPLACE_AFTER_S: u64 = u32::MAX as u64;

/// What is wrong with a policy, and in which line.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{file}:{line}: {problem}")]
pub struct PolicyError {
    /// The name of the file, as given by the caller.
    pub file: String,
    /// The line, counted from 1.
    pub line: usize,
    /// What is wrong there, including the value.
    pub problem: String,
}

/// The part of a world file that is about shards. The parser of the rules refuses unknown keys.
#[derive(Deserialize)]
struct WorldFile {
    #[serde(default)]
    reads: Vec<Spanned<RawRead>>,
    #[serde(default)]
    policies: Vec<Spanned<RawPolicy>>,
}

/// A file that has nothing but a policy.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct PolicyFile {
    replace_after_s: Option<Spanned<u64>>,
    read_standbys: Option<u32>,
    /// It concerns all shards, so it may also stand before the entries.
    only_in: Option<RawResidency>,
    #[serde(default)]
    reads: Vec<Spanned<RawRead>>,
    #[serde(default)]
    policies: Vec<Spanned<RawPolicy>>,
}

type RawResidency = BTreeMap<Spanned<String>, toml::Value>;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawRead {
    shards: Option<Spanned<(u32, u32)>>,
    level: Option<Spanned<String>>,
    sla: Option<Spanned<String>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawPolicy {
    shards: Option<Spanned<(u32, u32)>>,
    home: Option<Spanned<String>>,
    homes: Option<BTreeMap<Spanned<String>, u32>>,
    reserve: Option<Spanned<u32>>,
    only_in: Option<RawResidency>,
    failover: Option<Vec<Spanned<String>>>,
    survive: Option<Survive>,
    replicas: Option<Spanned<usize>>,
    quorum: Option<Spanned<QuorumPolicy>>,
    split_above_fields: Option<u64>,
    split_above_per_s: Option<u64>,
}

impl PolicyBook {
    /// Reads the policies in the world file `text`, for a world founded with this many shards. `name` is for errors.
    pub fn parse(name: &str, text: &str, shards: u32) -> Result<Self, PolicyError> {
        let source = Source { name, text, shards };
        let WorldFile { reads, policies } = source.parse()?;
        source.book(&reads, &policies, None)
    }
}

impl ClusterPolicy {
    /// Reads a file that has only a policy, in the form that [`fmt::Display`] writes.
    pub fn parse(name: &str, text: &str, shards: u32) -> Result<Self, PolicyError> {
        let source = Source { name, text, shards };
        let PolicyFile { replace_after_s, read_standbys, only_in, reads, policies } = source.parse()?;
        if let Some(seconds) = replace_after_s.as_ref().filter(|seconds| *seconds.get_ref() > MAX_REPLACE_AFTER_S) {
            let problem =
                format!("replace_after_s = {}: write 1 to {MAX_REPLACE_AFTER_S}, or 0 for never", seconds.get_ref());
            return Err(source.error(seconds.span().start, problem));
        }
        let book = source.book(&reads, &policies, only_in.as_ref())?;
        let replace_after_s = replace_after_s.map(Spanned::into_inner);
        Ok(Self { book: Some(book), replace_after_s, read_standbys, resets_read_standbys: false })
    }
}

struct Source<'a> {
    name: &'a str,
    text: &'a str,
    shards: u32,
}

impl Source<'_> {
    fn parse<T: DeserializeOwned>(&self) -> Result<T, PolicyError> {
        toml::from_str(self.text)
            .map_err(|error| self.error(error.span().unwrap_or_default().start, error.message().trim().to_owned()))
    }

    fn book(
        &self,
        reads: &[Spanned<RawRead>],
        policies: &[Spanned<RawPolicy>],
        only_in: Option<&RawResidency>,
    ) -> Result<PolicyBook, PolicyError> {
        let mut tables = Vec::from_iter(only_in);
        for raw in policies {
            if let RawPolicy { shards: Some(shards), only_in: Some(_), .. } = raw.get_ref() {
                let problem = "only_in concerns all shards of a home: put it into an entry without `shards`";
                return Err(self.error(shards.span().start, problem.to_owned()));
            }
            tables.extend(&raw.get_ref().only_in);
        }

        let reads = reads.iter().map(|raw| self.read(raw)).collect::<Result<_, _>>()?;
        let mut entries = Vec::new();
        for raw in policies {
            let entry = self.policy(raw)?;
            // A table with nothing but `only_in` is no entry, so a book reads back as it was written.
            if raw.get_ref().only_in.is_none() || entry != PolicyEntry::default() {
                entries.push(entry);
            }
        }
        Ok(PolicyBook {
            reads,
            policies: entries,
            only_in: (!tables.is_empty()).then(|| self.residency(&tables)).transpose()?,
        })
    }

    fn residency(&self, tables: &[&RawResidency]) -> Result<Residency, PolicyError> {
        let mut homes = BTreeMap::new();
        for (key, value) in tables.iter().copied().flatten() {
            let home = self.region(key, "")?;
            let invalid = |problem: String| self.error(key.span().start, format!("only_in.{home}: {problem}"));
            let regions = allowed_regions(&home, value).map_err(invalid)?;
            if homes.insert(home.clone(), regions).is_some() {
                return Err(invalid("the file names this home twice".to_owned()));
            }
            if homes.len() > MAX_REGIONS {
                return Err(invalid(format!("at most {MAX_REGIONS} homes can be restricted")));
            }
        }
        Ok(Residency(homes))
    }

    fn read(&self, raw: &Spanned<RawRead>) -> Result<ReadEntry, PolicyError> {
        let RawRead { shards, level, sla } = raw.get_ref();
        let sla: Option<Sla> = sla.as_ref().map(|sla| self.value(sla)).transpose()?;
        let level = level.as_ref().map(|level| self.value(level)).transpose()?;
        let level = level.or_else(|| Some(sla.as_ref()?.ranks().first()?.level()));
        let level = level.ok_or_else(|| self.error(raw.span().start, "missing field `level` or `sla`".to_owned()))?;
        Ok(ReadEntry { shards: self.range(shards.as_ref())?, level, sla })
    }

    fn value<T: FromStr<Err: fmt::Display>>(&self, text: &Spanned<String>) -> Result<T, PolicyError> {
        text.get_ref().parse().map_err(|error: T::Err| self.error(text.span().start, error.to_string()))
    }

    fn policy(&self, raw: &Spanned<RawPolicy>) -> Result<PolicyEntry, PolicyError> {
        let RawPolicy {
            shards,
            home,
            homes,
            reserve,
            only_in: _,
            failover,
            survive,
            replicas,
            quorum,
            split_above_fields,
            split_above_per_s,
        } = raw.get_ref();
        if let (Some(home), Some(_)) = (home, homes) {
            return Err(self.error(home.span().start, "write either `home` or `homes`".to_owned()));
        }
        if let (Some(reserve), None) = (reserve, homes) {
            let problem = "reserve is a share beside those of `homes`: write both in one entry";
            return Err(self.error(reserve.span().start, problem.to_owned()));
        }

        let home = home.as_ref().map(|home| match home.get_ref().as_str() {
            FOLLOW => Ok(HomePolicy::Players),
            _ => self.region(home, &format!("; or write '{FOLLOW}'")).map(HomePolicy::Region),
        });
        let home = home.or_else(|| Some(self.shares(homes.as_ref()?, raw.span().start).map(HomePolicy::Shares)));
        let failover = failover.as_ref().map(|regions| regions.iter().map(|region| self.region(region, "")).collect());
        if let Some(count) =
            replicas.as_ref().filter(|count| *count.get_ref() % 2 == 0 || *count.get_ref() > MAX_REPLICAS)
        {
            let problem = format!("replicas = {}: write an odd number from 1 to {MAX_REPLICAS}", count.get_ref());
            return Err(self.error(count.span().start, problem));
        }
        if let Some(quorum) = quorum.as_ref().filter(|quorum| !quorum.get_ref().is_valid()) {
            let problem = format!("write {{ any = N }} or {{ home = N }} with N from 2 to {MAX_REPLICAS}");
            return Err(self.error(quorum.span().start, problem));
        }
        Ok(PolicyEntry {
            home: home.transpose()?,
            failover: failover.transpose()?,
            shards: self.range(shards.as_ref())?,
            survive: *survive,
            replicas: replicas.as_ref().map(|count| *count.get_ref()),
            quorum: quorum.as_ref().map(|quorum| *quorum.get_ref()),
            split: SplitLimits { fields: *split_above_fields, per_s: *split_above_per_s },
            reserve: reserve.as_ref().map_or(0, |share| *share.get_ref()),
        })
    }

    /// A region whose share is 0 is left out, so it need not have nodes.
    fn shares(&self, homes: &BTreeMap<Spanned<String>, u32>, entry: usize) -> Result<Shares, PolicyError> {
        let positive = homes.iter().filter(|(_, share)| **share > 0);
        let shares: Shares =
            positive.map(|(region, share)| Ok((self.region(region, "")?, *share))).collect::<Result<_, _>>()?;
        if !(1..=MAX_REGIONS).contains(&shares.len()) {
            let at = homes.keys().next().map_or(entry, |region| region.span().start);
            return Err(
                self.error(at, format!("homes: give 1 to {MAX_REGIONS} regions a share, as in {{ VA = 2, IR = 1 }}"))
            );
        }
        Ok(shares)
    }

    fn region(&self, name: &Spanned<String>, or: &str) -> Result<RegionName, PolicyError> {
        name.get_ref().parse().map_err(|error: BadRegionName| self.error(name.span().start, format!("{error}{or}")))
    }

    fn range(&self, shards: Option<&Spanned<(u32, u32)>>) -> Result<Option<(u32, u32)>, PolicyError> {
        let Some(shards) = shards else { return Ok(None) };
        let &(from, to) = shards.get_ref();
        if from == 0 || from > to || to > self.shards {
            let problem =
                format!("shards = [{from}, {to}]: write the first and the last shard, from 1 to {}", self.shards);
            return Err(self.error(shards.span().start, problem));
        }
        Ok(Some((from, to)))
    }

    fn error(&self, at: usize, problem: String) -> PolicyError {
        let line = 1 + self.text.bytes().take(at).filter(|byte| *byte == b'\n').count();
        PolicyError { file: self.name.to_owned(), line, problem }
    }
}

/// The regions that `value` allows to `home`; none if it lifts the restriction. An error says what to write instead.
fn allowed_regions(home: &RegionName, value: &toml::Value) -> Result<BTreeSet<RegionName>, String> {
    if value.as_str() == Some(ANYWHERE) {
        return Ok(BTreeSet::new());
    }

    let expected =
        || format!("write up to {MAX_REGIONS} regions that include the home, as in [\"{home}\"], or \"{ANYWHERE}\"");
    let region =
        |name: &toml::Value| RegionName::new(name.as_str().ok_or_else(expected)?).map_err(|error| error.to_string());
    let regions: BTreeSet<_> = value.as_array().ok_or_else(expected)?.iter().map(region).collect::<Result<_, _>>()?;
    if regions.contains(home) && regions.len() <= MAX_REGIONS { Ok(regions) } else { Err(expected()) }
}

/// The policy as a file that [`ClusterPolicy::parse`] reads.
impl fmt::Display for ClusterPolicy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(seconds) = self.replace_after_s {
            writeln!(f, "replace_after_s = {seconds}")?;
        }
        if let Some(budget) = self.read_standbys {
            writeln!(f, "read_standbys = {budget}")?;
        }
        self.book.as_ref().map_or(Ok(()), |book| book.fmt(f))
    }
}

/// The entries as TOML, each after an empty line.
impl fmt::Display for PolicyBook {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let range = |shards: Option<(u32, u32)>| shards.map(|(first, last)| format!("[{first}, {last}]"));
        for ReadEntry { shards, level, sla } in &self.reads {
            let (level, sla) = (Some(format!("\"{level}\"")), sla.as_ref().map(|sla| format!("\"{sla}\"")));
            table(f, "reads", &[("shards", range(*shards)), ("level", level), ("sla", sla)])?;
        }

        // A world file has no key of this crate outside the entries, so the first entry for all shards carries `only_in`.
        let mut only_in = self.only_in.as_ref().map(residency_value);
        for PolicyEntry { shards, home, failover, survive, replicas, quorum, split, reserve } in &self.policies {
            let keys = [
                ("shards", range(*shards)),
                (if let Some(HomePolicy::Shares(_)) = home { "homes" } else { "home" }, home.as_ref().map(home_value)),
                ("reserve", (*reserve > 0).then(|| reserve.to_string())),
                ("only_in", only_in.take_if(|_| shards.is_none())),
                ("failover", failover.as_deref().map(regions_value)),
                ("survive", survive.map(survive_value)),
                ("replicas", replicas.map(|count| count.to_string())),
                ("quorum", quorum.map(quorum_value)),
                (Load::Fields.key(), split.fields.map(|limit| limit.to_string())),
                (Load::Commands.key(), split.per_s.map(|limit| limit.to_string())),
            ];
            table(f, "policies", &keys)?;
        }
        only_in.map_or(Ok(()), |only_in| table(f, "policies", &[("only_in", Some(only_in))]))
    }
}

fn table(f: &mut fmt::Formatter<'_>, name: &str, keys: &[(&str, Option<String>)]) -> fmt::Result {
    writeln!(f, "\n[[{name}]]")?;
    keys.iter().try_for_each(|(key, value)| value.as_ref().map_or(Ok(()), |value| writeln!(f, "{key} = {value}")))
}

// The name of a region needs no escaping: see `RegionName`.
pub(super) fn home_value(home: &HomePolicy) -> String {
    match home {
        HomePolicy::Players => format!("\"{FOLLOW}\""),
        HomePolicy::Region(region) => format!("\"{region}\""),
        HomePolicy::Shares(shares) => {
            let shares: Vec<String> = shares.iter().map(|(region, share)| format!("{region} = {share}")).collect();
            format!("{{ {} }}", shares.join(", "))
        }
    }
}

fn residency_value(Residency(homes): &Residency) -> String {
    let restriction = |(home, regions): (&RegionName, &BTreeSet<RegionName>)| {
        if regions.is_empty() {
            format!("{home} = \"{ANYWHERE}\"")
        } else {
            format!("{home} = {}", regions_value(regions))
        }
    };
    let homes: Vec<String> = homes.iter().map(restriction).collect();
    if homes.is_empty() { "{}".to_owned() } else { format!("{{ {} }}", homes.join(", ")) }
}

pub(super) fn regions_value<'a>(regions: impl IntoIterator<Item = &'a RegionName>) -> String {
    let names: Vec<String> = regions.into_iter().map(|region| format!("\"{region}\"")).collect();
    format!("[{}]", names.join(", "))
}

pub(super) fn survive_value(survive: Survive) -> String {
    format!("\"{}\"", survive.word())
}

pub(super) fn quorum_value(quorum: QuorumPolicy) -> String {
    match quorum {
        QuorumPolicy::Majority => "\"majority\"".to_owned(),
        QuorumPolicy::Any(voters) => format!("{{ any = {voters} }}"),
        QuorumPolicy::Home(weight) => format!("{{ home = {weight} }}"),
    }
}

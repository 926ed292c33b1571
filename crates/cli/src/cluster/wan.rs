//! `icefarm wan`: shows, cuts, slows and heals the emulated links between the regions of a cluster from `icefarm up --regions`.

use super::files::{NodeAddress, write};
use crate::args::{Globals, parse_time};
use crate::output::{Exit, Failure, stdout, text};
use placement::{RegionName, Regions};
use serde_json::json;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;
use transport::wan::{Trouble, Wan, WanFile};
use transport::wan_socket;

/// The file that nodes and clients follow, in the cluster's folder.
pub const FILE: &str = "wan.toml";
/// The cluster's copy of the regions.
const REGIONS: &str = "regions.toml";

/// Changes to the emulated links.
#[derive(Clone, Debug, clap::Subcommand)]
pub enum WanVerb {
    /// Show the distances between the regions, and what is wrong
    Show,
    /// Let nothing through between a region and another one, or all others
    #[command(
        after_help = "Examples:\n  icefarm wan cut IR        # Ireland is alone\n  icefarm wan cut IR SY     # these two no longer hear each other"
    )]
    Cut(Ends),
    /// Make lines slower, or lose something
    #[command(after_help = "Example:\n  icefarm wan slow IR --by 200ms --jitter 50ms --loss 5")]
    Slow {
        /// Which lines.
        #[command(flatten)]
        ends: Ends,
        /// How much longer everything takes, one way
        #[arg(long, value_name = "TIME", value_parser = parse_time)]
        by: Option<Duration>,
        /// The most by which that varies
        #[arg(long, value_name = "TIME", value_parser = parse_time)]
        jitter: Option<Duration>,
        /// How many of 100 datagrams are lost
        #[arg(long, value_name = "PERCENT", default_value_t = 0.0)]
        loss: f64,
        /// The most megabits a second that get through
        #[arg(long, value_name = "MBIT")]
        mbit: Option<f64>,
    },
    /// Make lines work again; all of them if no region is named
    Heal {
        /// The region
        #[arg(value_name = "REGION")]
        one: Option<RegionName>,
        /// The other region [default: all others]
        #[arg(value_name = "REGION")]
        other: Option<RegionName>,
    },
}

/// The links of one region, or those between two.
#[derive(Clone, Debug, clap::Args)]
pub struct Ends {
    /// The region
    #[arg(value_name = "REGION")]
    one: RegionName,
    /// The other region [default: all others]
    #[arg(value_name = "REGION")]
    other: Option<RegionName>,
}

/// A validated region file.
#[derive(Debug)]
pub struct RegionsText {
    pub text: String,
    pub regions: Regions,
}

pub fn read_regions(path: &Path) -> Result<RegionsText, Failure> {
    let text = settings::read_text(path)
        .map_err(|error| Failure::usage(format!("cannot read the region file {}: {error}", path.display())))?;
    let regions = Regions::parse(&path.display().to_string(), &text);
    Ok(RegionsText { regions: regions.map_err(Failure::usage)?, text })
}

/// Writes the emulated network for these nodes into `dir`.
pub fn create(dir: &Path, regions: &RegionsText, addresses: &[NodeAddress]) -> Result<(), Failure> {
    write(&dir.join(REGIONS), &regions.text)?;
    let mut file = WanFile { regions: REGIONS.into(), nodes: BTreeMap::new(), troubles: Vec::new() };
    for address in addresses {
        insert_node(&mut file, address)?;
    }
    save(&dir.join(FILE), &file)
}

/// Adds a node to the network of the cluster in this folder, if it has one.
pub fn add(dir: &Path, address: &NodeAddress) -> Result<(), Failure> {
    let path = dir.join(FILE);
    if !path.exists() {
        return Ok(());
    }
    let wan = load(&path)?;
    let mut file = wan.file().clone();
    insert_node(&mut file, address)?;
    // Validate before saving: with an unknown region, no node could read the file.
    let changed = Wan::new(wan.regions().clone(), file).map_err(Failure::usage)?;
    save(&path, changed.file())
}

fn insert_node(file: &mut WanFile, address: &NodeAddress) -> Result<(), Failure> {
    let region = address.region.parse().map_err(Failure::usage)?;
    file.nodes.insert(address.quic.listen(), region);
    Ok(())
}

/// Whether the cluster in this folder was founded with this region file.
pub fn is_same(dir: &Path, regions: &RegionsText) -> bool {
    std::fs::read_to_string(dir.join(REGIONS)).is_ok_and(|text| text == regions.text)
}

fn load(path: &Path) -> Result<Wan, Failure> {
    wan_socket::read(path).map_err(|error| {
        let failure = Failure::usage(error);
        if path.exists() {
            failure
        } else {
            failure.hint("only a cluster of `icefarm up --regions FILE` has distances that are emulated")
        }
    })
}

fn save(path: &Path, file: &WanFile) -> Result<(), Failure> {
    let wan =
        toml::to_string(file).map_err(|error| Failure::new(Exit::Bug, format!("cannot write {FILE}: {error}")))?;
    write(path, &format!("# Nodes and clients follow changes to this file; `icefarm wan` makes them.\n{wan}"))
}

/// The file of the cluster with this profile.
pub fn file_of(profile: &Path) -> PathBuf {
    profile.with_file_name(FILE)
}

pub fn run(globals: &Globals, verb: WanVerb) -> Result<(), Failure> {
    let path = file_of(&globals.cluster);
    let wan = load(&path)?;
    let mut file = wan.file().clone();
    let concerns = |trouble: &Trouble, region: &RegionName, to: Option<&RegionName>| {
        let ends = [Some(&trouble.region), trouble.to.as_ref()];
        ends.contains(&Some(region)) && (to.is_none() || ends.contains(&to))
    };
    match verb {
        WanVerb::Show => return show(globals, &wan),
        WanVerb::Cut(Ends { one, other }) => {
            file.troubles.push(Trouble { cut: true, ..Trouble::of(one, other) });
        }
        WanVerb::Slow { ends: Ends { one, other }, by, jitter, loss, mbit } => {
            let ms = |time: Option<Duration>| time.unwrap_or_default().as_secs_f64() * 1e3;
            let trouble = Trouble::of(one, other);
            let (delay_ms, jitter_ms, loss) = (ms(by), ms(jitter), loss / 100.0);
            file.troubles.push(Trouble { delay_ms, jitter_ms, loss, mbit_per_s: mbit, ..trouble });
        }
        WanVerb::Heal { one: None, .. } => file.troubles.clear(),
        WanVerb::Heal { one: Some(one), other } => {
            wan.regions().check(&one).map_err(Failure::usage)?;
            file.troubles.retain(|trouble| !concerns(trouble, &one, other.as_ref()));
        }
    }
    let changed = Wan::new(wan.regions().clone(), file).map_err(Failure::usage)?;
    save(&path, changed.file())?;
    show(globals, &changed)
}

fn show(globals: &Globals, wan: &Wan) -> Result<(), Failure> {
    let names: Vec<&RegionName> = wan.regions().iter().map(|(name, _)| name).collect();
    let line = |from: &RegionName, to: &RegionName| {
        let line = wan.line(from, to).map_err(|error| Failure::new(Exit::Bug, error.to_string()))?;
        Ok::<_, Failure>((!line.cut).then_some(line.delay.as_secs_f64() * 2e3))
    };
    if globals.json {
        let rows = names.iter().map(|from| {
            let to = names.iter().map(|to| Ok((to.to_string(), json!(line(from, to)?))));
            Ok((from.to_string(), to.collect::<Result<serde_json::Map<_, _>, Failure>>()?.into()))
        });
        let rtt = rows.collect::<Result<serde_json::Map<_, _>, Failure>>()?;
        return stdout::json(&json!({ "rtt_ms": rtt, "troubles": wan.file().troubles }));
    }
    let mut rows = vec![std::iter::once("ms".to_owned()).chain(names.iter().map(ToString::to_string)).collect()];
    for from in &names {
        let mut row = vec![from.to_string()];
        for to in &names {
            row.push(line(from, to)?.map_or_else(|| "cut".to_owned(), |rtt| format!("{rtt:.0}")));
        }
        rows.push(row);
    }
    stdout::text(&text::table(&rows))
}

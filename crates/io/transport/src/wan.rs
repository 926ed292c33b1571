//! The description of an emulated wide-area network (`wan.toml`): each node's region, the latencies, and the injected faults.
//!
//! `icefarm up --regions` writes the file, `icefarm wan` changes it, and the sockets of nodes and clients behave as it
//! says ([`crate::wan_socket`]).

use placement::region::{MAX_RTT, RegionName, Regions, UnknownRegion};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

/// The contents of `wan.toml`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WanFile {
    /// The file with the regions and their distances; relative to this one.
    pub regions: PathBuf,
    /// The region of each node, by its QUIC address.
    pub nodes: BTreeMap<SocketAddr, RegionName>,
    /// The injected faults.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub troubles: Vec<Trouble>,
}

/// A fault on all paths of one region, or on the path between two regions.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Trouble {
    /// The region.
    pub region: RegionName,
    /// The other region; all others if this is omitted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<RegionName>,
    /// Whether nothing gets through.
    #[serde(default)]
    pub cut: bool,
    /// How much longer a datagram takes, in milliseconds.
    #[serde(default)]
    pub delay_ms: f64,
    /// The most by which that varies, in milliseconds.
    #[serde(default)]
    pub jitter_ms: f64,
    /// The share of datagrams that are lost, from 0 to 1.
    #[serde(default)]
    pub loss: f64,
    /// The most megabits a second that get through.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mbit_per_s: Option<f64>,
}

/// The properties of a network path, in one direction.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct NetworkPath {
    /// Whether nothing gets through.
    pub cut: bool,
    /// How long a datagram takes.
    pub delay: Duration,
    /// The most by which it may take longer.
    pub jitter: Duration,
    /// The share of datagrams that are lost.
    pub loss: f64,
    /// The most bytes a second.
    pub bytes_per_s: Option<f64>,
}

/// An emulated network: a [`WanFile`] with the regions that it names, checked.
#[derive(Clone, Debug, PartialEq)]
pub struct Wan {
    regions: Regions,
    file: WanFile,
}

impl Wan {
    /// Checks the file. The error names the value that is wrong.
    pub fn new(regions: Regions, file: WanFile) -> Result<Self, String> {
        for region in file.nodes.values() {
            regions.check(region).map_err(|error| error.to_string())?;
        }
        for trouble in &file.troubles {
            trouble.check(&regions)?;
        }
        Ok(Self { regions, file })
    }

    /// The regions and their distances.
    pub fn regions(&self) -> &Regions {
        &self.regions
    }

    /// The file.
    pub fn file(&self) -> &WanFile {
        &self.file
    }

    /// The region of the node at this address, if there is one.
    pub fn region_of(&self, node: SocketAddr) -> Option<&RegionName> {
        let addr = SocketAddr::new(node.ip().to_canonical(), node.port());
        self.file.nodes.get(&addr)
    }

    /// The path from one region to another. Fails if either is unknown.
    pub fn line(&self, from: &RegionName, to: &RegionName) -> Result<NetworkPath, UnknownRegion> {
        let delay = self.regions.rtt(from, to)? / 2;
        let mut line = NetworkPath { cut: false, delay, jitter: Duration::ZERO, loss: 0.0, bytes_per_s: None };
        for trouble in self.file.troubles.iter().filter(|trouble| trouble.affects(from, to)) {
            line.cut |= trouble.cut;
            line.delay += millis(trouble.delay_ms);
            line.jitter += millis(trouble.jitter_ms);
            line.loss = 1.0 - (1.0 - line.loss) * (1.0 - trouble.loss);
            let most = trouble.mbit_per_s.map(|mbit| mbit * 125_000.0);
            line.bytes_per_s = line.bytes_per_s.into_iter().chain(most).reduce(f64::min);
        }
        Ok(line)
    }
}

impl Trouble {
    /// A fault on these paths that has no effect yet.
    pub fn of(region: RegionName, to: Option<RegionName>) -> Self {
        Self { region, to, cut: false, delay_ms: 0.0, jitter_ms: 0.0, loss: 0.0, mbit_per_s: None }
    }

    /// Whether the fault affects the path between two regions. Paths within a region are never affected.
    fn affects(&self, from: &RegionName, to: &RegionName) -> bool {
        let is_at =
            |a: &RegionName, b: &RegionName| self.region == *a && self.to.as_ref().is_none_or(|other| other == b);
        from != to && (is_at(from, to) || is_at(to, from))
    }

    fn check(&self, regions: &Regions) -> Result<(), String> {
        for region in [Some(&self.region), self.to.as_ref()].into_iter().flatten() {
            regions.check(region).map_err(|error| error.to_string())?;
        }
        let most = MAX_RTT.as_secs_f64() * 1e3;
        for (what, value, most) in [
            ("delay_ms", self.delay_ms, most),
            ("jitter_ms", self.jitter_ms, most),
            ("loss", self.loss, 1.0),
            ("mbit_per_s", self.mbit_per_s.unwrap_or(1.0), 1e6),
        ] {
            if !(0.0..=most).contains(&value) {
                return Err(format!("{what} = {value}: write a number from 0 to {most}"));
            }
        }
        if self.mbit_per_s == Some(0.0) {
            return Err("mbit_per_s = 0: nothing would get through; use cut = true for that".to_owned());
        }
        Ok(())
    }
}

/// Converts a validated number of milliseconds.
fn millis(ms: f64) -> Duration {
    Duration::from_secs_f64(ms / 1e3)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn region(name: &str) -> RegionName {
        RegionName::new(name).unwrap()
    }

    fn wan(troubles: &str) -> Result<Wan, String> {
        let regions = "local_rtt_ms = 1\n[regions.A]\nname = 'a'\n[regions.B]\nname = 'b'\n[regions.C]\nname = 'c'\n\
                       [rtt_ms]\nA = { B = 100, C = 200 }\nB = { C = 40 }\n";
        let text = format!("regions = 'r.toml'\n{troubles}\n[nodes]\n'127.0.0.1:7' = 'A'\n");
        let file = toml::from_str(&text).map_err(|error| error.to_string())?;
        Wan::new(Regions::parse("r.toml", regions).unwrap(), file)
    }

    #[test]
    fn a_path_has_half_the_rtt_plus_every_fault_that_affects_it() {
        let wan = wan(
            "troubles = [{ region = 'B', delay_ms = 5, loss = 0.5 }, { region = 'C', to = 'B', loss = 0.5, mbit_per_s = 8 }, \
             { region = 'A', to = 'C', cut = true }]",
        )
        .unwrap();
        let line = |from, to| wan.line(&region(from), &region(to)).unwrap();
        let ms = Duration::from_millis;
        assert_eq!((line("A", "B").delay, line("A", "B").loss, line("A", "B").cut), (ms(55), 0.5, false));
        assert_eq!((line("B", "C").delay, line("B", "C").loss, line("B", "C").bytes_per_s), (ms(25), 0.75, Some(1e6)));
        assert!(line("C", "A").cut);
        assert_eq!(line("B", "B").delay, Duration::from_micros(500));
        assert!(wan.line(&region("A"), &region("Z")).is_err());
        assert_eq!(wan.region_of("[::ffff:127.0.0.1]:7".parse().unwrap()), Some(&region("A")));
        assert_eq!(wan.region_of("127.0.0.1:8".parse().unwrap()), None);
    }

    #[test]
    fn mistakes_are_refused_with_the_value() {
        for (troubles, says) in [
            ("troubles = [{ region = 'D' }]", "'D'"),
            ("troubles = [{ region = 'A', loss = 2 }]", "loss = 2"),
            ("troubles = [{ region = 'A', delay_ms = -1 }]", "delay_ms = -1"),
            ("troubles = [{ region = 'A', mbit_per_s = 0 }]", "cut = true"),
            ("troubles = [{ region = 'A', speed = 1 }]", "speed"),
        ] {
            let refused = wan(troubles).unwrap_err();
            assert!(refused.contains(says), "{troubles}: {refused}");
        }
    }
}

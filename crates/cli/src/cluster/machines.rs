//! Several nodes on one machine: their addresses, and their shares of it.

use super::files::{NodeAddress, write};
use crate::output::{Failure, stdout, text};
use paxos::NodeId;
use settings::{NodeRow, read_text};
use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU16;
use std::path::{Path, PathBuf};
use transport::Address;

/// The key of `node.toml` by which a node divides its machine.
const SHARE_KEY: &str = "nodes_per_machine";

#[derive(Clone, Copy, Debug, clap::Args)]
pub struct MachineArgs {
    /// Take each --node for a machine (m1, m2 and so on) with N nodes on consecutive ports; plan one or two cores for each node
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=64))]
    pub nodes_per_machine: Option<u16>,
}

impl MachineArgs {
    /// The nodes at these values of `--node`.
    pub fn expand(self, addresses: Vec<NodeAddress>) -> Result<Vec<NodeAddress>, Failure> {
        let Some(count) = self.nodes_per_machine else { return Ok(addresses) };
        let hosts: BTreeSet<String> = addresses.iter().map(|first| first.quic.with_port(0).to_string()).collect();
        if hosts.len() < addresses.len() {
            stdout::note("several --node have the same host, but each counts as a machine of its own");
        }

        let mut nodes = Vec::new();
        for (number, first) in (1..).zip(addresses) {
            nodes.extend(on_consecutive_ports(&NodeAddress { machine: format!("m{number}"), ..first }, count)?);
        }
        Ok(nodes)
    }
}

/// The `count` nodes of the machine whose `first` node has this address.
fn on_consecutive_ports(first: &NodeAddress, count: u16) -> Result<Vec<NodeAddress>, Failure> {
    let after = |first: &Address, nth: u16| match first.port().checked_add(nth) {
        Some(port) => Ok(first.with_port(port)),
        None => Err(Failure::usage(format!("--node: {count} ports from {first} on go beyond 65535"))),
    };

    let mut nodes = Vec::new();
    for nth in 0..count {
        nodes.push(NodeAddress { quic: after(&first.quic, nth)?, http: after(&first.http, nth)?, ..first.clone() });
    }
    Ok(nodes)
}

/// The `count` nodes of a machine that joins the `present` nodes.
pub fn new_machine(
    first: &NodeAddress,
    count: u16,
    present: &BTreeMap<NodeId, NodeRow>,
) -> Result<Vec<NodeAddress>, Failure> {
    let name = &first.machine;
    if let Some(row) = present.values().find(|row| row.region == first.region && row.machine.eq_ignore_ascii_case(name))
    {
        return Err(Failure::usage(format!("the machine {name} exists already: {} is on it", row.node))
            .hint("name another --machine, or leave --nodes-per-machine out to add one node to it"));
    }
    if let Some(row) = present.values().find(|row| row.quic.with_port(0) == first.quic.with_port(0)) {
        stdout::note(format_args!("{name} has the same host as {}, but counts as a machine of its own", row.node));
    }
    on_consecutive_ports(first, count)
}

/// The name after the highest of `m1`, `m2` and so on in these rows.
pub fn next_name<'a>(rows: impl Iterator<Item = &'a NodeRow>) -> String {
    let numbers = rows.filter_map(|row| row.machine.strip_prefix(['m', 'M'])?.parse::<u32>().ok());
    format!("m{}", u64::from(numbers.max().unwrap_or(0)) + 1)
}

/// The number of machines that these nodes are on.
pub fn count(nodes: &[NodeAddress]) -> usize {
    nodes.chunk_by(|one, next| one.place().shares_machine(next.place())).count()
}

/// The value of [`SHARE_KEY`] on a machine with this many nodes.
pub fn share(nodes: usize) -> Option<NonZeroU16> {
    NonZeroU16::new(u16::try_from(nodes).ok()?).filter(|_| nodes > 1)
}

/// The nodes on the machine that a new node joins.
#[derive(Default)]
pub struct Siblings {
    rows: BTreeMap<NodeId, NodeRow>,
    /// The path and the text of each `node.toml`.
    files: Vec<(PathBuf, String)>,
}

impl Siblings {
    /// If the `new` node names no machine, it joins the one with its host, if exactly one has that.
    pub fn find(
        dir: &Path,
        mut rows: BTreeMap<NodeId, NodeRow>,
        new: &NodeAddress,
        names_region: bool,
    ) -> Result<Self, Failure> {
        let is_meant = |row: &NodeRow| match new.machine.as_str() {
            "" => !row.machine.is_empty() && row.quic.with_port(0) == new.quic.with_port(0),
            name => row.machine.eq_ignore_ascii_case(name),
        };
        rows.retain(|_, row| is_meant(row) && (!names_region || row.region == new.region));
        if rows.values().map(|row| (&row.region, row.machine.to_lowercase())).collect::<BTreeSet<_>>().len() > 1 {
            rows.clear();
        }

        let read = |node: &NodeId| {
            let path = dir.join(node.to_string()).join("node.toml");
            read_text(&path).map_err(|error| Failure::io("read", &path, &error)).map(|text| (path, text))
        };
        Ok(Self { files: rows.keys().map(read).collect::<Result<_, _>>()?, rows })
    }

    /// Puts the new node where its machine is.
    pub fn place(&self, new: NodeAddress) -> Result<NodeAddress, Failure> {
        let Some(NodeRow { region, zone, machine, .. }) = self.rows.values().next().cloned() else { return Ok(new) };
        if !new.zone.is_empty() && new.zone != zone {
            return Err(Failure::usage(format!("the machine {machine} is in {}", text::place(&region, &zone)))
                .hint("leave the zone out, or name another --machine"));
        }
        Ok(NodeAddress { region, zone, machine, ..new })
    }

    /// The value of [`SHARE_KEY`] with the new node. Several nodes without that key have limits of their own.
    pub fn share(&self) -> Option<NonZeroU16> {
        let is_divided = self.files.len() == 1 || self.files.iter().any(|(_, text)| text.lines().any(is_share));
        share(self.files.len() + 1).filter(|_| is_divided)
    }

    /// Makes room for the new node in the others' files. Only one line changes, so that comments stay.
    pub fn make_room(&self) -> Result<(), Failure> {
        let is_new = |setting: &String| self.files.iter().any(|(_, text)| text.lines().all(|line| line != setting));
        let Some(setting) = self.share().map(|share| format!("{SHARE_KEY} = {share}")).filter(is_new) else {
            return Ok(());
        };

        for (path, text) in &self.files {
            let rest: String = text.split_inclusive('\n').filter(|line| !is_share(line)).collect();
            write(path, &format!("{setting}\n{rest}"))?;
        }
        stdout::note(format_args!(
            "node.toml of {} now has {setting}: copy it too, and restart the nodes that run",
            text::list(self.rows.keys())
        ));
        Ok(())
    }
}

fn is_share(line: &str) -> bool {
    line.trim_start_matches([' ', '\t', '"', '\'']).starts_with(SHARE_KEY)
}

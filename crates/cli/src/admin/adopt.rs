//! `icefarm admin adopt`: declares a stopped node's data to be its newest, after a restore from a backup.

use super::verify_data;
use crate::args::Globals;
use crate::output::{Failure, stdout, text};
use serde_json::{Value, json};
use std::path::Path;
use storage::{Adoption, DiskBoots};

const LOSS: &str = "what was decided after the copy may be lost, including bans, revocations and key rotations";
const DIVERGENCE: &str = "a newer disk that joins later may disagree with the others for good";

/// Adopts all data under `path`: of one node, or of each node of a local cluster. Disks of different moments need `is_confirmed`.
pub fn run(globals: &Globals, path: &Path, is_confirmed: bool) -> Result<(), Failure> {
    // All are locked first, so that a running node does not leave the cluster half adopted.
    let dirs = verify_data::data_dirs(path)?;
    let adoptions: Vec<Adoption> =
        dirs.iter().map(|data| Adoption::prepare(data)).collect::<Result<_, _>>().map_err(Failure::machine)?;
    let disks: Vec<&DiskBoots> = adoptions.iter().map(Adoption::disk).collect();

    let mut conflicts = describe_conflicts(&disks, &disks);
    if !conflicts.is_empty() && !is_confirmed {
        let message =
            format!("these disks are of different moments ({}): {LOSS}, and {DIVERGENCE}", conflicts.join("; "));
        return Err(Failure::usage(message).hint(
            "to keep the newer data, start all nodes without adopting; to give it up, set the newer disks aside and put back copies \
             of one moment; or add --yes",
        ));
    }
    // To name one node is to overrule the others, so their disks only cause a warning.
    if let [data] = &dirs[..] {
        conflicts = describe_conflicts(&disks, &Vec::from_iter(&siblings(data)));
    }

    for conflict in conflicts {
        stdout::note(conflict);
    }
    stdout::note(format_args!("{LOSS}; {DIVERGENCE}, so start such nodes first, or set their disks aside"));

    let mut rows: Vec<Value> = Vec::new();
    for (data, adoption) in dirs.iter().zip(adoptions) {
        let node = adoption.disk().identity().node;
        adoption.commit().map_err(Failure::machine)?;
        if !globals.json {
            stdout::text(&format!("{}: {node} goes on from here\n", data.display()))?;
        }
        rows.push(json!({ "node": node.to_string(), "data": data.display().to_string() }));
    }
    if globals.json { stdout::json(&json!({ "outcome": "adopted", "nodes": rows })) } else { Ok(()) }
}

/// One phrase for each of the `adopted` disks that is older than any of `others`.
fn describe_conflicts(adopted: &[&DiskBoots], others: &[&DiskBoots]) -> Vec<String> {
    let describe = |disk: &&DiskBoots| {
        let newer =
            text::list(others.iter().filter(|other| other.is_newer_than(disk)).map(|other| other.identity().node));
        (!newer.is_empty()).then(|| format!("the data of {} is older than that of {newer}", disk.identity().node))
    };
    adopted.iter().filter_map(describe).collect()
}

/// The readable disks of the local cluster that `data` is part of, if there is one.
fn siblings(data: &Path) -> Vec<DiskBoots> {
    let dirs = verify_data::data_dirs(&data.join("../..")).unwrap_or_default();
    dirs.iter().filter_map(|dir| DiskBoots::read(dir).ok()).collect()
}

//! The marker file `founded`, which records that this node has been part of a world.
//!
//! A wiped data directory looks like a new one. If all founders of a cluster were wiped, they would found a second world and give away
//! fields that have owners. The marker is stored with the keys, outside the data directory, so it survives a wipe.
//!
//! ```text
//! icefarm founded 1
//! node n1 of cluster 00c0ffee00c0ffee00c0ffee00c0ffee
//! incarnation 0123456789abcdef
//! world 89abcdef01234567
//! seed 224054
//! ```

use paxos::Incarnation;
use placement::WorldId;
use settings::NodeConfig;
use std::path::{Path, PathBuf};
use storage::replace_durably;
use world::WorldSeed;

const FILE_NAME: &str = "founded";

/// The marker file of one node.
#[derive(Debug)]
pub struct FoundingMarker {
    /// In the directory of the keys; or beside `node.toml`, if the keys are on a read-only mount.
    paths: [PathBuf; 2],
    /// The lines that name the node and the cluster.
    header: String,
    contents: Option<Contents>,
    /// Whether a failure to write it goes unreported: it was reported before, or a permit does the marker's job.
    is_quiet: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Contents {
    /// Which of the two paths holds the file.
    path_index: usize,
    /// The node's first incarnation in the world; `None` if the file is damaged.
    incarnation: Option<Incarnation>,
    world: Option<WorldId>,
    /// Versions before 0.5.0 neither write nor read the seed.
    seed: Option<WorldSeed>,
}

impl FoundingMarker {
    /// Reads the marker, if there is one. A marker of another node or cluster is ignored; a damaged one counts.
    pub fn read(config: &NodeConfig) -> Self {
        let paths = [config.keys.join(FILE_NAME), config.path.with_file_name(FILE_NAME)];
        let header = format!("icefarm founded 1\nnode {} of cluster {}\n", config.node, config.cluster);
        let read = |(path_index, path): (usize, &PathBuf)| {
            let text = String::from_utf8_lossy(&std::fs::read(path).ok()?).into_owned();
            let value = |label: &str| text.lines().find_map(|line| line.strip_prefix(label));
            let is_foreign = value("node ").is_some() && !text.starts_with(&header);
            let incarnation = value("incarnation ").and_then(|text| text.parse().ok());
            (!is_foreign).then(|| Contents {
                path_index,
                incarnation,
                world: value("world ").and_then(|text| text.parse().ok()),
                seed: value("seed ").and_then(|text| text.parse().ok()).map(WorldSeed),
            })
        };
        let contents = paths.iter().enumerate().find_map(read);
        Self { paths, header, contents, is_quiet: config.awaits_founding }
    }

    /// Where the marker is, or will be written.
    pub fn path(&self) -> &Path {
        &self.paths[self.contents.map_or(0, |contents| contents.path_index)]
    }

    /// Whether this incarnation may found a world: no other incarnation of the node has been part of one.
    pub fn allows(&self, incarnation: Incarnation) -> bool {
        self.contents.is_none_or(|contents| contents.incarnation == Some(incarnation))
    }

    /// The world that the node has been part of, if its id is known.
    pub fn world(&self) -> Option<WorldId> {
        self.contents?.world
    }

    /// The seed of that world, if it is known.
    pub fn seed(&self) -> Option<WorldSeed> {
        self.contents?.seed
    }

    /// Records that this incarnation is part of a world. A node that cannot write the marker still runs, as earlier releases did.
    pub fn record(&mut self, incarnation: Incarnation, world: Option<WorldId>, seed: Option<WorldSeed>) {
        let before = self.contents.unwrap_or(Contents {
            path_index: 0,
            incarnation: Some(incarnation),
            world: None,
            seed: None,
        });
        let next = Contents { world: world.or(before.world), seed: seed.or(before.seed), ..before };
        if self.contents == Some(next) {
            return;
        }

        let line =
            |label: &str, value: Option<String>| value.map(|value| format!("{label} {value}\n")).unwrap_or_default();
        let incarnation = line("incarnation", next.incarnation.map(|incarnation| incarnation.to_string()));
        let world = line("world", next.world.map(|world| world.to_string()));
        let seed = line("seed", next.seed.map(|seed| seed.0.to_string()));
        let text = format!("{}{incarnation}{world}{seed}", self.header);

        let mut errors = Vec::new();
        for (path_index, path) in self.paths.iter().enumerate().skip(next.path_index) {
            match replace_durably(path, text.as_bytes()) {
                Ok(()) => {
                    self.contents = Some(Contents { path_index, ..next });
                    return;
                }
                Err(error) => errors.push(format!("{}: {error}", path.display())),
            }
        }
        if !std::mem::replace(&mut self.is_quiet, true) {
            tracing::warn!(
                errors = errors.join("; "),
                "cannot write the founding marker: with an emptied data directory this node could found a second world, unless it runs \
                 with --await-founding"
            );
        }
    }
}

//! The file `STARTS`: the boot history, which detects a disk that was rolled back to an older copy.
//!
//! ```text
//! icefarm starts 1
//! files 1797619200000000001 1797619200000000002 1797619200000000003
//! adopted 0
//! start 7 0123456789abcdef 4294967360
//! n2 fedcba9876543210 12 89abcdef01234567 8589934656
//! checksum 89abcdef01234567
//! ```
//!
//! `files` has the creation times of this file, the log's directory and the checkpoints, which differ in a copy. It says `copied` until the
//! node has learned whether its copy is the newest. The `start` lines are this node's own boots (number, random id, end of the log). The
//! other lines are other nodes' last known boots, one for each incarnation of their disks.

use super::text_file::{self, TextFile};
use super::{DataError, log_dir, pages_path};
use crate::fsops;
use paxos::NodeId;
use placement::{Boot, BootHistory, PeerBoots};
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;

const TITLE: &str = "icefarm starts 1\n";

/// The boot history of this node and the last known boots of its peers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Boots {
    pub past: BootHistory,
    pub peer_boots: BTreeMap<NodeId, PeerBoots>,
}

impl Boots {
    /// Reads the history, and whether the directory's files are copies. The first release wrote no history, so its files count as
    /// originals.
    pub fn read(dir: &Path) -> Result<(Self, bool), DataError> {
        let path = dir.join("STARTS");
        let Some(Content { files, starts }) = text_file::read(&path)? else { return Ok((Self::default(), false)) };
        let found = fs::metadata(&path).and_then(|own| creation_times(dir, &own));
        // If one of the files is missing, opening it will report that.
        let copied = found.is_ok_and(|found| files != Some(found));
        Ok((starts, copied))
    }

    /// Writes the file. `copied` says whether the directory's files are copies; if not, they count as the originals
    /// from now on.
    pub fn write(&self, dir: &Path, copied: bool) -> Result<(), DataError> {
        text_file::write_with(&dir.join("STARTS"), |file| {
            let files = if copied { None } else { Some(creation_times(dir, &file.metadata()?)?) };
            Ok(self.render(files))
        })
    }

    fn render(&self, files: Option<[u64; 3]>) -> String {
        let files = files.map_or_else(
            || "copied".to_owned(),
            |creation_times| creation_times.map(|created| created.to_string()).join(" "),
        );
        let mut text = format!("{TITLE}files {files}\nadopted {}\n", self.past.adopted());
        for Boot { boot, name, reached } in self.past.boots() {
            let _ = writeln!(text, "start {boot} {name:016x} {reached}");
        }
        for (node, peer_boots) in &self.peer_boots {
            for (incarnation, Boot { boot, name, reached }) in peer_boots.iter() {
                let _ = writeln!(text, "{node} {incarnation} {boot} {name:016x} {reached}");
            }
        }
        text
    }
}

/// When this file, the log's directory and the checkpoints were created.
fn creation_times(dir: &Path, own: &fs::Metadata) -> std::io::Result<[u64; 3]> {
    let (log, pages) = (fs::metadata(log_dir(dir))?, fs::metadata(pages_path(dir))?);
    Ok([own, &log, &pages].map(fsops::creation_id))
}

struct Content {
    /// When the files were created; `None` if they are copies.
    files: Option<[u64; 3]>,
    starts: Boots,
}

impl TextFile for Content {
    fn render(&self) -> String {
        self.starts.render(self.files)
    }

    fn parse(text: &str) -> Option<Self> {
        let mut lines = text.strip_prefix(TITLE)?.lines();
        let files = match lines.next()?.strip_prefix("files ")? {
            "copied" => None,
            creation_times => {
                let creation_times =
                    creation_times.split(' ').map(|created| created.parse().ok()).collect::<Option<Vec<u64>>>()?;
                Some(creation_times.try_into().ok()?)
            }
        };
        let adopted = lines.next()?.strip_prefix("adopted ")?.parse().ok()?;
        let (mut own, mut others) = (Vec::new(), BTreeMap::<NodeId, PeerBoots>::new());
        for line in lines {
            let (owner, rest) = line.split_once(' ')?;
            if owner == "start" {
                own.push(start(rest)?);
            } else {
                let (incarnation, rest) = rest.split_once(' ')?;
                others.entry(owner.parse().ok()?).or_default().note(incarnation.parse().ok()?, start(rest)?);
            }
        }
        Some(Self { files, starts: Boots { past: BootHistory::new(own, adopted), peer_boots: others } })
    }
}

fn start(text: &str) -> Option<Boot> {
    let mut words = text.split(' ');
    let boot = words.next()?.parse().ok()?;
    let name = u64::from_str_radix(words.next()?, 16).ok()?;
    let reached = words.next()?.parse().ok()?;
    words.next().is_none().then_some(Boot { boot, name, reached })
}

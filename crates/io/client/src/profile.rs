//! The `client.toml` file, which says where a cluster is and who the client is there.

use crate::{node_cache, profile_file};
use auth::SignedToken;
use paxos::NodeId;
use std::fmt;
use std::fs::File;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use transport::{ClusterId, file_mode};
use world::PlayerName;

/// The size limit for profiles, in bytes.
const MAX_FILE: u64 = 1 << 20;

/// Everything a client needs to find a cluster and be accepted by it.
///
/// ```toml
/// cluster = "0f1e2d3c4b5a69788796a5b4c3d2e1f0"
/// ca = "ca/ca.pem"           # relative to this file, unless absolute
/// token = "5d41402abc4b..."  # or: token_file = "scrat.token"
/// player = "scrat"           # the default player; may be left out
///
/// [[nodes]]
/// id = "n1"
/// quic = "127.0.0.1:9001"
/// http = "127.0.0.1:8080"    # may be left out, like the region
/// region = "local"
/// ```
#[derive(Clone, PartialEq, Eq)]
pub struct Profile {
    /// The cluster.
    pub cluster: ClusterId,
    /// The certificate of the cluster's authority, a PEM file.
    pub ca: PathBuf,
    /// Says who the client is, signed by the cluster. It is a secret.
    pub token: SignedToken,
    /// The cluster's nodes.
    pub nodes: Vec<NodeEntry>,
    /// The default player.
    pub player: Option<PlayerName>,
}

/// Where to find a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeEntry {
    /// The node.
    pub id: NodeId,
    /// `host:port` of its QUIC endpoint.
    pub quic: String,
    /// `host:port` of its HTTP endpoint; empty if not known.
    pub http: String,
    /// Its region; empty if not known.
    pub region: String,
}

/// Why a profile cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ProfileError {
    /// The operating system reported an error.
    #[error("cannot {doing} {}: {source}", path.display())]
    Io {
        /// What was being done.
        doing: &'static str,
        /// The file it was done to.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// Other users can read the token.
    #[error("{} holds a token and can be read by others (mode {mode:03o}): run `chmod 600 {}` and think about who may have read it", path.display(), path.display())]
    Exposed {
        /// The file.
        path: PathBuf,
        /// Its permission bits.
        mode: u32,
    },
    /// The file has an invalid entry.
    #[error("{}:{line}: {problem}", path.display())]
    Content {
        /// The file.
        path: PathBuf,
        /// The line, counted from 1.
        line: usize,
        /// What is wrong there, including the field and its value (but no secret).
        problem: String,
    },
    /// The file is far larger than a profile.
    #[error("{} has over {MAX_FILE} bytes: that is not a client profile", path.display())]
    TooLarge {
        /// The file.
        path: PathBuf,
    },
}

impl Profile {
    /// Reads a profile. Relative paths in it start from its own directory.
    pub fn load(path: &Path) -> Result<Self, ProfileError> {
        let (text, exposed) = read(path)?;
        let page = profile_file::parse(path, &text)?;
        if page.token.is_some() {
            refuse_exposed(path, exposed)?;
        }
        let beside = |name: &str| path.parent().unwrap_or(Path::new("")).join(name);
        let token = match page.token_file() {
            Some((line, name)) => {
                let token_path = beside(name);
                let (text, exposed) = read(&token_path)?;
                refuse_exposed(&token_path, exposed)?;
                let content = |error| ProfileError::Content {
                    path: path.to_owned(),
                    line,
                    problem: format!("token_file = '{name}': {error}"),
                };
                text.trim().parse::<SignedToken>().map_err(content)?
            }
            None => page.inline_token(path, &text)?,
        };
        let mut nodes = page.nodes;
        let mut learned = node_cache::read(path, page.cluster);
        learned.retain(|node| nodes_lack(&nodes, node));
        nodes.append(&mut learned);
        Ok(Self { cluster: page.cluster, ca: beside(&page.ca), token, nodes, player: page.player })
    }

    /// Caches, beside the profile at `path`, the known nodes that it does not name. The profile then keeps working after all its own nodes
    /// have left the cluster.
    pub fn remember(&self, path: &Path, known: &[NodeEntry]) -> io::Result<()> {
        let new: Vec<&NodeEntry> = known.iter().filter(|node| nodes_lack(&self.nodes, node)).collect();
        if new.is_empty() { Ok(()) } else { node_cache::write(path, self.cluster, known) }
    }

    /// Writes a profile that only its owner can read (mode 0600), replacing an existing one atomically. The
    /// certificate's path is written relative to the profile if the certificate is below the same directory.
    pub fn save(&self, path: &Path) -> Result<(), ProfileError> {
        let directory = path.parent().unwrap_or(Path::new(""));
        let ca = if self.ca.is_absolute() == directory.is_absolute() {
            self.ca.strip_prefix(directory).unwrap_or(&self.ca)
        } else {
            &self.ca
        };
        let text = profile_file::render(self, &ca.to_string_lossy());
        let mut temporary = path.as_os_str().to_owned();
        temporary.push(format!(".{}.new", std::process::id()));
        let temporary = PathBuf::from(temporary);
        let written = write_new(&temporary, text.as_bytes()).and_then(|()| std::fs::rename(&temporary, path));
        if let Err(source) = written {
            // Nothing refers to the temporary file, and the first error is the one worth reporting.
            let _ = std::fs::remove_file(&temporary);
            return Err(ProfileError::Io { doing: "write", path: path.to_owned(), source });
        }
        Ok(())
    }

    /// The entry of `node`.
    pub fn node(&self, node: NodeId) -> Option<&NodeEntry> {
        self.nodes.iter().find(|entry| entry.id == node)
    }
}

fn nodes_lack(nodes: &[NodeEntry], node: &NodeEntry) -> bool {
    nodes.iter().all(|known| known.id != node.id)
}

impl fmt::Debug for Profile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { cluster, ca, token: _, nodes, player } = self;
        f.debug_struct("Profile")
            .field("cluster", cluster)
            .field("ca", ca)
            .field("nodes", nodes)
            .field("player", player)
            .finish_non_exhaustive()
    }
}

/// The file's text, and its permission bits if other users can read it.
fn read(path: &Path) -> Result<(String, Option<u32>), ProfileError> {
    let failed = |doing| move |source| ProfileError::Io { doing, path: path.to_owned(), source };
    let file = File::open(path).map_err(failed("open"))?;
    let exposed = file_mode::exposed(&file.metadata().map_err(failed("look at"))?);
    let mut bytes = Vec::new();
    file.take(MAX_FILE + 1).read_to_end(&mut bytes).map_err(failed("read"))?;
    if bytes.len() as u64 > MAX_FILE {
        return Err(ProfileError::TooLarge { path: path.to_owned() });
    }
    let text = world::text::decode(bytes).map_err(|error| failed("read")(io::Error::other(error)))?;
    Ok((text, exposed))
}

fn refuse_exposed(path: &Path, exposed: Option<u32>) -> Result<(), ProfileError> {
    exposed.map_or(Ok(()), |mode| Err(ProfileError::Exposed { path: path.to_owned(), mode }))
}

fn write_new(path: &Path, content: &[u8]) -> io::Result<()> {
    // Removes what an earlier process with the same pid may have left; `create_new` makes sure that the mode is ours.
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let mut file = file_mode::create(path, 0o600)?;
    file.write_all(content)?;
    file.sync_all()
}

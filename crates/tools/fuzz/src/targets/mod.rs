//! The targets: for each parser, a generator of inputs and a check of its properties.

mod apply;
mod archive;
mod checkpoint;
mod frames;
mod id_tokens;
mod json;
mod live;
mod log;
mod tokens;

use crate::random::Random;
use bytes::Bytes;
use std::path::{Path, PathBuf};

/// The targets of `--guided`: what a player or a stranger can send.
pub const GUIDED: [&str; 8] = ["requests", "handshake", "id-token", "json", "apply", "http", "socket", "quic"];

pub struct Target {
    pub group: &'static str,
    pub name: &'static str,
    /// The number of cases in a short run.
    pub cases: u64,
    /// The bytes of heap that a check may use however short its input is.
    pub fixed_heap: usize,
    pub generate: fn(&mut Random) -> Vec<u8>,
    /// Panics if a property does not hold. Returns whether the parser accepted the input.
    pub check: fn(&[u8]) -> bool,
}

impl Target {
    /// The folder with the inputs that have broken this parser, or a similar one elsewhere.
    pub fn regressions(&self) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("regressions").join(self.name)
    }
}

const SMALL: usize = 256 << 10;
/// Serde reserves up to 1 MiB for a list whose length was only announced, and lists nest a few levels deep.
const SERDE: usize = 5 << 20;
/// The check holds the node's answers. The node's own threads are bounded only by the limit of the process.
const LIVE: usize = 64 << 20;

const fn target(
    (group, name): (&'static str, &'static str),
    cases: u64,
    fixed_heap: usize,
    generate: fn(&mut Random) -> Vec<u8>,
    check: fn(&[u8]) -> bool,
) -> Target {
    Target { group, name, cases, fixed_heap, generate, check }
}

pub static TARGETS: &[Target] = &[
    target(("frames", "framing"), 2_000, SMALL, frames::stream, frames::check_stream),
    target(("frames", "peer-frame"), 12_000, SERDE, frames::peer_frame, frames::check_peer_frame),
    target(("frames", "requests"), 12_000, SERDE, frames::requests, frames::check_requests),
    target(("frames", "answers"), 12_000, SERDE, frames::answers, frames::check_answers),
    target(("frames", "handshake"), 2_000, SERDE, frames::handshake, frames::check_handshake),
    target(("frames", "field-rows"), 2_000, SMALL, frames::rows, frames::check_rows),
    target(("frames", "session"), 2_000, SMALL, frames::session, frames::check_session),
    target(("tokens", "token-text"), 1_000, SMALL, tokens::text, tokens::check_text),
    target(("tokens", "token-forged"), 300, SMALL, tokens::forged, tokens::check_forged),
    target(("tokens", "token-signed"), 300, SERDE, tokens::body, tokens::check_body),
    target(("tokens", "recovery-code"), 1_000, SMALL, tokens::code, tokens::check_code),
    target(("tokens", "id-token"), 300, SMALL, id_tokens::parts, id_tokens::check_parts),
    target(("game", "json"), 2_000, SMALL, json::value, json::check_value),
    target(("game", "apply"), 500, SERDE, apply::steps, apply::check_steps),
    target(("live", "http"), 1_000, LIVE, live::http, live::check_http),
    target(("live", "socket"), 300, LIVE, live::socket, live::check_socket),
    target(("live", "quic"), 500, LIVE, live::quic, live::check_quic),
    target(("log", "segments"), 1_000, 2 << 20, log::segments, log::check_segments),
    target(("log", "batch"), 12_000, SERDE, log::batch, log::check_batch),
    target(("log", "checkpoint"), 6_000, SERDE, checkpoint::pages, checkpoint::check_pages),
    target(("archive", "archive-envelope"), 300, SERDE, archive::damaged, archive::check_damaged),
    target(("archive", "archive-content"), 1_000, SERDE, archive::resealed, archive::check_resealed),
];

/// The names of all groups and targets.
pub fn names() -> Vec<&'static str> {
    let mut groups: Vec<_> = TARGETS.iter().map(|target| target.group).collect();
    groups.dedup();
    groups.into_iter().chain(TARGETS.iter().map(|target| target.name)).collect()
}

/// Files by path, or pages by key.
type Parts = Vec<(Vec<u8>, Vec<u8>)>;

/// Joins several files or pages into one input.
fn join(parts: Parts) -> Vec<u8> {
    let parts: Vec<(Bytes, Bytes)> = parts.into_iter().map(|(name, content)| (name.into(), content.into())).collect();
    wire::codec::encode(&parts).into()
}

fn split(input: &[u8]) -> Vec<(Bytes, Bytes)> {
    wire::codec::decode("list of parts", input).expect("the input was saved for this target")
}

//! An archive: envelopes, records, packs and layers.
//!
//! The files are written here, so that each stage of their encoding can be mutated under a valid checksum. Tuples stand in for the
//! structs of `archive`'s `layout` module, which encode alike.

use super::checkpoint::{SAMPLES, SLOT};
use super::{Parts, join, split};
use crate::mutate::mutate;
use crate::random::Random;
use archive::{Catalog, Error, MemoryStore, Replay};
use bytes::Bytes;
use futures_util::FutureExt;
use paxos::Value;
use placement::ClusterId;
use serde::Serialize;
use std::sync::LazyLock;
use storage::MemoryPages;
use wire::codec;
use world::Millis;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

const PACK: &str = "pages/000000000001-0000000000000007-0";
const PACK_ID: (u64, u64, u64) = (1, 7, 0);
const SHARD: u32 = 1;

static INTACT: LazyLock<Parts> = LazyLock::new(|| Writer { random: &mut Random::new(0), rarity: None }.archive());

/// The pack, offset and length.
type Block = ((u64, u64, u64), u64, u64);

#[derive(Serialize)]
enum Body {
    Base([(u32, u64, Bytes, Vec<[Block; 1]>); 1]),
    Log([(u32, u64, [Value; 1]); 1]),
}

struct Writer<'a> {
    random: &'a mut Random,
    /// One in this many stages and numbers is mutated.
    rarity: Option<usize>,
}

impl Writer<'_> {
    /// A base of two layers, and two records of log.
    fn archive(&mut self) -> Parts {
        let ((_, head), pages) = SAMPLES[2].split_first().expect("a checkpoint has a head");
        let entry = |(key, page): &(Vec<u8>, Vec<u8>)| (Bytes::from(key.clone()), Some(Bytes::from(page.clone())));
        let mut layers = [pages.iter().map(entry).collect(), vec![entry(&pages[0])]];
        // The second layer overrides one invalid page, and deletes another.
        layers[0][0].1 = Some(Bytes::new());
        layers[0].push((Bytes::from_static(&[0xff]), Some(Bytes::new())));
        layers[1].push((Bytes::from_static(&[0xff]), None));
        let (mut pack, mut blocks) = (Vec::new(), Vec::new());
        for entries in layers {
            let block = self.compress(&codec::encode(&entries));
            blocks.push([(PACK_ID, self.number(pack.len() as u64), self.number(block.len() as u64))]);
            pack.extend(block);
        }
        let mut files = vec![self.seal(PACK, &pack).0];
        let base = Body::Base([(SHARD, self.number(SLOT.0), head.clone().into(), blocks)]);
        let logs = [0, 1].map(|nth| Body::Log([(SHARD, self.number(SLOT.0 + nth), [Value::Noop])]));
        let mut previous = 0;
        for (number, body) in (1..).zip([base].into_iter().chain(logs)) {
            let [first, last] =
                [1, number].map(|at| Some((self.number(1), self.number(at), at, self.number(at), [0; 0])));
            let summary = (self.number(1), self.number(9), self.number(9), self.number(9), first, last, ());
            let source = (ClusterId(0x1ce), 1, 1, 1);
            let payload = self.compress(&codec::encode(&(previous, PACK_ID.1, true, source, summary, body)));
            let (file, checksum) = self.seal(&format!("records/000000/000/{number:03}"), &payload);
            files.push(file);
            previous = checksum;
        }
        files
    }

    fn is_due(&mut self, factor: usize) -> bool {
        self.rarity.is_some_and(|rarity| self.random.one_in(factor * rarity))
    }

    fn number(&mut self, valid: u64) -> u64 {
        if self.is_due(4) { self.random.boundary(64) } else { valid }
    }

    fn stage(&mut self, factor: usize, mut bytes: Vec<u8>) -> Vec<u8> {
        if self.is_due(factor) {
            mutate(self.random, &mut bytes);
        }
        bytes
    }

    fn compress(&mut self, plain: &[u8]) -> Vec<u8> {
        let compressed = lz4_flex::compress_prepend_size(&self.stage(1, plain.to_vec()));
        self.stage(2, compressed)
    }

    /// The file, and its checksum.
    fn seal(&mut self, path: &str, payload: &[u8]) -> ((Vec<u8>, Vec<u8>), u64) {
        let mut bytes = [&self.stage(8, b"icefarm archive 1\n".to_vec()), payload].concat();
        let checksum = xxh3_64_with_seed(&bytes, xxh3_64(path.as_bytes()));
        bytes.extend(checksum.to_le_bytes());
        ((path.into(), bytes), checksum)
    }
}

fn store(input: &[u8]) -> MemoryStore {
    let files = split(input).into_iter().map(|(path, bytes)| (String::from_utf8_lossy(&path).into_owned(), bytes));
    MemoryStore { files: std::cell::RefCell::new(files.collect()) }
}

fn ready<T>(future: impl Future<Output = Result<T, Error>>) -> Option<T> {
    future.now_or_never().expect("a store in memory never waits").map_err(|error| error.to_string()).ok()
}

/// Whether all files pass verification, and whether the last point is restored.
fn read(store: &MemoryStore) -> (bool, bool) {
    let Some(catalog) = ready(Catalog::read(store)) else { return (false, false) };
    ready(catalog.find(store, Some(Millis(2))));
    let restore =
        |point| ready(archive::restore(store, &point, &mut Replay::new(Box::new(MemoryPages::new()), 1 << 20)));
    (
        ready(archive::check_files(store, &catalog)).is_some(),
        ready(catalog.find(store, None)).and_then(restore).is_some(),
    )
}

pub fn damaged(random: &mut Random) -> Vec<u8> {
    let mut files = INTACT.clone();
    let at = random.below(files.len());
    match random.below(8) {
        0 => {}
        1 => files[at].1.clone_from(&random.pick(&INTACT).1),
        _ => mutate(random, &mut files[at].1),
    }
    join(files)
}

/// Any change to any file is noticed.
pub fn check_damaged(input: &[u8]) -> bool {
    let is_intact = input == join(INTACT.clone());
    assert_eq!(read(&store(input)), (is_intact, is_intact));
    is_intact
}

pub fn resealed(random: &mut Random) -> Vec<u8> {
    let mut files = Writer { random, rarity: Some(12) }.archive();
    // The names in a listing are parsed too.
    if random.one_in(32) {
        let [high, middle, low] = [(); 3].map(|()| if random.one_in(2) { random.boundary(64) } else { 0 });
        let path = if random.one_in(2) { format!("records/{high}/{middle}/{low}") } else { format!("pruned/{low}") };
        files.push((path.into_bytes(), Vec::new()));
    }
    join(files)
}

pub fn check_resealed(input: &[u8]) -> bool {
    read(&store(input)).1
}

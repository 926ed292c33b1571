//! Finds the segments in which a key may be, from eight bytes for each entry. So a new key, which is the usual case, loads nothing.
//!
//! An entry is known by its bucket and 32 bits of its key's hash. Ten of those bits select a bin, which is a sorted list of *postings*.

use std::collections::BTreeMap;
use world::Bucket;

const BIN_BITS: u32 = 10;
const SEGMENT_BITS: u32 = 26;
const BUCKET_SHIFT: u32 = 48;

/// What the index knows of an entry's key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Fingerprint {
    pub bucket: Bucket,
    pub hash: u32,
}

impl Fingerprint {
    pub fn of(bucket: Bucket, key: u128) -> Self {
        Self { bucket, hash: u32::try_from(key >> 96).expect("32 bits remain") }
    }

    fn bin(self) -> u32 {
        self.hash % (1 << BIN_BITS)
    }
}

/// The bucket (16 bits), the rest of the hash (22 bits), and the number of the segment (26 bits).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Posting(u64);

impl Posting {
    fn new(key: Fingerprint, segment: usize) -> Self {
        let rest = u64::from(key.hash >> BIN_BITS);
        Self(u64::from(key.bucket.0) << BUCKET_SHIFT | rest << SEGMENT_BITS).with_segment(segment)
    }

    fn with_segment(self, segment: usize) -> Self {
        assert!(segment < 1 << SEGMENT_BITS, "the summaries of {segment} segments would not fit into memory");
        Self(self.key() << SEGMENT_BITS | segment as u64)
    }

    fn key(self) -> u64 {
        self.0 >> SEGMENT_BITS
    }

    fn bucket(self) -> Bucket {
        Bucket(u16::try_from(self.0 >> BUCKET_SHIFT).expect("16 bits remain"))
    }

    fn segment(self) -> usize {
        usize::try_from(self.0 % (1 << SEGMENT_BITS)).expect("26 bits remain")
    }
}

/// Segments are named by numbers that their owner chooses.
#[derive(Clone, Debug, Default)]
pub(super) struct KeyIndex {
    bins: BTreeMap<u32, Vec<Posting>>,
}

impl KeyIndex {
    pub fn bytes(&self) -> usize {
        self.bins.values().map(|bin| bin.capacity() * size_of::<Posting>() + 2 * size_of_val(bin)).sum()
    }

    pub fn insert(&mut self, key: Fingerprint, segment: usize) {
        let (bin, posting) = (self.bin_with_room(key), Posting::new(key, segment));
        bin.insert(bin.partition_point(|other| *other < posting), posting);
    }

    /// Like [`KeyIndex::insert`], for a whole checkpoint. [`KeyIndex::sort`] must follow.
    pub fn push(&mut self, key: Fingerprint, segment: usize) {
        self.bin_with_room(key).push(Posting::new(key, segment));
    }

    pub fn sort(&mut self) {
        for bin in self.bins.values_mut() {
            bin.sort_unstable();
        }
    }

    fn bin_with_room(&mut self, key: Fingerprint) -> &mut Vec<Posting> {
        let bin = self.bins.entry(key.bin()).or_default();
        // All bins fill at the same rate, so doubling them would double the whole index.
        if bin.len() == bin.capacity() {
            bin.reserve_exact(bin.len() / 8 + 1);
        }
        bin
    }

    /// The segments that have an entry with this fingerprint.
    pub fn get(&self, key: Fingerprint) -> impl Iterator<Item = usize> {
        let (bin, first) = (self.bins.get(&key.bin()).map_or(&[][..], Vec::as_slice), Posting::new(key, 0));
        let from = &bin[bin.partition_point(|posting| *posting < first)..];
        from.iter().take_while(move |posting| posting.key() == first.key()).map(|posting| posting.segment())
    }

    /// The bucket and the segment of every entry.
    pub fn iter(&self) -> impl Iterator<Item = (Bucket, usize)> {
        self.bins.values().flatten().map(|posting| (posting.bucket(), posting.segment()))
    }

    /// Gives each segment the number that `numbers` has for it, or removes it. The numbers must keep their order.
    pub fn renumber(&mut self, numbers: &[Option<usize>]) {
        self.bins.retain(|_, bin| {
            bin.retain_mut(|posting| {
                numbers[posting.segment()].inspect(|number| *posting = posting.with_segment(*number)).is_some()
            });
            if bin.capacity() > bin.len() + bin.len() / 4 {
                bin.shrink_to_fit();
            }
            !bin.is_empty()
        });
    }

    /// Moves out the entries of the buckets from `first` on.
    pub fn split_off(&mut self, first: Bucket) -> Self {
        let split = |(number, bin): (&u32, &mut Vec<Posting>)| {
            (*number, bin.split_off(bin.partition_point(|posting| posting.bucket() < first)))
        };
        Self { bins: self.bins.iter_mut().map(split).collect() }
    }

    /// Adds the entries of `other`, whose segments are numbered from `offset` on.
    pub fn absorb(&mut self, other: Self, offset: usize) {
        for (number, theirs) in other.bins {
            let bin = self.bins.entry(number).or_default();
            bin.reserve_exact(theirs.len());
            bin.extend(theirs.into_iter().map(|posting| posting.with_segment(posting.segment() + offset)));
        }
        self.sort();
    }
}

//! A scalable Bloom filter of bounded size. It tells most new keys from stored ones, so that a new row waits for no disk.

/// The words of the first layer. Each further layer has four times as many.
const FIRST_WORDS: usize = 32;
/// These hold 700,000 keys in 1.3 MiB. Further keys raise the rate of false positives, which cost a read each.
const MAX_LAYERS: usize = 7;

/// Its keys are hashes.
#[derive(Clone, Debug, Default)]
pub struct KeyFilter {
    layers: Vec<Vec<u64>>,
    /// The set bits of the last layer.
    ones: usize,
}

impl KeyFilter {
    pub fn is_empty(&self) -> bool {
        self.layers.is_empty()
    }

    pub fn bytes(&self) -> usize {
        self.layers.iter().map(|layer| size_of_val(&layer[..])).sum()
    }

    pub fn may_contain(&self, hash: u64) -> bool {
        self.layers.iter().any(|layer| mask(hash) & !layer[word(hash, layer.len())] == 0)
    }

    pub fn insert(&mut self, hash: u64) {
        if self.may_contain(hash) {
            return;
        }

        // With a quarter of its bits set, a layer has under 1 % of false positives.
        if self.layers.len() < MAX_LAYERS && self.layers.last().is_none_or(|last| self.ones >= last.len() * 16) {
            self.layers.push(vec![0; FIRST_WORDS << (2 * self.layers.len())]);
            self.ones = 0;
        }

        let last = self.layers.last_mut().expect("the first key adds a layer");
        let at = word(hash, last.len());
        self.ones += (mask(hash) & !last[at]).count_ones() as usize;
        last[at] |= mask(hash);
    }

    /// Adds all keys of `other`.
    pub fn absorb(&mut self, other: Self) {
        for (nth, theirs) in other.layers.into_iter().enumerate() {
            match self.layers.get_mut(nth) {
                Some(ours) => ours.iter_mut().zip(theirs).for_each(|(ours, theirs)| *ours |= theirs),
                None => self.layers.push(theirs),
            }
        }
        self.ones = self.layers.last().into_iter().flatten().map(|word| word.count_ones() as usize).sum();
    }
}

/// A key's four bits lie in one word, so a layer costs one cache miss.
fn mask(hash: u64) -> u64 {
    (0..4).fold(0, |mask, nth| mask | 1 << (hash >> (6 * nth) & 63))
}

fn word(hash: u64, words: usize) -> usize {
    (hash >> 32) as usize % words
}

#[test]
fn a_filter_misses_no_key_and_stops_growing() {
    let hashes = |range: std::ops::Range<u32>| range.map(|nth| xxhash_rust::xxh3::xxh3_64(&nth.to_le_bytes()));
    let mut small = KeyFilter::default();
    let mut large = KeyFilter::default();

    hashes(0..20_000).for_each(|hash| small.insert(hash));
    let false_positives = hashes(20_000..30_000).filter(|hash| small.may_contain(*hash)).count();
    assert!(false_positives < 500, "{false_positives} of 10,000");

    hashes(20_000..1_000_000).for_each(|hash| large.insert(hash));
    small.absorb(large);
    assert!(hashes(0..1_000_000).step_by(7).all(|hash| small.may_contain(hash)));
    assert!(small.bytes() < 1_400 << 10);
}

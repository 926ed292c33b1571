//! Boot histories, which detect a disk that was rolled back to an older copy.
//!
//! Each node records its own boots, and the last boot that each peer reported. A disk whose history lacks a boot that a peer remembers was
//! rolled back.

use paxos::Incarnation;
use serde::{Deserialize, Serialize};

/// How many of its own boots a disk records. An older boot that a peer reports cannot be checked, and is accepted.
const MAX_BOOTS: usize = 64;
/// How many incarnations of one node's disk are remembered.
const MAX_INCARNATIONS: usize = 8;
/// Adoption raises a disk's boot count by this much, past any boot that peers may remember.
const ADOPTION_SKIP: u64 = 1 << 20;

/// One boot of a node, and how far its log has grown since.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Start")]
pub struct Boot {
    /// The boot count.
    pub boot: u64,
    /// A random id. A copy of a disk continues with the same boot count, but draws another id.
    pub name: u64,
    /// The position where the node's log ended. It only ever grows.
    pub reached: u64,
}

impl Boot {
    /// Whether both are the same boot, however far the log had grown.
    pub fn is_same(&self, other: &Self) -> bool {
        (self.boot, self.name) == (other.boot, other.name)
    }
}

/// A node's own boot history.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BootHistory {
    /// The oldest first; the last one is the current one.
    starts: Vec<Boot>,
    /// The boot count at which an operator adopted this disk, or 0. Peers' records of earlier boots are ignored.
    adopted: u64,
}

impl BootHistory {
    /// A history with these boots, the oldest first, and this [`Self::adopted`] count.
    pub fn new(starts: Vec<Boot>, adopted: u64) -> Self {
        Self { starts, adopted }
    }

    /// The boots, the oldest first; the last one is the current one.
    pub fn boots(&self) -> &[Boot] {
        &self.starts
    }

    /// The boot count at which the disk was adopted, or 0. Peers' records of earlier boots are ignored.
    pub fn adopted(&self) -> u64 {
        self.adopted
    }

    /// Records a boot, which found the end of the log at `start.reached`.
    pub fn begin(&mut self, start: Boot) {
        if let Some(last) = self.starts.last_mut() {
            last.reached = start.reached;
        }
        self.starts.push(start);
        let surplus = self.starts.len().saturating_sub(MAX_BOOTS);
        self.starts.drain(..surplus);
    }

    /// Notes that the node's log has grown up to here.
    pub fn grow(&mut self, reached: u64) {
        if let Some(start) = self.starts.last_mut() {
            start.reached = start.reached.max(reached);
        }
    }

    /// Marks this disk as authoritative. Returns the boot count to continue from.
    pub fn adopt(&mut self, boots: u64) -> u64 {
        self.adopted = boots + ADOPTION_SKIP;
        self.adopted
    }

    /// Whether the log was longer than `reached` at the last boot, which means that it was rolled back.
    pub fn exceeds(&self, reached: u64) -> bool {
        self.starts.last().is_some_and(|last| reached < last.reached)
    }

    /// Whether `known`, a boot that a peer remembers, is consistent with this history.
    pub fn is_consistent_with(&self, known: &Boot) -> bool {
        let Some((last, before)) = self.starts.split_last() else { return true };
        let is_consistent_with = |start: &Boot| start.is_same(known) && known.reached <= start.reached;
        known.boot < before.first().unwrap_or(last).boot || last.is_same(known) || before.iter().any(is_consistent_with)
    }
}

/// A peer's last known boot in each incarnation of its disk, the latest incarnation last.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct PeerBoots(Vec<(Incarnation, Boot)>);

impl PeerBoots {
    /// The last boot in each incarnation, the latest incarnation last.
    pub fn iter(&self) -> impl Iterator<Item = &(Incarnation, Boot)> {
        self.0.iter()
    }

    /// Records a boot of the peer, or growth of its log. Returns whether the boot differs from the last known one.
    pub fn note(&mut self, incarnation: Incarnation, start: Boot) -> bool {
        if let Some((last, known)) = self.0.last_mut()
            && *last == incarnation
            && known.is_same(&start)
        {
            known.reached = known.reached.max(start.reached);
            return false;
        }
        self.0.retain(|(known, _)| *known != incarnation);
        self.0.push((incarnation, start));
        let surplus = self.0.len().saturating_sub(MAX_INCARNATIONS);
        self.0.drain(..surplus);
        true
    }

    /// Returns a known boot that proves a disk with this incarnation and history to be rolled back; `None` if it may be the newest copy.
    pub fn contradicts(&self, incarnation: Incarnation, past: &BootHistory) -> Option<Boot> {
        let at = self.0.iter().position(|(known, _)| *known == incarnation)?;
        let (_, known) = self.0[at];
        if known.boot < past.adopted {
            return None;
        }
        // A disk that has been replaced does not become newer by booting again.
        let later = self.0.get(at + 1).map(|(_, start)| *start);
        later.or_else(|| Some(known).filter(|known| !past.is_consistent_with(known)))
    }
}

impl FromIterator<(Incarnation, Boot)> for PeerBoots {
    fn from_iter<T: IntoIterator<Item = (Incarnation, Boot)>>(starts: T) -> Self {
        let mut peer_boots = Self::default();
        for (incarnation, start) in starts {
            peer_boots.note(incarnation, start);
        }
        peer_boots
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DISK: Incarnation = Incarnation(7);

    fn start(boot: u64, name: u64, reached: u64) -> Boot {
        Boot { boot, name, reached }
    }

    /// The past of a disk that was started with these names, its log growing by ten each time.
    fn past(names: &[u64]) -> BootHistory {
        let mut past = BootHistory::default();
        for (boot, name) in (1..).zip(names) {
            past.begin(start(boot, *name, 10 * (boot - 1)));
        }
        past
    }

    fn known(start: Boot) -> PeerBoots {
        PeerBoots::from_iter([(DISK, start)])
    }

    #[test]
    fn matching_histories_are_consistent() {
        let past = past(&[11, 12, 13]);
        for known_to_others in [start(1, 11, 10), start(2, 12, 15), start(2, 12, 20), start(3, 13, 99)] {
            assert_eq!(known(known_to_others).contradicts(DISK, &past), None, "{known_to_others:?}");
        }
        assert_eq!(PeerBoots::default().contradicts(DISK, &past), None);
        let earlier = known(start(9, 9, 9));
        assert_eq!(earlier.contradicts(Incarnation(8), &past), None, "that was another disk, before this one");
    }

    #[test]
    fn a_rollback_is_detected_by_a_later_boot_another_boot_id_or_a_longer_log() {
        let past = past(&[11, 12, 13]);
        for forgotten in [start(4, 14, 0), start(3, 23, 0), start(2, 22, 5), start(2, 12, 21)] {
            assert_eq!(known(forgotten).contradicts(DISK, &past), Some(forgotten));
        }
    }

    #[test]
    fn a_disk_that_was_replaced_since_is_a_copy_whatever_it_remembers() {
        let mut peer_boots = PeerBoots::default();
        assert!(peer_boots.note(DISK, start(2, 12, 0)) && !peer_boots.note(DISK, start(2, 12, 7)));
        assert!(peer_boots.note(Incarnation(8), start(1, 1, 0)));
        assert_eq!(peer_boots.contradicts(DISK, &past(&[11, 12])), Some(start(1, 1, 0)));
        assert_eq!(peer_boots.contradicts(Incarnation(8), &past(&[1])), None);
        assert_eq!(peer_boots.0[0].1.reached, 7);
    }

    #[test]
    fn an_adopted_disk_is_trusted_until_it_is_rolled_back_again() {
        let mut past = past(&[11, 12]);
        let boots = past.adopt(2);
        past.begin(start(boots + 1, 15, 20));
        let mut peer_boots = known(start(7, 17, 90));
        peer_boots.note(Incarnation(8), start(3, 3, 0));
        assert_eq!(peer_boots.contradicts(DISK, &past), None);
        peer_boots.note(DISK, start(boots + 2, 16, 30));
        assert_eq!(peer_boots.contradicts(DISK, &past), Some(start(boots + 2, 16, 30)));
    }

    #[test]
    fn a_boot_older_than_the_whole_history_is_accepted() {
        let names: Vec<u64> = (1..=MAX_BOOTS as u64 + 1).collect();
        let past = past(&names);
        assert_eq!(past.starts.len(), MAX_BOOTS);
        assert!(past.is_consistent_with(&start(1, 99, 0)) && !past.is_consistent_with(&start(2, 99, 0)));
        assert!(past.exceeds(10 * MAX_BOOTS as u64 - 1) && !past.exceeds(10 * MAX_BOOTS as u64));
        assert!(BootHistory::default().is_consistent_with(&start(1, 1, 1)), "the first release remembers none");
    }
}

//! The byte format of frames, and how a whole segment is read.

use crate::Incarnation;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Bytes before a frame's records.
pub(super) const HEADER: usize = 32;
/// Frames start at multiples of this, so a search for frames needs to look only there.
pub(super) const ALIGN: usize = 8;

const CHECKED: usize = 8;
const FRAME: [u8; 4] = *b"frme";
const SEAL: [u8; 4] = *b"seal";

/// What a frame must match, besides its records, to belong to its segment. A frame of another segment, another
/// incarnation or another offset does not count.
#[derive(Clone, Copy, Debug)]
pub(super) struct Context {
    /// The incarnation of the disk.
    pub incarnation: Incarnation,
    /// The number of the segment.
    pub segment: u32,
}

impl Context {
    fn seed(self, offset: usize) -> u64 {
        let position = (u64::from(self.segment) << 32) | offset as u64;
        self.incarnation.0 ^ position.wrapping_mul(0x9E37_79B9_7F4A_7C15)
    }
}

/// A good frame, and where it lies in the segment's bytes.
struct Frame {
    seal: bool,
    synced: u64,
    records: std::ops::Range<usize>,
    end: usize,
}

/// Starts a frame at the end of `buffer`. The caller then appends the records and calls [`finish`].
pub(super) fn start(buffer: &mut Vec<u8>) -> usize {
    let start = buffer.len();
    buffer.resize(start + HEADER, 0);
    start
}

/// Finishes the frame that begins at `start` in `buffer` and will lie at `offset` in its segment.
pub(super) fn finish(buffer: &mut Vec<u8>, start: usize, seal: bool, offset: usize, synced: u32, context: Context) {
    let records = u32::try_from(buffer.len() - start - HEADER).expect("frames are bounded below 1 GiB");
    let header = &mut buffer[start..start + HEADER];
    header[8..12].copy_from_slice(if seal { &SEAL } else { &FRAME });
    header[12..16].copy_from_slice(&records.to_le_bytes());
    header[16..24].copy_from_slice(&u64::from(context.segment).to_le_bytes());
    header[24..32].copy_from_slice(&u64::from(synced).to_le_bytes());
    let checksum = xxh3_64_with_seed(&buffer[start + CHECKED..], context.seed(offset));
    buffer[start..start + CHECKED].copy_from_slice(&checksum.to_le_bytes());
    buffer.resize(buffer.len().next_multiple_of(ALIGN), 0);
}

/// Bytes of a frame with this many bytes of records.
pub(super) fn size(records: usize) -> usize {
    (HEADER + records).next_multiple_of(ALIGN)
}

/// Whether a frame of this segment begins at `at`, even if the rest of it is damaged. If so, returns whether it is the
/// seal.
fn header_at(bytes: &[u8], at: usize, context: Context) -> Option<bool> {
    let header = bytes.get(at..at + HEADER)?;
    let seal = match header[8..12] {
        ref kind if *kind == FRAME => false,
        ref kind if *kind == SEAL => true,
        _ => return None,
    };
    (header[16..24] == u64::from(context.segment).to_le_bytes()).then_some(seal)
}

/// The end of the records of the frame at `at`, according to its unverified header.
fn end_of_records(bytes: &[u8], at: usize) -> Option<usize> {
    let len = bytes.get(at + 12..at + 16)?.try_into().ok()?;
    Some(at + HEADER + usize::try_from(u32::from_le_bytes(len)).ok()?)
}

/// Whether the file was truncated, given that the good frames end at `at`. An interrupted write never shortens a segment, and every frame
/// but the seal leaves room for the seal.
fn is_truncated(bytes: &[u8], at: usize, context: Context) -> bool {
    let runs_past = || end_of_records(bytes, at).is_some_and(|end| end > bytes.len());
    at + HEADER > bytes.len() || header_at(bytes, at, context).is_some() && runs_past()
}

fn parse(bytes: &[u8], at: usize, context: Context) -> Option<Frame> {
    let seal = header_at(bytes, at, context)?;
    let header = &bytes[at..at + HEADER];
    let end = end_of_records(bytes, at)?;
    let checked = bytes.get(at + CHECKED..end)?;
    let checksum = u64::from_le_bytes(header[..8].try_into().ok()?);
    if xxh3_64_with_seed(checked, context.seed(at)) != checksum {
        return None;
    }
    let synced = u64::from_le_bytes(header[24..32].try_into().ok()?);
    Some(Frame { seal, synced, records: at + HEADER..end, end: end.next_multiple_of(ALIGN) })
}

/// What a segment was found to hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Extent {
    /// Everything up to here was known to be on disk when the last frame was written.
    pub synced: usize,
    /// Where the frames end.
    pub end: usize,
    /// How they end.
    pub ending: Ending,
}

/// How a segment ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    /// The seal follows: the segment is full.
    Sealed,
    /// No frame of this segment follows, only zeros or what the file held when it was another segment.
    Clean,
    /// The bytes that follow, up to this offset, were never acknowledged.
    Torn(usize),
}

/// Why a segment cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Damage {
    /// The offset of the damage.
    pub offset: usize,
    /// What is wrong.
    pub what: &'static str,
}

/// Reads the frames of a segment from `start` on. For each, `each` gets the records and their offset.
pub(super) fn scan(
    bytes: &[u8],
    start: usize,
    context: Context,
    mut each: impl FnMut(usize, &[u8]) -> Result<(), Damage>,
) -> Result<Extent, Damage> {
    let (mut at, mut synced) = (start, start);
    while let Some(frame) = parse(bytes, at, context) {
        each(frame.records.start, &bytes[frame.records])?;
        at = frame.end;
        // The frame's checksum is right, so an offset out of range would be a bug of ours, not damage on the disk.
        synced = usize::try_from(frame.synced).unwrap_or(start).clamp(start, at);
        if frame.seal {
            return Ok(Extent { synced, end: at, ending: Ending::Sealed });
        }
    }
    if is_truncated(bytes, at, context) {
        return Err(Damage {
            offset: at.min(bytes.len()),
            what: "the file is shorter than it was, and its end is lost",
        });
    }
    let extent = |ending| Extent { synced, end: at, ending };
    let (mut torn, mut later) = (false, at);
    while later + HEADER <= bytes.len() {
        match parse(bytes, later, context) {
            Some(frame) if frame.synced > at as u64 => {
                return Err(Damage {
                    offset: at,
                    what: "no valid frame, yet a later one knew this place to be on disk",
                });
            }
            Some(frame) => (torn, later) = (true, frame.end),
            None => {
                torn |= header_at(bytes, later, context).is_some();
                later += ALIGN;
            }
        }
    }
    let last = if torn { last_used(&bytes[at..]) } else { None };
    Ok(extent(last.map_or(Ending::Clean, |last| Ending::Torn(at + last + 1))))
}

/// The position of the last byte that is not zero.
pub(super) fn last_used(bytes: &[u8]) -> Option<usize> {
    const BLOCK: usize = 4096;
    for (index, block) in bytes.chunks(BLOCK).enumerate().rev() {
        if block.iter().fold(0, |any, byte| any | byte) != 0 {
            return block.iter().rposition(|byte| *byte != 0).map(|last| index * BLOCK + last);
        }
    }
    None
}

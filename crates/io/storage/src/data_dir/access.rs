//! The file `ACCESS`: this node's copy of the access list, from feature level 3 on. It is appended to, because it may be large.
//!
//! ```text
//! icefarm access 1
//! 89abcdef01234567 1798315200000000 banned 0 0 Sid the Sloth
//! 0123456789abcdef 1798315260000000 token 5d41402abc4b2a76
//! 456789abcdef0123 1798315320000000 token 7d793037a0760186 1798401600000 25
//! cdef0123456789ab 1798318800000000 horizon 1 1798318800000 0 0 0 0
//! 89ab0123cdef4567 1798318900000000 terms 1798923700000,84,0,-,-,-,-,0 banned 0 0 Diego
//! ```
//!
//! A line has its checksum and its sequence number; then a status, a generation, a request and a name, or a token's id. From feature level 4
//! on, a player's terms may precede the status, an expiry may follow the id, and a line may hold the horizon. The first invalid line ends
//! the file. That is safe, because the node fetches the later records from its peers.
//!
//! The file is rewritten only when most of its lines are superseded or pruned.

use super::DataError;
use crate::fsops;
use primitives::standing::{Deadline, LoginId, LoginRemoval, Terms};
use primitives::{
    AccessEntry, AccessList, AccessRecord, AccountStatus, Expiry, Horizon, KeyMark, Millis, PlayerName, Standing,
};
use std::fs::OpenOptions;
use std::io::{self, Seek, SeekFrom, Write as _};
use std::path::{Path, PathBuf};
use xxhash_rust::xxh3::xxh3_64;

const HEADER: &str = "icefarm access 1\n";
const STATUSES: [AccountStatus; 4] =
    [AccountStatus::Active, AccountStatus::Banned, AccountStatus::Deleting, AccountStatus::Deleted];

/// A shorter file is not compacted while the node runs.
const MIN_COMPACTED_LINES: usize = 1_024;

/// The writer of the file.
#[derive(Debug)]
pub struct AccessFile {
    path: PathBuf,
    /// The length of the valid, durable prefix.
    length: u64,
    /// The number of lines, without the header.
    lines: usize,
    /// After a compaction that has failed, the next waits for this many lines.
    retry_at: usize,
    /// The records that failed writes have left over, which must precede any later ones. Superseded and pruned records are dropped, so
    /// this never outgrows the access list, however long the disk is full.
    unwritten: AccessList,
}

impl AccessFile {
    /// Reads the list in the data directory `data`, and changes nothing. The node may be running.
    pub fn read(data: &Path) -> io::Result<AccessList> {
        let bytes = std::fs::read(data.join("ACCESS"))?;
        let body = bytes.strip_prefix(HEADER.as_bytes()).unwrap_or_default();
        let mut list: AccessList = body.split_inclusive(|byte| *byte == b'\n').map_while(parse).collect();
        list.prune();
        Ok(list)
    }

    /// Reads the file, and compacts it if most of its records are superseded.
    pub(super) fn open(path: PathBuf) -> Result<(Self, AccessList), DataError> {
        let bytes = match std::fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            read => read.map_err(|source| DataError::Io { doing: "read", path: path.clone(), source })?,
        };
        let (mut list, mut length, mut lines) = (AccessList::default(), 0, 0);
        if let Some(body) = bytes.strip_prefix(HEADER.as_bytes()) {
            length = HEADER.len();
            for (record, line) in
                body.split_inclusive(|byte| *byte == b'\n').map_while(|line| Some((parse(line)?, line)))
            {
                list.insert(record);
                (length, lines) = (length + line.len(), lines + 1);
            }
        }
        list.prune();
        drop(bytes);

        if lines > 2 * list.len() {
            let text: String = std::iter::once(HEADER.to_owned()).chain(list.after(0).map(render)).collect();
            // On a full disk the long file serves as well.
            if fsops::replace_durably(&path, text.as_bytes()).is_ok() {
                (length, lines) = (text.len(), list.len());
            }
        }
        Ok((Self { path, length: length as u64, lines, retry_at: 0, unwritten: AccessList::default() }, list))
    }

    /// Appends records durably. If that fails, the next call writes them too.
    pub fn append(&mut self, records: &[AccessRecord]) -> Result<(), DataError> {
        let mut text = if self.length == 0 { HEADER.to_owned() } else { String::new() };
        text.extend(self.unwritten.after(0).chain(records.iter().copied()).map(render));

        if let Err(source) = self.write(&text) {
            for record in records {
                self.unwritten.insert(*record);
            }
            self.unwritten.prune();
            return Err(DataError::Io { doing: "write", path: self.path.clone(), source });
        }

        self.lines += std::mem::take(&mut self.unwritten).len() + records.len();
        self.length += text.len() as u64;
        Ok(())
    }

    /// Compacts the file if it has more than twice as many lines as the list has `records`. All appends must have succeeded.
    pub fn compact(&mut self, records: usize) -> Result<(), DataError> {
        if self.lines > (2 * records).max(MIN_COMPACTED_LINES).max(self.retry_at) {
            let (file, _) = Self::open(self.path.clone())?;
            *self = Self { retry_at: if file.lines < self.lines { 0 } else { 2 * file.lines }, ..file };
        }
        Ok(())
    }

    fn write(&self, text: &str) -> io::Result<()> {
        let mut file = OpenOptions::new().write(true).create(true).truncate(false).open(&self.path)?;
        file.set_len(self.length)?;
        file.seek(SeekFrom::Start(self.length))?;
        file.write_all(text.as_bytes())?;
        file.sync_data()?;
        self.path.parent().filter(|_| self.length == 0).map_or(Ok(()), fsops::sync_dir)
    }
}

fn render(AccessRecord { seq, entry }: AccessRecord) -> String {
    let text = match entry {
        AccessEntry::Player(player, Standing { status, generation, request, terms }) => {
            format!("{seq} {}{} {generation} {request} {player}", render_terms(terms), status.word())
        }
        AccessEntry::Token(token) => format!("{seq} token {token}"),
        AccessEntry::ExpiringToken(token, Expiry { at, hour }) => format!("{seq} token {token} {} {hour}", at.0),
        AccessEntry::Horizon(Horizon { hours, wall, retiring, dropped }) => {
            let mark = |KeyMark { version, keys }| format!("{version} {keys}");
            format!("{seq} horizon {hours} {} {} {}", wall.0, mark(retiring), mark(dropped))
        }
    };
    format!("{:016x} {text}\n", xxh3_64(text.as_bytes()))
}

/// The end of the ban, whether a deleted account keeps it, the deletion's deadline, and the removal of logins.
fn render_terms(terms: Terms) -> String {
    if terms.is_empty() {
        return String::new();
    }

    let Terms { ban_ends, keeps_ban, deletion, removal } = terms;
    let numbers = [
        ban_ends.map(|it| it.at.0),
        ban_ends.map(|it| it.hour),
        Some(keeps_ban.into()),
        deletion.map(|it| it.at.0),
        deletion.map(|it| it.hour),
        removal.map(|it| it.generation),
        removal.and_then(|it| it.login).map(|login| login.0),
        Some(removal.is_some_and(|it| it.is_done).into()),
    ];
    format!("terms {} ", numbers.map(|number| number.map_or("-".to_owned(), |it| it.to_string())).join(","))
}

fn parse_terms(text: &str) -> Option<Terms> {
    let numbers: Vec<Option<u64>> = text.split(',').map(|word| word.parse().ok()).collect();
    let [ban_at, ban_hour, keeps_ban, deletion_at, deletion_hour, generation, login, is_done] = numbers[..] else {
        return None;
    };

    let deadline = |at: Option<u64>, hour: Option<u64>| Some(Deadline { at: Millis(at?), hour: hour? });
    let removal = |generation| LoginRemoval { generation, login: login.map(LoginId), is_done: is_done == Some(1) };
    Some(Terms {
        ban_ends: deadline(ban_at, ban_hour),
        keeps_ban: keeps_ban == Some(1),
        deletion: deadline(deletion_at, deletion_hour),
        removal: generation.map(removal),
    })
}

fn parse_player(text: &str) -> Option<AccessEntry> {
    let (terms, text) = match text.strip_prefix("terms ").and_then(|rest| rest.split_once(' ')) {
        Some((terms, rest)) => (parse_terms(terms)?, rest),
        None => (Terms::default(), text),
    };

    let mut words = text.splitn(4, ' ');
    let status = words.next().and_then(|word| STATUSES.into_iter().find(|status| status.word() == word))?;
    let (generation, request) = (words.next()?.parse().ok()?, words.next()?.parse().ok()?);
    Some(AccessEntry::Player(PlayerName::new(words.next()?).ok()?, Standing { status, generation, request, terms }))
}

fn parse(line: &[u8]) -> Option<AccessRecord> {
    let line = std::str::from_utf8(line).ok()?;
    let (seq, text) = line.strip_suffix('\n')?.split_once(' ')?.1.split_once(' ')?;
    let (seq, mut words) = (seq.parse().ok()?, text.split(' '));
    let entry = match words.next()? {
        "token" => match (words.next()?.parse().ok()?, words.next()) {
            (token, None) => AccessEntry::Token(token),
            (token, Some(at)) => {
                let expiry = Expiry { at: Millis(at.parse().ok()?), hour: words.next()?.parse().ok()? };
                AccessEntry::ExpiringToken(token, expiry)
            }
        },
        "horizon" => {
            let mut numbers = words.map_while(|word| word.parse().ok());
            let (hours, wall) = (numbers.next()?, Millis(numbers.next()?));
            let mut mark = || Some(KeyMark { version: numbers.next()?, keys: numbers.next()? });
            AccessEntry::Horizon(Horizon { hours, wall, retiring: mark()?, dropped: mark()? })
        }
        _ => parse_player(text)?,
    };
    // This also verifies the checksum.
    Some(AccessRecord { seq, entry }).filter(|record| render(*record) == line)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scratch::Scratch;
    use primitives::TokenId;

    fn ban(seq: u64, player: &str) -> AccessRecord {
        let (deadline, login) = (Deadline { at: Millis(5), hour: 0 }, (seq > 2).then_some(LoginId(seq)));
        let removal = Some(LoginRemoval { generation: 7, login, is_done: seq > 4 });
        let terms =
            Terms { ban_ends: Some(deadline), keeps_ban: seq > 4, deletion: Some(deadline.plus(1 << 30)), removal };
        let terms = if seq.is_multiple_of(2) { terms } else { Terms::default() };
        let standing = Standing { status: AccountStatus::Banned, generation: 7, request: 9, terms };
        AccessRecord { seq, entry: AccessEntry::Player(player.parse().expect("a name"), standing) }
    }

    #[test]
    fn a_file_that_is_cut_anywhere_yields_a_prefix_and_can_be_appended_to() {
        let scratch = Scratch::new();
        let path = scratch.path().join("ACCESS");
        let records =
            [ban(1, " Sid the Sloth "), AccessRecord { seq: 5, entry: AccessEntry::Token(TokenId(3)) }, ban(6, "雪豹")];
        AccessFile::open(path.clone()).expect("no file").0.append(&records).expect("written");
        let whole = std::fs::read(&path).expect("the file");
        for cut in 0..=whole.len() {
            std::fs::write(&path, &whole[..cut]).expect("cut");
            let (mut file, list) = AccessFile::open(path.clone()).expect("readable");
            assert_eq!(list.after(0).collect::<Vec<_>>(), records[..list.len()]);
            file.append(&records[list.len()..]).expect("written");
            assert_eq!(std::fs::read(&path).expect("the file"), whole, "cut at {cut}");
        }
    }

    #[test]
    fn the_file_is_appended_to_until_most_of_it_is_pruned() {
        let scratch = Scratch::new();
        let path = scratch.path().join("ACCESS");
        let (mut file, mut list) = AccessFile::open(path.clone()).expect("no file");
        let mut add = |entries: &[AccessEntry]| {
            let records: Vec<_> =
                entries.iter().zip(list.version() + 1..).map(|(&entry, seq)| AccessRecord { seq, entry }).collect();
            for record in &records {
                list.insert(*record);
            }
            list.prune();
            file.append(&records).and_then(|()| file.compact(list.len())).expect("written");
            let lines = std::fs::read_to_string(&path).expect("text").lines().count() - 1;
            assert_eq!(AccessFile::open(path.clone()).expect("readable").1, list);
            lines
        };
        let expiring = |nth| AccessEntry::ExpiringToken(TokenId(nth), Expiry { at: Millis(9), hour: 1 + nth / 1_000 });
        let (retiring, dropped) = (KeyMark { version: 4, keys: u64::MAX }, KeyMark { version: 0, keys: 6 });
        let horizon = |hours| AccessEntry::Horizon(Horizon { hours, wall: Millis(u64::MAX), retiring, dropped });

        assert_eq!(add(&(0..3_000).map(expiring).collect::<Vec<_>>()), 3_000);
        assert_eq!(add(&[horizon(1)]), 3_001);
        assert_eq!(add(&[horizon(2)]), 1_001);
        assert_eq!(add(&[ban(0, "sid").entry]), 1_002);
    }

    #[test]
    fn failed_appends_keep_only_the_latest_record_of_each_player_for_the_next_append() {
        let scratch = Scratch::new();
        let missing = scratch.path().join("missing");
        let path = missing.join("ACCESS");
        let (mut file, _) = AccessFile::open(path.clone()).expect("no file");
        assert!(file.append(&[ban(1, "diego")]).is_err());
        for seq in 2..=10 {
            assert!(file.append(&[ban(seq, "sid")]).is_err());
        }

        std::fs::create_dir(missing).expect("room");
        file.append(&[ban(11, "scrat")]).expect("written");
        file.append(&[ban(12, "manny")]).expect("written");
        let lines = [ban(1, "diego"), ban(10, "sid"), ban(11, "scrat"), ban(12, "manny")].map(render).concat();
        assert_eq!(std::fs::read_to_string(&path).expect("text"), format!("{HEADER}{lines}"));
    }

    #[test]
    fn superseded_records_are_dropped_at_the_next_start() {
        let scratch = Scratch::new();
        let path = scratch.path().join("ACCESS");
        let records: Vec<_> = (1..=10).map(|seq| ban(seq, "sid")).collect();
        AccessFile::open(path.clone()).expect("no file").0.append(&records).expect("written");
        AccessFile::open(path.clone()).expect("readable").0.append(&[ban(11, "scrat")]).expect("written");
        assert_eq!(
            std::fs::read_to_string(&path).expect("text"),
            [HEADER, &render(records[9]), &render(ban(11, "scrat"))].concat()
        );
    }
}

//! What must be true of the world. A command with an unknown outcome widens the set of valid states.

use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

pub type Name = &'static str;
pub type Field = (u32, u32);

pub const PLAYERS: [Name; 6] = ["scrat", "sid", "manny", "diego", "ellie", "buck"];

/// The entries of the world file's `collections`.
pub const COLLECTIONS: &str = "
    { name = 'pack', on = 'player', read = 'owner', write = 'service', max_bytes = 16 },
    { name = 'soil', on = 'field', read = 'public', write = 'service', max_bytes = 16, ends_with_ownership = false },
    { name = 'chest', on = 'key', read = 'service', write = 'service', max_bytes = 16 },
";

/// The effect of one command.
#[derive(Clone, Copy, Debug)]
pub enum Change {
    Claim {
        field: Field,
        by: Name,
    },
    Grant {
        to: Name,
        acorns: i64,
    },
    Sale {
        field: Field,
        from: Name,
        to: Name,
        acorns: i64,
    },
    /// A keyed change that grants acorns, and writes `value` on the player and on a field.
    Write {
        to: Name,
        acorns: i64,
        field: Field,
        value: u32,
    },
    /// The same with the chest whose key is the name `of`.
    Deposit {
        to: Name,
        acorns: i64,
        of: Name,
        value: u32,
    },
}

/// The values that a document may have.
#[derive(Clone, Debug, Default)]
pub struct Values {
    /// The last one that was acknowledged.
    certain: Option<u32>,
    /// A write with an unknown outcome may take effect at any later time.
    possible: BTreeSet<u32>,
}

impl Values {
    fn write(&mut self, value: u32, is_certain: bool) {
        if is_certain {
            self.certain = Some(value);
        } else {
            self.possible.insert(value);
        }
    }

    pub fn allow(&self, found: Option<u32>) -> bool {
        found == self.certain || found.is_some_and(|value| self.possible.contains(&value))
    }
}

/// The owners, balances and documents that are valid, before deletions.
#[derive(Clone, Debug, Default)]
pub struct Holdings {
    owners: BTreeMap<Field, BTreeSet<Option<Name>>>,
    wallets: BTreeMap<Name, RangeInclusive<i64>>,
    packs: BTreeMap<Name, Values>,
    soils: BTreeMap<Field, Values>,
    chests: BTreeMap<Name, Values>,
}

impl Holdings {
    fn apply(&mut self, change: Change, is_certain: bool) {
        match change {
            Change::Claim { field, by } => self.hand_over(field, by, is_certain),
            Change::Grant { to, acorns } => self.pay(to, acorns, is_certain),
            Change::Write { to, acorns, field, value } => {
                self.pay(to, acorns, is_certain);
                self.packs.entry(to).or_default().write(value, is_certain);
                self.soils.entry(field).or_default().write(value, is_certain);
            }
            Change::Deposit { to, acorns, of, value } => {
                self.pay(to, acorns, is_certain);
                self.packs.entry(to).or_default().write(value, is_certain);
                self.chests.entry(of).or_default().write(value, is_certain);
            }
            Change::Sale { field, from, to, acorns } => {
                self.hand_over(field, to, is_certain);
                self.pay(from, acorns, is_certain);
                self.pay(to, -acorns, is_certain);
            }
        }
    }

    fn hand_over(&mut self, field: Field, to: Name, is_certain: bool) {
        let owners = self.owners.entry(field).or_insert_with(|| BTreeSet::from([None]));
        if is_certain {
            owners.clear();
        }
        owners.insert(Some(to));
    }

    fn pay(&mut self, player: Name, acorns: i64, is_certain: bool) {
        let (least, most) = if is_certain { (acorns, acorns) } else { (acorns.min(0), acorns.max(0)) };
        self.wallets.entry(player).and_modify(|wallet| *wallet = wallet.start() + least..=wallet.end() + most);
    }

    pub fn owners(&self) -> &BTreeMap<Field, BTreeSet<Option<Name>>> {
        &self.owners
    }

    pub fn wallets(&self) -> &BTreeMap<Name, RangeInclusive<i64>> {
        &self.wallets
    }

    pub fn pack(&self, player: Name) -> Values {
        self.packs.get(player).cloned().unwrap_or_default()
    }

    pub fn chest(&self, key: Name) -> Values {
        self.chests.get(key).cloned().unwrap_or_default()
    }

    pub fn soil(&self, field: Field) -> Values {
        self.soils.get(&field).cloned().unwrap_or_default()
    }

    /// The fields whose owner is certain.
    pub fn certain(&self) -> impl Iterator<Item = (Field, Name)> {
        let certain = self.owners.iter().filter(|(_, owners)| owners.len() == 1);
        certain.filter_map(|(field, owners)| Some((*field, (*owners.first()?)?)))
    }
}

/// A token and a recovery code that were issued together.
#[derive(Clone, Debug)]
pub struct Credentials {
    pub player: Name,
    pub token: String,
    pub code: String,
    /// The number of rotations of the token key that had begun by then.
    pub rotation: u32,
}

/// The rotations of the token key, which count from 1.
#[derive(Clone, Copy, Debug, Default)]
struct Rotations {
    begun: u32,
    finished: u32,
    /// The last one that replaced the recovery codes.
    leaked: u32,
}

/// A state that the world can go back to.
#[derive(Clone, Debug)]
pub struct Snapshot {
    holdings: Holdings,
    deleted: BTreeSet<Name>,
    changes: usize,
}

#[derive(Debug, Default)]
pub struct Model {
    holdings: Holdings,
    banned: BTreeSet<Name>,
    /// The players whose credentials were all revoked. They get no new ones.
    revoked: BTreeSet<Name>,
    deleted: BTreeSet<Name>,
    credentials: Vec<Credentials>,
    rotations: Rotations,
    /// The number of acknowledged commands.
    acknowledged: usize,
    changes: Vec<Change>,
}

impl Model {
    pub fn holdings(&self) -> &Holdings {
        &self.holdings
    }

    pub fn deleted(&self) -> &BTreeSet<Name> {
        &self.deleted
    }

    pub fn banned(&self) -> &BTreeSet<Name> {
        &self.banned
    }

    pub fn revoked(&self) -> &BTreeSet<Name> {
        &self.revoked
    }

    pub fn credentials(&self) -> &[Credentials] {
        &self.credentials
    }

    pub fn acknowledged(&self) -> usize {
        self.acknowledged
    }

    pub fn register(&mut self, player: Name, answer: &Value) {
        let acorns = answer["player"]["acorns"].as_i64().expect("a wallet");
        self.holdings.wallets.insert(player, acorns..=acorns);
        self.issue(player, answer);
    }

    pub fn ban(&mut self, player: Name) {
        self.banned.insert(player);
    }

    pub fn revoke(&mut self, player: Name) {
        self.revoked.insert(player);
    }

    pub fn delete(&mut self, player: Name) {
        self.deleted.insert(player);
    }

    /// Undoes the deletions after the snapshot, and returns whether it has. A player who has missed a rotation could not play again.
    pub fn undelete_since(&mut self, snapshot: &Snapshot) -> bool {
        self.rotations.begun == 0 && std::mem::replace(&mut self.deleted, snapshot.deleted.clone()) != snapshot.deleted
    }

    pub fn begin_rotation(&mut self, has_leaked: bool) {
        self.rotations.begun += 1;
        if has_leaked {
            self.rotations.leaked = self.rotations.begun;
        }
    }

    pub fn finish_rotation(&mut self) {
        self.rotations.finished = self.rotations.begun;
    }

    pub fn record(&mut self, change: Change, is_acknowledged: bool) {
        self.holdings.apply(change, is_acknowledged);
        self.changes.push(change);
        self.acknowledged += usize::from(is_acknowledged);
    }

    /// Adds the credentials in an answer of `POST /v1/players`.
    pub fn issue(&mut self, player: Name, answer: &Value) {
        let [token, code] = ["token", "recovery_code"].map(|key| answer[key].as_str().expect(key).to_owned());
        self.credentials.push(Credentials { player, token, code, rotation: self.rotations.begun });
    }

    pub fn token(&self, player: Name) -> &str {
        &self.credentials.iter().rfind(|it| it.player == player).expect("every player is registered").token
    }

    /// The players who can play.
    pub fn active(&self) -> Vec<Name> {
        self.ranked().into_iter().filter(|name| !self.revoked.contains(name)).collect()
    }

    /// The players whom the rankings list.
    pub fn ranked(&self) -> Vec<Name> {
        PLAYERS.into_iter().filter(|name| !self.banned.contains(name) && !self.deleted.contains(name)).collect()
    }

    /// Whether the token, and whether the recovery code must work.
    pub fn validity(&self, credentials: &Credentials) -> [bool; 2] {
        let is_active = self.active().contains(&credentials.player);
        [self.rotations.finished, self.rotations.leaked].map(|oldest| is_active && credentials.rotation >= oldest)
    }

    pub fn snapshot(&self) -> Snapshot {
        Snapshot { holdings: self.holdings.clone(), deleted: self.deleted.clone(), changes: self.changes.len() }
    }

    /// Land and wallets are as they were. Bans, revocations, deletions and rotations stand.
    pub fn rewind(&mut self, to: &Snapshot) {
        self.holdings.clone_from(&to.holdings);
    }

    /// Any command after the snapshot may be lost.
    pub fn doubt_since(&mut self, snapshot: &Snapshot) {
        self.rewind(snapshot);
        for change in &self.changes[snapshot.changes..] {
            self.holdings.apply(*change, false);
        }
    }
}

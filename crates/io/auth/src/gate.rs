//! One node's verdict on tokens, for its QUIC connections and its gateway alike.
//!
//! Verifying a signature costs several times as much as the rest of a request, so its result is cached. Whatever can change (expiry, the
//! trusted keys, revocations and bans) is checked at every use, from memory.

use crate::token::check_expiry;
use crate::{SignedToken, Subject, TokenError, TokenKeys, Verified};
use paxos::NodeId;
use primitives::standing::PackedStanding;
use primitives::{AccessEntry, AccessRecord, AccountStatus, Expiry, KeyMark, Millis, PlayerName, Standing, TokenId};
use quick_cache::sync::Cache;
use ring::rand::{SystemRandom, generate};
use siphasher::sip128::{Hasher128, SipHasher24};
use std::collections::{BTreeSet, HashMap};
use std::hash::Hasher;
use std::sync::{PoisonError, RwLock, RwLockReadGuard};

/// An entry takes about 200 bytes. Beyond this number, the tokens that are used least are verified again.
const MAX_CACHED: usize = 262_144;

/// Verifies tokens. The node updates it, and all threads of the gateway read it.
pub struct Gate {
    rules: RwLock<Rules>,
    /// Keyed by a token's MAC, so that the cache holds no secret and the time of a lookup reveals none. Invalid tokens are not cached, so they
    /// cannot evict valid ones.
    verified: Cache<u128, Verified>,
    /// Has a random key, which never leaves this process. SHA-256 would take several times as long on a CPU without instructions for it.
    mac: SipHasher24,
}

impl std::fmt::Debug for Gate {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Gate").field("rules", &self.rules).finish_non_exhaustive()
    }
}

#[derive(Debug)]
struct Rules {
    version: u64,
    keys: TokenKeys,
    removed: BTreeSet<NodeId>,
    standings: HashMap<PlayerName, PackedStanding>,
    /// Each token with the number of its record.
    revoked: HashMap<TokenId, (u64, Option<Expiry>)>,
    /// The keys whose tokens the access list has forgotten. News of the rotation itself may come later.
    dropped: KeyMark,
    /// The players with a deletion or a removal of logins that has not ended.
    unfinished: BTreeSet<PlayerName>,
    deletions: u64,
}

impl Rules {
    fn check_player(&self, player: PlayerName) -> Result<(), TokenError> {
        check_status(player, self.standing(player))
    }

    fn standing(&self, player: PlayerName) -> Standing {
        self.standings.get(&player).map(PackedStanding::unpack).unwrap_or_default()
    }
}

fn check_status(player: PlayerName, standing: Standing) -> Result<(), TokenError> {
    match standing.status {
        AccountStatus::Active => {
            standing.terms.deletion.map_or(Ok(()), |due| Err(TokenError::DeletionScheduled(player, due.at)))
        }
        status if status.is_deleted() => Err(TokenError::Deleted(player)),
        _ => Err(TokenError::banned(player, standing)),
    }
}

impl TokenError {
    /// The error for a player who is banned.
    pub fn banned(player: PlayerName, standing: Standing) -> Self {
        standing.terms.ban_ends.map_or(Self::Banned(player), |end| Self::BannedUntil(player, end.at))
    }

    /// Why a credential of this `generation` does not let `player` play; `Ok` if it does.
    pub fn check_standing(player: PlayerName, generation: u64, standing: Standing) -> Result<(), Self> {
        // A higher generation comes from a node whose copy of the access list is ahead.
        if generation < standing.generation { Err(Self::Revoked) } else { check_status(player, standing) }
    }
}

impl Gate {
    /// A gate that trusts `keys`, and knows of no revocation.
    pub fn new(keys: TokenKeys) -> Self {
        let (removed, standings, revoked, dropped, unfinished) = Default::default();
        let rules = Rules { version: 0, deletions: 0, keys, removed, standings, revoked, dropped, unfinished };
        let key = generate(&SystemRandom::new()).expect("the system has just seeded the hash maps").expose();
        Self { rules: RwLock::new(rules), verified: Cache::new(MAX_CACHED), mac: SipHasher24::new_with_key(&key) }
    }

    /// Checks a token completely.
    pub fn verify(&self, token: &[u8], now: Millis) -> Result<Verified, TokenError> {
        let verified = self.cached(b"bytes", token, |keys| keys.verify(token, now))?;
        self.check(&verified, now).map(|()| verified)
    }

    /// Checks only the signature of a token that is given as text. [`Gate::check`] does the rest.
    pub fn authenticate(&self, token: &str, now: Millis) -> Result<Verified, TokenError> {
        self.cached(b"text", token.as_bytes(), |keys| keys.verify(token.parse::<SignedToken>()?.as_bytes(), now))
    }

    fn cached(
        &self,
        form: &[u8],
        token: &[u8],
        verify: impl FnOnce(&TokenKeys) -> Result<Verified, TokenError>,
    ) -> Result<Verified, TokenError> {
        let mut mac = self.mac;
        mac.write(form);
        mac.write(token);
        let key = mac.finish128().as_u128();
        if let Some(verified) = self.verified.get(&key) {
            return Ok(verified);
        }
        // The keys are copied, so that the node's updates do not wait for a signature check.
        let verified = verify(&self.keys())?;
        self.verified.insert(key, verified.clone());
        Ok(verified)
    }

    /// Checks that a token with a valid signature is valid now. Open connections repeat this when [`Gate::version`] has changed, and
    /// after a record about their player or their token.
    pub fn check(&self, token: &Verified, now: Millis) -> Result<(), TokenError> {
        let rules = self.read();
        Self::check_token(&rules, token, now)?;
        match token.subject {
            Subject::Player(player) => TokenError::check_standing(player, token.generation, rules.standing(player)),
            Subject::Gateway(Some(node)) if rules.removed.contains(&node) => Err(TokenError::NodeRemoved(node)),
            Subject::Gateway(_)
            | Subject::LocalOperator
            | Subject::Observer
            | Subject::Archiver
            | Subject::Service(_) => Ok(()),
        }
    }

    /// Like [`Gate::check`], but ignores a player's generation. It serves the retry of the request that has raised the generation.
    pub fn check_any_generation(&self, token: &Verified, now: Millis) -> Result<(), TokenError> {
        let rules = self.read();
        Self::check_token(&rules, token, now)?;
        if let Subject::Player(player) = token.subject { rules.check_player(player) } else { Ok(()) }
    }

    fn check_token(rules: &Rules, token: &Verified, now: Millis) -> Result<(), TokenError> {
        check_expiry(token.expires, now)?;
        if !rules.keys.trusts(token) || rules.keys.is_voided(token, rules.dropped.keys) {
            return Err(TokenError::KeyDropped);
        }
        if rules.revoked.contains_key(&token.id) { Err(TokenError::Revoked) } else { Ok(()) }
    }

    /// Fails if `player` is banned, leaving or deleted.
    pub fn check_player(&self, player: PlayerName) -> Result<(), TokenError> {
        self.read().check_player(player)
    }

    /// An estimate of the memory that the records of the access list take.
    pub fn access_bytes(&self) -> usize {
        let rules = self.read();
        rules.standings.capacity() * size_of::<(PlayerName, PackedStanding)>()
            + rules.revoked.capacity() * size_of::<(TokenId, u64, Option<Expiry>)>()
    }

    /// The standing of `player`, as far as this node knows.
    pub fn standing(&self, player: PlayerName) -> Standing {
        self.read().standing(player)
    }

    /// At most `limit` of the players with a deletion or a removal of logins that has not ended.
    pub fn unfinished(&self, limit: usize) -> Vec<PlayerName> {
        self.read().unfinished.iter().copied().take(limit).collect()
    }

    /// Whether the end of the current rotation will void `token`.
    pub fn is_retiring(&self, token: &Verified) -> bool {
        self.read().keys.is_retiring(token)
    }

    /// The trusted keys.
    pub fn keys(&self) -> TokenKeys {
        self.read().keys.clone()
    }

    /// Counts the updates that may concern any token.
    pub fn version(&self) -> u64 {
        self.read().version
    }

    /// Counts the records of deleted players so far.
    pub fn deletions(&self) -> u64 {
        self.read().deletions
    }

    /// Makes open connections check their tokens again, although no verdict has changed.
    pub fn raise_version(&self) {
        self.rules.write().unwrap_or_else(PoisonError::into_inner).version += 1;
    }

    /// Replaces the trusted keys.
    pub fn set_keys(&self, keys: TokenKeys) {
        self.replace(|rules| &mut rules.keys, keys);
    }

    /// Replaces the set of removed nodes.
    pub fn set_removed(&self, removed: BTreeSet<NodeId>) {
        self.replace(|rules| &mut rules.removed, removed);
    }

    /// Enforces these records of the access list, which must come in order.
    pub fn enforce(&self, records: impl IntoIterator<Item = AccessRecord>) {
        let mut rules = self.rules.write().unwrap_or_else(PoisonError::into_inner);
        for AccessRecord { seq, entry } in records {
            match entry {
                AccessEntry::Token(token) => _ = rules.revoked.insert(token, (seq, None)),
                AccessEntry::ExpiringToken(token, expiry) => _ = rules.revoked.insert(token, (seq, Some(expiry))),
                AccessEntry::Player(player, standing) => {
                    rules.standings.insert(player, standing.into());
                    rules.deletions += u64::from(standing.status.is_deleted());
                    if standing.status == AccountStatus::Deleting || standing.pending_removal().is_some() {
                        rules.unfinished.insert(player);
                    } else {
                        rules.unfinished.remove(&player);
                    }
                }
                AccessEntry::Horizon(horizon) => {
                    if horizon.dropped > rules.dropped {
                        rules.dropped = horizon.dropped;
                        rules.version += 1;
                    }
                    rules.revoked.retain(|_, (seq, expiry)| !horizon.has_passed(*seq, *expiry));
                    let room = 2 * rules.revoked.len();
                    rules.revoked.shrink_to(room);
                }
            }
        }
    }

    fn read(&self) -> RwLockReadGuard<'_, Rules> {
        self.rules.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// A new version makes every socket check its token, so an equal value does not count.
    fn replace<T: PartialEq>(&self, field: fn(&mut Rules) -> &mut T, value: T) {
        let mut rules = self.rules.write().unwrap_or_else(PoisonError::into_inner);
        let current = field(&mut rules);
        if *current != value {
            *current = value;
            rules.version += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{PublicKeys, Token, TokenDetails, TokenKey};
    use placement::ClusterId;

    const CLUSTER: ClusterId = ClusterId(7);
    const NOW: Millis = Millis(2);

    fn scrat() -> PlayerName {
        "scrat".parse().unwrap()
    }

    fn public(key: &TokenKey) -> PublicKeys {
        PublicKeys { operator: key.public(), players: TokenKey::create().unwrap().public() }
    }

    /// A gate, its operator's key, and a player's token that expires at time 1,000 and is already cached.
    fn gate_and_token() -> (Gate, TokenKey, SignedToken) {
        let key = TokenKey::create().unwrap();
        let gate = Gate::new(TokenKeys { cluster: CLUSTER, current: public(&key), retiring: None, former: Vec::new() });
        let token =
            key.issue(&Token { expires: Some(Millis(1_000)), ..Token::new(CLUSTER, Subject::Player(scrat()), NOW) });
        gate.verify(token.as_bytes(), NOW).unwrap();
        (gate, key, token)
    }

    #[test]
    fn a_cached_token_still_expires() {
        let (gate, _, token) = gate_and_token();
        assert!(gate.verify(token.as_bytes(), Millis(999)).is_ok());
        let expired = TokenError::Expired { expired: Millis(1_000), now: Millis(1_000) };
        assert_eq!(gate.verify(token.as_bytes(), Millis(1_000)), Err(expired));
    }

    #[test]
    fn a_token_that_differs_from_a_cached_one_in_any_digit_is_refused_and_not_cached() {
        let (gate, _, token) = gate_and_token();
        let token = token.to_hex();
        gate.authenticate(&token, NOW).unwrap();
        for at in 0..token.len() {
            let mut forged = token.clone();
            forged.replace_range(at..=at, if &token[at..=at] == "0" { "1" } else { "0" });
            assert_eq!(gate.authenticate(&forged, NOW), Err(TokenError::Signature), "digit {at}");
        }
        assert_eq!(gate.verified.len(), 2);
    }

    #[test]
    fn a_cached_token_follows_the_access_list() {
        let (gate, key, token) = gate_and_token();
        let enforce = |entry| gate.enforce([AccessRecord { seq: 1, entry }]);
        let stand = |status, generation| {
            enforce(AccessEntry::Player(scrat(), Standing { status, generation, ..Standing::default() }));
        };
        let verdict = |token: &SignedToken| gate.verify(token.as_bytes(), NOW).err();
        stand(AccountStatus::Banned, 0);
        assert_eq!(verdict(&token), Some(TokenError::Banned(scrat())));
        stand(AccountStatus::Active, 0);
        assert_eq!(verdict(&token), None);
        stand(AccountStatus::Active, 5);
        let details = TokenDetails { generation: 5, ..TokenDetails::default() };
        let next = key.issue(&Token { details, ..Token::new(CLUSTER, Subject::Player(scrat()), NOW) });
        assert_eq!((verdict(&token), verdict(&next)), (Some(TokenError::Revoked), None));
        enforce(AccessEntry::Token(next.id()));
        assert_eq!(verdict(&next), Some(TokenError::Revoked));
        let in_capitals = gate.authenticate(&next.to_hex().to_uppercase(), NOW).unwrap();
        assert_eq!(gate.check(&in_capitals, NOW), Err(TokenError::Revoked), "another spelling is the same token");
    }

    #[test]
    fn only_a_real_change_raises_the_version() {
        let (gate, ..) = gate_and_token();
        gate.set_keys(gate.keys());
        gate.set_removed(BTreeSet::new());
        assert_eq!(gate.version(), 0);

        gate.set_removed([NodeId(2)].into());
        assert_eq!(gate.version(), 1);
    }

    #[test]
    fn a_gate_that_has_missed_a_rotation_still_refuses_a_token_whose_record_has_gone() {
        let (gate, _, token) = gate_and_token();
        let (old, next) = (gate.keys(), TokenKey::create().unwrap());
        gate.enforce([AccessRecord { seq: 1, entry: AccessEntry::Token(token.id()) }]);
        assert_eq!(gate.version(), 0, "that concerns one token");

        let dropped = KeyMark { version: 1, keys: old.current.fingerprint() };
        let horizon = primitives::Horizon { dropped, ..Default::default() };
        gate.enforce([AccessRecord { seq: 2, entry: AccessEntry::Horizon(horizon) }]);
        assert_eq!((gate.read().revoked.len(), gate.version()), (0, 1));
        assert_eq!(gate.verify(token.as_bytes(), NOW), Err(TokenError::KeyDropped));

        gate.set_keys(TokenKeys { current: public(&next), retiring: Some(old.current), ..old });
        let renewed = next.issue(&Token::new(CLUSTER, Subject::Player(scrat()), NOW));
        assert_eq!(gate.verify(token.as_bytes(), NOW), Err(TokenError::KeyDropped));
        assert!(gate.verify(renewed.as_bytes(), NOW).is_ok());
    }

    #[test]
    fn a_cached_token_lasts_until_its_key_is_dropped() {
        let (gate, _, token) = gate_and_token();
        let (old, current) = (gate.keys(), public(&TokenKey::create().unwrap()));
        gate.set_keys(TokenKeys { current, retiring: Some(old.current), ..old.clone() });
        assert!(gate.verify(token.as_bytes(), NOW).is_ok_and(|token| gate.is_retiring(&token)));
        gate.set_keys(TokenKeys { current, ..old });
        assert_eq!(gate.verify(token.as_bytes(), NOW), Err(TokenError::KeyDropped));
    }
}

//! Tokens and recovery codes.

use crate::mutate::{mostly_mutated, mutate};
use crate::random::Random;
use crate::scratch;
use auth::{
    Permission, PublicKeys, Service, SignedToken, Subject, Token, TokenDetails, TokenKey, TokenKeys, TokenPublic,
};
use paxos::NodeId;
use placement::ClusterId;
use ring::signature::{Ed25519KeyPair, KeyPair};
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::sync::LazyLock;
use world::{Account, Birth, Millis, PlayerName};

const CLUSTER: ClusterId = ClusterId(0x1ce);
const NOW: Millis = Millis(1_000_000);
/// What `auth` signs before a token's body.
const CONTEXT: &[u8] = b"icefarm-token/1\0";
const SIGNATURE_BYTES: usize = 64;

static OPERATOR: LazyLock<Signer> = LazyLock::new(|| Signer::new(1));
static GATEWAY: LazyLock<Signer> = LazyLock::new(|| Signer::new(2));
/// The only tokens of the target `token-forged` that may be accepted.
static ISSUED: LazyLock<Vec<SignedToken>> = LazyLock::new(|| {
    let service = Subject::Service(Box::new(Service::new("shop".to_owned(), &[Permission::Grant], 500)));
    let others =
        [service, Subject::LocalOperator, Subject::Observer, Subject::Gateway(Some(NodeId(3))), Subject::Archiver];
    let by_operator = others.into_iter().map(|subject| OPERATOR.key.issue(&token(subject, None)));
    let by_gateway = [None, Some(Birth(7))].map(|birth| GATEWAY.key.issue(&token(Subject::Player(player().0), birth)));
    by_operator.chain(by_gateway).collect()
});

fn token(subject: Subject, birth: Option<Birth>) -> Token {
    let details = TokenDetails { birth, ..TokenDetails::default() };
    Token { expires: Some(Millis(NOW.0 + 1)), details, ..Token::new(CLUSTER, subject, Millis(5)) }
}

fn keys() -> TokenKeys {
    let current = PublicKeys { operator: OPERATOR.key.public(), players: GATEWAY.key.public() };
    TokenKeys { cluster: CLUSTER, current, retiring: None, former: Vec::new() }
}

fn player() -> (PlayerName, Account, u64) {
    ("scrat".parse().expect("a valid name"), Account { birth: Some(Birth(7)) }, 0)
}

/// A fixed key, so that saved inputs replay. Unlike a [`TokenKey`], it signs any bytes.
struct Signer {
    pair: Ed25519KeyPair,
    key: TokenKey,
}

impl Signer {
    fn new(seed: u8) -> Self {
        let seed = [seed; 32];
        let pair = Ed25519KeyPair::from_seed_unchecked(&seed).expect("any 32 bytes are a seed");
        // PKCS#8 version 2 (RFC 8410).
        let header = b"\x30\x51\x02\x01\x01\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";
        let path = scratch::empty().join("key");
        fs::write(&path, [header, &seed[..], b"\x81\x21\x00", pair.public_key().as_ref()].concat())
            .and_then(|()| fs::set_permissions(&path, Permissions::from_mode(0o600)))
            .expect("a temporary file can be written");
        Self { pair, key: TokenKey::load(&path).expect("the key is valid") }
    }

    fn sign(&self, body: &[u8]) -> Vec<u8> {
        [self.pair.sign(&[CONTEXT, body].concat()).as_ref(), body].concat()
    }
}

pub fn text(random: &mut Random) -> Vec<u8> {
    let text = if random.one_in(4) { OPERATOR.key.public().to_string() } else { random.pick(&ISSUED).to_hex() };
    mostly_mutated(random, text.into_bytes())
}

/// Accepted text differs from the canonical text at most in case.
pub fn check_text(input: &[u8]) -> bool {
    let text = String::from_utf8_lossy(input);
    let token = text.parse::<SignedToken>().map(|token| token.to_hex());
    let key = text.parse::<TokenPublic>().map(|key| key.to_string());
    for canonical in token.iter().chain(&key) {
        assert_eq!(*canonical, text.to_ascii_lowercase());
    }
    token.is_ok() || key.is_ok()
}

pub fn forged(random: &mut Random) -> Vec<u8> {
    let mut bytes = random.pick(&ISSUED).as_bytes().to_vec();
    match random.below(8) {
        0 => {}
        1 => bytes[..SIGNATURE_BYTES].copy_from_slice(&random.pick(&ISSUED).as_bytes()[..SIGNATURE_BYTES]),
        _ => mutate(random, &mut bytes),
    }
    bytes
}

/// Exactly the issued tokens are accepted.
pub fn check_forged(input: &[u8]) -> bool {
    let is_accepted = keys().verify(input, NOW).map_err(|error| error.to_string()).is_ok();
    assert_eq!(is_accepted, ISSUED.iter().any(|token| token.as_bytes() == input));
    is_accepted
}

pub fn body(random: &mut Random) -> Vec<u8> {
    let body = random.pick(&ISSUED).as_bytes()[SIGNATURE_BYTES..].to_vec();
    mostly_mutated(random, body)
}

/// Whatever a valid signature covers, an accepted token is for this cluster, has not expired, and survives a round trip. The gateways'
/// key authenticates only players.
pub fn check_body(input: &[u8]) -> bool {
    if let Ok(verified) = keys().verify(&GATEWAY.sign(input), NOW) {
        assert!(matches!(verified.subject, Subject::Player(_)), "a gateway signed for {:?}", verified.subject);
    }
    let verify = |bytes: &[u8]| OPERATOR.key.public().verify(bytes, NOW, CLUSTER).map_err(|error| error.to_string());
    let Ok(token) = verify(&OPERATOR.sign(input)) else { return false };
    assert!(token.cluster == CLUSTER && token.expires.is_none_or(|expires| expires > NOW), "{token:?}");
    assert_eq!(verify(OPERATOR.key.issue(&token).as_bytes()), Ok(token));
    true
}

pub fn code(random: &mut Random) -> Vec<u8> {
    let mut code = GATEWAY.key.recovery_code(CLUSTER, player()).into_bytes();
    for _ in 0..random.below(3) {
        let at = random.below(code.len());
        match random.below(3) {
            0 => code[at].make_ascii_lowercase(),
            1 => code[at] = *random.pick(b"oOiIlLuU01- "),
            _ => code.insert(at, *random.pick(b"- \t=0")),
        }
    }
    mostly_mutated(random, code)
}

/// Exactly the spellings of the player's code are accepted.
pub fn check_code(input: &[u8]) -> bool {
    let canonical = |text: &str| {
        text.trim().to_ascii_uppercase().replace(['-', ' '], "").replace('O', "0").replace(['I', 'L'], "1")
    };
    let text = String::from_utf8_lossy(input);
    let is_accepted = GATEWAY.key.recovers(CLUSTER, player(), &text);
    assert_eq!(is_accepted, canonical(&text) == canonical(&GATEWAY.key.recovery_code(CLUSTER, player())), "{text:?}");
    is_accepted
}

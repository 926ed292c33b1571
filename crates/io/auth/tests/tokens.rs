//! Signing and verifying tokens, and the files that hold tokens and their keys.

#![allow(clippy::unwrap_used, reason = "in a test, a panic is a finding")]

use auth::{SignedToken, Subject, Token, TokenError, TokenKey, TokenKeyError, TokenPublic};
use primitives::{Millis, PlayerName};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use transport::{ClusterId, KeyFileError, draw_cluster_id};

const NOW: Millis = Millis(1_000_000);

fn token(cluster: ClusterId) -> Token {
    let subject = Subject::Player(PlayerName::new("scrat").unwrap());
    Token { expires: Some(NOW.plus(1_000)), ..Token::new(cluster, subject, NOW) }
}

#[test]
fn a_token_says_what_was_signed() {
    let key = TokenKey::create().unwrap();
    let cluster = draw_cluster_id().unwrap();
    for token in [token(cluster), Token { subject: Subject::LocalOperator, expires: None, ..token(cluster) }] {
        let signed: SignedToken = key.issue(&token).to_hex().parse().unwrap();
        let public: TokenPublic = key.public().to_string().parse().unwrap();
        assert_eq!(public.verify(signed.as_bytes(), NOW, cluster), Ok(token));
    }
}

#[test]
fn a_token_with_any_bit_changed_is_refused() {
    let key = TokenKey::create().unwrap();
    let cluster = draw_cluster_id().unwrap();
    let signed = key.issue(&token(cluster));
    for bit in 0..signed.as_bytes().len() * 8 {
        let mut changed = signed.as_bytes().to_vec();
        changed[bit / 8] ^= 1 << (bit % 8);
        assert_eq!(key.public().verify(&changed, NOW, cluster), Err(TokenError::Signature), "bit {bit}");
    }
}

#[test]
fn tokens_of_another_key_another_cluster_another_time_or_no_token_at_all_are_refused() {
    let key = TokenKey::create().unwrap();
    let cluster = draw_cluster_id().unwrap();
    let signed = key.issue(&token(cluster));
    let verify = |now, ours| key.public().verify(signed.as_bytes(), now, ours);
    let other = ClusterId(cluster.0 ^ 1);
    assert_eq!(verify(NOW, other), Err(TokenError::OtherCluster { theirs: cluster, ours: other }));
    let end = NOW.plus(1_000);
    assert_eq!(verify(end, cluster), Err(TokenError::Expired { expired: end, now: end }));
    assert!(verify(Millis(end.0 - 1), cluster).is_ok());
    let stranger = TokenKey::create().unwrap().public();
    assert_eq!(stranger.verify(signed.as_bytes(), NOW, cluster), Err(TokenError::Signature));
    for length in [0, 1, 64, 513, 1 << 20] {
        assert_eq!(key.public().verify(&vec![0; length], NOW, cluster), Err(TokenError::Length(length)));
    }
}

fn scratch_file(name: &str) -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{}-{name}", std::process::id()))
}

#[test]
fn a_key_is_written_for_its_owner_only_and_not_used_if_others_can_read_it() {
    let (key, path) = (TokenKey::create().unwrap(), scratch_file("token.key"));
    key.save(&path).unwrap();
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    assert_eq!(TokenKey::load(&path).unwrap().public(), key.public());
    assert_eq!(format!("{key:?}"), format!("token key of {:?}", key.public()));
    fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).unwrap();
    let error = TokenKey::load(&path).unwrap_err();
    assert!(matches!(error, TokenKeyError::File(KeyFileError::Exposed { mode: 0o640, .. })));
    assert!(error.to_string().contains("chmod 600"), "{error}");
    fs::remove_file(path).unwrap();
}

#[test]
fn a_token_that_was_saved_on_windows_loads_again() {
    let (signed, path) = (TokenKey::create().unwrap().issue(&token(ClusterId(7))), scratch_file("gateway.token"));
    signed.save(&path).unwrap();
    fs::write(&path, format!("\u{feff}{}\r\n", fs::read_to_string(&path).unwrap())).unwrap();
    assert_eq!(SignedToken::load(&path).unwrap(), signed);
    fs::remove_file(path).unwrap();
}

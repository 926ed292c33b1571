//! Key files as people save them, and encrypted files as stores damage them.

use super::*;

/// A secret key, and its public key.
fn classic() -> (String, String) {
    let text = Keys::generate();
    let (public, secret) = text.trim().trim_start_matches("# public key: ").split_once('\n').unwrap();
    (secret.to_owned(), public.to_owned())
}

fn post_quantum() -> String {
    age::pq::Identity::generate().to_string().expose_secret().to_owned()
}

fn keys(text: &str) -> Keys {
    Keys::parse(text).unwrap()
}

const PLAIN: Bytes = Bytes::from_static(b"icefarm archive 1\nmail");

#[test]
fn key_files_with_comments_blanks_and_any_line_ends_give_the_same_key() {
    let (secret, public) = classic();
    let file = keys(&secret).encrypt(PLAIN);
    for text in [
        format!("# created: 2027-01-08\n# public key: {public}\n{secret}\n"),
        format!("# created: 2027-01-08\r\n\r\n  {secret} \r\n"),
        format!("Public key: {public}\n{secret}\n{secret}"),
    ] {
        let keys = keys(&text);
        assert_eq!(Vec::from_iter(keys.names()), [&public[..NAME_LENGTH]]);
        assert_eq!(keys.decrypt(file.clone()), Ok(PLAIN));
    }
}

#[test]
fn a_text_that_is_no_key_file_is_refused_by_its_cause() {
    let (secret, public) = classic();
    let many: Vec<String> = (0..=MAX_KEYS).map(|_| classic().0).collect();
    for (text, error) in [
        (String::new(), KeyError::Empty),
        (format!("# public key: {public}\n"), KeyError::Empty),
        (format!("\n{public}\n"), KeyError::Public(2)),
        (format!("\"{secret}\""), KeyError::Malformed(1)),
        (format!("{secret}\n{}", &secret[..secret.len() - 1]), KeyError::Malformed(2)),
        ("-----BEGIN AGE ENCRYPTED FILE-----\n".to_owned(), KeyError::Encrypted),
        (format!("{secret}\n{}", post_quantum()), KeyError::Mixed),
        (many.join("\n"), KeyError::TooMany),
    ] {
        assert_eq!(Keys::parse(&text).err(), Some(error));
    }
}

#[test]
fn contents_around_the_size_of_a_chunk_come_back_whole_with_either_kind_of_key() {
    for keys in [keys(&classic().0), keys(&post_quantum())] {
        for length in [0, 1, 65_535, 65_536, 65_537, 131_072] {
            let plain = Bytes::from(vec![7; length]);
            assert_eq!(keys.decrypt(keys.encrypt(plain.clone())), Ok(plain), "{length}");
        }
    }
}

#[test]
fn a_missing_or_wrong_key_is_named_and_a_file_in_clear_needs_none() {
    let (secret, public) = classic();
    let file = keys(&secret).encrypt(PLAIN);
    for other in [Keys::default(), keys(&classic().0), keys(&post_quantum())] {
        assert_eq!(other.decrypt(file.clone()), Err(DecryptError::NoKey(vec![public[..NAME_LENGTH].to_owned()])));
        assert_eq!(other.decrypt(PLAIN), Ok(PLAIN));
    }
}

#[test]
fn a_changed_or_truncated_file_is_never_taken_for_a_missing_key_or_for_intact() {
    let keys = keys(&classic().0);
    let file = keys.encrypt(PLAIN);
    for at in MAGIC.len()..file.len() {
        let mut flipped = file.to_vec();
        flipped[at] ^= 1 << (at % 8);
        for damaged in [flipped.into(), file.slice(..at)] {
            assert_eq!(keys.decrypt(damaged), Err(DecryptError::Damaged), "byte {at}");
        }
    }

    let two_chunks = keys.encrypt(vec![7; 65_537].into());
    let without_last = two_chunks.slice(..two_chunks.len() - 17);
    assert_eq!(keys.decrypt(without_last), Err(DecryptError::Damaged));
}

#[test]
fn each_key_of_the_first_file_opens_new_files_and_any_change_of_those_keys_is_noticed() {
    let [old, new] = [classic().0, classic().0];
    let both = keys(&format!("{old}\n{new}"));
    let rotated = keys(&new).also_reading(keys(&old));
    let all = [Keys::default(), keys(&old), both, rotated];
    let files = all.each_ref().map(|keys| keys.encrypt(PLAIN));

    for (nth, keys) in all.iter().enumerate() {
        assert_eq!(files.each_ref().map(|file| keys.is_current(file)), [0, 1, 2, 3].map(|other| other == nth));
    }
    assert_eq!(files.clone().map(|file| keys(&old).decrypt(file).is_ok()), [true, true, true, false]);
    assert!(files.into_iter().all(|file| all[3].decrypt(file).is_ok()));
}

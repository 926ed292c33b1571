//! Recovery codes, with which a player can get a token on another device.
//!
//! A code is derived from the players' key, the player's name, the account's birth number and its generation. So no code is stored, and
//! every gateway issues and accepts the same codes.

use crate::TokenKey;
use data_encoding::{Encoding, Specification};
use placement::ClusterId;
use primitives::{Account, PlayerName};
use ring::hmac;
use std::sync::LazyLock;

const CONTEXT: &[u8] = b"icefarm-recovery/1\0";
/// Bytes in a code: too many to guess through a gateway that limits requests, yet only 16 letters to write down.
const BYTES: usize = 10;
/// Letters between two hyphens.
const GROUP: usize = 4;

/// Crockford's base 32: no two letters look alike, and a letter that is mistaken for a similar one still counts as the
/// right one.
static ALPHABET: LazyLock<Encoding> = LazyLock::new(|| {
    let mut letters = Specification::new();
    letters.symbols.push_str("0123456789ABCDEFGHJKMNPQRSTVWXYZ");
    letters.translate.from.push_str("abcdefghjkmnpqrstvwxyzoOiIlL");
    letters.translate.to.push_str("ABCDEFGHJKMNPQRSTVWXYZ001111");
    letters.ignore.push_str("- ");
    letters.encoding().expect("32 different letters")
});

impl TokenKey {
    /// A player's code, such as `3F7K-0QXN-VJ2M-9T4C`. It is a secret: anyone who has it can play as this player.
    pub fn recovery_code(&self, cluster: ClusterId, player: (PlayerName, Account, u64)) -> String {
        let letters = ALPHABET.encode(&self.secret_of(cluster, player));
        letters.as_bytes().chunks(GROUP).map(String::from_utf8_lossy).collect::<Vec<_>>().join("-")
    }

    /// Whether this is the player's code, in whatever way it was typed.
    pub fn recovers(&self, cluster: ClusterId, player: (PlayerName, Account, u64), code: &str) -> bool {
        let Ok(given) = ALPHABET.decode(code.trim().as_bytes()) else { return false };
        // Compares in constant time.
        let key = self.recovery_key();
        hmac::verify(&key, &self.secret_of(cluster, player), hmac::sign(&key, &given).as_ref()).is_ok()
    }

    fn secret_of(&self, cluster: ClusterId, (player, account, generation): (PlayerName, Account, u64)) -> [u8; BYTES] {
        let mut message = [CONTEXT, &cluster.0.to_be_bytes(), player.as_str().as_bytes()].concat();
        if let Some(birth) = account.birth {
            // No name contains the two marker bytes, which are not valid UTF-8.
            message.push(0xff);
            message.extend(birth.0.to_be_bytes());
        }
        if generation > 0 {
            message.push(0xfe);
            message.extend(generation.to_be_bytes());
        }
        let whole = hmac::sign(&self.recovery_key(), &message);
        *whole.as_ref().first_chunk().expect("SHA-256 has 32 bytes")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_is_taken_however_it_is_typed_and_is_one_players_alone() {
        let key = TokenKey::create().unwrap();
        let (cluster, name) = (ClusterId(7), |name| (PlayerName::new(name).unwrap(), Account { birth: None }, 0));
        let code = key.recovery_code(cluster, name("scrat"));
        assert_eq!((code.len(), code.matches('-').count()), (19, 3), "{code}");
        let typed = [code.clone(), format!(" {} ", code.to_lowercase().replace('-', " ")), code.replace('-', "")];
        let careless = code.replace('0', "o").replace('1', "l");
        for typed in typed.iter().chain([&careless]) {
            assert!(key.recovers(cluster, name("scrat"), typed), "{typed}");
        }
        assert!(!key.recovers(cluster, name("sid"), &code) && !key.recovers(ClusterId(8), name("scrat"), &code));
        let other = if code.starts_with('2') { "3" } else { "2" };
        for wrong in ["", "-", "scrat", &code[..14], &format!("{other}{}", &code[1..]), &format!("{code}-0000")] {
            assert!(!key.recovers(cluster, name("scrat"), wrong), "{wrong}");
        }
        assert!(!TokenKey::create().unwrap().recovers(cluster, name("scrat"), &code), "another cluster's key");
    }

    #[test]
    fn a_code_does_not_open_a_later_account_of_the_same_name() {
        let (key, cluster) = (TokenKey::create().unwrap(), ClusterId(7));
        let born = |birth| (PlayerName::new("scrat").unwrap(), Account { birth }, 0);
        let code = key.recovery_code(cluster, born(Some(primitives::Birth(1))));
        assert!(key.recovers(cluster, born(Some(primitives::Birth(1))), &code));
        assert!(!key.recovers(cluster, born(Some(primitives::Birth(2))), &code));
        assert!(!key.recovers(cluster, born(None), &code));
        let (name, account, _) = born(Some(primitives::Birth(1)));
        assert!(!key.recovers(cluster, (name, account, 1), &code), "a later generation");
    }
}

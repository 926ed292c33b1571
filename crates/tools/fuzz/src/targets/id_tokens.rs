//! The ID tokens with which players log in.

// These modules are private to `oidc`, whose interface would fetch the keys from a provider.
#[path = "../../../../services/oidc/src/claims.rs"]
mod claims;
#[allow(dead_code, reason = "`oidc` uses all of it")]
#[path = "../../../../services/oidc/src/jws.rs"]
mod jws;
mod discovery {
    pub const TENANT: &str = "{tenantid}";
}

use crate::mutate::mostly_mutated;
use crate::random::Random;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::signature::{Ed25519KeyPair, KeyPair};
use serde_json::json;
use settings::Provider;

const ISSUER: &str = "https://id.example/{tenantid}";

/// The header and the claims, each on a line.
pub fn parts(random: &mut Random) -> Vec<u8> {
    let header = json!({"alg": "EdDSA", "typ": "JWT"});
    let audience = random.pick(&[json!("farm"), json!(["api", "farm"])]).clone();
    let claims = json!({
        "iss": "https://id.example/a", "tid": "a", "sub": "7", "aud": audience, "azp": "farm", "nonce": "n",
        "iat": 990.5, "nbf": 990, "exp": "1600",
    });
    mostly_mutated(random, format!("{header}\n{claims}").into_bytes())
}

/// No text verifies without the provider's signature, and whatever the provider signs is accepted or refused.
pub fn check_parts(input: &[u8]) -> bool {
    let pair = Ed25519KeyPair::from_seed_unchecked(&[1; 32]).expect("any 32 bytes are a seed");
    let key = json!({"kty": "OKP", "crv": "Ed25519", "x": URL_SAFE_NO_PAD.encode(pair.public_key())});
    let keys = [jws::Key::parse(&key).expect("the key is valid")];
    let text = String::from_utf8_lossy(input);
    assert!(!jws::Jws::parse(&text).is_ok_and(|forged| forged.verify(&keys).is_some()));

    let parts: Vec<String> = input.splitn(2, |byte| *byte == b'\n').map(|part| URL_SAFE_NO_PAD.encode(part)).collect();
    let signed = parts.join(".");
    let text = format!("{signed}.{}", URL_SAFE_NO_PAD.encode(pair.sign(signed.as_bytes())));
    let Ok(token) = jws::Jws::parse(&text) else { return false };

    let provider = Provider { issuer: ISSUER.to_owned(), client_id: "farm".to_owned(), ..Provider::default() };
    let expected = claims::Expected { provider: &provider, issuer: ISSUER, nonce: Some("n"), now_s: 1_000 };
    token.verify(&keys).is_some_and(|signed| expected.check(&signed).is_ok())
}

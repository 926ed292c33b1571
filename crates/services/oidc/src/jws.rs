//! Signed tokens in the compact form (RFC 7515), and the public keys that verify them (RFC 7517).

use api_json::lenient::Tree;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::signature::{self, RsaParameters, RsaPublicKeyComponents, UnparsedPublicKey, VerificationAlgorithm};
use serde_json::Value;

/// How a signature is verified.
#[derive(Clone, Copy)]
enum Algorithm {
    Rsa(&'static RsaParameters),
    /// With the name of the curve.
    Curve(&'static str, &'static dyn VerificationAlgorithm),
}

impl Algorithm {
    /// Only asymmetric signatures: neither `none` nor a MAC proves that the provider has issued a token.
    fn named(name: &str) -> Option<Self> {
        Some(match name {
            // The provider chooses the size of its key, and old installations have short ones.
            "RS256" => Self::Rsa(&signature::RSA_PKCS1_1024_8192_SHA256_FOR_LEGACY_USE_ONLY),
            "RS384" => Self::Rsa(&signature::RSA_PKCS1_2048_8192_SHA384),
            "RS512" => Self::Rsa(&signature::RSA_PKCS1_2048_8192_SHA512),
            "PS256" => Self::Rsa(&signature::RSA_PSS_2048_8192_SHA256),
            "PS384" => Self::Rsa(&signature::RSA_PSS_2048_8192_SHA384),
            "PS512" => Self::Rsa(&signature::RSA_PSS_2048_8192_SHA512),
            "ES256" => Self::Curve("P-256", &signature::ECDSA_P256_SHA256_FIXED),
            "ES384" => Self::Curve("P-384", &signature::ECDSA_P384_SHA384_FIXED),
            "EdDSA" | "Ed25519" => Self::Curve("Ed25519", &signature::ED25519),
            _ => return None,
        })
    }
}

/// One of a provider's signing keys.
#[derive(Debug)]
pub struct Key {
    id: Option<String>,
    /// The only algorithm that the key may be used with.
    algorithm: Option<String>,
    /// Entra's extension: the issuer for which alone the key may sign.
    issuer: Option<String>,
    material: Material,
}

#[derive(Debug)]
enum Material {
    Rsa(RsaPublicKeyComponents<Vec<u8>>),
    Point { curve: String, bytes: Vec<u8> },
}

impl Key {
    /// `None` for a key of another kind or purpose, which must not spoil the rest of its set.
    pub fn parse(jwk: &Value) -> Option<Self> {
        let text = |member: &str| jwk[member].as_str().map(str::to_owned);
        let bytes = |member: &str| decode(jwk[member].as_str()?);
        // Some providers keep the sign byte of a big integer, which `ring` refuses.
        let integer = |member: &str| Some(bytes(member)?.into_iter().skip_while(|byte| *byte == 0).collect());
        if jwk["use"].as_str().is_some_and(|purpose| purpose != "sig") {
            return None;
        }

        let material = match (jwk["kty"].as_str()?, jwk["crv"].as_str()) {
            ("RSA", _) => Material::Rsa(RsaPublicKeyComponents { n: integer("n")?, e: integer("e")? }),
            // 4 marks an uncompressed point.
            ("EC", Some(curve @ ("P-256" | "P-384"))) => {
                Material::Point { curve: curve.to_owned(), bytes: [vec![4], bytes("x")?, bytes("y")?].concat() }
            }
            ("OKP", Some(curve @ "Ed25519")) => Material::Point { curve: curve.to_owned(), bytes: bytes("x")? },
            _ => return None,
        };
        Some(Self { id: text("kid"), algorithm: text("alg"), issuer: text("issuer"), material })
    }

    /// The length of the modulus, if this is an RSA key.
    pub fn rsa_bits(&self) -> Option<usize> {
        let Material::Rsa(key) = &self.material else { return None };
        Some(8 * key.n.len() - key.n.first()?.leading_zeros() as usize)
    }

    fn has_signed(&self, token: &Jws<'_>) -> bool {
        let is_named = token.header["kid"].as_str().is_none_or(|id| self.id.as_deref() == Some(id));
        if !is_named || self.algorithm.as_deref().is_some_and(|only| token.header["alg"] != only) {
            return false;
        }

        let (message, signature) = (token.signed.as_bytes(), &token.signature);
        match (token.algorithm, &self.material) {
            (Algorithm::Rsa(padding), Material::Rsa(key)) => key.verify(padding, message, signature).is_ok(),
            (Algorithm::Curve(needed, algorithm), Material::Point { curve, bytes }) if needed == curve => {
                UnparsedPublicKey::new(algorithm, bytes).verify(message, signature).is_ok()
            }
            _ => false,
        }
    }
}

/// A token whose signature has yet to be verified.
pub struct Jws<'a> {
    header: Value,
    algorithm: Algorithm,
    claims: Value,
    signed: &'a str,
    signature: Vec<u8>,
}

/// The claims of a token that a key of the provider has signed.
pub struct Signed<'a> {
    pub claims: &'a Value,
    /// The issuer to which that key is restricted.
    pub key_issuer: Option<&'a str>,
}

impl<'a> Jws<'a> {
    pub fn parse(text: &'a str) -> Result<Self, String> {
        let object = |part: &str| Some(serde_json::from_slice::<Tree>(&decode(part)?).ok()?.0).filter(Value::is_object);
        let parts = text.rsplit_once('.').and_then(|(signed, signature)| {
            let (header, claims) = signed.split_once('.')?;
            Some((signed, object(header)?, object(claims)?, decode(signature)?))
        });
        let (signed, header, claims, signature) = parts.ok_or("it is not a signed JWT")?;

        // The same keys sign access tokens (`at+jwt`) and logout tokens.
        let kind = header["typ"].as_str().unwrap_or("jwt").to_ascii_lowercase();
        if !matches!(kind.trim_start_matches("application/"), "jwt" | "jose") {
            return Err(format!("its type is {}", header["typ"]));
        }
        if !header["crit"].is_null() || !header["cty"].is_null() {
            return Err("its header has `crit` or `cty`".to_owned());
        }

        let algorithm = header["alg"].as_str().and_then(Algorithm::named);
        let algorithm = algorithm.ok_or_else(|| format!("the algorithm {} is not allowed", header["alg"]))?;
        Ok(Self { header, algorithm, claims, signed, signature })
    }

    /// The only way to the claims.
    pub fn verify(&'a self, keys: &'a [Key]) -> Option<Signed<'a>> {
        let key = keys.iter().find(|key| key.has_signed(self))?;
        Some(Signed { claims: &self.claims, key_issuer: key.issuer.as_deref() })
    }
}

/// Some providers pad their keys.
fn decode(text: &str) -> Option<Vec<u8>> {
    URL_SAFE_NO_PAD.decode(text.trim_end_matches('=')).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    /// A key and a token for each algorithm, from another implementation (the npm package `jose`).
    fn vectors() -> Vec<Value> {
        include_str!("signatures.jsonl").lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    fn verifies(token: &str, jwk: &Value) -> bool {
        let keys = Vec::from_iter(Key::parse(jwk));
        Jws::parse(token).is_ok_and(|token| token.verify(&keys).is_some())
    }

    fn with(jwk: &Value, member: &str, value: &str) -> Value {
        let mut jwk = jwk.clone();
        jwk[member] = value.into();
        jwk
    }

    #[test]
    fn each_algorithm_accepts_only_its_key_and_its_message() {
        let vectors = vectors();
        assert_eq!(vectors.len(), 9);
        for vector in &vectors {
            let (token, jwk) = (vector["token"].as_str().unwrap(), &vector["key"]);
            for other in &vectors {
                assert_eq!(verifies(token, &other["key"]), other == vector, "{token}");
            }

            let claims = token.split('.').nth(1).unwrap();
            assert!(!verifies(&token.replace(claims, &URL_SAFE_NO_PAD.encode(r#"{"sub":"8"}"#)), jwk), "{token}");
            assert!(!verifies(&token[..=token.rfind('.').unwrap()], jwk), "{token}");
            for (member, value) in [("kid", "2"), ("use", "enc"), ("alg", "RSA-OAEP"), ("kty", "oct")] {
                assert!(!verifies(token, &with(jwk, member, value)), "{member}: {token}");
            }
        }
    }

    #[test]
    fn a_modulus_may_have_a_sign_byte_and_padding() {
        let vector = &vectors()[0];
        let modulus = [vec![0], decode(vector["key"]["n"].as_str().unwrap()).unwrap()].concat();
        let padded = base64::engine::general_purpose::URL_SAFE.encode(modulus);
        assert!(verifies(vector["token"].as_str().unwrap(), &with(&vector["key"], "n", &padded)));
    }

    #[test]
    fn other_algorithms_and_kinds_of_token_are_refused() {
        let parses =
            |header: &Value| Jws::parse(&format!("{}.e30.", URL_SAFE_NO_PAD.encode(header.to_string()))).is_ok();
        assert!(parses(&json!({"alg": "RS256", "typ": "JWT", "t": "id_token"})));
        for header in [
            json!({}),
            json!({"alg": "none"}),
            json!({"alg": "HS256"}),
            json!({"alg": "RS256", "typ": "at+jwt"}),
            json!({"alg": "RS256", "cty": "JWT"}),
            json!({"alg": "RS256", "crit": ["b64"]}),
        ] {
            assert!(!parses(&header), "{header}");
        }
        for text in ["", ".", "..", "e30.e30", "a.b.c.d.e"] {
            assert!(Jws::parse(text).is_err(), "{text}");
        }
    }
}

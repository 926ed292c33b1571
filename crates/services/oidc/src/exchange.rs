//! Exchanges an authorization code at the token endpoint, and tells the player's faults from ours.

use super::discovery::Endpoints;
use super::http::{Answer, Http, send};
use crate::now_s;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use reqwest::StatusCode;
use reqwest::header::CONTENT_TYPE;
use ring::rand::SystemRandom;
use serde_json::{Value, json};
use settings::{ClientAuth, ClientKey, ClientSecret, Provider};
use url::form_urlencoded::{Serializer, byte_serialize};

/// A signed secret serves one request. It is dated back by as much as it lasts, in case our clock is ahead.
const SIGNED_SECRET_S: u64 = 300;
/// Cap on a provider's error text.
const MAX_ERROR_CHARS: usize = 300;

/// What a player brings back from the provider, and what the client has kept from the start of the login.
#[derive(Debug)]
pub struct CodeGrant {
    /// The authorization code.
    pub code: String,
    /// The PKCE verifier from the start of the login.
    pub verifier: String,
    /// The address to which the login has returned.
    pub redirect_uri: String,
}

/// Why a code has yielded no ID token.
#[derive(Debug, PartialEq, Eq)]
pub enum Failure {
    /// What the player has sent is wrong, used or too old.
    Code(String),
    /// Our settings are wrong, or the provider is down.
    Ours(String),
}

/// Returns the ID token, which has yet to be verified.
pub async fn exchange(
    http: &Http,
    provider: &Provider,
    endpoints: &Endpoints,
    grant: &CodeGrant,
) -> Result<String, Failure> {
    let secret = match &provider.client_secret {
        Some(ClientSecret::Fixed(secret)) => Some(secret.clone()),
        Some(ClientSecret::Signed(key)) => Some(sign_secret(provider, key, now_s()).map_err(Failure::Ours)?),
        None => None,
    };

    let mut request = http.client().map_err(Failure::Ours)?.post(endpoints.token.clone());
    let mut form = vec![
        ("grant_type", "authorization_code"),
        ("code", &grant.code),
        ("code_verifier", &grant.verifier),
        ("redirect_uri", &grant.redirect_uri),
    ];
    match (&secret, provider.client_auth.unwrap_or(endpoints.client_auth)) {
        (Some(secret), ClientAuth::Basic) => {
            // RFC 6749, section 2.3.1.
            let encoded = |text: &str| byte_serialize(text.as_bytes()).collect::<String>();
            request = request.basic_auth(encoded(&provider.client_id), Some(encoded(secret)));
        }
        (Some(secret), ClientAuth::Post) => {
            form.extend([("client_id", &*provider.client_id), ("client_secret", secret)]);
        }
        (None, _) => form.push(("client_id", &provider.client_id)),
    }

    let body = Serializer::new(String::new()).extend_pairs(form).finish();
    let request = request.header(CONTENT_TYPE, "application/x-www-form-urlencoded").body(body);
    id_token(&send(request).await.map_err(Failure::Ours)?)
}

fn id_token(Answer { status, body }: &Answer) -> Result<String, Failure> {
    if let Some(id_token) = body["id_token"].as_str().filter(|_| status.is_success()) {
        return Ok(id_token.to_owned());
    }

    // Only these members are repeated: the others may hold tokens. Twitch has `message` alone.
    let words: Vec<&str> =
        ["error", "error_description", "message"].iter().filter_map(|it| body[it].as_str()).collect();
    let said: String = words.join(": ").chars().take(MAX_ERROR_CHARS).collect();

    // Google reports a missing secret as `invalid_request`, like a malformed code.
    let is_about_us = ["client", "secret"].iter().any(|word| said.to_lowercase().contains(word));
    let is_players = match body["error"].as_str() {
        Some("invalid_grant" | "redirect_uri_mismatch") => true,
        Some("invalid_request") | None => *status == StatusCode::BAD_REQUEST && !said.is_empty() && !is_about_us,
        Some(_) => false,
    };
    Err(if is_players {
        Failure::Code(said)
    } else {
        Failure::Ours(format!("the token endpoint answers {status} without an ID token: {said:?}"))
    })
}

/// Apple's client secret: a JWT that the game signs.
fn sign_secret(provider: &Provider, key: &ClientKey, now_s: u64) -> Result<String, String> {
    let header = json!({"alg": "ES256", "kid": key.id});
    let claims = json!({
        "iss": key.team, "sub": provider.client_id, "aud": provider.issuer,
        "iat": now_s.saturating_sub(SIGNED_SECRET_S), "exp": now_s + SIGNED_SECRET_S,
    });
    let signed = [header, claims].map(|part: Value| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");

    let signature = key.pair()?.sign(&SystemRandom::new(), signed.as_bytes());
    Ok(format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature.map_err(|_| "the client key cannot sign")?)))
}

#[cfg(test)]
mod tests {
    use super::super::jws::{Jws, Key};
    use super::*;
    use base64::engine::general_purpose::STANDARD;
    use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair};

    #[test]
    fn only_a_wrong_code_is_the_players_fault() {
        for (status, body, is_players) in [
            (400, json!({"error": "invalid_grant", "error_description": "issued to another client"}), true),
            (403, json!({"error": "invalid_grant"}), true),
            (400, json!({"error": "invalid_request", "error_description": "code_verifier is too short"}), true),
            (400, json!({"status": 400, "message": "Invalid authorization code"}), true),
            (400, json!({"status": 400, "message": "invalid client"}), false),
            (400, json!({"error": "invalid_request", "error_description": "client_secret is missing."}), false),
            (400, json!({"error": "unauthorized_client"}), false),
            (401, json!({"error": "access_denied"}), false),
            (429, json!({"message": "slow down"}), false),
            (400, Value::Null, false),
            (200, json!({"access_token": "private"}), false),
        ] {
            let answer = Answer { status: StatusCode::from_u16(status).unwrap(), body };
            let failure = id_token(&answer).unwrap_err();
            assert_eq!(matches!(failure, Failure::Code(_)), is_players, "{}", answer.body);
            assert!(!format!("{failure:?}").contains("private"));
        }
    }

    #[test]
    fn a_signed_secret_has_the_form_that_apple_asks_for() {
        let pkcs8 = EcdsaKeyPair::generate_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &SystemRandom::new()).unwrap();
        let pem = format!("-----BEGIN PRIVATE KEY-----\n{}\n-----END PRIVATE KEY-----", STANDARD.encode(pkcs8));
        let key = ClientKey::new("KEY".to_owned(), "TEAM".to_owned(), &pem).unwrap();
        let apple = "https://appleid.apple.com";
        let provider =
            Provider { issuer: apple.to_owned(), client_id: "org.example".to_owned(), ..Provider::default() };
        let secret = sign_secret(&provider, &key, 1_000).unwrap();

        let point = key.pair().unwrap().public_key().as_ref().to_vec();
        let [x, y] = [&point[1..33], &point[33..]].map(|coordinate| URL_SAFE_NO_PAD.encode(coordinate));
        let keys = [Key::parse(&json!({"kty": "EC", "crv": "P-256", "kid": "KEY", "x": x, "y": y})).unwrap()];
        let claims = json!({"iss": "TEAM", "sub": "org.example", "aud": apple, "iat": 700, "exp": 1_300});
        assert_eq!(Jws::parse(&secret).unwrap().verify(&keys).unwrap().claims, &claims);
    }
}

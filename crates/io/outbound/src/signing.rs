//! Signs requests as Standard Webhooks specifies, for webhooks and for the game server.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use reqwest::RequestBuilder;
use reqwest::header::CONTENT_TYPE;
use ring::hmac;
use std::fmt;
use std::str::FromStr;
use world::Millis;

/// The specification asks for secrets of this many bytes.
const SECRET_BYTES: std::ops::RangeInclusive<usize> = 24..=64;
const ANY_PADDING: GeneralPurpose = GeneralPurpose::new(
    &base64::alphabet::STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// A secret that the sender and the receiver share.
#[derive(Clone, PartialEq, Eq)]
pub struct WebhookSecret(Vec<u8>);

impl FromStr for WebhookSecret {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, &'static str> {
        let bytes = ANY_PADDING.decode(text.trim().trim_start_matches("whsec_")).ok();
        let secret = bytes.filter(|bytes| SECRET_BYTES.contains(&bytes.len())).map(Self);
        secret.ok_or("a secret is whsec_ and 24 to 64 bytes in base64, as from `echo whsec_$(openssl rand -base64 32)`")
    }
}

impl fmt::Debug for WebhookSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a secret")
    }
}

/// A JSON message to sign.
#[derive(Clone, Debug)]
pub struct SignedMessage {
    /// The same in every attempt.
    pub id: String,
    /// The JSON.
    pub body: String,
}

impl SignedMessage {
    /// Puts the message into `request`, with a signature by each secret.
    pub fn attach(&self, request: RequestBuilder, secrets: &[WebhookSecret], now: Millis) -> RequestBuilder {
        let seconds = now.0 / 1_000;
        let signatures: Vec<String> = secrets.iter().map(|secret| self.signature(secret, seconds)).collect();
        request
            .header(CONTENT_TYPE, "application/json")
            .header("webhook-id", &self.id)
            .header("webhook-timestamp", seconds)
            .header("webhook-signature", signatures.join(" "))
            .body(self.body.clone())
    }

    fn signature(&self, WebhookSecret(secret): &WebhookSecret, seconds: u64) -> String {
        let signed = format!("{}.{seconds}.{}", self.id, self.body);
        format!("v1,{}", STANDARD.encode(hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret), signed.as_bytes())))
    }
}

/// The vector is from the tests of the specification's reference libraries.
#[test]
fn the_signature_is_that_of_standard_webhooks() {
    let secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw".parse().unwrap();
    let message = SignedMessage { id: "msg_p5jXN8AQM9LWM0D4loKWxJek".into(), body: r#"{"test": 2432232314}"#.into() };
    assert_eq!(message.signature(&secret, 1_614_265_330), "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=");
}

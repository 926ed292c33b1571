//! An `OpenID` Connect provider, and the game's credentials there.

use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair};
use rustls::pki_types::PrivatePkcs8KeyDer;
use rustls::pki_types::pem::PemObject;
use std::fmt;

/// An `OpenID` Connect provider.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Provider {
    /// The name that players see.
    pub name: String,
    /// The issuer's URL.
    pub issuer: String,
    /// The game's id at the provider, which is the audience of ID tokens.
    pub client_id: String,
    /// The ids of the game's other apps there, whose ID tokens count too.
    pub other_client_ids: Vec<String>,
    /// Audiences that an ID token may have beside the game.
    pub trusted_audiences: Vec<String>,
    /// The values of `tid` that are admitted; all if it is empty.
    pub tenants: Vec<String>,
    /// The game's secret at the provider, if it is a confidential client.
    pub client_secret: Option<ClientSecret>,
    /// How the secret is sent, if not as the provider's metadata says.
    pub client_auth: Option<ClientAuth>,
    /// What a login asks for beside `openid`.
    pub scopes: Vec<String>,
    /// Whether the game gets its ID tokens by itself, so that no login begins at the gateway.
    pub is_id_token_only: bool,
    /// The address of the keys of a provider that publishes no metadata.
    pub jwks_uri: Option<String>,
}

/// How the client secret travels to the token endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ClientAuth {
    /// In the header `Authorization`.
    Basic,
    /// In the form.
    Post,
}

/// A secret that debug output does not show.
#[derive(Clone, PartialEq, Eq)]
pub enum ClientSecret {
    /// Issued by the provider.
    Fixed(String),
    /// Signed for each request, as Apple demands.
    Signed(ClientKey),
}

impl fmt::Debug for ClientSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a client secret")
    }
}

/// The private key that signs client secrets.
#[derive(Clone, PartialEq, Eq)]
pub struct ClientKey {
    /// The key's id at the provider.
    pub id: String,
    /// The developer who owns the key.
    pub team: String,
    pkcs8: Vec<u8>,
}

impl ClientKey {
    /// The key `id` of the developer `team`. `pem` is the text of its `.p8` file.
    pub fn new(id: String, team: String, pem: &str) -> Result<Self, String> {
        let der = PrivatePkcs8KeyDer::from_pem_slice(pem.as_bytes()).map_err(|_| "it has no `PRIVATE KEY` in PEM")?;
        let key = Self { id, team, pkcs8: der.secret_pkcs8_der().to_vec() };
        key.pair().map(|_| key)
    }

    /// The key, ready to sign.
    pub fn pair(&self) -> Result<EcdsaKeyPair, String> {
        EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &self.pkcs8, &SystemRandom::new())
            .map_err(|error| format!("it is not a P-256 key: {error}"))
    }
}

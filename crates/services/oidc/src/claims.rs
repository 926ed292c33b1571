//! Checks that a signed ID token is from the right issuer, for this game, valid now, and of this login.

use super::discovery::TENANT;
use super::jws::Signed;
use ring::digest::{SHA256, digest};
use serde_json::Value;
use settings::Provider;
use std::fmt::Write;

/// How far a provider's clock may be ahead. Many set `nbf` to the moment of issue. Expiry has no allowance.
const CLOCK_SKEW_S: u64 = 60;
/// Issuers, and the other spelling that some of their tokens have.
const SPELLINGS: [(&str, &str); 2] =
    [("https://accounts.google.com", "accounts.google.com"), ("https://www.facebook.com", "https://facebook.com")];
/// Entra, whose tokens name a tenant, sets `iat` this long before the time of issue.
const ENTRA_BACKDATING_S: u64 = 300;
/// Entra's tenant of personal accounts, which its `organizations` endpoint excludes.
const PERSONAL_TENANT: &str = "9188040d-6c67-4c5b-b112-36a304b66dad";

/// Whom an ID token is about.
#[derive(Debug, PartialEq, Eq)]
pub struct Identity {
    /// In the configured spelling. Of a provider with many tenants, it is the tenant's own issuer.
    pub issuer: String,
    /// The user's id at the issuer.
    pub subject: String,
    /// When the provider issued the token, in Unix seconds.
    pub issued_s: u64,
}

/// What a token is checked against.
pub struct Expected<'a> {
    pub provider: &'a Provider,
    /// As the provider publishes it, possibly with [`TENANT`].
    pub issuer: &'a str,
    pub nonce: Option<&'a str>,
    /// Unix seconds.
    pub now_s: u64,
}

impl Expected<'_> {
    /// The error says what is wrong with the token.
    pub fn check(&self, token: &Signed<'_>) -> Result<Identity, String> {
        let issuer = self.check_issuer(token)?;
        self.check_audience(token.claims)?;
        let issued_s = self.check_times(token.claims)?;
        self.check_nonce(token.claims)?;

        let subject = token.claims["sub"].as_str().filter(|subject| !subject.is_empty()).ok_or("it has no `sub`")?;
        Ok(Identity { issuer, subject: subject.to_owned(), issued_s })
    }

    fn check_issuer(&self, Signed { claims, key_issuer }: &Signed<'_>) -> Result<String, String> {
        let (found, tenant) = (claims["iss"].as_str().unwrap_or_default(), claims["tid"].as_str().unwrap_or_default());
        let issuer = self.issuer.replace(TENANT, tenant);
        if found != issuer && !SPELLINGS.contains(&(&issuer, found)) {
            return Err(format!("its issuer is {found:?}, not {issuer:?}"));
        }

        if self.issuer.contains(TENANT) {
            if tenant.is_empty() || !tenant.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-') {
                return Err(format!("{tenant:?} is not a tenant's id"));
            }
            if key_issuer.is_some_and(|only| only.replace(TENANT, tenant) != issuer) {
                return Err("its key belongs to another tenant".to_owned());
            }
        }

        let Provider { tenants, issuer: configured, .. } = self.provider;
        let is_listed = tenants.is_empty() || tenants.iter().any(|listed| listed.eq_ignore_ascii_case(tenant));
        if !is_listed || (tenant == PERSONAL_TENANT && configured.contains("/organizations/")) {
            return Err(format!("the tenant {tenant:?} is not admitted"));
        }
        Ok(issuer)
    }

    fn check_audience(&self, claims: &Value) -> Result<(), String> {
        let Provider { client_id, other_client_ids, trusted_audiences, .. } = self.provider;
        let is_ours = |id: &Value| id == client_id || other_client_ids.iter().any(|other| id == other);
        let is_trusted = |id: &Value| is_ours(id) || trusted_audiences.iter().any(|trusted| id == trusted);
        let audiences = claims["aud"].as_array().map_or(std::slice::from_ref(&claims["aud"]), Vec::as_slice);
        if !audiences.iter().any(is_ours) {
            return Err(format!("its audience is {}, not {client_id:?}", claims["aud"]));
        }

        // Google names the Android app in `azp`, and the game's server as the only audience.
        if audiences.iter().all(is_ours) {
            return Ok(());
        }

        // A stranger's client may have asked for a token that names the game too.
        match &claims["azp"] {
            Value::Null if audiences.iter().all(is_trusted) => Ok(()),
            Value::Null => Err(format!("not all of its audiences are trusted: {}", claims["aud"])),
            party if is_ours(party) => Ok(()),
            party => Err(format!("it was issued to {party}")),
        }
    }

    /// Returns the time of issue.
    fn check_times(&self, claims: &Value) -> Result<u64, String> {
        let time = |claim: &str| seconds(&claims[claim]).ok_or_else(|| format!("its `{claim}` is not a time"));
        let (now, expires, issued) = (self.now_s, time("exp")?, time("iat")?);
        if now >= expires {
            return Err(format!("it expired at {expires}, and this node's time is {now}"));
        }

        let begins = if claims["nbf"].is_null() { issued } else { issued.max(time("nbf")?) };
        if begins > now + CLOCK_SKEW_S {
            return Err(format!("it is valid from {begins}, and this node's time is {now}"));
        }
        Ok(if claims["tid"].is_string() { issued.saturating_add(ENTRA_BACKDATING_S) } else { issued })
    }

    fn check_nonce(&self, claims: &Value) -> Result<(), String> {
        let Some(nonce) = self.nonce else { return Ok(()) };

        // An iOS app gives Apple the hash, and its server the nonce.
        let hashed = digest(&SHA256, nonce.as_bytes()).as_ref().iter().fold(String::new(), |mut hex, byte| {
            let _ = write!(hex, "{byte:02x}");
            hex
        });
        let matches = claims["nonce"].as_str().is_some_and(|found| found == nonce || found == hashed);
        if matches { Ok(()) } else { Err("it belongs to another login".to_owned()) }
    }
}

/// Unix seconds, as a number that may have a fraction, or as text.
fn seconds(claim: &Value) -> Option<u64> {
    let text = claim.as_str().map_or_else(|| claim.to_string(), str::to_owned);
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    whole.parse().ok().filter(|_| fraction.bytes().all(|byte| byte.is_ascii_digit()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    const ENTRA: &str = "https://login.example/{tenantid}/v2.0";

    fn provider(issuer: &str) -> Provider {
        Provider { issuer: issuer.to_owned(), client_id: "farm".to_owned(), ..Provider::default() }
    }

    fn expected(provider: &Provider) -> Expected<'_> {
        Expected { provider, issuer: &provider.issuer, nonce: None, now_s: 1_000 }
    }

    /// Checks a valid token with the claims of `changes` in place of its own, and returns its issuer.
    fn check(expected: &Expected<'_>, changes: &Value) -> Result<String, String> {
        let mut claims = json!({"iss": expected.issuer, "sub": "7", "aud": "farm", "iat": 990, "exp": 1_600});
        claims.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
        expected.check(&Signed { claims: &claims, key_issuer: None }).map(|identity| identity.issuer)
    }

    #[test]
    fn each_claim_is_checked() {
        let provider = Provider { trusted_audiences: vec!["api".to_owned()], ..provider("https://id.example") };
        for changes in [
            json!({"exp": 1_001, "nbf": 1_060}),
            json!({"exp": "1600", "iat": 990.5}),
            json!({"aud": ["farm"], "azp": "android"}),
            json!({"aud": ["project", "farm"], "azp": "farm"}),
            json!({"aud": ["api", "farm"]}),
        ] {
            assert_eq!(check(&expected(&provider), &changes), Ok(provider.issuer.clone()), "{changes}");
        }

        for (claim, wrong) in [
            ("iss", json!([null, "https://id.example/", "id.example", "accounts.google.com"])),
            ("sub", json!([null, "", 7])),
            ("aud", json!([null, [], "api", ["api"], "Farm", ["farm", "other"]])),
            ("exp", json!([null, 1_000, -1, "never", "inf", "2000.x"])),
            ("nbf", json!([1_061, "1061", "soon", 1.5e300])),
            ("iat", json!([null, 1_061])),
        ] {
            for value in wrong.as_array().unwrap() {
                assert!(check(&expected(&provider), &json!({ claim: value })).is_err(), "{claim}: {value}");
            }
        }
        for changes in [json!({"aud": ["farm", "api"], "azp": "other"}), json!({"aud": "other", "azp": "farm"})] {
            assert!(check(&expected(&provider), &changes).is_err(), "{changes}");
        }
    }

    #[test]
    fn both_spellings_of_an_issuer_are_one_identity() {
        for (issuer, spelling) in SPELLINGS {
            assert_eq!(check(&expected(&provider(issuer)), &json!({ "iss": spelling })), Ok(issuer.to_owned()));
        }
    }

    #[test]
    fn a_nonce_may_be_hashed() {
        let provider = provider("https://id.example");
        let accepts =
            |nonce| check(&Expected { nonce: Some("abc"), ..expected(&provider) }, &json!({ "nonce": nonce }));
        let hashed = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        assert_eq!(
            [Some("abc"), Some(hashed), Some("abd"), None].map(|it| accepts(it).is_ok()),
            [true, true, false, false]
        );
    }

    #[test]
    fn a_tenant_is_bound_to_its_issuer_and_its_keys() {
        let provider = provider("https://login.example/organizations/v2.0");
        let expected = Expected { issuer: ENTRA, ..expected(&provider) };
        let of = |tenant: &str| json!({"iss": ENTRA.replace(TENANT, tenant), "tid": tenant});
        assert_eq!(check(&expected, &of("a1")), Ok("https://login.example/a1/v2.0".to_owned()));
        for changes in [json!({}), json!({"tid": "a1"}), of(""), of("a/b"), of(TENANT), of(PERSONAL_TENANT)] {
            assert!(check(&expected, &changes).is_err(), "{changes}");
        }

        for (only, is_accepted) in [(ENTRA, true), ("https://login.example/b2/v2.0", false)] {
            let token = Signed { claims: &of("a1"), key_issuer: Some(only) };
            assert_eq!(expected.check_issuer(&token).is_ok(), is_accepted, "{only}");
        }
    }
}

//! `OpenID` Connect against mocks with the habits of real providers. Each mock is a path of one server.

use super::*;
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use cluster_tests::http::Reply;
use cluster_tests::http_server::{HttpServer, Request, response};
use cluster_tests::program::run_to_end;
use cluster_tests::{Signal, Size, until_contains};
use std::fs;
use std::process::Command;
use std::time::{SystemTime, UNIX_EPOCH};

const SECRET: &str = "only-for-tests";

/// A node, and the providers that it trusts.
struct Logins {
    cluster: Cluster,
    server: HttpServer,
}

impl Logins {
    fn start(name: &str) -> Self {
        let logins = Self { cluster: Cluster::start(name, Size { nodes: 1, shards: 4 }), server: HttpServer::start() };
        must(fs::write(logins.cluster.home(N1).join("secret"), SECRET));
        logins.openssl("genrsa -out rsa.pem 2048");
        logins.openssl("rsa -in rsa.pem -pubout -outform DER -out rsa.der");

        // The encoding ends with the modulus, and five bytes for the exponent.
        let public = must(fs::read(logins.cluster.home(N1).join("rsa.der")));
        let modulus = URL_SAFE_NO_PAD.encode(&public[public.len() - 261..public.len() - 5]);
        let keys = json!({"keys": [
            {"kty": "AKP", "kid": "0", "alg": "ML-DSA-44", "pub": "AA"},
            {"kty": "RSA", "kid": "1", "n": modulus, "e": "AQAB"},
        ]});
        let url = logins.server.url.clone();
        logins.server.answer(move |request| {
            let path = request.head.split(' ').nth(1).expect("a request line");
            let (status, body) = match path[1..].split_once('/') {
                Some((mock, "token")) => token_answer(mock, request),
                Some((mock, _)) => discovery(&url, mock),
                None => ("200 OK", keys.clone()),
            };
            response(&format!("{status}\r\ncontent-type: application/json"), &body.to_string())
        });
        logins
    }

    fn openssl(&self, arguments: &str) {
        run_to_end("openssl", Command::new("openssl").current_dir(self.cluster.home(N1)).args(arguments.split(' ')));
    }

    fn issuer(&self, mock: &str) -> String {
        format!("{}/{mock}", self.server.url)
    }

    /// An entry of `live.toml`, with `more` lines.
    fn entry(&self, mock: &str, more: &str) -> String {
        let issuer = self.issuer(mock);
        format!("[[accounts.providers]]\nname = '{mock}'\nissuer = '{issuer}'\nclient_id = 'farm'\n{more}\n")
    }

    fn with_secret(&self, mock: &str) -> String {
        self.entry(mock, "client_secret_file = 'secret'")
    }

    /// Returns the names that the node lists, once `listed` is among them.
    fn configure(&self, entries: &[String], listed: &str) -> Value {
        must(fs::write(self.cluster.home(N1).join("live.toml"), entries.concat()));
        self.cluster.signal(N1, Signal::HUP);

        let names = || Api::of(&self.cluster, N1).get("/v1/logins").expect(200)["providers"].clone();
        until_contains(listed, || names().to_string());
        names()
    }

    /// A valid token of `mock`, with the claims of `changes` in place of its own.
    fn token(&self, mock: &str, changes: &Value) -> String {
        let mut claims = json!({"iss": self.issuer(mock), "sub": "7", "aud": "farm", "iat": now(), "exp": now() + 600});
        for (claim, value) in changes.as_object().expect("claims") {
            claims[claim] = value.clone();
        }

        let home = self.cluster.home(N1);
        let parts = [json!({"alg": "RS256", "kid": "1"}), claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string()));
        must(fs::write(home.join("signed"), parts.join(".")));
        self.openssl("dgst -sha256 -sign rsa.pem -out signature signed");
        format!("{}.{}", parts.join("."), URL_SAFE_NO_PAD.encode(must(fs::read(home.join("signature")))))
    }

    fn by_token(&self, mock: &str, changes: &Value, name: &str) -> Reply {
        let body = json!({"provider": mock, "id_token": self.token(mock, changes), "name": name});
        Api::of(&self.cluster, N1).post("/v1/logins", &body)
    }

    /// The mocks answer with the code as the ID token.
    fn by_code(&self, mock: &str, code: &str) -> Reply {
        let (api, page) = (Api::of(&self.cluster, N1), "https://play.example.org/");
        let begun = api.post("/v1/logins/start", &json!({"provider": mock, "redirect_uri": page})).expect(200);
        let verifier = &begun["verifier"];
        let body = json!({"provider": mock, "code": code, "verifier": verifier, "redirect_uri": page, "name": mock});
        api.post("/v1/logins", &body)
    }

    fn await_warning(&self, mock: &str, cause: &str) {
        until(&format!("the log has {mock}'s {cause}"), LONG, || {
            let log = self.cluster.log(N1);
            log.lines().any(|line| line.contains(mock) && line.contains(cause)).then_some(()).ok_or(log)
        });
    }
}

fn now() -> u64 {
    must(SystemTime::now().duration_since(UNIX_EPOCH)).as_secs()
}

fn discovery(url: &str, mock: &str) -> (&'static str, Value) {
    let issuer = format!("{url}/{}", if mock == "common" { "{tenantid}" } else { mock });
    let mut document = json!({
        "issuer": issuer, "jwks_uri": format!("{url}/keys"), "response_types_supported": ["code"],
        "subject_types_supported": ["public"], "id_token_signing_alg_values_supported": ["RS256"],
    });
    if mock != "firebase" {
        document["authorization_endpoint"] = json!(format!("{url}/authorize"));
        document["token_endpoint"] = json!(format!("{url}/{mock}/token"));
    }
    if ["apple", "twitch", "twitch-expired"].contains(&mock) {
        document["token_endpoint_auth_methods_supported"] = json!(["client_secret_post"]);
    }
    if mock == "unity" { ("404 Not Found", json!({})) } else { ("200 OK", document) }
}

fn token_answer(mock: &str, request: &Request) -> (&'static str, Value) {
    let form = String::from_utf8_lossy(&request.body);
    let field = |name: &str| form.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
    let is_authenticated = match mock {
        "apple" => field("client_secret").is_some_and(|secret| secret == SECRET || secret.split('.').count() == 3),
        "twitch" | "okta" => field("client_secret") == Some(SECRET) && field("client_id") == Some("farm"),
        "expired" | "twitch-expired" => false,
        _ => request.head.contains(&STANDARD.encode(format!("farm:{SECRET}"))) && field("client_secret").is_none(),
    };

    match (is_authenticated, mock.starts_with("twitch"), field("code")) {
        (false, true, _) => ("403 Forbidden", json!({"status": 403, "message": "invalid client secret"})),
        (false, false, _) => ("400 Bad Request", json!({"error": "invalid_client"})),
        (_, true, Some("used")) => ("400 Bad Request", json!({"status": 400, "message": "Invalid authorization code"})),
        (_, false, Some("used")) => ("400 Bad Request", json!({"error": "invalid_grant"})),
        (_, is_twitch, code) => {
            let scope = if is_twitch { json!(["openid"]) } else { json!("openid") };
            ("200 OK", json!({"access_token": "a", "token_type": "bearer", "scope": scope, "id_token": code}))
        }
    }
}

#[test]
#[ignore = "needs openssl"]
fn common_providers_work_without_further_settings() {
    let logins = Logins::start("providers");
    let mocks = ["plain", "apple", "twitch", "auth0", "zitadel", "firebase", "common"];
    logins.configure(&mocks.map(|mock| logins.with_secret(mock)), "plain");

    let by_code = |mock, changes: Value| (mock, logins.by_code(mock, &logins.token(mock, &changes)).status);
    let tenant = |id: &str| json!({"iss": logins.issuer(id), "tid": id});
    let statuses = [
        by_code("plain", json!({"azp": "android"})),
        by_code("apple", json!({"email_verified": "true", "is_private_email": "false"})),
        by_code("twitch", json!({})),
        by_code("auth0", json!({"updated_at": "2026-01-02T03:04:05.000Z"})),
        by_code("zitadel", json!({"aud": ["farm", "project"], "azp": "farm"})),
        ("firebase", logins.by_token("firebase", &json!({}), "firebase").status),
        ("common", logins.by_token("common", &tenant("a1"), "Manny").status),
    ];
    assert_eq!(statuses, mocks.map(|mock| (mock, 200)));

    // The same subject in another tenant is another person.
    assert_eq!(logins.by_token("common", &tenant("b2"), "Sid").expect(200)["player"]["name"], "Sid");
    assert_eq!(logins.by_token("common", &tenant("a1"), "Diego").expect(200)["player"]["name"], "Manny");
    assert_eq!(logins.by_token("common", &json!({"iss": logins.issuer("a1"), "tid": "b2"}), "Diego").status, 401);

    // A game that began with one tenant keeps its players when it admits all.
    logins.configure(&[logins.entry("a1", "")], "a1");
    assert_eq!(logins.by_token("a1", &json!({}), "Diego").expect(200)["player"]["name"], "Manny");
    logins.cluster.end();
}

#[test]
#[ignore = "needs openssl"]
fn settings_cover_mobile_clients_signed_secrets_and_providers_without_discovery() {
    let logins = Logins::start("provider-settings");
    logins.openssl("genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out apple.p8");
    let apple = "other_client_ids = ['org.example.farm']\nclient_key = { file = 'apple.p8', id = 'K', team = 'T' }";
    let unity = format!("jwks_uri = '{}/keys'\ntrusted_audiences = ['envName:production']", logins.server.url);
    let entries = [
        logins.entry("apple", apple),
        logins.entry("okta", "client_secret_file = 'secret'\nclient_auth = 'post'\nscopes = ['profile']"),
        logins.entry("unity", &unity),
        logins.entry("firebase", "id_token_only = true"),
        logins.entry("common", "tenants = ['A1']"),
    ];
    assert_eq!(logins.configure(&entries, "apple"), json!(["apple", "okta", "common"]));

    logins.by_code("apple", &logins.token("apple", &json!({}))).expect(200);
    assert_eq!(logins.by_token("apple", &json!({"aud": "org.example.farm"}), "iOS").expect(200)["new"], false);
    logins.by_code("okta", &logins.token("okta", &json!({}))).expect(200);
    logins.by_token("unity", &json!({"aud": ["envName:production", "farm"]}), "unity").expect(200);
    assert_eq!(logins.by_token("unity", &json!({"aud": ["envName:production"]}), "unity").status, 401);
    for (id, status) in [("a1", 200), ("b2", 401)] {
        assert_eq!(logins.by_token("common", &json!({"iss": logins.issuer(id), "tid": id}), id).status, status);
    }

    let start = |mock| json!({"provider": mock, "redirect_uri": "https://play.example.org/"});
    let api = Api::of(&logins.cluster, N1);
    let url = api.post("/v1/logins/start", &start("okta")).expect(200)["url"].to_string();
    assert!(url.contains("scope=openid+profile"), "{url}");
    assert_eq!(api.post("/v1/logins/start", &start("firebase")).problem(400), "bad-request");
    logins.cluster.end();
}

#[test]
#[ignore = "needs openssl"]
fn an_expired_secret_is_logged_and_does_not_blame_the_player() {
    let logins = Logins::start("provider-faults");
    logins.configure(&["plain", "twitch", "expired", "twitch-expired"].map(|mock| logins.with_secret(mock)), "plain");

    for (mock, cause) in [("expired", "invalid_client"), ("twitch-expired", "invalid client secret")] {
        assert_eq!(logins.by_code(mock, "fresh").problem(503), "unavailable");
        logins.await_warning(mock, cause);
    }
    for mock in ["plain", "twitch"] {
        assert_eq!(logins.by_code(mock, "used").problem(401), "bad-login");
    }

    // A token that comes straight from the provider is wrong only if a setting or a clock is.
    assert_eq!(logins.by_code("plain", &logins.token("plain", &json!({"exp": now() - 1}))).status, 401);
    logins.await_warning("plain", "expired at");
    assert!(!logins.cluster.log(N1).contains(SECRET));
    logins.cluster.end();
}

#[test]
#[ignore = "needs openssl"]
fn a_token_from_before_a_revocation_is_refused() {
    let logins = Logins::start("provider-revocation");
    logins.configure(&[logins.entry("plain", "")], "plain");
    let earlier = json!({"iat": now() - 10});
    logins.by_token("plain", &earlier, "Sid").expect(200);

    logins.cluster.cli().retry("admin player revoke Sid");
    assert_eq!(logins.by_token("plain", &earlier, "Sid").status, 401);
    logins.by_token("plain", &json!({}), "Sid").expect(200);
    logins.by_token("plain", &json!({"iat": now() - 300, "tid": "backdates"}), "Sid").expect(200);
    logins.cluster.end();
}

#[test]
#[ignore = "needs openssl"]
fn a_token_for_another_time_audience_or_issuer_is_refused() {
    let logins = Logins::start("provider-checks");
    logins.configure(&[logins.entry("plain", "")], "plain");

    for changes in [
        json!({"exp": now() - 1}),
        json!({"aud": "other"}),
        json!({"aud": ["farm", "other"], "azp": "other"}),
        json!({"iss": logins.issuer("other")}),
        json!({"nbf": now() + 3_600}),
    ] {
        assert_eq!(logins.by_token("plain", &changes, "Sid").status, 401, "{changes}");
    }
    logins.by_token("plain", &json!({"nbf": now()}), "Sid").expect(200);
    logins.cluster.end();
}

#[test]
fn weak_keys_and_unusable_providers_are_logged_before_any_login() {
    let cluster = Cluster::prepare("provider-review", Size { nodes: 1, shards: 1 });
    let mut logins = Logins { cluster, server: HttpServer::start() };
    let url = logins.server.url.clone();
    logins.server.answer(move |request| {
        let keys =
            |bytes| json!({"keys": [{"kty": "RSA", "n": URL_SAFE_NO_PAD.encode(vec![255; bytes]), "e": "AQAB"}]});
        let body = match request.head.split([' ', '/']).nth(2).expect("a request line") {
            "keys" => keys(256),
            "short" => keys(128),
            "empty" => json!({"keys": []}),
            mock => discovery(&url, mock).1,
        };
        response("200 OK", &body.to_string())
    });
    let [short, empty] =
        ["short", "empty"].map(|mock| logins.entry(mock, &format!("jwks_uri = '{}'", logins.issuer(mock))));

    logins.cluster.found();
    must(fs::write(logins.cluster.home(N1).join("live.toml"), logins.entry("plain", "") + &short));
    logins.cluster.up();
    logins.await_warning("short", "bits=1024");

    logins.configure(&[short, empty, logins.entry("firebase", "")], "firebase");
    logins.await_warning("empty", "no signing key");
    logins.await_warning("firebase", "id_token_only");
    assert_eq!(logins.cluster.log(N1).matches("weak RSA key").count(), 1);
    logins.cluster.end();
}

//! Serves the web pages, which are built from `game-client` and embedded in the program.

use crate::cluster::peer_gateways::PeerGateways;
use crate::protocol::messages::OtherNode;
use crate::protocol::problem::{Kind, Problem};
use axum::Router;
use axum::extract::Path;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use rust_embed::{EmbeddedFile, RustEmbed};

#[derive(RustEmbed)]
#[folder = "../../game-client/dist"]
#[allow_missing = true]
struct Assets;

/// Files named by the hash of their content never change.
const IMMUTABLE: &str = "public, max-age=31536000, immutable";
/// All other files are revalidated by their `ETag`.
const REVALIDATE: &str = "no-cache";

/// The pages may connect to their own node and to `peers`.
pub fn routes(peers: &PeerGateways) -> Router {
    let page = |name: &'static str| {
        let peers = peers.clone();
        get(move |headers: HeaderMap| async move { serve(name, &headers, &policy(&peers.current()), REVALIDATE) })
    };
    let asset_peers = peers.clone();
    let asset = get(move |Path(name): Path<String>, headers: HeaderMap| async move {
        serve(&format!("assets/{name}"), &headers, &policy(&asset_peers.current()), IMMUTABLE)
    });
    Router::new()
        .route("/", page("index.html"))
        .route("/console", page("console.html"))
        .route("/favicon.ico", page("favicon.svg"))
        .route("/favicon.svg", page("favicon.svg"))
        .route("/assets/{*name}", asset)
}

/// The content security policy: pages run only what this program serves, and connect only to the nodes.
fn policy(peers: &[OtherNode]) -> String {
    let pages = peers.iter().map(|other| other.http.clone());
    let sockets = peers.iter().filter_map(|other| other.http.strip_prefix("http").map(|rest| format!("ws{rest}")));
    let connect: Vec<String> = pages.chain(sockets).collect();
    format!(
        "default-src 'self'; connect-src 'self' {}; img-src 'self' data: blob:; worker-src 'self'; object-src 'none'; \
         base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
        connect.join(" ")
    )
}

fn serve(name: &str, headers: &HeaderMap, policy: &str, cache_control: &'static str) -> Response {
    let Some(file) = Assets::get(name) else { return missing(name) };
    let hash = file.metadata.sha256_hash();
    let tag = format!("\"{:016x}\"", u64::from_be_bytes(*hash.first_chunk().expect("it has 32 bytes")));
    let known = headers.get_all(header::IF_NONE_MATCH).iter().any(|tags| matches_etag(&tag, tags));
    let common = [
        (header::CACHE_CONTROL, cache_control.to_owned()),
        (header::ETAG, tag),
        (header::CONTENT_SECURITY_POLICY, policy.to_owned()),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff".to_owned()),
        (header::REFERRER_POLICY, "no-referrer".to_owned()),
        (HeaderName::from_static("cross-origin-opener-policy"), "same-origin".to_owned()),
    ];
    if known {
        return (StatusCode::NOT_MODIFIED, common).into_response();
    }
    let EmbeddedFile { data, metadata } = file;
    let kind =
        HeaderValue::from_str(metadata.mimetype()).unwrap_or(HeaderValue::from_static("application/octet-stream"));
    (common, [(header::CONTENT_TYPE, kind)], data).into_response()
}

/// Whether `If-None-Match` includes `tag`. Compressing proxies add `W/`, and may list several tags.
fn matches_etag(tag: &str, tags: &HeaderValue) -> bool {
    let mut tags = tags.to_str().unwrap_or_default().split(',').map(str::trim);
    tags.any(|known| known == "*" || known.strip_prefix("W/").unwrap_or(known) == tag)
}

fn missing(name: &str) -> Response {
    let detail = if name == "index.html" {
        "this program was built without its web page: `cargo xtask up` builds both".to_owned()
    } else {
        format!("the web page has no {name}")
    };
    Problem::new(Kind::NoSuchPath, detail).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_that_is_known_by_one_of_several_tags_is_not_sent_again() {
        let known = |tags: &str| matches_etag("\"ab\"", &tags.parse().unwrap());
        assert!(["\"ab\"", "W/\"ab\"", "\"x\", W/\"ab\"", "*"].into_iter().all(known));
        assert!(!["", "ab", "\"abc\"", "\"x\", \"y\""].into_iter().any(known));
    }

    #[test]
    fn pages_may_connect_to_the_nodes_and_nowhere_else() {
        let other = |node: &str, http: &str| OtherNode { node: node.into(), region: "VA".into(), http: http.into() };
        let policy = policy(&[other("n2", "http://10.0.0.2:8080"), other("n3", "https://c.example:443")]);
        let connect = policy.split("; ").find(|rule| rule.starts_with("connect-src")).unwrap();
        assert_eq!(
            connect,
            "connect-src 'self' http://10.0.0.2:8080 https://c.example:443 ws://10.0.0.2:8080 wss://c.example:443"
        );
        assert!(policy.starts_with("default-src 'self';") && !policy.contains("unsafe"));
    }
}

//! The entries of `http.allow_origins`, and the origins that they admit.

use url::Url;

/// An entry may begin its host with this, and then admits every subdomain.
const SUBDOMAINS: &str = "://*.";

/// The entry in the form in which browsers send an origin: without a path, a default port, capitals or Unicode.
pub fn normalize(entry: &str) -> String {
    // An app's own scheme, such as `capacitor:`, has no origin by the URL standard. Its web view sends the scheme and the host.
    let origin = Url::parse(entry.trim()).ok().map(|url| url.origin()).filter(url::Origin::is_tuple);
    origin
        .map_or_else(|| entry.trim().trim_end_matches('/').to_ascii_lowercase(), |origin| origin.ascii_serialization())
}

/// Whether a normalized `entry` admits any origin.
pub fn can_match(entry: &str) -> bool {
    let example = entry.replacen(SUBDOMAINS, "://a.", 1);
    let is_origin = |url: Url| url.has_host() && matches!(url.path(), "" | "/") && url.query().is_none();
    // A WebSocket sends the origin of its page.
    let is_socket = entry.starts_with("ws://") || entry.starts_with("wss://");
    entry == "*" || !is_socket && !example.contains(['*', ',']) && Url::parse(&example).is_ok_and(is_origin)
}

/// Whether a normalized `entry` admits the pages of `origin`.
pub fn admits(entry: &str, origin: &[u8]) -> bool {
    let is_subdomain = |(scheme, domain): (&str, &str)| {
        let host = origin.strip_prefix(scheme.as_bytes())?.strip_prefix(b"://")?;
        let labels = host.strip_suffix(domain.as_bytes())?.strip_suffix(b".")?;
        Some(!labels.is_empty() && labels.iter().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(byte)))
    };
    entry == "*" || entry.as_bytes() == origin || entry.split_once(SUBDOMAINS).and_then(is_subdomain) == Some(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_as_people_write_it_admits_its_page() {
        for (entry, origin) in [
            ("https://play.example.org:443", "https://play.example.org"),
            (" HTTP://Play.Example.org:80/game/index.html?a#b ", "http://play.example.org"),
            ("https://bücher.example", "https://xn--bcher-kva.example"),
            ("http://[0:0::1]:5173/", "http://[::1]:5173"),
            ("capacitor://localhost/", "capacitor://localhost"),
            ("https://*.example.org:443/", "https://a.b.example.org"),
            ("https://*.example.org:8443", "https://play.example.org:8443"),
        ] {
            assert!(can_match(&normalize(entry)) && admits(&normalize(entry), origin.as_bytes()), "{entry}");
        }
    }

    #[test]
    fn a_wildcard_admits_only_subdomains_with_its_scheme_and_port() {
        for origin in [
            "https://example.org",
            "https://badexample.org",
            "https://a.example.org.evil.test",
            "https://evil.test/.example.org",
            "https://a.example.org:8443",
            "http://a.example.org",
            "*",
        ] {
            assert!(!admits("https://*.example.org", origin.as_bytes()), "{origin}");
        }
    }

    #[test]
    fn an_entry_that_no_browser_sends_cannot_match() {
        for entry in [
            "http://localhost:*",
            "*://a.test",
            "https://*",
            "https://a*.test",
            "https://a.test, https://b.test",
            "https://a.test,b.test",
            "file:///game",
            "https://",
            "wss://a.test",
        ] {
            assert!(!can_match(&normalize(entry)), "{entry}");
        }
    }
}

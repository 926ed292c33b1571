//! Masks the parts of a URL that may hold a credential: the userinfo and the query.
//!
//! This module uses no URL parser, because error messages quote invalid URLs, and the audit log has truncated ones.

const MASK: &str = "***";
/// TOML's string delimiters, the longer ones first.
const QUOTES: [&str; 4] = ["\"\"\"", "'''", "\"", "'"];

/// `url` with `***` in place of its userinfo and its query. A user name alone may be a token, and any parameter may be a key.
pub fn mask_url(url: &str) -> String {
    let (scheme, rest) = url.split_at(scheme_len(url));
    let authority = &rest[..rest.find(['/', '?', '#']).unwrap_or(rest.len())];
    let host = authority.rsplit(['@', ']']).next().unwrap_or_default();
    // What follows the colon is no port if a password was cut off, or has an unescaped `/`, `?` or `#`.
    let has_bad_port =
        host.split_once(':').is_some_and(|(_, port)| !port.trim_end().chars().all(|it| matches!(it, '0'..='9' | ':')));

    let (userinfo, rest) = match if has_bad_port { rest } else { authority }.rfind('@') {
        Some(at) => (MASK, &rest[at..]),
        None if has_bad_port => (MASK, ""),
        None => ("", rest),
    };
    match rest.split_once('?') {
        Some((path, query)) if !query.is_empty() => format!("{scheme}{userinfo}{path}?{MASK}"),
        _ => format!("{scheme}{userinfo}{rest}"),
    }
}

/// Whether `text` is a URL in which [`mask_url`] has replaced something.
pub fn is_masked_url(text: &str) -> bool {
    let (scheme, rest) = text.trim().split_at(scheme_len(text.trim()));
    !scheme.is_empty()
        && (rest.strip_prefix(MASK).is_some_and(|it| it.starts_with('@'))
            || rest.strip_suffix(MASK).is_some_and(|it| it.ends_with('?')))
}

/// Masks each URL in a message or in TOML. A quoted URL ends at its closing quote, and any other at white space.
pub fn mask_urls(mut text: &str) -> String {
    let mut masked = String::new();
    while let Some((start, _)) = text.char_indices().find(|(at, _)| scheme_len(&text[*at..]) > 0) {
        let (before, rest) = text.split_at(start);
        let line = rest.lines().next().unwrap_or_default();
        let end = match QUOTES.into_iter().find(|quote| before.trim_end_matches(' ').ends_with(quote)) {
            Some(quote) => closing_quote(line, quote),
            None => line.find(char::is_whitespace).or(Some(line.len())),
        };

        let (url, after) = rest.split_at(end.unwrap_or(line.len()));
        let (scheme, address) = url.split_at(scheme_len(url));
        masked += before;
        // A quotation that is cut off before the path may end within the userinfo.
        if end.is_none() && !address.contains('/') {
            masked.extend([scheme, MASK]);
        } else {
            masked += &mask_url(url);
        }
        text = after;
    }
    masked + text
}

/// The length of the scheme at the start of `text`, with its colon and slashes; 0 if there is none.
fn scheme_len(text: &str) -> usize {
    let name = &text[..text.bytes().take(16).take_while(u8::is_ascii_alphabetic).count()];
    // The URL standard lets these two schemes have any number of slashes.
    let is_web = name.eq_ignore_ascii_case("http") || name.eq_ignore_ascii_case("https");
    match text[name.len()..].strip_prefix(':') {
        Some(rest) if is_web || !name.is_empty() && rest.starts_with("//") => {
            text.len() - rest.trim_start_matches(['/', '\\']).len()
        }
        _ => 0,
    }
}

fn closing_quote(line: &str, quote: &str) -> Option<usize> {
    let is_escaped = |at: usize| line[..at].bytes().rev().take_while(|byte| *byte == b'\\').count() % 2 == 1;
    line.match_indices(quote).map(|(at, _)| at).find(|at| quote.starts_with('\'') || !is_escaped(*at))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn userinfo_and_query_are_masked_in_every_spelling_and_masking_again_changes_nothing() {
        for (text, masked) in [
            (
                "https://studio:acorn@game.example:8/calls?key=acorn#acorn fails",
                "https://***@game.example:8/calls?*** fails",
            ),
            ("https://acorn@[::1]:8", "https://***@[::1]:8"),
            ("HTTP:studio:acorn@h?acorn", "HTTP:***@h?***"),
            ("postgres://sid:ac@orn@db/ice", "postgres://***@db/ice"),
            ("http://studio:ac/o#rn@h/", "http://***@h/"),
            (
                r#"a = " http://s:a c\"ö'rn@h"; b = 'http://s:ac"orn@h?k=a@b'"#,
                r#"a = " http://***@h"; b = 'http://***@h?***'"#,
            ),
            (r#"a = """http://s:'ac"orn@h/""""#, r#"a = """http://***@h/""""#),
            (r#"cut = "http://studio:aco"#, r#"cut = "http://***"#),
            (r#"cut = "http://aco"#, r#"cut = "http://***"#),
            (r#"cut = "http://h/?key=aco"#, r#"cut = "http://h/?***"#),
        ] {
            assert_eq!(mask_urls(text), masked);
            assert_eq!(mask_urls(masked), masked);
        }
        assert_eq!(mask_url("key:acorn@store:9000"), "***@store:9000");
    }

    #[test]
    fn text_without_credentials_is_unchanged() {
        for text in [
            r#"["https://a.example:8443", "http://[::1]", "https://*.example", "*"]"#,
            "https://game.example/@studio/calls",
            "it must use https: write https:// or http://",
            "like https://id.example.org:8: why? Ask sid@example.org",
        ] {
            assert_eq!(mask_urls(text), text);
        }
    }
}

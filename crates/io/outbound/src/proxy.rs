//! Which requests go through the proxy that the environment names. Those to this machine never do: the proxy would ask its own.

use hyper_util::client::proxy::matcher::Matcher;
use std::sync::LazyLock;
use url::Url;

/// This machine, in the syntax of `no_proxy`. A name covers its subdomains.
const THIS_MACHINE: &str = "localhost,127.0.0.0/8,0.0.0.0,::1,::";

/// The values of `http_proxy`, `https_proxy`, `all_proxy` and `no_proxy`. They may hold passwords.
pub struct Proxies {
    http: String,
    https: String,
    exceptions: String,
    matcher: Matcher,
}

impl Proxies {
    /// The proxies of this process.
    pub fn of_environment() -> &'static Self {
        static PROXIES: LazyLock<Proxies> = LazyLock::new(|| Proxies::new(|name| std::env::var(name).ok()));
        &PROXIES
    }

    fn new(variable: impl Fn(&str) -> Option<String>) -> Self {
        let value = |name: &str| variable(&name.to_uppercase()).or_else(|| variable(name)).filter(|it| !it.is_empty());
        let proxy = |name| value(name).or_else(|| value("all_proxy")).unwrap_or_default();
        let http = proxy("http_proxy");
        let https = proxy("https_proxy");

        let exceptions = match value("no_proxy").as_deref() {
            None => THIS_MACHINE.to_owned(),
            // The library applies the wildcard to names only.
            Some("*") => "*,0.0.0.0/0,::/0".to_owned(),
            Some(list) => format!("{list},{THIS_MACHINE}"),
        };
        let matcher = Matcher::builder().http(&http).https(&https).no(&exceptions).build();
        Self { http, https, exceptions, matcher }
    }

    /// The URL of the proxy for `target`, with its password.
    pub(super) fn url_for(&self, target: &Url) -> Option<&str> {
        self.address_for(target).map(|_| if target.scheme() == "https" { &*self.https } else { &*self.http })
    }

    /// The host and port of the proxy for `target`.
    pub fn address_for(&self, target: &Url) -> Option<String> {
        address(&self.matcher, target)
    }

    /// Whether `target` is asked directly, although a library that reads the variables itself would use a proxy.
    pub fn overrules_variables(&self, target: &Url) -> bool {
        self.address_for(target).is_none() && address(&Matcher::from_env(), target).is_some()
    }

    /// The URL of a proxy, with its password, for a library that takes one for both schemes.
    pub fn single_url(&self) -> Option<&str> {
        [&*self.https, &*self.http].into_iter().find(|url| !url.is_empty())
    }

    /// The hosts that are asked directly, in the syntax of `no_proxy`.
    pub fn exceptions(&self) -> &str {
        &self.exceptions
    }
}

impl std::fmt::Debug for Proxies {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.matcher.fmt(formatter)
    }
}

fn address(matcher: &Matcher, target: &Url) -> Option<String> {
    let proxy = matcher.intercept(&target.origin().ascii_serialization().parse().ok()?)?;
    Some(proxy.uri().authority()?.to_string())
}

/// Why a request to `target` has failed, and the proxy that it went through.
pub fn with_proxy(why: String, target: &Url) -> String {
    match Proxies::of_environment().address_for(target) {
        Some(proxy) => format!("{why} (through the proxy {proxy}; `no_proxy` lists the hosts to ask directly)"),
        None => why,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn proxies(no_proxy: &str) -> Proxies {
        let variables =
            [("http_proxy", "http://ann:secret@plain:3128"), ("ALL_PROXY", "other:8080"), ("no_proxy", no_proxy)];
        Proxies::new(|name| variables.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned()))
    }

    #[test]
    fn this_machine_and_the_exceptions_are_asked_directly() {
        for host in ["127.0.0.1:9000", "127.8.0.1", "[::1]:9000", "LOCALHOST", "a.localhost", "0.0.0.0", "game.test"] {
            assert_eq!(proxies("game.test").url_for(&format!("http://{host}/").parse().unwrap()), None, "{host}");
        }
        assert_eq!(proxies("*").url_for(&"http://192.0.2.1".parse().unwrap()), None);
    }

    #[test]
    fn other_hosts_get_the_proxy_of_their_scheme_whose_address_has_no_password() {
        let target = "http://localhost.test/".parse().unwrap();
        assert_eq!(proxies("").url_for(&target), Some("http://ann:secret@plain:3128"));
        assert_eq!(proxies("").address_for(&target).as_deref(), Some("plain:3128"));
        assert_eq!(proxies("").url_for(&"https://game.test".parse().unwrap()), Some("other:8080"));
    }
}

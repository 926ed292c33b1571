//! Warns of providers that are weak or cannot work, before a player tries them. Nothing is refused: the other logins must go on.

use super::discovery::{fetch, warn_of_short_keys, warn_unusable};
use super::http::Http;
use super::{NO_CODE_FLOW, NO_KEYS};
use futures_util::future::join_all;
use settings::{Provider, ReloadableSettings};
use tokio::sync::watch;

const APPLE: &str = "https://appleid.apple.com";

/// A setting with which every login through the browser fails.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
enum Mistake {
    #[error("Apple allows scopes only with `response_mode=form_post`, which a page cannot receive: remove `scopes`")]
    AppleScopes,
    #[error("Apple needs a client secret: set `client_key`, or `id_token_only`")]
    AppleSecret,
}

/// Reviews each provider at the start, and whenever its settings change.
pub async fn follow(http: &Http, mut settings: watch::Receiver<ReloadableSettings>) {
    let mut reviewed = Vec::new();
    loop {
        let providers = settings.borrow_and_update().accounts.providers.clone();
        let changed = providers.iter().filter(|provider| !reviewed.contains(*provider));
        join_all(changed.map(|provider| review(http, provider))).await;
        reviewed = providers;

        if settings.changed().await.is_err() {
            return;
        }
    }
}

async fn review(http: &Http, provider: &Provider) {
    for mistake in mistakes(provider) {
        tracing::warn!(provider = provider.name, error = %mistake, "web logins with this provider will fail");
    }

    // This bypasses the cache, where a failure would refuse the first logins at a provider that starts with us.
    let metadata = match fetch(http, provider).await {
        Ok(metadata) => metadata,
        Err(why) => return warn_unusable(provider, &why),
    };
    warn_of_short_keys(provider, &metadata);
    if metadata.keys.is_empty() {
        warn_unusable(provider, NO_KEYS);
    }
    if metadata.code_flow.is_none() && !provider.is_id_token_only {
        warn_unusable(provider, NO_CODE_FLOW);
    }
}

fn mistakes(provider: &Provider) -> Vec<Mistake> {
    let mut found = Vec::new();
    if provider.issuer == APPLE && !provider.is_id_token_only {
        found.extend(provider.scopes.iter().any(|scope| scope != "openid").then_some(Mistake::AppleScopes));
        found.extend(provider.client_secret.is_none().then_some(Mistake::AppleSecret));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use settings::ClientSecret;

    #[test]
    fn web_logins_with_apple_need_a_secret_and_no_scopes() {
        let apple = |scope: &str| Provider {
            issuer: APPLE.to_owned(),
            scopes: vec![scope.to_owned()],
            client_secret: Some(ClientSecret::Fixed("secret".to_owned())),
            ..Provider::default()
        };
        assert_eq!(mistakes(&apple("openid")), []);
        assert_eq!(mistakes(&apple("email")), [Mistake::AppleScopes]);
        assert_eq!(mistakes(&Provider { client_secret: None, ..apple("openid") }), [Mistake::AppleSecret]);

        assert_eq!(mistakes(&Provider { is_id_token_only: true, ..apple("email") }), []);
        assert_eq!(mistakes(&Provider { issuer: "https://id.example".to_owned(), ..apple("email") }), []);
    }
}

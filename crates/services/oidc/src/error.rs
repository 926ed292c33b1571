//! Why a login fails.

/// Why a login fails. The messages are for the player's client.
#[derive(Debug, thiserror::Error)]
pub enum LoginError {
    /// The provider of this name is configured without the authorization code flow.
    #[error("the provider {0} takes only an `id_token`")]
    IdTokenOnly(String),
    /// The address to return to is not a URL.
    #[error("`redirect_uri`: {0}")]
    RedirectUri(url::ParseError),
    /// The provider does not accept the authorization code, for this reason.
    #[error("the provider refuses the code: {0}")]
    CodeRefused(String),
    /// The ID token is not valid, for this reason.
    #[error("the ID token is refused: {0}")]
    TokenRefused(String),
    /// The provider of this name is unreachable or misconfigured.
    #[error("logins with {0} do not work at the moment: the node's log says why")]
    Unavailable(String),
    /// The system gives no random numbers.
    #[error("{0}")]
    Random(getrandom::Error),
}

//! A client's credentials: replacing them while it runs, and asking the nodes for a player's token.

use super::Client;
use crate::direct::Unanswered;
use crate::error::{ConnectError, Error};
use crate::player::mismatched_answer;
use crate::profile::Profile;
use crate::stopwatch::Stopwatch;
use auth::{Permission, SignedToken, Subject, Token};
use client_proto::{Applied, Reason};
use std::time::Duration;
use tokio::time::{sleep, timeout};
use transport::ClusterCert;
use wire::accounts::{Issued, TokenAnswer, TokenAsk};
use wire::{AnswerBody, Refusal, RequestBody};

/// How long one node gets to answer a request for a token.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);
/// No attempt begins after this time.
const RETRY_PERIOD: Duration = Duration::from_secs(10);
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// How long a new token waits for the connections to be made anew. A node may be down.
const REGREETING_TIMEOUT: Duration = Duration::from_secs(3);

impl Client {
    /// Goes on with the token and the authority of `profile`, as after a key rotation. No operation is interrupted.
    pub fn renew(&self, profile: &Profile) -> Result<(), ConnectError> {
        self.set_credentials(&ClusterCert::load(&profile.ca, profile.cluster)?, &profile.token)
    }

    /// Like [`Client::renew`], without files.
    #[doc(hidden)]
    pub fn set_credentials(&self, authority: &ClusterCert, token: &SignedToken) -> Result<(), ConnectError> {
        if let Some(dialer) = self.inner.dialer.upgrade() {
            dialer.endpoint.trust(authority)?;
        }
        self.set_token(token);
        Ok(())
    }

    /// Whether the client's token may read every document and channel, and so subscribe to them.
    pub(crate) fn may_read_all(&self) -> bool {
        let claims = self.inner.dialer.upgrade().and_then(|dialer| Token::unverified(&dialer.token.borrow()));
        claims.is_some_and(|claims| match claims.subject {
            Subject::LocalOperator | Subject::Gateway(_) => true,
            Subject::Service(service) => service.may(Permission::Read),
            Subject::Player(_) | Subject::Observer | Subject::Archiver => false,
        })
    }

    fn set_token(&self, token: &SignedToken) {
        if let Some(dialer) = self.inner.dialer.upgrade() {
            dialer.token.send_if_modified(|known| std::mem::replace(known, token.as_bytes().to_vec()) != *known);
        }
    }

    /// For a player's client: exchanges its token for one that the cluster's current key has signed, and goes on with that. Store the
    /// new token.
    pub async fn renew_token(&self) -> Result<Issued, Error> {
        self.adopt_token(TokenAsk::Renew).await
    }

    /// For a player's client: revokes all of the player's tokens and the recovery code, and goes on with a new token. Store it and the new
    /// code. A token that expires needs the current `recovery_code` as well.
    ///
    /// Draw `key` at random. If the answer is lost, `POST /v1/players/{name}/sign-out` with the same key and the old token repeats it.
    pub async fn sign_out_everywhere(&self, key: &str, recovery_code: Option<&str>) -> Result<Issued, Error> {
        self.adopt_token(TokenAsk::SignOut { key: key.to_owned(), recovery_code: recovery_code.map(str::to_owned) })
            .await
    }

    /// Like [`Client::sign_out_everywhere`], and removes the login with this id or provider, or all logins.
    pub async fn unlink(&self, login: Option<&str>, key: &str, recovery_code: Option<&str>) -> Result<Issued, Error> {
        let (login, recovery_code) = (login.map(str::to_owned), recovery_code.map(str::to_owned));
        self.adopt_token(TokenAsk::Unlink { login, key: key.to_owned(), recovery_code }).await
    }

    async fn adopt_token(&self, ask: TokenAsk) -> Result<Issued, Error> {
        let issued = self.ask_token(ask).await?;
        // Each link that is not idle watches the token.
        let links = self.inner.dialer.upgrade().map(|it| (it.welcomes.subscribe(), it.token.receiver_count()));
        self.set_token(&issued.token.parse().map_err(|_| mismatched_answer())?);
        // After a sign-out, the nodes refuse requests on the connections that have greeted with the old token.
        if let Some((mut welcomes, links)) = links {
            let all = *welcomes.borrow() + links as u64;
            let _ = timeout(REGREETING_TIMEOUT, welcomes.wait_for(|count| *count >= all)).await;
        }
        Ok(issued)
    }

    /// Asks one node after the other. Every such request is idempotent.
    pub(crate) async fn ask_token(&self, ask: TokenAsk) -> Result<Issued, Error> {
        let mut began = Stopwatch::start();
        let mut reason = Reason::NotConnected;
        for node in self.known_nodes().into_iter().cycle().take_while(|_| began.elapsed() < RETRY_PERIOD) {
            match self.ask_node(node.id, RequestBody::Token(Box::new(ask.clone())), ATTEMPT_TIMEOUT).await {
                Ok(AnswerBody::Token(answer)) => {
                    return match *answer {
                        TokenAnswer::Issued(issued) => Ok(issued),
                        TokenAnswer::NotLinked => Err(Error::NotLinked),
                        TokenAnswer::LinkedElsewhere => Err(Error::LinkedElsewhere),
                        TokenAnswer::Rejected(rejection) => Err(Error::ActionRejected(rejection, None)),
                    };
                }
                Ok(AnswerBody::Refused(Refusal::NotAllowed { reason })) => {
                    return Err(Error::NotAllowed { reason });
                }
                Ok(AnswerBody::Refused(Refusal::Invalid { reason })) => return Err(Error::Invalid { reason }),
                Err(too_old @ Unanswered::TooOld) => {
                    return Err(Error::Invalid { reason: format!("{}: {too_old}", node.id) });
                }
                Ok(_) => reason = Reason::Timeout,
                Err(Unanswered::Unreachable(_)) => {}
            }
            sleep(RETRY_PAUSE).await;
        }
        Err(Error::Unavailable {
            applied: Applied::Unknown,
            reason,
            missing: Vec::new(),
            retry_after_ms: 1_000,
            unmet: None,
        })
    }
}

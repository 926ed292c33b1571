//! Answers the node's requests on behalf of its QUIC clients.

use super::credentials::{self, SignOut, Unlink};
use super::{Accounts, logins};
use crate::cluster::tap::{MAX_RUNNING_REQUESTS, NodeCall, Unconfirmed};
use crate::protocol::problem::{Kind, Problem};
use auth::{Subject, Verified};
use axum::http::StatusCode;
use futures_util::StreamExt;
use settings::ReloadableSettings;
use std::sync::Arc;
use tokio::sync::{mpsc, watch};
use wire::accounts::{TokenAnswer, TokenAsk};
use wire::{AnswerBody, Refusal};

pub async fn serve(
    accounts: Arc<Accounts>,
    mut calls: mpsc::Receiver<NodeCall>,
    mut settings: watch::Receiver<ReloadableSettings>,
) {
    // Players and their tokens over QUIC are subject to the stored settings too.
    if settings.wait_for(|settings| !settings.awaits_stored).await.is_err() {
        return;
    }
    futures_util::stream::poll_fn(|cx| calls.poll_recv(cx))
        .for_each_concurrent(MAX_RUNNING_REQUESTS, |call| answer(&accounts, call))
        .await;
}

/// The connection that waits for the answer may have closed meanwhile.
async fn answer(accounts: &Accounts, call: NodeCall) {
    match call {
        NodeCall::CheckAccount(account, done) => {
            _ = done.send(accounts.auth.births.check(account).await.map_err(|problem| unconfirmed(&problem)));
        }
        NodeCall::Token(request, done) => {
            let answer = token(accounts, &request.0, request.1).await;
            _ =
                done.send(answer.map_or_else(
                    |problem| AnswerBody::Refused(refusal(&problem)),
                    |it| AnswerBody::Token(Box::new(it)),
                ));
        }
    }
}

async fn token(accounts: &Accounts, caller: &Verified, ask: TokenAsk) -> Result<TokenAnswer, Problem> {
    match (ask, &caller.subject) {
        (TokenAsk::Login { external_id, first }, _) => logins::for_service(accounts, caller, &external_id, first).await,
        (TokenAsk::Renew, &Subject::Player(player)) => {
            accounts.limits.charge_commands(player, 1)?;
            credentials::renew(accounts, player, caller).await.map(TokenAnswer::Issued)
        }
        (TokenAsk::SignOut { key, recovery_code }, &Subject::Player(player)) => {
            let (recovery_code, unlink) = (recovery_code.as_deref(), Unlink::Nothing);
            let asked = SignOut { token: caller, key: &key, recovery_code, unlink };
            credentials::sign_out(accounts, player, asked).await.map(TokenAnswer::Issued)
        }
        (TokenAsk::Unlink { login, key, recovery_code }, &Subject::Player(player)) => {
            let (recovery_code, unlink) = (recovery_code.as_deref(), login.as_deref().map_or(Unlink::All, Unlink::One));
            let asked = SignOut { token: caller, key: &key, recovery_code, unlink };
            credentials::sign_out(accounts, player, asked).await.map(TokenAnswer::Issued)
        }
        (TokenAsk::Renew | TokenAsk::SignOut { .. } | TokenAsk::Unlink { .. }, _) => Err(Problem::new(
            Kind::NotAllowed,
            "only a player's token is renewed here: `icefarm cluster token` makes the others",
        )),
    }
}

fn unconfirmed(problem: &Problem) -> Unconfirmed {
    let kind = if problem.status().is_server_error() { Unconfirmed::Unavailable } else { Unconfirmed::Lost };
    kind(problem.details().sentence())
}

fn refusal(problem: &Problem) -> Refusal {
    let reason = problem.details().sentence();
    match problem.status() {
        StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => Refusal::NotAllowed { reason },
        StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE => Refusal::Overloaded { retry_after_ms: 100 },
        _ => Refusal::Invalid { reason },
    }
}

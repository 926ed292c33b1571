//! An account's logins: finding the player who has an identity, and removing logins.

use super::{AccountInfo, Service};
use crate::error::Error;
use actions::{AccessChange, Action, BindingId, Link, Note};
use auth::identity::{self, STUDIO};
use world::{AccountStatus, LoginId, PlayerName, Standing};

/// An external identity by which a player enters.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Login {
    /// Names the login. It does not reveal the identity.
    pub id: LoginId,
    /// The provider's name; `studio` for an external id.
    pub provider: String,
}

impl Login {
    /// The logins among `links` that still work.
    pub(super) fn list(links: Vec<Link>, standing: &Standing) -> Vec<Self> {
        let logins = links.into_iter().map(|link| Self { id: link.id.login(), provider: link.provider });
        logins.filter(|login| standing.pending_removal().is_none_or(|removal| !removal.covers(login.id))).collect()
    }
}

impl Service {
    /// A player's logins, the oldest first. Unlike [`Service::account`], it does not ask every shard.
    pub async fn logins(&self, player: PlayerName) -> Result<Vec<Login>, Error> {
        let (standing, (_, links)) = tokio::try_join!(self.standing(player), self.profile(player))?;
        Ok(Login::list(links, &standing))
    }

    /// The account that has this id at the studio. The audit log records the search.
    pub async fn find_external_id(&self, external_id: &str) -> Result<Option<AccountInfo>, Error> {
        self.find_subject(STUDIO, external_id).await
    }

    /// Like [`Service::find_external_id`], for the `sub` of an ID token from the `OpenID` Connect provider with this `issuer`.
    pub async fn find_subject(&self, issuer: &str, subject: &str) -> Result<Option<AccountInfo>, Error> {
        let Some(player) = self.holder_of(issuer, subject).await? else { return Ok(None) };
        self.find(player).await
    }

    /// Like [`Service::account`], but the audit log records it.
    pub async fn find(&self, player: PlayerName) -> Result<Option<AccountInfo>, Error> {
        let account = self.account(player).await?;
        if account.is_some() {
            self.act(Action::Note(Note { verb: "find".to_owned(), detail: String::new(), player: Some(player) }))
                .await?;
        }
        Ok(account)
    }

    /// The player whose account has an identity, or whose deleted account keeps it banned.
    #[doc(hidden)]
    pub async fn holder_of(&self, issuer: &str, subject: &str) -> Result<Option<PlayerName>, Error> {
        let id = BindingId::Identity(identity::hash(issuer, subject));
        let Some(player) = self.binding(id).await?.map(|binding| binding.player) else { return Ok(None) };

        let (standing, (_, links)) = tokio::try_join!(self.standing(player), self.profile(player))?;
        let is_listed = Login::list(links, &standing).iter().any(|login| login.id == id.login());
        Ok((is_listed || standing.terms.keeps_ban).then_some(player))
    }

    /// Removes one of a player's logins or all, and revokes all of the player's tokens and the recovery code.
    pub async fn unlink(&self, player: PlayerName, login: Option<LoginId>) -> Result<AccountStatus, Error> {
        Ok(self.change_access(AccessChange::Unlink(player, login)).await?.status)
    }

    /// The login of `player` that `typed` means: its id, its provider's name, or the external id. [`Error::Invalid`] lists the choices.
    pub async fn choose_login(&self, player: PlayerName, typed: &str) -> Result<LoginId, Error> {
        let (standing, (_, links)) = tokio::try_join!(self.standing(player), self.profile(player))?;
        let (external, word) = (BindingId::Identity(identity::hash(STUDIO, typed)), typed.trim().to_lowercase());
        let is_meant = |link: &&Link| {
            link.id == external || link.id.login().to_string() == word || link.provider.to_lowercase() == word
        };

        let trouble = match links.iter().filter(is_meant).collect::<Vec<_>>()[..] {
            [only] => return Ok(only.id.login()),
            [] => match standing.terms.removal.and_then(|removal| removal.login) {
                // An interrupted command is being repeated.
                Some(last) if last == external.login() || last.to_string() == word => return Ok(last),
                Some(_) | None => "no login",
            },
            _ => "several logins",
        };
        let all: Vec<String> = links.iter().map(|link| format!("{} ({})", link.id.login(), link.provider)).collect();
        let choices =
            if all.is_empty() { "it has none at all".to_owned() } else { format!("name one of {}", all.join(", ")) };
        Err(Error::Invalid { reason: format!("the account of {player} has {trouble} like {typed:?}: {choices}") })
    }
}

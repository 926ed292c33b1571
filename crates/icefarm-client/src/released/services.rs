//! The calls of a studio's server, and the queries of the history.

use super::actions::{AccessChange, Action, ActionOutcome, KeyedCommand};
use super::convert::{self, forward, mirror};
use super::errors::{ActionError, Error, HistoryError};
use actions::{Actor, Binding, BindingId, Link};
use auth::SignedToken;
use client::{AccountInfo, AuditEntry, AuditQuery, Export, Keyed};
use paxos::NodeId;
use wire::Receipt;
use wire::accounts::Issued;
use wire::history::{
    Audience, Board, Cursor, EventFilter, EventPage, EventQuery, FeedEvent, PageStart, Ranking, RankingQuery,
};
use world::{Account, AccountStatus, Acorns, FieldId, PlayerName, Rect, Standing, TokenId};

/// Wraps [`client::Service`].
#[derive(Clone, Debug)]
pub struct Service(pub(super) client::Service);

impl Service {
    forward! {
        async fn audit(&self, query: AuditQuery) -> Result<Vec<AuditEntry>, Error>;
        async fn account(&self, name: PlayerName) -> Result<Option<AccountInfo>, Error>;
        async fn export(&self, name: PlayerName) -> Result<Option<Export>, Error>;
        async fn standing(&self, name: PlayerName) -> Result<Standing, Error>;
        async fn profile(&self, name: PlayerName) -> Result<(Option<Account>, Vec<Link>), Error>;
        async fn grant(&self, player: PlayerName, acorns: Acorns, key: &str) -> Result<Keyed, ActionError>;
        async fn charge(&self, player: PlayerName, acorns: Acorns, key: &str) -> Result<Keyed, ActionError>;
        async fn take(&self, field: FieldId, version: Option<u32>, key: &str) -> Result<Keyed, ActionError>;
        async fn spoil(&self, field: FieldId, version: Option<u32>, key: &str) -> Result<Keyed, ActionError>;
        async fn ban(&self, player: PlayerName) -> Result<AccountStatus, ActionError>;
        async fn unban(&self, player: PlayerName) -> Result<AccountStatus, ActionError>;
        async fn revoke(&self, player: PlayerName) -> Result<AccountStatus, ActionError>;
        async fn delete(&self, player: PlayerName) -> Result<AccountStatus, ActionError>;
        async fn revoke_token(&self, token: TokenId) -> Result<(), ActionError>;
        async fn login(&self, external_id: &str) -> Result<Issued, ActionError>;
        async fn login_or_register(&self, external_id: &str, name: &str) -> Result<Issued, ActionError>;
        async fn link(&self, external_id: &str, token: &str, recovery_code: Option<&str>) -> Result<Issued, ActionError>;
        async fn bind(&self, id: BindingId, binding: Binding) -> Result<Binding, Error>;
        async fn binding(&self, id: BindingId) -> Result<Option<Binding>, Error>;
    }

    #[must_use]
    pub fn because(self, reason: &str) -> Self {
        Self(self.0.because(reason))
    }

    #[must_use]
    pub fn on_behalf_of(self, token: SignedToken) -> Self {
        Self(self.0.on_behalf_of(token))
    }

    #[must_use]
    pub fn naming(self, actor: Actor) -> Self {
        Self(self.0.naming(actor))
    }

    pub async fn keyed(&self, command: KeyedCommand, key: &str) -> Result<Keyed, ActionError> {
        convert::result(self.0.keyed(command.into(), key).await)
    }

    pub async fn change_access(&self, change: AccessChange) -> Result<Standing, ActionError> {
        convert::result(self.0.change_access(change.into()).await)
    }

    pub async fn act(&self, action: Action) -> Result<ActionOutcome, ActionError> {
        convert::result(self.0.act(action.into()).await)
    }

    pub async fn act_with_key(
        &self,
        action: Action,
        key: String,
    ) -> Result<(ActionOutcome, bool, Receipt), ActionError> {
        convert::result(self.0.act_with_key(action.into(), key).await)
    }
}

mirror! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
    pub enum Period <-> wire::history::Period {
        AllTime,
        ThisWeek,
    }
}

/// Wraps [`client::History`].
#[derive(Clone, Debug)]
pub struct History(pub(super) client::History);

impl History {
    forward! {
        async fn events(&self, filter: EventFilter, start: PageStart, limit: u32) -> Result<EventPage, HistoryError>;
        async fn end(&self) -> Result<Cursor, HistoryError>;
        async fn inbox(&self, player: PlayerName, before: Option<Cursor>, limit: u32) -> Result<EventPage, HistoryError>;
        async fn area(&self, area: Rect, before: Option<Cursor>, limit: u32) -> Result<EventPage, HistoryError>;
        async fn ranking(&self, query: RankingQuery) -> Result<Ranking, HistoryError>;
        async fn page(&self, query: EventQuery) -> Result<EventPage, HistoryError>;
    }

    pub async fn top(&self, board: Board, period: Period, limit: u32) -> Result<Ranking, HistoryError> {
        convert::result(self.0.top(board, period.into(), limit).await)
    }

    pub async fn around(
        &self,
        player: PlayerName,
        board: Board,
        period: Period,
        limit: u32,
    ) -> Result<Ranking, HistoryError> {
        convert::result(self.0.around(player, board, period.into(), limit).await)
    }

    #[must_use]
    pub fn synced(self) -> Self {
        Self(self.0.synced())
    }

    #[must_use]
    pub fn on_behalf_of(self, audience: Audience, node: Option<NodeId>) -> Self {
        Self(self.0.on_behalf_of(audience, node))
    }

    pub fn follow(&self, filter: EventFilter, start: PageStart) -> Subscription {
        Subscription(self.0.follow(filter, start))
    }
}

/// Wraps [`client::Subscription`].
#[derive(Debug)]
pub struct Subscription(pub(super) client::Subscription);

impl Subscription {
    pub async fn next(&mut self) -> Result<FeedEvent, HistoryError> {
        Ok(self.0.next().await?)
    }
}

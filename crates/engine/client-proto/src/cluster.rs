//! A cluster as a protocol of several reads and writes sees it. The SDK implements [`Cluster`] with the network, and the simulator with
//! virtual time, so such a protocol runs unchanged in both.

use crate::api::{Failure, Given, Read, Success};
use actions::{Acted, Action, ActionOutcome, ActionRequest, Actor, Binding, BindingId, Link};
use std::pin::Pin;
use wire::records::{RecordQuery, RecordReply};
use wire::{Envelope, Level, Receipt, RequestNo};
use world::{Account, Change, Command, FieldPart, Outcome, PlayerName, Standing};

/// The result of one operation, after all of the client's retries.
pub type Answered<'a, T> = Pin<Box<dyn Future<Output = Result<T, Failure>> + Send + 'a>>;

/// A client of a cluster.
pub trait Cluster: Sync {
    /// Reads at this level.
    fn read(&self, read: Read, level: Level) -> Answered<'_, Success>;

    /// Writes, perhaps under a given number. The write may still take effect after it has failed with an unknown outcome, and after its
    /// future was dropped.
    fn write(&self, envelope: Envelope, given: Option<(RequestNo, Given)>) -> Answered<'_, Success>;

    /// A strong read of a registered player's account, which works at every feature level.
    fn account(&self, player: PlayerName) -> Answered<'_, Option<Account>>;

    /// Random bits, which need not be secret.
    fn random(&self) -> u64;
}

impl dyn Cluster + '_ {
    /// Submits a player's command. Returns its outcome, and the receipts of the shards that took part.
    pub async fn submit(
        &self,
        player: PlayerName,
        command: Command,
        given: Option<(RequestNo, Given)>,
    ) -> Result<(Outcome, Vec<Receipt>), Failure> {
        match self.write(Envelope::unnumbered(player, command), given).await? {
            Success::Command { outcome, receipt } => Ok((outcome, vec![receipt])),
            Success::Settled { outcome, receipts } => Ok((outcome, receipts)),
            _ => Err(mismatched_answer()),
        }
    }

    /// Takes an action under a random key.
    pub async fn try_act(&self, action: Action) -> Result<Acted, Failure> {
        let key = format!("{:016x}{:016x}", self.random(), self.random());
        let request = ActionRequest { action, key, actor: Actor::default(), reason: String::new() };
        let Success::Acted(acted, _) = self.write(request.into(), None).await? else { return Err(mismatched_answer()) };
        Ok(*acted)
    }

    /// Takes an action that the world has no reason to reject.
    pub async fn act(&self, action: Action) -> Result<ActionOutcome, Failure> {
        self.try_act(action).await?.outcome.map_err(|rejection| Failure::Invalid { reason: rejection.to_string() })
    }

    /// Binds `id` unless it is bound, and returns the binding in force.
    pub async fn bind(&self, id: BindingId, binding: Binding) -> Result<Binding, Failure> {
        let outcome = self.act(Action::Bind(id, binding)).await?;
        if let ActionOutcome::Bound(first) = outcome { Ok(first) } else { Err(mismatched_answer()) }
    }

    /// Whom `id` belongs to.
    pub async fn binding(&self, id: BindingId) -> Result<Option<Binding>, Failure> {
        let reply = self.record(RecordQuery::Binding(id)).await?;
        if let RecordReply::Binding(binding) = reply { Ok(binding) } else { Err(mismatched_answer()) }
    }

    /// A player's account, if there ever was one, and its external identities.
    pub async fn profile(&self, player: PlayerName) -> Result<(Option<Account>, Vec<Link>), Failure> {
        let reply = self.record(RecordQuery::Profile(player)).await?;
        if let RecordReply::Profile(account, links) = reply { Ok((account, links)) } else { Err(mismatched_answer()) }
    }

    /// A player's entry in the access list.
    pub async fn standing(&self, player: PlayerName) -> Result<Standing, Failure> {
        let reply = self.record(RecordQuery::Standing(player)).await?;
        if let RecordReply::Standing(standing) = reply { Ok(standing) } else { Err(mismatched_answer()) }
    }

    /// Whether `player` is registered, and not deleted.
    pub async fn is_player(&self, player: PlayerName, level: Level) -> Result<bool, Failure> {
        let success = self.read(Read::Wallet(player), level).await?;
        if let Success::Wallet { player, .. } = success { Ok(player.is_some()) } else { Err(mismatched_answer()) }
    }

    /// The name to which `change` gives a field, if no player has ever had it. The field's shard cannot know that, and checks only
    /// for a deletion.
    pub async fn unknown_recipient(&self, change: &Change) -> Result<Option<PlayerName>, Failure> {
        let Some(name) = change.field.as_ref().and_then(FieldPart::recipient) else { return Ok(None) };
        Ok(self.account(name).await?.is_none().then_some(name))
    }

    /// A strong read of a record.
    pub async fn record(&self, query: RecordQuery) -> Result<RecordReply, Failure> {
        let success = self.read(Read::Record(query), Level::Strong).await?;
        if let Success::Record(record, _) = success { Ok(*record) } else { Err(mismatched_answer()) }
    }
}

/// The failure for an answer that does not fit the request.
pub fn mismatched_answer() -> Failure {
    Failure::Invalid { reason: "a node's answer does not match the question: use builds of the same version".into() }
}

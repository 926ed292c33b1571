//! Reads an account's status, and everything that the world holds about a player.

use super::{AuditEntry, Login, Omission, PlayerHistory, Service};
use crate::Redaction;
use crate::client::ReadOptions;
use crate::error::Error;
use crate::history::History;
use crate::player::{ProgressReport, mismatched_answer};
use actions::journal::{JournalFilter, MAX_PAGE};
use actions::{Action, Link, Note};
use futures_util::{StreamExt, TryStreamExt, stream};
use std::collections::BTreeSet;
use wire::records::{RecordQuery, RecordReply};
use world::channel::{ChannelAddress, ChannelHolder, ChannelKind, Line};
use world::document::{Reader, Selection};
use world::grid::CHUNK;
use world::rules::logic::HolderKind;
use world::{
    Account, AccountStatus, Acorns, ChunkId, Document, FieldView, Millis, PlayerName, Rect, Rejection, Standing, Timer,
    Trade,
};

/// How many chunks or standings are read at a time.
const CONCURRENT_READS: usize = 16;

/// A player's account.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct AccountInfo {
    /// The player.
    pub name: PlayerName,
    /// Whether the player may play.
    pub status: AccountStatus,
    /// The acorns in the wallet.
    pub acorns: Acorns,
    /// The acorns on their way to the wallet.
    pub pending: Acorns,
    /// The number of the player's fields.
    pub fields: u64,
    /// The providers of the player's external identities; `studio` for an external id.
    pub logins: Vec<String>,
    /// The same identities, each with its id.
    pub identities: Vec<Login>,
    /// Whether the player is banned. A deleted account keeps its ban, which keeps its logins out.
    pub is_banned: bool,
    /// When the ban ends by itself, in the world's time.
    pub banned_until: Option<Millis>,
    /// When the deletion that the player has asked for begins.
    pub deletion_due: Option<Millis>,
}

/// Everything that the world holds about a player. It is no snapshot: a player who plays meanwhile may change it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Export {
    /// The account.
    pub account: AccountInfo,
    /// The player's fields.
    pub fields: Vec<FieldView>,
    /// The player's open trades, and the last ones that have ended.
    pub trades: Vec<Trade>,
    /// The player's level, orders, camps and blocked names.
    pub progress: ProgressReport,
    /// The audit log's entries about the player, the latest first, without actors' names, keys and reasons.
    pub actions: Vec<AuditEntry>,
    /// The player's events, cheers and scores, and what is missing of them.
    pub history: PlayerHistory,
    /// The documents on the player and on the player's fields. A player's own export lacks those that only services read.
    pub documents: Vec<Document>,
    /// The lines in the channels on the player, with the same exception. What the player has posted elsewhere is not among them.
    pub lines: Vec<(ChannelAddress, Line)>,
    /// The player's timers. A player's own export lacks them, because only services read timers.
    pub timers: Vec<Timer>,
}

impl Service {
    /// A player's account; `None` if nobody ever had this name.
    pub async fn account(&self, name: PlayerName) -> Result<Option<AccountInfo>, Error> {
        let summary = self.client.player_summary(name.as_str(), ReadOptions::strong());
        let ((account, links), standing, summary) = tokio::try_join!(self.profile(name), self.standing(name), summary)?;
        // An operator's program can claim land for a name without registering it.
        let exists = account.is_some() || summary.holdings.fields > 0 || standing != Standing::default();

        let identities = Login::list(links, &standing);
        Ok(exists.then(|| AccountInfo {
            name,
            status: standing.status,
            acorns: summary.player.map_or(Acorns::ZERO, |player| player.acorns),
            pending: summary.holdings.pending,
            fields: summary.holdings.fields,
            logins: identities.iter().map(|login| login.provider.clone()).collect(),
            identities,
            is_banned: standing.is_banned(),
            banned_until: standing.terms.ban_ends.map(|end| end.at),
            deletion_due: standing.terms.deletion.map(|due| due.at),
        }))
    }

    /// Everything about a player; `None` if nobody ever had this name. The audit log records the export.
    pub async fn export(&self, name: PlayerName) -> Result<Option<Export>, Error> {
        let mut export = self.export_unaudited(name, Reader::Service, &self.client.history()).await?;
        if let Some(export) = &mut export {
            Redaction(&self.deleted_players(export).await?).export(export);
            let note = Note { verb: "export".to_owned(), detail: String::new(), player: Some(name) };
            self.act(Action::Note(note)).await?;
        }
        Ok(export)
    }

    /// For a gateway, which records an export under its caller's name, and reads the history for that caller.
    #[doc(hidden)]
    pub async fn export_unaudited(
        &self,
        name: PlayerName,
        reader: Reader,
        history: &History,
    ) -> Result<Option<Export>, Error> {
        let Some(account) = self.account(name).await? else { return Ok(None) };
        let mut history = PlayerHistory::read(history, name).await;
        if account.status == AccountStatus::Banned {
            history.omissions.push(Omission::Banned);
        }

        let chunks = self.client.estate(name.as_str(), ReadOptions::strong()).await?.chunks;
        let chunks: Vec<ChunkId> = chunks.into_iter().map(|(chunk, _)| chunk).collect();
        let documents = self.documents_of(name, reader, &chunks).await?;
        let fields = stream::iter(chunks)
            .map(|chunk| self.fields_of(name, chunk))
            .buffered(CONCURRENT_READS)
            .try_concat()
            .await?;
        let player = self.client.player(name.as_str())?;
        let ((trades, _), progress) = tokio::try_join!(player.trades(), player.progress())?;

        let actions = self.actions_of(name).await?;
        let lines = self.lines_of(name, reader).await?;
        let timers = self.timers_of(name, reader).await?;
        Ok(Some(Export { account, fields, trades, progress, actions, history, documents, lines, timers }))
    }

    async fn timers_of(&self, name: PlayerName, reader: Reader) -> Result<Vec<Timer>, Error> {
        if reader != Reader::Service {
            return Ok(Vec::new());
        }
        match self.timers(name).await {
            // The cluster is below feature level 7.
            Err(Error::Invalid { .. }) => Ok(Vec::new()),
            result => result,
        }
    }

    /// The deleted ones among the players that an export names.
    async fn deleted_players(&self, export: &Export) -> Result<BTreeSet<PlayerName>, Error> {
        let mut names: BTreeSet<_> = export.progress.blocked.iter().copied().collect();
        let events = || export.history.events.iter().map(|it| &it.event);
        for event in events() {
            names.extend(
                [event.player, event.other, event.state.as_ref().and_then(|it| it.owner)].into_iter().flatten(),
            );
        }
        for Trade { offer, .. } in events().filter_map(|event| event.trade.as_deref()).chain(&export.trades) {
            names.extend([offer.id.by, offer.with]);
        }

        let reads = stream::iter(names.clone()).map(|name| self.standing(name));
        let standings: Vec<Standing> = reads.buffered(CONCURRENT_READS).try_collect().await?;
        Ok(names.into_iter().zip(standings).filter(|(_, it)| it.status.is_deleted()).map(|(name, _)| name).collect())
    }

    async fn actions_of(&self, name: PlayerName) -> Result<Vec<AuditEntry>, Error> {
        let (mut actions, mut before) = (Vec::new(), None);
        loop {
            let page =
                self.journals(JournalFilter { before, player: Some(name), limit: MAX_PAGE, redacted: true }).await?;
            before = page.get(MAX_PAGE as usize - 1).map(|last| last.id);

            // Redaction leaves nothing of a change without acorns.
            actions.extend(page.into_iter().filter(|entry| entry.verb != "change" || !entry.detail.is_empty()));
            if before.is_none() {
                return Ok(actions);
            }
        }
    }

    async fn documents_of(&self, name: PlayerName, reader: Reader, chunks: &[ChunkId]) -> Result<Vec<Document>, Error> {
        let rules = self.client.rules();
        let has = |kind| rules.mechanics.logic.has_collections_on(kind);
        let mut selections = Vec::from_iter(has(HolderKind::Player).then_some(Selection::Player(name)));
        if has(HolderKind::Field) {
            selections.extend(chunks.iter().map(|chunk| Selection::Estate(name, *chunk)));
        }

        let reads = stream::iter(selections).map(|selection| self.client.documents(selection, reader));
        reads.buffered(CONCURRENT_READS).try_concat().await
    }

    async fn lines_of(&self, name: PlayerName, reader: Reader) -> Result<Vec<(ChannelAddress, Line)>, Error> {
        let rules = self.client.rules();
        let mut lines = Vec::new();
        for declared in rules.mechanics.logic.channels.iter().filter(|channel| channel.on == ChannelKind::Player) {
            let channel = ChannelAddress { name: declared.name, holder: ChannelHolder::Player(name) };
            match self.client.lines(channel, 0, reader, ReadOptions::strong()).await {
                Ok(read) => lines.extend(read.lines.lines.into_iter().map(|line| (channel, line))),
                Err(Error::Rejected(Rejection::ChannelForbidden { .. }, _)) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(lines)
    }

    async fn fields_of(&self, name: PlayerName, chunk: ChunkId) -> Result<Vec<FieldView>, Error> {
        let corner = chunk.field(0).expect("the first field of a chunk is on the grid");
        let rect = Rect::new(corner, CHUNK, CHUNK).expect("the grid is a whole number of chunks");
        let mut fields = self.client.view(rect, ReadOptions::strong()).await?.fields;
        fields.retain(|field| field.owner == Some(name));
        Ok(fields)
    }

    /// A player's entry in the access list.
    #[doc(hidden)]
    pub async fn standing(&self, name: PlayerName) -> Result<Standing, Error> {
        let RecordReply::Standing(standing) = self.record(RecordQuery::Standing(name)).await? else {
            return Err(mismatched_answer());
        };
        Ok(standing)
    }

    /// A player's account, if there ever was one, and its external identities.
    #[doc(hidden)]
    pub async fn profile(&self, name: PlayerName) -> Result<(Option<Account>, Vec<Link>), Error> {
        let RecordReply::Profile(account, links) = self.record(RecordQuery::Profile(name)).await? else {
            return Err(mismatched_answer());
        };
        Ok((account, links))
    }
}

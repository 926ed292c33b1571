//! Reads documents and sends changes, as anybody, as a player or as a service.

use crate::client::{Client, Consistency, ReadOptions};
use crate::error::Error;
use crate::player::{Player, Reply, mismatched_answer};
use crate::service::{Service, random_key};
use actions::{Action, ActionOutcome, ActionRejection};
use client_proto::{Cluster, Read, SlaResult, Success};
use wire::Receipt;
use wire::records::{RecordQuery, RecordReply};
use world::document::{Reader, Selection};
use world::{Change, Changed, CollectionName, Command, Document, Holder, Outcome, PlayerName, Rejection, counters};

/// The result of reading a document.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct DocumentRead {
    /// The document, if there is one.
    pub document: Option<Document>,
    /// How fresh this is, and where it comes from.
    pub receipt: Receipt,
    /// The rank that a read under an SLA has met.
    pub sla: Option<SlaResult>,
}

/// A change that has taken effect.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ChangeReply {
    /// What it has done.
    pub changed: Changed,
    /// Whether an earlier request with a service's key had done it.
    pub repeated: bool,
    /// Where it was decided: the player's shard first.
    pub receipts: Vec<Receipt>,
}

impl TryFrom<Reply> for ChangeReply {
    type Error = Error;

    fn try_from(reply: Reply) -> Result<Self, Error> {
        let Outcome::Changed(changed) = reply.outcome else { return Err(mismatched_answer()) };
        Ok(Self { changed: *changed, repeated: false, receipts: reply.receipts })
    }
}

/// These methods need feature level 4.
impl Client {
    /// Reads a document with the rights of `reader`, which the client's token must have.
    pub async fn document(
        &self,
        holder: impl Into<Holder>,
        collection: CollectionName,
        reader: Reader,
        consistency: impl Into<Consistency>,
    ) -> Result<DocumentRead, Error> {
        let query = RecordQuery::Documents(Selection::One(holder.into(), collection), reader);
        let (success, details) = self.read_with(Read::Record(query), consistency.into()).await?;

        let (mut documents, receipt) = documents_of(success)?;
        Ok(DocumentRead { document: documents.pop(), receipt, sla: details.sla.map(|sla| *sla) })
    }

    /// The counter for which the rules have rejected a `change` of `player`. A rejection names only the collection, so this may read the
    /// document again, and finds nothing if the counter has recovered meanwhile.
    #[doc(hidden)]
    pub async fn rejected_counter(&self, player: PlayerName, change: &Change, error: &Error) -> Option<String> {
        let Error::Rejected(Rejection::OutOfRange { collection } | Rejection::NotAnInteger { collection }, _) = *error
        else {
            return None;
        };
        let own = change.documents.iter().map(|edit| (Some(Holder::Player(player)), edit));
        let second = change.edits().skip(change.documents.len()).map(|edit| (change.second_holder(), edit));

        for (holder, edit) in
            own.chain(second).filter(|(_, edit)| edit.collection == collection && edit.has_additions())
        {
            let document = self.documents(Selection::One(holder?, collection), Reader::Service).await.ok()?.pop();
            if let Some(member) = counters::failing_member(document.and_then(|it| it.value).as_ref(), &edit.add) {
                return Some(member.to_owned());
            }
        }
        None
    }

    /// A strong read of several documents.
    pub(crate) async fn documents(&self, selection: Selection, reader: Reader) -> Result<Vec<Document>, Error> {
        let read = Read::Record(RecordQuery::Documents(selection, reader));
        Ok(documents_of(self.read(read, ReadOptions::strong()).await?)?.0)
    }
}

impl Player {
    /// Changes the player's own documents, or those of a field that the player owns. It takes effect at most once.
    ///
    /// ```no_run
    /// # use world::{Change, Edit, FieldId, Json};
    /// # async fn write(player: client::Player, field: FieldId) -> Result<(), Box<dyn std::error::Error>> {
    /// let sign = Edit::write("sign".parse()?, Json::parse(r#""Keep out""#)?);
    /// player.edit(Change::on(field, sign)).await?;
    /// # Ok(())
    /// # }
    /// ```
    pub async fn edit(&self, change: Change) -> Result<ChangeReply, Error> {
        let command = Command::Edit(Box::new(change));
        // A command that is too long would not fit into a frame.
        if let Some(reason) = command.defect() {
            return Err(Error::Invalid { reason });
        }
        self.submit(command).await?.try_into()
    }
}

impl Service {
    /// Changes a player and at most one other holder atomically, or with `None` a field or a key alone. It takes effect once for `key`
    /// and its first holder; without a key, every call of this method is a new change.
    ///
    /// The rules' objection is an [`Error::Rejected`]; after a [transient](world::Rejection::is_transient) one, use the key again.
    pub async fn change(
        &self,
        player: impl Into<Option<PlayerName>>,
        change: Change,
        key: impl Into<Option<&str>>,
    ) -> Result<ChangeReply, Error> {
        let key = key.into().map_or_else(random_key, |key| Ok(key.to_owned()))?;
        if let Some(player) = <dyn Cluster>::unknown_recipient(self.client(), &change).await? {
            return Err(Error::Rejected(Rejection::NoSuchPlayer { player }, Vec::new()));
        }

        let action = Action::Change(player.into(), Box::new(change));
        let (acted, receipt) = match self.send(action, key).await? {
            Success::Acted(acted, receipt) => (acted, receipt),
            Success::Settled { outcome, receipts } => {
                return Reply::new(outcome, receipts, wire::CheerCounts::NONE)?.try_into();
            }
            _ => return Err(mismatched_answer()),
        };

        match acted.outcome {
            Ok(ActionOutcome::Changed(changed)) => {
                Ok(ChangeReply { changed: *changed, repeated: acted.repeated, receipts: vec![receipt] })
            }
            Ok(_) => Err(mismatched_answer()),
            Err(ActionRejection::Change(rejection)) => Err(Error::Rejected(rejection, vec![receipt])),
            Err(rejection) => Err(Error::ActionRejected(rejection, Some(receipt))),
        }
    }
}

fn documents_of(success: Success) -> Result<(Vec<Document>, Receipt), Error> {
    let Success::Record(record, receipt) = success else { return Err(mismatched_answer()) };
    match *record {
        RecordReply::Documents(documents) => Ok((documents, receipt)),
        RecordReply::Rejected(rejection) => Err(Error::Rejected(rejection, vec![receipt])),
        _ => Err(mismatched_answer()),
    }
}

//! The functions, constants, fields, variants and traits that came with the release. This code is only type-checked.

use icefarm_client::api::documents::{
    Boost, Change, CollectionName, Document, DocumentKey, DocumentPage, DocumentRead, Edit, FieldPart,
    FollowedDocument, Holder, KeyHash, OtherPart, Reader,
};
use icefarm_client::api::{
    Acorns, ActionRejection, ChunkId, Client, Consistency, Error, Estate, FieldId, Issued, NodeState, PlayerName,
    Rejection, Service,
};
use std::fmt::{Debug, Display};
use std::hash::Hash;
use std::iter::Sum;
use std::str::FromStr;

fn any<T>() -> T {
    unreachable!("nothing in this module runs")
}

async fn functions() {
    let _: Acorns = Acorns::plus(any::<Acorns>(), any::<Acorns>());
    let _: Acorns = Acorns::minus(any::<Acorns>(), any::<Acorns>());
    let _: Boost = Boost::MAX;
    let _: bool = Boost::is_empty(any::<&Boost>());
    let _: Change = Change::on(any::<Holder>(), any::<Edit>());
    let _: Change = Change::on(any::<PlayerName>(), any::<Edit>());
    let _: Change = Change::on(any::<FieldId>(), any::<Edit>());
    let _: Change = Change::on(any::<DocumentKey>(), any::<Edit>());
    let _: Change = Change::with_key(any::<Change>(), any::<DocumentKey>(), any::<Vec<Edit>>());
    let _: Change = Change::with_player(any::<Change>(), any::<PlayerName>(), any::<Vec<Edit>>());
    let _: Option<DocumentKey> = Document::key(any::<&Document>());
    let _: &[PlayerName] = Document::readers(any::<&Document>());
    let _: &str = DocumentKey::as_str(any::<&DocumentKey>());
    let _: Edit = Edit::readable_by(any::<Edit>(), any::<Vec<PlayerName>>());
    let _: Result<DocumentRead, Error> = FollowedDocument::next(any::<&mut FollowedDocument>()).await;
    let _: KeyHash = KeyHash::of(any::<&DocumentKey>());
    let _: KeyHash = KeyHash::first_in(KeyHash::bucket(any::<KeyHash>()));
    let _: usize = OtherPart::bytes(any::<&OtherPart>());
    let _: bool = Rejection::is_conflict(any::<&Rejection>());
    let _: Service = Service::reporting_first_outcomes(any::<Service>());
    let _: Result<Issued, Error> =
        Service::login_or_register_in(any::<&Service>(), any::<&str>(), any::<&str>(), any::<&str>()).await;

    let client = any::<&Client>();
    let key = any::<DocumentKey>();
    let collection = any::<CollectionName>();
    let _: Result<DocumentRead, Error> = client.document(key, collection, any::<Reader>(), any::<Consistency>()).await;
    let _: Result<DocumentPage, Error> =
        client.list_documents(collection, any::<Option<KeyHash>>(), any::<u32>()).await;
    let _: Result<FollowedDocument, Error> = client.follow_document(key, collection, any::<Reader>());
}

fn fields() {
    let Boost { ripening, harvest } = Boost { ripening: any::<u16>(), harvest: any::<u16>() };

    let _: Option<Box<OtherPart>> = any::<Change>().other;
    let _: Vec<Document> = any::<DocumentPage>().documents;
    let _: Option<KeyHash> = any::<DocumentPage>().next;
    let _: Option<Vec<PlayerName>> = any::<Edit>().readers;
    let _: Boost = any::<FieldPart>().boost;
    let _: Vec<Edit> = any::<OtherPart>().documents;

    // The types of these have no name in `api`.
    let holder = any::<OtherPart>().holder;
    let _: Option<DocumentKey> = holder.key();
    let _: Option<PlayerName> = holder.player();
    if let NodeState::Up(report) = any::<NodeState>() {
        let _: &String = &report.machine;
    }
}

fn variants() {
    if let Error::KeyUsed { rejection } = any::<Error>() {
        let _: Option<ActionRejection> = rejection;
    }

    match any::<Rejection>() {
        Rejection::BoostTooHigh { field, left } => {
            let _: FieldId = field;
            let _: Boost = left;
        }
        Rejection::PlayerSuspended { player } | Rejection::SamePlayer { player } => {
            let _: PlayerName = player;
        }
        Rejection::Unreached => {}
        _ => {}
    }
}

macro_rules! implements {
    ($($name:ty: $($bound:path),*;)*) => {$(
        const _: fn() = {
            fn check<T: $($bound +)*>() {}
            check::<$name>
        };
    )*};
}

implements! {
    Acorns: Sum;
    Boost: Clone, Copy, Debug, Default, Eq, PartialEq, Send, Sync;
    DocumentKey: Clone, Copy, Debug, Display, Eq, FromStr, Hash, Into<String>, Ord, PartialEq, PartialOrd, Send, Sync,
        TryFrom<String>;
    DocumentPage: Clone, Debug, Default, Eq, PartialEq, Send, Sync;
    Estate: FromIterator<(ChunkId, u16)>;
    FollowedDocument: Debug, Send, Sync;
    KeyHash: Clone, Copy, Debug, Default, Display, Eq, FromStr, Hash, Ord, PartialEq, PartialOrd, Send, Sync;
    OtherPart: Clone, Debug, Eq, PartialEq, Send, Sync;
}

//! A player at the limits, whose documents are as large as a world allows. The content of each follows from its place, so any of them
//! can be checked without a record of the writes.

use client::{Client, Error, MAX_LISTED_DOCUMENTS, Profile, ReadOptions};
use cluster_tests::{LONG, Operator, must, until};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::LazyLock;
use tokio::task::JoinSet;
use world::document::Reader;
use world::rules::logic::{MAX_FIELD_BYTES, MAX_PLAYER_BYTES};
use world::shared::MAX_READERS;
use world::{
    Acorns, Change, CollectionName, Document, DocumentKey, Edit, FieldId, FieldPart, Holder, Json, KeyHash, PlayerName,
};

pub const HOARDER: &str = "hoarder";

/// The most changes that a player may have under way.
const MAX_PENDING: usize = 256;
/// So many changes are sent at a time, which stays below what may wait in a shard.
const BATCH: usize = 32;
/// The side of a chunk.
const SIDE: u32 = 64;
/// What the model's collection takes of each holder's room.
const TAKEN: usize = 16;

/// Collections that share the room of one kind of holder.
struct Collections {
    on: &'static str,
    read: &'static str,
    count: usize,
    room: usize,
}

const OWN: Collections = Collections { on: "player", read: "owner", count: 2, room: MAX_PLAYER_BYTES };
const ON_FIELDS: Collections = Collections { on: "field", read: "public", count: 1, room: MAX_FIELD_BYTES };
/// Each has a list of readers. With five, the pending changes take 19 MB, which is more than any frame.
const SHARED: Collections = Collections { on: "key", read: "readers", count: 5, room: MAX_PLAYER_BYTES };

static READERS: LazyLock<Vec<PlayerName>> =
    LazyLock::new(|| (0..MAX_READERS).map(|nth| must(format!("reader-{nth:025}").parse())).collect());

impl Collections {
    fn of(holder: Holder) -> Self {
        match holder {
            Holder::Player(_) => OWN,
            Holder::Field(_) => ON_FIELDS,
            Holder::Key(_) => SHARED,
        }
    }

    fn names(&self) -> Vec<CollectionName> {
        (0..self.count).map(|nth| must(format!("hoard-{}-{nth}", self.on).parse())).collect()
    }

    fn max_bytes(&self) -> usize {
        (self.room - TAKEN) / self.count
    }
}

/// The entries of the world file's `collections` that the hoard needs.
pub fn collections() -> String {
    let entries = [OWN, ON_FIELDS, SHARED].into_iter().flat_map(|kind| {
        let Collections { on, read, .. } = kind;
        let rest = format!("on = '{on}', read = '{read}', write = 'service', max_bytes = {}", kind.max_bytes());
        kind.names().into_iter().map(move |name| format!("{{ name = '{name}', {rest} }}"))
    });
    entries.collect::<Vec<_>>().join(",\n")
}

pub struct Wallet {
    /// Without those in escrow.
    pub acorns: u64,
    pub shard: u64,
}

/// The hoarder's documents in one cluster.
pub struct Hoard(Operator);

impl Hoard {
    pub fn connect(profile: &Path) -> Self {
        Self(Operator::connect(must(Profile::load(profile))))
    }

    /// Fills the documents of the hoarder, who must be registered, and of every field of one chunk.
    pub fn fill(&self) {
        let service = self.0.client().service();
        until("the hoarder gets acorns", LONG, || {
            let acorns = Acorns(MAX_PENDING as u64);
            self.0.run(service.grant(hoarder(), acorns, HOARDER)).map_err(|error| error.to_string())
        });

        self.for_each_holder("the hoard is written", |client, holder| async move {
            let key = format!("hoard/{holder:?}");
            client.service().change(holder.player(), filling(holder), key.as_str()).await.map(|_| true)
        });
    }

    /// Begins as many changes as a player may, for keys in `buckets`, which must be out of reach of the hoarder's shard. Returns the keys.
    pub fn pile_up(profile: &Path, buckets: &RangeInclusive<u16>) -> BTreeSet<DocumentKey> {
        let keys = (0..u32::MAX).map(|nth| must(format!("pile-{nth}").parse::<DocumentKey>()));
        let keys: Vec<_> =
            keys.filter(|key| buckets.contains(&KeyHash::of(key).bucket().0)).take(MAX_PENDING).collect();

        for batch in keys.chunks(BATCH) {
            // No answer comes, and a client would send its changes again and again. So each batch has a client of its own.
            Self::connect(profile).begin(batch);
        }
        keys.into_iter().collect()
    }

    /// Each change charges an acorn, so the escrow shows how many have begun.
    fn begin(&self, keys: &[DocumentKey]) {
        let wanted = self.wallet().acorns - keys.len() as u64;
        let send = |key: &DocumentKey| {
            let service = self.0.client().service();
            let mut change = filling((*key).into());
            change.charge = Acorns(1);
            let key = key.to_string();
            async move { service.change(hoarder(), change, key.as_str()).await }
        };

        let mut requests = JoinSet::new();
        until("the changes are under way", LONG, || {
            // Requests time out if the shard elects a leader meanwhile.
            while requests.try_join_next().is_some() {}
            if requests.is_empty() {
                requests = self.0.run(async { keys.iter().map(send).collect() });
            }

            match self.wallet().acorns {
                acorns if acorns == wanted => Ok(()),
                acorns => Err(format!("the hoarder has {acorns} acorns, not {wanted}")),
            }
        });
    }

    pub fn wallet(&self) -> Wallet {
        let player = must(self.0.client().player(HOARDER));
        let (wallet, receipt) = until("the hoarder's wallet is read", LONG, || {
            self.0.run(player.wallet(ReadOptions::strong())).map_err(|error| error.to_string())
        });
        Wallet { acorns: wallet.expect("the hoarder has a wallet").acorns.0, shard: receipt.shard.0.into() }
    }

    /// Checks that all that was filled is there, and that every document is whole. Returns the keys that have documents.
    pub fn check(&self) -> BTreeSet<DocumentKey> {
        self.for_each_holder("the hoard is whole", |client, holder| async move {
            for collection in Collections::of(holder).names() {
                let read = client.document(holder, collection, Reader::Service, ReadOptions::strong()).await?;
                if !read.document.is_some_and(|document| is_whole(holder, &document)) {
                    return Ok(false);
                }
            }
            Ok(true)
        });

        let mut counts = BTreeMap::new();
        for document in SHARED.names().into_iter().flat_map(|collection| self.list(collection)) {
            let key = document.key().expect("a shared document has a key");
            assert!(is_whole(key.into(), &document), "{} of {key} is damaged", document.collection);
            *counts.entry(key).or_insert(0) += 1;
        }
        // A change that takes effect during the listing is seen in part.
        counts.into_iter().filter(|(_, count)| *count == SHARED.count).map(|(key, _)| key).collect()
    }

    fn list(&self, collection: CollectionName) -> Vec<Document> {
        let mut documents = Vec::new();
        let mut after = None;
        loop {
            let page = until("the shared documents are listed", LONG, || {
                let page = self.0.client().list_documents(collection, after, MAX_LISTED_DOCUMENTS);
                self.0.run(page).map_err(|error| error.to_string())
            });
            documents.extend(page.documents);
            after = page.next;
            if after.is_none() {
                return documents;
            }
        }
    }

    /// Runs `work` for the hoarder and for each field of the chunk. It is retried after an error, and must then return `true`.
    fn for_each_holder<F>(&self, condition: &str, work: impl Fn(Client, Holder) -> F)
    where
        F: Future<Output = Result<bool, Error>> + Send + 'static,
    {
        let fields = (0..SIDE * SIDE).map(|nth| FieldId::new(nth % SIDE, nth / SIDE).expect("on the grid"));
        let holders: Vec<Holder> = fields.map(Holder::from).chain([hoarder().into()]).collect();

        // A busy machine must get through a whole batch within the time-out of a request.
        for batch in holders.chunks(128) {
            let failed = until(condition, LONG, || {
                let attempt = |holder: &Holder| {
                    let holder = *holder;
                    let outcome = work(self.0.client().clone(), holder);
                    async move { outcome.await.map(|holds| if holds { None } else { Some(holder) }) }
                };
                let outcomes = self.0.run(async { batch.iter().map(attempt).collect::<JoinSet<_>>().join_all().await });
                outcomes.into_iter().collect::<Result<Vec<_>, _>>().map_err(|error| error.to_string())
            });
            assert_eq!(failed.into_iter().flatten().next(), None, "{condition}, but not here");
        }
    }
}

fn hoarder() -> PlayerName {
    must(HOARDER.parse())
}

/// The change that writes all of a holder's documents.
fn filling(holder: Holder) -> Change {
    let names = Collections::of(holder).names();
    let edits = names.into_iter().map(|collection| Edit::write(collection, content(holder, collection)));

    let mut change = Change::default();
    match holder {
        Holder::Player(_) => change.documents = edits.collect(),
        Holder::Field(field) => change.field = Some(FieldPart::new(field, edits.collect())),
        Holder::Key(key) => {
            change = change.with_key(key, edits.map(|edit| edit.readable_by(READERS.clone())).collect());
        }
    }
    change
}

/// A string that fills the document. Its words are numbered, so that no two parts of a page are alike.
fn content(holder: Holder, collection: CollectionName) -> Json {
    let place = format!("{collection} {holder:?}").replace('"', "");
    let words = (0..u32::MAX).flat_map(|nth| format!("{place} {nth} ").into_bytes());
    let text: String = words.take(Collections::of(holder).max_bytes() - 2).map(char::from).collect();
    must(Json::parse(&format!("\"{text}\"")))
}

fn is_whole(holder: Holder, document: &Document) -> bool {
    let readers = if holder.key().is_some() { READERS.as_slice() } else { &[] };
    document.value == Some(content(holder, document.collection)) && document.readers() == readers
}

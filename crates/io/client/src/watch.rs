//! Watches, which report how land changes.
//!
//! A watch sends each shard that holds a part of the rectangle one query after the other. Each query names the slot up
//! to which the watch has received everything, and a node answers as soon as there is more. So nothing is missed when a
//! node dies or the watch moves to another node, and nothing is reported twice. A program that asks slowly gets many
//! changes at once.
//!
//! A recovery without a majority may lose changes that were reported. The shard's slots then jump, and the watch reports every field that
//! differs from what it has reported.

use crate::client::{Client, ReadOptions, ViewRead};
use crate::error::Error;
use client_proto::Read;
use paxos::Slot;
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use tokio::task::JoinSet;
use wire::Receipt;
use world::plots::Plots;
use world::{FieldId, FieldView, Rect};

/// A recovery skips twice as many slots. No shard chooses that many between two queries.
const RECOVERY_JUMP: u64 = 1 << 31;

/// The answer to one query of a watch.
#[derive(Debug)]
struct Polled {
    changes: ViewRead,
    /// After a recovery: all fields of the rectangle that ever had an owner.
    everything: Option<Vec<FieldView>>,
}

/// An event reported by a watch.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Event {
    /// A field has changed.
    Changed {
        /// The field as it is now.
        field: FieldView,
        /// How fresh this is, and where it comes from.
        receipt: Receipt,
    },
    /// Nothing has changed on this shard's land up to this receipt.
    Still {
        /// How fresh this is, and where it comes from.
        receipt: Receipt,
    },
    /// A shard does not answer. The watch keeps asking it.
    Silent {
        /// The shard.
        shard: ShardId,
        /// The reason, as far as it is known.
        error: Error,
    },
}

/// A watched rectangle. Dropping it ends the watch.
#[derive(Debug)]
pub struct Watch {
    client: Client,
    rect: Rect,
    options: ReadOptions,
    /// The version at which each field was last reported.
    versions: BTreeMap<FieldId, u32>,
    events: VecDeque<Event>,
    /// The query under way for each shard.
    queries: JoinSet<(ShardId, Slot, Result<Polled, Error>)>,
    polled: BTreeSet<ShardId>,
}

impl Watch {
    /// Begins a watch. Returns the current state, and the watch that reports the changes after it.
    pub(crate) async fn begin(client: Client, rect: Rect, options: ReadOptions) -> Result<(ViewRead, Self), Error> {
        let mut view = client.view_of(Read::Watch(rect), options.into()).await?;
        let versions = view.fields.iter().map(|view| (view.field, view.version)).collect();
        let (events, queries, polled) = (VecDeque::new(), JoinSet::new(), BTreeSet::new());
        let mut watch = Self { client, rect, options, versions, events, queries, polled };
        for receipt in &view.receipts {
            watch.ask(receipt.shard, receipt.slot, Duration::ZERO);
        }
        view.fields.retain(|view| view.owner.is_some());
        Ok((view, watch))
    }

    /// The watched rectangle.
    pub fn rect(&self) -> Rect {
        self.rect
    }

    /// Waits for the next event. An error ends the watch, because asking again would not help.
    pub async fn next(&mut self) -> Result<Event, Error> {
        loop {
            if let Some(event) = self.events.pop_front() {
                return Ok(event);
            }
            let Some(joined) = self.queries.join_next().await else { return Err(Error::Closed) };
            // A query is only cancelled when the runtime shuts down.
            let (shard, seen, answer) = joined.map_err(|_| Error::Closed)?;
            self.polled.remove(&shard);
            match answer {
                Ok(Polled { changes: ViewRead { fields, receipts, .. }, everything }) => {
                    let Some(&receipt) = receipts.first() else { return Err(Error::Closed) };
                    if let Some(everything) = everything {
                        self.start_over(everything, receipt);
                    }
                    self.push_events(fields, receipt);
                    // After a split there are several receipts, and after a merge the receipt names another shard.
                    for receipt in receipts {
                        self.ask(receipt.shard, receipt.slot, Duration::ZERO);
                    }
                }
                Err(Error::Unavailable { applied, reason, missing, retry_after_ms, .. }) => {
                    self.ask(shard, seen, Duration::from_millis(retry_after_ms));
                    let error = Error::Unavailable { applied, reason, missing, retry_after_ms, unmet: None };
                    self.events.push_back(Event::Silent { shard, error });
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// Reports the fields whose reported version is lost.
    fn start_over(&mut self, everything: Vec<FieldView>, receipt: Receipt) {
        let mut now: BTreeMap<FieldId, FieldView> = everything.into_iter().map(|view| (view.field, view)).collect();
        for (id, version) in &mut self.versions {
            let field = now.remove(id).unwrap_or_else(|| Plots::UNTOUCHED.view(*id, self.client.terrain()));
            if field.version < *version {
                *version = field.version;
                self.events.push_back(Event::Changed { field, receipt });
            }
        }
    }

    fn push_events(&mut self, fields: Vec<FieldView>, receipt: Receipt) {
        let before = self.events.len();
        for field in fields {
            let versions = self.versions.entry(field.field).or_default();
            // A replica that no longer remembers what has changed sends all fields, including unchanged ones.
            if field.version > *versions {
                *versions = field.version;
                self.events.push_back(Event::Changed { field, receipt });
            }
        }
        if self.events.len() == before {
            self.events.push_back(Event::Still { receipt });
        }
    }

    fn ask(&mut self, shard: ShardId, seen: Slot, after: Duration) {
        if !self.polled.insert(shard) {
            return;
        }
        let (client, rect, options) = (self.client.clone(), self.rect, self.options);
        self.queries.spawn(async move {
            tokio::time::sleep(after).await;
            let poll = async {
                let changes = client.view_of(Read::Changes { shard, rect, seen, wait: true }, options.into()).await?;
                let has_jumped =
                    changes.receipts.iter().any(|receipt| receipt.slot.0.saturating_sub(seen.0) >= RECOVERY_JUMP);
                let everything =
                    if has_jumped { Some(client.touched(rect, ReadOptions::strong()).await?.fields) } else { None };
                Ok(Polled { changes, everything })
            };
            (shard, seen, poll.await)
        });
    }
}

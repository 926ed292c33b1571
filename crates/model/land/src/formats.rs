//! The type of each kind of page, for the test that compares them with the released formats (`shard/formats`).

use crate::page::Head;
use crate::parts::activities::PlayerActivity;
use crate::parts::activities::trade_book::Phase;
use crate::parts::bindings::StoredBinding;
use crate::parts::channels::ChannelRow;
use crate::parts::chunks::cheers::CheerSet;
use crate::parts::chunks::encoding::{Owners, PlotPage};
use crate::parts::documents::DocumentSet;
use crate::parts::estate_index::{Group, IndexEntry};
use crate::parts::estate_reports::ChunkReports;
use crate::parts::inbox::ReceivedErrands;
use crate::parts::inbox::intents::Intent;
use crate::parts::journal::{StoredEntry, Summary};
use crate::parts::ledger::outbox::Payable;
use crate::parts::ledger::wallets::Wallet;
use crate::parts::profiles::Profile;
use crate::parts::shared_documents::SharedRow;
use crate::parts::tenures::Tenure;
use crate::parts::timers::TimerRow;
use actions::Binding;
use actions::journal::JournalEntry;
use primitives::AccessRecord;
use serde::Deserialize;
use world::{ChunkId, PlayerName};

/// Has a field for each variant of [`PageKey`](crate::PageKey), and for each later part of a chunk's page.
#[derive(Deserialize)]
#[expect(dead_code, reason = "only the types are inspected")]
pub struct PageFormats {
    head: Head,
    chunk: (Vec<PlayerName>, Vec<PlotPage>),
    chunk_owners: Owners,
    chunk_cheers: CheerSet,
    player: Wallet,
    channel: Payable,
    estate: Vec<(ChunkId, u16)>,
    affairs: PlayerActivity,
    ran: ReceivedErrands,
    profile: Profile,
    binding: StoredBinding,
    journal: StoredEntry,
    access: AccessRecord,
    tenure: Tenure,
    estate_reports: ChunkReports,
    estate_index: Vec<IndexEntry>,
    estate_group: Group,
    /// Each value in a segment.
    request_keys: Binding,
    journal_segment: (Summary, Vec<JournalEntry>),
    /// Also the last part of a chunk's page.
    documents: DocumentSet,
    shared: SharedRow,
    lines: ChannelRow,
    timers: TimerRow,
}

/// Exposes a private enum of the page `Affairs`. The test finds all variants of an enum only if it traces that enum on its own.
#[derive(Deserialize)]
#[serde(transparent)]
#[expect(dead_code, reason = "only the type is inspected")]
pub struct PhaseFormat(Phase);

/// Exposes a private enum of the page `Ran`.
#[derive(Deserialize)]
#[serde(transparent)]
#[expect(dead_code, reason = "only the type is inspected")]
pub struct IntentFormat(Intent);

//! The type of each kind of page, for the test that compares them with the released formats (`shard/formats`).

use super::accounts::Profile;
use super::cheers::CheerSet;
use super::errand_receiver::ErrandHistory;
use super::errand_sender::PlayerActivity;
use super::estate_index::{Group, IndexEntry};
use super::estate_reports::ChunkReports;
use super::ledger::{Channel, Wallet};
use super::page::{Owners, PlotPage};
use super::residency::Head;
use super::trades::{Intent, Phase};
use super::{bindings, journal};
use crate::{ChunkId, PlayerName};
use primitives::AccessRecord;
use serde::Deserialize;

/// Has a field for each variant of [`PageKey`](super::PageKey), and for each later part of a chunk's page.
#[derive(Deserialize)]
#[expect(dead_code, reason = "only the types are inspected")]
pub struct PageFormats {
    head: Head,
    chunk: (Vec<PlayerName>, Vec<PlotPage>),
    chunk_owners: Owners,
    chunk_cheers: CheerSet,
    player: Wallet,
    channel: Channel,
    estate: Vec<(ChunkId, u16)>,
    affairs: PlayerActivity,
    ran: ErrandHistory,
    profile: Profile,
    binding: bindings::Stored,
    journal: journal::Stored,
    access: AccessRecord,
    tenure: u64,
    estate_reports: ChunkReports,
    estate_index: Vec<IndexEntry>,
    estate_group: Group,
    /// Each value in a segment.
    request_keys: crate::action::Binding,
    journal_segment: (journal::Summary, Vec<crate::journal::JournalEntry>),
    /// Also the last part of a chunk's page.
    documents: super::documents::DocumentSet,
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

//! The server's state machine, which releases exported. It supports the rules and the pages of feature levels 1 to 3.

use super::actions::{Acted, ActionRequest, JournalEntry};
use super::commands::{Bargain, Command, Outcome, Purchase};
use super::convert::{Downgrade, forward, mirror};
use super::errands::{Chore, Concluded, Decided, Errand, Report, Run};
use super::rules::{RuleBook, Ruleset};
use actions::journal::JournalFilter;
use actions::{Binding, BindingId, Link};
use intershard::{Asker, Debt, Due, Mark, Payment};
use land::{ActionEffects, ChunkAudit, Discrepancy, Imbalance, PageError, PageKey, Readiness, Totals};
use std::collections::{BTreeMap, BTreeSet};
use world::access::{AccessList, AccessRecord};
use world::{
    Account, Acorns, Block, Bucket, Census, Cheer, ChunkId, ErrandId, FeatureLevel, FieldId, FieldView, Millis,
    PlayerName, PlayerView, Progress, Rect, Trade, WorldEvent, WorldSeed,
};

/// Wraps [`land::Land`], with its rules in the released form.
#[derive(Clone, Debug)]
pub struct Land(land::Land, Ruleset);

impl From<land::Land> for Land {
    fn from(land: land::Land) -> Self {
        let rules = land.rules().clone().into();
        Self(land, rules)
    }
}

fn released<C, R: Downgrade<C>>(current: C) -> R {
    R::downgrade(current).expect("released inputs have released results")
}

impl Land {
    forward! {
        fn account(&self, name: &PlayerName) -> Option<Account> = accounts().account;
        fn accounts(&self) -> usize = accounts().count;
        fn links(&self, name: &PlayerName) -> &[Link] = accounts().links;
        fn needs_ticks(&self) -> bool;
        fn journal_len(&self) -> usize = parts().journal.len;
        fn access(&self) -> &AccessList;
        fn binding(&self, id: BindingId) -> Option<Binding> = bindings().binding;
        fn has_cheer(&self, cheer: &Cheer) -> bool = fields().has_cheer;
        fn cheers(&self, field: FieldId) -> u32 = fields().cheers;
        fn cheers_in(&self, rect: Rect) -> impl Iterator<Item = (FieldId, u32)> = fields().cheers_in;
        fn is_settled(&self) -> bool;
        fn progress(&self, player: &PlayerName) -> Progress = accounts().progress;
        fn owners(&self) -> impl Iterator<Item = (PlayerName, u64)> = fields().owners;
        fn readiness(&self, chunk: ChunkId) -> Readiness;
        fn keep(&self, chunk: ChunkId) = parts().chunks.keep;
        fn audit_chunk(&self, id: ChunkId, page: &[u8]) -> Result<ChunkAudit, PageError>;
        fn chunk_bytes(&self) -> usize = parts().chunks.resident_bytes;
        fn resident(&self) -> impl Iterator<Item = ChunkId> = parts().chunks.resident;
        fn heap_bytes(&self) -> usize;
        fn lapsed(&self) -> impl Iterator<Item = (PlayerName, ChunkId)> = fields().lapsed;
        fn deal_of(&self, id: ErrandId) -> Option<ErrandId> = activities().transaction_of;
        fn transaction_of(&self, id: ErrandId) -> Option<ErrandId> = activities().transaction_of;
        fn lacks_votes(&self, id: ErrandId, known: impl Fn(ErrandId) -> bool) -> bool = activities().lacks_votes;
        fn trades(&self, player: &PlayerName, now: Millis) -> Vec<Trade> = activities().trades;
        fn is_trading(&self, player: &PlayerName) -> bool = activities().is_trading;
        fn is_being_traded(&self, field: FieldId) -> bool = fields().is_being_traded;
        fn is_undecided(&self, field: FieldId, by: u64) -> bool = parts().inbox.intents().contains_as_of;
        fn has_undecided(&self, rect: Rect, by: u64) -> bool = parts().inbox.intents().any_in_rect;
        fn is_undecided_for(&self, player: &PlayerName, by: u64) -> bool = parts().inbox.intents().any_of_player;
        fn seed(&self) -> WorldSeed;
        fn field(&self, field: FieldId) -> FieldView;
        fn fields(&self, fields: &[FieldId]) -> impl Iterator<Item = FieldView> = fields().batch;
        fn fields_in(&self, rect: Rect, keep: impl Fn(ChunkId) -> bool) -> Vec<FieldView> = fields().fields_in;
        fn touched_in(&self, rect: Rect, keep: impl Fn(ChunkId) -> bool) -> Vec<FieldView> = fields().touched_in;
        fn player(&self, name: &PlayerName) -> Option<PlayerView>;
        fn holdings(&self, player: &PlayerName) -> (u64, Acorns) = fields().holdings;
        fn dues(&self, player: &PlayerName) -> Vec<Due> = accounts().dues;
        fn lacks(&self, player: &PlayerName, dues: &[Due]) -> Acorns = accounts().lacks;
        fn estate(&self, player: &PlayerName) -> &[(ChunkId, u16)] = parts().ownership.chunks_of;
        fn census(&self, block: Block) -> Vec<(u16, Census)> = fields().census;
        fn owned_fields(&self) -> u64 = parts().ownership.owned;
        fn payments(&self) -> impl Iterator<Item = Payment> = accounts().payments;
        fn payments_after(&self, after: Option<(Bucket, PlayerName)>) -> impl Iterator<Item = Payment> = parts().ledger.outbox().payments;
        fn payment(&self, from: Bucket, player: PlayerName) -> Option<Payment> = accounts().payment;
        fn has_received(&self, payment: &Payment) -> bool = parts().ledger.wallets().has_received;
        fn wallets_digest(&self) -> u64 = parts().ledger.wallets().digest;
        fn totals(&self) -> Totals = parts().ledger.totals;
    }

    forward! {
        fn tick(&mut self, ticks: u64);
        fn insert_access(&mut self, record: AccessRecord);
        fn cheer(&mut self, cheer: &Cheer) -> Option<u32> = fields_mut().cheer;
        fn record_events(&mut self) = notices().record_events;
        fn take_events(&mut self) -> Vec<WorldEvent> = notices().take_events;
        fn raise(&mut self, level: FeatureLevel);
        fn load_chunk(&mut self, chunk: ChunkId, page: &[u8]) -> Result<(), PageError>;
        fn evict(&mut self, chunk: ChunkId) -> bool;
        fn evict_cold(&mut self, bytes: usize) -> usize;
        fn take_changes(&mut self) -> Vec<(PageKey, Option<Vec<u8>>)>;
        fn drain_changes(&mut self, take: impl FnMut(PageKey, Option<&[u8]>));
        fn begin(&mut self, entry: u64);
        fn reseed(&mut self, secret: u64);
        fn receive_at(&mut self, now: Millis, payment: &Payment) = accounts_mut().receive_at;
        fn settle(&mut self, from: Bucket, player: &PlayerName, seq: u64) = accounts_mut().settle;
        fn skip_versions(&mut self, floor: u32);
        fn take_side_payments(&mut self) -> impl Iterator<Item = Debt> = notices().take_side_payments;
    }

    pub fn receive(&mut self, payment: &Payment) {
        self.receive_at(Millis(0), payment);
    }

    pub fn act(&mut self, now: Millis, request: &ActionRequest) -> (Acted, ActionEffects) {
        released(self.0.act(now, &request.clone().into()))
    }

    pub fn journal(&self, filter: JournalFilter) -> Vec<JournalEntry> {
        self.0
            .journal()
            .latest(filter)
            .expect("released pages are all in memory")
            .into_iter()
            .filter_map(JournalEntry::downgrade)
            .collect()
    }

    pub fn run(&mut self, now: Millis, errand: &Errand) -> Option<Run> {
        released(self.0.run(now, &errand.clone().into()))
    }

    pub fn report(&self, errand: &Errand) -> Option<Report> {
        released(self.0.report(&errand.clone().into()))
    }

    pub fn errand(&self, id: ErrandId) -> Option<Errand> {
        self.0.activities().errand(id).and_then(Errand::downgrade)
    }

    pub fn errands_after(&self, after: Option<ErrandId>) -> impl Iterator<Item = Errand> {
        self.0.parts().activities.errands_after(after).filter_map(Errand::downgrade)
    }

    pub fn heard(&self, report: &Report) -> Option<Outcome> {
        released(self.0.activities().heard(&report.clone().into()))
    }

    pub fn conclude(&mut self, report: &Report, mark: Mark) -> Option<Concluded> {
        released(self.0.conclude(&report.clone().into(), mark))
    }

    pub fn restore<B: AsRef<[u8]>, C: AsRef<[u8]>>(
        seed: WorldSeed,
        rules: impl Into<Ruleset>,
        pages: impl IntoIterator<Item = (PageKey, B)>,
        stored: impl IntoIterator<Item = (ChunkId, C)>,
    ) -> Result<Self, PageError> {
        land::Land::restore(seed, rules.into().into(), pages, stored).map(Self::from)
    }

    pub fn access_record(key: PageKey, page: &[u8]) -> Result<AccessRecord, PageError> {
        land::Land::access_record(key, page)
    }

    #[must_use]
    pub fn split_off(&mut self, first: Bucket) -> Self {
        self.0.split_off(first).into()
    }

    pub fn absorb(&mut self, other: Self) {
        self.0.absorb(other.0);
        self.1 = self.0.rules().clone().into();
    }

    pub fn give_up(&mut self, id: ErrandId) -> Option<Concluded> {
        released(self.0.activities_mut().give_up(id))
    }

    pub fn decided(&self, id: ErrandId, agreed: impl Fn(ErrandId) -> Option<Mark>) -> Option<Decided> {
        released(self.0.activities().decided(id, agreed))
    }

    pub fn bargain(&mut self, asker: Asker, now: Millis, player: PlayerName, bargain: &Bargain) -> Outcome {
        released(self.0.apply_for(asker, now, &player, &world::Bargain::from(bargain.clone()).into()))
    }

    pub fn is_ahead(&self, chore: &Chore) -> bool {
        self.0.fields().is_ahead(&chore.clone().into())
    }

    pub fn new(seed: WorldSeed, rules: impl Into<Ruleset>) -> Self {
        land::Land::new(seed, rules.into().into()).into()
    }

    pub fn rules(&self) -> &RuleBook {
        &self.1
    }

    pub fn ruleset(&self) -> &Ruleset {
        &self.1
    }

    pub fn adopt(&mut self, rules: impl Into<Ruleset>) {
        self.1 = rules.into();
        self.0.adopt(self.1.clone().into());
    }

    pub fn apply(&mut self, now: Millis, player: &PlayerName, command: &Command) -> Outcome {
        self.apply_for(Asker::default(), now, player, command)
    }

    pub fn apply_for(&mut self, asker: Asker, now: Millis, player: &PlayerName, command: &Command) -> Outcome {
        released(self.0.apply_for(asker, now, player, &(*command).into()))
    }

    pub fn purchase(&mut self, asker: Asker, now: Millis, player: PlayerName, purchase: Purchase) -> Outcome {
        released(self.0.apply_for(asker, now, &player, &purchase.into()))
    }
}

/// One land of a world.
#[derive(Debug)]
pub struct WorldPart<'a> {
    pub land: &'a mut Land,
    pub first: Bucket,
    pub is_recovered: bool,
}

mirror! {
    #[derive(Clone, Debug, Default, PartialEq, Eq)]
    pub struct Reconciliation <- land::Reconciliation {
        discrepancies: BTreeMap<PlayerName, BTreeSet<Discrepancy>>, ended: Vec<(Asker, ErrandId, Outcome, Vec<Mark>)>,
        difference: i128,
    }
}

pub fn reconcile(parts: &mut [WorldPart<'_>]) -> Reconciliation {
    let parts = parts.iter_mut().map(|part| land::WorldPart {
        land: &mut part.land.0,
        first: part.first,
        is_recovered: part.is_recovered,
    });
    released(land::reconcile(&mut parts.collect::<Vec<_>>()))
}

pub fn audit(lands: &[&Land]) -> Result<Totals, Imbalance> {
    land::audit(&lands.iter().map(|land| &land.0).collect::<Vec<_>>())
}

pub fn chunks_in_trades(lands: &[&Land]) -> BTreeSet<ChunkId> {
    land::chunks_in_trades(&lands.iter().map(|land| &land.0).collect::<Vec<_>>())
}

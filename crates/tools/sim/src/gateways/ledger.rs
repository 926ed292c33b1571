//! The real state machine of one shard that has all buckets, and a record of what the writes have done to it.

use super::Request;
use crate::clock::{Clock, Time};
use crate::test_world::{self, SEED};
use actions::{AccessChange, Action, ActionOutcome, ActionRequest, Actor, Binding, BindingId};
use client_proto::{Applied, Failure, Read, Reason, Success};
use land::Land;
use paxos::{NodeId, Slot};
use placement::ShardId;
use shard::game::Output;
use shard::state::{ItemResult, State};
use shard::{Batch, Genesis, Item};
use std::collections::BTreeSet;
use std::sync::LazyLock;
use wire::records::{RecordQuery, RecordReply};
use wire::{ClientId, Envelope, Level, Receipt, RequestNo};
use world::{Bucket, CharacterId, Command, FeatureLevel, Millis, Outcome, PlayerName, RuleBook, Standing};

/// How far ahead a client puts a command's deadline.
const DEADLINE_MS: u64 = 10_000;

static RULES: LazyLock<RuleBook> = LazyLock::new(|| {
    let mut rules = test_world::usual_rules(false);
    rules.mechanics.logic = test_world::logic(false, false);
    rules
});

/// The player who makes the calls.
pub fn caller() -> PlayerName {
    PlayerName::new("scrat").expect("a name")
}

pub fn unavailable(applied: Applied) -> Failure {
    Failure::Unavailable { applied, reason: Reason::Timeout, missing: Vec::new(), retry_after_ms: 0 }
}

/// Gives a command its ticket, as a client does when it sends the command.
pub fn stamp(envelope: &mut Envelope, now: Time, client: ClientId, number: RequestNo) {
    if let Some(ticket) = envelope.ticket_mut() {
        (ticket.client, ticket.number, ticket.floor) = (client, number, RequestNo(1));
        ticket.deadline = wall(now).plus(DEADLINE_MS);
    }
}

fn wall(now: Time) -> Millis {
    Clock::default().read(now).wall
}

#[derive(Debug)]
pub struct Ledger {
    state: State,
    applied: Slot,
    /// The accounts, each with the request whose write has created it.
    accounts: Vec<(PlayerName, Request)>,
    /// The calls whose changes have taken effect.
    changes: Vec<Request>,
    /// The records of the access list, in order.
    standings: Vec<(Time, PlayerName, Standing)>,
    /// The ids that were ever bound.
    bound: BTreeSet<BindingId>,
}

impl Ledger {
    pub fn new(level: FeatureLevel) -> Self {
        let (state, applied, accounts, changes, standings, bound) = Default::default();
        let mut ledger = Self { state, applied, accounts, changes, standings, bound };
        let genesis = Genesis { seed: SEED, rules: RULES.clone(), buckets: (Bucket(0), Bucket(u16::MAX)) };
        ledger.apply(Time::ZERO, Item::Genesis(Box::new(genesis)));
        ledger.apply(Time::ZERO, Item::Raise(level));
        ledger.command(Time::ZERO, caller(), Command::Register);
        ledger
    }

    pub fn land(&self) -> &Land {
        self.state.game().expect("the genesis is applied").land()
    }

    pub fn level(&self) -> FeatureLevel {
        self.state.level()
    }

    pub fn accounts(&self) -> &[(PlayerName, Request)] {
        &self.accounts
    }

    /// How often the change of this call has taken effect.
    pub fn effects_of(&self, call: Request) -> usize {
        self.changes.iter().filter(|request| **request == call).count()
    }

    /// The records of the access list up to a time, in order.
    pub fn standings(&self, until: Time) -> impl DoubleEndedIterator<Item = (PlayerName, Standing)> {
        self.standings.iter().filter(move |(at, ..)| *at <= until).map(|&(_, player, standing)| (player, standing))
    }

    pub fn bindings(&self) -> impl Iterator<Item = (BindingId, Binding)> {
        self.bound.iter().filter_map(|id| Some((*id, self.land().bindings().binding(*id)?)))
    }

    pub fn read(&self, now: Time, read: Read) -> Success {
        let (land, receipt) = (self.land(), self.receipt());
        let reply = match read {
            Read::Wallet(player) => return Success::Wallet { player: land.player(&player), receipt },
            Read::Estate(player) => {
                let chunks = land.parts().ownership.chunks_of(&player).to_vec();
                return Success::Estate { chunks, receipts: vec![receipt] };
            }
            Read::Record(RecordQuery::Binding(id)) => RecordReply::Binding(land.bindings().binding(id)),
            Read::Record(RecordQuery::Standing(player)) => RecordReply::Standing(land.access().standing(player)),
            Read::Record(RecordQuery::Player(player)) => RecordReply::Player(land.player_state(&player, wall(now))),
            Read::Record(RecordQuery::Profile(player)) => {
                RecordReply::Profile(land.accounts().account(&player), land.accounts().links(&player).to_vec())
            }
            other => panic!("no protocol is known to read {other:?}"),
        };
        Success::Record(Box::new(reply), receipt)
    }

    /// Applies a write of `sender`, or else of the episode itself.
    pub fn write(&mut self, now: Time, sender: Option<Request>, envelope: &Envelope) -> Result<Success, Failure> {
        // A leader refuses these writes before it proposes.
        let is_unanswered = |ticket| !self.state.has_outcome(wall(now), ticket);
        if envelope.since() > self.level() || envelope.is_recall() && envelope.ticket().is_some_and(is_unanswered) {
            return Err(Failure::Invalid { reason: "the leader refuses it".to_owned() });
        }

        let (result, receipt) = (self.apply(now, Item::Write(envelope.clone())), self.receipt());
        match result {
            ItemResult::Output(Output::Outcome(outcome)) => {
                match (&outcome, sender) {
                    (Outcome::Registered { player, new: true }, Some(it)) => self.accounts.push((player.name, it)),
                    (Outcome::Changed(_), Some(call)) => self.changes.push(call),
                    _ => {}
                }
                Ok(Success::Command { outcome, receipt })
            }
            ItemResult::Repeated(outcome, _) => Ok(Success::Command { outcome, receipt }),
            ItemResult::Output(Output::Acted(acted)) => {
                let Envelope::Action(call) = envelope else { unreachable!("only an action is acted on") };
                match (&call.request.action, &acted.outcome) {
                    (Action::Enrol(player, _), Ok(_)) if !acted.repeated => {
                        self.accounts.extend(sender.map(|sender| (*player, sender)));
                    }
                    (Action::Access(change), Ok(ActionOutcome::Standing(standing))) => {
                        self.standings.extend(change.player().map(|player| (now, player, *standing)));
                    }
                    (Action::Bind(id, _) | Action::Rebind(id, ..), _) => _ = self.bound.insert(*id),
                    _ => {}
                }
                Ok(Success::Acted(acted, receipt))
            }
            ItemResult::Refused(_) => Err(unavailable(Applied::No)),
            other => panic!("{envelope:?} has the result {other:?}"),
        }
    }

    pub fn change_access(&mut self, now: Time, change: AccessChange) -> Option<Standing> {
        // The player gets land, so that the deletion has some to release.
        if let AccessChange::Delete(player) = change
            && self.land().access().standing(player).may_play()
        {
            let field = test_world::any_field(self.standings.len());
            self.command(now, player, Command::Claim { field, character: CharacterId(0) });
        }

        let (action, key) = (Action::Access(change), self.applied.to_string());
        let request = ActionRequest { action, key, actor: Actor::default(), reason: String::new() };
        let Ok(Success::Acted(acted, _)) = self.write(now, None, &request.into()) else { return None };
        if let Ok(ActionOutcome::Standing(standing)) = acted.outcome { Some(standing) } else { None }
    }

    fn command(&mut self, now: Time, player: PlayerName, command: Command) {
        let mut envelope = Envelope::unnumbered(player, command);
        stamp(&mut envelope, now, ClientId(self.applied.0.into()), RequestNo(1));
        self.apply(now, Item::Write(envelope));
    }

    fn apply(&mut self, now: Time, item: Item) -> ItemResult {
        let batch = Batch { time: wall(now), items: vec![item] };
        // Nothing is ever evicted, so a page that is not in memory does not exist.
        for page in self.state.missing(&batch) {
            self.state.load_page(page, None).expect("an absent page is valid");
        }
        self.applied = self.applied.next();
        self.state.apply(self.applied, &batch).results.remove(0)
    }

    pub fn receipt(&self) -> Receipt {
        Receipt { shard: ShardId(1), node: NodeId(1), slot: self.applied, level: Level::Strong, bound_ms: Some(0) }
    }
}

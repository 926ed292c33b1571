//! Applies an input to the game, and reports what changed as events.

use super::{Debt, Game, Input, ShardSlot};
use actions::{Acted, ActionOutcome};
use intershard::{Asker, Concluded, Mark, Payment, Run};
use land::Touched;
use paxos::Slot;
use placement::ShardId;
use primitives::{Bucket, Cheer, FieldId, Millis, PlayerName};
use wire::stream::Topic;
use wire::{ClientId, Envelope, RequestNo, Ticket};
use world::rules::logic::Verdict;
use world::{Command, Deed, ErrandId, Outcome, Shift};

/// The reply to the sender of an input.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// The outcome of a client's request.
    Outcome(Outcome),
    /// The payment is in the wallet.
    Received(Payment),
    /// The input's reports are in the estate index.
    Indexed,
    /// The errand has run.
    Ran(Box<Run>),
    /// The cheer is applied, and its field has this count; `None` if its chunk has no room for it.
    Cheered(Cheer, Option<u32>),
    /// The result of an action.
    Acted(Box<Acted>),
    /// The sender needs no reply.
    Nothing,
}

/// A change that `apply` has made. Watches, the view cache, subscriptions and the cross-shard outbox all follow the state
/// by these events alone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// A field has changed.
    FieldChanged(FieldChange),
    /// A field may have gained a cheer. Its version is the same, so watches do not report it.
    Cheered(FieldId),
    /// A field's documents have changed. Its version is the same, too.
    DocumentsChanged(FieldId),
    /// A [record](wire::stream::TopicKind::Record) may have changed, such as a player's state or a shared document.
    RecordChanged(Topic),
    /// A payment may be due from this bucket to this player.
    PaymentDue(Debt),
    /// This errand has begun, and so may later ones of the same player.
    ErrandsBegun(ErrandId),
    /// A command that waited for other shards has its outcome.
    CommandEnded(Box<CommandEnded>),
}

/// See [`Event::FieldChanged`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FieldChange {
    /// The field.
    pub field: FieldId,
    /// The change of owner, if there was one.
    pub shift: Option<Shift>,
}

/// See [`Event::CommandEnded`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandEnded {
    /// The client's request; zeros if the game began the errand by itself.
    pub request: (ClientId, RequestNo),
    /// The errand that [`Outcome::UnderWay`] named.
    pub errand: ErrandId,
    /// The final outcome.
    pub outcome: Outcome,
    /// The slots of the shards that decided the outcome.
    pub decided_at: Vec<ShardSlot>,
}

impl From<(Asker, ErrandId, Outcome, Vec<Mark>)> for CommandEnded {
    fn from((Asker(client, number), errand, outcome, marks): (Asker, ErrandId, Outcome, Vec<Mark>)) -> Self {
        Self { request: (ClientId(client), RequestNo(number)), errand, outcome, decided_at: shard_slots(&marks) }
    }
}

impl Game {
    /// The inputs that follow belong to this slot.
    pub(crate) fn begin_slot(&mut self, slot: Slot, now: Millis) {
        self.0.begin(slot.0);
        self.0.expire_request_keys(now);
    }

    /// Warms the CPU's cache for applying `inputs`.
    pub(crate) fn prefetch<'a>(&self, inputs: impl Iterator<Item = Input<'a>> + Clone) {
        let claimant = |input| {
            let Input::Write(Envelope::Command(ticket, Command::Claim { .. })) = input else { return None };
            Some(&ticket.player)
        };
        self.0.parts().ownership.prefetch(inputs.clone().filter_map(claimant));
        self.0.parts().estate_index.prefetch(inputs.flat_map(Input::estate_reports).map(|report| &report.player));
    }

    /// Appends the events that are reported once for each slot.
    pub(crate) fn end_slot(&mut self, events: &mut Vec<Event>) {
        let Touched { players, documents, shared, channels, fields } = self.0.notices().take_touched();
        events.extend(players.into_iter().map(Topic::Player).map(Event::RecordChanged));
        events.extend(documents.into_iter().map(Event::DocumentsChanged));
        events.extend(shared.into_iter().map(Topic::Shared).map(Event::RecordChanged));
        events.extend(channels.into_iter().map(Topic::Channel).map(Event::RecordChanged));
        events.extend(fields.into_iter().map(|field| Event::FieldChanged(FieldChange { field, shift: None })));
    }

    /// Applies `input` at log time `now`, and appends its events. [Its pages](Game::missing_to_apply) must be in memory.
    pub(crate) fn apply(&mut self, now: Millis, input: Input<'_>, events: &mut Vec<Event>) -> Output {
        let output = self.dispatch(now, input, events);
        self.0.notices().take_side_payments().for_each(|debt| events.push(Event::PaymentDue(debt)));
        output
    }

    #[inline]
    fn dispatch(&mut self, now: Millis, input: Input<'_>, events: &mut Vec<Event>) -> Output {
        let land = &mut self.0;
        match input {
            Input::Write(Envelope::Command(ticket, command)) => self.command(now, ticket, command, None, events),
            Input::Write(Envelope::Guarded(ticket, command, verdict)) => {
                self.command(now, ticket, command, Some(*verdict), events)
            }
            Input::Payment(payment) => {
                land.accounts_mut().receive_at(now, payment);
                Output::Received(*payment)
            }
            Input::PaymentAck(bucket, player, seq) => {
                land.accounts_mut().settle(bucket, player, seq);
                events.push(Event::PaymentDue((bucket, *player)));
                Output::Nothing
            }
            Input::Estate(_) | Input::Estates(_) => {
                let changed = input.estate_reports().iter().filter(|report| land.estates_mut().index_estate(report));
                events.extend(changed.map(|report| Event::RecordChanged(Topic::Player(report.player))));
                Output::Indexed
            }
            Input::EstateAcks(ids) => {
                land.estates_mut().acknowledge_estates(ids);
                Output::Nothing
            }
            Input::EstateAck(report) => {
                land.estates_mut().acknowledge_estate(report);
                Output::Nothing
            }
            Input::Backfill(chunk) => {
                land.estates_mut().backfill(chunk);
                Output::Nothing
            }
            Input::Errand(errand) => land.run(now, errand).map_or(Output::Nothing, |run| ran(run, events)),
            Input::Report(report, at) => concluded(land.conclude(report, mark(at)), events),
            Input::Abort(id) => concluded(land.activities_mut().give_up(*id), events),
            Input::Write(Envelope::Action(call)) => {
                let (acted, effects) = land.act(now, &call.request);
                events.extend(
                    effects.fields.into_iter().map(|(field, shift)| Event::FieldChanged(FieldChange { field, shift })),
                );
                events.extend(effects.begun.map(Event::ErrandsBegun));
                match acted.outcome {
                    // The client waits for the errand, as after a purchase.
                    Ok(ActionOutcome::UnderWay(errand)) if !acted.repeated => {
                        Output::Outcome(Outcome::UnderWay(errand))
                    }
                    _ => Output::Acted(Box::new(acted)),
                }
            }
            Input::Write(Envelope::Cheer(cheer)) => {
                events.push(Event::Cheered(cheer.field));
                Output::Cheered(*cheer, land.fields_mut().cheer(cheer))
            }
        }
    }

    #[inline]
    fn command(
        &mut self,
        now: Millis,
        ticket: &Ticket,
        command: &Command,
        verdict: Option<Verdict>,
        events: &mut Vec<Event>,
    ) -> Output {
        let asker = Asker(ticket.client.0, ticket.number.0);
        let outcome = self.0.apply_with_verdict(asker, now, &ticket.player, command, verdict);
        self.push_events(&ticket.player, &outcome, events);
        Output::Outcome(outcome)
    }

    fn push_events(&self, player: &PlayerName, outcome: &Outcome, events: &mut Vec<Event>) {
        if let Outcome::UnderWay(errand) = outcome {
            events.push(Event::ErrandsBegun(*errand));
        }
        let Outcome::Done { deed, field: view } = outcome else { return };

        let (field, shift) = (view.field, Shift::of(*deed, player, view.owner.as_ref()));
        events.push(Event::FieldChanged(FieldChange { field, shift }));
        // A purchase pays the seller in its errand, and any other payment is a side payment.
        if let Deed::Harvested(_) = deed {
            events.push(Event::PaymentDue((Bucket::of_chunk(self.0.seed(), field.chunk()), *player)));
        }
    }
}

fn ran(run: Run, events: &mut Vec<Event>) -> Output {
    events.extend(run.changes.iter().map(|&(field, shift)| Event::FieldChanged(FieldChange { field, shift })));
    events.extend(run.owes.map(Event::PaymentDue));
    events.extend(run.begun.map(Event::ErrandsBegun));
    Output::Ran(Box::new(run))
}

fn concluded(concluded: Option<Concluded>, events: &mut Vec<Event>) -> Output {
    let Concluded { ended, begun, owes } = concluded.unwrap_or_default();
    events.extend(begun.map(Event::ErrandsBegun));
    events.extend(owes.map(Event::PaymentDue));
    events.extend(ended.map(|ended| Event::CommandEnded(Box::new(ended.into()))));
    Output::Nothing
}

pub(super) fn mark((shard, slot): ShardSlot) -> Mark {
    Mark(shard.0, slot.0)
}

pub(super) fn shard_slots(marks: &[Mark]) -> Vec<ShardSlot> {
    marks.iter().map(|mark| (ShardId(mark.0), Slot(mark.1))).collect()
}

//! The workload of timers and gifts of land. Clients play the gateways and the game server.
//!
//! After a node's alarm, a client reads the due timers, and one or two clients answer each. Clients also answer timers that are not due,
//! and repeat answers that are long outdated.

use super::Cluster;
use crate::oracle::{PlayerNo, TimerChange};
use crate::player::{Operation, Pending};
use crate::test_world;
use actions::Action;
use client_proto::{Read, Success};
use wire::Level;
use wire::records::{RecordQuery, RecordReply};
use world::timer::{Firing, Schedule, TimerAnswer};
use world::{Bucket, Change, Edit, FieldPart, Handover, Json, Millis, PlayerName, Timer, TimerEdit};

/// The probability that a client does something about timers when it acts.
const ACT_PPM: u32 = 400_000;
/// The probability that an alarm is followed. Alarms repeat far more often than clients act.
const ALARM_PPM: u32 = 150_000;
/// The probability of a second gateway's answer, of the server's silence, of a gift, and that an answer sets a timer.
const VARIATION_PPM: u32 = 300_000;
const MAX_DELAY_MS: u64 = 3_000;
const NAMES: u64 = 3;
/// The given fields, which no other workload uses.
const GIFTS: std::ops::Range<usize> = 3_000..3_004;

impl Cluster {
    /// Now and then sets or cancels a timer, or provokes an answer that is early or outdated.
    pub(super) fn play_timers(&mut self, number: PlayerNo) {
        if !self.random.chance(ACT_PPM) {
            return;
        }

        let player = self.random.pick(&self.players).name();
        let operation = match self.random.below(6) {
            0 => Operation::Read(Read::Record(RecordQuery::Timers(player)), Level::Strong, None),
            1 => {
                let Some(earlier) = self.oracle.earlier_timer(self.random.below(8)) else { return };
                self.draw_answer(&earlier)
            }
            _ => Operation::Timer(Action::Change(Some(player), Box::new(self.draw_timer_change(player, None)))),
        };
        self.enqueue_op(number, operation, None);
    }

    pub(super) fn follow_alarm(&mut self, bucket: Bucket, time: Millis) {
        if self.is_playing() && self.random.chance(ALARM_PPM) {
            let (number, query) = (self.random.index(self.players.len()), RecordQuery::DueTimers(bucket, time, None));
            self.start_op(number, Operation::Read(Read::Record(query), Level::Strong, None), None);
        }
    }

    /// Answers the timers that a client has read.
    pub(super) fn answer_timers(&mut self, pending: &Pending, success: &Success) {
        let (Operation::Read(..), Success::Record(reply, _)) = (&pending.operation, success) else { return };
        let RecordReply::Timers(timers, _) = &**reply else { return };

        for timer in timers.iter().filter(|_| self.is_playing()).collect::<Vec<_>>() {
            self.oracle.on_timer_read(timer);
            for _ in 0..=u8::from(self.random.chance(VARIATION_PPM)) {
                let (number, answer) = (self.random.index(self.players.len()), self.draw_answer(timer));
                self.start_op(number, answer, None);
            }
        }
    }

    fn draw_answer(&mut self, timer: &Timer) -> Operation {
        let answer = if self.random.chance(VARIATION_PPM) {
            TimerAnswer::Missing
        } else {
            TimerAnswer::Done(self.draw_timer_change(timer.player, Some(timer.clone())))
        };
        let firing = Firing { name: timer.name.clone(), version: timer.version, answer };
        Operation::Timer(Action::FireTimer(timer.player, Box::new(firing)))
    }

    /// A change that writes its id into a document of each holder, and into the arguments of its timer.
    fn draw_timer_change(&mut self, player: PlayerName, answers: Option<Timer>) -> Change {
        let id = Json::parse(&self.oracle.next_timer_change().to_string()).expect("a number");
        let mut change = Change::on(player, Edit::write(test_world::diary(), id.clone()));

        if answers.is_none() || self.random.chance(VARIATION_PPM) {
            let name = self.random.below(NAMES).to_string().parse().expect("a digit");
            let at = crate::clock::Clock::default().read(self.now).wall.plus(self.random.below(MAX_DELAY_MS));
            let is_cancelled = self.random.below(8) == 0;
            change.timers.push(if is_cancelled {
                TimerEdit::cancel(name)
            } else {
                TimerEdit::set(name, Schedule::At(at), id.clone())
            });
        }
        if self.random.chance(VARIATION_PPM) {
            let field = test_world::any_field(GIFTS.start + self.random.index(GIFTS.len()));
            let mut part = FieldPart::new(field, vec![Edit::write(test_world::deed(), id)]);
            let recipient = self.random.pick(&self.players).name();
            part.handover =
                Some(if self.random.below(5) == 0 { Handover::Release } else { Handover::GiveTo(recipient) });
            change.field = Some(part);
        }

        self.oracle.on_timer_change_drawn(TimerChange::new(player, change.clone(), answers));
        change
    }
}

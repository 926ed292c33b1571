//! Reads and advances the timers of players, as a service.

use crate::error::Error;
use crate::player::mismatched_answer;
use crate::service::Service;
use actions::{Action, ActionRejection};
use wire::records::{RecordQuery, RecordReply};
use world::{PlayerName, Timer, TimerName};

/// These methods need feature level 7. A [change](Service::change) sets and cancels timers.
impl Service {
    /// A player's timers, by their times. The token must allow `read`.
    pub async fn timers(&self, player: PlayerName) -> Result<Vec<Timer>, Error> {
        let RecordReply::Timers(mut timers, _) = self.record(RecordQuery::Timers(player)).await? else {
            return Err(mismatched_answer());
        };
        timers.sort_by(|one, other| (one.at, &one.name).cmp(&(other.at, &other.name)));
        Ok(timers)
    }

    /// Makes a timer due now, and does not wait for its effect. The token must allow `write`.
    pub async fn fire_timer(&self, player: PlayerName, name: TimerName) -> Result<(), Error> {
        match self.act(Action::AdvanceTimer(player, name)).await {
            Err(Error::ActionRejected(ActionRejection::Change(why), receipt)) => {
                Err(Error::Rejected(why, receipt.into_iter().collect()))
            }
            result => result.map(drop),
        }
    }
}

//! Applies players' commands: checks the guard, and passes each to its operation.

use super::Land;
use intershard::Asker;
use world::play::Context;
use world::rules::logic::Verdict;
use world::{Acorns, Command, CommandKind, Millis, Outcome, PlayerName};

impl Land {
    /// Carries out `player`'s command at log time `now`.
    ///
    /// The command's chunk must be in memory. If it is not, the caller has a bug, and this panics.
    pub fn apply(&mut self, now: Millis, player: &PlayerName, command: &Command) -> Outcome {
        self.apply_for(Asker::default(), now, player, command)
    }

    /// Like [`Land::apply`]. If the command becomes an errand, [`Land::conclude`] later returns its outcome together with `asker`.
    pub fn apply_for(&mut self, asker: Asker, now: Millis, player: &PlayerName, command: &Command) -> Outcome {
        self.apply_with_verdict(asker, now, player, command, None)
    }

    /// Like [`Land::apply_for`], with the game server's verdict on the command. Only a command that has a guard needs one.
    pub fn apply_with_verdict(
        &mut self,
        asker: Asker,
        now: Millis,
        player: &PlayerName,
        command: &Command,
        verdict: Option<Verdict>,
    ) -> Outcome {
        if let Err(rejection) = self.env.rules.mechanics.logic.admit(command, verdict) {
            return Outcome::Rejected(rejection);
        }

        let result = match command.kind() {
            CommandKind::Verb(_, field) if command.funds().is_none() => {
                let context = Context { field, player, now };
                let done = self.fields_mut().farm(context, |play| {
                    let deed = play.apply(context, command, Acorns::ZERO)?.deed;
                    Ok(Outcome::Done { deed, field: play.view(field) })
                });
                match done {
                    Ok(outcome) => return outcome,
                    Err(rejection) => Err(rejection),
                }
            }
            CommandKind::Verb(..) => {
                self.activities_mut().send_command(asker, now, *player, command).map(Outcome::UnderWay)
            }
            CommandKind::Register => Ok(self.accounts_mut().register(player, asker, now)),
            CommandKind::Trade(bargain) => {
                self.activities_mut().bargain(asker, now, *player, bargain).map(Outcome::UnderWay)
            }
            CommandKind::Edit(change) => self.edit(asker, now, *player, change),
            CommandKind::Call(answer) => self.call(asker, now, *player, answer),
            CommandKind::Post(post) => self.channels_mut().post(now, Some(*player), post).map(Outcome::Posted),
            CommandKind::ReportLine(line) => {
                self.channels_mut().report_line(now, *player, line).map(|()| Outcome::LineReported)
            }
        };

        // The outcome is stored for retries.
        result.unwrap_or_else(Outcome::Rejected).for_level(self.env.level)
    }
}

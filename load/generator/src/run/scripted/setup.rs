//! Prepares the cluster for a run: refuses a seed that was used before, and gives settled players their first fields.

use crate::population::Population;
use crate::run::Plan;
use crate::{Failure, Usage, WrongAnswer, closed_loop};
use client::{Client, Job, Success};
use world::{CharacterId, Command, Outcome, Rejection};

impl Population {
    /// Refuses a seed whose players are already in this world: they own land that the players of this run would not know about.
    pub async fn enter(&self, clients: &[Client], plan: &Plan) -> Result<(), Failure> {
        let marker = self.marker();
        let registered = clients[0].player(marker.as_str())?.submit(Command::Register).await?;
        if let Outcome::Registered { new: true, .. } = registered.outcome {
            return Ok(());
        }
        let seed = plan.seed;
        Err(Usage(format!(
            "this cluster has been played on with --seed {seed} before: choose another, or leave it out"
        ))
        .into())
    }

    /// Lets each settler enter the world and claim its first `fields` fields, with `in_flight` commands in flight.
    pub async fn settle(&mut self, client: &Client, fields: u32, in_flight: usize) -> Result<(), Failure> {
        let (population, mut granted) = (&*self, vec![0; self.groups().len()]);
        // What strangers have there, from an earlier run.
        let mut taken = Vec::new();
        let jobs = population.settlers().flat_map(|player| {
            let name = population.name(player);
            let claims = population.first_fields(player, fields).map(|(bit, field)| {
                let character = CharacterId(0);
                (Command::Claim { field, character }, Some((bit, field)))
            });
            let commands = std::iter::once((Command::Register, None)).chain(claims);
            commands.map(move |(command, field)| (Job::Do(name, command), (player, name, field)))
        });
        closed_loop::run(client, in_flight, jobs, |(player, name, asked), success, _| {
            let Success::Command { outcome, .. } = success else {
                return Err(WrongAnswer(format!("{name} settles and got {success:?}")).into());
            };
            match (outcome, asked) {
                (Outcome::Registered { player: view, .. }, None) => {
                    granted[population.group(player)] += view.acorns.0;
                    Ok(())
                }
                (Outcome::Done { field, .. }, Some((_, asked)))
                    if field.field == asked && field.owner == Some(name) =>
                {
                    Ok(())
                }
                (Outcome::Rejected(Rejection::AlreadyOwned { owner, .. }), Some((bit, _)))
                    if !population.plays(owner) =>
                {
                    taken.push((player, bit));
                    Ok(())
                }
                _ => Err(WrongAnswer(format!("{name} settles on {asked:?} and got {outcome:?}")).into()),
            }
        })
        .await?;
        self.settled_on(fields);
        for (player, bit) in taken {
            self.record_taken_field(player, bit);
        }
        granted.into_iter().enumerate().for_each(|(group, acorns)| self.entered_with(group, acorns));
        Ok(())
    }
}

//! What happens before and after a run: the seed must be new to the cluster, players settle, and what was claimed must be there at the end.

use super::{Plan, Run};
use crate::crowd::{Crowd, Wrong};
use crate::truth::check_wallets;
use crate::{Failure, Usage, WrongAnswer, bulk};
use client::{Client, Job, Read, ReadOptions, Success};
use std::collections::BTreeMap;
use world::{CharacterId, Command, FieldId, Outcome, PlayerName, Rejection};

/// The most fields that are read again at the end.
const VERIFIED: usize = 4_096;
/// The most players whose acorns are counted at the end.
const COUNTED: usize = 10_000;
/// The number of reads in flight.
const DEPTH: usize = 256;

impl Crowd {
    /// Refuses a seed whose players are already in this world: they own land that the players of this run would not know about.
    pub async fn enter(&self, clients: &[Client], plan: &Plan) -> Result<(), Failure> {
        let marker = self.marker();
        let registered = clients[0].player(marker.as_str())?.register().await?;
        if registered.new {
            return Ok(());
        }
        let seed = plan.seed;
        Err(Usage(format!(
            "this cluster has been played on with --seed {seed} before: choose another, or leave it out"
        ))
        .into())
    }

    /// Lets each settler enter the world and claim its first `fields` fields, with so many commands in flight.
    pub async fn settle(&mut self, client: &Client, fields: u32, in_flight: usize) -> Result<(), Failure> {
        let (crowd, mut granted) = (&*self, vec![0; self.groups().len()]);
        // What strangers have there, from an earlier run.
        let mut taken = Vec::new();
        let jobs = crowd.settlers().flat_map(|player| {
            let name = crowd.name(player);
            let claims = crowd.first_fields(player, fields).map(|(bit, field)| {
                let character = CharacterId(0);
                (Command::Claim { field, character }, Some((bit, field)))
            });
            let commands = std::iter::once((Command::Register, None)).chain(claims);
            commands.map(move |(command, field)| (Job::Do(name, command), (player, name, field)))
        });
        bulk::run(client, in_flight, jobs, |(player, name, asked), success, _| {
            let Success::Command { outcome, .. } = success else {
                return Err(WrongAnswer(format!("{name} settles and hears {success:?}")).into());
            };
            match (outcome, asked) {
                (Outcome::Registered { player: view, .. }, None) => {
                    granted[crowd.group(player)] += view.acorns.0;
                    Ok(())
                }
                (Outcome::Done { field, .. }, Some((_, asked)))
                    if field.field == asked && field.owner == Some(name) =>
                {
                    Ok(())
                }
                (Outcome::Rejected(Rejection::AlreadyOwned { owner, .. }), Some((bit, _))) if !crowd.plays(owner) => {
                    taken.push((player, bit));
                    Ok(())
                }
                _ => Err(WrongAnswer(format!("{name} settles on {asked:?} and hears {outcome:?}")).into()),
            }
        })
        .await?;
        self.settled_on(fields);
        for (player, bit) in taken {
            self.does_without(player, bit);
        }
        granted.into_iter().enumerate().for_each(|(group, acorns)| self.entered_with(group, acorns));
        Ok(())
    }
}

impl Run {
    /// Reads fields that players were told they own, and contested fields. Returns how many fields that were.
    pub async fn look_again(&mut self, client: &Client) -> Result<usize, Failure> {
        let own: BTreeMap<FieldId, PlayerName> = self.flights.crowd().sample(VERIFIED).into_iter().collect();
        let fields: Vec<FieldId> = own.keys().chain(self.flights.remembered()).copied().collect();
        let begin = self.begin;
        let jobs = fields.iter().map(|field| (Job::Ask(Read::Field(*field), ReadOptions::strong()), *field));
        let flights = &mut self.flights;
        bulk::run(client, DEPTH, jobs, |asked, success, took| {
            let Success::Field { field, .. } = success else {
                flights.wrong(Wrong(format!("a read of {asked} shows {success:?}")));
                return Ok(());
            };
            match own.get(&asked) {
                Some(owner) if field.owner != Some(*owner) => {
                    flights.wrong(Wrong(format!(
                        "{owner} was told that {asked} is theirs, and in the end it is {field:?}"
                    )));
                }
                Some(_) => {}
                None => flights.seen(field, took.begun - begin, took.ended - begin),
            }
            Ok(())
        })
        .await?;
        Ok(fields.len())
    }

    /// Counts the acorns of players who only sell and buy: together they must have what they entered with. Returns how many players that are.
    pub async fn count_acorns(&mut self, client: &Client) -> Result<usize, Failure> {
        let Some((traders, granted)) = self.flights.crowd().traders() else { return Ok(0) };
        if traders.len() > COUNTED {
            return Err(Usage(format!("{} players are too many: at most {COUNTED}", traders.len())).into());
        }
        if let Err(wrong) = check_wallets(client, &traders, granted).await? {
            self.flights.wrong(wrong);
        }
        Ok(traders.len())
    }
}

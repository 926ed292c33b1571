//! The checks after a run: acknowledged claims are read again, and the traders' acorns are counted.

use super::Run;
use crate::population::Violation;
use crate::verify::check_wallets;
use crate::{Failure, Usage, closed_loop};
use client::{Client, Job, Read, ReadOptions, Success};
use std::collections::BTreeMap;
use world::{FieldId, PlayerName};

/// The most fields that are read again at the end.
const VERIFIED: usize = 4_096;
/// The most players whose acorns are counted at the end.
const COUNTED: usize = 10_000;
/// The number of reads in flight.
const DEPTH: usize = 256;

impl Run {
    /// Reads fields whose claims were acknowledged, and contested fields. Returns their number.
    pub async fn read_back(&mut self, client: &Client) -> Result<usize, Failure> {
        let own: BTreeMap<FieldId, PlayerName> = self.actions.population().sample(VERIFIED).into_iter().collect();
        let fields: Vec<FieldId> = own.keys().chain(self.actions.remembered()).copied().collect();
        let begin = self.begin;
        let jobs = fields.iter().map(|field| (Job::Ask(Read::Field(*field), ReadOptions::strong()), *field));
        let actions = &mut self.actions;
        closed_loop::run(client, DEPTH, jobs, |asked, success, took| {
            let Success::Field { field, .. } = success else {
                actions.wrong(Violation(format!("a read of {asked} shows {success:?}")));
                return Ok(());
            };
            match own.get(&asked) {
                Some(owner) if field.owner != Some(*owner) => {
                    actions.wrong(Violation(format!(
                        "the claim of {asked} by {owner} was acknowledged, but the final read shows {field:?}"
                    )));
                }
                Some(_) => {}
                None => actions.seen(field, took.begun - begin, took.ended - begin),
            }
            Ok(())
        })
        .await?;
        Ok(fields.len())
    }

    /// Counts the acorns of players who only sell and buy: together they must have what they entered with. Returns how many players that are.
    pub async fn count_acorns(&mut self, client: &Client) -> Result<usize, Failure> {
        let Some((traders, granted)) = self.actions.population().traders() else { return Ok(0) };
        if traders.len() > COUNTED {
            return Err(Usage(format!("{} players are too many: at most {COUNTED}", traders.len())).into());
        }
        if let Err(wrong) = check_wallets(client, &traders, granted).await? {
            self.actions.wrong(wrong);
        }
        Ok(traders.len())
    }
}

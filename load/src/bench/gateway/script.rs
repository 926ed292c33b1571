//! What a player does next. A script does not depend on the path or on the answers, so all paths get the same work.

use super::workload::Operation;
use crate::bench::claims::{Claimants, check_claimed, claim};
use client::{Client, Job, Success};
use generator::common::fresh_land::FreshLand;
use generator::{Failure, WrongAnswer, closed_loop};
use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};
use world::{CharacterId, Command, CropId, FieldId, Outcome, PlayerName, Verb};

/// The fields of a player who farms. With fewer, a fast cluster would wait for the crops.
const FARMED_FIELDS: usize = 128;
/// The fields of a player who reads.
const READ_FIELDS: usize = 4;
/// The ripening time of `FAST_CROPS`, and a margin.
const RIPENING_TIME: Duration = Duration::from_millis(1_100);
/// The commands in flight while land is prepared.
const SET_UP_DEPTH: usize = 4_096;
/// Every player uses the rule book's first character and its first crop.
pub const CHARACTER: CharacterId = CharacterId(0);
pub const CROP: CropId = CropId(0);

/// One operation on a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Claim,
    Plant,
    Harvest,
    Read,
}

impl Action {
    /// The verb; a read has none.
    pub fn verb(self) -> Option<Verb> {
        match self {
            Self::Claim => Some(Verb::Claim),
            Self::Plant => Some(Verb::Plant),
            Self::Harvest => Some(Verb::Harvest),
            Self::Read => None,
        }
    }

    /// The command; a read has none.
    pub fn command(self, field: FieldId) -> Option<Command> {
        match self {
            Self::Claim => Some(Command::Claim { field, character: CHARACTER }),
            Self::Plant => Some(Command::Plant { field, crop: CROP }),
            Self::Harvest => Some(Command::Harvest { field }),
            Self::Read => None,
        }
    }
}

/// The endless sequence of one player's actions.
#[derive(Debug)]
pub enum Script {
    /// Claims from land that all players share.
    Claim(Rc<RefCell<FreshLand>>),
    /// Harvests and plants each field in turn. Each comes with the time at which its crop is ripe.
    Farm { fields: Vec<(FieldId, Instant)>, step: usize },
    /// Reads each field in turn.
    Read { fields: Vec<FieldId>, step: usize },
}

impl Script {
    /// A script for each of the first `players` of [`Claimants`]. Claims and plants the land that they need.
    pub async fn prepare(
        client: &Client,
        mut land: FreshLand,
        players: u32,
        operation: Operation,
    ) -> Result<Vec<Self>, Failure> {
        let each = match operation {
            Operation::Claim => {
                let land = Rc::new(RefCell::new(land));
                return Ok((0..players).map(|_| Self::Claim(land.clone())).collect());
            }
            Operation::Farm => FARMED_FIELDS,
            Operation::Read => READ_FIELDS,
        };
        let (fields, owners) = (land.take(players as usize * each), Claimants::with_farms(players, each));
        let owned: Vec<(PlayerName, FieldId)> =
            fields.iter().enumerate().map(|(nth, field)| (owners.nth(nth), *field)).collect();
        let claims = owned.iter().map(|&(player, field)| (claim(player, field), (player, field)));
        closed_loop::run(client, SET_UP_DEPTH, claims, |(player, field), done, _| check_claimed(player, field, done))
            .await?;
        let farms = fields.chunks(each);
        if operation == Operation::Read {
            return Ok(farms.map(|fields| Self::Read { fields: fields.to_vec(), step: 0 }).collect());
        }
        plant(client, &owned).await?;
        let ripe = Instant::now() + RIPENING_TIME;
        let farm =
            |fields: &[FieldId]| Self::Farm { fields: fields.iter().map(|field| (*field, ripe)).collect(), step: 0 };
        Ok(farms.map(farm).collect())
    }

    /// The next action, once the previous one has been answered. Waits if that is the harvest of a crop that is not ripe yet.
    pub async fn next(&mut self) -> (Action, FieldId) {
        match self {
            Self::Claim(land) => (Action::Claim, land.borrow_mut().next(32)),
            Self::Read { fields, step } => {
                *step += 1;
                (Action::Read, fields[*step % fields.len()])
            }
            Self::Farm { fields, step } => {
                let (count, now) = (fields.len(), Instant::now());
                let (nth, harvests) = (*step / 2, step.is_multiple_of(2));
                *step += 1;
                let (field, ripe) = fields[nth % count];
                if !harvests {
                    return (Action::Plant, field);
                }
                if let Some(planted) = nth.checked_sub(1) {
                    fields[planted % count].1 = now + RIPENING_TIME;
                }
                if ripe > now {
                    sleep_until(ripe).await;
                }
                (Action::Harvest, field)
            }
        }
    }
}

async fn plant(client: &Client, owned: &[(PlayerName, FieldId)]) -> Result<(), Failure> {
    let jobs = owned.iter().map(|&(player, field)| (Job::Do(player, Command::Plant { field, crop: CROP }), field));
    closed_loop::run(client, SET_UP_DEPTH, jobs, |field, answer, _| match answer {
        Success::Command { outcome: Outcome::Done { .. }, .. } => Ok(()),
        other => Err(WrongAnswer(format!("the owner planted the empty {field}: {other:?}")).into()),
    })
    .await
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;

    #[tokio::test]
    async fn a_farmer_replants_each_field_and_waits_for_the_first_crop() {
        let fields = [0, 1].map(|x| FieldId::new(x, 0).unwrap());
        let mut script = Script::Farm { fields: fields.map(|field| (field, Instant::now())).into(), step: 0 };
        for field in fields {
            assert_eq!(script.next().await, (Action::Harvest, field));
            assert_eq!(script.next().await, (Action::Plant, field));
        }
        assert_eq!(script.next().now_or_never(), None);
    }
}

//! What a player does next. A script does not depend on the path or on the answers, so all paths get the same work.

use super::workload::Operation;
use crate::bench::drive::{Claimants, claim_all, do_all};
use crate::bench::testbed::Testbed;
use generator::Failure;
use generator::common::fresh_land::FreshLand;
use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};
use world::{CharacterId, Command, CropId, Deed, FieldId};

/// The fields of a player who farms. With fewer, a fast cluster would wait for the crops.
const FARMED_FIELDS: usize = 128;
/// The fields of a player who reads.
const READ_FIELDS: usize = 4;
/// The ripening time of `Shape::fast_crops`, and a margin.
const RIPENING_TIME: Duration = Duration::from_millis(1_100);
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
    pub async fn prepare(bed: &Testbed, players: u32, operation: Operation) -> Result<Vec<Self>, Failure> {
        let each = match operation {
            Operation::Claim => return Ok((0..players).map(|_| Self::Claim(bed.land.clone())).collect()),
            Operation::Farm => FARMED_FIELDS,
            Operation::Read => READ_FIELDS,
        };
        let fields = bed.land.borrow_mut().take(players as usize * each);
        let owners = Claimants::with_farms(players, each);
        let owned = || fields.iter().enumerate().map(|(nth, field)| (owners.nth(nth), *field));
        claim_all(&bed.client, &mut owned()).await?;

        let farms = fields.chunks(each);
        if operation == Operation::Read {
            return Ok(farms.map(|fields| Self::Read { fields: fields.to_vec(), step: 0 }).collect());
        }
        let mut plantings = owned().map(|(player, field)| (player, Command::Plant { field, crop: CROP }));
        do_all(&bed.client, Deed::Planted, &mut plantings).await?;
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

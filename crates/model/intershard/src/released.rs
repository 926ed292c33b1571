//! The released variant for a conditional `buy`. It loses nothing, so every level uses it.
#![expect(missing_docs, reason = "the model's types describe the fields")]

use crate::Chore;
use primitives::splice;
use primitives::splice::Variants;
use serde::{Deserialize, Serialize};
use world::Millis;
use world::released::Purchase;

#[derive(Serialize, Deserialize)]
pub enum ChoreVariants {
    Buy(Purchase, Millis),
}
splice!(Chore, ChoreVariants);

impl Variants<Chore> for ChoreVariants {
    fn of(chore: &Chore) -> Option<impl Serialize> {
        let Chore::Do(command, until) = chore else { return None };
        Some(Self::Buy(Purchase::of(command)?, *until))
    }

    fn into_model(self) -> Chore {
        let Self::Buy(purchase, until) = self;
        Chore::Do(purchase.into(), until)
    }
}

//! The released variants for a paid `build` and a conditional `buy`. They lose nothing, so every level uses them.
#![expect(missing_docs, reason = "the model's types describe the fields")]

use crate::{Acorns, BuildingId, Command, FieldId};
use primitives::splice;
use primitives::splice::Variants;
use serde::{Deserialize, Serialize};

/// A [`Command::Buy`] with a version.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct Purchase {
    field: FieldId,
    at_most: Acorns,
    version: u32,
}

impl Purchase {
    #[inline]
    pub fn of(command: &Command) -> Option<Self> {
        let Command::Buy { field, at_most, version } = *command else { return None };
        Some(Self { field, at_most, version: version? })
    }
}

impl From<Purchase> for Command {
    fn from(Purchase { field, at_most, version }: Purchase) -> Self {
        Self::Buy { field, at_most, version: Some(version) }
    }
}

#[derive(Serialize, Deserialize)]
pub enum CommandVariants {
    BuildFor { field: FieldId, building: BuildingId, at_most: Acorns },
}
splice!(Command, CommandVariants);

impl Variants<Command> for CommandVariants {
    #[inline]
    fn of(command: &Command) -> Option<impl Serialize> {
        let Command::Build { field, building, at_most } = *command else { return None };
        Some(Self::BuildFor { field, building, at_most: at_most? })
    }

    fn into_model(self) -> Command {
        let Self::BuildFor { field, building, at_most } = self;
        Command::Build { field, building, at_most: Some(at_most) }
    }
}

//! The tables of a world file that declare a studio's [own game](crate::rules::logic).

use super::{Fault, MAX_ACORNS, WorldFile, fault, number};
use crate::rules::logic::{
    Access, Collection, GameLogic, Guard, HolderKind, MAX_COLLECTIONS, MAX_DOCUMENT_BYTES, MAX_FIELD_BYTES,
    MAX_FIELD_COLLECTIONS, MAX_PLAYER_BYTES,
};
use crate::{Acorns, CollectionName, Command};
use serde::Deserialize;
use toml::Spanned;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct CollectionRow {
    name: Spanned<CollectionName>,
    on: HolderKind,
    read: Access,
    write: Spanned<Access>,
    max_bytes: Spanned<u64>,
    ends_with_ownership: Option<Spanned<bool>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct GuardRow {
    verbs: Vec<Spanned<String>>,
    when_silent: WhenSilent,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum WhenSilent {
    Pass,
    Refuse,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct CallsTable {
    max_grant: Spanned<u64>,
}

impl WorldFile {
    pub(super) fn logic(&self) -> Result<GameLogic, Fault> {
        let mut logic = GameLogic::default();
        for row in &self.collections {
            let collection = row.check(&logic)?;
            logic.collections.push(collection);
        }

        for row in &self.guards {
            for verb in &row.verbs {
                let verb = guarded_verb(verb, &logic)?;
                logic.guards.push(Guard { verb, passes_when_silent: row.when_silent == WhenSilent::Pass });
            }
        }

        if let Some(calls) = &self.calls {
            logic.max_call_grant = Acorns(number("max_grant", &calls.max_grant, 0, MAX_ACORNS)?);
        }
        Ok(logic)
    }
}

impl CollectionRow {
    /// The collection, if it fits beside the `earlier` ones.
    fn check(&self, earlier: &GameLogic) -> Result<Collection, Fault> {
        let (name, on) = (*self.name.get_ref(), self.on);
        if earlier.collection(name).is_some() {
            return Err(fault(&self.name, format!("two collections are called '{name}'")));
        }
        if *self.write.get_ref() == Access::Public {
            return Err(fault(&self.write, "write = 'public' is refused: write 'owner' or 'service'".to_owned()));
        }
        if let (HolderKind::Player, Some(ends)) = (on, &self.ends_with_ownership) {
            return Err(fault(ends, "ends_with_ownership is for collections on fields".to_owned()));
        }

        let siblings = || earlier.collections.iter().filter(|collection| collection.on == on);
        if earlier.collections.len() == MAX_COLLECTIONS
            || on == HolderKind::Field && siblings().count() == MAX_FIELD_COLLECTIONS
        {
            let limits = format!("{MAX_COLLECTIONS} collections, and {MAX_FIELD_COLLECTIONS} of them on fields");
            return Err(fault(&self.name, format!("'{name}' is one too many: a world has at most {limits}")));
        }

        let limit = if on == HolderKind::Field { MAX_FIELD_BYTES } else { MAX_PLAYER_BYTES };
        let max_bytes = number("max_bytes", &self.max_bytes, 1, MAX_DOCUMENT_BYTES.min(limit))?;
        let total = max_bytes + siblings().map(|collection| collection.max_bytes as usize).sum::<usize>();
        if total > limit {
            let problem = format!("the collections on a {} add up to {total} bytes: at most {limit}", on.word());
            return Err(fault(&self.max_bytes, problem));
        }

        let ends = self.ends_with_ownership.as_ref().map(|ends| *ends.get_ref());
        Ok(Collection {
            name,
            on,
            read: self.read,
            write: *self.write.get_ref(),
            max_bytes: u32::try_from(max_bytes).expect("a few kilobytes"),
            ends_with_ownership: ends.unwrap_or(on == HolderKind::Field),
        })
    }
}

fn guarded_verb(spanned: &Spanned<String>, earlier: &GameLogic) -> Result<String, Fault> {
    let verb = spanned.get_ref();
    if !Command::guardable().any(|known| known == verb) {
        let known = Command::guardable().collect::<Vec<_>>().join(", ");
        return Err(fault(spanned, format!("'{verb}' cannot have a guard: choose from {known}")));
    }
    if earlier.guards.iter().any(|guard| guard.verb == *verb) {
        return Err(fault(spanned, format!("'{verb}' has two guards")));
    }
    Ok(verb.clone())
}

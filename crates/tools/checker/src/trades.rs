//! Atomicity of trades: once any read has seen a part of a trade, every later read sees all of it.
//!
//! Each field alone may be linearizable while a trade is still seen torn, with one player owning what both had.

use crate::history::At;
use std::collections::BTreeMap;
use world::FieldId;

/// A read saw one field after a trade, and the same or a later read saw another field from before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "half a trade: {new} was shown as it is after the trade at {shown:?}, and whoever asked for {old} at {asked:?} was shown version {version}, from before it"
)]
pub struct TornTrade {
    /// A field that was shown with its new owner.
    pub new: FieldId,
    /// When that was.
    pub shown: At,
    /// A field that still seemed to have its old one.
    pub old: FieldId,
    /// The version that was shown.
    pub version: u32,
    /// When that was asked for.
    pub asked: At,
}

/// One strong read's observation of a field.
#[derive(Clone, Copy, Debug)]
struct Observation {
    version: u32,
    /// The number of the answer, which may have shown other fields too.
    answer: usize,
    asked: At,
    answered: At,
}

/// The trades that took place, and what strong reads have shown.
#[derive(Clone, Debug, Default)]
pub struct Trades {
    took_place: Vec<Vec<(FieldId, u32)>>,
    /// How many strong reads were answered.
    answers: usize,
    observations: BTreeMap<FieldId, Vec<Observation>>,
}

impl Trades {
    /// Notes a trade in which these fields changed hands, each with its version afterwards.
    pub fn took_place(&mut self, fields: Vec<(FieldId, u32)>) {
        self.took_place.push(fields);
    }

    /// Notes that one strong read has shown these versions of these fields.
    pub fn shown(&mut self, fields: impl IntoIterator<Item = (FieldId, u32)>, asked: At, answered: At) {
        self.answers += 1;
        for (field, version) in fields {
            self.observations.entry(field).or_default().push(Observation {
                version,
                answer: self.answers,
                asked,
                answered,
            });
        }
    }

    /// How many trades had more than one field, so that they could have been seen torn.
    pub fn divisible(&self) -> usize {
        self.took_place.iter().filter(|fields| fields.len() > 1).count()
    }

    /// Checks all trades against everything that was shown.
    pub fn check(&self) -> Result<(), TornTrade> {
        self.took_place.iter().try_for_each(|fields| self.check_trade(fields))
    }

    fn check_trade(&self, fields: &[(FieldId, u32)]) -> Result<(), TornTrade> {
        let observations = || {
            fields.iter().flat_map(|&(field, traded)| {
                let observations = self.observations.get(&field).into_iter().flatten();
                observations.map(move |observation| (field, observation.version >= traded, observation))
            })
        };
        let after_trade = || observations().filter(|(_, is_new, _)| *is_new);
        let Some((shown, new)) = after_trade().map(|(new, _, observation)| (observation.answered, new)).min() else {
            return Ok(());
        };
        let answers: BTreeMap<usize, FieldId> =
            after_trade().map(|(new, _, observation)| (observation.answer, new)).collect();
        for (old, _, &Observation { version, answer, asked, answered }) in
            observations().filter(|(_, is_new, _)| !is_new)
        {
            if asked > shown {
                return Err(TornTrade { new, shown, old, version, asked });
            }
            if let Some(&new) = answers.get(&answer) {
                return Err(TornTrade { new, shown: answered, old, version, asked });
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_after_a_part_of_a_trade_was_seen_must_see_the_rest() {
        let [a, b] = [1, 2].map(|x| FieldId::new(x, 1).unwrap());
        let mut trades = Trades::default();
        trades.took_place(vec![(a, 5), (b, 9)]);
        trades.shown([(a, 4)], At(1), At(2));
        trades.shown([(a, 5)], At(3), At(10));
        // A read that began before any part of the trade was seen may see the old state.
        trades.shown([(b, 8)], At(10), At(20));
        trades.shown([(b, 9)], At(11), At(20));
        assert_eq!((trades.check(), trades.divisible()), (Ok(()), 1));
        trades.shown([(b, 8)], At(11), At(12));
        let half = TornTrade { new: a, shown: At(10), old: b, version: 8, asked: At(11) };
        assert_eq!(trades.check(), Err(half));
    }

    #[test]
    fn one_answer_shows_a_trade_whole_or_not_at_all() {
        let [a, b] = [1, 2].map(|x| FieldId::new(x, 1).unwrap());
        let mut trades = Trades::default();
        trades.took_place(vec![(a, 5), (b, 9)]);
        trades.shown([(a, 4), (b, 8)], At(1), At(5));
        trades.shown([(a, 5), (b, 9)], At(1), At(5));
        assert_eq!(trades.check(), Ok(()));
        trades.shown([(a, 5), (b, 8)], At(1), At(5));
        let half = TornTrade { new: a, shown: At(5), old: b, version: 8, asked: At(1) };
        assert_eq!(trades.check(), Err(half));
    }
}

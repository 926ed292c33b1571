//! The messages between the replicas of one shard.
//!
//! | message | from, to | meaning |
//! |---|---|---|
//! | [`Message::PreVote`] | prospective candidate, voters | would you join a ballot of mine? (changes nothing) |
//! | [`Message::PreVoted`] | voter, prospective candidate | yes, or no: I follow that leader |
//! | [`Message::Prepare`] | candidate, voters | phase 1a for all slots above `chosen` |
//! | [`Message::TakeOver`] | leader, its chosen successor | I no longer lead: stand for election |
//! | [`Message::Promise`] | voter, candidate | phase 1b |
//! | [`Message::Accept`] | leader, voters | phase 2a for a run of slots |
//! | [`Message::Ack`] | voter, leader | phase 2b, cumulative |
//! | [`Message::Refuse`] | voter, anyone | I have promised a higher ballot |
//! | [`Message::Watermark`] | leader, voters | everything up to here is chosen |
//! | [`Message::Fetch`], [`Message::Learn`] | replica, replica | catch-up: send me what is chosen after `after`; here it is |
//! | [`Message::Ahead`] | replica, peer in an earlier configuration | your configuration has ended: fetch the rest from me |
//! | [`Message::Trimmed`] | replica, peer that fetches | my log does not go back that far: take a snapshot |
//! | [`Message::Confirm`], [`Message::Confirmed`] | leader, voters | is my ballot still the highest that you have promised? yes, it is |

use crate::{Ballot, Configuration, Slot};
use bytes::Bytes;
use serde::de::{Deserializer, SeqAccess, Visitor};
use serde::ser::Serializer;
use serde::{Deserialize, Serialize};
use std::iter::Chain;
use std::ops::Deref;
use std::{fmt, option, vec};

/// The value of a slot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Value {
    /// No value: it fills a gap that a former leader left, or proves that a new leader leads.
    Noop,
    /// The embedder's bytes; Paxos never looks inside.
    Command(Bytes),
    /// The last slot of a configuration. The configuration that it names governs every slot after it.
    #[serde(rename = "Stop")]
    Reconfigure(Box<Configuration>),
}

impl Value {
    /// How many bytes the value carries.
    pub fn len(&self) -> usize {
        match self {
            Self::Noop => 0,
            Self::Command(bytes) => bytes.len(),
            Self::Reconfigure(configuration) => configuration.encode().len(),
        }
    }

    /// Whether the value carries no bytes.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// A slot that a voter has accepted, as phase 1 reports it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Accepted {
    /// The slot.
    pub slot: Slot,
    /// The ballot that the value was accepted under.
    pub ballot: Ballot,
    /// The value.
    pub value: Value,
}

/// One message between two replicas of a shard. The transport knows the sender. (Two are sent under the names that the first release gave
/// them.)
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Message {
    /// Would you promise a ballot of mine? The answer changes nothing, so that a node that nobody needs as a leader
    /// raises no ballot.
    #[serde(rename = "Canvass")]
    PreVote {
        /// The ballot that the node would use, unless it hears of a higher one.
        ballot: Ballot,
    },
    /// The answer to [`Message::PreVote`].
    #[serde(rename = "Canvassed")]
    PreVoted {
        /// The ballot that was asked about.
        ballot: Ballot,
        /// The highest ballot that this voter has promised.
        promised: Ballot,
        /// `None` means yes. Otherwise the ballot of a living leader that this voter follows.
        leader: Option<Ballot>,
    },
    /// Phase 1a: promise me this ballot, and report what you have accepted after `chosen`.
    Prepare {
        /// The candidate's ballot.
        ballot: Ballot,
        /// The candidate knows and holds all slots up to here.
        chosen: Slot,
        /// The ballot whose leader has handed over to the candidate: voters need not protect that leader any more.
        released: Option<Ballot>,
    },
    /// I led under this ballot and never will again: stand for election, without a pre-vote.
    TakeOver {
        /// The ballot that the leader gives up.
        ballot: Ballot,
    },
    /// Phase 1b, sent once the promise is durable.
    Promise {
        /// The ballot promised.
        ballot: Ballot,
        /// This voter knows and holds everything chosen up to here, so a candidate must not propose there.
        chosen: Slot,
        /// The voter's log before this slot is gone.
        first: Slot,
        /// Everything that the voter has accepted above both watermarks, by slot.
        accepted: Vec<Accepted>,
    },
    /// Phase 2a for the slots `at`, `at + 1`, ...
    Accept {
        /// The leader's ballot.
        ballot: Ballot,
        /// The first slot at which this ballot proposed anything.
        start: Slot,
        /// The slot of the first value.
        at: Slot,
        /// The values proposed, slot by slot.
        values: Run,
        /// The leader's watermark.
        chosen: Slot,
        /// Every voter holds everything up to here durably, and will never ask for it again.
        kept: Slot,
    },
    /// Phase 2b, cumulative: each slot from this ballot's first through `through` is durably accepted here *under this
    /// ballot*, or durably known here to be chosen.
    Ack {
        /// The ballot.
        ballot: Ballot,
        /// The last slot that this message acknowledges.
        through: Slot,
        /// This replica knows and holds everything chosen up to here.
        chosen: Slot,
        /// Even after a crash this replica would know that everything up to here is chosen, so it never asks for it again.
        safe: Slot,
        /// This replica lacks slots before those of the last message: the leader should go on after `through`.
        gap: bool,
    },
    /// I have promised `promised`, which is higher than yours.
    Refuse {
        /// The ballot refused.
        ballot: Ballot,
        /// The ballot promised.
        promised: Ballot,
    },
    /// Everything up to `chosen` is chosen. A replica counts only what it accepted under this very ballot, and fetches
    /// the rest.
    Watermark {
        /// The leader's ballot.
        ballot: Ballot,
        /// The first slot at which this ballot proposed anything.
        start: Slot,
        /// All slots up to here are chosen.
        chosen: Slot,
        /// As in [`Message::Accept`].
        kept: Slot,
    },
    /// Catch-up: what is chosen after this slot?
    Fetch {
        /// The asking replica holds everything up to here.
        after: Slot,
    },
    /// Chosen values for `at`, `at + 1`, ...
    Learn {
        /// The slot of the first value.
        at: Slot,
        /// The values chosen, slot by slot.
        values: Vec<Value>,
        /// The sender knows everything chosen up to here: if that is beyond the last value, the receiver asks again.
        chosen: Slot,
    },
    /// The configuration that you are in has ended. Everything up to `chosen` is chosen, and you can fetch it from me.
    Ahead {
        /// The sender holds everything up to here.
        chosen: Slot,
    },
    /// My log no longer holds the slots that you ask for.
    Trimmed {
        /// The first slot that the log still holds.
        first: Slot,
    },
    /// Is this still the highest ballot you have promised?
    Confirm {
        /// The leader's ballot.
        ballot: Ballot,
        /// The number of the confirmation round; each leader counts its own.
        round: u64,
    },
    /// Yes, it is.
    Confirmed {
        /// The ballot.
        ballot: Ballot,
        /// The round that this answers.
        round: u64,
    },
}

/// The values of consecutive slots. Mostly there is one, which needs no allocation of its own. Encoded as a sequence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Run {
    /// The value of one slot.
    One([Value; 1]),
    /// The values of no slot, or of several.
    Many(Vec<Value>),
}

impl Deref for Run {
    type Target = [Value];

    fn deref(&self) -> &[Value] {
        match self {
            Self::One(value) => value,
            Self::Many(values) => values,
        }
    }
}

impl FromIterator<Value> for Run {
    fn from_iter<I: IntoIterator<Item = Value>>(values: I) -> Self {
        let mut values = values.into_iter();
        match (values.next(), values.next()) {
            (Some(only), None) => Self::One([only]),
            (first, second) => Self::Many(first.into_iter().chain(second).chain(values).collect()),
        }
    }
}

impl From<Vec<Value>> for Run {
    fn from(values: Vec<Value>) -> Self {
        <[Value; 1]>::try_from(values).map_or_else(Self::Many, Self::One)
    }
}

impl IntoIterator for Run {
    type Item = Value;
    type IntoIter = Chain<option::IntoIter<Value>, vec::IntoIter<Value>>;

    fn into_iter(self) -> Self::IntoIter {
        let (one, many) = match self {
            Self::One([value]) => (Some(value), Vec::new()),
            Self::Many(values) => (None, values),
        };
        one.into_iter().chain(many)
    }
}

impl Serialize for Run {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.iter())
    }
}

impl<'de> Deserialize<'de> for Run {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Values;

        impl<'de> Visitor<'de> for Values {
            type Value = Run;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("values of consecutive slots")
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut values: A) -> Result<Run, A::Error> {
                let Some(first) = values.next_element()? else { return Ok(Run::Many(Vec::new())) };
                let Some(second) = values.next_element()? else { return Ok(Run::One([first])) };
                let mut run = vec![first, second];
                while let Some(next) = values.next_element()? {
                    run.push(next);
                }
                Ok(Run::Many(run))
            }
        }

        deserializer.deserialize_seq(Values)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{NodeId, QuorumSystem};

    #[test]
    fn run_is_encoded_as_the_sequence_of_its_values() {
        let value = |nth: usize| Value::Command(Bytes::from(vec![7; nth]));
        for count in [0, 1, 2, 5] {
            let values: Vec<Value> = (0..count).map(value).collect();
            let run: Run = values.iter().cloned().collect();
            assert_eq!(matches!(run, Run::One(_)), count == 1);
            assert_eq!(run, Run::from(values.clone()));
            let bytes = rmp_serde::to_vec(&run).expect("values have a MessagePack form");
            assert_eq!(bytes, rmp_serde::to_vec(&values).expect("so have these"));
            assert_eq!(rmp_serde::from_slice::<Run>(&bytes).expect("and back"), run);
            assert!(rmp_serde::from_slice::<Run>(&bytes[..bytes.len() - 1]).is_err(), "cut short");
            assert_eq!((run.len(), run.into_iter().collect::<Vec<_>>()), (count, values));
        }
    }

    #[test]
    fn values_are_as_long_as_what_they_carry() {
        let next = Configuration::first(QuorumSystem::majority([NodeId(1)]).expect("one voter"));
        let lengths = [
            (Value::Noop, 0),
            (Value::Command(Bytes::new()), 0),
            (Value::Command(Bytes::from_static(b"claim")), 5),
            (Value::Reconfigure(Box::new(next.clone())), next.encode().len()),
        ];
        for (value, length) in lengths {
            assert_eq!((value.len(), value.is_empty()), (length, length == 0), "{value:?}");
        }
    }
}

//! Per-verb metrics: the number of commands received, and their latency.

use host::Mono;
use metrics::{Counter, Histogram, counter, histogram};
use shard::ConnId;
use std::collections::HashMap;
use std::time::Duration;
use wire::{Answer, Request, RequestBody};
use world::{Bargain, Command, Verb};

/// One command in this many is timed: a node answers some 100,000 in a second.
const SAMPLE_EVERY: u64 = 16;
/// Bounds the table, since clients may disconnect before they are answered.
const MAX_TIMED: usize = 16_384;

/// A counter and a histogram per verb, and the start times of the sampled commands.
pub struct Commands {
    verbs: Vec<(Counter, Histogram)>,
    timed: HashMap<(ConnId, u64), (usize, Mono)>,
}

impl Commands {
    pub fn new() -> Self {
        let meters = |verb| {
            let seconds = histogram!("icefarm_command_seconds", "verb" => verb);
            (counter!("icefarm_commands_received_total", "verb" => verb), seconds)
        };
        Self { verbs: verbs().map(meters).collect(), timed: HashMap::new() }
    }

    /// Counts the commands among these requests, and starts timing a sample.
    pub fn received(&mut self, now: Mono, conn: ConnId, requests: &[Request]) {
        for request in requests {
            let verb = match &request.body {
                RequestBody::Command { envelope, .. } => verb_index(&envelope.command),
                RequestBody::Purchase { purchase, .. } => verb_index(&purchase.command()),
                RequestBody::Bargain { bargain, .. } => bargain_index(bargain),
                RequestBody::Cheer(_) => self.verbs.len() - 1,
                RequestBody::Read { .. }
                | RequestBody::Gather { .. }
                | RequestBody::Holdings(_)
                | RequestBody::Locate(_)
                | RequestBody::Node
                | RequestBody::Shards
                | RequestBody::Checksums
                | RequestBody::Audit
                | RequestBody::Action { .. }
                | RequestBody::Token(_)
                | RequestBody::History(_)
                | RequestBody::Vitals(_)
                | RequestBody::Keys
                | RequestBody::Upgrade(_)
                | RequestBody::Directory(_)
                | RequestBody::Backup(_)
                | RequestBody::Recovery(_)
                | RequestBody::Change { .. } => continue,
            };
            self.verbs[verb].0.increment(1);
            if request.id.is_multiple_of(SAMPLE_EVERY) {
                if self.timed.len() >= MAX_TIMED {
                    self.timed.clear();
                }
                self.timed.insert((conn, request.id), (verb, now));
            }
        }
    }

    /// Records the latency, if the command was sampled.
    pub fn answered(&mut self, now: Mono, conn: ConnId, answer: &Answer) {
        if answer.id.is_multiple_of(SAMPLE_EVERY)
            && let Some((verb, since)) = self.timed.remove(&(conn, answer.id))
        {
            self.verbs[verb].1.record(Duration::from_micros(now.since(since).0));
        }
    }
}

/// The command's index in [`verbs`].
fn verb_index(command: &Command) -> usize {
    command.verb().map_or(0, |verb| 1 + verb as usize)
}

/// The trade command's index in [`verbs`].
fn bargain_index(bargain: &Bargain) -> usize {
    let nth = match bargain {
        Bargain::Offer { .. } => 0,
        Bargain::Accept(_) => 1,
        Bargain::Decline(_) => 2,
    };
    1 + Verb::ALL.len() + nth
}

/// The names of all commands.
fn verbs() -> impl Iterator<Item = &'static str> {
    let trades = ["offer_trade", "accept_trade", "decline_trade"];
    std::iter::once("register").chain(Verb::ALL.iter().map(|verb| verb.word())).chain(trades).chain(["cheer"])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_command_is_counted_under_its_own_verb() {
        let field = "1,2".parse().unwrap();
        assert_eq!(verbs().nth(verb_index(&Command::Register)), Some("register"));
        assert_eq!(verbs().nth(verb_index(&Command::Tend { field })), Some("tend"));
        assert_eq!(verbs().nth(verb_index(&Command::Abandon { field })), Some("abandon"));
        let trade = "scrat-1".parse().unwrap();
        assert_eq!(verbs().nth(bargain_index(&Bargain::Accept(trade))), Some("accept_trade"));
        assert_eq!(verbs().nth(bargain_index(&Bargain::Decline(trade))), Some("decline_trade"));
    }
}

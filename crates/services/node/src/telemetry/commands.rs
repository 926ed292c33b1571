//! Per-verb metrics: the number of commands received, and their latency.

use host::Mono;
use metrics::{Counter, Histogram, counter, histogram};
use shard::ConnId;
use std::collections::HashMap;
use std::time::Duration;
use wire::{Answer, Envelope, Request, RequestBody};

/// One command in this many is timed: a node answers some 100,000 in a second.
const SAMPLE_EVERY: u64 = 16;
/// Bounds the table, since clients may disconnect before they are answered.
const MAX_TIMED: usize = 16_384;

/// A counter and a histogram per verb, and the start times of the sampled commands.
pub struct Commands {
    verbs: Vec<(&'static str, Counter, Histogram)>,
    timed: HashMap<(ConnId, u64), (usize, Mono)>,
}

impl Commands {
    pub fn new() -> Self {
        let meters = |verb| {
            let seconds = histogram!("icefarm_command_seconds", "verb" => verb);
            (verb, counter!("icefarm_commands_received_total", "verb" => verb), seconds)
        };
        Self { verbs: Envelope::labels().map(meters).collect(), timed: HashMap::new() }
    }

    /// Counts the commands among these requests, and starts timing a sample.
    pub fn received(&mut self, now: Mono, conn: ConnId, requests: &[Request]) {
        for request in requests {
            let RequestBody::Write { envelope, .. } = &request.body else { continue };
            let Some(label) = envelope.label() else { continue };
            let verb = self.verbs.iter().position(|(known, ..)| *known == label).expect("every label is listed");

            self.verbs[verb].1.increment(1);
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
            self.verbs[verb].2.record(Duration::from_micros(now.since(since).0));
        }
    }
}

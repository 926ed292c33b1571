//! Finds the single messages that a story delivers, delays or drops.

use crate::{
    model::list,
    story::{MessageRule, Treatment},
    trace::Envelope,
};

/// An error lists at most this many of the messages that a story could have meant.
const MAX_SUGGESTIONS: usize = 8;

/// What has become of a rule in one run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Progress {
    /// So many messages have matched, which is fewer than the rule's `nth`.
    Counting(usize),
    Applied,
    /// The rule on this line names the same message.
    Shadowed(usize),
    /// The message was sent after the time at which it should arrive.
    TooLate,
}

#[derive(Debug, Default)]
pub struct Script<'a> {
    rules: Vec<(&'a MessageRule, Progress)>,
}

impl<'a> Script<'a> {
    pub fn new(rules: &'a [MessageRule]) -> Self {
        Self { rules: rules.iter().map(|rule| (rule, Progress::Counting(0))).collect() }
    }

    /// Counts a message that leaves its sender now, and returns what the story does to it.
    pub fn treat(&mut self, message: &Envelope, is_possible: &dyn Fn(Treatment) -> bool) -> Option<Treatment> {
        let mut applied: Option<&MessageRule> = None;
        for (rule, progress) in self.rules.iter_mut().filter(|(rule, _)| rule.matches(message)) {
            let Progress::Counting(seen) = *progress else { continue };
            *progress = match applied {
                _ if seen + 1 < rule.nth => Progress::Counting(seen + 1),
                Some(earlier) => Progress::Shadowed(earlier.line),
                None if !is_possible(rule.treatment) => Progress::TooLate,
                None => {
                    applied = Some(rule);
                    Progress::Applied
                }
            };
        }
        applied.map(|rule| rule.treatment)
    }

    /// For each rule, why it had no effect in the run that sent these messages. `None` if it had one.
    pub fn misses(&self, protocol: &str, sent: &[Envelope]) -> Vec<Option<String>> {
        let miss = |&(rule, progress): &(&MessageRule, Progress)| match progress {
            Progress::Applied => None,
            Progress::Shadowed(line) => Some(format!("in {protocol}, line {line} already names this {rule}")),
            Progress::TooLate => Some(format!("{protocol} sends this {rule} later than its 'deliver_at'")),
            Progress::Counting(0) => Some(format!("{protocol} sends no {rule}; {}", suggestions(rule, sent))),
            Progress::Counting(seen) => {
                Some(format!("nth is {}, but in {protocol} the last {rule} is number {seen}", rule.nth))
            }
        };
        self.rules.iter().map(miss).collect()
    }
}

fn suggestions(rule: &MessageRule, sent: &[Envelope]) -> String {
    let mut labels: Vec<String> = Vec::new();
    for message in sent.iter().filter(|message| (message.from, message.to) == (rule.from, rule.to)) {
        let quoted = format!("'{}'", message.label);
        if labels.len() < MAX_SUGGESTIONS && !labels.contains(&quoted) {
            labels.push(quoted);
        }
    }
    if labels.is_empty() { "nothing goes that way".to_owned() } else { format!("it sends {}", list(labels)) }
}

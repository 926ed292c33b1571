//! Reads and checks a story file. `docs/lab.md` has an example. Times are in message delays.
//!
//! | key | default | meaning |
//! |---|---|---|
//! | `title`, `about` | | text above the table |
//! | `f` | 1 | the failures to tolerate, 1 or 2 |
//! | `nodes` | as each protocol needs | 2 to 7 |
//! | `weights` | `[2, 1, 1, ...]` | for the weighted protocols; a quorum has more than half of the total |
//! | `timeout` | 10 | for retries, the failure detector and players |
//! | `retries` | 5 | how often each node may time out, from 0 to 50; a request, a decision or the end of a fault resets the count |
//! | `backoff` | `"staggered"` | how time-outs grow: `"staggered"`, `"none"` or `"random"`, which `Backoff` defines |
//! | `jitter` | 0 | each message takes up to this much longer |
//! | `until` | | cuts the run off at this time; no run has more than 5,000 steps |
//! | `[[request]]` | | Up to 16 requests, one for each `player`. A name is any text of up to 30 bytes, and protocols break ties alphabetically. |
//! | `field` | 1 | which field a request is for; only Multi-Paxos and Raft can play a story with several |
//! | `[[message]]` | | Up to 100 rules. Each selects one message `from` a node `to` another, and has one of `drop = true`, `delay = 2` (added to the usual delay) and `deliver_at = 7` (in spite of losses and partitions) |
//! | `label`, `nth` | any, 1 | the message's first words in the diagram, such as `"accept Sid"`, and which of the matching messages is meant |
//! | `[[fault]]` | | up to 16 faults, each with one of `crash = "n1"`, `pause = "n1"`, `partition = ["n1", "n2"]` (one side) and `loss_percent = 30` |
//! | `at` or `after` | `at = 0` | A fault starts at a time, or after this many actions of its node (in a partition, the lowest that it lists). `after = "each"` plays one run for each number of actions, up to 200. |
//! | `lasts` | for ever | how long a fault lasts; a crashed node restarts with only what it has synced |
//! | `[[liar]]` | | `node` tells the nodes in `deceives` that its messages name the player `says` |
//! | `[expect]` | all protocols, unchecked | for each outcome, the protocols that should end that way; these are the table's rows |
//!
//! Handling an event is one action and sending a message is another, so a fault can start in the middle of a broadcast. It is an error if a
//! protocol never sends the message that a `[[message]]` selects.

use super::{
    Backoff, Delays, Fault, FaultKind, Liar, MessageRule, Outcome, Request, Start, Story, Timing, Treatment,
    players::Players,
};
use crate::{
    model::{NodeId, NodeSet},
    protocols::Entry,
};
use serde::Deserialize;
use std::{collections::BTreeMap, fmt::Display, num::NonZeroU8, ops::RangeInclusive};
use toml::Spanned;

const MAX_NODES: i64 = 7;
const MAX_REQUESTS: usize = 16;
const MAX_FAULTS: usize = 16;
const MAX_MESSAGES: usize = 100;
const MAX_DELAYS: f64 = 10_000.0;

/// A mistake in a story file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{file}:{line}: {problem}")]
pub struct StoryError {
    /// The name of the file, as given by the caller.
    pub file: String,
    /// The line, counted from 1.
    pub line: usize,
    /// What is wrong there.
    pub problem: String,
}

/// A problem at a byte offset.
pub(super) struct Problem(usize, String);

pub(super) fn refuse<T, V>(value: &Spanned<V>, problem: impl Display) -> Result<T, Problem> {
    Err(Problem(value.span().start, problem.to_string()))
}

pub(super) type Text = Spanned<String>;
type Integer = Spanned<i64>;
type Number = Spanned<f64>;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct StoryFile {
    title: Option<Text>,
    about: Option<Text>,
    nodes: Option<Integer>,
    f: Option<Integer>,
    #[serde(default)]
    weights: Vec<Integer>,
    timeout: Option<Number>,
    retries: Option<Integer>,
    #[serde(default)]
    backoff: Backoff,
    jitter: Option<Number>,
    until: Option<Number>,
    #[serde(default)]
    request: Vec<RequestTable>,
    #[serde(default)]
    fault: Vec<Spanned<FaultTable>>,
    #[serde(default)]
    message: Vec<Spanned<MessageTable>>,
    #[serde(default)]
    liar: Vec<LiarTable>,
    #[serde(default)]
    expect: BTreeMap<Outcome, Vec<Text>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RequestTable {
    player: Text,
    node: Text,
    field: Option<Integer>,
    at: Option<Number>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct MessageTable {
    from: Text,
    to: Text,
    label: Option<Text>,
    nth: Option<Integer>,
    deliver_at: Option<Number>,
    delay: Option<Number>,
    #[serde(default)]
    drop: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FaultTable {
    crash: Option<Text>,
    pause: Option<Text>,
    partition: Option<Spanned<Vec<Text>>>,
    loss_percent: Option<Integer>,
    at: Option<Number>,
    after: Option<Spanned<toml::Value>>,
    lasts: Option<Number>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct LiarTable {
    node: Text,
    deceives: Vec<Text>,
    says: Text,
}

impl Story {
    /// Reads the story called `name`. `file` is only used in errors.
    pub fn parse(name: &str, file: &str, text: &str) -> Result<Self, StoryError> {
        let parsed = toml::from_str::<StoryFile>(text).map_err(|error| {
            let offset = error.span().unwrap_or_default().start;
            // Text that is copied from a web page or a slide often has these, and they look like spaces.
            let line = text.lines().nth(line_at(text, offset) - 1).unwrap_or_default();
            let hint = if line.contains('\u{a0}') { "; the line has a no-break space (U+00A0)" } else { "" };
            Problem(offset, error.message().trim().replace('\n', "; ") + hint)
        });
        parsed.and_then(|story| story.check(name, file, text)).map_err(|Problem(offset, problem)| StoryError {
            file: file.to_owned(),
            line: line_at(text, offset),
            problem: problem.replace(char::is_control, "?"),
        })
    }
}

fn line_at(text: &str, offset: usize) -> usize {
    1 + text.bytes().take(offset).filter(|&byte| byte == b'\n').count()
}

impl StoryFile {
    fn check(self, name: &str, file: &str, text: &str) -> Result<Story, Problem> {
        let f = self.f.as_ref().map_or(Ok(1), |f| integer("f", f, 1..=2))?;
        let nodes = self.nodes.as_ref().map(|nodes| integer("nodes", nodes, 2..=MAX_NODES)).transpose()?;
        let size = nodes.unwrap_or(2 * f + 1);
        if let Some(nodes) = self.nodes.as_ref().filter(|_| size <= f) {
            return refuse(nodes, format!("{size} nodes cannot tolerate f = {f} failures"));
        }
        if let Some(surplus) = self.weights.get(nodes.unwrap_or(size + 1)) {
            return refuse(surplus, "there are more weights than nodes");
        }
        if let Some(surplus) = self.message.get(MAX_MESSAGES) {
            return refuse(surplus, format!("a story names at most {MAX_MESSAGES} messages"));
        }

        let players = self.players()?;
        let requests = self.requests(&players, size)?;
        let second_field = requests.iter().position(|request| !request.player.is_rival_of(requests[0].player));
        Ok(Story {
            name: name.to_owned(),
            title: self
                .title
                .as_ref()
                .filter(|title| !title.get_ref().trim().is_empty())
                .map_or(Ok(name.to_owned()), prose)?,
            about: self.about.as_ref().map_or(Ok(String::new()), prose)?,
            textbook: false,
            file: file.to_owned(),
            second_field_line: second_field.map(|at| line_at(text, self.request[at].player.span().start)),
            nodes,
            f,
            weights: self.weights.iter().map(|it| integer("a weight", it, 1..=100)).collect::<Result<_, _>>()?,
            timing: Timing {
                timeout: delays("timeout", self.timeout.as_ref(), 0.1..=MAX_DELAYS)?.unwrap_or(Timing::DEFAULT.timeout),
                retries: self
                    .retries
                    .as_ref()
                    .map_or(Ok(Timing::DEFAULT.retries), |it| integer("retries", it, 0..=50))?,
                backoff: self.backoff,
                jitter: delays("jitter", self.jitter.as_ref(), 0.0..=100.0)?.unwrap_or_default(),
            },
            until: delays("until", self.until.as_ref(), 0.0..=MAX_DELAYS)?,
            requests,
            faults: self.faults(size)?,
            messages: self.message.iter().map(|table| message(table, size, text)).collect::<Result<_, _>>()?,
            liars: self.liar.iter().map(|liar| liar.check(&players, size)).collect::<Result<_, _>>()?,
            expected: self.expected()?,
        })
    }

    fn players(&self) -> Result<Players, Problem> {
        if self.request.is_empty() {
            return Err(Problem(0, "a story needs a [[request]] with a player and a node".to_owned()));
        }
        if let Some(surplus) = self.request.get(MAX_REQUESTS) {
            return refuse(&surplus.player, format!("a story has at most {MAX_REQUESTS} requests"));
        }

        let mut wishes = Vec::new();
        for table in &self.request {
            let field = table.field.as_ref().map_or(Ok(1), |field| integer("field", field, 1..=99))?;
            wishes.push((&table.player, NonZeroU8::new(field)));
        }
        // One field needs no number, and suits every protocol.
        if wishes.iter().all(|(_, field)| *field == wishes[0].1) {
            for (_, field) in &mut wishes {
                *field = None;
            }
        }
        Players::new(&wishes)
    }

    fn requests(&self, players: &Players, size: usize) -> Result<Vec<Request>, Problem> {
        let mut requests = Vec::new();
        for table in &self.request {
            let at = delays("at", table.at.as_ref(), 0.0..=MAX_DELAYS)?.unwrap_or_default();
            requests.push(Request { player: players.find(&table.player)?, node: node(&table.node, size)?, at });
        }
        Ok(requests)
    }

    fn faults(&self, size: usize) -> Result<Vec<Fault>, Problem> {
        let sweeps = |fault: &Fault| matches!(fault.start, Start::AfterEach(_));
        let mut faults = Vec::new();
        for table in &self.fault {
            let fault = fault(table, size)?;
            if sweeps(&fault) && faults.iter().any(sweeps) {
                return refuse(table, "only one fault can have after = \"each\"");
            }
            if faults.len() == MAX_FAULTS {
                return refuse(table, format!("a story has at most {MAX_FAULTS} faults"));
            }
            faults.push(fault);
        }
        Ok(faults)
    }

    fn expected(&self) -> Result<Vec<(&'static str, Outcome)>, Problem> {
        let mut expected: Vec<(&'static str, Outcome)> = Vec::new();
        for (&outcome, names) in &self.expect {
            for name in names {
                let protocol = Entry::find(name.get_ref()).or_else(|unknown| refuse(name, unknown))?;
                if let Some((_, earlier)) = expected.iter().find(|(known, _)| *known == protocol.name) {
                    return refuse(name, format!("{} is already expected to {earlier}", protocol.name));
                }
                expected.push((protocol.name, outcome));
            }
        }
        Ok(expected)
    }
}

impl LiarTable {
    fn check(&self, players: &Players, size: usize) -> Result<Liar, Problem> {
        Ok(Liar {
            node: node(&self.node, size)?,
            deceives: nodes(&self.deceives, size)?,
            says: players.find(&self.says)?,
        })
    }
}

fn fault(spanned: &Spanned<FaultTable>, size: usize) -> Result<Fault, Problem> {
    let table = spanned.get_ref();
    let (kind, subject) = match (&table.crash, &table.pause, &table.partition, &table.loss_percent) {
        (Some(name), None, None, None) => node(name, size).map(|node| (FaultKind::Crash(node), Some(node)))?,
        (None, Some(name), None, None) => node(name, size).map(|node| (FaultKind::Pause(node), Some(node)))?,
        (None, None, Some(names), None) => {
            let side = nodes(names.get_ref(), size)?;
            if side.is_empty() || side.len() == size {
                return refuse(names, "a partition lists the nodes of one side: at least one, and not all");
            }
            (FaultKind::Partition(side), side.lowest())
        }
        (None, None, None, Some(percent)) => {
            (FaultKind::Loss { percent: integer("loss_percent", percent, 1..=100)? }, None)
        }
        _ => return refuse(spanned, "a fault has exactly one of crash, pause, partition and loss_percent"),
    };
    let start = match (delays("at", table.at.as_ref(), 0.0..=MAX_DELAYS)?, &table.after, subject) {
        (at, None, _) => Start::At(at.unwrap_or_default()),
        (Some(_), Some(after), _) => return refuse(after, "a fault has either 'at' or 'after', not both"),
        (None, Some(after), None) => return refuse(after, "loss has no node whose actions count: use 'at'"),
        (None, Some(after), Some(node)) => match after.get_ref() {
            toml::Value::String(each) if each == "each" => Start::AfterEach(node),
            other => match other.as_integer().and_then(|count| usize::try_from(count).ok()) {
                Some(count) => Start::After(node, count),
                None => return refuse(after, format!("'after' is a number of actions or \"each\", not {other}")),
            },
        },
    };
    Ok(Fault { kind, start, lasts: delays("lasts", table.lasts.as_ref(), 0.001..=MAX_DELAYS)? })
}

fn message(spanned: &Spanned<MessageTable>, size: usize, text: &str) -> Result<MessageRule, Problem> {
    let table = spanned.get_ref();
    let (from, to) = (node(&table.from, size)?, node(&table.to, size)?);
    if from == to {
        return refuse(&table.to, format!("a message from {from} to itself does not cross the network"));
    }

    let deliver_at = delays("deliver_at", table.deliver_at.as_ref(), 0.0..=MAX_DELAYS)?;
    let delay = delays("delay", table.delay.as_ref(), 0.001..=MAX_DELAYS)?;
    let treatment = match (deliver_at, delay, table.drop) {
        (Some(time), None, false) => Treatment::DeliverAt(time),
        (None, Some(extra), false) => Treatment::Delay(extra),
        (None, None, true) => Treatment::Drop,
        _ => return refuse(spanned, "a message has exactly one of deliver_at, delay and drop = true"),
    };

    Ok(MessageRule {
        from,
        to,
        label: table.label.as_ref().map_or(Ok(String::new()), prose)?,
        nth: table.nth.as_ref().map_or(Ok(1), |nth| integer("nth", nth, 1..=1000))?,
        treatment,
        line: line_at(text, spanned.span().start),
    })
}

/// Text as one paragraph.
pub(super) fn prose(text: &Text) -> Result<String, Problem> {
    let joined = text.get_ref().split_whitespace().collect::<Vec<_>>().join(" ");
    if joined.contains(char::is_control) { refuse(text, "the text has a control character") } else { Ok(joined) }
}

fn integer<T: TryFrom<i64>>(key: &str, value: &Integer, range: RangeInclusive<i64>) -> Result<T, Problem> {
    let number = *value.get_ref();
    match T::try_from(number) {
        Ok(converted) if range.contains(&number) => Ok(converted),
        _ => refuse(value, format!("{key} must be from {} to {}, not {number}", range.start(), range.end())),
    }
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the value is within the range")]
fn delays(key: &str, value: Option<&Number>, range: RangeInclusive<f64>) -> Result<Option<Delays>, Problem> {
    let Some(value) = value else { return Ok(None) };
    let number = *value.get_ref();
    if !range.contains(&number) {
        return refuse(value, format!("{key} must be from {} to {} delays, not {number}", range.start(), range.end()));
    }
    Ok(Some(Delays((number * 1000.0).round() as u64)))
}

fn node(name: &Text, size: usize) -> Result<NodeId, Problem> {
    match name.get_ref().trim().to_ascii_lowercase().parse::<NodeId>() {
        Ok(node) if node.0 as usize <= size => Ok(node),
        _ => refuse(
            name,
            format!("'{}' is not a node: the story has n1 to n{size}, unless 'nodes' gives it more", name.get_ref()),
        ),
    }
}

fn nodes(names: &[Text], size: usize) -> Result<NodeSet, Problem> {
    names.iter().map(|name| node(name, size)).collect()
}

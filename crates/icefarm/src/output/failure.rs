//! How the program ends: with a status that scripts rely on, a sentence for people, and what to do next.

use client::Reason;
use json::Refusal;
use paxos::NodeId;
use std::path::Path;
use std::process::ExitCode;
use std::{fmt, io};

/// The exit status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// Done.
    Done = 0,
    /// A bug of ours.
    Bug = 1,
    /// Wrong whatever the world's state: usage, off the grid, unknown crop, bad name.
    Usage = 2,
    /// The game's rules said no.
    Rejected = 3,
    /// Not available now.
    Unavailable = 4,
    /// Not allowed.
    NotAllowed = 5,
    /// This machine: a port, the data, the disk.
    Machine = 6,
    /// A fault of this machine that another start may mend; only from `icefarm node --supervised`.
    Temporary = 7,
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit as u8)
    }
}

/// Why the program did not do what it was asked.
#[derive(Clone, Debug, PartialEq)]
pub struct Failure {
    /// The exit status.
    pub status: Exit,
    /// What happened, and to what.
    pub message: String,
    /// What to do next.
    pub hint: Option<String>,
    /// What `--json` says; `None`: what follows from the status.
    refusal: Option<Box<Refusal>>,
    /// Whether scripts have been told already.
    pub json_printed: bool,
}

impl Failure {
    /// With this status and sentence.
    pub fn new(status: Exit, message: impl Into<String>) -> Self {
        Self { status, message: message.into(), hint: None, refusal: None, json_printed: false }
    }

    /// A mistake in the arguments, or in a file that they name.
    pub fn usage(message: impl fmt::Display) -> Self {
        Self::new(Exit::Usage, message.to_string())
    }

    /// A fault of this machine.
    pub fn machine(message: impl fmt::Display) -> Self {
        Self::new(Exit::Machine, message.to_string())
    }

    /// The cluster is unavailable for `reason`, because of the nodes `missing`. Nothing was applied.
    pub fn unavailable(message: String, reason: Reason, missing: &[NodeId]) -> Self {
        Self::new(Exit::Unavailable, message).with_refusal(Refusal::unavailable("no", reason.word(), missing, 1_000))
    }

    /// This machine cannot do something with a file.
    pub fn io(action: &str, path: &Path, error: &io::Error) -> Self {
        Self::new(Exit::Machine, format!("cannot {action} {}: {error}", path.display()))
    }

    /// This machine cannot do something.
    pub fn cannot(action: &str, error: impl fmt::Display) -> Self {
        Self::new(Exit::Machine, format!("cannot {action}: {error}"))
    }

    /// With a word about what to do next.
    #[must_use]
    pub fn hint(self, hint: impl Into<String>) -> Self {
        Self { hint: Some(hint.into()), ..self }
    }

    /// With more to say to scripts than the status tells.
    #[must_use]
    pub fn with_refusal(self, refusal: Refusal) -> Self {
        Self { refusal: Some(Box::new(refusal)), ..self }
    }

    /// After the object that says so.
    #[must_use]
    pub fn json_printed(self) -> Self {
        Self { json_printed: true, ..self }
    }

    /// What `--json` says.
    pub fn refusal(&self) -> Refusal {
        if let Some(refusal) = &self.refusal {
            return (**refusal).clone();
        }
        let message = self.message.clone();
        match self.status {
            Exit::Usage => Refusal::Invalid { message },
            Exit::NotAllowed => Refusal::NotAllowed { message },
            Exit::Unavailable => Refusal::not_applied("not_ready"),
            Exit::Done | Exit::Bug | Exit::Rejected | Exit::Machine | Exit::Temporary => Refusal::Failed { message },
        }
    }

    /// What stderr says.
    pub fn render(&self) -> String {
        match &self.hint {
            Some(hint) => format!("icefarm: {}\n  {hint}", self.message),
            None => format!("icefarm: {}", self.message),
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Failure {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_status_has_its_number_and_its_object() {
        let cases = [
            (Exit::Bug, 1, r#"{"outcome":"failed","message":"why"}"#),
            (Exit::Usage, 2, r#"{"outcome":"invalid","message":"why"}"#),
            (
                Exit::Unavailable,
                4,
                r#"{"outcome":"unavailable","applied":"no","reason":"not_ready","missing":[],"retry_after_ms":500}"#,
            ),
            (Exit::NotAllowed, 5, r#"{"outcome":"not_allowed","message":"why"}"#),
            (Exit::Machine, 6, r#"{"outcome":"failed","message":"why"}"#),
        ];
        for (status, number, object) in cases {
            assert_eq!(status as u8, number);
            assert_eq!(serde_json::to_string(&Failure::new(status, "why").refusal()).unwrap(), object);
        }
        assert_eq!((Exit::Done as u8, Exit::Rejected as u8), (0, 3));
    }

    #[test]
    fn people_read_what_happened_and_then_what_to_do() {
        let failure = Failure::usage("there is no crop called 'oats'").hint("see `icefarm rules`");
        assert_eq!(failure.render(), "icefarm: there is no crop called 'oats'\n  see `icefarm rules`");
    }
}

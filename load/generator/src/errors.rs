//! The errors that decide the exit status.

/// The cluster gave an incorrect answer.
#[derive(Debug, thiserror::Error)]
#[error("wrong answer: {0}")]
pub struct WrongAnswer(pub String);

/// The cluster did not answer.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct NoAnswer(pub String);

/// The command line or the profile is invalid.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Usage(pub String);

/// All answers were correct, but the results are worse than the profile demands.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Missed(pub String);

//! Why a WebSocket connection ends.

use crate::protocol::messages::MAX_MESSAGE;
use crate::protocol::problem::{Kind, Problem};
pub use tungstenite::protocol::frame::coding::CloseCode;

pub struct Close {
    pub code: CloseCode,
    pub problem: Option<Problem>,
}

impl Close {
    pub fn gone() -> Self {
        Self { code: CloseCode::Normal, problem: None }
    }

    pub fn refused(problem: Problem) -> Self {
        Self::with(CloseCode::Policy, problem)
    }

    /// The client should try again, preferably elsewhere.
    pub fn unavailable(problem: Problem) -> Self {
        Self::with(CloseCode::Again, problem)
    }

    pub fn displaced(what: &str) -> Self {
        Self::unavailable(Problem::displaced(what))
    }

    /// A client whose account cannot be read just now must try again, and keep its token.
    pub fn unauthenticated(problem: Problem) -> Self {
        if problem.status().is_server_error() { Self::unavailable(problem) } else { Self::refused(problem) }
    }

    /// The close codes of RFC 6455, section 7.4.1.
    pub fn broken(error: &tungstenite::Error) -> Self {
        match error {
            tungstenite::Error::Capacity(_) => Self::with(
                CloseCode::Size,
                Problem::new(Kind::TooLarge, format!("a message has at most {MAX_MESSAGE} bytes")),
            ),
            tungstenite::Error::Protocol(_) => Self::with(CloseCode::Protocol, Problem::bad_request(error)),
            tungstenite::Error::Utf8(_) => Self::with(CloseCode::Invalid, Problem::bad_request(error)),
            _ => Self::gone(),
        }
    }

    pub fn with(code: CloseCode, problem: Problem) -> Self {
        Self { code, problem: Some(problem) }
    }
}

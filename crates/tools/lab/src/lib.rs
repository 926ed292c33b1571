//! The lab: one story, one seed, every protocol. `docs/lab.md` is the manual.
//!
//! A [`Story`] lists requests and faults. [`Experiment::play`] runs it through one protocol in virtual time, and gives a
//! [`Report`] and a [`Trace`]. [`Check::run`] explores every schedule of a small instance instead of one.
//!
//! | module | job |
//! |---|---|
//! | `model` | the system model, and the trait that a protocol implements |
//! | `protocols` | the protocols, one per file, and their catalogue |
//! | `story` | story files |
//! | [`trace`] | the record of a run |
//! | `run` | plays a story |
//! | `search` | the exhaustive search, and the instances that it checks |
//! | [`diagram`] | message diagrams |
//!
//! ```
//! use lab::{Experiment, Outcome, Protocol, Story};
//!
//! let story = Story::builtin("coordinator-dies").expect("a story of ours");
//! let play = |protocol| Experiment::new(&story).play(protocol);
//! assert_eq!(play(Protocol::find("2pc")?)?.report.outcome, Outcome::Block);
//! assert_eq!(play(Protocol::find("paxos-commit")?)?.report.outcome, Outcome::Decide);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

pub mod diagram;
mod model;
mod protocols;
mod run;
mod search;
mod story;
pub mod trace;

pub use protocols::{Entry as Protocol, Family, UnknownProtocol};
pub use run::{Edit, Experiment, Latencies, Report, Run, Sweep};
pub use search::{Check, Finding};
pub use story::{Outcome, Story, StoryError};
pub use trace::Trace;

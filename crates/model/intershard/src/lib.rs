//! What the games of two shards send each other. Every message may be lost, duplicated or delayed; `land` has the state of both ends.
//!
//! | module | content |
//! |---|---|
//! | [`errand`] | exactly-once calls from a wallet's shard, and their reports |
//! | `payment` | acorns on their way to a wallet |
//! | `estate_report` | a player's number of fields in a chunk |
//! | [`released`] | how feature level 3 encodes a purchase |

pub mod errand;
mod estate_report;
mod payment;
pub mod released;

pub use errand::{Asker, Chore, Concluded, Debt, Errand, Mark, Report, Run, Site, Transfer, Versions};
pub use estate_report::{EstateReport, EstateReportId};
pub use payment::{Due, Payment};

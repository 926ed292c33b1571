//! How much memory a process may use, and whether it is running short. Nodes, gateways and the history service share it.
//!
//! | module | contents |
//! |---|---|
//! | `control_group` | the kernel's files on the groups that limit the process |
//! | `limit` | the limit, and the budgets that follow from it |
//! | `usage` | what the process and its groups are charged |
//! | `guard` | the pressure: usage against the limit |

mod control_group;
mod guard;
mod limit;
mod usage;

pub use guard::MemoryGuard;
pub use limit::MemoryLimit;
pub use usage::resident_bytes;

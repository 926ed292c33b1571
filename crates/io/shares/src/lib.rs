//! Who gives way when something runs short. While there is room, no caller has a limit, so a school or a proxy loses nothing.
//!
//! A gateway uses these tables for HTTP and WebSockets, and a node for its QUIC clients.
//!
//! | module | contents |
//! |---|---|
//! | `caller` | players and addresses, and how their holdings compare |
//! | `pool` | permits that a smaller holder takes from the largest |
//! | `connections` | such permits for connections, whose callers are known only after a greeting |
//! | `followed_documents` | the size of the pool for followed documents |
//! | `fair_queue` | permits for which players wait in turn |
//! | `quota` | a limit on each caller's requests under way, which cannot be taken back |
//! | `rate_limit` | token buckets |
//! | `heavy_callers` | who has had to give way, for operators |
//! | `scarcity` | what a gateway and its driver tell each other about shortages |

mod caller;
mod connections;
mod fair_queue;
mod followed_documents;
mod heavy_callers;
mod pool;
mod quota;
mod rate_limit;
mod scarcity;

pub use caller::{CallerId, network};
pub use connections::Connections;
pub use fair_queue::FairQueue;
pub use followed_documents::{MAX_FOLLOWED_DOCUMENTS, fit_followed_documents};
pub use heavy_callers::{HeavyCallers, Resource};
pub use pool::{Permit, Pool};
pub use quota::{Quota, QuotaPermit};
pub use rate_limit::{KeyedLimit, MAX_BATCH, RateLimit, payload_cost};
pub use scarcity::Scarcity;

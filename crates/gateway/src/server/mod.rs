//! An HTTP server with bounded resources. It knows nothing of the routes that it serves.
//!
//! | module | contents |
//! |---|---|
//! | `listener` | binds the port |
//! | `http` | the accept loop, time-outs, size limits and graceful shutdown |
//! | `connection_limits`, `counted_stream` | admission control for connections |
//! | `tls` | the reloadable certificate |

pub mod connection_limits;
mod counted_stream;
pub mod http;
pub mod listener;
pub(crate) mod tls;

//! An HTTP server with bounded resources. It knows nothing of the routes that it serves.

pub mod connection_limits;
mod counted_stream;
pub mod http;
pub mod in_memory;
pub mod listener;
pub mod log_context;
pub(crate) mod request_id;
pub(crate) mod socket_memory;
pub mod timing;
pub(crate) mod tls;

//! QUIC between nodes and to clients: identities, connections, frames.
//!
//! One UDP socket per node carries everything. A *peer* is another node of the cluster: both sides prove their identity
//! with certificates from the cluster's own authority ([`identity`]). Of two nodes the one with the higher id dials;
//! the other one dials only if that does not work. A *client* connects without a certificate, checks the node's, and
//! proves its identity with a token in its first frame, which the layer above reads. Either way a connection is one
//! stream of length-prefixed frames in each direction, and this crate does not look into the frames. A client in
//! the node's own process may skip QUIC ([`LocalPort`]).
//!
//! Guarantees:
//! * `send` never waits. Every queue is bounded in bytes. A frame to a peer may be lost (the protocol above asks again); a
//!   client that does not read is disconnected; a node that is slow to take its events stops reading from the network.
//! * Nothing is allocated for a length that was only announced.
//! * A client or node that is refused or disconnected is told why.
//! * All tasks run on the runtime that `bind` or `connect` was called in; one thread is enough.

mod accept;
mod address;
mod alpn;
mod cert_clock;
mod cert_names;
mod client;
mod client_link;
mod close;
mod config;
mod connection;
mod dial;
mod dns;
mod dual_stack;
pub mod echo_baseline;
mod event;
pub mod file_mode;
mod frame;
mod happy_eyeballs;
pub mod identity;
pub mod key_file;
mod local_link;
mod local_port;
mod node;
mod outbox;
mod peer;
mod quic;
mod stats;
mod tick_timeout;
mod tls_alert;
pub mod wan;
pub mod wan_socket;

pub use address::{Address, AddressError};
pub use cert_names::draw_cluster_id;
pub use client::{
    ClientConnection, ClientEndpoint, ClientReceiver, ClientSendError, ClientSender, ClientTuning, ConnectError,
};
pub use close::{CloseCode, Closed};
pub use config::{Limits, TransportConfig, Tuning};
pub use dns::look_up;
pub use event::{ConnId, Event, EventReceiver};
pub use identity::{ClusterCa, ClusterCert, IdentityError, NodeIdentity};
pub use key_file::KeyFileError;
pub use local_port::LocalPort;
pub use node::{PeerStatus, SendClientError, SendError, Sighting, Transport, TransportError};
pub use placement::{ClusterId, ClusterIdError};
pub use stats::Stats;
pub use tick_timeout::tick_timeout;
pub use wan_socket::WanSite;

//! Lets a client in a node's own process, its gateway, connect without QUIC. That saves encryption, packets and their acknowledgements.
//!
//! The layer above sees an ordinary client, which must present its token.

use crate::client_link::ClientLink;
use crate::close::CloseCode;
use crate::event::{ConnId, Event, ReceiverDropped, Source};
use crate::frame::Decoder;
use crate::local_link::{LocalLink, LocalReader};
use crate::node::{Owner, Shared};
use crate::outbox::Outbox;
use bytes::Bytes;
use paxos::NodeId;
use std::net::Ipv4Addr;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use tokio::runtime::Handle;

/// The way to a node in this process, for [`ClientEndpoint::with_local_port`](crate::ClientEndpoint::with_local_port).
#[derive(Clone, Debug)]
pub struct LocalPort {
    pub(crate) owner: Weak<Owner>,
    /// The node's runtime.
    pub(crate) runtime: Handle,
}

impl LocalPort {
    /// The client's end of a new connection, on which it sends through `requests`. `None` unless `node` is running here.
    pub(crate) fn connect(&self, node: NodeId, requests: Outbox) -> Option<LocalLink> {
        // Dropping the owner closes all connections, so it is held until this one is listed.
        let owner = self.owner.upgrade()?;
        let shared = owner.accepting().filter(|shared| shared.me == node)?;

        let answers = shared.limits.client_outbox();
        let [client_end, node_end] = LocalLink::pair([requests, answers]);
        let conn = ConnId(shared.next_conn.fetch_add(1, Ordering::Relaxed));
        shared.clients().insert(conn, ClientLink::Local(node_end.clone()));

        self.runtime.spawn(serve(shared, conn, node_end));
        Some(client_end)
    }
}

async fn serve(shared: Arc<Shared>, conn: ConnId, link: LocalLink) {
    shared.counters.clients_now.add(1);
    if let Err(ReceiverDropped) = forward(&shared, conn, link.clone()).await {
        link.close(CloseCode::Shutdown, "this node is stopping");
    }

    shared.clients().remove(&conn);
    shared.counters.clients_now.sub(1);
}

/// Announces the connection, passes its frames on, and announces its end.
async fn forward(shared: &Shared, conn: ConnId, link: LocalLink) -> Result<(), ReceiverDropped> {
    let Shared { inbox, counters, limits, .. } = shared;
    let source = Source::Client(conn);
    inbox.push(source, Event::ClientUp { conn, remote: (Ipv4Addr::LOCALHOST, 0).into() }).await?;

    let mut reader = LocalReader::new(link, Decoder::new(limits.client_greeting, limits.client_request));
    let mut frames = Vec::new();
    while reader.read(&mut frames).await.is_ok() {
        if !frames.is_empty() {
            counters.frames_in.add(frames.len());
            counters.bytes_in.add(frames.iter().map(Bytes::len).sum());
            inbox.push_frames(source, &mut frames).await?;
        }
    }
    inbox.push(source, Event::ClientDown { conn }).await
}

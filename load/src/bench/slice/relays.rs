//! Stand-ins for the nodes of a large cluster. Each has a certificate, an address and a part of the shards, and passes its connections on
//! to one real node. A gateway thus has the plan's links and streams, without the traffic between so many nodes.

use bytes::Bytes;
use client::Profile;
use generator::Failure;
use generator::cluster::Cluster;
use generator::wait::wait_until;
use paxos::NodeId;
use placement::ShardMap;
use std::cell::{Cell, RefCell};
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr};
use std::rc::Rc;
use std::time::{Duration, Instant};
use tokio::task::{JoinSet, spawn_local};
use transport::{
    ClientEndpoint, ClientReceiver, ClientSender, ClusterCa, ConnId, Event, EventReceiver, Transport, TransportConfig,
};
use wire::stream::Topic;
use wire::{Answer, AnswerBody, Greeting, Request, RequestBody, Welcome};

const REAL: NodeId = NodeId(1);
/// The stand-ins bind late, so their port must be leased. A lease has few ports, so they share one on consecutive loopback addresses.
const FIRST_HOST: Ipv4Addr = Ipv4Addr::new(127, 0, 1, 1);
/// The stand-ins share one thread. If they started together, their handshakes would outlast the gateway's time-out, again and again.
const START_INTERVAL: Duration = Duration::from_millis(120);
/// The gateway has all its connections when none has been made for this long.
const SETTLED_AFTER: Duration = Duration::from_secs(2);

/// The keys of [`Counts`].
pub const READS: &str = "reads";
pub const CHUNKS_AND_PLAYERS: &str = "chunks and players";
pub const TILES: &str = "tiles";

/// Reads and subscriptions, by their kind.
pub type Counts = BTreeMap<&'static str, u32>;

pub struct Relays {
    nodes: Vec<toml::Table>,
    shared: Rc<Shared>,
    tasks: JoinSet<Result<(), Failure>>,
}

struct Shared {
    map: ShardMap,
    upstream: ClientEndpoint,
    real_address: SocketAddr,
    counts: RefCell<Counts>,
    /// The stand-ins that have had no connection yet, and when the latest connection was made.
    unconnected: RefCell<BTreeSet<NodeId>>,
    last_connected: Cell<Instant>,
}

impl Relays {
    /// The `cluster` has one node with so many `shards`.
    pub fn start(cluster: &Cluster, shards: u32, count: u32) -> Result<Self, Failure> {
        let profile = Profile::load(&cluster.profile_file())?;
        let authority = ClusterCa::load(&cluster.data().join("ca"), profile.cluster)?;
        let ids: Vec<_> = (1..=count).map(|nth| NodeId(REAL.0 + nth)).collect();
        let shared = Rc::new(Shared {
            map: ShardMap::initial(shards, &ids, 1)?,
            upstream: ClientEndpoint::new(authority.cert())?,
            real_address: profile.nodes[0].quic.parse()?,
            counts: RefCell::default(),
            unconnected: RefCell::new(ids.iter().copied().collect()),
            last_connected: Cell::new(Instant::now()),
        });

        let port = cluster.ports().spare()?.port();
        let mut nodes = Vec::new();
        let mut tasks = JoinSet::new();
        for (nth, id) in (0..).zip(ids) {
            let address = SocketAddr::from((Ipv4Addr::from_bits(FIRST_HOST.to_bits() + nth), port));
            nodes.push(format!("node = '{id}'\nregion = 'local'\nquic = '{address}'\nhttp = '{address}'").parse()?);

            let config = TransportConfig::new(authority.issue_node(id)?, address, Vec::new());
            let shared = shared.clone();
            tasks.spawn_local(async move {
                tokio::time::sleep(START_INTERVAL * nth).await;
                let (transport, events) = Transport::bind(config)?;
                shared.forward_requests(transport, events).await;
                Ok(())
            });
        }
        Ok(Self { nodes, shared, tasks })
    }

    /// The `[[nodes]]` of a `gateway.toml`.
    pub fn nodes(&self) -> &[toml::Table] {
        &self.nodes
    }

    /// Waits until the gateway has connected to all stand-ins.
    pub async fn settled(&mut self) -> Result<(), Failure> {
        let timeout = Duration::from_mins(1) + START_INTERVAL * u32::try_from(self.nodes.len())?;
        wait_until("the gateway has its links", timeout, async || {
            if let Some(ended) = self.tasks.try_join_next() {
                ended??;
            }
            let Shared { unconnected, last_connected, .. } = &*self.shared;
            Ok(unconnected.borrow().is_empty() && last_connected.get().elapsed() >= SETTLED_AFTER)
        })
        .await?;
        Ok(())
    }

    /// What the gateway has asked for since the last call.
    pub fn take_counts(&self) -> Counts {
        self.shared.counts.take()
    }
}

impl Shared {
    async fn forward_requests(self: Rc<Self>, transport: Transport, mut events: EventReceiver) {
        let mut senders = BTreeMap::new();
        while let Some(event) = events.recv().await {
            match event {
                Event::ClientFrame { conn, frame } => {
                    // On a full machine the real node may answer too late. The stand-in stays, because no other has its shards.
                    if let Err(error) = self.forward_request(&transport, senders.entry(conn), frame).await {
                        transport.abort_client(conn, &error.to_string());
                    }
                }
                Event::ClientDown { conn, .. } => {
                    if let Some(sender) = senders.remove(&conn) {
                        sender.close("the gateway has left");
                    }
                }
                _ => {}
            }
        }
    }

    /// The first frame opens the connection to the real node. The gateway may dial twice, and greets on the connection that it keeps.
    async fn forward_request(
        self: &Rc<Self>,
        transport: &Transport,
        sender: Entry<'_, ConnId, ClientSender>,
        frame: Bytes,
    ) -> Result<(), Failure> {
        let sender = match sender {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                let (sender, receiver) = self.upstream.connect(self.real_address, REAL).await?.split();
                spawn_local(self.clone().forward_answers(receiver, transport.clone(), *entry.key()));
                self.unconnected.borrow_mut().remove(&transport.me());
                self.last_connected.set(Instant::now());
                entry.insert(sender)
            }
        };
        self.count(&frame);
        Ok(sender.send(frame)?)
    }

    async fn forward_answers(
        self: Rc<Self>,
        mut from: ClientReceiver,
        to: Transport,
        conn: ConnId,
    ) -> Result<(), Failure> {
        let Greeting::Welcome(real) = Greeting::decode(&from.recv().await?)? else { return Err("no welcome".into()) };
        let welcome = Welcome { node: to.me(), map: self.map.clone(), layout: None, nodes: Vec::new(), ..*real };
        to.send_client(conn, wire::codec::encode_named(&Greeting::Welcome(Box::new(welcome))))?;
        loop {
            to.send_client(conn, as_answered_by(to.me(), from.recv().await?)?)?;
        }
    }

    fn count(&self, frame: &Bytes) {
        let mut counts = self.counts.borrow_mut();
        // The first frame is a greeting.
        for Request { body, .. } in Request::decode_list(frame).unwrap_or_default() {
            *counts.entry(READS).or_default() += u32::from(body.read().is_some());
            let RequestBody::Stream(ask) = body else { continue };
            for (topic, subscribe) in &ask.topics {
                let kind = if matches!(topic, Topic::Tiles(_)) { TILES } else { CHUNKS_AND_PLAYERS };
                *counts.entry(kind).or_default() += u32::from(subscribe.is_some());
            }
        }
    }
}

/// Puts a stand-in's id into the receipts of reads. A client takes that node for the shard's leader, and asks it for a new player's account.
fn as_answered_by(node: NodeId, frame: Bytes) -> Result<Bytes, Failure> {
    let mut answers = Answer::decode_list(&frame)?;
    let mut is_changed = false;
    for answer in &mut answers {
        if let AnswerBody::Read { receipt, .. } = &mut answer.body {
            receipt.node = node;
            is_changed = true;
        }
    }
    Ok(if is_changed { wire::codec::encode(&answers) } else { frame })
}

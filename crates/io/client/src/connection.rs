//! The task that maintains the connection to one node: dials, exchanges greetings, decodes answers, and reconnects.

use crate::error::WhyNot;
use crate::profile::NodeEntry;
use paxos::NodeId;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::{mpsc, watch};
use tokio::time::sleep;
use transport::{ClientConnection, ClientEndpoint, ClientReceiver, ClientSender, ConnectError, Tuning};
use wire::codec::encode_named;
use wire::{Answer, Greeting, Hello, Welcome};

const _: () = assert!(wire::client::VERSION == 1, "the ALPN name in `transport` must carry the protocol version");

/// After this long, a QUIC handshake retransmits only every second or less often, so dialling afresh is faster.
const REDIAL_AFTER: Duration = Duration::from_millis(900);

/// A look-up that takes longer than this may take half a minute, because a name server is down.
const SLOW_LOOKUP: Duration = Duration::from_millis(500);

/// After a change of the token, connections are made anew one after the other, so that some are always up.
const RENEWAL_STAGGER: Duration = Duration::from_millis(150);
const RENEWAL_GROUPS: usize = 8;

/// An event from a connection task to the driver. For each connection the order is up, answers, down.
#[derive(Debug)]
pub(crate) enum LinkEvent {
    Up {
        link: usize,
        welcome: Box<Welcome>,
        sender: ClientSender,
    },
    Answers {
        link: usize,
        answers: Vec<Answer>,
    },
    /// The connection ended, or could not be established.
    Down {
        link: usize,
        why: WhyNot,
    },
}

/// The state that all connection tasks share.
#[derive(Debug)]
pub(crate) struct Dialer {
    pub endpoint: ClientEndpoint,
    pub hello: Hello,
    /// The token for the greeting, which replaces the one in `hello`. A change makes every connection greet again.
    pub token: watch::Sender<Vec<u8>>,
    pub greeting_timeout: Duration,
    pub min_pause: Duration,
    pub max_pause: Duration,
    /// The nodes' addresses according to other nodes: they may have moved since the profile was written.
    pub found: watch::Sender<BTreeMap<NodeId, SocketAddr>>,
    /// The node that was the first to welcome this client.
    pub near: OnceLock<NodeId>,
    /// How often a node has welcomed this client. When one is back, others may be too.
    pub welcomes: watch::Sender<u64>,
}

/// Keeps a connection to one node until the driver no longer listens.
pub(crate) async fn maintain(link: usize, node: NodeEntry, dialer: Arc<Dialer>, events: mpsc::Sender<LinkEvent>) {
    let mut pause = dialer.min_pause;
    loop {
        let mut token = dialer.token.subscribe();
        let reported = dialer.found.borrow().get(&node.id).copied();
        let greeted = dial_with_retries(&node, &dialer).await;
        let why = match greeted {
            Ok((welcome, sender, receiver)) => {
                pause = dialer.min_pause;
                dialer.near.get_or_init(|| node.id);
                dialer.welcomes.send_modify(|welcomes| *welcomes += 1);
                if events
                    .send(LinkEvent::Up { link, welcome: Box::new(welcome), sender: sender.clone() })
                    .await
                    .is_err()
                {
                    return;
                }
                let renew = async {
                    let _ = token.changed().await;
                    sleep(RENEWAL_STAGGER * u32::try_from(link % RENEWAL_GROUPS).unwrap_or(0)).await;
                    sender.close("the client has a new token");
                    std::future::pending().await
                };
                tokio::select! {
                    why = listen(link, receiver, &events) => why,
                    never = renew => never,
                }
            }
            Err(why) => why,
        };
        tracing::debug!(node = %node.id, addr = node.quic, %why, "not connected");
        // A silent node may be back at any moment, and the time-out has already delayed the retry. Other failures cost the node work, so
        // they back off.
        let was_silent = matches!(why, WhyNot::Connect(ConnectError::Timeout { .. }));
        if events.send(LinkEvent::Down { link, why }).await.is_err() {
            return;
        }
        tokio::select! {
            () = sleep(jittered(if was_silent { dialer.min_pause } else { pause })) => {}
            () = any_node_welcomes(&dialer, Duration::ZERO) => sleep(jittered(dialer.min_pause)).await,
            () = node_moves(&node, &dialer, reported) => sleep(jittered(dialer.min_pause)).await,
        }
        pause = (pause * 2).min(dialer.max_pause);
    }
}

/// Dials a node. If that is slow, dials again whenever any node welcomes this client: the outage may be over, which the first handshake
/// would notice late. The first handshake continues, since the node may merely be distant.
async fn dial_with_retries(node: &NodeEntry, dialer: &Dialer) -> Result<Greeted, WhyNot> {
    let mut first = pin!(dial(node, dialer));
    tokio::select! {
        greeted = &mut first => return greeted,
        () = any_node_welcomes(dialer, REDIAL_AFTER) => {}
    }
    let mut next = pin!(async {
        loop {
            tokio::select! {
                greeted = dial(node, dialer) => return greeted,
                () = any_node_welcomes(dialer, REDIAL_AFTER) => {}
            }
        }
    });
    tokio::select! {
        greeted = &mut first => if greeted.is_err() { next.await } else { greeted },
        greeted = &mut next => if greeted.is_err() { first.await } else { greeted },
    }
}

/// Waits until a node welcomes this client, from `after` on.
async fn any_node_welcomes(dialer: &Dialer, after: Duration) {
    sleep(after).await;
    // (The sender lives as long as this borrow, so there is no error.)
    let _ = dialer.welcomes.subscribe().changed().await;
}

/// Waits until other nodes report another address for `node` than `from`.
async fn node_moves(node: &NodeEntry, dialer: &Dialer, from: Option<SocketAddr>) {
    let _ = dialer.found.subscribe().wait_for(|found| found.get(&node.id) != from.as_ref()).await;
}

/// A random time from the upper half of `pause`, so that a thousand clients of a restarted node do not all return at
/// once.
fn jittered(pause: Duration) -> Duration {
    let random = getrandom::u32().unwrap_or(0);
    pause.mul_f64(0.5 + f64::from(random) / f64::from(u32::MAX) / 2.0)
}

/// The connection to a node that has welcomed this client, with its welcome.
type Greeted = (Welcome, ClientSender, ClientReceiver);

/// Dials the node at the address in the profile and, at the same time, at the address that other nodes have given, if
/// that differs.
async fn dial(node: &NodeEntry, dialer: &Dialer) -> Result<Greeted, WhyNot> {
    let looked_up = tokio::select! {
        found = transport::look_up(&node.quic, Tuning::default().look_up) => found,
        greeted = async {
            sleep(SLOW_LOOKUP).await;
            loop {
                match connect_at_reported(node, dialer, |found| found.contains_key(&node.id)).await {
                    Ok(greeted) => return greeted,
                    Err(_) => sleep(dialer.min_pause).await,
                }
            }
        } => return Ok(greeted),
    };
    let known = looked_up.as_deref().unwrap_or_default();
    let is_elsewhere = |found: &BTreeMap<_, _>| found.get(&node.id).is_some_and(|at| !known.contains(at));
    let mut elsewhere = pin!(connect_at_reported(node, dialer, is_elsewhere));
    let mut elsewhere_failed = false;
    let why = {
        let mut here = pin!(connect_at(node, dialer, known));
        loop {
            tokio::select! {
                greeted = &mut elsewhere, if !elsewhere_failed => match greeted {
                    Ok(greeted) => return Ok(greeted),
                    Err(_) => elsewhere_failed = true,
                },
                greeted = &mut here => match greeted {
                    Ok(greeted) => return Ok(greeted),
                    Err(why) => break why,
                },
            }
        }
    };
    let why = looked_up
        .as_ref()
        .err()
        .map_or(why, |error| WhyNot::Lookup(std::io::Error::new(error.kind(), error.to_string())));
    let moved = !elsewhere_failed && is_elsewhere(&dialer.found.borrow());
    if moved { elsewhere.await.map_err(|_| why) } else { Err(why) }
}

/// Dials the node at the address that other nodes have given, as soon as `is_useful` says so. A later report replaces the attempt.
async fn connect_at_reported(
    node: &NodeEntry,
    dialer: &Dialer,
    is_useful: impl Fn(&BTreeMap<NodeId, SocketAddr>) -> bool,
) -> Result<Greeted, WhyNot> {
    let mut found = dialer.found.subscribe();
    // An error means that this client is ending.
    let mut at = found.wait_for(|found| is_useful(found)).await.ok().and_then(|found| found.get(&node.id).copied());
    loop {
        tokio::select! {
            greeted = connect_at(node, dialer, at.as_slice()) => return greeted,
            () = node_moves(node, dialer, at) => {}
        }
        at = found.borrow().get(&node.id).copied();
    }
}

async fn connect_at(node: &NodeEntry, dialer: &Dialer, addrs: &[SocketAddr]) -> Result<Greeted, WhyNot> {
    let last = |mut errors: Vec<ConnectError>| {
        errors.pop().map_or_else(|| WhyNot::Broken("its name has no address".into()), WhyNot::from)
    };
    let connection = dialer.endpoint.connect_any(addrs, node.id).await.map_err(last)?;
    let within = dialer.greeting_timeout;
    // (In a new cluster, a node first makes sure that the others know the same world.)
    let silent =
        || WhyNot::Broken(format!("connected, but not greeted within {within:?}: are the cluster's other nodes up?"));
    transport::tick_timeout(within, greet(connection, dialer)).await.ok_or_else(silent)?
}

async fn greet(mut connection: ClientConnection, dialer: &Dialer) -> Result<Greeted, WhyNot> {
    let (near, token) = (dialer.near.get().copied(), dialer.token.borrow().clone());
    connection
        .send(encode_named(&Hello { near, token, ..dialer.hello.clone() }))
        .map_err(|error| WhyNot::Broken(error.to_string()))?;
    let frame = connection.recv().await.map_err(|closed| WhyNot::Broken(closed.reason))?;
    match Greeting::decode(&frame).map_err(|error| WhyNot::Broken(error.to_string()))? {
        Greeting::Welcome(welcome) => {
            let (sender, receiver) = connection.split();
            Ok((*welcome, sender, receiver))
        }
        Greeting::Goodbye { version, reason } => Err(WhyNot::Goodbye { version, reason }),
    }
}

/// Passes on answers until the connection ends or the driver no longer listens.
async fn listen(link: usize, mut receiver: ClientReceiver, events: &mpsc::Sender<LinkEvent>) -> WhyNot {
    let mut frames = Vec::new();
    loop {
        if let Err(closed) = receiver.recv_many(&mut frames).await {
            return WhyNot::Broken(closed.reason);
        }
        for frame in frames.drain(..) {
            // Answers are decoded here, so that on a runtime with several threads the driver need not decode them for
            // all nodes.
            let answers = match Answer::decode_list(&frame) {
                Ok(answers) => answers,
                Err(error) => return WhyNot::Broken(error.to_string()),
            };
            if events.send(LinkEvent::Answers { link, answers }).await.is_err() {
                return WhyNot::Broken("this client has ended".into());
            }
        }
    }
}

//! The connection to one node: connects, exchanges greetings, decodes what arrives, and starts again when the
//! connection ends.

use crate::error::WhyNot;
use crate::profile::NodeEntry;
use paxos::NodeId;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::{mpsc, watch};
use tokio::time::{sleep, timeout};
use transport::{ClientConnection, ClientEndpoint, ClientReceiver, ClientSender, ConnectError, Tuning};
use wire::codec::encode_named;
use wire::{Answer, Greeting, Hello, Welcome};

const _: () = assert!(wire::client::VERSION == 1, "the ALPN name in `transport` must carry the protocol version");

/// A call that has gone on for this long sends its next packet only a second or more later.
const LONG_CALL: Duration = Duration::from_millis(900);

/// A name that is not found within this time may take half a minute: then its server does not answer.
const SLOW_LOOKUP: Duration = Duration::from_millis(500);

/// What a link tells the driver. For each connection the order is up, answers, down.
#[derive(Debug)]
pub(crate) enum News {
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

/// What all links share.
#[derive(Debug)]
pub(crate) struct Calling {
    pub endpoint: ClientEndpoint,
    pub hello: Hello,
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
pub(crate) async fn keep(link: usize, node: NodeEntry, calling: Arc<Calling>, news: mpsc::Sender<News>) {
    let mut pause = calling.min_pause;
    loop {
        let met = call_again(&node, &calling).await;
        let why = match met {
            Ok((welcome, sender, receiver)) => {
                pause = calling.min_pause;
                calling.near.get_or_init(|| node.id);
                calling.welcomes.send_modify(|welcomes| *welcomes += 1);
                if news.send(News::Up { link, welcome: Box::new(welcome), sender }).await.is_err() {
                    return;
                }
                listen(link, receiver, &news).await
            }
            Err(why) => why,
        };
        tracing::debug!(node = %node.id, addr = node.quic, %why, "not connected");
        // A node that says nothing may be back at any moment, and calling it is already slow. Any other failure costs the node something.
        let was_silent = matches!(why, WhyNot::Connect(ConnectError::Timeout { .. }));
        if news.send(News::Down { link, why }).await.is_err() {
            return;
        }
        tokio::select! {
            () = sleep(drawn(if was_silent { calling.min_pause } else { pause })) => {}
            () = another_is_back(&calling, Duration::ZERO) => sleep(drawn(calling.min_pause)).await,
        }
        pause = (pause * 2).min(calling.max_pause);
    }
}

/// Calls a node. If that takes long, it is called again whenever some node is back: this one may be back too, and the first call would notice
/// that late. But the node may only be far away, so the first call goes on.
async fn call_again(node: &NodeEntry, calling: &Calling) -> Result<Met, WhyNot> {
    let mut first = pin!(call(node, calling));
    tokio::select! {
        met = &mut first => return met,
        () = another_is_back(calling, LONG_CALL) => {}
    }
    let mut next = pin!(async {
        loop {
            tokio::select! {
                met = call(node, calling) => return met,
                () = another_is_back(calling, LONG_CALL) => {}
            }
        }
    });
    tokio::select! {
        met = &mut first => if met.is_err() { next.await } else { met },
        met = &mut next => if met.is_err() { first.await } else { met },
    }
}

/// Waits until a node welcomes this client, from `after` on.
async fn another_is_back(calling: &Calling, after: Duration) {
    sleep(after).await;
    // (The sender lives as long as this borrow, so there is no error.)
    let _ = calling.welcomes.subscribe().changed().await;
}

/// A random time from the upper half of `pause`, so that a thousand clients of a restarted node do not all return at
/// once.
fn drawn(pause: Duration) -> Duration {
    let lot = getrandom::u32().unwrap_or(0);
    pause.mul_f64(0.5 + f64::from(lot) / f64::from(u32::MAX) / 2.0)
}

/// The connection to a node that has welcomed this client, with its welcome.
type Met = (Welcome, ClientSender, ClientReceiver);

/// Calls the node at the address in the profile and, at the same time, at the address that other nodes have given, if
/// that differs.
async fn call(node: &NodeEntry, calling: &Calling) -> Result<Met, WhyNot> {
    let looked_up = tokio::select! {
        found = transport::look_up(&node.quic, Tuning::default().look_up) => found,
        met = async {
            sleep(SLOW_LOOKUP).await;
            loop {
                match reach_elsewhere(node, calling, |found| found.contains_key(&node.id)).await {
                    Ok(met) => return met,
                    Err(_) => sleep(calling.min_pause).await,
                }
            }
        } => return Ok(met),
    };
    let known = looked_up.as_deref().unwrap_or_default();
    let is_elsewhere = |found: &BTreeMap<_, _>| found.get(&node.id).is_some_and(|at| !known.contains(at));
    let mut elsewhere = pin!(reach_elsewhere(node, calling, is_elsewhere));
    let mut over = false;
    let why = {
        let mut here = pin!(reach(node, calling, known));
        loop {
            tokio::select! {
                met = &mut elsewhere, if !over => match met {
                    Ok(met) => return Ok(met),
                    Err(_) => over = true,
                },
                met = &mut here => match met {
                    Ok(met) => return Ok(met),
                    Err(why) => break why,
                },
            }
        }
    };
    let why = looked_up
        .as_ref()
        .err()
        .map_or(why, |error| WhyNot::Lookup(std::io::Error::new(error.kind(), error.to_string())));
    let moved = !over && is_elsewhere(&calling.found.borrow());
    if moved { elsewhere.await.map_err(|_| why) } else { Err(why) }
}

/// Calls the node at the address that other nodes have given, as soon as `is_useful` says so.
async fn reach_elsewhere(
    node: &NodeEntry,
    calling: &Calling,
    is_useful: impl Fn(&BTreeMap<NodeId, SocketAddr>) -> bool,
) -> Result<Met, WhyNot> {
    let mut found = calling.found.subscribe();
    // An error means that this client is ending.
    let at = found.wait_for(|found| is_useful(found)).await.ok().and_then(|found| found.get(&node.id).copied());
    reach(node, calling, at.as_slice()).await
}

async fn reach(node: &NodeEntry, calling: &Calling, addrs: &[SocketAddr]) -> Result<Met, WhyNot> {
    let last = |mut errors: Vec<ConnectError>| {
        errors.pop().map_or_else(|| WhyNot::Broken("its name has no address".into()), WhyNot::from)
    };
    let connection = calling.endpoint.connect_any(addrs, node.id).await.map_err(last)?;
    let within = calling.greeting_timeout;
    // (In a new cluster, a node first makes sure that the others know the same world.)
    let silent =
        |_| WhyNot::Broken(format!("connected, but not greeted within {within:?}: are the cluster's other nodes up?"));
    timeout(within, greet(connection, calling)).await.map_err(silent)?
}

async fn greet(mut connection: ClientConnection, calling: &Calling) -> Result<Met, WhyNot> {
    connection
        .send(encode_named(&Hello { near: calling.near.get().copied(), ..calling.hello.clone() }))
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
async fn listen(link: usize, mut receiver: ClientReceiver, news: &mpsc::Sender<News>) -> WhyNot {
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
            if news.send(News::Answers { link, answers }).await.is_err() {
                return WhyNot::Broken("this client has ended".into());
            }
        }
    }
}

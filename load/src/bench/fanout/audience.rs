//! Viewers of the land. Only the way to subscribe, and the envelope of NATS, depend on the server.

use super::Contestant;
use super::land::{Clock, View};
use super::nats::{self, Operation};
use bytes::{Bytes, BytesMut};
use futures_util::{SinkExt, StreamExt, stream};
use generator::common::stats::Distribution;
use generator::protocol::dialer::Dialer;
use generator::protocol::frames::{Frame, Land};
use generator::protocol::player::Player;
use generator::protocol::socket::{
    Error, Message as ToGateway, Socket, connect_to, encoded, greet, is_control, receive,
};
use generator::{Failure, NoAnswer};
use std::cell::RefCell;
use std::rc::Rc;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};
use tokio_tungstenite::tungstenite::Message;

/// The number of viewers that connect at a time.
const CONNECTING: usize = 64;
/// The pause after a gateway has refused a viewer.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// The limit for a viewer to subscribe.
const TIMEOUT: Duration = Duration::from_mins(1);

/// Who watches what.
#[derive(Clone, Copy, Debug)]
pub struct Seating<'a> {
    pub server: Contestant,
    pub host: &'a str,
    pub viewers: u32,
    /// The width and height of a view.
    pub size: (u32, u32),
    /// The time between two pings to a gateway.
    pub ping: Duration,
}

/// What all viewers together have received.
#[derive(Debug, Default)]
pub struct Received {
    pub bytes: u64,
    /// Binary WebSocket messages.
    pub messages: u64,
    /// Those that have a change, and their size.
    pub change_messages: u64,
    pub change_bytes: u64,
    pub changes: u64,
    /// From when a change was due until it arrived.
    pub delay: Distribution,
    problem: Option<String>,
}

/// Open sockets. Dropping it closes them.
pub struct Audience {
    pub clock: Clock,
    received: Rc<RefCell<Received>>,
    viewers: JoinSet<()>,
}

impl Audience {
    /// Subscribes all viewers, on the current `LocalSet`. A gateway's viewers have their land when this returns.
    pub async fn seat(seating: Seating<'_>) -> Result<Self, Failure> {
        let (clock, received, mut viewers) = (Clock::start(), Rc::default(), JoinSet::new());
        let open = |nth| timeout(TIMEOUT, Viewer::open(seating, nth, clock, Rc::clone(&received)));
        let mut opened = stream::iter(0..seating.viewers).map(open).buffer_unordered(CONNECTING);

        while let Some(viewer) = opened.next().await {
            let viewer = viewer.unwrap_or_else(|late| Err(late.into()));
            let mut viewer = viewer.map_err(|error| NoAnswer(format!("a viewer of {}: {error}", seating.host)))?;
            let ping = seating.ping;
            viewers.spawn_local(async move {
                if let Err(error) = viewer.watch(ping).await {
                    viewer.received.borrow_mut().problem = Some(format!("a viewer has failed: {error}"));
                }
            });
        }
        Ok(Self { clock, received: Rc::clone(&received), viewers })
    }

    /// The changes that have arrived since the last [`Self::take`].
    pub fn changes(&self) -> u64 {
        self.received.borrow().changes
    }

    /// Takes what has been received so far. Fails if a viewer has lost its socket.
    pub fn take(&self) -> Result<Received, Failure> {
        let mut received = self.received.take();
        received.problem.take().map_or(Ok(received), |problem| Err(NoAnswer(problem).into()))
    }

    pub async fn leave(mut self) {
        self.viewers.shutdown().await;
    }
}

struct Viewer {
    server: Contestant,
    socket: Socket,
    /// The incomplete end of a NATS stream.
    unread: BytesMut,
    whole_chunks: usize,
    clock: Clock,
    received: Rc<RefCell<Received>>,
}

impl Viewer {
    async fn open(
        seating: Seating<'_>,
        nth: u32,
        clock: Clock,
        received: Rc<RefCell<Received>>,
    ) -> Result<Self, Failure> {
        let (Seating { server, host, .. }, view) = (seating, View::of(nth, seating.size));
        let socket = match server {
            Contestant::Icefarm => look(host, view, &received).await?,
            Contestant::Nats => {
                let mut socket = connect_to(&Dialer::default(), host, "/").await?;
                socket.send(Message::binary(nats::connect(view.groups()))).await?;
                socket
            }
            Contestant::Nchan => {
                let channels: Vec<_> = view.groups().map(|group| group.to_string()).collect();
                connect_to(&Dialer::default(), host, &format!("/sub/{}", channels.join(","))).await?
            }
        };

        let mut viewer = Self { server, socket, unread: BytesMut::new(), whole_chunks: 0, clock, received };
        while server == Contestant::Icefarm && viewer.whole_chunks < view.groups().count() {
            let message = receive(&mut viewer.socket).await?;
            viewer.handle(message).await?;
        }
        Ok(viewer)
    }

    /// Reads messages until the socket fails.
    async fn watch(&mut self, ping: Duration) -> Result<(), Failure> {
        let mut ping = interval(ping);
        ping.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                message = receive(&mut self.socket) => self.handle(message?).await?,
                _ = ping.tick(), if self.server == Contestant::Icefarm => {
                    self.socket.send(encoded(&ToGateway::Ping { id: 1 })).await?;
                }
            }
        }
    }

    async fn handle(&mut self, bytes: Bytes) -> Result<(), Failure> {
        let mut changes = 0;
        if self.server == Contestant::Nats {
            self.unread.extend_from_slice(&bytes);
            while let Some(operation) = nats::decode(&mut self.unread)? {
                match operation {
                    Operation::Message(payload) => changes += self.handle_frames(&payload)?,
                    Operation::Ping => self.socket.send(Message::binary(nats::PONG)).await?,
                    Operation::Other => {}
                }
            }
        } else if !is_control(&bytes) {
            changes = self.handle_frames(&bytes)?;
        }

        let mut received = self.received.borrow_mut();
        received.messages += 1;
        received.bytes += bytes.len() as u64;
        if changes > 0 {
            received.changes += changes;
            received.change_messages += 1;
            received.change_bytes += bytes.len() as u64;
        }
        Ok(())
    }

    /// Returns the number of changes.
    fn handle_frames(&mut self, bytes: &[u8]) -> Result<u64, Failure> {
        let (now, mut changes) = (Instant::now(), 0);
        for frame in rmp_serde::from_slice::<Vec<Frame>>(bytes)? {
            match frame {
                Frame::Land(Land { whole: true, .. }) => self.whole_chunks += 1,
                Frame::Land(Land { rows, .. }) => {
                    for price in rows.iter().filter_map(|row| row.price) {
                        changes += 1;
                        self.received.borrow_mut().delay.note(self.clock.age(price, now));
                    }
                }
                Frame::Tiles { .. } | Frame::Fresh | Frame::Other => {}
            }
        }
        Ok(changes)
    }
}

/// Asks a gateway for a view, as soon as it admits the viewer.
pub async fn look(host: &str, View { x, y, w, h }: View, received: &RefCell<Received>) -> Result<Socket, Failure> {
    let look = ToGateway::Look { id: 1, level: 0, x, y, w, h, read: None, have: Vec::new() };
    loop {
        match greet(&Dialer::default(), host, &Player::new(None)).await {
            Ok((mut socket, welcome)) => {
                received.borrow_mut().bytes += welcome.len() as u64;
                socket.send(encoded(&look)).await?;
                return Ok(socket);
            }
            Err(Error::Refused(_)) => {}
            // All viewers share one address, and a gateway limits how often it accepts a connection from one address.
            Err(error) if error.retry_after().is_some() => {}
            Err(error) => return Err(error.into()),
        }
        sleep(RETRY_INTERVAL).await;
    }
}

//! A client of a gateway's WebSocket that sends and receives plain messages, without an SDK.

use serde_json::{Value, json};
use socket2::{Domain, Socket, Type};
use std::collections::BTreeMap;
use std::io::ErrorKind::{TimedOut, WouldBlock};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};
use tungstenite::{Message, WebSocket};

/// The limit for a single message; none takes that long.
const MESSAGE_TIMEOUT: Duration = Duration::from_secs(20);
/// The limit for a condition, as long as messages keep arriving: on a slow disk thousands of changes take a while.
const CONDITION_TIMEOUT: Duration = Duration::from_mins(2);
/// The position of the owner in a row.
const OWNER: usize = 2;

/// One connection.
#[derive(Debug)]
pub struct Viewer {
    socket: WebSocket<TcpStream>,
    seen: Seen,
}

/// What the gateway has shown to a viewer.
#[derive(Debug, Default)]
pub struct Seen {
    /// The land as the gateway described it, by chunk.
    pub land: BTreeMap<(u64, u64), Chunk>,
    /// The number of frames that described a whole chunk.
    pub whole: usize,
    /// The number of frames that described only changes.
    pub partial: usize,
    /// The number of messages with frames of any kind.
    pub messages: usize,
    /// The worst bound of each `fresh` frame; `u64::MAX` stands for none.
    pub bounds: Vec<u64>,
    /// The blocks of distant views: the number of fields in each cell, by block.
    pub tiles: BTreeMap<(u64, u64, u64), BTreeMap<u64, u64>>,
    /// The version of the rules, if they have changed since the welcome.
    pub rules: Option<u64>,
    /// The cheers of each field.
    pub cheers: BTreeMap<(u64, u64), u64>,
    /// The last row of each collection, whichever its field: the version, and the JSON text or null.
    pub documents: BTreeMap<String, (u64, Value)>,
}

/// What the viewer knows about a chunk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Chunk {
    /// The shard that the chunk belongs to.
    pub shard: u64,
    /// The slot up to which the chunk is known.
    pub slot: u64,
    /// By offset: the field's version and owner.
    pub fields: BTreeMap<u64, (u64, Option<String>)>,
}

impl Viewer {
    /// Connects without sending a message.
    pub fn connect(http: &str) -> Self {
        Self::connect_with_query(http, "")
    }

    /// The same with a `query` in the URL, such as `?area=1.2`.
    pub fn connect_with_query(http: &str, query: &str) -> Self {
        Self::over(TcpStream::connect(http).unwrap_or_else(|error| panic!("{http}: {error}")), http, query)
    }

    /// Connects with a tiny receive buffer, and sends a hello.
    pub fn with_small_buffer(http: &str, client: &str) -> Self {
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
        socket.set_recv_buffer_size(4 << 10).expect("a small one");
        let address: SocketAddr = http.parse().expect("an address");
        socket.connect(&address.into()).unwrap_or_else(|error| panic!("{http}: {error}"));
        let mut viewer = Self::over(socket.into(), http, "");
        viewer.hello(client, None);
        viewer
    }

    fn over(stream: TcpStream, http: &str, query: &str) -> Self {
        stream.set_read_timeout(Some(MESSAGE_TIMEOUT)).expect("a socket has a time-out");
        let (socket, _) = tungstenite::client(format!("ws://{http}/v1/ws{query}"), stream).expect("a WebSocket");
        Self { socket, seen: Seen::default() }
    }

    fn hello(&mut self, client: &str, token: Option<&str>) -> Value {
        self.send(&json!({"type": "hello", "protocol": 1, "client": client, "token": token}));
        self.control("welcome")
    }

    /// Connects and sends a hello, as the player of `token` if there is one; also returns the welcome.
    pub fn welcomed(http: &str, client: &str, token: Option<&str>) -> (Self, Value) {
        let mut viewer = Self::connect(http);
        let welcome = viewer.hello(client, token);
        (viewer, welcome)
    }

    /// Connects as the player of `token`, and follows `me`, `cheers`, `documents` or `news`.
    pub fn following(http: &str, token: Option<&str>, word: &str) -> Self {
        let mut viewer = Self::connect(http);
        viewer.send(&json!({"type": "hello", "protocol": 1, "client": "a-page-that-follows", "token": token, "follows": [word]}));
        viewer.control("welcome");
        viewer
    }

    /// Returns the first control message of this type that is `wanted`.
    pub fn control_where(&mut self, kind: &str, wanted: impl Fn(&Value) -> bool) -> Value {
        std::iter::repeat_with(|| self.control(kind)).find(wanted).expect("the messages have no end")
    }

    /// Sends a message.
    pub fn send(&mut self, message: &Value) {
        self.send_bytes(rmp_serde::to_vec_named(message).expect("JSON has a MessagePack form"));
    }

    /// Sends raw bytes.
    pub fn send_bytes(&mut self, bytes: Vec<u8>) {
        self.socket.send(Message::Binary(bytes.into())).expect("the connection is open");
    }

    /// Sends these messages over and over without reading, until all buffers are full; returns how many it sent.
    pub fn send_until_blocked(&mut self, messages: &[Value]) -> usize {
        const FULL: Duration = Duration::from_secs(1);
        self.socket.get_ref().set_write_timeout(Some(FULL)).expect("a socket has a time-out");
        for (nth, message) in messages.iter().cycle().enumerate() {
            assert!(nth < 1_000_000, "the gateway read a million messages");
            let bytes = rmp_serde::to_vec_named(message).expect("JSON has a MessagePack form");
            match self.socket.send(Message::Binary(bytes.into())) {
                Ok(()) => {}
                Err(tungstenite::Error::Io(error)) if matches!(error.kind(), WouldBlock | TimedOut) => return nth,
                Err(error) => panic!("{error}"),
            }
        }
        unreachable!("a cycle has no end")
    }

    /// Writes bytes to the socket, outside any frame.
    pub fn send_unframed(&mut self, bytes: &[u8]) {
        std::io::Write::write_all(self.socket.get_mut(), bytes).expect("the connection is open");
    }

    /// Sends a text message.
    pub fn send_text(&mut self, text: &str) {
        self.socket.send(Message::Text(text.into())).expect("the connection is open");
    }

    /// Looks at level 0, continuing from `have`; returns when every block has arrived.
    pub fn look(&mut self, (x, y, w, h): (u32, u32, u32, u32), have: &Value) {
        self.send(&json!({"type": "look", "id": 1, "level": 0, "x": x, "y": y, "w": w, "h": h, "have": have}));
        let blocks = self.control("looking")["blocks"].as_u64().expect("a number of blocks");
        let until = Instant::now() + MESSAGE_TIMEOUT;
        while (self.seen.land.len() as u64) < blocks {
            assert!(Instant::now() < until, "of {blocks} blocks only {:?} arrived", self.seen.land.keys());
            self.receive();
        }
    }

    /// What the gateway has shown so far.
    pub fn seen(&self) -> &Seen {
        &self.seen
    }

    /// Takes over the land that another viewer holds, to continue from there.
    pub fn continue_from(&mut self, other: &Self) {
        self.seen.land.clone_from(&other.seen.land);
    }

    /// What the viewer already holds, so that another gateway can continue from there.
    pub fn have(&self) -> Value {
        let chunk = |((bx, by), chunk): (&(u64, u64), &Chunk)| json!([bx, by, chunk.shard, chunk.slot]);
        Value::Array(self.seen.land.iter().map(chunk).collect())
    }

    /// The owner of a field, as the gateway described it.
    pub fn owner(&self, x: u64, y: u64) -> Option<String> {
        let chunk = self.seen.land.get(&(x / 64, y / 64))?;
        chunk.fields.get(&(y % 64 * 64 + x % 64)).and_then(|(_, owner)| owner.clone())
    }

    /// Reads messages until `seen` holds.
    pub fn until(&mut self, what: &str, seen: impl Fn(&Self) -> bool) {
        let until = Instant::now() + CONDITION_TIMEOUT;
        while !seen(self) {
            assert!(Instant::now() < until, "waited in vain until {what}: {:?}", self.seen.land);
            self.receive();
        }
    }

    /// Returns the next control message of this type, and takes in everything before it.
    pub fn control(&mut self, kind: &str) -> Value {
        let until = Instant::now() + MESSAGE_TIMEOUT;
        loop {
            assert!(Instant::now() < until, "no `{kind}` came");
            if let Some(message) = self.receive() {
                assert!(message["type"] == kind || message["type"] == "pong", "instead of `{kind}`: {message}");
                if message["type"] == kind {
                    return message;
                }
            }
        }
    }

    /// Reads one message: returns it if it is a control message, and takes it in if it is a frame.
    pub fn receive(&mut self) -> Option<Value> {
        let Message::Binary(bytes) = self.socket.read().expect("a message arrives") else { return None };
        let message: Value = rmp_serde::from_slice(&bytes).expect("MessagePack that JSON can represent");
        let Value::Array(frames) = message else { return Some(message) };
        self.seen.messages += 1;
        for frame in &frames {
            self.take(frame);
        }
        None
    }

    /// Like [`Self::receive`], but returns `None` if the connection ends or the message is not a control message.
    pub fn receive_control(&mut self) -> Option<Value> {
        match self.socket.read() {
            Ok(Message::Binary(bytes)) => rmp_serde::from_slice(&bytes).ok(),
            _ => None,
        }
    }

    /// Waits for the gateway's next Ping frame.
    pub fn await_ping(&mut self) {
        self.socket.get_ref().set_read_timeout(Some(Duration::from_mins(3))).expect("a socket has a time-out");
        while !self.socket.read().expect("the connection stays open").is_ping() {}
        self.socket.get_ref().set_read_timeout(Some(MESSAGE_TIMEOUT)).expect("a socket has a time-out");
    }

    /// Why the gateway closed the connection: the code, the reason, and the problem in its goodbye.
    pub fn closed(&mut self) -> (u16, String, Value) {
        let mut goodbye = Value::Null;
        loop {
            match self.socket.read().expect("a close frame comes first") {
                Message::Close(frame) => {
                    let frame = frame.expect("it says why");
                    return (frame.code.into(), frame.reason.to_string(), goodbye);
                }
                Message::Binary(bytes) => {
                    let message: Value = rmp_serde::from_slice(&bytes).expect("MessagePack");
                    if message["type"] == "bye" {
                        goodbye = message["problem"].clone();
                    }
                }
                _ => {}
            }
        }
    }

    fn take(&mut self, frame: &Value) {
        let number = |value: &Value| value.as_u64().unwrap_or_else(|| panic!("{value} in {frame}"));
        let rows = |at: usize| frame[at].as_array().unwrap_or_else(|| panic!("no rows in {frame}"));
        match number(&frame[0]) {
            0 => {
                let key = (number(&frame[1]), number(&frame[2]));
                let whole = frame[3] == true;
                let chunk = self.seen.land.entry(key).or_default();
                if whole {
                    chunk.fields.clear();
                    self.seen.whole += 1;
                } else {
                    self.seen.partial += 1;
                }
                (chunk.shard, chunk.slot) = (number(&frame[4][0]), number(&frame[4][2]));
                for row in rows(6) {
                    let owner = row[OWNER].as_u64().and_then(|at| usize::try_from(at).ok());
                    let owner = owner.map(|at| frame[5][at].as_str().expect("a name").to_owned());
                    let (offset, version) = (number(&row[0]), number(&row[1]));
                    let known = chunk.fields.insert(offset, (version, owner));
                    let older = known.is_some_and(|(known, _)| known > version);
                    assert!(!older, "field {offset} stepped back to version {version}: {frame}");
                }
            }
            1 => {
                let key = (number(&frame[1]), number(&frame[2]), number(&frame[3]));
                let cells = self.seen.tiles.entry(key).or_default();
                if frame[4] == true {
                    cells.clear();
                }
                for row in rows(6) {
                    let parts: Vec<u64> = row.as_array().expect("a row").iter().map(number).collect();
                    let sum = parts[1..].chunks(2).map(|pair| pair[1]).sum();
                    cells.insert(parts[0], sum);
                }
            }
            2 => self.seen.bounds.extend(rows(2).iter().map(|receipt| receipt[4].as_u64().unwrap_or(u64::MAX)).max()),
            3 => self.seen.rules = Some(number(&frame[1]["version"])),
            4 => {
                for row in rows(3) {
                    let offset = number(&row[0]);
                    self.seen.cheers.insert(
                        (number(&frame[1]) * 64 + offset % 64, number(&frame[2]) * 64 + offset / 64),
                        number(&row[1]),
                    );
                }
            }
            5 => {
                for row in rows(3) {
                    let collection = row[1].as_str().expect("a name").to_owned();
                    self.seen.documents.insert(collection, (number(&row[2]), row[3].clone()));
                }
            }
            _ => {}
        }
    }
}

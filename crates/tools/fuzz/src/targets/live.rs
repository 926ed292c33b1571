//! What clients send to a running node: HTTP requests, WebSocket messages and QUIC requests.
//!
//! The node keeps its state between inputs, so a failure may need more than the last input to recur.

use crate::mutate::mostly_mutated;
use crate::random::Random;
use crate::server::{self, SHARDS, split_once};
use crate::{grammar, openapi};
use actions::Action;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::io::Read;
use std::net::Shutdown;
use std::time::{Duration, UNIX_EPOCH};
use wire::accounts::TokenAsk;
use wire::{Answer, AnswerBody, ClientId, Envelope, Request, RequestBody, codec};
use world::Millis;
use world::json::Tree;

/// How long an input's answer is awaited. Silence is no failure, because the input may be a long poll. CI runs at idle priority, and
/// must wait longer.
const TIMEOUT: Duration = Duration::from_millis(if cfg!(feature = "guided") { 250 } else { 3_000 });
/// The routes that would lock the player out for all later inputs.
const LOCKOUTS: [&str; 4] = ["/ban", "/revoke", "/delete", "/sign-out"];
/// The id of the message that follows an input's own. No generated number has these bytes.
const LAST_ID: u32 = 0xfeed_f00d;
/// A socket that sends many more messages at once is throttled.
const MAX_MESSAGES: usize = 64;

pub fn http(random: &mut Random) -> Vec<u8> {
    let openapi::Request { method, target, body, is_for_services } = openapi::request(random);
    let caller = if is_for_services { 's' } else { *random.pick(&['p', 'p', 'p', 's', '-']) };
    let input = format!("{caller}{method} {target}\n\n{body}").into_bytes();
    if random.one_in(2) { input } else { mostly_mutated(random, input) }
}

/// The gateway never blames itself for a request.
pub fn check_http(input: &[u8]) -> bool {
    let text = String::from_utf8_lossy(input);
    let redirected = LOCKOUTS.iter().any(|route| text.contains(route)).then(|| text.replace("sid", "manny"));
    let input = redirected.as_ref().map_or(input, String::as_bytes);

    let (status, body) = server::with(|server| server.request(input, TIMEOUT)).unwrap_or_default();
    assert_ne!(status, 500, "{}", String::from_utf8_lossy(&body));
    (200..300).contains(&status)
}

pub fn socket(random: &mut Random) -> Vec<u8> {
    let mut input = vec![*random.pick(b"pppp-h")];
    if input == b"h" {
        input.extend(format!("{}\n\n", hello(0, Some("TOKEN"))).bytes());
    }
    for _ in 0..=random.below(4) {
        let message = message(random);
        input.extend(if random.one_in(2) { message.to_string().into() } else { codec::encode_named(&message) });
        input.extend(b"\n\n");
    }
    mostly_mutated(random, input)
}

fn hello(serial: u64, token: Option<&str>) -> Value {
    let (client, follows) = (format!("{serial:016}"), ["me", "cheers", "documents", "news"]);
    json!({"type": "hello", "protocol": 1, "client": client, "token": token, "follows": follows, "seen": [[0, 1]]})
}

fn message(random: &mut Random) -> Value {
    let [id, x, w, number] = [32, 32, 32, 64].map(|bits| random.number(bits));
    let verb = random.pick(world::Verb::ALL).word();
    let mut message = match random.below(12) {
        0 => json!({"type": "look", "level": random.below(8), "read": "eventual", "have": []}),
        1 | 2 => json!({"type": "command", "do": verb}),
        3 => json!({"type": "each", "do": verb, "fields": [[x, 0], [w, 0]]}),
        4 => json!({"type": "field", "sla": "strong@20ms=1,eventual@2s=0.2"}),
        5 => json!({"type": "events", "after": "now", "player": "sid", "types": ["claimed"], "area": [x, 0, w, w]}),
        6 => json!({"type": "follow", "documents": [["sid", "a"]]}),
        7 => json!({"type": "listen", "channel": {"name": "a", "chunk": [0, 0]}, "after": number}),
        8 => json!({"type": "listen", "channel": {"name": "scrat", "player": "sid"}}),
        9 => json!({"type": random.pick(&["cheer", "cheers", "unlisten", "ping"])}),
        _ => {
            let openapi::Request { method, target, body, .. } = openapi::request(random);
            json!({"type": "request", "method": method, "path": target, "body": body, "token": "TOKEN", "key": "a"})
        }
    };
    // A message ignores the members that it does not know.
    for (name, value) in [("id", id), ("x", x), ("y", 0), ("w", w), ("h", w), ("number", number), ("floor", 1)] {
        message[name] = value.into();
    }
    let (argument, value) =
        random.pick(&[("character", json!("a")), ("crop", json!("a")), ("price", json!(w))]).clone();
    message[argument] = value;
    message
}

/// An input is a byte, and messages between empty lines. The byte chooses the token of the `hello`; after `h` the input has its own
/// `hello`, and after `f` it consists of raw frames. A message in JSON is sent as MessagePack, with the player's token for `TOKEN`.
pub fn check_socket(input: &[u8]) -> bool {
    let Some((&mode, mut rest)) = input.split_first() else { return false };
    server::with(|server| {
        let mut bytes = b"GET /v1/ws HTTP/1.1\r\nhost: fuzz\r\nconnection: upgrade\r\nupgrade: websocket\r\n".to_vec();
        bytes.extend(b"sec-websocket-version: 13\r\nsec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n");
        if mode != b'h' {
            bytes.extend(frame(&codec::encode_named(&hello(server.serial(), server.token(mode)))));
        }
        if mode == b'f' {
            bytes.extend(std::mem::take(&mut rest));
        }
        for _ in 0..MAX_MESSAGES {
            if rest.is_empty() {
                break;
            }
            let (message, after) = split_once(rest, b"\n\n").unwrap_or((rest, &[]));
            let text = String::from_utf8_lossy(message).replace("TOKEN", server.token(b'p').unwrap_or_default());
            let converted = serde_json::from_str(&text).map(|Tree(value)| codec::encode_named(&value));
            bytes.extend(frame(converted.as_deref().unwrap_or(message)));
            rest = after;
        }
        // A strong read passes through the node, so the earlier messages have mostly been served when it is answered.
        bytes.extend(frame(&codec::encode_named(&json!({"type": "field", "id": LAST_ID, "x": 0, "y": 0}))));

        let mut stream = server.send(&bytes, TIMEOUT);
        if mode == b'f' {
            // Otherwise the gateway would wait for the rest of an incomplete frame.
            let _ = stream.shutdown(Shutdown::Write);
        }
        let (mut received, mut buffer) = (Vec::new(), [0; 8_192]);
        while let Ok(count @ 1..) = stream.read(&mut buffer) {
            received.extend(&buffer[..count]);
            if split_once(&received, &LAST_ID.to_be_bytes()).is_some() {
                return split_once(&received, b"bad-request").is_none();
            }
        }
        false
    })
}

/// A binary frame whose mask is zero.
fn frame(payload: &[u8]) -> Vec<u8> {
    [b"\x82\xff", &(payload.len() as u64).to_be_bytes()[..], &[0; 4], payload].concat()
}

pub fn quic(random: &mut Random) -> Vec<u8> {
    // Most kinds of request are for operators, and a player gets no further than their refusal.
    let is_for_players = |request: &Request| {
        use RequestBody::{Gather, History, Read, Stream, Token, Write};
        matches!(request.body, Write { .. } | Read { .. } | Gather { .. } | Stream(_) | History(_) | Token(_))
    };
    loop {
        let input = grammar::value(random, "[Request; 1]");
        if random.one_in(32) || Request::decode_list(&input).is_ok_and(|requests| is_for_players(&requests[0])) {
            return input;
        }
    }
}

/// The node's answers to a player's requests decode. The target `requests` covers the frames that are not requests.
pub fn check_quic(input: &[u8]) -> bool {
    let Ok(mut requests) = Request::decode_list(input) else { return false };
    // Deleting the account or signing out would lock the player out for all later inputs.
    requests.retain(|request| match &request.body {
        RequestBody::Write { envelope: Envelope::Action(call), .. } => {
            !matches!(call.request.action, Action::Access(_))
        }
        RequestBody::Token(ask) => !matches!(**ask, TokenAsk::SignOut { .. } | TokenAsk::Unlink { .. }),
        _ => true,
    });

    server::with(|server| {
        let now = Millis(UNIX_EPOCH.elapsed().unwrap_or_default().as_secs() * 1_000);
        // Mutations would hardly ever find an existing shard, the player, a current deadline and an unused request number.
        for (id, request) in (server.serial() << 16..).zip(&mut requests) {
            request.id = id;
            if let RequestBody::Write { shard, .. }
            | RequestBody::Read { shard, .. }
            | RequestBody::Gather { shard, .. } = &mut request.body
            {
                shard.0 %= SHARDS;
            }
            if let RequestBody::Write { envelope, .. } = &mut request.body
                && let Some(ticket) = envelope.ticket_mut()
            {
                (ticket.client, ticket.deadline) = (ClientId(id.into()), now.plus(10_000));
                ticket.player = "sid".parse().expect("a valid name");
            }
        }

        let mut open: BTreeSet<u64> = requests.iter().map(|request| request.id).collect();
        server.over_quic(async |connection| {
            let (deadline, mut is_served) = (tokio::time::Instant::now() + TIMEOUT, false);
            connection.send(codec::encode(&requests)).ok()?;
            while !open.is_empty() {
                let Ok(frame) = tokio::time::timeout_at(deadline, connection.recv()).await else { break };
                for answer in Answer::decode_list(&frame.ok()?).expect("a node's answers decode") {
                    is_served |= open.remove(&answer.id) && !matches!(answer.body, AnswerBody::Refused(_));
                }
            }
            Some(is_served)
        })
    })
    .unwrap_or(false)
}

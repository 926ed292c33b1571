//! What arrives on a connection: the stream of frames, and the messages in them.

// The decoder is private to `transport`, and depends on nothing else there.
#[path = "../../../../io/transport/src/frame.rs"]
mod frame;

use crate::grammar;
use crate::mutate::{mostly_mutated, mutate};
use crate::random::Random;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use serde::de::DeserializeOwned;
use wire::codec::{self, CodecError};
use wire::peer::Frame;
use wire::{Answer, Greeting, Hello, Query, Request, Rows, Session};
use world::FieldView;
use xxhash_rust::xxh3::xxh3_64;

/// The limit of the first frame, and of all later ones.
const LIMITS: (usize, usize) = (48, codec::MAX_PEER_FRAME);

pub fn stream(random: &mut Random) -> Vec<u8> {
    let mut stream = Vec::new();
    for _ in 0..random.below(6) {
        let body = random.bytes(64);
        stream.extend(u32::try_from(body.len()).expect("it is short").to_le_bytes());
        stream.extend(body);
    }
    mostly_mutated(random, stream)
}

/// However the stream is cut into chunks, the decoder agrees with a model that sees all of it.
pub fn check_stream(input: &[u8]) -> bool {
    let (mut expected, mut too_large, mut rest) = (Vec::new(), None, input);
    while let Some((prefix, after)) = rest.split_first_chunk() {
        let (len, max) = (u32::from_le_bytes(*prefix) as usize, if expected.is_empty() { LIMITS.0 } else { LIMITS.1 });
        too_large = (len > max).then_some(frame::FrameTooLarge { len, max });
        let Some((body, after)) = after.split_at_checked(len).filter(|_| too_large.is_none()) else { break };
        expected.push(body);
        rest = after;
    }
    let mut random = Random::new(xxh3_64(input));
    let (mut decoder, mut frames) = (frame::Decoder::new(LIMITS.0, LIMITS.1), Vec::new());
    let (mut rest, mut error) = (Bytes::copy_from_slice(input), None);
    while !rest.is_empty() && error.is_none() {
        let most = *random.pick(&[2, 8, 200]);
        error = decoder.push(rest.split_to(random.below(most).min(rest.len())), &mut frames).err();
    }
    assert_eq!(frames, expected);
    assert_eq!(error, too_large);
    error.is_none()
}

pub fn message(random: &mut Random, shape: &str) -> Vec<u8> {
    let bytes = grammar::value(random, shape);
    mostly_mutated(random, bytes)
}

/// The compact decoder's 32 levels, as `rmp-serde` counts them. Its default overflows the stack of an unoptimized build.
const LIBRARY_DEPTH: usize = 33;

type Decode<T> = fn(&[u8]) -> Result<T, CodecError>;

/// An accepted value survives a round trip.
pub fn round_trip<T: PartialEq>(input: &[u8], decode: Decode<T>, encode: fn(&T) -> Bytes) -> Option<T> {
    let value = decode(input).map_err(|error| error.to_string()).ok()?;
    assert!(decode(&encode(&value)).expect("what we encode decodes") == value, "a round trip changed the value");
    Some(value)
}

/// Like [`round_trip`], and `rmp-serde` reads the same value. The library accepts more forms, but no value that we could not decode from our
/// own encoding.
pub fn differential<T: PartialEq + DeserializeOwned>(
    input: &[u8],
    decode: Decode<T>,
    encode: fn(&T) -> Bytes,
) -> Option<T> {
    let value = round_trip(input, decode, encode);

    let mut library = rmp_serde::Deserializer::from_read_ref(input);
    library.set_max_depth(LIBRARY_DEPTH);
    let reference = T::deserialize(&mut library).ok().map(|it| decode(&encode(&it)).expect("what we encode decodes"));
    assert!(value.is_none() || value == reference, "the compact decoder and rmp-serde disagree");
    value
}

pub fn peer_frame(random: &mut Random) -> Vec<u8> {
    message(random, "Frame")
}

pub fn check_peer_frame(input: &[u8]) -> bool {
    differential(input, Frame::decode, Frame::encode).is_some()
}

pub fn requests(random: &mut Random) -> Vec<u8> {
    let shape = *random.pick(&["[Request; 1]", "[Request]"]);
    message(random, shape)
}

pub fn check_requests(input: &[u8]) -> bool {
    differential(input, Request::decode_list, codec::encode).is_some()
}

pub fn answers(random: &mut Random) -> Vec<u8> {
    let shape = *random.pick(&["[Answer; 1]", "[Answer]"]);
    message(random, shape)
}

pub fn check_answers(input: &[u8]) -> bool {
    differential(input, Answer::decode_list, codec::encode).is_some()
}

pub fn handshake(random: &mut Random) -> Vec<u8> {
    let shape = *random.pick(&["Hello", "Greeting"]);
    message(random, shape)
}

pub fn check_handshake(input: &[u8]) -> bool {
    let hello = round_trip(input, Hello::decode, codec::encode_named);
    let greeting = round_trip(input, Greeting::decode, codec::encode_named);
    hello.is_some() || greeting.is_some()
}

pub fn rows(random: &mut Random) -> Vec<u8> {
    let count = random.below(8);
    let views =
        (0..count).filter_map(|_| codec::decode::<FieldView>("field", &grammar::value(random, "FieldView")).ok());
    let (_, bytes): (u64, Bytes) = codec::decode("rows", &codec::encode(&views.collect::<Rows>())).expect("a pair");
    mostly_mutated(random, bytes.into())
}

/// Skipping and unpacking agree, whatever length the rows claim, and fields survive a round trip. So do bare ids.
pub fn check_rows(input: &[u8]) -> bool {
    let bytes = Bytes::copy_from_slice(input);
    let ids = [b"\x81\xa6Fields", &codec::encode(&bytes)[..]].concat();
    round_trip::<Query>(&ids, |bytes| codec::decode("query", bytes), codec::encode);

    let rows: Rows = codec::decode("rows", &codec::encode(&(u32::MAX, bytes))).expect("rows are decoded lazily");
    let fields = Vec::<FieldView>::try_from(&rows);
    assert_eq!(rows.checked().map(|rows| rows.len()), fields.as_ref().map(Vec::len).map_err(Clone::clone));
    let Ok(fields) = fields else { return false };
    assert_eq!(Vec::try_from(&fields.iter().cloned().collect::<Rows>()), Ok(fields));
    true
}

pub fn session(random: &mut Random) -> Vec<u8> {
    let mut body = message(random, "[u32 => u64]");
    body.extend_from_slice(&xxh3_64(&body).to_le_bytes()[..4]);
    let mut text = format!("ice1-{}", URL_SAFE_NO_PAD.encode(body)).into_bytes();
    if random.one_in(4) {
        mutate(random, &mut text);
    }
    text
}

pub fn check_session(input: &[u8]) -> bool {
    let Ok(session) = String::from_utf8_lossy(input).parse::<Session>() else { return false };
    assert_eq!(session.to_string().parse(), Ok(session));
    true
}

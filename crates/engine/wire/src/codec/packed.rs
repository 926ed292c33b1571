//! The packed encoding of a log batch, from feature level 3. Every replica writes, sends and decodes each command, so the frequent commands
//! have a layout of their own, which is half the size of their MessagePack.
//!
//! ```text
//! batch   = 0xC1 time count entry*
//! entry   = 0x00 length:u32le MessagePack  |  verb [client:u128le] number floor deadline name field [character:u8 | crop:u8]
//! verb    = 1 claim | 2 plant | 3 tend | 4 harvest, plus 0x80 if `client` follows; otherwise the previous command's client
//! name    = length:u8 UTF-8
//! ```
//!
//! All other values are LEB128. `floor` is stored as `number - floor`, and `deadline` as `deadline - time`, both modulo 2⁶⁴. MessagePack
//! reserves the byte 0xC1, so the first byte distinguishes the two encodings.

use super::CodecError;
use crate::{ClientId, Envelope, RequestNo, Ticket};
use bytes::{BufMut, Bytes};
use primitives::compact::DecodeError as Error;
use primitives::leb128;
use serde::de::value::BytesDeserializer;
use serde::{Deserialize, Serialize};
use world::{CharacterId, Command, CropId, FieldId, Millis, PlayerName};

const MARKER: u8 = 0xC1;
const OTHER: u8 = 0;
const CLAIM: u8 = 1;
const PLANT: u8 = 2;
const TEND: u8 = 3;
const HARVEST: u8 = 4;
const NEW_CLIENT: u8 = 0x80;
/// A claim with the longest name takes about this much.
const USUAL_ENTRY_BYTES: usize = 64;

/// Whether `bytes` are in the packed encoding.
pub fn is_packed(bytes: &[u8]) -> bool {
    bytes.first() == Some(&MARKER)
}

/// An entry of a packed batch.
pub trait Entry: Serialize + From<Envelope> {
    /// The write that the entry consists of, if any.
    fn envelope(&self) -> Option<&Envelope>;

    /// Decodes an entry from MessagePack.
    fn decode(bytes: &[u8]) -> Result<Self, CodecError>;
}

/// Encodes a batch.
pub fn encode<E: Entry>(time: Millis, entries: &[E]) -> Bytes {
    let mut writer = Writer { bytes: Vec::with_capacity(USUAL_ENTRY_BYTES * entries.len()), time, client: None };
    writer.bytes.push(MARKER);
    writer.number(time.0);
    writer.number(entries.len() as u64);
    for entry in entries {
        let plain = if let Some(Envelope::Command(ticket, command)) = entry.envelope() {
            Some((ticket, command))
        } else {
            None
        };
        match plain.and_then(|(ticket, command)| Some((ticket, layout(command)?))) {
            Some((ticket, layout)) => writer.command(ticket, layout),
            None => writer.other(entry),
        }
    }
    // Paxos limits its memory by the lengths of its values.
    writer.bytes.shrink_to(2 * writer.bytes.len());
    writer.bytes.into()
}

/// Decodes a batch.
pub fn decode<E: Entry>(bytes: &[u8]) -> Result<(Millis, Vec<E>), CodecError> {
    let mut reader = Reader { rest: bytes, time: Millis(0), client: None };
    let entries =
        reader.batch().map_err(|source| CodecError::Malformed { what: "batch", bytes: bytes.len(), source })?;
    match reader.rest.len() {
        0 => Ok((reader.time, entries)),
        extra => Err(CodecError::Trailing { what: "batch", extra }),
    }
}

/// A command's verb, field and argument.
type Layout = (u8, FieldId, Option<u8>);

fn layout(command: &Command) -> Option<Layout> {
    match *command {
        Command::Claim { field, character } => Some((CLAIM, field, Some(character.0))),
        Command::Plant { field, crop } => Some((PLANT, field, Some(crop.0))),
        Command::Tend { field } => Some((TEND, field, None)),
        Command::Harvest { field } => Some((HARVEST, field, None)),
        _ => None,
    }
}

struct Writer {
    bytes: Vec<u8>,
    time: Millis,
    client: Option<ClientId>,
}

impl Writer {
    fn command(&mut self, ticket: &Ticket, (verb, field, argument): Layout) {
        let Ticket { client, number, floor, deadline, player } = ticket;
        if self.client.replace(*client) == Some(*client) {
            self.bytes.push(verb);
        } else {
            self.bytes.push(verb | NEW_CLIENT);
            self.bytes.put_u128_le(client.0);
        }
        self.number(number.0);
        self.number(number.0.wrapping_sub(floor.0));
        self.number(deadline.0.wrapping_sub(self.time.0));
        self.bytes.push(u8::try_from(player.as_bytes().len()).expect("a name is shorter than 256 bytes"));
        self.bytes.extend_from_slice(player.as_bytes());
        self.number(field.pack());
        self.bytes.extend(argument);
    }

    fn other(&mut self, entry: &impl Serialize) {
        self.bytes.push(OTHER);
        self.bytes.put_u32_le(0);
        let start = self.bytes.len();
        super::append(entry, &mut self.bytes);
        let length = u32::try_from(self.bytes.len() - start).expect("an entry fits into a frame");
        self.bytes[start - size_of::<u32>()..start].copy_from_slice(&length.to_le_bytes());
    }

    #[inline]
    fn number(&mut self, number: u64) {
        leb128::write(number, |byte| self.bytes.push(byte));
    }
}

struct Reader<'a> {
    rest: &'a [u8],
    time: Millis,
    client: Option<ClientId>,
}

#[cold]
fn invalid(cause: impl std::fmt::Display) -> Error {
    serde::de::Error::custom(cause)
}

impl<'a> Reader<'a> {
    fn batch<E: Entry>(&mut self) -> Result<Vec<E>, Error> {
        if self.array()? != [MARKER] {
            return Err(invalid("the first byte is not that of a packed batch"));
        }
        self.time = Millis(self.number()?);
        let count = usize::try_from(self.number()?).map_err(invalid)?;
        // An entry takes at least six bytes, so a damaged count cannot reserve more than a valid one.
        let mut entries = Vec::with_capacity(count.min(self.rest.len() / 6));
        for _ in 0..count {
            entries.push(match self.array()? {
                [OTHER] => {
                    let length = u32::from_le_bytes(self.array()?);
                    E::decode(self.take(length as usize)?).map_err(invalid)?
                }
                [verb] => self.command(verb)?.into(),
            });
        }
        Ok(entries)
    }

    #[inline]
    fn command(&mut self, verb: u8) -> Result<Envelope, Error> {
        if verb & NEW_CLIENT != 0 {
            self.client = Some(ClientId(u128::from_le_bytes(self.array()?)));
        }
        let client = self.client.ok_or_else(|| invalid("the first command names no client"))?;
        let number = self.number()?;
        let floor = number.wrapping_sub(self.number()?);
        let deadline = Millis(self.time.0.wrapping_add(self.number()?));
        let [length] = self.array()?;
        let name = self.take(length.into())?;
        let player = PlayerName::deserialize(BytesDeserializer::<Error>::new(name))?;
        let field = FieldId::try_from(self.number()?).map_err(invalid)?;
        let command = match verb & !NEW_CLIENT {
            CLAIM => Command::Claim { field, character: CharacterId(u8::from_le_bytes(self.array()?)) },
            PLANT => Command::Plant { field, crop: CropId(u8::from_le_bytes(self.array()?)) },
            TEND => Command::Tend { field },
            HARVEST => Command::Harvest { field },
            unknown => return Err(invalid(format_args!("unknown verb {unknown}"))),
        };
        Ok(Envelope::Command(
            Ticket { client, number: RequestNo(number), floor: RequestNo(floor), deadline, player },
            command,
        ))
    }

    #[inline]
    fn number(&mut self) -> Result<u64, Error> {
        leb128::read(&mut self.rest).map_err(invalid)
    }

    #[inline]
    fn array<const N: usize>(&mut self) -> Result<[u8; N], Error> {
        let (array, rest) = self.rest.split_first_chunk().ok_or_else(|| invalid("it is cut off"))?;
        self.rest = rest;
        Ok(*array)
    }

    #[inline]
    fn take(&mut self, length: usize) -> Result<&'a [u8], Error> {
        self.rest.split_off(..length).ok_or_else(|| invalid("it is cut off"))
    }
}

#[cfg(test)]
mod tests;

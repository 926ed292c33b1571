use super::*;
use crate::released::ItemVariants;

impl Serialize for Envelope {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        ItemVariants::from(self).serialize(serializer)
    }
}

impl Entry for Envelope {
    fn envelope(&self) -> Option<&Envelope> {
        Some(self)
    }

    fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        crate::codec::decode::<ItemVariants>("envelope", bytes).map(Self::from)
    }
}

fn envelope(client: u128, (number, floor, deadline): (u64, u64, u64), player: &str, command: Command) -> Envelope {
    let (number, floor, deadline) = (RequestNo(number), RequestNo(floor), Millis(deadline));
    Envelope::Command(
        Ticket { client: ClientId(client), number, floor, deadline, player: player.parse().unwrap() },
        command,
    )
}

fn sample() -> Vec<Envelope> {
    let field = FieldId::new(1, 1).unwrap();
    vec![
        envelope(7, (300, 299, 1_005), "Al", Command::Claim { field, character: CharacterId(2) }),
        envelope(7, (1, 1, 1_000), "Bo", Command::Register),
        envelope(7, (2, 2, 1_000), "é", Command::Plant { field, crop: CropId(3) }),
        envelope(8, (3, 1, 1_000), "C", Command::Tend { field }),
        envelope(8, (4, 1, 1_000), "C", Command::Harvest { field }),
    ]
}

#[test]
fn the_encoding_of_level_3_is_fixed() {
    let field = [0x81, 0x80, 0x40];
    let register = crate::codec::encode(&sample()[1]);
    let expected = [
        &[0xC1, 0xE8, 0x07, 5][..],
        &[0x81],
        &7_u128.to_le_bytes(),
        &[0xAC, 0x02, 1, 5, 2, b'A', b'l'],
        &field,
        &[2],
        &[0, u8::try_from(register.len()).unwrap(), 0, 0, 0],
        &register,
        &[0x02, 2, 0, 0, 2, 0xC3, 0xA9],
        &field,
        &[3, 0x83],
        &8_u128.to_le_bytes(),
        &[3, 2, 0, 1, b'C'],
        &field,
        &[0x04, 4, 3, 0, 1, b'C'],
        &field,
    ]
    .concat();
    assert_eq!(encode(Millis(1_000), &sample()), expected);
    assert_eq!(decode(&expected).unwrap(), (Millis(1_000), sample()));
}

#[test]
fn a_command_keeps_its_verdict() {
    let verdict = Some(world::rules::logic::Verdict::Refused);
    let guarded: Vec<Envelope> = sample().into_iter().map(|envelope| envelope.with_verdict(verdict)).collect();
    assert_eq!(decode(&encode(Millis(1), &guarded)).unwrap(), (Millis(1), guarded));
}

#[test]
fn any_numbers_that_a_client_sends_survive() {
    let field = FieldId::new(999_999, 999_999).unwrap();
    let edges = [0, 1, 127, 128, 1 << 62, 1 << 63, u64::MAX];
    for time in edges.map(Millis) {
        let numbers = edges.iter().flat_map(|&a| edges.iter().flat_map(move |&b| edges.map(|c| (a, b, c))));
        let entries: Vec<_> =
            numbers.map(|numbers| envelope(u128::MAX, numbers, "x", Command::Tend { field })).collect();
        assert_eq!(decode(&encode(time, &entries)).unwrap(), (time, entries));
    }
}

#[test]
fn a_batch_that_is_cut_off_or_too_long_is_refused() {
    let bytes = encode(Millis(1_000), &sample());
    for length in 0..bytes.len() {
        assert!(decode::<Envelope>(&bytes[..length]).is_err(), "{length} bytes");
    }
    let error = decode::<Envelope>(&[&bytes[..], &[0]].concat()).unwrap_err();
    assert_eq!(error.to_string(), "1 trailing bytes after a batch");
}

#[test]
fn an_invalid_value_is_refused_with_its_cause() {
    let cause = |verb: u8, rest: &[u8]| {
        let bytes = [&[0xC1, 0, 1, verb][..], &[0; 16], &[1, 0, 0], rest].concat();
        decode::<Envelope>(&bytes).unwrap_err().to_string()
    };
    let cases = [
        (cause(0x03, &[1, b'x', 0]), "names no client"),
        (cause(0x85, &[1, b'x', 0]), "unknown verb 5"),
        (cause(0x83, &[1, 0xFF, 0]), "utf"),
        (cause(0x83, &[1, b'\n', 0]), "control"),
        (cause(0x83, &[1, b'x', 0xFF, 0xFF, 0x3F]), "1048575"),
        (cause(0x83, &[&[1, b'x'][..], &[0xFF; 9], &[2]].concat()), "exceeds 64 bits"),
    ];
    for (message, expected) in cases {
        assert!(message.contains(expected), "{message}");
    }
}

#[test]
fn damage_to_any_byte_is_refused_or_changes_the_result() {
    let bytes = encode(Millis(1_000), &sample());
    for (at, bit) in (0..bytes.len()).flat_map(|at| (0..8).map(move |bit| (at, bit))) {
        let mut damaged = bytes.to_vec();
        damaged[at] ^= 1 << bit;
        assert_ne!(decode(&damaged).ok(), Some((Millis(1_000), sample())), "bit {bit} of byte {at}");
    }
}

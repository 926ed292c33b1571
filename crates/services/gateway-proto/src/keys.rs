//! The ids that all gateways derive from an idempotency key.

use actions::BindingId;
use client_proto::Given;
use wire::{ClientId, Envelope, RequestNo};
use world::{Command, PlayerName};
use xxhash_rust::xxh3::xxh3_128;

/// The request number and client id for an `Idempotency-Key`. The id depends on the command, so a reused key never returns the answer to
/// another command.
pub fn for_key(player: PlayerName, key: &str, command: &[u8]) -> (RequestNo, Given) {
    let client = hash_parts(&[b"key", player.as_str().as_bytes(), key.as_bytes(), command]);
    (RequestNo(1), Given { client, floor: RequestNo(1) })
}

/// The request number and client id for the key of a registration, while the name's credentials have this generation.
pub(crate) fn for_registration(name: PlayerName, key: &str, generation: u64) -> (RequestNo, Given) {
    let mut command = Envelope::fingerprint(&Command::Register).to_vec();
    // Earlier releases add nothing, and a retry may reach either.
    if generation > 0 {
        command.extend(generation.to_le_bytes());
    }
    for_key(name, key, &command)
}

/// The id of the binding that holds the `nth` tagged name which a registration with this key has chosen.
pub(crate) fn for_name_choice(base: PlayerName, key: &str, nth: u8) -> BindingId {
    BindingId::Request(hash_parts(&[b"tag", base.as_bytes(), key.as_bytes(), &[nth]]).0)
}

/// Hashes `parts` into a client id. Gateways of all releases must derive the same id, or a retry would take effect twice.
///
/// The hash is not cryptographic, so two players may have the same id. Whatever is looked up by it is also looked up by its player: the
/// nodes scope it, for example.
pub fn hash_parts(parts: &[&[u8]]) -> ClientId {
    let mut all = Vec::with_capacity(parts.iter().map(|part| 8 + part.len()).sum());
    for part in parts {
        all.extend_from_slice(&(part.len() as u64).to_le_bytes());
        all.extend_from_slice(part);
    }
    ClientId(xxh3_128(&all))
}

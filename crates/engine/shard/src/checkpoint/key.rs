//! The keys of the engine's own pages. The game's keys begin with lower bytes.

use super::RestoreError;
use primitives::part::KeySpace;
use wire::ClientId;
use wire::UntrustedSource;

const CLIENT_TAG: u8 = 0xC0;
const FIRST_REQUESTS_TAG: u8 = 0xC1;
const PLAYER_SCOPE_TAG: u8 = 0xC2;
const GATEWAY_SCOPE_TAG: u8 = 0xC3;
/// The key of the directory's page.
pub const DIRECTORY_TAG: u8 = 0xD0;
pub(crate) const CAUSES_TAG: u8 = 0xE0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EngineKey {
    /// A client's record in the request table.
    Client(ClientId),
    /// A segment of the outcomes of first requests. Written from feature level 4 on.
    FirstRequests(u64),
    /// Written in an upgrade to the level from which the source's client ids are scoped.
    ClientScope(UntrustedSource),
    Directory,
    /// Written from feature level 3 on.
    Causes,
}

pub(crate) type EnginePages<'a> = Vec<(EngineKey, &'a [u8])>;

impl KeySpace for EngineKey {
    type Checkpoint<'a> = EnginePages<'a>;
    type Error = RestoreError;
}

impl EngineKey {
    /// `None` for a key of the game.
    pub fn parse(key: &[u8]) -> Result<Option<Self>, RestoreError> {
        let malformed = |_| RestoreError::ClientKey(key.len());
        Ok(Some(match key {
            [CLIENT_TAG, id @ ..] => Self::Client(ClientId(u128::from_be_bytes(id.try_into().map_err(malformed)?))),
            [FIRST_REQUESTS_TAG, number @ ..] => {
                Self::FirstRequests(u64::from_be_bytes(number.try_into().map_err(malformed)?))
            }
            [PLAYER_SCOPE_TAG] => Self::ClientScope(UntrustedSource::Player),
            [GATEWAY_SCOPE_TAG] => Self::ClientScope(UntrustedSource::Gateway),
            [DIRECTORY_TAG] => Self::Directory,
            [CAUSES_TAG] => Self::Causes,
            _ => return Ok(None),
        }))
    }

    pub fn write(self, into: &mut Vec<u8>) {
        match self {
            Self::Client(client) => {
                into.push(CLIENT_TAG);
                into.extend(client.0.to_be_bytes());
            }
            Self::FirstRequests(number) => {
                into.push(FIRST_REQUESTS_TAG);
                into.extend(number.to_be_bytes());
            }
            Self::ClientScope(UntrustedSource::Player) => into.push(PLAYER_SCOPE_TAG),
            Self::ClientScope(UntrustedSource::Gateway) => into.push(GATEWAY_SCOPE_TAG),
            Self::Directory => into.push(DIRECTORY_TAG),
            Self::Causes => into.push(CAUSES_TAG),
        }
    }

    /// The page with this key.
    pub fn find<'a>(self, pages: &EnginePages<'a>) -> Option<&'a [u8]> {
        pages.iter().find(|(key, _)| *key == self).map(|(_, page)| *page)
    }
}

//! Which client ids a player may have chosen, and their replacement by ids that no other player can name.

use ring::digest;
use wire::forwarding::ScopedClient;
use wire::{ClientId, RequestBody, Ticket, UntrustedSource};

/// Where the client ids on a connection come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IdSource {
    /// The player chooses them.
    Player,
    /// The gateway derives them from what players choose, except for its `own`. That one serves many players, and stays one client.
    Gateway { own: Option<ClientId> },
    /// An operator or a service draws them at random.
    Trusted,
}

impl IdSource {
    /// `None` if the request's client id stays as it is.
    #[inline]
    pub fn scope(self, request: &RequestBody) -> Option<ScopedClient> {
        let RequestBody::Write { envelope, .. } = request else { return None };
        let ticket = envelope.ticket()?;
        let source = match self {
            Self::Player => UntrustedSource::Player,
            Self::Gateway { own } if own != Some(ticket.client) => UntrustedSource::Gateway,
            Self::Gateway { .. } | Self::Trusted => return None,
        };
        Some(ScopedClient { source, client: scoped_client(ticket) })
    }
}

/// The hash is cryptographic, so no player can choose an id that another has.
fn scoped_client(ticket: &Ticket) -> ClientId {
    let mut hash = digest::Context::new(&digest::SHA256);
    hash.update(&ticket.client.0.to_be_bytes());
    hash.update(ticket.player.as_bytes());
    ClientId(u128::from_be_bytes(*hash.finish().as_ref().first_chunk().expect("it has 32 bytes")))
}

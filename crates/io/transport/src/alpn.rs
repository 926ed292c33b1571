//! Protocol version negotiation in the TLS handshake (ALPN).
//!
//! A node offers and accepts [`NODES`] and [`CLIENT`], whose names carry their versions. It also offers [`ANY`], which
//! means: "if we agree on nothing else, tell me which versions you speak". A connection that ends up with `ANY` carries
//! nothing but that answer. Without `ANY`, TLS only says that there is no common protocol, and neither side learns
//! which of them is out of date.

use primitives::FeatureLevel;
use quinn::crypto::rustls::HandshakeData;

/// The protocols between nodes, the newest first. A program of the first release drops a whole frame if it does not
/// know one message in it. So messages added later are sent only under the later name, and each connection shows which
/// program the other side runs. From the third name on, a connection begins with introductions.
pub(crate) const NODES: [(&str, FeatureLevel); 3] = [
    ("icefarm-node/3", FeatureLevel::THIRD),
    ("icefarm-node/2", FeatureLevel::SECOND),
    ("icefarm-node/1", FeatureLevel::FIRST),
];
/// The protocol between a client and a node. Its number is `wire::client::VERSION`, which `client` asserts.
pub(crate) const CLIENT: &str = "icefarm-client/1";
/// Agreed on only if there is no other common protocol.
pub(crate) const ANY: &str = "icefarm-versions";

/// The protocol that both sides agreed on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    /// Between nodes; the other node's program reads at least this feature level.
    Node(FeatureLevel),
    Client,
    /// There is no common protocol; the connection only serves to say so.
    None,
}

/// The protocol that a finished handshake agreed on.
pub(crate) fn agreed(connection: &quinn::Connection) -> Protocol {
    let data = connection.handshake_data().and_then(|data| data.downcast::<HandshakeData>().ok());
    let Some(name) = data.and_then(|data| data.protocol) else { return Protocol::None };
    if name == CLIENT.as_bytes() {
        return Protocol::Client;
    }
    let node = NODES.iter().find(|(node, _)| name == node.as_bytes());
    node.map_or(Protocol::None, |(_, reads)| Protocol::Node(*reads))
}

/// The names of all protocols between nodes.
pub(crate) fn node_protocols() -> String {
    NODES.map(|(name, _)| name).join(", ")
}

/// The close reason for a peer whose program cannot read the cluster's feature level.
pub(crate) fn too_old(cluster: FeatureLevel) -> String {
    let needs = cluster.first_version();
    format!("the cluster is at feature level {cluster}, which your program does not read: run icefarm {needs} or later")
}

/// The close reason when there is no common protocol version.
pub(crate) fn no_common_version() -> String {
    format!("this node speaks {} and {CLIENT}; use a build of the same version on both sides", node_protocols())
}

/// The names in the form that TLS needs.
pub(crate) fn offer<'a>(names: impl IntoIterator<Item = &'a str>) -> Vec<Vec<u8>> {
    names.into_iter().map(|name| name.as_bytes().to_vec()).collect()
}

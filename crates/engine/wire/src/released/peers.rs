//! Messages for nodes of earlier releases.

use crate::peer::PeerMessage;
use primitives::FeatureLevel;

impl PeerMessage {
    /// Passes the message to `send` in the form for a node that `reads` this level. Below level 5, each estate report travels alone.
    pub fn adapt(self, reads: FeatureLevel, mut send: impl FnMut(Self)) {
        if reads >= FeatureLevel::FIFTH {
            send(self);
        } else if let Self::Estates { sender, to, reports } = self {
            reports.into_iter().map(|report| Self::Estate { sender, to, report }).for_each(send);
        } else if let Self::EstateAcks { to, reports } = self {
            reports.into_iter().map(|report| Self::EstateAck { to, report }).for_each(send);
        } else {
            send(self);
        }
    }
}

//! What a world declares of its [channels](crate::channel). It needs feature level 6.

use super::logic::GameLogic;
use crate::channel::{ChannelAddress, ChannelKind, ChannelName, Line};
use crate::{CollectionName, Rejection};
use serde::{Deserialize, Serialize};

/// The most channels of a world.
pub const MAX_CHANNELS: usize = 16;
/// The most lines that a channel keeps.
pub const MAX_KEPT_LINES: u16 = 1_000;
/// The largest value of a line.
pub const MAX_LINE_BYTES: usize = 4_096;
/// The limit on all values in one channel, which is stored and read whole.
pub const MAX_CHANNEL_BYTES: usize = 1 << 20;

/// One kind of channel. Each holder of its kind has one such channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ChannelRules {
    /// Its name.
    pub name: ChannelName,
    /// What it is on.
    pub on: ChannelKind,
    /// Who reads it.
    pub read: ChannelAccess,
    /// Who posts in it.
    pub post: ChannelAccess,
    /// The collection whose document under the channel's key names the players of [`ChannelAccess::Readers`].
    pub readers: Option<CollectionName>,
    /// The most lines, removed ones included.
    pub keep: u16,
    /// The hours after which a line is dropped.
    pub max_age_h: u32,
    /// The largest value of a line.
    pub max_bytes: u32,
}

/// Who may read or post. Services always may.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum ChannelAccess {
    /// Anybody. Posting needs a player's token.
    Anybody,
    /// The players who own a field in the channel's chunk.
    Landowners,
    /// The readers of a shared document: see [`ChannelRules::readers`].
    Readers,
    /// The player whom the channel is on.
    Owner,
    /// Services and operators.
    Service,
}

impl ChannelAccess {
    /// The word for `post` in world files and JSON.
    pub fn word(self) -> &'static str {
        match self {
            Self::Anybody => "anybody",
            Self::Landowners => "landowners",
            Self::Readers => "readers",
            Self::Owner => "owner",
            Self::Service => "service",
        }
    }

    /// The word for `read`, which follows that of collections.
    pub fn read_word(self) -> &'static str {
        if self == Self::Anybody { "public" } else { self.word() }
    }
}

impl ChannelRules {
    /// About the size of a full channel in memory.
    pub fn largest_bytes(&self) -> usize {
        usize::from(self.keep) * (size_of::<Line>() + self.max_bytes as usize)
    }

    /// Why `next` cannot take this channel's place.
    pub(super) fn conflict(&self, next: Option<&Self>) -> Option<&'static str> {
        let Some(next) = next else { return Some("is missing here, although it may have lines") };
        if next.on != self.on {
            Some("cannot change `on`")
        } else if next.max_bytes < self.max_bytes {
            Some("cannot lower `max_bytes`, because it may have larger lines")
        } else {
            None
        }
    }
}

impl GameLogic {
    /// The channel of this name.
    pub fn channel(&self, name: ChannelName) -> Option<&ChannelRules> {
        self.channels.iter().find(|channel| channel.name == name)
    }

    /// The rules of the channel at `address`.
    pub fn channel_at(&self, address: &ChannelAddress) -> Result<&ChannelRules, Rejection> {
        let on = address.holder.kind();
        let found = self.channel(address.name).filter(|channel| channel.on == on);
        found.ok_or(Rejection::NoSuchChannel { channel: address.name, on })
    }
}

//! Streams changes of the land to all viewers of a gateway. It knows no sockets: a viewer is a [`Mailbox`].
//!
//! One task, the `hub`, tracks what each viewer sees, and subscribes to each block once however many viewers it has. The nodes push the
//! changes. Only a view at a strong or bounded level, or one of nodes of an earlier release, is polled.
//! Changes that arrive together are coalesced into one frame, which is encoded once.
//!
//! Each viewer's `mailbox` is bounded. When it is full the hub keeps only the viewer's cursor in each block, and later sends one delta or a
//! snapshot. A slow viewer therefore costs constant memory and delays nobody else.
//!
//! | module | contents |
//! |---|---|
//! | `hub` | the event loop: viewers, subscriptions and fan-out |
//! | `chunk_cache`, `tile_cache` | recent changes of one block, as fields or as zoomed-out cells; pure |
//! | `cheer_cache`, `document_cache` | the cheers and the public documents of one chunk; pure |
//! | [`rows`], `frames` | the types of frames, and their encoder |
//! | `mailbox` | a viewer's bounded outgoing queue |
//! | `fetcher` | reads from the cluster |
//! | `inboxes` | tells players that the event feed has news for them |
//! | `meters` | metric handles |
//! | `ids` | identifiers that `hub` and `fetcher` share |

mod cheer_cache;
mod chunk_cache;
mod document_cache;
mod fetcher;
mod frames;
mod hub;
mod ids;
mod inboxes;
mod mailbox;
mod meters;
pub mod rows;
mod tile_cache;

pub use frames::{new_rules, write_message};
pub use hub::{Consistency, Follows, Hub, SceneShares, Screen, View, ViewError};
pub use ids::ViewerId;
pub use inboxes::{Inbox, Inboxes};
pub use mailbox::{Delivery, Mailbox};
pub use meters::ViewMeters;

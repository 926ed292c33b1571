//! Streams changes of the land to all viewers on this node.
//!
//! One task, the `hub`, tracks what each viewer sees, and subscribes to each block once however many viewers it has. Changes that local
//! replicas apply arrive through the [`Tap`]. Blocks without a local replica, or viewed at a strong or bounded level, are long-polled.
//! Changes within 33 ms are coalesced into one frame, which is encoded once.
//!
//! Each viewer's `mailbox` is bounded. When it is full the hub keeps only the viewer's cursor in each block, and later sends one delta or a
//! snapshot. A slow viewer therefore costs constant memory and delays nobody else.
//!
//! | module | contents |
//! |---|---|
//! | `hub` | the event loop: viewers, subscriptions and fan-out |
//! | `chunk_cache`, `tile_cache` | recent changes of one block, as fields or as zoomed-out cells; pure |
//! | `frames` | encodes frames |
//! | `mailbox` | a viewer's bounded outgoing queue |
//! | `fetcher` | reads from the cluster |
//! | `tap` | the channel to the local replicas |
//! | `ids` | identifiers that `hub` and `fetcher` share |

mod chunk_cache;
mod fetcher;
mod frames;
mod hub;
mod ids;
mod mailbox;
mod tap;
mod tile_cache;

pub use frames::{message, new_rules};
pub use hub::{Consistency, Hub, ViewError};
pub use ids::ViewerId;
pub use mailbox::{Delivery, Mailbox};
pub use tap::{NodeCall, NodeTap, OperatorNote, Tap, TapRequest, Unconfirmed, tap};

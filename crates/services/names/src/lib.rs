//! The one rule for players' names, which the gateway and the command line share.
//!
//! A new name follows RFC 8265, and must not look like another in any letter case. A name that is typed finds its player in any letter
//! case. Players who registered before a rule existed keep their names, and the exact spelling always wins.
//!
//! | module | content |
//! |---|---|
//! | `typing` | the normal form of what keyboards type |
//! | `syntax` | which names are allowed |
//! | `hex_form` | a spelling of any name that is safe in a path |
//! | `lookalikes` | which names look alike |
//! | `tags` | the digits that put a new player's wallet into a region |
//! | `registry` | finding a name's player, and reserving a name, in a cluster |

mod hex_form;
mod lookalikes;
mod registry;
mod syntax;
mod tags;
mod typing;

pub use hex_form::from_hex_form;
pub use registry::{find, find_account, is_taken, release, reserve, resolve};
pub use syntax::{InvalidName, validate};
pub use tags::{Tagger, lacks_only_tag, untagged};
pub use typing::{ascii_digits, normalize, parse};

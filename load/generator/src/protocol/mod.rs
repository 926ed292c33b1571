//! The client side of a gateway's protocols. The generator shares its cores with the servers, so these clients have no tasks of their
//! own, and decode only what their caller reads.
//!
//! | module | what it holds |
//! |---|---|
//! | `player` | who sends requests: a token, and the numbers that make retries safe |
//! | `dialer` | TCP and TLS connections, from several source addresses |
//! | `http` | an HTTP connection |
//! | `socket` | a WebSocket and its control messages |
//! | `frames` | the frames in which a gateway sends land |
//! | `sites` | the sites that it suggests |
//! | `network` | relays that delay connections by the player's distance |

pub mod dialer;
pub mod frames;
pub mod http;
pub mod network;
pub mod player;
pub mod sites;
pub mod socket;

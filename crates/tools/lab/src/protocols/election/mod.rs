//! Leader election. A request starts an election, which the highest live node wins. Agreement means that no two live
//! nodes lead at the same time.
//!
//! | module | protocol |
//! |---|---|
//! | [`bully`] | the bully algorithm |
//! | [`ring`] | the ring algorithm of Chang and Roberts |

pub mod bully;
pub mod ring;

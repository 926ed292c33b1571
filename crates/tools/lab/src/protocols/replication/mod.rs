//! Database replication, in the four classes of Gray, Helland, O'Neil and Shasha (*The Dangers of Replication and a
//! Solution*, 1996). An eager scheme updates the replicas before it answers the player, and a lazy one afterwards.
//!
//! | module | protocol |
//! |---|---|
//! | [`eager_anywhere`] | eager, with updates at any replica |
//! | [`lazy_anywhere`] | lazy, with updates at any replica |
//! | [`primary_backup`] | eager and lazy, with one primary |

pub mod eager_anywhere;
pub mod lazy_anywhere;
pub mod primary_backup;

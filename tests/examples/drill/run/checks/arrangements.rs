//! A procedure leaves what it found, also if it was interrupted: the operator's drains, pins, pause of balancing and policy.

use crate::arrangements::Arrangements;
use crate::run::Drill;
use cluster_tests::{LONG, until};

impl Drill {
    pub fn check_arrangements(&mut self) {
        // A drain ends with its node.
        let damaged = self.site.damaged().map(|(node, _)| node);
        self.arrangements.drains.retain(|node, _| self.site.running().contains(node) || damaged == Some(*node));

        until("the cluster has the operator's arrangements, and no others", LONG, || {
            match Arrangements::read(self.site.cli())? {
                found if found == self.arrangements => Ok(()),
                found => Err(format!("it has {found:?}, and not {:?}", self.arrangements)),
            }
        });
    }
}

//! Restarts and replacements of standalone gateways.

use crate::run::Drill;
use crate::run::checks::Cause;

impl Drill {
    pub(super) fn restart_gateways(&mut self) {
        for region in self.site.topology().regions() {
            self.site.restart_gateway(region);
        }
    }

    /// A gateway whose seeds have all left could not start again. It gets a new folder once `admin status` has said so.
    pub(super) fn renew_stale_gateways(&mut self) {
        for region in self.site.topology().regions() {
            if self.has_all_nodes() && !self.site.gateway_has_seed(region) {
                self.await_reported(Cause::Warning("gateway_seeds_stale"));
                self.site.restart_gateway(region);
            }
        }
    }

    pub(super) fn replace_gateway(&mut self) {
        let region = self.pick_region();
        self.site.gateway_mut(region).lose();
        self.site.restart_gateway(region);
    }
}

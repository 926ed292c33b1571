//! Restarts and replacements of standalone gateways.

use crate::run::Drill;

impl Drill {
    pub(super) fn restart_gateways(&mut self) {
        for region in self.site.topology().regions() {
            self.site.restart_gateway(region);
        }
    }

    pub(super) fn replace_gateway(&mut self) {
        let region = self.pick_region();
        self.site.gateway_mut(region).lose();
        self.site.restart_gateway(region);
    }
}

//! Failures that keep players from playing. Each is checked while it lasts, and ends within its procedure.

use crate::run::Drill;
use crate::run::checks::{Cause, Outage};
use crate::topology::{Place, Region};
use paxos::NodeId;

impl Drill {
    pub(super) fn pick_region(&mut self) -> Region {
        self.dice.pick(self.site.topology().regions())
    }

    pub(super) fn cut_off_region(&mut self) {
        let scout = self.scout();
        let region = self.pick_region();

        self.run(&format!("wan cut {region}"));
        self.check_outage(&scout, &Outage::CutOff(region));

        self.run("wan heal");
        self.await_cleared(Cause::Warning("partition"));
    }

    pub(super) fn black_out_zone(&mut self) {
        let zone = self.dice.pick(self.site.topology().places());
        let down = self.black_out(|place| place == zone);
        self.power_up(&down);
    }

    pub(super) fn black_out_region(&mut self) {
        let region = self.pick_region();
        let down = self.black_out(|place| place.region == region);
        self.power_up(&down);
    }

    /// Kills the nodes at some places, and returns them.
    pub(super) fn black_out(&mut self, is_hit: impl Fn(Place) -> bool) -> Vec<NodeId> {
        let scout = self.scout();
        let down = self.site.running_at(is_hit);

        self.site.kill(&down);
        self.check_outage(&scout, &Outage::NodesDown(down.clone()));
        down
    }

    pub(super) fn power_up(&mut self, nodes: &[NodeId]) {
        for node in nodes {
            self.site.start_node(*node, None);
        }
        self.site.await_ready();
    }

    pub(super) fn kill_gateway(&mut self) {
        let scout = self.scout();
        let region = self.pick_region();
        let warning = Cause::Warning("gateway_down");

        self.site.gateway_mut(region).kill();
        self.check_outage(&scout, &Outage::GatewayDown(region));

        if self.dice.one_in(2) {
            self.retire("gateway");
            self.await_cleared(warning);
        }
        self.site.restart_gateway(region);
        self.await_cleared(warning);
    }

    pub(super) fn fail_game_server(&mut self) {
        let scout = self.scout();

        self.game_server.fail();
        self.check_outage(&scout, &Outage::GameServerDown);

        self.game_server.allow_all();
        self.await_cleared(Cause::Warning("game_server_failing"));
    }
}

//! The runbook's procedures, and the accidents that call for them. Damage stays until the operator follows the advice of `admin status`,
//! so later procedures meet it.

mod advice;
mod arrangements;
mod backups;
mod drains;
mod gateways;
mod history;
mod limits;
mod moderation;
mod nodes;
mod outages;
mod placement;
mod recoveries;
mod regions;
mod restarts;
mod rotations;
mod settings;
mod upgrade;

use super::Drill;
use crate::topology::Topology;

const TOKEN_KEY: &str = "token-key";
/// A site has ports for this many nodes.
const MAX_NODES: usize = 15;

struct Procedure {
    name: &'static str,
    weight: usize,
    is_possible: fn(&Drill) -> bool,
    run: fn(&mut Drill),
}

#[rustfmt::skip]
static PROCEDURES: &[Procedure] = &[
    Procedure { name: "back up once", weight: 2, is_possible: |_| true, run: Drill::back_up },
    Procedure { name: "prune", weight: 1, is_possible: Drill::is_backed_up, run: Drill::prune },
    Procedure { name: "change the backup key", weight: 3, is_possible: |it| it.is_backed_up() && !it.site.backup_keys().is_empty(), run: Drill::change_backup_key },
    Procedure { name: "lose the archive", weight: 1, is_possible: Drill::is_backed_up, run: Drill::lose_archive },
    Procedure { name: "kill the archiver", weight: 1, is_possible: Drill::is_backed_up, run: |it| it.site.kill_archiver() },
    Procedure { name: "kill a second archiver", weight: 1, is_possible: |it| it.is_backed_up() && it.has_all_nodes(), run: Drill::kill_second_archiver },
    Procedure { name: "restore", weight: 3, is_possible: Drill::is_backed_up, run: Drill::restore },
    Procedure { name: "recover", weight: 2, is_possible: |it| it.is_backed_up() && it.may_lose_all_nodes(), run: Drill::recover },
    Procedure { name: "recover after a rollback", weight: 3, is_possible: |it| it.is_backed_up() && it.may_lose_node(), run: Drill::recover_after_rollback },
    Procedure { name: "recover at the limits", weight: 12, is_possible: Drill::may_recover_at_limits, run: Drill::recover_at_limits },
    Procedure { name: "restore at the limits", weight: 12, is_possible: Drill::may_restore_at_limits, run: Drill::restore_at_limits },
    Procedure { name: "give up a region", weight: 5, is_possible: |it| it.has_regions() && it.may_lose_all_nodes(), run: Drill::give_up_region },
    Procedure { name: "retire a region", weight: 4, is_possible: |it| it.has_regions() && it.may_lose_node(), run: Drill::retire_region },
    Procedure { name: "restrict a home", weight: 4, is_possible: |it| it.has_regions() && it.has_all_nodes(), run: Drill::restrict_home },
    Procedure { name: "go back to a cold copy", weight: 1, is_possible: Drill::has_all_nodes, run: Drill::roll_back },
    Procedure { name: "rotate the token key", weight: 3, is_possible: |_| true, run: |it| it.rotate(TOKEN_KEY) },
    Procedure { name: "rotate the authority", weight: 3, is_possible: |_| true, run: |it| it.rotate("authority") },
    Procedure { name: "add a node", weight: 1, is_possible: |it| it.has_ports_for(2) && it.spare_nodes() < 2, run: Drill::add_node },
    Procedure { name: "drain a node", weight: 6, is_possible: Drill::may_lose_node, run: Drill::drain },
    Procedure { name: "replace all nodes", weight: 1, is_possible: |it| !it.has_regions() && it.may_lose_all_nodes(), run: Drill::replace_all_nodes },
    Procedure { name: "rolling restart", weight: 3, is_possible: Drill::has_all_nodes, run: Drill::restart_all_nodes },
    Procedure { name: "stop a voter", weight: 2, is_possible: Drill::has_all_nodes, run: Drill::stop_voter },
    Procedure { name: "change a stored setting", weight: 4, is_possible: |_| true, run: Drill::change_stored_setting },
    Procedure { name: "misconfigure a node", weight: 1, is_possible: Drill::has_all_nodes, run: Drill::misconfigure_node },
    Procedure { name: "cut off a region", weight: 8, is_possible: |it| it.has_regions() && it.has_all_nodes(), run: Drill::cut_off_region },
    Procedure { name: "black out a region", weight: 4, is_possible: |it| it.has_regions() && it.has_all_nodes(), run: Drill::black_out_region },
    Procedure { name: "black out a zone", weight: 3, is_possible: |it| it.has_zones() && it.has_all_nodes(), run: Drill::black_out_zone },
    Procedure { name: "fail the game server", weight: 1, is_possible: Drill::has_all_nodes, run: Drill::fail_game_server },
    Procedure { name: "kill a gateway", weight: 2, is_possible: Drill::has_all_nodes, run: Drill::kill_gateway },
    Procedure { name: "restart the gateways", weight: 2, is_possible: Drill::has_all_nodes, run: Drill::restart_gateways },
    Procedure { name: "replace a gateway", weight: 2, is_possible: Drill::has_all_nodes, run: Drill::replace_gateway },
    Procedure { name: "lose a node", weight: 2, is_possible: Drill::may_lose_node, run: Drill::lose_node },
    Procedure { name: "wipe a node", weight: 2, is_possible: Drill::may_lose_node, run: Drill::wipe_node },
    Procedure { name: "split or merge", weight: 3, is_possible: Drill::has_all_nodes, run: Drill::reshape },
    Procedure { name: "apply a policy", weight: 3, is_possible: Drill::has_all_nodes, run: Drill::apply_policy },
    Procedure { name: "rearrange", weight: 3, is_possible: Drill::has_all_nodes, run: Drill::rearrange },
    Procedure { name: "ban", weight: 1, is_possible: Drill::has_spare_player, run: Drill::ban },
    Procedure { name: "revoke", weight: 1, is_possible: Drill::has_spare_player, run: Drill::revoke },
    Procedure { name: "delete", weight: 2, is_possible: Drill::has_spare_player, run: Drill::delete },
    Procedure { name: "race first logins", weight: 4, is_possible: |_| true, run: Drill::race_first_logins },
    Procedure { name: "repeat registrations", weight: 4, is_possible: |_| true, run: Drill::repeat_registrations },
    Procedure { name: "unlink a thief", weight: 4, is_possible: Drill::has_guest, run: Drill::unlink_thief },
    Procedure { name: "delete a guest", weight: 3, is_possible: Drill::has_guest, run: Drill::delete_guest },
    Procedure { name: "kill the history service", weight: 1, is_possible: |it| it.site.history().is_running(), run: |it| it.site.history_mut().kill() },
    Procedure { name: "lose the history's disk", weight: 1, is_possible: |_| true, run: Drill::lose_history },
    Procedure { name: "wipe a history process", weight: 3, is_possible: Drill::uses_database, run: Drill::wipe_history_process },
    Procedure { name: "pause the lease's holder", weight: 2, is_possible: Drill::uses_database, run: Drill::pause_holder },
    Procedure { name: "crash the database", weight: 3, is_possible: Drill::uses_database, run: Drill::crash_database },
    Procedure { name: "start with a wrong clock", weight: 2, is_possible: |_| true, run: Drill::start_with_wrong_clock },
    Procedure { name: "follow the advice", weight: 4, is_possible: |it| !it.site.is_well(), run: Drill::follow_advice },
];

pub fn procedure_names() -> Vec<&'static str> {
    PROCEDURES.iter().map(|procedure| procedure.name).collect()
}

impl Drill {
    /// Runs a random procedure: one of `preferred` if any of those is possible.
    pub fn run_any_procedure(&mut self, preferred: &[String]) {
        let is_preferred = |procedure: &&Procedure| preferred.iter().any(|name| name == procedure.name);
        let mut possible: Vec<_> = PROCEDURES.iter().filter(|procedure| (procedure.is_possible)(self)).collect();
        if possible.iter().any(is_preferred) {
            possible.retain(is_preferred);
        }

        let weighted = possible.into_iter().flat_map(|procedure| std::iter::repeat_n(procedure, procedure.weight));
        let procedure = self.dice.pick(weighted);
        self.log(procedure.name);
        (procedure.run)(self);
        self.renew_stale_gateways();
    }

    fn is_backed_up(&self) -> bool {
        self.site.has_archiver()
    }

    fn uses_database(&self) -> bool {
        self.site.history().runs_on_database()
    }

    fn has_regions(&self) -> bool {
        self.site.topology() == Topology::Regions
    }

    fn has_zones(&self) -> bool {
        self.site.topology() != Topology::Plain
    }

    fn has_all_nodes(&self) -> bool {
        self.site.damaged().is_none()
    }

    fn spare_nodes(&self) -> usize {
        self.site.running().len().saturating_sub(self.site.topology().places().len())
    }

    fn has_ports_for(&self, new_nodes: usize) -> bool {
        self.site.cluster().nodes().count() + new_nodes <= MAX_NODES
    }

    fn may_lose_node(&self) -> bool {
        self.has_all_nodes() && self.has_ports_for(2)
    }

    fn may_lose_all_nodes(&self) -> bool {
        self.has_all_nodes() && self.has_ports_for(self.site.topology().places().len())
    }

    fn has_spare_player(&self) -> bool {
        self.players.lock().model.active().len() > 2
    }
}

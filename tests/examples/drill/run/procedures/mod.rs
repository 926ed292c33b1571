//! The runbook's procedures, and the accidents that call for them. Damage stays until the operator follows the advice of `admin status`,
//! so later procedures meet it.

mod advice;
mod backups;
mod history;
mod moderation;
mod nodes;
mod placement;
mod recoveries;
mod rotations;

use super::Drill;

const TOKEN_KEY: &str = "token-key";
/// A site has ports for 15 nodes, and a procedure adds at most two.
const MAX_NODE_NUMBER: usize = 12;

struct Procedure {
    name: &'static str,
    weight: usize,
    is_possible: fn(&Drill) -> bool,
    run: fn(&mut Drill),
}

#[rustfmt::skip]
static PROCEDURES: [Procedure; 27] = [
    Procedure { name: "back up once", weight: 2, is_possible: |_| true, run: Drill::back_up },
    Procedure { name: "prune", weight: 1, is_possible: Drill::is_backed_up, run: Drill::prune },
    Procedure { name: "lose the archive", weight: 1, is_possible: Drill::is_backed_up, run: Drill::lose_archive },
    Procedure { name: "kill the archiver", weight: 1, is_possible: Drill::is_backed_up, run: |it| it.site.kill_archiver() },
    Procedure { name: "restore", weight: 3, is_possible: Drill::is_backed_up, run: Drill::restore },
    Procedure { name: "recover", weight: 2, is_possible: |it| it.is_backed_up() && it.may_lose_node(), run: Drill::recover },
    Procedure { name: "go back to a cold copy", weight: 1, is_possible: |it| it.site.damaged().is_none(), run: Drill::roll_back },
    Procedure { name: "rotate the token key", weight: 3, is_possible: |_| true, run: |it| it.rotate(TOKEN_KEY) },
    Procedure { name: "rotate the authority", weight: 3, is_possible: |_| true, run: |it| it.rotate("authority") },
    Procedure { name: "add a node", weight: 1, is_possible: |it| it.has_ports() && it.site.running().len() < 5, run: |it| it.site.add_node() },
    Procedure { name: "replace the gateway", weight: 2, is_possible: |it| it.site.damaged().is_none(), run: |it| it.site.replace_gateway() },
    Procedure { name: "lose a node", weight: 2, is_possible: Drill::may_lose_node, run: Drill::lose_node },
    Procedure { name: "wipe a node", weight: 2, is_possible: Drill::may_lose_node, run: Drill::wipe_node },
    Procedure { name: "split or merge", weight: 3, is_possible: |it| it.site.damaged().is_none(), run: Drill::reshape },
    Procedure { name: "apply a policy", weight: 3, is_possible: |it| it.site.damaged().is_none(), run: Drill::apply_policy },
    Procedure { name: "ban", weight: 1, is_possible: Drill::has_spare_player, run: Drill::ban },
    Procedure { name: "delete", weight: 2, is_possible: Drill::has_spare_player, run: Drill::delete },
    Procedure { name: "race first logins", weight: 4, is_possible: |_| true, run: Drill::race_first_logins },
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

impl Drill {
    pub fn run_any_procedure(&mut self) {
        let possible = PROCEDURES.iter().filter(|procedure| (procedure.is_possible)(self));
        let weighted: Vec<_> =
            possible.flat_map(|procedure| std::iter::repeat_n(procedure, procedure.weight)).collect();
        let procedure = self.dice.pick(weighted);
        self.log(procedure.name);
        (procedure.run)(self);
    }

    fn is_backed_up(&self) -> bool {
        self.site.has_archiver()
    }

    fn uses_database(&self) -> bool {
        self.site.history().runs_on_database()
    }

    fn has_ports(&self) -> bool {
        self.site.cluster().nodes().count() <= MAX_NODE_NUMBER
    }

    fn may_lose_node(&self) -> bool {
        self.site.damaged().is_none() && self.has_ports()
    }

    fn has_spare_player(&self) -> bool {
        self.players.lock().model.active().len() > 2
    }
}

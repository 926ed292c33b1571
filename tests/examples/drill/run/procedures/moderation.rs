//! What support does to the accounts of the players.

use crate::run::Drill;

impl Drill {
    pub(super) fn ban(&mut self) {
        let name = self.dice.pick(self.players.lock().model.active());
        self.run_interrupted(&format!("admin player ban {name} --reason drill"));
        self.players.lock().model.ban(name);
    }

    pub(super) fn delete(&mut self) {
        let name = self.dice.pick(self.players.lock().model.active());
        self.run_interrupted(&format!("admin player delete {name} --reason drill"));
        self.players.lock().model.delete(name);
    }
}

//! What support does to the accounts of the players.

use crate::run::Drill;

impl Drill {
    pub(super) fn ban(&mut self) {
        let name = self.dice.pick(self.players.lock().model.active());
        self.run_interrupted(&format!("admin player ban {name} --reason drill"));
        self.players.lock().model.ban(name);
    }

    pub(super) fn revoke(&mut self) {
        let name = self.dice.pick(self.players.lock().model.active());
        self.run_interrupted(&format!("admin player revoke {name}"));
        self.players.lock().model.revoke(name);
    }

    /// Rewrites the standing of everybody who is locked out. That must let nobody in, whatever the log has lost.
    pub(super) fn review_accounts(&mut self) {
        let revoked = self.players.lock().model.revoked().clone();
        for name in revoked {
            self.run(&format!("admin player ban {name} --reason drill"));
            self.run(&format!("admin player unban {name}"));
        }

        let banned = self.players.lock().model.banned().clone();
        for name in banned {
            self.run(&format!("admin player revoke {name}"));
            let account = self.run(&format!("admin player show {name} --json")).json();
            assert_eq!(account["player"]["status"], "banned", "the ban of {name} is gone: {account}");
        }
    }

    pub(super) fn delete(&mut self) {
        let name = self.dice.pick(self.players.lock().model.active());
        self.run_interrupted(&format!("admin player delete {name} --reason drill"));
        self.players.lock().model.delete(name);
    }
}

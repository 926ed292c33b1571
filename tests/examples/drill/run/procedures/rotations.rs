//! Rotations of the token key and of the authority.

use super::TOKEN_KEY;
use crate::players::post;
use crate::run::Drill;
use crate::site::Damage;
use cluster_tests::must;
use serde_json::json;

impl Drill {
    /// Begins a rotation, or finishes the one that has begun.
    pub(super) fn rotate(&mut self, key: &'static str) {
        // A node whose keys are out of date gets the current ones from a repeated `--finish`.
        let finishes = self.site.is_rotating(key)
            || self.site.cli().words("admin status").stdout.contains(&format!("{key} --finish"));
        let has_leaked = key == TOKEN_KEY && self.dice.one_in(2);
        let words = format!(
            "admin rotate {key}{}",
            if finishes {
                " --finish"
            } else if has_leaked {
                " --leaked"
            } else {
                ""
            }
        );

        self.maybe_interrupt(&words);
        if self.may_lose_node() && self.dice.one_in(5) {
            self.lose_node();
        }
        match self.site.damaged() {
            Some((node, Damage::Lost)) => self.run(&format!("{words} --lost {node}")),
            _ => self.run(&words),
        };

        if finishes {
            return self.note_finished(key);
        }
        self.site.set_rotating(key, true);
        if key == TOKEN_KEY {
            self.renew_credentials(has_leaked);
        }
    }

    fn renew_credentials(&self, has_leaked: bool) {
        let model = &mut self.players.lock().model;
        let gateway = &self.site.gateways()[0];
        model.begin_rotation(has_leaked);
        for name in model.active() {
            let renewed = post(gateway, "/v1/players", Some(model.token(name)), &json!({ "name": name }));
            model.issue(name, &must(renewed).expect(201));
        }
    }

    pub(super) fn note_finished(&mut self, key: &str) {
        self.site.set_rotating(key, false);
        if key == TOKEN_KEY {
            self.players.lock().model.finish_rotation();
        }
    }
}

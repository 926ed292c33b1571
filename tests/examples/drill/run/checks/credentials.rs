//! Exactly the valid tokens and recovery codes work.

use crate::players::post;
use crate::run::Drill;
use cluster_tests::{LONG, until};
use serde_json::json;

impl Drill {
    pub fn check_credentials(&self) {
        until("exactly the valid credentials work", LONG, || self.compare_credentials());
    }

    fn compare_credentials(&self) -> Result<(), String> {
        let game = self.players.lock();
        let gateways = self.site.gateways();
        for (credentials, gateway) in game.model.credentials().iter().zip(gateways.iter().cycle()) {
            let name = credentials.player;
            let rotation = credentials.rotation;
            let statuses = [
                post(gateway, "/v1/players", Some(&credentials.token), &json!({ "name": name }))?.status,
                post(gateway, "/v1/players", None, &json!({ "name": name, "recovery_code": credentials.code }))?.status,
            ];

            let expected = game.model.validity(credentials);
            let is_undecided = statuses.iter().any(|status| matches!(status, 429 | 500..));
            if is_undecided || statuses.map(|status| status == 201) != expected {
                return Err(format!(
                    "{name}'s token and code of rotation {rotation} get {statuses:?} at {gateway}; valid: {expected:?}"
                ));
            }
        }
        Ok(())
    }
}

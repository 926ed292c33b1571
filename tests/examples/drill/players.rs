//! A thread that claims, sells, grants and writes documents through random gateways, and records each outcome in the model.

use crate::dice::Dice;
use crate::model::{Change, Field, Model};
use client::Profile;
use cluster_tests::http::{self, Reply};
use serde_json::{Value, json};
use std::path::PathBuf;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

const COMMAND_INTERVAL: Duration = Duration::from_millis(60);

/// What the players share with the operator. No command is in flight while the operator holds the lock.
#[derive(Debug, Default)]
pub struct Game {
    pub model: Model,
    /// The HTTP addresses to play at. Without any, the players wait.
    pub gateways: Vec<String>,
    /// The operator's profile, whose token makes the grants.
    pub profile: PathBuf,
}

/// The thread ends when this is dropped.
pub struct Players {
    game: Arc<Mutex<Game>>,
    _stop: mpsc::Sender<()>,
}

impl Players {
    pub fn start(mut dice: Dice) -> Self {
        let (stop, stopped) = mpsc::channel();
        let game = Arc::new(Mutex::new(Game::default()));
        let shared = game.clone();
        std::thread::spawn(move || {
            while stopped.recv_timeout(COMMAND_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                play(&mut shared.lock().unwrap_or_else(PoisonError::into_inner), &mut dice);
            }
        });
        Self { game, _stop: stop }
    }

    pub fn lock(&self) -> MutexGuard<'_, Game> {
        self.game.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn play(game: &mut Game, dice: &mut Dice) {
    if game.gateways.is_empty() {
        return;
    }
    let gateway = dice.pick(&game.gateways);
    let model = &mut game.model;
    let player = dice.pick(model.active());
    let acorns = i64::from(1 + dice.below(5));
    let command = |by, (x, y): Field, verb: &str, body: Value| {
        post(gateway, &format!("/v1/fields/{x}/{y}/{verb}"), Some(model.token(by)), &body)
    };

    let for_sale: Vec<_> = model.holdings().certain().filter(|(_, owner)| *owner != player).collect();
    let (change, reply) = match dice.below(5) {
        0 if !for_sale.is_empty() => {
            let (field, from) = dice.pick(for_sale);
            if !command(from, field, "offer", json!({ "price": acorns })).is_ok_and(|reply| reply.status == 200) {
                return;
            }
            let reply = command(player, field, "buy", json!({ "at_most": acorns }));
            (Change::Sale { field, from, to: player, acorns }, reply)
        }
        1 => {
            let Ok(profile) = Profile::load(&game.profile) else { return };
            let body = json!({ "acorns": acorns, "key": format!("grant/{}", dice.below(u32::MAX)) });
            let reply = post(gateway, &format!("/v1/players/{player}/grant"), Some(&profile.token.to_hex()), &body);
            (Change::Grant { to: player, acorns }, reply)
        }
        2 if !for_sale.is_empty() => {
            let Ok(profile) = Profile::load(&game.profile) else { return };
            let (field, _) = dice.pick(for_sale);
            let value = dice.below(u32::MAX);
            let body = json!({
                "key": value.to_string(), "grant": acorns, "documents": { "pack": { "value": value } },
                "field": { "x": field.0, "y": field.1, "documents": { "soil": { "value": value } } },
            });
            let reply = post(gateway, &format!("/v1/players/{player}/change"), Some(&profile.token.to_hex()), &body);
            (Change::Write { to: player, acorns, field, value }, reply)
        }
        3 => {
            let Ok(profile) = Profile::load(&game.profile) else { return };
            let of = dice.pick(model.active());
            let value = dice.below(u32::MAX);
            let body = json!({
                "key": value.to_string(), "grant": acorns, "documents": { "pack": { "value": value } },
                "shared": { "key": of, "documents": { "chest": { "value": value } } },
            });
            let reply = post(gateway, &format!("/v1/players/{player}/change"), Some(&profile.token.to_hex()), &body);
            (Change::Deposit { to: player, acorns, of, value }, reply)
        }
        _ => {
            let field = (dice.below(1_000_000), dice.below(1_000_000));
            (Change::Claim { field, by: player }, command(player, field, "claim", json!({})))
        }
    };

    match reply.map(|reply| reply.status) {
        Ok(400..500) => {}
        Err(why) if why.contains("Connection refused") => {}
        status => model.record(change, status == Ok(200)),
    }
}

pub fn post(gateway: &str, path: &str, token: Option<&str>, body: &Value) -> Result<Reply, String> {
    let bearer = token.map(|token| format!("Bearer {token}"));
    let headers: Vec<_> = bearer.iter().map(|bearer| ("Authorization", bearer.as_str())).collect();
    http::ask(gateway, &format!("POST {path}"), &headers, Some(&body.to_string()))
}

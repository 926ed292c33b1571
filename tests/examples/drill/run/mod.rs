//! The state of one seed's run, and how its operator gives commands.

mod accounts;
mod checks;
mod local_wallets;
mod procedures;

pub use procedures::procedure_names;

use crate::dice::Dice;
use crate::game_server::{GUARDS, GameServer};
use crate::model::{COLLECTIONS, Field, PLAYERS, Snapshot};
use crate::players::{Players, post};
use crate::settings;
use crate::site::Site;
use crate::topology::Topology;
use cluster_tests::{Answer, LONG, TempDir, must, until};
use serde_json::json;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

/// The exit status that asks for a retry.
const UNAVAILABLE: i32 = 4;
/// The time limit for moves of replicas: the controller lets nodes come to rest first.
const SETTLING: Duration = Duration::from_mins(3);

pub type Owners = BTreeMap<Field, String>;

/// A time at which nobody played, and the archive had everything.
#[derive(Clone, Debug)]
pub struct Moment {
    pub time: SystemTime,
    pub snapshot: Snapshot,
}

/// A consumer of the feed.
#[derive(Debug, Default)]
pub struct Consumer {
    pub cursor: Option<String>,
    /// The owners as of the cursor.
    pub owners: Owners,
}

pub struct Drill {
    seed: u64,
    began: Instant,
    program: PathBuf,
    dice: Dice,
    players: Players,
    site: Site,
    game_server: GameServer,
    /// The moments that the site's archive can be restored to, oldest first.
    moments: Vec<Moment>,
    consumer: Consumer,
    guests: accounts::Guests,
    // Dropped last, after the processes.
    folder: TempDir,
}

impl Drill {
    /// Founds a cluster, and registers the players.
    pub fn start(seed: u64, program: &Path) -> Self {
        let folder = must(TempDir::new(&format!("drill-{seed}")));
        let program = must(program.canonicalize());
        let mut site = Site::new(&program, folder.path().join("founded"), seed);

        let additions = format!("{COLLECTIONS}\n{GUARDS}");
        let world = must(folder.write("world.toml", cluster_tests::world_with(&additions)));
        must(site.cluster().init(&site.addresses(), &["--world", &world.display().to_string()]));
        let game_server = GameServer::start();
        settings::write(&site, &game_server);

        site.open();
        // The feed begins with the service, and the consumer expects every claim.
        site.cli().retry("events");

        let players = Players::start(Dice::new(!seed));
        let token = site.operator_token();
        for name in PLAYERS {
            let answer =
                must(post(&site.gateways()[0], "/v1/players", Some(&token), &json!({ "name": name }))).expect(201);
            players.lock().model.register(name, &answer);
        }

        let mut drill = Self {
            seed,
            began: Instant::now(),
            program,
            dice: Dice::new(seed),
            players,
            site,
            game_server,
            moments: Vec::new(),
            consumer: Consumer::default(),
            guests: accounts::Guests::default(),
            folder,
        };
        drill.log(&format!("founded as {:?}", drill.site.topology()));
        if drill.site.topology() == Topology::Regions {
            drill.store_policy("zone");
        }
        drill
    }

    pub fn log(&self, text: &str) {
        println!("seed {} {:>4} s  {text}", self.seed, self.began.elapsed().as_secs());
    }

    /// Lets the players play, and returns once some of their commands were acknowledged.
    pub fn play(&self) {
        let wanted = {
            let mut game = self.players.lock();
            (game.gateways, game.profile) = (self.site.gateways(), self.site.cluster().profile_file());
            game.model.acknowledged() + 5
        };
        until("the players can play", LONG, || {
            if self.players.lock().model.acknowledged() >= wanted {
                Ok(())
            } else {
                Err("their commands fail".to_owned())
            }
        });
    }

    pub fn pause(&self) {
        self.players.lock().gateways.clear();
    }

    /// Runs a command that must succeed. Like an operator, it retries while the cluster is unavailable.
    pub fn run(&self, words: &str) -> Answer {
        self.log(&format!("    icefarm {words}"));
        let answer = until(&format!("`{words}` ends"), LONG, || match self.site.cli().words(words) {
            answer if answer.status == Some(UNAVAILABLE) => Err(answer.stderr),
            answer => Ok(answer),
        });
        answer.expect(0)
    }

    /// Sometimes starts a command, and kills it after a random time.
    pub fn maybe_interrupt(&mut self, words: &str) {
        if self.dice.one_in(2) {
            // Commands take between tens of milliseconds and seconds.
            let scale = self.dice.pick([100, 400, 1_600]);
            let after = Duration::from_millis(self.dice.below(scale).into());
            self.log(&format!("    icefarm {words}, killed after {after:?}"));
            let _ = self.site.cli().spawn(words).wait(after);
        }
    }

    /// Like [`Drill::run`], perhaps after an interrupted attempt.
    pub fn run_interrupted(&mut self, words: &str) {
        self.maybe_interrupt(words);
        self.run(words);
    }
}

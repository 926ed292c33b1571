//! The state of one seed's run, and how its operator gives commands.

mod accounts;
mod checks;
mod local_wallets;
mod procedures;

pub use procedures::procedure_names;

use crate::arrangements::Arrangements;
use crate::dice::Dice;
use crate::game_server::{GUARDS, GameServer, SLEEPER};
use crate::hoard::{self, HOARDER, Hoard};
use crate::model::{COLLECTIONS, Field, PLAYERS, Snapshot};
use crate::players::{Players, post};
use crate::settings::{self, Origin};
use crate::site::Site;
use crate::topology::Topology;
use cluster_tests::{Answer, LONG, TempDir, cli, must, until};
use serde_json::json;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant, SystemTime};
use world::FeatureLevel;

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
    pub stored_origin: Option<Origin>,
    pub arrangements: Arrangements,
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
    /// `None` while the directory stores no settings.
    stored_origin: Option<Origin>,
    arrangements: Arrangements,
    consumer: Consumer,
    guests: accounts::Guests,
    /// Whether the world has a player at the limits.
    has_hoard: bool,
    /// That player piles up changes only once, because their documents stay.
    has_piled_up: bool,
    /// Whether the cluster was restored since the last check of the timer.
    is_restored: bool,
    // Dropped last, after the processes.
    folder: TempDir,
}

impl Drill {
    /// Founds a cluster, and registers the players. With `previous`, the site runs that program until [`Drill::upgrade`].
    pub fn start(seed: u64, program: &Path, previous: Option<&Path>) -> Self {
        let folder = must(TempDir::new(&format!("drill-{seed}")));
        let program = must(program.canonicalize());
        let founder = previous.map_or_else(|| program.clone(), |previous| must(previous.canonicalize()));
        let mut site = Site::new(&founder, folder.path().join("founded"), seed);

        let has_hoard = seed.is_multiple_of(5);
        let more = if has_hoard { hoard::collections() } else { String::new() };
        let additions = format!("collections = [{COLLECTIONS}{more}]\n{GUARDS}");
        let world = match previous {
            // A release refuses the keys that came after it.
            Some(_) => cluster_tests::extend_world(&world_of_last_release(), &additions),
            None => cluster_tests::world_with(&additions),
        };
        let world = must(folder.write("world.toml", world));
        must(site.cluster().init(&site.addresses(), &["--world", &world.display().to_string()]));
        let game_server = GameServer::start();
        settings::write(&site, &game_server);

        // Half of the seeds encrypt their archives, whatever their history's store and their founding release.
        if matches!(seed % 4, 1 | 2) {
            site.set_backup_keys(vec![new_backup_key(&program, folder.path(), 0)]);
        }
        site.open();
        // The feed begins with the service, and the consumer expects every claim.
        site.cli().retry("events");

        let players = Players::start(Dice::new(!seed));
        let token = site.operator_token();
        let register =
            |name| must(post(&site.gateways()[0], "/v1/players", Some(&token), &json!({ "name": name }))).expect(201);
        for name in PLAYERS {
            players.lock().model.register(name, &register(name));
        }
        // This precedes every backup and copy, so no procedure may lose any of it.
        register(SLEEPER);
        if has_hoard {
            register(HOARDER);
            Hoard::connect(&site.cluster().profile_file()).fill();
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
            stored_origin: None,
            arrangements: Arrangements::default(),
            consumer: Consumer::default(),
            guests: accounts::Guests::default(),
            has_hoard,
            has_piled_up: false,
            is_restored: false,
            folder,
        };
        drill.log(&format!("founded as {:?}", drill.site.topology()));
        if drill.site.topology() == Topology::Regions {
            drill.store_policy("zone");
        }
        if previous.is_none() {
            drill.store_settings();
        }
        drill.rearrange();
        drill
    }

    fn hoard(&self) -> Hoard {
        Hoard::connect(&self.site.cluster().profile_file())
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

/// Creates the `nth` key for archives, and returns its file.
fn new_backup_key(program: &Path, folder: &Path, nth: usize) -> String {
    let file = folder.join(format!("backup-{nth}.key")).display().to_string();
    let _ = cli::run(Command::new(program).args(["admin", "backup", "keygen", &file])).expect(0);
    file
}

fn world_of_last_release() -> String {
    let level = FeatureLevel::NEWEST.0 - 1;
    must(fs::read_to_string(format!("{}/releases/{level}/world.toml", env!("CARGO_MANIFEST_DIR"))))
}

//! What `icefarm node` and `icefarm gateway` share: logging, reloading, and exit statuses.

use crate::output::log::{self, LogArgs};
use crate::output::{Exit, Failure, stdout, streams};
use crate::runtime;
use node::NodeError;
use settings::{ConfigError, LiveSettings, ReloadableSettings, ServingConfig, Threads};
use std::cell::Cell;
use std::fs;
use std::io::IsTerminal;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::signal::unix::{Signal, SignalKind};
use tokio::sync::watch;
use tracing_appender::rolling::{RollingFileAppender, Rotation};
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Registry, reload};

/// The number of daily log files that are kept.
const LOGS_KEPT: usize = 7;
/// How often `--watch-config` reads the files.
const WATCH_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, clap::Args)]
pub struct DaemonArgs {
    /// Read and check all files as a start would, and start nothing
    #[arg(long)]
    pub check: bool,
    /// Write the log to files in DIR, one per day, kept for a week (default: to stderr)
    #[arg(long, value_name = "DIR")]
    pub log_dir: Option<PathBuf>,
    /// How much to log: error, warn, info, debug or trace
    #[arg(long, value_name = "LEVEL", default_value = "info", env = "ICEFARM_LOG")]
    pub log: LevelFilter,
    #[command(flatten)]
    pub logging: LogArgs,
    /// End with status 7 instead of 6 after a fault that another start may mend, such as a port in use
    #[arg(long, env = "ICEFARM_SUPERVISED", value_parser = clap::builder::BoolishValueParser::new())]
    pub supervised: bool,
    /// Reload the configuration whenever it changes, as on SIGHUP
    #[arg(long)]
    pub watch_config: bool,
    /// Stop when stdin is closed (so that the process does not outlive the `up` that started it)
    #[arg(long, hide = true)]
    pub until_stdin_closes: bool,
}

/// Converts an error, and notes whether a restart could help.
pub type ToFailure<'a> = &'a dyn Fn(&NodeError) -> Failure;

/// Reads the reloadable settings from a configuration.
pub type Load = fn(&Path) -> Result<ServingConfig, ConfigError>;

impl DaemonArgs {
    /// Runs `serve`, and gives its failure the status that a supervisor expects.
    pub fn supervise(&self, serve: &dyn Fn(ToFailure<'_>) -> Result<(), Failure>) -> Result<(), Failure> {
        let is_permanent = Cell::new(false);
        let to_failure = |error: &NodeError| {
            is_permanent.set(error.is_permanent());
            to_failure(error)
        };
        serve(&to_failure).map_err(|mut failure| {
            if self.log_dir.is_some() {
                tracing::error!("{failure}");
            }
            if self.supervised && failure.status == Exit::Machine && !is_permanent.get() {
                failure.status = Exit::Temporary;
            }
            failure
        })
    }

    /// The names of the log files begin with `prefix`.
    pub fn start_logging(&self, prefix: &str) -> Result<LogLevel, Failure> {
        log::name_process(prefix);
        self.logging.detach()?;
        let (filter, handle) = reload::Layer::new(self.log);
        let level = LogLevel { from_args: self.log, set: handle };
        let registry = tracing_subscriber::registry().with(filter);
        let Some(dir) = &self.log_dir else {
            registry.with(log::layer(streams::stderr, std::io::stderr().is_terminal())).init();
            return Ok(level);
        };
        let unusable = |error: String| Failure::machine(format!("cannot log to {}: {error}", dir.display()));
        fs::create_dir_all(dir).map_err(|error| unusable(error.to_string()))?;
        let files = RollingFileAppender::builder()
            .rotation(Rotation::DAILY)
            .filename_prefix(prefix)
            .filename_suffix("log")
            .max_log_files(LOGS_KEPT)
            .build(dir)
            .map_err(|error| unusable(error.to_string()))?;
        let files = streams::detach_files(files, log::gap_notice).map_err(|error| unusable(error.to_string()))?;
        registry.with(log::layer(move || files.clone(), false)).init();
        Ok(level)
    }

    /// Reloads the configuration on SIGHUP, and with `--watch-config` when it changes. Other settings than these wait for a restart.
    pub fn start_reloading(
        &self,
        path: &Path,
        config: &ServingConfig,
        level: LogLevel,
        load: Load,
    ) -> Result<LiveSettings, Failure> {
        level.apply(&config.live);
        let hangup = runtime::signal(SignalKind::hangup())?;

        let live = LiveSettings::start(config);
        tokio::spawn(level.follow(live.current().clone()));
        let reloader = Reloader { path: path.to_owned(), load, live: live.clone(), last: Ok(config.clone()) };
        tokio::spawn(reloader.run(hangup, self.watch_config));
        Ok(live)
    }
}

/// Reports the result of `--check`.
pub fn report_check(config: &Path, checked: Result<(), NodeError>, as_json: bool) -> Result<(), Failure> {
    checked.map_err(|error| to_failure(&error))?;
    if as_json {
        return stdout::json(&serde_json::json!({ "outcome": "valid" }));
    }
    stdout::text(&format!("{} and the files that belong to it are valid\n", config.display()))
}

pub fn parse_threads(text: &str) -> Result<NonZeroUsize, String> {
    let count = text.trim().parse::<NonZeroUsize>().ok().filter(|count| count.get() <= Threads::MAX);
    count.ok_or_else(|| format!("expected a number of threads from 1 to {}", Threads::MAX))
}

pub struct LogLevel {
    from_args: LevelFilter,
    set: reload::Handle<LevelFilter, Registry>,
}

impl LogLevel {
    /// Applies the level of the settings, or else the one from the command line.
    fn apply(&self, settings: &ReloadableSettings) {
        let level = settings.log.as_ref().and_then(|level| level.parse().ok()).unwrap_or(self.from_args);
        // An error means that logging has already ended.
        let _ = self.set.reload(level);
    }

    async fn follow(self, mut settings: watch::Receiver<ReloadableSettings>) {
        while settings.changed().await.is_ok() {
            self.apply(&settings.borrow_and_update());
        }
    }
}

/// Reads the files again.
struct Reloader {
    path: PathBuf,
    load: Load,
    live: LiveSettings,
    /// What was last applied or reported.
    last: Result<ServingConfig, String>,
}

impl Reloader {
    async fn run(mut self, mut hangup: Signal, watches: bool) {
        let mut previous = self.last.clone();
        loop {
            let is_hangup = tokio::select! {
                Some(()) = hangup.recv() => true,
                () = tokio::time::sleep(WATCH_INTERVAL), if watches => false,
                else => return,
            };

            // This thread also runs the node's turns, which must not wait for a file.
            let (path, load) = (self.path.clone(), self.load);
            let Ok(loaded) = tokio::task::spawn_blocking(move || load(&path)).await else { return };
            let loaded = loaded.map_err(|error| error.to_string());

            // A file that is being replaced may be empty or missing for a moment, which would mean the defaults.
            let is_stable = std::mem::replace(&mut previous, loaded.clone()) == loaded;
            if is_hangup || is_stable && loaded != self.last {
                self.last = loaded;
                self.apply(if is_hangup { "SIGHUP" } else { "changed files" });
            }
        }
    }

    fn apply(&self, cause: &str) {
        match &self.last {
            Ok(_) => tracing::info!("{cause}: certificates, limits, proxies and log level now follow the files"),
            Err(error) => tracing::error!(%error, "{cause}: nothing was changed"),
        }
        self.live.reload(self.last.clone());
    }
}

fn to_failure(error: &NodeError) -> Failure {
    let status = match error {
        NodeError::Config(_) => Exit::Usage,
        NodeError::Thread(_) => Exit::Bug,
        _ => Exit::Machine,
    };
    Failure::new(status, error.to_string())
}

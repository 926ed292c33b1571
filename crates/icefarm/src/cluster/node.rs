//! `icefarm node`: runs one node in the foreground.

use super::files::REMOVED;
use crate::args::parse_listen;
use crate::output::{Exit, Failure};
use crate::runtime;
use node::config::Threads;
use node::{Node, NodeConfig, NodeError};
use std::cell::Cell;
use std::fs::{self, File};
use std::io::{IsTerminal, Write};
use std::net::SocketAddr;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tokio::signal::unix::SignalKind;
use tokio::sync::watch;
use tokio::time::sleep;
use tracing_appender::rolling::{RollingFileAppender, Rotation};
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Registry, fmt, reload};

/// The number of daily log files that are kept.
const LOGS_KEPT: usize = 7;
/// A node that restarts in the same process finds its ports in use until its last connections have closed.
const PORT_RELEASE_TIMEOUT: Duration = Duration::from_secs(10);
const PORT_RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// `icefarm node`.
#[derive(Clone, Debug, clap::Args)]
pub struct NodeArgs {
    /// The node's configuration, as `icefarm up` and `icefarm cluster init` write it
    #[arg(long, value_name = "FILE")]
    pub config: PathBuf,
    /// Listen for nodes and clients here, if others use a different address: behind NAT, in a container
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_listen)]
    pub listen: Option<SocketAddr>,
    /// Listen for HTTP here, if others use a different address
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_listen)]
    pub listen_http: Option<SocketAddr>,
    /// Serve HTTP and WebSockets on N threads [default: as in the configuration, or one per core]
    #[arg(long, value_name = "N", env = "ICEFARM_GATEWAY_THREADS", value_parser = parse_threads)]
    pub gateway_threads: Option<NonZeroUsize>,
    /// Apply commands and encode checkpoints on N threads [default: as in the configuration, or one per core]
    #[arg(long, value_name = "N", env = "ICEFARM_WORKERS", value_parser = parse_threads)]
    pub workers: Option<NonZeroUsize>,
    /// Write the log to files in DIR, one per day, kept for a week (default: to stderr)
    #[arg(long, value_name = "DIR")]
    pub log_dir: Option<PathBuf>,
    /// How much to log: error, warn, info, debug or trace
    #[arg(long, value_name = "LEVEL", default_value = "info", env = "ICEFARM_LOG")]
    pub log: LevelFilter,
    /// End with status 7 instead of 6 after a fault that another start may mend, such as a port in use
    #[arg(long, env = "ICEFARM_SUPERVISED", value_parser = clap::builder::BoolishValueParser::new())]
    pub supervised: bool,
    /// Stop when stdin is closed (so that a node does not outlive the `up` that started it)
    #[arg(long, hide = true)]
    pub until_stdin_closes: bool,
}

fn parse_threads(text: &str) -> Result<NonZeroUsize, String> {
    let count = text.trim().parse::<NonZeroUsize>().ok().filter(|count| count.get() <= Threads::MAX);
    count.ok_or_else(|| format!("expected a number of threads from 1 to {}", Threads::MAX))
}

/// Runs the node until it is told to stop (SIGTERM, Ctrl-C), or must not go on.
pub fn run(args: &NodeArgs) -> Result<(), Failure> {
    let is_permanent = Cell::new(false);
    let to_failure = |error: &NodeError| {
        is_permanent.set(error.is_permanent());
        to_failure(error)
    };
    serve(args, &to_failure).map_err(|mut failure| {
        if args.supervised && failure.status == Exit::Machine && !is_permanent.get() {
            failure.status = Exit::Temporary;
        }
        failure
    })
}

fn serve(args: &NodeArgs, to_failure: &dyn Fn(&NodeError) -> Failure) -> Result<(), Failure> {
    let level = start_logging(args)?;
    let mut config = NodeConfig::load(&args.config).map_err(|error| to_failure(&error.into()))?;
    let level = LogLevel { from_args: args.log, set: level };
    level.apply(&config);
    config.listen = args.listen.unwrap_or(config.listen);
    config.listen_http = args.listen_http.unwrap_or(config.listen_http);
    config.gateway_threads = args.gateway_threads.unwrap_or(config.gateway_threads);
    config.workers = args.workers.unwrap_or(config.workers);
    let name = config.node;
    // This thread runs the turns and QUIC; the workers, the gateway and the two stores have threads of their own.
    let result = runtime::block_on(async {
        let mut stop = std::pin::pin!(runtime::stop_signal(args.until_stdin_closes)?);
        let live = reload_on_sighup(&args.config, &config, level)?;
        let mut ended: Option<Instant> = None;
        loop {
            let node = match Node::open(config.clone(), live.clone()).await {
                Err(error) if error.is_port_in_use() && ended.is_some_and(|at| at.elapsed() < PORT_RELEASE_TIMEOUT) => {
                    sleep(PORT_RETRY_INTERVAL).await;
                    continue;
                }
                opened => opened.map_err(|error| to_failure(&error))?,
            };
            // Not earlier: now the node holds its data directory, so no other process is running the same node.
            let _pid = PidFile::write(&args.config)?;
            if args.log_dir.is_none() {
                eprintln!("{name} is running; Ctrl-C stops it");
            }
            match Box::pin(node.run(stop.as_mut())).await {
                Err(error @ NodeError::RolledBack { .. }) => tracing::error!("{error}"),
                // Normal for a node that joins an existing cluster.
                Err(error @ NodeError::FoundingMismatch { .. }) => tracing::info!("{error}"),
                ended => {
                    if matches!(ended, Err(NodeError::Removed { .. })) {
                        // The error says it too, so it does not matter if this cannot be written.
                        let _ = File::create(args.config.with_file_name(REMOVED));
                    }
                    return ended.map_err(|error| to_failure(&error));
                }
            }
            ended = Some(Instant::now());
        }
    });
    if let Err(failure) = &result
        && args.log_dir.is_some()
    {
        tracing::error!("{failure}");
    }
    result
}

struct LogLevel {
    from_args: LevelFilter,
    set: reload::Handle<LevelFilter, Registry>,
}

impl LogLevel {
    /// Applies the level in `live.toml`, or else the one from the command line.
    fn apply(&self, config: &NodeConfig) {
        let level = config.public.log.as_ref().and_then(|level| level.parse().ok()).unwrap_or(self.from_args);
        // An error means that logging has already ended.
        let _ = self.set.reload(level);
    }
}

/// Reloads the configuration on SIGHUP. Settings that cannot change at run time wait for a restart.
fn reload_on_sighup(
    path: &Path,
    config: &NodeConfig,
    level: LogLevel,
) -> Result<watch::Receiver<node::ReloadableSettings>, Failure> {
    let mut hangup = runtime::signal(SignalKind::hangup())?;
    let (live, receiver) = watch::channel(config.public.live.clone());
    let speaks_https = config.public.live.certificate.is_some();
    let path = path.to_owned();
    tokio::spawn(async move {
        while hangup.recv().await.is_some() {
            match NodeConfig::load(&path) {
                Ok(config) => {
                    level.apply(&config);
                    if config.public.live.certificate.is_some() != speaks_https {
                        let (now, then) = if speaks_https { ("HTTPS", "HTTP") } else { ("HTTP", "HTTPS") };
                        tracing::warn!(
                            "SIGHUP: the public address goes on with {now}: {then} needs a restart of this node"
                        );
                    }
                    live.send_replace(config.public.live);
                    tracing::info!("SIGHUP: certificates, limits, proxies and log level now follow the files");
                }
                Err(error) => tracing::error!(%error, "SIGHUP: nothing was changed"),
            }
        }
    });
    Ok(receiver)
}

fn start_logging(args: &NodeArgs) -> Result<reload::Handle<LevelFilter, Registry>, Failure> {
    let (filter, handle) = reload::Layer::new(args.log);
    let (registry, lines) = (tracing_subscriber::registry().with(filter), fmt::layer().with_target(false));
    let Some(dir) = &args.log_dir else {
        registry.with(lines.with_ansi(std::io::stderr().is_terminal()).with_writer(std::io::stderr)).init();
        return Ok(handle);
    };
    let unusable = |error: String| Failure::machine(format!("cannot log to {}: {error}", dir.display()));
    fs::create_dir_all(dir).map_err(|error| unusable(error.to_string()))?;
    let files = RollingFileAppender::builder()
        .rotation(Rotation::DAILY)
        .filename_prefix("node")
        .filename_suffix("log")
        .max_log_files(LOGS_KEPT)
        .build(dir)
        .map_err(|error| unusable(error.to_string()))?;
    registry.with(lines.with_ansi(false).with_writer(std::sync::Mutex::new(files))).init();
    Ok(handle)
}

/// `pid` beside the configuration, as long as the node runs.
struct PidFile {
    path: PathBuf,
}

impl PidFile {
    fn write(config: &Path) -> Result<Self, Failure> {
        let path = config.with_file_name("pid");
        let pid = format!("{}\n", std::process::id());
        // Overwrite the file of a killed process and do not delete it first: on a full disk there may be no other space.
        let written = File::options().write(true).create(true).truncate(false).open(&path).and_then(|mut file| {
            file.write_all(pid.as_bytes())?;
            file.set_len(pid.len() as u64)
        });
        written.map_err(|error| Failure::io("write", &path, &error))?;
        Ok(Self { path })
    }
}

impl Drop for PidFile {
    fn drop(&mut self) {
        let ours = fs::read_to_string(&self.path).is_ok_and(|text| text.trim() == std::process::id().to_string());
        if ours {
            let _ = fs::remove_file(&self.path);
        }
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

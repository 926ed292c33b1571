//! `icefarm node`: runs one node in the foreground.

use super::daemon::{DaemonArgs, ToFailure, parse_threads, report_check};
use super::files::REMOVED;
use crate::args::{parse_listen, parse_time};
use crate::output::{Failure, log};
use crate::runtime;
use node::{Node, NodeError};
use settings::NodeConfig;
use std::fs::{self, File};
use std::io::ErrorKind::{PermissionDenied, QuotaExceeded, ReadOnlyFilesystem, StorageFull};
use std::io::Write;
use std::net::{SocketAddr, UdpSocket};
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tokio::time::sleep;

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
    /// Serve HTTP and WebSockets on N threads [default: as in the configuration, or all cores but one]
    #[arg(long, value_name = "N", env = "ICEFARM_GATEWAY_THREADS", value_parser = parse_threads)]
    pub gateway_threads: Option<NonZeroUsize>,
    /// Apply commands and encode checkpoints on N threads [default: as in the configuration, or one per core]
    #[arg(long, value_name = "N", env = "ICEFARM_WORKERS", value_parser = parse_threads)]
    pub workers: Option<NonZeroUsize>,
    /// Keep the data in DIR [default: as in the configuration]
    #[arg(long, value_name = "DIR")]
    pub data: Option<PathBuf>,
    /// The node's zone, unless NAME is empty [default: as in the configuration]
    #[arg(long, value_name = "NAME", env = "ICEFARM_ZONE")]
    pub zone: Option<String>,
    /// The node's machine, unless NAME is empty [default: as in the configuration]
    #[arg(long, value_name = "NAME", env = "ICEFARM_MACHINE", value_parser = placement::labels::machine_name)]
    pub machine: Option<String>,
    /// Found no world until `icefarm cluster found` permits it. Use it wherever the configuration is read-only, as in containers
    #[arg(long)]
    pub await_founding: bool,
    /// After SIGTERM, go on serving for up to TIME, until `admin ok-to-stop` would agree
    #[arg(long, value_name = "TIME", env = "ICEFARM_AWAIT_OK_TO_STOP", value_parser = parse_time)]
    pub await_ok_to_stop: Option<Duration>,
    #[command(flatten)]
    pub daemon: DaemonArgs,
}

/// Runs the node until it is told to stop (SIGTERM, Ctrl-C), or must not go on.
pub fn run(args: &NodeArgs, as_json: bool) -> Result<(), Failure> {
    if args.daemon.check {
        let checked =
            NodeConfig::load(&args.config).map_err(NodeError::from).and_then(|config| node::check_node(&config));
        return report_check(&args.config, checked, as_json);
    }
    args.daemon.supervise(&|to_failure| serve(args, to_failure))
}

fn serve(args: &NodeArgs, to_failure: ToFailure<'_>) -> Result<(), Failure> {
    let level = args.daemon.start_logging("node")?;
    let mut config = NodeConfig::load(&args.config).map_err(|error| to_failure(&error.into()))?;
    log::name_process(&config.node.to_string());
    config.listen = args.listen.unwrap_or(config.listen);
    config.listen_http = args.listen_http.unwrap_or(config.listen_http);
    config.gateway_threads = args.gateway_threads.unwrap_or(config.gateway_threads);
    config.workers = args.workers.unwrap_or(config.workers);
    config.data = args.data.clone().unwrap_or(config.data);
    config.machine = args.machine.clone().filter(|name| !name.is_empty()).unwrap_or(config.machine);
    config.awaits_founding = args.await_founding;
    config.stop_wait = args.await_ok_to_stop.unwrap_or_default();
    if let Some(zone) = args.zone.as_deref().map(str::trim).filter(|zone| !zone.is_empty()) {
        zone.clone_into(&mut config.zone);
    }

    let others = config.nodes().iter().filter(|(node, _)| *node != config.node);
    let places = others.map(|(_, row)| (row.region.as_str(), row.zone.trim()));
    for problem in placement::labels::problems(places.chain([(config.region.as_str(), config.zone.as_str())])) {
        tracing::warn!("{problem}");
    }

    let name = config.node;
    // This thread runs the turns and QUIC; the workers, the gateway and the two stores have threads of their own.
    runtime::block_on(async {
        let mut stop = std::pin::pin!(runtime::stop_signal(args.daemon.until_stdin_closes)?);
        let live = args
            .daemon
            .start_reloading(&args.config, &config.public, level, |path| Ok(NodeConfig::load(path)?.public))?;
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
            if args.daemon.log_dir.is_none() {
                log::print(tracing::Level::INFO, format_args!("{name} is running; Ctrl-C stops it"));
            }

            let (permitted, mut is_permitted) = (node.founding_permitted(), false);
            let until = async {
                tokio::select! {
                    () = stop.as_mut() => {}
                    () = permitted => is_permitted = true,
                }
            };
            match node.run(Box::pin(until)).await {
                Ok(()) if is_permitted => {}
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

            await_release(config.listen).await;
            ended = Some(Instant::now());
        }
    })
}

/// Waits until the last connections have let go of the QUIC port. They cannot while a recovery blocks this thread, so an attempt to open
/// the node would use up the time and then fail.
async fn await_release(listen: SocketAddr) {
    let begun = Instant::now();
    while UdpSocket::bind(listen).is_err() && begun.elapsed() < PORT_RELEASE_TIMEOUT {
        sleep(PORT_RETRY_INTERVAL).await;
    }
}

/// `pid` beside the configuration, as long as the node runs. A read-only configuration gets none, nor does one on a full disk.
struct PidFile {
    path: PathBuf,
}

impl PidFile {
    fn write(config: &Path) -> Result<Option<Self>, Failure> {
        let path = config.with_file_name("pid");
        let pid = format!("{}\n", std::process::id());
        // Overwrite the file of a killed process and do not delete it first: on a full disk there may be no other space.
        let written = File::options().write(true).create(true).truncate(false).open(&path).and_then(|mut file| {
            file.write_all(pid.as_bytes())?;
            file.set_len(pid.len() as u64)
        });

        match written {
            Ok(()) => Ok(Some(Self { path })),
            Err(error)
                if matches!(error.kind(), ReadOnlyFilesystem | PermissionDenied | StorageFull | QuotaExceeded) =>
            {
                tracing::info!("{} is not written: {error}", path.display());
                Ok(None)
            }
            Err(error) => Err(Failure::io("write", &path, &error)),
        }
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

//! `icefarm gateway`: runs one standalone gateway in the foreground.

use super::daemon::{DaemonArgs, ToFailure, parse_threads, report_check};
use crate::args::{parse_http, parse_listen};
use crate::output::{Failure, log};
use crate::runtime;
use node::{NodeError, StandaloneGateway};
use settings::GatewayConfig;
use std::net::SocketAddr;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use transport::Address;

/// `icefarm gateway`.
#[derive(Clone, Debug, clap::Args)]
#[command(after_help = "\
It writes no file, so any number can start from one configuration. SIGTERM hands its players over to the other gateways.

Example:
  icefarm cluster add-gateway farm --http 10.0.1.1:8080
  icefarm gateway --config farm/g1/gateway.toml
  icefarm gateway --config farm/g1/gateway.toml --http 10.0.1.2:8080     # on another machine")]
pub struct GatewayArgs {
    /// The gateway's configuration, as `icefarm cluster add-gateway` writes it
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// The address at which players find it; port 0 picks a free one [default: as in the configuration]
    #[arg(long, value_name = "HOST:PORT", env = "ICEFARM_GATEWAY_HTTP", value_parser = parse_http)]
    http: Option<Address>,
    /// Listen here, if players use a different address: behind NAT, in a container
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_listen)]
    listen_http: Option<SocketAddr>,
    /// Serve on N threads [default: as in the configuration, or one per core]
    #[arg(long, value_name = "N", env = "ICEFARM_GATEWAY_THREADS", value_parser = parse_threads)]
    gateway_threads: Option<NonZeroUsize>,
    #[command(flatten)]
    daemon: DaemonArgs,
}

pub fn run(args: &GatewayArgs, as_json: bool) -> Result<(), Failure> {
    if args.daemon.check {
        let checked =
            GatewayConfig::load(&args.config).map_err(NodeError::from).and_then(|config| node::check_gateway(&config));
        return report_check(&args.config, checked, as_json);
    }
    args.daemon.supervise(&|to_failure| serve(args, to_failure))
}

fn serve(args: &GatewayArgs, to_failure: ToFailure<'_>) -> Result<(), Failure> {
    let level = args.daemon.start_logging("gateway")?;
    let mut config = GatewayConfig::load(&args.config).map_err(|error| to_failure(&error.into()))?;
    config.http = args.http.clone().unwrap_or(config.http);
    config.listen_http = args.listen_http.unwrap_or_else(|| config.http.listen());
    config.threads = args.gateway_threads.unwrap_or(config.threads);

    runtime::block_on(async {
        let stop = runtime::stop_signal(args.daemon.until_stdin_closes)?;
        let live = args
            .daemon
            .start_reloading(&args.config, &config.public, level, |path| Ok(GatewayConfig::load(path)?.public))?;
        let gateway = StandaloneGateway::start(config, live).map_err(|error| to_failure(&error))?;
        if args.daemon.log_dir.is_none() {
            log::print(
                tracing::Level::INFO,
                format_args!("the gateway is running at {}; Ctrl-C stops it", gateway.http()),
            );
        }
        gateway.run(stop).await.map_err(|error| to_failure(&error))
    })
}

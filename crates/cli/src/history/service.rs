//! `icefarm history`: runs the history service in the foreground.

use crate::args::parse_time;
use crate::output::log::{self, LogArgs};
use crate::output::{Exit, Failure};
use crate::runtime;
use crate::session::Session;
use history::{DatabaseFault, Error, RetentionChoice};
use history_postgres::DatabaseUrl;
use history_server::{Config, ServiceError};
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Duration;

#[derive(Clone, Debug, clap::Args)]
#[command(after_help = "\
Run one for each cluster, or any number with the same --database.
The profile needs an operator's token, or one from `icefarm cluster token --backup`.
DIR/webhooks.toml lists the webhooks; changes to it take effect within seconds.

Example:
  icefarm history --data /var/lib/icefarm/history")]
pub struct ServiceArgs {
    /// Where webhooks.toml is and, without --database, the events and a copy of the world
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// Read the webhooks from FILE, which may be read-only [default: DIR/webhooks.toml]
    #[arg(long, value_name = "FILE")]
    webhooks: Option<PathBuf>,
    /// Keep the history in this database, as in `postgres://USER@HOST/NAME`; a feed in DIR moves there. PGPASSWORD and libpq's other variables apply
    #[arg(long, value_name = "URL", env = "ICEFARM_DATABASE", hide_env_values = true)]
    database: Option<String>,
    /// The threads that replay the shards [default: one for each core]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1_024))]
    threads: Option<u16>,
    /// Drop events once the service has run for this time since [default: as last given, or 30d]
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    keep: Option<Duration>,
    /// Drop the oldest events beyond this number [default: as last given, or 100000000]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    keep_events: Option<u64>,
    #[command(flatten)]
    pub logging: LogArgs,
    /// Stop when stdin is closed (so that the service does not outlive the `up` that started it)
    #[arg(long, hide = true)]
    until_stdin_closes: bool,
}

pub async fn run(session: &Session<'_>, args: &ServiceArgs) -> Result<(), Failure> {
    log::start();

    // An error of clap's would quote the URL with its password.
    let url = args
        .database
        .as_deref()
        .map(DatabaseUrl::with_environment)
        .transpose()
        .map_err(|why| Failure::usage(format!("--database: {why}")))?;

    // Not earlier: the URL's default user may come from a directory server, and SIGTERM must end a process that waits for it.
    let stop = runtime::stop_signal(args.until_stdin_closes)?;

    let config = Config {
        cluster: session.cluster,
        data: args.data.clone(),
        webhooks: args.webhooks.clone(),
        database: url,
        threads: args.threads.and_then(|count| NonZeroUsize::new(count.into())),
        retention: RetentionChoice::new(args.keep, args.keep_events),
    };
    history_server::run(&session.client, config, Box::pin(stop)).await.map_err(|error| failure(&error))
}

fn failure(error: &ServiceError) -> Failure {
    match error {
        ServiceError::Imported(_) => Failure::usage(error).hint("name the database with --database"),
        ServiceError::WebhookFile { .. } => Failure::usage(error),
        ServiceError::Rival { .. } => Failure::machine(error).hint("stop that one first"),
        ServiceError::InFiles { error: Error::OtherCluster, .. } => {
            Failure::usage(error).hint("name another directory with --data")
        }
        ServiceError::InFiles { error: cause, .. } | ServiceError::InDatabase(cause) => match cause {
            Error::OtherCluster => Failure::usage(error).hint("name an empty database"),
            Error::Database(cause) if cause.fault == DatabaseFault::Misconfigured => {
                Failure::usage(cause).hint("docs/database.md says what the service needs")
            }
            Error::Follow(archive::Error::NotAllowed(reason)) => Failure::new(Exit::NotAllowed, reason),
            _ => Failure::machine(error),
        },
        ServiceError::Io { .. } | ServiceError::Threads(_) | ServiceError::InUse(_) | ServiceError::Webhooks(_) => {
            Failure::machine(error)
        }
    }
}

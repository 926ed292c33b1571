//! `icefarm admin backup`, `restore` and `recover`. The crates `archive` and `archive-io` do the work; these modules give them a
//! scratch file, and present the results.
//!
//! | module | contents |
//! |---|---|
//! | `present` | times, steps and errors, as text or JSON |
//! | `keys` | the option `--key-file`, and `backup keygen` |
//! | `scratch` | a world in a temporary file |
//! | `destination` | the directory that a restore fills |
//! | `reapplied` | the bans and deletions that a restore applies again |
//! | `lost_nodes` | the nodes that `recover --lost` means |
//! | `create` | `backup create` |
//! | `inspect` | `backup list`, `verify` and `prune` |
//! | `restore`, `recover` | the verbs of these names |

mod create;
mod destination;
mod inspect;
mod keys;
mod lost_nodes;
mod present;
mod reapplied;
pub mod recover;
pub mod restore;
mod scratch;

pub use recover::RecoverArgs;
pub use restore::RestoreArgs;

use crate::args::{Globals, parse_time};
use crate::output::Failure;
use crate::output::log::{self, LogArgs};
use crate::runtime::block_on;
use api_json::times::parse_moment;
use archive_io::Target;
use clap::Subcommand;
use keys::KeyArgs;
use std::path::PathBuf;
use std::time::Duration;
use world::Millis;

/// The subcommands of `admin backup`.
#[derive(Clone, Debug, Subcommand)]
pub enum BackupVerb {
    /// Add a restore point to an archive, while players go on; only what has changed is uploaded
    #[command(after_help = "\
Examples:
  icefarm admin backup create /mnt/backups/farm --key-file backup.key
  icefarm admin backup create s3://backups/farm --key-file backup.key --follow

`icefarm admin backup keygen backup.key` makes a key. Without one, whoever can read the archive can read all that players have written.
S3 needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and AWS_REGION or AWS_ENDPOINT_URL.")]
    Create {
        /// A directory, or `s3://BUCKET/PREFIX`
        target: Target,
        #[command(flatten)]
        keys: KeyArgs,
        /// Go on, and add a restore point at every --interval
        #[arg(long)]
        follow: bool,
        /// The time between two restore points. Each is one file, unless nothing has changed
        #[arg(long, value_name = "TIME", default_value = "1s", value_parser = parse_interval, requires = "follow")]
        interval: Duration,
        #[command(flatten)]
        logging: LogArgs,
    },
    /// Write a new key for archives, in the format of age, to a file that does not exist yet
    Keygen {
        /// The file
        file: PathBuf,
    },
    /// Show the times that an archive can be restored to
    List {
        /// A directory, or `s3://BUCKET/PREFIX`
        target: Target,
        #[command(flatten)]
        keys: KeyArgs,
    },
    /// Check every file of an archive, restore its last point into a scratch file, and audit owners and acorns
    Verify {
        /// A directory, or `s3://BUCKET/PREFIX`
        target: Target,
        #[command(flatten)]
        keys: KeyArgs,
        /// Restore the last point before this time instead, for example 2026-12-24T18:00:00Z
        #[arg(long, value_name = "TIME", value_parser = parse_moment)]
        at: Option<Millis>,
        /// Where to put the scratch file, which is as large as the world [default: the temporary directory]
        #[arg(long, value_name = "DIR")]
        scratch: Option<PathBuf>,
    },
    /// Delete what no recent restore point needs; the last point always stays
    #[command(after_help = "Example:\n  icefarm admin backup prune s3://backups/farm --key-file backup.key --keep 7d")]
    Prune {
        /// A directory, or `s3://BUCKET/PREFIX`
        target: Target,
        #[command(flatten)]
        keys: KeyArgs,
        /// How far back the archive must still reach, for example 7d or 12h
        #[arg(long, value_name = "TIME", value_parser = parse_keep)]
        keep: Duration,
    },
}

/// Other times may be bare seconds, but `--keep 7` probably means days.
fn parse_keep(text: &str) -> Result<Duration, &'static str> {
    let has_unit = text.trim().ends_with(char::is_alphabetic);
    parse_time(text).ok().filter(|_| has_unit).ok_or("write a time with its unit, such as 7d or 12h")
}

fn parse_interval(text: &str) -> Result<Duration, &'static str> {
    let allowed = Duration::from_secs(1)..=Duration::from_hours(1);
    parse_time(text).ok().filter(|interval| allowed.contains(interval)).ok_or("write a time from 1s to 1h")
}

pub fn run(globals: &Globals, verb: &BackupVerb) -> Result<(), Failure> {
    match verb {
        BackupVerb::Create { target, keys, follow, interval, logging } => {
            log::name_process("archiver");
            logging.choose_format();
            if *follow {
                log::detach()?;
            }
            log::start_if_json();
            create::run(globals, target, keys.read()?, follow.then_some(*interval))
        }
        BackupVerb::Keygen { file } => keys::generate(globals, file),
        BackupVerb::List { target, keys } => block_on(inspect::list(globals, target, keys)),
        BackupVerb::Verify { target, keys, at, scratch } => {
            block_on(inspect::verify(globals, target, keys, *at, scratch.as_deref()))
        }
        BackupVerb::Prune { target, keys, keep } => block_on(inspect::prune(globals, target, keys, *keep)),
    }
}

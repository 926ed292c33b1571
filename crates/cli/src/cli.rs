//! The tree of subcommands. Each folder declares the arguments of its own.

use crate::admin::AdminVerb;
use crate::args::{DEFAULT_PROFILE, Globals};
use crate::cluster::{ClusterVerb, gateway::GatewayArgs, node::NodeArgs, up::UpArgs, wan::WanVerb};
use crate::history::HistoryVerb;
use crate::lab::LabArgs;
use crate::output::log::FORMAT_VARIABLE;
use crate::play::PlayVerb;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// Ice Age Farmland: claim and farm fields in one shared world, and run the cluster that keeps it.
#[derive(Clone, Debug, Parser)]
#[command(
    name = "icefarm",
    version,
    propagate_version = true,
    after_help = "\
First steps:
  icefarm up                                    # start a cluster on this machine
  icefarm view 694200,481610                    # look at the land (from another terminal)
  icefarm claim 694220,481620 --as scrat        # take a field
  icefarm plant 694220,481620 lichen --as scrat # `icefarm rules` lists crops, characters, buildings
  icefarm admin status                          # see how the cluster is doing

Exit status: 0 done; 1 a bug; 2 wrong usage; 3 rejected by the game's rules; 4 not available; 5 not allowed;
6 a problem on this machine (port, data, disk)."
)]
pub struct Cli {
    /// Options of every subcommand.
    #[command(flatten)]
    pub globals: Globals,
    /// What to do.
    #[command(subcommand)]
    pub verb: Verb,
}

/// The value of a bare `--cluster`, which `admin verify` allows. No real argument can have this value.
const NO_PROFILE: &str = "--cluster";

/// What to do.
#[derive(Clone, Debug, Subcommand)]
pub enum Verb {
    /// Start a cluster on this machine, each node in its own process
    Up(UpArgs),
    /// Run one node in the foreground
    Node(NodeArgs),
    /// Serve the page, HTTP and WebSockets without a replica, in the foreground
    Gateway(GatewayArgs),
    /// Create the files for a cluster on several machines
    #[command(subcommand)]
    Cluster(ClusterVerb),
    #[command(flatten)]
    Play(PlayVerb),
    #[command(flatten)]
    History(HistoryVerb),
    /// Inspect and manage a cluster
    #[command(subcommand)]
    Admin(AdminVerb),
    /// Cut, slow and heal the lines between the regions of a cluster of `icefarm up --regions`
    #[command(subcommand)]
    Wan(WanVerb),
    /// Compare Paxos, Raft, two-phase commit, PBFT and other protocols under the same faults
    Lab(LabArgs),
    /// Print a completion script for a shell
    #[command(after_help = "Example:\n  source <(icefarm completions bash)")]
    Completions {
        /// Which shell
        shell: clap_complete::Shell,
    },
    /// Write the manual pages, one for each verb, into a folder
    #[command(after_help = "Example:\n  icefarm man man1 && man ./man1/icefarm-claim.1")]
    Man {
        /// The folder; it is created if it does not exist
        folder: PathBuf,
    },
}

impl Cli {
    /// Parses a command line, including the program's name.
    pub fn from_args<I, T>(args: I) -> Result<Self, clap::Error>
    where
        I: IntoIterator<Item = T>,
        T: Into<OsString> + Clone,
    {
        let matches = command().try_get_matches_from(args).map_err(explain_negative_number)?;
        let mut cli = Self::from_arg_matches(&matches)?;
        if cli.globals.cluster == Path::new(NO_PROFILE) {
            cli.globals.cluster =
                std::env::var_os("ICEFARM_CLUSTER").map_or_else(|| DEFAULT_PROFILE.into(), PathBuf::from);
        }
        Ok(cli)
    }
}

/// Whether a command line that cannot be parsed is that of a process with a JSON log.
pub fn asks_for_json_log(words: &[String]) -> bool {
    let root = command();
    let verb = words.iter().fold(&root, |verb, word| verb.find_subcommand(word).unwrap_or(verb));
    let has_log = verb.get_arguments().any(|arg| arg.get_id() == "log_format");

    let typed = words.iter().flat_map(|word| word.splitn(2, '=')).skip_while(|word| *word != "--log-format").nth(1);
    let inherited = std::env::var(FORMAT_VARIABLE).unwrap_or_default();
    has_log && typed.unwrap_or(&inherited).eq_ignore_ascii_case("json")
}

/// Clap takes a negative number for an unknown option. This replaces that error.
fn explain_negative_number(error: clap::Error) -> clap::Error {
    let is_number = |text: &&String| text.starts_with('-') && text[1..].starts_with(|sign: char| sign.is_ascii_digit());
    match error.get(ContextKind::InvalidArg) {
        Some(ContextValue::String(text)) if error.kind() == ErrorKind::UnknownArgument && is_number(&text) => {
            clap::Error::raw(ErrorKind::ValueValidation, format!("{text}: no number here can be below 0\n"))
        }
        _ => error,
    }
}

/// The whole command line. Verbs that talk to no cluster do not list the options for it.
pub fn command() -> clap::Command {
    let hide = |verb: clap::Command| verb.mut_args(|arg| if arg.is_global_set() { arg.hide(true) } else { arg });
    let mut command = Cli::command();
    command.build();
    for verb in ["up", "node", "gateway", "completions", "man"] {
        command = command.mut_subcommand(verb, hide);
    }
    command = command.mut_subcommand("lab", |lab| {
        hide(lab).mut_args(|arg| if arg.get_id() == "json" { arg.hide(false).help_heading(None) } else { arg })
    });
    // `admin verify` accepts `--cluster` without a file.
    let alone = |verify: clap::Command| {
        verify.mut_args(|arg| {
            if arg.get_id() == "cluster" { arg.num_args(0..=1).default_missing_value(NO_PROFILE) } else { arg }
        })
    };
    command = command.mut_subcommand("admin", |admin| admin.mut_subcommand("verify", alone));
    command.mut_subcommand("cluster", |cluster| {
        let offline = ["init", "add-node", "add-gateway", "helm-values"];
        offline.into_iter().fold(cluster, |cluster, verb| cluster.mut_subcommand(verb, hide))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_data;

    #[test]
    fn the_definition_is_sound() {
        command().debug_assert();
    }

    #[test]
    fn arguments_of_subcommands_do_not_clash_with_global_options() {
        for line in [
            "icefarm wan cut IR SY --region VA",
            "icefarm wan slow IR --by 200ms",
            "icefarm wan heal",
            "icefarm admin move-home 7 VA --region IR",
            "icefarm cluster add-node farm --node 10.0.0.4:4400,8080 --region VA",
        ] {
            assert!(Cli::from_args(line.split(' ')).is_ok(), "{line}");
        }
    }

    #[test]
    fn help_lists_what_a_verb_takes_and_no_more() {
        let help = |line: &str| Cli::from_args(line.split(' ')).unwrap_err().to_string();
        let (up, claim) = (help("icefarm up --help"), help("icefarm claim --help"));
        assert!(up.contains("--bots") && !up.contains("--timeout"), "{up}");
        assert!(claim.contains("--character") && claim.contains("--timeout"), "{claim}");
    }

    #[test]
    fn the_crop_that_help_sows_exists_and_grows_on_all_that_can_be_claimed() {
        let rules = test_data::rules();
        let help = command().render_help().to_string();
        let crop = help.split("plant 694220,481620 ").nth(1).and_then(|rest| rest.split(' ').next()).unwrap();
        let crop = rules.crop(rules.crop_named(crop).unwrap()).unwrap();
        for terrain in world::Terrain::ALL.into_iter().filter(|terrain| terrain.claimable()) {
            assert!(crop.grows_on.contains(terrain), "{terrain}");
        }
    }

    #[test]
    fn options_stand_before_or_behind_the_verb() {
        let alone = Cli::from_args(["icefarm", "admin", "verify", "--cluster", "--json"]).expect("it names no file");
        assert!(alone.globals.cluster.ends_with("client.toml") && alone.globals.json);
        let typed = |line: &str| match Cli::from_args(line.split(' ')).unwrap() {
            Cli { verb: Verb::Play(typed), globals } => (typed, globals.json, globals.player),
            other => panic!("{other:?}"),
        };
        let (tend, ..) = typed("icefarm tend 1,2");
        for line in ["icefarm --json --as scrat tend 1,2", "icefarm tend 1,2 --as scrat --json"] {
            assert_eq!(typed(line), (tend.clone(), true, Some("scrat".parse().unwrap())));
        }
    }

    #[test]
    fn a_command_line_that_makes_no_sense_is_refused_before_any_node_is_asked() {
        for line in [
            "icefarm claim 1000000,0",
            "icefarm claim 7",
            "icefarm offer 1,2 much",
            "icefarm view 1,2 --size 8",
            "icefarm field 1,2 --read sometimes",
            "icefarm field 1,2 --timeout 0s",
            "icefarm field 1,2 --timeout soon",
            "icefarm field 1,2 --from 2",
            "icefarm tend 1,2 --as 123456789012345678901234567890123",
            "icefarm admin shard one",
            "icefarm admin replica add 1 4",
            "icefarm admin replica replace 1 n1",
        ] {
            assert!(Cli::from_args(line.split(' ')).is_err(), "{line}");
        }
    }

    #[test]
    fn a_number_above_its_maximum_is_refused_with_the_maximum() {
        for (line, most) in [
            ("icefarm field 1,2 --timeout 18446744073709551615s", "100000d"),
            ("icefarm admin top --every 99999999999999999999d", "100000d"),
            ("icefarm cluster token --days 4294967295", "1000000"),
            ("icefarm up --nodes 4294967295", "1000"),
            ("icefarm up --bots 18446744073709551615", "1000000"),
            ("icefarm buy 1,2 --if-version 4294967296", "4294967295"),
            ("icefarm buy 1,2 --at-most 18446744073709551616", "18446744073709551615"),
            ("icefarm trade offer --with sid --give 9007199254740992", "9007199254740991"),
        ] {
            let error = Cli::from_args(line.split(' ')).unwrap_err().to_string();
            assert!(error.contains(most), "{line}: {error}");
        }
    }

    #[test]
    fn a_number_below_zero_is_not_taken_for_an_option() {
        for line in ["icefarm claim -5,3", "icefarm offer 1,2 -7"] {
            let error = Cli::from_args(line.split(' ')).unwrap_err().to_string();
            assert!(error.contains("below 0") && !error.contains("to pass"), "{error}");
        }
        let typo = Cli::from_args(["icefarm", "claim", "1,2", "--charcter", "sloth"]).unwrap_err().to_string();
        assert!(typo.contains("--character"), "{typo}");
    }
}

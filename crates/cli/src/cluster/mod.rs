//! Creates clusters and runs their nodes: `icefarm cluster`, `up`, `node`, `gateway` and `wan`.
//!
//! | module | contents |
//! |---|---|
//! | `init`, `add_node`, `add_gateway`, `token` | `icefarm cluster`: creates configurations, certificates and tokens |
//! | `template`, `labels` | the settings that a new folder inherits; the check of typed regions and zones |
//! | `machines`, `sizing` | several nodes on one machine; the suggested numbers of nodes and shards, and limits for splits |
//! | `helm_values`, `found` | the same for containers: the files that the chart mounts; the permit to found a world |
//! | `key_files`, `renewal` | the files of a key rotation; clients that follow one |
//! | `inheritance` | the keys that a restored cluster takes over from the old one |
//! | `node`, `gateway`, `daemon` | `icefarm node` and `gateway`: one process in the foreground |
//! | `up`, `supervisor`, `processes`, `local_gateways`, `bots` | `icefarm up`: a local cluster, its processes and its demo players |
//! | `live_tables` | the flags of `icefarm up` that go into `live.toml` |
//! | `wan` | `icefarm wan`: the emulated network between regions |
//! | `files`, `erase` | the layout of a cluster's directory; deleting a cluster from it |
//! | `ports`, `public_address` | free local ports; the readiness probe of a node |

mod add_gateway;
mod add_node;
mod bots;
mod daemon;
pub mod erase;
pub mod files;
mod found;
pub mod gateway;
mod helm_values;
pub mod inheritance;
pub mod init;
pub mod key_files;
mod labels;
mod live_tables;
mod local_gateways;
pub mod machines;
pub mod node;
mod ports;
pub mod processes;
pub mod public_address;
pub mod renewal;
pub mod sizing;
mod supervisor;
pub mod template;
pub mod token;
pub mod up;
pub mod wan;

use crate::args::Globals;
use crate::output::Failure;
use add_gateway::AddGatewayArgs;
use add_node::AddNodeArgs;
use clap::Subcommand;
use found::FoundArgs;
use helm_values::HelmValuesArgs;
use init::InitArgs;
use token::TokenArgs;

/// The subcommands that create a cluster's files.
#[derive(Clone, Debug, Subcommand)]
pub enum ClusterVerb {
    /// Create a cluster's authority, identities and configurations
    #[command(
        after_help = "Example:\n  icefarm cluster init farm --node 10.0.0.1:4400,8080 --node 10.0.0.2:4400,8080 --node 10.0.0.3:4400,8080"
    )]
    Init(InitArgs),
    /// Create the folder of a new node, or those of a new machine; a node joins the cluster when it is started
    #[command(
        name = "add-node",
        after_help = "Example:\n  icefarm cluster add-node farm --node 10.0.0.4:4400,8080\n  icefarm node --config farm/n4/node.toml"
    )]
    AddNode(AddNodeArgs),
    /// Create the folder of a gateway that runs without a node
    #[command(
        after_help = "Example:\n  icefarm cluster add-gateway farm --http 10.0.1.1:8080\n  icefarm gateway --config farm/g1/gateway.toml"
    )]
    AddGateway(AddGatewayArgs),
    /// Create a token: for monitoring, an operator, a studio's server, or a player who has lost token and recovery code
    #[command(
        after_help = "Examples:\n  icefarm cluster token --days 365 > console.token\n  icefarm cluster token scrat\n  icefarm cluster token --operator --name anna\n  icefarm cluster token --service shop --may grant,charge --max-acorns 5000"
    )]
    Token(TokenArgs),
    /// Print the values of the Helm chart: the configurations and keys of nodes, gateways and services
    #[command(after_help = "\
The output holds secrets. The first run adds a gateway's folder and the services' profile to DIR.

Example:
  icefarm cluster helm-values farm | helm upgrade --install farm share/icefarm/chart --values -")]
    HelmValues(HelmValuesArgs),
    /// Permit nodes that run with --await-founding to found a new, empty world
    #[command(after_help = "\
Run it once for every founder, at installation. After a loss of data, restore a backup instead.

Example:
  kubectl exec farm-node-1 -- icefarm cluster found /data")]
    Found(FoundArgs),
}

pub fn run(globals: &Globals, verb: &ClusterVerb) -> Result<(), Failure> {
    match verb {
        ClusterVerb::Init(args) => init::run(args),
        ClusterVerb::AddNode(args) => add_node::run(args, globals.json),
        ClusterVerb::AddGateway(args) => add_gateway::run(args, globals.json),
        ClusterVerb::Token(args) => token::run(globals, args),
        ClusterVerb::HelmValues(args) => helm_values::run(args),
        ClusterVerb::Found(args) => found::run(globals, args),
    }
}

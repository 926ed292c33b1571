//! `icefarm admin grant`, `charge`, `take` and `spoil`: commands that take effect once for their key.

use crate::output::{Failure, stdout, text};
use crate::session::Session;
use actions::{KeyedCommand, MAX_AMOUNT};
use clap::{Args, Subcommand};
use world::{Acorns, FieldId, PlayerName};

#[derive(Clone, Debug, Subcommand)]
pub enum KeyedVerb {
    /// Add acorns to a player's wallet, once for the key
    #[command(after_help = "Example:\n  icefarm admin grant scrat 500 --key order/1017 --reason 'bought in the shop'")]
    Grant(WalletArgs),
    /// Remove acorns from a player's wallet, once for the key
    #[command(after_help = "Example:\n  icefarm admin charge scrat 500 --key refund/1017 --up-to")]
    Charge {
        #[command(flatten)]
        wallet: WalletArgs,
        /// If the wallet has fewer acorns, take those, as after a refund
        #[arg(long)]
        up_to: bool,
    },
    /// Free a field with all that is on it, once for the key
    #[command(after_help = "Example:\n  icefarm admin take 30980,8190 --key ticket/52")]
    Take(FieldArgs),
    /// Destroy the crop on a field, once for the key
    Spoil(FieldArgs),
}

#[derive(Clone, Debug, Args)]
pub struct WalletArgs {
    /// The player
    #[arg(value_parser = names::parse)]
    name: PlayerName,
    /// How many acorns
    #[arg(value_parser = clap::value_parser!(u64).range(1..=MAX_AMOUNT.0))]
    acorns: u64,
    /// For 90 days, a repeat with this key and this player gets the first answer
    #[arg(long)]
    key: String,
}

#[derive(Clone, Debug, Args)]
pub struct FieldArgs {
    /// The field, as X,Y
    field: FieldId,
    /// For 90 days, a repeat with this key and this field gets the first answer
    #[arg(long)]
    key: String,
    /// Only if the field is at this version (see `icefarm field X,Y`)
    #[arg(long, value_name = "VERSION")]
    if_version: Option<u32>,
}

pub async fn run(session: &Session<'_>, verb: KeyedVerb) -> Result<(), Failure> {
    let (command, key) = match verb {
        KeyedVerb::Grant(args) => {
            (KeyedCommand::Grant(session.resolve(args.name).await, Acorns(args.acorns)), args.key)
        }
        KeyedVerb::Charge { wallet, up_to } => {
            let charge = if up_to { KeyedCommand::ChargeUpTo } else { KeyedCommand::Charge };
            (charge(session.resolve(wallet.name).await, Acorns(wallet.acorns)), wallet.key)
        }
        KeyedVerb::Take(args) => (KeyedCommand::Take(args.field, args.if_version), args.key),
        KeyedVerb::Spoil(args) => (KeyedCommand::Spoil(args.field, args.if_version), args.key),
    };
    let action = format!("admin {}", command.verb());
    let keyed = session.service().keyed(command, &key).await.map_err(|error| session.explain_action(&action, error))?;
    if session.globals.json {
        return stdout::json(&api_json::Keyed::new(command, &keyed, &session.rules()));
    }
    let (player, has) = (keyed.player, keyed.wallet.map_or(0, |wallet| wallet.acorns.0));
    let done = match command {
        KeyedCommand::Grant(_, acorns) | KeyedCommand::Charge(_, acorns) => {
            format!("{} {player} {}, which made {has}", command.done(), text::count(acorns.0, "acorn"))
        }
        KeyedCommand::ChargeUpTo(_, limit) => {
            let charged = text::thousands(keyed.charged.map_or(0, |charged| charged.0));
            format!("charged {player} {charged} of {}, which made {has}", text::count(limit.0, "acorn"))
        }
        KeyedCommand::Take(field, _) => format!("took {field} from {player}"),
        KeyedCommand::Spoil(field, _) => format!("spoiled the crop of {player} on {field}"),
    };
    stdout::text(&if keyed.repeated {
        format!("nothing has changed: an earlier command with this key {done}\n")
    } else {
        format!("{done}\n")
    })
}

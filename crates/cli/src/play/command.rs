//! `icefarm claim`, `plant` and the other commands on fields: one subcommand for each [`Verb`].

use crate::args::parse_size;
use crate::output::{Exit, Failure, stdout, text};
use crate::session::Session;
use api_json::{Argument, Arguments, building_name, character_name, crop_name};
use clap::builder::ValueParser;
use clap::error::ErrorKind;
use clap::{Arg, ArgMatches, FromArgMatches, Subcommand, value_parser};
use client::{Error, Player, ReadOptions, Reply, Submission};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::timeout;
use world::{CharacterId, Deed, FieldId, Outcome, PlayerName, Rect, Verb};
use world::{Command, EntryKind, Rejection};

/// The character that lives on a field unless the player names another. If the rule book does not know it, its first
/// character is used.
const DEFAULT_CHARACTER: &str = "squirrel";

/// The option of `buy` that names a version of the field. (`--version` is the program's.)
const IF_VERSION: &str = "if-version";

/// A parsed command on one field or a rectangle.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FieldCommand {
    verb: Verb,
    field: FieldId,
    /// The argument that goes with the verb.
    arguments: Arguments,
    /// How many fields, if not only this one.
    size: Option<(u32, u32)>,
}

impl Subcommand for FieldCommand {
    fn augment_subcommands(command: clap::Command) -> clap::Command {
        command.subcommands(Verb::ALL.iter().map(|&verb| subcommand(verb)))
    }

    fn augment_subcommands_for_update(command: clap::Command) -> clap::Command {
        Self::augment_subcommands(command)
    }

    fn has_subcommand(name: &str) -> bool {
        name.parse::<Verb>().is_ok()
    }
}

impl FromArgMatches for FieldCommand {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let missing = || clap::Error::new(ErrorKind::MissingSubcommand);
        let (name, typed) = matches.subcommand().ok_or_else(missing)?;
        let verb: Verb = name.parse().map_err(|_| missing())?;
        let field = *typed.get_one("field").ok_or_else(|| clap::Error::new(ErrorKind::MissingRequiredArgument))?;
        // To clap, it is an error to ask for an argument that the verb does not take; here it means that there is none.
        let text = |argument: Argument| typed.try_get_one::<String>(argument.name()).ok().flatten().cloned();
        let price = typed.try_get_one::<Price>(Argument::Price.name()).ok().flatten();
        let arguments = Arguments {
            character: text(Argument::Character),
            crop: text(Argument::Crop),
            building: text(Argument::Building),
            price: price.and_then(|Price(acorns)| *acorns),
            at_most: typed.try_get_one(Argument::AtMost.name()).ok().flatten().copied(),
            version: typed.try_get_one(IF_VERSION).ok().flatten().copied(),
        };
        let size = typed.get_one("size").copied();
        Ok(Self { verb, field, arguments, size })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

fn subcommand(verb: Verb) -> clap::Command {
    let field = Arg::new("field").value_name("FIELD").help("The field, as X,Y").required(true);
    let command = clap::Command::new(verb.word()).about(verb.about());
    let size = Arg::new("size").long("size").value_name("WxH").value_parser(ValueParser::new(parse_size));
    let size =
        size.help(format!("All fields of a rectangle, with FIELD in its north-west corner; at most {MAX_FIELDS}"));
    let command = command.arg(field.value_parser(value_parser!(FieldId))).arg(size);
    let examples: &[&str] = match Argument::of(verb) {
        None => &[""],
        Some(Argument::Character) => &["", " --character mammoth"],
        Some(Argument::Crop) => &[" lichen"],
        Some(Argument::Building) => &[" hut"],
        Some(Argument::Price) => &[" 250", " none"],
        Some(Argument::AtMost) => &["", " --at-most 250", " --if-version 7"],
    };
    let lines: Vec<String> =
        examples.iter().map(|arguments| format!("  icefarm {verb} 30980,8190{arguments} --as scrat")).collect();
    let command =
        command.after_help(format!("Example{}:\n{}", if lines.len() > 1 { "s" } else { "" }, lines.join("\n")));
    let version = Arg::new(IF_VERSION).long(IF_VERSION).value_name("VERSION").value_parser(value_parser!(u32));
    let version = version.help("Buy nothing unless the field is still at this version (see `icefarm field`)");
    match Argument::of(verb) {
        None => command,
        Some(Argument::AtMost) => command.arg(argument_of(Argument::AtMost)).arg(version.conflicts_with("size")),
        Some(argument) => command.arg(argument_of(argument)),
    }
}

/// A verb's argument: positional, or an option if it has a default.
fn argument_of(argument: Argument) -> Arg {
    let positional = |value_name, help| Arg::new(argument.name()).value_name(value_name).help(help).required(true);
    match argument {
        Argument::Character => Arg::new(argument.name())
            .long("character")
            .value_name("NAME")
            .help("Who will live there (see `icefarm rules`) [default: squirrel, or the first one listed]"),
        Argument::Crop => positional("CROP", "What to sow (see `icefarm rules`)"),
        Argument::Building => positional("BUILDING", "Which building (see `icefarm rules`)"),
        Argument::Price => {
            positional("PRICE", "The price in acorns, or `none`").value_parser(ValueParser::new(parse_price))
        }
        Argument::AtMost => Arg::new(argument.name())
            .long("at-most")
            .value_name("PRICE")
            .help("Buy nothing if it costs more than so many acorns [default: what it costs now]")
            .value_parser(ValueParser::new(parse_at_most)),
    }
}

const MAX_FIELDS: usize = 256;
/// How long to wait for a new player's registration after the command has finished.
const REGISTER_GRACE: Duration = Duration::from_secs(1);
const MAX_LISTED_FAILURES: usize = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Price(Option<u64>);

/// Any 64 bits are allowed: scripts write the highest value for "at any price".
fn parse_at_most(text: &str) -> Result<u64, String> {
    text.parse().map_err(|_| format!("write a whole number of acorns, at most {}", u64::MAX))
}

fn parse_price(text: &str) -> Result<Price, String> {
    if text == "none" {
        return Ok(Price(None));
    }
    text.parse()
        .map(|price| Price(Some(price)))
        .map_err(|_| "write a whole number of acorns, up to the highest price in `icefarm rules`, or none".into())
}

pub async fn run(session: &Session<'_>, typed: &FieldCommand) -> Result<(), Failure> {
    let FieldCommand { verb, field, mut arguments, size } = typed.clone();
    let fields = fields_of(field, size)?;
    let is_offered = |id: CharacterId| !session.rules().mechanics.is_retired(EntryKind::Character, id.0);
    if session.rules().character_named(DEFAULT_CHARACTER).is_ok_and(is_offered) {
        arguments.character.get_or_insert_with(|| DEFAULT_CHARACTER.to_owned());
    }
    let asks_prices = verb == Verb::Buy && arguments.at_most.is_none();
    let prices = if asks_prices { current_prices(session, field, size).await? } else { BTreeMap::new() };
    let mut rules = session.rules();
    if !asks_prices && arguments.command(verb, field, &rules).is_err() {
        // The name may come from a newer rule book.
        rules = session.latest_rules().await;
    }
    let command = |field| {
        let mut arguments = arguments.clone();
        if asks_prices {
            // A field without a price is not for sale, which its shard will report.
            arguments.at_most = Some(prices.get(&field).copied().unwrap_or(0));
        }
        let command = arguments.command(verb, field, &rules);
        command.map_err(Failure::usage)
    };
    let action = format!("{verb} {field}");
    let name = session.require_player()?;
    if session.globals.from.is_some() || session.globals.read.is_some() {
        return Err(Failure::usage(format!("{action}: --from and --read only work with reads"))
            .hint("leave them out: commands always go to the leader of the field's shard"));
    }
    let explain = |error: &Error| session.explain(&action, error);
    let player = session.client.player(name.as_str()).map_err(|error| explain(&error))?;
    // The first command registers a new player. Both requests run concurrently, unless the command needs the wallet.
    let commands = fields.iter().map(|field| command(*field)).collect::<Result<Vec<_>, _>>()?;
    let needs_wallet = commands.iter().any(Command::needs_wallet);
    let commands = commands.into_iter().map(|command| Submission::from(command).without_registration().with_cheers());
    let mut answers = if needs_wallet {
        // If the wallet's shard is unavailable, the payment would fail too.
        register(&player).await.map_err(|error| explain(&error))?;
        player.submit_all(commands).await
    } else {
        register_during(&player, player.submit_all(commands)).await
    };
    if size.is_some() {
        return report_each(session, &fields, &answers);
    }

    let reply = answers.swap_remove(0).map_err(|error| match (&error, arguments.version) {
        (Error::Rejected(Rejection::FieldChanged { .. }, _), Some(version)) => {
            Failure::new(Exit::Rejected, format!("{action}: the field is not at version {version}"))
                .hint(format!("nothing was paid; see what is on it now: icefarm field {field}"))
                .with_refusal(api_json::Refusal::of(&error, &rules))
        }
        _ => explain(&error),
    })?;
    if session.globals.json {
        return stdout::json(&api_json::Done::new(&reply, &session.rules()).map_err(|error| explain(&error))?);
    }
    stdout::text(&format!("{}\n", describe_outcome(session, name, &reply).map_err(|error| explain(&error))?))
}

/// Registers the player, and welcomes a new one.
pub(super) async fn register(player: &Player) -> Result<(), Error> {
    if let Outcome::Registered { player: wallet, new: true } = player.submit(Command::Register).await?.outcome {
        eprintln!("welcome, {}: your wallet holds {} acorns", player.name(), wallet.acorns);
    }
    Ok(())
}

/// Registers the player while `work` runs. An unavailable wallet delays the result by at most [`REGISTER_GRACE`].
async fn register_during<T>(player: &Player, work: impl Future<Output = T>) -> T {
    let registration = async {
        match register(player).await {
            // The work is refused for the same reason, and says so.
            Ok(()) | Err(Error::NotAllowed { .. }) => {}
            Err(error) => {
                eprintln!(
                    "nobody could say whether {} has a wallet ({error}); the next command asks again",
                    player.name()
                );
            }
        }
    };
    tokio::pin!(registration, work);
    tokio::select! {
        () = &mut registration => work.await,
        done = &mut work => {
            let _ = timeout(REGISTER_GRACE, registration).await;
            done
        }
    }
}

/// The field, or those of the rectangle that begins with it.
fn fields_of(corner: FieldId, size: Option<(u32, u32)>) -> Result<Vec<FieldId>, Failure> {
    let Some((w, h)) = size else { return Ok(vec![corner]) };
    let usage = |why: String| Failure::usage(format!("--size {w}x{h}: {why}"));
    if !(1..=MAX_FIELDS as u64).contains(&(u64::from(w) * u64::from(h))) {
        return Err(usage(format!("name 1 to {MAX_FIELDS} fields")));
    }
    let rect = Rect::new(corner, w, h).map_err(|error| usage(error.to_string()))?;
    Ok(rect.fields().collect())
}

/// Prints the results for many fields. Fails if the command succeeded on none.
fn report_each(session: &Session<'_>, fields: &[FieldId], outcomes: &[Result<Reply, Error>]) -> Result<(), Failure> {
    let explain = |(field, outcome): (&FieldId, &Result<Reply, Error>)| {
        outcome.as_ref().err().map(|error| session.explain(&field.to_string(), error))
    };
    let mut failures = fields.iter().zip(outcomes).filter_map(explain);
    let done = outcomes.iter().filter(|outcome| outcome.is_ok()).count();
    if session.globals.json {
        stdout::json(&api_json::Each::new(outcomes.iter().map(|outcome| (outcome, None)), &session.rules()))?;
        return if done == 0 { failures.next().map_or(Ok(()), |failure| Err(failure.json_printed())) } else { Ok(()) };
    }
    // If all failed, the first failure becomes the exit error, and is printed last.
    let first = if done == 0 { failures.next() } else { None };
    let failures: Vec<Failure> = failures.collect();
    failures.iter().take(MAX_LISTED_FAILURES).for_each(|failure| eprintln!("{failure}"));
    if failures.len() > MAX_LISTED_FAILURES {
        eprintln!("and {} more", failures.len() - MAX_LISTED_FAILURES);
    }
    if let Some(first) = first {
        return Err(first);
    }
    stdout::text(&format!("done on {done} of {}\n", text::count(outcomes.len() as u64, "field")))
}

fn describe_outcome(session: &Session<'_>, name: PlayerName, reply: &Reply) -> Result<String, Error> {
    let field = reply.field()?;
    let crop = field.crop.map(|crop| crop_name(&session.rules(), crop.crop));
    let ripe = field.crop.map(|crop| text::until(crop.ripe, session.client.time()));
    let (crop, ripe) = (crop.unwrap_or_default(), ripe.unwrap_or_default());
    Ok(match reply.deed()? {
        Deed::Claimed => {
            let character = field.character.map(|id| character_name(&session.rules(), id)).unwrap_or_default();
            format!("{} is yours, {name}: {} with a {character} on it", field.field, field.terrain)
        }
        Deed::Planted => format!("{crop} grows on {}, ripe {ripe}", field.field),
        Deed::Tended if field.owner != Some(name) => {
            format!(
                "you have helped with the {crop} on {}, ripe {ripe}: your share comes with its harvest",
                field.field
            )
        }
        Deed::Tended => format!("the {crop} on {} is tended, ripe {ripe}", field.field),
        Deed::Harvested(acorns) => {
            format!("harvested {}: {} on the way to you", field.field, text::count(acorns.0, "acorn"))
        }
        Deed::Built => {
            let last = field.structures.last().map(|id| building_name(&session.rules(), *id)).unwrap_or_default();
            format!("built: {last} on {}", field.field)
        }
        Deed::Offered => match field.price {
            Some(price) => format!("{} is for sale at {}", field.field, text::count(price.0, "acorn")),
            None => format!("{} is not for sale", field.field),
        },
        Deed::Abandoned => format!("{} is free again", field.field),
        Deed::Bought(price) => format!("{} is yours, {name}, for {}", field.field, text::count(price.0, "acorn")),
        deed => format!("{} {}", deed.word(), field.field),
    })
}

/// The current prices. A purchase without `--at-most` uses them as its limits.
async fn current_prices(
    session: &Session<'_>,
    corner: FieldId,
    size: Option<(u32, u32)>,
) -> Result<BTreeMap<FieldId, u64>, Failure> {
    let (w, h) = size.unwrap_or((1, 1));
    let rect = Rect::new(corner, w, h).map_err(Failure::usage)?;
    let read = session.client.view(rect, ReadOptions::strong()).await;
    let read = read.map_err(|error| session.explain(&format!("buy {corner}"), &error))?;
    Ok(read.fields.iter().filter_map(|view| Some((view.field, view.price?.0))).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_data;

    fn typed(line: &str) -> FieldCommand {
        test_data::parse(line).unwrap_or_else(|error| panic!("{line}: {error}"))
    }

    #[test]
    fn the_argument_of_a_verb_is_read() {
        let price = |line| typed(line).arguments.price;
        assert_eq!((price("icefarm offer 1,2 none"), price("icefarm offer 1,2 7")), (None, Some(7)));
        let word = |arguments: Arguments| {
            [arguments.character, arguments.crop, arguments.building].into_iter().flatten().next()
        };
        for (line, named) in [
            ("icefarm claim 1,2", None),
            ("icefarm claim 1,2 --character mammoth", Some("mammoth")),
            ("icefarm plant 1,2 lichen", Some("lichen")),
            ("icefarm build 1,2 hut", Some("hut")),
        ] {
            assert_eq!(word(typed(line).arguments).as_deref(), named, "{line}");
        }
    }

    #[test]
    fn the_examples_in_the_help_can_be_typed() {
        let mut command = FieldCommand::augment_subcommands(clap::Command::new("icefarm"));
        for &verb in Verb::ALL {
            let help = command.find_subcommand_mut(verb.word()).expect("each verb is there").render_help().to_string();
            let examples: Vec<&str> = help.lines().filter_map(|line| line.strip_prefix("  icefarm ")).collect();
            assert!(!examples.is_empty(), "{help}");
            for example in examples {
                assert_eq!(typed(&format!("icefarm {example}")).verb, verb);
            }
        }
    }
}

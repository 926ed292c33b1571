//! Parses players' commands and prepares them for the cluster, for both HTTP and the WebSocket.

use super::idempotency::fingerprint_all;
use crate::protocol::problem::{Kind, Problem};
use api_json::{ArgumentError, Arguments};
use client::{Error, Given, Reply, Submission};
use gateway_proto::keys::for_key;
use shares::MAX_BATCH;
use wire::{Receipt, RequestNo};
use world::{Command, FieldId, PlayerName, RuleBook, Verb};

/// The most fields that one request may name.
pub const MAX_FIELDS: usize = MAX_BATCH.get() as usize;

pub fn check_field_count(count: usize) -> Result<(), Problem> {
    if (1..=MAX_FIELDS).contains(&count) {
        return Ok(());
    }
    Err(Problem::bad_request(format!("`fields` has {count} fields: 1 to {MAX_FIELDS} are allowed")))
}

/// Builds a command from a verb and its arguments.
pub fn parse(verb: Verb, field: FieldId, arguments: &Arguments, rules: &RuleBook) -> Result<Command, Problem> {
    arguments.command(verb, field, rules).map_err(|error| match error {
        ArgumentError::NoSuchEntry(error) => Problem::new(Kind::UnknownEntry, &error).with("known", error.known.into()),
        ArgumentError::Missing(_) => Problem::bad_request(error),
    })
}

/// The submissions of the same command for many fields.
pub fn submissions(player: PlayerName, commands: Vec<Command>, key: Option<&str>) -> Vec<Submission> {
    // All commands share one client id, because a shard remembers a limited number of clients.
    let given = key.map(|key| for_key(player, key, &fingerprint_all(&commands)).1);
    let numbered = |(number, command)| submission(command, given.map(|given| (RequestNo(number), given)));
    (1..).zip(commands).map(numbered).collect()
}

/// A command as a gateway submits it. Players register through a route of their own. With `numbered`, a retry takes effect only once.
pub fn submission(command: Command, numbered: Option<(RequestNo, Given)>) -> Submission {
    Submission::from(command).numbered(numbered).without_registration().with_cheers()
}

/// The receipts that a result adds to the caller's session.
pub fn receipts(result: &Result<Reply, Error>) -> &[Receipt] {
    result.as_ref().map_or_else(Error::receipts, |reply| &reply.receipts)
}

#[cfg(test)]
mod tests {
    use super::*;
    use world::rules::World;

    #[test]
    fn an_unknown_name_is_refused_with_the_names_that_the_rule_book_has() {
        let (rules, field) = (World::ice_age().rules, "5,6".parse().unwrap());
        let arguments = Arguments { crop: Some("cocoa".into()), ..Arguments::default() };
        let refused = parse(Verb::Plant, field, &arguments, &rules).unwrap_err();
        let details = serde_json::to_value(refused.details()).unwrap();
        assert_eq!(details["type"], "urn:icefarm:problem:unknown-entry");
        assert!(details["detail"].as_str().unwrap().contains(&rules.crops[0].name), "{details}");
        let refused = parse(Verb::Plant, field, &Arguments::default(), &rules).unwrap_err();
        let details = serde_json::to_value(refused.details()).unwrap();
        assert!(details["detail"].as_str().unwrap().contains("`crop` is missing"), "{details}");
    }
}

//! The arguments and results of commands on fields.
//!
//! [`Verb`] lists the commands about a field. This module defines the argument that goes with each verb, for HTTP and
//! its description, the WebSocket, TypeScript and the command line alike.

use crate::{Field, Receipt, Refusal, schemas};
use client::{Error, Reply};
use serde::{Deserialize, Serialize};
use ts_rs::TS;
use utoipa::ToSchema;
use utoipa::openapi::schema::{
    AdditionalProperties, KnownFormat, Object, ObjectBuilder, Schema, SchemaFormat, SchemaType, Type,
};
use world::rules::NoSuchEntry;
use world::{Acorns, Command, Deed, FieldId, RuleBook, Verb, command};

/// The arguments of all verbs. [`Argument::of`] says which one a verb takes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, TS)]
#[ts(rename = "Words")]
pub struct Arguments {
    /// The character who will live there.
    #[serde(default)]
    #[ts(optional)]
    pub character: Option<String>,
    /// What to sow.
    #[serde(default)]
    #[ts(optional)]
    pub crop: Option<String>,
    /// What to build.
    #[serde(default)]
    #[ts(optional)]
    pub building: Option<String>,
    /// The price in acorns; without one, the field is not for sale.
    #[serde(default)]
    #[ts(optional = nullable)]
    pub price: Option<u64>,
    /// The most acorns to pay.
    #[serde(default)]
    #[ts(optional)]
    pub at_most: Option<u64>,
    /// The version of the field that the buyer saw: nothing is bought at another one.
    #[serde(default)]
    #[ts(optional)]
    pub version: Option<u32>,
}

/// The kind of argument that a verb takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Argument {
    /// A character of the rule book, if any.
    Character,
    /// A crop of the rule book.
    Crop,
    /// A building of the rule book.
    Building,
    /// Acorns, or nothing.
    Price,
    /// Acorns.
    AtMost,
}

/// Why arguments do not form a command.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ArgumentError {
    /// A required argument is missing.
    #[error("`{}` is missing: {}?", .0.name(), .0.prompt())]
    Missing(Argument),
    /// The rule book does not know the name.
    #[error(transparent)]
    NoSuchEntry(#[from] NoSuchEntry),
}

impl Arguments {
    /// The name of [`Arguments::version`], which goes with `buy` of a single field.
    pub const VERSION: &str = "version";

    /// Builds the command, with names looked up in `rules`.
    pub fn command(&self, verb: Verb, field: FieldId, rules: &RuleBook) -> Result<Command, ArgumentError> {
        let main = Argument::of(verb);
        let mut resolved = command::Arguments {
            price: self.price.map(Acorns),
            at_most: self.at_most.map(Acorns),
            version: self.version,
            ..Default::default()
        };

        // The arguments of other verbs are ignored, even if the rule book does not know them.
        match main {
            Some(Argument::Character) => {
                let named = self.character.as_deref().map(|name| rules.character_named(name)).transpose()?;
                resolved.character = Some(named.unwrap_or_else(|| rules.first_character()));
            }
            Some(Argument::Crop) => {
                resolved.crop = self.crop.as_deref().map(|name| rules.crop_named(name)).transpose()?;
            }
            Some(Argument::Building) => {
                resolved.building = self.building.as_deref().map(|name| rules.building_named(name)).transpose()?;
                let costs = resolved.building.and_then(|id| rules.building(id)).map(|building| building.costs);
                resolved.at_most = costs.filter(|costs| *costs > Acorns::ZERO);
            }
            Some(Argument::Price | Argument::AtMost) | None => {}
        }

        verb.command(field, &resolved)
            .ok_or_else(|| ArgumentError::Missing(main.expect("a verb without arguments lacks none")))
    }
}

/// The command without what [`Arguments::command`] has added from the rule book, so that a retry still matches after the rules have changed.
pub fn as_requested(command: &Command) -> Command {
    match *command {
        Command::Build { field, building, .. } => Command::Build { field, building, at_most: None },
        _ => command.clone(),
    }
}

impl Argument {
    /// The argument that goes with `verb`, if there is one.
    pub fn of(verb: Verb) -> Option<Self> {
        let name = verb.arguments().first()?;
        [Self::Character, Self::Crop, Self::Building, Self::Price, Self::AtMost]
            .into_iter()
            .find(|argument| argument.name() == *name)
    }

    /// The argument's name among [`Arguments`].
    pub fn name(self) -> &'static str {
        match self {
            Self::Character => "character",
            Self::Crop => "crop",
            Self::Building => "building",
            Self::Price => "price",
            Self::AtMost => "at_most",
        }
    }

    fn prompt(self) -> &'static str {
        match self {
            Self::Character => "who will live there",
            Self::Crop => "what should be planted",
            Self::Building => "what should be built",
            Self::Price => "for how many acorns",
            Self::AtMost => "for how many acorns at most",
        }
    }

    /// The argument's type in TypeScript, as a member of an object.
    pub fn typescript(self) -> &'static str {
        match self {
            Self::Character => "readonly character?: string",
            Self::Crop => "readonly crop: string",
            Self::Building => "readonly building: string",
            Self::Price => "readonly price: bigint | null",
            Self::AtMost => "readonly at_most: bigint; readonly version?: number",
        }
    }

    /// The schema of the body that carries the argument, for `OpenAPI`.
    pub fn schema(self) -> Object {
        let text = || ObjectBuilder::new().schema_type(Type::String).min_length(Some(1));
        let optional = |kind| SchemaType::Array(vec![kind, Type::Null]);
        let acorns = |kind: SchemaType| {
            let integer =
                ObjectBuilder::new().schema_type(kind).format(Some(SchemaFormat::KnownFormat(KnownFormat::Int64)));
            integer.minimum(Some(0)).maximum(Some(9_007_199_254_740_991_u64)).examples([25])
        };
        let (about, property) = match self {
            Self::Character => {
                let character = ObjectBuilder::new().schema_type(optional(Type::String)).examples(["mammoth"]);
                let about = "A character of the rule book; the first one by default.";
                ("The character who will live there.", character.description(Some(about)))
            }
            Self::Crop => ("What to sow.", text().description(Some("A crop of the rule book.")).examples(["lichen"])),
            Self::Building => {
                ("What to build.", text().description(Some("A building of the rule book.")).examples(["igloo"]))
            }
            Self::Price => (
                "The price.",
                acorns(optional(Type::Integer)).description(Some("In acorns; `null` if the field is not for sale.")),
            ),
            Self::AtMost => {
                let about = "In acorns. If the owner has raised the price beyond that, nothing is bought.";
                ("The most that the field may cost.", acorns(Type::Integer.into()).description(Some(about)))
            }
        };
        let body = ObjectBuilder::new().description(Some(about)).property(self.name(), property);
        let body = body.additional_properties(Some(AdditionalProperties::<Schema>::FreeForm(false)));
        if self.is_required() { body.required(self.name()).build() } else { body.build() }
    }

    /// Whether the verb requires the argument.
    pub fn is_required(self) -> bool {
        match self {
            Self::Character | Self::Price => false,
            Self::Crop | Self::Building | Self::AtMost => true,
        }
    }
}

/// The answer to `claim` and the other commands.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Done {
    #[ts(type = "Did")]
    #[schema(schema_with = schemas::done)]
    outcome: &'static str,
    field: Field,
    /// The acorns that a harvest has sent on their way.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional, type = "number")]
    acorns: Option<u64>,
    /// What the field has cost.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional, type = "number")]
    price: Option<u64>,
    receipt: Receipt,
}

impl Done {
    /// Converts the SDK's result, with names from `rules`.
    pub fn new(reply: &Reply, rules: &RuleBook) -> Result<Self, Error> {
        let deed = reply.deed()?;
        let (acorns, price) = match deed {
            Deed::Harvested(acorns) => (Some(acorns.0), None),
            Deed::Bought(price) => (None, Some(price.0)),
            _ => (None, None),
        };
        let (field, receipt) = (Field::with_cheers(reply.field()?, &reply.cheers, rules), (&reply.receipt).into());
        Ok(Self { outcome: deed.word(), field, acorns, price, receipt })
    }
}

/// The answer to a command about many fields.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Each {
    #[schema(schema_with = schemas::ok)]
    outcome: &'static str,
    /// For each field what a command about it alone would have been answered.
    #[schema(value_type = Vec<Object>)]
    outcomes: Vec<EachOutcome>,
}

/// The result for one of many fields.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
enum EachOutcome {
    Done(Box<Done>),
    Refused(Refusal),
}

impl Each {
    /// Converts the SDK's results, in order. Each comes with what the game server tells the player, if anything.
    pub fn new<'a>(
        answers: impl Iterator<Item = (&'a Result<Reply, Error>, Option<&'a str>)>,
        rules: &RuleBook,
    ) -> Self {
        let outcome_of = |(answer, message): (&Result<Reply, Error>, _)| match answer
            .as_ref()
            .map_err(Error::clone)
            .and_then(|reply| Done::new(reply, rules))
        {
            Ok(done) => EachOutcome::Done(Box::new(done)),
            Err(error) => EachOutcome::Refused(Refusal::of(&error, rules).explained(message)),
        };
        Self { outcome: "ok", outcomes: answers.map(outcome_of).collect() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use world::CharacterId;
    use world::rules::World;

    fn field() -> FieldId {
        "5,6".parse().unwrap()
    }

    #[test]
    fn arguments_become_commands() {
        let rules = World::ice_age().rules;
        let of = |verb, arguments: Arguments| arguments.command(verb, field(), &rules);
        let claim = |character| Ok(Command::Claim { field: field(), character: CharacterId(character) });
        assert_eq!(of(Verb::Claim, Arguments::default()), claim(0));
        let second = rules.characters[1].name.clone();
        assert_eq!(of(Verb::Claim, Arguments { character: Some(second), ..Arguments::default() }), claim(1));
        let offer = |price: Option<u64>| Ok(Command::Offer { field: field(), price: price.map(Acorns) });
        assert_eq!(of(Verb::Offer, Arguments { price: Some(u64::MAX), ..Arguments::default() }), offer(Some(u64::MAX)));
        assert_eq!(of(Verb::Offer, Arguments::default()), offer(None));
    }

    #[test]
    fn a_verb_gets_its_own_command_once_it_has_what_it_needs() {
        let rules = World::ice_age().rules;
        for &verb in Verb::ALL {
            let bare = Arguments::default().command(verb, field(), &rules);
            match Argument::of(verb).filter(|argument| argument.is_required()) {
                Some(argument) => assert_eq!(bare, Err(ArgumentError::Missing(argument)), "{verb}"),
                None => assert_eq!(bare.unwrap().verb(), Some(verb)),
            }
        }
        let arguments = Arguments {
            crop: Some(rules.crops[0].name.clone()),
            building: Some(rules.buildings[0].name.clone()),
            at_most: Some(25),
            ..Arguments::default()
        };
        for &verb in Verb::ALL {
            assert_eq!(arguments.command(verb, field(), &rules).unwrap().verb(), Some(verb));
        }
    }

    #[test]
    fn an_unknown_name_is_refused_with_the_names_that_the_rule_book_has() {
        let rules = World::ice_age().rules;
        let arguments = Arguments { crop: Some("cocoa".into()), ..Arguments::default() };
        let error = arguments.command(Verb::Plant, field(), &rules).unwrap_err().to_string();
        assert!(error.contains("cocoa") && error.contains(&rules.crops[0].name), "{error}");
    }
}

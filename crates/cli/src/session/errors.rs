//! Turns the SDK's errors into a [`Failure`] with a message, a hint and an exit status.

use crate::cluster::files;
use crate::output::{Exit, Failure, text};
use api_json::{Refusal, building_name, crop_name};
use client::{Applied, ConnectError, Error, Reason};
use paxos::NodeId;
use std::path::Path;
use wire::Level;
use world::{Millis, PlayerName, Rejection, RuleBook, TradeState};

/// What an error message needs to know of the invocation.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    /// What was tried, for example `claim 31000,8200`.
    pub action: &'a str,
    /// For the names of crops and buildings.
    pub rules: &'a RuleBook,
    pub now: Millis,
    /// The level that was asked for, if it was a read.
    pub level: Option<Level>,
    pub player: Option<PlayerName>,
    /// The cluster's profile.
    pub cluster: &'a Path,
}

pub fn failure(error: &Error, context: Context<'_>) -> Failure {
    let action = context.action;
    match error {
        Error::Rejected(rejection, _) => {
            let (message, hint) = explain(rejection, context);
            let mut failure = Failure::new(Exit::Rejected, format!("{action}: {message}"));
            failure.hint = hint;
            failure.with_refusal(Refusal::of(error, context.rules))
        }
        Error::Unavailable { applied, reason, missing, .. } => {
            Failure::new(Exit::Unavailable, format!("{action}: {error}"))
                .hint(unavailable_hint(*applied, *reason, missing, context))
                .with_refusal(Refusal::of(error, context.rules))
        }
        Error::ActionRejected(..) => {
            Failure::new(Exit::Rejected, format!("{action}: {error}")).with_refusal(Refusal::of(error, context.rules))
        }
        Error::NotAllowed { reason } => Failure::new(Exit::NotAllowed, format!("{action}: {error}"))
            .hint(standing_hint(reason).unwrap_or("ask the cluster's operator for a profile whose token allows it")),
        Error::Closed => Failure::new(Exit::Bug, format!("{action}: {error}")),
        _ => Failure::usage(format!("{action}: {error}")),
    }
}

/// The hint for a refusal that concerns the account, and that no other token would avoid. Nodes send only the text of such a refusal.
fn standing_hint(reason: &str) -> Option<&'static str> {
    if reason.ends_with(" is banned") || reason.contains(" is banned until ") {
        Some("an operator can lift the ban: icefarm admin player unban NAME")
    } else if reason.contains(" will be deleted on ") {
        Some("an operator can keep the account: icefarm admin player cancel-deletion NAME")
    } else if reason.ends_with(" was deleted") {
        Some("a deleted account cannot play again: choose another name")
    } else {
        None
    }
}

fn unavailable_hint(applied: Applied, reason: Reason, missing: &[NodeId], context: Context<'_>) -> String {
    match (applied, reason) {
        (Applied::Unknown, _) => "it may have taken effect: check with `icefarm field X,Y` before you try again".into(),
        (_, Reason::DiskFull) => format!(
            "nothing was done; free space on the disk of {} (`icefarm admin nodes` says where the data is): the cluster then continues by itself",
            text::list(missing.iter())
        ),
        (_, Reason::Overloaded) if !missing.is_empty() => {
            "nothing was done; see \"Memory is short\" in docs/runbook.md".into()
        }
        (_, Reason::NotLeader) => "leave --from out, or add --read eventual".into(),
        (_, Reason::TooStale | Reason::Behind) => {
            let level = context.level.map_or_else(String::new, |level| format!(" '{level}'"));
            format!(
                "no replica is fresh enough for the level{level}: try again, choose a weaker level, or leave --from out"
            )
        }
        (_, Reason::BeingTraded) => {
            "`--read eventual` shows whose it was before; see also `icefarm admin status`".into()
        }
        (_, Reason::NoReplica) => "leave --from out, or name another node (see `icefarm admin shards`)".into(),
        _ if missing.is_empty() => "nothing was done; try again, and see `icefarm admin status`".into(),
        _ => format!(
            "nothing was done; restart {} ({}), and see `icefarm admin nodes`, which says why if they run",
            text::list(missing.iter()),
            start_command(context.cluster, missing[0])
        ),
    }
}

/// The message and hint for a rejection. Its own `Display` text is the default.
fn explain(rejection: &Rejection, context: Context<'_>) -> (String, Option<String>) {
    let rules = context.rules;
    let own = rejection.to_string();
    match *rejection {
        Rejection::AlreadyOwned { field, owner } if Some(owner) == context.player => {
            (format!("{field} is yours already"), Some(format!("see what is on it: icefarm field {field}")))
        }
        Rejection::AlreadyOwned { field, .. } => {
            (own, Some(format!("look for free land nearby: icefarm view {}", text::around(field))))
        }
        Rejection::NotOwner { field, owner: None } => {
            (format!("nobody owns {field}"), Some(format!("claim it first: icefarm claim {field}")))
        }
        Rejection::AlreadyPlanted { field, crop } => (
            format!("{} grows on {field} already", crop_name(rules, crop)),
            Some(format!("harvest it when it is ripe: icefarm field {field}")),
        ),
        Rejection::NotRipe { field, at } => {
            let wait = text::duration(at.0.saturating_sub(context.now.0));
            (format!("the crop on {field} is not ripe yet: {wait} to go"), None)
        }
        Rejection::WrongTerrain { field, terrain } => {
            let grows = rules.crops.iter().filter(|crop| crop.grows_on.contains(terrain));
            let grows: Vec<&str> = grows.map(|crop| crop.name.as_str()).collect();
            (
                format!("{field} is {terrain}, and that crop does not grow there"),
                Some(format!("crops that do: {}", grows.join(", "))),
            )
        }
        Rejection::AlreadyBuilt { field, building } => {
            (format!("{field} has a {} already", building_name(rules, building)), None)
        }
        Rejection::NotForSale { field, owner: None } => {
            (format!("nobody owns {field}"), Some(format!("claim it, that costs nothing: icefarm claim {field}")))
        }
        Rejection::CostsMore { .. } if context.action.starts_with("build ") => {
            (own, Some("the price has just changed: try again".into()))
        }
        Rejection::CostsMore { field, price } => {
            let price = text::count(price.0, "acorn");
            (format!("that costs {price}"), Some(format!("agree to the price: icefarm buy {field} --at-most PRICE")))
        }
        Rejection::TooFewAcorns { player, .. } if context.player.is_none_or(|caller| caller == player) => {
            (own, Some("harvests bring acorns: icefarm rules lists what grows".into()))
        }
        Rejection::TradeEnded { state: TradeState::Expired, .. } => {
            (own, Some("an offer expires when its time is up, or a field in it is harvested or changes hands".into()))
        }
        Rejection::Unknown { .. } => (own, Some("the rules have changed in the meantime: try again".into())),
        _ => (own, mechanics_hint(*rejection, rules)),
    }
}

fn mechanics_hint(rejection: Rejection, rules: &RuleBook) -> Option<String> {
    Some(match rejection {
        Rejection::NoCamp { field, .. } => {
            let camp = building_name(rules, rules.mechanics.camps.as_ref()?.building);
            format!("build one on a free field: icefarm build {field} {camp}")
        }
        Rejection::Reserved { field, .. } => {
            format!("look for land further from the camps: icefarm view {}", text::around(field))
        }
        Rejection::Locked { .. } => "harvests and orders raise the level: icefarm orders".to_owned(),
        Rejection::NeedsBuilding { field, building } => {
            format!("build it on any of your fields there: icefarm build {field} {}", building_name(rules, building))
        }
        Rejection::Retired { .. } => "`icefarm rules` lists what can be chosen".to_owned(),
        _ => return None,
    })
}

pub fn no_such_player(name: &str, receipt: Option<&wire::Receipt>) -> Failure {
    let refusal = Refusal::no_such_player(name, receipt);
    Failure::new(Exit::Rejected, format!("nobody called '{name}' has entered the world"))
        .hint(format!("a player enters with the first command: icefarm claim X,Y --as {}", text::quoted(name)))
        .with_refusal(refusal)
}

/// The command that starts `node`. The node is local only if its data is beside the profile: its configuration is there in any case.
pub fn start_command(cluster: &Path, node: NodeId) -> String {
    let home = cluster.with_file_name(node.to_string());
    let beside = home.join("node.toml");
    if beside.exists() && home.join("data").exists() {
        format!("`icefarm node --config {}`", text::quoted(&beside.display().to_string()))
    } else {
        format!("on its machine: `icefarm node --config {node}/node.toml`")
    }
}

pub fn not_connected(error: &ConnectError, profile: &str) -> Failure {
    if let Some(why) = error.refusal() {
        return Failure::new(Exit::NotAllowed, format!("the nodes refuse the token in {profile}: {why}"))
            .hint(standing_hint(why).unwrap_or("another profile comes from the cluster's operator"));
    }
    match error {
        ConnectError::Nobody(tried) => {
            let missing: Vec<NodeId> = tried.iter().map(|tried| tried.node).collect();
            let refusal = Refusal::unavailable("no", Reason::NotConnected.word(), &missing, 500);
            // Most reasons already name the node.
            let why = tried.iter().map(|tried| {
                let why = tried.why.to_string();
                if why.starts_with(&format!("{} ", tried.node)) { why } else { tried.to_string() }
            });
            let why: Vec<String> = why.collect();
            let dir = Path::new(profile).parent().filter(|dir| dir.join("cluster.toml").exists());
            let start = match dir.filter(|dir| *dir != Path::new("./icefarm-data")) {
                Some(dir) if let Some(node) = files::first_remote_node(dir) => {
                    format!("start {0} on its machine: `icefarm node --config {0}/node.toml`", node.id)
                }
                Some(dir) => format!("`icefarm up --data {}` starts all its nodes on this machine", dir.display()),
                None => "`icefarm up` starts one on this machine".to_owned(),
            };
            Failure::new(Exit::Unavailable, format!("no node can be reached: {}", why.join("; ")))
                .hint(format!("is the cluster of {profile} running? {start}"))
                .with_refusal(refusal)
        }
        _ => Failure::machine(error).hint(format!("the profile in use is {profile}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_data;
    use world::{Acorns, BuildingId, CropId, FieldId, Terrain};

    fn of(error: &Error) -> Failure {
        let rules = test_data::rules();
        failure(
            error,
            Context {
                action: "plant 5,6",
                rules: &rules,
                now: Millis(1_000),
                level: Some(Level::Session),
                player: None,
                cluster: Path::new("client.toml"),
            },
        )
    }

    fn object(failure: &Failure) -> String {
        serde_json::to_string(&failure.refusal()).unwrap()
    }

    #[test]
    fn a_rejection_has_its_reason_and_the_offending_values() {
        let field: FieldId = "5,6".parse().unwrap();
        let receipt = r#""receipt":{"shard":12,"node":"n2","slot":811,"level":"strong","bound_ms":0}}"#;
        let cases = [
            (
                Rejection::AlreadyOwned { field, owner: test_data::name("scrat") },
                r#""reason":"already_owned","owner":"scrat""#,
            ),
            (Rejection::NotOwner { field, owner: None }, r#""reason":"not_owner","owner":null"#),
            (Rejection::NotClaimable { field, terrain: Terrain::Lake }, r#""reason":"not_claimable","terrain":"lake""#),
            (
                Rejection::TooManyInChunk { field, player: test_data::name("scrat"), limit: 64 },
                r#""reason":"too_many_in_chunk","limit":64"#,
            ),
            (Rejection::AlreadyPlanted { field, crop: CropId(0) }, r#""reason":"already_planted","crop":"lichen""#),
            (Rejection::NothingPlanted { field }, r#""reason":"nothing_planted""#),
            (Rejection::NotRipe { field, at: Millis(61_000) }, r#""reason":"not_ripe","ripe_ms":61000"#),
            (
                Rejection::AlreadyBuilt { field, building: BuildingId(0) },
                r#""reason":"already_built","building":"igloo""#,
            ),
            (
                Rejection::PriceTooHigh { price: Acorns(9), max: Acorns(8) },
                r#""reason":"price_too_high","max":8,"price":9"#,
            ),
        ];
        for (rejection, middle) in cases {
            let failure = of(&Error::Rejected(rejection, vec![test_data::receipt()]));
            assert_eq!(failure.status, Exit::Rejected);
            assert_eq!(object(&failure), format!(r#"{{"outcome":"rejected",{middle},{receipt}"#));
        }
    }

    #[test]
    fn an_unripe_crop_is_reported_with_the_time_left() {
        let rejection = Rejection::NotRipe { field: "5,6".parse().unwrap(), at: Millis(62_000) };
        let failure = of(&Error::Rejected(rejection, vec![test_data::receipt()]));
        assert_eq!(failure.message, "plant 5,6: the crop on 5,6 is not ripe yet: 1 min 1 s to go");
    }

    #[test]
    fn unavailable_says_whether_it_was_applied_and_who_is_missing() {
        let error = Error::Unavailable {
            applied: Applied::Unknown,
            reason: Reason::NoQuorum,
            missing: vec![NodeId(2), NodeId(3)],
            retry_after_ms: 500,
            unmet: None,
        };
        let failure = of(&error);
        assert_eq!(failure.status, Exit::Unavailable);
        assert!(failure.message.contains("n2 and n3"), "{failure}");
        assert_eq!(
            object(&failure),
            r#"{"outcome":"unavailable","applied":"unknown","reason":"no_quorum","missing":["n2","n3"],"retry_after_ms":500}"#
        );
    }

    #[test]
    fn a_level_that_could_not_be_met_is_named() {
        let error = Error::Unavailable {
            applied: Applied::No,
            reason: Reason::TooStale,
            missing: Vec::new(),
            retry_after_ms: 500,
            unmet: None,
        };
        let failure = of(&error);
        assert_eq!((failure.status, failure.refusal()), (Exit::Unavailable, Refusal::not_applied("too_stale")));
        assert!(failure.hint.as_deref().unwrap_or_default().contains("'session'"), "{failure}");
    }

    #[test]
    fn a_refusal_of_the_account_does_not_suggest_another_profile() {
        use auth::TokenError;

        let scrat = test_data::name("scrat");
        for (refusal, advice) in [
            (TokenError::Banned(scrat), "unban"),
            (TokenError::BannedUntil(scrat, Millis(1_000)), "unban"),
            (TokenError::DeletionScheduled(scrat, Millis(1_000)), "cancel-deletion"),
            (TokenError::Deleted(scrat), "another name"),
            (TokenError::Revoked, "profile"),
        ] {
            let failure = of(&Error::NotAllowed { reason: refusal.to_string() });
            assert!(failure.hint.as_deref().unwrap_or_default().contains(advice), "{failure}");
        }
    }

    #[test]
    fn not_allowed_and_invalid_have_statuses_of_their_own() {
        let refused = of(&Error::NotAllowed { reason: "not your field hand".into() });
        assert_eq!(refused.status, Exit::NotAllowed);
        assert_eq!(of(&Error::Invalid { reason: "no".into() }).status, Exit::Usage);
        assert!(object(&refused).starts_with(r#"{"outcome":"not_allowed","message":"#));
    }
}

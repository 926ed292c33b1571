//! Keyed commands, accounts, logins and the audit log.

use crate::{Field, Receipt, schemas};
use actions::KeyedCommand;
use serde::Serialize;
use std::time::Duration;
use ts_rs::TS;
use utoipa::ToSchema;
use world::{PlayerName, RuleBook, Standing, TokenId};

/// A keyed command that has taken effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Keyed {
    #[ts(type = "\"granted\" | \"charged\" | \"taken\" | \"spoiled\"")]
    #[schema(schema_with = schemas::keyed)]
    outcome: &'static str,
    /// Whether an earlier request with this key had done it. The other members are then as they were at that time.
    repeated: bool,
    player: KeyedPlayer,
    /// After `charge`: the acorns that it has removed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional, type = "number")]
    charged: Option<u64>,
    /// After `take` and `spoil`: the field.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    field: Option<Field>,
    receipt: Receipt,
}

/// The player whose wallet or field a keyed command has changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct KeyedPlayer {
    name: String,
    /// After `grant` and `charge`: the wallet.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional, type = "number")]
    acorns: Option<u64>,
}

impl Keyed {
    /// Converts the SDK's result for `command`.
    pub fn new(command: KeyedCommand, keyed: &client::Keyed, rules: &RuleBook) -> Self {
        Self {
            outcome: command.done(),
            repeated: keyed.repeated,
            player: KeyedPlayer { name: keyed.player.to_string(), acorns: keyed.wallet.map(|wallet| wallet.acorns.0) },
            charged: keyed.charged.map(|acorns| acorns.0),
            field: keyed.field.as_ref().map(|field| Field::new(field, rules)),
            receipt: (&keyed.receipt).into(),
        }
    }
}

/// A player's account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Account {
    name: String,
    #[ts(type = "\"active\" | \"banned\" | \"deleting\" | \"deleted\"")]
    #[schema(schema_with = schemas::account_status)]
    status: &'static str,
    #[ts(type = "number")]
    acorns: u64,
    /// The acorns on their way to the wallet.
    #[ts(type = "number")]
    pending: u64,
    /// The number of the player's fields.
    #[ts(type = "number")]
    fields: u64,
    /// The providers of the player's external identities; `studio` for an external id.
    logins: Vec<String>,
    /// The same identities, each with its id.
    identities: Vec<Identity>,
    /// Whether the player is banned. A deleted account keeps its ban, which keeps its logins out.
    banned: bool,
    /// When the ban ends by itself, in the world's time.
    #[ts(type = "number | null")]
    banned_until_ms: Option<u64>,
    /// When the deletion that the player has asked for begins.
    #[ts(type = "number | null")]
    deletion_due_ms: Option<u64>,
}

/// An external identity by which a player enters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct Identity {
    /// Names the login, for `unlink`.
    id: String,
    provider: String,
}

impl From<&client::Login> for Identity {
    fn from(login: &client::Login) -> Self {
        Self { id: login.id.to_string(), provider: login.provider.clone() }
    }
}

/// A player's logins.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct LoginList {
    #[ts(type = "\"ok\"")]
    #[schema(schema_with = schemas::ok)]
    outcome: &'static str,
    /// The oldest first.
    identities: Vec<Identity>,
}

impl From<&[client::Login]> for LoginList {
    fn from(logins: &[client::Login]) -> Self {
        Self { outcome: "ok", identities: logins.iter().map(Identity::from).collect() }
    }
}

impl From<&client::AccountInfo> for Account {
    fn from(account: &client::AccountInfo) -> Self {
        Self {
            name: account.name.to_string(),
            status: account.status.word(),
            acorns: account.acorns.0,
            pending: account.pending.0,
            fields: account.fields,
            logins: account.logins.clone(),
            identities: account.identities.iter().map(Identity::from).collect(),
            banned: account.is_banned,
            banned_until_ms: account.banned_until.map(|end| end.0),
            deletion_due_ms: account.deletion_due.map(|due| due.0),
        }
    }
}

/// The answer to a request for an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct AccountAnswer {
    #[ts(type = "\"ok\"")]
    #[schema(schema_with = schemas::ok)]
    outcome: &'static str,
    player: Account,
}

impl From<&client::AccountInfo> for AccountAnswer {
    fn from(account: &client::AccountInfo) -> Self {
        Self { outcome: "ok", player: account.into() }
    }
}

/// A change of a player's standing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Moderated {
    #[ts(
        type = "\"banned\" | \"unbanned\" | \"revoked\" | \"unlinked\" | \"scheduled\" | \"cancelled\" | \"deleting\" | \"deleted\""
    )]
    #[schema(schema_with = schemas::moderated)]
    outcome: &'static str,
    player: ModeratedPlayer,
}

/// The player whose standing has changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct ModeratedPlayer {
    name: String,
    #[ts(type = "\"active\" | \"banned\" | \"deleting\" | \"deleted\"")]
    #[schema(schema_with = schemas::account_status)]
    status: &'static str,
    /// When the ban ends by itself, in the world's time.
    #[ts(type = "number | null")]
    banned_until_ms: Option<u64>,
    /// When the deletion that the player has asked for begins.
    #[ts(type = "number | null")]
    deletion_due_ms: Option<u64>,
}

impl Moderated {
    /// `player` has this standing after the change that `outcome` names.
    pub fn new(outcome: &'static str, player: PlayerName, standing: &Standing) -> Self {
        let player = ModeratedPlayer {
            name: player.to_string(),
            status: standing.status.word(),
            banned_until_ms: standing.terms.ban_ends.map(|end| end.at.0),
            deletion_due_ms: standing.terms.deletion.map(|due| due.at.0),
        };
        Self { outcome, player }
    }
}

/// A token that was revoked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct TokenRevoked {
    #[ts(type = "\"revoked\"")]
    #[schema(schema_with = schemas::revoked)]
    outcome: &'static str,
    /// The token's id.
    token_id: String,
}

impl From<TokenId> for TokenRevoked {
    fn from(token: TokenId) -> Self {
        Self { outcome: "revoked", token_id: token.to_string() }
    }
}

/// A page of the audit log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct AuditLog {
    #[ts(type = "\"ok\"")]
    #[schema(schema_with = schemas::ok)]
    outcome: &'static str,
    /// The latest first.
    entries: Vec<AuditEntry>,
    /// For earlier entries, ask again with this as `before`; `null` if there are none.
    next: Option<String>,
}

/// One action of an operator or a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct AuditEntry {
    id: String,
    #[ts(type = "number")]
    time_ms: u64,
    /// `operator`, `service`, or `player` for one who has deleted their own account.
    role: &'static str,
    /// The name in the actor's token.
    actor: Option<String>,
    /// The id of the actor's token, by which it can be revoked.
    token_id: String,
    /// Such as `grant`, `ban` or `drain`.
    action: String,
    /// The action's arguments, for people.
    detail: String,
    /// The player concerned.
    player: Option<String>,
    /// The key of a keyed command.
    key: Option<String>,
    /// Why, in the actor's words.
    reason: Option<String>,
    /// Why it had no effect; `null` if it was done.
    rejected: Option<&'static str>,
}

impl AuditLog {
    /// Converts the SDK's result for a query with this `limit`.
    pub fn new(entries: &[client::AuditEntry], limit: u32) -> Self {
        let text = |text: &String| Some(text.clone()).filter(|text| !text.is_empty());
        let entry = |entry: &client::AuditEntry| AuditEntry {
            id: entry.id.to_string(),
            time_ms: entry.time.0,
            role: entry.role,
            actor: text(&entry.actor),
            token_id: entry.token.to_string(),
            action: entry.verb.clone(),
            detail: entry.detail.clone(),
            player: entry.player.map(|player| player.to_string()),
            key: entry.key.clone(),
            reason: text(&entry.reason),
            rejected: entry.rejected,
        };
        let next = entries.last().filter(|_| entries.len() >= limit as usize).map(|last| last.id.to_string());
        Self { outcome: "ok", entries: entries.iter().map(entry).collect(), next }
    }
}

/// How players can enter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct LoginOptions {
    #[ts(type = "\"ok\"")]
    #[schema(schema_with = schemas::ok)]
    outcome: &'static str,
    /// Whether anyone may register with only a name.
    registration_open: bool,
    /// The names of the `OpenID` Connect providers.
    providers: Vec<String>,
    /// For how many seconds support can cancel a deletion that a player asks for.
    #[ts(type = "number")]
    deletion_wait_s: u64,
    /// Only if a new player's name gets a tag, as in `Anna.4821`, and so may have at most 27 bytes: `true`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    local_wallets: Option<bool>,
}

impl LoginOptions {
    /// The options of one node.
    pub fn new(
        registration_open: bool,
        providers: Vec<String>,
        deletion_wait: Option<Duration>,
        local_wallets: bool,
    ) -> Self {
        let deletion_wait_s = deletion_wait.map_or(0, |wait| wait.as_secs());
        Self {
            outcome: "ok",
            registration_open,
            providers,
            deletion_wait_s,
            local_wallets: local_wallets.then_some(true),
        }
    }
}

/// The beginning of a login at a provider. Keep `state`, `nonce` and `verifier` until the player returns.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct LoginStart {
    /// Where to send the player.
    pub url: String,
    /// The provider returns it beside `code`. Drop a return with any other value.
    pub state: String,
    /// The ID token must have it.
    pub nonce: String,
    /// The PKCE code verifier.
    pub verifier: String,
}

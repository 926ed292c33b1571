//! Registers new players.

use super::local_names::LocalNames;
use super::{Accounts, credentials};
use crate::cluster::idempotency;
use crate::protocol::problem::{Kind, Problem};
use crate::server::http::ClientAddr;
use actions::Binding;
use auth::TokenError;
use client::Submission;
use shares::{CallerId, Resource};
use std::time::Instant;
use wire::Receipt;
use wire::accounts::Issued;
use world::{Command, Millis, Outcome, PlayerName, PlayerView};

/// The most tagged names that one registration may lose to simultaneous ones.
const MAX_CHOICES: u8 = 8;

/// The name belongs to another player. The receipt is that of the name's own shard, if that has decided.
#[derive(Clone, Copy, Debug)]
pub struct NameTaken(pub Option<Receipt>);

/// Charges the address `from` for a registration, unless the name is known to be taken.
pub async fn charge(accounts: &Accounts, name: PlayerName, from: Option<ClientAddr>) -> Result<(), Problem> {
    if from.is_some() && is_limited(accounts) && !names::is_taken(&accounts.cluster.client()?, name).await? {
        charge_address(accounts, from)?;
    }
    Ok(())
}

pub fn charge_address(accounts: &Accounts, from: Option<ClientAddr>) -> Result<(), Problem> {
    let Some(ClientAddr(from)) = from.filter(|_| is_limited(accounts)) else { return Ok(()) };
    accounts
        .limits
        .rates
        .registration(from)
        .inspect_err(|_| accounts.limits.note_limited(CallerId::at(from), Resource::REGISTRATIONS))
}

fn is_limited(accounts: &Accounts) -> bool {
    accounts.limits.rates.limits_registrations() || accounts.limits.scarcity.is_memory_short()
}

/// Reserves `name` for a new player; false if it is taken.
pub async fn reserve(accounts: &Accounts, name: PlayerName) -> Result<bool, Problem> {
    if accounts.auth.gate.check_player(name).is_err() {
        return Ok(false);
    }

    accounts.reservations.begin(name, Instant::now());
    let is_reserved = names::reserve(&accounts.cluster.client()?, name).await?;
    if !is_reserved {
        accounts.reservations.end(name);
    }
    Ok(is_reserved)
}

/// A request to register a player who has no login.
pub struct Registration<'a> {
    pub name: PlayerName,
    /// With a region, the name gets a tag.
    pub wallet_region: Option<String>,
    pub key: Option<&'a str>,
    /// `None` for an operator, whom no setting restricts.
    pub from: Option<ClientAddr>,
    /// The latest expiry of the token.
    pub limit: Option<Millis>,
}

/// The account that this request, or an earlier one with its key, has created.
struct NewAccount {
    wallet: PlayerView,
    receipt: Receipt,
    /// The generation of the name's credentials at the registration.
    generation: u64,
}

type Created = Result<NewAccount, NameTaken>;

impl Registration<'_> {
    pub async fn carry_out(&self, accounts: &Accounts) -> Result<Result<Issued, NameTaken>, Problem> {
        if self.from.is_some() && accounts.settings().accounts.is_registration_closed {
            return Err(Problem::new(Kind::RegistrationClosed, "`GET /v1/logins` lists the ways to enter"));
        }

        let created = match &self.wallet_region {
            Some(region) => self.create_tagged(accounts, region).await?,
            None => self.create_as_asked(accounts).await?,
        };
        match created {
            Ok(account) => self.issue(accounts, account).await.map(Ok),
            Err(taken) => Ok(Err(taken)),
        }
    }

    async fn create_as_asked(&self, accounts: &Accounts) -> Result<Created, Problem> {
        charge(accounts, self.name, self.from).await?;
        if reserve(accounts, self.name).await? {
            self.create(accounts, self.name).await
        } else {
            Ok(Err(NameTaken(None)))
        }
    }

    /// Gateways draw different tags, so each choice of a name is a first-wins binding of the key. Only the logged outcome that the name
    /// is another player's leads to the next choice. Every repeat therefore walks the same chain, and ends at the same account.
    async fn create_tagged(&self, accounts: &Accounts, region: &str) -> Result<Created, Problem> {
        let mut names = LocalNames::new(accounts, self.name, region).await?;
        for nth in 0..MAX_CHOICES {
            let Some(name) = self.choose(accounts, &mut names, nth).await? else { break };
            if let created @ Ok(_) = self.create(accounts, name).await? {
                return Ok(created);
            }
        }
        Ok(Err(NameTaken(None)))
    }

    /// The reserved name that is this key's `nth` choice.
    async fn choose(
        &self,
        accounts: &Accounts,
        names: &mut LocalNames<'_>,
        nth: u8,
    ) -> Result<Option<PlayerName>, Problem> {
        let from = self.from.filter(|_| nth == 0);
        let Some(key) = self.key else { return reserve_any(accounts, names, from).await };
        let service = accounts.cluster.client()?.service();
        let id = idempotency::for_name_choice(self.name, key, nth);

        // The reservation of an interrupted attempt may have run out.
        if let Some(Binding { player, .. }) = service.binding(id).await? {
            return Ok(reserve(accounts, player).await?.then_some(player));
        }

        let Some(player) = reserve_any(accounts, names, from).await? else { return Ok(None) };
        Ok(Some(service.bind(id, Binding { player, tag: 0 }).await?.player))
    }

    async fn create(&self, accounts: &Accounts, name: PlayerName) -> Result<Created, Problem> {
        let player = accounts.cluster.client()?.player(name.as_str())?;

        // A revocation changes the generation, and so makes a repeat a new request, which finds the name taken. The name may have a
        // generation already, from an account that a restore has lost.
        let generation = accounts.auth.gate.standing(name).generation;
        let numbered = self.key.map(|key| idempotency::for_registration(name, key, generation));
        let registered = player.submit(Submission::from(Command::Register).numbered(numbered)).await?;

        let Outcome::Registered { player: wallet, new } = registered.outcome else {
            return Err(Problem::unexpected_answer());
        };
        accounts.reservations.end(name);
        let receipt = registered.receipt;
        Ok(if new { Ok(NewAccount { wallet, receipt, generation }) } else { Err(NameTaken(Some(receipt))) })
    }

    async fn issue(&self, accounts: &Accounts, account: NewAccount) -> Result<Issued, Problem> {
        let NewAccount { wallet, receipt, generation } = account;
        let name = wallet.name;
        TokenError::check_standing(name, generation, accounts.auth.gate.standing(name))?;
        let holder = (name, credentials::account_after_write(accounts, name).await?, generation);
        Ok(credentials::sign(accounts, holder, (wallet, receipt), true, self.limit).await)
    }
}

/// Reserves one of `names`, and charges `from` once.
async fn reserve_any(
    accounts: &Accounts,
    names: &mut LocalNames<'_>,
    mut from: Option<ClientAddr>,
) -> Result<Option<PlayerName>, Problem> {
    while let Some(name) = names.next().await? {
        charge_address(accounts, from.take())?;
        if reserve(accounts, name).await? {
            return Ok(Some(name));
        }
    }
    Ok(None)
}

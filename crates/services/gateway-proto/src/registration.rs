//! Registers new players.

use crate::local_names::LocalNames;
use crate::{Error, Gateway, Holder, keys, standing};
use actions::Binding;
use client_proto::{Applied, Cluster, Failure};
use wire::Receipt;
use world::{Account, Command, Outcome, PlayerName, PlayerView};

/// The most tagged names that one registration may lose to simultaneous ones.
const MAX_CHOICES: u8 = 8;

/// The name belongs to another player. The receipt is that of the name's own shard, if that has decided.
#[derive(Clone, Copy, Debug)]
pub struct NameTaken(pub Option<Receipt>);

/// Charges the caller for a registration, unless the name is known to be taken.
pub(crate) async fn charge(gateway: &dyn Gateway, name: PlayerName) -> Result<(), Error> {
    if gateway.limits_registrations() && !names::is_taken(gateway.cluster(), name).await? {
        gateway.charge_registration()?;
    }
    Ok(())
}

/// Reserves `name` for a new player; false if it is taken.
pub(crate) async fn reserve(gateway: &dyn Gateway, name: PlayerName) -> Result<bool, Error> {
    if !gateway.known_standing(name).may_play() {
        return Ok(false);
    }

    gateway.note_reservation(name, true);
    let is_reserved = names::reserve(gateway.cluster(), name).await?;
    if !is_reserved {
        gateway.note_reservation(name, false);
    }
    Ok(is_reserved)
}

/// The account that a registration has made or found. A failure must not claim that the registration had no effect.
pub async fn account_after_write(cluster: &dyn Cluster, player: PlayerName) -> Result<Account, Error> {
    let mut found = cluster.account(player).await;
    if let Err(Failure::Unavailable { applied, .. }) = &mut found {
        *applied = Applied::Unknown;
    }
    found?.ok_or(Error::UnexpectedAnswer)
}

/// A request to register a player who has no login.
#[derive(Clone, Debug)]
pub struct Registration<'a> {
    /// The name that is asked for.
    pub name: PlayerName,
    /// With a region, the name gets a tag.
    pub wallet_region: Option<String>,
    /// The idempotency key.
    pub key: Option<&'a str>,
}

/// The account that this request, or an earlier one with its key, has created.
#[derive(Clone, Copy, Debug)]
pub struct NewAccount {
    /// It has the generation of the name's credentials at the registration.
    pub holder: Holder,
    /// The wallet at the registration.
    pub wallet: PlayerView,
    /// Where the registration was decided.
    pub receipt: Receipt,
}

/// The result of a registration that was decided.
pub type Created = Result<NewAccount, NameTaken>;

impl Registration<'_> {
    /// Creates the account, once for the key.
    pub async fn carry_out(&self, gateway: &dyn Gateway) -> Result<Created, Error> {
        match &self.wallet_region {
            Some(region) => self.create_tagged(gateway, region).await,
            None => self.create_as_asked(gateway).await,
        }
    }

    async fn create_as_asked(&self, gateway: &dyn Gateway) -> Result<Created, Error> {
        charge(gateway, self.name).await?;
        if reserve(gateway, self.name).await? {
            self.create(gateway, self.name).await
        } else {
            Ok(Err(NameTaken(None)))
        }
    }

    /// Gateways draw different tags, so each choice of a name is a first-wins binding of the key. Only the logged outcome that the name
    /// is another player's leads to the next choice. Every repeat therefore walks the same chain, and ends at the same account.
    async fn create_tagged(&self, gateway: &dyn Gateway, region: &str) -> Result<Created, Error> {
        let mut names = LocalNames::new(gateway, self.name, region).await?;
        for nth in 0..MAX_CHOICES {
            let Some(name) = self.choose(gateway, &mut names, nth).await? else {
                // A name that an earlier attempt has lost can no longer be reserved once its holder is banned or deleted.
                if self.has_chosen(gateway, nth + 1).await? {
                    continue;
                }
                break;
            };
            if let created @ Ok(_) = self.create(gateway, name).await? {
                return Ok(created);
            }
        }
        Ok(Err(NameTaken(None)))
    }

    /// Whether an attempt with this key has made an `nth` choice.
    async fn has_chosen(&self, gateway: &dyn Gateway, nth: u8) -> Result<bool, Error> {
        let Some(key) = self.key else { return Ok(false) };
        Ok(gateway.cluster().binding(keys::for_name_choice(self.name, key, nth)).await?.is_some())
    }

    /// The reserved name that is this key's `nth` choice.
    async fn choose(
        &self,
        gateway: &dyn Gateway,
        names: &mut LocalNames<'_>,
        nth: u8,
    ) -> Result<Option<PlayerName>, Error> {
        let Some(key) = self.key else { return reserve_any(gateway, names, nth == 0).await };
        let cluster = gateway.cluster();
        let id = keys::for_name_choice(self.name, key, nth);

        // The reservation of an interrupted attempt may have run out.
        if let Some(Binding { player, .. }) = cluster.binding(id).await? {
            return Ok(reserve(gateway, player).await?.then_some(player));
        }

        let Some(player) = reserve_any(gateway, names, nth == 0).await? else { return Ok(None) };
        Ok(Some(cluster.bind(id, Binding { player, tag: 0 }).await?.player))
    }

    async fn create(&self, gateway: &dyn Gateway, name: PlayerName) -> Result<Created, Error> {
        // A revocation changes the generation, and so makes a repeat a new request, which finds the name taken. The name may have a
        // generation already, from an account that a restore has lost.
        let generation = gateway.known_standing(name).generation;
        let numbered = self.key.map(|key| keys::for_registration(name, key, generation));
        let (outcome, receipts) = gateway.cluster().submit(name, Command::Register, numbered).await?;

        let (Outcome::Registered { player: wallet, new }, Some(&receipt)) = (outcome, receipts.last()) else {
            return Err(Error::UnexpectedAnswer);
        };
        gateway.note_reservation(name, false);
        if !new {
            return Ok(Err(NameTaken(Some(receipt))));
        }

        let known = gateway.known_standing(name);
        if generation < known.generation {
            return Err(Error::Revoked);
        }
        standing::check(name, known)?;
        let holder = (name, account_after_write(gateway.cluster(), name).await?, generation);
        Ok(Ok(NewAccount { holder, wallet, receipt }))
    }
}

/// Reserves one of `names`, and charges the caller once if the reservation `is_charged`.
async fn reserve_any(
    gateway: &dyn Gateway,
    names: &mut LocalNames<'_>,
    mut is_charged: bool,
) -> Result<Option<PlayerName>, Error> {
    while let Some(name) = names.next().await? {
        if std::mem::take(&mut is_charged) {
            gateway.charge_registration()?;
        }
        if reserve(gateway, name).await? {
            return Ok(Some(name));
        }
    }
    Ok(None)
}

//! Demo players for `icefarm up --bots`.
//!
//! Each bot settles at a site of its region. It founds a camp if the world asks for one, claims land, plants, tends and harvests.
//! Sometimes it builds, helps a neighbour, delivers an order, or sells, buys or trades a field. It pauses in between as a person would.
//! Bots use the SDK like any other program.

use client::{Client, Error, Player, ReadOptions, Reply, SiteQuery, Submission};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::sleep;
use world::{
    Acorns, Bargain, BuildingId, CharacterId, ChunkId, Command, CropId, FieldId, FieldView, Goods, Millis, Rect,
    Rejection, RuleBook, TradeState,
};
use world::{EntryKind, Outcome};

/// Bots avoid the fields that the tour and the help tell users to claim.
const RESERVED: (RangeInclusive<u32>, RangeInclusive<u32>) = (30_978..=30_985, 8_187..=8_193);
/// How far from home a bot looks for neighbours.
const RADIUS: u64 = 12;
/// Attempts to find a claimable field.
const MAX_TRIES: usize = 16;
/// The pause between two actions: its minimum, and its range.
const THINK_MS: (u64, u64) = (400, 1_600);
/// A bot that has this much land gives some up.
const MAX_FIELDS: usize = 40;
const OFFER_LIFETIME_MS: u64 = 120_000;
/// The asking price of a field: its minimum, and its range.
const PRICE: (u64, u64) = (5, 45);
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

/// Runs `count` bots until the client closes or the task is aborted.
pub async fn run(client: Client, count: usize) {
    let mut bots = JoinSet::new();
    let regions: BTreeSet<String> = client.known_nodes().into_iter().map(|node| node.region).collect();
    for (number, region) in (0..count).zip(regions.iter().cycle()) {
        let name = format!("bot-{}", number + 1);
        match client.player(&name) {
            Ok(player) => {
                bots.spawn(Bot::new(client.clone(), player, region.clone(), number as u64).play());
            }
            Err(error) => tracing::warn!(name, %error, "this bot cannot play"),
        }
    }
    while bots.join_next().await.is_some() {}
}

struct Bot {
    client: Client,
    player: Player,
    rules: Arc<RuleBook>,
    region: String,
    home: (u64, u64),
    /// Whether its camp is at `home`, so that it cannot move.
    has_camp: bool,
    /// What it owns, and when what grows there is ripe.
    land: BTreeMap<FieldId, Option<Millis>>,
    /// The buildings that it has seen on its land, by chunk. Some crops need one.
    buildings: BTreeSet<(ChunkId, BuildingId)>,
    rng: u64,
}

impl Bot {
    fn new(client: Client, player: Player, region: String, number: u64) -> Self {
        // Each start gives a different walk; the client's clock is random enough for that.
        let (rng, rules) = (client.time().0 ^ (number << 32) | 1, client.rules());
        Self {
            rng,
            client,
            player,
            rules,
            region,
            home: (0, 0),
            has_camp: false,
            land: BTreeMap::new(),
            buildings: BTreeSet::new(),
        }
    }

    /// Moves to a suggested site, and returns the command that takes it.
    async fn settle(&mut self) -> Option<Command> {
        let mut query = SiteQuery::default();
        query.region = Some(self.region.clone());
        let field = self.client.sites(&query).await.ok()?.into_iter().find(|site| !is_reserved(site.field))?.field;
        self.home = (field.x().into(), field.y().into());

        match &self.rules.mechanics.camps {
            Some(camps) => Some(Command::build(field, camps.building, self.rules.building(camps.building)?.costs)),
            None => self.choose(),
        }
    }

    /// A field beside the bot's land that can be claimed, unless somebody has been first. The nearest to home of a few keeps farms compact.
    fn nearby(&mut self) -> Option<FieldId> {
        let (owned, home): (Vec<FieldId>, _) = (self.land.keys().copied().collect(), self.home);
        if owned.is_empty() {
            return self.claimable(home);
        }
        let candidates = (0..MAX_TRIES).filter_map(|_| {
            let (from, (dx, dy)) = (self.pick(&owned)?, *self.pick(&[(-1, 0), (1, 0), (0, -1), (0, 1)])?);
            let field =
                self.claimable((from.x().checked_add_signed(dx)?.into(), from.y().checked_add_signed(dy)?.into()))?;
            let is_in_reach = !self.has_camp || self.is_in_home_chunk(field);
            (is_in_reach && !self.land.contains_key(&field)).then_some(field)
        });
        candidates.take(4).min_by_key(|field| home.0.abs_diff(field.x().into()).max(home.1.abs_diff(field.y().into())))
    }

    fn claimable(&self, (x, y): (u64, u64)) -> Option<FieldId> {
        let field = FieldId::new(u32::try_from(x).ok()?, u32::try_from(y).ok()?).ok()?;
        let free = self.client.terrain().at(field).claimable() && !is_reserved(field);
        free.then_some(field)
    }

    async fn play(mut self) {
        while let Err(error) = self.player.submit(Command::Register).await {
            tracing::debug!(player = %self.player.name(), %error, "not registered yet");
            sleep(RETRY_INTERVAL).await;
        }
        self.recall_land().await;
        loop {
            let pause = THINK_MS.0 + self.random_below(THINK_MS.1);
            sleep(Duration::from_millis(pause)).await;
            self.rules = self.client.rules();
            let Some(command) = self.take_turn().await else { continue };
            match self.player.submit(Submission::from(command).without_registration()).await {
                Ok(done) => done.field().into_iter().for_each(|view| self.see(view)),
                Err(Error::Rejected(rejection, _)) => self.learn(rejection),
                Err(Error::Closed) => return,
                _ => {
                    sleep(RETRY_INTERVAL).await;
                    // The command may have taken its site.
                    if self.land.is_empty() {
                        self.recall_land().await;
                    }
                }
            }
        }
    }

    /// Finds the land that the bot had before a restart.
    async fn recall_land(&mut self) {
        let chunks = match self.player.state(ReadOptions::usual()).await.map(|state| state.estate) {
            Ok(Some(estate)) => Ok(estate.chunks),
            // Below feature level 4, only the land's own shards know.
            _ => {
                self.client.estate(self.player.name().as_str(), ReadOptions::usual()).await.map(|estate| estate.chunks)
            }
        };

        for rect in chunks.into_iter().flatten().map(|(chunk, _)| Rect::of_chunk(chunk)) {
            let Ok(view) = self.client.view(rect, ReadOptions::usual()).await else { continue };
            view.fields.iter().for_each(|field| self.see(field));
        }
    }

    /// Updates the bot's knowledge of its land.
    fn see(&mut self, view: &FieldView) {
        if view.owner != Some(self.player.name()) {
            self.land.remove(&view.field);
            return;
        }
        if self.land.is_empty() {
            self.home = (view.field.x().into(), view.field.y().into());
        }
        self.land.insert(view.field, view.crop.map(|crop| crop.ripe));
        self.buildings.extend(view.structures.iter().map(|building| (view.field.chunk(), *building)));
        if view.structures.iter().any(|building| self.rules.mechanics.camp(*building).is_some()) {
            (self.has_camp, self.home) = (true, (view.field.x().into(), view.field.y().into()));
        }
    }

    /// Does one thing at random, or returns the command for it.
    async fn take_turn(&mut self) -> Option<Command> {
        let is_settled = if self.rules.mechanics.camps.is_some() { self.has_camp } else { !self.land.is_empty() };
        if !is_settled {
            return self.settle().await;
        }
        match self.random_below(48) {
            0..3 => self.barter().await,
            3 => self.deliver().await,
            4..8 => return self.shop().await,
            8..10 if self.rules.mechanics.helping.is_some() => return self.help().await,
            _ => return self.choose(),
        }
        None
    }

    async fn deliver(&self) {
        if self.rules.mechanics.orders.is_empty() && self.rules.mechanics.first_orders.is_empty() {
            return;
        }
        let Ok(progress) = self.player.progress().await else { return };
        let first = progress.first_order.filter(|order| order.done == order.count).map(|order| order.id);
        let daily = progress.orders.iter().filter(|order| order.done == order.count && !order.is_delivered);
        for id in first.into_iter().chain(daily.map(|order| order.id)) {
            // A later turn tries again.
            drop(self.player.deliver(id).await);
        }
    }

    /// Looks for a neighbour's crop to tend.
    async fn help(&mut self) -> Option<Command> {
        let (now, mut fields) = (self.client.time(), self.neighbouring_fields().await?);
        fields.retain(|field| field.crop.is_some_and(|crop| crop.ripe > now));
        Some(Command::Tend { field: self.pick(&fields)?.field })
    }

    /// Chooses the next command at random. Ripe crops come first.
    fn choose(&mut self) -> Option<Command> {
        let now = self.client.time();
        if let Some((&field, _)) = self.land.iter().find(|(_, ripe)| ripe.is_some_and(|ripe| ripe <= now)) {
            return Some(Command::Harvest { field });
        }
        let empty = self.land.iter().find(|(_, ripe)| ripe.is_none()).map(|(&field, _)| field);
        let any = self.land.keys().nth(usize::try_from(self.rng >> 8).unwrap_or(0) % self.land.len().max(1)).copied();
        match (self.random_below(10), empty, any) {
            (0..=3 | 8, Some(field), _) => {
                let crops: Vec<u8> = (0..=u8::MAX).filter(|id| self.can_plant(field, CropId(*id))).collect();
                Some(Command::Plant { field, crop: CropId(self.entry(EntryKind::Crop, |id| crops.contains(&id))?) })
            }
            (4, _, Some(field)) => Some(Command::Tend { field }),
            (5, _, Some(field)) => {
                let rules = self.rules.clone();
                let is_plain =
                    |id| rules.building(BuildingId(id)).is_some() && rules.mechanics.camp(BuildingId(id)).is_none();
                let building = BuildingId(self.entry(EntryKind::Building, is_plain)?);
                Some(Command::build(field, building, self.rules.building(building)?.costs))
            }
            (7, _, Some(field)) if self.land.len() >= MAX_FIELDS / 2 => {
                Some(Command::Offer { field, price: Some(Acorns(PRICE.0 + self.random_below(PRICE.1))) })
            }
            (6, _, Some(field)) if self.land.len() >= MAX_FIELDS => Some(Command::Abandon { field }),
            _ if self.land.len() >= MAX_FIELDS => None,
            _ => {
                let (field, count) = (self.nearby()?, self.rules.characters.len());
                let character = CharacterId(self.entry(EntryKind::Character, |id| usize::from(id) < count)?);
                Some(Command::Claim { field, character })
            }
        }
    }

    fn can_plant(&self, field: FieldId, crop: CropId) -> bool {
        let needs = self.rules.mechanics.required_buildings.get(&crop);
        self.rules.crop(crop).is_some_and(|crop| crop.grows_on.contains(self.client.terrain().at(field)))
            && needs.is_none_or(|building| self.buildings.contains(&(field.chunk(), *building)))
    }

    /// Looks for the cheapest field that a neighbour sells.
    async fn shop(&mut self) -> Option<Command> {
        let offers =
            self.neighbouring_fields().await?.into_iter().filter_map(|field| Some((field.price?, field.field)));
        offers.min().map(|(at_most, field)| Command::Buy { field, at_most, version: None })
    }

    async fn neighbouring_fields(&self) -> Option<Vec<FieldView>> {
        let (side, reach) = (u32::try_from(2 * RADIUS + 1).ok()?, RADIUS);
        let at = |home: u64| u32::try_from(home.checked_sub(reach)?).ok();
        let corner = FieldId::new(at(self.home.0)?, at(self.home.1)?).ok()?;
        let around = self.client.view(Rect::new(corner, side, side).ok()?, ReadOptions::eventual()).await.ok()?;
        let me = self.player.name();
        let is_others = |field: &FieldView| field.owner.is_some_and(|owner| owner != me) && !is_reserved(field.field);
        Some(around.fields.into_iter().filter(is_others).collect())
    }

    /// Answers an offer; if there is none, makes one to a neighbour.
    async fn barter(&mut self) {
        let Ok((trades, _)) = self.player.trades().await else { return };
        let me = self.player.name();
        let mine = |offer: &world::Offer| offer.with == me;
        let open = trades.into_iter().find(|trade| trade.state == TradeState::Open && mine(&trade.offer));
        let wanted = match open {
            Some(trade) if worth(&trade.offer.gives) >= worth(&trade.offer.wants) => Bargain::Accept(trade.offer.id),
            Some(trade) => Bargain::Decline(trade.offer.id),
            None => match self.offer().await {
                Some(offer) => offer,
                None => return,
            },
        };
        let accepted = if let Bargain::Accept(id) = wanted { Some(id) } else { None };
        match (self.player.submit(wanted).await, accepted) {
            (Ok(Reply { outcome: Outcome::Trade(trade), .. }), Some(_)) => {
                trade.offer.wants.fields.iter().for_each(|field| _ = self.land.remove(field));
                self.land.extend(trade.offer.gives.fields.iter().map(|field| (*field, None)));
            }
            // One of the two no longer has what the trade needs. As long as the offer stands, the bot would look at no other.
            (Err(Error::Rejected(..)), Some(id)) => drop(self.player.submit(Bargain::Decline(id)).await),
            _ => {}
        }
    }

    /// Acorns for a neighbour's field, and sometimes a field of its own as well.
    async fn offer(&mut self) -> Option<Bargain> {
        let neighbouring_fields = self.neighbouring_fields().await?;
        let liked = self.pick(&neighbouring_fields)?;
        let own = self.land.keys().next().copied().filter(|_| self.random_below(2) == 0);
        let gives = Goods { fields: own.into_iter().collect(), acorns: Acorns(self.random_below(PRICE.0 + PRICE.1)) };
        let wants = Goods { fields: vec![liked.field], acorns: Acorns::ZERO };
        Some(Bargain::Offer { with: liked.owner?, gives, wants, for_ms: OFFER_LIFETIME_MS })
    }

    /// Corrects the bot's knowledge of its land after a rejection.
    fn learn(&mut self, rejection: Rejection) {
        match rejection {
            Rejection::NeedsBuilding { field, building } => _ = self.buildings.remove(&(field.chunk(), building)),
            // Its camp has lapsed, or an operator has taken it.
            Rejection::NoCamp { field, .. } if self.is_in_home_chunk(field) => {
                self.has_camp = false;
            }
            Rejection::AlreadyOwned { field, owner } if owner == self.player.name() => {
                self.land.insert(field, None);
            }
            Rejection::NotRipe { field, at } => {
                self.land.insert(field, Some(at));
            }
            Rejection::NotOwner { field, .. } => {
                self.land.remove(&field);
            }
            Rejection::AlreadyPlanted { field, .. } => {
                self.land.insert(field, Some(self.client.time()));
            }
            Rejection::NothingPlanted { field } => {
                self.land.insert(field, None);
            }
            _ => {}
        }
    }

    fn is_in_home_chunk(&self, field: FieldId) -> bool {
        self.claimable(self.home).is_some_and(|home| home.chunk() == field.chunk())
    }

    /// A random entry of the rule book that `fits` and is not retired.
    fn entry(&mut self, kind: EntryKind, fits: impl Fn(u8) -> bool) -> Option<u8> {
        let ids: Vec<u8> =
            (0..=u8::MAX).filter(|id| fits(*id) && !self.rules.mechanics.is_retired(kind, *id)).collect();
        self.pick(&ids).copied()
    }

    fn pick<'a, T>(&mut self, choices: &'a [T]) -> Option<&'a T> {
        choices.get(usize::try_from(self.random_below(choices.len() as u64)).ok()?)
    }

    /// A pseudo-random number below `below` (xorshift).
    fn random_below(&mut self, below: u64) -> u64 {
        self.rng ^= self.rng << 13;
        self.rng ^= self.rng >> 7;
        self.rng ^= self.rng << 17;
        if below == 0 { 0 } else { self.rng % below }
    }
}

/// What a bot thinks that something is worth, in acorns.
fn worth(goods: &Goods) -> u64 {
    goods.acorns.0.saturating_add(goods.fields.len() as u64 * (PRICE.0 + PRICE.1 / 2))
}

fn is_reserved(field: FieldId) -> bool {
    RESERVED.0.contains(&field.x()) && RESERVED.1.contains(&field.y())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_that_the_first_steps_claim_are_left_to_people() {
        let tour = [include_str!("../../../../docs/tour.md"), include_str!("supervisor.rs"), include_str!("../cli.rs")]
            .concat();
        let mut claimed = 0;
        for rest in tour.split("claim ").skip(1) {
            let Some(Ok(field)) = rest.split(' ').next().map(str::parse) else { continue };
            assert!(is_reserved(field), "a bot may have been at {field}");
            claimed += 1;
        }
        assert!(claimed > 4, "the first steps claim {claimed} fields");
    }
}

//! One bot. It lays out its farm quickly, and then works on it and enlarges it with pauses, as a person would. Sometimes it helps a
//! neighbour, delivers an order, or sells, buys or trades a field.

use super::persona::{Patch, Persona};
use super::village::{Lot, blocks, distance, is_reserved};
use client::{Client, Error, Player, ReadOptions, SiteQuery, Submission};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};
use world::{
    Acorns, Bargain, BuildingId, Change, CharacterId, ChunkId, Command, CropId, Edit, EntryKind, FieldId, FieldView,
    Goods, Json, Rect, Rejection, TradeState,
};

/// How far from home a bot looks for neighbours.
const RADIUS: u32 = 12;
/// The pause before a command: while the farm is laid out, and later.
const BUSY_MS: Range<u64> = 100..500;
const THINK_MS: Range<u64> = 400..2_000;
/// A ripe crop stays this long for visitors to see.
const RIPE_MS: u64 = 40_000;
const OFFER_LIFETIME_MS: u64 = 120_000;
/// The asking price of a field.
const PRICE: Range<u64> = 5..50;
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// A farm that could not grow tries again after this time.
const GROWTH_RETRY_INTERVAL: Duration = Duration::from_secs(10);

pub struct Bot {
    client: Client,
    player: Player,
    persona: Persona,
    region: String,
    /// Its fields, as it saw them last.
    land: BTreeMap<FieldId, FieldView>,
    /// What [`Persona::farm`] plans around its home.
    farm: Vec<(FieldId, Patch)>,
    /// The sites that it leaves to people.
    sites: Arc<[FieldId]>,
}

impl Bot {
    pub fn new(client: Client, player: Player, persona: Persona, region: String) -> Self {
        Self { client, player, persona, region, land: BTreeMap::new(), farm: Vec::new(), sites: Arc::default() }
    }

    /// Plays until the task is aborted. A bot without land begins at `lot`.
    pub async fn play(mut self, lot: Option<Lot>) {
        let mut lot = lot.map(|lot| {
            self.sites = lot.sites;
            lot.home
        });
        while let Err(error) = self.player.submit(Command::Register).await {
            tracing::debug!(player = %self.player.name(), %error, "not registered yet");
            sleep(RETRY_INTERVAL).await;
        }
        self.recall_land().await;

        loop {
            let Some(home) = self.home() else {
                self.settle(lot.take()).await;
                pause(THINK_MS).await;
                continue;
            };
            self.farm = self.persona.farm(home);
            let settled = Instant::now();
            let mut next_growth = settled;

            // A camp may lapse, and an operator may take land.
            while self.land.contains_key(&home) {
                if self.land.len() < self.persona.size_after(settled.elapsed()) && next_growth <= Instant::now() {
                    pause(BUSY_MS).await;
                    if self.grow(home).await.is_none() {
                        next_growth = Instant::now() + GROWTH_RETRY_INTERVAL;
                    }
                } else {
                    pause(THINK_MS).await;
                    let command = self.take_turn(home).await;
                    self.give(command).await;
                }
            }
        }
    }

    /// Its camp, or in a world without camps the middle of its land.
    fn home(&self) -> Option<FieldId> {
        match &self.client.rules().mechanics.camps {
            Some(camps) => {
                self.land.values().find(|view| view.structures.contains(&camps.building)).map(|view| view.field)
            }
            None => self.persona.home_of(&self.land.keys().copied().collect()),
        }
    }

    /// Takes `lot`, or else a suggested site.
    async fn settle(&mut self, lot: Option<FieldId>) {
        let field = if lot.is_some() { lot } else { self.site().await };
        let rules = self.client.rules();
        let command = field.and_then(|field| match &rules.mechanics.camps {
            Some(camps) => Some(Command::build(field, camps.building, rules.building(camps.building)?.costs)),
            None => self.claim(field),
        });
        self.give(command).await;
    }

    async fn site(&self) -> Option<FieldId> {
        let mut query = SiteQuery::default();
        query.region = Some(self.region.clone());
        self.client.sites(&query).await.ok()?.into_iter().map(|site| site.field).find(|field| !is_reserved(*field))
    }

    /// Claims the first field of the plan that is free and adjoins the farm, and puts it to its use. `None` if that has failed.
    async fn grow(&mut self, home: FieldId) -> Option<()> {
        let others = self.neighbouring_fields(home).await?;
        let is_suitable = |field: FieldId| {
            let adjoins = |own: &FieldId| own.x().abs_diff(field.x()) + own.y().abs_diff(field.y()) == 1;
            // A path stays between two farms.
            let has_room = others.iter().all(|other| distance(other.field, field) > 1) && !blocks(field, &self.sites);
            !self.land.contains_key(&field) && self.land.keys().any(adjoins) && has_room && self.claim(field).is_some()
        };
        let (field, patch) = self.farm.iter().copied().find(|(field, _)| is_suitable(*field))?;

        self.give(self.claim(field)).await;
        if !self.land.contains_key(&field) {
            // The rules may forbid this field for good, as they do beside another camp.
            self.farm.retain(|(planned, _)| *planned != field);
            return None;
        }
        self.give(if patch == Patch::Sign { self.write_sign(field) } else { self.chore(field, patch) }).await;
        Some(())
    }

    /// Submits a command, and learns from its answer.
    async fn give(&mut self, command: Option<Command>) {
        let Some(command) = command else { return };
        match self.player.submit(Submission::from(command).without_registration()).await {
            Ok(reply) => reply.field().into_iter().for_each(|view| self.see(view)),
            Err(Error::Rejected(
                Rejection::NotOwner { field, .. }
                | Rejection::AlreadyOwned { field, .. }
                | Rejection::NoCamp { field, .. }
                | Rejection::NeedsBuilding { field, .. }
                | Rejection::NotRipe { field, .. }
                | Rejection::AlreadyPlanted { field, .. }
                | Rejection::NothingPlanted { field },
                _,
            )) => self.look_at(field.chunk()).await,
            Err(Error::Rejected(..)) => {}
            Err(_) => {
                // The command may have taken effect.
                sleep(RETRY_INTERVAL).await;
                self.recall_land().await;
            }
        }
    }

    /// Finds the land that the bot has already.
    async fn recall_land(&mut self) {
        let chunks = match self.player.state(ReadOptions::usual()).await.map(|state| state.estate) {
            Ok(Some(estate)) => Ok(estate.chunks),
            // Below feature level 4, only the land's own shards know.
            _ => {
                self.client.estate(self.player.name().as_str(), ReadOptions::usual()).await.map(|estate| estate.chunks)
            }
        };

        for (chunk, _) in chunks.into_iter().flatten() {
            self.look_at(chunk).await;
        }
    }

    async fn look_at(&mut self, chunk: ChunkId) {
        let Ok(view) = self.client.view(Rect::of_chunk(chunk), ReadOptions::strong()).await else { return };
        self.land.retain(|field, _| field.chunk() != chunk);
        view.fields.iter().for_each(|field| self.see(field));
    }

    fn see(&mut self, view: &FieldView) {
        if view.owner == Some(self.player.name()) {
            self.land.insert(view.field, view.clone());
        } else {
            self.land.remove(&view.field);
        }
    }

    /// Does one thing at random, or returns the command for it.
    async fn take_turn(&mut self, home: FieldId) -> Option<Command> {
        match fastrand::u8(..200) {
            0..4 => self.barter(home).await,
            4..10 => self.deliver().await,
            10 => return self.shop(home).await,
            11 => {
                return Some(Command::Offer { field: self.spare_field()?, price: Some(Acorns(fastrand::u64(PRICE))) });
            }
            12..24 if self.client.rules().mechanics.helping.is_some() => {
                return self.tend(&self.neighbouring_fields(home).await?);
            }
            24..70 => return self.tend(self.land.values()),
            _ => {
                return pick(self.farm.iter().filter_map(|&(field, patch)| self.chore(field, patch)));
            }
        }
        None
    }

    /// A field to sell or trade: the one that the plan wants last. Farms would otherwise lose their shapes within an hour.
    fn spare_field(&self) -> Option<FieldId> {
        let rank = |own: &FieldId| self.farm.iter().position(|(field, _)| field == own).unwrap_or(usize::MAX);
        self.land.keys().copied().max_by_key(rank).filter(|own| rank(own) > 0)
    }

    /// What a field of the farm needs next.
    fn chore(&self, field: FieldId, patch: Patch) -> Option<Command> {
        let view = self.land.get(&field)?;
        match (patch, view.crop) {
            (_, Some(crop)) => (crop.ripe.0 + RIPE_MS <= self.client.time().0).then_some(Command::Harvest { field }),
            (Patch::Bed(rank), None) => self.plant(view, rank.into()),
            (Patch::Building, None) if view.structures.is_empty() => self.build(field),
            (Patch::Building | Patch::Sign | Patch::Pasture, None) => None,
        }
    }

    fn claim(&self, field: FieldId) -> Option<Command> {
        let character = CharacterId(pick(self.entries(EntryKind::Character, self.client.rules().characters.len()))?);
        (self.client.terrain().at(field).claimable() && !is_reserved(field))
            .then_some(Command::Claim { field, character })
    }

    fn plant(&self, view: &FieldView, rank: usize) -> Option<Command> {
        let rules = self.client.rules();
        let has = |building| {
            self.land.values().any(|own| own.field.chunk() == view.field.chunk() && own.structures.contains(building))
        };
        let grows = |id: &CropId| {
            rules.crop(*id).is_some_and(|crop| crop.grows_on.contains(view.terrain))
                && rules.mechanics.required_buildings.get(id).is_none_or(has)
        };

        let mut crops: Vec<CropId> =
            self.entries(EntryKind::Crop, rules.crops.len()).map(CropId).filter(grows).collect();
        crops.sort_by_key(|id| rules.crop(*id).map(|crop| crop.ripens_after_ms));
        Some(Command::Plant { field: view.field, crop: *crops.get(rank).or(crops.last())? })
    }

    /// A building that the farm lacks, and that a newcomer can afford.
    fn build(&self, field: FieldId) -> Option<Command> {
        let rules = self.client.rules();
        let is_new = |id: &BuildingId| self.land.values().all(|view| !view.structures.contains(id));
        let ids = self.entries(EntryKind::Building, rules.buildings.len()).map(BuildingId).filter(is_new);
        let priced = ids.filter_map(|id| Some((id, rules.building(id)?.costs)));
        pick(priced.filter(|(_, costs)| *costs <= rules.starting_acorns))
            .map(|(id, costs)| Command::build(field, id, costs))
    }

    /// A world without signs rejects this.
    fn write_sign(&self, field: FieldId) -> Option<Command> {
        let text = Json::parse(&serde_json::to_string(self.persona.sign?).ok()?).ok()?;
        Some(Command::Edit(Box::new(Change::on(field, Edit::write("sign".parse().ok()?, text)))))
    }

    fn tend<'a>(&self, fields: impl IntoIterator<Item = &'a FieldView>) -> Option<Command> {
        let growing = fields.into_iter().filter(|view| view.crop.is_some_and(|crop| crop.ripe > self.client.time()));
        Some(Command::Tend { field: pick(growing)?.field })
    }

    async fn deliver(&self) {
        let rules = self.client.rules();
        if rules.mechanics.orders.is_empty() && rules.mechanics.first_orders.is_empty() {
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

    /// Looks for the cheapest field that a neighbour sells.
    async fn shop(&self, home: FieldId) -> Option<Command> {
        let offers =
            self.neighbouring_fields(home).await?.into_iter().filter_map(|field| Some((field.price?, field.field)));
        offers.min().map(|(at_most, field)| Command::Buy { field, at_most, version: None })
    }

    async fn neighbouring_fields(&self, home: FieldId) -> Option<Vec<FieldView>> {
        let side = 2 * RADIUS + 1;
        let corner = FieldId::new(home.x().checked_sub(RADIUS)?, home.y().checked_sub(RADIUS)?).ok()?;
        let around = self.client.view(Rect::new(corner, side, side).ok()?, ReadOptions::eventual()).await.ok()?;
        let me = self.player.name();
        let is_others = |field: &FieldView| field.owner.is_some_and(|owner| owner != me) && !is_reserved(field.field);
        Some(around.fields.into_iter().filter(is_others).collect())
    }

    /// Answers an offer; if there is none, makes one to a neighbour.
    async fn barter(&mut self, home: FieldId) {
        let Ok((trades, _)) = self.player.trades().await else { return };
        let me = self.player.name();
        let mine = |offer: &world::Offer| offer.with == me;
        let open = trades.into_iter().find(|trade| trade.state == TradeState::Open && mine(&trade.offer));
        let wanted = match open {
            Some(trade) if worth(&trade.offer.gives) >= worth(&trade.offer.wants) => Bargain::Accept(trade.offer.id),
            Some(trade) => Bargain::Decline(trade.offer.id),
            None => match self.offer(home).await {
                Some(offer) => offer,
                None => return,
            },
        };
        let accepted = if let Bargain::Accept(id) = wanted { Some(id) } else { None };
        match (self.player.submit(wanted).await, accepted) {
            (Ok(_), Some(_)) => self.look_at(home.chunk()).await,
            // One of the two no longer has what the trade needs. As long as the offer stands, the bot would look at no other.
            (Err(Error::Rejected(..)), Some(id)) => drop(self.player.submit(Bargain::Decline(id)).await),
            _ => {}
        }
    }

    /// Acorns for a field that a neighbour sells, and sometimes a field of its own as well.
    async fn offer(&self, home: FieldId) -> Option<Bargain> {
        let liked = pick(self.neighbouring_fields(home).await?.into_iter().filter(|view| view.price.is_some()))?;
        let own = self.spare_field().filter(|_| fastrand::bool());
        let gives = Goods { fields: own.into_iter().collect(), acorns: Acorns(fastrand::u64(PRICE)) };
        let wants = Goods { fields: vec![liked.field], acorns: Acorns::ZERO };
        Some(Bargain::Offer { with: liked.owner?, gives, wants, for_ms: OFFER_LIFETIME_MS })
    }

    /// The ids of the rule book's `count` entries of a kind, without the retired ones.
    fn entries(&self, kind: EntryKind, count: usize) -> impl Iterator<Item = u8> {
        let rules = self.client.rules();
        (0..=u8::MAX).take(count).filter(move |id| !rules.mechanics.is_retired(kind, *id))
    }
}

async fn pause(ms: Range<u64>) {
    sleep(Duration::from_millis(fastrand::u64(ms))).await;
}

fn pick<T>(choices: impl IntoIterator<Item = T>) -> Option<T> {
    fastrand::choice(choices.into_iter().collect::<Vec<T>>())
}

/// What a bot thinks that something is worth, in acorns.
fn worth(goods: &Goods) -> u64 {
    goods.acorns.0.saturating_add(goods.fields.len() as u64 * PRICE.start.midpoint(PRICE.end))
}

//! `bench-trades`: purchases and trades beside claims, and trades under contention for a few fields. No acorn may be created or lost.
//!
//! A trade is a transaction over several shards. Three concurrent claims in different shards are its baseline.

use super::args::TradesArgs;
use super::report::{Figures, figures};
use super::testbed::Testbed;
use client::{Client, Error, Player, ReadOptions};
use futures_util::future::try_join_all;
use generator::cluster::Shape;
use generator::common::fresh_land::FreshLand;
use generator::common::stats::{Distribution, Summary, ratio};
use generator::population::rng::Rng;
use generator::verify::check_wallets;
use generator::{Failure, Usage, WrongAnswer};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio::task::JoinSet;
use tokio::time::sleep;
use world::{Acorns, Bargain, CharacterId, Command, FieldId, Goods, TradeState};

/// The warm-up of each run, which is not counted.
pub const WARM_UP: Duration = Duration::from_millis(500);
/// What a field costs.
const PRICE: Acorns = Acorns(1);
/// How long an offer stands.
const OFFER_LIFETIME: Duration = Duration::from_mins(10);
/// The number of fields that all bidders want.
const CONTESTED_FIELDS: usize = 10;
/// How many players the owner of such a field offers it to at once.
const BIDDERS: u32 = 4;
/// How often a bidder polls its offers.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Claim,
    /// Three claims at once, each in another chunk, until all are answered.
    Together,
    Purchase,
    Trade,
}

/// Two players, each with a field that changes hands between them.
#[derive(Clone, Debug)]
struct Pair {
    players: [Player; 2],
    fields: [FieldId; 2],
}

type Land = Arc<Mutex<FreshLand>>;

impl Pair {
    async fn enter(client: Client, nth: usize, land: Land) -> Result<Self, Failure> {
        let fields = [fresh(&land), fresh(&land)];
        let players = [client.player(&format!("trader-{nth}-a"))?, client.player(&format!("trader-{nth}-b"))?];
        for (player, field) in players.iter().zip(fields) {
            player.submit(Command::Register).await?;
            player.submit(Command::Claim { field, character: CharacterId(0) }).await?;
        }
        Ok(Self { players, fields })
    }

    /// Does the same over and over, and returns how long it took each time.
    async fn repeat(mut self, kind: Kind, land: Land, time: Duration) -> Result<(Self, Distribution), Error> {
        let mut took = Distribution::of_times();
        let begin = Instant::now();
        let mut nth = 0;
        while begin.elapsed() < WARM_UP + time {
            // They take turns, so that neither runs out of acorns.
            let (seller, buyer) = (nth % 2, 1 - nth % 2);
            nth += 1;
            let (gives, gets) = (&self.players[seller], &self.players[buyer]);
            let asked = match kind {
                Kind::Claim => {
                    let (field, asked) = (fresh(&land), Instant::now());
                    gets.submit(Command::Claim { field, character: CharacterId(0) }).await?;
                    asked
                }
                Kind::Together => {
                    let (fields, asked) = (apart(&land), Instant::now());
                    let claim = |field| gets.submit(Command::Claim { field, character: CharacterId(0) });
                    tokio::try_join!(claim(fields[0]), claim(fields[1]), claim(fields[2]))?;
                    asked
                }
                Kind::Purchase => {
                    gives.submit(Command::Offer { field: self.fields[0], price: Some(PRICE) }).await?;
                    let asked = Instant::now();
                    gets.submit(Command::Buy { field: self.fields[0], at_most: PRICE, version: None }).await?;
                    asked
                }
                Kind::Trade => {
                    let goods = |field| Goods { fields: vec![field], acorns: Acorns::ZERO };
                    let (give, want) = (goods(self.fields[seller]), goods(self.fields[buyer]));
                    let offered = gives.submit(Bargain::offer(gets.name(), give, want, OFFER_LIFETIME)).await?;
                    let asked = Instant::now();
                    gets.submit(Bargain::Accept(offered.trade()?.offer.id)).await?;
                    self.fields.swap(0, 1);
                    asked
                }
            };
            if (WARM_UP..WARM_UP + time).contains(&begin.elapsed()) {
                took.note(asked.elapsed());
            }
        }
        // The first player owns the first field again.
        if kind == Kind::Purchase && nth % 2 == 1 {
            self.players[1].submit(Command::Offer { field: self.fields[0], price: Some(PRICE) }).await?;
            self.players[0].submit(Command::Buy { field: self.fields[0], at_most: PRICE, version: None }).await?;
        }
        Ok((self, took))
    }
}

fn fresh(land: &Land) -> FieldId {
    land.lock().unwrap_or_else(PoisonError::into_inner).next(32)
}

/// Fields of three chunks.
fn apart(land: &Land) -> [FieldId; 3] {
    let mut land = land.lock().unwrap_or_else(PoisonError::into_inner);
    std::array::from_fn(|_| {
        land.leave_chunk();
        land.next(1)
    })
}

/// Pairs of players who deal with each other.
#[derive(Debug)]
pub struct Traders {
    pairs: Vec<Pair>,
    land: Land,
}

impl Traders {
    /// Registers this many pairs, and claims their fields.
    pub async fn enter(client: &Client, pairs: usize) -> Result<Self, Failure> {
        let land = Arc::new(Mutex::new(FreshLand::new(client.terrain(), 0)));
        let pairs = try_join_all((0..pairs).map(|nth| Pair::enter(client.clone(), nth, land.clone()))).await?;
        Ok(Self { pairs, land })
    }

    /// All pairs repeat one kind of deal for [`WARM_UP`], and then for the measured `time`.
    pub async fn measure(&mut self, kind: Kind, time: Duration) -> Result<Summary, Failure> {
        let mut loops: JoinSet<_> = self.pairs.drain(..).map(|it| it.repeat(kind, self.land.clone(), time)).collect();
        let mut all = Distribution::of_times();
        while let Some(ended) = loops.join_next().await {
            let (pair, took) = ended??;
            all.add(took.histogram());
            self.pairs.push(pair);
        }
        Ok(Summary::new(&all, time))
    }

    /// Checks that the traders have together what they began with, and returns that. They have harvested nothing and built nothing.
    pub async fn check_wallets(&self, client: &Client) -> Result<u64, Failure> {
        let began = client.rules().starting_acorns.0 * self.pairs.len() as u64 * 2;
        let names: Vec<_> = self.pairs.iter().flat_map(|pair| &pair.players).map(Player::name).collect();
        check_wallets(client, &names, began).await?.map_err(|wrong| WrongAnswer(wrong.0))?;
        Ok(began)
    }
}

/// A bidder: accepts whatever it is offered, and offers to others what it owns. Returns how often it traded.
async fn bid(client: Client, me: u32, crowd: u32, until: Instant) -> Result<u64, Error> {
    let player = client.player(&bidder(me))?;
    let mut rng = Rng::new(0, me, 0);
    let mut owned: Option<FieldId> = None;
    let mut trades = 0;
    while Instant::now() < until {
        let (offers, _) = player.trades().await?;
        let open = |state, by| state == TradeState::Open && by != player.name();
        let offer = offers.iter().find(|trade| open(trade.state, trade.offer.id.by));
        match (offer, owned) {
            (Some(trade), _) => match player.submit(Bargain::Accept(trade.offer.id)).await {
                Ok(traded) => {
                    trades += 1;
                    owned = traded.trade()?.offer.gives.fields.first().copied();
                }
                // Somebody else was faster.
                Err(Error::Rejected(..)) => drop(player.submit(Bargain::Decline(trade.offer.id)).await),
                Err(error) => return Err(error),
            },
            (None, Some(field)) => {
                if client.field(field, ReadOptions::strong()).await?.field.owner != Some(player.name()) {
                    owned = None;
                    continue;
                }
                for _ in 0..BIDDERS {
                    let other = client.player(&bidder(rng.below(crowd)))?.name();
                    let gives = Goods { fields: vec![field], acorns: Acorns::ZERO };
                    let offered = player.submit(Bargain::offer(other, gives, Goods::default(), OFFER_LIFETIME)).await;
                    if let Err(error @ (Error::Unavailable { .. } | Error::Closed)) = offered {
                        return Err(error);
                    }
                }
            }
            (None, None) => {}
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(trades)
}

fn bidder(nth: u32) -> String {
    format!("bidder-{nth}")
}

async fn crowd(client: &Client, players: u32, land: &Land, time: Duration) -> Result<Figures, Failure> {
    let mut bidders = JoinSet::new();
    for nth in 0..players {
        client.player(&bidder(nth))?.submit(Command::Register).await?;
    }
    // Each field is offered to somebody first; from then on they go from hand to hand.
    let owner = client.player("auctioneer")?;
    owner.submit(Command::Register).await?;
    for nth in 0..CONTESTED_FIELDS {
        let field = fresh(land);
        owner.submit(Command::Claim { field, character: CharacterId(0) }).await?;
        let first = client.player(&bidder(u32::try_from(nth)? % players))?.name();
        let gives = Goods { fields: vec![field], acorns: Acorns::ZERO };
        owner.submit(Bargain::offer(first, gives, Goods::default(), OFFER_LIFETIME)).await?;
    }
    let until = Instant::now() + time;
    for nth in 0..players {
        bidders.spawn(bid(client.clone(), nth, players, until));
    }
    let mut each = Vec::new();
    while let Some(ended) = bidders.join_next().await {
        each.push(ended??);
    }
    let (most, fewest) = (each.iter().max().copied().unwrap_or(0), each.iter().min().copied().unwrap_or(0));
    Ok(figures!(players = each.len(), fields = CONTESTED_FIELDS, trades = each.iter().sum::<u64>(), most, fewest))
}

/// Runs the rounds and prints the result.
pub async fn bench(args: &TradesArgs) -> Result<(), Failure> {
    if !args.pairs.is_sorted() {
        return Err(Usage("--pairs: name smaller numbers first".to_owned()).into());
    }
    let bed = Testbed::start(args.common.data.clone(), Shape { shards: args.shards, ..Shape::default() }).await?;
    let mut traders = Traders::enter(&bed.client, 0).await?;
    let time = Duration::from_secs(args.seconds);
    let mut rows = Vec::new();
    let mut acorns = 0;

    for &count in &args.pairs {
        for nth in traders.pairs.len()..count {
            traders.pairs.push(Pair::enter(bed.client.clone(), nth, traders.land.clone()).await?);
        }
        let (mut claims, mut together, mut purchases, mut trades) = (vec![], vec![], vec![], vec![]);
        for round in 1..=args.rounds {
            eprintln!("trades: {count} pairs, round {round} of {}", args.rounds);
            claims.push(traders.measure(Kind::Claim, time).await?);
            together.push(traders.measure(Kind::Together, time).await?);
            purchases.push(traders.measure(Kind::Purchase, time).await?);
            trades.push(traders.measure(Kind::Trade, time).await?);
        }
        rows.push(figures!(
            pairs = count,
            together_to_claim = ratio(&together, &claims, |figures| figures.p50_ms),
            purchase_to_claim = ratio(&purchases, &claims, |figures| figures.p50_ms),
            trade_to_claim = ratio(&trades, &claims, |figures| figures.p50_ms),
            trades_to_claims = ratio(&trades, &claims, |figures| figures.per_s),
            claims = Summary::median(&claims),
            together = Summary::median(&together),
            purchases = Summary::median(&purchases),
            trades = Summary::median(&trades),
        ));
        acorns = traders.check_wallets(&bed.client).await?;
    }
    let contention = match args.crowd {
        0 => None,
        players => Some(crowd(&bed.client, players, &traders.land, Duration::from_secs(args.crowd_seconds)).await?),
    };
    bed.finish().await?;
    args.common.print(&figures!(rounds = args.rounds, trades = rows, acorns, crowd = contention))
}

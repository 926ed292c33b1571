//! Trades while nodes are killed: every trade is atomic, whichever node dies at whichever moment.

use client::{Client, Error, Player, Profile, ReadOptions};
use cluster_tests::{Cluster, LONG, Operator, Size, until};
use paxos::NodeId;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::sleep;
use world::{Acorns, Bargain, CharacterId, Command, FieldId, Goods, PlayerName, Rejection, Trade, TradeId, TradeState};

/// Pairs of players who trade with each other all the time.
const PAIRS: u32 = 12;
/// How many trades are carried out between one failure and the next.
const TRADES_BETWEEN_FAULTS: usize = 60;
/// How long an offer stands: longer than the test.
const OFFER_LIFETIME: Duration = Duration::from_hours(1);
/// The time between two polls for what became of something.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Two players. The first owns the first field, and the second one the other.
#[derive(Clone, Debug)]
struct Pair {
    players: [Player; 2],
    fields: [FieldId; 2],
}

impl Pair {
    async fn enter(client: &Client, nth: u32) -> Result<Self, Error> {
        let players = [client.player(&format!("trader-{nth}-a"))?, client.player(&format!("trader-{nth}-b"))?];
        // Far from each other, so that most trades concern four shards.
        let fields = [0, 1].map(|side| FieldId::new(30_000 + 640 * nth, 8_190 + 64 * side).expect("on the grid"));
        let fields = fields.map(|near| {
            let row = (near.x()..).map(|x| FieldId::new(x, near.y()).expect("on the grid"));
            row.into_iter().find(|field| client.terrain().at(*field).claimable()).expect("a row has land")
        });
        for (player, field) in players.iter().zip(fields) {
            player.submit(Command::Register).await?;
            player.submit(Command::Claim { field, character: CharacterId(0) }).await?;
        }
        Ok(Self { players, fields })
    }

    /// Exchanges the fields and some acorns, however long it takes to learn the outcome.
    async fn trade(&mut self) -> Result<(), Error> {
        let id = self.offer().await?;
        let taker = &self.players[1];
        loop {
            match taker.submit(Bargain::Accept(id)).await {
                // An earlier attempt without an answer has done it.
                Ok(_) | Err(Error::Rejected(Rejection::TradeEnded { state: TradeState::Done, .. }, _)) => break,
                Err(Error::Rejected(Rejection::TradeEnded { state: TradeState::UnderWay, .. }, _)) => {
                    // An earlier attempt is about to commit: this polls until it has.
                    sleep(POLL_INTERVAL).await;
                }
                // A participant was without a leader for too long, in this trade or the one before: the offer stands.
                Err(
                    Error::Unavailable { .. }
                    | Error::Rejected(Rejection::Unanswered { .. } | Rejection::BeingTraded { .. }, _),
                ) => {}
                Err(error) => return Err(error),
            }
        }
        // They have each other's field now. Next time the other one offers, and pays.
        self.players.swap(0, 1);
        Ok(())
    }

    async fn offer(&self) -> Result<TradeId, Error> {
        let [giver, taker] = &self.players;
        let goods = |field, acorns| Goods { fields: vec![field], acorns: Acorns(acorns) };
        let (gives, wants) = (goods(self.fields[0], 3), goods(self.fields[1], 0));
        loop {
            match giver.submit(Bargain::offer(taker.name(), gives.clone(), wants.clone(), OFFER_LIFETIME)).await {
                Ok(offered) => return Ok(offered.trade().expect("a trade").offer.id),
                // Perhaps it was made all the same; if not, it is made again.
                Err(Error::Unavailable { .. }) => {}
                Err(error) => return Err(error),
            }
            let made = |trade: &Trade| {
                let Trade { offer, state } = trade;
                *state == TradeState::Open && offer.id.by == giver.name() && offer.gives == gives
            };
            match taker.trades().await {
                Ok((trades, _)) => match trades.into_iter().find(made) {
                    Some(trade) => return Ok(trade.offer.id),
                    // (This polls: the offer may still be on its way.)
                    None => sleep(POLL_INTERVAL).await,
                },
                Err(Error::Unavailable { .. }) => {}
                Err(error) => return Err(error),
            }
        }
    }
}

/// Pairs who trade on a thread of their own, until they are stopped.
struct Traders {
    trades: Arc<AtomicUsize>,
    stopping: Arc<AtomicBool>,
    thread: JoinHandle<Result<Vec<Pair>, Error>>,
}

impl Traders {
    fn begin(profile: Profile) -> Self {
        let (trades, stopping) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicBool::new(false)));
        let (done, stop) = (trades.clone(), stopping.clone());
        let run = async move {
            let client = Client::connect(profile, client::Options::default()).await.expect("the cluster is ready");
            let mut entered = Vec::new();
            // Nobody trades before all are there: the trades are what the test waits for before it kills a node.
            for nth in 0..PAIRS {
                entered.push(Pair::enter(&client, nth).await?);
            }
            let mut pairs = JoinSet::new();
            for mut pair in entered {
                let (done, stop) = (done.clone(), stop.clone());
                pairs.spawn(async move {
                    while !stop.load(Ordering::Relaxed) {
                        pair.trade().await?;
                        done.fetch_add(1, Ordering::Relaxed);
                    }
                    Ok(pair)
                });
            }
            let ended: Vec<Result<Pair, Error>> = pairs.join_all().await;
            client.close().await;
            ended.into_iter().collect()
        };
        let thread = std::thread::spawn(move || tokio::runtime::Runtime::new().expect("a runtime").block_on(run));
        Self { trades, stopping, thread }
    }

    /// Waits for some more trades.
    fn wait_for_more(&self) {
        let before = self.trades.load(Ordering::Relaxed);
        until("trades go on", LONG, || {
            assert!(!self.thread.is_finished(), "the traders have given up");
            let now = self.trades.load(Ordering::Relaxed);
            if now >= before + TRADES_BETWEEN_FAULTS { Ok(()) } else { Err(format!("{} trades since", now - before)) }
        });
    }

    fn end(self) -> Vec<Pair> {
        self.stopping.store(true, Ordering::Relaxed);
        let pairs = self.thread.join().expect("the traders do not panic");
        println!("{} trades", self.trades.load(Ordering::Relaxed));
        pairs.expect("every trade has an outcome")
    }
}

#[test]
fn every_trade_is_atomic_whichever_node_is_killed() {
    let mut cluster = Cluster::start("trades", Size::default());
    let nodes: Vec<NodeId> = cluster.nodes().collect();
    let traders = Traders::begin(cluster.profile());
    for &node in &nodes {
        traders.wait_for_more();
        cluster.kill(node);
        traders.wait_for_more();
        cluster.run_nodes(&[node]);
    }
    cluster.kill_together(&nodes);
    cluster.run_nodes(&nodes);
    traders.wait_for_more();
    let pairs = traders.end();
    assert_atomic(&cluster.operator(), &pairs);
    cluster.down();
}

/// Each player has one field of the pair's two, and all of them together have the acorns that they began with.
fn assert_atomic(operator: &Operator, pairs: &[Pair]) {
    let (client, players) = (operator.client(), pairs.iter().flat_map(|pair| &pair.players));
    operator.run(async {
        for pair in pairs {
            let mut owners = BTreeSet::new();
            for field in pair.fields {
                let seen = client.field(field, ReadOptions::strong()).await.expect("all nodes are up");
                owners.extend(seen.field.owner);
            }
            let names: BTreeSet<PlayerName> = pair.players.iter().map(Player::name).collect();
            assert_eq!(owners, names, "{:?}", pair.fields);
        }
    });
    let began = client.rules().starting_acorns.0 * u64::from(PAIRS) * 2;
    let names: Vec<PlayerName> = players.map(Player::name).collect();
    until("all acorns have arrived", LONG, || {
        let has = operator.run(async {
            let mut has = 0;
            for name in &names {
                let read = client.player_summary(name.as_str(), ReadOptions::strong()).await;
                has += read.ok().and_then(|read| read.player).map_or(0, |player| player.acorns.0);
            }
            has
        });
        if has == began { Ok(()) } else { Err(format!("{has} of {began} acorns are there")) }
    });
}

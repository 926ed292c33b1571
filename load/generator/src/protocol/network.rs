//! The distances between players and gateways. A player reaches a distant gateway through a TCP relay that delays both directions.

use crate::Failure;
use crate::cluster::Gateway;
use placement::{RegionName, Regions};
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

/// Round trips up to this get no relay, as in `transport::wan_socket`: each timer would add up to a millisecond.
const SHORTEST_RTT: Duration = Duration::from_millis(1);
/// The window of one direction: so many reads of at most so many bytes.
const READS_IN_FLIGHT: usize = 256;
const READ_BYTES: usize = 4_096;

/// Where the players are. By default, they are beside all gateways.
#[derive(Debug, Default)]
pub struct Network {
    /// The players take turns in these.
    places: Vec<Place>,
    border: Arc<Border>,
    _relays: JoinSet<io::Result<()>>,
}

#[derive(Debug)]
struct Place {
    region: RegionName,
    /// The address of the relay to each distant gateway.
    relays: BTreeMap<String, String>,
}

/// What the paths between regions share.
#[derive(Debug, Default)]
struct Border {
    bytes: AtomicU64,
    is_closed: AtomicBool,
}

impl Network {
    /// Starts relays from each of `places` to the distant `gateways`. They end with the network.
    pub async fn new(regions: &Regions, places: Vec<RegionName>, gateways: &[Gateway]) -> Result<Self, Failure> {
        let (mut all, mut tasks, border) = (Vec::new(), JoinSet::new(), Arc::<Border>::default());
        for region in places {
            let mut relays = BTreeMap::new();
            for gateway in gateways {
                let rtt = regions.rtt(&region, &gateway.region.parse()?)?;
                if rtt > SHORTEST_RTT {
                    let listener = TcpListener::bind("127.0.0.1:0").await?;
                    relays.insert(gateway.http.clone(), listener.local_addr()?.to_string());
                    let border = if gateway.region == region.as_str() { Arc::default() } else { border.clone() };
                    tasks.spawn(Relay { gateway: gateway.http.clone(), rtt, border }.listen(listener));
                }
            }
            all.push(Place { region, relays });
        }
        Ok(Self { places: all, border, _relays: tasks })
    }

    /// A player's region; empty without regions.
    pub fn region(&self, player: u32) -> &str {
        self.place(player).map_or("", |place| place.region.as_str())
    }

    /// The address at which a player reaches `gateway`.
    pub fn address<'a>(&'a self, player: u32, gateway: &'a str) -> &'a str {
        self.place(player).and_then(|place| place.relays.get(gateway)).map_or(gateway, String::as_str)
    }

    /// The TCP payload that has gone between regions, in both directions.
    pub fn crossed_bytes(&self) -> u64 {
        self.border.bytes.load(Relaxed)
    }

    /// Refuses all further connections to the gateways of other regions.
    pub fn confine_players(&self) {
        self.border.is_closed.store(true, Relaxed);
    }

    fn place(&self, player: u32) -> Option<&Place> {
        self.places.get((player as usize).checked_rem(self.places.len())?)
    }
}

#[derive(Clone)]
struct Relay {
    gateway: String,
    rtt: Duration,
    border: Arc<Border>,
}

impl Relay {
    async fn listen(self, listener: TcpListener) -> io::Result<()> {
        let mut connections = JoinSet::new();
        loop {
            let (player, _) = listener.accept().await?;
            // A failed connection is closed, and its player reports that.
            while connections.try_join_next().is_some() {}
            if !self.border.is_closed.load(Relaxed) {
                connections.spawn(self.clone().connect(player));
            }
        }
    }

    async fn connect(self, mut player: TcpStream) -> io::Result<()> {
        // TCP's handshake takes a round trip before the first byte can leave.
        sleep(self.rtt).await;
        let mut gateway = TcpStream::connect(&self.gateway).await?;
        player.set_nodelay(true)?;
        gateway.set_nodelay(true)?;

        let ((from_player, to_player), (from_gateway, to_gateway)) = (player.split(), gateway.split());
        let (up, down) = tokio::join!(self.carry(from_player, to_gateway), self.carry(from_gateway, to_player));
        up.and(down)
    }

    /// Copies one direction until its end. Reading goes on while earlier bytes wait, so that delays do not add up.
    async fn carry(&self, mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin) -> io::Result<()> {
        let (sender, mut in_flight) = mpsc::channel(READS_IN_FLIGHT);
        let read = async move {
            loop {
                let mut bytes = Vec::with_capacity(READ_BYTES);
                // A reset ends the stream behind what was sent before it, such as a `bye`.
                let count = from.read_buf(&mut bytes).await.unwrap_or(0);
                self.border.bytes.fetch_add(count as u64, Relaxed);
                if sender.send((Instant::now() + self.rtt / 2, bytes)).await.is_err() || count == 0 {
                    return Ok(());
                }
            }
        };
        let write = async {
            while let Some((due, bytes)) = in_flight.recv().await {
                sleep_until(due).await;
                to.write_all(&bytes).await?;
            }
            to.shutdown().await
        };
        tokio::try_join!(read, write).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RTT: Duration = Duration::from_millis(20);

    /// An echo server in A. Player 0 is in A too, and player 1 in B.
    async fn echo() -> (Network, String) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let http = listener.local_addr().unwrap().to_string();
        tokio::spawn(async move {
            let (mut from, mut to) = listener.accept().await?.0.into_split();
            tokio::io::copy(&mut from, &mut to).await
        });

        let text = "local_rtt_ms = 0.5\n[regions.A]\nname = 'a'\n[regions.B]\nname = 'b'\n[rtt_ms]\nA = { B = 20 }";
        let gateway = Gateway { name: "n1".into(), http: http.clone(), region: "A".into(), pid: 0 };
        let places = ["A", "B"].map(|name| name.parse().unwrap()).into();
        (Network::new(&Regions::parse("two", text).unwrap(), places, &[gateway]).await.unwrap(), http)
    }

    async fn ping(address: &str) -> io::Result<u8> {
        let mut stream = TcpStream::connect(address).await?;
        stream.write_u8(7).await?;
        stream.read_u8().await
    }

    #[tokio::test]
    async fn a_first_answer_from_afar_takes_two_round_trips() {
        let ((network, gateway), begun) = (echo().await, Instant::now());
        assert_eq!(ping(network.address(1, &gateway)).await.unwrap(), 7);
        assert!(begun.elapsed() >= 2 * RTT);
        assert_eq!(network.crossed_bytes(), 2);
    }

    #[tokio::test]
    async fn a_local_player_has_no_relay() {
        let (network, gateway) = echo().await;
        assert_eq!(network.address(0, &gateway), gateway);
    }

    #[tokio::test]
    async fn confined_players_cannot_reach_another_region() {
        let (network, gateway) = echo().await;
        network.confine_players();
        assert!(ping(network.address(1, &gateway)).await.is_err());
    }
}

//! `bench lines`: how late a line of a channel reaches its followers, beside a change of a field that the same sockets watch.

use super::args::Common;
use super::fanout::audience::look;
use super::fanout::land::View;
use super::report::figures;
use super::testbed::Testbed;
use clap::{Args, value_parser};
use futures_util::{SinkExt, StreamExt, TryStreamExt, stream};
use generator::Failure;
use generator::cluster::Shape;
use generator::common::stats::{Distribution, figure};
use generator::protocol::frames::Frame;
use generator::protocol::socket::{Socket, is_control, receive};
use serde::Deserialize;
use std::cell::RefCell;
use std::time::{Duration, Instant};
use tokio::time::{sleep, timeout};
use tokio_tungstenite::tungstenite::Message;
use world::{Acorns, ChannelAddress, ChannelHolder, CharacterId, Command, FieldId, Json};

/// Longer than any pacing, so that each round finds the streams quiet.
const PAUSE: Duration = Duration::from_millis(300);
const TIMEOUT: Duration = Duration::from_secs(30);
const CONNECTING: usize = 64;
const TEXT: &str = r#"{"text":"Who has lichen to spare? I pay well."}"#;

#[derive(Debug, Args)]
pub struct LinesArgs {
    #[command(flatten)]
    common: Common,
    /// Sockets at one gateway, which all watch one chunk and follow its channel
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = value_parser!(u32).range(1..))]
    followers: u32,
    /// Lines, and as many changes, in turns. The sockets do not ping, so all must end within three minutes
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = value_parser!(u64).range(1..=150))]
    rounds: u64,
}

/// The arrivals of one kind of message.
#[derive(Default)]
struct Arrivals {
    /// From the request, including the time until a majority has it.
    delay: Distribution,
    bytes: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Awaited {
    Line,
    Change,
}

pub async fn bench(args: &LinesArgs) -> Result<(), Failure> {
    let bed = Testbed::start(args.common.data.clone(), Shape::default()).await?;
    let http = bed.client.nodes().await?.into_iter().next().ok_or("a cluster without nodes")?.entry.http;
    let farmer = bed.client.player("farmer")?;
    let field = FieldId::new(30_980, 8_190)?;
    let town = ChannelAddress { name: "town".parse()?, holder: ChannelHolder::Chunk(field.chunk()) };
    farmer.submit(Command::Claim { field, character: CharacterId(0) }).await?;

    let opening = stream::iter(0..args.followers).map(|_| follow(&http, field)).buffer_unordered(CONNECTING);
    let mut sockets: Vec<Socket> = opening.try_collect().await?;

    let mut lines = Arrivals::default();
    let mut changes = Arrivals::default();
    for round in 1..=args.rounds {
        let text = Json::parse(TEXT)?;
        let post = async { farmer.post(town, text).await.map(drop) };
        measure(&mut sockets, Awaited::Line, post, &mut lines).await?;

        let offer = async { farmer.submit(Command::Offer { field, price: Some(Acorns(round)) }).await.map(drop) };
        measure(&mut sockets, Awaited::Change, offer, &mut changes).await?;
    }
    drop(sockets);
    bed.finish().await?;

    let deliveries = figure(args.rounds) * f64::from(args.followers);
    args.common.print(&figures!(
        followers = args.followers,
        line_p50_ms = lines.delay.ms(0.5),
        line_p99_ms = lines.delay.ms(0.99),
        change_p50_ms = changes.delay.ms(0.5),
        change_p99_ms = changes.delay.ms(0.99),
        value_bytes = TEXT.len(),
        bytes_per_line = figure(lines.bytes) / deliveries,
    ))
}

/// A socket that watches the field, and has had the first message of its chunk's channel.
async fn follow(host: &str, field: FieldId) -> Result<Socket, Failure> {
    let mut socket = look(host, View { x: field.x(), y: field.y(), w: 1, h: 1 }, &RefCell::default()).await?;
    let channel = serde_json::json!({ "name": "town", "chunk": [field.chunk().cx(), field.chunk().cy()] });
    let listen = serde_json::json!({ "type": "listen", "id": 2, "channel": channel });
    socket.send(Message::binary(rmp_serde::to_vec(&listen)?)).await?;

    timeout(TIMEOUT, arrival(&mut socket, Awaited::Line)).await??;
    Ok(socket)
}

/// Makes the write, and waits until every socket has it.
async fn measure(
    sockets: &mut [Socket],
    awaited: Awaited,
    write: impl Future<Output = Result<(), client::Error>>,
    arrivals: &mut Arrivals,
) -> Result<(), Failure> {
    sleep(PAUSE).await;
    let begun = Instant::now();
    let mut waiting: stream::FuturesUnordered<_> = sockets.iter_mut().map(|socket| arrival(socket, awaited)).collect();
    let received = async {
        while let Some(bytes) = waiting.try_next().await? {
            arrivals.delay.note(begun.elapsed());
            arrivals.bytes += bytes as u64;
        }
        Ok::<_, Failure>(())
    };

    let (written, received) = timeout(TIMEOUT, async { tokio::join!(write, received) }).await?;
    written?;
    received
}

/// Reads up to the next such message, and returns its size.
async fn arrival(socket: &mut Socket, awaited: Awaited) -> Result<usize, Failure> {
    #[derive(Deserialize)]
    struct Control {
        r#type: String,
    }

    loop {
        let bytes = receive(socket).await?;
        let is_awaited = if is_control(&bytes) {
            awaited == Awaited::Line && rmp_serde::from_slice::<Control>(&bytes)?.r#type == "lines"
        } else {
            let is_change = |frame: &Frame| matches!(frame, Frame::Land(land) if !land.whole && !land.rows.is_empty());
            awaited == Awaited::Change && rmp_serde::from_slice::<Vec<Frame>>(&bytes)?.iter().any(is_change)
        };
        if is_awaited {
            return Ok(bytes.len());
        }
    }
}

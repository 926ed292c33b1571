//! The land that one WebSocket's client looks at. The hub serves it, because it encodes a change once for all viewers.

use super::close::{Close, CloseCode};
use super::connection::Connection;
use super::framing::Socket;
use crate::protocol::messages::{Hello, Look};
use crate::protocol::problem::{Kind, Problem};
use live_views::rows::Have;
use live_views::{Consistency, Delivery, Follows, Hub, Mailbox, Screen, View, ViewError, ViewerId};
use paxos::Slot;
use placement::ShardId;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use wire::Level;
use world::{Block, Zoom, grid::CHUNK};

/// The greatest width and height of a rectangle, in cells.
pub const MAX_SIDE: u32 = 1_024;
/// The most blocks that a rectangle may touch.
pub const MAX_BLOCKS: u32 = 128;
/// The least room that the list of withheld slots gains when it is full.
const MIN_ROOM: usize = 16;

pub struct Viewport {
    viewer: ViewerId,
    mailbox: Arc<Mailbox>,
    /// The slots that the client has seen, until it first looks at land. Many programs never do, and so need not load the hub.
    withheld: Option<Vec<(ShardId, Slot)>>,
    /// The version of the rules that the client has. New rules travel with the land.
    rules: u32,
    /// See [`Hello::quiet`].
    is_quiet: bool,
    /// See [`Hello::screen`].
    has_screen: bool,
    /// Whether a message was queued since the mailbox was last polled. The held frames follow that message.
    has_written: bool,
}

impl Viewport {
    /// Joins the hub, as a viewer who sees nothing yet and has this version of the `rules`.
    pub async fn join(connection: &Connection, viewer: ViewerId, hello: &Hello, rules: u32) -> Self {
        let is_followed = |word: &str| hello.follows.iter().any(|given| given == word);
        let follows =
            Follows { cheers: is_followed("cheers"), documents: is_followed("documents"), is_quiet: hello.quiet };
        let mailbox = Arc::<Mailbox>::default();
        connection.shared.hub.join(viewer, connection.caller, mailbox.clone(), follows).await;

        let withheld = Some(hello.seen.iter().map(|&(shard, slot)| (ShardId(shard), Slot(slot))).collect());
        Self { viewer, mailbox, withheld, rules, is_quiet: hello.quiet, has_screen: hello.screen, has_written: false }
    }

    /// Keeps the view from falling behind a slot that one of the client's commands or reads has shown.
    pub async fn saw(&mut self, hub: &Hub, shard: ShardId, slot: Slot) {
        let Some(withheld) = &mut self.withheld else { return hub.seen(self.viewer, shard, slot).await };
        // Appending is cheaper than a lookup. A full list drops all but the highest slot of each shard.
        if withheld.len() == withheld.capacity() {
            withheld.sort_unstable_by(|one, other| other.cmp(one));
            withheld.dedup_by_key(|(shard, _)| *shard);
            withheld.reserve(withheld.len().max(MIN_ROOM));
        }
        withheld.push((shard, slot));
    }

    /// Replaces the view, and returns the number of its blocks.
    pub async fn look(&mut self, Connection { shared, .. }: &Connection, look: &Look) -> Result<u32, Problem> {
        for (shard, slot) in self.withheld.take().unwrap_or_default() {
            shared.hub.seen(self.viewer, shard, slot).await;
        }

        let screen = screen(look).filter(|_| self.has_screen);
        let view = View { blocks: blocks(look)?, consistency: consistency(look.read.as_deref())?, screen };
        let count = u32::try_from(view.blocks.len()).expect("a view has few blocks");
        match shared.hub.look(self.viewer, view).await {
            Ok(()) => Ok(count),
            Err(ViewError::TooFast { retry_after_ms }) => {
                shared.meters.limited.increment(1);
                Err(Problem::too_many("this viewer", retry_after_ms))
            }
            Err(error @ ViewError::TooMuch) => Err(Problem::at_capacity(error)),
        }
    }

    /// A quiet viewer gets no periodic reports on freshness, so the hub adds one to each pong.
    pub async fn pinged(&self, hub: &Hub) {
        if self.is_quiet {
            // Boxed, because this rare step would otherwise be the largest of the session's task.
            Box::pin(hub.report_freshness(self.viewer)).await;
        }
    }

    /// Must see every message that is queued on the socket before it is flushed.
    pub fn note_queued(&mut self, socket: &Socket) {
        self.has_written |= socket.has_queued();
    }

    /// Takes the frames that are due. Fails once the hub has dropped the viewer.
    pub fn poll_next(&mut self, cx: &mut Context<'_>) -> Poll<Result<Delivery, Close>> {
        Poll::Ready(match ready!(self.mailbox.poll_take(cx, std::mem::take(&mut self.has_written))) {
            Some(delivery) => Ok(delivery),
            None if self.mailbox.is_displaced() => Err(Close::displaced("watched blocks")),
            None => Err(Close::with(CloseCode::Away, Problem::stopping())),
        })
    }

    pub async fn deliver(&mut self, connection: &Connection, socket: &mut Socket, due: Delivery) -> Result<(), Close> {
        let Delivery { mut frames, behind, since } = due;
        let rules = connection.client.rules();
        if rules.version != self.rules {
            self.rules = rules.version;
            frames.push(live_views::new_rules(&rules));
            connection.new_rules.notify_one();
        }

        let bytes = socket.queue_with(|message| live_views::write_message(message, &frames));
        connection.shared.meters.views.sent(bytes, since.map(|since| since.elapsed()));
        if behind {
            socket.flush().await?;
            connection.shared.hub.drained(self.viewer).await;
        }
        Ok(())
    }
}

/// The blocks that a client wants to see, each with the state that the client holds of it.
fn blocks(look: &Look) -> Result<Vec<(Block, Option<Have>)>, Problem> {
    let zoom = Zoom::try_from(look.level).map_err(Problem::bad_request)?;
    let &Look { x, y, w, h, .. } = look;
    let cells = zoom.cells();
    if x >= cells || y >= cells {
        return Err(Problem::bad_request(format!(
            "{x},{y} is off the grid: at level {} cells run from 0 to {}",
            look.level,
            cells - 1
        )));
    }
    if w == 0 || h == 0 {
        return Err(Problem::bad_request(format!("a view of {w}x{h} cells shows nothing")));
    }
    if w > MAX_SIDE || h > MAX_SIDE {
        let most = format!("a view of {w}x{h} cells is refused: at most {MAX_SIDE} a side; look from a coarser level");
        return Err(Problem::new(Kind::TooLarge, most));
    }
    let range = |from: u32, count: u32| from / CHUNK..=(from + count - 1).min(cells - 1) / CHUNK;
    let (columns, rows) = (range(x, w), range(y, h));
    let count = (columns.end() - columns.start() + 1) * (rows.end() - rows.start() + 1);
    if count > MAX_BLOCKS {
        let most =
            format!("a view that touches {count} blocks is refused: at most {MAX_BLOCKS}; look from a coarser level");
        return Err(Problem::new(Kind::TooLarge, most));
    }
    let block = |bx, by| Block::new(zoom, bx, by).expect("the range is clipped to the grid");
    let have = |bx, by| look.have.iter().find(|have| (have.0, have.1) == (bx, by)).copied();
    Ok(rows
        .flat_map(|by| columns.clone().map(move |bx| (bx, by)))
        .map(|(bx, by)| (block(bx, by), have(bx, by)))
        .collect())
}

/// The fields in the rectangle; `None` for a zoomed-out view, whose blocks change at most once a second.
fn screen(&Look { level, x, y, w, h, .. }: &Look) -> Option<Screen> {
    (level == 0).then(|| Screen { columns: x..x.saturating_add(w), rows: y..y.saturating_add(h) })
}

/// The consistency of a view; `session` by default.
fn consistency(read: Option<&str>) -> Result<Consistency, Problem> {
    Ok(match level(read)? {
        None | Some(Level::Session) => Consistency::Session,
        Some(Level::Eventual) => Consistency::Eventual,
        Some(level @ (Level::Strong | Level::Bounded(_))) => Consistency::At(level),
    })
}

pub fn level(read: Option<&str>) -> Result<Option<Level>, Problem> {
    read.map(|read| read.parse().map_err(|error| Problem::bad_request(format!("read '{read}': {error}")))).transpose()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn look(level: u8, x: u32, y: u32, w: u32, h: u32) -> Look {
        Look { id: 1, level, x, y, w, h, read: None, have: Vec::new() }
    }

    fn seen(look: &Look) -> Result<Vec<(u32, u32)>, u16> {
        let blocks = blocks(look).map_err(|problem| problem.status().as_u16())?;
        Ok(blocks.iter().map(|(block, _)| (block.bx(), block.by())).collect())
    }

    #[test]
    fn a_rectangle_touches_the_blocks_that_its_cells_are_in_up_to_the_edge() {
        assert_eq!(seen(&look(0, 63, 0, 2, 1)), Ok(vec![(0, 0), (1, 0)]));
        assert_eq!(seen(&look(0, 64, 64, 64, 64)), Ok(vec![(1, 1)]));
        assert_eq!(seen(&look(0, 999_990, 999_999, 1_000, 1_000)), Ok(vec![(15_624, 15_624)]));
        assert_eq!(seen(&look(7, 0, 0, 1_024, 1_024)), Ok(vec![(0, 0)]));
    }

    #[test]
    fn a_view_that_makes_no_sense_or_is_too_large_is_refused() {
        assert_eq!(seen(&look(8, 0, 0, 1, 1)), Err(400));
        assert_eq!(seen(&look(0, 1_000_000, 0, 1, 1)), Err(400));
        assert_eq!(seen(&look(7, 62, 0, 1, 1)), Err(400));
        assert_eq!(seen(&look(0, 0, 0, 0, 1)), Err(400));
        assert_eq!(seen(&look(0, 0, 0, 1_025, 1)), Err(413));
        assert_eq!(seen(&look(0, u32::MAX, u32::MAX, u32::MAX, u32::MAX)), Err(400));
        assert_eq!(seen(&look(0, 10, 0, u32::MAX, 1)), Err(413));
        assert_eq!(seen(&look(0, 0, 0, 1_024, 1_024)), Err(413), "16 x 16 blocks");
        assert_eq!(seen(&look(0, 0, 0, 1_024, 512)).map(|blocks| blocks.len()), Ok(128));
    }

    #[test]
    fn each_block_comes_with_what_the_client_holds_of_it() {
        let held = Have(1, 0, 7, 99);
        let look = Look { have: vec![Have(9, 9, 1, 1), held], ..look(0, 0, 0, 128, 64) };
        let blocks = blocks(&look).unwrap();
        assert_eq!(blocks.iter().map(|(_, have)| *have).collect::<Vec<_>>(), [None, Some(held)]);
    }

    #[test]
    fn read_levels_are_parsed() {
        assert_eq!(consistency(None), Ok(Consistency::Session));
        assert_eq!(consistency(Some("eventual")), Ok(Consistency::Eventual));
        assert_eq!(consistency(Some("bounded:500")), Ok(Consistency::At(Level::Bounded(500))));
        assert!(consistency(Some("certain")).is_err());
    }
}

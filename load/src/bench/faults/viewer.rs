//! A WebSocket at one gateway that notes when each field's price arrives. If it is closed, it returns to the same gateway.

use crate::bench::fanout::audience::look;
use crate::bench::fanout::land::View;
use futures_util::SinkExt;
use generator::Failure;
use generator::protocol::frames::{Frame, Land};
use generator::protocol::socket::{Message, PING, encoded, is_control, receive};
use generator::wait::wait_until;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, interval, sleep};
use world::FieldId;
use world::grid::CHUNK;

const OPEN_TIMEOUT: Duration = Duration::from_mins(1);
const RECONNECT_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Debug, Default)]
struct Seen {
    whole_chunks: u32,
    prices: BTreeMap<FieldId, Instant>,
}

/// Dropping it closes the socket.
#[derive(Debug, Default)]
pub struct Viewer {
    seen: Rc<RefCell<Seen>>,
    task: JoinSet<()>,
}

impl Viewer {
    /// Waits until the viewer has all land of `view`, which consists of whole chunks. Must run in a `LocalSet`.
    pub async fn open(host: String, view: View) -> Result<Self, Failure> {
        let (mut viewer, condition) = (Self::default(), format!("a viewer at {host} has its land"));
        let seen = viewer.seen.clone();
        viewer.task.spawn_local(async move {
            // A viewer that cannot return shows as changes that it has not seen.
            while watch(&host, view, &seen).await.is_err() {
                sleep(RECONNECT_INTERVAL).await;
            }
        });

        let chunks = view.w / CHUNK * (view.h / CHUNK);
        wait_until(&condition, OPEN_TIMEOUT, async || Ok(viewer.seen.borrow().whole_chunks >= chunks)).await?;
        Ok(viewer)
    }

    /// When the field first had a price.
    pub fn saw(&self, field: FieldId) -> Option<Instant> {
        self.seen.borrow().prices.get(&field).copied()
    }
}

/// Reads frames until the socket fails.
async fn watch(host: &str, view: View, seen: &RefCell<Seen>) -> Result<(), Failure> {
    let mut socket = look(host, view, &RefCell::default()).await?;
    let mut pings = interval(PING);
    loop {
        let bytes = tokio::select! {
            bytes = receive(&mut socket) => bytes?,
            _ = pings.tick() => {
                socket.send(encoded(&Message::Ping { id: 0 })).await?;
                continue;
            }
        };
        if is_control(&bytes) {
            continue;
        }

        let (now, mut seen) = (Instant::now(), seen.borrow_mut());
        for frame in rmp_serde::from_slice::<Vec<Frame>>(&bytes)? {
            let Frame::Land(Land { whole, rows, .. }) = frame else { continue };
            seen.whole_chunks += u32::from(whole);
            for row in rows.iter().filter(|row| row.price.is_some()) {
                seen.prices.entry(row.field).or_insert(now);
            }
        }
    }
}

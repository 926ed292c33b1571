//! The newcomers of `--surge`: a wave of them, and single ones who find out whether the gateways admit anybody.

use generator::Failure;
use generator::crowd::tally::Tally;
use generator::crowd::{Crowd, Options};
use serde::Serialize;
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::task::LocalSet;
use tokio::time::{Instant, sleep};

/// The most single newcomers of one [`probe`], and the pause after one has failed.
pub const PROBES: u32 = 240;
const PROBE_PAUSE: Duration = Duration::from_millis(250);

#[derive(Debug, Default, Serialize)]
pub struct Admissions {
    pub came: u32,
    /// Those who have registered, and planted a field.
    pub admitted: u32,
    /// Those who were refused at least once. They may have been admitted later.
    pub turned_away: usize,
    /// Every failed attempt, by cause.
    pub errors: BTreeMap<String, u64>,
}

impl Admissions {
    fn new(came: u32, admitted: u32, tally: Tally) -> Self {
        Self { came, admitted, turned_away: tally.turned_away.len(), errors: tally.errors }
    }
}

/// Newcomers who arrive evenly, and play until they are told to leave.
///
/// They have a thread of their own. Otherwise their work would delay the settled players' pages, and count as the servers' latency.
pub struct Wave {
    /// They leave when this is dropped.
    stay: oneshot::Sender<()>,
    left: oneshot::Receiver<Result<Admissions, String>>,
}

impl Wave {
    pub fn start(options: Options, numbers: Range<u32>, within: Duration) -> Result<Self, Failure> {
        let ((stay, dismissed), (report, left)) = (oneshot::channel(), oneshot::channel());
        let play = async move || {
            let (crowd, came) = (Crowd::new(options).await?, numbers.end - numbers.start);
            crowd.begin_play();
            let _tasks = crowd.spawn_wave(numbers, within);
            let _ = dismissed.await;
            Ok(Admissions::new(came, crowd.arrived(), crowd.take_tally()))
        };

        std::thread::Builder::new().name("surge".to_owned()).spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(Failure::from);
            let played = runtime.and_then(|runtime| LocalSet::new().block_on(&runtime, play()));
            let _ = report.send(played.map_err(|failure| failure.to_string()));
        })?;
        Ok(Self { stay, left })
    }

    /// Returns when all their connections are closed.
    pub async fn leave(self) -> Result<Admissions, Failure> {
        drop(self.stay);
        Ok(self.left.await??)
    }
}

/// Sends single newcomers, numbered from `first`, until one gets in without any error. Also returns how long after the call that one came.
pub async fn probe(crowd: &Rc<Crowd>, first: u32) -> (Admissions, Option<Duration>) {
    let (begun, before) = (Instant::now(), crowd.arrived());
    let (mut came, mut open_after) = (0, None);
    while open_after.is_none() && came < PROBES && begun.elapsed() < PROBES * PROBE_PAUSE {
        let (after, arrived, errors) = (begun.elapsed(), crowd.arrived(), crowd.errors());
        let mut task = crowd.spawn_wave(Range { start: first + came, end: first + came + 1 }, Duration::ZERO);
        came += 1;

        // Each step has a time-out, so one of the two changes.
        while (crowd.arrived(), crowd.errors()) == (arrived, errors) {
            sleep(Duration::from_millis(10)).await;
        }
        task.shutdown().await;

        if crowd.errors() == errors {
            open_after = Some(after);
        } else {
            sleep(PROBE_PAUSE).await;
        }
    }
    (Admissions::new(came, crowd.arrived() - before, crowd.take_tally()), open_after)
}

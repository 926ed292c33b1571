//! A rolling restart's reservation in the directory. It keeps a second restart out, and tells `ok-to-stop` which nodes are about to stop.
//!
//! It is a lease, so it ends by itself if this program dies. Below feature level 6 there is none, and every call does nothing.

use crate::admin::balancing::control;
use crate::output::{Exit, Failure};
use crate::session::Session;
use paxos::NodeId;
use placement::directory::{Duty, RestartStep};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::convert::Infallible;
use tokio::sync::Mutex;
use wire::controls::{ControlAsk, RESTART_LEASE};
use world::FeatureLevel;

use super::ACTION;

const RENEWALS_PER_LEASE: u32 = 10;

pub struct Reservation<'a> {
    session: &'a Session<'a>,
    id: Option<u64>,
    /// The lock is held during a request, so that a renewal cannot bring back an earlier turn.
    turn: Mutex<Turn>,
    /// The directory's refusal of a renewal.
    lost: RefCell<Option<Failure>>,
}

#[derive(Clone, Default)]
pub struct Turn {
    /// The nodes that may stop, each with its duty before the restart.
    pub nodes: BTreeMap<NodeId, Duty>,
    /// How many nodes have been restarted.
    pub done: u32,
}

impl<'a> Reservation<'a> {
    /// Fails if another restart is under way.
    pub async fn begin(session: &'a Session<'a>, level: FeatureLevel, of: u32) -> Result<Self, Failure> {
        let mut id = None;
        if level >= FeatureLevel::SIXTH {
            let drawn = getrandom::u64().map_err(|error| Failure::cannot("draw random bits", error))?;
            control(session, ACTION, ControlAsk::Restart(RestartStep::Begin { id: drawn, of })).await?;
            id = Some(drawn);
        }
        Ok(Self { session, id, turn: Mutex::default(), lost: RefCell::default() })
    }

    pub async fn reserve(&self, next: Turn) -> Result<(), Failure> {
        *self.turn.lock().await = next;
        self.renew().await
    }

    /// Succeeds only if the reservation still holds.
    pub async fn renew(&self) -> Result<(), Failure> {
        let Some(id) = self.id else { return Ok(()) };
        let turn = self.turn.lock().await;
        let step = RestartStep::Reserve { id, nodes: turn.nodes.clone(), done: turn.done };
        control(self.session, ACTION, ControlAsk::Restart(step)).await
    }

    pub async fn keep(&self) -> Infallible {
        loop {
            tokio::time::sleep(RESTART_LEASE / RENEWALS_PER_LEASE).await;
            // An unavailable directory cannot end the lease either.
            if let Some(refusal) = self.renew().await.err().filter(|failure| failure.status == Exit::Rejected) {
                self.lost.replace(Some(refusal));
            }
        }
    }

    /// Fails if a renewal has found the restart cancelled.
    pub fn check(&self) -> Result<(), Failure> {
        self.lost.borrow().clone().map_or(Ok(()), Err)
    }

    pub async fn end(&self) -> Result<(), Failure> {
        let Some(id) = self.id else { return Ok(()) };
        control(self.session, ACTION, ControlAsk::Restart(RestartStep::End(Some(id)))).await
    }
}

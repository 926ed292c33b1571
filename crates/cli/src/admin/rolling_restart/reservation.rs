//! A rolling restart's reservation in the directory. It keeps a second restart out, keeps leaders off the nodes that are about to stop, and
//! tells `ok-to-stop` of those nodes.
//!
//! It is a lease, so it ends by itself if this program dies. Below feature level 6 there is none, and every call does nothing.

use crate::admin::balancing::control;
use crate::output::{Exit, Failure};
use crate::session::Session;
use paxos::NodeId;
use placement::directory::{Duty, RestartStep};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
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

/// The fields of [`RestartStep::Reserve`].
#[derive(Default)]
struct Turn {
    nodes: BTreeMap<NodeId, Duty>,
    done: u32,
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

    /// Reserves the `nodes`, after `done` others have been restarted.
    pub async fn reserve(&self, nodes: &BTreeSet<NodeId>, done: u32) -> Result<(), Failure> {
        *self.turn.lock().await = Turn { nodes: nodes.iter().map(|node| (*node, Duty::Follow)).collect(), done };
        self.renew().await
    }

    /// Has the directory undrain `node` if the restart ends before the node is released.
    pub async fn undrain_at_end(&self, node: NodeId) -> Result<(), Failure> {
        self.turn.lock().await.nodes.insert(node, Duty::Full);
        self.renew().await
    }

    /// Reserves no node any more. A restart that was cancelled has none.
    pub async fn release(&self) -> Result<(), Failure> {
        self.turn.lock().await.nodes.clear();
        self.renew_or_note_loss().await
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
            let _ = self.renew_or_note_loss().await;
        }
    }

    async fn renew_or_note_loss(&self) -> Result<(), Failure> {
        match self.renew().await {
            Err(refusal) if refusal.status == Exit::Rejected => {
                self.lost.replace(Some(refusal));
                Ok(())
            }
            other => other,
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

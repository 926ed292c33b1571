//! When scenes or the memory for documents run short, the caller who keeps the most of them in view loses viewers.

use super::scene::Scene;
use super::{HubMessage, HubState, ViewerId};
use shares::{CallerId, Resource, Scarcity};
use std::collections::BTreeMap;
use std::sync::Arc;

/// For this long, a caller who was over its share gets no new scene. Its retries then cost no search, and take no room that was just freed.
const BARRED_TICKS: u64 = 40;
/// A caller with no more scenes than one page can show is not barred.
const ORDINARY_SCENES: usize = 128;
/// A screen touches up to four chunks. A gateway with few sockets still has room for some that zoom out.
const SCENES_PER_SOCKET: usize = 4;
const MIN_SCENES: usize = 65_536;
/// One node may serve them all, and ends a stream that has too many subscriptions.
const MAX_SCENES: usize = 1 << 19;
/// One scene, in units that its viewers can divide.
const SCENE: usize = 1_024;

/// The hub's limits on scenes and on the memory for documents.
#[derive(Debug)]
pub struct SceneShares {
    /// How many blocks may be in view at a time, for all viewers together.
    pub(super) max_scenes: usize,
    max_document_bytes: usize,
    /// The tick until which each caller is barred.
    barred: BTreeMap<CallerId, u64>,
    scarcity: Arc<Scarcity>,
}

impl SceneShares {
    /// Documents get an eighth of the process's `memory_limit`, and the scenes grow with the gateway's `max_sockets`.
    pub fn new(memory_limit: usize, max_sockets: usize, scarcity: Arc<Scarcity>) -> Self {
        let max_scenes = max_sockets.saturating_mul(SCENES_PER_SOCKET).clamp(MIN_SCENES, MAX_SCENES);
        Self { max_scenes, max_document_bytes: memory_limit / 8, barred: BTreeMap::new(), scarcity }
    }

    pub(super) fn report_memory(&self, bytes: usize) {
        self.scarcity.set_scene_bytes(bytes);
    }

    pub(super) fn is_barred(&self, caller: CallerId) -> bool {
        self.barred.contains_key(&caller)
    }
}

/// What each viewer of each caller holds. The viewers of a scene hold equal parts of it.
type Holdings = BTreeMap<CallerId, BTreeMap<ViewerId, usize>>;

fn total(viewers: &BTreeMap<ViewerId, usize>) -> usize {
    viewers.values().sum()
}

fn largest(holdings: &Holdings) -> Option<(CallerId, usize)> {
    holdings.iter().map(|(caller, viewers)| (*caller, total(viewers))).max_by_key(|(caller, held)| caller.weight(*held))
}

impl HubState {
    /// Frees `new` scenes for `caller`, if another holds more.
    pub(super) fn free_scenes(&mut self, caller: CallerId, new: usize) {
        let holdings = self.holdings(|_| SCENE);
        let new = new * SCENE;
        let own = holdings.get(&caller).map_or(0, total);
        let larger = largest(&holdings).filter(|(other, held)| other.weight(*held) > caller.weight(own + new));
        if let Some((other, held)) = larger {
            // More than necessary, so that the next views need no search.
            self.displace(&holdings[&other], new.max(held / 16));
        }

        let (loser, held) = larger.unwrap_or((caller, own));
        if held > ORDINARY_SCENES * SCENE {
            self.bar(loser, Resource::BLOCKS);
        }
    }

    /// Brings the documents within their budget, and ends bars.
    pub(super) fn enforce_shares(&mut self, document_bytes: usize) {
        self.shares.barred.retain(|_, until| *until > self.ticks);

        if document_bytes > self.shares.max_document_bytes {
            self.drop_idle_documents();
            let holdings = self.holdings(|scene| scene.documents.bytes());
            if let (excess @ 1.., Some((caller, 1..))) = (self.excess_document_bytes(), largest(&holdings)) {
                self.displace(&holdings[&caller], excess);
                self.bar(caller, Resource::DOCUMENTS);
                self.drop_idle_documents();
            }
        }
    }

    fn excess_document_bytes(&self) -> usize {
        let bytes: usize = self.scenes.values().map(|scene| scene.documents.bytes()).sum();
        bytes.saturating_sub(self.shares.max_document_bytes)
    }

    fn drop_idle_documents(&mut self) {
        let idle = self.scenes.iter().filter(|(_, scene)| scene.is_droppable() && scene.documents.bytes() > 0);
        for key in idle.map(|(key, _)| *key).collect::<Vec<_>>() {
            self.drop_scene(key);
        }
    }

    fn holdings(&self, amount: fn(&Scene) -> usize) -> Holdings {
        let mut holdings = Holdings::new();
        for scene in self.scenes.values().filter(|scene| amount(scene) > 0) {
            for (id, viewer) in scene.viewers.iter().filter_map(|id| self.viewers.get_key_value(id)) {
                *holdings.entry(viewer.caller).or_default().entry(*id).or_default() +=
                    amount(scene).div_ceil(scene.viewers.len());
            }
        }
        holdings
    }

    /// Ends the sessions of the oldest of these viewers, until they have given up `amount`.
    fn displace(&mut self, viewers: &BTreeMap<ViewerId, usize>, mut amount: usize) {
        for (id, held) in viewers {
            if let Some(viewer) = self.viewers.get(id).filter(|_| amount > 0) {
                viewer.mailbox.displace();
                self.on_message(HubMessage::Leave(*id));
                amount = amount.saturating_sub(*held);
            }
        }
    }

    fn bar(&mut self, caller: CallerId, resource: Resource) {
        self.shares.barred.insert(caller, self.ticks + BARRED_TICKS);
        self.shares.scarcity.heavy_callers.note(caller, resource);
    }
}

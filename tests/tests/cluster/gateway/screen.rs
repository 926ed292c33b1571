//! A change outside a viewer's screen is held back, and is not lost whatever happens next.

use super::*;
use cluster_tests::viewer::Viewer;

/// In the chunk of the first fields, and north of them.
const SCREEN: (u32, u32, u32, u32) = (30_925, 8_175, 20, 10);

struct Scene {
    cluster: Cluster,
    neighbour: Api,
    player: Api,
    /// A viewer at the same gateway that gets every change at once.
    witness: Viewer,
}

impl Scene {
    fn start(name: &str) -> Self {
        let cluster = Cluster::start(name, SMALL);
        let mut witness = Viewer::following(&cluster.http(N1), None, "cheers");
        witness.look(SCREEN, &json!([]));
        Self { neighbour: Api::enter(&cluster, N1, "sid"), player: Api::enter(&cluster, N1, "manny"), witness, cluster }
    }

    fn open_page(&self, node: NodeId, earlier: Option<&Viewer>) -> Viewer {
        let mut page = Viewer::connect(&self.cluster.http(node));
        let token = &self.player.token;
        page.send(&json!({"type": "hello", "protocol": 1, "client": "a-page-with-a-screen", "token": token, "quiet": true, "screen": true}));
        page.control("welcome");
        if let Some(earlier) = earlier {
            page.continue_from(earlier);
        }
        page.look(SCREEN, &page.have());
        page
    }

    /// Returns when the gateway has the change.
    fn claim(&mut self, nth: u32) {
        let _ = self.neighbour.command(field(nth), "claim", &json!({})).expect(200);
        self.witness.until("the claim is shown", |viewer| owner(viewer, nth).is_some());
    }
}

fn owner(viewer: &Viewer, nth: u32) -> Option<String> {
    viewer.owner(field(nth).0.into(), field(nth).1.into())
}

#[test]
fn changes_beside_the_screen_arrive_together_after_a_pan_or_by_themselves() {
    let mut scene = Scene::start("screen-pan");
    let mut page = scene.open_page(N1, None);
    page.until("its view has a bound", |page| !page.seen().bounds.is_empty());
    let messages = page.seen().messages;
    let reports = page.seen().bounds.len();

    (0..8).for_each(|nth| scene.claim(nth));
    page.look((SCREEN.0, SCREEN.1 + 10, SCREEN.2, 7), &json!([]));
    page.until("all claims are shown", |page| owner(page, 7).is_some());
    // On a starved machine the bound may worsen, and each report takes some changes along.
    assert!(page.seen().messages - messages <= 1 + page.seen().bounds.len() - reports, "{:?}", page.seen());

    page.look(SCREEN, &json!([]));
    scene.claim(8);
    page.until("the hold ends", |page| owner(page, 8).is_some());
}

#[test]
fn a_held_change_survives_a_purchase_a_split_and_a_reconnect() {
    let mut scene = Scene::start("screen-split");
    let mut page = scene.open_page(N1, None);
    scene.claim(0);
    let _ = scene.neighbour.command(field(0), "offer", &json!({"price": 1})).expect(200);

    let (x, y) = field(0);
    page.send(&json!({"type": "command", "id": 2, "number": 1, "floor": 1, "do": "buy", "x": x, "y": y, "at_most": 1}));
    assert_eq!(page.control("answer")["result"]["outcome"], "bought");
    page.until("the purchase is shown", |page| owner(page, 0).as_deref() == Some("manny"));

    scene.claim(1);
    scene.cluster.cli().retry(&format!("admin split {}", page.have()[0][2]));
    scene.claim(2);
    let mut reconnected = scene.open_page(N2, Some(&page));
    for page in [&mut reconnected, &mut page] {
        page.until("both claims are shown", |page| owner(page, 1).is_some() && owner(page, 2).is_some());
    }
}

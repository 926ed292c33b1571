//! What a settler does with its wallet beside farming. Each step books the acorns that its answer has promised.

use super::Settler;
use crate::crowd::farm::PRICE;
use crate::crowd::tally::Wait;
use crate::crowd::{StepError, TIMEOUT};
use crate::protocol::http::{Connection, Request};
use crate::protocol::player::Player;
use serde_json::{Value, json};
use std::time::Duration;
use tokio::time::timeout;
use world::FieldId;
use world::grid::CHUNK;

/// What the game server must charge for a call.
pub const CALL_PRICE: u64 = 5;
/// It differs from the price of the purchase, so that the two payments cannot hide each other's loss.
const RESALE_PRICE: u64 = PRICE + 2;
/// What a settler does not spend on fences, so that it can afford a call and a deal.
pub(super) const SAVINGS: u64 = CALL_PRICE + PRICE + RESALE_PRICE;

/// Groups the settlers in pairs of one town and one region. Those who are left over stay alone.
pub fn neighbours(settlers: &mut [Settler]) -> impl Iterator<Item = &mut [Settler]> {
    let town =
        |settler: &Settler| (settler.region().to_owned(), settler.who.home.0 / CHUNK, settler.who.home.1 / CHUNK);
    settlers.sort_by_cached_key(town);
    settlers.chunk_by_mut(move |one, other| town(one) == town(other)).flat_map(|town| town.chunks_mut(2))
}

impl Settler {
    /// Sells a field to a neighbour, and gets it back in a trade.
    pub async fn deal_with(&mut self, buyer: &mut Self) -> Result<(), StepError> {
        let field = self.fallow_field().await?;
        let (x, y) = (field.x(), field.y());
        let before = self.player.farm().version(field);
        self.post(Some(Wait::KeyedCommand), format!("/v1/fields/{x}/{y}/offer"), json!({ "price": PRICE })).await?;

        buyer.player.page().expect("the offer", |page| page.farm().version(field) > before).await?;
        let due = buyer.pause(Duration::ZERO).await?;
        buyer.player.give(Some(buyer.player.farm().purchase_of(field)), due).await?;
        buyer.pay(self, PRICE);

        let sold = buyer.player.farm().version(field);
        let offer = json!({ "with": self.who.name.as_str(), "give": { "fields": [[x, y]] }, "want": { "acorns": RESALE_PRICE } });
        let offered = buyer.post(None, "/v1/trades".to_owned(), offer).await?;
        let trade = offered["trade"].as_str().unwrap_or_default();
        self.post(Some(Wait::Trade), format!("/v1/trades/{trade}/accept"), json!({})).await?;
        self.pay(buyer, RESALE_PRICE);

        for (settler, owns) in [(self, true), (buyer, false)] {
            let page = settler.player.page();
            page.expect("the traded field", |page| {
                page.farm().version(field) > sold && page.farm().owns(field) == owns
            })
            .await?;
        }
        Ok(())
    }

    /// Calls the game server, which charges [`CALL_PRICE`].
    pub async fn call(&mut self) -> Result<(), StepError> {
        self.post(Some(Wait::Call), "/v1/calls/buy".to_owned(), json!({})).await?;
        self.balance -= CALL_PRICE;
        Ok(())
    }

    /// Delivers the world's first order, which must be finished.
    pub async fn deliver(&mut self) -> Result<(), StepError> {
        let progress = self.send(None, &Player::new(self.who.token.clone()).get("/v1/progress".to_owned())).await?;
        let order = &progress["progress"]["first_order"];
        self.post(Some(Wait::Delivery), format!("/v1/orders/{}/deliver", order["id"]), json!({})).await?;
        self.balance += order["pays"].as_u64().unwrap_or_default();
        Ok(())
    }

    async fn fallow_field(&mut self) -> Result<FieldId, StepError> {
        loop {
            if let Some(field) = self.player.farm().fallow() {
                return Ok(field);
            }
            let due = self.pause(Duration::ZERO).await?;
            let claim = self.player.expansion().ok_or_else(|| StepError("a farm has no field to sell".to_owned()))?;
            self.player.give(Some(claim), due).await?;
        }
    }

    fn pay(&mut self, to: &mut Self, acorns: u64) {
        self.balance -= acorns;
        to.balance += acorns;
    }

    /// Sends a command with a new `Idempotency-Key`.
    async fn post(&mut self, what: Option<Wait>, path: String, body: Value) -> Result<Value, StepError> {
        self.send(what, &Player::new(self.who.token.clone()).post(path, &body)).await
    }

    /// Pauses, and sends a request that must succeed at once. A browser would have a connection, so connecting is not timed.
    async fn send(&mut self, what: Option<Wait>, request: &Request<'_>) -> Result<Value, StepError> {
        let failed = |why: String| StepError(format!("{}: {why}", request.path));
        let options = &self.crowd.options;
        let gateway = &options.gateways[self.who.number as usize % options.gateways.len()];
        let connection = Connection::dial(&options.dialer, options.network.address(self.who.number, gateway)).await;
        let mut connection = connection.map_err(|error| failed(error.to_string()))?;

        let due = self.pause(Duration::ZERO).await?;
        let response = timeout(TIMEOUT, connection.send(request)).await.unwrap_or_else(|late| Err(late.into()));
        let response = response.map_err(|error| failed(error.to_string()))?;
        if !matches!(response.status, 200 | 201) {
            return Err(failed(response.to_string()));
        }

        if let Some(what) = what {
            self.crowd.note_wait(self.who.number, what, due);
        }
        serde_json::from_slice(&response.body).map_err(|error| failed(error.to_string()))
    }
}

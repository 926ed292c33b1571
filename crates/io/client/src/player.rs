//! [`Player`]: the SDK's commands on behalf of one player.

mod progress;

pub use progress::ProgressReport;

use crate::client::{Client, Detailed, ReadOptions};
use crate::driver::{self, Operation};
use crate::error::{ActionError, Error, PurchaseError};
use crate::service::Export;
use client_proto::{Given, Read, Success};
use futures_util::future::{FutureExt, join_all};
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::timeout;
use wire::{Cheered, Level, Receipt, RequestNo};
use world::command::Deed;
use world::{
    Acorns, Bargain, BuildingId, CharacterId, Cheer, Command, CropId, FieldId, FieldView, Goods, Outcome, PlayerName,
    PlayerView, Purchase, Trade, TradeId,
};

/// How long the answer to a paid command waits for its cheers. Counts are lower bounds, so it may go without them.
const CHEERS_TIMEOUT: Duration = Duration::from_millis(100);

/// A command that was done: chosen by a majority, durable and applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Done {
    /// What was done.
    pub deed: Deed,
    /// The field afterwards.
    pub field: FieldView,
    /// How fresh the answer is, and where it comes from.
    pub receipt: Receipt,
}

/// A command's result, with the receipts of all shards involved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answered {
    /// What was done, or why nothing was.
    pub result: Result<Done, Error>,
    /// One receipt for each shard involved: a price is paid in the player's own shard. Empty if there was no answer.
    pub receipts: Vec<Receipt>,
}

/// A player that is in the world.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Registered {
    /// The player.
    pub player: PlayerView,
    /// Whether the player has entered the world only now.
    pub new: bool,
    /// How fresh the answer is, and where it comes from.
    pub receipt: Receipt,
}

/// A trade, as it is after a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Traded {
    /// The trade.
    pub trade: Trade,
    /// One receipt for each participating shard.
    pub receipts: Vec<Receipt>,
}

/// The commands of one player. Cheap to clone.
///
/// Each command takes effect at most once, however often it has to be sent. Dropping a future does not take its command
/// back. If the rules reject a command, the result is [`Error::Rejected`].
#[derive(Clone, Debug)]
pub struct Player {
    client: Client,
    name: PlayerName,
}

impl Player {
    pub(crate) fn new(client: Client, name: PlayerName) -> Self {
        Self { client, name }
    }

    /// The player's name.
    pub fn name(&self) -> PlayerName {
        self.name
    }

    /// Enters the world and gets a wallet. This changes nothing for a player who is already there.
    pub async fn register(&self) -> Result<Registered, Error> {
        registered(self.client.ask(self.operation((Command::Register, None))).await?)
    }

    /// Like [`Player::register`], on behalf of another client, which has numbered the command itself.
    pub async fn register_given(&self, number: RequestNo, given: Given) -> Result<Registered, Error> {
        registered(self.client.ask(self.operation((Command::Register, Some((number, given))))).await?)
    }

    /// Takes a free field and settles `character` there.
    pub async fn claim(&self, field: FieldId, character: CharacterId) -> Result<Done, Error> {
        self.play(Command::Claim { field, character }).await
    }

    /// Sows a crop on an empty field that the player owns.
    pub async fn plant(&self, field: FieldId, crop: CropId) -> Result<Done, Error> {
        self.play(Command::Plant { field, crop }).await
    }

    /// Tends a growing crop, so that it ripens sooner. In a world with [helping](world::rules::mechanics::Helping), it may be a neighbour's.
    pub async fn tend(&self, field: FieldId) -> Result<Done, Error> {
        self.play(Command::Tend { field }).await
    }

    /// Harvests a ripe crop; its acorns are sent to the wallet.
    pub async fn harvest(&self, field: FieldId) -> Result<Done, Error> {
        self.play(Command::Harvest { field }).await
    }

    /// Constructs a building, for what it costs by the rule book. A [camp](world::rules::mechanics::Camps) may be built on a free field, and
    /// costs [`ProgressReport::next_camp_costs`].
    pub async fn build(&self, field: FieldId, building: BuildingId) -> Result<Done, Error> {
        let costs = self.client.rules().building(building).map_or(Acorns::ZERO, |building| building.costs);
        self.play(Command::build(field, building, costs)).await
    }

    /// Buys a field from another player, for its price, but never for more than `at_most`.
    pub async fn buy(&self, field: FieldId, at_most: Acorns) -> Result<Done, Error> {
        self.play(Command::Buy { field, at_most }).await
    }

    /// Like [`Player::buy`], but only if the field is still at the [`version`](FieldView::version) that the player saw.
    ///
    /// A cluster below feature level 3 refuses this with [`Error::Invalid`].
    pub async fn buy_seen(&self, field: FieldId, at_most: Acorns, version: u32) -> Result<Done, PurchaseError> {
        if let Some(registration) = self.client.begin_registration(self.name, true) {
            registration.done(&self.register().await);
        }
        let purchase = Purchase::new(field, at_most, version);
        self.answer_purchase(purchase, None).await.result.map_err(|error| match error {
            Error::Rejected(why, receipt) if purchase.is_outdated(&why) => PurchaseError::FieldChanged(field, receipt),
            other => other.into(),
        })
    }

    /// Offers the field at a price, or takes it off the market.
    pub async fn offer(&self, field: FieldId, price: Option<Acorns>) -> Result<Done, Error> {
        self.play(Command::Offer { field, price }).await
    }

    /// Gives the field up, with everything on it.
    pub async fn abandon(&self, field: FieldId) -> Result<Done, Error> {
        self.play(Command::Abandon { field }).await
    }

    /// Cheers a field. The nearest node accepts the cheer even if it is cut off, and the answer says how durable the cheer is. A player's
    /// cheer for a field counts once, so it is always safe to repeat.
    pub async fn cheer(&self, field: FieldId) -> Result<Cheered, Error> {
        let (result, details) = self.client.ask_detailed(Operation::Cheer(Cheer { field, player: self.name })).await;
        result?;
        details.cheered.map(|cheered| *cheered).ok_or_else(mismatched_answer)
    }

    /// Offers another player a trade, which stands for this long.
    pub async fn offer_trade(
        &self,
        with: PlayerName,
        gives: Goods,
        wants: Goods,
        stands: Duration,
    ) -> Result<Traded, Error> {
        let for_ms = u64::try_from(stands.as_millis()).unwrap_or(u64::MAX);
        self.bargain(Bargain::Offer { with, gives, wants, for_ms }, None).await
    }

    /// Accepts a trade: everything in it changes hands, or nothing.
    pub async fn accept_trade(&self, trade: TradeId) -> Result<Traded, Error> {
        self.bargain(Bargain::Accept(trade), None).await
    }

    /// Declines a trade, or takes an offer of one's own back.
    pub async fn decline_trade(&self, trade: TradeId) -> Result<Traded, Error> {
        self.bargain(Bargain::Decline(trade), None).await
    }

    /// Offers, accepts or declines a trade, on behalf of another client if that has numbered the command.
    pub async fn bargain(&self, bargain: Bargain, numbered: Option<(RequestNo, Given)>) -> Result<Traded, Error> {
        // A trade needs a wallet, so register first.
        if numbered.is_none()
            && let Some(registration) = self.client.begin_registration(self.name, true)
        {
            registration.done(&self.register().await);
        }
        let operation = Operation::Bargain { player: self.name, bargain: Box::new(bargain), given: numbered };
        match self.client.ask(operation).await?.in_brief() {
            Success::Settled { outcome: Outcome::Trade(trade), receipts } => Ok(Traded { trade: *trade, receipts }),
            Success::Command { outcome: Outcome::Rejected(rejection), receipt } => {
                Err(Error::Rejected(rejection, receipt))
            }
            _ => Err(mismatched_answer()),
        }
    }

    /// The player's wallet; `None` for a player who is not in the world. Only the player's own shard is asked.
    pub async fn wallet(&self, options: ReadOptions) -> Result<(Option<PlayerView>, Receipt), Error> {
        match self.client.read(Read::Wallet(self.name), options).await? {
            Success::Wallet { player, receipt } => Ok((player, receipt)),
            _ => Err(mismatched_answer()),
        }
    }

    /// The player's open trades, and the last ones that have ended.
    pub async fn trades(&self) -> Result<(Vec<Trade>, Receipt), Error> {
        match self.client.read(Read::Trades(self.name), ReadOptions::usual()).await? {
            Success::Trades { trades, receipt } => Ok((trades, receipt)),
            _ => Err(mismatched_answer()),
        }
    }

    /// Everything that the world holds about the player; `None` for a player who is not in the world.
    pub async fn export(&self) -> Result<Option<Export>, Error> {
        self.client.service().export_unaudited(self.name).await
    }

    /// Begins to delete the player's account, which cannot be undone. A player's token must be one that does not expire.
    pub async fn delete_account(&self) -> Result<(), ActionError> {
        self.client.service().delete(self.name).await.map(drop)
    }

    /// Sends a command of a player who may not be in the world yet, and registers the player as well. Otherwise, the
    /// land would fall to whichever user registers that name first.
    async fn play(&self, command: Command) -> Result<Done, Error> {
        let needs_wallet = command.funds().is_some();
        let Some(registration) = self.client.begin_registration(self.name, needs_wallet) else {
            return self.command(command).await;
        };
        if needs_wallet {
            // The wallet has to be there first.
            registration.done(&self.register().await);
            return self.command(command).await;
        }
        let (registered, done) = tokio::join!(self.register(), self.command(command));
        registration.done(&registered);
        done
    }

    /// Sends any command about a field. The player must be in the world (see [`Player::register`]).
    pub async fn command(&self, command: Command) -> Result<Done, Error> {
        self.answer(command, None).await.result
    }

    /// Sends any command about a field on behalf of another client, which has numbered it itself. If that client
    /// repeats it, through this client or any other, it gets the first answer again.
    pub async fn command_given(&self, command: Command, number: RequestNo, given: Given) -> Result<Done, Error> {
        self.answer(command, Some((number, given))).await.result
    }

    /// Sends a command and returns a receipt from every shard involved. A caller that forwards the session needs all of them.
    pub async fn answer(&self, command: Command, numbered: Option<(RequestNo, Given)>) -> Answered {
        answered(self.client.ask(self.operation((command, numbered))).await)
    }

    /// Like [`Player::answer`], with the field's cheers.
    pub async fn answer_detailed(&self, command: Command, numbered: Option<(RequestNo, Given)>) -> Detailed<Answered> {
        self.detailed(self.client.ask_detailed(self.operation((command, numbered))).await).await
    }

    /// Like [`Player::answer_detailed`], but sends the command at once, so that it proceeds whether or not the future is polled.
    ///
    /// Returns `None`, and sends nothing, if the client's queue is full or the command costs acorns: its answer needs a second request.
    pub fn try_start(
        &self,
        command: Command,
        numbered: Option<(RequestNo, Given)>,
    ) -> Option<impl Future<Output = Detailed<Answered>> + use<>> {
        if command.funds().is_some() {
            return None;
        }
        let outcome = self.client.try_ask(self.operation((command, numbered)))?;
        Some(outcome.map(|(result, details)| Detailed::new(answered(result), details)))
    }

    /// Like [`Player::answer_purchase`], with the field's cheers.
    pub async fn answer_purchase_detailed(
        &self,
        purchase: Purchase,
        numbered: Option<(RequestNo, Given)>,
    ) -> Detailed<Answered> {
        self.detailed(
            self.client.ask_detailed(Operation::Purchase { player: self.name, purchase, given: numbered }).await,
        )
        .await
    }

    /// The player's own shard answers a paid command, and it does not know the field's cheers. They are read separately.
    async fn detailed(&self, (result, details): driver::Outcome) -> Detailed<Answered> {
        let mut answer = Detailed::new(answered(result), details);
        if let (Ok(done), 2..) = (&answer.result, answer.receipts.len())
            && let Ok(Ok(read)) =
                timeout(CHEERS_TIMEOUT, self.client.field_with(done.field.field, ReadOptions::eventual())).await
        {
            answer.cheers = read.cheers;
        }
        answer
    }

    /// Like [`Player::answer`], for a purchase. [`Purchase::is_outdated`] recognises the rejection of a field that has changed.
    pub async fn answer_purchase(&self, purchase: Purchase, numbered: Option<(RequestNo, Given)>) -> Answered {
        answered(self.client.ask(Operation::Purchase { player: self.name, purchase, given: numbered }).await)
    }

    /// Sends many commands at the same time; returns what came of each, in their order. They are independent of each other.
    pub async fn each(&self, commands: impl IntoIterator<Item = Command>) -> Vec<Result<Done, Error>> {
        results(self.answer_each(commands.into_iter().map(|command| (command, None))).await)
    }

    /// Like [`Player::each`], on behalf of another client, which has numbered the commands itself.
    pub async fn each_given(
        &self,
        commands: impl IntoIterator<Item = (Command, RequestNo, Given)>,
    ) -> Vec<Result<Done, Error>> {
        let given = commands.into_iter().map(|(command, number, given)| (command, Some((number, given))));
        results(self.answer_each(given).await)
    }

    /// Like [`Player::answer`], for many commands at the same time.
    pub async fn answer_each(
        &self,
        commands: impl IntoIterator<Item = (Command, Option<(RequestNo, Given)>)>,
    ) -> Vec<Answered> {
        self.ask_each(commands).await.into_iter().map(|(result, _)| answered(result)).collect()
    }

    /// Like [`Player::answer_each`], with each field's cheers.
    pub async fn answer_each_detailed(
        &self,
        commands: impl IntoIterator<Item = (Command, Option<(RequestNo, Given)>)>,
    ) -> Vec<Detailed<Answered>> {
        join_all(self.ask_each(commands).await.into_iter().map(|outcome| self.detailed(outcome))).await
    }

    async fn ask_each(
        &self,
        commands: impl IntoIterator<Item = (Command, Option<(RequestNo, Given)>)>,
    ) -> Vec<driver::Outcome> {
        let (mut commands, numbers): (Vec<_>, Vec<_>) = commands.into_iter().unzip();
        let mut answers = Vec::with_capacity(commands.len());
        for round in self.share_out(&mut commands).await {
            let operations = round.iter().map(|&nth| self.operation((commands[nth], numbers[nth])));
            let results = self.client.ask_each(operations).await;
            answers.extend(round.into_iter().zip(results));
        }
        answers.sort_unstable_by_key(|(nth, _)| *nth);
        answers.into_iter().map(|(_, outcome)| outcome).collect()
    }

    /// Prepares concurrent commands. Returns the indices of those to send first, and of those to send after these have ended.
    ///
    /// A purchase reserves its maximum price, so concurrent purchases could exhaust the wallet. Each is therefore capped at its field's
    /// current price. Purchases whose price is unknown may reserve the whole wallet, and go in the second round.
    pub async fn share_out(&self, commands: &mut [Command]) -> [Vec<usize>; 2] {
        let is_purchase = |nth: &usize| matches!(commands[*nth], Command::Buy { .. });
        let purchases: Vec<usize> = (0..commands.len()).filter(is_purchase).collect();
        let mut unseen = BTreeSet::new();
        if purchases.len() > 1 {
            let fields = purchases.iter().filter_map(|&nth| commands[nth].field());
            let level = Some(Level::Strong);
            let reads = fields.map(|field| Operation::Read { read: Read::Field(field), level, from: None });
            let seen = self.client.ask_each(reads).await;
            for (nth, seen) in purchases.into_iter().zip(seen) {
                let price = if let Ok(Success::Field { field, .. }) = seen.0 { field.price } else { None };
                if let (Command::Buy { at_most, .. }, Some(price)) = (&mut commands[nth], price) {
                    *at_most = price.min(*at_most);
                } else {
                    unseen.insert(nth);
                }
            }
        }
        let (last, first) = (0..commands.len()).partition(|nth| unseen.contains(nth));
        [first, last]
    }

    fn operation(&self, (command, numbered): (Command, Option<(RequestNo, Given)>)) -> Operation {
        let player = self.name;
        match numbered {
            Some((number, given)) => Operation::Given { player, command, number, given },
            None => Operation::Command { player, command },
        }
    }
}

fn registered(success: Success) -> Result<Registered, Error> {
    let Success::Command { outcome, receipt } = success else { return Err(mismatched_answer()) };
    match outcome {
        Outcome::Registered { player, new } => Ok(Registered { player, new, receipt }),
        Outcome::Rejected(rejection) => Err(Error::Rejected(rejection, receipt)),
        Outcome::Done { .. } | Outcome::Trade(_) | Outcome::UnderWay(_) | Outcome::Agreed => Err(mismatched_answer()),
    }
}

fn results(answers: Vec<Answered>) -> Vec<Result<Done, Error>> {
    answers.into_iter().map(|answer| answer.result).collect()
}

fn answered(success: Result<Success, Error>) -> Answered {
    let receipts = match &success {
        Ok(Success::Command { receipt, .. }) => vec![*receipt],
        Ok(Success::Settled { receipts, .. }) => receipts.clone(),
        _ => Vec::new(),
    };
    Answered { result: success.and_then(done), receipts }
}

fn done(success: Success) -> Result<Done, Error> {
    let Success::Command { outcome, receipt } = success.in_brief() else { return Err(mismatched_answer()) };
    match outcome {
        Outcome::Done { deed, field } => Ok(Done { deed, field, receipt }),
        Outcome::Rejected(rejection) => Err(Error::Rejected(rejection, receipt)),
        Outcome::Registered { .. } | Outcome::Trade(_) | Outcome::UnderWay(_) | Outcome::Agreed => {
            Err(mismatched_answer())
        }
    }
}

/// The error for an answer that does not fit the request.
pub(crate) fn mismatched_answer() -> Error {
    Error::Invalid { reason: "a node's answer does not match the question: use builds of the same version".into() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use paxos::{NodeId, Slot};
    use placement::ShardId;
    use world::{Rejection, Terrain};

    #[test]
    fn an_answer_has_the_receipts_of_all_shards_and_the_deed_that_of_the_fields() {
        let receipt = |shard| Receipt {
            shard: ShardId(shard),
            node: NodeId(1),
            slot: Slot(9),
            level: Level::Strong,
            bound_ms: Some(0),
        };
        let (wallet, land) = (receipt(1), receipt(2));
        let field = FieldView {
            field: "5,6".parse().unwrap(),
            terrain: Terrain::Snow,
            owner: None,
            character: None,
            crop: None,
            structures: Vec::new(),
            price: None,
            version: 2,
        };
        let settled = |outcome| answered(Ok(Success::Settled { outcome, receipts: vec![wallet, land] }));
        let deed = Deed::Bought(Acorns(30));
        let bought = settled(Outcome::Done { deed, field: field.clone() });
        assert_eq!(bought, Answered { result: Ok(Done { deed, field, receipt: land }), receipts: vec![wallet, land] });
        let why = Rejection::NotForSale { field: "5,6".parse().unwrap(), owner: None };
        let refused = settled(Outcome::Rejected(why));
        assert_eq!(refused, Answered { result: Err(Error::Rejected(why, land)), receipts: vec![wallet, land] });
        assert_eq!(answered(Err(Error::Closed)), Answered { result: Err(Error::Closed), receipts: Vec::new() });
    }
}

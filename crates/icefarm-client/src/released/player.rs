//! The released ways to give a command. Each is a call of [`client::Player::submit`].

use super::commands::{Bargain, Command, Deed, Purchase};
use super::convert::{self, Downgrade, forward};
use super::errors::{ActionError, Error, PurchaseError};
use super::reads::Detailed;
use client::{Export, Given, ProgressReport, ReadOptions};
use client::{Reply, Submission};
use std::time::Duration;
use wire::{CheerCounts, Cheered, Receipt, RequestNo};
use world::{
    Acorns, BuildingId, CharacterId, CropId, FieldId, FieldView, Goods, PlayerName, PlayerView, Trade, TradeId,
};

/// A command that was done: chosen by a majority, durable and applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Done {
    pub deed: Deed,
    pub field: FieldView,
    pub receipt: Receipt,
}

/// A command's result, with the receipts of all shards involved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answered {
    pub result: Result<Done, Error>,
    pub receipts: Vec<Receipt>,
}

/// A player that is in the world.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Registered {
    pub player: PlayerView,
    pub new: bool,
    pub receipt: Receipt,
}

/// A trade, as it is after a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Traded {
    pub trade: Trade,
    pub receipts: Vec<Receipt>,
}

/// Wraps [`client::Player`].
#[derive(Clone, Debug)]
pub struct Player(pub(super) client::Player, pub(super) client::Client);

impl Player {
    forward! {
        async fn progress(&self) -> Result<ProgressReport, Error>;
        async fn deliver(&self, order: u64) -> Result<ProgressReport, ActionError>;
        async fn block(&self, other: PlayerName) -> Result<ProgressReport, ActionError>;
        async fn unblock(&self, other: PlayerName) -> Result<ProgressReport, ActionError>;
        async fn cheer(&self, field: FieldId) -> Result<Cheered, Error>;
        async fn wallet(&self, options: ReadOptions) -> Result<(Option<PlayerView>, Receipt), Error>;
        async fn trades(&self) -> Result<(Vec<Trade>, Receipt), Error>;
        async fn export(&self) -> Result<Option<Export>, Error>;
        async fn delete_account(&self) -> Result<(), ActionError>;
    }

    forward! {
        fn name(&self) -> PlayerName;
    }

    pub async fn register(&self) -> Result<Registered, Error> {
        convert::result(self.0.submit(plain(Command::Register, None)).await)
    }

    pub async fn register_given(&self, number: RequestNo, given: Given) -> Result<Registered, Error> {
        convert::result(self.0.submit(plain(Command::Register, Some((number, given)))).await)
    }

    pub async fn claim(&self, field: FieldId, character: CharacterId) -> Result<Done, Error> {
        self.play(Command::Claim { field, character }).await
    }

    pub async fn plant(&self, field: FieldId, crop: CropId) -> Result<Done, Error> {
        self.play(Command::Plant { field, crop }).await
    }

    pub async fn tend(&self, field: FieldId) -> Result<Done, Error> {
        self.play(Command::Tend { field }).await
    }

    pub async fn harvest(&self, field: FieldId) -> Result<Done, Error> {
        self.play(Command::Harvest { field }).await
    }

    pub async fn build(&self, field: FieldId, building: BuildingId) -> Result<Done, Error> {
        let costs = self.1.rules().building(building).map_or(Acorns::ZERO, |building| building.costs);
        self.play(Command::build(field, building, costs)).await
    }

    pub async fn buy(&self, field: FieldId, at_most: Acorns) -> Result<Done, Error> {
        self.play(Command::Buy { field, at_most }).await
    }

    pub async fn buy_seen(&self, field: FieldId, at_most: Acorns, version: u32) -> Result<Done, PurchaseError> {
        convert::result(self.0.submit(world::Command::Buy { field, at_most, version: Some(version) }).await)
    }

    pub async fn offer(&self, field: FieldId, price: Option<Acorns>) -> Result<Done, Error> {
        self.play(Command::Offer { field, price }).await
    }

    pub async fn abandon(&self, field: FieldId) -> Result<Done, Error> {
        self.play(Command::Abandon { field }).await
    }

    pub async fn offer_trade(
        &self,
        with: PlayerName,
        gives: Goods,
        wants: Goods,
        stands: Duration,
    ) -> Result<Traded, Error> {
        convert::result(self.0.submit(world::Bargain::offer(with, gives, wants, stands)).await)
    }

    pub async fn accept_trade(&self, trade: TradeId) -> Result<Traded, Error> {
        self.bargain(Bargain::Accept(trade), None).await
    }

    pub async fn decline_trade(&self, trade: TradeId) -> Result<Traded, Error> {
        self.bargain(Bargain::Decline(trade), None).await
    }

    pub async fn bargain(&self, bargain: Bargain, numbered: Option<(RequestNo, Given)>) -> Result<Traded, Error> {
        let bargain = world::Bargain::from(bargain);
        let submission = if numbered.is_some() { plain(bargain, numbered) } else { bargain.into() };
        convert::result(self.0.submit(submission).await)
    }

    pub async fn command(&self, command: Command) -> Result<Done, Error> {
        self.answer(command, None).await.result
    }

    pub async fn command_given(&self, command: Command, number: RequestNo, given: Given) -> Result<Done, Error> {
        self.answer(command, Some((number, given))).await.result
    }

    pub async fn answer(&self, command: Command, numbered: Option<(RequestNo, Given)>) -> Answered {
        answered(self.0.submit(plain(command, numbered)).await).value
    }

    pub async fn answer_detailed(&self, command: Command, numbered: Option<(RequestNo, Given)>) -> Detailed<Answered> {
        answered(self.0.submit(plain(command, numbered).with_cheers()).await)
    }

    pub fn try_start(
        &self,
        command: Command,
        numbered: Option<(RequestNo, Given)>,
    ) -> Option<impl Future<Output = Detailed<Answered>> + use<>> {
        Some(futures_util::FutureExt::map(self.0.try_submit(&plain(command, numbered))?, answered))
    }

    pub async fn answer_purchase_detailed(
        &self,
        purchase: Purchase,
        numbered: Option<(RequestNo, Given)>,
    ) -> Detailed<Answered> {
        answered(self.0.submit(plain(purchase, numbered).with_cheers()).await)
    }

    pub async fn answer_purchase(&self, purchase: Purchase, numbered: Option<(RequestNo, Given)>) -> Answered {
        answered(self.0.submit(plain(purchase, numbered)).await).value
    }

    pub async fn each(&self, commands: impl IntoIterator<Item = Command>) -> Vec<Result<Done, Error>> {
        self.0
            .submit_all(commands.into_iter().map(|command| plain(command, None)))
            .await
            .into_iter()
            .map(convert::result)
            .collect()
    }

    pub async fn each_given(
        &self,
        commands: impl IntoIterator<Item = (Command, RequestNo, Given)>,
    ) -> Vec<Result<Done, Error>> {
        let all = commands.into_iter().map(|(command, number, given)| plain(command, Some((number, given))));
        self.0.submit_all(all).await.into_iter().map(convert::result).collect()
    }

    pub async fn answer_each(
        &self,
        commands: impl IntoIterator<Item = (Command, Option<(RequestNo, Given)>)>,
    ) -> Vec<Answered> {
        let all: Vec<_> = commands.into_iter().map(|(command, numbered)| plain(command, numbered)).collect();
        self.0.submit_all(all).await.into_iter().map(|result| answered(result).value).collect()
    }

    pub async fn answer_each_detailed(
        &self,
        commands: impl IntoIterator<Item = (Command, Option<(RequestNo, Given)>)>,
    ) -> Vec<Detailed<Answered>> {
        let all: Vec<_> =
            commands.into_iter().map(|(command, numbered)| plain(command, numbered).with_cheers()).collect();
        self.0.submit_all(all).await.into_iter().map(answered).collect()
    }

    pub async fn share_out(&self, commands: &mut [Command]) -> [Vec<usize>; 2] {
        let mut all: Vec<_> = commands.iter().map(|command| plain(*command, None)).collect();
        let rounds = self.0.share_out(&mut all).await;
        for (command, capped) in commands.iter_mut().zip(all) {
            *command = Command::downgrade(capped.command().clone()).unwrap_or(*command);
        }
        rounds
    }

    async fn play(&self, command: Command) -> Result<Done, Error> {
        convert::result(self.0.submit(world::Command::from(command)).await)
    }
}

fn plain(command: impl Into<world::Command>, numbered: Option<(RequestNo, Given)>) -> Submission {
    Submission::from(command.into()).numbered(numbered).without_registration()
}

fn answered(result: Result<Reply, client::Error>) -> Detailed<Answered> {
    let (receipts, cheers) = match &result {
        Ok(reply) => (reply.receipts.clone(), reply.cheers.clone()),
        Err(error) => (error.receipts().to_vec(), CheerCounts::NONE),
    };
    Detailed { value: Answered { result: convert::result(result), receipts }, cheers, sla: None }
}

impl Downgrade<Reply> for Done {
    fn downgrade(reply: Reply) -> Option<Self> {
        let world::Outcome::Done { deed, field } = reply.outcome else { return None };
        Some(Self { deed: Deed::downgrade(deed)?, field, receipt: reply.receipt })
    }
}

impl Downgrade<Reply> for Registered {
    fn downgrade(reply: Reply) -> Option<Self> {
        let world::Outcome::Registered { player, new } = reply.outcome else { return None };
        Some(Self { player, new, receipt: reply.receipt })
    }
}

impl Downgrade<Reply> for Traded {
    fn downgrade(reply: Reply) -> Option<Self> {
        let world::Outcome::Trade(trade) = reply.outcome else { return None };
        Some(Self { trade: *trade, receipts: reply.receipts })
    }
}

//! The steps of a player, each with the requests that it causes on the real page.

use super::farm::{Farm, Order};
use super::fetch::{Fetch, Identity};
use super::page::Page;
use super::tally::Wait;
use super::view::{DISTRICT_LEVEL, View, WORLD_LEVEL};
use super::village::plot;
use super::{Crowd, Edition, Layout, StepError};
use crate::profile::ActionKind;
use crate::protocol::player::{Answer, credentials_in};
use crate::protocol::sites;
use std::rc::Rc;
use std::time::Duration;
use tokio::time::Instant;
use world::grid::CHUNK;
use world::{FieldId, Verb};

/// The age at which a page that is in use reads its list of settlements again: while it shows fields, and from afar.
const ATLAS_AGE: Duration = Duration::from_mins(5);
const ATLAS_AGE_AFAR: Duration = Duration::from_secs(15);
/// The age at which the page reads the home of a chunk again.
const HOME_AGE: Duration = Duration::from_secs(10);

/// A player at an open page. Dropping it closes the page.
pub struct Visitor {
    page: Page,
    crowd: Rc<Crowd>,
    number: u32,
    /// The middle of the player's plot.
    home: (u32, u32),
    /// When the page last read its list of settlements.
    surveyed: Option<Instant>,
    /// When it last read the home of the player's chunk.
    home_read: Option<Instant>,
    /// Whether the page has found the settlement's largest farm, at which it puts up a sign.
    has_sign: bool,
}

impl Visitor {
    /// Opens the page, and ends up looking at the player's plot. A newcomer registers, and `who` gets the token.
    pub async fn enter(crowd: &Rc<Crowd>, who: &mut Identity) -> Result<Self, StepError> {
        let mut player = Self::open(crowd, who).await?;
        if who.token.is_none() {
            player.register(who).await?;
        } else {
            player.come_back().await?;
        }
        Ok(player)
    }

    /// Connects with the token, and looks at the player's land. Unlike [`Self::enter`], this needs no other shard.
    pub async fn resume(crowd: &Rc<Crowd>, who: &Identity) -> Result<Self, StepError> {
        let mut player = Self { surveyed: Some(Instant::now()), ..Self::open(crowd, who).await? };
        player.page.look_at_farm(View::near(who.home)).await?;
        player.move_in();
        Ok(player)
    }

    async fn open(crowd: &Rc<Crowd>, who: &Identity) -> Result<Self, StepError> {
        let page = Page::open(crowd, who).await?;
        Ok(Self {
            page,
            crowd: crowd.clone(),
            number: who.number,
            home: who.home,
            surveyed: None,
            home_read: None,
            has_sign: false,
        })
    }

    pub fn page(&mut self) -> &mut Page {
        &mut self.page
    }

    pub fn farm(&self) -> &Farm {
        self.page.farm()
    }

    /// Follows the page's guide: takes a field, and plants it. If another player is first, it asks for another site.
    pub async fn settle(&mut self, who: &mut Identity) -> Result<(), StepError> {
        for _ in 0..sites::MAX_TRIES {
            if self.farm().size() == 0 {
                self.give(self.farm().expand(plot(self.home).take(1), &self.crowd), Instant::now()).await?;
            }
            if self.farm().size() > 0 {
                self.move_in();
                self.page.join_neighbours(self.home).await?;
                return self.give(self.planting(), Instant::now()).await.map(drop);
            }

            self.find_land(who).await?;
            self.page.look(View::near(self.home)).await?;
        }
        Err(StepError("every site was taken".to_owned()))
    }

    /// Claims another field, and offers one to the neighbours.
    pub async fn sell(&mut self) -> Result<(), StepError> {
        self.give(self.expansion(), Instant::now()).await?;
        self.give(self.offer(), Instant::now()).await.map(drop)
    }

    /// Chooses a field to claim or buy. The page then finds out whether it is at home far away.
    pub async fn choose_field(&mut self) {
        if self.crowd.layout() == Layout::Sites && self.home_read.is_none_or(|at| self.page.now() - at > HOME_AGE) {
            self.home_read = Some(self.page.now());
            self.page.prefetch(Fetch::Home(self.home)).await;
        }
    }

    pub fn expansion(&self) -> Option<Order> {
        self.page.farm().expand(plot(self.home), &self.crowd)
    }

    pub fn planting(&self) -> Option<Order> {
        self.farm().plant(&self.crowd)
    }

    pub fn offer(&self) -> Option<Order> {
        self.page.farm().offer(self.home)
    }

    pub fn purchase(&self) -> Option<Order> {
        self.page.farm().buy().filter(|_| self.page.has_earnings())
    }

    /// Gives the command, if there is one, and waits until the player's own view has the change. Latencies count from `due`.
    /// Returns the acorns that it has yielded.
    pub async fn give(&mut self, order: Option<Order>, due: Instant) -> Result<u64, StepError> {
        let Some(order @ Order { verb, field, version, .. }) = order else { return Ok(0) };
        let (village, changes) = (self.crowd.village(self.home), order.changes());
        village.announce(self.number, field, version, due);
        self.crowd.counter.borrow_mut().note_command(due);
        self.crowd.ledger.borrow_mut().note_command(field, version, changes);
        if matches!(verb, Verb::Offer | Verb::Buy) {
            self.crowd.ledger.borrow_mut().note_shared(field);
        }

        self.crowd.steps().begin(self.number, kind_of(verb), due);
        let answer = self.page.command(&order).await;
        let outcome = answer.as_ref().map_or("unanswered", |answer| &answer.outcome);
        let is_done = outcome == verb.done();
        self.crowd.counter.borrow_mut().note_outcome(due, outcome, is_done.then(|| village.neighbours(self.number)));
        self.crowd.roster().note_answer(self.number, due);
        if answer.is_ok() {
            self.crowd.ledger.borrow_mut().note_answer(field, changes, is_done);
        }
        if is_done {
            self.crowd.steps().end(self.number, false);
            let wait = match verb {
                Verb::Build => Wait::Paid,
                Verb::Buy => Wait::Purchase,
                _ => Wait::Farming,
            };
            self.crowd.note_wait(self.number, wait, due);
            self.page.expect("the player's own change", |page| page.farm().version(field) > version).await?;
            self.crowd.ledger.borrow_mut().note_seen(field, changes, self.farm().version(field));
            self.survey(ATLAS_AGE).await?;
            return Ok(answer?.acorns.unwrap_or(0));
        }

        village.retract(field, due);
        let answer = answer?;
        match answer.reason.as_deref().unwrap_or_default() {
            // A neighbour was faster.
            "field_changed" | "not_for_sale" | "being_traded" | "already_owned" if verb == Verb::Buy => {}
            reason if self.farm().size() == 0 && sites::is_taken(reason) => {}
            "already_owned" | "reserved" | "not_claimable" if verb == Verb::Claim => self.page.avoid(field),
            reason => return Err(StepError(format!("{}: {} {reason}", verb.word(), answer.outcome))),
        }
        self.crowd.steps().end(self.number, true);
        Ok(0)
    }

    pub async fn cheer(&mut self, field: FieldId, due: Instant) -> Result<(), StepError> {
        self.crowd.steps().begin(self.number, ActionKind::Cheer, due);
        let answer = self.page.cheer(field).await?;
        self.crowd.steps().end(self.number, answer.outcome == "rejected");
        Ok(())
    }

    /// Sends a command that the page sends to the HTTP API.
    pub async fn post(&mut self, kind: ActionKind, fetch: Fetch, due: Instant) -> Result<(), StepError> {
        self.crowd.steps().begin(self.number, kind, due);
        let body = self.page.fetch(fetch).await?;
        let answer: Answer =
            serde_json::from_slice(&body).map_err(|_| StepError(format!("{}: no outcome", kind.word())))?;
        self.crowd.steps().end(self.number, answer.outcome == "rejected");
        Ok(())
    }

    /// Looks at the next chunk for a while, and returns.
    pub async fn pan(&mut self, stay: Duration) -> Result<(), StepError> {
        self.look(View::near((self.home.0 + CHUNK, self.home.1))).await?;
        self.survey(ATLAS_AGE).await?;
        self.page.rest(Instant::now() + stay).await?;
        self.look(View::near(self.home)).await
    }

    /// Looks at the surroundings and then at the whole world, each for a while, and returns.
    pub async fn zoom_out(&mut self, stay: Duration) -> Result<(), StepError> {
        self.look(View::afar(self.home)).await?;
        self.survey(ATLAS_AGE_AFAR).await?;
        if !std::mem::replace(&mut self.has_sign, true) {
            // All villages together are one settlement, so every page looks at the same farm.
            self.glimpse(&[1, 0], *self.crowd.first_home.get().unwrap_or(&self.home)).await?;
        }
        self.page.rest(Instant::now() + stay).await?;

        self.look(View::world()).await?;
        self.page.rest(Instant::now() + stay).await?;
        self.look(View::near(self.home)).await
    }

    /// Moves the view, as a step of its own.
    async fn look(&mut self, view: View) -> Result<(), StepError> {
        let kind = if view.level == 0 { ActionKind::Look } else { ActionKind::Zoom };
        self.crowd.steps().begin(self.number, kind, Instant::now());
        self.page.look(view).await?;
        self.crowd.steps().end(self.number, false);
        Ok(())
    }

    async fn register(&mut self, who: &mut Identity) -> Result<(), StepError> {
        self.page.fetch(Fetch::Logins).await?;
        self.find_land(who).await?;
        self.page.look(View::near(self.home)).await?;
        self.survey(ATLAS_AGE).await?;

        // The dialog that asks for a name reads the logins again.
        self.page.fetch(Fetch::Logins).await?;
        let body = self.page.fetch(Fetch::Register).await?;
        let (name, token) = credentials_in(&body).ok_or_else(|| StepError("a registration has no token".to_owned()))?;
        who.name = name;
        who.token = Some(token);
        self.crowd.remember(who);
        self.page.sign_in(who).await?;
        self.page.fetch(Fetch::RecoveryCode).await?;
        self.page.learn_estate().await?;

        // The page searches again, because neighbours may have arrived while the player chose a name.
        let shown = View::near(self.home);
        self.find_land(who).await?;
        self.choose_field().await;
        let wanted = View::near(self.home);
        if !shown.blocks().eq(wanted.blocks()) || self.crowd.edition == Edition::Screen && shown != wanted {
            self.page.look(View::near(self.home)).await?;
        }
        Ok(())
    }

    async fn come_back(&mut self) -> Result<(), StepError> {
        // The page reads the player's land once to tell what has changed, and once to choose where to begin.
        for _ in 0..2 {
            self.page.learn_estate().await?;
            self.page.fetch(Fetch::Fields(View::block(0, self.home))).await?;
        }
        self.page.fetch(Fetch::Inbox).await?;
        self.page.look(View::near(self.home)).await?;
        if self.farm().size() > 0 {
            self.move_in();
        }
        self.survey(ATLAS_AGE).await
    }

    fn move_in(&mut self) {
        self.crowd.first_home.get_or_init(|| self.home);
        self.page.move_in(self.crowd.village(self.home));
    }

    /// Chooses a home. Without sites, the page zooms in from the whole world; here towards the player's village, not the liveliest.
    async fn find_land(&mut self, who: &mut Identity) -> Result<(), StepError> {
        if let Some(&home) = self.crowd.fixed_homes.get(self.number as usize) {
            (self.home, who.home) = (home, home);
            return self.glimpse(&[WORLD_LEVEL, DISTRICT_LEVEL, 1, 0], home).await;
        }

        let site = sites::best(&self.page.fetch(Fetch::Sites).await?);
        self.home =
            site.map(|site| (site.x(), site.y())).ok_or_else(|| StepError("no site is suggested".to_owned()))?;
        who.home = self.home;
        self.crowd.remember(who);
        Ok(())
    }

    /// Reads the list of settlements, unless it is younger than `age`.
    async fn survey(&mut self, age: Duration) -> Result<(), StepError> {
        if self.surveyed.is_some_and(|at| self.page.now() - at < age) {
            return Ok(());
        }
        self.surveyed = Some(self.page.now());
        self.glimpse(&[WORLD_LEVEL, DISTRICT_LEVEL], self.home).await
    }

    async fn glimpse(&mut self, levels: &[u8], field: (u32, u32)) -> Result<(), StepError> {
        for level in levels {
            self.page.glimpse(View::block(*level, field)).await?;
        }
        Ok(())
    }
}

fn kind_of(verb: Verb) -> ActionKind {
    ActionKind::ALL.iter().copied().find(|kind| kind.word() == verb.word()).expect("the crowd uses no other verb")
}

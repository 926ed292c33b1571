//! How a page gets a welcomed WebSocket: at first, whenever it has lost one, and at the gateway of its neighbours.

use super::control::Control;
use super::fetch::Identity;
use super::route::Route;
use super::{Crowd, Edition, StepError, area_of};
use crate::protocol::player::{Hello, Player};
use crate::protocol::socket::{Message, Peer, Problem, Socket, connect_to, encoded, receive};
use futures_util::SinkExt;
use std::cell::RefCell;
use std::fmt::Display;
use std::rc::Rc;
use std::time::Duration;
use tokio::time::{Instant, sleep_until, timeout_at};
use tokio_tungstenite::tungstenite;

/// The page gives up a gateway that has not welcomed it within this time.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);
/// The player gives up a page that no gateway has welcomed within this time.
const PATIENCE: Duration = Duration::from_mins(1);
/// How often in a row a page follows `better`.
const MAX_MOVES: usize = 2;

/// What a page keeps from one socket to the next.
pub struct Link {
    crowd: Rc<Crowd>,
    player: u32,
    route: Rc<RefCell<Route>>,
    area: Option<(u32, u32)>,
    /// From the last welcome: whether naming an area can lead to another gateway, and to which.
    shares_areas: bool,
    better: Option<String>,
    /// The gateway that has last failed. The others still name it for a few seconds.
    lost: Option<String>,
}

impl Link {
    pub fn new(crowd: &Rc<Crowd>, who: &Identity) -> Self {
        let mut route = Route::new(crowd.options.gateways.clone(), who.number);
        if crowd.options.avoids_backups {
            route.avoid_backups();
        }
        if let Some(usual) = crowd.usual_gateways.borrow().get(&who.number) {
            route.move_to(usual);
        }

        Self {
            crowd: crowd.clone(),
            player: who.number,
            route: Rc::new(route.into()),
            area: (who.token.is_some() && !crowd.options.hides_areas).then(|| area_of(who.home)),
            shares_areas: false,
            better: None,
            lost: None,
        }
    }

    /// The page's HTTP requests follow its socket.
    pub fn route(&self) -> Rc<RefCell<Route>> {
        self.route.clone()
    }

    /// Tries gateways, beginning with the current one. Each failed attempt counts as an error.
    pub async fn connect(&mut self, sender: &Player) -> Result<Socket, StepError> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            match self.attempt(sender, &self.current()).await {
                Ok(socket) => return Ok(self.follow_hints(sender, socket).await),
                Err(error) => self.crowd.counter.borrow_mut().note_error(error),
            }

            let next = self.route.borrow_mut().advance(Instant::now());
            if next > deadline {
                return Err(timed_out("any gateway"));
            }
            sleep_until(next).await;
        }
    }

    /// A socket that names the area of a newcomer's `home`; `None` if the present one is as good.
    pub async fn join_neighbours(&mut self, sender: &Player, home: (u32, u32)) -> Option<Socket> {
        if self.crowd.options.hides_areas || self.area.replace(area_of(home)).is_some() || !self.shares_areas {
            return None;
        }
        let socket = self.attempt(sender, &self.current()).await.ok()?;
        Some(self.follow_hints(sender, socket).await)
    }

    /// Replaces `socket` if a better gateway welcomes the page.
    async fn follow_hints(&mut self, sender: &Player, mut socket: Socket) -> Socket {
        let first = self.current();
        for _ in 0..MAX_MOVES {
            let Some(better) =
                self.better.take().filter(|better| *better != first && Some(better) != self.lost.as_ref())
            else {
                break;
            };
            let Ok(next) = self.attempt(sender, &better).await else { break };
            socket = next;
            self.crowd.usual_gateways.borrow_mut().insert(self.player, better);
        }
        socket
    }

    fn current(&self) -> String {
        self.route.borrow().current().to_owned()
    }

    /// Replaces a socket that has ended.
    pub async fn fail_over(&mut self, sender: &Player, Loss { why, is_stopping }: Loss) -> Result<Socket, StepError> {
        self.crowd.counter.borrow_mut().note_loss(why);
        self.crowd.roster().note_loss(self.player);
        self.lost = Some(self.current());
        self.crowd.usual_gateways.borrow_mut().remove(&self.player);

        let next = self.route.borrow_mut().handle_loss(Instant::now(), is_stopping);
        sleep_until(next).await;
        self.connect(sender).await
    }

    pub fn handle_bye(&self, bye: &Control<'_>) -> Loss {
        let (mut route, problem) = (self.route.borrow_mut(), bye.problem.as_ref());
        route.learn(self.reachable(&bye.nodes));
        if let Some(wait) = problem.and_then(|problem| problem.retry_after_ms) {
            route.hold(Instant::now() + Duration::from_millis(wait));
        }

        let why = broken(problem.map_or(bye.r#type, |problem| problem.reason.as_ref().unwrap_or(&problem.title)));
        Loss { why, is_stopping: problem.is_some_and(Problem::is_stopping) }
    }

    async fn attempt(&mut self, sender: &Player, host: &str) -> Result<Socket, StepError> {
        // The handshake's state is large, and every player's task would keep room for it.
        Box::pin(self.greet(sender, host)).await
    }

    async fn open(&self, sender: &Player, host: &str) -> Result<Socket, StepError> {
        let path = self.area.map_or_else(|| "/v1/ws".to_owned(), |(bx, by)| format!("/v1/ws?area={bx}.{by}"));
        let options = &self.crowd.options;
        let connected = connect_to(&options.dialer, options.network.address(self.player, host), &path).await;
        // A browser does not show the page a refused handshake's `Retry-After`.
        if matches!(connected, Err(tungstenite::Error::Http(_))) {
            self.crowd.counter.borrow_mut().note_refusal(self.player);
        }
        let mut socket = connected.map_err(broken)?;

        self.crowd.counter.borrow_mut().note_request("hello");
        socket.send(encoded(&self.hello(sender))).await.map_err(broken)?;
        Ok(socket)
    }

    async fn greet(&mut self, sender: &Player, host: &str) -> Result<Socket, StepError> {
        let mut deadline = Instant::now() + ATTEMPT_TIMEOUT;
        let late = |_| timed_out("the welcome");
        let mut socket = timeout_at(deadline, self.open(sender, host)).await.map_err(late)??;
        loop {
            let bytes = timeout_at(deadline, receive(&mut socket)).await.map_err(late)?.map_err(broken)?;
            let reply: Control<'_> = rmp_serde::from_slice(&bytes).map_err(broken)?;
            let Some(wait_ms) = reply.wait_ms else { return self.handle_greeting(host, &reply).map(|()| socket) };
            deadline = Instant::now() + Duration::from_millis(wait_ms) + ATTEMPT_TIMEOUT;
        }
    }

    fn handle_greeting(&mut self, host: &str, reply: &Control<'_>) -> Result<(), StepError> {
        if reply.r#type != "welcome" {
            self.crowd.counter.borrow_mut().note_refusal(self.player);
            return Err(self.handle_bye(reply).why);
        }

        self.shares_areas = reply.features.contains(&"areas");
        let better = self.reachable(reply.better.as_slice()).first();
        self.better = better.map(|peer| peer.http.trim_start_matches("http://").to_owned());

        self.route.borrow_mut().move_to(host);
        self.route.borrow_mut().handle_welcome(reply.region, self.reachable(&reply.nodes));
        self.crowd.roster().note_welcome(self.player, reply.node);
        Ok(())
    }

    /// The gateways that a page may fail over to.
    fn reachable<'a>(&self, peers: &'a [Peer]) -> &'a [Peer] {
        if self.crowd.options.is_pinned { &[] } else { peers }
    }

    fn hello(&self, sender: &Player) -> Message<'static> {
        let follows: &[&str] = match (self.crowd.polls(), sender.token()) {
            (true, _) => &[],
            (false, None) => &["cheers", "documents"],
            (false, Some(_)) => &["me", "cheers", "news", "documents"],
        };
        let resumes = self.route.borrow().was_welcomed();
        sender.hello(Hello {
            follows,
            resumes,
            quiet: !self.crowd.polls(),
            screen: self.crowd.edition == Edition::Screen,
        })
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        self.crowd.roster().note_departure(self.player);
    }
}

/// The end of a socket.
pub struct Loss {
    why: StepError,
    is_stopping: bool,
}

impl Loss {
    /// An end without a `bye`.
    pub fn sudden(why: impl Display) -> Self {
        Self { why: broken(why), is_stopping: false }
    }
}

pub fn broken(why: impl Display) -> StepError {
    StepError(format!("WebSocket: {why}"))
}

pub fn timed_out(what: &str) -> StepError {
    StepError(format!("timed out waiting for {what}"))
}

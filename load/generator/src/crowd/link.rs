//! How a page gets a welcomed WebSocket: at first, and whenever it has lost one.

use super::control::Control;
use super::route::Route;
use super::{Crowd, Edition, StepError};
use crate::protocol::player::{Hello, Player};
use crate::protocol::socket::{Message, Peer, Problem, Socket, connect, encoded, receive};
use futures_util::SinkExt;
use std::cell::RefCell;
use std::fmt::Display;
use std::rc::Rc;
use std::time::Duration;
use tokio::time::{Instant, sleep_until, timeout};
use tokio_tungstenite::tungstenite;

/// The page gives up a gateway that has not welcomed it within this time.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);
/// The player gives up a page that no gateway has welcomed within this time.
const PATIENCE: Duration = Duration::from_mins(1);

/// What a page keeps from one socket to the next.
pub struct Link {
    crowd: Rc<Crowd>,
    player: u32,
    route: Rc<RefCell<Route>>,
}

impl Link {
    pub fn new(crowd: &Rc<Crowd>, player: u32) -> Self {
        let route = Rc::new(RefCell::new(Route::new(crowd.options.gateways.clone(), player)));
        Self { crowd: crowd.clone(), player, route }
    }

    /// The page's HTTP requests follow its socket.
    pub fn route(&self) -> Rc<RefCell<Route>> {
        self.route.clone()
    }

    /// Tries gateways, beginning with the current one. Each failed attempt counts as an error.
    pub async fn connect(&self, sender: &Player) -> Result<Socket, StepError> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            // The handshake's state is large, and every player's task would keep room for it.
            let attempt = timeout(ATTEMPT_TIMEOUT, Box::pin(self.attempt(sender))).await;
            match attempt.unwrap_or_else(|_| Err(timed_out("the welcome"))) {
                Ok(socket) => return Ok(socket),
                Err(error) => self.crowd.counter.borrow_mut().note_error(error),
            }

            let next = self.route.borrow_mut().advance(Instant::now());
            if next > deadline {
                return Err(timed_out("any gateway"));
            }
            sleep_until(next).await;
        }
    }

    /// Replaces a socket that has ended.
    pub async fn fail_over(&self, sender: &Player, Loss { why, is_stopping }: Loss) -> Result<Socket, StepError> {
        self.crowd.counter.borrow_mut().note_loss(why);
        self.crowd.roster().note_loss(self.player);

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

    async fn attempt(&self, sender: &Player) -> Result<Socket, StepError> {
        let host = self.route.borrow().current().to_owned();
        let connected =
            connect(&self.crowd.options.dialer, self.crowd.options.network.address(self.player, &host)).await;
        // A browser does not show the page a refused handshake's `Retry-After`.
        if matches!(connected, Err(tungstenite::Error::Http(_))) {
            self.crowd.counter.borrow_mut().note_refusal(self.player);
        }
        let mut socket = connected.map_err(broken)?;

        self.crowd.counter.borrow_mut().note_request("hello");
        socket.send(encoded(&self.hello(sender))).await.map_err(broken)?;
        let bytes = receive(&mut socket).await.map_err(broken)?;
        let reply: Control<'_> = rmp_serde::from_slice(&bytes).map_err(broken)?;
        if reply.r#type != "welcome" {
            self.crowd.counter.borrow_mut().note_refusal(self.player);
            return Err(self.handle_bye(&reply).why);
        }

        self.route.borrow_mut().handle_welcome(reply.region, self.reachable(&reply.nodes));
        self.crowd.roster().note_welcome(self.player, reply.node);
        Ok(socket)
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

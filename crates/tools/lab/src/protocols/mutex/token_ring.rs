//! Mutual exclusion with a token that circulates: only the node that holds the token lets a player enter.
//!
//! The token starts at n1. A real token circulates for ever. Here it rests while no player waits, so the message count
//! is a lower bound.

use super::players::Players;
use crate::model::{self, Context, FIRST, NodeId, Player, Protocol, Status, Timer, Variables, View};
use std::fmt;

#[derive(Clone, Debug, Default)]
pub struct TokenRing {
    players: Players,
    has_token: bool,
    /// The hop count of the last token received, so that a duplicate is recognised.
    hops: usize,
}

#[derive(Clone, Debug)]
pub struct Token {
    hops: usize,
}

impl TokenRing {
    pub fn new(me: NodeId) -> Self {
        Self { has_token: me == FIRST, ..Self::default() }
    }

    fn try_enter(&mut self, cx: &mut Context<Token>) {
        if let Some(player) = self.players.next().filter(|_| self.has_token && !self.is_exclusive()) {
            self.players.enter(player, cx);
        }
    }
}

impl Protocol for TokenRing {
    type Message = Token;

    fn request(&mut self, player: Player, cx: &mut Context<Token>) {
        self.players.arrive(player);
        self.try_enter(cx);
    }

    fn receive(&mut self, _: NodeId, Token { hops }: Token, cx: &mut Context<Token>) {
        if hops > self.hops {
            (self.has_token, self.hops) = (true, hops);
            self.try_enter(cx);
        }
    }

    fn timer(&self, _: &View) -> Option<Timer> {
        self.players.timer().or(self.has_token.then_some(Timer::Idle))
    }

    fn timeout(&mut self, cx: &mut Context<Token>) {
        self.players.leave();
        self.has_token = false;
        let successor = cx.nodes.iter().find(|&node| node > cx.me).unwrap_or(FIRST);
        cx.send(successor, Token { hops: self.hops + 1 });
    }

    fn durable(&self) -> Self {
        Self::default()
    }

    fn status(&self) -> Status {
        self.players.status()
    }

    fn is_exclusive(&self) -> bool {
        self.players.is_inside()
    }

    fn variables(&self) -> Variables {
        [self.players.variables(), vec![("token", self.has_token.to_string())]].concat()
    }
}

impl model::Message for Token {}

impl fmt::Display for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "token, hop {}", self.hops)
    }
}

//! The table of open connections between clients and nodes.

use crate::clock::{Micros, Time};
use crate::oracle::PlayerNo;
use paxos::NodeId;
use shard::ConnId;
use std::collections::BTreeMap;

/// All connections that have not broken yet.
#[derive(Debug, Default)]
pub(super) struct Connections {
    /// How many connections were ever opened.
    opened: u64,
    all: BTreeMap<ConnId, Connection>,
}

#[derive(Debug)]
struct Connection {
    player: PlayerNo,
    node: NodeId,
    /// Whether the node's process has ended, which the client notices later.
    ended: bool,
    /// When the last push arrives.
    last_push: Time,
}

impl Connections {
    /// Connects a client with the process of `node`.
    pub fn open(&mut self, player: PlayerNo, node: NodeId) -> ConnId {
        self.opened += 1;
        let conn = ConnId(self.opened);
        self.all.insert(conn, Connection { player, node, ended: false, last_push: Time::ZERO });
        conn
    }

    /// The connection's client, unless the connection has broken.
    pub fn player(&self, conn: ConnId) -> Option<PlayerNo> {
        self.all.get(&conn).map(|connection| connection.player)
    }

    /// Whether the process at the other end still runs.
    pub fn is_served(&self, conn: ConnId) -> bool {
        self.all.get(&conn).is_some_and(|connection| !connection.ended)
    }

    /// Marks the connections of a process that has ended, and returns them with their clients.
    pub fn end(&mut self, node: NodeId) -> Vec<(ConnId, PlayerNo)> {
        let of_process = self.all.iter_mut().filter(|(_, connection)| connection.node == node && !connection.ended);
        let end = |(conn, connection): (&ConnId, &mut Connection)| {
            connection.ended = true;
            (*conn, connection.player)
        };
        of_process.map(end).collect()
    }

    /// When a push that is due `at` arrives, if it may not overtake the one before.
    pub fn order_push(&mut self, conn: ConnId, at: Time) -> Time {
        let Some(connection) = self.all.get_mut(&conn) else { return at };
        connection.last_push = at.max(connection.last_push.plus(Micros(1)));
        connection.last_push
    }

    /// Removes a broken connection.
    pub fn close(&mut self, conn: ConnId) {
        self.all.remove(&conn);
    }
}

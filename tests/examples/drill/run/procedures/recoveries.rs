//! Recoveries without a majority, and rollbacks to a cold copy.

use crate::run::checks::list;
use crate::run::{Drill, Moment};
use cluster_tests::{LONG, Signal, copy, must, until};
use paxos::NodeId;
use std::fs;

impl Drill {
    pub(super) fn recover(&mut self) {
        let survivor = *self.dice.pick(self.site.running());
        let lost: Vec<NodeId> = self.site.running().iter().copied().filter(|node| *node != survivor).collect();
        self.site.kill(&lost);
        self.pause();
        let Moment { snapshot, .. } = self.moments.last().expect("the last check has seen a backup");
        self.players.lock().model.doubt_since(snapshot);

        let lost: Vec<String> = lost.iter().map(NodeId::to_string).collect();
        let words = format!("admin recover --lost {} --archive archive", lost.join(" "));
        self.site.cli().retry(&format!("{words} --dry-run"));
        self.run_interrupted(&format!("{words} --yes"));
        self.play();

        self.site.add_node();
        self.site.add_node();
        until("every shard has three voters again", LONG, || {
            let shards = self.site.cli().json("admin shards", 0);
            let short = list(&shards["shards"]).find(|shard| list(&shard["voters"]).count() != 3);
            short.map_or(Ok(()), |shard| Err(shard.to_string()))
        });
    }

    /// The archiver and the history service see a future that the cluster then forgets.
    pub(super) fn roll_back(&mut self) {
        let data = self.site.cluster().data().to_owned();
        let cold = self.site.folder().join("cold-copy");
        self.pause();
        self.site.stop_nodes(Signal::TERM);
        copy(&data, &cold);
        let snapshot = self.players.lock().model.snapshot();
        self.site.start_nodes(None);
        self.check();

        self.site.stop_nodes(Signal::KILL);
        self.pause();
        must(fs::remove_dir_all(&data).and_then(|()| fs::rename(&cold, &data)));
        self.players.lock().model.rewind(&snapshot);
        self.site.start_nodes(None);
    }
}

//! Orders that move, split and merge shards.

use crate::copy_watch::CopyWatch;
use crate::run::Drill;
use crate::run::checks::list;
use crate::site::SHARDS;
use cluster_tests::must;
use std::fs;

impl Drill {
    /// Lasting homes and automatic splits then have to come through the other procedures.
    pub(super) fn apply_policy(&mut self) {
        let watch = CopyWatch::start(&self.site, self.await_copies());
        let alternative = if self.has_regions() { "region" } else { "node" };
        let survive = self.dice.pick(["zone", "zone", alternative]);

        self.store_policy(survive);
        self.watch_moves(watch);
        self.run("sites");
    }

    pub fn store_policy(&mut self, survive: &str) {
        let homes = if self.has_regions() { self.dice.pick(["VA = 1", "VA = 2, IR = 1"]) } else { "local = 1" };
        // Procedures take longer with regions, so the players own more land.
        let limits = if self.has_regions() { [0, 0, 150] } else { [0, 15, 40] };
        let limit = match self.dice.pick(limits) {
            0 => String::new(),
            fields => format!("split_above_fields = {fields}"),
        };
        self.log(&format!("    homes: {homes}; survive: {survive}; {limit}"));

        // A standby for readers can hide the loss of a remote copy, so only some policies allow them.
        let readers = if limit.is_empty() { "read_standbys = 0" } else { "" };
        let policy = format!("{readers}\n[[policies]]\nhomes = {{ {homes} }}\nsurvive = '{survive}'\n{limit}");
        self.put_in_force(&policy);
    }

    pub(super) fn put_in_force(&mut self, policy: &str) {
        must(fs::write(self.site.folder().join("policy.toml"), policy));
        self.run("admin simulate --policy policy.toml --add 1");
        self.run_interrupted("admin policy apply policy.toml");
        self.note_policy();
    }

    pub(super) fn reshape(&mut self) {
        let shards = self.site.cli().json("admin shards", 0);
        let mut shards: Vec<_> =
            list(&shards["shards"]).filter_map(|it| it["buckets"][0].as_u64().zip(it["shard"].as_u64())).collect();
        shards.sort_unstable();

        let child = shards.iter().position(|(_, shard)| *shard > SHARDS.into());
        // Only the limits of `cluster init` include a rate, and no shard of a drill comes near them.
        let policy = self.run("admin policy show").stdout;
        let may_merge = !policy.contains("split_above") || policy.contains("split_above_per_s");
        let words = match child.filter(|_| may_merge && !self.dice.one_in(3)) {
            Some(child) => format!("admin merge {} {}", shards[child - 1].1, shards[child].1),
            None => format!("admin split {}", self.dice.pick(shards).1),
        };
        if self.may_lose_node() && self.dice.one_in(3) {
            self.run(&format!("{words} --detach"));
            self.lose_node();
        } else {
            self.run(&words);
        }
    }
}

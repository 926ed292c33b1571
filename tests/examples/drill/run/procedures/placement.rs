//! Orders that move, split and merge shards.

use crate::run::Drill;
use crate::run::checks::list;
use crate::site::SIZE;
use cluster_tests::must;
use std::fs;

impl Drill {
    /// Lasting homes and automatic splits then have to come through the other procedures.
    pub(super) fn apply_policy(&mut self) {
        let survive = self.dice.pick(["zone", "zone", "node"]);
        let limit = self.dice.pick(["", "split_above_fields = 15", "split_above_fields = 40"]);
        let policy = format!("[[policies]]\nhomes = {{ local = 1 }}\nsurvive = '{survive}'\n{limit}");
        must(fs::write(self.site.folder().join("policy.toml"), policy));
        self.run("admin simulate --policy policy.toml --add 1");
        self.run_interrupted("admin policy apply policy.toml");
        self.run("sites");
    }

    pub(super) fn reshape(&mut self) {
        let shards = self.site.cli().json("admin shards", 0);
        let mut shards: Vec<_> =
            list(&shards["shards"]).filter_map(|it| it["buckets"][0].as_u64().zip(it["shard"].as_u64())).collect();
        shards.sort_unstable();

        let child = shards.iter().position(|(_, shard)| *shard > SIZE.shards.into());
        let may_merge = !self.run("admin policy show").stdout.contains("split_above");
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

//! The results of the runs, one column for each size of cluster.

use super::Shape;
use super::meter::Cost;
use crate::clock::{MS, Micros};
use std::fmt;
use std::time::Duration;

/// The results of one run.
#[derive(Clone, Debug)]
pub struct Column {
    /// The cluster.
    pub shape: Shape,
    /// From the start until every shard is served.
    pub founded: Micros,
    /// From the start until the policy is met.
    pub placed: Micros,
    /// From the start of the new nodes until they have their share.
    pub grown: Micros,
    /// From the loss until every shard is served.
    pub failed_over: Micros,
    /// From the end of `replace_after_s` until every shard has three voters.
    pub repaired: Micros,
    /// The replicas on the lost nodes.
    pub lost_replicas: usize,
    /// After the growth, the most replicas on a node in percent of the fewest in the same region.
    pub replica_imbalance: usize,
    /// The same for leaders.
    pub leader_imbalance: usize,
    /// The cost of the growth.
    pub growth: Cost,
    /// The cost while nothing moves.
    pub steady: Cost,
    /// The cost of the failover and the repair.
    pub repair: Cost,
    /// The cost after the repair, while nothing moves.
    pub rest: Cost,
}

/// One figure: its JSON key, its label and its value.
struct Figure(String, String, String);

impl Column {
    fn figures(&self) -> Vec<Figure> {
        let seconds = |time: Micros| format!("{:.1}", Duration::from_millis(time / MS).as_secs_f64());
        let ms = |time: Duration| format!("{:.1}", time.as_secs_f64() * 1_000.0);
        let mut figures = Vec::from(
            [
                ("nodes", "nodes", self.shape.nodes.to_string()),
                ("shards", "shards", self.shape.shards.to_string()),
                ("founded_s", "founding: every shard is served, s", seconds(self.founded)),
                ("placed_s", "founding: the policy is met, s", seconds(self.placed)),
                ("grown_s", "growth: new nodes have their share, s", seconds(self.grown)),
                (
                    "replica_imbalance",
                    "growth: replicas in a region, most to fewest, %",
                    self.replica_imbalance.to_string(),
                ),
                (
                    "leader_imbalance",
                    "growth: leaders in a region, most to fewest, %",
                    self.leader_imbalance.to_string(),
                ),
                ("lost_replicas", "loss: replicas lost", self.lost_replicas.to_string()),
                ("failed_over_s", "loss: every shard is served, s", seconds(self.failed_over)),
                ("repaired_s", "loss: full redundancy after replace_after_s, s", seconds(self.repaired)),
            ]
            .map(|(key, label, value)| Figure(key.to_owned(), label.to_owned(), value)),
        );

        for (phase, cost) in
            [("steady", &self.steady), ("growth", &self.growth), ("repair", &self.repair), ("rest", &self.rest)]
        {
            let costs = [
                ("close_peers", "close peers of a node", cost.close_peers.to_string()),
                ("messages", "messages a node and second", cost.messages.values().sum::<u64>().to_string()),
                ("frames", "frames a node and second", cost.frames.to_string()),
                ("bytes", "bytes a node and second", cost.bytes.to_string()),
                ("node_ms", "a node's code, ms a second", ms(cost.node_time)),
                ("controller_ms", "the controller, ms a second", ms(cost.controller_time)),
                ("longest_step_ms", "its longest step, ms", ms(cost.longest_step)),
            ];
            figures.extend(
                costs.map(|(key, label, value)| Figure(format!("{phase}_{key}"), format!("{phase}: {label}"), value)),
            );
        }
        figures
    }
}

/// The results of all runs.
#[derive(Clone, Debug)]
pub struct Table(pub Vec<Column>);

impl Table {
    /// The table as one JSON object. None of its texts needs escaping.
    pub fn to_json(&self) -> String {
        let run = |column: &Column| {
            let figures = column.figures().into_iter().map(|Figure(key, _, value)| format!(r#""{key}":{value}"#));
            let kinds = column.steady.messages.iter().map(|(kind, count)| format!(r#""{kind}":{count}"#));
            let (figures, kinds) = (figures.collect::<Vec<_>>().join(","), kinds.collect::<Vec<_>>().join(","));
            format!(r#"{{"survive":"{}",{figures},"steady_kinds":{{{kinds}}}}}"#, column.shape.survive.word())
        };
        format!(r#"{{"runs":[{}]}}"#, self.0.iter().map(run).collect::<Vec<_>>().join(","))
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let columns: Vec<Vec<Figure>> = self.0.iter().map(Column::figures).collect();
        for (row, Figure(_, label, _)) in columns.first().into_iter().flatten().enumerate() {
            write!(f, "{label:48}")?;
            columns.iter().try_for_each(|column| write!(f, " {:>9}", column[row].2))?;
            writeln!(f)?;
        }
        Ok(())
    }
}

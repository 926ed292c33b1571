//! The benchmark of SLAs: the mean utility of clients with an SLA beside clients with fixed levels, in eight regions.
//!
//! All clients share one cluster and read the same fields at the same rate, while other players write them. The benchmark scores every read
//! itself, from the receipt and the true elapsed time.
//!
//! | module | what it holds |
//! |---|---|
//! | `conditions` | the cluster, and what happens to it |
//! | `workload` | the reads and writes, and their scores |
//! | `table` | the results, and the goals that they must meet |

mod conditions;
mod table;
mod workload;

pub use table::Table;

use crate::clock::{Micros, SECOND};
use conditions::{Condition, Setting};
use table::Row;
use wire::Level;
use workload::Workload;

/// The SLA that scores all reads.
const SLA: &str = "strong@20ms=1,bounded:500@50ms=0.7,eventual@2s=0.2";
/// The fixed levels that compete with the SLA.
const LEVELS: [Level; 4] = [Level::Strong, Level::Bounded(500), Level::Session, Level::Eventual];
/// The clients get to know the calm cluster for this long. The time that they then need to adapt to a condition is measured.
const WARM_UP: Micros = Micros(5 * SECOND.0);

/// Plays each condition for `duration` on a cluster of its own. Fails if a cluster misbehaves.
pub fn run(seed: u64, duration: Micros) -> Result<Table, String> {
    let setting = Setting::load()?;
    let play = |condition: Condition| {
        let mut cluster = setting.start(seed, workload::PLAYERS_PER_REGION)?;
        let mut workload = Workload::new(&cluster, seed);
        workload.play(&mut cluster, WARM_UP, false)?;
        setting.impose(condition, &mut cluster);
        workload.play(&mut cluster, duration, true)?;
        Setting::check(condition, &cluster)?;
        workload.finish(&mut cluster, condition.name())
    };
    let named = |condition: Condition| play(condition).map_err(|why: String| format!("{}: {why}", condition.name()));
    let rows = Condition::ALL.into_iter().map(named).collect::<Result<Vec<Row>, String>>()?;
    Ok(Table::new(seed, rows))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sla_keeps_up_with_the_best_fixed_level_in_every_condition_and_wins_overall() {
        let table = run(1, 6 * SECOND).unwrap();
        assert!(table.misses().is_empty(), "{table}");
    }
}

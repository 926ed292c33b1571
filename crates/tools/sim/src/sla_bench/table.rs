//! The benchmark's results, and the goals that they must meet.

use super::{LEVELS, SLA};
use std::fmt;

/// The SLA, and then each fixed level.
pub const COLUMNS: usize = 1 + LEVELS.len();
/// In every condition the SLA must reach this fraction of the best fixed level's utility.
const MIN_RATIO: f64 = 0.95;

/// The results of one condition.
#[derive(Clone, Copy, Debug)]
pub struct Row {
    pub condition: &'static str,
    /// The mean utility of each column.
    pub utility: [f64; COLUMNS],
    /// The reads of all columns.
    pub reads: u32,
    /// The commands that changed a field meanwhile.
    pub writes: u32,
}

impl Row {
    /// The SLA's utility relative to the best fixed level's.
    fn ratio(&self) -> f64 {
        self.utility[0] / self.utility[1..].iter().copied().fold(f64::MIN_POSITIVE, f64::max)
    }
}

/// The mean utilities in each condition.
#[derive(Clone, Debug)]
pub struct Table {
    seed: u64,
    rows: Vec<Row>,
    overall: Row,
}

impl Table {
    pub(super) fn new(seed: u64, rows: Vec<Row>) -> Self {
        let count = f64::from(u32::try_from(rows.len()).expect("there are few conditions"));
        let overall = Row {
            condition: "overall",
            utility: std::array::from_fn(|column| rows.iter().map(|row| row.utility[column]).sum::<f64>() / count),
            reads: rows.iter().map(|row| row.reads).sum(),
            writes: rows.iter().map(|row| row.writes).sum(),
        };
        Self { seed, rows, overall }
    }

    /// The goals that the SLA has missed.
    pub fn misses(&self) -> Vec<String> {
        let behind = self.rows.iter().filter(|row| row.ratio() < MIN_RATIO);
        let missed = behind.chain(Some(&self.overall).filter(|overall| overall.ratio() <= 1.0));
        missed
            .map(|row| format!("{}: the SLA has {:.3} of the best fixed level's utility", row.condition, row.ratio()))
            .collect()
    }

    /// The table as one JSON object. None of its texts needs escaping.
    pub fn to_json(&self) -> String {
        let row = |row: &Row| {
            let columns = headings().zip(row.utility).map(|(name, utility)| format!(r#""{name}":{utility:.4}"#));
            let (Row { condition, reads, writes, .. }, utility) = (row, joined(columns));
            format!(r#"{{"condition":"{condition}","utility":{{{utility}}},"reads":{reads},"writes":{writes}}}"#)
        };
        let (seed, conditions, overall) = (self.seed, joined(self.rows.iter().map(row)), row(&self.overall));
        let missed = joined(self.misses().iter().map(|miss| format!(r#""{miss}""#)));
        format!(
            r#"{{"sla":"{SLA}","seed":{seed},"conditions":[{conditions}],"overall":{overall},"missed":[{missed}]}}"#
        )
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "mean utility under {SLA}, seed {}\n{:14}", self.seed, "")?;
        headings().try_for_each(|name| write!(f, " {name:>11}"))?;
        write!(f, " {:>11} {:>7} {:>7}", "sla / best", "reads", "writes")?;
        for row in self.rows.iter().chain([&self.overall]) {
            write!(f, "\n{:14}", row.condition)?;
            row.utility.iter().try_for_each(|utility| write!(f, " {utility:>11.3}"))?;
            write!(f, " {:>11.3} {:>7} {:>7}", row.ratio(), row.reads, row.writes)?;
        }
        self.misses().iter().try_for_each(|miss| write!(f, "\nMISSED: {miss}"))
    }
}

fn headings() -> impl Iterator<Item = String> {
    std::iter::once("sla".to_owned()).chain(LEVELS.map(|level| level.to_string()))
}

fn joined(items: impl Iterator<Item = String>) -> String {
    items.collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn falling_behind_in_one_condition_or_not_winning_overall_is_a_miss() {
        let missed = |calm, cut| {
            let row = |condition, sla| Row { condition, utility: [sla, 0.1, 0.5, 0.2, 0.2], reads: 1, writes: 1 };
            let misses = Table::new(1, vec![row("calm", calm), row("cut", cut)]).misses();
            joined(misses.iter().filter_map(|miss| Some(miss.split_once(':')?.0.to_owned())))
        };
        assert_eq!([missed(0.6, 0.48), missed(0.6, 0.47), missed(0.5, 0.5)], ["", "cut", "overall"]);
    }
}

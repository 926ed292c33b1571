//! The report of `bench-gateway`: medians of the runs, ratios of the pairs, and their Markdown tables.

use super::workload::Workload;
use generator::common::grouped_rate;
use generator::common::stats::{Summary, median};
use generator::table::Table;
use serde::Serialize;
use std::fmt;

/// The figures of one run, or the medians of several.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Run {
    #[serde(flatten)]
    pub summary: Summary,
    /// The CPU of all nodes for each successful operation.
    pub server_cpu_us: f64,
    /// The same of this process.
    pub client_cpu_us: f64,
    /// The operations that were refused; of several runs, the sum.
    pub refused: u64,
}

/// The runs of one program.
#[derive(Debug, Serialize)]
struct Series {
    median: Run,
    runs: Vec<Run>,
}

impl Series {
    fn new(runs: Vec<Run>) -> Self {
        let median = Run {
            summary: Summary::median(&runs.iter().map(|run| run.summary).collect::<Vec<_>>()),
            server_cpu_us: median(runs.iter().map(|run| run.server_cpu_us)),
            client_cpu_us: median(runs.iter().map(|run| run.client_cpu_us)),
            refused: runs.iter().map(|run| run.refused).sum(),
        };
        Self { median, runs }
    }
}

/// A figure of the tested program divided by the baseline's, over all pairs of runs. A disturbance usually affects both runs of a pair.
#[derive(Clone, Copy, Debug, Serialize)]
struct Ratio {
    median: f64,
    min: f64,
    max: f64,
}

impl Ratio {
    fn new(tested: &[Run], baseline: &[Run], figure: fn(&Run) -> f64) -> Self {
        let ratios = || tested.iter().zip(baseline).map(|(tested, baseline)| figure(tested) / figure(baseline));
        Self {
            median: median(ratios()),
            min: ratios().fold(f64::INFINITY, f64::min),
            max: ratios().fold(0.0, f64::max),
        }
    }
}

impl fmt::Display for Ratio {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.2} ({:.2} to {:.2})", self.median, self.min, self.max)
    }
}

#[derive(Debug, Serialize)]
struct Comparison {
    baseline: Series,
    rate_ratio: Ratio,
    server_cpu_ratio: Ratio,
}

/// The results of one workload.
#[derive(Debug, Serialize)]
pub struct Row {
    workload: String,
    tested: Series,
    #[serde(flatten)]
    comparison: Option<Comparison>,
}

impl Row {
    /// `baseline` has one run for each of `tested`, or none at all.
    pub fn new(workload: Workload, tested: Vec<Run>, baseline: Vec<Run>) -> Self {
        let comparison = (!baseline.is_empty()).then(|| Comparison {
            rate_ratio: Ratio::new(&tested, &baseline, |run| run.summary.per_s),
            server_cpu_ratio: Ratio::new(&tested, &baseline, |run| run.server_cpu_us),
            baseline: Series::new(baseline),
        });
        Self { workload: workload.to_string(), tested: Series::new(tested), comparison }
    }
}

/// The headings of [`cells`].
const HEADINGS: [&str; 6] = ["operations/s", "p50 ms", "p99 ms", "servers, µs each", "client, µs each", "refused"];

fn cells(run: Run) -> impl Iterator<Item = String> {
    let Run { summary: Summary { per_s, p50_ms, p99_ms }, server_cpu_us, client_cpu_us, refused } = run;
    let figures = [p50_ms, p99_ms, server_cpu_us, client_cpu_us].map(|figure| format!("{figure:.1}"));
    [grouped_rate(per_s)].into_iter().chain(figures).chain([refused.to_string()])
}

/// The medians of each workload, and below them those of its baseline.
pub fn table(rows: &[Row]) -> Table {
    let mut table = Table::new(["workload"].into_iter().chain(HEADINGS));
    for row in rows {
        table.row(&row.workload, cells(row.tested.median));
        if let Some(Comparison { baseline, rate_ratio, server_cpu_ratio }) = &row.comparison {
            let ratios = [rate_ratio.to_string(), String::new(), String::new(), server_cpu_ratio.to_string()];
            table.row("  baseline", cells(baseline.median));
            table.row("  tested / baseline", ratios);
        }
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs with these rates and these CPU times of the servers.
    fn runs(figures: &[(f64, f64)]) -> Vec<Run> {
        let run = |&(per_s, server_cpu_us): &(f64, f64)| Run {
            summary: Summary { per_s, p50_ms: 1.0, p99_ms: 2.0 },
            server_cpu_us,
            client_cpu_us: 3.0,
            refused: 1,
        };
        figures.iter().map(run).collect()
    }

    /// The ratios of the medians would be 3 and 0.5.
    fn compared() -> Row {
        let tested = runs(&[(2_000.0, 10.0), (3_000.0, 20.0), (8_000.0, 30.0)]);
        Row::new(Workload::Purchases, tested, runs(&[(1_000.0, 40.0), (500.0, 80.0), (4_000.0, 30.0)]))
    }

    #[test]
    fn ratios_are_medians_over_the_pairs() {
        let table = table(&[compared()]).to_string();
        assert_eq!(
            table.lines().skip(2).map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect::<Vec<_>>(),
            [
                "| purchases | 3,000 | 1.0 | 2.0 | 20.0 | 3.0 | 3 |",
                "| baseline | 1,000 | 1.0 | 2.0 | 40.0 | 3.0 | 3 |",
                "| tested / baseline | 2.00 (2.00 to 6.00) | | | 0.25 (0.25 to 1.00) | | |",
            ]
        );
    }

    #[test]
    fn all_lines_of_a_table_have_the_same_columns() {
        let table = table(&[compared(), Row::new(Workload::SdkMillion, runs(&[(1.0, 1.0)]), Vec::new())]).to_string();
        let bars: Vec<usize> = table.lines().map(|line| line.matches('|').count()).collect();
        assert!(bars.iter().all(|count| *count == bars[0]), "{table}");
    }

    #[test]
    fn json_has_ratios_only_with_a_baseline() {
        let json = serde_json::to_value(compared()).unwrap();
        assert_eq!(json["server_cpu_ratio"], serde_json::json!({ "median": 0.25, "min": 0.25, "max": 1.0 }));
        let alone = serde_json::to_value(Row::new(Workload::SdkMillion, runs(&[(1.0, 1.0)]), Vec::new())).unwrap();
        assert_eq!(alone["workload"], "sdk-million");
        assert_eq!(alone.get("rate_ratio"), None);
    }
}

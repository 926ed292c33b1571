//! Statistics over the rounds of a benchmark.

use crate::run::distribution::Distribution;
use serde::Serialize;
use std::time::Duration;

/// The throughput and latency of one run.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Summary {
    pub per_s: f64,
    pub p50_ms: f64,
    pub p99_ms: f64,
}

impl Summary {
    /// Summarizes the latencies of all operations that ended within `time`.
    pub fn new(latency: &Distribution, time: Duration) -> Self {
        let per_s = figure(latency.histogram().len()) / time.as_secs_f64();
        Self { per_s, p50_ms: latency.ms(0.5), p99_ms: latency.ms(0.99) }
    }

    /// The median of each figure over several runs.
    pub fn median(runs: &[Self]) -> Self {
        let of = |figure: fn(&Self) -> f64| median(runs.iter().map(figure));
        Self { per_s: of(|run| run.per_s), p50_ms: of(|run| run.p50_ms), p99_ms: of(|run| run.p99_ms) }
    }
}

/// The value at this percentile; 0 if there are none.
pub fn percentile(figures: impl Iterator<Item = f64>, percent: usize) -> f64 {
    let mut figures: Vec<f64> = figures.collect();
    figures.sort_by(f64::total_cmp);
    figures.get(figures.len() * percent / 100).copied().unwrap_or_default()
}

/// A count as a floating-point number.
pub fn figure(count: u64) -> f64 {
    count as f64
}

/// The median; 0 if there are no figures.
pub fn median(figures: impl Iterator<Item = f64>) -> f64 {
    let mut figures: Vec<f64> = figures.collect();
    figures.sort_by(f64::total_cmp);
    let Some(last) = figures.len().checked_sub(1) else { return 0.0 };
    f64::midpoint(figures[last / 2], figures[figures.len() / 2])
}

/// The median of the rounds' ratios: a disturbance usually affects both runs of a round.
pub fn ratio<T>(these: &[T], those: &[T], of: fn(&T) -> f64) -> f64 {
    median(these.iter().zip(those).map(|(this, that)| of(this) / of(that)))
}

#[cfg(test)]
mod tests {
    use super::median;

    #[test]
    fn the_median_of_two_rounds_is_not_the_better_one() {
        let of = |figures: &[f64]| median(figures.iter().copied());
        assert_eq!(
            [of(&[]), of(&[3.0]), of(&[3.0, 1.0]), of(&[5.0, 1.0, 2.0])].map(f64::to_bits),
            [0.0, 3.0, 2.0, 2.0].map(f64::to_bits)
        );
    }
}

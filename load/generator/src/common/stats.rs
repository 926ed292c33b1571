//! Statistics: the distribution of latencies within a run, and medians and ratios over several runs.

use hdrhistogram::Histogram;
use serde::Serialize;
use std::time::Duration;

/// Longer times are recorded as this.
const LONGEST: Duration = Duration::from_mins(10);
/// The number of significant digits.
const DIGITS: u8 = 3;

/// How often each value occurred, to three digits.
#[derive(Clone, Debug)]
pub struct Distribution(Histogram<u64>);

impl Default for Distribution {
    fn default() -> Self {
        Self::of_times()
    }
}

impl Distribution {
    /// An empty distribution of times, in microseconds.
    pub fn of_times() -> Self {
        let histogram = Histogram::new_with_bounds(1, micros(LONGEST), DIGITS);
        Self(histogram.expect("bounds and digits are constants that fit each other"))
    }

    /// The distribution of these numbers.
    pub fn counting(numbers: impl Iterator<Item = u32>) -> Self {
        let mut counts = Self(Histogram::new(DIGITS).expect("three digits are allowed"));
        for number in numbers {
            counts.0.record(number.into()).expect("an unbounded histogram grows");
        }
        counts
    }

    /// Records a time.
    pub fn note(&mut self, time: Duration) {
        self.note_many(time, 1);
    }

    /// Records the same time for several operations.
    pub fn note_many(&mut self, time: Duration, count: u64) {
        self.0.saturating_record_n(micros(time).max(1), count);
    }

    /// Adds what another histogram has counted.
    pub fn add(&mut self, other: &Histogram<u64>) {
        // Values beyond the longest time cannot be in it, unless somebody has edited the file: they count as the longest.
        if self.0.add(other).is_err() {
            for value in other.iter_recorded() {
                self.0.saturating_record_n(value.value_iterated_to(), value.count_at_value());
            }
        }
    }

    /// Forgets everything.
    pub fn reset(&mut self) {
        self.0.reset();
    }

    /// The time at this quantile, in milliseconds.
    pub fn ms(&self, quantile: f64) -> f64 {
        self.0.value_at_quantile(quantile) as f64 / 1e3
    }

    /// The histogram itself.
    pub fn histogram(&self) -> &Histogram<u64> {
        &self.0
    }
}

fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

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

/// The median of a few figures, with its confidence interval.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Estimate {
    /// The median.
    pub median: f64,
    /// The true median lies between these with at least 93 % confidence (from five figures on; less with fewer figures).
    pub low: f64,
    pub high: f64,
}

/// The confidence level of the interval.
const CONFIDENCE: f64 = 0.93;

impl Estimate {
    /// Computes the median of these figures. The interval assumes nothing about their distribution: the true median lies below all of n
    /// figures in 1 of 2^n cases, and so on (the sign test).
    pub fn of(mut figures: Vec<f64>) -> Self {
        figures.sort_by(f64::total_cmp);
        let count = figures.len();
        let (Some(&first), Some(&last)) = (figures.first(), figures.last()) else { return Self::default() };
        let median = f64::midpoint(figures[(count - 1) / 2], figures[count / 2]);
        // The probability that the true median lies below the (left + 1)-th figure; by symmetry, also that it lies above the same one from
        // the end.
        let (mut outside, mut way, mut left) = (0.0, 0.5_f64.powi(i32::try_from(count).unwrap_or(i32::MAX)), 0);
        let (mut low, mut high) = (first, last);
        while left < count / 2 {
            outside += way;
            if 1.0 - 2.0 * outside < CONFIDENCE {
                break;
            }
            (low, high) = (figures[left], figures[count - 1 - left]);
            way *= (count - left) as f64 / (left + 1) as f64;
            left += 1;
        }
        Self { median, low, high }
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
    Estimate::of(figures.collect()).median
}

/// The median of the rounds' ratios: a disturbance usually affects both runs of a round.
pub fn ratio<T>(these: &[T], those: &[T], of: fn(&T) -> f64) -> f64 {
    median(these.iter().zip(those).map(|(this, that)| of(this) / of(that)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_median_of_two_rounds_is_not_the_better_one() {
        let of = |figures: &[f64]| median(figures.iter().copied());
        assert_eq!(
            [of(&[]), of(&[3.0]), of(&[3.0, 1.0]), of(&[5.0, 1.0, 2.0])].map(f64::to_bits),
            [0.0, 3.0, 2.0, 2.0].map(f64::to_bits)
        );
    }

    #[test]
    fn the_interval_spans_all_of_five_figures_and_half_of_twenty() {
        let of = |count: u32| Estimate::of((1..=count).rev().map(f64::from).collect());
        assert_eq!(of(5), Estimate { median: 3.0, low: 1.0, high: 5.0 });
        assert_eq!(of(4), Estimate { median: 2.5, low: 1.0, high: 4.0 });
        // Of 20 figures, the 6th and the 15th: 95.9 %.
        assert_eq!(of(20), Estimate { median: 10.5, low: 6.0, high: 15.0 });
        assert_eq!(of(0), Estimate::default());
    }
}

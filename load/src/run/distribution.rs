//! Histograms of latencies and counts.

use hdrhistogram::Histogram;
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
        self.0.saturating_record(micros(time).max(1));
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

//! Medians and their confidence intervals.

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

#[cfg(test)]
mod tests {
    use super::Estimate;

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

//! Consistency SLAs: ranked combinations of level and latency, each with its utility (Terry et al., *Consistency-Based Service Level
//! Agreements for Cloud Storage*, SOSP 2013).

use crate::read_level::{Level, NotALevel};
use serde::{Deserialize, Serialize};
use std::time::Duration;
use std::{fmt, str::FromStr};

const MAX_RANKS: usize = 8;
const MAX_LATENCY_MS: u32 = 100_000;
const MAX_UTILITY: u32 = 1_000_000;
/// Longer text is refused before it is parsed, so that errors can quote it.
const MAX_TEXT_BYTES: usize = 1_024;
const EXAMPLE: &str = "strong@20ms=1,bounded:500@50ms=0.7,eventual@2s=0.2";

/// What a reader wants, best first: one to eight ranks whose utilities do not rise.
///
/// The text form is `LEVEL@LATENCY=UTILITY` for each rank, as in `strong@20ms=1,bounded:500@50ms=0.7,eventual@2s=0.2`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "Vec<Rank>", into = "Vec<Rank>")]
pub struct Sla(Vec<Rank>);

/// One rank of an [`Sla`]: an answer at this level within this time has this utility.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Rank {
    level: Level,
    latency_ms: u32,
    /// In thousandths.
    utility: u32,
}

/// Why a text is not an SLA. Ranks are counted from 1.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum NotAnSla {
    /// There are no ranks, or too many.
    #[error("an SLA has 1 to {MAX_RANKS} ranks, separated by commas, as in '{EXAMPLE}'")]
    Ranks,
    /// A rank does not have its three parts.
    #[error("rank {0} of the SLA, {1:?}, is not LEVEL@LATENCY=UTILITY: an example is '{EXAMPLE}'")]
    Syntax(usize, String),
    /// A rank's level is unknown.
    #[error("rank {0} of the SLA: {1}")]
    Level(usize, NotALevel),
    /// A rank's latency is malformed or out of range.
    #[error("rank {0} of the SLA: {1:?} is not a latency: use whole milliseconds from 1ms to 100s, like 20ms or 1.5s")]
    Latency(usize, String),
    /// A rank's utility is malformed or out of range.
    #[error("rank {0} of the SLA: {1:?} is not a utility: use 0 to {MAX_UTILITY}, with at most three decimals")]
    Utility(usize, String),
    /// A rank has a higher utility than the one before it.
    #[error("rank {0} of the SLA has a higher utility than the rank before it: list the best rank first")]
    Order(usize),
}

impl Rank {
    /// The consistency level that an answer must have.
    pub fn level(self) -> Level {
        self.level
    }

    /// The time within which the answer must arrive.
    pub fn latency(self) -> Duration {
        Duration::from_millis(self.latency_ms.into())
    }

    /// What such an answer is worth.
    pub fn utility(self) -> f64 {
        f64::from(self.utility) / 1_000.0
    }

    /// Whether an answer at `level` with this proven staleness bound is consistent enough.
    ///
    /// A low bound does not promote a session or eventual answer: such a read does not wait for trades, and may show half of one.
    pub fn accepts(self, level: Level, bound_ms: Option<u64>) -> bool {
        match (self.level, level) {
            (_, Level::Strong) | (Level::Eventual, _) | (Level::Session, Level::Session) => true,
            (Level::Bounded(most), Level::Bounded(asked)) => bound_ms.unwrap_or(asked) <= most,
            (Level::Strong | Level::Bounded(_) | Level::Session, _) => false,
        }
    }

    fn parse(nth: usize, text: &str) -> Result<Self, NotAnSla> {
        let parts = text.split_once('@').and_then(|(level, rest)| Some((level, rest.split_once('=')?)));
        let (level, (latency, utility)) = parts.ok_or_else(|| NotAnSla::Syntax(nth, text.trim().to_owned()))?;
        let (latency, utility) = (latency.trim(), utility.trim());
        let latency_ms = match latency.strip_suffix("ms") {
            Some(ms) => ms.trim_end().parse().ok(),
            None => latency.strip_suffix('s').and_then(|seconds| thousandths(seconds.trim_end())),
        };
        Ok(Self {
            level: level.trim().parse().map_err(|error| NotAnSla::Level(nth, error))?,
            latency_ms: latency_ms.ok_or_else(|| NotAnSla::Latency(nth, latency.to_owned()))?,
            utility: thousandths(utility).ok_or_else(|| NotAnSla::Utility(nth, utility.to_owned()))?,
        })
    }
}

impl Sla {
    /// The ranks, best first.
    pub fn ranks(&self) -> &[Rank] {
        &self.0
    }

    /// The best rank that an answer meets, counted from 1. `answers` are the level and the proven bound of each of its receipts.
    pub fn rank_met(&self, answers: &[(Level, Option<u64>)], elapsed: Duration) -> Option<usize> {
        let accepts = |rank: &Rank| answers.iter().all(|(level, bound_ms)| rank.accepts(*level, *bound_ms));
        self.0.iter().position(|rank| elapsed <= rank.latency() && accepts(rank)).map(|index| index + 1)
    }

    /// The utility of the rank that was met; 0 if none was.
    pub fn utility(&self, rank: Option<usize>) -> f64 {
        rank.and_then(|rank| self.0.get(rank.checked_sub(1)?)).map_or(0.0, |rank| rank.utility())
    }

    /// The time after which no rank can be met.
    pub fn deadline(&self) -> Duration {
        self.0.iter().map(|rank| rank.latency()).max().unwrap_or_default()
    }

    /// This SLA with `strong` in place of `session`, for a reader whose session the client does not have.
    #[must_use]
    pub fn without_session(&self) -> Self {
        let strengthen =
            |rank: &Rank| if rank.level == Level::Session { Rank { level: Level::Strong, ..*rank } } else { *rank };
        Self(self.0.iter().map(strengthen).collect())
    }
}

impl TryFrom<Vec<Rank>> for Sla {
    type Error = NotAnSla;

    fn try_from(ranks: Vec<Rank>) -> Result<Self, NotAnSla> {
        let mut highest = u32::MAX;
        for (nth, rank) in (1..).zip(&ranks) {
            if !(1..=MAX_LATENCY_MS).contains(&rank.latency_ms) {
                return Err(NotAnSla::Latency(nth, format!("{}ms", rank.latency_ms)));
            }
            if rank.utility > MAX_UTILITY * 1_000 {
                return Err(NotAnSla::Utility(nth, rank.utility().to_string()));
            }
            if rank.utility > std::mem::replace(&mut highest, rank.utility) {
                return Err(NotAnSla::Order(nth));
            }
        }
        if (1..=MAX_RANKS).contains(&ranks.len()) { Ok(Self(ranks)) } else { Err(NotAnSla::Ranks) }
    }
}

impl From<Sla> for Vec<Rank> {
    fn from(sla: Sla) -> Self {
        sla.0
    }
}

impl FromStr for Sla {
    type Err = NotAnSla;

    fn from_str(text: &str) -> Result<Self, NotAnSla> {
        if text.trim().is_empty() || text.len() > MAX_TEXT_BYTES {
            return Err(NotAnSla::Ranks);
        }
        (1..).zip(text.split(',')).map(|(nth, rank)| Rank::parse(nth, rank)).collect::<Result<Vec<_>, _>>()?.try_into()
    }
}

impl fmt::Display for Rank {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (number, unit) = if self.latency_ms.is_multiple_of(1_000) {
            (self.latency_ms / 1_000, "s")
        } else {
            (self.latency_ms, "ms")
        };
        write!(f, "{}@{number}{unit}={}", self.level, self.utility())
    }
}

impl fmt::Display for Sla {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.iter().map(Rank::to_string).collect::<Vec<_>>().join(","))
    }
}

/// Parses a decimal number with at most three decimals.
fn thousandths(text: &str) -> Option<u32> {
    let (whole, decimals) = text.split_once('.').unwrap_or((text, ""));
    let digits = format!("{whole}{decimals:0<3}");
    let is_number = decimals.len() <= 3 && whole.len() + decimals.len() > 0;
    digits.parse().ok().filter(|_| is_number && digits.bytes().all(|byte| byte.is_ascii_digit()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_form_round_trips_however_it_is_spaced() {
        let sla: Sla = " strong @ 20 ms = 1.0, bounded:500@0.05s=.7 ,eventual@2000ms=0.200\n".parse().unwrap();
        assert_eq!(sla.to_string(), EXAMPLE);
        assert_eq!(EXAMPLE.parse(), Ok(sla));
    }

    #[test]
    fn an_error_names_the_rank_and_the_cause() {
        for (text, expected) in [
            ("", "1 to 8 ranks"),
            (&["eventual@1s=1"; 9].join(","), "1 to 8 ranks"),
            ("strong", "rank 1 of the SLA, \"strong\", is not LEVEL@LATENCY=UTILITY"),
            ("strong@1s=0,7", "rank 2 of the SLA, \"7\", is not"),
            ("strong@1s=1,soon@1s=1", "rank 2 of the SLA: 'soon' is not a read level"),
            ("strong@20=1", "\"20\" is not a latency"),
            ("strong@0ms=1", "is not a latency"),
            ("strong@101s=1", "is not a latency"),
            ("strong@1s=-1", "\"-1\" is not a utility"),
            ("strong@1s=NaN", "is not a utility"),
            ("strong@1s=0.0001", "is not a utility"),
            ("strong@1s=1000001", "is not a utility"),
            ("eventual@1s=0.2,strong@1s=1", "rank 2 of the SLA has a higher utility"),
        ] {
            let error = text.parse::<Sla>().unwrap_err().to_string();
            assert!(error.contains(expected), "{text}: {error}");
        }
    }

    #[test]
    fn the_rank_follows_from_the_receipts_and_the_elapsed_time() {
        let sla: Sla = EXAMPLE.parse().unwrap();
        let rank = |answers: &[_], ms| sla.rank_met(answers, Duration::from_millis(ms));
        let strong = (Level::Strong, Some(0));
        assert_eq!([20, 21, 51, 2_001].map(|ms| rank(&[strong], ms)), [Some(1), Some(2), Some(3), None]);
        assert_eq!(rank(&[(Level::Bounded(5_000), Some(500))], 1), Some(2));
        assert_eq!(rank(&[(Level::Bounded(5_000), Some(501))], 1), Some(3));
        assert_eq!(rank(&[strong, (Level::Bounded(500), Some(0))], 1), Some(2), "the weakest shard counts");
    }

    #[test]
    fn a_fresh_answer_that_did_not_wait_for_trades_is_not_promoted() {
        let sla: Sla = "strong@1s=1,bounded:500@1s=0.7,session@1s=0.5,eventual@1s=0.2".parse().unwrap();
        let rank = |level| sla.rank_met(&[(level, Some(0))], Duration::ZERO);
        assert_eq!([rank(Level::Eventual), rank(Level::Session)], [Some(4), Some(3)]);
    }
}

//! The complete histograms, in the log format of `HdrHistogram`, which other tools can read.

use crate::Failure;
use crate::common::stats::Distribution;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hdrhistogram::serialization::interval_log::{IntervalLogIterator, IntervalLogWriterBuilder, LogEntry, Tag};
use hdrhistogram::serialization::{Deserializer, V2DeflateSerializer};
use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, SystemTime};

/// A log of these histograms, each with its word as a tag.
pub fn write<'a>(
    histograms: impl Iterator<Item = (String, &'a Distribution)>,
    time: Duration,
) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    // The tools of `HdrHistogram` read only the compressed form.
    let mut serializer = V2DeflateSerializer::new();
    let mut builder = IntervalLogWriterBuilder::new();
    let mut log = builder.with_base_time(SystemTime::UNIX_EPOCH).begin_log_with(&mut bytes, &mut serializer)?;
    for (word, times) in histograms {
        log.write_histogram(times.histogram(), Duration::ZERO, time, Tag::new(&word))?;
    }
    Ok(bytes)
}

/// Adds the histograms of a log to those that are known.
pub fn add(path: &Path, known: &mut BTreeMap<String, Distribution>) -> Result<(), Failure> {
    let broken = || Failure::from(format!("{} is not a log of histograms", path.display()));
    let bytes = std::fs::read(path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    for entry in IntervalLogIterator::new(&bytes) {
        let LogEntry::Interval(interval) = entry.map_err(|_| broken())? else { continue };
        let packed = STANDARD.decode(interval.encoded_histogram()).map_err(|_| broken())?;
        let histogram = Deserializer::new().deserialize(&mut &packed[..]).map_err(|_| broken())?;
        let word = interval.tag().map_or("", |tag| tag.as_str()).to_owned();
        known.entry(word).or_insert_with(Distribution::of_times).add(&histogram);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn histograms_that_were_written_are_read_and_added_up() {
        let mut times = Distribution::of_times();
        times.note(Duration::from_millis(5));
        let path = std::env::temp_dir().join(format!("icefarm-load-histograms-{}", std::process::id()));
        std::fs::write(&path, write([("claim".to_owned(), &times)].into_iter(), Duration::from_secs(1)).unwrap())
            .unwrap();
        assert!(std::fs::read_to_string(&path).unwrap().contains(",HISTF"), "the cookie of the compressed form");
        let mut known = BTreeMap::new();
        for count in 1..=2 {
            add(&path, &mut known).unwrap();
            assert_eq!(known["claim"].histogram().len(), count);
        }
        assert!((4.9..5.1).contains(&known["claim"].ms(0.5)));
        std::fs::write(&path, "no log").unwrap();
        assert!(add(&path, &mut known).is_err());
        std::fs::remove_file(&path).unwrap();
    }
}

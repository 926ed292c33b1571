//! The index of the complete segments. Each row has a run of one segment's sorted keys.

use crate::pool::Pool;
use crate::statement::{Statement, sql};
use history::DatabaseError;
use history::store::{Found, Lookup, MAX_FOUND, Segment};

/// A row stays below the 2 kB from which the server moves values out of line.
const RUN: usize = 240;
const _: () = assert!(RUN >= MAX_FOUND, "two runs must have the nearest keys of a term");
/// A query covers as many segments as this many probes allow, and at least one.
const PROBES: usize = 32;

const FORWARDS: &str = "
    SELECT start, low, high, keys FROM unnest($1::bigint[], $2::bigint[], $3::bigint[]) AS probe (start, low, high), LATERAL (
        SELECT first_key, keys FROM icefarm_store.postings WHERE segment = start AND last_key >= low ORDER BY last_key LIMIT 2
    ) AS run WHERE first_key <= high";
const BACKWARDS: &str = "
    SELECT start, low, high, keys FROM unnest($1::bigint[], $2::bigint[], $3::bigint[]) AS probe (start, low, high), LATERAL (
        SELECT last_key, keys FROM icefarm_store.postings WHERE segment = start AND first_key <= high ORDER BY first_key DESC LIMIT 2
    ) AS run WHERE last_key >= low";

pub(crate) fn insert(segment: &Segment) -> Statement {
    let keys = segment.keys();
    let encode = |run: &[u64]| run.iter().flat_map(|key| key.to_be_bytes()).collect::<Vec<u8>>();
    sql("INSERT INTO icefarm_store.postings SELECT $1, * FROM unnest($2::bigint[], $3::bigint[], $4::bytea[])")
        .number(segment.start())
        .numbers(keys.chunks(RUN).map(|run| run[0]))
        .numbers(keys.chunks(RUN).map(|run| run[run.len() - 1]))
        .bind(keys.chunks(RUN).map(encode).collect::<Vec<_>>())
}

pub(crate) fn find(pool: &Pool, lookup: &Lookup<'_>) -> Result<Found, DatabaseError> {
    let searched = lookup.first_segments(Segment::EVENTS, PROBES.div_ceil(lookup.terms.len().max(1)) as u64);
    let mut probes = Vec::new();
    for start in
        (searched.start / Segment::EVENTS..searched.end.div_ceil(Segment::EVENTS)).map(|nth| nth * Segment::EVENTS)
    {
        let within = searched.start.max(start)..searched.end.min(start + Segment::EVENTS);
        probes.extend(lookup.terms.iter().map(|term| (start, Segment::keys_of(*term, &within))));
    }
    let query = sql(if lookup.is_backwards { BACKWARDS } else { FORWARDS })
        .numbers(probes.iter().map(|(start, _)| *start))
        .numbers(probes.iter().map(|(_, keys)| *keys.start()))
        .numbers(probes.iter().map(|(_, keys)| *keys.end()));

    let mut positions = Vec::new();
    for run in pool.query(query)? {
        let (start, wanted) = (run.number("start")?, run.number("low")?..=run.number("high")?);
        let keys = run.get::<&[u8]>("keys")?.as_chunks().0.iter().map(|key| u64::from_be_bytes(*key));
        positions.extend(keys.filter(|key| wanted.contains(key)).map(|key| start + key % Segment::EVENTS));
    }
    Ok(Found { searched, positions, probes: probes.len() })
}
